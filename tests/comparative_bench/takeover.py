"""Measures how long transactional ids have no coordinator after the death of a broker."""
import functools
import statistics
import time

from cluster import wait_for
from systems import System
from transactional import TRANSACTION, Brokers

STATE_TOPIC, STATE_PARTITIONS = "__transaction_state", 50


def partition_of(transactional_id: str) -> int:
    """Follows Kafka: the absolute value of Java's hash of a string."""
    code = functools.reduce(lambda code, letter: (31 * code + ord(letter)) % 2**32, transactional_id, 0)
    return min(code, 2**32 - code) % STATE_PARTITIONS


def measure(system: System, id_count: int) -> tuple[float, float]:
    """Kills the broker with the most coordinators, and asks for one id of each. Returns the seconds until all have
    answered: since the kill, and since the first successor was named."""
    system.await_leaders(STATE_TOPIC, STATE_PARTITIONS, system.size)
    numbers = {int(address.split(":")[1]): number for number, address in system.addresses.items()}
    brokers = Brokers(numbers)
    samples = {partition_of(f"id-{number}"): f"id-{number}" for number in range(id_count)}.values()
    ports = {each: brokers.port_of((TRANSACTION, each)) for each in samples}
    victim = statistics.mode(ports.values())
    orphans = [each for each in samples if ports[each] == victim]
    brokers.ports.remove(victim)

    killed = time.monotonic()
    system.kill(numbers[victim])
    wait_for(lambda: brokers.look_up((TRANSACTION, orphans[0])) not in (None, victim), "a new coordinator")
    named = time.monotonic()
    assert not any(brokers.describe(each)["error_code"] for each in orphans)
    answered = time.monotonic()

    wait_for(lambda: id_count == sum(len(brokers.ask_port(port, "list_transactions", 0)["transaction_states"])
                                     for port in brokers.ports), f"all ids on {system.name}")
    return answered - killed, answered - named
