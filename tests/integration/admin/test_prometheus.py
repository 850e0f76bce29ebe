"""The files of contrib/ work with a real Prometheus."""
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import urllib.parse
import urllib.request

import mirrored
import pytest
from certificate_authority import CertificateAuthority, replace_file
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from messages import Client
from transactional import Brokers
from watched import append, commit, create_on

ROOT = pathlib.Path(__file__).resolve().parents[3]
CONTRIB = ROOT / "contrib"
RULES = (CONTRIB / "alerts.yaml").read_text()
QUERIES = [target["expr"].replace("$job", "flotilla").replace("$__rate_interval", "5m")
           for panel in json.loads((CONTRIB / "dashboard.json").read_text())["panels"]
           for target in panel.get("targets", [])]
TOKEN = "scrape-token-0123456789abcdef"
ODD_GROUP = 'a"} 1\n\\ä'


def program(name):
    path = shutil.which(name, path=f"{ROOT}/build-prometheus/usr/bin:{os.environ['PATH']}")
    assert path, f"{name} is missing: run tools/setup test"
    return path


def promtool(*arguments, stdin=None):
    result = subprocess.run([program("promtool"), *arguments], input=stdin, capture_output=True, text=True, check=False)
    return result.returncode, result.stdout + result.stderr


def test_each_alert_has_a_case_and_a_remedy():
    alerts = re.findall(r"- alert: (\w+)", RULES)
    assert alerts == re.findall(r"- alertname: (\w+)", (CONTRIB / "alerts_test.yaml").read_text())
    assert alerts == re.findall(r"^\| `(Flotilla\w+)`", (ROOT / "docs/operating/MONITORING.md").read_text(), re.MULTILINE)
    status, output = promtool("test", "rules", CONTRIB / "alerts_test.yaml")
    assert status == 0, output


def guard_admin_ports(cluster):
    authority = CertificateAuthority(cluster.directory / "authority")
    keys = authority.listener_keys()
    shutil.copy(keys["tls_ca"], cluster.directory / "ca.pem")
    cluster.extra["admin_tokens_file"] = replace_file(cluster.directory / "admin.token", f"{TOKEN}\n".encode())
    context = ssl.create_default_context(cafile=keys["tls_ca"])
    for broker in cluster.brokers.values():
        def get(path, timeout=5, address=broker.admin):
            request = urllib.request.Request(f"https://{address}{path}", headers={"Authorization": f"Bearer {TOKEN}"})
            with urllib.request.urlopen(request, timeout=timeout, context=context) as answer:
                return answer.read().decode()
        broker.get = get
        broker.extra["listeners"] = json.dumps([{"name": "web", "for": "admin", "address": broker.admin} | keys],
                                               default=str)


class Prometheus:
    """Runs the sample config and the rules against a cluster, with their waits cut short."""

    def __init__(self, cluster):
        targets = json.dumps([broker.admin for broker in cluster.brokers.values()])
        config, count = re.subn(r"targets: .*", f"targets: {targets}", (CONTRIB / "prometheus.yaml").read_text())
        assert count == 1
        (cluster.directory / "prometheus.yml").write_text(config.replace("15s", "1s"))
        (cluster.directory / "alerts.yaml").write_text(re.sub(r"for: \w+", "for: 1s", RULES))
        self.cluster = cluster
        self.address = f"127.0.0.1:{cluster.ports.take()}"
        self.process = subprocess.Popen([program("prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
                                         f"--web.listen-address={self.address}"], cwd=cluster.directory)

    def get(self, path):
        with urllib.request.urlopen(f"http://{self.address}{path}", timeout=PATIENCE_SECONDS) as answer:
            return answer.read()

    def is_ready(self):
        assert self.process.poll() is None
        try:
            return self.get("/-/ready")
        except OSError:
            return False

    def labels(self, query):
        """Returns the labels of each series in the result."""
        answer = json.loads(self.get(f"/api/v1/query?query={urllib.parse.quote(query)}"))
        return [row["metric"] for row in answer["data"]["result"]]

    def firing(self):
        query = 'ALERTS{alertstate="firing",alertname=~"Flotilla(Broker|Partitions|NoController|ClusterDown).*"}'
        return {(row["alertname"], row.get("broker")) for row in self.labels(query)}


@pytest.fixture(scope="module")
def prometheus(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("prometheus"), offsets_topic_partitions=3, retention_check_ms=500)
    guard_admin_ports(cluster)
    server = Prometheus(cluster)
    try:
        with Client(cluster.start().brokers[1].kafka_port) as client:
            create_on(client, "orders", [1, 2, 3])
        append(cluster, "orders", 10)
        cluster.tool("consume", "orders", "--exit")
        commit(cluster, ODD_GROUP, "orders", 4)
        cluster.tool("queue", "reset", f"queue{ODD_GROUP}", "-t", "orders", "--to", "beginning")
        cluster.tool("queue", "reset", "workers", "-t", "orders", "--to", "beginning")
        cluster.create_topic("overdue")
        cluster.tool("queue", "reset", "sleepers", "-t", "overdue", "--to", "beginning")
        append(cluster, "overdue", 1)
        cluster.tool("topic", "configure", "overdue", "retention.ms=1")
        cluster.create_topic("later", config="delay.target=orders")
        brokers = Brokers.of(cluster)
        mirrored.create(brokers, "mirrored")
        mirrored.append(brokers, "mirrored", source_end_offset=3)
        wait_for(server.is_ready, "Prometheus")
        wait_for(lambda: len(server.labels("flotilla_cluster_brokers_live == 3")) == 3, "three scrapes")
        yield server
    finally:
        server.process.kill()
        server.process.wait()
        cluster.end()


def selectors_in(query):
    bare = re.sub(r"\b(by|on|ignoring|group_left) \(.*?\)|\[.*?\]|\w+\(|\b(sum|min|max|avg|or|unless|bool)\b", " ", query)
    return re.findall(r"[a-z_]\w*(?:\{.*?\})?", bare)


def test_every_query_parses_and_names_series_that_exist(prometheus):
    selectors = {each for query in QUERIES + re.findall(r"expr: (.*)", RULES) for each in selectors_in(query)}
    assert len(selectors) > 40
    for query in [*selectors, *QUERIES]:
        wait_for(lambda query=query: prometheus.labels(query), f"data for {query}")
    assert {row["group"] for row in prometheus.labels("flotilla_consumer_group_lag_records == 6")} == {ODD_GROUP}


def test_the_manuals_query_for_an_autoscaler_asks_for_a_first_worker(prometheus):
    (query,) = re.findall(r"```promql\n(.*?)```", (ROOT / "docs/operating/MONITORING.md").read_text(), re.DOTALL)
    wait_for(lambda: prometheus.labels(f"{query} == 1"), "one worker")


def test_promtool_finds_no_fault_in_the_metrics(prometheus):
    _, output = promtool("check", "metrics", stdin=prometheus.cluster.brokers[1].get("/metrics"))
    # Users' alerts rely on the two names with this unit.
    assert [line for line in output.splitlines() if "certificate_days_left use base unit" not in line] == []


def test_a_killed_broker_raises_its_alert_until_it_is_back(prometheus):
    victim = prometheus.cluster.brokers[3]
    wait_for(lambda: not prometheus.firing(), "no alert")
    victim.kill()
    wait_for(lambda: prometheus.firing() == {("FlotillaBrokerDown", "3"), ("FlotillaPartitionsUnderReplicated", None)},
             "the alerts")
    victim.start()
    wait_for(lambda: not prometheus.firing(), "the end of the alerts")
