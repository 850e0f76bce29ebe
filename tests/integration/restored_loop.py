"""Backs up the exactly-once loop (loop.py) while it runs, and checks that a restored cluster is one consistent cut."""
import collections
import itertools
import json
import shutil

import loop_checker
from cluster import wait_for
from loop import BROKER_KEYS, LIBRDKAFKA, Loop, events_in
from transactional import Brokers

KEYS = {"tls": False, "offsets_topic_partitions": 2, "transaction_topic_partitions": 2, "compaction_check_ms": 200, **BROKER_KEYS}

# committed: the transactions whose commit was answered before the back-up began
Backup = collections.namedtuple("Backup", "name committed")


def back_up(cluster):
    """Returns the name of a new back-up."""
    return json.loads(cluster.tool("backup", "create", "-o", "json").stdout)["name"]


def destroy(cluster):
    for broker in cluster.brokers.values():
        broker.kill()
        shutil.rmtree(broker.directory)


class BackedUpLoop:
    """Runs feeders and two stages of copiers, makes back-ups meanwhile, and then destroys the cluster."""

    def __init__(self, cluster, count):
        self.loop = Loop(cluster, stages=(LIBRDKAFKA, LIBRDKAFKA), copiers=1, hold_ms=10)
        self.backups = []
        for _ in range(count):
            self.loop.wait_for_progress(3)
            committed = {event["transaction"] for event in self.client_events() if event["do"] == "committed"}
            self.backups.append(Backup(back_up(cluster), committed))
        self.loop.wait_for_progress(3)
        self.last, problems = self.loop.finish(fences=True)
        assert problems == []
        destroy(cluster)

    def client_events(self):
        return [event for path in self.loop.directory.glob("*.*.events") for event in events_in(path)]

    def state_of(self, cluster):
        """Returns the events "log" and "stage" of a restored cluster, once the leaders have aborted what was open."""
        self.loop.brokers = Brokers.of(cluster)
        for topic, partition in itertools.product(self.loop.topics, self.loop.partitions):
            wait_for(lambda place=(topic, partition): len(set(self.loop.ends(*place).values())) == 1,
                     f"no open transaction in {topic}-{partition}")
        return [event for event in self.loop.events_at_rest() if event["do"] != "state"]

    def check(self, state, backup):
        """Returns the findings about a state as "rule: text"."""
        cut = loop_checker.History([*self.client_events(), *state])
        return loop_checker.check(cut, [loop_checker.torn_transaction, loop_checker.aborted_read, loop_checker.twice,
                                        loop_checker.offsets_apart, loop_checker.open_at_rest, loop_checker.no_work,
                                        ahead_of_data]) + [
            *(f"other-offsets: {place} has a record that the old cluster has not at this offset" for place, log in cut.logs.items()
              if not set(log) <= set(self.last.logs[place])),
            *(f"lost-commit: {name} was committed before the backup" for name in backup.committed - cut.shown.keys())]


def ahead_of_data(cut):
    ends = {(log["topic"], log["partition"]): log["high"] for log in cut.events["log"]}
    for stage in cut.events["stage"]:
        for partition, offset in enumerate(stage["offsets"]):
            if (offset or 0) > ends[stage["source"], partition]:
                yield f"the group is at {offset}, beyond the end of {stage['source']}-{partition}"
        for item in cut.items(stage["target"]).keys() - cut.items(stage["source"]).keys():
            yield f"{stage['target']} has a copy of {item}, which {stage['source']} lacks"
