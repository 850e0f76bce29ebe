"""Judges the topics of a shop (shop.py) that has finished: every input that has arrived has its result, and every record
decodes as it was written."""
import collections

from registry_api import Registry
from shop import TOPICS, Schemas, closes_account, content_of, customer_of, is_hopeless

TOMBSTONE = "tombstone"
# place: partition and offset; content: the decoded value, TOMBSTONE, or None if the value cannot be decoded
Row = collections.namedtuple("Row", "place key content")


def read(cluster, registry=None):
    """Returns the rows of each topic, as librdkafka reads them with read_committed."""
    schemas, topics = Schemas(registry or Registry(cluster.brokers[1])), {topic: [] for topic in TOPICS}
    for line in cluster.tool("consume", *TOPICS, "--exit", "--encoding", "hex", "--format", "%t %p %o %k %V %v").stdout.splitlines():
        topic, partition, offset, key, size, value = line.split(" ")
        content = TOMBSTONE if size == "-1" else schemas.decode(bytes.fromhex(value))
        topics[topic].append(Row((int(partition), int(offset)), int(key), content))
    return topics


def keys(rows):
    return {row.key for row in rows}


def account_after(number):
    return TOMBSTONE if closes_account(number) else content_of(number)


def other_contents(topics, customers):
    for topic, rows in topics.items():
        for row in rows:
            if row.content not in (map(account_after, customers[row.key]) if topic == "accounts" else [content_of(row.key)]):
                yield f"other-content: {topic} has {str(row.content)[:60]} at {row.place}"


def missing_results(topics):
    for cause, result in (("orders", "invoices"), ("orders", "reminders"), ("reminders.later", "reminders")):
        for number in sorted(keys(topics[cause]) - keys(topics[result])):
            yield f"no-result: {number} is in {cause} and not in {result}"
    for result, takes_hopeless in (("letters", False), ("dlq.reminders", True)):
        for number in sorted(keys(topics["reminders"]) - keys(topics[result])):
            if is_hopeless(number) == takes_hopeless:
                yield f"no-result: {number} is in reminders and not in {result}"


def stale_accounts(topics, customers):
    """An account may be ahead of the orders, since a result may arrive without its input."""
    accounts = {row.key: row.content for row in topics["accounts"]}
    for customer, last in {customer_of(number): number for number in sorted(keys(topics["orders"]))}.items():
        if accounts.get(customer, TOMBSTONE) not in [account_after(number) for number in customers[customer] if number >= last]:
            yield f"no-result: the account {customer} lacks the order {last}"


def check(topics, orders, losable=(), may_repeat=False):
    """Returns the findings as "rule: text". orders: those of the shop. losable: the numbers that a move may have left behind.
    may_repeat: billing may have seen orders again."""
    customers = collections.defaultdict(list)
    for number in range(len(orders)):
        customers[customer_of(number)].append(number)
    arrived = {(row.key, row.place) for row in topics["orders"]}
    invoices = collections.Counter(row.key for row in topics["invoices"])
    return [*other_contents(topics, customers), *missing_results(topics), *stale_accounts(topics, customers),
            *(f"lost-order: {number} is not at {place}" for number, place in enumerate(orders)
              if (number, place) not in arrived and number not in losable),
            *(f"other-offset: the order {number} is at {place}" for number, place in sorted(arrived) if place != orders[number]),
            *(f"twice: {number} has {count} invoices" for number, count in invoices.items() if count > 1 and not may_repeat)]
