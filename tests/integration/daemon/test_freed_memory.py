"""A broker returns the memory of what was deleted to the system."""
from cluster import wait_for
from transactional import GROUP, Brokers, first_error

GROUPS, PARTITIONS, NOTE_BYTES = 400, 16, 4000


def test_the_memory_of_deleted_groups_is_returned(make_cluster):
    cluster = make_cluster(size=1, tls=False, shards=1, offsets_topic_partitions=1).start()
    cluster.create_topic("t", PARTITIONS)
    brokers = Brokers.of(cluster)

    def resident():
        return cluster.brokers[1].metric("process_resident_memory_bytes")

    def commit(group):
        partitions = [{"partition_index": index, "committed_offset": 1, "committed_metadata": "n" * NOTE_BYTES}
                      for index in range(PARTITIONS)]
        assert first_error(brokers.ask((GROUP, "any"), "offset_commit", 7, group_id=group,
                                       topics=[{"name": "t", "partitions": partitions}])) == 0

    commit("first")
    before = resident()
    groups = [f"group-{number}" for number in range(GROUPS)]
    for group in groups:
        commit(group)
    held = GROUPS * PARTITIONS * NOTE_BYTES
    assert resident() > before + held * 3 / 4
    # The groups that stay keep the allocator from shrinking the heap by itself.
    deleted = [group for number, group in enumerate(groups, 1) if number % 50]
    assert first_error(brokers.ask((GROUP, "any"), "delete_groups", 0, groups_names=deleted)) == 0
    wait_for(lambda: resident() < before + held / 2, "the memory is returned")
