/* SPDX-License-Identifier: Apache-2.0
 *
 * share_session.h -- share sessions: the partitions from which a member of a share group fetches
 * over one connection.
 *
 * A session owns the records that it acquires.  When it ends, by request or with its connection,
 * every shard releases them.
 *
 * Locality: the shard of the connection.
 */
#ifndef BROKER_API_SHARE_SHARE_SESSION_H
#define BROKER_API_SHARE_SHARE_SESSION_H

#include "base/uuid.h"
#include "broker/connection/connection.h"
#include "wire/error.h"

#define SHARE_EPOCH_OPEN 0
#define SHARE_EPOCH_CLOSE (-1)

struct share_place {
    struct uuid topic_id;
    int32_t partition;
};

struct share_session {
    struct connection_attachment attachment;
    struct broker_shard *shard;
    struct wire_string group_id;
    struct wire_string member_id;
    uint64_t owner; /* unique in this process, and not 0 */
    int32_t epoch;  /* of the next request */
    uint32_t place_count;
    struct share_place *places; /* ascending */
    char names[];
};

/* For qsort() and bsearch(), also of structs that begin with a place. */
int share_place_compare(const void *left, const void *right);

/* Finds the session of a request and advances its epoch, or opens one without partitions.  Returns
 * NULL with Kafka's error. */
struct share_session *share_session_enter(const struct request *request,
                                          struct wire_string group_id, struct wire_string member_id,
                                          int32_t epoch, enum wire_error *error);
/* Gives the session room for count places, which the caller fills in.  Returns false when the
 * sessions of the shard would have too many. */
bool share_session_resize(struct share_session *session, uint32_t count);
/* Frees the session.  Its records are released in a later turn. */
void share_session_close(struct share_session *session);

#endif
