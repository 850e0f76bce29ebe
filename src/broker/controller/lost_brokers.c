/* SPDX-License-Identifier: Apache-2.0
 *
 * lost_brokers.c -- see lost_brokers.h.  Reads the operator's file, applies it to every group of
 * this broker, and writes the result.
 *
 * Locality: shard 0, except count_groups(), which runs on each shard.
 */
#include "broker/controller/lost_brokers.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/trace.h"
#include "broker/connection/request.h"
#include "broker/controller/forward.h"
#include "broker/controller/membership_step.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "io/file.h"
#include "replica/recovery.h"
#include "wire/give_up_directories.h"
#include "wire/recover_groups.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LOOK_NS 1000000000ull
#define ORDER_NS (120 * LOOK_NS)
/* How long the other brokers are told again, because some may be starting.  Must end before a
 * recovered group can have added new members. */
#define NOTIFY_OTHERS_NS (4 * LOOK_NS)
/* Time for a leader to notice brokers that stopped before the order. */
#define TRIAL_NS (5 * LOOK_NS)
/* Time for another survivor to win after this one has given up. */
#define FAILURE_NS (20 * LOOK_NS)
#define GIVE_UP_TIMEOUT_MS 5000

/* ---- Writing the result ---- */

struct file_work {
    struct io_work work;
    struct lost_brokers *lost;
    const char *data_directory;
    struct buf *content; /* read */
    size_t length;       /* to write */
    char text[LOST_BROKERS_FILE_BYTES_MAX];
    int result;
};

static struct file_work *file_work_new(struct lost_brokers *lost, void (*run)(struct io_work *work),
                                       void (*done)(struct io_work *work))
{
    struct file_work *file = memory_allocate_zeroed(sizeof *file);
    file->lost = lost;
    file->data_directory = lost->shard->config->data_directory;
    file->work.run = run;
    file->work.done = done;
    list_node_init(&file->work.node);
    return file;
}

static void submit(struct file_work *file)
{
    file->lost->works++;
    io_work_submit(file->lost->shard->loop, &file->work);
}

static void write_result_run(struct io_work *work)
{
    struct file_work *file = container_of(work, struct file_work, work);
    char path[PATH_BYTES_MAX];
    file->result =
        path_join(path, file->data_directory, LOST_BROKERS_RESULT_FILE) ? 0 : -ENAMETOOLONG;
    if (file->result == 0) {
        file->result = io_path_replace(path, file->text, file->length);
    }
}

static void write_result_done(struct io_work *work)
{
    struct file_work *file = container_of(work, struct file_work, work);
    file->lost->works--;
    if (file->result != 0) {
        trace_warn("%s/%s cannot be written: %s", file->data_directory, LOST_BROKERS_RESULT_FILE,
                   strerror(-file->result));
    }
    memory_free(file);
}

/* Counts lost brokers whose directories the controller still accepts.  There are some when an
 * earlier recovery ended before it told the controller. */
static uint32_t count_refusable(const struct lost_brokers *lost)
{
    const struct broker_shard *shard = lost->shard;
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    struct replica_group_view view;
    uint32_t count = 0;
    if (group == NULL || replica_leadership(group).leader == 0) {
        return 0;
    }
    replica_group_view(group, &view);
    for (uint32_t i = 0; i < lost->order.count; i++) {
        uint32_t id = lost->order.ids[i];
        const struct cluster_broker *broker = cluster_broker_find(shard->metadata, id);
        bool is_accepted = broker != NULL && !uuid_is_zero(&broker->directory.id);
        bool is_voter = member_role_of(&view, id, NULL) == MEMBER_VOTER;
        count += is_accepted && !is_voter && !broker_is_live(shard, id) ? 1 : 0;
    }
    return count;
}

static bool is_declared_lost(const struct lost_brokers_order *order, uint32_t broker_id)
{
    return array_has_id(order->ids, order->count, broker_id);
}

