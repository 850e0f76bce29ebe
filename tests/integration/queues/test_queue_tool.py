"""The redrive, and the other commands and routes by which operators look after queues."""
import contextlib
import itertools
import json
import signal
import socket
import subprocess
import time

import pytest

from cluster import PATIENCE_SECONDS, Cluster, wait_for
from conftest import show_logs
from messages import batch
from secured import ADMIN, ADMIN_PASSWORD, SaslClient, secure
from share_consumer import ACCEPT, REJECT, RELEASE, Queue, create_topic
from shell import Shell
from admin.test_admin_port import basic
from admin.test_console_routes import ask, guard_admin_ports
from admin.test_console_workbench import acl, change
from queues.test_share_groups import KEYS
from transactional import Brokers, Producer, succeed

CONSENT = "errors.deadletterqueue.group.enable"
CODEC_AT = 22
OTHER_ID = "A" * 22


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("queue_tool"), size=1, fault_injection="true", retention_check_ms=100,
                   group_share_min_record_lock_duration_ms=1000, **KEYS)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


class Scene:
    """A queue with a dead-letter topic."""

    def __init__(self, cluster, sh, name):
        self.cluster, self.name, self.sh, self.brokers = cluster, name, sh, Brokers.of(cluster)
        create_topic(self.brokers, f"dlq.{name}", configs={CONSENT: "true", "retention.ms": "-1"})
        self.letters = Queue.existing(self.brokers, f"dlq.{name}")
        self.queue = Queue(self.brokers, name, errors_deadletterqueue_topic_name=self.letters.name)
        self.sh(f"flotilla topic configure {name} retention.ms=-1; flotilla queue reset {name} -t {name} --to beginning")

    def run(self, command, *options):
        return self.cluster.tool("queue", command, self.name, "-o", "json", *options, check=False)

    def described(self):
        return json.loads(self.run("describe").stdout)

    def peek(self, *options):
        return [json.loads(line) for line in self.run("peek", *options).stdout.splitlines()]

    def redrive(self, *options):
        result = self.run("redrive", *options)
        assert result.stdout, result.stderr
        return tuple(json.loads(result.stdout)[name] for name in ("sent", "skipped", "repeated"))

    def delay_letters(self, delay_ms, target=None):
        """Makes the dead-letter topic anew, as a delay topic that leads back to the queue's topic."""
        self.cluster.tool("topic", "delete", self.letters.name)
        create_topic(self.brokers, self.letters.name,
                     configs={CONSENT: "true", "delay.target": target or self.name, "delay.ms": str(delay_ms)})
        self.letters = Queue.existing(self.brokers, self.letters.name)

    def reject(self, count):
        self.sh(f"flotilla consume {self.name} --share {self.name} -n {count} --acknowledge reject > /dev/null")
        wait_for(lambda: self.described()["lag"] == 0, "the dead letters")

    def write_letter(self, offset, value=None, own=None, **headers):
        headers = {"group": self.name, "topic": self.name, "partition": 0, "offset": offset, **headers}
        self.letters.send(batch([value], headers=(own or {}) | {
            f"__dlq.errors.{name.replace('_', '.')}": str(text) for name, text in headers.items()}))

    def waiting(self):
        return [job["value"] for job in self.peek("-n", 100000)]

    @contextlib.contextmanager
    def stalled_redrive(self, fault):
        """Yields a stopped run whose first Produce has met a fault."""
        self.sh(f"flotilla fault add --name stall --api Produce --topic {self.name} {fault}")
        process = self.cluster.start_tool("queue", "redrive", self.name)
        try:
            self.sh("flotilla fault wait stall")
            process.send_signal(signal.SIGSTOP)
            self.sh("flotilla fault clear")
            yield process
        finally:
            process.kill()
            process.wait()


@pytest.fixture(scope="module")
def sh(cluster):
    return Shell(cluster)


@pytest.fixture
def scene(cluster, sh, topic_name):
    yield Scene(cluster, sh, topic_name)
    cluster.tool("fault", "clear")


