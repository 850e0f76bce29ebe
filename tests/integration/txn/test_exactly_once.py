"""A short piece of the exactly-once loop with one fault of each kind. tools/run_chaos --transactions runs long ones."""
import signal

from cluster import wait_for
from disk import Disk
from loop import BROKER_KEYS, Loop


def kill_until_replaced(broker, loop):
    broker.kill()
    loop.wait_for_progress()
    broker.start()
    broker.cluster.wait_until_ready()


def make_zombie(worker):
    """Pauses a client until a successor with its transactional id works."""
    zombie, before = worker.processes[-1], worker.count("committed")
    zombie.send_signal(signal.SIGSTOP)
    worker.start()
    wait_for(lambda: worker.count("committed") > before + 1, "commits of the successor")
    zombie.send_signal(signal.SIGCONT)
    wait_for(lambda: zombie.poll() is not None, "the end of the fenced client")


def test_every_item_is_copied_once(make_cluster):
    cluster = make_cluster(tls=False, offsets_topic_partitions=1, transaction_topic_partitions=1, **BROKER_KEYS)
    disks = [Disk(broker) for broker in cluster.brokers.values()]
    loop = Loop(cluster.start(), copiers=1, hold_ms=20)
    loop.wait_for_progress()
    kill_until_replaced(cluster.leader_of("__transaction_state"), loop)
    make_zombie(loop.feeders[0])
    loop.stages[0][0].kill()
    kill_until_replaced(cluster.leader_of("__consumer_offsets"), loop)

    for disk in disks:
        disk.order("cut 0")
    for broker in cluster.brokers.values():
        broker.ended()
    cluster.start()
    loop.wait_for_progress()
    assert loop.finish(fences=True)[1] == []
