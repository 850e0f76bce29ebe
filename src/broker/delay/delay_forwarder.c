/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_forwarder.c -- the leader of a delay topic's partition forwards the records that are due.
 *
 *     NEW -> IDLE -> PLANNED -> ANNOUNCED -> SENT -> IDLE
 *
 * A round is announced in the partition's own log before any of its records leaves.  The
 * announcement names the records, the producer id and the epoch.  So a later leader sends the same
 * batches, and the target appends them once.  The next announcement says that the round is over.
 *
 * A partition of the target that does not confirm its batch is left behind as a straggler, and its
 * append goes on beside the later rounds.  A new leader builds that batch again between two rounds:
 *
 *     IDLE -> REPEATING -> IDLE
 *
 * Every event only sets the timer, and all work begins in take_turn().  Nothing changes while a
 * read is under way.
 */
#include "base/task.h"
#include "broker/delay/partition_delay.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/delay/delay_round.h"
#include "broker/delay/delay_status.h"
#include "broker/partition/appender.h"
#include "broker/peer/cluster_time.h"
#include "broker/remote/producer_ids.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"

#include <inttypes.h>
#include <string.h>

#define MS 1000000ull
#define NEVER UINT64_MAX
#define ROUND_PAUSE_NS (5 * MS) /* between two announcements, so that a round has many records */
#define RETRY_NS (20 * MS)
#define LOOK_NS (1000 * MS)      /* at the clock and the target; also the pause after a failure */
#define CLOSE_NS (1000 * MS)     /* without a further round, until the end of one is stored */
#define STRAGGLER_NS (1000 * MS) /* for which a round waits for a partition of the target */
#define OBSTACLE_NS (5000 * MS)  /* longer than an election */
#define STALL_NS (30000 * MS)
#define STRAGGLERS_PER_PAUSE 16 /* so many enlarge each announcement enough for another pause */
#define READ_BYTES (512u * 1024)
#define ROUND_BYTES_MAX (1024 * 1024)
#define ORIGIN_BYTES 48 /* growth of the headers, without the topic's name */

enum phase { PHASE_NEW, PHASE_IDLE, PHASE_PLANNED, PHASE_ANNOUNCED, PHASE_SENT, PHASE_REPEATING };

struct delay_append {
    struct append append;
    struct list_node node;
    struct delay_forwarder *forwarder;
    /* For a stuck straggler: */
    uint64_t stuck_ns; /* 0: the append belongs to the open round */
    enum { APPEND_RUNS, APPEND_NEEDS_BATCH, APPEND_ARRIVED, APPEND_VOID } state;
    uint64_t repeat_ns; /* with APPEND_NEEDS_BATCH */
};

struct delay_forwarder {
    struct partition *partition; /* NULL: the forwarder has ended, and its last read frees it */
    struct broker_shard *shard;
    uint64_t term;
    enum phase phase;
    struct io_timer timer;
    struct delay_schedule schedule;
    struct delay_round round;
    struct record_read scan;
    bool is_scanning;
    bool has_caught_up;            /* the scan has reached the end of the log once */
    bool is_unreadable;            /* the last read has failed */
    uint64_t batch_offsets;        /* records in the batch that was scanned last */
    struct list appends;           /* of the open round */
    struct list stragglers;        /* the append of each stuck one, the oldest first */
    struct delay_append *repeated; /* in PHASE_REPEATING */
    enum wire_error refusal;       /* of an append of this round */
    struct producer_id_wait producer_wait;
    uint64_t awaited_offset; /* behind the newest progress in the log; 0: unknown */
    uint64_t announced_ns;
    uint64_t sent_ns;
    uint64_t paused_until_ns;
    uint64_t due_since_ns; /* since when records are due and no round has ended; 0: none is due */
    bool doubts_time;      /* the clocks are so far apart that the partition refuses records */
    bool is_stalled;
    uint64_t counted; /* the share in the gauge of waiting records */
};

static void delay_forwarder_wake(struct delay_forwarder *forwarder)
{
    if (forwarder != NULL) {
        io_timer_start(forwarder->shard->loop, &forwarder->timer, 0);
    }
}