def jobs(count):
    return [f"job {number}" for number in range(count)]


@pytest.mark.parametrize("fault", ["--lose-response", "--close"])
def test_a_later_redrive_takes_over_from_one_that_still_lives(scene, fault):
    scene.queue.send(1500)
    scene.reject(1500)
    with scene.stalled_redrive(fault) as first:
        scene.redrive()
        first.send_signal(signal.SIGCONT)
        assert first.wait(PATIENCE_SECONDS) == 1
    assert scene.redrive() == (0, 0, 0) and sorted(scene.waiting()) == sorted(jobs(1500))


def test_a_killed_redrive_repeats_nothing_after_offsets_and_producers_have_expired(make_cluster):
    cluster = make_cluster(size=1, fault_injection="true", retention_check_ms=100, **KEYS).start()
    scene = Scene(cluster, Shell(cluster), "jobs")
    scene.queue.send(5)
    scene.reject(5)
    with scene.stalled_redrive("--lose-response"):
        wait_for(lambda: scene.waiting() == jobs(5), "the batch")
    (member,) = scene.sh.json("flotilla group describe jobs.redrive")["members"]
    scene.sh(f"flotilla fault expire-member jobs.redrive {member['member']}")
    scene.sh("flotilla group reset-offsets witness -t dlq.jobs --to end; flotilla fault advance-clock --by 8d")
    wait_for(lambda: scene.brokers.group_offset("witness", "dlq.jobs") == -1, "the expiry of other offsets")
    assert scene.redrive() == (0, 0, 0) and scene.waiting() == jobs(5)


def test_racing_and_killed_redrives_serve_several_topics_once(scene):
    other = f"{scene.name}.other"
    create_topic(scene.brokers, other, partitions=2)
    scene.sh(f"flotilla queue reset {scene.name} -t {other} --to beginning")
    for offset, job in enumerate(jobs(600)):
        scene.write_letter(offset, job, **({"topic": other, "partition": offset % 2} if offset % 3 else {}))
    scene.sh("flotilla fault add --api Produce --delay 2ms")
    for place in range(50, 500, 50):
        with contextlib.ExitStack() as runs:
            for _ in range(2):
                runs.callback(runs.enter_context(scene.cluster.start_tool("queue", "redrive", scene.name)).kill)
            wait_for(lambda place=place: scene.brokers.group_offset(f"{scene.name}.redrive", scene.letters.name) >= place, "progress")
    scene.redrive()
    assert sorted(scene.waiting()) == sorted(jobs(600))


def test_a_repeated_letter_goes_back_once(scene):
    for offset, value in ((0, "forged"), (0, "a"), (0, "a"), (1, "a")):
        scene.write_letter(offset, value, topic_id=OTHER_ID)
    assert scene.redrive() == (3, 0, 1)
    scene.write_letter(1, "a", topic_id=OTHER_ID)
    assert scene.redrive() == (0, 0, 1)
    scene.sh(f"flotilla group reset-offsets {scene.name}.redrive -t {scene.letters.name} --to 4")
    assert scene.redrive() == (1, 0, 0)


def test_a_letter_without_a_copy_must_fit_its_record(scene):
    now_ms = int(time.time() * 1000)
    scene.queue.send(batch(["a", "b"], first_timestamp=now_ms, headers={"trace": "7"}))
    scene.queue.send(batch(["younger"], first_timestamp=now_ms + 600000))
    scene.write_letter(0, own={"trace": "7"}, topic_id=OTHER_ID, timestamp=now_ms, copy="headers")  # a restored topic
    scene.write_letter(1, own={"trace": "7"})  # an older release
    scene.write_letter(0, own={"trace": "7"}, topic_id=OTHER_ID, timestamp=now_ms - 1, copy="headers")
    scene.write_letter(0, topic_id=OTHER_ID, timestamp=now_ms, copy="headers")
    scene.write_letter(0, topic_id=OTHER_ID, timestamp=-1, copy="nothing")
    scene.write_letter(1, own={"trace": "8"})
    for offset in (2, -1, "", 2**63 - 2, 2**63 - 1, 10**30):
        scene.write_letter(offset)
    for wrong in ({"partition": 1}, {"partition": 2**32}, {"topic": "x" * 40000}, {"topic": ""}):
        scene.write_letter(0, "copy", **wrong)
    assert scene.redrive() == (2, 14, 0) and scene.waiting()[3:] == ["a", "b"]


