/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_applier.c -- applies the committed records of the controller log to the metadata.
 *
 * Shard 0 applies each record to its own copy and posts it to the other shards, which apply the
 * same records in the same order.
 *
 * The shards' metadata never goes back: empty or old configs would drop dead letters and delete
 * records.  So a replica that begins again, as after a repair, replays into a copy of its own until
 * it has caught up.  Meanwhile the broker serves as one whose replica lags.
 *
 * Locality: shard 0; deliver_metadata() on the other shards.
 */
#include "broker/controller/controller_applier.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/forward.h"
#include "broker/controller/founding.h"
#include "broker/controller/registration.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"
#include "replica/recovery.h"
#include "wire/batch.h"

#include <inttypes.h>
#include <string.h>

#define RECORD_BYTES_MAX (64u << 20)

enum metadata_update { METADATA_RECORD, METADATA_SNAPSHOT, METADATA_RESET };

struct metadata_message {
    enum metadata_update update;
    struct buf *buf; /* holds data */
    const uint8_t *data;
    size_t length;
};

static struct controller *of(struct applier *applier)
{
    return container_of(applier, struct controller, applier);
}

/* ---- The metadata of one shard ---- */

static void apply_to(struct cluster_metadata *metadata, const uint8_t *data, size_t length,
                     struct cluster_change *change)
{
    if (!cluster_apply(metadata, data, length, change)) {
        broker_give_up("this build cannot read a committed controller record");
    }
}

static void take_update(struct broker_shard *shard, enum metadata_update update,
                        const uint8_t *data, size_t length, struct cluster_change *change)
{
    switch (update) {
    case METADATA_RECORD:
        apply_to(shard->metadata, data, length, change);
        shard->hooks->metadata_changed(shard, change);
        break;
    case METADATA_SNAPSHOT:
        if (!cluster_snapshot_restore(shard->metadata, data, length)) {
            broker_give_up("this build cannot read the controller snapshot");
        }
        shard->hooks->metadata_changed(shard, NULL);
        break;
    case METADATA_RESET:
        cluster_reset(shard->metadata);
        shard->hooks->metadata_changed(shard, NULL);
        break;
    }
}

static void deliver_metadata(struct broker_shard *shard, const void *data)
{
    const struct metadata_message *posted = data;
    struct cluster_change change;
    take_update(shard, posted->update, posted->data, posted->length, &change);
    buf_release(posted->buf);
}

/* Posts an update to the other shards.  buf holds the data, which is not copied. */
static void post_metadata(struct broker_shard *shard, enum metadata_update update, struct buf *buf,
                          const uint8_t *data, size_t length)
{
    for (uint32_t to = 1; to < shard->broker->shard_count; to++) {
        const struct metadata_message posted = {
            .update = update, .buf = buf_reference(buf), .data = data, .length = length};
        shard_notify(shard, to, deliver_metadata, &posted, sizeof posted);
    }
}

static struct buf *copy_of(const uint8_t *data, size_t length)
{
    struct buf *buf = buf_new(length);
    memcpy(buf->data, data, length);
    buf->length_bytes = length;
    return buf;
}

/* ---- A replica that begins again ---- */

static struct cluster_metadata *replica_state(const struct controller *controller)
{
    return controller->replayed != NULL ? controller->replayed : controller->shard->metadata;
}

/* Gives the replica's state to all shards. */
static void end_replay(struct controller *controller)
{
    struct buf *buf = NULL;
    cluster_snapshot_write(controller->replayed, &buf);
    cluster_metadata_free(controller->replayed);
    controller->replayed = NULL;
    post_metadata(controller->shard, METADATA_SNAPSHOT, buf, buf->data, buf->length_bytes);
    take_update(controller->shard, METADATA_SNAPSHOT, buf->data, buf->length_bytes, NULL);
    buf_release(buf);
}

/* ---- Ids that lost records may have given out ---- */

