/* SPDX-License-Identifier: Apache-2.0
 *
 * record_query.h -- reads the parameters of GET /v1/records, which
 * docs/reference/ADMIN_API.md describes.
 *
 * Locality: any thread.
 */
#ifndef ADMIN_API_RECORD_QUERY_H
#define ADMIN_API_RECORD_QUERY_H

#include <stdint.h>

#define RECORD_QUERY_PARTITIONS_MAX 100

enum record_position {
    RECORDS_NEWEST,
    RECORDS_BEFORE,      /* the newest below the offsets */
    RECORDS_FOLLOW,      /* the newest from the offsets on */
    RECORDS_FROM_OFFSET, /* the oldest from the offsets on */
    RECORDS_FROM_TIME,
};

/* A record passes if it meets all conditions that are not NULL. */
struct record_filter {
    const char *key;      /* the whole key */
    const char *contains; /* a part of the key or of the value */
    const char *header;   /* a header's "name", or "name=value" */
};

struct record_query {
    const char *topic; /* borrowed from the parameters, as the texts of the filter */
    struct record_filter filter;
    int64_t first_partition;
    int64_t partition_count;
    int64_t limit;
    int64_t shown_bytes; /* of a key, of a value, and of all headers of a record */
    enum record_position position;
    int64_t time_ms;
    int64_t offsets[RECORD_QUERY_PARTITIONS_MAX]; /* -1: none for this partition */
};

/* Returns what is wrong as a static text, or NULL.  find returns a parameter's value, or NULL. */
const char *record_query_read(struct record_query *query,
                              const char *(*find)(const void *context, const char *name),
                              const void *context);

#endif