static bool is_offline(const struct lost_brokers *lost, uint32_t broker_id)
{
    return broker_id != lost->shard->broker_id && !is_declared_lost(&lost->order, broker_id) &&
           !peer_link_responds(lost->shard->links, broker_id);
}

/* Returns a member of the leaderless controller group that neither responds nor is declared lost,
 * or 0.  Such a broker may have applied metadata that a recovery would contradict.  A recovery
 * from the newest copy waits for every member by itself. */
static uint32_t find_offline_member(const struct lost_brokers *lost)
{
    const struct broker_shard *shard = lost->shard;
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    struct replica_group_view view;
    if (group == NULL || lost->order.is_from_newest) {
        return 0;
    }
    replica_group_view(group, &view);
    bool is_led = lost->census.controllers == 0 && view.leader != 0 &&
                  !is_declared_lost(&lost->order, view.leader);
    for (uint32_t i = 0; !is_led && i < view.member_count; i++) {
        if (is_offline(lost, view.members[i].node_id)) {
            return view.members[i].node_id;
        }
    }
    size_t position = 0;
    const struct cluster_broker *observer = NULL;
    while (!is_led && cluster_broker_count(shard->metadata) > RAFT_MEMBERS_MAX &&
           (observer = cluster_broker_next(shard->metadata, &position)) != NULL) {
        if (is_offline(lost, observer->id)) {
            return observer->id;
        }
    }
    return 0;
}

/* Returns a broker with a replica of the partition if the lost brokers had its majority, else 0. */
static uint32_t find_survivor(const struct lost_brokers *lost,
                              const struct cluster_partition *partition)
{
    uint32_t survivor = 0;
    uint32_t count = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (!is_declared_lost(&lost->order, partition->replicas[i])) {
            survivor = partition->replicas[i];
            count++;
        }
    }
    return 2 * count <= partition->replica_count && survivor != lost->shard->broker_id ? survivor
                                                                                       : 0;
}

/* Returns another broker on which the order would find something to recover, or 0. */
static uint32_t find_affected_broker(const struct lost_brokers *lost)
{
    uint32_t found = 0;
    size_t position = 0;
    const struct cluster_topic *topic = NULL;
    while ((topic = cluster_topic_next(lost->shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; found == 0 && i < topic->partition_count; i++) {
            found = find_survivor(lost, &topic->partitions[i]);
        }
    }
    return found;
}

static void write_result(struct lost_brokers *lost)
{
    const struct lost_brokers_census *census = &lost->census;
    struct file_work *file = file_work_new(lost, write_result_run, write_result_done);
    const struct {
        const char *name;
        uint64_t value;
    } lines[] = {
        {"recoverable", census->recoverable},
        {"controllers", census->controllers},
        {"led", census->led},
        {"whole", census->whole},
        {"voteless", census->voteless},
        {"recovering", census->recovering},
        {"leaderless", census->leaderless},
        {"refusable", count_refusable(lost)},
        {"refused", lost->is_given_up},
        {"gone", census->gone},
        {"offline_id", find_offline_member(lost)},
        {"affected_id", find_affected_broker(lost)},
        {"awaited_id", census->awaited_id},
        {"leaderless_group_id", census->leaderless_group_id},
    };
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        file->length +=
            (size_t)snprintf(file->text + file->length, sizeof file->text - file->length,
                             "%s %" PRIu64 "\n", lines[i].name, lines[i].value);
    }
    submit(file);
    lost->has_order = false;
}

/* ---- The groups of all shards ---- */

struct count_message {
    struct lost_brokers *lost;
    struct lost_brokers_order order;
    bool is_watch; /* only counts the groups that are still recovering */
    struct lost_brokers_census census;
};

/* An older copy of a replica can name members whose replicas were removed since, and these never
 * answer.  So a running broker counts as lost for a partition that the metadata does not give it.
 * If the metadata is behind and that broker has the newest copy, its answer still wins. */
