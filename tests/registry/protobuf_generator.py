"""Makes random .proto files, and random messages of any type."""
import itertools

from google.protobuf.descriptor import FieldDescriptor

OPTIONS_FILE = """syntax = "proto2";
package opt;
import "google/protobuf/descriptor.proto";
message Note { optional string text = 1; repeated Note more = 2; optional double weight = 3; repeated sint32 marks = 4; }
extend google.protobuf.FileOptions { optional string owner = 5000; }
extend google.protobuf.MessageOptions { optional Note note = 5000; }
extend google.protobuf.FieldOptions { optional Note hint = 5000; optional int64 rank = 5001; }
extend google.protobuf.EnumValueOptions { optional bool hidden = 5000; }
"""
KEYS = ["int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64", "string"]
STRINGS = [r'"plain"', r"'a \"quote\" and \\'", '"bär ✓"', r'"line\nbreak"', '""', r'"a" "b"', '"}{;//"']
DEFAULTS = {"bool": ["true"], "float": ["1.5", "-inf", "1e10"], "double": ["0.1", "-2e-300"], "string": STRINGS,
            "bytes": [r'"\x00\xff"'], "int32": ["-0x10"], "uint64": ["18446744073709551615"]}


class Generator:
    def __init__(self, rng, package):
        self.rng = rng
        self.package = package
        self.is_proto2 = rng.random() < 0.4
        self.numbers = itertools.count(1)
        self.types = [*KEYS, "bool", "float", "double", "bytes", "google.protobuf.Timestamp"]

    def some(self, *texts):
        return [text for text in self.rng.sample(texts, len(texts)) if self.rng.random() < 0.25]

    def note(self, depth=0):
        more = [f"more {self.note(depth + 1)}" for _ in range(self.rng.randrange(3 - depth))]
        return "{ " + " ".join([*self.some(f"text: {self.rng.choice(STRINGS)}", "weight: -5e30", "marks: [1, -2]"), *more]) + " }"

    def field(self, labels):
        kind, label, number = self.rng.choice(self.types), self.rng.choice(labels), next(self.numbers)
        options = self.some("deprecated = true", f"(opt.hint) = {self.note()}", "(.opt.rank) = -5", f'json_name = "J{number}"')
        if label == "map":
            label, kind = "", f"map<{self.rng.choice(KEYS)}, {kind}>"
        elif label == "repeated":
            options += self.some(f"packed = {str(self.is_proto2).lower()}") if kind in KEYS[:-1] else []
        elif self.is_proto2 and kind in DEFAULTS:
            options += self.some(f"default = {self.rng.choice(DEFAULTS[kind])}")
        name = self.rng.choice(["f", "snake_case_", "camelCase", "option_"]) + str(number)
        return f"{label} {kind} {name} = {number}" + (f" [{', '.join(options)}];" if options else ";")

    def enum(self, scope):
        name = f"E{next(self.numbers)}"
        self.types.append(scope + name)
        return f"enum {name} {{ {name}_A = 0; {name}_C = 7 [(opt.hidden) = true]; {name}_B = -1; reserved 9 to max; }}"

    def message(self, scope):
        name = f"M{next(self.numbers)}"
        self.types.append(scope + name)
        parts = self.some(f"option (opt.note) = {self.note()};", "reserved 900, 800 to 810;", 'reserved "gone";', "// words",
                          "extensions 1000 to max;" if self.is_proto2 else "")
        for _ in range(self.rng.randrange(8)):
            match self.rng.randrange(8):
                case 0 | 1 if scope.count(".") < 3:
                    parts.append(self.message(f"{scope}{name}."))
                case 2:
                    parts.append(self.enum(f"{scope}{name}."))
                case 3:
                    parts.append(f"oneof o{next(self.numbers)} {{ {self.field([''])} {self.field([''])} }}")
                case _:
                    parts.append(self.field(["optional", "repeated", "map", "optional" if self.is_proto2 else ""]))
        return f"message {name} {{\n" + "\n".join(parts) + "\n}"

    def file(self):
        parts = [self.enum(""), *(self.message("") for _ in range(self.rng.randint(1, 3)))]
        parts += self.some(f"option (opt.owner) = {self.rng.choice(STRINGS)};", "option optimize_for = CODE_SIZE;",
                           "service S { rpc R (stream opt.Note) returns (opt.Note) { option deprecated = true; } }")
        self.rng.shuffle(parts)
        return "\n".join([f'syntax = "proto{2 if self.is_proto2 else 3}";', f"package {self.package};",
                          'import "options.proto"; import "google/protobuf/timestamp.proto";', *parts])


def random_value(field, rng):
    if field.enum_type:
        return rng.choice(field.enum_type.values).number
    if field.type == FieldDescriptor.TYPE_BYTES:
        return rng.randbytes(3)
    return rng.choice({
        FieldDescriptor.CPPTYPE_INT32: [0, -1, 2**31 - 1], FieldDescriptor.CPPTYPE_UINT32: [1, 2**32 - 1],
        FieldDescriptor.CPPTYPE_INT64: [0, -2**63], FieldDescriptor.CPPTYPE_UINT64: [1, 2**64 - 1],
        FieldDescriptor.CPPTYPE_FLOAT: [0.25, float("inf")], FieldDescriptor.CPPTYPE_DOUBLE: [0.1, -1e300],
        FieldDescriptor.CPPTYPE_BOOL: [False, True], FieldDescriptor.CPPTYPE_STRING: ["", 'a"\n<', "\x1b✓😀"],
    }[field.cpp_type])


def fill(message, rng, depth=0):
    """Sets most fields of the message."""
    message.SetInParent()
    if message.DESCRIPTOR.full_name in ("google.protobuf.Timestamp", "google.protobuf.Duration"):
        message.FromMilliseconds(rng.randrange(10**12))
        return
    for field in message.DESCRIPTOR.fields:
        holder = getattr(message, field.name)
        if depth > 2 or rng.random() < 0.2:
            continue
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            if value.message_type:
                fill(holder[random_value(key, rng)], rng, depth + 1)
            else:
                holder[random_value(key, rng)] = random_value(value, rng)
        elif field.message_type:
            fill(holder.add() if field.is_repeated else holder, rng, depth + 1)
        elif field.is_repeated:
            holder.extend(random_value(field, rng) for _ in range(2))
        else:
            setattr(message, field.name, random_value(field, rng))
