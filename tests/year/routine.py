"""The planned work of the year, by the commands of the manual."""
import re

import clicks
from fleet import CONFIGURE
from hosts import Network
from manual import Section, adapted

FIRST_BROKERS = range(1, 7)
RESTART = Section("OPERATING", "Restart brokers one after the other")
ADD = Section("OPERATING", "Add a broker")
RELOADED = "New connections between brokers use the changed certificate files"


def joined(numbers, separator):
    return separator.join(map(str, numbers))


def set_up(fleet):
    fleet.install_tool()
    fleet.operator.type(adapted(CONFIGURE.blocks[0], {"1,2,3": joined(FIRST_BROKERS, ","), "1 2 3": joined(FIRST_BROKERS, " ")}))
    found(fleet)


def wait_until_ready(broker):
    broker.type(adapted(RESTART.blocks[1].splitlines()[1], {"10.1.0.1": broker.address}))


def found(fleet):
    fleet.controllers = {number: number for number in (1, 2, 3)}
    for broker in [fleet.new_machine(number) for number in FIRST_BROKERS]:
        wait_until_ready(broker)
    fleet.operator.type(CONFIGURE.blocks[3])


def upgrade(year):
    fleet = year.fleet
    with year.event("upgrade"):
        fleet.packages = "/new"
        fleet.install_tool()
        year.alerts.install()
        for broker in fleet.brokers.values():
            fleet.operator.type(Section("UPGRADING", "Replace the programs").command("flotilla cluster status"))
            fleet.install_packages(broker)
            wait_until_ready(broker)
            year.wait_for_progress()
        fleet.operator.type(Section("UPGRADING", "Raise the feature level").blocks[0])
        version = fleet.tool("--version").stdout.split()[1]
        assert all(f"Flotilla {version} listens" in broker.journal() for broker in fleet.brokers.values())


def change_the_config(year):
    with year.event("rolling restart"):
        for broker in year.fleet.brokers.values():
            year.fleet.write_config(broker)
            year.fleet.operator.type(adapted(RESTART.blocks[0], {"may-stop 1": f"may-stop {broker.number}"}))
            broker.type(adapted(RESTART.blocks[1], {"10.1.0.1": broker.address}))


def renew_certificates(year):
    def distribute(commands):
        loads = {broker: broker.journal().count(RELOADED) for broker in year.fleet.brokers.values()}
        year.fleet.operator.type(commands)
        for broker in loads:
            year.fleet.install_secrets(broker)
        year.wait_until_none(lambda: [broker.number for broker, count in loads.items() if broker.journal().count(RELOADED) == count], RELOADED)

    renew = adapted(Section("OPERATING", "Certificates").blocks[0], {"1 2 3": joined(year.fleet.brokers, " ")})
    with year.event("new certificates"):
        distribute(adapted(renew, {"--renew": "--renew --days 20"}))  # as if two years had passed
        year.wait_for_alerts("CertificateExpires")
        distribute(renew)


def new_broker(fleet, number):
    fleet.operator.type(adapted(ADD.blocks[0], {"10.1.0.4": Network.host(number), "4": number}))
    return fleet.new_machine(number)


def grow(year):
    fleet = year.fleet
    with year.event("one more broker in each rack"):
        for number in range(fleet.last_id + 1, fleet.last_id + 4):
            new_broker(fleet, number)
            assert re.search("added, [1-9][0-9]+ replicas moved", fleet.operator.type(adapted(ADD.blocks[1], {"4": number})))
        year.alerts.scrape(fleet.brokers.values())
        replicas = re.findall(r"replicas ([\d,]+)", fleet.tool("topic", "describe", clicks.TOPIC).stdout)
        moved = sum(int(number) > fleet.last_id - 3 for number in ",".join(replicas).split(","))
        assert abs(moved - clicks.PARTITIONS) <= 3, f"the new brokers have no fair share of the busiest topic: {replicas}"


def shrink(year):
    fleet, section = year.fleet, Section("OPERATING", "Remove a broker")
    with year.event("one broker less in each rack"):
        leaving = [fleet.rack(name)[-1] for name in "abc"]
        year.alerts.scrape(broker for broker in fleet.brokers.values() if broker not in leaving)
        for broker in leaving:
            fleet.operator.type(adapted(section.blocks[0], {"4": broker.number}))
            year.wait_until_none(lambda broker=broker: {broker.service("ActiveState")} - {"inactive"}, "the broker's exit")
            broker.type(section.command("systemctl"))
            fleet.scrap(broker)
        fleet.operator.type(Section("OPERATING", "Balance the cluster").blocks[0])


def restore_a_topic(year):
    fleet = year.fleet
    with year.event("restore of a topic"):
        orders = {f"{partition} {offset} {number}" for number, (partition, offset) in enumerate(year.shop.shop.orders[:])}
        back_up(fleet)
        fleet.operator.type(adapted(Section("BACKUP", "One topic").blocks[0], fleet.archive_options()))
        assert orders <= set(fleet.tool("consume", "orders.old", "--exit", "--format", "%p %o %k").stdout.splitlines())
        fleet.tool("topic", "delete", "orders.old")


def back_up(fleet):
    create, show, verify, _ = Section("BACKUP", "Backups").blocks[0].splitlines()
    options = f"verify --endpoint {fleet.bucket.endpoint} --credentials-file credentials"
    fleet.operator.type("\n".join([create, show, adapted(verify, {"verify": options})]))
