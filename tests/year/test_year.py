"""A year in an hour: docs/internals/design/testing.md#a-year-in-an-hour."""
import contextlib
import pathlib
import shutil
import tempfile

import resources
import routine
import troubles
from alerts import Alerts
from clicks import Clicks
from conftest import CACHE
from fleet import Fleet
from lasting_shop import LastingShop
from visitors import Visitors
from year import Year

ROUNDS = 3


def begin(stack, debian):
    logs = CACHE / "logs"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir()
    fleet = Fleet(stack, debian, pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=CACHE))), logs)
    routine.set_up(fleet)
    year = Year(fleet, Alerts(fleet), LastingShop(fleet), Clicks(fleet), Visitors(fleet))
    with year.event("the release before"):
        for application in year.applications:
            stack.callback(application.stopping.set)
            application.thread.start()
        year.wait_until_none(lambda: year.shop.results < 100, "the first orders")
        routine.back_up(fleet)
    return year


def test_a_year_of_operations_loses_nothing_fires_the_right_alerts_and_leaks_nothing(debian):
    with contextlib.ExitStack() as stack:
        year = begin(stack, debian)
        routine.upgrade(year)
        routine.change_the_config(year)
        with year.event("three months later"), year.visitors.paused():
            resources.age(year)
        first_levels = None
        for _ in range(ROUNDS):
            routine.renew_certificates(year)
            routine.grow(year)
            troubles.replace_a_disk(year)
            troubles.lose_a_rack_for_good(year)
            troubles.lose_a_rack_for_a_while(year)
            troubles.fill_disks(year)
            troubles.lose_the_archive(year)
            routine.shrink(year)
            routine.restore_a_topic(year)
            levels = resources.settle(year, first_levels)
            first_levels = first_levels or levels
        troubles.lose_the_cluster(year)
