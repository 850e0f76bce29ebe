/* SPDX-License-Identifier: Apache-2.0
 *
 * record_query.c -- see record_query.h.
 */
#include "admin/api/record_query.h"

#include "cluster/cluster.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define LIMIT_DEFAULT 50
#define LIMIT_MAX 200
#define SHOWN_BYTES_DEFAULT 2048
#define SHOWN_BYTES_MAX (1 << 20) /* times the limit */

/* Reads a number from the front of the text, and advances the text. */
static bool take_number(const char **text, int64_t min, int64_t max, int64_t *number)
{
    const char *start = *text;
    char *end = NULL;
    errno = 0;
    *number = strtoll(start, &end, 10);
    *text = end;
    return end != start && errno == 0 && *number >= min && *number <= max;
}

/* Leaves the number alone when the text is NULL. */
static bool read_number(const char *text, int64_t min, int64_t max, int64_t *number)
{
    return text == NULL || (take_number(&text, min, max, number) && *text == '\0');
}

static bool read_partitions(struct record_query *query, const char *text)
{
    if (text == NULL) {
        return true;
    }
    int64_t first = 0;
    if (!take_number(&text, 0, INT32_MAX - RECORD_QUERY_PARTITIONS_MAX, &first)) {
        return false;
    }
    int64_t last = first;
    if (*text != '\0' &&
        (*text != '-' ||
         !read_number(text + 1, first, first + RECORD_QUERY_PARTITIONS_MAX - 1, &last))) {
        return false;
    }
    query->first_partition = first;
    query->partition_count = last - first + 1;
    return true;
}

/* A single offset holds for all partitions. */
static bool read_offsets(int64_t *offsets, const char *text)
{
    size_t count = 0;
    do {
        if (count == RECORD_QUERY_PARTITIONS_MAX ||
            !take_number(&text, -1, INT64_MAX, &offsets[count++]) ||
            (*text != ',' && *text != '\0')) {
            return false;
        }
    } while (*text++ == ',');
    for (size_t i = count; i < RECORD_QUERY_PARTITIONS_MAX; i++) {
        offsets[i] = count == 1 ? offsets[0] : -1;
    }
    return true;
}

const char *record_query_read(struct record_query *query,
                              const char *(*find)(const void *context, const char *name),
                              const void *context)
{
    static const char *const positions[] = {
        [RECORDS_BEFORE] = "before",
        [RECORDS_FOLLOW] = "follow",
        [RECORDS_FROM_OFFSET] = "offset",
        [RECORDS_FROM_TIME] = "time_ms",
    };
    *query = (struct record_query){
        .topic = find(context, "topic"),
        .filter = {find(context, "key"), find(context, "contains"), find(context, "header")},
        .partition_count = RECORD_QUERY_PARTITIONS_MAX,
        .limit = LIMIT_DEFAULT,
        .shown_bytes = SHOWN_BYTES_DEFAULT,
    };
    for (size_t i = 0; i < RECORD_QUERY_PARTITIONS_MAX; i++) {
        query->offsets[i] = -1;
    }
    if (query->topic == NULL || strlen(query->topic) > CLUSTER_TOPIC_NAME_BYTES_MAX) {
        return "The parameter topic must name a topic.";
    }
    if (!read_partitions(query, find(context, "partition"))) {
        return "The partition must be a number, or a range of up to 100 such as 100-199.";
    }
    if (!read_number(find(context, "limit"), 1, LIMIT_MAX, &query->limit)) {
        return "The limit must be a number from 1 to 200.";
    }
    if (!read_number(find(context, "bytes"), 1, SHOWN_BYTES_MAX / query->limit,
                     &query->shown_bytes)) {
        return "The parameter bytes times the limit must be from 1 to 1048576.";
    }
    for (enum record_position each = RECORDS_BEFORE; each <= RECORDS_FROM_TIME; each++) {
        const char *text = find(context, positions[each]);
        if (text == NULL) {
            continue;
        }
        if (query->position != RECORDS_NEWEST) {
            return "Give only one of offset, time_ms, before and follow.";
        }
        query->position = each;
        if (each == RECORDS_FROM_TIME ? !read_number(text, 0, INT64_MAX, &query->time_ms)
                                      : !read_offsets(query->offsets, text)) {
            return "Offsets and times must be whole numbers from 0 upward.";
        }
    }
    bool is_search =
        query->filter.key != NULL || query->filter.contains != NULL || query->filter.header != NULL;
    return is_search && query->position < RECORDS_FROM_OFFSET
               ? "A search reads forward, so it needs offset or time_ms."
               : NULL;
}
