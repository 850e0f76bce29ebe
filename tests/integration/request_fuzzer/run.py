"""Runs the scripts side by side on a new cluster, and judges the brokers.

No broker may end. Every response must fit its schema. An ordinary request must get a response, and not
UNKNOWN_SERVER_ERROR. In the end the brokers must start from their data, have the witness's records, and stop cleanly.
The seed decides all choices of the fuzzer, but not the timing of the brokers."""
import collections
import contextlib
import json
import random
import reprlib
import selectors
import time

from messages import client_apis, error_codes, schema, section
from secured import SASL_WITHOUT_TLS, RefusedError, SaslClient, secure
from transactional import Brokers

from cluster import PATIENCE_SECONDS, Cluster, wait_for

from .administrators import THROTTLED, caretaker
from .clients import SCRIPTS, TOPICS
from .knowledge import BROKERS, RETIRED, WITNESS, Knowledge
from .mutation import Mutation

ACTORS = 24
MUTATED_SHARES = (0, 0.1, 0.3, 0.6)  # of the requests of one run of a script
REQUESTS_PER_RESTART = 7000
IMPATIENCE_SECONDS = 1  # for requests that may rightly wait for days
UNKNOWN_SERVER_ERROR = -1
KEYS = {
    "authorization": "true", "auto_create_topics": "false", "leader_balance": "false", "retention_check_ms": 200,
    "compaction_check_ms": 200, "archive_delete_delay_ms": 500, "group_min_session_timeout_ms": 1,
    "group_max_session_timeout_ms": 3000, "group_initial_rebalance_delay_ms": 0, "group_streams_initial_rebalance_delay_ms": 0,
    "group_share_min_record_lock_duration_ms": 1, "group_share_min_partition_max_record_locks": 1,
    **{f"{kind}_topic_partitions": 3 for kind in ("offsets", "transaction", "share")},
    **{f"group_{kind}_{key}_ms": value for kind in ("consumer", "share", "streams") for key, value in {
        "session_timeout": 1500, "min_session_timeout": 100, "heartbeat_interval": 100, "min_heartbeat_interval": 1,
        "assignment_interval": 0}.items()},
}
SHORT = reprlib.Repr()
SHORT.maxlevel, SHORT.maxdict, SHORT.maxstring, SHORT.maxother = 9, 20, 60, 250


class Tally:
    """Counts the requests of each API, and those whose response has no error at all."""

    def __init__(self):
        self.sent, self.succeeded = collections.Counter(), collections.Counter()

    def never_succeeded(self):
        return [api for api in client_apis() if not self.succeeded[api]]

    def __str__(self):
        rows = [*((api, self.sent[api], self.succeeded[api]) for api in client_apis()), ("all", self.sent.total(), self.succeeded.total())]
        return "\n".join(f"{api:34}{sent:9} sent{succeeded / max(sent, 1):6.0%} succeeded" for api, sent, succeeded in rows)


