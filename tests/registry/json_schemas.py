"""Makes up JSON Schemas, their next versions, and documents that are likely to fit.

Names and values come from small pools, so that schemas overlap and documents hit their bounds.
"""
import copy

DRAFTS = {4: "http://json-schema.org/draft-04/schema#", 7: "http://json-schema.org/draft-07/schema#",
          2020: "https://json-schema.org/draft/2020-12/schema"}
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
NAMES = ["a", "b", "ab", "c", "kind"]
PATTERNS = ["^a", "b$", "^[a-c]$", "^(?!a)"]
NUMBERS = [-1, 0, 0.5, 1, 1.5, 2, 3, 4, 6, 2**64, 2**64 + 1]
STRINGS = ["", "a", "b", "ab", "abc", "éé"]
SCALARS = [None, True, False, *NUMBERS, *STRINGS]
DEFINITIONS = ["x", "y"]


class Maker:
    def __init__(self, random, draft):
        self.random, self.draft, self.pick = random, draft, random.choice

    def some(self, pool, most=3):
        return self.random.sample(pool, self.random.randint(1, most))

    def keyword(self, kind, depth):
        """Returns one or two keywords that concern the type."""
        pick, new = self.pick, self.draft > 4

        def part():
            return self.schema(depth - 1, may_refer=True)

        def branches():
            return [self.schema(depth - 1) for _ in range(self.random.randint(1, 3))]

        def bound(name):
            exclusive = "exclusiveM" + name[1:]
            return pick([{name: pick(NUMBERS)},
                         {exclusive: pick(NUMBERS)} if new else {name: pick(NUMBERS), exclusive: True}])

        def count(unit):
            return {pick(["min", "max"]) + unit: self.random.randrange(4)}

        def tuple_():
            first, rest = ("prefixItems", "items") if self.draft == 2020 else ("items", "additionalItems")
            return {first: [part() for _ in range(pick([1, 2]))], rest: pick([False, True, part()])}

        def tagged():
            return [{"type": "object", "required": ["kind"], "properties": {"kind": {"enum": [tag]}, "a": part()}}
                    for tag in self.some(STRINGS)]

        number = [lambda: bound("minimum"), lambda: bound("maximum"), lambda: {"multipleOf": pick([1, 2, 3, 4])}]
        return pick({
            "integer": number, "number": number,
            "string": [lambda: count("Length"), lambda: {"pattern": pick(PATTERNS)}, lambda: {"enum": self.some(STRINGS)}],
            "array": [lambda: {"items": part()}, tuple_, tuple_, lambda: count("Items"), lambda: {"uniqueItems": True},
                      lambda: {"contains": part(), **pick([{}, count("Contains")])}],
            "object": [lambda: {"properties": {name: part() for name in self.some(NAMES)}}] * 4 + [
                lambda: {"required": self.some(NAMES, 2)}, lambda: {"additionalProperties": False},
                lambda: {"additionalProperties": part()}, lambda: count("Properties"),
                lambda: {"patternProperties": {pattern: part() for pattern in self.some(PATTERNS, 2)}},
                lambda: pick([{"propertyNames": count("Length")}, {"unevaluatedProperties": False},
                              {"dependentRequired" if self.draft == 2020 else "dependencies": {"a": [pick(NAMES)]}}])],
        }.get(kind, [
            lambda: {"enum": self.some([*SCALARS, [], [1], {"a": 1}], 4)}, lambda: {"const": pick(SCALARS)},
            lambda: {"anyOf": branches()}, lambda: {"oneOf": branches()}, lambda: {"allOf": branches()},
            lambda: {"oneOf": tagged()}, lambda: {"type": self.some(TYPES)},
            lambda: pick([{"not": self.schema(0)}, {"if": self.schema(0), pick(["then", "else"]): self.schema(0)}]),
        ]))()

    def schema(self, depth, may_refer=False):
        """A $ref stands only for a property or an item, so that no $ref leads to itself."""
        if may_refer and self.random.random() < 0.2:
            return {"$ref": self.pick(["#", *(f"#/definitions/{name}" for name in DEFINITIONS)])}
        kind = self.pick(TYPES[:5] if depth <= 0 else [*TYPES[2:], "object", "object", "array", None, None, None])
        schema = {"type": kind} if kind and self.random.random() < 0.9 else {}
        if kind not in ("null", "boolean"):
            for _ in range(self.random.randint(depth > 0, 4 if kind == "object" else 2 if kind else 1)):
                schema |= self.keyword(kind, depth)
        return schema

    def root(self):
        return {"$schema": DRAFTS[self.draft], **self.schema(self.pick([1, 2, 2, 3])),
                "definitions": {name: self.schema(1) for name in DEFINITIONS}}

    def changed(self, root):
        """Returns the schema with one of its nodes changed."""
        root = copy.deepcopy(root)
        used = {name: node for name, node in root["definitions"].items() if f"/{name}'" in str(root)}
        node = self.pick([root, *list(nodes({**root, "definitions": used}))[1:]])
        keys = [key for key in node if key not in ("$schema", "definitions")]
        key, way = self.pick(keys or [None]), self.random.random()
        if key and way < 0.25:
            del node[key]
        elif key and way < 0.6 and isinstance(node[key], (list, dict)) and key not in ("const", *ONE_SCHEMA):
            self.change_members(node, key)
        elif way < 0.7:
            inner = {key: node.pop(key) for key in keys}
            node[self.pick(["anyOf", "oneOf", "allOf"])] = self.random.sample([inner, self.schema(1)], 2)
        elif way < 0.8:
            node["type"] = self.pick([self.some(TYPES), "number", TYPES])
        else:
            kind = node.get("type")
            node |= self.keyword(kind if isinstance(kind, str) else self.pick(TYPES), 1)
        return root

    def change_members(self, node, key):
        members = node[key]
        if len(members) > 1 and self.random.random() < 0.5:
            members.pop(self.pick(list(members)) if isinstance(members, dict) else self.random.randrange(len(members)))
        elif key in NAMED_SCHEMAS:
            members[self.pick(NAMES if key == "properties" else PATTERNS)] = self.schema(1, may_refer=True)
        elif isinstance(members, list):
            pool = {"enum": SCALARS, "required": NAMES, "type": TYPES}.get(key)
            member = self.pick(pool) if pool else self.schema(1)
            members.extend([] if member in members else [member])

    def document(self, schema, root, depth=4):
        pick = self.pick
        if not isinstance(schema, dict) or depth <= 0:
            return pick([*SCALARS, [], {}])
        inner = schema.get("anyOf", []) + schema.get("oneOf", []) + schema.get("allOf", [])
        if "$ref" in schema:
            return self.document(root["definitions"].get(schema["$ref"].split("/")[-1], root), root, depth - 1)
        if "enum" in schema or ("const" in schema and self.draft > 4):
            return pick(schema.get("enum", [schema.get("const")]))
        if inner and self.random.random() < 0.8:
            return self.document(pick(inner), root, depth)
        kind = schema.get("type", TYPES)
        kind = kind if isinstance(kind, str) else pick(kind)
        if kind == "array":
            items = schema.get("items")
            first, rest = (items, schema.get("additionalItems")) if isinstance(items, list) else (
                schema.get("prefixItems", []), items)
            return [self.document(part, root, depth - 1) for part in [*first, *[rest] * 3][:self.random.randrange(4)]]
        if kind == "object":
            named = schema.get("properties", {})
            other = [schema.get("additionalProperties"), *schema.get("patternProperties", {}).values()]
            return {name: self.document(named.get(name, pick(other)), root, depth - 1) for name in [*NAMES, "z"]
                    if name in schema.get("required", []) or self.random.random() < (0.6 if name in named else 0.12)}
        return pick({"null": [None], "boolean": [True, False], "string": STRINGS}.get(kind, NUMBERS))


ONE_SCHEMA = ["additionalProperties", "additionalItems", "contains", "propertyNames", "not", "if", "then", "else"]
NAMED_SCHEMAS = ["properties", "patternProperties", "definitions"]


def nodes(schema):
    if isinstance(schema, dict):
        yield schema
        for key, value in schema.items():
            if key in NAMED_SCHEMAS:
                parts = value.values()
            elif key in [*ONE_SCHEMA, "items", "prefixItems", "anyOf", "oneOf", "allOf"]:
                parts = value if isinstance(value, list) else [value]
            else:
                parts = []
            for part in parts:
                yield from nodes(part)