static bool has_no_replica(const struct broker_shard *shard, uint64_t raft_group_id,
                           uint32_t broker_id)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    uint32_t position = 0;
    return shard->metadata_is_loaded && broker_id != shard->broker_id &&
           cluster_group_find(shard->metadata, raft_group_id, &topic, &number) &&
           !cluster_partition_find_replica(&topic->partitions[number], broker_id, &position) &&
           (broker_is_live(shard, broker_id) ||
            cluster_broker_find(shard->metadata, broker_id) == NULL);
}

/* Adds the members of a leaderless group that have no replica to the order, and notes in the census
 * a member for which the group must wait. */
static void judge_members(const struct broker_shard *shard, const struct replica_group *group,
                          struct lost_brokers_order *order, struct lost_brokers_census *census)
{
    struct replica_group_view view;
    replica_group_view(group, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        uint32_t id = view.members[i].node_id;
        if (id == shard->broker_id || is_declared_lost(order, id)) {
            continue;
        }
        if (order->is_from_newest && order->count < LOST_BROKERS_MAX &&
            has_no_replica(shard, replica_group_id(group), id)) {
            order->ids[order->count++] = id;
        } else if (!peer_link_responds(shard->links, id)) {
            census->awaited_id = id;
        }
    }
}

static void count_group(const struct broker_shard *shard, struct count_message *count,
                        struct replica_group *group)
{
    struct lost_brokers_census *census = &count->census;
    struct lost_brokers_order order = count->order;
    if (replica_leadership(group).leader == 0) {
        census->leaderless++;
        census->leaderless_group_id = replica_group_id(group);
        judge_members(shard, group, &order, census);
    }
    if (count->is_watch) {
        census->recovering += replica_group_is_recovering(group) ? 1 : 0;
        return;
    }
    enum replica_result result =
        order.is_from_newest
            ? replica_group_recover_from_newest(group, order.ids, order.count, !order.is_trial)
            : replica_group_recover(group, order.ids, order.count, !order.is_trial);
    if (result == REPLICA_OK) {
        census->recoverable++;
        census->controllers += replica_group_id(group) == CLUSTER_CONTROLLER_GROUP_ID ? 1 : 0;
    }
    census->led += result == REPLICA_BUSY ? 1 : 0;
    census->whole += result == REPLICA_BAD_REQUEST ? 1 : 0;
    census->voteless += result == REPLICA_NOT_READY ? 1 : 0;
}

static void take_count(struct lost_brokers *lost, bool is_watch);

static void counted(struct broker_shard *shard, const void *data)
{
    const struct count_message *count = data;
    struct lost_brokers *lost = count->lost;
    struct lost_brokers_census *sum = &lost->counted;
    (void)shard;
    sum->recoverable += count->census.recoverable;
    sum->controllers += count->census.controllers;
    sum->led += count->census.led;
    sum->whole += count->census.whole;
    sum->voteless += count->census.voteless;
    sum->starting += count->census.starting;
    sum->recovering += count->census.recovering;
    sum->leaderless += count->census.leaderless;
    if (count->census.leaderless > 0 && sum->awaited_id == 0) {
        sum->leaderless_group_id = count->census.leaderless_group_id;
        sum->awaited_id = count->census.awaited_id;
    }
    ensure(lost->shards_awaited > 0);
    if (--lost->shards_awaited > 0) {
        return;
    }
    if (!lost->has_order) {
        lost->has_started = sum->starting == 0;
        return;
    }
    if (count->is_watch) {
        lost->census.recovering = sum->recovering;
        lost->census.leaderless = sum->leaderless;
        lost->census.leaderless_group_id = sum->leaderless_group_id;
        lost->census.awaited_id = sum->awaited_id;
    } else {
        lost->census = *sum;
    }
    take_count(lost, count->is_watch);
}

static void count_groups(struct broker_shard *shard, const void *data)
{
    struct count_message count = *(const struct count_message *)data;
    struct replica_group *group = NULL;
    size_t position = 0;
    while ((group = replica_group_next(shard->replicas, &position)) != NULL) {
        count_group(shard, &count, group);
    }
    count.census.starting = replica_manager_is_starting_groups(shard->replicas) ? 1 : 0;
    if (count.lost != NULL) {
        shard_notify(shard, 0, counted, &count, sizeof count);
    }
}

