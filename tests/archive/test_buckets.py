"""The object store against real S3 servers."""
import os

import pytest

from stores import Store, StoreContract, succeeds


class TestServers(StoreContract):
    @pytest.fixture
    def settings(self, server):
        return server.settings()


def test_another_client_sees_the_same_objects(tmp_path, server):
    content = os.urandom(20_000_000)
    server.write("theirs", content)
    with Store(tmp_path, server.settings()) as store:
        succeeds(store.put("ours", content))
        assert store.get("theirs").body == content
    assert server.keys() == {"ours": len(content), "theirs": len(content)}
    assert server.read("ours") == content


def test_wrong_settings_are_refused_and_never_an_empty_archive(tmp_path, server):
    wrong_secret = tmp_path / "wrong"
    wrong_secret.write_text(server.credentials_file.read_text().replace(server.secret, "0" * 64))
    for wrong, words in ({"archive_url": "s3://other"}, "does not exist"), ({"archive_credentials_file": wrong_secret}, "key"):
        with Store(tmp_path, server.settings() | wrong) as store:
            for answer in store.put("a", b"1"), store.get("a"), store.page(), store.delete("a"):
                assert answer.result == "refused" and words in answer.error, answer


def test_a_wrong_region_is_named(tmp_path, garage):
    with Store(tmp_path, garage.settings() | {"archive_region": "elsewhere"}) as store:
        assert "correct region and endpoint" in store.page().error


def test_a_stopped_server_is_retriable(tmp_path, server):
    with Store(tmp_path, server.settings()) as store:
        succeeds(store.put("a", b"1"))
        server.stop()
        answer = store.get("a")
        assert answer.result == "retriable" and "Connection refused" in answer.error
        server.start()
        assert store.get("a").body == b"1"
