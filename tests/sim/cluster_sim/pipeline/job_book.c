/* SPDX-License-Identifier: Apache-2.0
 *
 * job_book.c -- keeps what the clients of a queue know about each job, and judges it.
 *
 * - lost-job: every written job ends accepted or as a dead letter.  A group that begins at the
 * latest offset owes the jobs from its first delivery on.  No leader ever counts a dropped job.
 * - held-twice: no job goes to a second worker while the first holds its lock.
 * - out-of-order: no job is held or delivered once a later job of its key has been delivered.
 * - unaccounted: the leaders count each job once, and as what it has become.
 * - comes-again: no fetch gets a job whose acceptance was answered before the fetch was sent.
 * - attempts-fall: a delivery count never falls, rises after a release, and keeps its limit.
 * - too-early: a released job waits out its back-off.
 *   A redrive gives jobs new attempts, so it ends these two checks and held-twice.
 * - wrong-job: a delivery and a dead letter have the value that was written at their offset.
 * - needless-letter: only a rejected job, or one without further attempts, becomes a dead letter.
 * - aborted-job, job-twice: a value of a transaction becomes a job only after its commit, and once.
 */
#include "base/assert.h"
#include "broker/broker.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/rest.h"
#include "replica/replica.h"

#define DRIFT_PERCENT 10 /* above the drift of any clock */

#define broken(queue, delivery, rule, format, ...)                                                 \
    sim_world_fail(client_world((queue)->clerk.client), rule ": job %u@%ld " format,               \
                   (delivery)->partition, (long)(delivery)->offset, __VA_ARGS__)

static struct job *job_at(struct queue *queue, uint32_t partition, int64_t offset)
{
    require(partition < PIPELINE_PARTITIONS_MAX && offset >= 0 && offset < QUEUE_JOBS_MAX);
    return &queue->jobs[partition][offset];
}

static uint64_t at_least(uint64_t span_ms)
{
    return span_ms * (100 - DRIFT_PERCENT) / 100;
}

/* Returns PIPELINE_TOPICS when no transaction writes jobs. */
static uint32_t source_topic(const struct queue *queue)
{
    static const uint32_t topics[] = {[QUEUE_FROM_CLERK] = PIPELINE_TOPICS,
                                      [QUEUE_FROM_INPUT] = PIPELINE_INPUT,
                                      [QUEUE_FROM_OUTPUT] = PIPELINE_OUTPUT};
    return topics[queue->clerk.plan->queue.source];
}

/* Judges the first sight of a job that a transaction has written. */
static void take_from_ledger(struct queue *queue, const struct delivery *seen)
{
    struct ledger *ledger = &queue->clerk.pipeline->ledger;
    if (seen->value > ledger->value_count ||
        ledger->values[seen->value].topic != source_topic(queue)) {
        broken(queue, seen, "wrong-job", "has the value %u of another topic", seen->value);
        return;
    }
    struct ledger_value *value = &ledger->values[seen->value];
    if (value->is_job) {
        broken(queue, seen, "job-twice", "has the value %u of another job", seen->value);
    }
    value->is_job = true;
    if (value->topic == PIPELINE_INPUT) {
        (void)ledger_place(ledger, seen->value, PIPELINE_INPUT, seen->partition, seen->offset);
    }
    ledger_committed(ledger, value->transaction, "aborted-job", "a value has become a job");
}

static struct job *job_of(struct queue *queue, const struct delivery *seen)
{
    struct job *job = job_at(queue, seen->partition, seen->offset);
    if (seen->value == 0 || (job->value != 0 && job->value != seen->value)) {
        broken(queue, seen, "wrong-job", "has the value %u, and now %u", job->value, seen->value);
    } else if (job->value == 0 && source_topic(queue) != PIPELINE_TOPICS) {
        take_from_ledger(queue, seen);
    }
    job->value = seen->value;
    return job;
}

void job_written(struct queue *queue, uint32_t partition, int64_t offset, uint32_t value)
{
    const struct delivery seen = {.partition = partition, .offset = offset, .value = value};
    (void)job_of(queue, &seen);
}

static void check_holder(struct queue *queue, const struct job *job, const struct delivery *next)
{
    const struct delivery *last = &job->last;
    if (next->reign == 0 || next->reign != last->reign) {
        return;
    }
    if (next->count == last->count) {
        broken(queue, next, "held-twice", "has its attempt %d twice under one leader", next->count);
    }
    uint64_t locked_until_ms = last->asked_ms + at_least(queue->clerk.plan->queue.lock_ms);
    if (job->holder != NULL && next->count > last->count &&
        actor_now_ms(&queue->clerk) < locked_until_ms) {
        job->holder->is_robbed = true;
    }
}

