"""The troubles of the year: each must fire its alerts, and the manual's remedy must end them. Machines fail only in rack c, so that
the other brokers run long enough to show a leak."""
import routine
from confluent_kafka import Producer
from hosts import DATA, DISK_BYTES
from manual import Section, adapted

BROKER_DOWN = ("BrokerDown", "ScrapeFails", "PartitionsUnderReplicated")
DISK_FULL = {"DiskLow", "DiskFull"}
WRITES_WAIT = {"PartitionsUnderReplicated", "ProduceSlow", "GroupStalled", "DelayedRecordsStalled", "DeadLettersWait", "QueueStalled"}
FLOOD, FLOOD_RECORD_BYTES = "logs.debug", 500_000


def replace_a_disk(year):
    broker = year.fleet.rack("c")[0]
    stop, _, *start = Section("EMERGENCIES", "Disk lost or replaced").blocks[0].splitlines()
    with year.event("failed disk"):
        broker.fail_disk()
        year.wait_for_alerts(*BROKER_DOWN)
        year.wait_for_progress()
        broker.type(f"{stop}; systemctl reset-failed flotilla; umount {DATA}")
        broker.insert_new_disk()
        broker.type(adapted("\n".join([broker.mount_command(), *start]), {"10.1.0.3": broker.address}))


def cut_power(year):
    lost = year.fleet.rack("c")
    for broker in lost:
        broker.cut_power()
    year.wait_for_alerts(*BROKER_DOWN)
    year.wait_for_progress()
    return lost


def lose_a_rack_for_a_while(year):
    with year.event("power cut in a rack"):
        for broker in cut_power(year):
            broker.power_on()


def lose_a_rack_for_good(year):
    fleet = year.fleet
    with year.event("loss of a rack"):
        successors = {}
        for broker in cut_power(year):
            successor = successors[broker] = routine.new_broker(fleet, fleet.last_id + 3)
            fleet.operator.type(adapted(Section("OPERATING", "Replace a broker").blocks[0], {"4": successor.number, "3": broker.number}))
            fleet.scrap(broker)
        for broker, successor in successors.items():
            fleet.replace_controller(broker, successor)
        year.alerts.scrape(fleet.brokers.values())


def fill_disks(year):
    """A topic without a limit fills one broker of each rack, so that many partitions have no majority with free space."""
    def flood():
        while len(producer) < DISK_BYTES // 30 // FLOOD_RECORD_BYTES:
            producer.produce(FLOOD, bytes(FLOOD_RECORD_BYTES))
        producer.flush(1)
        return DISK_FULL - year.alerts.firing()

    fleet = year.fleet
    with year.event("full disks", may_fire=DISK_FULL | WRITES_WAIT):
        fleet.create_topic(FLOOD, config="segment.bytes=64MiB")
        fleet.tool("topic", "reassign", FLOOD, "--replicas", routine.joined((fleet.rack(name)[0].number for name in "abc"), ","), "--wait")
        producer = Producer(year.clicks.librdkafka("admin"))
        year.wait_until_none(flood, "the alerts")
        fleet.operator.type(adapted(Section("EMERGENCIES", "Disk full").blocks[0], {"orders": FLOOD, "10737418240": 100 << 20}))
        year.wait_until_none(lambda: producer.flush(1), "the last records of the flood")
        year.wait_for_progress()
        producer = None  # its next Metadata request would create the topic again
        fleet.tool("topic", "delete", FLOOD)


def lose_the_archive(year):
    with year.event("outage of the archive", may_fire=["BackupOverdue", "RemoteReadsFailing"]):
        year.fleet.bucket.stop()
        year.wait_for_alerts("ArchiveFails")
        year.wait_for_progress()
        year.fleet.bucket.start()


def lose_the_cluster(year):
    """Only the orders from after the back-up's beginning may be lost."""
    fleet, shop = year.fleet, year.shop.shop
    with year.event("loss of the cluster", may_fire=["NoController"]):
        saved = len(shop.orders)
        routine.back_up(fleet)
        while year.applications:
            year.applications.pop().stop()
        for broker in fleet.brokers.values():
            broker.set_link("down")
        fleet.scrap_all()
        year.wait_for_alerts("ClusterDown", "ScrapeFails")
        routine.found(fleet)
        fleet.operator.type(adapted(Section("BACKUP", "Restore").blocks[0].splitlines()[0], fleet.archive_options()))
        year.alerts.scrape(fleet.brokers.values())
        losable = range(saved, len(shop.orders))
        shop.start(fleet)
        shop.run(orders=100)
        year.shop.audit(losable)
