/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_redrive.c -- flotilla queue redrive: sends the dead letters of a queue back to its topics.
 *
 * The command reads the dead-letter topic up to its present end, from the offsets of the consumer
 * group QUEUE.redrive.  It commits after all messages are acknowledged.  So an interrupted run
 * loses no letter, and the next run may send some again.
 */
#include "cli/client/configs.h"
#include "cli/client/delivery.h"
#include "cli/client/group_offsets.h"
#include "cli/client/log_cursor.h"
#include "cli/client/queues.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"

#include <stdio.h>
#include <string.h>

#define HEADER_PREFIX "__dlq.errors."
#define TOPIC_CONFIG "errors.deadletterqueue.topic.name"
#define FETCH_BYTES (1 << 20)

struct redrive {
    struct admin_client *admin;
    struct group *queue;
    struct group *progress;
    struct partition_set jobs;    /* the partitions of the queue's topics */
    struct partition_set letters; /* the partitions of the dead-letter topic */
    struct offset_range *unread;  /* in each of these */
    struct delivery delivery;
    bool is_dry_run;
    int64_t count_left;
    long long count;
    long long skipped;
};

/* ---- One letter ---- */

/* The broker's headers follow those of the record, which may have the same names. */
static struct wire_string header_of(const struct message *letter, const char *name)
{
    for (size_t i = letter->header_count; i-- > 0;) {
        const struct message_header *header = &letter->headers[i];
        if (wire_string_equal((struct wire_string){header->key.data, (int32_t)header->key.length},
                              name)) {
            return (struct wire_string){header->value.data, (int32_t)header->value.length};
        }
    }
    return (struct wire_string){"", 0};
}

/* Returns -1 for anything but a number. */
static int64_t number_of(const struct message *letter, const char *name, int64_t max)
{
    struct wire_string text = header_of(letter, name);
    int64_t number = 0;
    for (int32_t i = 0; i < text.length; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || number > (max - 9) / 10) {
            return -1;
        }
        number = number * 10 + (text.data[i] - '0');
    }
    return text.length > 0 ? number : -1;
}

static void send_back(struct redrive *redrive, struct message message,
                      const struct admin_partition *partition)
{
    size_t count = 0;
    for (size_t i = 0; i < message.header_count; i++) {
        struct message_bytes key = message.headers[i].key;
        if (key.length < strlen(HEADER_PREFIX) ||
            memcmp(key.data, HEADER_PREFIX, strlen(HEADER_PREFIX)) != 0) {
            message.headers[count++] = message.headers[i];
        }
    }
    message.header_count = count;
    message.topic = partition->topic->name;
    message.partition = partition->index;
    message.timestamp_ms = MESSAGE_NOW;
    if (!redrive->is_dry_run) {
        delivery_send(&redrive->delivery, &message);
    }
    redrive->count++;
    redrive->count_left--;
}

static void skip(struct redrive *redrive, const struct message *letter, const char *reason)
{
    tool_fail("%s-%d: the letter at offset %lld is left out: %s", letter->topic, letter->partition,
              (long long)letter->offset, reason);
    redrive->skipped++;
}

/* A letter without key and value only names its record.  Returns false after a message. */
static bool send_original(struct redrive *redrive, const struct message *letter,
                          const struct admin_partition *partition)
{
    int64_t offset = number_of(letter, HEADER_PREFIX "offset", INT64_MAX);
    const struct message *original = NULL;
    struct log_cursor cursor = {0};
    if (offset >= 0) {
        log_cursor_open(&cursor, redrive->admin, partition,
                        (struct offset_range){offset, offset + 1}, 1);
        original = log_cursor_next(&cursor);
    }
    if (original != NULL) {
        send_back(redrive, *original, partition);
    } else if (cursor.state != LOG_CURSOR_FAILED) {
        skip(redrive, letter, "it has no copy of its record, and the topic has lost the record");
    }
    log_cursor_close(&cursor);
    return cursor.state != LOG_CURSOR_FAILED;
}