/* Sends the order to all shards.  lost gets the sum of their counts; NULL: no sum is needed. */
static void post_to_shards(struct broker_shard *shard, struct lost_brokers *lost,
                           const struct lost_brokers_order *order, bool is_watch)
{
    const struct count_message count = {.lost = lost, .order = *order, .is_watch = is_watch};
    for (uint32_t to = 0; to < shard->broker->shard_count; to++) {
        shard_notify(shard, to, count_groups, &count, sizeof count);
    }
}

static void count_on_shards(struct lost_brokers *lost, bool is_watch)
{
    lost->counted = (struct lost_brokers_census){0};
    lost->shards_awaited = lost->shard->broker->shard_count;
    post_to_shards(lost->shard, lost, &lost->order, is_watch);
}

void lost_brokers_follow(struct broker_shard *shard, const struct lost_brokers_order *order)
{
    post_to_shards(shard, NULL, order, false);
}

/* Tells all connected brokers.  A broker that serves only version 0 gets no order of version 1. */
static void notify_others(struct lost_brokers *lost)
{
    struct recover_groups_request request;
    recover_groups_request_init(&request);
    request.broker_ids = lost->order.ids;
    request.broker_ids_count = (int32_t)lost->order.count;
    request.from_newest_copy = lost->order.is_from_newest;
    int16_t version = lost->order.is_from_newest ? 1 : 0;
    struct wire_writer writer;
    peer_request_frame_begin(&writer, RECOVER_GROUPS_TYPE, 0);
    peer_request_frame_set_version(&writer, version);
    recover_groups_request_encode(&request, version, &writer);
    peer_links_send_written(lost->shard->links, &writer);
}

/* ---- The controller ---- */

static void controller_responded(void *context, enum wire_error error, struct wire_cursor *cursor)
{
    struct lost_brokers *lost = context;
    struct give_up_directories_response message;
    lost->is_giving_up = false;
    if (error == WIRE_ERROR_NONE) {
        lost->is_given_up = give_up_directories_response_decode(&message, 0, cursor) &&
                            message.error_code == WIRE_ERROR_NONE;
        lost->census.gone = lost->is_given_up ? (uint32_t)message.partitions_gone : 0;
    }
}

static void send_give_up(struct lost_brokers *lost)
{
    struct give_up_directories_request request;
    struct wire_writer body;
    give_up_directories_request_init(&request);
    request.broker_ids = lost->order.ids;
    request.broker_ids_count = (int32_t)lost->order.count;
    wire_writer_init(&body, 64);
    give_up_directories_request_encode(&request, 0, &body);
    lost->is_giving_up = true;
    forward_to_controller(lost->shard, GIVE_UP_DIRECTORIES_TYPE, 0, &body, GIVE_UP_TIMEOUT_MS,
                          controller_responded, lost);
}

/* ---- The order ---- */

/* Returns true when all recoveries of this broker have ended, and that of the controller group has
 * brought no leader. */
