/* SPDX-License-Identifier: Apache-2.0
 *
 * produce.c -- flotilla produce: sends lines, a whole file, or the output of consume -o json.
 *
 * The command succeeds only if all input was read and every message was acknowledged.
 */
#include "base/text.h"
#include "cli/client/admin_client.h"
#include "cli/client/configs.h"
#include "cli/client/delivery.h"
#include "cli/client/schema_codec.h"
#include "cli/command/command_table.h"
#include "cli/command/produce_advice.h"
#include "cli/tool/json_stream.h"
#include "cli/tool/message_json.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "delay/due.h"

#include <stdio.h>
#include <string.h>

#define TOPIC_BYTES_MAX 249

enum input { INPUT_LINES, INPUT_JSON, INPUT_WHOLE, INPUT_NONE };

struct production {
    const struct tool_options *options;
    const char *acks;
    const char *codec;
    enum input input;
    struct message model; /* the parts of a message that the command line gives */
    struct message_bytes separator;
    char delay[32]; /* the value of the header deliver-after; empty: none */
    enum encoding key_encoding;
    enum encoding value_encoding;
    bool makes_tombstones;
    bool drops_partitions;
    bool drops_timestamps;
    bool has_noted_loss;
    struct arena model_arena;
    struct arena arena; /* for one message at a time */
    struct line_reader reader;
    struct delivery delivery;
    struct produce_advice advice;
    struct schema_codec schemas;
};

static int fail_line(const struct production *production, const char *problem)
{
    return tool_fail("%s:%llu: %s", production->reader.name, production->reader.number, problem);
}

static void send_message(struct production *production, const struct message *message)
{
    produce_advice_note(&production->advice, message);
    delivery_send(&production->delivery, message);
}

/* ---- Lines and whole files ---- */

/* Returns NULL, or why the key or value does not fit its encoding or schema. */
static const char *send_text(struct production *production, struct line text)
{
    const struct message_bytes separator = production->separator;
    struct message message = production->model;
    const char *at = separator.data != NULL
                         ? memmem(text.data, text.length, separator.data, separator.length)
                         : NULL;
    if (at != NULL) {
        message.key = (struct message_bytes){text.data, (size_t)(at - text.data)};
        text = (struct line){at + separator.length,
                             text.length - message.key.length - separator.length};
    }
    text = production->value_encoding != ENCODING_TEXT ? line_trimmed(text) : text;
    if (text.length > 0 || !production->makes_tombstones) {
        message.value = (struct message_bytes){text.data, text.length};
    }
    arena_reset(&production->arena);
    if (!message_decode(&message.key, production->key_encoding, &production->arena) ||
        !message_decode(&message.value, production->value_encoding, &production->arena)) {
        return "the key or value does not fit --key-encoding or --encoding";
    }
    const char *problem = schema_codec_encode(&production->schemas, &message, &production->arena);
    if (problem == NULL) {
        send_message(production, &message);
    }
    return problem;
}

/* A blank line is no JSON, so it cannot be meant as a value with a schema. */
static bool is_gap(const struct production *production, struct line text)
{
    return production->schemas.writers[SCHEMA_VALUE].schema != NULL &&
           line_trimmed(text).length == 0 && (text.length > 0 || !production->makes_tombstones);
}

static int send_texts(struct production *production)
{
    const char *value = tool_take_option(production->options, "--value");
    struct line text = {value != NULL ? value : "", value != NULL ? strlen(value) : 0};
    if (production->input == INPUT_LINES) {
        while (line_reader_next(&production->reader, &text)) {
            if (production->reader.number == 1 && !tool_has_flag(production->options, "--input") &&
                message_json_is_exported(text)) {
                tool_fail("the input looks like the output of consume -o json, but each line is "
                          "sent as a value; --input json restores it");
            }
            const char *problem = is_gap(production, text) ? NULL : send_text(production, text);
            if (problem != NULL) {
                return fail_line(production, problem);
            }
        }
        return TOOL_DONE;
    }
    if (production->input == INPUT_WHOLE && !line_reader_rest(&production->reader, &text)) {
        return TOOL_FAILED;
    }
    const char *problem = send_text(production, text);
    return problem == NULL ? TOOL_DONE : tool_fail("%s", problem);
}

/* ---- Records in JSON ---- */

