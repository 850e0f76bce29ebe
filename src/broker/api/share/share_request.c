/* SPDX-License-Identifier: Apache-2.0
 *
 * share_request.c -- merges the partitions of a request with those of its session into rows, and
 * sends the rows to the shards of their partitions.
 */
#include "broker/api/share/share_request.h"

#include "base/memory.h"
#include "broker/access/access.h"
#include "broker/connection/request.h"
#include "broker/fault/request_faults.h"
#include "broker/share/share_message.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"

#include <stdlib.h>

#define MEMBER_ID_BYTES_MAX 36 /* a UUID as text */
/* A client that asks for a longer wait gets an empty response and asks again. */
#define WAIT_MS_MAX 30000

/* ---- For the handlers ---- */

struct share_request *share_request_new(struct request *request, uint64_t mention_count)
{
    struct share_request *work = request_allocate(request, 1, sizeof *work);
    struct share_mention *mentions =
        work != NULL ? request_allocate(request, (size_t)mention_count, sizeof *mentions) : NULL;
    if (mentions == NULL) {
        return NULL;
    }
    work->request = request;
    work->visit.mentions = mentions;
    leader_endpoints_init(&work->endpoints, &request->arena);
    return work;
}

struct share_acknowledgement *share_request_mention(struct share_request *work,
                                                    struct share_place place,
                                                    int32_t acknowledgement_count)
{
    struct share_acknowledgement *list =
        request_allocate(work->request, (size_t)acknowledgement_count, sizeof *list);
    if (list != NULL) {
        work->visit.mentions[work->visit.mention_count++] =
            (struct share_mention){.place = place,
                                   .acknowledgements = list,
                                   .acknowledgement_count = acknowledgement_count};
    }
    return list;
}

bool share_row_begins_topic(const struct share_row *row, const struct share_row *before)
{
    return before == NULL || !uuid_equal(&row->place.topic_id, &before->place.topic_id);
}

struct topic_place_leader share_row_leader(struct share_request *work, const struct share_row *row,
                                           enum wire_error error)
{
    if (error != WIRE_ERROR_NOT_LEADER_OR_FOLLOWER || row->raft_group_id == 0) {
        return (struct topic_place_leader){0};
    }
    const struct scatter_item item = {.raft_group_id = row->raft_group_id};
    return leader_endpoints_add(&work->endpoints, work->request, &item);
}

struct wire_string share_error_message(enum wire_error error)
{
    return wire_string_from(error != WIRE_ERROR_NONE ? wire_error_text(error) : NULL);
}

/* ---- Rows ---- */

/* Sorts the mentions, and joins those of one partition. */
static void join_mentions(struct share_request *work)
{
    uint32_t count = 0;
    qsort(work->visit.mentions, work->visit.mention_count, sizeof *work->visit.mentions,
          share_place_compare);
    for (uint32_t i = 0; i < work->visit.mention_count; i++) {
        struct share_mention next = work->visit.mentions[i];
        if (count > 0 && share_place_compare(&work->visit.mentions[count - 1], &next) == 0) {
            struct share_mention last = work->visit.mentions[--count];
            bool is_forgotten = last.is_forgotten || next.is_forgotten;
            next.is_malformed = last.acknowledgement_count > 0;
            next = next.acknowledgement_count > 0 ? next : last;
            next.is_forgotten = is_forgotten;
        }
        work->visit.mentions[count++] = next;
    }
    work->visit.mention_count = count;
}

static void add_row(struct share_request *work, const struct share_mention *mention, bool fetches,
                    bool group_may_renew)
{
    if (!fetches && mention->acknowledgement_count == 0 && work->visit.is_fetch) {
        return;
    }
    struct share_row *row = &work->rows[work->row_count++];
    int highest =
        share_acknowledgements_check(mention->acknowledgements, mention->acknowledgement_count);
    row->place = mention->place;
    row->item.fetches = fetches;
    row->has_acknowledgements = mention->acknowledgement_count > 0;
    if (mention->is_malformed || highest < 0 || (highest == SHARE_RENEW && !work->may_renew)) {
        row->item.acknowledge_error = WIRE_ERROR_INVALID_REQUEST;
    } else if (highest == SHARE_RENEW && !group_may_renew) {
        row->item.acknowledge_error = WIRE_ERROR_INVALID_RECORD_STATE;
    } else {
        row->item.acknowledgements = mention->acknowledgements;
        row->item.acknowledgement_count = mention->acknowledgement_count;
    }
}

