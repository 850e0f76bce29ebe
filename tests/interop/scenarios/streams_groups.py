"""Kafka Streams with group.protocol=streams (KIP-1071), and Apache Kafka's tool for its groups."""
import clients
from cluster import wait_for

from .applications import APPLICATION_SECONDS, Streams
from .base import CONFIG, HEARTBEAT_MS

GROUP = "word-count"
TASKS = 6  # two subtopologies on three partitions; the second has the store
INTERNAL_TOPICS = {f"{GROUP}-words-repartition", f"{GROUP}-counts-changelog"}


def count_tasks(members, role):
    return sum(len(tasks["partitions"]) for member in members for tasks in member["assignment"][role])


class StreamsGroups(Streams):
    config = CONFIG | {"group_streams_heartbeat_interval_ms": HEARTBEAT_MS, "group_streams_session_timeout_ms": 8000}
    protocol = "streams"

    def command(self, state="state", port=7001):
        return ["WordCount", self.cluster.bootstrap, GROUP, self.input, self.output, self.cluster.directory / state,
                f"group.protocol={self.protocol}", f"application.server=localhost:{port}"]  # nothing listens there

    def described(self):
        return self.ask(lambda answer: answer["groups"][0], "streams_group_describe", 1, group_ids=[GROUP])

    def tool(self, name, *words):
        status, output, errors = clients.run(
            [*self.client.driver, name, "--bootstrap-server", self.cluster.bootstrap, *words], self.client, APPLICATION_SECONDS)
        print(*words, output, errors, file=self.log, flush=True)
        assert status == 0, errors
        return output

    def groups_tool(self, *words):
        return self.tool("org.apache.kafka.tools.streams.StreamsGroupCommand", *words)

    def topics(self):
        return {topic["name"] for topic in self.ask(lambda answer: {**answer, "error_code": 0}, "metadata", 12, topics=None)["topics"]}

    def stop(self):
        self.process.kill()
        self.process.wait()
        wait_for(lambda: "Empty" in self.cluster.tool("group", "describe", GROUP).stdout, "an empty group", APPLICATION_SECONDS)

    def runs(self):
        super().runs()
        assert count_tasks(self.described()["members"], "active_tasks") == TASKS

    def shown(self):
        assert [GROUP, "Stable"] in [line.split() for line in self.groups_tool("--list", "--state").splitlines()]
        members = self.groups_tool("--describe", "--group", GROUP, "--members", "--verbose")
        assert all(member["member_id"] in members for member in self.described()["members"])
        offsets = self.groups_tool("--describe", "--group", GROUP, "--offsets")
        assert offsets.count(self.input) == offsets.count(f"{GROUP}-words-repartition") == self.partitions

    def standby(self):
        def is_shared():
            group = self.described()
            return (group["group_state"] == "Stable" and len(group["members"]) == 4
                    and all(count_tasks([member], "active_tasks") for member in group["members"])
                    and count_tasks(group["members"], "standby_tasks") == self.partitions)
        self.tool("org.apache.kafka.tools.ConfigCommand", "--alter", "--group", GROUP, "--add-config", "streams.num.standby.replicas=1")
        first, self.process = self.process, self.start(*self.client.driver, *self.command("second-state", 7002))
        self.flow_until(is_shared, "tasks in both processes")
        self.expect_exactly_once()
        first.kill()
        self.expect_exactly_once()

    def migrated(self):
        for self.protocol in ("classic", "streams"):
            self.stop()
            self.launch()
            self.expect_exactly_once()

    def deleted(self):
        self.stop()
        assert self.topics() >= INTERNAL_TOPICS
        self.groups_tool("--delete", "--group", GROUP, "--delete-all-internal-topics")
        assert GROUP not in self.groups_tool("--list")
        wait_for(lambda: not self.topics() & INTERNAL_TOPICS, "the deletion of the internal topics")
