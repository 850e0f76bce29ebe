/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_upload.c -- uploads the records that are due, and names each object in the Raft log.
 *
 * The partitions of a shard take turns, one object each.  A partition reads its next object while
 * the store sends the earlier ones.  Their notes follow in the order of the offsets, each after its
 * object is stored.
 */
#include "base/memory.h"
#include "base/task.h"
#include "base/trace.h"
#include "broker/ownership/archive_owner.h"
#include "broker/state/data_age.h"
#include "broker/tier/range_upload.h"
#include "broker/tier/tier_state.h"
#include "cluster/tiering.h"

#include <string.h>

#define UPLOADS_A_PARTITION 4
#define UPLOADS_A_SHARD 8
#define STORE_PAUSE_NS NS_PER_SECOND   /* after a failed upload */
#define RAFT_PAUSE_NS (10 * NS_PER_MS) /* after a refused note */

enum upload_state { READING, SENDING, STORED, PROPOSED };

struct tier_upload {
    struct range_upload range;
    struct list_node node;      /* in leader->uploads */
    struct tier_leader *leader; /* NULL: abandoned, and waits for done */
    struct tier_shard *tiers;
    enum upload_state state;
};

static struct tier_upload *upload_of(struct list_node *node)
{
    return node != NULL ? container_of(node, struct tier_upload, node) : NULL;
}

static struct tier_upload *last_upload(const struct tier_leader *leader)
{
    return list_is_empty(&leader->uploads) ? NULL : upload_of(leader->uploads.head.previous);
}

void tier_log_failure(struct tier_shard *tiers, const char *activity, const char *key,
                      const char *error)
{
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, activity, strlen(activity));
    uint64_t suppressed = 0;
    if (line_limit_allows_source(&tiers->lines, io_now_ns(tiers->shard->loop), source,
                                 &suppressed)) {
        trace_warn("tiered storage: the %s in %s has failed: %s; the broker tries again", activity,
                   key, error);
    }
}

static void count_failure(struct tier_shard *tiers, const struct archive_folder *folder,
                          const char *error)
{
    char prefix[ARCHIVE_KEY_BYTES];
    counter_add(&tiers->shard->stats.tier.failed_uploads, 1);
    tier_log_failure(tiers, "upload", archive_folder_prefix(prefix, folder), error);
}

bool tier_propose(struct tier_leader *leader, struct archive_note note)
{
    struct wire_writer writer;
    wire_writer_init(&writer, sizeof note);
    note.config_version = cluster_tier_config_version(leader->tiers->shard->metadata);
    archive_note_encode(&note, &writer);
    struct buf *payload = wire_writer_take(&writer);
    enum replica_result result =
        replica_propose_note(leader->partition->group, payload->data, payload->length_bytes);
    buf_release(payload);
    return result == REPLICA_OK;
}

/* ---- The queue ---- */

static void run_queue_soon(struct tier_shard *tiers)
{
    if (!tiers->is_stopped && !list_is_empty(&tiers->upload_queue)) {
        io_timer_start(tiers->shard->loop, &tiers->upload_timer, tiers->paused_until_ns);
    }
}

static void pause_queue(struct tier_shard *tiers, uint64_t pause_ns)
{
    uint64_t until_ns = io_now_ns(tiers->shard->loop) + pause_ns;
    tiers->paused_until_ns = until_ns > tiers->paused_until_ns ? until_ns : tiers->paused_until_ns;
}

void tier_uploads_wake(struct tier_leader *leader)
{
    if (!list_is_linked(&leader->upload_node)) {
        list_append(&leader->tiers->upload_queue, &leader->upload_node);
    }
    run_queue_soon(leader->tiers);
}

/* ---- The end of an upload ---- */

static void drop(struct tier_upload *upload)
{
    list_remove(&upload->node);
    upload->leader = NULL;
    if (upload->range.job != NULL) {
        range_upload_cancel(&upload->range);
    } else {
        memory_free(upload);
    }
}

void tier_uploads_abandon(struct tier_leader *leader, bool also_proposed)
{
    struct tier_upload *upload;
    while ((upload = last_upload(leader)) != NULL && (upload->state != PROPOSED || also_proposed)) {
        leader->sweep.is_untidy = true;
        drop(upload);
    }
}

void tier_uploads_applied(struct tier_leader *leader, const struct archive_object *object)
{
    struct tier_upload *upload = upload_of(list_first(&leader->uploads));
    /* A deposed leader may apply its successor's note before it hears of the change. */
    if (upload != NULL && upload->state == PROPOSED &&
        upload->range.object.nonce == object->nonce) {
        drop(upload);
    }
}

bool tier_uploads_have(const struct tier_leader *leader, const struct archive_object *object)
{
    list_for_each(&leader->uploads, node)
    {
        if (upload_of(node)->range.object.nonce == object->nonce) {
            return true;
        }
    }
    return false;
}

/* The clock of ages may be far behind after a start, which would make the object look old. */
static int64_t upload_time_ms(struct broker_shard *shard)
{
    int64_t age_ms = data_age_time_ms(shard);
    return age_ms > io_wall_ms(shard->loop) ? age_ms : io_wall_ms(shard->loop);
}