static uint64_t now_ns(const struct delay_forwarder *forwarder)
{
    return io_now_ns(forwarder->shard->loop);
}

static struct log *log_of(const struct delay_forwarder *forwarder)
{
    return replica_group_log(forwarder->partition->group);
}

/* Returns NULL while no record may leave. */
static const struct cluster_topic *target_of(const struct delay_forwarder *forwarder)
{
    if (forwarder->partition->rules.is_delay_paused) {
        return NULL;
    }
    return cluster_delay_target(forwarder->shard->metadata, &forwarder->partition->spec.topic_id);
}

static bool is_committed(const struct delay_forwarder *forwarder)
{
    return replica_high_watermark(forwarder->partition->group) >= forwarder->awaited_offset;
}

/* Returns false while this broker's metadata is older than that of the announcing leader. */
static bool knows_route(const struct delay_forwarder *forwarder)
{
    return cluster_next_group_id(forwarder->shard->metadata) >
           (uint64_t)forwarder->schedule.progress.route.newest_group_id;
}

static bool has_other_target(const struct delay_forwarder *forwarder)
{
    const struct cluster_topic *target = target_of(forwarder);
    return target != NULL &&
           !uuid_equal(&target->id, &forwarder->schedule.progress.route.target_id);
}

static void forwarder_free(struct delay_forwarder *forwarder)
{
    delay_round_clear(&forwarder->round);
    delay_schedule_free(&forwarder->schedule);
    memory_free(forwarder);
}

/* ---- Reads ---- */

static bool is_reading(const struct delay_forwarder *forwarder)
{
    return forwarder->is_scanning || forwarder->round.read_count > 0;
}

static void end_read(struct delay_forwarder *forwarder, enum wire_error error)
{
    forwarder->is_unreadable = error == WIRE_ERROR_KAFKA_STORAGE_ERROR;
    if (forwarder->is_unreadable) {
        forwarder->paused_until_ns = now_ns(forwarder) + LOOK_NS;
    }
    if (is_reading(forwarder)) {
        return;
    }
    if (forwarder->partition == NULL) {
        forwarder_free(forwarder);
    } else {
        delay_forwarder_wake(forwarder);
    }
}

static void round_read(struct delay_round *round, enum wire_error error)
{
    end_read(container_of(round, struct delay_forwarder, round), error);
}

static void visit(struct record_read *read, const struct wire_batch *batch,
                  const struct wire_record *record)
{
    struct delay_forwarder *forwarder = container_of(read, struct delay_forwarder, scan);
    int64_t due_ms;
    (void)delay_record_due(batch, record, &due_ms);
    const struct partition_spec *source = &read->partition->spec;
    const struct delay_progress *progress = &forwarder->schedule.progress;
    const struct delay_route route = {.partition_count = progress->straggler_partition_count,
                                      .spreads = true};
    int64_t offset = batch->base_offset + record->offset_delta;
    delay_schedule_add(&forwarder->schedule, offset, due_ms,
                       (size_t)record->encoded.length + ORIGIN_BYTES + strlen(source->topic),
                       progress->straggler_count > 0
                           ? delay_partition_of(source, &route, record->key, offset)
                           : 0);
    forwarder->batch_offsets = (uint64_t)batch->record_count;
}

static void scanned(struct record_read *read, enum wire_error error)
{
    struct delay_forwarder *forwarder = container_of(read, struct delay_forwarder, scan);
    forwarder->is_scanning = false;
    delay_schedule_scanned(&forwarder->schedule, (int64_t)read->offset);
    forwarder->has_caught_up |= read->offset >= read->end_offset;
    if (error == WIRE_ERROR_CORRUPT_MESSAGE) { /* only a batch from before delay.target */
        trace_error("partition %s-%" PRIu32 ": the batch before offset %" PRIu64
                    " cannot be decompressed, so its records are not forwarded",
                    read->partition->spec.topic, read->partition->spec.partition, read->offset);
    }
    end_read(forwarder, error);
}