static int read_record(struct production *production, struct line line, struct message *message)
{
    const struct message *model = &production->model;
    char error[MESSAGE_ERROR_BYTES];
    arena_reset(&production->arena);
    if (!message_from_json(message, line, &production->arena, error)) {
        return fail_line(production, error);
    }
    if (!production->has_noted_loss && message_json_lacks_bytes(message)) {
        production->has_noted_loss = true;
        fail_line(production, "the text \"(not UTF-8)\" is sent as it is: an earlier release wrote "
                              "it in place of binary keys and values, which the file has lost");
    }
    message->topic = model->topic != NULL ? model->topic : message->topic;
    if (production->drops_partitions) {
        message->partition = model->partition;
    }
    if (production->drops_timestamps) {
        message->timestamp_ms = model->timestamp_ms;
    }
    if (message->topic == NULL || *message->topic == 0 ||
        strlen(message->topic) > TOPIC_BYTES_MAX) {
        return fail_line(production, "the record names no topic; name one on the command line");
    }
    if ((message->key_schema.id != NULL || message->value_schema.id != NULL) &&
        !registry_http_open(&production->schemas.registry, production->options)) {
        return TOOL_FAILED;
    }
    const char *problem = schema_codec_encode(&production->schemas, message, &production->arena);
    return problem == NULL ? TOOL_DONE : fail_line(production, problem);
}

/* A missing topic passes for partition 0, because the cluster may create it. */
static int check_partitions(const struct admin_client *admin, const char *name, long long needed)
{
    const struct admin_topic *topic = admin_find_topic(admin, wire_string_from(name));
    if (needed <= (topic != NULL ? topic->partition_count : 1)) {
        return TOOL_DONE;
    }
    return tool_fail("the records need at least %lld partitions: run flotilla topic %s %s %s %lld, "
                     "or add --repartition",
                     needed, topic != NULL ? "add-partitions" : "create", name,
                     topic != NULL ? "--total" : "-p", needed);
}

/* Reads a file once without sending, so that a damaged file leaves nothing half restored. */
static int check_records(struct production *production, const struct admin_client *admin)
{
    json_t *needs = json_object(); /* the number of partitions, by topic */
    struct json_stream stream = {.reader = &production->reader};
    struct message message;
    struct line line;
    int status = TOOL_DONE;
    while (status == TOOL_DONE && json_stream_next(&stream, &line)) {
        status = read_record(production, line, &message);
        if (status == TOOL_DONE) {
            produce_advice_note(&production->advice, &message);
        }
        if (status == TOOL_DONE && message.partition >= member_number(needs, message.topic)) {
            json_object_set_new(needs, message.topic, json_integer(message.partition + 1LL));
        }
        progress_show("checking line %llu", production->reader.number);
    }
    for (void *at = json_object_iter(needs); at != NULL && status == TOOL_DONE;
         at = json_object_iter_next(needs, at)) {
        status = check_partitions(admin, json_object_iter_key(at),
                                  json_integer_value(json_object_iter_value(at)));
    }
    json_decref(needs);
    if (status != TOOL_DONE || production->reader.error != NULL) {
        return TOOL_FAILED;
    }
    produce_advice_check_retention(&production->advice);
    line_reader_rewind(&production->reader);
    return TOOL_DONE;
}

static int send_records(struct admin_client *admin, struct production *production)
{
    struct json_stream stream = {.reader = &production->reader};
    struct message message;
    struct line line;
    int status = production->reader.origin >= 0 ? check_records(production, admin) : TOOL_DONE;
    while (status == TOOL_DONE && json_stream_next(&stream, &line)) {
        if (production->delivery.failed > 0) {
            return fail_line(production,
                             "this line and the rest were not sent, as an earlier one has failed");
        }
        status = read_record(production, line, &message);
        if (status == TOOL_DONE) {
            status = check_partitions(admin, message.topic, message.partition + 1LL);
        }
        if (status == TOOL_DONE) {
            send_message(production, &message);
        }
    }
    return status;
}

/* ---- The command line ---- */

/* Returns the index of an option's value among the words, 0 without the option, or -1 after a
 * message. */
static int take_word(const struct tool_options *options, const char *option,
                     const char *const *words)
{
    const char *value = tool_take_option(options, option);
    for (int i = 0; words[i] != NULL; i++) {
        if (value == NULL || strcmp(value, words[i]) == 0) {
            return i;
        }
    }
    tool_usage("%s does not take '%s'; --help lists the choices", option, value);
    return -1;
}