def test_a_redrive_names_the_refused_letter_and_can_pass_it(scene):
    scene.sh(f"flotilla topic configure {scene.name} max.message.bytes=1000")
    for offset, value in enumerate(["a", "x" * 5000, str(7**4000), "d"]):
        scene.write_letter(offset, value)
    for _ in range(2):
        refusal = scene.sh.refusal(f"flotilla queue redrive {scene.name}")
        assert f"{scene.letters.name}-0: the letter at offset 2 cannot" in refusal and "--skip-failed" in refusal
    assert scene.redrive("--skip-failed") == (1, 1, 0) and scene.waiting() == ["a", "x" * 5000, "d"]


def test_jobs_come_back_compressed_singly_and_from_one_fetch(scene):
    scene.queue.configure(errors_deadletterqueue_copy_record_enable="false")
    scene.queue.send(batch(jobs(300), compress=True, headers={"deliver-after": "1h", "trace": "7", "delayed-from": "x"}))
    scene.reject(300)
    assert [(job["value"], job["attempts"]) for job in scene.peek("--dead-letters", "-n", 2)] == [("job 0", 1), ("job 1", 1)]
    scene.sh(f"flotilla fault add --api Fetch --topic {scene.name} --delay 1ms")
    assert scene.redrive() == (300, 0, 0)
    assert [rule["hits"] for rule in scene.sh.json("flotilla fault list")] == [1]
    assert scene.brokers.fetch(scene.name, offset=300)["records"][CODEC_AT] == 1
    assert scene.peek()[0]["headers"] == [{"key": "trace", "value": "7"}] and not scene.peek("--dead-letters")
    assert scene.queue.worker().take(max_records=1) == [(300, 300, 1)]


def test_peek_shows_states_and_costs_no_attempt(scene):
    scene.queue.configure(share_retry_backoff_ms=600000, errors_deadletterqueue_topic_name="dlq.absent")
    scene.queue.send(5)
    assert {job["state"] for job in scene.peek()} == {"waiting"}
    worker = scene.queue.worker()
    assert worker.take(max_records=4, share_acquire_mode=1) == [(0, 3, 1)]
    succeed(worker.acknowledge((0, 0, RELEASE), (1, 1, ACCEPT), (2, 2, REJECT)))
    assert [(job["offset"], job["state"], job["attempts"]) for job in scene.peek()] == [
        (0, "retrying", 1), (2, "given-up", 1), (3, "held", 1), (4, "waiting", 0)]
    assert scene.sh(f"flotilla queue peek {scene.name} -n 1").split()[-4:] == ["retrying", "1", "job", "0"]
    assert worker.take() == [(4, 4, 1)]
    wait_for(lambda: "create it" in scene.cluster.tool("queue", "describe", scene.name).stderr, "the obstacle")


def test_peek_obeys_the_isolation_level_of_the_queue(scene):
    producer = Producer(scene.brokers, scene.name)
    producer.init()
    for value, end in (("aborted", producer.abort), ("committed", producer.commit), ("open", lambda: None)):
        producer.send(scene.name, [value])
        end()
    assert [job["value"] for job in scene.peek()] == ["committed"]
    scene.queue.configure(share_isolation_level="read_uncommitted")
    assert [job["value"] for job in scene.peek()] == ["aborted", "committed", "open"]


