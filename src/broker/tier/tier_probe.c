/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_probe.c -- drops the segments that local retention releases, each right after this replica
 * has seen all objects that cover it.
 *
 * A note proves only that the leader could once store the object.  The archive may have lost it
 * since, or the brokers may not share their directory.  So the replica reads a byte of each object,
 * and uploads a missing one again from its own log.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "broker/ownership/archive_owner.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_retention.h"
#include "broker/state/data_age.h"
#include "broker/tier/range_upload.h"
#include "broker/tier/tier_state.h"

#define REPAIRS_A_SHARD 4

/* One pass over the objects, from the local start on. */
struct probe {
    struct tier_shard *tiers;
    uint64_t raft_group_id;
    uint64_t copy_id;
    int64_t end_offset; /* of the segments that are due */
    bool has_gap;       /* an object was missing, so this pass drops nothing more */
    struct archive_object object;
    struct io_store_request request;
    struct range_upload upload;
};

static void look_for(struct probe *probe, const struct partition *partition, int64_t offset);

static void end_probe(struct probe *probe)
{
    const struct partition *partition = partition_find(probe->tiers->shard, probe->raft_group_id);
    if (partition != NULL && tier_of(partition) != NULL) {
        tier_of(partition)->is_probing = false;
    }
    memory_free(probe);
}

/* Returns NULL when the objects that were seen so far prove nothing any more. */
static struct partition *partition_of(const struct probe *probe)
{
    struct broker_shard *shard = probe->tiers->shard;
    struct partition *partition = partition_find(shard, probe->raft_group_id);
    bool is_unchanged = partition != NULL && partition_shows_log(partition) &&
                        partition->copy_id == probe->copy_id &&
                        archive_list_has(partition->tier, &probe->object);
    return is_unchanged && !probe->tiers->is_stopped &&
                   archive_ownership_allows_deletion(archive_ownership(shard))
               ? partition
               : NULL;
}

static void report(const struct probe *probe, const char *error)
{
    counter_add(&probe->tiers->shard->stats.remote_read_errors, 1);
    tier_log_failure(probe->tiers, "check of an object", probe->request.key, error);
}

static void go_on(struct probe *probe, const struct partition *partition)
{
    if (probe->object.end_offset < probe->end_offset) {
        look_for(probe, partition, probe->object.end_offset);
    } else {
        end_probe(probe);
    }
}

/* ---- A missing object ---- */

static void repaired(struct range_upload *upload, enum range_upload_result result,
                     const char *error)
{
    struct probe *probe = container_of(upload, struct probe, upload);
    const struct partition *partition = partition_of(probe);
    probe->tiers->running_repairs--;
    counter_add(&probe->tiers->shard->stats.tier.repaired_objects, result == RANGE_UPLOAD_OK);
    if (partition == NULL || result == RANGE_UPLOAD_GONE) {
        end_probe(probe);
        return;
    }
    struct tier_leader *leader = tier_of(partition)->leader;
    if (result != RANGE_UPLOAD_OK) {
        report(probe, error);
    } else if (upload->object.nonce != probe->object.nonce && leader != NULL &&
               upload->object.term == partition->leadership.term) {
        const struct archive_note note = {.kind = ARCHIVE_NOTE_REPLACEMENT,
                                          .entry.object = upload->object};
        (void)tier_propose(leader, note); /* or after the next pass */
        struct replica_group_view view;
        replica_group_view(partition->group, &view);
        leader->replacement_index = view.last_index;
    }
    go_on(probe, partition);
}

