"""Prometheus on the operator's machine, with the rules of the packages. Their thresholds stay, and their waits are shorter."""
import contextlib
import http.client
import json
import re
import ssl
import time
import urllib.parse

from cluster import PATIENCE_SECONDS
from fleet import SPEED
from manual import Section

SECONDS = {"m": 60, "h": 3600, "d": 86400}
SCRAPE_SECONDS = 2


class Alerts:
    def __init__(self, fleet):
        self.fleet, self.host = fleet, fleet.operator
        self.seen_until = time.time()
        self.host.type("apt-get install prometheus")
        self.install()

    def install(self):
        *copy, start = Section("MONITORING", "Set up Prometheus and Grafana").blocks[0].splitlines()
        self.host.type("\n".join(copy))
        self.edit("alerts.yaml", r"(for: |\[)(\d+)([mhd])", lambda wait: f"{wait[1]}{int(wait[2]) * SECONDS[wait[3]] // SPEED}s")
        self.edit("prometheus.yml", "15s", f"{SCRAPE_SECONDS}s")
        self.scrape(self.fleet.brokers.values(), start)

    def edit(self, name, pattern, replacement):
        path = self.host.path(f"/etc/prometheus/{name}")
        text, count = re.subn(pattern, replacement, path.read_text())
        assert count
        path.write_text(text)

    def scrape(self, brokers, command="systemctl kill --signal=HUP prometheus"):
        targets = {f"{broker.address}:9644" for broker in brokers}
        self.edit("prometheus.yml", "targets: .*", f"targets: {json.dumps(sorted(targets))}")
        self.host.type(command)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            with contextlib.suppress(OSError, json.JSONDecodeError):  # Prometheus starts
                if self.labels("time() - timestamp(up) < 5 and up == 1", "instance") == targets:
                    return
            assert time.monotonic() < deadline, f"Prometheus does not scrape {targets}"
            time.sleep(1)

    def fetch_metrics(self, broker):
        """Scrapes a broker once, with the credentials of Prometheus."""
        context = ssl.create_default_context(cafile=self.host.path("/etc/prometheus/ca.pem"))
        token = self.host.path("/etc/prometheus/admin.token").read_text().strip()
        with contextlib.closing(http.client.HTTPSConnection(broker.address, 9644, timeout=PATIENCE_SECONDS, context=context)) as connection:
            connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {token}"})
            assert b"process_resident_memory_bytes" in connection.getresponse().read()

    def labels(self, query, name):
        with contextlib.closing(http.client.HTTPConnection(self.host.address, 9090, timeout=PATIENCE_SECONDS)) as connection:
            connection.request("GET", f"/api/v1/query?query={urllib.parse.quote(query)}")
            return {row["metric"][name].removeprefix("Flotilla") for row in json.load(connection.getresponse())["data"]["result"]}

    def firing(self):
        return self.labels('ALERTS{alertstate="firing"}', "alertname")

    def active(self):
        """Returns the alerts that fire or are pending."""
        return self.labels("ALERTS", "alertname")

    def take_fired(self):
        """Returns the alerts that have fired at any time since the call before."""
        begin, self.seen_until = self.seen_until, time.time()
        return self.labels(f'ALERTS{{alertstate="firing"}}[{int((self.seen_until - begin) * 1000) + 1}ms] @ {self.seen_until:.3f}', "alertname")