def test_dropped_jobs_are_counted(scene):
    scene.sh(f"flotilla queue configure {scene.name} share.give.up.action=drop --delete errors.deadletterqueue.topic.name")
    scene.queue.send(37)
    scene.reject(37)
    figures = {"waiting": 0, "accepted": 0, "dead_letters": 0, "dropped": 37, "dropped_by_attempts": 37, "obstacle": None}
    for shown in (scene.described(), *scene.cluster.brokers[1].status(f"/v1/queues?name={scene.name}")["queues"]):
        assert figures.items() <= shown.items()
    assert "dropped: 37 by attempts" in scene.sh(f"flotilla queue describe {scene.name} -o table")


def test_a_releasing_reader_sees_each_job_once(scene):
    scene.queue.send(700)
    assert scene.sh(f"flotilla consume {scene.name} --share {scene.name} -e --acknowledge release").splitlines() == jobs(700)
    assert [(job["state"], job["attempts"]) for job in scene.peek("-n", 999)] == [("retrying", 1)] * 700


def test_a_closed_pipe_accepts_only_what_was_read(scene):
    """Fetches double from one job, but only while `head` is quick. The rest of the last fetch is released."""
    names = (f"{scene.name}.{number}" for number in itertools.count())

    def count_released():
        fresh = Scene(scene.cluster, scene.sh, next(names))
        fresh.queue.send(600)
        assert fresh.sh.run(f"flotilla consume {fresh.name} --share {fresh.name} | head -5").stdout.splitlines() == jobs(5)
        described = fresh.described()
        assert described.items() >= {"accepted": 5, "waiting": 595, "members": []}.items() and described["retrying"] <= 4
        return described["retrying"]

    wait_for(lambda: count_released() == 2, "fetches of one, two and four jobs")


def test_a_closed_socket_pair_accepts_only_what_was_read(scene):
    """Node.js gives its children sockets in place of pipes."""
    scene.queue.send(30)
    reader, writer = socket.socketpair()
    with writer, scene.cluster.start_tool("consume", scene.name, "--share", scene.name, stdout=writer) as process:
        with reader:
            assert reader.recv(6) == b"job 0\n" and reader.recv(1, socket.MSG_PEEK)
        assert process.wait(PATIENCE_SECONDS) == -signal.SIGPIPE
    assert scene.described().items() >= {"accepted": 1, "waiting": 29}.items()


def test_a_slow_reader_keeps_its_job_past_the_lock_and_leaves_the_others(scene):
    scene.queue.configure(share_record_lock_duration_ms=5000)
    scene.queue.send(200)
    with contextlib.ExitStack() as stack:
        process = stack.enter_context(scene.cluster.start_tool("consume", scene.name, "--share", scene.name, stdout=subprocess.PIPE))
        stack.callback(process.kill)
        wait_for(lambda: scene.described()["in_flight"] == 1, "the first job in the pipe")
        end = time.monotonic() + 6
        wait_for(lambda: scene.described()["in_flight"] != 1 or time.monotonic() > end, "more than the time of a lock")
        assert scene.described().items() >= {"accepted": 0, "in_flight": 1, "retrying": 0}.items()
        assert process.stdout.readline() == b"job 0\n"
        wait_for(lambda: scene.described().items() >= {"accepted": 1, "in_flight": 1}.items(), "the next job, alone")
        process.send_signal(signal.SIGINT)
        assert process.wait(PATIENCE_SECONDS) == 0
    assert scene.described().items() >= {"accepted": 1, "retrying": 1, "waiting": 199, "members": []}.items()


def test_a_group_commits_only_what_has_left_the_pipe(scene):
    scene.queue.send(200)
    assert scene.sh.run(f"flotilla consume {scene.name} --group {scene.name}.readers -e | head -1").stdout == "job 0\n"
    assert scene.brokers.group_offset(f"{scene.name}.readers", scene.name) == 1


def test_a_group_that_begins_at_the_end_commits_that_end(scene):
    scene.queue.send(3)
    assert scene.sh(f"flotilla consume {scene.name} --group {scene.name}.readers --offset end -e") == ""
    assert scene.brokers.group_offset(f"{scene.name}.readers", scene.name) == 3


