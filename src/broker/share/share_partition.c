/* SPDX-License-Identifier: Apache-2.0
 *
 * share_partition.c -- see share_partition.h.
 */
#include "broker/share/share_partition.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/task.h"
#include "broker/config/group_bounds.h"
#include "broker/partition/partition.h"
#include "broker/partition/queue_starts.h"
#include "broker/share/share_holds.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"
#include "share/hold.h"

/* A response may carry about this much of other records between two that it delivers again. */
#define GAP_BYTES_MAX (256 << 10)

/* Limit for all share-partitions of a shard. */
#define SHARD_DEFERRED_MAX 2000000

/* ---- The window ---- */

void share_partition_mark_due(struct share_partition *share)
{
    if (!list_is_linked(&share->due)) {
        list_append(&share->shard->shares->due, &share->due);
        io_loop_again(share->shard->loop);
    }
}

static enum share_give_up give_up_of(const struct broker_shard *shard,
                                     const struct group_config *config, bool may_keep)
{
    if (cluster_feature_level(shard->metadata, CLUSTER_FEATURE_SHARE) >=
            CLUSTER_SHARE_DEAD_LETTERS &&
        group_config_text(config, GROUP_CONFIG_DEAD_LETTER_TOPIC).length > 0) {
        return SHARE_GIVE_UP_WRITES_LETTER;
    }
    return may_keep && !group_config_drops_given_up(config) ? SHARE_GIVE_UP_PARKS
                                                            : SHARE_GIVE_UP_DROPS;
}

/* may_keep: the cluster is at CLUSTER_LEVEL_SAFE_DEFAULTS.  Brokers of the release before would
 * drop parked records, and cannot read the notes of holds. */
static struct share_configs configs_of(const struct broker_shard *shard,
                                       struct wire_string group_id, bool may_keep)
{
    const struct group_config *config = cluster_group_config(shard->metadata, group_id);
    const struct group_config_bounds bounds = group_bounds_of(shard->config);
    bool may_hold = may_keep && group_id.length <= SHARE_HOLD_GROUP_ID_BYTES_MAX;
    int64_t grace_seconds = group_config_number(config, GROUP_CONFIG_SHARE_GRACE, &bounds);
    return (struct share_configs){
        .rules =
            {
                .lock_ms = group_config_number(config, GROUP_CONFIG_SHARE_LOCK_DURATION, &bounds),
                .delivery_count_limit =
                    group_config_number(config, GROUP_CONFIG_SHARE_DELIVERY_LIMIT, &bounds),
                .unfinished_max =
                    group_config_number(config, GROUP_CONFIG_SHARE_LOCKS_MAX, &bounds),
                .backoff_ms = group_config_number(config, GROUP_CONFIG_SHARE_BACKOFF, &bounds),
                .backoff_max_ms =
                    group_config_number(config, GROUP_CONFIG_SHARE_BACKOFF_MAX, &bounds),
                .give_up = give_up_of(shard, config, may_keep),
                .orders_keys = group_config_orders_keys(config),
            },
        .dead_letter_topic = group_config_text(config, GROUP_CONFIG_DEAD_LETTER_TOPIC),
        .grace_ms = may_hold ? grace_seconds * 1000 : 0,
        .copies_records = group_config_number(config, GROUP_CONFIG_DEAD_LETTER_COPY, &bounds) != 0,
        .may_renew = group_config_number(config, GROUP_CONFIG_SHARE_RENEW, &bounds) != 0,
        .reads_committed = group_config_reads_committed(config),
    };
}

static bool is_at_safe_level(const struct broker_shard *shard)
{
    return cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA) >=
           CLUSTER_LEVEL_SAFE_DEFAULTS;
}

struct share_configs share_configs_of(const struct broker_shard *shard, struct wire_string group_id)
{
    return configs_of(shard, group_id, is_at_safe_level(shard));
}