static void scan(struct delay_forwarder *forwarder)
{
    const struct delay_schedule *schedule = &forwarder->schedule;
    int64_t end_offset =
        delay_schedule_scan_end(schedule, (int64_t)partition_stable_offset(forwarder->partition));
    if (schedule->scanned_offset < end_offset) {
        forwarder->scan = (struct record_read){.offset = (uint64_t)schedule->scanned_offset,
                                               .end_offset = (uint64_t)end_offset,
                                               .bytes_max = READ_BYTES,
                                               .skips_aborted = true,
                                               .visit = visit,
                                               .done = scanned};
        forwarder->is_scanning = true;
        record_read_start(forwarder->partition, &forwarder->scan);
    } else {
        forwarder->has_caught_up = true;
    }
}

/* ---- Appends ---- */

static struct delay_append *append_at(struct list_node *node)
{
    return node != NULL ? container_of(node, struct delay_append, node) : NULL;
}

static struct delay_append *add_append(struct delay_forwarder *forwarder, struct list *list)
{
    struct delay_append *own = memory_allocate_zeroed(sizeof *own);
    own->forwarder = forwarder;
    list_append(list, &own->node);
    return own;
}

static void drop_append(struct delay_append *own)
{
    append_cancel(&own->append);
    list_remove(&own->node);
    memory_free(own);
}

static void cancel_appends(struct list *appends)
{
    while (!list_is_empty(appends)) {
        drop_append(append_at(list_first(appends)));
    }
}

static bool rejects_producer(enum wire_error error)
{
    return error == WIRE_ERROR_INVALID_PRODUCER_EPOCH ||
           error == WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
           error == WIRE_ERROR_INVALID_TXN_STATE;
}

static void appended(struct append *append, enum wire_error error)
{
    struct delay_append *own = container_of(append, struct delay_append, append);
    struct delay_forwarder *forwarder = own->forwarder;
    delay_forwarder_wake(forwarder);
    if (own->stuck_ns == 0) {
        forwarder->refusal = error != WIRE_ERROR_NONE ? error : forwarder->refusal;
        drop_append(own);
    } else if (error == WIRE_ERROR_NONE) {
        own->state = APPEND_ARRIVED;
    } else if (error == WIRE_ERROR_UNKNOWN_TOPIC_ID || rejects_producer(error)) {
        own->state = APPEND_VOID;
    } else {
        own->state = APPEND_NEEDS_BATCH;
        own->repeat_ns = now_ns(forwarder) + LOOK_NS;
        append->obstacle = error;
    }
}

/* Starts an append for each batch of the collected records, or the one of a stuck straggler.
 * Returns false when the target is gone. */
static bool send_batches(struct delay_forwarder *forwarder, const struct delay_route *route,
                         struct delay_append *straggler, int64_t time_ms)
{
    const struct cluster_topic *target =
        cluster_topic_find_id(forwarder->shard->metadata, &route->target_id);
    if (target == NULL) {
        return false;
    }
    const struct delay_sending sending = {&forwarder->partition->spec, route, &target->rules,
                                          time_ms,
                                          straggler == NULL ? &forwarder->schedule.progress : NULL};
    struct append append = {.topic_id = route->target_id,
                            .writer = TOPIC_WRITER_DELAY,
                            .has_producer = true,
                            .producer = {route->producer_id, route->producer_epoch},
                            .done = appended};
    while ((append.batch =
                delay_round_take_batch(&forwarder->round, &sending, &append.partition)) != NULL) {
        ensure(straggler == NULL || append.partition == straggler->append.partition);
        struct delay_append *own =
            straggler != NULL ? straggler : add_append(forwarder, &forwarder->appends);
        own->append = append;
        own->state = APPEND_RUNS;
        append_start(forwarder->shard, &own->append);
    }
    return true;
}

/* ---- Stragglers ---- */

static void load_stragglers(struct delay_forwarder *forwarder)
{
    const struct delay_progress *progress = &forwarder->schedule.progress;
    for (uint32_t i = 0; i < progress->straggler_count; i++) {
        if (progress->stragglers[i].is_stuck) {
            struct delay_append *own = add_append(forwarder, &forwarder->stragglers);
            own->append.partition = progress->stragglers[i].partition;
            own->append.obstacle = WIRE_ERROR_LEADER_NOT_AVAILABLE;
            own->stuck_ns = now_ns(forwarder);
            own->state = APPEND_NEEDS_BATCH;
        }
    }
}

