"""The share consumers of client libraries (KIP-932), and Apache Kafka's tools for share groups."""
import contextlib
import time

from cluster import PATIENCE_SECONDS, wait_for
from confluent_kafka import Producer
from driver import Actor, Driver, Refused

from .base import CONFIG, HEARTBEAT_MS, DrivenScenario
from .tools import Tools

SHARE_CONFIG = {**CONFIG, "share_topic_partitions": 3, "group_share_heartbeat_interval_ms": HEARTBEAT_MS}


class Worker(Actor):
    def __init__(self, driver, topic, count=500):
        super().__init__(driver)
        self.do("share", topic, topic, count)

    def work(self, outcome="accept"):
        jobs = self.do("take")
        if jobs and outcome:
            self.do("settle", outcome)
        return jobs

    def expect_jobs(self, *wanted, outcome="accept"):
        """Demands exactly these next jobs, in any order."""
        jobs = []
        wait_for(lambda: jobs.extend(self.work(outcome)) or len(jobs) >= len(wanted), f"{self.name} gets {wanted}")
        assert sorted(jobs) == sorted(wanted), f"{self.name} has got {jobs}, not {wanted}"


class Share(DrivenScenario):
    """Each group has the name of its topic."""
    config = SHARE_CONFIG

    def queue(self, name, *configs, partitions=1):
        self.cluster.tool("queue", "configure", name, "share.auto.offset.reset=earliest", *configs)
        return self.topic(name, partitions)

    def lag(self, group):
        found = self.ask(lambda answer: answer["groups"][0], "describe_share_group_offsets", 1,
                         groups=[{"group_id": group, "topics": None}])
        return [each["lag"] for topic in found["topics"] for each in topic["partitions"]]

    def share_work(self):
        topic = self.queue("work", partitions=2)
        workers = {Worker(self.driver, topic): [] for _ in range(3)}
        sent = []

        def are_finished():
            for worker, done in workers.items():
                done += worker.work()
            return sum(map(len, workers.values())) >= len(sent)

        def have_all_worked():
            jobs = [(partition, f"job{len(sent) + partition}") for partition in range(2)]
            self.write(topic, jobs)
            sent.extend(f"{value}#1" for _, value in jobs)
            wait_for(are_finished, "all jobs")
            return all(workers.values())

        wait_for(have_all_worked, "a job for each worker")
        assert sorted(job for done in workers.values() for job in done) == sorted(sent)
        assert self.lag(topic) == [0, 0]

    def share_retry(self):
        self.cluster.tool("topic", "create", "dlq.retry", "--config", "errors.deadletterqueue.group.enable=true")
        topic = self.queue("retry", "share.delivery.count.limit=3", "share.retry.backoff.ms=100",
                           "errors.deadletterqueue.topic.name=dlq.retry", "errors.deadletterqueue.copy.record.enable=true")
        worker = Worker(self.driver, topic)
        self.write(topic, [(0, "hard")])
        for count in (1, 2, 3):
            worker.expect_jobs(f"hard#{count}", outcome="release")
        self.write(topic, [(0, "bad")])
        worker.expect_jobs("bad#1", outcome="reject")
        self.reader("dlq.retry").expect("hard", "bad")

    def share_handover(self):
        topic = self.queue("handover")
        self.write(topic, [(0, "job")])
        doomed = Driver(self.client, self.cluster.bootstrap, self.log)
        self.callback(doomed.end)
        Worker(doomed, topic).expect_jobs("job#1", outcome=None)
        doomed.end()
        Worker(self.driver, topic).expect_jobs("job#2")

    def share_committed(self):
        topic = self.queue("committed", "share.isolation.level=read_committed")
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "transactional.id": topic})
        producer.init_transactions(PATIENCE_SECONDS)
        for value in ("first", "aborted", "last"):
            producer.begin_transaction()
            producer.produce(topic, value)
            assert producer.flush(PATIENCE_SECONDS) == 0
            (producer.abort_transaction if value == "aborted" else producer.commit_transaction)(PATIENCE_SECONDS)
        Worker(self.driver, topic).expect_jobs("first#1", "last#1")

    def wait_for_members(self, group, workers):
        def are_assigned():
            assert not any(worker.work() for worker in workers)
            described = self.ask(lambda answer: answer["groups"][0], "share_group_describe", 1, group_ids=[group])
            return sum(bool(each["assignment"]["topic_partitions"]) and each["member_epoch"] == described["group_epoch"]
                       for each in described["members"]) == len(workers)
        wait_for(are_assigned, "an assignment for each worker")

    def share_delayed(self):
        topic = self.queue("delayed", partitions=4)
        self.cluster.create_topic("delayed.later", config=f"delay.target={topic}")
        workers = {Worker(self.driver, topic, 1): [] for _ in range(4)}
        self.wait_for_members(topic, workers)
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "compression.type": "lz4"})
        due = {"deliver-at": str(int(time.time() * 1000) + 2000)}
        for number in range(200):
            producer.produce("delayed.later", f"job{number}", headers=due)
        assert producer.flush(PATIENCE_SECONDS) == 0

        def are_finished():
            for worker, done in workers.items():
                jobs = worker.work()
                assert len(jobs) <= len(self.cluster.brokers), "a client asks each broker for one job"
                done += jobs
            return sum(map(len, workers.values())) >= 200

        wait_for(are_finished, "all jobs")
        assert sorted(job for done in workers.values() for job in done) == sorted(f"job{number}#1" for number in range(200))
        assert min(map(len, workers.values())) >= 20

    def share_ordering(self):
        topic = self.queue("ordering", "share.ordering=key")
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "linger.ms": 500})
        for number in range(20):
            for key in "abc":
                producer.produce(topic, f"{key}{number}", key, headers={"padding": "x" * 100})
        assert producer.flush(PATIENCE_SECONDS) == 0
        worker = Worker(self.driver, topic)
        worker.expect_jobs("a0#1", "b0#1", "c0#1", outcome="release")
        workers, done = [worker, Worker(self.driver, topic, 1), Worker(self.driver, topic, 1)], []

        def are_finished():
            held = {each: each.work(None) for each in workers}
            jobs = [job for some in held.values() for job in some]
            assert len({job[0] for job in jobs}) == len(jobs), f"{jobs} are held together"
            for each in filter(held.get, workers):
                each.do("settle", "accept")
            done.extend(jobs)
            return len(done) >= 60

        wait_for(are_finished, "all jobs")
        assert sorted(done, key=lambda job: job[0]) == [f"{key}{number}#{1 if number else 2}" for key in "abc" for number in range(20)]

    def hold_through(self, name, change):
        topic = self.queue(name, "share.record.lock.duration.ms=43200000")
        holder = Worker(self.driver, topic)
        self.write(topic, [(0, "long")])
        holder.expect_jobs("long#1", outcome=None)
        leader = self.cluster.leader_of(topic)
        change(leader)
        wait_for(lambda: self.cluster.leader_of(topic) is not leader, "another leader")
        other = Worker(self.driver, topic)
        wait_for(lambda: self.write(topic, [(0, "short")]) or self.works_without(other, "long"), "a job for the other worker")
        with contextlib.suppress(Refused):  # a client that knows the new leader drops its acknowledgement
            holder.do("settle", "accept")

        def is_finished():
            self.works_without(other, "long")
            with contextlib.suppress(Refused):
                assert "long#2" not in holder.work()
            return self.lag(topic) == [0]

        return leader, is_finished

    @staticmethod
    def works_without(worker, value):
        jobs = worker.work()
        assert not any(job.startswith(value) for job in jobs), f"a second worker has got {jobs}"
        return jobs

    def share_long_job(self):
        leader, is_finished = self.hold_through("drained", lambda broker: self.cluster.tool("cluster", "drain", str(broker.number)))
        wait_for(is_finished, "the end of the job after a drain")
        self.cluster.tool("cluster", "undrain", str(leader.number))
        leader, is_finished = self.hold_through("stopped", lambda broker: broker.stop())
        leader.start()
        self.cluster.wait_until_ready()
        wait_for(is_finished, "the end of the job after a restart")

    def share_restart(self):
        topic = self.queue("restart")
        worker = Worker(self.driver, topic)
        self.write(topic, [(0, "before")])
        worker.expect_jobs("before#1")
        self.cluster.kill_and_restart()
        self.write(topic, [(0, "after")])
        worker.expect_jobs("after#1")


