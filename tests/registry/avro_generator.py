"""Makes random Avro schemas, changed copies of them, their texts in random spellings, and their records."""
import copy
import dataclasses
import json
import struct

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
NAMED = ["record", "enum", "fixed"]
SPACES = ["", "a", "a", "a.b", "shop.größe"]
NAMES = ["Order", "Line", "Item", "_x1", "Größe", "订单", "record", "Node", "Tree", "Kind", "Hash", "Tag", "Ёж", "Z9"]
WORDS = ["id", "name", "next", "b", "a", "_", "größe", "type", "x1", "Name", "left", "right"]
TEXTS = ["", "plain", 'a "quote", a \\ and a /', "\t\n\r\b\f\0\x1f\x7f", "é€😀\u2028\x9b", "NaN"]
REALS = [0.0, -0.0, 0.1, 1.0, 100.0, 0.001, 0.00099, 9999999.0, 1e7, 1.5e300, 5e-324, 1.7976931348623157e308, 1 / 3]


@dataclasses.dataclass(eq=False)
class Type:
    kind: str
    name: str = ""
    space: str = ""
    members: list = dataclasses.field(default_factory=list)  # fields, symbols, branches, or the type of the items
    size: int = 0
    extra: dict = dataclasses.field(default_factory=dict)  # further keys of its JSON

    @property
    def full(self):
        return f"{self.space}.{self.name}".lstrip(".") if self.name else self.kind

    def children(self):
        return [] if self.kind == "enum" else [each.type if self.kind == "record" else each for each in self.members]


@dataclasses.dataclass(eq=False)
class Field:
    name: str
    type: Type
    has_default: bool
    extra: dict


def walk(root):
    found = [root]
    for each in found:
        found += [child for child in dict.fromkeys(each.children()) if child not in found]
    return found


