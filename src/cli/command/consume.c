/* SPDX-License-Identifier: Apache-2.0
 *
 * consume.c -- flotilla consume: reads the command line, and prints messages.
 */
#include "cli/command/command_table.h"
#include "cli/command/consumption.h"
#include "cli/tool/message_json.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"

#include <stdio.h>
#include <string.h>

#define VERBOSE_PATTERN "%t-%p@%o %d key=%k headers=%h value=%v"
#define VERBOSE_TOMBSTONE_PATTERN "%t-%p@%o %d key=%k headers=%h tombstone value="
#define LAST_COUNT_MAX 1000000 /* these messages wait in memory */

static bool holds(const void *data, size_t length, struct message_bytes text)
{
    return data != NULL && memmem(data, length, text.data, text.length) != NULL;
}

bool consume_wants(const struct consumption *consumption, const rd_kafka_message_t *message)
{
    const struct message_bytes key = consumption->wanted_key;
    const struct message_bytes text = consumption->wanted_text;
    return (key.data == NULL ||
            (message->key_len == key.length && holds(message->key, key.length, key))) &&
           (text.data == NULL || holds(message->key, message->key_len, text) ||
            holds(message->payload, message->len, text));
}

static bool decodes_any(const struct consumption *consumption)
{
    return consumption->decodes[SCHEMA_KEY] || consumption->decodes[SCHEMA_VALUE];
}

/* A decoded part is written as its text, so that long numbers keep their digits. */
static void print_decoded_row(json_t *row, const struct message *message)
{
    const char *name;
    json_t *member;
    char separator = '{';
    json_object_foreach(row, name, member)
    {
        bool is_key = strcmp(name, "key") == 0;
        const struct message_schema *schema =
            is_key ? &message->key_schema : &message->value_schema;
        printf("%c\"%s\":", separator, name);
        if (schema->id != NULL && (is_key || strcmp(name, "value") == 0)) {
            const struct message_bytes text = is_key ? message->key : message->value;
            tool_write_json_text(text.data, text.length);
            printf(",\"%s_schema_id\":%s", name, schema->id);
            if (schema->guid != NULL) {
                printf(",\"%s_schema_guid\":\"%s\"", name, schema->guid);
            }
            if (schema->message != NULL) {
                printf(",\"%s_message\":\"%s\"", name, schema->message);
            }
        } else {
            tool_write_json(member, JSON_COMPACT | JSON_ENCODE_ANY);
        }
        separator = ',';
    }
    putchar('}');
}

bool consume_show(struct consumption *consumption, const struct message *stored)
{
    struct message decoded = *stored;
    const struct message *message = &decoded;
    char ids[SCHEMA_PARTS][SCHEMA_ID_BYTES] = {"", ""};
    for (enum schema_part part = SCHEMA_KEY; part < SCHEMA_PARTS; part++) {
        if (consumption->decodes[part] && !schema_codec_decode(&consumption->codec, &decoded, part,
                                                               ids[part], &consumption->arena)) {
            return false;
        }
    }
    if (consumption->options->json) {
        json_t *row = message_to_json(message, &consumption->arena);
        if (decodes_any(consumption)) {
            print_decoded_row(row, message);
        } else {
            tool_write_json(row, JSON_COMPACT);
        }
        json_decref(row);
        putchar('\n');
    } else {
        struct message_format format = consumption->format;
        if (message->value.data == NULL && tool_has_flag(consumption->options, "--verbose")) {
            format.pattern = VERBOSE_TOMBSTONE_PATTERN;
        }
        message_format_print(&format, message, &consumption->arena);
    }
    consumption->count_left -= consumption->count_left > 0;
    return ferror(stdout) == 0 || tool_output_is_good();
}

bool consume_print(struct consumption *consumption, const rd_kafka_message_t *message)
{
    struct message shown = {.topic = rd_kafka_topic_name(message->rkt),
                            .partition = message->partition,
                            .offset = message->offset,
                            .timestamp_ms = rd_kafka_message_timestamp(message, NULL),
                            .key = {message->key, message->key_len},
                            .value = {message->payload, message->len}};
    bool needs_headers = consumption->options->json || decodes_any(consumption) ||
                         strstr(consumption->format.pattern, "%h") != NULL;
    arena_reset(&consumption->arena);
    if (needs_headers && !headers_take(&consumption->headers, consumption->options, message, &shown,
                                       &consumption->arena)) {
        tool_fail("%s-%d: the headers at offset %lld cannot be shown whole", shown.topic,
                  shown.partition, (long long)shown.offset);
        consumption->has_lost_headers = true;
    }
    return consume_show(consumption, &shown);
}

