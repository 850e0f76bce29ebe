/* SPDX-License-Identifier: Apache-2.0
 *
 * produce_advice.h -- warns where sent messages will not fare as their sender expects.
 *
 * A warning changes no exit status.  A cluster that does not tell what is needed causes none.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_COMMAND_PRODUCE_ADVICE_H
#define CLI_COMMAND_PRODUCE_ADVICE_H

#include "cli/client/admin_client.h"
#include "cli/tool/message.h"

/* Begins as {admin}. */
struct produce_advice {
    struct admin_client *admin;
    json_t *oldest_ms;     /* by topic, of the messages that have a timestamp of their own */
    json_t *judged;        /* the topics whose retention was checked */
    const char *hashed;    /* a topic in which the default hash has placed a key that matters */
    bool watches_all_keys; /* else only those of tombstones matter */
};

void produce_advice_note(struct produce_advice *advice, const struct message *message);
/* Warns of each topic whose retention would delete the oldest message so far.  Checks a topic once.
 */
void produce_advice_check_retention(struct produce_advice *advice);
/* Gives the remaining warnings if a message was stored, and frees the advice. */
void produce_advice_end(struct produce_advice *advice, bool is_any_stored);

/* Returns whether the topic is compacted, and so refuses messages without a key. */
bool produce_advice_needs_keys(struct admin_client *admin, const char *topic);
/* Returns true when the topic has schema validation. */
bool produce_advice_needs_schema(struct admin_client *admin, const char *topic);

#endif