/* Only the end of a lock gives the same attempt to another worker.  An inherited lock also ends
 * when the coordinator knows the group, but not the worker.  A queue with default settings has
 * such a group, which only the clerk has joined. */
static void check_inheritance(struct queue *queue, const struct job *job,
                              const struct queue_worker *worker, const struct delivery *next)
{
    if (queue->has_defaults) {
        return;
    }
    uint64_t asked_ms = job->last.asked_ms < next->asked_ms ? job->last.asked_ms : next->asked_ms;
    if (job->holder != NULL && job->holder != worker && next->count == job->last.count &&
        actor_now_ms(&queue->clerk) < asked_ms + at_least(queue->clerk.plan->queue.lock_ms)) {
        broken(queue, next, "held-twice", "is still held by %s", job->holder->actor.name);
    }
}

static void check_order(struct queue *queue, const struct queue_worker *worker,
                        const struct delivery *next)
{
    uint32_t key_count = queue->clerk.plan->queue.key_count;
    uint64_t overtaken_ms = job_of(queue, next)->overtaken_ms;
    if (overtaken_ms != 0 && overtaken_ms < next->asked_ms) {
        broken(queue, next, "out-of-order", "was overtaken at %lu ms", (unsigned long)overtaken_ms);
    }
    for (int64_t offset = 0; key_count > 0 && offset < next->offset; offset++) {
        struct job *earlier = job_at(queue, next->partition, offset);
        if (earlier->value == 0 || earlier->value % key_count != next->value % key_count) {
            continue;
        }
        if (earlier->holder == worker) {
            broken(queue, next, "out-of-order", "comes together with offset %ld", (long)offset);
        }
        if (earlier->overtaken_ms == 0) {
            earlier->overtaken_ms = actor_now_ms(&queue->clerk);
        }
    }
}

void job_session_lasted(const struct queue_worker *worker)
{
    if (worker->is_robbed) {
        sim_world_fail(client_world(worker->actor.client),
                       "held-twice: another worker got a job that %s held", worker->actor.name);
    }
}

void job_delivered(struct queue *queue, struct queue_worker *worker,
                   const struct delivery *delivery)
{
    struct job *job = job_of(queue, delivery);
    uint64_t now_ms = actor_now_ms(&queue->clerk);
    if (job->finished_ms != 0 && job->finished_ms < delivery->asked_ms) {
        broken(queue, delivery, "comes-again", "was accepted at %lu ms",
               (unsigned long)job->finished_ms);
    }
    queue->delivery_count++;
    if (queue->has_redriven) {
        return;
    }
    if ((delivery->count < job->count_min && job->count_ms < delivery->asked_ms) ||
        delivery->count < 1 || delivery->count > (int32_t)queue->clerk.plan->queue.attempts) {
        broken(queue, delivery, "attempts-fall", "has attempt %d where %d is due", delivery->count,
               job->count_min);
    }
    if (delivery->count == job->count_min && now_ms < job->due_ms) {
        broken(queue, delivery, "too-early", "comes %lu ms before the end of its back-off",
               (unsigned long)(job->due_ms - now_ms));
    }
    check_holder(queue, job, delivery);
    check_inheritance(queue, job, worker, delivery);
    check_order(queue, worker, delivery);
    if (delivery->count > job->count_min) {
        job->count_min = delivery->count;
        job->count_ms = now_ms;
        job->due_ms = 0;
    }
    if (delivery->count >= job->last.count) {
        job->last = *delivery;
        job->holder = worker;
    }
    int64_t *first = &queue->first_delivered[delivery->partition];
    *first = delivery->offset < *first ? delivery->offset : *first;
}

void job_let_go(struct queue *queue, const struct queue_worker *worker,
                const struct delivery *delivery)
{
    struct job *job = job_of(queue, delivery);
    job->holder = job->holder == worker ? NULL : job->holder;
    job->was_accepted = job->was_accepted || delivery->verdict == SHARE_ACCEPT;
    job->was_rejected = job->was_rejected || delivery->verdict == SHARE_REJECT;
}

void job_acknowledged(struct queue *queue, const struct delivery *delivery, uint64_t sent_ms)
{
    struct job *job = job_of(queue, delivery);
    uint64_t now_ms = actor_now_ms(&queue->clerk);
    if (delivery->verdict == SHARE_ACCEPT && job->finished_ms == 0) {
        job->finished_ms = now_ms;
    } else if (delivery->verdict == SHARE_RELEASE && delivery->count >= job->count_min) {
        job->count_min = delivery->count + 1;
        job->count_ms = now_ms;
        job->due_ms = sent_ms + at_least((uint64_t)queue->backoff_ms << (delivery->count - 1));
    }
}

