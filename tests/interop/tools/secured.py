"""Apache Kafka's command-line tools against the cluster of security.py.

secured.py SETTINGS TOPIC WORD    makes the round trip with the console producer and consumer
secured.py --manage SETTINGS      manages a user as the administrator; prints one line for each check
"""
import pathlib
import re
import subprocess
import sys

from conformance import command_line, run
from report import expect, expect_equal, read_settings, run_checks

USER, PASSWORD = "bob", "secret-of-bob"
USER_ENTITY = ["--entity-type", "users", "--entity-name", USER]
PREFIX = ["--topic", "p", "--resource-pattern-type", "prefixed"]


def connection(path):
    return ["--bootstrap-server", read_settings(path)["bootstrap.servers"], "--command-config", str(path)]


def round_trip(path, topic, word):
    run("kafka-console-producer", *connection(path), "--topic", topic, "--sync", stdin=word + "\n")
    command = [*command_line("kafka-console-consumer"), *connection(path), "--topic", topic, "--from-beginning"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as consumer:
        is_found = word + "\n" in consumer.stdout
        consumer.kill()
    expect(is_found, "the consumer ended before the word")
    print("read", word)


class Management:
    """Each check builds on the checks before."""

    def __init__(self, path):
        of_user = path.with_name(f"{USER}.settings")
        of_user.write_text(re.sub("username=.*", f'username="{USER}" password="{PASSWORD}";', path.read_text()))
        self.admin, self.user = connection(path), connection(of_user)

    def configs(self, *arguments):
        return run("kafka-configs", *self.admin, *arguments)

    def expect_visible(self, *topics):
        expect_equal(run("kafka-topics", *self.user, "--list").split(), list(topics), "visible topics")

    def users_add(self):
        self.configs("--alter", *USER_ENTITY, "--add-config", f"SCRAM-SHA-512=[iterations=8192,password={PASSWORD}]")
        said = self.configs("--describe", *USER_ENTITY)
        expect("SCRAM-SHA-512=iterations=8192" in said, said)
        self.expect_visible()

    def acls_add(self):
        run("kafka-acls", *self.admin, "--add", "--allow-principal", f"User:{USER}", "--producer", *PREFIX)
        said = run("kafka-acls", *self.admin, "--list", *PREFIX)
        operations = re.findall(rf"principal=User:{USER}, host=\*, operation=(\w+), permissionType=ALLOW", said)
        expect_equal(sorted(operations), ["CREATE", "DESCRIBE", "WRITE"], "operations")
        self.expect_visible("private", "public")

    def acls_deny(self):
        run("kafka-acls", *self.admin, "--add", "--deny-principal", f"User:{USER}", "--deny-host", "127.0.0.1",
            "--topic", "private")
        self.expect_visible("public")

    def acls_refused(self):
        said = run("kafka-acls", *self.user, "--list", check=False)
        expect("ClusterAuthorizationException" in said, said)

    def quotas_user(self):
        self.configs("--alter", *USER_ENTITY, "--add-config", "producer_byte_rate=20000")
        said = self.configs("--describe", *USER_ENTITY)
        expect("producer_byte_rate=20000" in said, said)
        said = run("kafka-producer-perf-test", *self.user, "--topic", "paced", "--num-records", 300,
                   "--record-size", 1000, "--throughput", -1, "--print-metrics")
        expect("300 records sent" in said and re.search(r"produce-throttle-time-max\S*\s+: [1-9]", said), said)

    def quotas_others(self):
        for entity, key in ((["--entity-type", "clients", "--entity-default"], "request_percentage"),
                            (["--entity-type", "ips", "--entity-name", "127.0.0.1"], "connection_creation_rate")):
            self.configs("--alter", *entity, "--add-config", f"{key}=150")
            expect(f"{key}=150" in self.configs("--describe", *entity), f"{key} is not described")
            self.configs("--alter", *entity, "--delete-config", key)
            expect(key not in self.configs("--describe", *entity), f"{key} is still described")

    def acls_remove(self):
        run("kafka-acls", *self.admin, "--remove", "--force", *PREFIX)
        self.expect_visible()

    def users_delete(self):
        self.configs("--alter", *USER_ENTITY, "--delete-config", "SCRAM-SHA-512")
        said = run("kafka-topics", *self.user, "--list", check=False)
        expect("Authentication failed" in said, said)

    def all(self):
        return [(check.__name__, check) for check in (
            self.users_add, self.acls_add, self.acls_deny, self.acls_refused, self.quotas_user, self.quotas_others,
            self.acls_remove, self.users_delete)]


if __name__ == "__main__":
    if sys.argv[1] == "--manage":
        sys.exit(1 if run_checks(Management(pathlib.Path(sys.argv[2])).all()) else 0)
    round_trip(*sys.argv[1:])
