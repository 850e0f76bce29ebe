"""Prepares the packages of the release before, and a Debian that has all that the machines will need."""
import os
import pathlib
import platform
import shutil
import signal
import sys
import tempfile

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = ROOT / "build-year"
os.environ.setdefault("FLOTILLA_TEST_PATIENCE", "300")
sys.path += [str(ROOT / "tests" / folder) for folder in ("integration", "package", "chaos", "archive")]

from machine import Machine, run  # noqa: E402
from release_build import BEFORE  # noqa: E402


def pytest_addoption(parser):
    parser.addoption("--mirror", default="http://deb.debian.org/debian")


def packages_before():
    folder = CACHE / BEFORE
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=CACHE) as work:
            run("git", "clone", "--quiet", "--no-checkout", ROOT, work)
            run("git", "checkout", "--quiet", BEFORE, cwd=work)
            run("tools/build_packages", cwd=work)
            pathlib.Path(work, "build-packages").rename(folder)
    return folder


def prepare_debian(mirror):
    """The machines cannot reach Debian's mirror, so the libraries are installed beforehand. Flotilla's packages lie in /old and /new."""
    CACHE.mkdir(exist_ok=True)
    debian = Machine(CACHE / "debian")
    if not debian.path("/prepared").exists():
        shutil.rmtree(debian.root, ignore_errors=True)
        debian.bootstrap(platform.freedesktop_os_release()["VERSION_CODENAME"], mirror)
        debian.install_systemd()
        debian.run("apt-get install -y curl; apt-get clean; apt-get install -y --download-only prometheus", is_online=True)
        debian.write("/etc/apt/apt.conf.d/yes", 'APT::Get::Assume-Yes "true";\n')
        debian.write("/prepared", "")
    libraries = []
    for name, origin in ("/old", packages_before()), ("/new", ROOT / "build-packages"):
        debian.run(f"rm -rf {name}; mkdir {name}")
        for package in (next(origin.glob(f"flotilla-{part}_*.deb")) for part in ("server", "tools")):
            shutil.copy(package, debian.path(name))
            libraries.append(run("dpkg-deb", "--field", package, "Depends"))
    debian.apt(f"satisfy '{', '.join(libraries)}'")
    return debian


@pytest.fixture(scope="session")
def debian(pytestconfig):
    assert os.geteuid() == 0, "debootstrap, loop devices and namespaces need root"
    for ending in signal.SIGTERM, signal.SIGHUP:
        signal.signal(ending, signal.default_int_handler)  # the machines end on the way out
    return prepare_debian(pytestconfig.getoption("mirror"))
