"""Measures how long real clients pause when broker 1 of three loses links for good. Needs root, for network namespaces.

Each library has a program that starts one client for each line `producer|consumer NAME TOPIC PARTITIONS KEY=VALUE...`.
A producer writes to each partition five times a second. The program prints `NAME PARTITION OFFSET` for each record
that is acknowledged or read, and `NAME error TEXT`. With the argument `defaults` it prints lines `KEY = VALUE`.
"""
import collections
import concurrent.futures
import contextlib
import dataclasses
import itertools
import socket
import subprocess
import threading
import time

import clients
import network
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from messages import Client, batch, error_codes, values_in

JAVA, PYTHON, GO = (clients.TABLE[key] for key in ("java-4", "confluent-kafka", "franz-go"))
LIBRARIES = {"Java": (JAVA, [*JAVA.driver[:-1], "-Dorg.slf4j.simpleLogger.showDateTime=true", "Steady"]),
             "librdkafka": (PYTHON, [PYTHON.driver[0], "steady.py"]),
             "franz-go": (GO, ["programs/steady"])}
# The replicas of each partition. A client of a narrow topic has no reason to connect to brokers 2 and 3.
LAYOUTS = {"wide": [[1, 2, 3], [2, 3, 1], [3, 1, 2]], "narrow": [[1, 2, 3]]}
ROLES = ("producer", "consumer")
BOOTSTRAPS = {"all": (1, 2, 3), "first": (1,)}
LATE_SECONDS = 10  # from the fault to the start of more clients; broker 1 knows by then that it is cut off
WATCH_SECONDS = 25  # at least, because a client may stop some time after the fault


class RemoteClient(Client):
    """A connection to a broker that is not on loopback."""

    def __init__(self, broker):
        self.socket = socket.create_connection((broker.host, broker.kafka_port), PATIENCE_SECONDS)


@dataclasses.dataclass
class Progress:
    """The advance of one client on one partition, or of its group's commits."""
    last: float = dataclasses.field(default_factory=time.monotonic)
    offset: int = -1
    longest_gap: float = 0

    def note(self, offset):
        if offset > self.offset:
            self.longest_gap, self.last, self.offset = self.pause(), time.monotonic(), offset

    def pause(self):
        return max(self.longest_gap, time.monotonic() - self.last)