void job_lettered(struct queue *queue, const struct delivery *letter)
{
    struct job *job = job_of(queue, letter);
    job->has_letter = true;
    if (!job->was_rejected && letter->count != (int32_t)queue->clerk.plan->queue.attempts) {
        broken(queue, letter, "needless-letter", "is given up after %d attempts", letter->count);
    }
}

struct search {
    const char *group;
    uint64_t raft_group_id;
    struct share_progress *progress;
};

static void take_progress(struct wire_string group_id, uint64_t raft_group_id,
                          const struct share_progress *progress, void *context)
{
    const struct search *search = context;
    if (raft_group_id == search->raft_group_id && wire_string_equal(group_id, search->group)) {
        *search->progress = *progress;
    }
}

int64_t job_counts_of(struct actor *actor, const char *group, uint64_t raft_group_id,
                      struct share_progress *progress)
{
    struct replica_group_view view;
    uint32_t host = rest_find_leader(actor->pipeline->sim, raft_group_id, &view);
    struct broker *broker = host != 0 ? sim_host_broker(actor->pipeline->sim->hosts[host]) : NULL;
    *progress = (struct share_progress){.lag = -1};
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        share_progress_walk(broker_shard_at(broker, i), take_progress,
                            &(struct search){group, raft_group_id, progress});
    }
    if (progress->lag < 0) {
        return -1;
    }
    int64_t rest = (int64_t)replica_high_watermark(rest_find_group(broker, raft_group_id)) -
                   progress->lag - progress->parked;
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        rest -= progress->outcomes.of[i];
    }
    if (rest < 0) {
        sim_world_fail(client_world(actor->client), "unaccounted: %s counts %ld jobs twice", group,
                       (long)-rest);
    }
    return rest;
}

static bool leaders_are_done(struct queue *queue)
{
    struct share_progress progress = {0};
    bool are_done = true;
    for (uint32_t i = 0; i < queue->clerk.plan->partitions; i++) {
        (void)job_counts_of(&queue->clerk, QUEUE_GROUP, queue->group_ids[i], &progress);
        const int64_t *counts = progress.outcomes.of;
        int64_t dropped = counts[SHARE_DROPPED_ATTEMPTS] + counts[SHARE_DROPPED_RETENTION] +
                          counts[SHARE_DROPPED_COMPACTION];
        if (dropped > 0) {
            sim_world_fail(client_world(queue->clerk.client),
                           "lost-job: partition %u has dropped %ld jobs", i, (long)dropped);
        }
        are_done = are_done && progress.lag == 0 && progress.parked == 0;
    }
    return are_done;
}

static bool are_counted(struct queue *queue, uint32_t partition)
{
    struct share_progress progress;
    int64_t first =
        job_counts_of(&queue->clerk, QUEUE_GROUP, queue->group_ids[partition], &progress);
    struct share_outcomes known = {0};
    for (int64_t offset = first; first >= 0 && offset < progress.start_offset; offset++) {
        const struct job *job = job_at(queue, partition, offset);
        known.of[job->has_letter     ? SHARE_DEAD_LETTER
                 : job->was_accepted ? SHARE_ACCEPTED
                                     : SHARE_SKIPPED]++;
    }
    return first <= (queue->begins_late ? queue->first_delivered[partition] : 0) &&
           memcmp(&known, &progress.outcomes, sizeof known) == 0;
}

const char *job_book_finish(struct queue *queue)
{
    if (!leaders_are_done(queue)) {
        return "the workers do not empty the queue";
    }
    const struct ledger *ledger = &queue->clerk.pipeline->ledger;
    for (uint32_t i = 1; i <= ledger->value_count; i++) {
        const struct ledger_value *value = &ledger->values[i];
        if (value->topic == source_topic(queue) && !value->is_job &&
            ledger->transactions[value->transaction].fate == LEDGER_COMMITTED) {
            return "lost-job: a committed value does not become a job";
        }
    }
    for (uint32_t partition = 0; partition < queue->clerk.plan->partitions; partition++) {
        int64_t offset = queue->begins_late ? queue->first_delivered[partition] : 0;
        for (; offset < QUEUE_JOBS_MAX; offset++) {
            const struct job *job = job_at(queue, partition, offset);
            if (job->value != 0 && !job->was_accepted && !job->has_letter) {
                return "lost-job: a job is neither accepted nor a dead letter";
            }
        }
        if (!are_counted(queue, partition)) {
            return "unaccounted: the counts of a leader differ from the jobs";
        }
    }
    return queue->churn != NULL ? queue_churn_finish(queue->churn) : NULL;
}