/* Returns true unless this process began with an empty directory.  If all brokers start on older
 * copies of their directories, that looks like any restart, and ids would be given out twice. */
static bool may_run_on_copy(const struct broker_shard *shard)
{
    const struct data_directory *directory = &shard->broker->directory;
    bool was_empty = directory->is_loss_accepted && !directory->is_renewed;
    return !was_empty;
}

static void decide_skip(struct controller *controller)
{
    controller->must_skip_ids =
        controller->leadership.is_leader && controller->group != NULL &&
        (replica_group_ends_with_recovery(controller->group) ||
         (!controller->has_skipped_ids && may_run_on_copy(controller->shard)));
    if (controller->must_skip_ids) {
        io_loop_again(controller->shard->loop);
    }
}

/* ---- The applier ---- */

static struct controller_proposal *take_proposal(struct controller *controller,
                                                 uint64_t base_offset)
{
    struct list_node *node = list_first(&controller->proposals);
    if (node == NULL) {
        return NULL;
    }
    struct controller_proposal *proposal = container_of(node, struct controller_proposal, node);
    ensure(proposal->base_offset >= base_offset);
    if (proposal->base_offset != base_offset) {
        return NULL;
    }
    list_remove(node);
    return proposal;
}

static void apply_record(struct controller *controller, const struct wire_record *record,
                         struct buf *buf, uint64_t base_offset)
{
    struct broker_shard *shard = controller->shard;
    struct cluster_change change;
    const uint8_t *data = record->value.data;
    size_t length = (size_t)record->value.length;
    if (controller->replayed != NULL) {
        apply_to(controller->replayed, data, length, &change);
        return;
    }
    take_update(shard, METADATA_RECORD, data, length, &change);
    post_metadata(shard, METADATA_RECORD, buf, data, length);
    if (change.kind == CLUSTER_CHANGE_BROKER) {
        founding_note_applied_registration(shard->founding);
    }
    controller->has_skipped_ids |=
        controller->leadership.is_leader && change.kind == CLUSTER_CHANGE_IDS_SKIPPED;

    struct controller_proposal *proposal = take_proposal(controller, base_offset);
    if (proposal != NULL) {
        proposal->done(proposal->context, change.error, &change);
        memory_free(proposal);
    }
}

static void controller_apply(struct applier *applier, const struct log_entry *entry,
                             uint64_t base_offset)
{
    struct wire_batch batch;
    const struct buf_slice *payload = &entry->payload;
    /* The records stay in the other shards' mailboxes after this call, so a buf has to hold them.
     */
    struct buf *buf = payload->buf != NULL ? buf_reference(payload->buf)
                                           : copy_of(payload->data, payload->length_bytes);
    const uint8_t *data = payload->buf != NULL ? payload->data : buf->data;
    of(applier)->is_applying = true;
    if (of(applier)->replayed != NULL && entry->first_index > of(applier)->published_index) {
        end_replay(of(applier));
    }
    if (of(applier)->replayed == NULL) {
        of(applier)->published_index = entry->last_index;
    }
    if (!wire_batch_read(&batch, data, payload->length_bytes)) {
        broker_abandon("a committed entry of the controller log is no record batch");
    }
    struct wire_record_reader *reader = wire_record_reader_open(&batch, RECORD_BYTES_MAX);
    struct wire_record record;
    while (wire_record_reader_next(reader, &record)) {
        ensure(wire_batch_compression(&batch) == WIRE_COMPRESSION_NONE);
        if (record.value.length > 0) {
            apply_record(of(applier), &record, buf, base_offset + (uint64_t)record.offset_delta);
        }
    }
    if (wire_record_reader_error(reader) != NULL) {
        broker_abandon("a committed batch of the controller log is damaged");
    }
    wire_record_reader_close(reader);
    of(applier)->is_applying = false;
    buf_release(buf);
}

static void controller_committed(struct applier *applier, uint64_t high_watermark)
{
    (void)applier; /* controller_apply() has completed the proposals */
    (void)high_watermark;
}

