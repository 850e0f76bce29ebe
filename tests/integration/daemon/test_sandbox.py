"""Runs brokers as another user and in their sandbox, and asks the kernel what is in force."""
import os
import pathlib
import pwd
import resource
import shutil
import signal
import stat
import tempfile

import pytest

from certificate_authority import CertificateAuthority
from cluster import Cluster, wait_for
from members import Member, settle
from secured import SaslClient, secure
from tokens import SigningKey, TokenServer, oauth_config
from transactional import Brokers

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can become another user")
NET_BIND_SERVICE = 1 << 10


def of_all_threads(broker, field):
    """Returns the values that a field of the kernel's status has in the broker's threads."""
    return {value for status in pathlib.Path(f"/proc/{broker.process.pid}/task").glob("*/status")
            for line in status.read_text().splitlines() if line.startswith(field + ":") for value in line.split()[1:]}


def dumped_kinds_of_memory(process):
    return int(pathlib.Path(f"/proc/{process}/coredump_filter").read_text(), 16)


def start_strictly(cluster):
    cluster.extra["sandbox"] = "strict"
    try:
        return cluster.start()
    except AssertionError:
        if "Linux 5.19 or later): Operation not supported" not in cluster.all_logs():
            raise
        for broker in cluster.brokers.values():
            assert broker.ended() == 2
        pytest.skip("the kernel has no Landlock")


@pytest.fixture
def home():
    """Returns a directory of the user nobody. Only their owner can reach pytest's directories."""
    with tempfile.TemporaryDirectory() as path:
        shutil.chown(path, "nobody")
        yield pathlib.Path(path)


def test_a_broker_dumps_no_memory_by_default(shared_cluster):
    process = shared_cluster.brokers[1].process.pid
    assert resource.prlimit(process, resource.RLIMIT_CORE) == (0, 0)
    assert dumped_kinds_of_memory(process) == 0


def test_every_thread_is_filtered_unless_the_sandbox_is_off(shared_cluster, make_cluster):
    free = make_cluster(size=1, tls=False, sandbox="off").start().brokers[1]
    (inherited,) = of_all_threads(free, "Seccomp_filters")
    assert dumped_kinds_of_memory(free.process.pid) == dumped_kinds_of_memory("self")
    assert of_all_threads(shared_cluster.brokers[1], "Seccomp_filters") == {str(int(inherited) + 1)}
    assert of_all_threads(shared_cluster.brokers[1], "NoNewPrivs") == {"1"}


@needs_root
@pytest.mark.parametrize("start", [Cluster.start, start_strictly])
def test_a_broker_becomes_its_user_and_keeps_its_files_private(home, make_cluster, start):
    cluster = start(make_cluster(size=1, tls=False, run_as="nobody", data_directory=home / "data"))
    cluster.tool("produce", "private", stdin="x\n")
    broker, user = cluster.brokers[1], pwd.getpwnam("nobody")
    assert of_all_threads(broker, "Uid") == {str(user.pw_uid)}
    assert of_all_threads(broker, "Gid") == of_all_threads(broker, "Groups") == {str(user.pw_gid)}
    assert of_all_threads(broker, "CapPrm") == {"0" * 16}
    assert broker.stop() == 0
    assert {(path.stat().st_uid, stat.filemode(path.stat().st_mode)) for path in home.rglob("*")} == {
        (user.pw_uid, "-rw-------"), (user.pw_uid, "drwx------")}


