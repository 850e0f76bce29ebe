/* SPDX-License-Identifier: Apache-2.0
 *
 * consumption.h -- the parts of flotilla consume: printing, and reading with and without a group.
 *
 * Locality: main thread.
 */
#ifndef CLI_COMMAND_CONSUMPTION_H
#define CLI_COMMAND_CONSUMPTION_H

#include "cli/client/headers.h"
#include "cli/client/kafka_client.h"
#include "cli/client/schema_codec.h"
#include "cli/command/choice.h"
#include "cli/tool/message_format.h"

struct consumption {
    const struct tool_options *options;
    struct choice choice;
    struct message_format format;
    struct message_bytes wanted_key;  /* of --key, or null */
    struct message_bytes wanted_text; /* of --contains, or null */
    struct position start;            /* with a group: for partitions without a committed offset */
    int64_t until_ms;                 /* -1: no limit */
    int64_t last_count;               /* of --last, or 0 */
    int64_t count_left;               /* -1: no limit */
    bool exits;                       /* at the end of the partitions */
    bool reads_uncommitted;           /* also records of open and aborted transactions */
    bool has_lost_headers;
    bool decodes[SCHEMA_PARTS];
    struct schema_codec codec; /* open when a part is decoded */
    struct headers_source headers;
    struct arena arena; /* for one message at a time */
};

/* Returns whether a message passes --key and --contains. */
bool consume_wants(const struct consumption *consumption, const rd_kafka_message_t *message);
/* Prints and counts a message.  Returns false after an error message. */
bool consume_print(struct consumption *consumption, const rd_kafka_message_t *message);
/* Does the same for a message that has its headers. */
bool consume_show(struct consumption *consumption, const struct message *message);

/* Returns the value for librdkafka's isolation.level. */
const char *consume_isolation(const struct consumption *consumption);

/* Each reads the consumption's choice, and returns a tool status. */
int consume_partitions(struct consumption *consumption, struct admin_client *admin);
/* Commits the printed messages. */
int consume_as_member(struct consumption *consumption, const char *group);
/* Acknowledges the printed messages in the share group of --share. */
int consume_share(struct consumption *consumption, struct admin_client *admin);
/* Checks --share and --acknowledge.  Returns false after a message. */
bool consume_check_share(const struct tool_options *options);

#endif
