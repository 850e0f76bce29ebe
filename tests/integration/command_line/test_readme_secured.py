"""The secured cluster of the operator's manual, word for word. Each broker and the operator have a
network namespace of their own, which needs root."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys

import pytest

from cluster import BUILD, PATIENCE_SECONDS, faults_in, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "tests" / "chaos"))
import network  # noqa: E402

BROKERS = (1, 2, 3)


class ReadmeNetwork(network.Network):
    @staticmethod
    def host(number):
        return f"10.1.0.{number}"


def blocks_of(page, heading):
    section = (ROOT / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```(?:sh|yaml)\n(.*?)```", section, re.DOTALL)


class Terminal:
    """A shell on one machine that keeps its directory and variables, and ends at the first command that fails."""

    def __init__(self, prefix, directory):
        self.screen = directory / "screen"
        environment = {key: value for key, value in os.environ.items() if not key.startswith("FLOTILLA_")}
        environment["XDG_CONFIG_HOME"] = str(directory)  # for the tool's profiles
        with self.screen.open("wb") as screen:
            self.shell = subprocess.Popen([*prefix, "bash", "-e", "-o", "pipefail"], cwd=directory, env=environment,
                                          stdin=subprocess.PIPE, stdout=screen, stderr=screen, bufsize=0)

    def type(self, text):
        self.shell.stdin.write(text.encode())

    def wait_for(self, text, start=0):
        wait_for(lambda: text in self.screen.read_text()[start:] or self.shell.poll() is not None, text)
        assert self.shell.poll() is None, self.screen.read_text()
        return self.screen.read_text()[start:]

    def run(self, block):
        start = len(self.screen.read_text())
        self.type(f"{block}\necho END OF BLOCK\n")
        return self.wait_for("END OF BLOCK\n", start)

    def stop(self):
        """Stops the broker that has replaced the shell."""
        self.shell.terminate()
        assert self.shell.wait(PATIENCE_SECONDS) == 0, self.screen.read_text()
        assert not faults_in(self.screen.read_text())

    def close(self):
        self.shell.stdin.close()
        self.shell.kill()
        self.shell.wait()


@pytest.fixture
def open_terminal():
    missing = network.why_not()
    if missing:
        pytest.skip(missing)
    with contextlib.closing(ReadmeNetwork(len(BROKERS) + 1)) as machines, contextlib.ExitStack() as terminals:
        yield lambda number, directory: terminals.enter_context(
            contextlib.closing(Terminal(machines.prefix(number), directory)))


def wait_until_ready(operator, brokers, path="readyz"):
    def is_ready(number):
        for broker in brokers.values():
            assert broker.shell.poll() is None, broker.screen.read_text()
        return "NOT YET" not in operator.run(
            f"curl -sf -m 5 --noproxy '*' --cacert certs/ca.pem https://10.1.0.{number}:9644/{path} || echo NOT YET")

    wait_for(lambda: all(map(is_ready, brokers)), f"/{path} of all brokers")


def manual(heading, page="operating/OPERATING"):
    return blocks_of(f"docs/{page}.md", heading)


class Ships:
    """The manual's cluster. Each machine has its /etc and /var below a directory of the test, and neither systemd nor a
    user flotilla."""

    def __init__(self, open_terminal, directory):
        self.open_terminal, self.directory = open_terminal, directory
        prepare, self.install, self.config, look = manual("Configure")
        self.operator = open_terminal(network.CLIENTS, directory)
        self.operator.run(f"PATH={BUILD}:$PATH\n{prepare}")
        self.brokers = {number: self.start(number) for number in BROKERS}
        wait_until_ready(self.operator, self.brokers)
        assert "cluster ships" in self.operator.run(look)

    def on_machine(self, number, text):
        text = re.sub(r"(broker|broker_id: |address: 10\.1\.0\.)1", rf"\g<1>{number}", text).replace(" -g flotilla", "")
        return re.sub(r"/(etc|var)(/lib)?/flotilla", rf"{self.directory}/machine{number}/\1", text)

    def start(self, number):
        machine = self.directory / f"machine{number}"
        (machine / "etc").mkdir(parents=True, exist_ok=True)
        (machine / "etc" / "broker.yaml").write_text(self.on_machine(number, self.config))
        self.operator.run(self.on_machine(number, self.install))
        terminal = self.open_terminal(number, machine)
        terminal.type(f"{BUILD}/flotillad --config etc/broker.yaml --init && exec {BUILD}/flotillad --config etc/broker.yaml\n")
        return terminal


def test_the_users_of_the_manual_on_its_secured_cluster(open_terminal, tmp_path):
    ships = Ships(open_terminal, tmp_path)
    operator = ships.operator
    operator.run(manual("With TLS and SCRAM", "guides/CLIENTS")[0])
    stranger = "flotilla --tls-ca certs/ca.pem --brokers 10.1.0.1:9093"
    admin = "flotilla --tls-ca certs/ca.pem --user admin --password-file admin.password"
    wait_for(lambda: all("billing" in operator.run(f"{admin} acl list --brokers 10.1.0.{n}:9093") for n in BROKERS),
             "every broker knows the ACLs")
    alice = f"{stranger} --user alice --password-file alice.password"
    operator.run(f"echo first order | {alice} produce orders")
    assert "first order\n" in operator.run(f"{alice} consume orders --group billing --exit")
    assert "DENIED" in operator.run(f"{alice} topic delete orders || echo DENIED")
    assert "wants authentication" in operator.run(f"! {stranger} topic list")
    assert "wants authentication" in operator.run(f"! {stranger} cluster status")

    for block in manual("Secured clusters", "guides/TOOL"):
        operator.run(block)

    for broker in ships.brokers.values():
        broker.stop()
    screens = "".join(terminal.screen.read_text() for terminal in (operator, *ships.brokers.values()))
    for user in ("admin", "alice", "bob"):
        assert (tmp_path / f"{user}.password").read_text().strip() not in screens


@pytest.mark.slow
def test_the_procedures_of_the_manual_on_its_secured_cluster(open_terminal, tmp_path):
    ships = Ships(open_terminal, tmp_path)
    operator, brokers, install, on_machine, start = ships.operator, ships.brokers, ships.install, ships.on_machine, ships.start
    operator.run("flotilla topic create orders --partitions 4; echo kept | flotilla produce orders")

    save = manual("Save a topic to a file", "guides/TOOL")[0].replace("-p 3", "-p 4")
    assert "\nkept\n" in operator.run(save + "flotilla consume restored --exit")

    operator.run(manual("Certificates")[0] + on_machine(1, install))
    brokers[1].shell.send_signal(signal.SIGHUP)
    brokers[1].wait_for("use the changed certificate files")

    certify, add = manual("Add a broker")
    operator.run(certify)
    added = start(4)
    assert "broker 4: added, 6 replicas moved" in operator.run(add)
    assert "broker 4: left" in operator.run(manual("Remove a broker")[0])
    assert added.shell.wait(PATIENCE_SECONDS) == 0
    operator.run(manual("Move replicas by hand")[0] + manual("Disk full", "operating/EMERGENCIES")[0])

    for broker in brokers.values():
        broker.close()
    survivor = start(1)
    wait_until_ready(operator, {1: survivor}, "healthz")
    status, recover = manual("Majority lost", "operating/EMERGENCIES")
    assert "flotilla cluster recover" in operator.run(status)
    operator.run(on_machine(1, recover).replace("--lost 2,3", "--lost 2,3,4 --yes"))
    wait_until_ready(operator, {1: survivor})
    assert operator.run("flotilla consume orders --exit").startswith("kept\n")
    survivor.stop()
