/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_redrive.c -- flotilla queue redrive: sends the dead letters of a queue back to its topics.
 *
 * The command reads the dead-letter topic up to its present end, from the offsets of the consumer
 * group QUEUE.redrive.  It commits after all messages are acknowledged.  So an interrupted run
 * loses no letter, and the next run may send some again.
 */
#include "base/memory.h"
#include "cli/client/configs.h"
#include "cli/client/delivery.h"
#include "cli/client/partitions.h"
#include "cli/client/queues.h"
#include "cli/client/records.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "wire/offset_commit.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define HEADER_PREFIX "__dlq.errors."
#define TOPIC_CONFIG "errors.deadletterqueue.topic.name"
#define FETCH_BYTES (1 << 20)

struct redrive {
    struct admin_client *admin;
    struct group *queue;
    struct group *progress;
    struct admin_topic *letters; /* OFFSET_TARGET of its partitions: the next letter */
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
                          struct admin_partition *partition)
{
    int64_t offset = number_of(letter, HEADER_PREFIX "offset", INT64_MAX);
    struct wire_bytes bytes = {0};
    if (offset >= 0 && !records_fetch(redrive->admin, partition, offset, 1, &bytes)) {
        return false;
    }
    struct records records;
    bool is_found = false;
    records_open(&records, partition->topic->name, partition->index, bytes);
    while (!is_found && records_next(&records)) {
        is_found = records.message.offset == offset;
    }
    if (is_found) {
        send_back(redrive, records.message, partition);
    } else {
        skip(redrive, letter, "it has no copy of its record, and the topic has lost the record");
    }
    records_close(&records);
    return true;
}

/* Any writer of the dead-letter topic can make up headers, so only the queue's topics count. */
static bool take_letter(struct redrive *redrive, const struct message *letter)
{
    if (!wire_string_equal(header_of(letter, HEADER_PREFIX "group"), redrive->queue->name.data)) {
        return true;
    }
    struct admin_partition *partition =
        admin_find_partition(redrive->admin, header_of(letter, HEADER_PREFIX "topic"),
                             (int32_t)number_of(letter, HEADER_PREFIX "partition", INT32_MAX));
    if (partition == NULL || !partition->topic->is_chosen) {
        skip(redrive, letter, "the queue does not read its partition");
    } else if (letter->key.data == NULL && letter->value.data == NULL) {
        return send_original(redrive, letter, partition);
    } else {
        send_back(redrive, *letter, partition);
    }
    return true;
}

/* ---- The dead-letter topic ---- */

static bool wants_more(const struct redrive *redrive, const struct admin_partition *partition)
{
    return redrive->count_left > 0 && redrive->delivery.failed == 0 &&
           partition->offsets[OFFSET_TARGET] < partition->offsets[OFFSET_END];
}

/* Works on a copy of the batches, because fetching an original replaces the response. */
static bool take_batches(struct redrive *redrive, struct admin_partition *partition,
                         struct wire_bytes bytes)
{
    int64_t *next = &partition->offsets[OFFSET_TARGET];
    int64_t first = *next;
    size_t length = (size_t)MAX(bytes.length, 0);
    uint8_t *copy = memory_allocate(length + 1);
    bytes.data = length > 0 ? memcpy(copy, bytes.data, length) : copy;
    struct records records;
    bool is_good = true;
    records_open(&records, partition->topic->name, partition->index, bytes);
    while (is_good && wants_more(redrive, partition) && records_next(&records)) {
        if (records.message.offset >= *next) {
            is_good = take_letter(redrive, &records.message);
            *next = records.message.offset + is_good;
        }
    }
    *next = MAX(*next, records.end_offset);
    if (is_good && (records.error != NULL || *next == first)) {
        is_good =
            tool_fail("%s-%d: cannot read on at offset %lld: %s", partition->topic->name,
                      partition->index, (long long)*next,
                      records.error != NULL ? records.error : "the letters are gone") == TOOL_DONE;
    }
    records_close(&records);
    memory_free(copy);
    return is_good;
}

static bool read_letters(struct redrive *redrive)
{
    for (int32_t i = 0; i < redrive->letters->partition_count; i++) {
        struct admin_partition *partition = &redrive->letters->partitions[i];
        struct wire_bytes bytes;
        while (wants_more(redrive, partition)) {
            if (!records_fetch(redrive->admin, partition, partition->offsets[OFFSET_TARGET],
                               FETCH_BYTES, &bytes) ||
                !take_batches(redrive, partition, bytes)) {
                return false;
            }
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
    redrive->letters = admin_find_topic(admin, wire_string_from(topic));
    if (*topic == 0) {
        tool_fail("%s has no dead-letter topic: its config " TOPIC_CONFIG " is empty", name);
    } else if (redrive->letters == NULL) {
        tool_fail("%s: the dead-letter topic does not exist", topic);
    }
    json_decref(configs);
    return redrive->letters != NULL;
}

/* ---- The progress ---- */

/* An offset beyond the end belongs to an earlier topic of this name. */
static bool find_starts(struct redrive *redrive)
{
    struct admin_partition *partitions = redrive->letters->partitions;
    for (int32_t i = 0; i < redrive->letters->partition_count; i++) {
        partitions[i].is_chosen = true;
    }
    if (!partitions_list_offsets(redrive->admin)) {
        return false;
    }
    for (int32_t i = 0; i < redrive->letters->partition_count; i++) {
        partitions[i].is_chosen = false;
        partitions[i].offsets[OFFSET_TARGET] = partitions[i].offsets[OFFSET_START];
    }
    FOR_EACH_ITEM (row, json_object_get(redrive->progress->document, "offsets")) {
        struct admin_partition *at = groups_partition(redrive->admin, row);
        int64_t committed = member_number(row, "offset");
        if (at != NULL && committed > at->offsets[OFFSET_START] &&
            committed <= at->offsets[OFFSET_END]) {
            at->offsets[OFFSET_TARGET] = committed;
        }
    }
    return true;
}

static int16_t request_commit(struct admin_client *admin, struct admin_broker *coordinator,
                              void *context)
{
    const struct redrive *redrive = context;
    const struct admin_topic *letters = redrive->letters;
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = wire_string_from(letters->name),
        .partitions =
            admin_allocate(admin, (size_t)letters->partition_count, sizeof *topic.partitions),
        .partitions_count = letters->partition_count};
    for (int32_t i = 0; i < letters->partition_count; i++) {
        offset_commit_request_offset_commit_request_partition_init(&topic.partitions[i]);
        topic.partitions[i].partition_index = i;
        topic.partitions[i].committed_offset = letters->partitions[i].offsets[OFFSET_TARGET];
    }
    struct offset_commit_request request;
    struct offset_commit_response response;
    offset_commit_request_init(&request);
    request.group_id = redrive->progress->name;
    request.topics = &topic;
    request.topics_count = 1;
    if (!ADMIN_CALL(admin, coordinator, offset_commit, &request, &response) ||
        !admin_expect(admin, response.topics_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    int16_t error = WIRE_ERROR_NONE;
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < response.topics->partitions_count; i++) {
        error = response.topics->partitions[i].error_code;
    }
    return error;
}

static bool commit(struct redrive *redrive)
{
    struct group *progress = redrive->progress;
    return coordinators_call(redrive->admin, COORDINATORS_OF_GROUPS, progress->name,
                             &progress->coordinator, request_commit, redrive);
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
    FOR_EACH_ITEM (row, json_object_get(redrive->queue->document, "partitions")) {
        const struct admin_partition *partition = groups_partition(admin, row);
        if (partition != NULL) {
            partition->topic->is_chosen = true;
        }
    }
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
