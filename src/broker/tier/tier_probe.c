/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_probe.c -- lets each replica read a byte of the newest object before it drops segments.
 *
 * A note proves only that the leader could store the object.  With a directory that the brokers do
 * not share, the replicas would otherwise drop records of which one machine has the only copy.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "broker/tier/tier_state.h"

struct probe {
    struct io_store_request request;
    struct broker_shard *shard;
    uint64_t raft_group_id;
    struct archive_object object;
};

static void judge(struct partition *partition, const struct probe *probe)
{
    const struct io_store_request *request = &probe->request;
    tier_of(partition)->is_probing = false;
    if (request->result == IO_STORE_OK &&
        request->object_bytes == archive_object_bytes(&probe->object)) {
        tier_of(partition)->probed_offset = probe->object.end_offset;
    } else if (request->result != IO_STORE_CANCELLED &&
               archive_list_has(partition->tier, &probe->object)) {
        counter_add(&probe->shard->stats.remote_read_errors, 1);
        tier_log_failure(probe->shard->tiers, "check of an object", request->key,
                         request->result == IO_STORE_OK ? "the object has another size"
                         : request->result == IO_STORE_MISSING
                             ? "the object is not there: archive_url must name the same place on "
                               "all brokers"
                             : request->error);
    }
}

static void answered(struct io_store_request *request)
{
    struct probe *probe = container_of(request, struct probe, request);
    struct partition *partition = partition_find(probe->shard, probe->raft_group_id);
    if (partition != NULL && tier_of(partition) != NULL) {
        judge(partition, probe);
    }
    buf_release(request->body);
    memory_free(probe);
}

void tier_probe(struct partition *partition)
{
    struct broker_shard *shard = partition->shard;
    int64_t end_offset = archive_list_end(partition->tier);
    if (end_offset <= tier_of(partition)->probed_offset || tier_of(partition)->is_probing ||
        shard->store == NULL || shard->tiers == NULL ||
        (uint64_t)end_offset <= log_start_offset(replica_group_log(partition->group))) {
        return;
    }
    const struct archive_folder folder = partition_tier_folder(partition);
    struct probe *probe = memory_allocate(sizeof *probe);
    *probe = (struct probe){
        .request = {.operation = IO_STORE_GET, .length_bytes = 1, .done = answered},
        .shard = shard,
        .raft_group_id = partition->spec.raft_group_id,
        .object = archive_list_find(partition->tier, end_offset - 1)->object,
    };
    archive_key(probe->request.key, &folder, &probe->object);
    tier_of(partition)->is_probing = true;
    io_store_submit(shard->store, &probe->request);
}
