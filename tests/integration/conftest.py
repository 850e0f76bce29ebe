"""Fixtures: one cluster of three brokers for all tests that leave it whole, and a factory for other clusters.
Markers and order: which tests run side by side, and which come first."""
import contextlib
import gc
import os
import pathlib
import shutil
import sys
import tempfile
import traceback

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parent))
sys.path.append(str(pathlib.Path(__file__).parent.parent / "chaos"))  # the exactly-once loop

import stalls  # noqa: E402
from cluster import PATIENCE_SECONDS, SANITIZER, Cluster  # noqa: E402
from hang_watchdog import Watchdog  # noqa: E402
from sanitizer_exclusions import pytest_itemcollected  # noqa: E402, F401

pytest.register_assert_rewrite("log_readers")

# With two shards, requests cross from one shard to another as those of users do.
Cluster.shards = int(os.environ.get("FLOTILLA_TEST_SHARDS", "2"))

# The TLS handshakes between three brokers can take most of a test's processor time. The tests of these folders have
# other subjects, so their brokers use TLS only under a sanitizer, or where a test says tls=True.
PLAIN_FOLDERS = {"archiving", "groups", "membership", "mirroring", "queues", "records", "schemas", "storage", "topics", "txn"}


def pytest_configure(config):
    config.addinivalue_line("markers", "alone: needs an idle machine; tools/run_tests runs nothing beside it")
    config.addinivalue_line("markers", "real_disk: is about files, so its data never lies on tmpfs")
    config.addinivalue_line("markers", "slow: takes about 15 seconds or more; begins early, so that no run ends waiting for it")
    config.addinivalue_line("markers", "stalls(*tasks, reason): these tasks may hold a shard for long; see stalls.py")
    # After the end of a worker, pytest-xdist 3.1 gives its successor the finished groups, and waits for them for ever.
    config.option.maxworkerrestart = "0"
    if hasattr(config, "workerinput") or not config.getoption("numprocesses", None):  # this process runs tests
        config.pluginmanager.register(Watchdog(5 * PATIENCE_SECONDS))


def has_module_fixture(item):
    return any(definitions[-1].scope == "module" for definitions in item._fixtureinfo.name2fixturedefs.values())


@pytest.hookimpl(tryfirst=True)  # before pytest-xdist reads the groups
def pytest_collection_modifyitems(config, items):
    """Gives the tests that share a file's cluster to one worker, and hands out the longest work first.
    The users of shared_cluster come last, because each worker's cluster takes processor time until the run ends."""
    if not hasattr(config, "workerinput"):
        return
    for item in filter(has_module_fixture, items):
        item.add_marker(pytest.mark.xdist_group(item.path.stem))
    items.sort(key=lambda item: ("shared_cluster" in item.fixturenames, not item.get_closest_marker("slow"), not has_module_fixture(item)))


@pytest.hookimpl(trylast=True)  # after the fixtures have ended their clusters
def pytest_runtest_teardown(item):
    """Fails a test in which a shard has stalled."""
    for marker in item.iter_markers("stalls"):
        stalls.WATCH.excuse(*marker.args, **marker.kwargs)
    stalls.WATCH.check()


def forget_locals(trace):
    """Clears the variables in the frames of a failed test; otherwise its clients would live until the end of the
    run."""
    traceback.clear_frames(trace)
    for frame, _ in traceback.walk_tb(trace):
        frame.f_locals  # reading f_locals empties the copy that the report made of the variables
    gc.collect()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    setattr(item, "report_" + outcome.get_result().when, outcome.get_result())
    if call.excinfo is not None:  # the report holds the failure as text already
        forget_locals(call.excinfo.tb)


def show_logs(cluster):
    for broker in cluster.brokers.values():
        print(f"---- broker {broker.number}\n{broker.log()[-6000:]}")


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("shared"))
    try:
        yield cluster.start()
    finally:
        show_logs(cluster)
        cluster.end()


@pytest.fixture
def tmp_path(request):
    if not request.node.get_closest_marker("real_disk"):
        yield request.getfixturevalue("tmp_path")  # pytest's own
        return
    with tempfile.TemporaryDirectory(prefix="flotilla-test-", ignore_cleanup_errors=True) as directory:
        yield pathlib.Path(directory)


@pytest.fixture
def make_cluster(tmp_path, request):
    clusters = []

    def make(**options):
        directory = tmp_path / f"cluster{len(clusters)}"
        directory.mkdir()
        options.setdefault("tls", bool(SANITIZER) or request.path.parent.name not in PLAIN_FOLDERS)
        clusters.append(Cluster(directory, **options))
        return clusters[-1]

    yield make
    failed = getattr(request.node, "report_call", None)
    with contextlib.ExitStack() as ends:  # ends every cluster, even if ending another one fails
        for cluster in clusters:
            if failed is None or failed.failed:
                show_logs(cluster)
            ends.callback(shutil.rmtree, cluster.directory, ignore_errors=True)
            ends.callback(cluster.end)


@pytest.fixture
def topic_name(request):
    """Returns a topic name that only this test uses."""
    import re
    return re.sub(r"[^a-zA-Z0-9._-]", "-", request.node.name)[:200]