class Actor:
    """Runs one script after another, with one request under way."""

    def __init__(self, run, number):
        self.run = run
        self.chance = random.Random(f"{run.seed} {number}")
        self.client_id = {1: THROTTLED, 2: "__admin_client"}.get(number, "fuzzer")  # the second may write to internal topics
        self.connections = {}  # (broker, purpose) -> SaslClient
        self.script = self.request = self.version = self.body = self.place = self.deadline = None
        self.mutated_share = 0
        self.demands_response = False
        self.may_be_closed = False  # the outcome of the request is unknown to its broker

    def __str__(self):
        return f"{self.request.api} v{self.version} to broker {self.place[0]}: {SHORT.repr(self.body)}"

    def next_request(self, response):
        """A script ends when one of its requests gets no response."""
        with contextlib.suppress(StopIteration):
            if response is not None:
                return self.script.send(response)
        function = self.run.unused.pop() if self.run.unused else self.chance.choices(tuple(SCRIPTS), SCRIPTS.values())[0]
        self.script, self.mutated_share = function(self.run.known, self.chance), self.chance.choice(MUTATED_SHARES)
        return next(self.script)

    def prepare(self, request):
        message = schema(request.api)
        versions = [each for each in message.serving.versions if request.since <= each <= request.until]
        self.request, self.body, self.version = request, request.body, self.chance.choice((versions[-1], self.chance.choice(versions)))
        purpose = "login" if request.api.startswith("sasl_") else "admin" if request.is_admin else "open"
        self.place = (request.to or self.chance.choice(BROKERS), purpose)
        if not request.is_exact and self.chance.random() < self.mutated_share:
            mutation = Mutation(self.run.known, self.chance, self.version)
            # Two mutations of a quota could throttle all clients.
            for _ in range(1 if request.api == "alter_client_quotas" else self.chance.choice((1, 1, 1, 2, 3))):
                self.body = mutation.of_struct(section(message, "request"), self.body)
        may_wait = request.api in ("join_group", "sync_group") or self.client_id == THROTTLED or any(
            self.body.get(name) != request.body.get(name) for name in ("timeout_ms", "max_wait_ms", "acks"))
        self.demands_response = not may_wait and purpose != "login"
        self.may_be_closed = False

    def connect(self):
        number, purpose = self.place
        if self.request.api == "sasl_handshake":
            self.disconnect(self.place)
        if self.place not in self.connections:
            client = self.connections[self.place] = SaslClient(self.run.cluster.brokers[number].listener_ports[
                "open" if purpose == "open" else "sasl"])
            if purpose == "admin":
                client.log_in(mechanism="PLAIN")
            client.client_id = self.client_id.encode()
        return self.connections[self.place]

    def disconnect(self, place):
        if place in self.connections:
            self.connections.pop(place).socket.close()

    def send(self, response=None):
        while True:
            self.prepare(self.next_request(response))
            try:
                self.connect().post(self.request.api, self.version, **self.body)
                break
            except (OSError, EOFError, RefusedError):  # the broker is starting
                self.run.check_brokers()
                self.disconnect(self.place)
                response = None
        self.deadline = time.monotonic() + (PATIENCE_SECONDS if self.demands_response else IMPATIENCE_SECONDS)
        self.run.selector.register(self.connections[self.place].socket, selectors.EVENT_READ, self)
        self.run.note_sent(self)

    def give_up(self):
        self.run.selector.unregister(self.connections[self.place].socket)
        self.disconnect(self.place)
        self.send()

    def receive(self):
        client, is_ordinary = self.connections[self.place], self.body is self.request.body
        try:
            response = client.take(self.request.api, self.version)
        except (OSError, EOFError):
            assert self.may_be_closed or not (is_ordinary and self.demands_response), f"the broker has closed the connection at {self}"
            self.give_up()
            return
        except (AssertionError, UnicodeDecodeError) as error:
            raise AssertionError(f"the response to {self} is malformed: {error}") from None
        self.run.selector.unregister(client.socket)
        errors = error_codes(response)
        assert not is_ordinary or UNKNOWN_SERVER_ERROR not in errors, f"{self} has got {response}"
        self.run.tally.succeeded[self.request.api] += not any(errors)
        if self.chance.random() < 0.3:
            self.run.known.learn(self.request.body)
            self.run.known.learn(response)
        self.send(response)


