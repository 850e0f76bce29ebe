#!/usr/bin/env python3
"""Tests that tools/check_formats.py notices changes of formats, on a copy of the sources."""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent

# Format, file below src, old text, new text.
CHANGES = [
    ("peer_ping.schema", "wire/schemas/peer_ping.schema", " int32", " int64"),
    ("topic_deleted.schema", "wire/schemas/topic_deleted.schema", "flexible 0+", "flexible none"),
    ("index", "log/index.c", "put_uint64(at, summary->end_offset)", "put_uint32(at, summary->end_offset)"),
    ("write-ahead", "log/wal/wal_format.c", "put_uint64(at, extent->segment_base)", "put_uint64(at, record->position)"),
    ("raft-frame", "replica/frame_format.h", "FRAME_IS_FORCED 0x80", "FRAME_IS_FORCED 0x40"),
    ("control-log", "log/control_log.h", "LOG_RECORD_TRUNCATE,", "LOG_RECORD_OTHER, LOG_RECORD_TRUNCATE,"),
    ("controller-records", "cluster/record.h", "X(TOPIC_DELETED, 3,", "X(TOPIC_DELETED, 30,"),
    ("config-names", "cluster/topic_config_table.c", '"cleanup.policy"', '"cleanup.rule"'),
]


class CheckFormats(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        shutil.copytree(ROOT / "src", self.root / "src")
        (self.root / "tests").mkdir()
        shutil.copy(ROOT / "tests" / "formats.lock", self.root / "tests")

    def change(self, name, old, new):
        path = self.root / "src" / name
        self.assertIn(old, path.read_text())
        path.write_text(path.read_text().replace(old, new))

    def check(self, status, *arguments):
        result = subprocess.run([sys.executable, ROOT / "tools" / "check_formats.py", "--root", self.root, *arguments],
                                capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result.stdout

    def test_a_change_without_a_version_fails_also_after_add(self):
        for _, *change in CHANGES:
            self.change(*change)
        self.change("wire/schemas/broker_registered.schema", "versions 0-", "versions 1-")
        (self.root / "src" / "log" / "secret.c").write_text("void write(void)\n{\n    put_uint32(at, 1);\n}\n")
        said = self.check(1, "--add")
        for name, *_ in CHANGES:
            self.assertRegex(said, rf"(?m)^{name}: version \S+ has changed")
        self.assertIn("broker_registered.schema: version 0 is gone", said)
        self.assertIn("src/log/secret.c writes a format by hand", said)

    def test_new_versions_and_comments_pass_after_add(self):
        self.change("log/index.c", "put_uint32(at, index->count)", "put_uint64(at, index->count)")
        self.change("log/index.c", "INDEX_VERSION 1u", "INDEX_VERSION 99u")
        newest = int(re.search(r"versions 0-(\d+)", (ROOT / "src/wire/schemas/peer_ping.schema").read_text())[1])
        self.change("wire/schemas/peer_ping.schema", f"versions 0-{newest}", f"versions 0-{newest + 1}")
        self.change("wire/schemas/peer_ping.schema", "\nresponse\n", f"\nresponse\n    Load int32 {newest + 1}+\n")
        self.change("log/snapshot.c", "put_uint64(at, term)", "put_uint64(at,\n /* of the entry */ term)")
        self.assertRegex(self.check(1), r"index: version \S*99 is new")
        self.check(0, "--add")


if __name__ == "__main__":
    unittest.main()
