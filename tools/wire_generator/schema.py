# SPDX-License-Identifier: Apache-2.0
"""Reads a message schema (src/wire/schemas/*.schema) into objects and checks that it makes sense.

The format is described in src/wire/schemas/README.md."""

import functools
import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import Optional

from serving import SERVING_KEYS, Serving, read_serving
from versions import Versions

SCALARS = ("bool", "int8", "int16", "uint16", "int32", "uint32", "int64", "float64", "uuid")
LENGTH_PREFIXED = ("string", "bytes", "records")
PRIMITIVES = SCALARS + LENGTH_PREFIXED
SCALAR_BYTES = {"bool": 1, "int8": 1, "int16": 2, "uint16": 2, "int32": 4, "uint32": 4, "int64": 8,
                "float64": 8, "uuid": 16}
SECTIONS = ("request", "response", "record", "header")
ARRAY_ELEMENTS_MAX = 100000  # of one array field in a client's request, summed over the elements of its parent
REQUEST_ARRAYS_MAX = 20  # WIRE_REQUEST_ARRAYS_MAX in wire/cursor.h
HEAD_KEYS = {"message", "type", "versions", "flexible"}
ELEMENT = "element"  # "from element" repeats the element itself, where the request has an array of numbers or strings


class SchemaError(Exception):
    """Says which rule a schema breaks, and in which line."""


@functools.cache  # the tests ask for the name of each field that they encode
def snake(name):
    """CurrentLeaderEpoch -> current_leader_epoch."""
    name = re.sub(r"([a-z0-9])([A-Z])", r"\1_\2", name)
    return re.sub(r"([A-Z]+)([A-Z][a-z])", r"\1_\2", name).lower()


@dataclass
class Field:
    name: str
    type: str
    is_array: bool
    versions: Versions
    nullable: Versions = Versions(1, 0)
    tag: Optional[int] = None
    default: Optional[str] = None
    flexible: Optional[Versions] = None
    source: Optional[str] = None  # the field of the request that this field of the response repeats
    limit: int = ARRAY_ELEMENTS_MAX
    slot: int | None = None  # numbers the arrays of a request
    struct: Optional["Struct"] = None
    line: int = 0

    @property
    def c_name(self):
        return snake(self.name)


@dataclass
class Struct:
    type_name: str
    c_name: str
    versions: Versions  # versions in which the struct can occur
    fields: list = field(default_factory=list)

    @property
    def plain_fields(self):
        return [each for each in self.fields if each.tag is None]

    @property
    def tagged_fields(self):
        return sorted((each for each in self.fields if each.tag is not None),
                      key=lambda each: each.tag)

    def widen(self, versions: Versions) -> None:
        """Lets the struct, and the structs in it, occur in these versions too."""
        wider = Versions(min(self.versions.least, versions.least), max(self.versions.most, versions.most))
        if wider == self.versions:
            return
        self.versions = wider
        for each in self.fields:
            if each.struct is not None:
                each.struct.widen(each.versions.intersect(wider))


@dataclass
class Section:
    kind: str
    root: Struct
    structs: list = field(default_factory=list)  # every nested one, a struct before those that use it


@dataclass
class Message:
    name: str
    comment: list
    type: Optional[int]
    versions: Versions
    flexible: Versions
    sections: list = field(default_factory=list)
    serving: Serving | None = None  # of a message with a type

    @property
    def c_name(self):
        return snake(self.name)


