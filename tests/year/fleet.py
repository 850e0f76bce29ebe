"""The cluster of the manual, with racks, a registry and a bucket, and the machine of its operator."""
import contextlib
import re
import shutil
import ssl
import types

import network
from cluster import faults_in
from hosts import BrokerHost, Host, Network
from manual import Section, adapted
from registry_api import Registry
from servers import Minio

MACHINES_MAX = 42
SPEED = 10  # the waits of alerts and of the archive are so many times shorter than by default
CREDENTIALS = "/etc/flotilla/archive/credentials"
REGISTRY_LISTENER = """\
  - name: registry
    for: registry
    address: 10.1.0.1:8081
    tls_certificate: /etc/flotilla/listener-broker1.pem
    tls_key: /etc/flotilla/listener-broker1.key
    sasl: [SCRAM-SHA-512]
"""
KEYS = f"""\
fault_injection: true
shards: 2
archive_delete_delay_ms: {300_000 // SPEED}
group_initial_rebalance_delay_ms: {3000 // SPEED}
"""
KEYS_BEFORE_UPGRADE = "default_replication_factor: 3\n"  # the release before has 1
KEYS_AFTER_UPGRADE = adapted(Section("BACKUP", "A schedule").blocks[0], {"3600000": 120_000, "48": 2}) + f"""\
backup_retry_ms: {600_000 // SPEED}
archive_orphan_retention_ms: 120000
producer_id_expiration_ms: 600000
"""
CONFIGURE = Section("OPERATING", "Configure")


def check_journal(journal):
    crashes = faults_in(journal) or re.findall(r".*(?:code=dumped|code=killed|timed out\. Killing).*", journal)
    assert not crashes, crashes


class Fleet:
    def __init__(self, stack, debian, directory, logs):
        """Moves this thread into the machines' network."""
        self.debian, self.directory, self.logs = debian, directory, logs
        self.packages = "/old"
        self.brokers = {}  # by id
        self.last_id = 0
        self.controllers = {}  # for each one of the manual, the broker in its place
        stack.enter_context(contextlib.closing(Network(MACHINES_MAX))).enter()
        self.bucket = stack.enter_context(Minio(directory / "bucket", Network.host(network.OPERATOR)))
        self.operator = stack.enter_context(contextlib.closing(Host(debian, directory, network.CLIENTS)))
        stack.callback(self.scrap_all)
        self.operator.power_on()
        self.operator.write("/root/credentials", self.bucket.credentials_file.read_text())
        self.ca = self.operator.path("/root/certs/ca.pem")

    # ---- Machines ----

    def rack(self, name):
        return [broker for broker in self.brokers.values() if broker.rack == name]

    def new_machine(self, number):
        self.last_id = max(self.last_id, number)
        broker = self.brokers[number] = BrokerHost(self.debian, self.directory, number)
        broker.power_on()
        self.install_packages(broker)
        self.install_secrets(broker)
        broker.type(f"install -D -m 640 -g flotilla credentials {CREDENTIALS}")
        self.write_config(broker)
        broker.type(CONFIGURE.command("flotillad --check"))
        return broker

    def install_packages(self, broker):
        broker.type(f"cd {self.packages}\n{Section('OPERATING', 'Install').blocks[0]}")

    def install_tool(self):
        self.operator.type(f"apt-get install {self.packages}/flotilla-tools_*.deb")

    def install_secrets(self, broker):
        shutil.copytree(self.operator.path("/root"), broker.path("/root"), ignore=shutil.ignore_patterns("ca.key", ".*"), dirs_exist_ok=True)
        broker.type(adapted(CONFIGURE.blocks[1], {"broker1": f"broker{broker.number}"}))

    def write_config(self, broker):
        config = adapted(CONFIGURE.blocks[2], {"listeners:\n": f"listeners:\n{REGISTRY_LISTENER}"} | {
            f"{old}@{Network.host(old)}": f"{new}@{Network.host(new)}" for old, new in self.controllers.items()})
        broker.write("/etc/flotilla/flotilla.yaml", "".join([
            adapted(config, {"broker_id: 1": f"broker_id: {broker.number}", "broker1": f"broker{broker.number}",
                             "address: 10.1.0.1": f"address: {broker.address}"}),
            adapted(Section("ARCHIVE", "A bucket").blocks[0], {
                "s3://my-bucket/orders-cluster": self.bucket.url, "https://s3.eu-central-1.amazonaws.com": self.bucket.endpoint,
                "eu-central-1": self.bucket.region}),
            f"rack: {broker.rack}\n", KEYS, KEYS_AFTER_UPGRADE if self.packages == "/new" else KEYS_BEFORE_UPGRADE]))

    def replace_controller(self, old, new):
        self.controllers = {place: new.number if number == old.number else number for place, number in self.controllers.items()}
        for broker in self.brokers.values():
            self.write_config(broker)

    def scrap(self, broker):
        del self.brokers[broker.number]
        with contextlib.closing(broker), (self.logs / f"broker{broker.number}.log").open("a") as log:
            print(journal := broker.journal(), file=log)
        check_journal(journal)

    def scrap_all(self):
        with contextlib.ExitStack() as stack:
            for broker in self.brokers.values():
                stack.callback(self.scrap, broker)

    def check_services(self):
        for broker in self.brokers.values():
            check_journal(broker.journal())
            assert (broker.service("SubState"), broker.service("NRestarts")) == ("running", "0"), broker.journal()[-3000:]

    # ---- Clients ----

    def tool(self, *arguments):
        return self.operator.execute("flotilla", *arguments)

    def create_topic(self, name, partitions=1, config=None):
        self.tool("topic", "create", name, "--partitions", partitions, *(["--config", config] if config else []))

    def create_user(self, name, *rights):
        self.operator.type(f"umask 077; head -c 24 /dev/urandom | base64 > {name}.password\n"
                           f"flotilla user create {name} --new-password-file {name}.password\n" +
                           "".join(f"flotilla acl add {name} --allow {each}\n" for each in rights))

    def password(self, user):
        return self.operator.path(f"/root/{user}.password").read_text().strip()

    def tls(self):
        context = ssl.create_default_context(cafile=self.ca)
        context.check_hostname = False
        return context

    def registry(self, user):
        return Registry(types.SimpleNamespace(registry="10.1.0.1:8081"), (user, self.password(user)), self.tls())

    def archive_options(self):
        """Returns the words that stand for the manual's archive in the tool's commands."""
        return {"file:///mnt/archive": f"{self.bucket.url} --endpoint {self.bucket.endpoint} --credentials-file credentials"}