/* A leader whose metadata lags may not know CLUSTER_LEVEL_SAFE_DEFAULTS yet, and would drop the
 * records that the leader before has parked.  Only brokers at that level write holds, so a hold in
 * the log (queue_feature) proves the level too. */
struct share_configs share_partition_configs(const struct share_partition *share)
{
    return configs_of(share->shard, share->group->id,
                      is_at_safe_level(share->shard) ||
                          partition_attached(share->partition, &queue_feature) != NULL);
}

bool share_partition_leads(struct share_partition *share)
{
    struct partition_lead lead;
    if (!partition_lead(share->partition, &lead) || lead.term != share->lead.term) {
        return false;
    }
    share->lead = lead;
    return true;
}

static void count_deferred(struct share_partition *share, int64_t count)
{
    share->shard->shares->deferred_count += count - share->deferred_count;
    share->deferred_count = count;
}

void share_partition_refresh(struct share_partition *share)
{
    const struct share_configs configs = share_partition_configs(share);
    int64_t room =
        SHARD_DEFERRED_MAX - share->shard->shares->deferred_count + share->deferred_count;
    share->window.rules = configs.rules;
    if (room > 0) {
        share->window.rules.deferred_max =
            (int32_t)(room < SHARE_DEFERRED_MAX ? room : SHARE_DEFERRED_MAX);
    }
    if (share->dead_letters != NULL) { /* the round's records must stay in the window */
        share->window.rules.give_up = SHARE_GIVE_UP_WRITES_LETTER;
    }
    share->reads_committed = configs.reads_committed;
    share->grace_ms = configs.grace_ms;
    share_window_set_time(&share->window, (int64_t)(io_now_ns(share->shard->loop) / NS_PER_MS));
    if (share->phase == SHARE_READY) {
        share_window_follow_start(&share->window, share->lead.log_start_offset);
    }
    count_deferred(share, share->window.deferred.count);
}

int64_t share_partition_visible_end(const struct share_partition *share)
{
    return share->reads_committed ? share->lead.stable_offset : share->lead.high_watermark;
}

bool share_partition_cannot_save(const struct share_partition *share)
{
    return share->store.record != NULL &&
           io_now_ns(share->shard->loop) - share->store.call.call.started_ns >= SHARE_SAVE_WAIT_NS;
}

/* A fetch that acquires a record waits until the lock is saved.  While saves fail, it would only
 * hold up its other partitions. */
static bool may_offer(const struct share_partition *share)
{
    return share->phase == SHARE_READY && share->window.saved_version >= share->first_version &&
           !share_partition_cannot_save(share);
}

struct share_span share_partition_offer(const struct share_partition *share, uint64_t member,
                                        int64_t records_max)
{
    if (!may_offer(share)) {
        return (struct share_span){0};
    }
    return share_window_offer(&share->window, member, share_partition_visible_end(share),
                              records_max, GAP_BYTES_MAX / (share->record_bytes + 1));
}

bool share_partition_is_drained(const struct share_partition *share, uint64_t member)
{
    return may_offer(share) && share_partition_offer(share, member, 1).end_offset == 0 &&
           share_window_keys_wanted(&share->window, share_partition_visible_end(share)) < 0;
}

bool share_partition_await_save(struct share_partition *share, struct share_wait *wait)
{
    wait->version = share->window.version;
    if (wait->version <= share->window.saved_version) {
        return true;
    }
    wait->deadline_ns = io_now_ns(share->shard->loop) + SHARE_SAVE_WAIT_NS;
    list_append(&share->saves, &wait->node);
    return false;
}

/* ---- The first start offset ---- */

/* The first state_epoch is random.  A delayed order for a state that was deleted names the old
 * epoch, and must not match the state that is made anew. */