class Parser:
    """Reads one file line by line.  Four blanks of indentation are one level of nesting."""

    def __init__(self, path):
        self.path = path
        self.message = None
        self.line = 0

    def fail(self, text):
        raise SchemaError(f"{self.path}:{self.line}: {text}")

    def parse(self):
        comment, head, serving, blocks = [], {}, [], []
        for self.line, text in enumerate(Path(self.path).read_text().splitlines(), 1):
            if text.startswith("#") and not head:
                comment.append(text[1:].strip())
                continue
            text = text.split("#")[0].rstrip()
            if not text:
                continue
            depth, rest = divmod(len(text) - len(text.lstrip(" ")), 4)
            if rest or "\t" in text:
                self.fail("indent by 4 blanks")
            words = text.split()
            if depth == 0 and words[0] in SECTIONS and len(words) == 1:
                blocks.append((words[0], []))
            elif depth == 0 and words[0] in SERVING_KEYS and not blocks:
                serving.append(words)
            elif depth == 0:
                if blocks or len(words) != 2:
                    self.fail("expected a section, or a name and a value")
                head[words[0]] = words[1]
            elif not blocks:
                self.fail("a field outside a section")
            else:
                blocks[-1][1].append((self.line, depth, words))
        self.read_head(comment, head)
        for kind, lines in blocks:
            self.message.sections.append(self.read_section(kind, lines))
        if not self.message.sections:
            self.fail("no section")
        self.check_sources()
        if self.message.type is not None:
            self.describe_request(serving)
        elif serving:
            self.fail(f"{serving[0][0]} belongs to a message with a type")
        return self.message

    def describe_request(self, lines: list[list[str]]) -> None:
        try:
            self.message.serving = read_serving(lines, self.message.versions)
        except ValueError as error:
            self.fail(str(error))
        request = self.message.sections[0]
        if request.kind != "request":
            self.fail("a message with a type begins with its request")
        arrays = [each for struct in [*request.structs, request.root] for each in struct.fields if each.is_array]
        if len(arrays) > REQUEST_ARRAYS_MAX:
            self.fail(f"a request has at most {REQUEST_ARRAYS_MAX} arrays")
        for slot, each in enumerate(arrays):
            each.slot = slot

    def read_head(self, comment, head):
        unknown = set(head) - HEAD_KEYS
        if unknown or not {"message", "versions", "flexible"} <= set(head):
            self.fail("the head needs message, versions, flexible and may have type")
        if snake(head["message"]) != Path(self.path).stem:
            self.fail("the file is named after the message")
        if not comment:
            self.fail("begin with a comment that says what the message is for")
        versions = Versions.parse(head["versions"])
        self.message = Message(head["message"], comment,
                               int(head["type"]) if "type" in head else None, versions,
                               Versions.parse(head["flexible"]).intersect(versions))

    def read_section(self, kind, lines):
        name = self.message.c_name if kind == "header" else f"{self.message.c_name}_{kind}"
        section = Section(kind, Struct(self.message.name, name, self.message.versions))
        known = {}
        position = self.read_fields(section, section.root, lines, 0, 1, known)
        if position != len(lines):
            self.line = lines[position][0]
            self.fail("indented deeper than its parent allows")
        return section

    def read_fields(self, section, struct, lines, position, depth, known):
        while position < len(lines) and lines[position][1] == depth:
            self.line, _, words = lines[position]
            each = self.read_field(struct, words)
            position += 1
            struct.fields.append(each)
            if each.type in PRIMITIVES:
                continue
            context = each.versions.intersect(struct.versions)
            if position < len(lines) and lines[position][1] == depth + 1:
                if each.type in known:
                    self.fail(f"{each.type} is described twice")
                c_name = f"{section.root.c_name}_{snake(each.type)}"
                each.struct = known[each.type] = Struct(each.type, c_name, context)
                position = self.read_fields(section, each.struct, lines, position, depth + 1, known)
                section.structs.append(each.struct)
            elif each.type in known:
                each.struct = known[each.type]
                each.struct.widen(context)
            else:
                self.fail(f"{each.type} has no fields")
        self.check_struct(struct)
        return position

    def read_field(self, struct, words):
        if len(words) < 3:
            self.fail("a field needs a name, a type and versions")
        is_array = words[1].startswith("[]")
        each = Field(words[0], words[1][2:] if is_array else words[1], is_array,
                     Versions.parse(words[2]), line=self.line)
        rest = words[3:]
        while rest:
            word = rest.pop(0)
            if word == "nullable" and rest:
                each.nullable = Versions.parse(rest.pop(0))
            elif word == "tag" and len(rest) >= 2:
                each.tag = int(rest.pop(0))
                if Versions.parse(rest.pop(0)) != each.versions:
                    self.fail("a tagged field is tagged in all its versions")
            elif word == "default" and rest:
                each.default = rest.pop(0)
            elif word == "flexible" and rest:
                each.flexible = Versions.parse(rest.pop(0))
            elif word == "limit" and rest and is_array:
                each.limit = int(rest.pop(0))
            elif word == "from" and rest:
                each.source = rest.pop(0)
            else:
                self.fail(f"unknown or incomplete attribute {word}")
        self.check_field(struct, each)
        return each

    def check_field(self, struct, each):
        if each.versions.intersect(struct.versions).is_empty:
            self.fail("a field that is in no version")
        if not each.nullable.is_empty and each.type in SCALARS and not each.is_array:
            self.fail(f"{each.type} cannot be null")
        if each.default == "null" and each.nullable.is_empty:
            self.fail("default null, but never nullable")
        if each.default not in (None, "null", '""') and (each.is_array or each.type not in SCALARS):
            self.fail("only null and \"\" can be the default of such a field")
        if each.tag is not None:
            if not self.message.flexible.covers(each.versions.intersect(struct.versions)):
                self.fail("a tagged field in a version that is not flexible")
            if each.type == "records":
                self.fail("records cannot be tagged: a tagged field is measured when it is written")

    def check_sources(self) -> None:
        """Checks that the request has each field that the response repeats, in the array of the same depth."""
        roots = {section.kind: section.root for section in self.message.sections}
        if "response" in roots:
            self.check_sources_of(roots["response"], roots.get("request"), False)

    def check_sources_of(self, struct: Struct, request: Struct | None, is_element: bool) -> None:
        for each in struct.fields:
            self.line = each.line
            source = next((field for field in request.fields if field.name == each.source), None) if request else None
            if each.source == ELEMENT and (request is not None or not is_element):
                self.fail("from element belongs into an array that repeats one of numbers or strings")
            if each.source not in (None, ELEMENT) and (source is None or source.is_array != each.is_array):
                self.fail(f"the request has no such field {each.source}")
            if each.struct is not None and each.struct is not struct:
                self.check_sources_of(each.struct, source.struct if source else None, source is not None)

    def check_struct(self, struct):
        names = [each.c_name for each in struct.fields]
        for name in names:
            if names.count(name) > 1:
                self.fail(f"{name} stands twice in {struct.type_name}")
        tags = [each.tag for each in struct.tagged_fields]
        if len(set(tags)) != len(tags):
            self.fail(f"a tag of {struct.type_name} is used twice")