class Generator:
    def __init__(self, rng):
        self.rng = rng
        self.named = []

    def chance(self, share):
        return self.rng.random() < share

    def real(self):
        # Java 17 prints needless digits for some doubles above 2**53, which Java 19 mended.
        return self.rng.choice([self.rng.choice(REALS), round(self.rng.uniform(-1e3, 1e3), self.rng.randrange(6)),
                                self.rng.uniform(-1, 1) * 10 ** self.rng.randrange(-30, 15)])

    def anything(self, depth=0):
        if depth < 2 and self.chance(0.3):
            values = {key: self.anything(depth + 1) for key in self.rng.sample(WORDS, self.rng.randrange(4))}
            return values if self.chance(0.5) else list(values.values())
        return self.rng.choice([None, True, False, self.real(), self.rng.choice(TEXTS), self.rng.randrange(-2**63, 2**63), 7])

    def extra(self):
        keys = self.rng.sample(["doc", "doc", "z", "é", "connect.name", "items", "size", "fields", "Z"], self.rng.choice([0, 0, 1, 3]))
        return {key: self.rng.choice(TEXTS) if self.chance(0.6) else self.anything() for key in keys}

    def free_name(self):
        while True:
            space = self.rng.choice(SPACES)
            # Inside a namespace, a type would hide its namesake without one.
            name = self.rng.choice(NAMES) + self.rng.choice(["", "", "2", "3"] if space else ["0", "1"])
            if all((name, space) != (each.name, each.space) for each in self.named):
                return name, space

    def field(self, name, depth):
        extra = self.extra()
        if self.chance(0.1):
            extra["order"] = self.rng.choice(["ascending", "descending", "ignore", "IGNORE"])
        if self.chance(0.1):
            extra["aliases"] = self.rng.choices(["old", "older", "not a name"], k=self.rng.randrange(3))
        return Field(name, self.type(depth + 1), self.chance(0.4), extra)

    def type(self, depth=0, kinds=None):
        rng = self.rng
        if kinds is None and self.named and self.chance(0.12):
            return rng.choice(self.named)
        kind = rng.choice(kinds or PRIMITIVES + (NAMED + ["record", "array", "map", "union", "union"] if depth < 4 else []))
        made = Type(kind, extra=self.extra() if kind not in PRIMITIVES or self.chance(0.3) else {})
        if kind in NAMED:
            made.name, made.space = self.free_name()
            self.named.append(made)
            if self.chance(0.15):
                made.extra["aliases"] = rng.choices(["Old", "a.Old", "x.y.Older", ".Bare", "a.map"], k=rng.randrange(4))
        if kind == "record":
            made.members = [self.field(name, depth) for name in rng.sample(WORDS, rng.randrange(6 - depth))]
        elif kind == "enum":
            made.members = rng.sample(WORDS, rng.randint(1, 4))
            made.extra |= {"default": made.members[0]} if self.chance(0.3) else {}
        elif kind == "fixed":
            made.size = rng.randrange(5)
        elif kind in ("array", "map"):
            made.members = [self.type(depth + 1)]
        elif kind == "union":
            made.members = [Type("null")] * rng.randrange(2) + [self.type(depth + 1) for _ in range(rng.randint(1, 3))]
        elif kind in ("int", "long") and self.chance(0.2):
            made.extra["logicalType"] = rng.choice(["date", "timestamp-millis", "timestamp-micros"])
        return made

    def schema(self):
        return self.repair(self.type(kinds=["record"] if self.chance(0.8) else None))

    @staticmethod
    def repair(root):
        """Flattens unions in unions, and drops branches that occur twice."""
        def leaves(union):
            return [leaf for each in union.members for leaf in (leaves(each) if each.kind == "union" else [each])]
        for each in walk(root):
            if each.kind == "union":
                each.members = list({branch.full: branch for branch in leaves(each)}.values())
        return root

    def changed(self, root):
        """Returns a copy with a few changes, as a new version might have them."""
        root = copy.deepcopy(root)
        self.named = [each for each in walk(root) if each.name]
        for _ in range(self.rng.choice([1, 1, 1, 2, 2, 3])):
            self.change(self.rng.choice(walk(root)))
        return self.repair(root)

    def change(self, it):
        rng = self.rng
        if it.name and self.chance(0.25):
            old = it.full if self.chance(0.7) else it.name
            name, space = self.free_name()
            it.name, it.space = (name, space) if self.chance(0.6) else (it.name, f"v{rng.randrange(10**9)}")
            it.extra |= {"aliases": [old]} if self.chance(0.6) else {}
        elif it.kind in PRIMITIVES:
            it.kind = rng.choice(PRIMITIVES + ["long", "double", "string"])
        elif it.kind == "fixed":
            it.size = rng.randrange(5)
        elif it.kind in ("array", "map"):
            it.kind = rng.choice(["array", "map"])
        elif self.chance(0.15):
            rng.shuffle(it.members)
        elif len(it.members) > 1 and self.chance(0.3):
            if it.members.pop(rng.randrange(len(it.members))) == it.extra.get("default"):
                del it.extra["default"]
        elif it.kind == "enum":
            it.members.append(f"S{rng.randrange(10**9)}")
        elif it.kind == "union":
            it.members.append(self.type(3))
        elif not it.members or self.chance(0.3):
            it.members.append(self.field(f"f{rng.randrange(10**9)}", 2))
        else:
            self.change_field(rng.choice(it.members))

    def change_field(self, field):
        if self.chance(0.4):
            field.extra |= {"aliases": [field.name]} if self.chance(0.7) else {}
            field.name = f"f{self.rng.randrange(10**9)}"
        elif self.chance(0.6):
            field.type = Type("union", members=[self.type(3), field.type])
        else:
            field.type = self.type(2)

    def value(self, it, is_default, unfinished=(), depth=0):
        """Returns a value in Avro's JSON encoding.  Raises LookupError when it finds none, as for an endless record."""
        rng = self.rng

        def inner(child):
            return self.value(child, is_default, unfinished, depth + 1)
        if it in unfinished or depth > 12:
            raise LookupError
        if it.kind == "record":
            return {field.name: inner(field.type) for field in it.members}
        if it.kind == "union":
            branch = rng.choice(it.members)
            return inner(branch) if is_default or branch.kind == "null" else {branch.full: inner(branch)}
        if it.kind in ("array", "map"):
            items = {key: inner(it.members[0]) for key in rng.sample(WORDS, rng.choice([0, 1, 2, 9 if depth < 2 else 0]))}
            return items if it.kind == "map" else list(items.values())
        if it.kind in ("bytes", "fixed"):
            return rng.randbytes(it.size if it.name else rng.randrange(40)).decode("latin-1")
        if it.kind in ("int", "long"):
            bound = 2 ** (31 if it.kind == "int" else 63)
            return rng.choice([-bound, bound - 1, rng.randrange(-bound, bound) >> rng.randrange(64)])
        if it.kind in ("float", "double"):
            return self.real() if is_default else self.any_real("f" if it.kind == "float" else "d")
        return rng.choice({"null": [None], "boolean": [True, False], "string": TEXTS, "enum": it.members}[it.kind])

    def any_real(self, code):
        real, = struct.unpack(code, self.rng.randbytes(struct.calcsize(code)))
        return real if real - real == 0 else 0.5

    def spell(self, it, space, defined, unfinished=()):
        """Returns the JSON of a type, whose named types are defined at their first use."""
        if it in defined:
            name = it.name if it.space == space and self.chance(0.7) else it.full
            return {"type": name} if name != "record" and self.chance(0.1) else name
        if it.kind == "union":
            return [self.spell(branch, space, defined, unfinished) for branch in it.members]
        keys = it.extra | {"type": it.kind}
        if it.name:
            defined.add(it)
            spellings = [{"name": it.name, "namespace": it.space}, {"name": f"{it.space}.{it.name}", "namespace": "ignored"}]
            keys |= self.rng.choice(spellings + [{"name": it.name}] * 3 * (it.space == space))
        if it.kind == "record":
            keys["fields"] = [self.spell_field(field, it.space, defined, (*unfinished, it)) for field in it.members]
        elif it.kind in ("array", "map"):
            keys["items" if it.kind == "array" else "values"] = self.spell(it.members[0], space, defined, unfinished)
        elif it.name:
            keys |= {"symbols": it.members} if it.kind == "enum" else {"size": it.size}
        return it.kind if len(keys) == 1 and self.chance(0.8) else self.shuffled(keys)

    def spell_field(self, field, space, defined, unfinished):
        keys = field.extra | {"name": field.name, "type": self.spell(field.type, space, defined, unfinished)}
        if field.has_default and field.type.kind in ("float", "double") and self.chance(0.4):
            keys["default"] = self.rng.choice([3, "NaN", "-Infinity", "1.50", "1e10"])
        elif field.has_default:
            try:
                keys["default"] = self.value(field.type, True, unfinished)
            except LookupError:
                pass
        return self.shuffled(keys)

    def shuffled(self, keys):
        return dict(self.rng.sample(list(keys.items()), len(keys)))

    def request(self, root):
        """Returns "schema" and "references" for the probe.  Some named types go into references."""
        defined = set()
        references = []
        for each in walk(root)[1:]:
            if each.name and each not in defined and self.chance(0.1) and root not in walk(each):
                references.append({"name": each.full, "schema": json.dumps(self.spell(each, "", defined))})
        text = json.dumps(self.spell(root, "", defined), indent=self.rng.choice([None, 1]), ensure_ascii=self.chance(0.5))
        return {"type": "AVRO", "schema": text, "references": references}
