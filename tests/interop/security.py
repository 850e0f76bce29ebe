"""The checks of clients against secured clusters.

Each client has a program `secured SETTINGS TOPIC WORD` that makes one round trip: it produces the word, reads the
topic up to the word, and prints "read WORD". On an error it prints the client's own text and ends with a status
other than 0. The cases below choose the settings and judge the outcome.
"""
import contextlib
import dataclasses
import re

import checks
import clients
from cluster import wait_for
from messages import batch
from rights import GROUP, READ, TOPIC, WRITE, acl
from secured import ADMIN, ADMIN_PASSWORD
from secured_cluster import USER, Login, SecuredCluster, write_settings

TRIP_SECONDS = 120
TOOLS_SECONDS = 900
SESSION_MS = 4000
SCRAM = "SCRAM-SHA-512"
TOPICS = ["seed", "public", "private", "read-only"]
ACLS = [acl("*", GROUP, READ), acl("ANONYMOUS", TOPIC, WRITE, "public"), acl(USER, TOPIC, WRITE, "private"),
        acl("ANONYMOUS", TOPIC, READ), acl(USER, TOPIC, READ)]


@dataclasses.dataclass
class Case:
    login: Login
    error: str = ""  # pattern of the client's error, with a dot between words; "": the round trip succeeds
    topic: str = "private"
    renewals: int = 0


CASES = {
    "tls": Case(Login("tls"), topic="public"),
    "client_certificate": Case(Login("mutual", certificate="good")),
    "plain": Case(Login("sasl", "PLAIN")),
    "scram_sha_256": Case(Login("sasl", "SCRAM-SHA-256")),
    "scram_sha_512": Case(Login("sasl", SCRAM)),
    "oauthbearer": Case(Login("sasl", "OAUTHBEARER")),
    "wrong_password": Case(Login("sasl", SCRAM, password="wrong"), "authentication.?failed"),
    "foreign_token": Case(Login("sasl", "OAUTHBEARER", token="foreign"), "invalid_token|authentication.?failed"),
    "expired_broker": Case(Login("expired"), "has.expired|CertificateExpired|validity.check|certificate.verify.failed",
                           "public"),
    "foreign_broker": Case(Login("foreign"), "unknown.authority|certification.path|unable.to.verify|"
                                             "self.signed|certificate.verify.failed", "public"),
    "expired_client": Case(Login("mutual", certificate="expired"), "certificate.expired|expired.certificate"),
    # Some clients hold back a certificate whose authority the broker does not name.
    "foreign_client": Case(Login("mutual", certificate="foreign"), "unknown.ca|certificate.required"),
    "denied_topic": Case(Login("sasl", SCRAM), "topic.?authorization|not.authorized.to.access", "read-only"),
    "reauthentication_scram": Case(Login("sasl", SCRAM), renewals=3),
    "reauthentication_token": Case(Login("sasl", "OAUTHBEARER"), renewals=3),
}


def judge(case, word, status, said):
    """Returns why the outcome of a round trip is wrong, or ""."""
    last_words = " ".join(said.split())[-200:]
    has_read = f"read {word}" in said.splitlines()
    if not case.error:
        return "" if status == 0 and has_read else f"status {status}: {last_words}"
    if status == 0 or has_read:
        return "the client was not refused"
    return "" if status > 0 and re.search(case.error, said, re.I) else f"no clear error, status {status}: {last_words}"


def seed(secured):
    with secured.administrator(secured.cluster.leader_of("seed").number) as admin:
        return admin.produce("seed", batch(["seed"]))["error_code"] == 0


class Checks:
    def __init__(self, lasting, renewing):
        self.lasting = lasting
        self.renewing = renewing  # a cluster with short sessions, which not every client can renew

    def run(self, key, client, kind):
        """Returns the lines of a client's checks, as a conformance program prints them, and a log."""
        if kind == "secured_tool":
            login = Login("sasl", SCRAM, ADMIN, ADMIN_PASSWORD)
            path = write_settings(self.lasting.directory / "admin.settings", self.lasting.java_settings(login))
            return clients.run([*client.secured, "--manage", path], client, TOOLS_SECONDS)[1:]
        outcomes = [self.run_case(key, client, name) for name in checks.SECURITY_KINDS[kind][1]]
        return "".join(line + "\n" for line, _ in outcomes), "".join(f"---- {line}\n{said}" for line, said in outcomes)

    def run_case(self, key, client, name):
        if name in client.cannot:
            return f"skip {name}: {client.cannot[name]}", ""
        case, word = CASES[name], f"{key}-{name}"
        secured = self.renewing if case.renewals else self.lasting
        settings = {"neutral": secured.settings, "java": secured.java_settings, "librdkafka": secured.librdkafka_settings,
                    "librdkafka without OIDC": secured.librdkafka_settings_without_oidc}[client.settings](case.login)
        remark = ""
        if client.drops_late_alerts and case.error and case.login.certificate:
            settings["tls_1_2"] = True
            remark = ": over TLS 1.2; over TLS 1.3 the client drops the alert and reports a closed connection"
        command = [*client.secured, write_settings(secured.directory / "client.settings", settings), case.topic, word]
        if case.renewals:
            command.append(case.renewals)
        status, output, errors = clients.run(command, client, TRIP_SECONDS, secured.java_environment())
        why = judge(case, word, status, output + errors)
        return f"not ok {name}: {why}" if why else f"ok {name}{remark}", output + errors


@contextlib.contextmanager
def started(directory):
    """Starts the clusters and yields their Checks."""
    config = {"group_initial_rebalance_delay_ms": 0}
    with (SecuredCluster(directory / "lasting", **config) as lasting,
          SecuredCluster(directory / "renewing", reauthentication_ms=SESSION_MS, **config) as renewing):
        lasting.start(ACLS, TOPICS)
        renewing.start(ACLS, TOPICS)
        wait_for(lambda: seed(lasting), "a record in the topic seed")
        yield Checks(lasting, renewing)
