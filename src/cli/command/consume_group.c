/* SPDX-License-Identifier: Apache-2.0
 *
 * consume_group.c -- prints the messages of a topic as a member of a consumer group, from the
 * group's committed offsets on.
 *
 * Messages are committed after they were printed, and have left a pipe (output_pipe.h).  So no
 * message is skipped, and the last ones before a kill may be printed twice.
 */
#include "base/array.h"
#include "base/memory.h"
#include "cli/client/kafka_client.h"
#include "cli/command/consumption.h"
#include "cli/tool/output.h"
#include "cli/tool/output_pipe.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <string.h>

/* A pause discards the fetched messages, so it begins only when a reader has taken this long. */
#define SLOW_READER_MS 2000

struct membership {
    struct consumption *consumption;
    const char *group;
    rd_kafka_t *client;
    rd_kafka_topic_partition_list_t *ended; /* partitions whose end was reached */
    bool is_piped;
    int64_t printed_ms;                      /* when the last message went into the pipe */
    rd_kafka_topic_partition_list_t *paused; /* while the reader is slow */
    rd_kafka_message_t **polled;             /* came while the reader was slow; the oldest first */
    size_t polled_count;
    size_t polled_capacity;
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

/* The group drops a member that does not poll for max.poll.interval.ms.  So the tool pauses its
 * partitions and polls, while the reader works on a message.  A partition that a rebalance adds
 * can still deliver a message before the next call pauses it. */
static void stay_member(void *context)
{
    struct membership *membership = context;
    rd_kafka_topic_partition_list_t *assigned = NULL;
    if (units_monotonic_ms() - membership->printed_ms < SLOW_READER_MS ||
        rd_kafka_assignment(membership->client, &assigned) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        return;
    }
    for (int i = 0; i < assigned->cnt; i++) {
        const rd_kafka_topic_partition_t *at = &assigned->elems[i];
        if (rd_kafka_topic_partition_list_find(membership->paused, at->topic, at->partition) ==
            NULL) {
            rd_kafka_topic_partition_list_add(membership->paused, at->topic, at->partition);
        }
    }
    rd_kafka_pause_partitions(membership->client, assigned);
    rd_kafka_topic_partition_list_destroy(assigned);
    rd_kafka_message_t *message = rd_kafka_consumer_poll(membership->client, 0);
    if (message != NULL) {
        array_reserve(membership->polled, membership->polled_capacity,
                      membership->polled_count + 1);
        membership->polled[membership->polled_count++] = message;
    }
}

static bool await_reader(struct membership *membership)
{
    membership->printed_ms = units_monotonic_ms();
    bool is_read = output_pipe_await_reader(stay_member, membership);
    if (membership->paused->cnt > 0) {
        rd_kafka_resume_partitions(membership->client, membership->paused);
        rd_kafka_topic_partition_list_destroy(membership->paused);
        membership->paused = rd_kafka_topic_partition_list_new(1);
    }
    return is_read;
}

static rd_kafka_message_t *next_message(struct membership *membership)
{
    if (membership->polled_count == 0) {
        return rd_kafka_consumer_poll(membership->client, 200);
    }
    rd_kafka_message_t *message = membership->polled[0];
    memmove(membership->polled, membership->polled + 1,
            --membership->polled_count * sizeof(rd_kafka_message_t *));
    return message;
}

/* Prints a message and marks its offset for the next commit.  Returns false after a message. */
static bool take(struct membership *membership, const rd_kafka_message_t *message)
{
    bool is_printed = consume_print(membership->consumption, message);
    if (membership->is_piped && !await_reader(membership)) {
        membership->consumption->count_left = 0; /* the message is unread, and stays uncommitted */
        return true;
    }
    if (!is_printed || !tool_output_is_good()) {
        return false;
    }
    rd_kafka_resp_err_t error =
        rd_kafka_offset_store(message->rkt, message->partition, message->offset);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR && error != RD_KAFKA_RESP_ERR__STATE) {
        tool_fail("partition %d: %s", message->partition, tool_error_text(error));
        return false;
    }
    return true; /* __STATE: another member has the partition now, and prints the message again */
}

/* Marks the markers and aborted records at the end of a partition as read, or they would stay as
 * lag. */
static void store_position(const struct membership *membership, const rd_kafka_message_t *end)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, rd_kafka_topic_name(end->rkt), end->partition);
    if (rd_kafka_position(membership->client, list) == RD_KAFKA_RESP_ERR_NO_ERROR &&
        list->elems->offset >= 0) {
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
        rd_kafka_message_t *message = next_message(membership);
        if (message != NULL) {
            goes_on = handle(membership, message, &status);
            rd_kafka_message_destroy(message);
        }
    }
    while (membership->polled_count > 0) {
        rd_kafka_message_destroy(next_message(membership));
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
    const char *const set[] = {"group.id",
                               group,
                               "auto.offset.reset",
                               consumption->start.kind == POSITION_BEGINNING ? "earliest"
                                                                             : "latest",
                               "enable.auto.offset.store",
                               "false",
                               "enable.partition.eof",
                               "true",
                               "allow.auto.create.topics",
                               "false",
                               "isolation.level",
                               consume_isolation(consumption),
                               NULL};
    struct membership membership = {
        .consumption = consumption,
        .group = group,
        .client = tool_client(consumption->options, RD_KAFKA_CONSUMER, set, NULL),
    };
    if (membership.client == NULL) {
        return TOOL_FAILED;
    }
    progress_catch_interrupts();
    membership.is_piped = output_pipe_begin();
    membership.ended = rd_kafka_topic_partition_list_new(1);
    membership.paused = rd_kafka_topic_partition_list_new(1);
    int status = TOOL_FAILED;
    if (join(&membership, &consumption->choice.topics)) {
        status = take_messages(&membership);
        int left = leave(&membership);
        status = status == TOOL_DONE ? left : status;
    }
    rd_kafka_topic_partition_list_destroy(membership.ended);
    rd_kafka_topic_partition_list_destroy(membership.paused);
    memory_free(membership.polled);
    rd_kafka_destroy(membership.client);
    return output_pipe_end() ? status : TOOL_FAILED;
}
