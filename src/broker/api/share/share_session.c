/* SPDX-License-Identifier: Apache-2.0
 *
 * share_session.c -- keeps the share sessions of a shard in a map.  A key consists of the principal
 * with its final NUL, the length of the member id in one byte, the member id and the group id.
 */
#include "broker/api/share/share_session.h"

#include "base/memory.h"
#include "broker/connection/client.h"
#include "broker/connection/connection.h"
#include "broker/share/share_fetch.h"
#include "broker/state/broker_shard.h"

#include <string.h>

/* For all sessions of a shard; 20 bytes each. */
#define PLACES_MAX 1000000

struct share_session {
    struct connection_attachment attachment; /* to the connection that has opened the session */
    struct broker_shard *shard;
    struct wire_string group_id; /* the end of the key */
    uint64_t owner;
    int32_t epoch; /* of the next request */
    uint32_t place_count;
    struct share_place *places; /* ascending */
    size_t key_bytes;
    char key[];
};

struct release {
    uint64_t owner;
    bool were_delivered;
    int32_t group_id_length;
    char group_id[];
};

int share_place_compare(const void *left, const void *right)
{
    const struct share_place *one = left;
    const struct share_place *other = right;
    int order = memcmp(&one->topic_id, &other->topic_id, sizeof one->topic_id);
    return order != 0 ? order
                      : (one->partition > other->partition) - (one->partition < other->partition);
}

/* Returns false when the sessions of the shard would have too many places. */
static bool resize(struct share_session *session, uint32_t count)
{
    struct counter *places = &session->shard->stats.share.session_partitions;
    uint64_t total = counter_read(places) - session->place_count + count;
    if (total > PLACES_MAX) {
        return false;
    }
    if (count != session->place_count) {
        counter_set(places, total);
        session->places = memory_reallocate(session->places, count * sizeof *session->places);
        session->place_count = count;
    }
    return true;
}

/* ---- The end ---- */

static void release_here(struct broker_shard *shard, const void *data)
{
    const struct release *release = data;
    list_for_each(&shard->share_visits, node)
    {
        struct share_visit *visit = container_of(node, struct share_visit, node);
        visit->has_session_ended |= visit->owner == release->owner;
    }
    share_release(shard, (struct wire_string){release->group_id, release->group_id_length},
                  release->owner, release->were_delivered);
}

static void release_everywhere(struct broker_shard *shard, struct wire_string group_id,
                               uint64_t owner, bool were_delivered)
{
    size_t bytes = sizeof(struct release) + (size_t)group_id.length;
    struct release *release = memory_allocate_zeroed(bytes);
    release->owner = owner;
    release->were_delivered = were_delivered;
    release->group_id_length = group_id.length;
    memcpy(release->group_id, group_id.data, (size_t)group_id.length);
    for (uint32_t to = 0; to < shard_count(shard->shard) && !shard->is_closing; to++) {
        shard_notify(shard, to, release_here, release, bytes);
    }
    memory_free(release);
}

void share_session_release(struct broker_shard *shard, struct wire_string group_id, uint64_t owner)
{
    release_everywhere(shard, group_id, owner, true);
}

void share_session_watch(struct share_visit *visit)
{
    list_append(&visit->request->shard->share_visits, &visit->node);
    visit->request->linked_node = &visit->node;
}

bool share_session_unwatch(struct share_visit *visit, bool has_acquired)
{
    list_remove(&visit->node);
    if (has_acquired && visit->has_session_ended) {
        release_everywhere(visit->request->shard, visit->group_id, visit->owner, false);
    }
    return !visit->has_session_ended;
}

static void free_session(struct share_session *session)
{
    struct broker_shard *shard = session->shard;
    (void)resize(session, 0);
    map_take_bytes(&shard->share_sessions, session->key, session->key_bytes);
    counter_set(&shard->stats.share.sessions, shard->share_sessions.count);
    if (shard->share_sessions.count == 0) {
        map_free(&shard->share_sessions);
    }
    list_remove(&session->attachment.node);
    memory_free(session->places);
    memory_free(session);
}

static void end_session(struct connection_attachment *attachment)
{
    struct share_session *session = container_of(attachment, struct share_session, attachment);
    share_session_release(session->shard, session->group_id, session->owner);
    free_session(session);
}

/* ---- Requests ---- */

/* Adds the mentioned partitions to the session, removes the forgotten ones, and gives the visit a
 * copy of the result.  Returns false when the session has become too large. */
static bool merge_places(struct share_session *session, struct share_visit *visit)
{
    struct share_place *merged =
        memory_allocate(((size_t)session->place_count + visit->mention_count) * sizeof *merged);
    uint32_t count = 0;
    uint32_t old = 0;
    for (uint32_t i = 0; i < visit->mention_count || old < session->place_count;) {
        int order = old == session->place_count ? -1
                    : i == visit->mention_count
                        ? 1
                        : share_place_compare(&visit->mentions[i], &session->places[old]);
        if (order > 0 || !visit->mentions[i].is_forgotten) {
            merged[count++] = order > 0 ? session->places[old] : visit->mentions[i].place;
        }
        i += order <= 0;
        old += order >= 0;
    }
    if (!resize(session, count)) {
        memory_free(merged);
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        session->places[i] = merged[i];
    }
    visit->places = merged;
    visit->place_count = count;
    return true;
}