/* Merges the mentions with the places that the session keeps, both ascending. */
static void fill_rows(struct share_request *work, const struct share_place *kept,
                      uint32_t kept_count, bool group_may_renew)
{
    bool fetches = work->visit.is_fetch && work->visit.epoch != SHARE_EPOCH_CLOSE;
    uint32_t place = 0;
    for (uint32_t i = 0; i < work->visit.mention_count || place < kept_count;) {
        int order = place == kept_count ? -1
                    : i == work->visit.mention_count
                        ? 1
                        : share_place_compare(&work->visit.mentions[i], &kept[place]);
        struct share_mention mention =
            order <= 0 ? work->visit.mentions[i] : (struct share_mention){.place = kept[place]};
        i += order <= 0;
        place += order >= 0;
        add_row(work, &mention, fetches && !mention.is_forgotten, group_may_renew);
    }
}

/* Finds the Raft groups and checks the permissions.  Runs again after a change of the ACLs, and
 * then removes the records of rows that the client may no longer read. */
static void place_rows(struct share_request *work)
{
    const struct cluster_topic *topic = NULL;
    enum wire_error topic_error = WIRE_ERROR_NONE;
    work->acl_changes = cluster_acl_changes(work->request->shard->metadata);
    for (uint32_t i = 0; i < work->row_count; i++) {
        struct share_row *row = &work->rows[i];
        if (share_row_begins_topic(row, i > 0 ? row - 1 : NULL)) {
            topic = topic_place_allowed_by_id(work->request, &row->place.topic_id, &topic_error);
        }
        struct scatter_item placed = {0};
        topic_place_item(&placed, topic, topic_error, row->place.partition);
        if (topic != NULL && placed.error == WIRE_ERROR_NONE) {
            placed.error =
                fault_check_partition(work->request, topic_place_name(topic), row->place.partition);
        }
        row->raft_group_id = placed.raft_group_id;
        if (placed.error != WIRE_ERROR_NONE) {
            bool is_early = placed.error == WIRE_ERROR_LEADER_NOT_AVAILABLE;
            share_item_withhold(&row->item,
                                is_early ? WIRE_ERROR_NOT_LEADER_OR_FOLLOWER : placed.error);
        }
    }
}

/* ---- Rounds ---- */

static void refuse(struct share_request *work, enum wire_error error)
{
    for (uint32_t i = 0; i < work->row_count; i++) {
        share_item_withhold(&work->rows[i].item, error);
    }
    work->row_count = 0;
    work->respond(work, error);
}

static void finish(struct share_request *work)
{
    struct request *request = work->request;
    enum wire_error error = WIRE_ERROR_NONE;
    if (work->visit.epoch == SHARE_EPOCH_CLOSE) {
        share_session_release(&work->visit);
    } else if (work->share.first != NULL &&
               work->acl_changes != cluster_acl_changes(request->shard->metadata)) {
        error = access_check(request, ACCESS_GROUP, work->share.group_id);
        if (error != WIRE_ERROR_NONE) {
            refuse(work, error);
            return;
        }
        place_rows(work);
    }
    work->respond(work, WIRE_ERROR_NONE);
}

static void gathered(struct scatter *scatter)
{
    struct share_request *work = container_of(scatter, struct share_request, share.scatter);
    bool is_final =
        work->is_second_round || work->share.first == NULL || work->request->connection_is_gone;
    bool has_records = false;
    for (uint32_t i = 0; i < work->row_count; i++) {
        struct share_row *row = &work->rows[i];
        has_records = has_records || row->item.fetched != NULL;
        row->item.head.raft_group_id = row->item.fetches ? row->raft_group_id : 0;
        if (row->item.head.error != WIRE_ERROR_NONE) {
            scatter->deadline_ns = work->request->received_ns; /* errors do not wait */
        }
    }
    if (is_final || has_records) {
        share_session_leave(&work->visit);
        finish(work);
        return;
    }
    work->is_second_round = true;
    atomic_store(&work->share.acquirer, NULL);
    scatter_send(scatter, &share_second_round, gathered);
}

/* Returns the item with which this request begins to acquire, or NULL. */
static const struct share_item *first_item(const struct share_request *work)
{
    uint32_t turn = (uint32_t)work->visit.epoch + (uint32_t)(work->share.holder.owner / SHARDS_MAX);
    for (uint32_t i = 0; i < work->row_count && work->share.records_max > 0; i++) {
        const struct share_item *item = &work->rows[(turn + i) % work->row_count].item;
        if (item->fetches && item->head.error == WIRE_ERROR_NONE) {
            return item;
        }
    }
    return NULL;
}

