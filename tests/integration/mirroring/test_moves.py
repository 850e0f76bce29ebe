"""Moves a running application (shop.py) to another cluster in three ways, at random moments and over a slow link.

FLOTILLA_TEST_SEEDS=2-20 chooses other seeds. A seed fixes the choices, and not the timing of the programs. Moments count
requests on the link, so they spread alike on a fast and on a busy machine."""
import math
import os
import random

import pytest
import shop_checker
from cluster import wait_for
from mirror_pair import Pair
from restored_loop import destroy
from shop import BROKER_KEYS, PARTITIONS, TOPICS, Shop
from slow_link import SlowLink

WAYS = ("planned", "by_force", "by_restore")
RESULTS = ("invoices", "accounts", "reminders.later", "reminders", "letters", "dlq.reminders")
LIST_TRANSACTIONS = 66  # the API of which a mirror sends one request in each round
ROUND_REQUESTS, RESTORE_REQUESTS = 30, 80  # about


class Move:
    """Each way returns the arguments of the checker that say what the move may lose or repeat."""

    def __init__(self, make_cluster, archive, seed):
        self.chance, self.archive_url = random.Random(seed), f"file://{archive}"
        self.source, self.target = (make_cluster(size=1, tls=False, fault_injection="true", archive_url=self.archive_url, **BROKER_KEYS)
                                    for _ in range(2))
        pace = self.chance.uniform(0.001, 0.005), self.chance.uniform(2e5, 1e6)
        self.link, self.target_link = SlowLink(self.source, *pace), SlowLink(self.target, *pace)
        self.pair = Pair(self.source.start(), self.target.start(), self.link)
        self.lagging = RESULTS[(seed - 1) % len(RESULTS)]
        self.shop = Shop(seed)
        self.shop.found(self.source)
        self.shop.run_until(self.has_history, "remote records, a compaction and a dead letter")

    def has_history(self):
        brokers = self.pair.theirs
        return (brokers.end_offset("dlq.reminders") > 0 and brokers.records("accounts", committed=False)[0].offset > 0
                and all(self.source.groups(topic)[0][1]["start_offset"] > 0 for topic in ("orders", "invoices")))

    def run_mirror(self, rounds):
        """Runs the shop until the mirror has begun so many rounds, and then up to a random request."""
        requests = self.link.requests
        count = requests.count(LIST_TRANSACTIONS) + rounds
        self.shop.run_until(lambda: requests.count(LIST_TRANSACTIONS) >= count, f"{rounds} rounds of the mirror")
        count = len(requests) + self.chance.randrange(ROUND_REQUESTS)
        self.shop.run_until(lambda: len(requests) >= count, "more requests of the mirror")

    def run_beside(self, line):
        """Runs the shop until a command has succeeded."""
        with self.pair.shell.start(line) as process:
            try:
                self.shop.run_until(lambda: process.poll() is not None, line)
            finally:
                process.kill()
            assert process.returncode == 0, process.communicate()

    def kill_a_mirror(self):
        with self.pair.following(""):
            self.run_mirror(self.chance.randrange(3))

    def planned(self):
        self.kill_a_mirror()
        with self.pair.following("") as (_, output):
            self.run_mirror(self.chance.randrange(3))
            if self.chance.random() < 0.5:
                self.shop.run_until(lambda: "caught up" in output(), "the first copy")
                self.run_beside(self.pair.line("verify"))
            self.shop.stop()
            assert len(self.pair.shell.json(self.pair.line("promote"))) == len(TOPICS)
        destroy(self.source)
        return {}

    def by_force(self):
        """A topic of results falls behind the others before the source is lost."""
        self.kill_a_mirror()
        with self.pair.following(""):
            self.shop.run_until(self.has_first_copy, "the first records in the target")
            self.run_mirror(self.chance.randrange(4))
            self.source.tool("fault", "add", "--api", "Fetch", "--topic", self.lagging, "--error", "UNKNOWN_SERVER_ERROR")
            self.shop.run(self.chance.randrange(20, 50))
            self.run_mirror(self.chance.randrange(2, 4))
            ends = [self.pair.ours.end_offset("orders", partition) for partition in range(PARTITIONS)]
            destroy(self.source)
            assert len(self.pair.shell.json("flotilla mirror promote --force")) == len(TOPICS)
        return {"losable": {number for number, (partition, offset) in enumerate(self.shop.orders) if offset >= ends[partition]},
                "may_repeat": True}

    def has_first_copy(self):
        ours = self.pair.ours
        return all(ours.look_up((topic, 0)) and ours.end_offset(topic, committed=False) > 0 for topic in ("orders", "reminders.later"))

    def by_restore(self):
        for _ in range(self.chance.randint(1, 3)):
            self.shop.run(self.chance.randrange(30))
            saved = len(self.shop.orders)
            self.run_beside(f"flotilla backup create -b {self.source.bootstrap}")
        self.shop.run(self.chance.randrange(10))
        destroy(self.source)
        line = f"flotilla backup restore --from {self.archive_url} -b {self.target_link.bootstrap}"
        self.target_link.requests_max = self.chance.randrange(RESTORE_REQUESTS)
        with self.pair.shell.background(line) as (process, _):
            wait_for(lambda: self.target_link.is_cut or process.poll() is not None, "a part of the restore")
        if process.returncode != 0:
            self.target_link.requests_max = math.inf
            again = self.pair.shell.run(line)
            if again.returncode != 0:  # only the answer to the restore's last request was lost
                assert "the cluster is not empty" in again.stderr
                assert self.pair.shell.json(f"flotilla mirror status -b {self.target_link.bootstrap}") == []
        return {"losable": range(saved, len(self.shop.orders))}


def seeds(default):
    first, _, last = os.environ.get("FLOTILLA_TEST_SEEDS", default).partition("-")
    return range(int(first), int(last or first) + 1)


def move_and_check(make_cluster, archive, way, seed):
    archive.mkdir()
    move = Move(make_cluster, archive, seed)
    allowances = getattr(move, way)()
    shop = move.shop
    shop.start(move.target)
    shop.run(10)
    shop.finish()
    topics = shop_checker.read(move.target)
    assert shop_checker.check(topics, shop.orders, **allowances) == []
    for topic in TOPICS.keys() - {"reminders.later"}:  # the brokers may delete forwarded records
        assert shop_checker.check(topics | {topic: []}, shop.orders, **allowances), f"the checker does not miss {topic}"


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds("1"))
@pytest.mark.parametrize("way", WAYS)
def test_every_input_that_has_arrived_has_its_result(make_cluster, tmp_path, way, seed):
    move_and_check(make_cluster, tmp_path / "archive", way, seed)
