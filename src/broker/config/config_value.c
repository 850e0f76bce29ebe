/* SPDX-License-Identifier: Apache-2.0
 *
 * config_value.c -- see config_value.h.
 */
#include "broker/config/config_value.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/units.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static void *field(void *object, size_t offset)
{
    return (uint8_t *)object + offset;
}

static const void *field_const(const void *object, size_t offset)
{
    return (const uint8_t *)object + offset;
}

void config_text_set(char **target, const char *text)
{
    char *copy = memory_duplicate_string(text);
    memory_free(*target);
    *target = copy;
}

/* Returns a new copy without the blanks around the text. */
static char *copy_trimmed(const char *text, size_t length)
{
    static const char blanks[] = " \t\r\n";
    while (length > 0 && strchr(blanks, *text) != NULL) {
        text++;
        length--;
    }
    while (length > 0 && strchr(blanks, text[length - 1]) != NULL) {
        length--;
    }
    char *copy = memory_allocate(length + 1);
    memcpy(copy, text, length);
    copy[length] = 0;
    return copy;
}

void config_text_append(char *text, size_t size, const char *format, ...)
{
    size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text + used, size - used, format, arguments);
    va_end(arguments);
}

void config_address_append(char *text, size_t size, const char *host, uint16_t port)
{
    config_text_append(text, size, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
}

/* Writes "a, b or c" behind the beginning. */
static void list_words(const char *beginning, const char *const *words, char *text, size_t size)
{
    snprintf(text, size, "%s%s", beginning, words[0]);
    for (size_t i = 1; words[i] != NULL; i++) {
        config_text_append(text, size, "%s%s", words[i + 1] != NULL ? ", " : " or ", words[i]);
    }
}

char *config_row_allowed(const struct config_row *row, char *text, size_t size)
{
    switch (row->type) {
    case CONFIG_BOOLEAN:
        snprintf(text, size, "true or false");
        break;
    case CONFIG_UINT:
        snprintf(text, size, "a number from %" PRIu64 " to %" PRIu64, row->min, row->max);
        break;
    case CONFIG_TEXT:
        snprintf(text, size, "a text");
        break;
    case CONFIG_PATH:
        snprintf(text, size, "a path");
        break;
    case CONFIG_ADDRESS:
        snprintf(text, size, "host:port or [ipv6]:port");
        break;
    case CONFIG_TEXT_LIST:
        snprintf(text, size, "a list of texts");
        break;
    case CONFIG_MEMBER_LIST:
        snprintf(text, size, "a list of id@host:port, each id once");
        break;
    case CONFIG_ADVERTISED:
        snprintf(text, size, "host:port or [ipv6]:port, auto or auto:port");
        break;
    case CONFIG_WORD:
        list_words("", row->words, text, size);
        break;
    case CONFIG_WORD_LIST:
        list_words("a list of ", row->words, text, size);
        break;
    case CONFIG_PRINCIPAL_LIST:
        snprintf(text, size, "a list of User:name");
        break;
    case CONFIG_LISTENER_LIST:
        snprintf(text, size, "a list of listeners, each a mapping with name and address");
        break;
    }
    return text;
}

/* Accepts digits only, so "-1", "0x10" and "1k" are refused. */
static bool parse_number(const char *text, uint64_t min, uint64_t max, uint64_t *number)
{
    size_t length = strlen(text);
    if (length == 0 || length > 19 || strspn(text, "0123456789") != length) {
        return false;
    }
    *number = strtoull(text, NULL, 10);
    return *number >= min && *number <= max;
}

/* Reads a size or a duration for a key whose name has such a unit. */
static bool parse_with_unit(const struct config_row *row, const char *text, uint64_t *number)
{
    const char *last_word = strrchr(row->name, '_');
    int64_t amount = 0;
    int64_t factor = last_word != NULL && strcmp(last_word, "_minutes") == 0 ? 60000 : 1;
    bool is_duration = factor > 1 || (last_word != NULL && strcmp(last_word, "_ms") == 0);
    bool is_read = is_duration
                       ? units_parse_duration(text, &amount)
                       : strstr(row->name, "_bytes") != NULL && units_parse_size(text, &amount);
    *number = (uint64_t)(amount / factor);
    return is_read && amount % factor == 0 && *number >= row->min && *number <= row->max;
}

static bool set_uint(void *object, const struct config_row *row, const char *text)
{
    uint64_t number;
    if (!parse_number(text, row->min, row->max, &number) && !parse_with_unit(row, text, &number)) {
        return false;
    }
    void *target = field(object, row->offset);
    if (row->width_bytes == sizeof(uint32_t)) {
        *(uint32_t *)target = (uint32_t)number;
    } else {
        ensure(row->width_bytes == sizeof(uint64_t));
        *(uint64_t *)target = number;
    }
    return true;
}

static bool set_boolean(void *object, const struct config_row *row, const char *text)
{
    static const char *const words[] = {"false", "true", "no", "yes", "off", "on"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcasecmp(text, words[i]) == 0) {
            *(bool *)field(object, row->offset) = i % 2 == 1;
            return true;
        }
    }
    return false;
}