static void send_first_round(struct share_request *work)
{
    const struct broker_shard *shard = work->request->shard;
    const struct share_row *first = (const struct share_row *)first_item(work);
    int64_t wait_ms = work->wait_ms < 0 ? 0 : work->wait_ms;
    for (uint32_t i = 0; i < work->row_count; i++) {
        struct share_row *row = &work->rows[i];
        struct share_item *item = &row->item;
        if (item->head.error != WIRE_ERROR_NONE &&
            (row->has_acknowledgements || !work->visit.is_fetch)) {
            item->acknowledge_error = item->head.error;
        }
        bool looks = item->fetches && item->head.error == WIRE_ERROR_NONE &&
                     (first == NULL ? work->share.reports_pending
                                    : shard_of_raft_group(shard, row->raft_group_id) ==
                                          shard_of_raft_group(shard, first->raft_group_id));
        item->head.raft_group_id =
            looks || item->acknowledgement_count > 0 ? row->raft_group_id : 0;
    }
    work->share.first = first != NULL ? &first->item : NULL;
    work->share.scatter.deadline_ns =
        work->request->received_ns +
        (uint64_t)(wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX) * NS_PER_MS;
    scatter_send(&work->share.scatter, &share_first_round, gathered);
}

/* ---- The request ---- */

static enum wire_error check(const struct share_request *work)
{
    struct wire_string group_id = work->share.group_id;
    const struct broker_shard *shard = work->request->shard;
    if (cluster_feature_level(shard->metadata, CLUSTER_FEATURE_SHARE) < CLUSTER_SHARE_GROUPS) {
        return shard->metadata_is_loaded ? WIRE_ERROR_UNSUPPORTED_VERSION
                                         : WIRE_ERROR_SHARE_SESSION_NOT_FOUND;
    }
    if (group_id.length <= 0 || group_id.length > INT16_MAX) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    enum wire_error error = access_check(work->request, ACCESS_GROUP, group_id);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (work->visit.member_id.length <= 0 || work->visit.member_id.length > MEMBER_ID_BYTES_MAX) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    if (work->visit.epoch == SHARE_EPOCH_OPEN && !work->visit.is_fetch) {
        return WIRE_ERROR_INVALID_SHARE_SESSION_EPOCH;
    }
    for (uint32_t i = 0; work->visit.epoch == SHARE_EPOCH_OPEN && i < work->visit.mention_count;
         i++) {
        if (work->visit.mentions[i].acknowledgement_count > 0) {
            return WIRE_ERROR_INVALID_REQUEST;
        }
    }
    return WIRE_ERROR_NONE;
}

/* The places include the mentions that a fetch does not forget, and these count only once. */
static uint64_t count_rows(const struct share_visit *visit)
{
    uint64_t count = visit->place_count;
    for (uint32_t i = 0; i < visit->mention_count; i++) {
        count += visit->place_count == 0 || visit->mentions[i].is_forgotten;
    }
    return count;
}

static void visited(struct share_visit *visit, enum wire_error error)
{
    struct share_request *work = container_of(visit, struct share_request, visit);
    struct broker_shard *shard = work->request->shard;
    if (error != WIRE_ERROR_NONE) {
        share_session_leave(visit);
        refuse(work, error);
        return;
    }
    struct share_place *places = visit->places; /* a dropped request takes the visit with it */
    struct share_row *rows =
        scatter_init(&work->share.scatter, work->request, count_rows(visit), sizeof *rows);
    if (rows != NULL) {
        work->rows = rows;
        work->lock_ms = (int32_t)visit->lock_ms;
        work->share.holder = (struct share_holder){share_member_of(visit->member_id), visit->owner};
        fill_rows(work, places, visit->place_count,
                  share_configs_of(shard, visit->group_id).may_renew);
        work->share.scatter.count = work->row_count;
        place_rows(work);
        send_first_round(work);
    }
    memory_free(places);
}

void share_request_run(struct share_request *work)
{
    enum wire_error error = check(work);
    if (error != WIRE_ERROR_NONE) {
        refuse(work, error);
        return;
    }
    join_mentions(work);
    work->visit.request = work->request;
    work->visit.group_id = work->share.group_id;
    work->visit.lock_ms =
        (uint32_t)share_configs_of(work->request->shard, work->share.group_id).rules.lock_ms;
    work->visit.has_session_ended = &work->share.has_session_ended;
    work->visit.done = visited;
    share_session_visit(&work->visit);
}
