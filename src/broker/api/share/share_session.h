/* SPDX-License-Identifier: Apache-2.0
 *
 * share_session.h -- share sessions: the partitions from which a member of a share group fetches,
 * and the epoch of its next request.
 *
 * Principal, group and member name a session, so a client may fetch on one connection and
 * acknowledge on another.  A session owns the records that it acquires.  It ends by request, or
 * with the connection that has opened it, and every shard then releases these records.
 *
 * Locality: a session lives on the shard of that connection.  A request that does not find its
 * session on its own shard visits the other shards in turn.
 */
#ifndef BROKER_API_SHARE_SHARE_SESSION_H
#define BROKER_API_SHARE_SHARE_SESSION_H

#include "base/uuid.h"
#include "broker/route/shard_call.h"
#include "wire/cursor.h"
#include "wire/error.h"

#define SHARE_EPOCH_OPEN 0
#define SHARE_EPOCH_CLOSE (-1)

struct share_place {
    struct uuid topic_id;
    int32_t partition;
};

/* A partition that a request names. */
struct share_mention {
    struct share_place place; /* first */
    struct share_acknowledgement *acknowledgements;
    int32_t acknowledgement_count;
    bool is_forgotten;
    bool is_malformed; /* the request acknowledges twice in this partition */
};

/* The step of a request that concerns its session. */
struct share_visit {
    /* Set by the caller: */
    struct request *request;
    struct wire_string group_id;
    struct wire_string member_id; /* at most 255 bytes */
    int32_t epoch;
    uint32_t lock_ms;               /* for which the session's connection may be idle at least */
    bool is_fetch;                  /* the mentions change the session's partitions */
    struct share_mention *mentions; /* ascending, each place once */
    uint32_t mention_count;
    _Atomic bool *has_session_ended; /* is set before the end of the session releases records */
    void (*done)(struct share_visit *visit, enum wire_error error);
    /* For done, without an error: */
    uint64_t owner;             /* of the session's locks; unique in this process, and not 0 */
    struct share_place *places; /* to fetch from, ascending; done frees them */
    uint32_t place_count;
    /* Private: */
    struct shard_call call;
    struct wire_string key;
    enum wire_error error;
    uint32_t stopped_count; /* of shards on which a close has stopped the fetches */
    struct list_node node;  /* in share_visits of the shard, until share_session_leave() */
};

/* For qsort() and bsearch(), also of structs that begin with a place. */
int share_place_compare(const void *left, const void *right);

/* Opens, advances or ends the session, as the epoch says.  Calls done once, perhaps from inside
 * this call, unless the request is dropped for lack of memory.  A session that a request ends keeps
 * its records, because that request may still acknowledge some. */
void share_session_visit(struct share_visit *visit);
/* Ends the visit, after done and once the request acquires nothing more. */
void share_session_leave(struct share_visit *visit);
/* Releases the records of the session that the visit has ended, on every shard, in a later turn. */
void share_session_release(const struct share_visit *visit);

#endif
