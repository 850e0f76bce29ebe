"""Makes Protobuf schemas, option values and records that follow the grammar, but that no sane program writes.

Most parts of a case are valid, so that its few odd parts get past the parser and the linker.
"""
import base64
import collections
import json
import random

Field = collections.namedtuple("Field", "label type name number is_extension", defaults=[False])

GOOGLE = "google.protobuf."
ANY = GOOGLE + "Any"
WIRE_TYPES = {"int32": 0, "sint64": 0, "uint64": 0, "bool": 0, "E": 0, "double": 1, "fixed32": 5, "float": 5, "string": 2, "bytes": 2}
WELL_KNOWN = {GOOGLE + name: [Field(*field) for field in fields] for name, fields in {
    "Any": [("optional", "string", "type_url", 1), ("optional", "bytes", "value", 2)],
    "Timestamp": [("optional", "int32", "seconds", 1), ("optional", "int32", "nanos", 2)],
    "Duration": [("optional", "int32", "seconds", 1), ("optional", "int32", "nanos", 2)],
    "FieldMask": [("repeated", "string", "paths", 1)],
    "StringValue": [("optional", "string", "value", 1)],
    "DoubleValue": [("optional", "double", "value", 1)],
    "Value": [("optional", "double", "number_value", 2), ("optional", GOOGLE + "Struct", "struct_value", 5),
              ("optional", GOOGLE + "ListValue", "list_value", 6)],
    "ListValue": [("repeated", GOOGLE + "Value", "values", 1)],
    "Struct": [("repeated", GOOGLE + "Struct.FieldsEntry", "fields", 1)],
    "Struct.FieldsEntry": [("optional", "string", "key", 1), ("optional", GOOGLE + "Value", "value", 2)],
}.items()}
IMPORTS = ["descriptor", "any", "timestamp", "duration", "field_mask", "wrappers", "struct"]
BUILT_IN_OPTIONS = {
    "File": ["optimize_for=LITE_RUNTIME", "java_package='a'", "uninterpreted_option={}"],
    "Message": ["map_entry=true", "message_set_wire_format=true", "deprecated={}"],
    "Field": ["weak=true", "packed=true", "packed=false", "lazy=true", "ctype=CORD", "default=1", "default='a'", "json_name=''",
              "json_name='@type'", "json_name='f1'"],
    **{kind: ["deprecated=true"] for kind in ("Oneof", "Enum", "EnumValue", "Service", "Method")},
}
NUMBERS = [0, 1, 2, 3, 9, 11, 14, 999, 2**29 - 1, 2**31 - 1, 2**31, 2**63, 2**64 - 1]
WORDS = [b"", b"a", b"A", b"_", b".", b"a.b", b".A", b"f1", b"F_1", b"key", b"\0", b"\xff", b"\\", b"proto3", b"google.protobuf"]


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def tagged(number, wire_type, value):
    return varint(number << 3 | wire_type) + (varint(len(value)) if wire_type == 2 else b"") + value


def split(data):
    """Returns the number and the value of each field, or None unless the bytes are a message of varints and strings."""
    rest = iter(data)

    def take():
        byte = next(rest)
        return byte if byte < 128 else byte - 128 + (take() << 7)
    fields = []
    try:
        while rest.__length_hint__():
            tag, value = take(), take()
            if tag & 7 not in (0, 2):
                return None
            fields.append((tag >> 3, bytes([next(rest) for _ in range(value)]) if tag & 7 else value))
    except StopIteration:
        return None
    return fields


