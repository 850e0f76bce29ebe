/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_config_page.c -- see kafka_config_page.h.
 *
 * Locality: main thread.
 */
#include "daemon/kafka_config_page.h"

#include "broker/config/config_table.h"
#include "broker/config/kafka_config_table.h"
#include "cluster/dynamic_config.h"

#include <string.h>

#define LINE_WIDTH 120

static void print_code_cell(FILE *out, const char *text)
{
    if (text[0] != '\0') {
        fprintf(out, " `%s`", text);
    }
    fputs(" |", out);
}

static void print_topic_rows(FILE *out)
{
    fprintf(out, "| topic config | broker config | default | meaning |\n|---|---|---|---|\n");
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        if (row->honoured) {
            fprintf(out, "| `%s` |", row->name);
            print_code_cell(out, row->broker_name);
            print_code_cell(out, row->default_text);
            fprintf(out, " %s |\n", row->text);
        }
    }
}

/* Prints only what the page of the config file does not say. */
static void print_keys(FILE *out)
{
    fprintf(out, "| broker config | key of the config file | a change takes effect |\n"
                 "|---|---|---|\n");
    for (size_t i = 0; i < config_row_count(); i++) {
        const struct config_row *row = config_row_at(i);
        if (dynamic_config_find(row->kafka_name, strlen(row->kafka_name)) != NULL) {
            fprintf(out, "| `%s` | `%s` | while brokers run |\n", row->kafka_name, row->name);
        }
    }
    for (size_t i = 0; i < kafka_config_row_count(); i++) {
        const struct kafka_config_row *row = kafka_config_row(i);
        if (row->reason == KAFKA_CONFIG_ALIAS) {
            fprintf(out, "| `%s` | `%s` | after a restart |\n", row->name, row->key);
        }
    }
}

/* Continues the list in which *width columns of the last line are taken. */
static void print_name(FILE *out, const char *name, size_t *width)
{
    size_t length = strlen(name) + 2; /* the backquotes */
    if (*width == 0) {
        fprintf(out, "\n");
    } else if (*width + 2 + length > LINE_WIDTH) {
        fprintf(out, ",\n");
        *width = 0;
    } else {
        fprintf(out, ", ");
        *width += 2;
    }
    fprintf(out, "`%s`", name);
    *width += length;
}

static void print_names_with_reason(FILE *out, enum kafka_config_reason reason)
{
    size_t width = 0;
    for (size_t i = 0; i < kafka_config_row_count(); i++) {
        const struct kafka_config_row *row = kafka_config_row(i);
        if (row->reason != reason) {
            continue;
        }
        if (width == 0) {
            fprintf(out, "\n**%s**\n", kafka_config_text(row));
        }
        char name_and_value[LINE_WIDTH];
        bool shows_value = reason == KAFKA_CONFIG_FIXED;
        snprintf(name_and_value, sizeof name_and_value, "%s%s%s", row->name, shows_value ? "=" : "",
                 shows_value ? row->default_text : "");
        print_name(out, name_and_value, &width);
    }
    fputs(width > 0 ? "\n" : "", out);
}

static void print_names_without_effect(FILE *out)
{
    size_t width = 0;
    fprintf(out, "Topics accept and keep these topic configs:\n");
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        if (!topic_config_row(i)->honoured) {
            print_name(out, topic_config_row(i)->name, &width);
        }
    }
    fprintf(out, "\n\nBrokers report the following broker configs and refuse to change them.\n");
    for (enum kafka_config_reason reason = 0; reason <= KAFKA_CONFIG_FIXED; reason++) {
        print_names_with_reason(out, reason);
    }
}

void kafka_config_page_print(FILE *out)
{
    fprintf(out,
            "# Kafka's configs\n\n"
            "This page says what Kafka's topic and broker configs do in Flotilla. "
            "DescribeConfigs returns all of them.\nThe keys of the config file are in "
            "[Configuration](CONFIG.md). `flotillad --help-kafka-markdown` prints this page.\n\n"
            "## Topic configs\n\n"
            "CreateTopics, AlterConfigs and IncrementalAlterConfigs set these for a topic. A "
            "topic without a value of its own\ntakes the first that exists of: the broker "
            "config as changed for one broker, as changed for all brokers,\n`topic_defaults` "
            "in the config file, the default.\n\n");
    print_topic_rows(out);
    fprintf(out, "\n## Broker configs\n\n"
                 "The broker configs of the table above can change while brokers run, too. "
                 "The column \"Kafka's name\" of [Configuration](CONFIG.md)\nlists the broker "
                 "configs that are keys of the config file, and change with a restart. These "
                 "change sooner, or are further names of a key:\n\n");
    print_keys(out);
    print_names_with_reason(out, KAFKA_CONFIG_DERIVED);
    fprintf(out, "\n## Configs without effect\n\n"
                 "Tools for Kafka look for these names, so Flotilla knows them.\n\n");
    print_names_without_effect(out);
}
