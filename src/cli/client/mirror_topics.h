/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_topics.h -- creates mirror topics, appends batches to them at their own offsets, and
 * promotes them.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_MIRROR_TOPICS_H
#define CLI_CLIENT_MIRROR_TOPICS_H

#include "cli/client/configs.h"
#include "cli/client/partitions.h"

#define MIRROR_SOURCE_CONFIG "mirror.source"
#define MIRROR_ERROR_CONFIG "mirror.error"

/* ---- Topics; the client has loaded its metadata, and has the reason after an error ---- */

/* Creates a mirror topic, and returns the broker's error code.  replication_factor -1: the
 * cluster's default.  The client knows the topic after admin_reload(). */
int16_t mirror_topic_create(struct admin_client *admin, const char *name, const char *source,
                            int32_t partition_count, int16_t replication_factor,
                            const struct config_change *configs, int32_t config_count);
/* Makes the topic an ordinary one.  A second call changes nothing. */
int16_t mirror_topic_promote(struct admin_client *admin, const char *name);
/* Waits until the leaders have aborted the transactions that were open at the promotion.  ranges:
 * from before it; an unknown one is skipped.  Only warns after --timeout-ms, because the leaders go
 * on by themselves. */
void mirror_topics_await_aborts(struct admin_client *admin, const struct partition_set *partitions,
                                const struct offset_range *ranges);

/* ---- Appends ---- */

/* The fields are those of wire/schemas/mirror_append.schema.  Appends are idempotent. */
struct mirror_append {
    const struct admin_partition *partition;
    const char *source;
    int64_t from_offset;       /* the end of what was appended before; 0 at first */
    struct wire_bytes records; /* whole batches, or none */
    int64_t to_offset;         /* -1: none, as in the next two */
    int64_t log_start_offset;
    int64_t source_end_offset;
};

/* A partition of a mirror topic, as its leader has last reported it. */
struct mirror_state {
    struct partition_error error; /* an error leaves the other fields as they were */
    struct offset_range range;
    int32_t source_epoch; /* -1: unknown, as in the next two */
    int64_t source_end_offset;
    int64_t silent_ms; /* since the leader has heard that offset, or was elected */
};

/* Returns an append that changes nothing. */
struct mirror_append mirror_append_nothing(const struct admin_partition *partition,
                                           const char *source);

/* Waits for the leader, and tries again after errors that pass.  Sets *range to the offsets that
 * the partition has afterwards.  Returns false after a message. */
bool mirror_append(struct admin_client *admin, const struct mirror_append *append,
                   struct offset_range *range);
/* Asks the leaders that respond soon, and returns the states in the client's memory.  sources: for
 * each partition. */
struct mirror_state *mirror_query(struct admin_client *admin,
                                  const struct partition_set *partitions,
                                  const char *const *sources);
/* Does the same with an append for each partition. */
struct mirror_state *mirror_try_appends(struct admin_client *admin,
                                        const struct partition_set *partitions,
                                        const struct mirror_append *appends);

/* The halves of a request to one leader, for appends that overlap.  Both return false with the
 * client's error.  The records are not copied, and not needed after the call. */
bool mirror_append_send(struct admin_client *admin, struct admin_broker *leader,
                        const struct mirror_append *appends, int32_t count);
/* Takes the oldest response into the states of the partitions.  A state keeps an error that it has
 * already. */
bool mirror_append_receive(struct admin_client *admin, struct admin_broker *leader,
                           const struct partition_set *partitions, struct mirror_state *states);

#endif
