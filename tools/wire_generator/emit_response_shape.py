# SPDX-License-Identifier: Apache-2.0
"""Writes the functions that shape a response like its request: as many elements, with their names filled in.

A response field says with "from F" in the schema which field of the request it repeats."""

import collections.abc

from c_types import base_type, member
from schema import ELEMENT, Field, Message, Struct
from text import Text


def root_of(message: Message, kind: str) -> Struct:
    return next(section.root for section in message.sections if section.kind == kind)


def struct_of(array: Field) -> Struct:
    assert array.struct is not None, f"{array.name} is no array of structs"
    return array.struct


def repeated_arrays(struct: Struct) -> list[Field]:
    """Returns the array of the struct that repeats one of the request, if there is one."""
    return [field for field in struct.fields if field.source is not None and field.is_array][:1]


def has_request_shape(message: Message) -> bool:
    """Returns True when the response has the shape of the request."""
    return any(section.kind == "response" and repeated_arrays(section.root) for section in message.sections)


def signature(message: Message) -> str:
    name = message.c_name
    return (f"bool {name}_response_init_for(struct {name}_response *message, "
            f"const struct {name}_request *request, struct arena *arena)")


def count_signature(message: Message) -> str:
    name = message.c_name
    return f"uint64_t {name}_request_partitions(const struct {name}_request *request)"


def asked_array(request: Struct, field: Field) -> Field:
    return next(each for each in request.fields if each.name == field.source)


def outer_arrays(message: Message) -> tuple[Field, Field]:
    """Returns the array of the response and the one of the request that it repeats."""
    (array,) = repeated_arrays(root_of(message, "response"))
    return array, asked_array(root_of(message, "request"), array)


def inner_arrays(message: Message) -> list[Field]:
    """Returns the array inside the one of the request that the response repeats, if there is one."""
    array, asked = outer_arrays(message)
    return [asked_array(struct_of(asked), inner) for inner in repeated_arrays(struct_of(array))]


class ShapeEmitter:
    def __init__(self, message: Message, begin: collections.abc.Callable[[str], None], out: Text) -> None:
        self.message = message
        self.begin = begin
        self.out = out

    def emit(self) -> None:
        response, request = root_of(self.message, "response"), root_of(self.message, "request")
        array, asked = outer_arrays(self.message)
        self.emit_element(struct_of(array), asked)
        self.begin(signature(self.message))
        self.out.add(f"{response.c_name}_init(message);")
        self.emit_fields(response, request, "request->")
        self.out.add("}")
        for inner in inner_arrays(self.message):
            self.emit_count(asked, inner)

    def emit_element(self, struct: Struct, asked: Field) -> None:
        """Writes the function for an element of an array, after the functions for its own arrays."""
        inner_ones = repeated_arrays(struct)
        for inner in inner_ones:
            self.emit_element(struct_of(inner), asked_array(struct_of(asked), inner))
        kind = "static bool" if inner_ones else "static void"
        arena = ", struct arena *arena" if inner_ones else ""
        self.begin(f"{kind} {struct.c_name}_init_for(struct {struct.c_name} *message, "
                   f"const {base_type(asked)} *asked{arena})")
        self.out.add(f"{struct.c_name}_init(message);")
        self.emit_fields(struct, asked.struct, "asked->")
        self.out.add("}")

    def emit_fields(self, struct: Struct, request: Struct | None, access: str) -> None:
        """Copies what the struct repeats.  request None: the element is a number or a string."""
        asked_fields = request.fields if request is not None else []
        for field in struct.fields:
            if field.source == ELEMENT:
                self.out.add(f"message->{member(field)} = *asked;")
            for source in asked_fields:
                if source.name == field.source and not field.is_array:
                    self.out.add(f"message->{member(field)} = {access}{member(source)};")
        for array in repeated_arrays(struct):
            for source in asked_fields:
                if source.name == array.source:
                    self.emit_array(array, source, access)

    def emit_array(self, array: Field, asked: Field, access: str) -> None:
        out, target, element = self.out, f"message->{member(array)}", struct_of(array)
        count = f"message->{array.c_name}_count"
        out.add(f"{target} = wire_make_array(arena, {access}{asked.c_name}_count, sizeof(*{target}), &{count});")
        call = f"{element.c_name}_init_for(&{target}[i], &{access}{member(asked)}[i]"
        if repeated_arrays(element):
            out.add(f"bool is_whole = {target} != NULL;")
            out.add(f"for (int32_t i = 0; is_whole && i < {count}; i++) {{")
            out.add(f"is_whole = {call}, arena);")
            out.add("}")
            out.add("return is_whole;")
        else:
            out.add(f"for (int32_t i = 0; i < {count}; i++) {{")
            out.add(f"{call});")
            out.add("}")
            out.add(f"return {target} != NULL;")

    def emit_count(self, outer: Field, inner: Field) -> None:
        self.begin(count_signature(self.message))
        self.out.add("uint64_t count = 0;")
        self.out.add(f"for (int32_t i = 0; i < request->{outer.c_name}_count; i++) {{")
        self.out.add(f"count += (uint64_t)request->{member(outer)}[i].{inner.c_name}_count;")
        self.out.add("}")
        self.out.add("return count;")
        self.out.add("}")
