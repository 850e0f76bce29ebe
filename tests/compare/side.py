"""Sends Kafka's messages to one of the two clusters, and keeps the answers without values that always differ between
clusters."""
import json
import subprocess
import time
from typing import Any, Protocol

# Fields that differ between any two clusters, or from run to run, and show no behaviour.
LEFT_OUT = {"throttleTimeMs", "errorMessage", "clusterId", "host", "port", "clientHost", "rack", "logDir"}
# For these fields only the sign counts. Kafka's epochs begin with 0, Raft's terms with 1.
ANY_NUMBER = {"leaderId", "leaderEpoch", "controllerId", "nodeId", "producerId", "sessionId", "coordinatorEpoch",
              "currentLeaderEpoch", "timestamp", "logAppendTimeMs", "brokerId", "committedLeaderEpoch", "lastTimestamp",
              "totalBytes", "usableBytes", "partitionSize", "lastFetchTimestamp", "lastCaughtUpTimestamp", "logEndOffset",
              "transactionStartTimeMs"}
# For these fields only equality with other values counts.
NAMES = {"memberId", "leader"}
SORT_KEYS = ("name", "topicName", "topic", "topicId", "groupId", "partitionIndex", "partition", "index", "nodeId", "brokerId",
             "apiKey", "resourceName", "key", "memberId", "user", "mechanism", "principal", "operation", "entity")
NO_ID = "AAAAAAAAAAAAAAAAAAAAAA"


class Asks(Protocol):
    def ask(self, **request: Any) -> dict[str, Any]: ...