static void propose_stored(struct tier_leader *leader)
{
    list_for_each(&leader->uploads, node)
    {
        struct tier_upload *upload = upload_of(node);
        if (upload->state < STORED) {
            return;
        }
        const struct archive_note note = {
            .kind = ARCHIVE_NOTE_OBJECT,
            .entry = {.object = upload->range.object,
                      .uploaded_ms =
                          upload->range.is_all_dated ? 0 : upload_time_ms(leader->tiers->shard),
                      .leader_epoch = upload->range.leader_epoch},
        };
        if (upload->state == STORED && !tier_propose(leader, note)) {
            pause_queue(leader->tiers, RAFT_PAUSE_NS);
            tier_uploads_wake(leader);
            return;
        }
        upload->state = PROPOSED;
    }
}

/* The later uploads go too, because their objects would not continue the list. */
static void fail(struct tier_upload *upload, enum range_upload_result result, const char *error)
{
    struct tier_leader *leader = upload->leader;
    struct tier_shard *tiers = upload->tiers;
    if (result != RANGE_UPLOAD_GONE) {
        count_failure(tiers, &upload->range.folder, error);
    }
    while (last_upload(leader) != upload) {
        drop(last_upload(leader));
    }
    drop(upload);
    leader->sweep.is_untidy = true;
    if (result == RANGE_UPLOAD_FAILED) {
        pause_queue(tiers, STORE_PAUSE_NS);
        tier_uploads_wake(leader);
    }
}

static void uploaded(struct range_upload *range, enum range_upload_result result, const char *error)
{
    struct tier_upload *upload = container_of(range, struct tier_upload, range);
    struct tier_shard *tiers = upload->tiers;
    tiers->running_uploads--;
    if (upload->leader == NULL) {
        memory_free(upload);
    } else if (result == RANGE_UPLOAD_OK) {
        counter_add(&tiers->shard->stats.tier.uploaded_bytes, archive_object_bytes(&range->object));
        upload->state = STORED;
        propose_stored(upload->leader);
    } else {
        fail(upload, result, error);
    }
    run_queue_soon(tiers);
}

/* ---- The beginning ---- */

bool tier_uploads_follow_verdict(struct tier_shard *tiers)
{
    enum archive_ownership verdict = archive_ownership(tiers->shard);
    if (verdict != ARCHIVE_UNPROVEN) {
        tiers->was_owner = !archive_ownership_is_lost(verdict);
    }
    return tiers->was_owner;
}

static void sending(struct range_upload *range)
{
    struct tier_upload *upload = container_of(range, struct tier_upload, range);
    upload->state = SENDING;
    tier_uploads_wake(upload->leader);
}

/* Returns the offset at which the next object begins, or INT64_MAX when none may begin now. */
static int64_t next_offset(const struct tier_leader *leader)
{
    const struct partition *partition = leader->partition;
    const struct tier_upload *last = last_upload(leader);
    size_t count = 0;
    list_for_each(&leader->uploads, node)
    {
        count++;
    }
    if (partition->tier == NULL || leader->is_resetting || count >= UPLOADS_A_PARTITION ||
        (last != NULL && last->state == READING)) {
        return INT64_MAX;
    }
    int64_t offset = last != NULL                 ? last->range.object.end_offset
                     : partition->tier->count > 0 ? archive_list_end(partition->tier)
                                                  : (int64_t)partition_log_start(partition);
    /* Behind a gap the list begins anew, once the moved start has emptied it. */
    return (uint64_t)offset >= log_start_offset(replica_group_log(partition->group)) ? offset
                                                                                     : INT64_MAX;
}

static void begin_next(struct tier_leader *leader)
{
    int64_t first_offset = next_offset(leader);
    if (first_offset >= leader->due_offset || !tier_uploads_follow_verdict(leader->tiers)) {
        return;
    }
    const struct archive_folder folder = partition_tier_folder(leader->partition);
    if (archive_list_count(leader->partition->tier) >= ARCHIVE_LIST_OBJECTS_MAX) {
        count_failure(leader->tiers, &folder,
                      "the partition has too many objects: lower its retention");
        return;
    }
    struct tier_upload *upload = memory_allocate(sizeof *upload);
    *upload = (struct tier_upload){
        .range = {.folder = folder,
                  .first_offset = first_offset,
                  .limit_offset = leader->due_offset,
                  .ends_with_term = true,
                  .sending = sending,
                  .done = uploaded},
        .leader = leader,
        .tiers = leader->tiers,
    };
    list_append(&leader->uploads, &upload->node);
    leader->tiers->running_uploads++;
    range_upload_start(leader->partition, &upload->range);
}

static void run_queue(struct io_timer *timer)
{
    task_begin("tier_upload");
    struct tier_shard *tiers = container_of(timer, struct tier_shard, upload_timer);
    struct list_node *node;
    while (tiers->running_uploads < UPLOADS_A_SHARD &&
           tiers->paused_until_ns <= io_now_ns(tiers->shard->loop) &&
           (node = list_take_first(&tiers->upload_queue)) != NULL) {
        struct tier_leader *leader = container_of(node, struct tier_leader, upload_node);
        propose_stored(leader);
        begin_next(leader);
    }
}

void tier_uploads_init(struct tier_shard *tiers)
{
    list_init(&tiers->upload_queue);
    io_timer_init(&tiers->upload_timer, run_queue);
}
