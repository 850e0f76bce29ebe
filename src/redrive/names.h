/* SPDX-License-Identifier: Apache-2.0
 *
 * names.h -- the names by which a redrive finds the letters of a queue, and its place in them.
 *
 * Locality: plain data.
 */
#ifndef REDRIVE_NAMES_H
#define REDRIVE_NAMES_H

#include "share/letter.h"
#include "wire/cursor.h"

#define REDRIVE_TOPIC_CONFIG "errors.deadletterqueue.topic.name"
#define REDRIVE_GROUP_SUFFIX ".redrive"

/* Returns whether the offsets of a group in a topic are the place of a redrive. */
static inline bool redrive_is_place(struct wire_string group, struct wire_string topic)
{
    size_t suffix = strlen(REDRIVE_GROUP_SUFFIX);
    size_t prefix = strlen(LETTER_TOPIC_PREFIX);
    return wire_string_bytes(group) > suffix && wire_string_bytes(topic) >= prefix &&
           memcmp(group.data + group.length - suffix, REDRIVE_GROUP_SUFFIX, suffix) == 0 &&
           memcmp(topic.data, LETTER_TOPIC_PREFIX, prefix) == 0;
}

#endif
