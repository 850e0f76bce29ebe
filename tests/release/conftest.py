"""Lets the tests import the code that builds a release."""
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(ROOT / folder) for folder in ("tools", "packaging", "packaging/image", "tests/package")]


def pytest_unconfigure(config):
    outcomes = config.pluginmanager.get_plugin("terminalreporter").stats
    passed, failed, errors = (len(outcomes.get(name, ())) for name in ("passed", "failed", "error"))
    print(f"{passed} passed, {failed + errors} failed")