class Run:
    def __init__(self, directory, seed, tally):
        self.seed, self.tally, self.sent = seed, tally, 0
        self.chance = random.Random(seed)
        self.known = Knowledge(self.chance)
        self.cluster = secure(Cluster(directory, RETIRED, tls=False, registry=True, shards=2 + seed % 2,
                                      archive_url=f"file://{directory}/archive", **KEYS), open={}, sasl=SASL_WITHOUT_TLS)
        self.cluster.extra["controllers"] = json.dumps([f"{each}@127.0.0.1:{self.cluster.brokers[each].peer_port}" for each in BROKERS])
        self.selector = selectors.DefaultSelector()
        self.actors = [Actor(self, number) for number in range(ACTORS)]
        self.unused = list(SCRIPTS) * 2  # even a short run has every script
        self.mutated = collections.deque(maxlen=40)

    def note_sent(self, actor):
        self.sent += 1
        self.tally.sent[actor.request.api] += 1
        if actor.body is not actor.request.body:
            self.mutated.append((actor.request.api, actor.version, actor.body))

    def check_brokers(self):
        for broker in self.cluster.brokers.values():
            assert broker.is_running(), f"broker {broker.number} has ended"

    def take_care(self):
        """Runs the caretaker's script alone, and returns whether all topics have been seen."""
        script, response = caretaker(self.known, self.chance), None
        with SaslClient(self.cluster.brokers[1].listener_ports["sasl"]) as client, contextlib.suppress(StopIteration):
            client.log_in(mechanism="PLAIN")
            while request := script.send(response):
                response = client.ask(request.api, schema(request.api).serving.versions.most, **request.body)
        return {*TOPICS, WITNESS} <= set(self.known.topics)

    def start(self):
        self.cluster.start()
        assert self.cluster.brokers.pop(RETIRED).stop() == 0
        wait_for(lambda: not any(row["live"] for row in self.cluster.controller().status("/v1/cluster")["brokers"] if row["id"] == RETIRED),
                 "the controller to miss the retired broker")
        wait_for(self.take_care, "the topics")

    def restart_a_broker(self):
        self.check_brokers()
        broker = self.cluster.brokers[self.chance.choice(BROKERS)]
        if self.chance.random() < 0.5:
            broker.kill()
            for actor in self.actors:
                actor.may_be_closed = schema(actor.request.api).serving.request_class == "on_controller"
        else:
            assert broker.stop() == 0, f"broker {broker.number} has not stopped cleanly"
        broker.start()
        wait_for(broker.is_ready, f"broker {broker.number} ready")
        for actor in self.actors:
            for place in [place for place in actor.connections if place[0] == broker.number and place != actor.place]:
                actor.disconnect(place)
            if actor.place[0] == broker.number:
                actor.give_up()

    def interleave(self, count):
        for actor in self.actors:
            actor.send()
        restart_at = min(count, REQUESTS_PER_RESTART) // 2
        while self.sent < count:
            now = time.monotonic()
            for key, _ in self.selector.select(0.1):
                key.data.receive()
            for actor in self.actors:
                if actor.deadline < now:
                    assert not actor.demands_response, f"no response to {actor}"
                    actor.give_up()
            if self.sent >= restart_at:
                restart_at += REQUESTS_PER_RESTART
                self.restart_a_broker()

    def check_data(self):
        self.check_brokers()
        faults = self.cluster.stop_all()
        assert not faults, "\n".join(faults)
        self.cluster.start()
        self.take_care()
        stored = {record.offset: record.value for record in Brokers.of(self.cluster).records(WITNESS)}
        assert self.known.witnessed, "no record of the witness was acknowledged"
        assert self.known.witnessed.items() <= stored.items(), "acknowledged records are lost"

    def history(self):
        return "\n".join(["The last mutated requests:", *(f"{api} v{version}: {SHORT.repr(body)}" for api, version, body in self.mutated),
                          "The requests under way:", *(str(actor) for actor in self.actors if actor.request)])

    def end(self):
        for actor in self.actors:
            for place in list(actor.connections):
                actor.disconnect(place)
        self.selector.close()
        self.cluster.end()


def fuzz(directory, seed, count, tally):
    """Sends so many requests. Raises AssertionError at a fault, and prints the last requests."""
    run = Run(directory, seed, tally)
    try:
        run.start()
        run.interleave(count)
        run.check_data()
    except AssertionError:
        print(run.history())
        raise
    finally:
        run.end()
