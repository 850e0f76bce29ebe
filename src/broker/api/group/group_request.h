/* SPDX-License-Identifier: Apache-2.0
 *
 * group_request.h -- the steps that requests about consumer groups and their offsets have in
 * common.
 *
 * Locality: the shard of the request, except group_member_done().
 */
#ifndef BROKER_API_GROUP_GROUP_REQUEST_H
#define BROKER_API_GROUP_GROUP_REQUEST_H

#include "base/uuid.h"
#include "broker/coordinator/coordinator_item.h"
#include "consumer/modern/modern.h"
#include "io/stream.h"

/* The first two fields of a struct coordinator_operation on a consumer_table. */
#define GROUP_OPERATION .scatter = COORDINATOR_SCATTER, .topic = INTERNAL_TOPIC_OFFSETS

/* Sends the call of a member, if it has no error yet and the client has the permission on the
 * group.  The empty id is valid for commits only, and gets INVALID_GROUP_ID on every broker. */
void group_member_send(struct coordinator_call *call, const struct coordinator_operation *operation,
                       struct wire_string group_id, void (*respond)(struct coordinator_call *call));
/* Ends that call on the coordinator's shard.  A client ends when it gets FENCED_INSTANCE_ID, and a
 * replaced coordinator may not know a member's newest id.  So this error needs a confirmation. */
void group_member_done(struct coordinator_item *item, enum wire_error error);
/* Does the same for the heartbeat of a consumer, streams or share group.  After a final error a
 * client ends, or gives up its partitions.  So such an error needs a confirmed coordinator. */
void group_heartbeat_done(struct coordinator_item *item, enum wire_error error);
/* Checks the permissions on the heartbeat's group and topics, and that it names a group. */
enum wire_error group_heartbeat_check(const struct request *request, struct modern_heartbeat *beat);
/* Writes the member's address as Kafka does: a slash, then the address without the port. */
struct wire_string group_member_host(const struct request *request,
                                     char text[IO_ADDRESS_TEXT_SIZE]);

/* A ConsumerGroupDescribe or ShareGroupDescribe.  The items of its scatter are group_view_items. */
struct group_describe {
    const struct wire_string *ids;
    int32_t id_count;
    bool wants_operations;
    enum wire_error feature_error;
    const char *feature_message; /* for UNSUPPORTED_VERSION */
    struct scatter scatter;
};

struct group_view_item {
    struct coordinator_item item; /* first */
    struct modern_group_view view;
};

/* Copies `asked` into the request's arena, and sends an item for each id to its coordinator. */
void group_describe_send(struct request *request, const struct group_describe *asked,
                         const struct coordinator_operation *operation,
                         void (*respond)(struct scatter *scatter));
/* Gives the item an error when the client may not describe a topic that the members read. */
void group_view_check_topics(const struct request *request, struct coordinator_item *item,
                             struct modern_group_view *view);

/* From this version on OffsetCommit and OffsetFetch name topics by their ids. */
#define OFFSETS_BY_TOPIC_ID_MIN_VERSION 10
/* Returns COORDINATOR_LOAD_IN_PROGRESS while an id may belong to a topic that this broker does not
 * know yet, and otherwise NONE. */
enum wire_error offsets_check_topic_ids(const struct request *request);
/* Returns the name of the topic with this id, in the request's arena.  The name is empty when no
 * topic has the id, or the arena is exhausted. */
struct wire_string offsets_topic_name(struct request *request, const struct uuid *topic_id);
/* Returns true when the client lacks the permission on the topic of an offset.  An id that no topic
 * has is unknown rather than denied. */
bool offsets_topic_is_denied(const struct request *request, struct wire_string topic);
/* Returns true when a rule of fault injection strikes the offset, which then counts as denied. */
bool offset_is_struck(const struct request *request, struct wire_string topic, int32_t partition);
/* Returns the error of a denied offset. */
enum wire_error offset_denial(const struct request *request, const struct consumer_offset *offset);

#endif