/* Any writer of the dead-letter topic can make up headers, so only the queue's topics count. */
static bool take_letter(struct redrive *redrive, const struct message *letter)
{
    if (!wire_string_equal(header_of(letter, HEADER_PREFIX "group"), redrive->queue->name.data)) {
        return true;
    }
    const struct admin_partition *partition =
        admin_find_partition(redrive->admin, header_of(letter, HEADER_PREFIX "topic"),
                             (int32_t)number_of(letter, HEADER_PREFIX "partition", INT32_MAX));
    if (partition_set_find(&redrive->jobs, partition) < 0) {
        skip(redrive, letter, "the queue does not read its partition");
    } else if (letter->key.data == NULL && letter->value.data == NULL) {
        return send_original(redrive, letter, partition);
    } else {
        send_back(redrive, *letter, partition);
    }
    return true;
}

/* ---- The dead-letter topic ---- */

/* Moves the start of the range behind the letters that were sent or left out. */
static bool read_partition(struct redrive *redrive, const struct admin_partition *partition,
                           struct offset_range *unread)
{
    struct log_cursor cursor;
    bool is_taken = true;
    log_cursor_open(&cursor, redrive->admin, partition, *unread, FETCH_BYTES);
    while (is_taken && cursor.state == LOG_CURSOR_READING && redrive->count_left > 0 &&
           redrive->delivery.failed == 0) {
        const struct message *letter = log_cursor_next(&cursor);
        is_taken = letter == NULL || take_letter(redrive, letter);
        unread->start = is_taken ? cursor.next_offset : letter->offset;
    }
    log_cursor_close(&cursor);
    if (cursor.state == LOG_CURSOR_DELETED) {
        tool_fail("%s-%d: cannot read on at offset %lld: the letters are gone",
                  partition->topic->name, partition->index, (long long)unread->start);
        return false;
    }
    return is_taken && cursor.state != LOG_CURSOR_FAILED;
}

static bool read_letters(struct redrive *redrive)
{
    for (int32_t i = 0; i < redrive->letters.count; i++) {
        if (!read_partition(redrive, redrive->letters.items[i], &redrive->unread[i])) {
            return false;
        }
    }
    return true;
}

static bool find_letters(struct redrive *redrive)
{
    struct admin_client *admin = redrive->admin;
    const char *name = redrive->queue->name.data;
    json_t *configs = configs_of_group(admin, name);
    if (!json_is_object(configs)) {
        return admin_report(admin) == TOOL_DONE;
    }
    const char *topic = member_text(json_object_get(configs, TOPIC_CONFIG), "value");
    const struct admin_topic *letters = admin_find_topic(admin, wire_string_from(topic));
    if (*topic == 0) {
        tool_fail("%s has no dead-letter topic: its config " TOPIC_CONFIG " is empty", name);
    } else if (letters == NULL) {
        tool_fail("%s: the dead-letter topic does not exist", topic);
    } else {
        partition_set_add_topic(admin, &redrive->letters, letters);
    }
    json_decref(configs);
    return letters != NULL;
}

/* ---- The progress ---- */

/* An offset beyond the end belongs to an earlier topic of this name. */
static bool find_starts(struct redrive *redrive)
{
    if (!partitions_list_ranges(redrive->admin, &redrive->letters, &redrive->unread)) {
        return false;
    }
    const int64_t *committed =
        groups_committed(redrive->admin, redrive->progress, &redrive->letters);
    for (int32_t i = 0; i < redrive->letters.count; i++) {
        struct offset_range *unread = &redrive->unread[i];
        if (committed[i] > unread->start && committed[i] <= unread->end) {
            unread->start = committed[i];
        }
    }
    return true;
}

