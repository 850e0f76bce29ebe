"""Builds the packages once, on a fresh Debian that has only what tools/setup installs."""
import os
import pathlib
import shutil
import tempfile

import pytest

from machine import Machine, run

ROOT = pathlib.Path(__file__).resolve().parents[2]


def pytest_addoption(parser):
    parser.addoption("--release", default="bookworm", help="the release of Debian")
    parser.addoption("--mirror", default="http://deb.debian.org/debian")


def pytest_unconfigure(config):
    outcomes = config.pluginmanager.get_plugin("terminalreporter").stats
    passed, failed, errors = (len(outcomes.get(name, ())) for name in ("passed", "failed", "error"))
    print(f"{passed} passed, {failed + errors} failed")


@pytest.fixture(scope="session")
def fresh(pytestconfig):
    """Tests change only copies of this machine."""
    assert os.geteuid() == 0, "debootstrap and namespaces need root"
    with tempfile.TemporaryDirectory(prefix="flotilla-package-", dir="/var/tmp") as folder:
        machine = Machine(pathlib.Path(folder) / "fresh")
        machine.bootstrap(pytestconfig.getoption("release"), pytestconfig.getoption("mirror"))
        yield machine


@pytest.fixture(scope="session")
def builder(fresh):
    """Has this tree as a repository without tags in /src.  The compiler's cache serves the next run too."""
    machine = fresh.copy("builder")
    for name in run("git", "ls-files", "-co", "--exclude-standard", "--", ":!tests", cwd=ROOT).splitlines():
        if (ROOT / name).is_file():
            machine.path(f"/src/{name}").parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, machine.path(f"/src/{name}"))
    machine.run("/src/tools/setup packages; apt-get install -y ccache", is_online=True)
    machine.run("cd /src; git init; git add .; git -c user.name=Test -c user.email=test@example.org commit -m tree")
    cache = ROOT / "build-package-test"
    cache.mkdir(exist_ok=True)
    shutil.copytree(cache, machine.path("/cache"))
    yield machine
    shutil.copytree(machine.path("/cache"), cache, dirs_exist_ok=True)


def build(builder, name, variables=""):
    builder.run(f"CC='ccache gcc' CCACHE_DIR=/cache make -C /src packages {variables}; mv /src/build-packages /{name}")
    return builder.path(name)


@pytest.fixture(scope="session")
def from_tree(builder):
    return build(builder, "from_tree")


@pytest.fixture(scope="session")
def from_git(builder):
    """The same commit as release 99.0.0 of another repository."""
    builder.run("git clone --bare /src /released.git; git -C /released.git tag v99.0.0")
    return build(builder, "from_git", "FROM=file:///released.git REF=v99.0.0")


@pytest.fixture(scope="session")
def with_systemd(fresh, from_tree, from_git):
    machine = fresh.copy("with_systemd")
    machine.install_systemd()
    for packages in (from_tree, from_git):
        shutil.copytree(packages, machine.path(packages.name))
    return machine


@pytest.fixture
def server(with_systemd):
    """A booted machine that has never seen Flotilla or its libraries."""
    machine = with_systemd.copy("server")
    try:
        with machine.booted():
            yield machine
            print(machine.run("journalctl --lines=40"))  # shown after a failure
    finally:
        shutil.rmtree(machine.root)