const char *consume_isolation(const struct consumption *consumption)
{
    return consumption->reads_uncommitted ? "read_uncommitted" : "read_committed";
}

static int read_format(const struct tool_options *options, struct message_format *format)
{
    format->pattern = tool_has_flag(options, "--verbose") ? VERBOSE_PATTERN
                                                          : tool_take_option(options, "--format");
    if (!message_parse_encoding(tool_take_option(options, "--encoding"), &format->value_encoding) ||
        !message_parse_encoding(tool_take_option(options, "--key-encoding"),
                                &format->key_encoding)) {
        return tool_usage("--encoding and --key-encoding take text, hex or base64");
    }
    if (options->json && (format->pattern != NULL || format->value_encoding != ENCODING_TEXT ||
                          format->key_encoding != ENCODING_TEXT)) {
        return tool_usage(
            "-o json shows every field and byte; leave out --format, --verbose and the encodings");
    }
    format->pattern = format->pattern != NULL ? format->pattern : "%v";
    const char *wrong = message_format_check(format->pattern);
    return wrong == NULL
               ? TOOL_DONE
               : tool_usage("--format: '%.2s' has no meaning; --help lists the letters", wrong);
}

static bool read_range(const struct tool_options *options, struct consumption *consumption)
{
    bool follows = tool_has_flag(options, "--follow");
    consumption->exits = tool_has_flag(options, "--exit") || tool_has_flag(options, "--until") ||
                         (tool_has_flag(options, "--last") && !follows);
    if (tool_has_flag(options, "--since")) {
        consumption->start.kind = POSITION_TIME;
    } else if (follows && !tool_has_flag(options, "--last")) {
        consumption->start.kind = POSITION_BEFORE_END;
    }
    return tool_check_exclusive(options, "--offset --since --last") &&
           tool_check_exclusive(options, "--follow --exit") &&
           tool_check_exclusive(options, "--follow --until") &&
           choice_read_position(options, "--offset", &consumption->start) &&
           tool_take_time(options, "--since", &consumption->start.number) &&
           tool_take_time(options, "--until", &consumption->until_ms) &&
           tool_take_number(options, "--last", 1, LAST_COUNT_MAX, &consumption->last_count) &&
           tool_take_number(options, "--count", 1, INT64_MAX, &consumption->count_left);
}

/* A group would commit the messages that a filter has left out. */
static bool read_filters(const struct tool_options *options, struct consumption *consumption)
{
    const char *key = tool_take_option(options, "--key");
    const char *text = tool_take_option(options, "--contains");
    consumption->wanted_key = (struct message_bytes){key, key != NULL ? strlen(key) : 0};
    consumption->wanted_text = (struct message_bytes){text, text != NULL ? strlen(text) : 0};
    if (!message_decode(&consumption->wanted_key, consumption->format.key_encoding,
                        &options->admin->arena)) {
        return tool_refuse("--key does not fit --key-encoding");
    }
    return tool_check_once(options, "--key --contains") &&
           tool_check_exclusive(options, "--group --key") &&
           tool_check_exclusive(options, "--group --contains");
}

static int check_group(const struct tool_options *options, struct position start)
{
    const char *group = tool_take_option(options, "--group");
    if (group == NULL) {
        return TOOL_DONE;
    }
    if (tool_has_flag(options, "--partition")) {
        return tool_usage(
            "--partition does not go with --group: the members of a group share the partitions");
    }
    if (!tool_check_exclusive(options, "--group --since --until --last")) {
        return TOOL_USAGE;
    }
    if (start.kind == POSITION_OFFSET || start.kind == POSITION_TIME || start.number != 0) {
        return tool_usage("--offset takes beginning or end with --group: where to start in "
                          "partitions without a committed offset");
    }
    return *group != 0 ? TOOL_DONE : tool_usage("--group needs the name of a group");
}

/* A pipe and -o json get the stored bytes unless --decode is given, so a profile that gains a
 * registry changes no script and no export. */
static bool begin_decoding(const struct tool_options *options, struct consumption *consumption)
{
    consumption->codec.is_readable = tool_has_flag(options, "--readable");
    bool decodes =
        consumption->codec.is_readable || tool_has_flag(options, "--decode") ||
        (options->registry_addresses != NULL && tool_output_is_terminal() && !options->json);
    consumption->decodes[SCHEMA_KEY] = decodes && !tool_has_flag(options, "--key-encoding");
    consumption->decodes[SCHEMA_VALUE] = decodes && !tool_has_flag(options, "--encoding");
    return !decodes_any(consumption) || registry_http_open(&consumption->codec.registry, options);
}

