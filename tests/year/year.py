"""Holds cluster, applications and alerts together, and judges each event of the year."""
import contextlib
import time

from cluster import PATIENCE_SECONDS

CALM_SECONDS = 10


def report(text):
    print(time.strftime("%T"), text, flush=True)


class Year:
    def __init__(self, fleet, alerts, shop, clicks, visitors):
        self.fleet, self.alerts, self.shop, self.clicks, self.visitors = fleet, alerts, shop, clicks, visitors
        self.days = 0
        self.applications = [shop, clicks, visitors]

    def wait_until_none(self, obstacles, what):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while found := obstacles():
            for application in self.applications:
                application.check()
            assert time.monotonic() < deadline, f"waited in vain for {what}: {found}"
            time.sleep(1)

    def wait_for_alerts(self, *names):
        self.wait_until_none(lambda: set(names) - self.alerts.firing(), "alerts")
        self.expected |= set(names)

    def wait_for_progress(self):
        goals = {application: application.results + 2 for application in self.applications}
        self.wait_until_none(lambda: [each for each, goal in goals.items() if each.results < goal], "progress")

    @contextlib.contextmanager
    def event(self, name, may_fire=()):
        """Only the awaited alerts and these may fire during the event. All must end, and none may fire in the calm that follows."""
        report(name)
        self.expected = set(may_fire)
        yield
        self.fleet.tool("cluster", "health", "--wait", "4m")
        self.wait_until_none(lambda: self.alerts.active() & self.expected or self.alerts.firing(), "the end of the alerts")
        fired = self.alerts.take_fired()
        report(f"  alerts: {', '.join(sorted(fired)) or 'none'}")
        assert fired <= self.expected, f"{name} has fired {fired - self.expected}"
        time.sleep(CALM_SECONDS)
        self.wait_for_progress()
        self.fleet.check_services()
        fired = self.alerts.take_fired()
        assert not fired, f"the calm after {name} has fired {fired}"