class Outage:
    def __init__(self, cluster, ends, settings):
        self.cluster, self.settings = cluster, settings
        self.progress = {}  # (library, client's name, partition or "commit") -> Progress
        self.groups = {}  # group id -> Progress of its commits
        self.unused_groups = collections.defaultdict(list)  # by their coordinator before the fault
        self.errors = collections.defaultdict(dict)  # library -> client's name -> first error
        self.brokers = {number: ends.enter_context(RemoteClient(broker))
                        for number, broker in cluster.brokers.items()}
        self.programs = {library: self.start_program(library, ends) for library in LIBRARIES}

    def start_program(self, library, ends):
        client, command = LIBRARIES[library]
        with open(self.cluster.directory / f"{library}.log", "w") as log:
            program = clients.start([*self.cluster.place.prefix(network.CLIENTS), *command], client,
                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        ends.callback(program.wait)
        ends.callback(program.kill)
        threading.Thread(target=self.listen, args=(library, program.stdout), daemon=True).start()
        return program

    def listen(self, library, lines):
        for line in lines:
            name, partition, rest = line.split(maxsplit=2)
            if partition == "error":
                self.errors[library].setdefault(name, rest)
            else:
                self.progress[library, name, int(partition)].note(int(rest))

    def create_topics(self):
        wait_for(lambda: {self.coordinator(str(number)) for number in range(3)} == {1, 2, 3}, "three coordinators")
        topics = [{"name": f"{role}-{layout}", "num_partitions": -1, "replication_factor": -1,
                   "assignments": [{"partition_index": index, "broker_ids": ids} for index, ids in enumerate(replicas)]}
                  for role in ROLES for layout, replicas in LAYOUTS.items()]
        assert not any(error_codes(self.brokers[2].ask("create_topics", 5, topics=topics, timeout_ms=30000)))
        wait_for(lambda: all(self.cluster.leader_of(topic["name"]).number == 1 for topic in topics), "broker 1 leads")
        for group in map("group{}".format, range(200)):
            self.unused_groups[self.coordinator(group)].append(group)

    def coordinator(self, group):
        return self.brokers[2].ask("find_coordinator", 3, key=group)["node_id"]

    def start_client(self, library, role, layout, name, settings):
        name, partitions = f"{role}-{layout}-{name}", len(LAYOUTS[layout])
        for partition in range(partitions):
            self.progress[library, name, partition] = Progress()
        if role == "consumer":
            self.progress[library, name, "commit"] = self.groups[settings["group.id"]] = Progress()
        words = [f"{key}={value}" for key, value in (self.settings(library, role) | settings).items()]
        print(role, name, f"{role}-{layout}", partitions, *words, file=self.programs[library].stdin, flush=True)

    def start_clients(self, when, bootstraps):
        for library, layout, bootstrap in itertools.product(LIBRARIES, LAYOUTS, bootstraps):
            servers = {"bootstrap.servers": ",".join(self.cluster.brokers[n].kafka for n in BOOTSTRAPS[bootstrap])}
            for number in range(3):
                self.start_client(library, "producer", layout, f"{when}-{bootstrap}-{number}", servers)
            for protocol, coordinator in [("classic", 1), ("classic", 2), ("consumer", 1)]:
                group = {"group.id": self.unused_groups[coordinator].pop(), "group.protocol": protocol}
                self.start_client(library, "consumer", layout, f"{when}-{bootstrap}-{protocol}@{coordinator}", servers | group)

    def step(self):
        """Feeds the consumers and notes their commits. Asks every broker, and so depends on no client's recovery."""
        topics = [{"name": f"consumer-{layout}",
                   "partition_data": [{"index": index, "records": batch([b"x"])} for index in range(len(replicas))]}
                  for layout, replicas in LAYOUTS.items()]
        groups = [{"group_id": group, "topics": None} for group in self.groups]
        for broker in self.brokers.values():
            broker.ask("produce", 9, acks=1, timeout_ms=1000, topic_data=topics)
            for group in broker.ask("offset_fetch", 8, groups=groups)["groups"]:
                self.groups[group["group_id"]].note(max(values_in(group, "committed_offset"), default=-1))
        time.sleep(0.3)

    def all_advance_after(self, moment, deadline):
        while time.monotonic() < deadline:
            self.step()
            if all(each.offset >= 0 and each.last > moment for each in self.progress.values()):
                return True
        return False

    def run(self, unreached, seconds):
        self.create_topics()
        self.start_clients("early", BOOTSTRAPS)
        assert self.all_advance_after(0, time.monotonic() + 60), f"clients do not work before the fault: {self.errors}"
        for each in self.progress.values():
            each.longest_gap = 0
        del self.brokers[1]
        self.cluster.place.cut(network.both_ways([1], unreached))
        fault = time.monotonic()
        while time.monotonic() < fault + LATE_SECONDS:
            self.step()
        self.start_clients("late", ["all"] if network.CLIENTS in unreached else BOOTSTRAPS)
        self.all_advance_after(fault + WATCH_SECONDS, fault + WATCH_SECONDS + seconds)
        return {library: (self.pauses(library), dict(self.errors[library])) for library in LIBRARIES}

    def pauses(self, library):
        longest = collections.defaultdict(float)
        for (owner, name, what), each in self.progress.items():
            if owner == library:
                key = name.replace("consumer", "commit", 1) if what == "commit" else name
                longest[key] = max(longest[key], round(each.pause(), 1))
        return dict(longest)


def measure(directory, unreached, seconds, settings=lambda _library, _role: {}):
    """Drops all packets between broker 1 and the unreached. Returns {library: (longest pauses, errors)}, both by the
    clients' names. A client that never recovers has a pause of more than the given seconds."""
    def run():
        with contextlib.ExitStack() as ends:
            machines = ends.enter_context(contextlib.closing(network.Network(3)))
            machines.enter()
            cluster = Cluster(directory, place=machines, allow_insecure="true", offsets_topic_partitions=3)
            ends.callback(cluster.end)
            return Outage(cluster.start(), ends, settings).run(unreached, seconds)

    with concurrent.futures.ThreadPoolExecutor(1) as thread:  # the caller stays in its own namespace
        return thread.submit(run).result()
