/* SPDX-License-Identifier: Apache-2.0
 *
 * properties.h -- parses the two syntaxes of a Java client's settings: a properties file, and the
 * value of sasl.jaas.config.
 *
 * Locality: plain data.
 */
#ifndef CLI_TOOL_PROPERTIES_H
#define CLI_TOOL_PROPERTIES_H

#include "cli/tool/line_reader.h"

/* Both texts are UTF-8.  The value has no blanks around it, as in Kafka. */
struct property {
    const char *key;
    char *value;
    bool is_taken;
};

struct properties {
    struct property *entries;
    size_t count;
    size_t capacity;
    char *texts;
    size_t texts_bytes;
};

/* Reads ISO 8859-1 with escapes, as Java does.  Returns NULL, or a fault that quotes nothing.  The
 * caller calls properties_free() in both cases, which also wipes the texts. */
const char *properties_parse(struct properties *properties, struct line text);
void properties_free(struct properties *properties);
/* Marks a key as taken.  Returns its last value, or NULL when that is empty or missing. */
char *properties_take(struct properties *properties, const char *key);

/* A text that the entry lacks is NULL. */
struct jaas_login {
    const char *user;
    const char *password;
    bool has_other_options;
};

/* Reads `Module flag name=value ...;` in place.  Returns false for any other form. */
bool properties_parse_jaas(char *text, struct jaas_login *login);

#endif
