/* SPDX-License-Identifier: Apache-2.0
 *
 * leaders.h -- sends requests about partitions to their leaders, and repeats them after retriable
 * errors.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_LEADERS_H
#define CLI_CLIENT_LEADERS_H

#include "cli/client/partition_set.h"

#define PARTITIONS_PER_REQUEST_MAX 2000

struct partition_error {
    int16_t code;        /* NETWORK_EXCEPTION: the client has the reason */
    const char *message; /* NULL or "": the text of the code */
};

/* The part of a set that one request names. */
struct leader_part {
    struct admin_broker *leader;
    struct partition_set partitions;
    const int32_t *positions;       /* of these partitions in the whole set */
    struct partition_error *errors; /* of the whole set */
};

/* Sends one request, and calls leaders_take_result() for each partition of the response.  Returns
 * false with the client's error. */
typedef bool leaders_request(struct admin_client *admin, const struct leader_part *part,
                             void *context);
/* Sets the error of a partition.  Returns its position in the whole set, or -1 when the request has
 * not named it. */
int32_t leaders_take_result(const struct admin_client *admin, const struct leader_part *part,
                            struct wire_string topic, int32_t index, int16_t error);

struct leaders_wait {
    int64_t deadline_ms;
    bool awaits_elections; /* false: a partition without a leader causes no further try */
};

/* The short wait is for callers that can do without some partitions.  The long wait lasts for
 * --timeout-ms. */
struct leaders_wait leaders_short_wait(const struct admin_client *admin);
struct leaders_wait leaders_long_wait(const struct admin_client *admin);

/* Asks about all partitions, and fills errors. */
void leaders_try(struct admin_client *admin, const struct partition_set *partitions,
                 struct leaders_wait wait, leaders_request *request, void *context,
                 struct partition_error *errors);
/* Does the same with the long wait; errors may be NULL.  Returns false after a message about the
 * first error. */
bool leaders_call(struct admin_client *admin, const struct partition_set *partitions,
                  leaders_request *request, void *context, struct partition_error *errors);

const char *partition_error_text(const struct admin_client *admin, struct partition_error error);
/* Returns false after a message, unless the code is NONE. */
bool partition_check_error(const struct admin_client *admin,
                           const struct admin_partition *partition, struct partition_error error);

#endif
