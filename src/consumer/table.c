/* SPDX-License-Identifier: Apache-2.0
 *
 * table.c -- the groups of one partition, the table of their states, and the begin and end of
 * leadership.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/consumer_private.h"
#include "consumer/pending.h"

#include <string.h>

struct consumer_table *consumer_table_with_kinds(const struct group_kind *const *kinds,
                                                 const struct consumer_host *host,
                                                 const struct consumer_limits *limits)
{
    require(host->append != NULL && host->unique_id != NULL && host->find_partition != NULL);
    struct consumer_table *table = memory_allocate_zeroed(sizeof *table);
    table->kinds = kinds;
    table->host = *host;
    table->limits = *limits;
    map_init(&table->groups);
    map_init(&table->transactions);
    map_init(&table->topics);
    list_init(&table->awake);
    list_init(&table->waiting_deletions);
    return table;
}

/* ---- A group ---- */

static const struct {
    const char *name;
    uint32_t successors; /* a bit for each state that may follow */
} states[CONSUMER_GROUP_STATES] = {
    [CONSUMER_GROUP_EMPTY] = {"Empty",
                              1u << CONSUMER_GROUP_PREPARING_REBALANCE | 1u << CONSUMER_GROUP_DEAD},
    [CONSUMER_GROUP_PREPARING_REBALANCE] = {"PreparingRebalance",
                                            1u << CONSUMER_GROUP_COMPLETING_REBALANCE |
                                                1u << CONSUMER_GROUP_EMPTY},
    [CONSUMER_GROUP_COMPLETING_REBALANCE] = {"CompletingRebalance",
                                             1u << CONSUMER_GROUP_STABLE |
                                                 1u << CONSUMER_GROUP_PREPARING_REBALANCE},
    [CONSUMER_GROUP_STABLE] = {"Stable", 1u << CONSUMER_GROUP_PREPARING_REBALANCE},
    [CONSUMER_GROUP_DEAD] = {"Dead", 1u << CONSUMER_GROUP_EMPTY},
};

const char *consumer_group_state_name(enum consumer_group_state state)
{
    require(state < CONSUMER_GROUP_STATES);
    return states[state].name;
}

void consumer_group_enter(struct consumer_group *group, enum consumer_group_state state)
{
    require((states[group->state].successors & 1u << state) != 0);
    group->state = state;
    group->state_since_ms = group->table->wall_ms;
}

void consumer_group_wake_at(struct consumer_group *group, int64_t ms)
{
    group->due_ms = ms < group->due_ms ? ms : group->due_ms;
    if (!list_is_linked(&group->in_awake)) {
        list_append(&group->table->awake, &group->in_awake);
    }
}

struct consumer_group *consumer_group_find(const struct consumer_table *table,
                                           struct wire_string id)
{
    return id.length >= 0 ? map_get_bytes(&table->groups, id.data, (size_t)id.length) : NULL;
}

enum wire_error consumer_group_check(const struct consumer_table *table,
                                     struct wire_string group_id)
{
    if (!table->leads) {
        return WIRE_ERROR_NOT_COORDINATOR;
    }
    return group_id.length > 0 ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_GROUP_ID;
}

struct consumer_group *consumer_group_make(struct consumer_table *table, struct wire_string id)
{
    require(id.length >= 0 && consumer_group_find(table, id) == NULL);
    struct consumer_group *group = memory_allocate_zeroed(sizeof *group);
    group->table = table;
    group->kind = consumer_classic_kind(table);
    table->type_counts[CONSUMER_TYPE_CLASSIC]++;
    group->id = consumer_text_of(id);
    group->kept_value.length = -1;
    group->sent_value.length = -1;
    group->protocol_type.length = -1;
    group->protocol.length = -1;
    group->state = CONSUMER_GROUP_EMPTY;
    group->state_since_ms = table->wall_ms;
    group->due_ms = CONSUMER_NEVER_MS;
    list_node_init(&group->in_awake);
    list_init(&group->members);
    list_init(&group->promised);
    list_init(&group->offsets_writes);
    list_init(&group->pending_offsets);
    map_init(&group->pending_partitions);
    list_init(&group->journal.responses);
    map_init(&group->kept_records);
    map_init(&group->offsets);
    map_init(&group->supported);
    map_init(&group->promised_by_id);
    map_init(&group->by_id);
    map_init(&group->by_instance);
    map_put_bytes(&table->groups, group->id.data, (size_t)group->id.length, group);
    return group;
}

static void end_life(struct consumer_group *group)
{
    require(!group->journal.is_writing);
    consumer_classic_kind(group->table)->dismiss(group, WIRE_ERROR_NOT_COORDINATOR);
    consumer_group_drop_kind(group);
    group->state = CONSUMER_GROUP_EMPTY;
    consumer_text_free(&group->protocol_type);
    group->writing = NULL; /* its owner finds the group gone when the write ends */
    group->is_remembered = false;
    group->due_ms = CONSUMER_NEVER_MS;
    list_remove(&group->in_awake);
}

