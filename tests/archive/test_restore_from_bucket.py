"""A cluster under transactional load is backed up to MinIO, destroyed and restored."""
from restored_loop import KEYS, BackedUpLoop


def test_the_restored_cluster_is_one_cut(make_cluster, minio):
    run = BackedUpLoop(make_cluster(**minio.settings(), **KEYS).start(), count=2)
    cluster = make_cluster(**KEYS).start()
    cluster.tool("backup", "restore", "--from", minio.url, *minio.tool_options())
    assert run.check(run.state_of(cluster), run.backups[-1]) == []
