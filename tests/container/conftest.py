"""Gives the tests one podman with the image in it.

FLOTILLA_IMAGE names the archive; the default is the one of `make image`.
"""
import pytest

from engine import ARCHIVE, running_engine


def pytest_unconfigure(config):
    outcomes = config.pluginmanager.get_plugin("terminalreporter").stats
    passed, failed, errors = (len(outcomes.get(name, ())) for name in ("passed", "failed", "error"))
    print(f"{passed} passed, {failed + errors} failed")


@pytest.fixture(scope="session")
def shared_engine():
    assert ARCHIVE.exists(), f"{ARCHIVE} is missing: run make image"
    with running_engine(ARCHIVE) as engine:
        yield engine


@pytest.fixture
def engine(shared_engine):
    """An engine without containers, volumes and networks."""
    yield shared_engine
    for container in shared_engine.containers():
        print(f"---- {container.name}\n{container.logs()[-4000:]}")  # shown after a failure
    shared_engine.clear()
