/* SPDX-License-Identifier: Apache-2.0
 *
 * config_value.h -- converts between texts and the fields that the rows of a table describe.
 *
 * object is the struct that the row's table fills: a broker_config or a listener_config.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_CONFIG_CONFIG_VALUE_H
#define BROKER_CONFIG_CONFIG_VALUE_H

#include "broker/config/config_table.h"

/* Rows of a table, whose file defines CONFIG_OBJECT as the type of its struct. */
#define FIELD(member) offsetof(CONFIG_OBJECT, member)
#define KEY(key, kind, member, initial, kafka, meaning, ...)                                       \
    {                                                                                              \
        .name = (key), .type = CONFIG_##kind, .default_text = (initial), .kafka_name = (kafka),    \
        .text = (meaning), .offset = FIELD(member), __VA_ARGS__                                    \
    }
#define TEXT(key, ...) KEY(key, TEXT, __VA_ARGS__, )
#define PATH(key, ...) KEY(key, PATH, __VA_ARGS__, )
#define BOOLEAN(key, ...) KEY(key, BOOLEAN, __VA_ARGS__, )
#define UINT(key, member, initial, low, high, ...)                                                 \
    KEY(key, UINT, member, initial, __VA_ARGS__, .min = (low), .max = (high),                      \
        .width_bytes = sizeof(((CONFIG_OBJECT *)NULL)->member))
#define ADDRESS(key, host, port, ...)                                                              \
    KEY(key, ADDRESS, host, __VA_ARGS__, .second_offset = FIELD(port))
#define ADVERTISED(key, host, port, ...)                                                           \
    KEY(key, ADVERTISED, host, __VA_ARGS__, .second_offset = FIELD(port))
#define LIST(key, kind, member, count, ...)                                                        \
    KEY(key, kind##_LIST, member, __VA_ARGS__, .second_offset = FIELD(count))
#define WORD(key, member, choices, ...) KEY(key, WORD, member, __VA_ARGS__, .words = (choices))
#define WORDS(key, member, choices, ...)                                                           \
    KEY(key, WORD_LIST, member, __VA_ARGS__, .words = (choices))

/* Gives a zeroed field its default. */
void config_value_init(void *object, const struct config_row *row);
void config_value_free(void *object, const struct config_row *row);
/* See broker_config_set() and broker_config_format(). */
bool config_value_set(void *object, const struct config_row *row, const char *text, char *error,
                      size_t error_size);
char *config_value_format(const void *object, const struct config_row *row, char *text,
                          size_t size);

/* Replaces the text of a field by a copy of this one. */
void config_text_set(char **target, const char *text);
/* Add to a text, and cut it to size. */
__attribute__((format(printf, 3, 4))) void config_text_append(char *text, size_t size,
                                                              const char *format, ...);
void config_address_append(char *text, size_t size, const char *host, uint16_t port);

#endif
