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
#include "broker/state/broker_process.h"

#include <string.h>

/* For all sessions of a shard; 20 bytes each. */
#define PLACES_MAX 1000000

struct share_session {
    struct connection_attachment attachment; /* to the connection that has opened the session */
    struct broker_shard *shard;
    struct wire_string group_id; /* the end of the key */
    uint64_t number;             /* counts the sessions that the broker has opened */
    uint64_t owner;              /* the number of the first session whose records it has */
    int32_t epoch;               /* of the next request */
    uint32_t place_count;
    struct share_place *places; /* ascending */
    size_t key_bytes;
    char key[];
};

struct release {
    uint64_t owner;
    int32_t group_id_length; /* at the end of the key */
    int32_t key_length;
    char key[];
};

struct opening {
    uint64_t number;
    size_t key_bytes;
    char key[];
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

/* A fetch of an ended session could acquire the records that the session releases, which would cost
 * them a further attempt.  A fetch of the member's next session may be stopped too, and is empty.
 */
static void stop_fetches(struct broker_shard *shard, struct wire_string key)
{
    list_for_each(&shard->share_visits, node)
    {
        struct share_visit *visit = container_of(node, struct share_visit, node);
        if (wire_string_same(visit->key, key)) {
            atomic_store(visit->has_session_ended, true);
        }
    }
}

static void release_here(struct broker_shard *shard, const void *data)
{
    const struct release *release = data;
    const char *group_id = release->key + release->key_length - release->group_id_length;
    share_release(shard, (struct wire_string){group_id, release->group_id_length}, release->owner);
}

static void broadcast(struct broker_shard *shard, const struct release *release)
{
    for (uint32_t to = 0; to < shard_count(shard->shard) && !shard->is_closing; to++) {
        shard_notify(shard, to, release_here, release,
                     sizeof *release + (size_t)release->key_length);
    }
}

/* Passes through all shards before any of them releases. */
static void stop_and_pass_on(struct broker_shard *shard, const void *data)
{
    const struct release *release = data;
    uint32_t next = broker_shard_id(shard) + 1;
    stop_fetches(shard, (struct wire_string){release->key, release->key_length});
    if (next == shard_count(shard->shard)) {
        broadcast(shard, release);
    } else if (!shard->is_closing) {
        shard_notify(shard, next, stop_and_pass_on, release,
                     sizeof *release + (size_t)release->key_length);
    }
}

static void release_session(struct broker_shard *shard, struct wire_string key,
                            struct wire_string group_id, uint64_t owner)
{
    size_t bytes = sizeof(struct release) + (size_t)key.length;
    struct release *release = memory_allocate_zeroed(bytes);
    *release = (struct release){owner, group_id.length, key.length};
    memcpy(release->key, key.data, (size_t)key.length);
    if (!shard->is_closing) {
        shard_notify(shard, 0, stop_and_pass_on, release, bytes);
    }
    memory_free(release);
}

void share_session_release(const struct share_visit *visit)
{
    release_session(visit->request->shard, visit->key, visit->group_id, visit->owner);
}

void share_session_leave(struct share_visit *visit)
{
    list_remove(&visit->node);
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
    release_session(session->shard, (struct wire_string){session->key, (int32_t)session->key_bytes},
                    session->group_id, session->owner);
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

static void end_older_session(struct broker_shard *shard, const void *data)
{
    const struct opening *opening = data;
    struct share_session *session =
        map_get_bytes(&shard->share_sessions, opening->key, opening->key_bytes);
    if (session != NULL && session->number < opening->number) {
        end_session(&session->attachment);
    }
}

/* Two requests of one member may search the shards at the same time, and each open a session on its
 * own shard.  The later one ends the earlier one. */
static void announce(const struct share_session *session)
{
    struct broker_shard *shard = session->shard;
    size_t bytes = sizeof(struct opening) + session->key_bytes;
    struct opening *opening = memory_allocate(bytes);
    *opening = (struct opening){session->number, session->key_bytes};
    memcpy(opening->key, session->key, session->key_bytes);
    for (uint32_t to = 0; to < shard_count(shard->shard) && !shard->is_closing; to++) {
        if (to != broker_shard_id(shard)) {
            shard_notify(shard, to, end_older_session, opening, bytes);
        }
    }
    memory_free(opening);
}

static enum wire_error open_session(struct broker_shard *shard, struct share_visit *visit)
{
    struct connection *connection = connection_of(visit->request);
    serve_here(shard, visit); /* another request may have opened one during the search */
    if (connection == NULL || !has_room(shard)) {
        if (visit->owner != 0) {
            share_session_release(visit);
        }
        return connection == NULL ? WIRE_ERROR_SHARE_SESSION_NOT_FOUND
                                  : WIRE_ERROR_SHARE_SESSION_LIMIT_REACHED;
    }
    uint64_t number = ++shard->broker->share_sessions_opened;
    if (visit->owner == 0) {
        visit->owner = number;
    }
    size_t key_bytes = (size_t)visit->key.length;
    struct share_session *session = memory_allocate(sizeof *session + key_bytes);
    *session = (struct share_session){
        .attachment.closed = end_session,
        .shard = shard,
        .group_id = {session->key + key_bytes - visit->group_id.length, visit->group_id.length},
        .number = number,
        .owner = visit->owner,
        .key_bytes = key_bytes,
    };
    memcpy(session->key, visit->key.data, key_bytes);
    list_append(connection_attachments(connection), &session->attachment.node);
    map_put_bytes(&shard->share_sessions, session->key, key_bytes, session);
    counter_set(&shard->stats.share.sessions, shard->share_sessions.count);
    announce(session);
    return advance(session, visit);
}

/* A request that has closed its session goes round all shards once more, because its
 * acknowledgements may release records too. */
static void perform(struct shard_call *call)
{
    struct share_visit *visit = container_of(call, struct share_visit, call);
    if (visit->owner == 0) {
        serve_here(call->shard, visit);
    }
    if (visit->owner != 0 && visit->epoch == SHARE_EPOCH_CLOSE) {
        stop_fetches(call->shard, visit->key);
        visit->stopped_count++;
    }
    shard_call_return(call);
}

static void returned(struct shard_call *call)
{
    struct share_visit *visit = container_of(call, struct share_visit, call);
    uint32_t count = shard_count(call->origin->shard);
    uint32_t next = (broker_shard_id(call->shard) + 1) % count;
    if (visit->owner == 0 ? next != broker_shard_id(call->origin)
                          : visit->epoch == SHARE_EPOCH_CLOSE && visit->stopped_count < count) {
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
    list_append(&visit->request->shard->share_visits, &visit->node);
    visit->request->linked_node = &visit->node;
    shard_call_init(&visit->call, visit->request, returned);
    shard_call_send(&visit->call, broker_shard_id(visit->request->shard), perform);
}
