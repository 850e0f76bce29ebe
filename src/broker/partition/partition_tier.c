/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_tier.c -- see partition_tier.h.
 */
#include "broker/partition/partition_tier.h"

#include "broker/partition/tier_leader.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"

/* Begins a snapshot with a list.  Without one, a snapshot begins with a version or a length. */
#define SNAPSHOT_MARK (-1)

uint64_t partition_log_start(const struct partition *partition)
{
    const struct archive_list *list = partition->tier;
    uint64_t local_start = log_start_offset(replica_group_log(partition->group));
    bool is_in_list =
        list != NULL && (list->count > 0 || (uint64_t)list->start_offset > local_start);
    return is_in_list ? (uint64_t)list->start_offset : local_start;
}

struct archive_folder partition_tier_folder(const struct partition *partition)
{
    return (struct archive_folder){.cluster_id = partition->shard->cluster_id,
                                   .area = ARCHIVE_AREA_TIERED,
                                   .topic_id = partition->spec.topic_id,
                                   .group_id = partition->spec.raft_group_id};
}

/* ---- Rules ---- */

bool partition_is_tiered(const struct partition *partition)
{
    return archive_list_count(partition->tier) > 0 ||
           (partition->rules.tiers && partition->hosted == NULL &&
            cluster_feature_level(partition->shard->metadata, CLUSTER_FEATURE_FLOTILLA) >=
                CLUSTER_LEVEL_ARCHIVE);
}

struct log_retention partition_local_retention(const struct partition *partition,
                                               const struct log_retention *total)
{
    uint64_t next_offset = log_next_offset(replica_group_log(partition->group));
    int64_t list_end = archive_list_end(partition->tier);
    uint64_t archived_end =
        (uint64_t)(list_end < partition->tier_probed_offset ? list_end
                                                            : partition->tier_probed_offset);
    /* The list of a new replica is ahead of its log. */
    uint64_t unarchived = next_offset > archived_end ? next_offset - archived_end : 0;
    struct log_retention local = tier_retention_of(partition->rules.tier.local);
    local.kept_offsets = unarchived > total->kept_offsets ? unarchived : total->kept_offsets;
    return local;
}

/* ---- The applied list ---- */

void partition_tier_apply(struct partition *partition, const uint8_t *note, size_t length)
{
    struct archive_note decoded;
    if (archive_note_decode(&decoded, note, length)) {
        archive_list_apply(&partition->tier, &decoded);
        tier_leader_applied(partition->tier_leader, &decoded);
    }
}

void partition_tier_reset(struct partition *partition)
{
    tier_leader_end(partition->tier_leader);
    archive_list_free(partition->tier);
    partition->tier = NULL;
}

void partition_tier_snapshot_write(const struct partition *partition, struct buf **content)
{
    if (partition->tier == NULL) {
        return;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, (partition->tier->count + 1) * sizeof(struct archive_entry) +
                                  (*content)->length_bytes);
    wire_write_int16(&writer, SNAPSHOT_MARK);
    archive_list_encode(partition->tier, &writer);
    wire_write_raw(&writer, (*content)->data, (*content)->length_bytes);
    buf_release(*content);
    *content = wire_writer_take(&writer);
}

bool partition_tier_snapshot_restore(struct partition *partition, const uint8_t **content,
                                     size_t *length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, *content, *length, NULL);
    partition_tier_reset(partition);
    if (wire_read_int16(&cursor) != SNAPSHOT_MARK) {
        return true;
    }
    partition->tier = archive_list_decode(&cursor);
    *content = cursor.position;
    *length = wire_remaining(&cursor);
    return partition->tier != NULL;
}
