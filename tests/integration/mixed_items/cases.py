"""Finds the lists of a request in its schema, mixes a bad item into each, and judges the response.

The good items are served if the response contains the response to the ordinary request, and the brokers have made the
ordinary change."""
import functools
import re
from typing import NamedTuple

from messages import default_element, error_codes, schema, section

from .ordinary import REQUESTS
from .site import FOREIGN_PARTITION, SPARE_PARTITION

TWICE = "named twice"  # a further valid item stands twice in the list
REPEATED = "repeated"  # a good item does
BAD_PARTITIONS = {"unknown": 99, "invalid": -1, "not led here": FOREIGN_PARTITION, TWICE: SPARE_PARTITION}
SORTS = {
    "topic": ("unknown", "invalid", "deleted", "made anew", "denied", "not led here", TWICE),
    "partition": tuple(BAD_PARTITIONS),
    "group": ("unknown", "deleted", "made anew", "denied", "not led here", TWICE),
    "transaction": ("unknown", "made anew", "denied", "not led here", TWICE),
    "other": ("unknown",),
}
# The name of a list tells the kind of its items.
KINDS = {"topic": r".*topics?(_data|_names|_partitions)?|resources", "partition": r"partition(s|_data|_indexes)",
         "group": r"group(s|_ids|s_names)|coordinator_keys", "transaction": r"transaction(s|al_ids)", "other": r".*"}
# These fields change from one request to the next. Only their presence or sign counts.
VOLATILE = re.compile(r"(base|first|last|log_end)_offset|.*(_timestamp|_bytes|_epoch)|(low|high)_watermark|end_offset|silent_ms|"
                      r"(member|session|producer|next_producer|controller)_id|leader|records|heartbeat_interval_ms|isr_nodes")
ELECTION_NOT_NEEDED = 84


class Case(NamedTuple):
    api: str
    path: str  # of the list, as in topics.partitions
    sort: str
    version: int


# ---- Requests ----

def list_paths(shape, version):
    """Yields each list of a struct, as the fields that lead to it."""
    for field in shape.fields:
        if version in field.versions:
            if field.is_array:
                yield [field]
            if field.struct is not None:
                yield from ([field, *path] for path in list_paths(field.struct, version))


def lists_of(api, version):
    return list(list_paths(section(schema(api), "request"), version))


def kind_of(field):
    kind = next(kind for kind, pattern in KINDS.items() if re.fullmatch(pattern, field.c_name))
    return "other" if kind == "topic" and field.type.startswith("int") else kind  # indexes into another list


def with_topic(field, item, topic):
    """Names the topic in the way of the good item: by name, by id or by both."""
    if field.struct is None:
        return topic.name
    named = dict.fromkeys(("name", "topic", "topic_name", "resource_name"), topic.name) | {"topic_id": topic.id}
    used = [name for name in item if item[name] is not None] or [each.c_name for each in field.struct.fields]
    return item | {name: named[name] for name in used if name in named}


def with_key(field, item, key=None):
    """Replaces an item, or the first field of a struct, with the key or else with a value that no broker knows."""
    if field.struct is None:
        return key if key is not None else "unknown" if field.type in ("string", "bytes") else 99
    first = field.struct.fields[0]
    if first.is_array:
        return item | {first.c_name: [with_key(first, default_element(first))]}
    return item | {first.c_name: with_key(first, None, key)}


def bad_item(site, field, item, sort):
    if sort == REPEATED:
        return item
    match kind_of(field):
        case "topic":
            return with_topic(field, item, site.topic(sort))
        case "partition":
            return with_key(field, item, BAD_PARTITIONS[sort])
        case "group":
            return with_key(field, item, site.group(sort))
        case "transaction":
            producer = site.producer(sort)
            return item | producer if field.struct else producer["transactional_id"]
    return with_key(field, item)


def mixed(site, body, path, sort, is_first):
    """Returns the body with a bad item in the last list of the path."""
    field, *rest = path
    if not field.is_array:
        return body | {field.c_name: mixed(site, body[field.c_name], rest, sort, is_first)}
    items = list(body.get(field.c_name) or ())
    model = items[0] if items else default_element(field)
    if rest:
        return body | {field.c_name: [mixed(site, model, rest, sort, is_first), *items[1:]]}
    bad = [bad_item(site, field, model, sort)] * (2 if sort == TWICE or (sort == REPEATED and not items) else 1)
    return body | {field.c_name: bad + items if is_first else items + bad}


# ---- Responses ----

def stable(site, value, name=""):
    """Returns a response without all that differs between two ordinary requests."""
    if VOLATILE.fullmatch(name):
        return value >= 0 if isinstance(value, int) else bool(value)
    if isinstance(value, dict):
        return {key: stable(site, each, key) for key, each in value.items()}
    if isinstance(value, list):
        return [stable(site, each) for each in value]
    if name == "topic_id":
        value = site.topic_names.get(value, any(value))
    return re.sub(r"-\d+", "", value) if isinstance(value, str) else value


def contains(whole, part):
    if isinstance(whole, dict) and isinstance(part, dict):
        return all(contains(whole[key], part[key]) for key in part)
    if isinstance(whole, list) and isinstance(part, list):
        return all(any(contains(each, wanted) for each in whole) for wanted in part)
    return whole == part


def exchange(site, api, version, change=lambda body: body):
    """Returns the response or None, and whether the request has made its change or None."""
    steps = REQUESTS[api](site)
    body = change(next(steps))
    try:
        response = stable(site, site.user.ask(api, version, **body))
    except (OSError, EOFError):
        site.connect_user(api)
        response = None
    return response, next(steps, None)


def verdict(ordinary, response, has_changed):
    """Says what has become of the good items, and names the error codes of the response."""
    if response is None:
        return "unanswered"
    is_reported = contains(response, ordinary)
    if has_changed in (None, is_reported):
        word = "served" if is_reported else "not served"
    else:
        word = "only reported" if is_reported else "done but not reported"
    return " ".join([word, *map(str, sorted(set(error_codes(response)) - {0}))])


def judge_version(site, api, version):
    ordinary, has_changed = exchange(site, api, version)
    assert ordinary and set(error_codes(ordinary)) <= {0, ELECTION_NOT_NEEDED} and has_changed is not False, \
        f"the ordinary {api} v{version} fails: {ordinary}"
    for path in lists_of(api, version):
        for sort in (*SORTS[kind_of(path[-1])], REPEATED):
            both = [verdict(ordinary, *exchange(site, api, version, functools.partial(mixed, site, path=path, sort=sort, is_first=is_first)))
                    for is_first in (True, False)]
            yield Case(api, ".".join(field.c_name for field in path), sort, version), " / ".join(dict.fromkeys(both))


def judge(site, api, versions):
    """Returns {Case: verdict}. Where the order matters, a verdict is "bad item first / bad item last"."""
    site.forget_topics()
    site.connect_user(api)
    return {case: said for version in versions if lists_of(api, version) for case, said in judge_version(site, api, version)}