class Wire:
    """The program that encodes and decodes Kafka's messages."""

    def __init__(self, classes: str) -> None:
        self.process = subprocess.Popen(["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", classes, "Wire"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(self, **request: Any) -> dict[str, Any]:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(json.dumps(request) + "\n")
        self.process.stdin.flush()
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError("the program that speaks Kafka's protocol has ended")
        answer: dict[str, Any] = json.loads(line)
        return answer

    def end(self) -> None:
        self.process.kill()
        self.process.wait()


class Side:
    def __init__(self, name: str, addresses: dict[int, str], wire: Asks) -> None:
        self.name = name
        self.addresses = addresses
        self.wire = wire
        self.seen: dict[str, Any] = {}
        self.known: dict[str, str] = {}

    def begin(self) -> None:
        """Begins a new case without answers."""
        self.seen = {}
        self.known = {}

    def send(self, api: str, version: int, to: int = 1, connection: str = "", client: str = "compare",
             patience_ms: int = 20000, mode: str = "", **body: Any) -> dict[str, Any]:
        """Returns the whole answer as {"answer": ...}, or closed, silent, unsendable or unreadable; the comparison
        ignores it. mode is "send" or "receive" where another request must come before the answer."""
        return self.wire.ask(to=self.addresses[to], connection=connection, client=client, api=api, version=version,
                             patience_ms=patience_ms, mode=mode, body=body)

    def ask(self, label: str, api: str, version: int, **how: Any) -> dict[str, Any]:
        """Returns the answer, or {} without one, and keeps it under the label for the comparison."""
        outcome = self.send(api, version, **how)
        self.note(label, outcome)
        answer: dict[str, Any] = outcome.get("answer", {})
        return answer

    def note(self, label: str, value: Any) -> None:
        if label in self.seen:
            raise ValueError(f"two answers are called {label}")
        self.seen[label] = self.common(value)

    def until(self, wanted: Any, api: str, version: int, **how: Any) -> dict[str, Any]:
        """Repeats the request until wanted(answer) is true and returns that answer; the comparison ignores it."""
        deadline = time.monotonic() + 30
        while True:
            answer: dict[str, Any] = self.send(api, version, **how).get("answer", {})
            if answer and wanted(answer):
                return answer
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self.name} does not come to an answer of {api}: {json.dumps(answer)[:600]}")
            time.sleep(0.05)

    # ---- Places of topics and groups ----

    def leader(self, topic: str, partition: int) -> int:
        def rows(answer: dict[str, Any]) -> list[int]:
            return [row["leaderId"] for row in answer["topics"][0]["partitions"] if row["partitionIndex"] == partition]
        answer = self.until(lambda answer: rows(answer) and rows(answer)[0] > 0, "METADATA", 12,
                            topics=[{"name": topic}], allowAutoTopicCreation=False)
        return rows(answer)[0]

    def topic_id(self, topic: str) -> str:
        answer = self.until(lambda answer: answer["topics"][0]["errorCode"] == 0, "METADATA", 12, topics=[{"name": topic}])
        found: str = answer["topics"][0]["topicId"]
        return found

    def coordinator(self, key: str, key_type: int = 0) -> int:
        answer = self.until(lambda answer: answer["errorCode"] == 0, "FIND_COORDINATOR", 3, key=key, keyType=key_type)
        node: int = answer["nodeId"]
        return node

    def wait_for_coordinators(self) -> None:
        for key in "abc":  # one for each partition of the internal topics
            self.until(lambda answer: answer["errorCode"] == 0, "OFFSET_FETCH", 7, to=self.coordinator(key), groupId=key)
            self.until(lambda answer: answer["errorCode"] == 0, "INIT_PRODUCER_ID", 4, to=self.coordinator(key, key_type=1),
                       transactionalId=key, transactionTimeoutMs=60000)

    def wait_for_share_state(self, topic: str) -> None:
        for key in ("warm-a", "warm-b", "warm-c"):
            self.until(lambda answer: answer["errorCode"] == 0 and answer["responses"][0]["partitions"][0]["errorCode"] == 0,
                       "ALTER_SHARE_GROUP_OFFSETS", 0, to=self.coordinator(key), groupId=key,
                       topics=[{"topicName": topic, "partitions": [{"partitionIndex": 0, "startOffset": 0}]}])
            self.send("DELETE_GROUPS", 3, to=self.coordinator(key), groupsNames=[key])

    def create_topic(self, name: str, partitions: int = 1, **configs: str) -> None:
        """Creates a topic and waits for its leaders."""
        settings = [{"name": key.replace("_", "."), "value": value} for key, value in configs.items()]
        answer = self.send("CREATE_TOPICS", 7, timeoutMs=20000, topics=[
            {"name": name, "numPartitions": partitions, "replicationFactor": 3, "configs": settings}])["answer"]
        assert answer["topics"][0]["errorCode"] == 0, f"{self.name}: {answer}"
        for partition in range(partitions):
            self.leader(name, partition)
        for number in self.addresses:
            self.until(lambda answer: answer["topics"][0]["errorCode"] == 0, "METADATA", 12, to=number,
                       topics=[{"name": name}], allowAutoTopicCreation=False)

    def delete_topic(self, name: str) -> None:
        """Deletes a topic and waits until no broker lists it."""
        answer = self.send("DELETE_TOPICS", 5, topicNames=[name], timeoutMs=20000)["answer"]
        assert answer["responses"][0]["errorCode"] == 0, f"{self.name}: {answer}"
        for number in self.addresses:
            self.until(lambda answer: answer["topics"][0]["errorCode"] == 3, "METADATA", 12, to=number,
                       topics=[{"name": name}], allowAutoTopicCreation=False)

    # ---- Values that two clusters can share ----

    def common(self, value: Any, key: str = "") -> Any:
        if isinstance(value, dict):
            kept = {name: self.common(each, name) for name, each in value.items() if name not in LEFT_OUT}
            return {name: "" if name in ("unsendable", "unreadable", "silent") else each for name, each in kept.items()}
        if isinstance(value, list):
            return sorted((self.common(each, key) for each in value), key=sort_key)
        if key in ANY_NUMBER and isinstance(value, (int, float)) and value >= 0:
            return "some"
        if key == "topicId":
            return "none" if value == NO_ID else "some"
        if key in NAMES and isinstance(value, str) and value:
            return self.known.setdefault(value, f"{key} {len(self.known) + 1}")
        return value


def sort_key(value: Any) -> str:
    if isinstance(value, dict):
        return json.dumps([value.get(key) for key in SORT_KEYS], default=str)
    return json.dumps(value)


def name_of(row: dict[str, Any]) -> str:
    """Uses an id as the key of a row only where the row has no name."""
    return "/".join(str(row[key]) for key in SORT_KEYS if row.get(key) is not None and (key != "topicId" or not row.get("name")))


def by_identity(rows: list[Any]) -> dict[str, Any]:
    """Returns the rows by name; {} if they have no names or one name twice."""
    named = {name_of(row): row for row in rows if isinstance(row, dict)}
    return named if len(named) == len(rows) and "" not in named else {}


def differences(kafka: Any, flotilla: Any, path: str = "") -> list[tuple[str, str, str]]:
    """Yields (path, Kafka's value, Flotilla's value) for each difference."""
    if isinstance(kafka, dict) and isinstance(flotilla, dict):
        found = []
        for key in dict.fromkeys([*kafka, *flotilla]):
            place = f"{path}.{key}" if path else key
            found += differences(kafka.get(key, "-"), flotilla.get(key, "-"), place)
        return found
    if isinstance(kafka, list) and isinstance(flotilla, list):
        left, right = by_identity(kafka), by_identity(flotilla)
        if left and right:  # names a row only if one side lacks it
            return [each for key in dict.fromkeys([*left, *right]) for each in differences(
                left.get(key, "-"), right.get(key, "-"), f"{path}[]" if key in left and key in right else f"{path}[{key}]")]
        if len(kafka) == len(flotilla):
            return [each for pair in zip(kafka, flotilla, strict=True) for each in differences(*pair, path + "[]")]
    if kafka == flotilla:
        return []
    return [(path, short(kafka), short(flotilla))]


def short(value: Any) -> str:
    text = json.dumps(value)
    return text if len(text) <= 120 else text[:117] + "..."