static int consume(struct admin_client *admin, struct consumption *consumption)
{
    const char *group = tool_take_option(admin->options, "--group");
    if (!choice_take(admin, NULL, &consumption->choice) ||
        !begin_decoding(admin->options, consumption)) {
        return TOOL_FAILED;
    }
    message_arena_init(&consumption->arena);
    int status = tool_has_flag(admin->options, "--share") ? consume_share(consumption, admin)
                 : group != NULL                          ? consume_as_member(consumption, group)
                                                          : consume_partitions(consumption, admin);
    schema_codec_free(&consumption->codec);
    headers_source_free(&consumption->headers);
    arena_free(&consumption->arena);
    if (status == TOOL_DONE && consumption->exits && progress_is_interrupted()) {
        return tool_fail("interrupted before the end; the output is not complete");
    }
    if (consumption->codec.failure_count > 0) {
        return tool_fail("%lld keys or values were printed without decoding",
                         consumption->codec.failure_count);
    }
    return consumption->has_lost_headers ? TOOL_FAILED : status;
}

static int run_consume(const struct tool_options *options)
{
    struct consumption consumption = {.options = options,
                                      .count_left = -1,
                                      .until_ms = -1,
                                      .reads_uncommitted = tool_has_flag(options, "--uncommitted")};
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("consume needs a topic");
    }
    bool is_good = choice_check(options, NULL) && consume_check_share(options) &&
                   tool_check_exclusive(options, "--format --verbose") &&
                   read_format(options, &consumption.format) == TOOL_DONE &&
                   read_range(options, &consumption) && read_filters(options, &consumption) &&
                   check_group(options, consumption.start) == TOOL_DONE;
    if (!is_good) {
        return TOOL_USAGE;
    }
    options->admin->loads_topic_ids = tool_has_flag(options, "--share");
    return admin_connect(options->admin) ? consume(options->admin, &consumption) : TOOL_FAILED;
}

const struct tool_command command_consume = {
    .group = "consume",
    .name = "",
    .usage = "TOPIC...",
    .text = "Prints messages, from the beginning unless an option says otherwise.",
    .details = "POSITION: beginning, end, an offset, -N for N before the end, or a TIME.\n"
               "TIME: 1h (ago), 2026-03-01T14:30 (local), 2026-03-01T14:30:00Z, or\n"
               "@MILLISECONDS.\n"
               "PATTERN: %t topic, %p partition, %o offset, %d time, %T time in milliseconds, %k\n"
               "key, %v value, %h headers, %K and %V their sizes (-1: null), %%, \\t, \\n.  A\n"
               "final \\c leaves out the line break.\n"
               "--decode leaves keys or values alone that are given an encoding.  With\n"
               "--registry, a terminal gets decoded records even without the option.",
    .options = TOOL_OPTIONS(
        CHOICE_REGEX_OPTION, CHOICE_PARTITION_OPTION,
        {"--group", 'g', "NAME", "read as a member of this group, from its committed offsets"},
        {"--share", 0, "NAME", "take messages from this queue (share group), and acknowledge them"},
        {"--acknowledge", 0, "accept|release|reject", "what becomes of them; default: accept"},
        {"--offset", 0, "POSITION", "where to begin in each partition"},
        {"--since", 's', "TIME", "begin at this time"}, {"--until", 0, "TIME", "stop at this time"},
        {"--last", 'l', "N", "print the newest N of all partitions together, and stop"},
        {"--follow", 'f', NULL, "print new messages as they come; also after --last or --since"},
        {"--key", 'k', "TEXT", "print only messages with this key"},
        {"--contains", 0, "TEXT", "print only messages with this text in key or value"},
        {"--count", 'n', "N", "stop after N messages"},
        {"--exit", 'e', NULL, "stop at the present end"},
        {"--uncommitted", 0, NULL, "also print messages of open and aborted transactions"},
        {"--verbose", 'v', NULL, "also show topic, partition, offset, time, key and headers"},
        {"--format", 'F', "PATTERN", "print each message by this pattern"},
        {"--decode", 0, NULL, "print Avro, Protobuf and JSON Schema records as JSON"},
        {"--readable", 0, NULL, "decode, and show Avro's decimals, dates and times as such"},
        {"--encoding", 0, "text|hex|base64", "how values are written"},
        {"--key-encoding", 0, "text|hex|base64", "how keys are written"}),
    .examples = TOOL_EXAMPLES(
        "flotilla consume orders --last 10 -v", "flotilla consume orders --since 1h -F '%d %k %v'",
        "flotilla consume -r 'logs.*' -f", "flotilla consume orders -e -o json > orders.jsonl"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_consume,
};