void share_partition_begin(struct share_partition *share, int64_t start_offset)
{
    if (share->phase == SHARE_ABSENT) {
        share->state_epoch = (int32_t)(io_random(share->shard->loop) % (INT32_MAX / 2));
        share->created_ms = io_wall_ms(share->shard->loop);
    }
    share->state_epoch = share->state_epoch % INT32_MAX + 1;
    share->phase = SHARE_READY;
    dead_letters_cancel(share);
    int64_t log_start_offset = share->lead.log_start_offset;
    share_window_reset(&share->window,
                       start_offset > log_start_offset ? start_offset : log_start_offset);
    share->first_version = share->window.version;
    share->hold_repeat_ms = 0;
    share_partition_mark_due(share);
}

static void time_found(struct time_search *find, enum read_outcome outcome)
{
    struct share_partition *share = container_of(find, struct share_partition, find);
    share->is_placing = false;
    /* After a failure the search is repeated when the gauges are counted. */
    if (share_partition_end_read(share) && share->phase == SHARE_ABSENT && outcome == READ_DATA) {
        int64_t offset = find->found.offset >= 0 ? find->found.offset : (int64_t)find->limit_offset;
        int64_t noted_offset = queue_starts_offset(share->partition, share->placed_ms);
        share_partition_begin(share, noted_offset < offset ? noted_offset : offset);
    }
}

static void place(struct share_partition *share)
{
    int64_t time_ms = 0;
    enum group_offset_reset reset = group_config_offset_reset(
        cluster_group_config(share->shard->metadata, share->group->id), &time_ms);
    if (reset == GROUP_OFFSET_RESET_LATEST || reset == GROUP_OFFSET_RESET_EARLIEST) {
        bool is_latest = reset == GROUP_OFFSET_RESET_LATEST;
        share_partition_begin(share, is_latest ? share_partition_visible_end(share) : 0);
    } else if (!share->is_placing) {
        int64_t timestamp_ms = reset == GROUP_OFFSET_RESET_BY_DURATION
                                   ? io_wall_ms(share->shard->loop) - time_ms
                                   : time_ms;
        share->is_placing = true;
        share->placed_ms = reset == GROUP_OFFSET_RESET_BY_TIMESTAMP ? time_ms : INT64_MAX;
        share->read_count++;
        share->find.timestamp_ms = timestamp_ms > 0 ? timestamp_ms : 0;
        share->find.limit_offset = (uint64_t)share_partition_visible_end(share);
        share->find.budget_bytes = TIME_SEARCH_BUDGET_BYTES_MAX;
        share->find.done = time_found;
        time_search_start(share->partition, &share->find);
    }
}

/* ---- The end of a turn ---- */

/* Wakes the waiting fetches for which there are records.  wake() may remove its fetch from the
 * list, or leave it there to wait for more bytes.  So the loop keeps its place with a node of its
 * own, `mark`. */
static void serve_fetches(struct share_partition *share)
{
    struct list_node *node = share->fetches.head.next;
    while (node != &share->fetches.head) {
        struct share_wait *wait = container_of(node, struct share_wait, node);
        if (share_partition_offer(share, wait->member, 1).end_offset == 0) {
            node = share->window.counts.inherited > 0 ? node->next : &share->fetches.head;
            continue;
        }
        struct list_node mark;
        list_append(container_of(node->next, struct list, head), &mark);
        wait->wake(wait, WIRE_ERROR_NONE);
        node = mark.next;
        list_remove(&mark);
    }
}

static void wake_saves(struct share_partition *share)
{
    struct list_node *node;
    while ((node = list_first(&share->saves)) != NULL) {
        struct share_wait *wait = container_of(node, struct share_wait, node);
        bool is_saved = wait->version <= share->window.saved_version;
        if (!is_saved && io_now_ns(share->shard->loop) < wait->deadline_ns) {
            break;
        }
        list_remove(node);
        wait->wake(wait, is_saved ? WIRE_ERROR_NONE : WIRE_ERROR_REQUEST_TIMED_OUT);
    }
}

