"""The README's two commands work on a Debian that has only git and make. This takes half an hour, so only .ci/full names this file."""
import re

import pytest
from conftest import ROOT
from machine import run

SECONDS_MAX = 3600


@pytest.fixture(scope="module")
def bare(fresh):
    machine = fresh.copy("bare")
    machine.apt("install git make")
    run("git", "clone", "--quiet", ROOT, machine.path("/src"))
    return machine


def test_make_run(bare):
    """Only the set-up, which `make run` begins with, gets the host's network."""
    bare.run("make -C /src setup-build", is_online=True)
    with bare.running("sleep", "infinity"):
        output = bare.run("""cd /src; make run > /run.log 2>&1 &
            until curl -sf http://127.0.0.1:9644/readyz; do kill -0 $! || { cat /run.log; exit 1; }; sleep 1; done
            build/flotilla cluster health --wait 1m
            build/flotilla topic create hello --partitions 3
            echo "first message" | build/flotilla produce hello
            build/flotilla consume hello --exit""")
    assert output.endswith("first message")


def test_make_test(bare):
    output = bare.run("cd /src; make test", status=None, is_online=True, seconds_max=SECONDS_MAX)
    print(output)
    assert re.fullmatch(r"[1-9]\d* passed, 0 failed, \d+ skipped", output.splitlines()[-1])
