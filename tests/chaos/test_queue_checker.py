"""Checks that each rule of the queue's checker finds its broken promise, and none in a correct history."""
import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))

import queue_checker

GOOD, POISON = "a good 100", "b poison 0"


def taken(job, time_ms, attempt, accepts=False):
    return {"do": "taken", "client": "worker", "job": job, "time_ms": time_ms, "attempt": attempt, "accepts": accepts}


def broken_rules(*more, topic=(GOOD, POISON), letters=(POISON,)):
    events = [{"do": "stored", "job": GOOD}, taken(GOOD, 100, 1), taken(GOOD, 110, 2, accepts=True), taken(POISON, 50, 1),
              {"do": "accepted", "job": GOOD, "time_ms": 120, "attempt": 2}, *more,
              {"do": "topic", "jobs": topic}, {"do": "letters", "jobs": letters},
              {"do": "counts", "accepted": len(topic) - len(set(letters)), "dead_letters": len(set(letters))}]
    return {finding.partition(":")[0] for finding in queue_checker.check(queue_checker.History(events))}


@pytest.mark.parametrize(("rules", "more", "rest"), [
    ("", [], {}),
    ("", [taken(GOOD, 130, 1)], {"letters": [POISON, POISON]}),
    ("lost-job", [{"do": "stored", "job": "c good 0"}], {}),
    ("twice", [], {"topic": [GOOD, GOOD, POISON]}),
    ("unfinished", [taken("c good 0", 60, 1)], {"topic": [GOOD, POISON, "c good 0"]}),
    ("early", [taken(GOOD, 99, 1)], {}),
    ("came-again", [taken(GOOD, 130, 3)], {}),
    ("unaccounted", [{"do": "counts", "accepted": -1}], {}),
    ("unaccounted", [{"do": "counts", "dropped_by_retention": 1}], {}),
    ("unfinished no-work", [], {"letters": []})])
def test_rule(rules, more, rest):
    assert broken_rules(*more, **rest) == set(rules.split())
