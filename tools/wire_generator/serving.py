# SPDX-License-Identifier: Apache-2.0
"""Reads the lines of a schema that say how a broker serves the request (src/wire/schemas/README.md)."""

from dataclasses import dataclass, field

from versions import Versions

SERVING_KEYS = ("served", "class", "permission", "overlaps", "relayed", "body")
CLIENT_CLASSES = ("metadata_read", "on_controller", "data")
BROKER_CLASSES = ("controller", "inter_broker")


@dataclass(frozen=True)
class Permission:
    """The C compiler checks these words, which become the names of constants."""

    target: str
    operation: str
    or_on_cluster: str | None = None


@dataclass
class Serving:
    versions: Versions
    request_class: str = ""
    permissions: list[Permission] = field(default_factory=list)
    is_open: bool = False
    overlaps_itself: bool = False
    is_relayed: bool = False
    is_raw: bool = False


def read_serving(lines: list[list[str]], versions: Versions) -> Serving:
    """Raises ValueError for a line that is not understood, and for one that is missing."""
    serving = Serving(versions)
    for words in lines:
        match words:
            case ["served", served]:
                serving.versions = Versions.parse(served).intersect(versions)
            case ["class", name] if name in CLIENT_CLASSES + BROKER_CLASSES:
                serving.request_class = name
            case ["permission", "none"]:
                serving.is_open = True
            case ["permission", target, operation]:
                serving.permissions.append(Permission(target, operation))
            case ["permission", target, operation, "or", "cluster", on_cluster]:
                serving.permissions.append(Permission(target, operation, on_cluster))
            case ["overlaps", "itself"]:
                serving.overlaps_itself = True
            case ["relayed"]:
                serving.is_relayed = True
            case ["body", "raw"]:
                serving.is_raw = True
            case _:
                raise ValueError(f"not understood: {' '.join(words)}")
    if not serving.request_class:
        raise ValueError("a message with a type needs a class")
    if serving.is_open + bool(serving.permissions) != (serving.request_class in CLIENT_CLASSES):
        raise ValueError("a client's request has either permissions or `permission none`; a broker's has neither")
    return serving
