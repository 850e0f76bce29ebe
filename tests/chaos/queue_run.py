"""Runs a queue under the faults of run.py: feeders, a delay topic, workers on franz-go, and a dead-letter topic."""
import collections
import json
import pathlib
import subprocess

import queue_checker
from cluster import BUILD, wait_for
from faults import chance_of
from loop import Processes, Worker, events_in
from messages import Client
from network import CLIENTS, why_not
from observer import Observer
from run import Periods, World, possible
from transactional import first_error

CLIENT = BUILD / "tests/chaos/queue_franz_go"
GROUP, JOBS, LATER, LETTERS = "workers", "jobs", "jobs.later", "dlq.jobs"
COORDINATED = ["__share_group_state", "__consumer_offsets"]
WORKERS = 4
LONGEST_PAUSE_SECONDS = 8
REST_SECONDS = 120
LOCK_MS = 4000  # some pauses last longer


class Queue(Processes):
    def __init__(self, cluster, partitions, rate, prefix):
        self.cluster = cluster
        cluster.create_topic(JOBS, partitions, config="segment.bytes=100000")
        cluster.create_topic(LATER, partitions, config=f"segment.bytes=100000,delay.target={JOBS}")
        cluster.create_topic(LETTERS, partitions, config="errors.deadletterqueue.group.enable=true")
        cluster.tool("queue", "configure", GROUP, "share.auto.offset.reset=earliest", "share.retry.backoff.ms=50",
                     f"errors.deadletterqueue.topic.name={LETTERS}", "errors.deadletterqueue.copy.record.enable=true")
        self.directory = cluster.directory / "queue"
        self.directory.mkdir()

        def worker(name, *flags):
            return Worker(name, [*prefix, CLIENT, f"--bootstrap={cluster.bootstrap}", f"--rate={rate}", *flags], self.directory)

        self.feeders = [worker("feed", f"--topic={JOBS}"), worker("delay", f"--topic={LATER}", "--delays")]
        self.members = [worker(f"work{number}", f"--topic={JOBS}", f"--group={GROUP}") for number in range(WORKERS)]
        self.writers = [*self.feeders, *self.members]
        super().__init__(cluster, self.writers)

    def jobs_in(self, topic):
        return self.cluster.tool("consume", topic, "--exit", timeout=REST_SECONDS).stdout.splitlines()

    def is_at_rest(self):
        """Asks for the lag last, because the delay topic adds to it."""
        is_forwarded = set(self.jobs_in(LATER)) <= set(self.jobs_in(JOBS))
        described = self.cluster.tool("queue", "describe", GROUP, "-o", "json", check=False)
        return is_forwarded and described.returncode == 0 and json.loads(described.stdout)["lag"] == 0

    def counts(self):
        for broker in self.cluster.brokers.values():
            with Client(broker.kafka_port, host=broker.host) as client:
                (group,) = client.ask("describe_share_group_offsets", 1, with_progress=True,
                                      groups=[{"group_id": GROUP, "topics": None}])["groups"]
            if not first_error(group):
                return group["topics"][0]["partitions"]
        return None

    def finish(self):
        """Kills the feeders, lets the workers finish, and returns the history and the broken promises."""
        problems = []
        self.keep_only(self.members)
        try:
            wait_for(self.is_at_rest, "a queue without unfinished jobs", REST_SECONDS)
        except AssertionError as failure:
            problems.append(str(failure))  # the checker says what is left over
        self.abandon()
        history = queue_checker.History([
            *(event for path in self.directory.glob("*.events") for event in events_in(path)),
            {"do": "topic", "jobs": self.jobs_in(JOBS)}, {"do": "letters", "jobs": self.jobs_in(LETTERS)},
            *({"do": "counts", **each} for each in wait_for(self.counts, "the counts of the leaders"))])
        return history, problems + queue_checker.check(history)


class QueueWorld(World):
    def start(self, _seed, rate):
        self.cluster.extra.update(
            offsets_topic_partitions=self.partitions, share_topic_partitions=self.partitions, compaction_check_ms=2000,
            group_share_record_lock_duration_ms=LOCK_MS, group_share_min_record_lock_duration_ms=LOCK_MS,
            group_share_session_timeout_ms=6000, group_share_min_session_timeout_ms=6000,
            group_share_heartbeat_interval_ms=500, group_share_min_heartbeat_interval_ms=500)
        for number, broker in self.cluster.brokers.items():
            broker.extra.update(shards=1 + number % 2)
        self.cluster.start()
        prefix = self.network.prefix(CLIENTS) if self.network is not None else []
        self.loop = Queue(self.cluster, self.partitions, rate, prefix)  # under this name the faults find the clients
        self.observer = Observer(self.cluster, JOBS, self.histories)
        wait_for(lambda: any(member.count("accepted") for member in self.loop.members), "an accepted job")
        for topic in COORDINATED:
            self.cluster.tool("topic", "configure", topic, "segment.bytes=100000")  # so that compaction meets the faults

    def some_leader(self, chance):
        return self.observer.leader_of(chance.randrange(self.partitions), chance.choice([JOBS, LATER, LETTERS, *COORDINATED]))

    def end_period(self):
        pass


def run(directory, seed, seconds, wanted, brokers, partitions, rate):
    """Runs everything. Returns (history, periods, problems)."""
    subprocess.run(["go", "build", "-buildvcs=false", "-o", CLIENT, "./queue"], cwd=pathlib.Path(__file__).parent / "franz_go",
                   check=True)
    names = possible(wanted, network=why_not())
    world = QueueWorld(directory, brokers, partitions, LONGEST_PAUSE_SECONDS, not why_not(), "clock-step" in names)
    history, periods, problems = queue_checker.History([]), None, []
    try:
        world.start(seed, rate)
        periods = Periods(world, chance_of(seed), names)
        periods.run(seconds)
        world.cluster.wait_until_ready()
        periods.tell("all faults have ended")
        history, problems = world.loop.finish()
        wait_for(lambda: all(map(world.cluster.replicas_agree, [JOBS, LATER, LETTERS, *COORDINATED])), "replicas agree")
        problems += world.cluster.stop_all()
    except (AssertionError, RuntimeError, OSError, subprocess.SubprocessError) as failure:
        problems.append(f"{type(failure).__name__}: {failure}")
    finally:
        try:
            world.close()
        except AssertionError as failure:
            problems.append(str(failure))
    return history, periods.past if periods else [], problems


def report(history, past):
    faults = collections.Counter(name for names, _, _ in past for name in names)
    print(f"\n{faults.total()} faults: {', '.join(f'{count} {name}' for name, count in sorted(faults.items()))}")
    print("\nErrors that reached the applications:")
    for text, count in collections.Counter(event["text"][:60] for event in history.events["error"]).most_common(12):
        print(f"{count:6} {text}")
    delayed = sum(not job.endswith(" 0") for job in history.topic)
    print(f"\n{len(history.topic)} jobs, {delayed} of them delayed; {len(history.events['taken'])} deliveries; "
          f"{len(history.acceptances)} acceptances were answered; {history.letters.total()} dead letters "
          f"of {len(history.letters)} jobs")
