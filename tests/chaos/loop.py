"""The exactly-once loop: feeders write items to the first topic, and groups of copiers carry them from each topic to the
next. Every client is a process, which is started again when it ends."""
import json
import pathlib
import subprocess
import sys
import threading

import loop_checker
from cluster import wait_for
from transactional import TRANSACTIONAL_ID_NOT_FOUND, Brokers, Producer

CLIENT = [sys.executable, pathlib.Path(__file__).parent / "loop_client.py"]
LIBRDKAFKA = [*CLIENT, "copy"]
BROKER_KEYS = {"group_min_session_timeout_ms": 1000, "group_initial_rebalance_delay_ms": 0}
RESTART_SECONDS = 0.5
SMALL_SEGMENTS = "segment.bytes=30000"
# Each record has a key of its own, so compaction may remove only aborted records and their markers.
COMPACTED = f"{SMALL_SEGMENTS},cleanup.policy=compact,min.cleanable.dirty.ratio=0.1"


def events_in(path):
    """Leaves out a last line without an end, which a kill may leave."""
    return [{**json.loads(line), "client": path.stem} for line in path.read_text().split("\n")[:-1]]


class Worker:
    """A place in the loop, which one process after the other fills."""

    def __init__(self, name, command, directory):
        self.name, self.command, self.directory = name, command, directory
        self.ids = [name]  # transactional ids; the last is in use
        self.processes = []
        self.lock = threading.RLock()

    def start(self):
        """Starts a process, and leaves the last one as it is."""
        with self.lock:
            name = f"{self.name}.{len(self.processes)}"
            with open(self.directory / f"{name}.events", "wb") as history:
                self.processes.append(subprocess.Popen([*self.command, f"--name={name}", f"--id={self.ids[-1]}"],
                                                       stdin=subprocess.DEVNULL, stdout=history))

    def revive(self):
        with self.lock:
            if self.processes[-1].poll() is not None:
                self.start()

    def kill(self, abandons_id=False):
        """Nobody fences an abandoned id, so only its timeout ends its transaction."""
        with self.lock:
            if abandons_id:
                self.ids.append(f"{self.name}-{len(self.ids)}")
            for process in self.processes:
                process.kill()
                process.wait()

    def count(self, do):
        return sum(path.read_text().count(f'"{do}"') for path in self.directory.glob(f"{self.name}.*.events"))


class Processes:
    """Starts workers, and starts each again when it ends."""

    def __init__(self, cluster, workers):
        self.workers = workers
        self.keeper = None
        self.stopping = threading.Event()
        cluster.loads.append(self)
        for each in self.workers:
            each.start()
        self.keep_only(self.workers)

    def keep_only(self, wanted):
        """Keeps these workers running from now on, and kills the others."""
        def keep():
            while not self.stopping.wait(RESTART_SECONDS):
                for worker in wanted:
                    worker.revive()

        if self.keeper is not None:
            self.stopping.set()
            self.keeper.join()
            self.stopping.clear()
        for worker in set(self.workers) - set(wanted):
            worker.kill()
        self.keeper = threading.Thread(target=keep, daemon=True) if wanted else None
        if wanted:
            self.keeper.start()

    def abandon(self):
        self.keep_only([])


