"""The object store in a directory."""
import os

import pytest

from stores import DELETE, Store, StoreContract, succeeds


@pytest.fixture
def settings(tmp_path):
    return {"archive_url": f"file://{tmp_path}/archive"}


class TestDirectory(StoreContract):
    pass


@pytest.mark.parametrize("has_mount_point", [False, True])
def test_a_directory_that_is_gone_is_no_empty_archive(tmp_path, settings, has_mount_point):
    archive = tmp_path / "archive"
    with Store(tmp_path, settings) as store:
        succeeds(store.put("a/b", b"1"))
        archive.rename(tmp_path / "away")
        if has_mount_point:
            archive.mkdir()
        for answer in store.put("a/c", b"2"), store.get("a/b"), store.page(), store.delete("a/b"):
            assert answer.result == "retriable" and "mounted" in answer.error
        assert list(tmp_path.glob("archive/*")) == []
        (tmp_path / "away").rename(archive)
        assert store.get("a/b").body == b"1"


def test_only_old_unfinished_files_are_removed(tmp_path, settings):
    marker = tmp_path / "archive" / ".flotilla-archive"
    with Store(tmp_path, settings) as store:
        (marker / "old").touch()
        (marker / "recent").touch()
        os.utime(marker / "old", (0, 0))
        succeeds(store.put("a", b"1"))
        assert os.listdir(marker) == ["recent"]
        assert store.keys() == ["a"]


def test_puts_and_deletes_share_folders(tmp_path, settings):
    with Store(tmp_path, settings) as store:
        order = store.put_order("", b"1")
        for n in range(100):
            succeeds(*store.run({**order, "key": f"a/b/{n + 1}"}, {"operation": DELETE, "key": f"a/b/{n}"}))
        assert store.keys() == ["a/b/100"]