def minimal_field_bytes(each, version, flexible):
    """Returns the minimal size of the field on the wire, in bytes."""
    if each.flexible is not None:
        flexible = version in each.flexible
    if each.is_array:
        return 1 if flexible else 4
    if each.type in SCALAR_BYTES:
        return SCALAR_BYTES[each.type]
    if each.type == "string":
        return 1 if flexible else 2
    if each.type in ("bytes", "records"):
        return 1 if flexible else 4
    if version in each.nullable:
        return 1
    return minimal_struct_bytes(each.struct, version, flexible)


def minimal_struct_bytes(struct, version, flexible):
    """Returns the minimal size of the struct on the wire, in bytes.  Decoders compare the count of elements with it."""
    total = 1 if flexible else 0
    for each in struct.plain_fields:
        if version in each.versions:
            total += minimal_field_bytes(each, version, flexible)
    return total


def is_of_fixed_size(each, version, flexible):
    """Returns True when the field always has its minimal size, so that the check of the count is enough."""
    if each.is_array or version in each.nullable:
        return False
    if each.struct is None:
        return each.type in SCALAR_BYTES
    return not flexible and all(is_of_fixed_size(inner, version, flexible)
                                for inner in each.struct.plain_fields if version in inner.versions)


def load(path):
    return Parser(path).parse()