static bool read_words(struct production *production)
{
    static const char *const levels[] = {"all", "1", "0", NULL};
    static const char *const codecs[] = {"none", "gzip", "snappy", "lz4", "zstd", NULL};
    static const char *const inputs[] = {"lines", "json", "whole", NULL};
    const struct tool_options *options = production->options;
    int level = take_word(options, "--acks", levels);
    int codec = take_word(options, "--compression", codecs);
    int input = take_word(options, "--input", inputs);
    if (level < 0 || codec < 0 || input < 0) {
        return false;
    }
    production->acks = levels[level];
    production->codec = codecs[codec];
    production->input = (enum input)input;
    if (!message_parse_encoding(tool_take_option(options, "--encoding"),
                                &production->value_encoding) ||
        !message_parse_encoding(tool_take_option(options, "--key-encoding"),
                                &production->key_encoding)) {
        return tool_refuse("--encoding and --key-encoding take text, hex or base64");
    }
    return true;
}

static struct message_bytes bytes_of(const char *text)
{
    return (struct message_bytes){text, text != NULL ? strlen(text) : 0};
}

static void read_texts(struct production *production)
{
    const struct tool_options *options = production->options;
    struct message *model = &production->model;
    const char *text = tool_take_option(options, "--key-separator");
    if (text != NULL) {
        char *separator = arena_allocate(&production->model_arena, strlen(text));
        production->separator.data = separator;
        while (*text != 0) {
            separator[production->separator.length++] = message_unescape(&text);
        }
    }
    model->key = bytes_of(tool_take_option(options, "--key"));
    model->headers = arena_allocate_array(&production->model_arena, (size_t)options->argument_count,
                                          sizeof *model->headers);
    for (int cursor = 0; (text = tool_next_value(options, "--header", &cursor)) != NULL;) {
        size_t length = strcspn(text, "=");
        model->headers[model->header_count++] = (struct message_header){
            {text, length}, bytes_of(text[length] == '=' ? text + length + 1 : NULL)};
    }
}

static bool read_delay(struct production *production)
{
    int64_t delay_ms = -1;
    if (!tool_take_duration(production->options, "--after", 0, DELAY_MS_MAX, &delay_ms)) {
        return false;
    }
    if (delay_ms >= 0) {
        struct message *model = &production->model;
        snprintf(production->delay, sizeof production->delay, "%lldms", (long long)delay_ms);
        model->headers[model->header_count++] =
            (struct message_header){bytes_of(DELAY_HEADER_AFTER), bytes_of(production->delay)};
    }
    return true;
}

/* An ordinary topic would show the messages at once.  A user who may not read configs is trusted.
 */
static bool check_delay_topic(const struct production *production)
{
    struct admin_client *admin = production->options->admin;
    const char *topic = production->model.topic;
    if (!admin_connect(admin)) {
        return false;
    }
    json_t *configs = configs_of_topic(admin, topic);
    json_t *target = json_object_get(json_object_get(configs, "delay.target"), "value");
    bool delays = json_is_null(configs) || json_string_length(target) > 0;
    if (configs != NULL && !delays) {
        tool_fail(
            "%s has no delay.target, so --after would delay nothing; send to a topic made with "
            "`flotilla topic create %s.later --config delay.target=%s`",
            topic, topic, topic);
    }
    json_decref(configs);
    return delays;
}

