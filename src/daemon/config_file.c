/* SPDX-License-Identifier: Apache-2.0
 *
 * config_file.c -- reads the YAML mapping with libyaml and passes every value to the config table.
 *
 * libyaml keeps the line of every node, so each refusal can name it.  Reading goes on after a
 * fault, unless the text is no YAML.
 */
#define _GNU_SOURCE
#include "daemon/config_file.h"

#include "base/memory.h"
#include "broker/config/config_table.h"
#include "broker/config/listener_rules.h"
#include "broker/config/listener_table.h"
#include "help/suggestion.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <yaml.h>

#define LIST_TEXT_BYTES_MAX 4096
#define KEYS_LISTED_MAX 12
#define FILE_BYTES_MAX ((size_t)1 << 20)

struct reader {
    struct broker_config *config;
    const char *path;
    void (*read_root)(struct reader *reader, const yaml_node_t *root);
    yaml_document_t *document;
    struct config_faults *faults;
};

/* The keys that a mapping may have. */
struct keys {
    size_t (*count)(void);
    const struct config_row *(*at)(size_t position);
    const struct config_row *(*find)(const char *name);
};

static const struct keys broker_keys = {config_row_count, config_row_at, config_row_find};
static const struct keys listener_keys = {listener_row_count, listener_row_at, listener_row_find};

static bool refuse(struct reader *reader, const yaml_node_t *node, const char *what)
{
    config_faults_add(reader->faults, "%s:%zu: %s", reader->path, node->start_mark.line + 1, what);
    return false;
}

/* Also leads from Kafka's name of a config to the key of the same meaning. */
static struct suggestion suggest_key(const struct keys *keys, const char *word)
{
    struct suggestion suggestion = {.typed = word};
    for (size_t i = 0; i < keys->count(); i++) {
        const struct config_row *row = keys->at(i);
        suggestion_offer(&suggestion, row->name, row->name);
        if (*row->kafka_name != 0) {
            suggestion_offer(&suggestion, row->kafka_name, row->name);
        }
    }
    return suggestion;
}

static void list_keys(const struct keys *keys, char *text, size_t size)
{
    size_t used = 0;
    for (size_t i = 0; i < keys->count() && i <= KEYS_LISTED_MAX && used < size; i++) {
        used += (size_t)snprintf(text + used, size - used, "%s %s", i == 0 ? "; allowed are" : ",",
                                 i < KEYS_LISTED_MAX ? keys->at(i)->name
                                                     : "and more: see flotillad --help");
    }
}

static void refuse_unknown_key(struct reader *reader, const struct keys *keys,
                               const yaml_node_t *node, const char *key)
{
    char advice[512] = "";
    struct suggestion suggestion = suggest_key(keys, key);
    if (listener_row_find(key) != NULL) {
        snprintf(advice, sizeof advice, "; it belongs into an entry of listeners");
    } else if (config_row_find(key) != NULL) {
        snprintf(advice, sizeof advice, "; it belongs to no listener: do not indent it");
    } else if (*suggestion.text != 0) {
        snprintf(advice, sizeof advice, "%s", suggestion.text);
    } else {
        list_keys(keys, advice, sizeof advice);
    }
    config_faults_add(reader->faults, "%s:%zu: unknown key '%.60s'%s", reader->path,
                      node->start_mark.line + 1, key, advice);
}

