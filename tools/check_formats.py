#!/usr/bin/env python3
"""Fails when a format on disk or between brokers has changed without a new version (docs/internals/design/formats.md).

tests/formats.lock holds a fingerprint for each version of each format.  For a schema, the fingerprint covers the
fields of this version.  For a hand-written format, it covers the functions that write the bytes, and their constants.
"""
import argparse
import hashlib
import pathlib
import re
import sys
from dataclasses import dataclass
from typing import Any

TOOLS = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(TOOLS / "wire_generator"))

from schema import load  # noqa: E402

FIRST_OWN_TYPE = 1000  # Kafka defines the requests below
LOCK_HEAD = "# Format, version, fingerprint.  Written by tools/check_formats.py; see docs/internals/design/formats.md.\n"

Fingerprints = dict[tuple[str, str], str]


@dataclass(frozen=True)
class Codec:
    name: str
    version: str  # pattern for the constants that hold its version
    files: str  # patterns below src, separated by blanks
    functions: str = ""  # pattern for further functions that decide about bytes
    enums: str = ""  # enums whose numbers are stored, separated by blanks
    rows: str = ""  # pattern for rows of tables that are stored


# A format without a version of its own changes with the feature level.
LEVEL = "CLUSTER_LEVEL_NEWEST"
CODECS = (
    Codec("meta", r"META_VERSION_\w+", "broker/identity/data_directory.c", "mix_text|data_directory_cluster_id"),
    Codec("given-up", "FORMAT", "broker/peer/given_up_directories.c"),
    Codec("commit-checkpoint", f"CHECKPOINT_VERSION|{LEVEL}", "replica/commit_checkpoint_file.c",
          "commit_checkpoint_page_position"),
    Codec("last-start", LEVEL, "broker/identity/last_start.c"),
    Codec("generations", LEVEL, "broker/identity/generation_store.c", r"\w+_position"),
    Codec("tombstones", "TOMBSTONE_MAGIC", "replica/tombstones.c", "put_big_endian"),
    Codec("group", "RECORD_FORMAT", "replica/group_directory.c"),
    Codec("partition-spec", "SPEC_VERSION", "broker/partition/partition_spec.c"),
    Codec("membership", r"MEMBERSHIP_FORMAT\w*", "replica/membership_codec.c", r"\w*encode\w*"),
    Codec("control-log", "CONTROL_LOG_FORMAT_VERSION", "log/control_log.c",
          r"\w+_slot_crc|record_type_of|start_record|\w*append_\w+|\w+_encode", "log_record_type"),
    Codec("start-move", LEVEL, "log/positions.c"),
    Codec("index", "INDEX_VERSION|CLUSTER_LEVEL_SAFE_DEFAULTS", "log/index.c"),
    Codec("compaction-points", "POINTS_VERSION", "log/compaction/compact_points.c"),
    Codec("write-ahead", r"WAL_FORMAT_VERSION_\w+", "log/wal/wal_format.[ch]",
          "crc_of|wal_whole_blocks|wal_generation_position|take_extents",
          rows=r"#define WAL_(?:CONTROL_LOG|STATE_BYTES) .*"),
    Codec("recycled-segment", "RECYCLED_FORMAT_VERSION", "log/recycling/recycled_file.[ch]"),
    Codec("snapshot", "SNAPSHOT_VERSION", "log/snapshot.c"),
    Codec("snapshot-envelope", "ENVELOPE_VERSION", "replica/snapshots.c"),
    Codec("partition-snapshot", LEVEL, "broker/partition/partition_snapshot.c broker/partition_feature_table.c broker/tier/tier_feature.c "
          "broker/mirror/partition_mirror.c", rows=r"\.snapshot_mark = .*|&mirror_feature,\s+&tier_feature"),
    Codec("time-audit", "CLUSTER_LEVEL_SAFE_DEFAULTS", "broker/partition/understated_times.c broker/partition/time_audit.c",
          "snapshot_write", rows=r"\.snapshot_mark = .*"),
    Codec("producer-snapshot", "SNAPSHOT_VERSION", "producer/snapshot.c"),
    Codec("mirror-note", "NOTE_KIND", "broker/mirror/partition_mirror.c", enums="mirror_phase"),
    Codec("delay-progress", "(PROGRESS|STRAGGLERS|SPREADING)_VERSION", "delay/progress.c broker/delay/delay_round.c",
          rows=r"control_key\[\] = .*"),
    Codec("consumer-snapshot", "FORMAT", "consumer/snapshot.c"),
    Codec("consumer-records", r"\w+_(KEY|VALUE)_VERSION", "consumer/records.c", "version_of"),
    Codec("modern-records", "MODERN_RECORD_VERSION", "consumer/kept.c consumer/modern/modern_records.c",
          enums="modern_record_type modern_member_state"),
    Codec("streams-records", "MODERN_RECORD_VERSION", "consumer/streams/streams_records.c consumer/streams/streams_topology.c",
          enums="streams_record_type"),
    Codec("share-group-records", "MODERN_RECORD_VERSION", "consumer/share/share_records.c", enums="share_record_type"),
    Codec("transaction-snapshot", "SNAPSHOT_VERSION", "txn/snapshot.c"),
    Codec("transaction-records", "(KEY|VALUE)_VERSION", "txn/records.c", enums="txn_status"),
    Codec("registry-records", LEVEL, "registry/record.c", r"key_of|hash_\w+|\w*value_of"),
    Codec("registry-snapshot", "SNAPSHOT_VERSION", "registry/snapshot.c"),
    Codec("share-snapshot", "SNAPSHOT_VERSION", "share/table.c"),
    Codec("share-records", "(KEY|VALUE|FIELDS)_VERSION", "share/records.c", enums="stored_state"),
    Codec("share-window", LEVEL, "share/window_codec.c", "kind_of.*|window_checkpoint_id", enums="share_outcome"),
    Codec("late-records", r"NOTE_KIND_\w+", "broker/partition/late_records.c broker/partition/noted_offsets.c",
          rows=r"\.snapshot_mark = .*"),
    Codec("queue-starts", "NOTE_KIND", "broker/partition/queue_starts.c broker/partition/noted_offsets.c",
          rows=r"\.snapshot_mark = .*"),
    Codec("share-hold", "SHARE_HOLD_NOTE_KIND", "share/hold.[ch] broker/share/share_holds.c"),
    Codec("share-locks", LEVEL, "broker/share/share_locks.c", "share_member_of"),
    Codec("controller-snapshot", f"FORMAT_VERSION|{LEVEL}", "cluster/snapshot.c"),
    Codec("controller-records", LEVEL, "cluster/record.[ch]", "",
          "cluster_replica_state cluster_quota_key cluster_entity_type cluster_mechanism "
          "acl_resource_type acl_pattern_type acl_operation acl_permission",
          r"X\(\w+, \d+, \w+|#define CLUSTER_RECORD\w*_VERSION .*"),
    Codec("config-names", LEVEL, "cluster/topic_config_table.c cluster/dynamic_config.c cluster/group_config_table.c",
          rows=r'[({]"[a-z0-9.]+",\s+"[a-z0-9.]*"'),
    Codec("mirrored-commit", LEVEL, "wire/mirrored_commit.h", rows=r"#define WIRE_MIRRORED_COMMIT_EPOCH .*"),
    Codec("archive-list", f"LIST_VERSION|{LEVEL}", "archive/list.c", enums="archive_note_kind"),
    Codec("owner-marker", LEVEL, "archive/claim.c", "archive_marker_prefix|append_name"),
    Codec("backup-manifest", "MANIFEST_VERSION", "archive/manifest.c", "manifest_key"),
    Codec("archive-object", "TRAILER_VERSION", "archive/object.c archive/key.c",
          r"extend_chunk|append_id|archive_\w+_prefix|archive_key", rows=r"area_names\[\].* = .*"),
    Codec("peer-header", LEVEL, "broker/peer/peer_request_frame.c"),
    Codec("raft-frame", "FRAME_VERSION", "replica/frame_write.c", "fields_present",
          "raft_message_kind log_entry_kind replica_snapshot_status"),
)
# These write Kafka's formats, are the means of writing, or keep their bytes in memory.
NO_OWN_FORMAT = ("wire/", "cli/", "base/", "consumer/modern/migration_bytes.c", "log/bytes.h", "admin/view/filtered_view.c")