static bool commit(struct redrive *redrive)
{
    const struct partition_set *letters = &redrive->letters;
    struct group_offsets offsets = {
        .group = redrive->progress->name,
        .items = admin_allocate(redrive->admin, (size_t)letters->count, sizeof *offsets.items),
        .count = letters->count};
    for (int32_t i = 0; i < letters->count; i++) {
        offsets.items[i] = (struct group_offset){.topic = letters->items[i]->topic->name,
                                                 .partition = letters->items[i]->index,
                                                 .offset = redrive->unread[i].start};
    }
    return group_offsets_change_all(redrive->admin, GROUP_OFFSETS_COMMIT, &offsets,
                                    &redrive->progress->coordinator);
}

/* ---- The command ---- */

/* The first commit proves the permission, without which every run would repeat all letters. */
static bool send_and_commit(struct redrive *redrive)
{
    const struct tool_options *options = redrive->admin->options;
    if (!commit(redrive) || !delivery_begin(&redrive->delivery, options, "all", "none")) {
        return false;
    }
    bool is_whole = read_letters(redrive);
    delivery_end(&redrive->delivery, options->timeout_ms);
    if (redrive->delivery.acknowledged != redrive->count) {
        return tool_fail(
                   "%lld of %lld messages were not sent back, and the next run repeats all: %s",
                   redrive->count - redrive->delivery.acknowledged, redrive->count,
                   redrive->delivery.first_error) == TOOL_DONE;
    }
    return commit(redrive) && is_whole;
}

static int redrive_queue(struct redrive *redrive)
{
    struct admin_client *admin = redrive->admin;
    struct groups progress = {.items = redrive->progress, .count = 1};
    if (!admin_connect(admin) || !queues_describe_existing(admin, redrive->queue) ||
        !find_letters(redrive) || !groups_describe(admin, &progress) || !find_starts(redrive)) {
        return TOOL_FAILED;
    }
    groups_add_topics(admin, json_object_get(redrive->queue->document, "partitions"),
                      &redrive->jobs);
    if (!(redrive->is_dry_run ? read_letters(redrive) : send_and_commit(redrive))) {
        return TOOL_FAILED;
    }
    const char *name = redrive->queue->name.data;
    tool_report(admin->options,
                json_pack("{so sI sI sb}", "queue", tool_json_text(name), "sent", redrive->count,
                          "skipped", redrive->skipped, "dry_run", redrive->is_dry_run),
                "%s %lld dead letter%s of %s back\n", redrive->is_dry_run ? "would send" : "sent",
                redrive->count, redrive->count == 1 ? "" : "s", tool_shown(name));
    return redrive->skipped == 0 ? TOOL_DONE : TOOL_FAILED;
}

static int run_queue_redrive(const struct tool_options *options)
{
    const char *name = tool_positional(options, 0);
    struct redrive redrive = {.admin = options->admin,
                              .is_dry_run = tool_has_flag(options, "--dry-run"),
                              .count_left = INT64_MAX};
    if (name == NULL) {
        return tool_usage("queue redrive needs a queue");
    }
    if (!tool_take_number(options, "--count", 1, INT64_MAX, &redrive.count_left)) {
        return TOOL_USAGE;
    }
    size_t size = strlen(name) + sizeof ".redrive";
    char *progress = admin_allocate(options->admin, size, 1);
    snprintf(progress, size, "%s.redrive", name);
    struct groups groups = {0};
    (void)groups_add(&groups, wire_string_from(name));
    redrive.progress = groups_add(&groups, wire_string_from(progress));
    redrive.queue = groups.items;
    int status = redrive_queue(&redrive);
    groups_free(&groups);
    return status;
}

const struct tool_command command_queue_redrive = {
    .group = "queue",
    .name = "redrive",
    .usage = "QUEUE",
    .text = "Sends the dead letters of a queue back to their partitions as new messages.",
    .details = "Each letter goes back once: the consumer group QUEUE.redrive keeps the place.\n"
               "Other readers of the topic get the messages again too.",
    .options = TOOL_OPTIONS({"--count", 'n', "N", "stop after N letters"},
                            {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla queue redrive workers --count 10"),
    .positionals_max = 1,
    .run = run_queue_redrive,
};