def test_a_closed_output_accepts_and_commits_nothing(scene):
    scene.queue.send(2)
    for option in f"--share {scene.name}", f"--group {scene.name}.readers":
        assert scene.sh.run(f"flotilla consume {scene.name} {option} -n 1 >&-").returncode == 1
    assert scene.described()["accepted"] == 0
    assert scene.brokers.group_offset(f"{scene.name}.readers", scene.name) == -1


def test_configure_warns_of_an_unfit_dead_letter_topic(scene):
    def warning(topic):
        return scene.cluster.tool("queue", "configure", scene.name, f"errors.deadletterqueue.topic.name={topic}").stderr

    create_topic(scene.brokers, "dlq.unwilling")
    assert "begins with dlq." in warning("jobs-dlq") and "topic create dlq.absent" in warning("dlq.absent")
    assert "topic configure dlq.unwilling" in warning("dlq.unwilling") and not warning(scene.letters.name)


def test_a_queue_forgets_a_topic_and_is_deleted(scene):
    name, sh = scene.name, scene.sh
    assert "whole topics" in sh.refusal(f"flotilla group delete-offsets {name} -t {name} -p 0")
    assert "deleted offset 0" in sh(f"flotilla group delete-offsets {name} -t {name}") and not scene.described()["partitions"]
    scene.write_letter(0, "kept")
    assert "reads no topic" in sh.refusal(f"flotilla queue redrive {name}")
    assert "no such share group" in sh.refusal(f"flotilla queue delete {name} {name}.redrive")
    assert sh(f"flotilla queue delete {name}") == f"deleted {name}\n" and name not in sh("flotilla queue list -q").split()


def test_each_admin_port_redrives_with_the_rights_of_its_user(make_cluster):
    cluster = guard_admin_ports(secure(make_cluster(size=2, authorization="true", offsets_topic_partitions=1,
                                                    share_topic_partitions=1)))
    brokers, ann, order = list(cluster.brokers.values()), basic("ann", "secret"), {"queue": "workers", "count": 1}
    sh = Shell(cluster)
    sh.place["env"] |= {"FLOTILLA_USER": ADMIN, "FLOTILLA_PASSWORD_FILE": "password"}
    sh("umask 077; cat > password", ADMIN_PASSWORD)
    sh(f"""flotilla topic create jobs dlq.jobs -p 1 -c {CONSENT}=true && seq 2 | flotilla produce jobs &&
        flotilla queue configure workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs &&
        flotilla consume jobs --share workers -n 2 --acknowledge reject""")

    def letters(broker, login):
        return [each["job"]["value"] for each in ask(broker, "/v1/dead-letters?queue=workers", None, login).json.get("letters", [])]

    def allow(*right):
        change(brokers[0], "acls", acl("ann", *right), basic())
        wait_for(lambda: all(acl("ann", *right) in ask(each, "/v1/acls", None, basic()).json["acls"] for each in brokers), "the ACL")

    wait_for(lambda: letters(brokers[0], basic()) == ["1", "2"], "the letters")
    change(brokers[0], "users", {"name": "ann", "password": "secret"}, basic())
    allow("Alter", "kafka-cluster", "Cluster")
    assert letters(brokers[0], ann) == []
    for right in (("DescribeConfigs", "workers", "Group"), ("Describe", "workers", "Group"), ("Read", "dlq.jobs"),
                  ("Read", "workers.redrive", "Group"), ("Read", "jobs"), ("Write", "jobs")):
        assert {ask(broker, "/v1/redrive", order, ann).status for broker in brokers} == {403}, right
        allow(*right)
    for broker, left in zip(brokers, (["2"], []), strict=True):
        assert ask(broker, "/v1/redrive", order, ann).json.items() >= {"sent": 1, "more": bool(left)}.items()
        assert letters(broker, ann) == left
    for wrong in ({}, {"queue": 1}, {"queue": "workers", "count": 0}, {"queue": "q" * 40000}):
        assert ask(brokers[0], "/v1/redrive", wrong, ann).status == 400