/* Leaves the partitions behind whose appends still run, as far as the progress has room. */
static void leave_behind(struct delay_forwarder *forwarder)
{
    struct delay_schedule *schedule = &forwarder->schedule;
    struct delay_append *own;
    if (!schedule->progress.route.spreads ||
        cluster_feature_level(forwarder->shard->metadata, CLUSTER_FEATURE_FLOTILLA) <
            CLUSTER_LEVEL_SAFE_DEFAULTS) {
        return;
    }
    while ((own = append_at(list_first(&forwarder->appends))) != NULL &&
           delay_schedule_leave_behind(schedule, own->append.partition)) {
        own->stuck_ns = forwarder->sent_ns;
        list_remove(&own->node);
        list_append(&forwarder->stragglers, &own->node);
    }
}

/* Releases the stragglers whose append has ended, and all when the target was replaced.  Returns
 * one whose batch must be built again, or NULL. */
static struct delay_append *release_stragglers(struct delay_forwarder *forwarder)
{
    struct delay_append *repeated = NULL;
    struct list stuck;
    list_init_from(&stuck, &forwarder->stragglers);
    bool gives_up = !list_is_empty(&stuck) && knows_route(forwarder) && has_other_target(forwarder);
    for (struct delay_append *own; (own = append_at(list_take_first(&stuck))) != NULL;) {
        list_append(&forwarder->stragglers, &own->node);
        if (gives_up || own->state == APPEND_ARRIVED || own->state == APPEND_VOID) {
            counter_add(&forwarder->shard->stats.delay.forwarded,
                        delay_schedule_release(&forwarder->schedule, own->append.partition,
                                               own->state == APPEND_ARRIVED));
            drop_append(own);
        } else if (own->state == APPEND_NEEDS_BATCH && now_ns(forwarder) >= own->repeat_ns) {
            repeated = own;
        }
    }
    return repeated;
}

/* ---- The phases: each returns the time until it needs the next turn ---- */

static bool propose(struct delay_forwarder *forwarder, const struct delay_progress *progress,
                    int64_t time_ms)
{
    struct buf *batch = delay_progress_batch(progress, time_ms);
    uint64_t end_offset = partition_propose_own(forwarder->partition, batch);
    buf_release(batch);
    if (end_offset > 0) {
        forwarder->awaited_offset = end_offset;
        forwarder->announced_ns = now_ns(forwarder);
    }
    return end_offset > 0;
}

/* An earlier forwarder of this term may have left a progress that is not committed yet. */
static uint64_t load(struct delay_forwarder *forwarder)
{
    const struct delay_progress *progress = &delay_of(forwarder->partition)->progress;
    if (forwarder->awaited_offset == 0) {
        forwarder->awaited_offset = log_next_offset(log_of(forwarder));
    }
    if (!is_committed(forwarder)) {
        return NEVER;
    }
    delay_schedule_init(&forwarder->schedule, progress);
    load_stragglers(forwarder);
    forwarder->phase = forwarder->schedule.progress.is_open ? PHASE_ANNOUNCED : PHASE_IDLE;
    return 0;
}

static size_t round_bytes_max(const struct delay_forwarder *forwarder)
{
    int64_t bytes =
        cluster_delay_limits(forwarder->shard->metadata, &forwarder->partition->spec.topic_id)
            .message_bytes_max;
    return (size_t)(bytes < ROUND_BYTES_MAX ? bytes : ROUND_BYTES_MAX);
}

/* Stores the end of the last round, and frees for retention what has been forwarded. */
static uint64_t close_round(struct delay_forwarder *forwarder, int64_t time_ms)
{
    const struct delay_progress *stored = &delay_of(forwarder->partition)->progress;
    const struct delay_progress *progress = &forwarder->schedule.progress;
    if (!is_committed(forwarder) ||
        (!stored->is_open && stored->oldest_offset >= progress->oldest_offset &&
         stored->straggler_count == progress->straggler_count)) {
        return NEVER;
    }
    uint64_t since_ns = now_ns(forwarder) - forwarder->announced_ns;
    if (since_ns < CLOSE_NS) {
        return CLOSE_NS - since_ns;
    }
    return propose(forwarder, progress, time_ms) ? NEVER : RETRY_NS;
}