WRITES_NUMBER = r"\b(wire_write_(?!raw|splice)\w+|put_uint\d+|put_big_endian|big_endian_put)\("
WRITES = rf"{WRITES_NUMBER}|\bwire_write_raw\("
FUNCTION = r"^(?:\w[^;{}(\n]*?)??(\w+)\([^;{}#]*\)\n(\{.*?^\})"
LITERAL = r'"(?:\\.|[^"\\\n])*"' + r"|'(?:\\.|[^'\\\n])'"


def fingerprint(parts: list[str]) -> str:
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()[:16]


# ---- Schemas ----

def layout(struct: Any, version: int) -> list[str]:
    return [f"{field.name} {layout(field.struct, version) if field.struct else field.type} {field.is_array} "
            f"{version in field.nullable} {field.tag} {field.default} {field.flexible and version in field.flexible}"
            for field in struct.fields if version in field.versions]


def schema_fingerprints(root: pathlib.Path) -> Fingerprints:
    found = {}
    for path in sorted((root / "src" / "wire" / "schemas").glob("*.schema")):
        message = load(path)
        if message.type is None or message.type >= FIRST_OWN_TYPE:
            for version in message.versions:
                sections = [f"{section.kind} {layout(section.root, version)}" for section in message.sections]
                found[path.name, str(version)] = fingerprint(
                    [str(message.type), str(version in message.flexible), *sections])
    return found


