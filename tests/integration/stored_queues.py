"""Leaves a share group with configs, a member and half-finished work in a cluster, and delay topics with forwarded and
waiting records. Checks that all of it is there."""
from cluster import wait_for
from levels import level_of
from share_consumer import ACCEPT, REJECT, RELEASE, Queue, create_topic
from transactional import GROUP, Brokers, succeed

HOLD_CONFIG = {"group_share_max_retention_grace_seconds": 2**31 - 1}  # a stored hold must last as long as its archive
CONFIG = {"share_topic_partitions": 1, "group_share_session_timeout_ms": 600000}
NAME = "jobs"


def beat(brokers, epoch):
    answer = brokers.ask((GROUP, NAME), "share_group_heartbeat", 1, group_id=NAME, member_id="anna", member_epoch=epoch,
                         subscribed_topic_names=[NAME])
    succeed(answer["error_code"])
    return answer


def fill(cluster):
    brokers = Brokers.of(cluster)
    cluster.create_topic(NAME, config="retention.ms=-1")
    cluster.tool("queue", "configure", NAME, "share.auto.offset.reset=earliest", "share.delivery.count.limit=7")
    wait_for(lambda: beat(brokers, 0)["assignment"]["topic_partitions"], "the assignment")
    queue = Queue.existing(brokers, NAME)
    queue.send(4)
    worker = queue.worker()
    assert worker.take() == [(0, 3, 1)]
    succeed(worker.acknowledge((0, 3, [ACCEPT, RELEASE, ACCEPT, RELEASE])))
    fill_locks(cluster, brokers)
    if level_of(cluster.brokers[1]) >= 17:
        fill_parked(cluster, brokers)


def fill_parked(cluster, brokers):
    """Leaves a parked job, which only its queue's hold keeps from retention."""
    longest = cluster.brokers[1].extra.get("group_share_max_retention_grace_seconds", 604800)
    queue = Queue(brokers, "parked", share_retention_grace_seconds=longest, share_give_up_action="park")
    cluster.tool("queue", "reset", "parked", "-t", "parked", "--to", "beginning")
    queue.send(2)
    worker = queue.worker()
    assert worker.take() == [(0, 1, 1)]
    succeed(worker.acknowledge((0, 1, [REJECT, ACCEPT])))
    cluster.tool("topic", "configure", "parked", "retention.ms=1")


def check_parked(cluster):
    assert cluster.tool("queue", "redrive", "parked").stdout == "released 1 parked message of parked\n"
    assert cluster.tool("consume", "parked", "--share", "parked", "-e").stdout == "job 0\n"


def fill_locks(cluster, brokers):
    """Leaves retries in a checkpoint and behind it, a waiting dead letter, and the lock of a worker without a group."""
    queue = Queue(brokers, "locks", share_retry_backoff_ms=3600000, share_record_lock_duration_ms=43200000,
                  errors_deadletterqueue_topic_name="dlq.locks", share_ordering="none")
    cluster.tool("topic", "configure", "locks", "retention.ms=-1")
    queue.send(100)
    cluster.holder = worker = queue.worker()  # its connection must last until the crash
    worker.member = "bert"
    assert worker.take() == [(0, 99, 1)]
    succeed(worker.acknowledge((0, 49, RELEASE), (50, 96, ACCEPT)))
    succeed(worker.acknowledge((97, 98, [RELEASE, REJECT])))


def check_locks(cluster):
    queue = Queue.existing(Brokers.of(cluster), "locks")
    queue.configure(share_retry_backoff_ms=0)
    other, holder = queue.worker(), queue.worker()
    holder.member = "bert"
    assert other.take() == [(0, 49, 2), (97, 97, 2)]
    assert holder.take() == [(99, 99, 1)]
    create_topic(queue.brokers, "dlq.locks", configs={"errors.deadletterqueue.group.enable": "true"})
    wait_for(lambda: queue.brokers.end_offset("dlq.locks") == 1, "the dead letter")


def check(cluster):
    brokers = Brokers.of(cluster)
    (group,) = brokers.ask((GROUP, NAME), "share_group_describe", 1, group_ids=[NAME])["groups"]
    assert beat(brokers, group["members"][0]["member_epoch"])["assignment"]["topic_partitions"][0]["partitions"] == [0]
    assert "share.delivery.count.limit=7" in cluster.tool("queue", "describe", NAME).stdout
    assert Queue.existing(brokers, NAME).worker().take() == [(1, 1, 2), (3, 3, 2)]


def fill_delay(cluster, layer):
    """The second record waits for a target that is deleted, so it waits however old the archive is."""
    brokers, later, target = Brokers.of(cluster), f"{layer}.later", f"{layer}.due"
    create_topic(brokers, target)
    create_topic(brokers, later, configs={"delay.target": target})
    cluster.tool("produce", later, "-v", "forwarded")
    wait_for(lambda: brokers.read(target) and brokers.end_offset(later) == 3, "the record, its announcement and the closing progress")
    cluster.tool("topic", "delete", target, "--yes")
    cluster.tool("produce", later, "-v", "waiting")


def check_delay(cluster, layer):
    brokers, later, target = Brokers.of(cluster), f"{layer}.later", f"{layer}.due"
    create_topic(brokers, target)
    cluster.tool("produce", later, "-v", "new")
    wait_for(lambda: "new" in brokers.read(target), "the new record")
    assert brokers.read(target) == ["waiting", "new"]
