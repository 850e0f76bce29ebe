"""Gives the tests one Kubernetes, inside the namespaces of the podman of tests/container."""
import contextlib
import os
import pathlib
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests" / "container"), str(ROOT / "tests" / "integration")]
os.environ.setdefault("FLOTILLA_TEST_PATIENCE", "180")

from cluster import BUILD, faults_in  # noqa: E402
from control_plane import ControlPlane  # noqa: E402
from engine import ARCHIVE, running_engine  # noqa: E402
from kubelet import Kubelet  # noqa: E402


def pytest_unconfigure(config):
    outcomes = config.pluginmanager.get_plugin("terminalreporter").stats
    passed, failed, errors = (len(outcomes.get(name, ())) for name in ("passed", "failed", "error"))
    print(f"{passed} passed, {failed + errors} failed")


@pytest.fixture(scope="session")
def engine():
    with running_engine(ARCHIVE) as engine, engine.network():
        yield engine


@pytest.fixture(scope="session")
def plane(engine):
    """The control plane, whose shell looks like one in a clone."""
    directory = engine.folder / "kubernetes"
    directory.mkdir()
    (directory / "packaging").symlink_to(ROOT / "packaging")
    with ControlPlane(directory, engine.environment | {"PATH": f"{BUILD}:{os.environ['PATH']}"}) as plane:
        yield plane.start()


@pytest.fixture(scope="session")
def shared_kubelet(engine, plane):
    with contextlib.closing(Kubelet(plane, engine)) as kubelet:
        yield kubelet


@pytest.fixture
def kubelet(shared_kubelet):
    yield shared_kubelet
    pods = list(shared_kubelet.pods.values())
    for pod in pods[-8:]:
        print(f"---- {pod.name} at {pod.address}, statuses {pod.statuses}\n{pod.log()[-3000:]}")  # shown after a failure
        print(f"preStop: status {pod.hook_status} after {pod.hook_seconds} s\n{pod.hook_output()}")
    assert not shared_kubelet.plane.faults
    assert not any(faults_in(pod.log()) for pod in pods)