static uint64_t plan(struct delay_forwarder *forwarder, struct time_range time)
{
    struct delay_schedule *schedule = &forwarder->schedule;
    forwarder->repeated = release_stragglers(forwarder);
    if (forwarder->repeated != NULL) {
        forwarder->phase = PHASE_REPEATING;
        return 0;
    }
    uint64_t since_ns = now_ns(forwarder) - forwarder->announced_ns;
    uint64_t rest_ns =
        ROUND_PAUSE_NS * (1 + schedule->progress.straggler_count / STRAGGLERS_PER_PAUSE);
    if (since_ns < rest_ns) {
        return rest_ns - since_ns;
    }
    if (delay_schedule_begin_round(schedule, time.earliest_ms, round_bytes_max(forwarder))) {
        forwarder->phase = PHASE_PLANNED;
        return 0;
    }
    uint64_t pause_ns = close_round(forwarder, time.latest_ms);
    if (schedule->heap.count == 0 && list_is_empty(&forwarder->stragglers)) {
        return pause_ns;
    }
    uint64_t due_ms = (uint64_t)delay_schedule_next_ms(schedule) - (uint64_t)time.earliest_ms;
    uint64_t look_ns = due_ms < LOOK_NS / MS ? due_ms * MS : LOOK_NS;
    return look_ns < pause_ns ? look_ns : pause_ns;
}

static void producer_id_taken(struct producer_id_wait *wait, int64_t producer_id)
{
    struct delay_forwarder *forwarder = container_of(wait, struct delay_forwarder, producer_wait);
    forwarder->schedule.progress.route.producer_id = producer_id;
    forwarder->schedule.progress.route.producer_epoch = 0;
    if (producer_id >= 0) {
        delay_forwarder_wake(forwarder);
    }
}

static uint64_t announce(struct delay_forwarder *forwarder, struct time_range time)
{
    struct delay_progress progress = forwarder->schedule.progress;
    const struct cluster_topic *target = target_of(forwarder);
    if (target == NULL || list_is_linked(&forwarder->producer_wait.node)) {
        return LOOK_NS;
    }
    if (progress.route.producer_id < 0 || progress.route.producer_epoch >= INT16_MAX - 1) {
        producer_ids_take(forwarder->shard, &forwarder->producer_wait);
        return LOOK_NS;
    }
    if (list_is_empty(&forwarder->stragglers)) {
        progress.route.target_id = target->id;
        progress.route.partition_count = (int32_t)target->partition_count;
        progress.route.newest_group_id =
            (int64_t)target->partitions[target->partition_count - 1].raft_group_id;
    } else if (has_other_target(forwarder)) { /* only plan() can release the stragglers */
        delay_schedule_cancel_round(&forwarder->schedule);
        forwarder->phase = PHASE_IDLE;
        return RETRY_NS;
    }
    progress.route.producer_epoch++;
    progress.route.spreads = true;
    if (!propose(forwarder, &progress, time.latest_ms)) {
        return RETRY_NS;
    }
    forwarder->schedule.progress = progress;
    forwarder->phase = PHASE_ANNOUNCED;
    return 0;
}

/* Reads the records of the round.  Returns true when they may leave, and else sets the pause. */
static bool is_collected(struct delay_forwarder *forwarder, uint64_t *pause_ns)
{
    bool reads = delay_round_read(&forwarder->round, forwarder->partition,
                                  log_start_offset(log_of(forwarder)));
    *pause_ns = reads ? 0 : RETRY_NS;
    return !reads && is_committed(forwarder) && knows_route(forwarder);
}

/* Reads the records while the announcement is being committed. */
static uint64_t send_round(struct delay_forwarder *forwarder, struct time_range time)
{
    const struct delay_schedule *schedule = &forwarder->schedule;
    uint64_t pause_ns;
    if (forwarder->round.copies == NULL) {
        delay_round_init(&forwarder->round, &schedule->round, forwarder->batch_offsets, round_read);
    }
    if (!is_collected(forwarder, &pause_ns)) {
        return pause_ns;
    }
    bool has_target = send_batches(forwarder, &schedule->progress.route, NULL, time.latest_ms);
    forwarder->refusal = has_target ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_TOPIC_ID;
    forwarder->sent_ns = now_ns(forwarder);
    forwarder->phase = PHASE_SENT;
    return 0;
}