static int read_options(struct production *production)
{
    const struct tool_options *options = production->options;
    struct message *model = &production->model;
    int64_t partition = MESSAGE_ANY_PARTITION;
    *model = (struct message){.topic = tool_positional(options, 0), .timestamp_ms = MESSAGE_NOW};
    if (!read_words(production) ||
        !tool_check_once(options, "--file --value --key --schema --key-schema") ||
        !tool_check_exclusive(options, "--schema --encoding") ||
        !tool_check_exclusive(options, "--key-schema --key-encoding") ||
        !tool_check_exclusive(options, "--value --file --tombstone") ||
        !tool_check_exclusive(options, "--value --input --tombstone") ||
        !tool_check_exclusive(options, "--partition --repartition") ||
        !tool_take_number(options, "--partition", 0, INT32_MAX, &partition) ||
        !tool_take_time(options, "--timestamp", &model->timestamp_ms)) {
        return TOOL_USAGE;
    }
    read_texts(production);
    if (!read_delay(production)) {
        return TOOL_USAGE;
    }
    model->partition = (int32_t)partition;
    bool is_tombstone = tool_has_flag(options, "--tombstone");
    production->makes_tombstones = is_tombstone || tool_has_flag(options, "--empty-as-null");
    production->drops_partitions = partition >= 0 || tool_has_flag(options, "--repartition");
    production->drops_timestamps = model->timestamp_ms != MESSAGE_NOW;
    if (is_tombstone || tool_has_flag(options, "--value")) {
        production->input = INPUT_NONE;
    }
    if (model->topic == NULL ? production->input != INPUT_JSON
                             : *model->topic == 0 || strlen(model->topic) > TOPIC_BYTES_MAX) {
        return tool_usage("produce needs a topic");
    }
    if (is_tombstone && model->key.data == NULL) {
        return tool_usage("--tombstone needs --key");
    }
    return model->timestamp_ms != 0
               ? TOOL_DONE
               : tool_usage("--timestamp takes a time after the beginning of 1970");
}

/* ---- The command ---- */

static const char *cause_of_loss(const struct production *production)
{
    const struct delivery *delivery = &production->delivery;
    if (*delivery->invalid_topic != 0 && delivery->lacks_keys &&
        produce_advice_needs_keys(production->options->admin, delivery->invalid_topic)) {
        return "the topic is compacted, so every message needs a key (--key, --key-separator)";
    }
    if (*delivery->invalid_topic != 0 &&
        produce_advice_needs_schema(production->options->admin, delivery->invalid_topic)) {
        return "the topic takes only records with a schema of its subject (--schema, --key-schema)";
    }
    if (delivery->is_too_large && !tool_has_flag(production->options, "--compression")) {
        return "a message is too large for the topic's max.message.bytes; it may fit with -z gzip";
    }
    return *delivery->first_error != 0 ? delivery->first_error : "no answer in time";
}

static int report(const struct production *production)
{
    const struct delivery *delivery = &production->delivery;
    const char *topic = production->model.topic;
    long long lost = delivery->sent - delivery->acknowledged;
    if (production->options->json) {
        tool_print_json(json_pack("{so sI sI}", "topic",
                                  topic != NULL ? tool_json_text(topic) : json_null(),
                                  "acknowledged", delivery->acknowledged, "failed", lost));
    } else if (lost == 0) {
        fprintf(stderr, "%lld message%s acknowledged\n", delivery->acknowledged,
                text_plural(delivery->acknowledged));
    }
    if (lost != 0) {
        tool_fail("%lld of %lld messages were not acknowledged: %s", lost, delivery->sent,
                  cause_of_loss(production));
    }
    if (production->reader.error != NULL) {
        return tool_fail("%s cannot be read to its end: %s", production->reader.name,
                         production->reader.error);
    }
    return lost == 0 ? TOOL_DONE : TOOL_FAILED;
}

static int send_input(struct production *production)
{
    static const char *const for_texts[] = {"--key",           "--key-separator", "--header",
                                            "--empty-as-null", "--encoding",      "--key-encoding",
                                            "--after"};
    if (production->input != INPUT_JSON) {
        return production->delay[0] == 0 || check_delay_topic(production) ? send_texts(production)
                                                                          : TOOL_FAILED;
    }
    for (size_t i = 0; i < sizeof for_texts / sizeof for_texts[0]; i++) {
        if (tool_has_flag(production->options, for_texts[i])) {
            return tool_usage("%s does not go with records in JSON, which have all their parts",
                              for_texts[i]);
        }
    }
    struct admin_client *admin = production->options->admin;
    return admin_connect(admin) ? send_records(admin, production) : TOOL_FAILED;
}

static int choose_schemas(struct production *production)
{
    static const char *const names[SCHEMA_PARTS][2] = {
        [SCHEMA_KEY] = {"--key-schema", "--key-message"},
        [SCHEMA_VALUE] = {"--schema", "--message"}};
    const struct tool_options *options = production->options;
    for (enum schema_part part = SCHEMA_KEY; part < SCHEMA_PARTS; part++) {
        const char *schema = tool_take_option(options, names[part][0]);
        const char *message = tool_take_option(options, names[part][1]);
        if (schema == NULL && message != NULL) {
            return tool_usage("%s needs %s", names[part][1], names[part][0]);
        }
        if (schema != NULL && !(registry_http_open(&production->schemas.registry, options) &&
                                schema_codec_choose(&production->schemas, part, schema, message))) {
            return TOOL_FAILED;
        }
    }
    return TOOL_DONE;
}

