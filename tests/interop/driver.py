"""Talks to a client's driver, so that one scenario serves all clients.

`driver BOOTSTRAP` reads lines `ACTOR COMMAND ARGUMENTS` and answers each with `ok WORDS` or `error TEXT`. An actor
comes into being with its first command, and has at most one producer and one consumer.

    producer ID TIMEOUT_MS            makes a transactional producer
    begin, commit, abort
    send TOPIC PARTITION VALUE        waits for the acknowledgement
    offsets TOPIC OFFSET              adds the consumer's position in partition 0 to the transaction
    consumer TOPIC KEY=VALUE...       subscribes with Kafka's settings; a topic that begins with ^ is a pattern
    poll                              answers the values that have come
    close

Clients of the consumer protocol also know:

    assignment                        answers TOPIC:PARTITION...
    save TOPIC PARTITION OFFSET       commits an offset

Clients with a share consumer also know:

    share TOPIC GROUP COUNT           subscribes with explicit acknowledgements and this max.poll.records
    take                              answers VALUE#DELIVERY_COUNT of the jobs that have come
    settle accept|release|reject      acknowledges these jobs, and waits for the brokers
"""
import itertools
import subprocess
import threading
from typing import IO

import clients
from cluster import PATIENCE_SECONDS, wait_for


class Refused(Exception):
    """The client has reported an error."""


class Driver:
    def __init__(self, client: clients.Client, bootstrap: str, log: IO[str]) -> None:
        self.log = log
        self.names = (f"actor{number}" for number in itertools.count())
        self.actors: list[Actor] = []
        self.process = clients.start([*client.driver, bootstrap], client, stdin=subprocess.PIPE,
                                     stdout=subprocess.PIPE, stderr=log)

    def ask(self, *words: object) -> list[str]:
        command = " ".join(map(str, words))
        watchdog = threading.Timer(2 * PATIENCE_SECONDS, self.process.kill)
        watchdog.start()
        try:
            print(command, file=self.process.stdin, flush=True)
            verdict, *answer = self.process.stdout.readline().split() or ["no answer"]
        finally:
            watchdog.cancel()
        print(command, "->", verdict, *answer, file=self.log, flush=True)
        if verdict == "error":
            raise Refused(f"{command}: {' '.join(answer)}")
        assert verdict == "ok", f"{command}: {verdict}"
        return answer

    def end(self) -> None:
        self.process.kill()
        self.process.wait()


class Actor:
    def __init__(self, driver: Driver) -> None:
        self.driver = driver
        self.name = next(driver.names)
        self.values: list[str] = []  # polled, and not yet judged
        driver.actors.append(self)

    def do(self, *words: object) -> list[str]:
        return self.driver.ask(self.name, *words)

    def subscribe(self, topic: str, group: str, **settings: str) -> "Actor":
        """Underscores in the names of settings stand for dots."""
        settings = {"group_id": group, "isolation_level": "read_committed", "auto_offset_reset": "earliest",
                    "enable_auto_commit": "false", **settings}
        self.do("consumer", topic, *(f"{key.replace('_', '.')}={value}" for key, value in settings.items()))
        return self

    def poll(self) -> list[str]:
        self.values += self.do("poll")
        return self.values

    def expect(self, *values: str) -> None:
        """Demands exactly these next values, in any order."""
        wait_for(lambda: len(self.poll()) >= len(values), f"{self.name} reads {values}")
        found, self.values = self.values, []
        assert sorted(found) == sorted(values), f"{self.name} has read {found}, not {values}"

    def close(self) -> None:
        self.driver.actors.remove(self)
        self.do("close")