/* Sends the batch of a stuck straggler again, with the producer and the epoch of its round. */
static uint64_t repeat_batch(struct delay_forwarder *forwarder, struct time_range time)
{
    const struct delay_schedule *schedule = &forwarder->schedule;
    struct delay_append *own = forwarder->repeated;
    uint64_t pause_ns;
    if (forwarder->round.copies == NULL) {
        struct delay_entries entries = delay_schedule_stuck_batch(schedule, own->append.partition);
        delay_round_init(&forwarder->round, &entries, forwarder->batch_offsets, round_read);
        memory_free(entries.at);
    }
    if (!is_collected(forwarder, &pause_ns)) {
        return pause_ns;
    }
    const struct delay_straggler *straggler =
        delay_straggler_find(&schedule->progress, own->append.partition);
    struct delay_route route = schedule->progress.route;
    route.producer_id = straggler->producer_id;
    route.producer_epoch = straggler->producer_epoch;
    own->state = APPEND_VOID; /* stays so when the target or all records are deleted */
    (void)send_batches(forwarder, &route, own, time.latest_ms);
    delay_round_clear(&forwarder->round);
    forwarder->phase = PHASE_IDLE;
    return 0;
}

/* A new announcement may repeat records, so only a deleted or replaced target, or a producer that
 * the target rejects, leads to one. */
static uint64_t recover(struct delay_forwarder *forwarder)
{
    enum wire_error refusal = forwarder->refusal;
    bool is_rejected = rejects_producer(refusal);
    cancel_appends(&forwarder->appends);
    delay_round_clear(&forwarder->round);
    if (is_rejected) {
        forwarder->schedule.progress.route.producer_id = -1;
    }
    bool is_gone = refusal == WIRE_ERROR_UNKNOWN_TOPIC_ID || has_other_target(forwarder);
    forwarder->phase = is_rejected || is_gone ? PHASE_PLANNED : PHASE_ANNOUNCED;
    forwarder->paused_until_ns = now_ns(forwarder) + LOOK_NS;
    return LOOK_NS;
}

static uint64_t finish(struct delay_forwarder *forwarder)
{
    if (forwarder->refusal != WIRE_ERROR_NONE) {
        return recover(forwarder);
    }
    uint64_t waited_ns = now_ns(forwarder) - forwarder->sent_ns;
    if (waited_ns >= STRAGGLER_NS) {
        leave_behind(forwarder);
    }
    if (!list_is_empty(&forwarder->appends)) {
        return waited_ns < STRAGGLER_NS                                  ? STRAGGLER_NS - waited_ns
               : waited_ns >= OBSTACLE_NS && has_other_target(forwarder) ? recover(forwarder)
                                                                         : LOOK_NS;
    }
    counter_add(&forwarder->shard->stats.delay.forwarded,
                delay_round_hold(&forwarder->round, &forwarder->schedule));
    delay_round_clear(&forwarder->round);
    delay_schedule_end_round(&forwarder->schedule);
    forwarder->due_since_ns = 0;
    forwarder->phase = PHASE_IDLE;
    return 0;
}

/* ---- Turns ---- */

/* Returns the newest answer of the target that holds up records, or NONE. */
static enum wire_error answer_of_target(struct delay_forwarder *forwarder)
{
    const struct delay_append *first = append_at(list_first(
        list_is_empty(&forwarder->stragglers) ? &forwarder->appends : &forwarder->stragglers));
    return first != NULL && forwarder->refusal == WIRE_ERROR_NONE ? first->append.obstacle
                                                                  : forwarder->refusal;
}

