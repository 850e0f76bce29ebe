/* SPDX-License-Identifier: Apache-2.0
 *
 * share_session.c -- see share_session.h.
 */
#include "broker/api/share/share_session.h"

#include "base/memory.h"
#include "broker/route/shard_call.h"
#include "broker/share/share_fetch.h"
#include "broker/state/broker_shard.h"

#include <string.h>

/* For all sessions of a shard; 20 bytes each. */
#define PLACES_MAX 1000000

struct release {
    uint64_t owner;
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

bool share_session_resize(struct share_session *session, uint32_t count)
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
    share_release(shard, (struct wire_string){release->group_id, release->group_id_length},
                  release->owner);
}

void share_session_close(struct share_session *session)
{
    struct broker_shard *shard = session->shard;
    size_t bytes = sizeof(struct release) + (size_t)session->group_id.length;
    struct release *release = memory_allocate_zeroed(bytes);
    release->owner = session->owner;
    release->group_id_length = session->group_id.length;
    memcpy(release->group_id, session->group_id.data, (size_t)session->group_id.length);
    for (uint32_t to = 0; to < shard_count(shard->shard) && !shard->is_closing; to++) {
        shard_notify(shard, to, release_here, release, bytes);
    }
    memory_free(release);
    (void)share_session_resize(session, 0);
    counter_set(&shard->stats.share.sessions, counter_read(&shard->stats.share.sessions) - 1);
    list_remove(&session->attachment.node);
    memory_free(session->places);
    memory_free(session);
}

static void connection_closed(struct connection_attachment *attachment)
{
    share_session_close(container_of(attachment, struct share_session, attachment));
}

/* ---- The beginning ---- */

static struct share_session *find(struct connection *connection, struct wire_string group_id,
                                  struct wire_string member_id)
{
    list_for_each(connection_attachments(connection), node)
    {
        struct share_session *session = container_of(node, struct share_session, attachment.node);
        if (session->attachment.closed == connection_closed &&
            wire_string_same(session->member_id, member_id) &&
            wire_string_same(session->group_id, group_id)) {
            return session;
        }
    }
    return NULL;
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

static struct share_session *open_session(struct broker_shard *shard, struct connection *connection,
                                          struct wire_string group_id, struct wire_string member_id)
{
    struct share_session *session =
        memory_allocate(sizeof *session + (size_t)group_id.length + (size_t)member_id.length);
    *session = (struct share_session){
        .attachment.closed = connection_closed,
        .shard = shard,
        .group_id = {session->names, group_id.length},
        .member_id = {session->names + group_id.length, member_id.length},
        .owner = ++shard->share_sessions_opened * SHARDS_MAX + broker_shard_id(shard),
    };
    memcpy(session->names, group_id.data, (size_t)group_id.length);
    memcpy(session->names + group_id.length, member_id.data, (size_t)member_id.length);
    list_append(connection_attachments(connection), &session->attachment.node);
    counter_add(&shard->stats.share.sessions, 1);
    return session;
}

/* A session that is opened again keeps its records, as in Kafka. */
struct share_session *share_session_enter(const struct request *request,
                                          struct wire_string group_id, struct wire_string member_id,
                                          int32_t epoch, enum wire_error *error)
{
    struct connection *connection = connection_of(request);
    struct share_session *session =
        connection != NULL ? find(connection, group_id, member_id) : NULL;
    if (session == NULL && (epoch != SHARE_EPOCH_OPEN || connection == NULL)) {
        *error = WIRE_ERROR_SHARE_SESSION_NOT_FOUND;
        return NULL;
    }
    if (session == NULL && !has_room(request->shard)) {
        *error = WIRE_ERROR_SHARE_SESSION_LIMIT_REACHED;
        return NULL;
    }
    if (epoch == SHARE_EPOCH_OPEN) {
        session = session != NULL ? session
                                  : open_session(request->shard, connection, group_id, member_id);
        (void)share_session_resize(session, 0);
    } else if (epoch != SHARE_EPOCH_CLOSE && epoch != session->epoch) {
        *error = WIRE_ERROR_INVALID_SHARE_SESSION_EPOCH;
        return NULL;
    }
    session->epoch = epoch == INT32_MAX ? 1 : epoch + 1;
    return session;
}