/* Parses "host:port" or "[ipv6]:port" into a new string and a number. */
static bool parse_address(const char *text, char **host, uint16_t *port)
{
    const char *colon = strrchr(text, ':');
    uint64_t number;
    if (colon == NULL || colon == text || !parse_number(colon + 1, 0, UINT16_MAX, &number)) {
        return false;
    }
    const char *begin = text;
    const char *end = colon;
    if (*begin == '[') {
        begin++;
        end--;
        if (end <= begin || *end != ']') {
            return false;
        }
    } else if (memchr(begin, ':', (size_t)(end - begin)) != NULL) {
        return false;
    }
    size_t length = (size_t)(end - begin);
    if (length == 0 || length > 255) {
        return false;
    }
    char *copy = memory_allocate(length + 1);
    memcpy(copy, begin, length);
    copy[length] = 0;
    memory_free(*host);
    *host = copy;
    *port = (uint16_t)number;
    return true;
}

static bool set_address(void *object, const struct config_row *row, const char *text)
{
    char **host = field(object, row->offset);
    uint16_t *port = field(object, row->second_offset);
    if ((*text == 0 && *row->default_text == 0) ||
        (row->type == CONFIG_ADVERTISED && strcmp(text, LISTENER_ADVERTISED_AUTO) == 0)) {
        config_text_set(host, text);
        *port = 0;
        return true;
    }
    return parse_address(text, host, port);
}

static void free_texts(char **texts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        memory_free(texts[i]);
    }
    memory_free(texts);
}

char config_row_separator(const struct config_row *row)
{
    if (row->type == CONFIG_PRINCIPAL_LIST) {
        return ';';
    }
    bool is_list = row->type == CONFIG_TEXT_LIST || row->type == CONFIG_MEMBER_LIST ||
                   row->type == CONFIG_WORD_LIST;
    return is_list ? ',' : '\0';
}

/* Returns the parts of a list, without surrounding blanks.  Empty parts are left out. */
static char **split(const struct config_row *row, const char *text, size_t *count)
{
    const char separator[] = {config_row_separator(row), 0};
    char **parts = memory_allocate(0);
    *count = 0;
    while (*text != 0) {
        size_t length = strcspn(text, separator);
        char *part = copy_trimmed(text, length);
        if (*part != 0) {
            parts = memory_reallocate(parts, (*count + 1) * sizeof *parts);
            parts[(*count)++] = part;
        } else {
            memory_free(part);
        }
        text += length;
        text += *text != 0;
    }
    return parts;
}

static bool set_text_list(void *object, const struct config_row *row, const char *text)
{
    char ***list = field(object, row->offset);
    size_t *count = field(object, row->second_offset);
    free_texts(*list, *count);
    *list = split(row, text, count);
    for (size_t i = 0; row->type == CONFIG_PRINCIPAL_LIST && i < *count; i++) {
        const char *principal = (*list)[i];
        if (strncmp(principal, "User:", strlen("User:")) != 0 || strcmp(principal, "User:") == 0 ||
            strstr(principal, ",User:") != NULL || strstr(principal, " User:") != NULL) {
            return false;
        }
    }
    return true;
}

static bool find_word(const struct config_row *row, const char *text, uint32_t *position)
{
    for (uint32_t i = 0; row->words[i] != NULL; i++) {
        if (strcasecmp(row->words[i], text) == 0) {
            *position = i;
            return true;
        }
    }
    return false;
}

static bool set_word_list(void *object, const struct config_row *row, const char *text)
{
    uint32_t *bits = field(object, row->offset);
    size_t count = 0;
    size_t taken = 0;
    char **parts = split(row, text, &count);
    *bits = 0;
    for (uint32_t position = 0; taken < count && find_word(row, parts[taken], &position); taken++) {
        *bits |= 1U << position;
    }
    free_texts(parts, count);
    return taken == count;
}

static void free_members(struct broker_config_member *members, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        memory_free(members[i].host);
    }
    memory_free(members);
}

/* Parses "id@host:port". */
static bool parse_member(char *text, struct broker_config_member *member)
{
    char *at = strchr(text, '@');
    if (at == NULL) {
        return false;
    }
    *at = 0;
    uint64_t id;
    if (!parse_number(text, 1, INT32_MAX, &id)) {
        return false;
    }
    member->id = (uint32_t)id;
    return parse_address(at + 1, &member->host, &member->port) && member->port != 0;
}

static bool set_member_list(void *object, const struct config_row *row, const char *text)
{
    size_t count;
    char **parts = split(row, text, &count);
    struct broker_config_member *members = memory_allocate_zeroed(count * sizeof *members);
    bool good = true;
    for (size_t i = 0; i < count && good; i++) {
        good = parse_member(parts[i], &members[i]);
        for (size_t j = 0; j < i; j++) {
            good = good && members[j].id != members[i].id;
        }
    }
    free_texts(parts, count);
    if (!good) {
        free_members(members, count);
        return false;
    }
    struct broker_config_member **target = field(object, row->offset);
    size_t *target_count = field(object, row->second_offset);
    free_members(*target, *target_count);
    *target = members;
    *target_count = count;
    return true;
}