void controller_fail_proposals(struct list *proposals, enum wire_error error)
{
    struct list mine;
    struct list_node *node = NULL;
    list_init_from(&mine, proposals);
    while ((node = list_take_first(&mine)) != NULL) {
        struct controller_proposal *proposal = container_of(node, struct controller_proposal, node);
        proposal->done(proposal->context, error != WIRE_ERROR_NONE ? error : proposal->error, NULL);
        memory_free(proposal);
    }
}

/* A stopped replica knows no leader.  A stopping broker still forwards requests, so it keeps a
 * live leader that it has heard of: no second announcement would come. */
static void publish_leader(struct broker_shard *shard, const struct applier_leadership *leadership)
{
    bool has_stopped = shard->broker->is_stopping &&
                       !replica_group_is_running(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    uint64_t term = 0;
    uint32_t last = leader_table_last(shard->leaders, CLUSTER_CONTROLLER_GROUP_ID, &term);
    if (has_stopped && last != shard->broker_id && broker_is_live(shard, last)) {
        leader_table_withdraw(shard, CLUSTER_CONTROLLER_GROUP_ID);
    } else {
        leader_table_publish(shard, CLUSTER_CONTROLLER_GROUP_ID, leadership->leader,
                             leadership->term);
    }
}

static void controller_leadership_changed(struct applier *applier,
                                          const struct applier_leadership *leadership)
{
    struct controller *controller = of(applier);
    struct applier_leadership before = controller->leadership;
    if (leadership->is_leader && controller->replayed != NULL) {
        end_replay(controller);
    }
    controller->leadership = *leadership;
    decide_skip(controller);
    if (before.is_leader != leadership->is_leader) {
        trace_info(leadership->is_leader ? "This broker leads the controller group in term %" PRIu64
                                         : "This broker no longer leads the controller group, term "
                                           "%" PRIu64,
                   leadership->term);
    }
    if (before.is_leader && (!leadership->is_leader || leadership->term != before.term)) {
        controller_fail_proposals(&controller->proposals, WIRE_ERROR_REQUEST_TIMED_OUT);
    }
    publish_leader(controller->shard, leadership);
    if (leadership->is_leader) {
        forwarder_wake(controller->shard->forwarder);
        registration_wake(controller->shard->registration);
    }
}

static void controller_snapshot_write(struct applier *applier, struct buf **content)
{
    cluster_snapshot_write(replica_state(of(applier)), content);
}

static bool controller_snapshot_restore(struct applier *applier, const uint8_t *content,
                                        size_t length)
{
    struct controller *controller = of(applier);
    struct broker_shard *shard = controller->shard;
    if (!cluster_snapshot_restore(replica_state(controller), content, length)) {
        return false;
    }
    if (applier->snapshot_index < controller->published_index) {
        return true;
    }
    controller->published_index = applier->snapshot_index;
    if (controller->replayed != NULL) {
        end_replay(controller);
        return true;
    }
    struct buf *buf = copy_of(content, length);
    post_metadata(shard, METADATA_SNAPSHOT, buf, buf->data, length);
    buf_release(buf);
    shard->hooks->metadata_changed(shard, NULL);
    return true;
}

static void controller_reset(struct applier *applier)
{
    struct controller *controller = of(applier);
    if (controller->replayed != NULL) {
        cluster_reset(controller->replayed);
    } else if (controller->published_index > 0) {
        controller->replayed = cluster_metadata_new();
    } else {
        take_update(controller->shard, METADATA_RESET, NULL, 0, NULL);
        post_metadata(controller->shard, METADATA_RESET, NULL, NULL, 0);
    }
}

const struct applier_type controller_applier_type = {
    .name = "controller",
    .apply = controller_apply,
    .committed = controller_committed,
    .leadership_changed = controller_leadership_changed,
    .snapshot_write = controller_snapshot_write,
    .snapshot_restore = controller_snapshot_restore,
    .reset = controller_reset,
};
