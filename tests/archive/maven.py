"""Builds the Maven projects of the tests where `make compare` and `make interop` build them, so that all share the packages."""
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
HOME = ROOT / "build-interop"


def build(folder):
    """Builds a folder below tests, such as "compare" or "interop/streams", and returns the built copy."""
    place = HOME / folder.replace("interop/", "clients/")
    shutil.copytree(ROOT / "tests" / folder, place, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__"))
    subprocess.run(["mvn", "-q", "-B", f"-Dmaven.repo.local={HOME / 'm2'}", "package"], cwd=place, check=True)
    return place