static void advance(struct share_partition *share)
{
    share_partition_refresh(share);
    share_orders_serve(share);
    if (share->phase == SHARE_ABSENT && share->is_wanted) {
        place(share);
    } else if (share->phase == SHARE_ABSENT) {
        /* A load that finds no state stores an empty one, to fence the leader before.  Nobody
         * wants this share-partition, so that record goes again. */
        share_store_start(share, SHARE_STORE_DELETE);
    }
    if (share->phase != SHARE_READY) {
        return;
    }
    share_holds_follow(share);
    wake_saves(share);
    share_keys_supply(share);
    serve_fetches(share);
    dead_letters_write(share);
    int64_t write_ms = share_store_write_changes(share);
    share_gauges_add_totals(share);
    int64_t next_ms = share_window_next_ms(&share->window);
    next_ms = write_ms < next_ms ? write_ms : next_ms;
    if (next_ms == INT64_MAX) {
        io_timer_stop(share->shard->loop, &share->timer);
    } else {
        io_timer_start(share->shard->loop, &share->timer, (uint64_t)next_ms * NS_PER_MS);
    }
}

static void timer_fired(struct io_timer *timer)
{
    task_begin("share_partition");
    share_partition_mark_due(container_of(timer, struct share_partition, timer));
}

static void partition_changed(struct partition_observer *observer)
{
    struct share_partition *share = container_of(observer, struct share_partition, observer);
    if (!share_partition_leads(share)) {
        share_partition_drop(share, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    } else if (!list_is_empty(&share->fetches)) {
        share_partition_mark_due(share);
    }
}

/* ---- Life ---- */

static struct share_group *find_group(const struct broker_shard *shard, struct wire_string id)
{
    return shard->shares != NULL ? map_get_bytes(&shard->shares->groups, id.data, (size_t)id.length)
                                 : NULL;
}

struct share_partition *share_partition_find(struct broker_shard *shard,
                                             struct wire_string group_id, uint64_t raft_group_id)
{
    const struct share_group *group = find_group(shard, group_id);
    struct share_partition *share =
        group != NULL ? map_get(&group->partitions, raft_group_id) : NULL;
    return share != NULL && share_partition_leads(share) ? share : NULL;
}

static struct share_group *make_group(struct broker_shard *shard, struct wire_string id)
{
    if (shard->shares == NULL) {
        shard->shares = memory_allocate_zeroed(sizeof *shard->shares);
        shard->shares->shard = shard;
        map_init(&shard->shares->groups);
        map_init(&shard->shares->indexed_batches);
        list_init(&shard->shares->partitions);
        list_init(&shard->shares->due);
        io_timer_init(&shard->shares->gauges_timer, NULL);
    }
    struct share_group *group = memory_allocate(sizeof *group + (size_t)id.length);
    group->id =
        (struct wire_string){memcpy(group->id_bytes, id.data, (size_t)id.length), id.length};
    map_init(&group->partitions);
    map_put_bytes(&shard->shares->groups, group->id.data, (size_t)id.length, group);
    return group;
}

/* Waits for the metadata, because a missing group config could drop a dead letter. */
struct share_partition *share_partition_open(struct broker_shard *shard,
                                             struct wire_string group_id, uint64_t raft_group_id)
{
    struct share_group *group = find_group(shard, group_id);
    struct share_partition *share =
        group != NULL ? map_get(&group->partitions, raft_group_id) : NULL;
    if (share != NULL) {
        return share_partition_leads(share) ? share : NULL;
    }
    struct partition *partition = partition_find(shard, raft_group_id);
    struct partition_lead lead;
    if (!partition_lead(partition, &lead) || !shard->metadata_is_loaded || shard->is_closing) {
        return NULL;
    }
    share = memory_allocate(sizeof *share);
    *share = (struct share_partition){.observer.changed = partition_changed,
                                      .shard = shard,
                                      .group = group != NULL ? group : make_group(shard, group_id),
                                      .partition = partition,
                                      .raft_group_id = raft_group_id,
                                      .lead = lead,
                                      .oldest = {.start_offset = -1, .timestamp_ms = -1}};
    list_node_init(&share->due);
    list_init(&share->saves);
    list_init(&share->fetches);
    list_init(&share->orders);
    io_timer_init(&share->timer, timer_fired);
    map_put(&share->group->partitions, raft_group_id, share);
    list_append(&shard->shares->partitions, &share->node);
    shard->shares->pending_count++;
    partition_observe(partition, &share->observer);
    share_gauges_start(shard->shares);
    share_store_start(share, SHARE_STORE_LOAD);
    return share;
}

bool share_partition_end_read(struct share_partition *share)
{
    if (--share->read_count > 0 || share->phase != SHARE_GONE) {
        return share->phase != SHARE_GONE;
    }
    share->shard->shares->pending_count--;
    share_keys_free(share);
    share_window_free(&share->window);
    memory_free(share);
    return false;
}

static void fail_waits(struct list *waits, enum wire_error error)
{
    struct list_node *node;
    while ((node = list_take_first(waits)) != NULL) {
        struct share_wait *wait = container_of(node, struct share_wait, node);
        wait->wake(wait, error);
    }
}

void share_partition_drop(struct share_partition *share, enum wire_error error)
{
    require(error != WIRE_ERROR_NONE && share->phase != SHARE_GONE);
    struct share_group *group = share->group;
    share->phase = SHARE_GONE;
    share->read_count++;
    share_store_cancel(share);
    share_locks_cancel(share);
    count_deferred(share, 0);
    dead_letters_cancel(share);
    share_gauges_add_totals(share);
    io_timer_stop(share->shard->loop, &share->timer);
    list_remove(&share->observer.node);
    list_remove(&share->node);
    list_remove(&share->due);
    map_take(&group->partitions, share->raft_group_id);
    if (group->partitions.count == 0) {
        map_take_bytes(&share->shard->shares->groups, group->id.data, (size_t)group->id.length);
        map_free(&group->partitions);
        memory_free(group);
    }
    share->group = NULL;
    share->partition = NULL;
    share_orders_end(share, error, false);
    fail_waits(&share->saves, error);
    fail_waits(&share->fetches, error);
    (void)share_partition_end_read(share);
}

void share_release(struct broker_shard *shard, struct wire_string group_id, uint64_t owner)
{
    const struct share_group *group = find_group(shard, group_id);
    struct share_partition *share;
    size_t position = 0;
    while (group != NULL && (share = map_next(&group->partitions, &position)) != NULL) {
        if (share->window.counts.acquired > 0) {
            share_partition_refresh(share);
            share_window_release(&share->window, owner);
            share_partition_mark_due(share);
        }
    }
}

/* ---- The service ---- */

/* A share-partition that becomes due again waits for the next turn. */
static void advance_due(struct broker_shard *shard)
{
    struct list due;
    struct list_node *node;
    if (shard->shares == NULL) {
        return;
    }
    list_init_from(&due, &shard->shares->due);
    while ((node = list_take_first(&due)) != NULL) {
        struct share_partition *share = container_of(node, struct share_partition, due);
        if (share_partition_leads(share)) {
            advance(share);
        } else {
            share_partition_drop(share, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
        }
    }
}

static void drop_all(struct broker_shard *shard)
{
    if (shard->shares == NULL) {
        return;
    }
    struct list_node *node;
    while ((node = list_first(&shard->shares->partitions)) != NULL) {
        share_partition_drop(container_of(node, struct share_partition, node),
                             WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    }
    io_timer_stop(shard->loop, &shard->shares->gauges_timer);
}

static bool is_idle(const struct broker_shard *shard)
{
    return shard->shares == NULL || shard->shares->pending_count == 0;
}

static void free_shares(struct broker_shard *shard)
{
    if (shard->shares != NULL) {
        map_free(&shard->shares->groups);
        share_trim_forget(shard->shares);
        memory_free(shard->shares->claim.acquired);
        memory_free(shard->shares);
    }
}

const struct shard_service share_service = {
    .name = "share",
    .end_turn = advance_due,
    .close = drop_all,
    .is_idle = is_idle,
    .free = free_shares,
};
