"""Changes one field of a request by its schema. The request stays well-formed."""
import math
import struct

from messages import crc32c, default_element, default_of

TEXTS = ("", " ", "*", ".", "-1", "0", "1", "true", "9223372036854775807", "a,b", "(", "a\0b", "%s\n", "x" * 250, "x" * 32767,
         "ü" * 120, "x" + "ü" * 120, "€" * 400, "x" + "€" * 400,
         "__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata", "_schemas")
# The position and the type of each number in the header of a record batch.
BATCH_FIELDS = ((0, "q"), (12, "i"), (21, "h"), (23, "i"), (27, "q"), (35, "q"), (43, "q"), (51, "h"), (53, "i"), (57, "i"))
BATCH_HEADER_BYTES, CHECKSUM_AT, CHECKSUMMED_FROM = 61, 17, 21


def bounds_of(kind):
    bits = int(kind.removeprefix("u").removeprefix("int"))
    return (0, (1 << bits) - 1) if kind.startswith("u") else (-1 << bits - 1, (1 << bits - 1) - 1)


class Mutation:
    def __init__(self, known, chance, version):
        self.known, self.chance, self.version = known, chance, version

    def fields_of(self, shape):
        return [field for field in shape.fields if self.version in field.versions]

    def of_struct(self, shape, message, parent=""):
        fields = self.fields_of(shape)
        if not fields:
            return message
        (field,) = self.chance.choices(fields, [4 if each.struct and message.get(each.c_name) else 1 for each in fields])
        value = message.get(field.c_name, default_of(field))
        if value is not None and self.version in field.nullable and self.chance.random() < 0.15:
            return message | {field.c_name: None}
        change = self.of_list if field.is_array else self.of_element
        return message | {field.c_name: change(field, value, parent)}

    def of_list(self, field, value, parent):
        items = list(value or ())
        if not items:
            return [self.invent(field, parent) for _ in range(self.chance.randrange(3))]
        at = self.chance.randrange(len(items))
        old, new = items[at], self.of_element(field, items[at], parent)
        items[at:at + 1] = self.chance.choice(([new], [new], [new], [old, new], [new, old], [old, old], [],
                                               [old, self.invent(field, parent)]))
        return items

    def invent(self, field, parent):
        """Makes an element out of known values."""
        if field.struct is None:
            return self.known_value(field, parent)
        return {each.c_name: [self.invent(each, field.c_name)] if each.is_array else self.invent(each, field.c_name)
                for each in self.fields_of(field.struct)}

    def known_value(self, field, parent):
        value = self.known.recall(parent, field.c_name, default_element(field))
        return self.fitted(field.type, value) if "int" in field.type else value

    def of_element(self, field, value, parent):
        if field.struct is not None:
            return self.invent(field, parent) if value is None else self.of_struct(field.struct, value, field.c_name)
        if field.type == "bool":
            return not value
        if self.chance.random() < 0.5:
            return self.known_value(field, parent)
        match field.type:
            case "string":
                return self.chance.choice(TEXTS)
            case "uuid":
                return self.chance.choice((bytes(16), self.chance.randbytes(16)))
            case "float64":
                return self.chance.choice((0.0, -1.0, 1.0, 1e-300, 1e300, math.inf, math.nan))
            case "records" if len(value or b"") > BATCH_HEADER_BYTES:
                return self.of_batch(value)
            case "bytes" | "records":
                return self.of_bytes(value or b"")
        return self.of_number(field.type, value)

    @staticmethod
    def fitted(kind, number):
        least, most = bounds_of(kind)
        return min(max(number, least), most)

    def of_number(self, kind, number):
        least, most = bounds_of(kind)
        return self.fitted(kind, self.chance.choice((number - 1, number + 1, number ^ 1 << self.chance.randrange(6), -2, -1, 0, 1,
                                                     least, most - 1, most)))

    def of_bytes(self, data):
        at = self.chance.randrange(len(data) + 1)
        return self.chance.choice((b"", data[:at], data * 2, data[:at] + self.chance.randbytes(1) + data[at + 1:]))

    def of_batch(self, data):
        """Keeps the checksum right, so that the broker reads on."""
        if self.chance.random() < 0.2 or len(data) > 4096:
            return self.of_bytes(data)
        changed = bytearray(data)
        at, code = self.chance.choice((*BATCH_FIELDS, (self.chance.randrange(BATCH_HEADER_BYTES, len(data)), "b")))
        number = struct.Struct(f">{code}")
        number.pack_into(changed, at, self.of_number(f"int{8 * number.size}", *number.unpack_from(data, at)))
        struct.pack_into(">I", changed, CHECKSUM_AT, crc32c(changed[CHECKSUMMED_FROM:]))
        return bytes(changed)