static bool has_failed(const struct lost_brokers *lost, uint64_t now_ns)
{
    const struct replica_group *group =
        replica_group_find(lost->shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    return !lost->order.is_from_newest && lost->census.controllers > 0 &&
           lost->census.recovering == 0 && now_ns >= lost->deadline_ns - ORDER_NS + FAILURE_NS &&
           group != NULL && replica_leadership(group).leader == 0;
}

static void take_count(struct lost_brokers *lost, bool is_watch)
{
    uint64_t now_ns = io_now_ns(lost->shard->loop);
    /* A copy that cannot compare logs waits for a leader without recovering. */
    bool waits =
        lost->census.recovering > 0 || (lost->order.is_from_newest && lost->census.leaderless > 0);
    bool is_recovered =
        is_watch && !waits && lost->is_given_up && given_up_keeper_is_up_to_date(&lost->keeper);
    bool is_done = lost->order.is_trial ? lost->census.led == 0 && find_offline_member(lost) == 0
                                        : is_recovered || has_failed(lost, now_ns);
    if (is_done || now_ns >= lost->deadline_ns) {
        write_result(lost);
    }
}

static void begin(struct lost_brokers *lost, const struct lost_brokers_order *order)
{
    char ids[LOST_BROKERS_TEXT_BYTES];
    lost->order = *order;
    lost->has_order = true;
    lost->is_given_up = false;
    lost->deadline_ns = io_now_ns(lost->shard->loop) + (order->is_trial ? TRIAL_NS : ORDER_NS);
    if (!order->is_trial && order->is_from_newest) {
        trace_warn("An operator has ordered that groups without a voting majority continue from "
                   "their newest copy");
    }
    if (!order->is_trial && order->count > 0) {
        trace_warn(
            "An operator has declared brokers %s lost: groups without a majority continue with "
            "the replicas that are left",
            lost_brokers_text(order, ids));
    }
    count_on_shards(lost, false);
}

static void read_order_run(struct io_work *work)
{
    struct file_work *file = container_of(work, struct file_work, work);
    char path[PATH_BYTES_MAX];
    file->result =
        path_join(path, file->data_directory, LOST_BROKERS_ORDER_FILE) ? 0 : -ENAMETOOLONG;
    if (file->result == 0) {
        file->result = io_path_read(path, LOST_BROKERS_FILE_BYTES_MAX, &file->content);
    }
    if (file->result == 0) {
        file->result = io_path_remove(path);
    }
    if (file->result == 0) {
        file->result = io_directory_sync(file->data_directory); /* the order is carried out once */
    }
}

static void read_order_done(struct io_work *work)
{
    struct file_work *file = container_of(work, struct file_work, work);
    struct lost_brokers *lost = file->lost;
    struct lost_brokers_order order;
    lost->works--;
    if (file->result != 0 && file->result != -ENOENT) {
        trace_warn("%s/%s cannot be read and removed: %s", file->data_directory,
                   LOST_BROKERS_ORDER_FILE, strerror(-file->result));
    } else if (file->result == 0 &&
               !lost_brokers_order_parse(&order, (const char *)file->content->data,
                                         file->content->length_bytes)) {
        trace_warn(
            "%s/%s is not a valid order and is ignored: write it with flotilla cluster recover",
            file->data_directory, LOST_BROKERS_ORDER_FILE);
    } else if (file->result == 0) {
        begin(lost, &order);
    }
    if (file->content != NULL) {
        buf_release(file->content);
    }
    memory_free(file);
}

void lost_brokers_pass(struct lost_brokers *lost)
{
    uint64_t now_ns = io_now_ns(lost->shard->loop);
    lost->keeper.shard = lost->shard;
    given_up_keeper_pass(&lost->keeper);
    if (now_ns < lost->look_again_ns || lost->works > 0 || lost->shards_awaited > 0) {
        return;
    }
    lost->look_again_ns = now_ns + LOOK_NS;
    if (!lost->has_started) {
        count_on_shards(lost, true);
    } else if (!lost->has_order) {
        submit(file_work_new(lost, read_order_run, read_order_done));
    } else if (lost->order.is_trial) {
        count_on_shards(lost, false);
    } else {
        if (lost->order.is_from_newest) {
            /* Every copy needs this order at the same time, and it spares a voting majority. */
            lost_brokers_follow(lost->shard, &lost->order);
            notify_others(lost);
        } else if (now_ns < lost->deadline_ns - ORDER_NS + NOTIFY_OTHERS_NS) {
            notify_others(lost);
        }
        if (!lost->is_given_up && !lost->is_giving_up) {
            send_give_up(lost);
        }
        count_on_shards(lost, true);
    }
}

bool lost_brokers_is_idle(const struct lost_brokers *lost)
{
    return given_up_keeper_is_idle(&lost->keeper) && lost->works == 0 &&
           lost->shards_awaited == 0 && !lost->is_giving_up;
}
