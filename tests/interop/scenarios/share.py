"""The share consumers of client libraries (KIP-932), and Apache Kafka's tools for share groups."""
from cluster import PATIENCE_SECONDS, wait_for
from confluent_kafka import Producer
from driver import Actor, Driver

from .base import CONFIG, HEARTBEAT_MS, DrivenScenario
from .tools import Tools

SHARE_CONFIG = {**CONFIG, "share_topic_partitions": 3, "group_share_heartbeat_interval_ms": HEARTBEAT_MS}


class Worker(Actor):
    def __init__(self, driver, topic):
        super().__init__(driver)
        self.do("share", topic, topic)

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