static enum delay_obstacle obstacle_of(struct delay_forwarder *forwarder)
{
    const struct cluster_topic *target = target_of(forwarder);
    enum wire_error answer = answer_of_target(forwarder);
    if (forwarder->is_unreadable) {
        return DELAY_OBSTACLE_UNREADABLE;
    }
    if (target == NULL) {
        return forwarder->partition->rules.is_delay_paused ? DELAY_OBSTACLE_PAUSED
                                                           : DELAY_OBSTACLE_TARGET_MISSING;
    }
    if (forwarder->doubts_time && (forwarder->phase == PHASE_IDLE || target->rules.delays)) {
        return DELAY_OBSTACLE_CLOCKS;
    }
    if (target->rules.is_mirror || target->is_internal) {
        return DELAY_OBSTACLE_TARGET_READ_ONLY;
    }
    if (forwarder->schedule.progress.route.producer_id < 0 ||
        list_is_linked(&forwarder->producer_wait.node)) {
        return DELAY_OBSTACLE_NO_PRODUCER_ID;
    }
    return answer == WIRE_ERROR_NONE                  ? DELAY_OBSTACLE_PROGRESS_NOT_STORED
           : answer == DELAY_ERROR_FULL               ? DELAY_OBSTACLE_TARGET_FULL
           : answer == WIRE_ERROR_KAFKA_STORAGE_ERROR ? DELAY_OBSTACLE_TARGET_DISK
           : wire_error_is_retriable(answer)          ? DELAY_OBSTACLE_TARGET_UNAVAILABLE
                                                      : DELAY_OBSTACLE_TARGET_REFUSES;
}

static bool has_stood_for(struct delay_forwarder *forwarder, uint64_t duration_ns)
{
    const struct delay_append *oldest = append_at(list_first(&forwarder->stragglers));
    return (forwarder->due_since_ns != 0 &&
            now_ns(forwarder) - forwarder->due_since_ns >= duration_ns) ||
           (oldest != NULL && now_ns(forwarder) - oldest->stuck_ns >= duration_ns);
}

bool delay_status_of(const struct partition *partition, struct delay_status *status)
{
    const struct partition_delay *delay = delay_of(partition);
    if (delay == NULL || delay->forwarder == NULL) {
        return false;
    }
    struct delay_forwarder *forwarder = delay->forwarder;
    const struct delay_schedule *schedule = &forwarder->schedule;
    int64_t due_ms = delay_schedule_earliest_ms(schedule);
    *status = (struct delay_status){.waiting_count = delay_schedule_count(schedule),
                                    .next_due_ms = due_ms < INT64_MAX ? due_ms : -1,
                                    .is_complete = forwarder->has_caught_up,
                                    .obstacle = has_stood_for(forwarder, OBSTACLE_NS)
                                                    ? obstacle_of(forwarder)
                                                    : DELAY_OBSTACLE_NONE};
    return true;
}

static void set_gauges(struct delay_forwarder *forwarder, uint64_t count, bool is_stalled)
{
    struct delay_stats *stats = &forwarder->shard->stats.delay;
    counter_add(&stats->waiting, count - forwarder->counted);
    counter_add(&stats->stalled, (uint64_t)is_stalled - (uint64_t)forwarder->is_stalled);
    forwarder->counted = count;
    forwarder->is_stalled = is_stalled;
}

static void report(struct delay_forwarder *forwarder)
{
    const struct delay_schedule *schedule = &forwarder->schedule;
    bool has_work = (schedule->progress.is_open && delay_schedule_is_loaded(schedule)) ||
                    forwarder->is_unreadable || forwarder->doubts_time;
    if (!has_work) {
        forwarder->due_since_ns = 0;
    } else if (forwarder->due_since_ns == 0) {
        forwarder->due_since_ns = now_ns(forwarder);
    }
    bool is_stalled = has_stood_for(forwarder, STALL_NS);
    if (is_stalled && !forwarder->is_stalled) {
        trace_warn("partition %s-%" PRIu32 " cannot forward its delayed records because %s",
                   forwarder->partition->spec.topic, forwarder->partition->spec.partition,
                   delay_obstacle_text(obstacle_of(forwarder)));
    }
    set_gauges(forwarder, delay_schedule_count(schedule), is_stalled);
}

