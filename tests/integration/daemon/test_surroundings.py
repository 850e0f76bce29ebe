"""Changes the surroundings of the process: signals, readers of its log, closed descriptors, and the addresses of its
machine."""
import fcntl
import os
import signal
import subprocess
import sys

import pytest

from cluster import BUILD, PATIENCE_SECONDS, wait_for


def start_with_log(broker, log, *flags, **options):
    """Starts the broker with another standard error than its log file."""
    broker.prepare()
    broker.process = subprocess.Popen([BUILD / "flotillad", "--config", broker.config_path, *flags],
                                      stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=log, **options)
    broker.is_wanted = True


def fill(pipe):
    """Fills the pipe to the last byte. The broker's own end still blocks."""
    own = os.open(f"/proc/self/fd/{pipe}", os.O_WRONLY | os.O_NONBLOCK)
    for size in (4096, 1):
        try:
            while os.write(own, b"\n" * size):
                pass
        except BlockingIOError:
            pass
    os.close(own)


def test_sighup_does_not_end_a_broker(make_cluster):
    """systemctl reload, logrotate and a closed terminal send SIGHUP."""
    cluster = make_cluster(size=1).start()
    broker = cluster.brokers[1]
    for count in (1, 2):
        broker.process.send_signal(signal.SIGHUP)
        wait_for(lambda: broker.log().count("SIGHUP received") == count, "a word of it")  # noqa: B023
    cluster.create_topic("t")
    assert broker.stop() == 0


def test_a_log_without_a_reader_stops_nothing(make_cluster):
    """Docker's log driver, journald, `| less` or Ctrl-S may stop reading. The broker must still create topics, take
    records and stop in time, and then log how many lines it dropped."""
    cluster = make_cluster(size=1)
    broker = cluster.brokers[1]
    reader, writer = os.pipe()
    fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
    start_with_log(broker, writer)
    cluster.wait_until_ready()
    fill(writer)
    cluster.create_topic("t", partitions=20)
    cluster.tool("produce", "t", stdin="value\n")
    assert cluster.tool("consume", "t", "--exit").stdout == "value\n"
    assert broker.stop() == 0
    os.close(writer)
    os.close(reader)


def test_the_last_log_lines_are_written_before_the_process_ends(make_cluster):
    """The thread that writes the log ends with the process."""
    cluster = make_cluster(size=1)
    broker = cluster.brokers[1]
    reader, writer = os.pipe()
    start_with_log(broker, writer)
    cluster.wait_until_ready()
    cluster.create_topic("t")
    os.close(writer)
    broker.process.send_signal(signal.SIGTERM)
    with os.fdopen(reader) as log:
        lines = log.read().splitlines()
    assert 'msg="stopped"' in lines[-1]
    assert broker.process.wait(timeout=PATIENCE_SECONDS) == 0
    broker.is_wanted = False


def test_closed_standard_descriptors_are_not_given_to_files(make_cluster):
    """After `flotillad 2>&-` descriptor 2 would be the lock of the data directory, and log lines would go into that
    file."""
    cluster = make_cluster(size=1)
    broker = cluster.brokers[1]
    start_with_log(broker, subprocess.DEVNULL, preexec_fn=lambda: os.closerange(0, 3))
    cluster.wait_until_ready()
    opened = {number: os.readlink(f"/proc/{broker.process.pid}/fd/{number}") for number in range(3)}
    assert set(opened.values()) == {"/dev/null"}
    cluster.create_topic("t")
    assert broker.stop() == 0


def test_a_rack_in_latin_1_hides_no_broker(make_cluster):
    """A Latin-1 terminal passes such a flag, and JSON cannot hold the bytes."""
    cluster = make_cluster(size=1)
    broker = cluster.brokers[1]
    start_with_log(broker, None, "--rack", b"m\xfcnster")
    cluster.wait_until_ready()
    assert [listed["rack"] for listed in broker.status("/v1/cluster")["brokers"]] == ["m?nster"]


ASK_BOTH = """
import subprocess, sys, time, urllib.request
broker = subprocess.Popen(sys.argv[1:])
deadline = time.monotonic() + 20
answers = {}
while len(answers) < 2 and time.monotonic() < deadline:
    for host in "127.0.0.1", "[::1]":
        try:
            answers[host] = urllib.request.urlopen(f"http://{host}:9644/healthz", timeout=1).status
        except OSError:
            time.sleep(0.05)
broker.terminate()
sys.exit(broker.wait() if list(answers.values()) == [200, 200] else 9)
"""


def test_an_admin_listener_on_all_addresses_takes_ipv4_and_ipv6(tmp_path):
    """The listeners for clients and brokers take both as well. The test runs in a network namespace of its own, so
    no other machine reaches the listener."""
    own = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--user", "--map-root-user"]), "sh", "-c",
           'ip link set lo up && exec "$@"', "sh"]
    if subprocess.run([*own, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        pytest.skip("no network namespaces here")
    done = subprocess.run([*own, sys.executable, "-c", ASK_BOTH, BUILD.resolve() / "flotillad", "--dev",
                           "--data_directory", tmp_path / "data", "--admin_listener", "[::]:9644",
                           "--allow_insecure", "true"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == 0, done.stdout[-2000:]