class Loop(Processes):
    def __init__(self, cluster, stages=(LIBRDKAFKA,), copiers=2, partitions=3, timeout_ms=10000, hold_ms=50):
        """stages: the command of the copiers between each topic and the next."""
        self.brokers = Brokers.of(cluster)
        self.partitions = range(partitions)
        self.topics = [f"loop{number}" for number in range(len(stages) + 1)]
        for number, topic in enumerate(self.topics):
            cluster.create_topic(topic, partitions, config=COMPACTED if number == 1 else SMALL_SEGMENTS)
        self.directory = cluster.directory / "loop"
        self.directory.mkdir()

        def worker(name, command, source="", target=""):
            return Worker(name, [*command, f"--bootstrap={cluster.bootstrap}", f"--source={source}",
                                 f"--target={target}", f"--partitions={partitions}", f"--timeout-ms={timeout_ms}",
                                 f"--hold-ms={hold_ms}"], self.directory)

        self.feeders = [worker(role, [*CLIENT, role], target=self.topics[0]) for role in ("feed", "feed-raw")]
        self.stages = [[worker(f"copy{stage}-{number}", command, *self.topics[stage:stage + 2])
                        for number in range(copiers)] for stage, command in enumerate(stages)]
        self.writers = [*self.feeders, *(copier for stage in self.stages for copier in stage)]
        super().__init__(cluster, [*self.writers, worker("watch", [*CLIENT, "watch"], ",".join(self.topics))])

    def commits(self):
        """Returns the number of commits of each feeder and each stage."""
        teams = [*([feeder] for feeder in self.feeders), *self.stages]
        return [sum(worker.count("committed") for worker in team) for team in teams]

    def wait_for_progress(self, count=2):
        before = self.commits()
        wait_for(lambda: all(now >= then + count for now, then in zip(self.commits(), before, strict=True)),
                 f"more commits of all feeders and stages than {before}")

    # ---- At rest ----

    def ends(self, topic, partition):
        return {"stable": self.brokers.end_offset(topic, partition),
                "high": self.brokers.end_offset(topic, partition, committed=False)}

    def state(self, transactional_id):
        found = self.brokers.describe(transactional_id)
        return "Unknown" if found["error_code"] == TRANSACTIONAL_ID_NOT_FOUND else found["transaction_state"]

    def wait_until_closed(self, workers, topic):
        wait_for(lambda: all(self.state(each) in loop_checker.CLOSED_STATES for worker in workers for each in worker.ids)
                 and all(len(set(self.ends(topic, each).values())) == 1 for each in self.partitions),
                 f"no open transaction on {topic}")

    def wait_until_copied(self, topic, partition):
        if records := self.brokers.records(topic, partition):
            wait_for(lambda: (self.brokers.group_offset(topic, topic, partition) or 0) > records[-1].offset,
                     f"the copies of {topic}-{partition}")

    def drain(self, fences):
        """Kills the feeders in the middle of their work, and each stage when it has copied everything."""
        running = self.workers
        for team, topic in zip([self.feeders, *self.stages], self.topics, strict=True):
            running = [worker for worker in running if worker not in team]
            self.keep_only(running)
            for worker in team if fences else []:
                Producer(self.brokers, worker.ids[-1]).init()
            self.wait_until_closed(team, topic)
            for partition in self.partitions if topic != self.topics[-1] else []:
                self.wait_until_copied(topic, partition)

    def events_at_rest(self):
        for topic in self.topics:
            for partition in self.partitions:
                yield {"do": "log", "topic": topic, "partition": partition, **self.ends(topic, partition), "records": [
                    [record.offset, record.value.decode()] for record in self.brokers.records(topic, partition)]}
        for source, target in zip(self.topics, self.topics[1:], strict=False):
            yield {"do": "stage", "source": source, "target": target,
                   "offsets": [self.brokers.group_offset(source, source, each) for each in self.partitions]}
        for worker in self.writers:
            yield from ({"do": "state", "id": each, "state": self.state(each)} for each in worker.ids)

    def finish(self, fences=False):
        """Brings the loop to rest, and returns its history and the broken promises. Fencing the killed clients
        saves the wait for their timeouts."""
        problems = []
        try:
            self.drain(fences)
        except AssertionError as failure:
            problems.append(str(failure))  # the checker says what is left over
        self.abandon()
        (self.directory / "rest.events").write_text("".join(json.dumps(each) + "\n" for each in self.events_at_rest()))
        history = loop_checker.History(event for path in self.directory.glob("*.events") for event in events_in(path))
        return history, problems + loop_checker.check(history)