# ---- Hand-written formats ----

def read_code(path: pathlib.Path) -> str:
    """Returns the text without comments, assertions, sizes of buffers and continued lines."""
    text = re.sub(rf"({LITERAL})|/\*.*?\*/", lambda match: match[1] or "", path.read_text(), flags=re.DOTALL)
    return re.sub(r"^ +(require|ensure|wire_writer_init)\([^;]*;", "", text.replace("\\\n", ""), flags=re.MULTILINE)


def constants_in(code: str) -> dict[str, str]:
    return {name: value.strip() for name, value in re.findall(r"^#define (\w+)(.*)", code, re.MULTILINE)}


def constants_used(code: str, constants: dict[str, str]) -> list[str]:
    """Returns the definitions of the constants in the code, and of theirs.  Limits shape no bytes."""
    pending, used = [code], {}
    while pending:
        for name in re.findall(r"\b[A-Z]\w+", pending.pop()):
            if name in constants and name not in used and not name.endswith("_MAX"):
                used[name] = constants[name]
                pending.append(constants[name])
    return [f"{name} {value}" for name, value in used.items()]


def version_of(codec: Codec, constants: dict[str, str]) -> str:
    values = [constants.get(value, value).rstrip("u")
              for name, value in sorted(constants.items()) if re.fullmatch(codec.version, name)]
    return ",".join(values)


def parts_of(codec: Codec, code: str, headers: str) -> list[str]:
    parts = [body for name, body in re.findall(FUNCTION, code, re.DOTALL | re.MULTILINE)
             if re.search(WRITES, body) or re.fullmatch(codec.functions, name)]
    for name in codec.enums.split():
        parts += re.findall(rf"^enum {name} \{{[^}}]*\}}", headers, re.MULTILINE)
    return parts + (re.findall(codec.rows, code) if codec.rows else [])


def codec_fingerprints(root: pathlib.Path, problems: list[str]) -> Fingerprints:
    source = root / "src"
    codes = {path: read_code(path) for path in sorted(source.rglob("*.[ch]"))}
    headers = "".join(code for path, code in codes.items() if path.suffix == ".h")
    shared = constants_in(headers)
    found, listed = {}, set()
    for codec in CODECS:
        paths = sorted(path for pattern in codec.files.split() for path in source.glob(pattern))
        listed.update(paths)
        code = "".join(codes[path] for path in paths)
        constants = shared | constants_in(code)
        parts, version = parts_of(codec, code, headers), version_of(codec, constants)
        if not parts or not version:
            problems.append(f"{codec.name}: its code or version is not in {codec.files}: correct its row in CODECS")
            continue
        parts += constants_used("\n".join(parts), constants)
        found[codec.name, version] = fingerprint(sorted(re.sub(r"\s", "", part) for part in parts))
    for path, code in codes.items():
        name = str(path.relative_to(source))
        if path not in listed and not name.startswith(NO_OWN_FORMAT) and re.search(WRITES_NUMBER, code):
            problems.append(f"src/{name} writes a format by hand: use a schema, or add a row to CODECS")
    return found


# ---- The lock ----

def differences(found: Fingerprints, locked: Fingerprints) -> list[str]:
    problems = []
    for (name, version), value in found.items():
        if (name, version) not in locked:
            problems.append(f"{name}: version {version} is new: run tools/check_formats.py --add")
        elif locked[name, version] != value:
            problems.append(f"{name}: version {version} has changed: give the change a new version")
    names = {name for name, _ in found}
    return problems + [f"{name}: version {version} is gone, but stored data and older brokers still use it"
                       for name, version in locked
                       if name not in names or (name.endswith(".schema") and (name, version) not in found)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=pathlib.Path, default=TOOLS.parent)
    parser.add_argument("--add", action="store_true", help="record new formats and versions; changes no old line")
    parser.add_argument("--same-bytes", metavar="FORMAT", help="record that only the code of this format has changed")
    options = parser.parse_args()
    lock = options.root / "tests" / "formats.lock"
    rows = [line.split() for line in lock.read_text().splitlines() if not line.startswith("#")]
    locked = {(name, version): value for name, version, value in rows}
    problems: list[str] = []
    found = schema_fingerprints(options.root) | codec_fingerprints(options.root, problems)
    if options.add or options.same_bytes:
        locked |= {key: value for key, value in found.items()
                   if (key[0] == options.same_bytes if key in locked else options.add)}
        lock.write_text(LOCK_HEAD + "".join(f"{name} {version} {locked[name, version]}\n"
                                            for name, version in sorted(locked)))
    problems += differences(found, locked)
    print(*problems, f"{len(found)} versions of formats looked at, {len(problems)} problems", sep="\n")
    if problems:
        print("docs/internals/design/formats.md says how to change a format")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
