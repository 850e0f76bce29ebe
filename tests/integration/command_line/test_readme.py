"""The commands of README, the page on the tool and the guides' first examples, word for word but for the ports."""
import os
import pathlib
import re
import signal
import subprocess
import sys

import pytest

from cluster import BUILD, PATIENCE_SECONDS, wait_for

ROOT = pathlib.Path(__file__).parents[3]


def commands():
    """README's block for the second terminal, then every block of TOOL.md that needs no secured cluster."""
    readme = (ROOT / "README.md").read_text().split("In a second terminal", 1)[1]
    blocks = re.findall(r"```sh\n(.*?)```", readme, re.S)[:1]
    page = (ROOT / "docs/guides/TOOL.md").read_text().split("\n## Secured clusters\n")[0]
    blocks += re.findall(r"```sh\n(.*?)```", page, re.S)
    return [line for line in "".join(blocks).splitlines() if line and not line.startswith(("#", "export "))]


def example(page, language="sh", number=0):
    return re.findall(rf"```{language}\n(.*?)```", (ROOT / "docs" / page).read_text(), re.S)[number]


class Terminal:
    def __init__(self, cluster, directory):
        self.cluster = cluster
        self.output = directory / "output"
        (directory / "build").symlink_to(BUILD.resolve())
        self.directory = directory

    def start(self, command):
        command = command.replace("127.0.0.1:9092", self.cluster.brokers[1].kafka)
        command = command.replace("topic_management", f"topic_management {self.cluster.bootstrap}")
        if "|" not in command:
            command = "exec " + command  # so that signals reach it
        environment = self.cluster.tool_environment()
        environment["PATH"] = f"{BUILD.resolve()}:{environment.get('PATH', os.defpath)}"
        with open(self.output, "wb") as output:
            return subprocess.Popen(["bash", "-o", "pipefail", "-c", command],
                                    cwd=self.directory, env=environment, stdout=output,
                                    stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL)

    def run(self, command):
        status = self.start(command).wait(timeout=3 * PATIENCE_SECONDS)  # one command sends a million lines
        text = self.output.read_text(errors="replace")
        assert status == 0 and (text or "kcat -P" in command), f"{command}: status {status}\n{text}"
        return text


@pytest.mark.slow
def test_the_commands_work_as_they_stand(make_cluster, tmp_path):
    terminal = Terminal(make_cluster().start(), tmp_path)
    said = {}
    for command in commands():
        if " -G " in command:  # it goes on until Ctrl-C
            reader = terminal.start(command)
            wait_for(lambda: terminal.output.stat().st_size > 100000, "the group reads what is there")
            reader.send_signal(signal.SIGINT)
            assert reader.wait(timeout=PATIENCE_SECONDS) == 0
        else:
            said[command] = terminal.run(command)
    assert said["flotilla consume hello --exit"] == "first message\n"
    assert re.search(r"packages +0 +[1-9]", said["flotilla group describe readers"])


def test_the_commands_of_the_page_on_queues_work_as_they_stand(make_cluster, tmp_path):
    terminal = Terminal(make_cluster(size=1, offsets_topic_partitions=1, share_topic_partitions=1).start(), tmp_path)
    said = [terminal.run(command) for command in example("guides/QUEUES.md").splitlines()]
    assert said[3:5] == ["resize 1\n", "resize 2\n"] and "parked" in said[6] and "released 1 parked message" in said[7]


@pytest.fixture
def trial(make_cluster, tmp_path):
    """A terminal beside a broker that has the archive and the short retention check of `make run`."""
    (tmp_path / "run").mkdir()
    cluster = make_cluster(size=1, archive_url=f"file://{tmp_path}/run/archive", retention_check_ms=200,
                           group_initial_rebalance_delay_ms=0)
    return Terminal(cluster.start(), tmp_path)


def test_a_delayed_message_arrives(trial):
    said = [trial.run(command) for command in example("guides/DELAY.md").splitlines()]
    assert said[-1] == "your cart is waiting\n"


def test_a_tiered_topic_is_read_from_the_archive(trial):
    create, produce, _, describe, consume = example("guides/TIERED_STORAGE.md").splitlines()
    trial.run(create)
    trial.run(produce)
    wait_for(lambda: re.search(r" 0 +[1-9]\d* +500000 ", trial.run(describe)), "the local start moves up")
    assert trial.run(consume) == "1\n2\n3\n"
    trial.run(example("guides/TIERED_STORAGE.md", number=1))


def test_a_deleted_topic_returns_from_a_backup(trial):
    said = [trial.run(command) for command in example("operating/BACKUP.md", number=1).splitlines()]
    assert said[-1] == "keep me\n"


def test_the_first_programs_send_their_messages(trial):
    def run(page):
        program = example(page, "python").replace("127.0.0.1:9092", trial.cluster.bootstrap)
        return subprocess.run([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True, check=True,
                              timeout=PATIENCE_SECONDS).stdout

    assert run("guides/CLIENTS.md") == "hello from Python\n"
    run("guides/TRANSACTIONS.md")
    wait_for(lambda: sorted(trial.run("flotilla consume orders invoices --exit").splitlines()) == ["1.20", "two apples"],
             "both messages are committed")


def test_a_group_of_the_tool_reads_from_the_beginning(shared_cluster, topic_name):
    shared_cluster.create_topic(topic_name)
    shared_cluster.tool("produce", topic_name, stdin="one\ntwo\n")
    read = shared_cluster.tool("consume", topic_name, "--group", topic_name, "--exit").stdout
    assert read == "one\ntwo\n"
    shared_cluster.tool("produce", topic_name, stdin="three\n")
    assert shared_cluster.tool("consume", topic_name, "--group", topic_name, "--exit").stdout == "three\n"


