/* SPDX-License-Identifier: Apache-2.0
 *
 * consume_group.c -- prints the messages of a topic as a member of a consumer group, from the
 * group's committed offsets on.
 *
 * Messages are committed after they were printed, and have left a pipe (output_pipe.h).  So no
 * message is skipped, and the last ones before a kill may be printed twice.
 */
#include "cli/client/kafka_client.h"
#include "cli/command/consumption.h"
#include "cli/tool/output.h"
#include "cli/tool/output_pipe.h"
#include "cli/tool/progress.h"

/* The tool does not poll while the reader of its pipe works on a message, and the group would drop
 * it after max.poll.interval.ms.  This is the largest value that librdkafka takes: a day. */
#define PIPED_POLL_INTERVAL_MS "86400000"

struct membership {
    struct consumption *consumption;
    const char *group;
    rd_kafka_t *client;
    rd_kafka_topic_partition_list_t *ended; /* partitions whose end was reached */
    bool is_piped;
};

static bool join(struct membership *membership, const struct topic_list *chosen)
{
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    for (int32_t i = 0; i < chosen->count; i++) {
        rd_kafka_topic_partition_list_add(topics, chosen->items[i]->name, RD_KAFKA_PARTITION_UA);
    }
    rd_kafka_poll_set_consumer(membership->client);
    rd_kafka_resp_err_t error = rd_kafka_subscribe(membership->client, topics);
    rd_kafka_topic_partition_list_destroy(topics);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        tool_fail("group %s: %s", membership->group, tool_error_text(error));
    }
    return error == RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* Returns whether all assigned partitions were read to their end. */
static bool is_at_end(const struct membership *membership)
{
    rd_kafka_topic_partition_list_t *assigned = NULL;
    if (rd_kafka_assignment(membership->client, &assigned) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        return false;
    }
    bool at_end = assigned->cnt > 0;
    for (int i = 0; i < assigned->cnt && at_end; i++) {
        at_end = rd_kafka_topic_partition_list_find(membership->ended, assigned->elems[i].topic,
                                                    assigned->elems[i].partition) != NULL;
    }
    rd_kafka_topic_partition_list_destroy(assigned);
    return at_end;
}

static void note_end(struct membership *membership, const rd_kafka_message_t *message, bool is_end)
{
    const char *topic = rd_kafka_topic_name(message->rkt);
    rd_kafka_topic_partition_list_del(membership->ended, topic, message->partition);
    if (is_end) {
        rd_kafka_topic_partition_list_add(membership->ended, topic, message->partition);
    }
}

/* Prints a message and marks its offset for the next commit.  Returns false after a message. */
static bool take(struct membership *membership, const rd_kafka_message_t *message)
{
    bool is_printed = consume_print(membership->consumption, message);
    if (membership->is_piped && !output_pipe_await_reader(NULL, NULL)) {
        membership->consumption->count_left = 0; /* the message is unread, and stays uncommitted */
        return true;
    }
    if (!is_printed || !tool_output_is_good()) {
        return false;
    }
    rd_kafka_resp_err_t error =
        rd_kafka_offset_store(message->rkt, message->partition, message->offset);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR && error != RD_KAFKA_RESP_ERR__STATE) {
        return tool_refuse("partition %d: %s", message->partition, tool_error_text(error));
    }
    return true; /* __STATE: another member has the partition now, and prints the message again */
}

/* Marks the markers and aborted records at the end of a partition as read, or they would stay as
 * lag.  A group that begins at the end also stores that end.  Otherwise it would begin at a later
 * end after a rebalance, and skip the messages that have waited for a slow reader. */
static void store_position(const struct membership *membership, const rd_kafka_message_t *end)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, rd_kafka_topic_name(end->rkt), end->partition);
    bool is_known = rd_kafka_position(membership->client, list) == RD_KAFKA_RESP_ERR_NO_ERROR;
    if (list->elems->offset < 0 && membership->consumption->start.kind != POSITION_BEGINNING) {
        list->elems->offset = end->offset;
    }
    if (is_known && list->elems->offset >= 0) {
        rd_kafka_offsets_store(membership->client, list); /* a failure leaves only that lag */
    }
    rd_kafka_topic_partition_list_destroy(list);
}

/* Returns false to stop with *status. */
static bool handle(struct membership *membership, const rd_kafka_message_t *message, int *status)
{
    bool goes_on = true;
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        note_end(membership, message, false);
        goes_on = take(membership, message);
        *status = goes_on ? TOOL_DONE : TOOL_FAILED;
    } else if (message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        note_end(membership, message, true);
        store_position(membership, message);
        goes_on = !membership->consumption->exits || !is_at_end(membership);
    } else {
        *status = tool_fail("%s", rd_kafka_message_errstr(message));
        goes_on = false;
    }
    return goes_on;
}

static int take_messages(struct membership *membership)
{
    int status = TOOL_DONE;
    bool goes_on = true;
    while (goes_on && !progress_is_interrupted() && membership->consumption->count_left != 0) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(membership->client, 200);
        if (message != NULL) {
            goes_on = handle(membership, message, &status);
            rd_kafka_message_destroy(message);
        }
    }
    return status;
}

static int leave(struct membership *membership)
{
    rd_kafka_resp_err_t error = rd_kafka_commit(membership->client, NULL, 0);
    int status = TOOL_DONE;
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR && error != RD_KAFKA_RESP_ERR__NO_OFFSET) {
        status = tool_fail("group %s: the offsets of the messages read are not committed: %s",
                           membership->group, tool_error_text(error));
    }
    rd_kafka_consumer_close(membership->client);
    return status;
}

int consume_as_member(struct consumption *consumption, const char *group)
{
    bool is_piped = output_pipe_begin();
    const char *const set[] = {"group.id",
                               group,
                               "auto.offset.reset",
                               consumption->start.kind == POSITION_BEGINNING ? "earliest"
                                                                             : "latest",
                               "enable.auto.offset.store",
                               "false",
                               "enable.partition.eof",
                               "true",
                               "max.poll.interval.ms",
                               is_piped ? PIPED_POLL_INTERVAL_MS : "300000",
                               "allow.auto.create.topics",
                               "false",
                               "isolation.level",
                               consume_isolation(consumption),
                               NULL};
    struct membership membership = {
        .consumption = consumption,
        .group = group,
        .is_piped = is_piped,
        .client = tool_client(consumption->options, RD_KAFKA_CONSUMER, set, NULL),
    };
    if (membership.client == NULL) {
        return TOOL_FAILED;
    }
    progress_catch_interrupts();
    membership.ended = rd_kafka_topic_partition_list_new(1);
    int status = TOOL_FAILED;
    if (join(&membership, &consumption->choice.topics)) {
        status = take_messages(&membership);
        int left = leave(&membership);
        status = status == TOOL_DONE ? left : status;
    }
    rd_kafka_topic_partition_list_destroy(membership.ended);
    rd_kafka_destroy(membership.client);
    return output_pipe_end() ? status : TOOL_FAILED;
}
