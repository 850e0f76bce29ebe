"""Runs the stateful fuzzer briefly. `make fuzz-requests` runs it for long, and on other seeds."""
import pytest
from messages import client_apis
from request_fuzzer import run


@pytest.mark.slow
def test_brokers_outlive_random_requests_of_every_api(tmp_path):
    tally = run.Tally()
    run.fuzz(tmp_path, seed=1, count=10000, tally=tally)
    assert set(tally.sent) == set(client_apis())
    assert tally.succeeded.total() > tally.sent.total() / 3, str(tally)
