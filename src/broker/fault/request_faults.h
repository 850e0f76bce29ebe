/* SPDX-License-Identifier: Apache-2.0
 *
 * request_faults.h -- decides which rules of fault injection strike a request, and which of its
 * parts.
 *
 * Every handler checks a permission before it touches a topic, a group or a transactional id, and
 * leaves a denied part alone.  So access_check() also asks the rules, and handlers treat a struck
 * part as a denied one.  The scatter asks for single partitions.
 *
 * A rule without names takes the whole request.  Otherwise the oldest rule that selects a part
 * takes it.  Delays come on top of both.  A request counts once for a rule, however many of its
 * parts the rule strikes.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_FAULT_REQUEST_FAULTS_H
#define BROKER_FAULT_REQUEST_FAULTS_H

#include "broker/connection/request.h"
#include "broker/fault/fault_rule.h"

/* For responses that have a message beside the error. */
#define FAULT_MESSAGE "A rule of fault injection has caused this error."

/* A rule whose API and client id are those of the request. */
struct fault_candidate {
    struct fault_rule *rule;
    bool has_transactional_id; /* the request has named the rule's, or the rule names none */
    bool has_group;            /* likewise */
    bool has_struck;
};

/* Lives in the request's arena (api/fault_dispatch.c). */
struct request_faults {
    struct fault_candidate *candidates;
    size_t count;
    bool has_error; /* some part has got a rule's error */
};

/* Finds the candidates, for which faults has room, and lets the rules without names strike.
 * Returns the rule that ends the request before its handler runs, or NULL. */
const struct fault_rule *request_faults_begin(struct request_faults *faults,
                                              const struct fault_rules *rules,
                                              const struct request *request);
/* partition -1: the part is no single partition. */
enum wire_error request_faults_strike(struct request_faults *faults, enum access_target target,
                                      struct wire_string name, int32_t partition);

/* Return the error of a part that must have no effect, or NONE.  A second question about the same
 * part gets the same answer. */
static inline enum wire_error fault_check(const struct request *request, enum access_target target,
                                          struct wire_string name)
{
    return request->faults == NULL ? WIRE_ERROR_NONE
                                   : request_faults_strike(request->faults, target, name, -1);
}

static inline enum wire_error fault_check_partition(const struct request *request,
                                                    struct wire_string topic, int32_t partition)
{
    return request->faults == NULL
               ? WIRE_ERROR_NONE
               : request_faults_strike(request->faults, ACCESS_TOPIC, topic, partition);
}

#endif
