/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_tool_input.c -- gives any bytes to each parser of the tool.  Every record must survive the
 * way through JSON.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "cli/tool/assignment.h"
#include "cli/tool/command_line.h"
#include "cli/tool/json_stream.h"
#include "cli/tool/message_format.h"
#include "cli/tool/message_json.h"
#include "cli/tool/offset_file.h"
#include "cli/tool/profile.h"
#include "cli/tool/properties.h"
#include "cli/tool/units.h"
#include "fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

#define WORDS_MAX 32

static void ensure_same(struct message_bytes left, struct message_bytes right)
{
    ensure((left.data == NULL) == (right.data == NULL) && left.length == right.length);
    ensure(left.data == NULL || right.data == NULL ||
           memcmp(left.data, right.data, left.length) == 0);
}

static void try_record(struct line line, struct arena *arena)
{
    const struct message_bytes bytes = {line.data, line.length};
    struct message_header header = {bytes, bytes};
    char error[MESSAGE_ERROR_BYTES];
    struct message first;
    struct message second;
    if (!message_from_json(&first, line, arena, error)) {
        first =
            (struct message){.key = bytes, .value = bytes, .headers = &header, .header_count = 1};
    }
    json_t *row = message_to_json(&first, arena);
    char *text = json_dumps(row, JSON_COMPACT);
    line = (struct line){text, strlen(text)};
    ensure(message_json_is_exported(line) && message_from_json(&second, line, arena, error));
    ensure(first.partition == second.partition && first.timestamp_ms == second.timestamp_ms &&
           first.header_count == second.header_count);
    ensure_same(first.key, second.key);
    ensure_same(first.value, second.value);
    for (size_t i = 0; i < first.header_count; i++) {
        ensure_same(first.headers[i].key, second.headers[i].key);
        ensure_same(first.headers[i].value, second.headers[i].value);
    }
    free(text);
    json_decref(row);
}

static void try_stream(char *text, size_t length, struct arena *arena)
{
    struct line_reader reader = {.buffer = text, .end = length, .has_ended = true};
    struct json_stream stream = {.reader = &reader};
    struct line piece;
    while (json_stream_next(&stream, &piece)) {
        ensure(piece.length > 0 && piece.data + piece.length == text + reader.start);
        ensure(json_stream_member(piece, "value", arena).length <= piece.length);
    }
    ensure(reader.error != NULL || reader.start == length);
}

static void try_word(const char *word, struct arena *arena)
{
    int64_t number;
    ensure(!units_parse_duration(word, &number) || *units_duration(number).text != '-');
    ensure(!units_parse_size(word, &number) || *units_size(number).text != '-');
    ensure(!units_parse_time(word, 1000, &number) || *units_time(number).text != '-');
    message_format_check(word);
    message_decode(&(struct message_bytes){word, strlen(word)}, ENCODING_HEX, arena);
    while (*word != 0) {
        message_unescape(&word);
    }
}

static void try_command_line(char *text, struct arena *arena)
{
    const struct tool_command command = {
        .group = "topic",
        .name = "list",
        .alias = "ls",
        .usage = "",
        .positionals_max = 4,
        .options = TOOL_OPTIONS({"--key", 'k', "K", ""}, {"--yes", 'y', NULL, ""})};
    const struct tool_command *const commands[] = {&command, NULL};
    const char *words[WORDS_MAX];
    struct command_line line;
    int count = 0;
    for (; text != NULL && count < WORDS_MAX; count++) {
        words[count] = strsep(&text, "\n");
        try_word(words[count], arena);
    }
    ensure(command_line_read(&line, commands, count, words) || *line.error != 0);
    command_line_free(&line);
}

static void try_properties(struct line text)
{
    struct properties properties;
    struct jaas_login login;
    (void)properties_parse(&properties, text);
    for (size_t i = 0; i < properties.count; i++) {
        char *value = memory_duplicate_string(properties.entries[i].value);
        json_t *utf8 = json_string(value);
        ensure(utf8 != NULL);
        if (properties_parse_jaas(value, &login) && login.password != NULL) {
            ensure(strlen(login.password) < json_string_length(utf8));
        }
        json_decref(utf8);
        memory_free(value);
    }
    properties_free(&properties);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    const struct line line = {length > 0 ? (const char *)data : "", length};
    char *text = memcpy(memory_allocate_zeroed(length + 1), line.data, length);
    char error[PROFILE_ERROR_BYTES];
    struct offset_row row;
    struct arena arena;
    message_arena_init(&arena);
    try_properties(line);
    try_record(line, &arena);
    try_stream(text, length, &arena);
    try_command_line(text, &arena);
    ensure(offset_file_read_line(line_trimmed(line), &row) != OFFSET_LINE_ROW ||
           (row.partition >= 0 && row.offset >= 0));
    json_decref(profile_parse(line, error));
    json_decref(assignment_read((struct wire_bytes){data, (int32_t)length}));
    arena_free(&arena);
    memory_free(text);
    return 0;
}