static void consumer_group_free(struct consumer_group *group)
{
    end_life(group);
    consumer_offsets_clear(group);
    kept_records_clear(group);
    pending_free(group);
    map_take_bytes(&group->table->groups, group->id.data, (size_t)group->id.length);
    group->table->type_counts[CONSUMER_TYPE_CLASSIC]--;
    map_free(&group->offsets);
    map_free(&group->supported);
    map_free(&group->promised_by_id);
    map_free(&group->by_id);
    map_free(&group->by_instance);
    consumer_text_free(&group->kept_value);
    consumer_text_free(&group->id);
    memory_free(group);
}

bool consumer_group_drop_if_idle(struct consumer_group *group)
{
    bool is_idle = !group->is_remembered && group->kept_value.length < 0 &&
                   group->offsets.count == 0 && group->member_count == 0 &&
                   group->promised_by_id.count == 0 && group->writing == NULL &&
                   group->returns == 0 && group->departures == NULL &&
                   list_is_empty(&group->offsets_writes) && group->pending_partitions.count == 0 &&
                   consumer_group_is_classic(group) && group->kept_records.count == 0 &&
                   !group->journal.is_writing && group->state != CONSUMER_GROUP_DEAD;
    if (is_idle) {
        consumer_group_free(group);
    }
    return is_idle;
}

/* ---- The table ---- */

/* Calls visit for every group.  visit may free the group that it gets. */
static void each_group(struct consumer_table *table, void (*visit)(struct consumer_group *group))
{
    size_t count = table->groups.count;
    struct consumer_group **groups = memory_allocate(count * sizeof(groups[0]));
    size_t position = 0;
    for (size_t i = 0; i < count; i++) {
        groups[i] = map_next(&table->groups, &position);
    }
    for (size_t i = 0; i < count; i++) {
        visit(groups[i]);
    }
    memory_free(groups);
}

void consumer_table_reset(struct consumer_table *table)
{
    require(!table->leads);
    each_group(table, consumer_group_free);
    ensure(table->groups.count == 0 && table->offset_count == 0 && table->transactions.count == 0);
    ensure(table->topics.count == 0 && table->member_count == 0 && table->offsets_bytes == 0);
}

void consumer_table_free(struct consumer_table *table)
{
    consumer_table_reset(table);
    map_free(&table->groups);
    map_free(&table->transactions);
    map_free(&table->topics);
    memory_free(table);
}

void consumer_table_set_time(struct consumer_table *table, int64_t now_ms, int64_t wall_ms)
{
    require(now_ms >= table->now_ms);
    table->now_ms = now_ms;
    table->wall_ms = wall_ms;
}

bool consumer_table_leads(const struct consumer_table *table)
{
    return table->leads;
}

static void begin_life(struct consumer_group *group)
{
    ensure(group->member_count == 0);
    if (!consumer_group_restore_kind(group)) {
        group->table->records_unknown++;
    }
}

void consumer_table_lead(struct consumer_table *table)
{
    require(!table->leads);
    table->leads = true;
    each_group(table, begin_life);
}

static void fail_waiting(struct consumer_group *group)
{
    end_life(group);
    (void)consumer_group_drop_if_idle(group);
}

void consumer_table_follow(struct consumer_table *table)
{
    require(table->leads);
    table->leads = false;
    table->has_topics_to_forget = false;
    table->has_offsets_to_expire = false;
    each_group(table, fail_waiting);
}

static void tick(struct consumer_group *group)
{
    if (group->due_ms != CONSUMER_NEVER_MS) {
        list_append(&group->table->awake, &group->in_awake);
    }
    if (group->due_ms <= group->table->now_ms) {
        group->kind->check_deadlines(group);
    }
}

/* Groups without a deadline cost nothing here.  A group that a tick wakes waits for the next one.
 */
void consumer_table_tick(struct consumer_table *table)
{
    struct list unvisited;
    struct list_node *node;
    list_init(&unvisited);
    while (table->leads && (node = list_take_first(&table->awake)) != NULL) {
        list_append(&unvisited, node);
    }
    while ((node = list_take_first(&unvisited)) != NULL) {
        tick(container_of(node, struct consumer_group, in_awake));
    }
    consumer_sweep_resume(table);
}

static void forget_if_emptied(struct consumer_group *group)
{
    group->is_remembered = false;
    (void)consumer_group_drop_if_idle(group);
}

void consumer_table_forget_emptied(struct consumer_table *table)
{
    each_group(table, forget_if_emptied);
}

void consumer_table_stats(const struct consumer_table *table, struct consumer_stats *stats)
{
    *stats = (struct consumer_stats){.groups = table->groups.count,
                                     .members = table->member_count,
                                     .offsets = table->offset_count,
                                     .offsets_bytes = table->offsets_bytes,
                                     .rebalances = table->rebalances,
                                     .records_unknown = table->records_unknown};
    memcpy(stats->groups_of_type, table->type_counts, sizeof stats->groups_of_type);
}