class Case:
    """A schema of the messages A, B and C, which may stand in an imported file."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.oddity = self.pick(0, 0.01, 0.03, 0.08)
        self.is_proto3 = self.chance(0.2)
        self.package = GOOGLE if self.odd() else self.pick("", "", "p.q.")
        self.types = {**WELL_KNOWN, "A": [], "B": [], "C": []}
        self.is_large = self.chance(0.02)
        for name in "ABC":
            self.add_fields(name)
        self.option_type = self.pick("A", "A", "B", ANY)
        self.has_options = self.chance(0.7)
        self.files = self.write_files()

    def pick(self, *choices):
        return self.random.choice(choices)

    def chance(self, probability):
        return self.random.random() < probability

    def odd(self):
        return self.chance(self.oddity)

    def shuffled(self, items):
        return self.random.sample(items, len(items))

    # ---- Types ----

    def any_type(self):
        whole = [name for name in self.types if not name.endswith("Entry") or self.odd()]
        return self.pick(self.pick(*WIRE_TYPES), self.pick(*WIRE_TYPES), self.pick(*"ABC"), self.pick(ANY, self.pick(*whole)))

    def add_fields(self, name):
        fields = self.types[name]
        for number in range(1, self.pick(1, 3, 4, 6)):
            label = "required" if self.chance(0.05) and not self.is_proto3 else self.pick("optional", "repeated")
            field = Field(label, self.any_type(), f"f{number}", number)
            if self.chance(0.25):
                field = field._replace(label="repeated", type=f"{name}.F{number}Entry")
                key = self.any_type() if self.odd() else self.pick("string", "int32", "bool")
                self.types[field.type] = [Field("optional", key, "key", 1), Field("optional", self.any_type(), "value", 2)]
            fields.append(field)
        for number in range(100, 100 if self.is_proto3 else self.pick(100, 101, 103)):
            field = Field(self.pick("optional", "repeated"), self.any_type(), f"x{name}{number}", 0)
            field = self.pick(field, *fields) if self.chance(0.15) else field
            fields.append(field._replace(number=100 if self.chance(0.1) else number, is_extension=True))
        if self.is_large and name == "A":
            label = self.pick("optional", "repeated", "required")
            fields += [Field("repeated", "A", "n" * 450, 99)] + [Field(label, "bool", f"w{n}", n) for n in range(200, 900)]

    # ---- Text ----

    def options(self, kind):
        options = []
        if self.odd():
            name, value = self.pick(*BUILT_IN_OPTIONS[kind]).split("=")
            options.append(self.pick(name, name, f"({GOOGLE}{kind}Options.{name})") + "=" + value)
        while self.has_options and self.chance(0.04 if kind == "Field" else 0.2):
            letter = self.pick(*"oors")
            name = f"({self.pick('', self.package, '.' + self.package)}{letter}{kind})"
            type_name = "int32" if letter == "s" else self.option_type
            while letter == "o" and self.types.get(type_name) and self.chance(0.4):
                field = self.pick(*self.types[type_name])
                name, type_name = name + (f".({field.name})" if field.is_extension else f".{field.name}"), field.type
            options.append(f"{name}={self.text_value(type_name, 0)}")
        return options

    def statements(self, kind):
        return "".join(f"option {option};" for option in self.options(kind))

    def brackets(self, kind):
        options = self.options(kind)
        return f"[{','.join(options)}];" if options else ";"

    def field_text(self, field):
        end = ";" if field.number >= 200 else self.brackets("Field")
        return f"{field.label} {field.type} {field.name}={self.pick(*NUMBERS) if self.odd() and field.number == 1 else field.number}{end}"

    def message_text(self, name):
        parts, members = [self.statements("Message")], []
        for field in (field for field in self.types[name] if not field.is_extension):
            is_map = field.type == f"{name}.F{field.number}Entry"
            if is_map and self.chance(0.6):
                key, value = self.types[field.type]
                parts.append(self.field_text(field._replace(label="", type=f"map<{key.type},{value.type}>")))
            elif field.label == "optional" and (self.odd() if "." in name else self.chance(0.3)):
                members.append(self.field_text(field._replace(label="")))
            else:
                parts += [self.field_text(field), self.message_text(field.type) if is_map else ""]
        if members:
            parts.append(f"oneof one{{{self.statements('Oneof')}{''.join(members)}}}")
        if "." in name:
            return f"message {name[2:]}{{option map_entry=true;{''.join(parts[:-1] if self.odd() else parts)}}}"
        parts.append("" if self.is_proto3 else "extensions 100 to 199;")
        if self.odd():
            parts.append(self.pick("reserved 'f1','f5';", "reserved 20 to 10;", "optional bool p=50;", "message p{}", "enum F{oField=0;}"))
        if self.is_large and self.chance(0.2):
            parts += [self.pick(self.pick(*parts)[:100], "reserved 1 to max;", "optional A a=1;")] * self.pick(999, 9999)
        return f"message {name}{{{''.join(self.shuffled(parts))}}}"

    def write_files(self):
        types = [self.message_text(name) for name in "ABC"]
        types.append(f"enum E{{{self.statements('Enum')}Z=0{self.brackets('EnumValue')}Y=1;}}")
        types += [f"extend {GOOGLE}{kind}Options{{optional {self.option_type} o{kind}=5001;repeated {self.option_type} r{kind}=5002;"
                  f"repeated int32 s{kind}=5000;}}" for kind in BUILT_IN_OPTIONS if self.has_options]
        rest = [self.statements("File"), f"message U{{{self.statements('Message')}optional A a=1;}}",
                f"service S{{{self.statements('Service')}rpc R(A)returns(B){{{self.statements('Method')}}}}}"]
        for name in "ABC":
            for field in (field for field in self.types[name] if field.is_extension):
                self.pick(types, rest).append(f"extend {name}{{{self.field_text(field)}}}")
        imports = list(IMPORTS)
        if self.package == GOOGLE:
            imports.remove("any")
            types.append(f"message Any{{{self.pick('optional', 'repeated')} string type_url=1;optional {self.pick('bytes', 'A')} value=2;}}")
        head = f"syntax='proto{2 + self.is_proto3}';" + (f"package {self.package[:-1]};" if self.package else "")
        head += "".join(f"import 'google/protobuf/{name}.proto';" for name in imports)
        files = [rest + ["import 'dep.proto';"], types] if self.chance(0.3) else [rest + types]
        files = [self.shuffled(parts) for parts in files]
        self.messages = [part[len("message "):part.index("{")] for part in files[0] if part.startswith("message ")]
        return [head + "".join(parts) for parts in files]

    # ---- Values ----

    def some_fields(self, name, depth):
        """Returns the fields that a value sets; an odd value also has fields of other messages."""
        fields = [field for field in self.types[name] if field.number < 200 and depth < 5
                  and self.chance(0.95 if field.label == "required" else 0.7 - depth / 10)]
        fields += [field for field in fields if self.chance(0.3 if field.label == "repeated" else self.oddity)]
        if self.odd():
            fields += self.types[self.pick(*"ABC")][-1:]
        return self.shuffled(fields)

    def any_content(self):
        name = self.pick(*"ABC", self.pick(*self.types))
        return name, ("a/" if self.odd() else "type.googleapis.com/") + ("" if name in WELL_KNOWN else self.package) + name

    def text_value(self, name, depth):
        if name in WIRE_TYPES:
            usual = {"string": "'a'", "bytes": "'\\377'", "bool": "true", "E": "Y"}.get(name, self.pick("0", "7"))
            return self.pick("-1", "1e999", "nan", "'\\377'", "{}", "[]", str(self.pick(*NUMBERS))) if self.odd() else usual
        if name == ANY and depth < 5 and self.chance(0.8):
            name, url = self.any_content()
            return f"{{[{url}]{self.text_value(name, depth + 1)}}}"
        if name == "A" and self.is_large and depth == 0:
            return ("{" + "n" * 450) * 55 + f"[{','.join(['{}'] * 20)}]" + "}" * 55
        members = [(f"[{field.name}]" if field.is_extension else field.name) + ":" + self.text_value(field.type, depth + 1)
                   for field in self.some_fields(name, depth)]
        return "{" + " ".join(members) + "}"

    def wire_value(self, name, depth):
        if name in WIRE_TYPES:
            if self.odd():
                return self.pick(b"\xff" * 10 + b"\1", b"\x80", b"\x80\0", *WORDS[:2], b"\xff" * 8)
            return {0: varint(self.pick(*NUMBERS)), 1: self.random.randbytes(8), 2: self.pick(*WORDS[:11]),
                    5: self.random.randbytes(4)}[WIRE_TYPES[name]]
        if name == ANY and depth < 5:
            name, url = self.any_content()
            return tagged(1, 2, url.encode()) + tagged(2, 2, self.wire_value(name, depth + 1))
        if name == "A" and self.is_large and depth == 0:
            value = tagged(99, 2, b"") * 20
            for _ in range(55):
                value = tagged(99, 2, value)
            return value
        return b"".join(self.wire_field(field, depth) for field in self.some_fields(name, depth))

    def wire_field(self, field, depth):
        value = self.wire_value(field.type, depth + 1)
        if field.type == ANY and self.chance(0.3):  # in pieces, which a parser merges
            return b"".join(tagged(field.number, 2, tagged(number, 2, piece)) for number, piece in split(value) or []
                            if isinstance(piece, bytes))
        if self.odd():
            return self.pick(tagged(field.number, 3, value) + tagged(field.number, 4, b""), tagged(field.number, 0, b"\1"),
                             tagged(field.number, 2, value))
        is_packed = field.label == "repeated" and self.chance(0.6)
        if is_packed and depth >= 2 and field.type in WIRE_TYPES and self.chance(0.3):  # deep enough to be inside an Any
            value += self.pick(b"\xff" * 10 + b"\1", b"\x80")
        return tagged(field.number, 2 if is_packed else WIRE_TYPES.get(field.type, 2), value)

    def json_value(self, name, depth):
        if self.odd() or depth > 6:
            return self.pick(None, [], {}, [[None]], {"": {}}, {"@type": 1}, "", "NaN", "a(b", "-1.s", 1e308, *NUMBERS[-2:])
        if name == ANY:
            name, url = self.any_content()
            value = self.json_value(name, depth + 1)
            members = value.items() if isinstance(value, dict) and name not in WELL_KNOWN else [("value", value)]
            return dict(self.shuffled([("@type", url), *members]))
        usual = {**dict.fromkeys(WIRE_TYPES, 1), "string": "a", "bytes": "/w==", "bool": True, "Timestamp": "2001-01-01T00:00:00Z",
                 "Duration": "1.5s", "FieldMask": "a,bC", "StringValue": "a", "DoubleValue": 0, "ListValue": [1, {}]}
        if name.removeprefix(GOOGLE) in usual:
            return usual[name.removeprefix(GOOGLE)]
        return {field.name: self.json_field(field, depth + 1) for field in self.some_fields(name, depth) if not field.is_extension}

    def json_field(self, field, depth):
        if field.type.endswith("Entry") and not self.odd():
            return {"1": self.json_value(self.types[field.type][1].type, depth)}
        value = self.json_value(field.type, depth)
        return [value] if (field.label == "repeated") != self.odd() else value

    def changed(self, data):
        """Drops, repeats, adds or changes one field somewhere in a descriptor."""
        fields = split(data)
        if not fields:
            return self.pick(*WORDS)
        at = self.random.choices(range(len(fields)), [len(str(value)) + 20 for _, value in fields])[0]
        number, value = fields[at]
        other = self.changed(value) if isinstance(value, bytes) else self.pick(*NUMBERS)
        new = (self.pick(*range(1, 13), 17), self.pick(self.pick(*NUMBERS), self.pick(*WORDS), value, tagged(self.pick(1, 2, 7, 10), 0, b"\1")))
        fields[at:at + 1] = [(number, other)] if self.chance(0.7) else self.pick([], [fields[at]] * 2, [fields[at], new], [fields[at], new])
        return b"".join(tagged(n, 2, each) if isinstance(each, bytes) else tagged(n, 0, varint(each)) for n, each in fields)

    # ---- Requests for schema_probe ----

    def request(self):
        """Returns the schema with a new record in both forms."""
        self.oddity = self.pick(0, 0.03, 0.15)
        name = self.pick(*self.messages)
        if name in self.types:
            payload, value = self.wire_value(name, 0), self.json_value(name, 0)
        else:
            payload, value = tagged(1, 2, self.wire_value("A", 0)), {"a": self.json_value("A", 0)}
        path = [self.messages.index(name)] + [0] * self.odd()
        return {"type": "PROTOBUF", "schema": self.files[0], "references": [{"name": "dep.proto", "schema": text} for text in self.files[1:]],
                "decode": (bytes(2 * index for index in [len(path), *path]) + payload).hex(), "message": name, "encode": json.dumps(value)}

    def descriptor_request(self, serialized):
        """Returns a changed descriptor, as the reader of the text or as an import, which is never printed and parsed again."""
        data = base64.b64decode(serialized)
        for _ in range(self.pick(1, 1, 2, 4)):
            data = self.changed(data)
        request, text = self.request(), base64.b64encode(data).decode()
        if self.chance(0.5):
            return {**request, "schema": text, "writer": request}
        return {**request, "schema": f"import 'odd.proto';message T{{optional {self.package}U u=1;}}", "message": "T",
                "references": [*request["references"], {"name": "odd.proto", "schema": text}],
                "decode": "00" + tagged(1, 2, tagged(1, 2, self.wire_value("A", 0))).hex(),
                "encode": json.dumps({"u": {"a": self.json_value("A", 0)}})}
