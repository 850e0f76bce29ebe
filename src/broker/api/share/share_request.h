/* SPDX-License-Identifier: Apache-2.0
 *
 * share_request.h -- the steps that ShareFetch and ShareAcknowledge have in common.
 *
 * A handler makes the work with share_request_new(), and names its partitions with their
 * acknowledgements.  share_request_run() then visits the session, checks the permissions, and sends
 * the rounds of share/share_fetch.h.  As in Kafka, leaders do not ask whether the sender is a
 * member.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_SHARE_SHARE_REQUEST_H
#define BROKER_API_SHARE_SHARE_REQUEST_H

#include "broker/api/leader_endpoints.h"
#include "broker/api/share/share_session.h"
#include "broker/share/share_fetch.h"

struct share_row {
    struct share_item item; /* first */
    struct share_place place;
    uint64_t raft_group_id;
    bool has_acknowledgements;
};

struct share_request {
    struct share_scatter share; /* of struct share_row, by ascending place */
    struct request *request;
    /* Set by the handler, as are group_id and the limits in share: */
    struct share_visit visit; /* its member_id, epoch and is_fetch */
    int32_t wait_ms;
    bool may_renew; /* the request says that it renews locks */
    /* Sends the response.  With an error there are no rows. */
    void (*respond)(struct share_request *work, enum wire_error error);
    /* For respond: */
    struct share_row *rows;
    uint32_t row_count;
    int32_t lock_ms;
    struct leader_endpoints endpoints;
    /* Private: */
    uint64_t acl_changes;
    bool is_second_round;
};

/* Both return NULL after dropping the request. */
struct share_request *share_request_new(struct request *request, uint64_t mention_count);
/* Returns room for the acknowledgements of the partition. */
struct share_acknowledgement *share_request_mention(struct share_request *work,
                                                    struct share_place place,
                                                    int32_t acknowledgement_count);
void share_request_run(struct share_request *work);

/* Returns true when the row is the first of its topic in the response, after the row before. */
bool share_row_begins_topic(const struct share_row *row, const struct share_row *before);
/* Returns the leader to name beside an error, and adds its address to the endpoints. */
struct topic_place_leader share_row_leader(struct share_request *work, const struct share_row *row,
                                           enum wire_error error);
/* Returns the message beside an error; null without one. */
struct wire_string share_error_message(enum wire_error error);

#endif
