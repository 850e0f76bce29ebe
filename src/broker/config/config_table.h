/* SPDX-License-Identifier: Apache-2.0
 *
 * config_table.h -- the broker's config keys: one row each with name, type, unit, default, range
 * and meaning.
 *
 * The parser of config files and flags (src/daemon), --help, docs/reference/CONFIG.md and
 * DescribeConfigs read this table.  broker/config/config.h declares the struct that the keys fill.
 *
 * Locality: main thread while filling; the table itself is constant.
 */
#ifndef BROKER_CONFIG_CONFIG_TABLE_H
#define BROKER_CONFIG_CONFIG_TABLE_H

#include "broker/config/config.h"
#include "broker/config/config_faults.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum config_type {
    CONFIG_BOOLEAN,        /* true, false */
    CONFIG_UINT,           /* a number in [min, max]; the unit stands in the name */
    CONFIG_TEXT,           /* without the blanks around it */
    CONFIG_PATH,           /* with its blanks */
    CONFIG_ADDRESS,        /* host:port, [ipv6]:port */
    CONFIG_TEXT_LIST,      /* a YAML sequence, or texts separated by commas */
    CONFIG_MEMBER_LIST,    /* a list of id@host:port */
    CONFIG_ADVERTISED,     /* an address, or auto */
    CONFIG_WORD,           /* one of the row's words; the field is an enum of their positions */
    CONFIG_WORD_LIST,      /* some of the row's words; the field has a bit for each position */
    CONFIG_PRINCIPAL_LIST, /* a YAML sequence, or principals separated by semicolons */
    CONFIG_LISTENER_LIST,  /* a YAML sequence of mappings (listener_table.h) */
};

struct config_row {
    const char *name;
    enum config_type type;
    const char *default_text; /* as --help shows it; lists: "" is the empty list */
    uint64_t min;             /* UINT */
    uint64_t max;
    const char *
        kafka_name; /* the Kafka broker config of the same meaning, for DescribeConfigs; "": none */
    const char *text;         /* its meaning */
    size_t offset;            /* in the struct that the table fills */
    size_t second_offset;     /* ADDRESS: the port; lists: the count */
    size_t width_bytes;       /* UINT: of the field */
    const char *const *words; /* WORD, WORD_LIST; NULL ends them */
    bool is_sensitive;        /* DescribeConfigs hides a value that is set */
};

size_t config_row_count(void);
const struct config_row *config_row_at(size_t position);
/* Returns NULL when no key has that name. */
const struct config_row *config_row_find(const char *name);
/* Returns the heading under which this row and the next ones stand ("Addresses"), or NULL when the
 * subject goes on from the row before. */
const char *config_row_subject(const struct config_row *row);

/* Sets every key to its default.  The config owns its texts, and broker_config_free() frees them.
 */
void broker_config_init(struct broker_config *config);
void broker_config_free(struct broker_config *config);

/* Sets one value from text.  Returns false when the value is not allowed, and error says which
 * values are. */
bool broker_config_set(struct broker_config *config, const struct config_row *row, const char *text,
                       char *error, size_t error_size);
/* Checks the rules that span several keys, then fills in derived values such as advertised
 * addresses.  Returns false when a rule is broken, with a message in error. */
bool broker_config_finish(struct broker_config *config, char *error, size_t error_size);
/* Does the same, and adds every broken rule to faults.  No broker may start with a fault. */
void broker_config_finish_with_faults(struct broker_config *config, struct config_faults *faults);
/* Warns in the log of allowed values that are probably a mistake. */
void broker_config_warn(const struct broker_config *config);
/* Writes the value as text, cut to size, and returns text. */
char *broker_config_format(const struct broker_config *config, const struct config_row *row,
                           char *text, size_t size);
/* Writes which values are allowed ("a number from 1 to 16"), and returns text. */
char *config_row_allowed(const struct config_row *row, char *text, size_t size);
/* Returns the character between the items of a list in one text, or 0 for other keys. */
char config_row_separator(const struct config_row *row);

#endif
