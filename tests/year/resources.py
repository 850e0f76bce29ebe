"""Ages the data, and measures what the cluster still holds. A rack has one replica of each partition, so the sum of its brokers does
not depend on where the replicas have moved."""
import collections
import time

from year import report

GROWTH_MAX = 1.1
REST_SECONDS = 90


def age(year):
    """Lets four months pass. The shop and the clicks keep running."""
    year.shop.shop.may_expire = True
    year.fleet.tool("fault", "advance-clock", "--by", "122d")
    year.wait_until_none(year.visitors.remains, "the visitors' remains to expire")
    year.fleet.tool("fault", "clear")
    year.shop.audit()
    year.shop.shop.may_expire = False


def measure(fleet):
    levels = collections.Counter()
    for broker in fleet.brokers.values():
        levels.update({f"{name} in rack {broker.rack}": value for name, value in broker.resources().items()})
    levels["objects"] = len(fleet.bucket.keys())
    return levels


def settle(year, first=None):
    """Returns the lowest level of each resource during a rest of the visitors. first: the levels after the first round."""
    def excess():
        lowest.update({name: min(value, lowest[name]) for name, value in measure(year.fleet).items()})
        return time.monotonic() < end or first and {
            name: (first[name], value) for name, value in lowest.items() if value > GROWTH_MAX * first[name]}

    with year.event("four months later"), year.visitors.paused():
        age(year)
        lowest, end = dict(measure(year.fleet)), time.monotonic() + REST_SECONDS
        year.wait_until_none(excess, "the levels of the first round")
        report(f"  {year.visitors.results} visitors, {len(year.shop.shop.orders)} orders, {dict(sorted(lowest.items()))}")
    return lowest