static enum wire_error advance(struct share_session *session, struct share_visit *visit)
{
    if (visit->epoch != session->epoch) {
        return WIRE_ERROR_INVALID_SHARE_SESSION_EPOCH;
    }
    if (visit->is_fetch && !merge_places(session, visit)) {
        end_session(&session->attachment);
        return WIRE_ERROR_SHARE_SESSION_LIMIT_REACHED;
    }
    session->epoch = session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    if (session->attachment.idle_ms_min < visit->lock_ms) {
        session->attachment.idle_ms_min = visit->lock_ms;
    }
    return WIRE_ERROR_NONE;
}

/* Serves the request if its session lives on this shard.  A request that opens a session frees the
 * old one, and takes over its owner.  So the member keeps its records, as in Kafka. */
static void serve_here(struct broker_shard *shard, struct share_visit *visit)
{
    struct share_session *session =
        map_get_bytes(&shard->share_sessions, visit->key.data, (size_t)visit->key.length);
    if (session == NULL) {
        return;
    }
    visit->owner = session->owner;
    if (visit->epoch == SHARE_EPOCH_OPEN || visit->epoch == SHARE_EPOCH_CLOSE) {
        free_session(session);
        visit->error = WIRE_ERROR_NONE;
    } else {
        visit->error = advance(session, visit);
    }
}

/* Shards that open sessions at the same moment may pass the limit by one each. */
static bool has_room(const struct broker_shard *shard)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < broker_shard_count(shard->broker); i++) {
        count += counter_read(&broker_shard_at(shard->broker, i)->stats.share.sessions);
    }
    return count < shard->config->share_sessions_max;
}

static enum wire_error open_session(struct broker_shard *shard, struct share_visit *visit)
{
    struct connection *connection = connection_of(visit->request);
    serve_here(shard, visit); /* another request may have opened one during the search */
    if (connection == NULL || !has_room(shard)) {
        if (visit->owner != 0) {
            share_session_release(shard, visit->group_id, visit->owner);
        }
        return connection == NULL ? WIRE_ERROR_SHARE_SESSION_NOT_FOUND
                                  : WIRE_ERROR_SHARE_SESSION_LIMIT_REACHED;
    }
    if (visit->owner == 0) {
        visit->owner = ++shard->share_sessions_opened * SHARDS_MAX + broker_shard_id(shard);
    }
    size_t key_bytes = (size_t)visit->key.length;
    struct share_session *session = memory_allocate(sizeof *session + key_bytes);
    *session = (struct share_session){
        .attachment.closed = end_session,
        .shard = shard,
        .group_id = {session->key + key_bytes - visit->group_id.length, visit->group_id.length},
        .owner = visit->owner,
        .key_bytes = key_bytes,
    };
    memcpy(session->key, visit->key.data, key_bytes);
    list_append(connection_attachments(connection), &session->attachment.node);
    map_put_bytes(&shard->share_sessions, session->key, key_bytes, session);
    counter_set(&shard->stats.share.sessions, shard->share_sessions.count);
    return advance(session, visit);
}

static void perform(struct shard_call *call)
{
    serve_here(call->shard, container_of(call, struct share_visit, call));
    shard_call_return(call);
}

static void returned(struct shard_call *call)
{
    struct share_visit *visit = container_of(call, struct share_visit, call);
    uint32_t next = (broker_shard_id(call->shard) + 1) % shard_count(call->origin->shard);
    if (visit->owner == 0 && next != broker_shard_id(call->origin)) {
        shard_call_send(call, next, perform);
    } else {
        visit->done(visit, visit->epoch == SHARE_EPOCH_OPEN ? open_session(call->origin, visit)
                                                            : visit->error);
    }
}

void share_session_visit(struct share_visit *visit)
{
    const char *principal = visit->request->client->principal;
    size_t head_bytes = strlen(principal) + 2;
    size_t member_bytes = (size_t)visit->member_id.length;
    size_t bytes = head_bytes + member_bytes + (size_t)visit->group_id.length;
    char *key = request_allocate(visit->request, bytes, 1);
    if (key == NULL) {
        return;
    }
    memcpy(key, principal, head_bytes - 1);
    key[head_bytes - 1] = (char)member_bytes;
    memcpy(key + head_bytes, visit->member_id.data, member_bytes);
    memcpy(key + head_bytes + member_bytes, visit->group_id.data, (size_t)visit->group_id.length);
    visit->key = (struct wire_string){key, (int32_t)bytes};
    visit->error = WIRE_ERROR_SHARE_SESSION_NOT_FOUND;
    shard_call_init(&visit->call, visit->request, returned);
    shard_call_send(&visit->call, broker_shard_id(visit->request->shard), perform);
}
