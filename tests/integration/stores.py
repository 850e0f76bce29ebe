"""Uses the broker's object store through store_driver.c, and states what every kind of store must do."""
import json
import os
import subprocess
import time
import types

import pytest

from cluster import BUILD, PATIENCE_SECONDS

PUT, GET, LIST, DELETE = range(4)


class Store:
    """settings: the broker's config keys archive_*. An answer has the fields result, error, and those of its kind."""

    def __init__(self, scratch, settings):
        self.scratch = scratch
        self.process = subprocess.Popen([BUILD / "tests/integration/store_driver"], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        self.refusal, = self.exchange({"archive_credentials": "file", **settings})

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            self.process.kill()
        self.process.communicate(timeout=PATIENCE_SECONDS)
        assert failure or self.process.returncode == 0

    def exchange(self, document):
        print(json.dumps(document, default=str), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def run(self, *orders):
        """Runs the requests side by side."""
        assert not self.refusal, self.refusal
        return [types.SimpleNamespace(**answer) for answer in self.exchange(orders)]

    def put_order(self, key, content, **more):
        (self.scratch / "content").write_bytes(content)
        return {"operation": PUT, "key": key, "file": self.scratch / "content", **more}

    def put(self, key, content, **more):
        return self.run(self.put_order(key, content, **more))[0]

    def get(self, key, position=0, length=1 << 26, **more):
        file = self.scratch / "body"
        answer, = self.run({"operation": GET, "key": key, "position": position, "length": length, "file": file, **more})
        answer.body = file.read_bytes() if answer.result == "ok" else None
        return answer

    def page(self, folder="", **more):
        return self.run({"operation": LIST, "key": folder, **more})[0]

    def entries(self, folder="", **more):
        entries, cursor = [], ""
        while True:
            page = self.page(folder, cursor=cursor, **more)
            assert page.result == "ok", page.error
            entries += page.entries
            if not (cursor := page.cursor):
                return sorted(entries)

    def keys(self, folder="", **more):
        return [entry[0] for entry in self.entries(folder, **more)]

    def delete(self, key):
        return self.run({"operation": DELETE, "key": key})[0]


def succeeds(*answers):
    assert [(answer.result, answer.error) for answer in answers] == [("ok", "")] * len(answers)


class StoreContract:
    """A subclass has a fixture `settings` for an empty store."""

    def test_ranges(self, tmp_path, settings):
        content = os.urandom(3_000_001)
        with Store(tmp_path, settings) as store:
            succeeds(store.put("a/b-1/c_2.x", content), store.put("empty", b""))
            for position, length in (0, 1), (0, len(content)), (0, 1 << 23), (70_000, 1 << 20), (3_000_000, 9):
                for own_buf in 0, 1:
                    answer = store.get("a/b-1/c_2.x", position, length, own_buf=own_buf)
                    succeeds(answer)
                    assert answer.body == content[position:position + length]
                    assert answer.object_bytes == len(content)
            assert store.get("a/b-1/c_2.x", 0, 2**63 - 1).body == content
            assert store.get("a/b-1/c_2.x", len(content)).body == b""
            assert store.get("a/b-1/c_2.x", len(content) + 5, own_buf=1).body == b""
            assert store.get("empty").body == b""

    def test_missing_and_deleted_objects(self, tmp_path, settings):
        with Store(tmp_path, settings) as store:
            assert store.keys() == []
            assert store.get("a/b").result == "missing"
            succeeds(store.put("a/b", b"1"), store.put("a/b", b"1"), store.delete("a/b"), store.delete("a/b"))
            assert store.get("a/b").result == "missing"
            assert store.keys(shallow=1) == []

    def test_lists_have_every_key_once(self, tmp_path, settings):
        keys = sorted([f"a/{n % 3}/{n}" for n in range(1005)] + ["a-b", "a/1-1", "a/1.1/x", "b/c"])
        with Store(tmp_path, settings) as store:
            order = store.put_order("", b"12345")
            succeeds(*store.run(*({**order, "key": key} for key in keys)))
            assert store.keys() == keys
            assert store.keys("a/") == [key for key in keys if key.startswith("a/")]
            assert store.keys("a/", shallow=1) == ["a/0/", "a/1-1", "a/1.1/", "a/1/", "a/2/"]
            assert store.keys("nothing/") == []
            (key, size, modified_ms), = store.entries("b/")
            assert (key, size) == ("b/c", 5) and abs(modified_ms / 1000 - time.time()) < 3600

    def test_keys_stay_inside(self, tmp_path, settings):
        with Store(tmp_path, settings) as store:
            for key in "", "../x", "a/../b", "/a", "a//b", "a/", "A", "a b", "a?b", ".hidden":
                assert store.put(key, b"1").result == "refused", key
            assert store.page("a").result == "refused"
            assert store.keys() == []

    @pytest.mark.parametrize("count", [3, 60])
    def test_the_limit_covers_all_uploads_together(self, tmp_path, settings, count):
        content = os.urandom(300_000 // count)
        with Store(tmp_path, {**settings, "archive_upload_bytes_per_second": 600_000}) as store:
            order = store.put_order("", content)
            began = time.monotonic()
            succeeds(*store.run(*({**order, "key": f"k{n}"} for n in range(count))))
            assert time.monotonic() - began > 0.4
            assert store.get("k2").body == content

    def test_slow_uploads_hold_up_no_read_and_can_be_cancelled(self, tmp_path, settings):
        with Store(tmp_path, {**settings, "archive_upload_bytes_per_second": 1000}) as store:
            order = store.put_order("", bytes(900_000))
            *uploads, read = store.run(*({**order, "key": f"k{n}"} for n in range(20)),
                                       {"operation": GET, "key": "other", "length": 1, "ends_round": 1})
            assert read.result == "missing"
            assert {upload.result for upload in uploads} == {"cancelled"}
            assert store.keys() == []
