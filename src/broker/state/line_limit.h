/* SPDX-License-Identifier: Apache-2.0
 *
 * line_limit.h -- a limit on the log lines that unauthenticated clients can cause: some lines a
 * second in total, and one line a minute for each source and cause.  The number of suppressed lines
 * is added to a later line.
 *
 * Locality: the owner of the limit.
 */
#ifndef BROKER_STATE_LINE_LIMIT_H
#define BROKER_STATE_LINE_LIMIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define LINE_LIMIT_A_SECOND 20

#define LINE_LIMIT_SOURCES 32
#define LINE_LIMIT_SOURCE_NS 60000000000ull

struct line_limit {
    uint64_t since_ns;
    uint32_t lines;
    uint64_t suppressed;
    struct line_limit_source {
        uint64_t source; /* 0: free */
        uint64_t logged_ns;
    } sources[LINE_LIMIT_SOURCES];
};

/* Returns true when the line may be written.  *missed: lines suppressed before it that were not
 * counted in a line yet. */
static inline bool line_limit_allows(struct line_limit *limit, uint64_t now_ns, uint64_t *missed)
{
    *missed = 0;
    if (now_ns - limit->since_ns >= 1000000000ull) {
        *missed = limit->suppressed;
        limit->since_ns = now_ns;
        limit->lines = 0;
        limit->suppressed = 0;
    }
    if (limit->lines >= LINE_LIMIT_A_SECOND) {
        limit->suppressed++;
        return false;
    }
    limit->lines++;
    return true;
}

#define LINE_LIMIT_SOURCE 14695981039346656037ull

/* Adds bytes to the hash (FNV-1a) that identifies a source and its cause.  Begin with
 * LINE_LIMIT_SOURCE. */
static inline uint64_t line_limit_source(uint64_t source, const void *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        source = (source ^ ((const uint8_t *)bytes)[i]) * 1099511628211ull;
    }
    return source;
}

/* Returns true when the line may be written: once a minute for each source, within the limit of
 * line_limit_allows(). */
static inline bool line_limit_allows_source(struct line_limit *limit, uint64_t now_ns,
                                            uint64_t source, uint64_t *missed)
{
    struct line_limit_source *place = &limit->sources[0];
    for (uint32_t i = 0; i < LINE_LIMIT_SOURCES; i++) {
        struct line_limit_source *each = &limit->sources[i];
        if (each->source == source && now_ns - each->logged_ns < LINE_LIMIT_SOURCE_NS) {
            limit->suppressed++;
            *missed = 0;
            return false;
        }
        place = each->logged_ns < place->logged_ns ? each : place;
    }
    if (!line_limit_allows(limit, now_ns, missed)) {
        return false;
    }
    *place = (struct line_limit_source){source, now_ns};
    return true;
}

/* The same for the reason why a topic refuses a batch. */
static inline bool line_limit_allows_refusal(struct line_limit *limit, uint64_t now_ns,
                                             const char *topic, const char *reason)
{
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, topic, strlen(topic));
    uint64_t missed;
    return line_limit_allows_source(limit, now_ns,
                                    line_limit_source(source, reason, strlen(reason)), &missed);
}

#endif
