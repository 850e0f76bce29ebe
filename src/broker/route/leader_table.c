/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_table.c -- a map from Raft groups to their known leaders.  leader_feed.c fills it.
 */
#include "broker/route/leader_table.h"

#include "base/assert.h"
#include "base/map.h"
#include "base/memory.h"
#include "cluster/cluster.h"

#include <string.h>

struct leader_table {
    struct map groups; /* group id -> struct leader_entry */
};

struct leader_entry {
    uint64_t raft_group_id;
    uint64_t term;            /* the newest term that had a leader */
    uint32_t leader;          /* 0: a replica here has lost contact with it, or it leads no more */
    uint32_t last;            /* the leader of that term */
    bool is_known;            /* false: the entry exists only for missed_since_ns */
    uint64_t missed_since_ns; /* 0: no request has missed the leader */
    uint32_t in_sync_count;
    uint32_t *in_sync; /* broker ids; NULL: not announced */
};

static void free_entry(struct leader_entry *entry)
{
    if (entry != NULL) {
        memory_free(entry->in_sync);
        memory_free(entry);
    }
}

struct leader_table *leader_table_new(void)
{
    struct leader_table *table = memory_allocate_zeroed(sizeof *table);
    map_init(&table->groups);
    return table;
}

void leader_table_free(struct leader_table *table)
{
    size_t position = 0;
    void *entry = NULL;
    while ((entry = map_next(&table->groups, &position)) != NULL) {
        free_entry(entry);
    }
    map_free(&table->groups);
    memory_free(table);
}

bool leader_table_get(const struct leader_table *table, uint64_t raft_group_id, uint32_t *leader,
                      uint64_t *term)
{
    const struct leader_entry *entry = map_get(&table->groups, raft_group_id);
    *leader = entry != NULL ? entry->leader : 0;
    *term = entry != NULL ? entry->term : 0;
    return entry != NULL && entry->is_known;
}

uint32_t leader_table_last(const struct leader_table *table, uint64_t raft_group_id, uint64_t *term)
{
    const struct leader_entry *entry = map_get(&table->groups, raft_group_id);
    *term = entry != NULL ? entry->term : 0;
    return entry != NULL ? entry->last : 0;
}

static struct leader_entry *find_or_make(struct leader_table *table, uint64_t raft_group_id)
{
    require(raft_group_id != 0);
    struct leader_entry *entry = map_get(&table->groups, raft_group_id);
    if (entry == NULL) {
        entry = memory_allocate_zeroed(sizeof *entry);
        entry->raft_group_id = raft_group_id;
        map_put(&table->groups, raft_group_id, entry);
    }
    return entry;
}

uint64_t leader_table_missed_since_ns(struct leader_table *table, uint64_t raft_group_id,
                                      uint64_t now_ns)
{
    struct leader_entry *entry = find_or_make(table, raft_group_id);
    if (entry->missed_since_ns == 0) {
        entry->missed_since_ns = now_ns;
    }
    return entry->missed_since_ns;
}

bool leader_table_put(struct leader_table *table, uint64_t raft_group_id, uint32_t leader,
                      uint64_t term)
{
    struct leader_entry *entry = find_or_make(table, raft_group_id);
    if (term < entry->term) {
        return false;
    }
    /* Within a term the leader does not change, but a replica may lose the connection to it and
     * find it again. */
    bool is_new =
        !entry->is_known || leader != entry->leader || (leader != 0 && term != entry->term);
    entry->is_known = true;
    entry->leader = leader;
    if (leader != 0) {
        entry->missed_since_ns = 0;
        entry->last = leader;
        entry->term = term;
    } else if (entry->term == 0 && term > 0) {
        entry->term = 1; /* the group is not new, and no leader has a lower term */
    }
    return is_new;
}

bool leader_table_put_in_sync(struct leader_table *table, uint64_t raft_group_id, uint64_t term,
                              const struct leader_in_sync *in_sync)
{
    require(in_sync->count > 0 && in_sync->count <= RAFT_MEMBERS_MAX);
    struct leader_entry *entry = map_get(&table->groups, raft_group_id);
    size_t bytes = in_sync->count * sizeof entry->in_sync[0];
    if (entry == NULL || term < entry->term ||
        (entry->in_sync_count == in_sync->count &&
         memcmp(entry->in_sync, in_sync->broker_ids, bytes) == 0)) {
        return false;
    }
    if (entry->in_sync_count != in_sync->count) {
        entry->in_sync = memory_reallocate(entry->in_sync, bytes);
        entry->in_sync_count = in_sync->count;
    }
    memcpy(entry->in_sync, in_sync->broker_ids, bytes);
    return true;
}

struct leader_in_sync leader_table_in_sync(const struct leader_table *table, uint64_t raft_group_id)
{
    const struct leader_entry *entry = map_get(&table->groups, raft_group_id);
    struct leader_in_sync in_sync = {0};
    if (entry != NULL && entry->in_sync_count > 0) {
        in_sync.count = entry->in_sync_count;
        memcpy(in_sync.broker_ids, entry->in_sync, in_sync.count * sizeof in_sync.broker_ids[0]);
    }
    return in_sync;
}

void leader_table_remove(struct leader_table *table, uint64_t raft_group_id)
{
    free_entry(map_take(&table->groups, raft_group_id));
}

void leader_table_remove_deleted(struct leader_table *table,
                                 const struct cluster_metadata *metadata)
{
    struct map before = table->groups;
    struct leader_entry *entry = NULL;
    size_t position = 0;
    map_init(&table->groups);
    while ((entry = map_next(&before, &position)) != NULL) {
        if (cluster_group_is_deleted(metadata, entry->raft_group_id)) {
            free_entry(entry);
        } else {
            map_put(&table->groups, entry->raft_group_id, entry);
        }
    }
    map_free(&before);
}