@needs_root
def test_a_low_port_keeps_one_capability(home, make_cluster):
    class OwnNetwork:
        host = staticmethod(lambda _number: "127.0.0.1")
        prefix = staticmethod(lambda _number: ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"])

    broker = make_cluster(size=1, tls=False, place=OwnNetwork, run_as="nobody", data_directory=home,
                          kafka_listener="127.0.0.1:443").brokers[1]
    broker.start()
    wait_for(lambda: broker.log_has("Broker 1 of cluster test starts"), "the start")
    assert of_all_threads(broker, "CapPrm") == {f"{NET_BIND_SERVICE:016x}"}


def test_an_unknown_user_refuses_the_start(make_cluster):
    broker = make_cluster(size=1, tls=False, run_as="no-such-user").brokers[1]
    broker.start()
    assert broker.ended() == 2
    broker.wait_for_log("run_as: cannot become user no-such-user: there is no such user")
    assert not broker.directory.exists()


def test_a_strict_cluster_works_with_names_and_linked_directories(make_cluster):
    cluster = make_cluster(shards=2, offsets_topic_partitions=1)
    cluster.extra["controllers"] = "[" + ", ".join(
        f"{broker.number}@localhost:{broker.peer_port}" for broker in cluster.brokers.values()) + "]"
    first, other_disk = cluster.brokers[1], cluster.directory / "other-disk"
    other_disk.mkdir()
    first.directory.mkdir()
    (first.directory / "groups").symlink_to(other_disk)
    for broker in cluster.brokers.values():  # an instrumented broker may write its counters nowhere else
        broker.environment["LLVM_PROFILE_FILE"] = broker.directory / "counters.profraw"
    start_strictly(cluster).create_topic("kept", config="segment.bytes=16384")
    lines = "".join(f"{number}\n" for number in range(20000))
    cluster.tool("produce", "kept", stdin=lines)
    cluster.kill_and_restart()
    assert cluster.tool("consume", "kept", "--exit").stdout == lines
    settle(1, Member(Brokers.of(cluster), "matching", subscribed_topic_regex="ke.t"))
    assert first.metric("process_resident_memory_bytes") > 0
    assert len(of_all_threads(first, "Name")) > 4
    assert list(other_disk.glob("1001*"))
    cluster.tool("topic", "delete", "kept")
    wait_for(lambda: not list(other_disk.glob("1001*")), "the removal of the files")
    assert cluster.stop_all() == []
    assert "Permission denied" not in cluster.all_logs()
    assert "not implemented" not in cluster.all_logs()


def test_a_strict_broker_downloads_keys_and_renews_certificates_from_known_directories(make_cluster):
    def link(issued):
        for name, target in ("certificate", issued.certificate), ("key", issued.key):
            (live / name).unlink(missing_ok=True)
            (live / name).symlink_to(target)

    def served_serial():
        with SaslClient(broker.kafka_port, authority.context()) as client:
            return int(client.log_in(mechanism="PLAIN").socket.getpeercert()["serialNumber"], 16)

    cluster = make_cluster(size=1, tls=False)
    broker, live, key = cluster.brokers[1], cluster.directory / "live", SigningKey()
    authority, elsewhere = CertificateAuthority(cluster.directory / "archive"), CertificateAuthority(cluster.directory / "elsewhere")
    live.mkdir()
    first = authority.issue("first")
    link(first)
    with TokenServer(key, tls=(first.certificate, first.key)) as server:
        cluster.extra.update(oauth_config(server.jwks_url), oauth_jwks_ca=authority.certificate)
        start_strictly(secure(cluster, outside={"tls_certificate": live / "certificate", "tls_key": live / "key",
                                                "sasl": ["PLAIN", "OAUTHBEARER"]}))
        with SaslClient(broker.kafka_port, authority.context()) as client:
            client.log_in_by_token(key.token("ann"))

    link(elsewhere.issue("forbidden"))
    broker.process.send_signal(signal.SIGHUP)
    wait_for(lambda: broker.log_has("Permission denied"), "the refusal of a file outside the sandbox")
    assert served_serial() == first.serial
    second = authority.issue("second")
    link(second)
    broker.process.send_signal(signal.SIGHUP)
    wait_for(lambda: served_serial() == second.serial, "the renewed certificate")


def test_a_strict_broker_follows_a_secret_that_kubernetes_replaces(make_cluster):
    """The kubelet writes each version into a new directory, turns the link ..data to it, and deletes the old one."""
    def project(version):
        issued = authority.issue(version)
        (mount / f"..{version}").mkdir(parents=True)
        for name, source in ("tls.crt", issued.certificate), ("tls.key", issued.key):
            shutil.copy(source, mount / f"..{version}" / name).chmod(0o440)
        (mount / "..data_tmp").symlink_to(f"..{version}")
        (mount / "..data_tmp").replace(mount / "..data")
        return issued.serial

    def served_serial():
        with SaslClient(cluster.brokers[1].kafka_port, authority.context()) as client:
            return int(client.socket.getpeercert()["serialNumber"], 16)

    cluster = make_cluster(size=1, tls=False)
    mount, authority = cluster.directory / "mount", CertificateAuthority(cluster.directory / "ca")
    first = project("first")
    for name in ("tls.crt", "tls.key"):
        (mount / name).symlink_to(f"..data/{name}")
    start_strictly(secure(cluster, outside={"tls_certificate": mount / "tls.crt", "tls_key": mount / "tls.key",
                                            "sasl": ["PLAIN"]}))
    assert served_serial() == first
    second = project("second")
    shutil.rmtree(mount / "..first")
    cluster.brokers[1].process.send_signal(signal.SIGHUP)
    wait_for(lambda: served_serial() == second, "the renewed certificate")


def test_shards_share_a_port_that_the_kernel_chooses(make_cluster):
    cluster = start_strictly(make_cluster(size=1, tls=False, shards=2, kafka_listener="127.0.0.1:0"))
    (told,) = cluster.brokers[1].status("/v1/cluster")["brokers"]
    cluster.tool("topic", "create", "reached", "--brokers", told["kafka"])