def test_letters_wait_for_the_rights_of_the_user_who_named_their_topic(make_cluster):
    cluster = secure(make_cluster(size=1, authorization="true", offsets_topic_partitions=1, share_topic_partitions=1)).start()
    sh = Shell(cluster)
    sh.place["env"] |= {"FLOTILLA_USER": ADMIN, "FLOTILLA_PASSWORD_FILE": "password"}
    sh("umask 077; cat > password", ADMIN_PASSWORD)
    with SaslClient(cluster.brokers[1].kafka_port) as client:
        client.log_in().set_password("ann", ADMIN_PASSWORD)
    configure = "flotilla queue configure workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs"
    sh(f"""flotilla topic create jobs payments -p 1 && flotilla topic create dlq.jobs -c {CONSENT}=true -c delay.target=payments &&
        flotilla acl add ann --allow all --group workers && flotilla acl add ann --allow write --topic dlq.jobs --topic payments &&
        FLOTILLA_USER=ann {configure}""")

    def passes_after(job, obstacle, remedy):
        sh(f"flotilla produce jobs -v {job} && flotilla consume jobs --share workers -n 1 --acknowledge reject")
        cluster.brokers[1].wait_for_log(f"User:ann from 127.0.0.1 has configured them, and {obstacle}")
        right = " ".join(obstacle.split()[:2])
        wait_for(lambda: right in sh("flotilla queue describe workers -o json 2>&1"), "the obstacle")
        assert job not in sh("flotilla consume payments -e").split()
        sh(remedy)
        wait_for(lambda: job in sh("flotilla consume payments -e").split(), "the letter")

    passes_after("first", "lacks Read on topic jobs", "flotilla acl add ann --allow read --topic jobs")
    sh("flotilla acl remove ann --allow write --topic dlq.jobs")
    passes_after("second", "lacks Write on topic dlq.jobs", "flotilla acl add ann --allow write --topic dlq.jobs")
    sh("flotilla acl remove ann --allow write --topic payments")
    cluster.kill_and_restart()
    passes_after("third", "lacks Write on topic payments", configure)


def test_letters_that_delay_topics_send_back_are_not_redriven(scene):
    create_topic(scene.brokers, f"{scene.name}.later", configs={"delay.target": scene.name})
    for target in (scene.name, f"{scene.name}.later"):
        scene.delay_letters(0, target)
        result = scene.run("redrive")
        assert result.returncode == 1 and "needs no redrive" in result.stderr
        assert scene.run("peek", "--dead-letters").returncode == 0


def test_a_redrive_recovers_the_job_of_a_delayed_letter_without_a_copy(scene):
    scene.queue.configure(errors_deadletterqueue_copy_record_enable="false")
    scene.delay_letters(3600000)
    scene.queue.send(batch(["job"]))
    scene.reject(1)
    scene.cluster.brokers[1].wait_for_log("forwards dead letters without key and value")
    assert (scene.redrive(), scene.waiting()) == ((1, 0, 0), ["job"])


def test_a_count_beyond_the_queue_holds_its_jobs_only_until_the_timeout(scene):
    scene.queue.send(3)
    scene.cluster.tool("consume", scene.name, "--share", scene.name, "--acknowledge", "release", "-n", 6, "--timeout-ms", 3000)
    assert [job["attempts"] for job in scene.peek()] == [1] * 3


def test_a_count_beyond_the_queue_releases_no_job_twice(scene):
    scene.queue.send(3)
    process = scene.cluster.start_tool("consume", scene.name, "--share", scene.name, "--acknowledge", "release", "-n", "6")
    wait_for(lambda: scene.described()["in_flight"] == 3, "the held jobs")
    scene.queue.send(3)
    assert process.wait(PATIENCE_SECONDS) == 0
    assert [job["attempts"] for job in scene.peek()] == [1] * 6
