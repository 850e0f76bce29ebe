/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_metadata.c -- adapts links, partitions and the leader table after each change of a shard's
 * metadata.
 *
 * Locality: the shard's own thread.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/connection/connection.h"
#include "broker/controller/deleted_names.h"
#include "broker/controller/registration.h"
#include "broker/partition/partition.h"
#include "broker/peer/peer_link.h"
#include "broker/reconcile/reconciler.h"
#include "broker/remote/producer_ids.h"
#include "broker/route/leader_table.h"
#include "broker/shard_parts.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"

/* ---- The data directory has joined ---- */

struct joining_work {
    struct io_work work;
    struct data_directory *directory;
    uint64_t raft_group_id;
    int result;
};

static void joining_run(struct io_work *work)
{
    struct joining_work *joining = container_of(work, struct joining_work, work);
    joining->result = data_directory_set_joined(joining->directory, joining->raft_group_id);
}

static void joining_done(struct io_work *work)
{
    struct joining_work *joining = container_of(work, struct joining_work, work);
    if (joining->result != 0) {
        broker_abandon("cannot write the data directory's meta file");
    }
    memory_free(joining);
}

/* Records, once for each process, that the cluster has heard of this start.  A new directory also
 * records which groups existed before its first registration.  An earlier start may have made this
 * registration and ended before this point. */
static void note_joined(struct broker_shard *state)
{
    struct broker *broker = state->broker;
    if (broker->has_joined) {
        return;
    }
    broker->has_joined = true;
    if (atomic_load(&broker->first_founded_group_id) == DATA_DIRECTORY_NO_LIMIT) {
        const struct cluster_broker *self = cluster_broker_find(state->metadata, state->broker_id);
        require(self != NULL);
        atomic_store(&broker->first_founded_group_id, self->first_founded_group_id);
    }
    struct joining_work *joining = memory_allocate_zeroed(sizeof *joining);
    joining->directory = &broker->directory;
    joining->raft_group_id = atomic_load(&broker->first_founded_group_id);
    joining->work.run = joining_run;
    joining->work.done = joining_done;
    list_node_init(&joining->work.node);
    io_work_submit(state->loop, &joining->work);
}

/* ---- Following ---- */

/* Names the first of the topics, because one default can concern thousands. */
static void log_conflicts(const struct broker_shard *state, const struct cluster_topic *first,
                          size_t count)
{
    if (first != NULL && first->rules.conflicts != 0 && broker_shard_id(state) == 0 &&
        state->metadata_is_loaded) {
        trace_warn("the configs of topic %s are in conflict: %s; change one of them (topics "
                   "concerned: %zu)",
                   first->name, topic_conflict_text(first->rules.conflicts), count);
    }
}

static void log_all_conflicts(const struct broker_shard *state)
{
    const struct cluster_topic *first = NULL;
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    size_t count = 0;
    while ((topic = cluster_topic_next(state->metadata, &position)) != NULL) {
        if (topic->rules.conflicts != 0 && count++ == 0) {
            first = topic;
        }
    }
    log_conflicts(state, first, count);
}

static void configure_partitions(struct broker_shard *state, const struct cluster_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        partition_configure(state, topic->partitions[i].raft_group_id, &topic->rules);
    }
}

static void configure_all(struct broker_shard *state)
{
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    while ((topic = cluster_topic_next(state->metadata, &position)) != NULL) {
        configure_partitions(state, topic);
    }
    log_all_conflicts(state);
    broker_shard_limits_changed(state);
}

static void forget_leaders(struct broker_shard *state, const struct cluster_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        leader_table_remove(state->leaders, topic->partitions[i].raft_group_id);
    }
}

/* Ignored while older records are being applied, because an earlier broker with the same id may
 * have left. */
static void leave(struct broker_shard *state)
{
    if (broker_shard_id(state) == 0 && state->metadata_is_loaded) {
        trace_info("This broker has left the cluster and ends; you may delete its data directory");
        registration_service.stop(state); /* or the broker would register again before it ends */
        broker_request_stop(state->broker);
    }
}

static void follow_change(struct broker_shard *state, const struct cluster_change *change)
{
    switch (change->kind) {
    case CLUSTER_CHANGE_BROKER:
        peer_links_update(state->links);
        break;
    case CLUSTER_CHANGE_BROKER_REMOVED:
        if (change->broker_id == state->broker_id) {
            leave(state);
        }
        break;
    case CLUSTER_CHANGE_TOPIC_CREATED:
    case CLUSTER_CHANGE_PARTITIONS_ADDED:
    case CLUSTER_CHANGE_TOPIC_CONFIG:
        configure_partitions(state, change->topic);
        log_conflicts(state, change->topic, 1);
        break;
    case CLUSTER_CHANGE_BROKER_CONFIG:
        if (change->broker_id == 0 || change->broker_id == state->broker_id) {
            configure_all(state);
        }
        break;
    case CLUSTER_CHANGE_TOPIC_DELETED:
        forget_leaders(state, change->topic);
        deleted_names_add(state, wire_string_from(change->topic->name));
        state->topic_deletions++;
        break;
    case CLUSTER_CHANGE_REASSIGNMENT:
        reconciler_hurry(state->reconciler);
        break;
    case CLUSTER_CHANGE_IDS_SKIPPED:
        producer_ids_follow_skip(state);
        break;
    case CLUSTER_CHANGE_PRODUCER_IDS:
        if (change->broker_id == 0) { /* old logs have skips in this form */
            producer_ids_follow_skip(state);
        }
        break;
    case CLUSTER_CHANGE_NONE:
        break;
    }
}

/* Takes over the whole metadata after a snapshot. */
static void follow_all(struct broker_shard *state)
{
    peer_links_update(state->links);
    leader_table_remove_deleted(state->leaders, state->metadata);
    configure_all(state);
    producer_ids_follow_skip(state); /* a snapshot does not tell whether it contains one */
    state->topic_deletions++;
}

static bool concerns_assignments(enum cluster_change_kind kind)
{
    return kind != CLUSTER_CHANGE_NONE && kind != CLUSTER_CHANGE_PRODUCER_IDS &&
           kind != CLUSTER_CHANGE_TOPIC_CONFIG && kind != CLUSTER_CHANGE_BROKER_CONFIG;
}

void broker_shard_metadata_changed(struct broker_shard *state, const struct cluster_change *change)
{
    if (change == NULL || concerns_assignments(change->kind)) {
        state->topic_changes++;
    }
    if (change != NULL) {
        follow_change(state, change);
    } else {
        follow_all(state);
    }
    /* This process has registered after its start.  So a shard that has applied the registration
     * also has everything committed before the start. */
    if (!state->metadata_is_loaded && registration_is_done(state)) {
        state->metadata_is_loaded = true;
        state->metadata_loaded_ns = io_now_ns(state->loop);
        if (broker_shard_id(state) == 0) {
            note_joined(state);
            log_all_conflicts(state);
            trace_info("The cluster's metadata is loaded: %zu topics, %zu brokers",
                       cluster_topic_count(state->metadata), cluster_broker_count(state->metadata));
        }
    }
    broker_shard_follow_level(state);
    connection_table_metadata_changed(state->connections);
    reconciler_wake(state->reconciler);
}
