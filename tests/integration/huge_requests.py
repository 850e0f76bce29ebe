"""Makes the largest and the most repetitive requests of an API from its schema and one ordinary request."""
import struct

from messages import Encoded, default_element, schema, section, uvarint, write_one

FRAME_BYTES = 96 << 20  # just below request_bytes_max
MARK = "#######"  # stands for the number of an element
INT_MARK = 0x23232323


def array_paths(shape, version):
    """Yields each array of the struct, as the list of the fields that lead to it."""
    for field in shape.fields:
        if version in field.versions and field.is_array:
            yield [field]
            if field.struct is not None:
                yield from ([field, *path] for path in array_paths(field.struct, version))


def first_element(field, parent):
    elements = parent.get(field.c_name)
    return elements[0] if elements else default_element(field)


def renamed(field, element, version, name):
    """Returns the element with this name, or with a mark for its number if it has no name."""
    if field.struct is None:
        return {"string": name, "int32": INT_MARK}.get(field.type, element)
    plain = [each for each in field.struct.plain_fields if version in each.versions and not each.is_array]
    for kind, value in (("string", name), ("uuid", MARK.encode().ljust(16)), ("int32", INT_MARK)):
        for each in plain:
            if each.type == kind:
                return {**element, each.c_name: value}
    return element


def repeated(field, element, encode, _version):
    one = encode(element)
    count = min(field.limit, FRAME_BYTES // len(one))
    return count, one * count


def distinct(field, element, encode, version):
    one = encode(renamed(field, element, version, MARK))
    count = min(field.limit, 100000, FRAME_BYTES // len(one))
    if MARK.encode() in one:
        before, _, after = one.partition(MARK.encode())
        numbers = (b"%07d" % number for number in range(count))
    else:
        before, mark, after = one.partition(struct.pack(">i", INT_MARK))
        numbers = (struct.pack(">i", number)[:len(mark)] for number in range(count))
    return count, before + (after + before).join(numbers) + after


def long_names(field, element, encode, version):
    return distinct(field, element, lambda each: encode(renamed(field, each, version, MARK.ljust(32000, "x"))), version)


def filling(_field, element, encode, _version):
    one = encode(element)
    return FRAME_BYTES // len(one), one * (FRAME_BYTES // len(one))


def inflate(body, path, version, is_flexible, shape):
    """Returns the body in which shape() has made the elements of the last array of the path."""
    field, *rest = path
    element = first_element(field, body)
    if rest:
        return {**body, field.c_name: [inflate(element, rest, version, is_flexible, shape)]}
    count, data = shape(field, element, lambda each: write_one(field, each, version, is_flexible), version)
    return {**body, field.c_name: Encoded((uvarint(count + 1) if is_flexible else struct.pack(">i", count)) + data)}


def huge_bodies(api, version, body):
    """Yields (description, body): each array at its limit, and the first one in a frame of the largest size."""
    message = schema(api)
    paths = list(array_paths(section(message, "request"), version))
    cases = [(path, shape) for path in paths for shape in (repeated, distinct)]
    cases += [(path, shape) for path in paths[:1] for shape in (long_names, filling)]
    for path, shape in cases:
        yield (f"{'.'.join(field.name for field in path)} {shape.__name__}",
               inflate(body, path, version, version in message.flexible, shape))
