"""Sends the requests of tests/integration/mixed_items to two brokers of Apache Kafka."""
import contextlib
import pathlib
import re

import kafka
import security
from messages import schema
from mixed_items import cases, ordinary, site, verdict_file

from cluster import wait_for

CASES = {f"mixed items of {api}": api for api in sorted(ordinary.REQUESTS)}
CONFIGS = {**security.KAFKA_CONFIGS, "auto.create.topics.enable": "false", "offsets.topic.replication.factor": "1",
           "transaction.state.log.replication.factor": "1", "share.coordinator.state.topic.replication.factor": "1",
           "controller.quorum.append.linger.ms": "0", "controller.quorum.fetch.timeout.ms": "20000",
           "max.incremental.fetch.session.cache.slots": "10000"}
HEAD = "# The verdicts of Apache Kafka.  `tools/run_compare --only mixed --record` writes this file.\n"
SILENCE_SECONDS = 10  # Kafka leaves some requests without a response


class KafkaSite(site.Site):
    def log_in(self, user):
        client = super().log_in(user)
        if client:
            client.socket.settimeout(SILENCE_SECONDS)
        return client

    def settle(self) -> None:
        """Kafka's controller responds before the brokers know of a change. They apply a later ACL after it."""
        user = self.name("mark")
        self.succeed("create_acls", 3, creations=[security.acl(user, security.TOPIC, security.ALL, user)])
        wait_for(lambda: all(self.ask("describe_acls", 3, to=number, **ordinary.acls_of(user))["resources"] for number in self.admins),
                 "Kafka's brokers to apply an ACL")


def verdicts_of(place: site.Site, apis: list[str]) -> dict[cases.Case, str]:
    served = {row["api_key"]: range(row["min_version"], row["max_version"] + 1) for row in place.succeed("api_versions", 0)["api_keys"]}
    verdicts = {}
    for api in apis:
        verdicts |= cases.judge(place, api, [each for each in schema(api).serving.versions if each in served.get(schema(api).type, ())])
    return verdicts


def run(directory: pathlib.Path, libraries: pathlib.Path, only: re.Pattern[str], records: bool) -> list[tuple[str, str, str]]:
    """Returns (case, Kafka's verdict, recorded verdict) where the two differ."""
    apis = [api for name, api in CASES.items() if only.search(name)]
    (directory / "kafka-mixed").mkdir()
    judge = kafka.Kafka(directory / "kafka-mixed", libraries, 2, "SASL_PLAINTEXT", CONFIGS)
    try:
        ports = {number: int(address.rpartition(":")[2]) for number, address in judge.start().addresses.items()}
        with contextlib.closing(KafkaSite(ports)) as place:
            found = verdicts_of(place, apis)
    finally:
        judge.end()
    recorded = verdict_file.read(verdict_file.KAFKA)
    found |= {case: verdict for case, verdict in recorded.items() if case.api not in apis}
    if records:
        verdict_file.KAFKA.write_text(HEAD + verdict_file.text_of(found))
        return []
    return [(f"mixed items of {case.api}: v{case.version} {case.path} {case.sort}", found.get(case, "-"), recorded.get(case, "-"))
            for case in found | recorded if found.get(case) != recorded.get(case)]