/* Returns whether the value is YAML's null.  Between quotes the same words are texts. */
static bool is_null(const yaml_node_t *node)
{
    static const char *const words[] = {"", "~", "null", "Null", "NULL"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
            strcmp((const char *)node->data.scalar.value, words[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Joins the items of a sequence into one text. */
static bool join_sequence(struct reader *reader, const yaml_node_t *node, char separator,
                          char *text, size_t size)
{
    size_t used = 0;
    text[0] = 0;
    for (yaml_node_item_t *item = node->data.sequence.items.start;
         item < node->data.sequence.items.top; item++) {
        const yaml_node_t *value = yaml_document_get_node(reader->document, *item);
        if (value->type != YAML_SCALAR_NODE ||
            strchr((const char *)value->data.scalar.value, separator) != NULL ||
            strlen((const char *)value->data.scalar.value) != value->data.scalar.length) {
            return refuse(reader, value,
                          separator == ',' ? "a list takes plain values without commas"
                                           : "this list takes plain values without semicolons");
        }
        int written = snprintf(text + used, size - used, "%.*s%s", used == 0 ? 0 : 1, &separator,
                               is_null(value) ? "" : (const char *)value->data.scalar.value);
        used += (size_t)written;
        if (used >= size) {
            return refuse(reader, value, "the list is too long");
        }
    }
    return true;
}

/* Converts a value for the config table.  Returns false after a message. */
static bool take_text(struct reader *reader, const struct config_row *row, const yaml_node_t *value,
                      char *text, size_t size)
{
    char separator = config_row_separator(row);
    if (value->type == YAML_SEQUENCE_NODE && separator != 0) {
        return join_sequence(reader, value, separator, text, size);
    }
    if (value->type != YAML_SCALAR_NODE) {
        char message[256];
        char allowed[96];
        snprintf(message, sizeof message, "%s takes %s", row->name,
                 config_row_allowed(row, allowed, sizeof allowed));
        return refuse(reader, value, message);
    }
    if (is_null(value)) {
        text[0] = 0;
        return true;
    }
    if (strlen((const char *)value->data.scalar.value) != value->data.scalar.length ||
        value->data.scalar.length >= size) {
        return refuse(reader, value, "the value is too long or holds a zero byte");
    }
    memcpy(text, value->data.scalar.value, value->data.scalar.length + 1);
    return true;
}

static bool check_first(struct reader *reader, const yaml_node_t *root, const yaml_node_t *key,
                        const yaml_node_pair_t *pair)
{
    for (yaml_node_pair_t *other = root->data.mapping.pairs.start; other < pair; other++) {
        const yaml_node_t *other_key = yaml_document_get_node(reader->document, other->key);
        if (key->type == YAML_SCALAR_NODE && other_key->type == YAML_SCALAR_NODE &&
            strcmp((const char *)key->data.scalar.value,
                   (const char *)other_key->data.scalar.value) == 0) {
            char message[128];
            snprintf(message, sizeof message, "the key stands twice: %.60s, first in line %zu",
                     (const char *)key->data.scalar.value, other_key->start_mark.line + 1);
            return refuse(reader, key, message);
        }
    }
    return true;
}

/* Returns the row of the pair's key, or NULL after a message. */
static const struct config_row *take_key(struct reader *reader, const struct keys *keys,
                                         const yaml_node_t *mapping, const yaml_node_pair_t *pair)
{
    const yaml_node_t *key = yaml_document_get_node(reader->document, pair->key);
    if (key->type != YAML_SCALAR_NODE) {
        refuse(reader, key, "a key must be a plain word");
        return NULL;
    }
    const struct config_row *row = keys->find((const char *)key->data.scalar.value);
    if (row == NULL) {
        refuse_unknown_key(reader, keys, key, (const char *)key->data.scalar.value);
        return NULL;
    }
    return check_first(reader, mapping, key, pair) ? row : NULL;
}

static void read_listener(struct reader *reader, const yaml_node_t *node)
{
    char text[LIST_TEXT_BYTES_MAX];
    char message[512];
    if (node->type != YAML_MAPPING_NODE) {
        refuse(reader, node, "a listener is a mapping with name and address");
        return;
    }
    struct listener_config *listener = listener_config_add(reader->config);
    if (listener == NULL) {
        refuse(reader, node, "the list has too many listeners");
        return;
    }
    size_t faults_before = reader->faults->count;
    for (yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top && !config_faults_is_full(reader->faults); pair++) {
        const struct config_row *row = take_key(reader, &listener_keys, node, pair);
        const yaml_node_t *value = yaml_document_get_node(reader->document, pair->value);
        if (row != NULL && take_text(reader, row, value, text, sizeof text) &&
            !listener_config_set(listener, row, text, message, sizeof message)) {
            refuse(reader, value, message);
        }
    }
    if (reader->faults->count > faults_before && *listener->host == 0) {
        listener_config_remove_last(reader->config); /* a wrong address is not also a missing one */
        return;
    }
    char place[PATH_MAX];
    snprintf(place, sizeof place, "%s:%zu", reader->path, node->start_mark.line + 1);
    listener_rules_admit_last(reader->config, place, reader->faults);
}

static void read_listeners(struct reader *reader, const yaml_node_t *node)
{
    if (is_null(node)) {
        return;
    }
    if (node->type != YAML_SEQUENCE_NODE) {
        refuse(reader, node,
               "listeners takes a list, such as [{name: inside, address: \"127.0.0.1:9092\"}]");
        return;
    }
    for (yaml_node_item_t *item = node->data.sequence.items.start;
         item < node->data.sequence.items.top && !config_faults_is_full(reader->faults); item++) {
        read_listener(reader, yaml_document_get_node(reader->document, *item));
    }
}

static void read_value(struct reader *reader, const struct config_row *row,
                       const yaml_node_t *value)
{
    char text[LIST_TEXT_BYTES_MAX];
    char message[512];
    if (row->type == CONFIG_LISTENER_LIST) {
        read_listeners(reader, value);
    } else if (take_text(reader, row, value, text, sizeof text) &&
               !broker_config_set(reader->config, row, text, message, sizeof message)) {
        refuse(reader, value, message);
    }
}

static void read_mapping(struct reader *reader, const yaml_node_t *root)
{
    if (root->type != YAML_MAPPING_NODE) {
        refuse(reader, root, "the file must be one mapping of 'key: value' lines");
        return;
    }
    for (yaml_node_pair_t *pair = root->data.mapping.pairs.start;
         pair < root->data.mapping.pairs.top && !config_faults_is_full(reader->faults); pair++) {
        const struct config_row *row = take_key(reader, &broker_keys, root, pair);
        if (row != NULL) {
            read_value(reader, row, yaml_document_get_node(reader->document, pair->value));
        }
    }
}

/* ---- What is no YAML ---- */

/* Returns the number of the line that holds the byte. */
static size_t line_at(const char *content, size_t position)
{
    size_t line = 1;
    for (size_t i = 0; i < position && content[i] != 0; i++) {
        line += content[i] == '\n';
    }
    return line;
}

/* Returns whether the line has an IPv6 address without quotes: YAML reads "[::1]:9092" as a list.
 */
static bool has_bare_ipv6(const char *line, size_t length)
{
    const char *colon = memmem(line, length, "]:", 2);
    const char *quote = memchr(line, '"', length);
    quote = quote != NULL ? quote : memchr(line, '\'', length);
    return colon != NULL && (quote == NULL || quote > colon);
}

/* Returns a hint at the usual mistake in a line that is not valid YAML. */
static const char *hint_for(const char *line)
{
    size_t length = strcspn(line, "\r\n");
    if (has_bare_ipv6(line, length)) {
        return ": write an IPv6 address between quotes: \"[::1]:9092\"";
    }
    if (memmem(line, length, "\xc2\xa0", 2) != NULL) {
        return ": the line has a no-break space; type an ordinary one";
    }
    return strspn(line, " \t") > strspn(line, " ") ? ": indent with blanks, not with tabs" : "";
}

/* Refuses a file that is not valid YAML.  The parser knows the position of a wrong byte, but only
 * the line of a wrong word. */
static bool refuse_yaml(const struct reader *reader, const yaml_parser_t *parser,
                        const char *content)
{
    const char *problem = parser->problem != NULL ? parser->problem : "not YAML";
    if (parser->error == YAML_READER_ERROR) {
        config_faults_add(reader->faults, "%s:%zu: %s: save the file as UTF-8", reader->path,
                          line_at(content, parser->problem_offset), problem);
        return false;
    }
    /* The mistake may be in the line before, whose text runs on into this one. */
    const char *line = content;
    const char *before = content;
    for (size_t i = 0; i < parser->problem_mark.line && strchr(line, '\n') != NULL; i++) {
        before = line;
        line = strchr(line, '\n') + 1;
    }
    line = *hint_for(line) != 0 ? line : before;
    const char *hint = hint_for(line);
    config_faults_add(reader->faults, "%s:%zu: %s%s%s%.*s", reader->path,
                      parser->problem_mark.line + 1, problem, hint, *hint != 0 ? ": " : "",
                      *hint != 0 ? (int)strcspn(line, "\r\n") : 0, line);
    return false;
}

static bool read_documents(struct reader *reader, yaml_parser_t *parser, const char *content)
{
    yaml_document_t document;
    bool is_read = false;
    for (;;) {
        if (yaml_parser_load(parser, &document) == 0) {
            return refuse_yaml(reader, parser, content);
        }
        reader->document = &document;
        const yaml_node_t *root = yaml_document_get_root_node(&document);
        bool is_end = root == NULL;
        bool is_empty = is_end || is_null(root); /* an empty file sets nothing */
        if (!is_empty && is_read) {
            refuse(reader, root, "a second YAML document begins; only one is allowed");
        } else if (!is_empty) {
            reader->read_root(reader, root);
            is_read = true;
        }
        yaml_document_delete(&document);
        if (is_end) {
            return true;
        }
    }
}

static bool read_yaml(struct reader *reader, const char *content, size_t length)
{
    yaml_parser_t parser;
    if (yaml_parser_initialize(&parser) == 0) {
        config_faults_add(reader->faults, "%s: out of memory", reader->path);
        return false;
    }
    yaml_parser_set_input_string(&parser, (const unsigned char *)content, length);
    bool good = read_documents(reader, &parser, content);
    yaml_parser_delete(&parser);
    return good;
}

/* Returns the whole file with a zero byte at its end, or NULL after a message. */
static char *read_content(const struct reader *reader, FILE *file, size_t *length)
{
    char *content = memory_allocate(FILE_BYTES_MAX + 1);
    *length = fread(content, 1, FILE_BYTES_MAX + 1, file);
    if (ferror(file) != 0 || *length > FILE_BYTES_MAX) {
        config_faults_add(reader->faults, "%s: %s", reader->path,
                          ferror(file) != 0 ? strerror(errno) : "too large for a config file");
        memory_free(content);
        return NULL;
    }
    content[*length] = 0;
    return content;
}

bool config_file_read(struct broker_config *config, const char *path, struct config_faults *faults)
{
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        config_faults_add(faults, "%s: %s", path, strerror(errno));
        return false;
    }
    struct reader reader = {config, path, read_mapping, NULL, faults};
    size_t length = 0;
    char *content = read_content(&reader, file, &length);
    fclose(file);
    bool good = content != NULL && read_yaml(&reader, content, length);
    memory_free(content);
    return good;
}

void config_text_read(struct broker_config *config, const struct config_row *row,
                      const char *origin, const char *text, struct config_faults *faults)
{
    char message[512];
    if (row->type == CONFIG_LISTENER_LIST) {
        struct reader reader = {config, origin, read_listeners, NULL, faults};
        listener_config_clear(config);
        (void)read_yaml(&reader, text, strlen(text));
    } else if (!broker_config_set(config, row, text, message, sizeof message)) {
        config_faults_add(faults, "%s: %s", origin, message);
    }
}
