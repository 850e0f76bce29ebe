/* SPDX-License-Identifier: Apache-2.0
 *
 * rights_table.h -- the rights that each request of a client needs, in all of its versions.
 *
 * A handler says only what it is about to touch; the operation comes from this table.
 *
 * Locality: any; constant.
 */
#ifndef BROKER_ACCESS_RIGHTS_TABLE_H
#define BROKER_ACCESS_RIGHTS_TABLE_H

#include <stdbool.h>
#include <stdint.h>

/* The things that a request can touch. */
enum access_target {
    ACCESS_CLUSTER,
    ACCESS_TOPIC,
    ACCESS_NEW_TOPIC,     /* a missing topic that the request creates on its way */
    ACCESS_TOPIC_DETAILS, /* the facts about a topic in the response to its creation or deletion */
    ACCESS_GROUP,
    ACCESS_TRANSACTIONAL_ID,
    ACCESS_TARGETS,
};

/* Both fields hold an enum acl_operation, or 0 for none. */
struct access_right {
    uint8_t operation;     /* on the target; with 0, only super users may touch the target */
    uint8_t or_on_cluster; /* an operation on the cluster that serves as well */
};

struct access_rights {
    bool is_open; /* ACLs have no bearing on the response */
    struct access_right on[ACCESS_TARGETS];
};

/* Returns the row of a type of the request table.  The row of a request between brokers is empty.
 */
const struct access_rights *access_rights_of(int16_t type);

#endif