static uint64_t work(struct delay_forwarder *forwarder, struct time_range time)
{
    if (forwarder->phase == PHASE_NEW) {
        return load(forwarder);
    }
    delay_schedule_forget(&forwarder->schedule, (int64_t)log_start_offset(log_of(forwarder)));
    uint64_t pause_ns = LOOK_NS;
    if (delay_schedule_is_loaded(&forwarder->schedule)) {
        pause_ns = forwarder->phase == PHASE_IDLE        ? plan(forwarder, time)
                   : forwarder->phase == PHASE_PLANNED   ? announce(forwarder, time)
                   : forwarder->phase == PHASE_ANNOUNCED ? send_round(forwarder, time)
                   : forwarder->phase == PHASE_SENT      ? finish(forwarder)
                                                         : repeat_batch(forwarder, time);
    }
    if (pause_ns > 0) {
        scan(forwarder);
    }
    return pause_ns;
}

static void take_turn(struct io_timer *timer)
{
    task_begin("delay_forwarder");
    struct delay_forwarder *forwarder = container_of(timer, struct delay_forwarder, timer);
    const struct partition *partition = forwarder->partition;
    struct broker_shard *shard = forwarder->shard;
    struct time_range time;
    uint64_t pause_ns = RETRY_NS;
    if (!is_reading(forwarder) && now_ns(forwarder) >= forwarder->paused_until_ns &&
        partition->state == PARTITION_RUNNING && !shard->is_closing &&
        replica_group_is_running(shard->replicas, partition->spec.raft_group_id) &&
        cluster_time(shard, &time)) {
        forwarder->doubts_time = delay_doubts_time(shard, time);
        if (forwarder->doubts_time) { /* keeps a doubted step out of the timestamps */
            int64_t steady_ms = steady_clock_ms(&shard->steady_clock, io_boot_ns(shard->loop));
            steady_ms = steady_ms > time.earliest_ms ? steady_ms : time.earliest_ms;
            time.latest_ms = steady_ms < time.latest_ms ? steady_ms : time.latest_ms;
        }
        time.earliest_ms += shard->age_lead_ms; /* an injected fault */
        pause_ns = work(forwarder, time);
        pause_ns = forwarder->doubts_time && pause_ns > LOOK_NS ? LOOK_NS : pause_ns;
    }
    report(forwarder);
    if (pause_ns != NEVER && !is_reading(forwarder) && !io_timer_is_running(timer)) {
        io_timer_start(shard->loop, timer, pause_ns > 0 ? now_ns(forwarder) + pause_ns : 0);
    }
}

/* ---- Life ---- */

void delay_forwarder_end(struct delay_forwarder *forwarder)
{
    if (forwarder == NULL) {
        return;
    }
    cancel_appends(&forwarder->appends);
    cancel_appends(&forwarder->stragglers);
    list_remove(&forwarder->producer_wait.node);
    io_timer_stop(forwarder->shard->loop, &forwarder->timer);
    set_gauges(forwarder, 0, false);
    delay_of(forwarder->partition)->forwarder = NULL;
    forwarder->partition = NULL;
    if (!is_reading(forwarder)) {
        forwarder_free(forwarder);
    }
}

void delay_forwarder_follow(struct partition *partition)
{
    bool is_mirror = partition->rules.is_mirror || partition_gate(partition) != PARTITION_GATE_OPEN;
    bool is_needed = partition->rules.delays && partition->leadership.is_leader && !is_mirror;
    struct delay_forwarder *forwarder = delay_of(partition)->forwarder;
    if (forwarder != NULL && (!is_needed || forwarder->term != partition->leadership.term)) {
        delay_forwarder_end(forwarder);
    }
    if (is_needed && delay_of(partition)->forwarder == NULL) {
        forwarder = memory_allocate_zeroed(sizeof *forwarder);
        forwarder->partition = partition;
        forwarder->shard = partition->shard;
        forwarder->term = partition->leadership.term;
        forwarder->producer_wait.done = producer_id_taken;
        list_node_init(&forwarder->producer_wait.node);
        list_init(&forwarder->appends);
        list_init(&forwarder->stragglers);
        io_timer_init(&forwarder->timer, take_turn);
        delay_of(partition)->forwarder = forwarder;
    }
    delay_forwarder_wake(delay_of(partition)->forwarder);
}
