"""Checks that the locks of long jobs outlast changes of leader and silent connections."""
import pytest

from cluster import wait_for
from messages import Client
from share_consumer import ACCEPT, RENEW, Queue, Worker, ranges
from queues.test_share_groups import KEYS, Member
from queues.test_share_outcomes import counts
from transactional import Brokers, succeed

NOT_LEADER = 6
TWELVE_HOURS_MS = 12 * 3600_000


@pytest.fixture
def held(make_cluster):
    """A cluster, a member that holds four jobs, and its session."""
    cluster = make_cluster(**KEYS).start()
    queue = Queue(Brokers.of(cluster), "jobs", share_record_lock_duration_ms=TWELVE_HOURS_MS)
    queue.send(4)
    worker = queue.worker()
    member = Member(queue, worker.member).expect(0)
    assert worker.take() == [(0, 3, 1)]
    return cluster, member, worker


def another_worker_gets_only_a_new_job(cluster, queue, old_leader):
    wait_for(lambda: cluster.leader_of("jobs") is not old_leader, "another leader")
    queue.brokers = Brokers([cluster.leader_of("jobs").kafka_port])
    queue.send(1)
    other = queue.worker()
    assert other.take() == [(4, 4, 1)]
    return other


def test_an_old_leader_forwards_the_acknowledgements_of_the_holder_alone(held):
    cluster, member, worker = held
    old_leader = cluster.leader_of("jobs")
    cluster.tool("cluster", "drain", str(old_leader.number))
    other = another_worker_gets_only_a_new_job(cluster, worker.queue, old_leader)
    stranger = Worker(worker.queue, old_leader.kafka_port)
    stranger.fetch()
    assert stranger.acknowledge((0, 0, ACCEPT)) == NOT_LEADER
    succeed(worker.acknowledge((0, 1, [ACCEPT, RENEW]), is_renew_ack=True))
    assert [(each["error_code"], each["acknowledge_error_code"]) for each in worker.fetch((1, 1, ACCEPT))] == [(NOT_LEADER, 0)]
    assert counts(worker.queue) == {"lag": 3, "acquired": 3, "accepted": 2}
    member.leave()
    assert other.take() == [(2, 3, 1)]


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_jobs_go_back_to_their_holder_when_the_old_leader_is_gone(held, end):
    cluster, member, worker = held
    old_leader = cluster.leader_of("jobs")
    getattr(old_leader, end)()
    other = another_worker_gets_only_a_new_job(cluster, worker.queue, old_leader)
    assert ranges(other.fetch(max_wait_ms=2500)) == [], "the leader has asked for the members meanwhile"
    again = worker.queue.worker()
    again.member = member.name
    assert again.take() == [(0, 3, 1)]
    succeed(again.acknowledge((0, 3, ACCEPT)))


def test_a_silent_connection_stays_while_its_locks_last(make_cluster):
    cluster = make_cluster(size=1, connection_idle_ms=1000, **KEYS).start()
    queue = Queue(Brokers.of(cluster), "jobs", share_record_lock_duration_ms=TWELVE_HOURS_MS)
    queue.send(1)
    worker = queue.worker()
    assert worker.take() == [(0, 0, 1)]
    with Client(cluster.brokers[1].kafka_port) as idle:
        idle.ask("api_versions", 0)
        wait_for(idle.is_closed, "the end of a connection without a share session")
    succeed(worker.acknowledge((0, 0, ACCEPT)))
