/* SPDX-License-Identifier: Apache-2.0
 *
 * offsets_topic.h -- the topic __consumer_offsets: its writers, and the Raft group that
 * holds a given consumer group.
 *
 * Locality: the shard of the request, whose copy of the metadata is read.
 */
#ifndef BROKER_COORDINATOR_OFFSETS_TOPIC_H
#define BROKER_COORDINATOR_OFFSETS_TOPIC_H

#include "base/uuid.h"
#include "wire/cursor.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct cluster_topic;
struct request;

/* From this version on OffsetCommit and OffsetFetch name topics by their ids. */
#define OFFSETS_BY_TOPIC_ID_MIN_VERSION 10
/* Returns false with COORDINATOR_LOAD_IN_PROGRESS while an id may belong to a topic that this
 * broker does not know yet. */
bool offsets_topic_knows_ids(const struct request *request, enum wire_error *error);
/* Returns the name of the topic with this id, in the request's arena.  The name is empty when no
 * topic has the id, or the arena is exhausted. */
struct wire_string offsets_topic_name_of(struct request *request, const struct uuid *topic_id);
/* Returns true when the client lacks the right on the topic of an offset.  An id that no topic has
 * is unknown rather than denied. */
bool offsets_topic_denies(const struct request *request, struct wire_string topic);
/* Returns the Raft group for requests that need a group with members.  Returns 0 with
 * GROUP_AUTHORIZATION_FAILED when the client lacks the right.  The empty id is valid for commits
 * only, and gets 0 with INVALID_GROUP_ID on every broker. */
uint64_t offsets_topic_member_group(const struct request *request, struct wire_string group_id,
                                    enum wire_error *error);

#endif