static void repair(struct probe *probe, struct partition *partition)
{
    const struct archive_object *object = &probe->object;
    int64_t start_offset = partition->tier->start_offset;
    int64_t first_offset =
        object->first_offset > start_offset ? object->first_offset : start_offset;
    probe->has_gap = true;
    if (archive_ownership(partition->shard) != ARCHIVE_OWNED) {
        report(probe, "the object is missing or has another size: archive_url must name the same "
                      "place on all brokers");
        end_probe(probe);
    } else if ((uint64_t)first_offset < log_start_offset(replica_group_log(partition->group))) {
        report(probe, "the object is lost, and this replica has only its last records: delete the "
                      "records below the local start");
        go_on(probe, partition);
    } else if (probe->tiers->running_repairs == REPAIRS_A_SHARD ||
               (uint64_t)object->end_offset > replica_high_watermark(partition->group)) {
        end_probe(probe);
    } else {
        probe->tiers->running_repairs++;
        probe->upload = (struct range_upload){.folder = partition_tier_folder(partition),
                                              .first_offset = first_offset,
                                              .limit_offset = object->end_offset,
                                              .original = object,
                                              .may_differ = tier_of(partition)->leader != NULL,
                                              .done = repaired};
        range_upload_start(partition, &probe->upload);
    }
}

/* ---- Looking ---- */

static void drop_segments_below(struct partition *partition, int64_t offset)
{
    tier_of(partition)->seen_offset = offset;
    partition_drop_segments(partition, data_age_deletion_time_ms(partition->shard));
    tier_of(partition)->seen_offset = 0;
}

static void answered(struct io_store_request *request)
{
    struct probe *probe = container_of(request, struct probe, request);
    struct partition *partition = partition_of(probe);
    buf_release(request->body);
    if (partition == NULL || request->result == IO_STORE_CANCELLED) {
        end_probe(probe);
    } else if (request->result != IO_STORE_OK && request->result != IO_STORE_MISSING) {
        report(probe, request->error);
        end_probe(probe);
    } else if (request->result == IO_STORE_MISSING ||
               request->object_bytes != archive_object_bytes(&probe->object)) {
        repair(probe, partition);
    } else {
        if (!probe->has_gap) {
            drop_segments_below(partition, probe->object.end_offset);
        }
        go_on(probe, partition);
    }
}

static void look_for(struct probe *probe, const struct partition *partition, int64_t offset)
{
    const struct archive_folder folder = partition_tier_folder(partition);
    probe->object = archive_list_find(partition->tier, offset)->object;
    probe->request =
        (struct io_store_request){.operation = IO_STORE_GET, .length_bytes = 1, .done = answered};
    archive_key(probe->request.key, &folder, &probe->object);
    io_store_submit(partition->shard->store, &probe->request);
}

/* Returns the end of the archived segments that local retention releases, or 0. */
static int64_t due_end(struct partition *partition, int64_t now_ms)
{
    tier_of(partition)->seen_offset = archive_list_end(partition->tier);
    const struct log_retention local = partition_retention(partition, PARTITION_LOCAL_RETENTION);
    tier_of(partition)->seen_offset = 0;
    int64_t end = (int64_t)log_retention_end(replica_group_log(partition->group), &local, now_ms);
    return end < archive_list_end(partition->tier) ? end : archive_list_end(partition->tier);
}

void tier_probe(struct partition *partition, int64_t now_ms)
{
    struct broker_shard *shard = partition->shard;
    if (tier_of(partition)->is_probing || shard->store == NULL || shard->tiers == NULL ||
        !partition->rules.deletes_old ||
        !archive_ownership_allows_deletion(archive_ownership(shard))) {
        return;
    }
    int64_t local_start = (int64_t)log_start_offset(replica_group_log(partition->group));
    int64_t end_offset = due_end(partition, now_ms);
    if (end_offset <= local_start) {
        return;
    }
    struct probe *probe = memory_allocate(sizeof *probe);
    *probe = (struct probe){.tiers = shard->tiers,
                            .raft_group_id = partition->spec.raft_group_id,
                            .copy_id = partition->copy_id,
                            .end_offset = end_offset};
    int64_t list_start = partition->tier->start_offset;
    tier_of(partition)->is_probing = true;
    look_for(probe, partition, local_start > list_start ? local_start : list_start);
}
