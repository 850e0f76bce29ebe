/* SPDX-License-Identifier: Apache-2.0
 *
 * streams.h -- groups of Kafka Streams (KIP-1071), in which the coordinator assigns tasks.
 *
 * A streams group is a modern group (modern.h) whose members share a topology, and own tasks in
 * place of partitions.  docs/internals/design/groups.md describes the rest.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_STREAMS_STREAMS_H
#define CONSUMER_STREAMS_STREAMS_H

#include "consumer/modern/modern.h"
#include "wire/create_topics.h"
#include "wire/streams_group_describe.h"
#include "wire/streams_group_heartbeat.h"

/* The caller has checked the feature streams.version, the permissions, and the names of topics. */
struct streams_heartbeat {
    /* The caller fills in client_id, client_host, arena, done and context, and reads the error. */
    struct modern_heartbeat common;
    const struct streams_group_heartbeat_request *body;

    /* Results, which count only without an error. */
    struct streams_group_heartbeat_response response;
    /* Internal topics that the caller should create with the member's permissions.  If there are
     * some, the first status of the response says that they are missing. */
    struct create_topics_request creation;
    bool is_behind; /* the table's: the member runs other tasks than it was given */
};
void streams_heartbeat(struct consumer_table *table, struct streams_heartbeat *heartbeat);

/* Fills in all but the id, the error code and the authorized operations, from the arena.  Returns
 * errors as modern_describe() does. */
enum wire_error streams_describe(const struct consumer_table *table, struct wire_string group_id,
                                 struct arena *arena,
                                 struct streams_group_describe_response_described_group *view);

#endif