static bool set_value(void *object, const struct config_row *row, const char *text)
{
    switch (row->type) {
    case CONFIG_BOOLEAN:
        return set_boolean(object, row, text);
    case CONFIG_UINT:
        return set_uint(object, row, text);
    case CONFIG_TEXT:
    case CONFIG_PATH:
        config_text_set(field(object, row->offset), text);
        return true;
    case CONFIG_ADDRESS:
    case CONFIG_ADVERTISED:
        return set_address(object, row, text);
    case CONFIG_WORD:
        return find_word(row, text, field(object, row->offset));
    case CONFIG_WORD_LIST:
        return set_word_list(object, row, text);
    case CONFIG_LISTENER_LIST:
        return *text == 0; /* listener_table.h adds listeners */
    case CONFIG_PRINCIPAL_LIST:
    case CONFIG_TEXT_LIST:
        return set_text_list(object, row, text);
    case CONFIG_MEMBER_LIST:
        return set_member_list(object, row, text);
    }
    unreachable_code();
}

bool config_value_set(void *object, const struct config_row *row, const char *text, char *error,
                      size_t error_size)
{
    char *trimmed = copy_trimmed(text, strlen(text));
    bool good = set_value(object, row, row->type == CONFIG_PATH ? text : trimmed);
    memory_free(trimmed);
    if (!good) {
        char allowed[96];
        snprintf(error, error_size, "%s: '%.100s' is not allowed; it takes %s", row->name, text,
                 config_row_allowed(row, allowed, sizeof allowed));
    }
    return good;
}

void config_value_init(void *object, const struct config_row *row)
{
    bool good = set_value(object, row, row->default_text);
    ensure(good);
}

void config_value_free(void *object, const struct config_row *row)
{
    void *value = field(object, row->offset);
    const void *count = field(object, row->second_offset);
    switch (row->type) {
    case CONFIG_TEXT:
    case CONFIG_PATH:
    case CONFIG_ADDRESS:
    case CONFIG_ADVERTISED:
        memory_free(*(char **)value);
        break;
    case CONFIG_TEXT_LIST:
    case CONFIG_PRINCIPAL_LIST:
        free_texts(*(char ***)value, *(const size_t *)count);
        break;
    case CONFIG_MEMBER_LIST:
        free_members(*(struct broker_config_member **)value, *(const size_t *)count);
        break;
    case CONFIG_BOOLEAN:
    case CONFIG_UINT:
    case CONFIG_WORD:
    case CONFIG_WORD_LIST:
    case CONFIG_LISTENER_LIST:
        break;
    }
}

static void format_list(const void *object, const struct config_row *row, char *text, size_t size)
{
    const void *value = field_const(object, row->offset);
    size_t count = *(const size_t *)field_const(object, row->second_offset);
    for (size_t i = 0; i < count; i++) {
        if (i > 0) {
            config_text_append(text, size, "%c", config_row_separator(row));
        }
        if (row->type == CONFIG_MEMBER_LIST) {
            const struct broker_config_member *members =
                *(struct broker_config_member *const *)value;
            config_text_append(text, size, "%u@%s:%u", members[i].id, members[i].host,
                               members[i].port);
        } else {
            config_text_append(text, size, "%s", (*(char **const *)value)[i]);
        }
    }
}

static void format_words(uint32_t bits, const char *const *words, char *text, size_t size)
{
    for (uint32_t i = 0; words[i] != NULL; i++) {
        if ((bits & 1U << i) != 0) {
            config_text_append(text, size, "%s%s", *text != 0 ? "," : "", words[i]);
        }
    }
}

char *config_value_format(const void *object, const struct config_row *row, char *text, size_t size)
{
    const void *value = field_const(object, row->offset);
    text[0] = 0;
    switch (row->type) {
    case CONFIG_BOOLEAN:
        snprintf(text, size, "%s", *(const bool *)value ? "true" : "false");
        break;
    case CONFIG_UINT:
        snprintf(text, size, "%" PRIu64,
                 row->width_bytes == sizeof(uint32_t) ? (uint64_t) * (const uint32_t *)value
                                                      : *(const uint64_t *)value);
        break;
    case CONFIG_TEXT:
    case CONFIG_PATH:
        snprintf(text, size, "%s", *(char *const *)value);
        break;
    case CONFIG_ADDRESS:
    case CONFIG_ADVERTISED:
        config_address_append(text, size, *(char *const *)value,
                              *(const uint16_t *)field_const(object, row->second_offset));
        break;
    case CONFIG_WORD:
        snprintf(text, size, "%s", row->words[*(const uint32_t *)value]);
        break;
    case CONFIG_WORD_LIST:
        format_words(*(const uint32_t *)value, row->words, text, size);
        break;
    case CONFIG_TEXT_LIST:
    case CONFIG_MEMBER_LIST:
    case CONFIG_PRINCIPAL_LIST:
        format_list(object, row, text, size);
        break;
    case CONFIG_LISTENER_LIST: /* kafka_config_value.h writes them in Kafka's form */
        break;
    }
    return text;
}