static int produce(struct production *production)
{
    if (production->reader.error != NULL) {
        return tool_fail("%s: %s", production->reader.name, production->reader.error);
    }
    if (!delivery_begin(&production->delivery, production->options, production->acks,
                        production->codec)) {
        return TOOL_FAILED;
    }
    int status = send_input(production);
    delivery_end(&production->delivery, production->options->timeout_ms);
    status = report(production) == TOOL_DONE ? status : TOOL_FAILED;
    produce_advice_end(&production->advice, production->delivery.acknowledged > 0);
    return status;
}

static int run_produce(const struct tool_options *options)
{
    struct production production = {
        .options = options,
        .advice = {.admin = options->admin, .watches_all_keys = tool_shows_progress(options)}};
    const char *path = tool_take_option(options, "--file");
    message_arena_init(&production.model_arena);
    message_arena_init(&production.arena);
    int status = read_options(&production);
    status = status == TOOL_DONE ? choose_schemas(&production) : status;
    if (status == TOOL_DONE) {
        line_reader_open(&production.reader, path != NULL ? path : "-");
        status = produce(&production);
        line_reader_close(&production.reader);
    }
    schema_codec_free(&production.schemas);
    arena_free(&production.arena);
    arena_free(&production.model_arena);
    return status;
}

const struct tool_command command_produce = {
    .group = "produce",
    .name = "",
    .usage = "TOPIC",
    .text = "Sends lines, a whole file, or records in JSON as messages.",
    .details = "-i json restores the output of consume -o json; without TOPIC, each record\n"
               "returns to its own topic.  If Java's clients write the topic too, add\n"
               "--partitioner murmur2, so that a key goes to the same partition.\n"
               "TIME: 1h (ago), 2026-03-01T14:30 (local), 2026-03-01T14:30:00Z, or\n"
               "@MILLISECONDS.\n"
               "SCHEMA: a SUBJECT for its latest version, SUBJECT:VERSION, or an id.",
    .options = TOOL_OPTIONS(
        {"--key", 'k', "TEXT", "the key of every message"},
        {"--key-separator", 'K', "TEXT",
         "the key stands before this text in each line; \\t is a tab"},
        {"--header", 'H', "KEY=VALUE", "a header, null without =VALUE; repeat it for more"},
        {"--partition", 'p', "N", "send to this partition"},
        {"--timestamp", 0, "TIME", "the time of every message"},
        {"--after", 0, "DURATION", "let a delay topic forward the messages after this time"},
        {"--value", 'v', "TEXT", "send this one message, and read no input"},
        {"--tombstone", 0, NULL, "send one null value for --key, and read no input"},
        {"--empty-as-null", 'Z', NULL, "send empty values as tombstones"},
        {"--file", 'f', "FILE", "read this file in place of standard input"},
        {"--input", 'i', "lines|json|whole",
         "a message is a line (default), a JSON record, or all input"},
        {"--encoding", 0, "text|hex|base64", "how values are written"},
        {"--key-encoding", 0, "text|hex|base64", "how keys are written"},
        {"--schema", 0, "SCHEMA", "values are JSON; write them in this schema of the registry"},
        {"--key-schema", 0, "SCHEMA", "the same for keys"},
        {"--message", 0, "NAME", "the Protobuf message of values (default: the first)"},
        {"--key-message", 0, "NAME", "the same for keys"},
        {"--repartition", 0, NULL, "ignore the partitions of JSON records"},
        {"--acks", 0, "all|1|0", "wait for a majority (default), the leader, or nobody"},
        {"--compression", 'z', "none|gzip|snappy|lz4|zstd", "compress the messages"}),
    .examples =
        TOOL_EXAMPLES("flotilla produce orders -k customer-7 -H source=shop -v 'two apples'",
                      "flotilla produce orders -K '\\t' < orders.tsv",
                      "flotilla produce orders.later --after 10m -v 'remind me'",
                      "flotilla produce orders --schema orders-value < orders.ndjson",
                      "flotilla produce pictures -i whole -f cat.png",
                      "flotilla produce orders -i json < orders.jsonl"),
    .positionals_max = 1,
    .run = run_produce,
};
