"""Ages the data, and measures what the cluster still holds. A rack has one replica of each partition, so the sum of its brokers does
not depend on where the replicas have moved."""
import collections
import time

from hosts import DATA
from manual import Section
from year import report

GROWTH_MAX = 1.1
REST_SECONDS = 75
AGED_SECONDS = 45  # retention and compaction look once in this time


def age(year):
    """Lets three more months pass, while the shop and the clicks keep running. The clock then returns, or new records would be old."""
    year.visitors.audit()
    year.days += 92
    year.shop.shop.may_expire = True
    year.fleet.tool("fault", "advance-clock", "--by", f"{year.days}d")
    time.sleep(AGED_SECONDS)
    year.wait_until_none(year.visitors.remains, "the visitors' remains to expire")
    year.fleet.tool("fault", "clear")
    year.shop.audit()
    year.shop.shop.may_expire = False


def measure(year):
    """Leaves out the objects of the shop's tiered topics, which keep all their records."""
    levels = collections.Counter()
    for broker in year.fleet.brokers.values():
        resources = broker.resources(year.alerts.fetch_metrics)
        levels.update({f"{name} in rack {broker.rack}": value for name, value in resources.items()})
    levels["objects"] = sum(year.shop.tiered_ids.isdisjoint(key.split("/")) for key in year.fleet.bucket.keys())
    return levels


def rest(year, first):
    """Returns the lowest level of each resource while the clients are connected and silent, so that no cache counts."""
    def excess():
        lowest.update({name: min(value, lowest[name]) for name, value in measure(year).items()})
        return time.monotonic() < end or first and {
            name: (first[name], value) for name, value in lowest.items() if value > GROWTH_MAX * first[name]}

    with year.shop.paused(), year.clicks.paused():
        # These two back-ups displace those that have the expired records.
        year.fleet.operator.type(f"{Section('BACKUP', 'Limits').command('flotilla backup create')}\n" * 2)
        lowest, end = dict(measure(year)), time.monotonic() + REST_SECONDS
        year.wait_until_none(excess, "the levels of the first round")
    return lowest


def settle(year, first=None):
    """Ends a round, and returns its levels. first: those of the first round."""
    with year.event("three months later"), year.visitors.paused():
        age(year)
        for broker in year.fleet.brokers.values():
            (year.fleet.logs / f"files-day{year.days}-broker{broker.number}.txt").write_text(broker.type(f"find {DATA} -ls || true"))
        levels = rest(year, first)
        report(f"  {year.visitors.results} visitors, {len(year.shop.shop.orders)} orders, {dict(sorted(levels.items()))}")
    return levels
