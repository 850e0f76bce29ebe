/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_rules_page.c -- see topic_rules_page.h.
 */
#include "daemon/topic_rules_page.h"

#include "cluster/topic_rules.h"

static const char *const features[] = {
    [TOPIC_FEATURE_INTERNAL] = "internal topic", [TOPIC_FEATURE_DELAY] = "delay",
    [TOPIC_FEATURE_COMPACTION] = "compaction",   [TOPIC_FEATURE_TIER] = "tiered storage",
    [TOPIC_FEATURE_MIRROR] = "mirror",           [TOPIC_FEATURE_VALIDATION] = "schema validation",
};

static const char *const writers[] = {
    [TOPIC_WRITER_PRODUCER] = "producers",
    [TOPIC_WRITER_DEAD_LETTERS] = "dead letters",
    [TOPIC_WRITER_DELAY] = "due messages of a delay topic",
    [TOPIC_WRITER_MIRROR] = "mirror, restore",
};

static const char *const checks[] = {
    [TOPIC_CHECK_SIZE] = "`max.message.bytes`",
    [TOPIC_CHECK_TIMESTAMPS] = "`message.timestamp.before.max.ms` and `after.max.ms`",
    [TOPIC_CHECK_KEYS] = "keys, in a compacted topic",
    [TOPIC_CHECK_SCHEMAS] = "[schema ids](../guides/SCHEMAS.md#validate-records)",
    [TOPIC_CHECK_DELAY] = "in a delay topic: due times, and the rules and rights of all targets",
    [TOPIC_CHECK_REPLICAS] = "`min.insync.replicas`, with acks=all",
};

_Static_assert(sizeof features / sizeof features[0] == TOPIC_FEATURES, "each has a name");
_Static_assert(sizeof writers / sizeof writers[0] == TOPIC_WRITERS, "each has a name");
_Static_assert(sizeof checks / sizeof checks[0] == TOPIC_CHECKS, "each has a name");

static const char *feature_cell(unsigned row, unsigned column)
{
    if (topic_feature_yields(row, column)) {
        return "no, yields";
    }
    return row == column ? "" : topic_feature_yields(column, row) ? "no" : "yes";
}

static const char *check_cell(unsigned row, unsigned column)
{
    return topic_check_binds(row, column) ? "yes" : "no";
}

static void print_table(FILE *out, const char *const *rows, unsigned row_count,
                        const char *const *columns, unsigned column_count,
                        const char *(*cell)(unsigned row, unsigned column))
{
    fputs("| |", out);
    for (unsigned column = 0; column < column_count; column++) {
        fprintf(out, " %s |", columns[column]);
    }
    fputs("\n|", out);
    for (unsigned column = 0; column <= column_count; column++) {
        fputs("---|", out);
    }
    for (unsigned row = 0; row < row_count; row++) {
        fprintf(out, "\n| %s |", rows[row]);
        for (unsigned column = 0; column < column_count; column++) {
            fprintf(out, " %s |", cell(row, column));
        }
    }
    fputs("\n", out);
}

void topic_rules_page_print(FILE *out)
{
    fputs("# The rules of a topic\n\n"
          "`flotillad --help-rules-markdown` prints this page from the tables by which brokers "
          "decide.\n\n"
          "## Features that go together\n\n"
          "The broker refuses a pair of features with \"no\". If a topic has both anyway, "
          "\"yields\" says that the feature of the row\nhas no effect.\n\n",
          out);
    print_table(out, features, TOPIC_FEATURES, features, TOPIC_FEATURES, feature_cell);
    fputs("\nUntil its promotion, a mirror topic takes no producers, forwards no delayed messages, "
          "and ignores `retention.ms` and\n`retention.bytes`.\n\n"
          "## Conflicts\n\n"
          "Creating or altering a topic fails with INVALID_CONFIG when that adds one of these "
          "conflicts:\n\n",
          out);
    for (uint32_t conflict = 1; topic_conflict_text(conflict) != NULL; conflict <<= 1) {
        fprintf(out, "- %s\n", topic_conflict_text(conflict));
    }
    fputs("\nA feature that comes from the brokers' defaults yields without a conflict. A changed "
          "default is never refused for a topic's\nsake, so it can cause one. "
          "The brokers then log a warning, and the topic can still be altered, mirrored and "
          "restored.\n"
          "A mirror topic accepts limits that contradict each other, because its source may have "
          "them.\n\n"
          "## Checks that bind each writer\n\n"
          "Delay topics, mirrors and restores bring records that were acknowledged before, and "
          "that nobody could correct.\n\n",
          out);
    print_table(out, checks, TOPIC_CHECKS, writers, TOPIC_WRITERS, check_cell);
    fputs("\nDead letters have [their own checks](../guides/QUEUES.md#dead-letters) of rights, "
          "and of validated delay targets.\n",
          out);
}
