"""Holds src/schema against the libraries of other projects; `make registry-test` runs these tests."""
import json
import os
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]


@pytest.fixture(scope="session")
def ask():
    """A function that gives a list of requests to a command as lines of JSON, and returns its responses."""
    def run(command, requests):
        lines = "".join(json.dumps(request) + "\n" for request in requests)
        output = subprocess.run(command, input=lines.encode(), stdout=subprocess.PIPE, check=True).stdout
        responses = [json.loads(line) for line in output.splitlines()]
        assert len(responses) == len(requests)
        return responses
    return run


@pytest.fixture(scope="session")
def probe(ask):
    """A function from a list of requests to our responses; the head of schema_probe.c describes both."""
    program = ROOT / os.environ.get("FLOTILLA_BUILD", "build") / "tests/registry/schema_probe"
    return lambda requests: ask([program], requests)
