"""Runs the programs and commands of docs/guides/CLIENTS.md word for word, with only the broker's address replaced.  The
commands fetch each client from its registry."""
import pathlib
import re
import shutil
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

from cluster import Cluster, wait_for  # noqa: E402
from secured import ADMIN, secure  # noqa: E402
from shell import Shell  # noqa: E402

PAGE = (ROOT / "docs/guides/CLIENTS.md").read_text()
LANGUAGES = {"Java": "mvn", "Go": "go", "Python": "python3"}  # in the order of the page's table


def blocks(text):
    return re.findall(r"```\w+\n(.*?)```", text, re.DOTALL)


def section(heading):
    return PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def documented_error(cause, language):
    (row,) = [line for line in section("When it does not connect").splitlines() if line.startswith(f"| {cause} |")]
    return row.split("|")[2 + list(LANGUAGES).index(language)].strip(" `")


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    """The shell of an administrator who has made the page's topic and user."""
    cluster = Cluster(tmp_path_factory.mktemp("page"), size=1, authorization="true", group_initial_rebalance_delay_ms=0)
    shell = Shell(cluster)
    shell("for name in certs foreign; do flotilla cert -d $name --cluster $name; done")
    shell("flotilla cert listener page -d certs --hosts broker1.example.com,127.0.0.1")
    certificates = shell.directory / "certs"
    secure(cluster, clients={"tls_certificate": certificates / "listener-page.pem",
                             "tls_key": certificates / "listener-page.key", "sasl": ["SCRAM-SHA-512"]})
    shell.place["env"] |= {"FLOTILLA_TLS_CA": str(certificates / "ca.pem"), "FLOTILLA_USER": ADMIN,
                           "FLOTILLA_PASSWORD_FILE": str(cluster.directory / "admin.password")}
    try:
        cluster.start()
        wait_for(lambda: shell.run("flotilla user list").returncode == 0, "the first administrator")
        shell(blocks(section("With TLS and SCRAM"))[0])
        shell("flotilla topic create payroll")
        yield shell
    finally:
        cluster.end()


class Program:
    """The program of a language in a folder of its own."""

    def __init__(self, shell, language):
        self.shell, self.language = shell, language
        self.source, commands = blocks(section(language))
        *prepare, self.command = commands.splitlines()
        self.folder = shell.directory / language
        self.folder.mkdir()
        self.path = self.folder / re.search(r"Save this as `(.*?)`", section(language))[1]
        self.write()
        shell("\n".join([f"cd {language}", *prepare]))

    def write(self, host="127.0.0.1", topic="orders", ca="certs/ca.pem", password="alice.password"):
        address = f"{host}:{self.shell.cluster.brokers[1].kafka_port}"
        self.path.write_text(self.source.replace("broker1.example.com:9093", address).replace('"orders"', f'"{topic}"'))
        shutil.copy(self.shell.directory / ca, self.folder / "ca.pem")
        shutil.copy(self.shell.directory / password, self.folder / "alice.password")

    def run(self, **changes):
        self.write(**changes)
        return self.shell.run(f"cd {self.language}; {self.command}")


@pytest.fixture(scope="module", params=LANGUAGES)
def program(request, shell):
    if shutil.which(LANGUAGES[request.param]) is None:
        pytest.skip(f"{LANGUAGES[request.param]} is not installed")
    return Program(shell, request.param)


def test_the_program_sends_reads_and_commits(program, shell):
    done = program.run()
    assert done.returncode == 0, done.stderr
    # Java's client gives the key customer-7 this partition of three, and the others must agree.
    assert done.stdout.splitlines()[-1] == f"1 from {program.language}"
    assert f"billing-{program.language.lower()}" in shell("flotilla group list")


@pytest.mark.parametrize(("cause", "changes"), [
    ("wrong user or password", {"password": "../admin.password"}),
    ("`ca.pem` is of another CA", {"ca": "foreign/ca.pem"}),
    ("the certificate lacks the dialled name", {"host": "localhost"}),
    ("no ACL allows the topic", {"topic": "payroll"})], ids=["password", "ca", "name", "acl"])
def test_the_program_fails_as_the_page_says(program, cause, changes):
    done = program.run(**changes)
    assert done.returncode == 1, done.stderr
    assert documented_error(cause, program.language) in done.stderr