class ShareTools(Tools):
    """Each check builds on the checks before."""
    config = SHARE_CONFIG

    def share_group(self, *arguments, **options):
        return self.tool("share-groups", "--group", "workers", *arguments, **options)

    def share_console(self):
        self.write(self.topic("jobs"), [(0, value) for value in "abc"])
        self.tool("configs", "--alter", "--group", "workers", "--add-config", "share.auto.offset.reset=earliest")
        self.tool("console-share-consumer", "--topic", "jobs", "--group", "workers", "--max-messages", 3, says="^a\nb\nc$")

    def share_describe(self):
        self.write("jobs", [(0, "d")])
        self.tool("share-groups", "--list", "--state", says="^workers Empty$")
        self.share_group("--describe", says="^workers jobs 0 3 1$")
        member = self.start(*self.command("console-share-consumer", "--topic", "jobs", "--group", "workers"))
        wait_for(lambda: '"lag":0' in "".join(self.cluster.tool("queue", "list", "-o", "json").stdout.split()), "the last job")
        self.share_group("--describe", "--members", says=r"/127.0.0.1 console-share-consumer 1 jobs:0$")
        self.share_group("--describe", "--state", says=r"Stable 1$")
        member.terminate()
        member.wait(PATIENCE_SECONDS)

    def share_reset_and_delete(self):
        self.share_group("--reset-offsets", "--topic", "jobs", "--to-earliest", "--execute")
        self.share_group("--describe", says="^workers jobs 0 0 4$")
        self.share_group("--delete-offsets", "--topic", "jobs", says="Successful")
        self.share_group("--delete", says="successful")
        assert self.tool("share-groups", "--list") == []
