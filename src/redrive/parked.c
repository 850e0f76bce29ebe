/* SPDX-License-Identifier: Apache-2.0
 *
 * parked.c -- gives the parked jobs of a queue new attempts.
 *
 * The jobs stay at their offsets, so no other reader of the topic sees them again.  A repeated
 * request therefore doubles nothing, and the run needs neither a place nor an intent.
 */
#include "redrive/run.h"
#include "wire/alter_share_group_offsets.h"

#include <stdlib.h>

#define ALTER_SHARE_GROUP_OFFSETS_VERSION 0
/* A broker that does not know the tagged fields refuses this start offset, and resets nothing. */
#define INVALID_START_OFFSET (-2)

struct parking {
    struct parking *next;
    const char *topic;
    int32_t partition;
    int32_t count;
    enum wire_error error; /* of the description */
};

/* Returns the partitions with parked jobs, and those whose leader has not answered. */
static struct parking *
list_parkings(struct run *run, const struct describe_share_group_offsets_response_group *queue)
{
    struct parking *first = NULL;
    struct parking **end = &first;
    for (int32_t i = 0; i < queue->topics_count; i++) {
        const char *topic = run_copy_text(run, queue->topics[i].topic_name);
        for (int32_t j = 0; j < queue->topics[i].partitions_count; j++) {
            const struct describe_share_group_offsets_response_partition *row =
                &queue->topics[i].partitions[j];
            if (row->parked > 0 || row->error_code != WIRE_ERROR_NONE) {
                *end = arena_allocate(&run->arena, sizeof **end);
                **end = (struct parking){NULL, topic, row->partition_index, row->parked,
                                         (enum wire_error)row->error_code};
                end = &(*end)->next;
            }
        }
    }
    return first;
}

static bool release(struct run *run, const struct parking *parking, int32_t count)
{
    const struct redrive_route route = {.group = run->order->queue};
    struct alter_share_group_offsets_request_partition partition = {
        .partition_index = parking->partition,
        .start_offset = INVALID_START_OFFSET,
        .unpark_count = count};
    arc4random_buf(&partition.unpark_id, sizeof partition.unpark_id);
    struct alter_share_group_offsets_request_topic topic = {wire_string_from(parking->topic),
                                                            &partition, 1};
    const struct alter_share_group_offsets_request request = {.group_id =
                                                                  wire_string_from(route.group),
                                                              .topics = &topic,
                                                              .topics_count = 1,
                                                              .unparks_records = true};
    struct alter_share_group_offsets_response response;
    int64_t deadline_ms = 0;
    do {
        if (!RUN_CALL(run, route, alter_share_group_offsets, ALTER_SHARE_GROUP_OFFSETS, &request,
                      &response)) {
            continue;
        }
        if (response.error_code != WIRE_ERROR_NONE) {
            run->error = response.error_code;
        } else if (response.responses_count == 1 && response.responses->partitions_count == 1) {
            run->error = response.responses->partitions->error_code;
            run->result->released += response.responses->partitions->unpark_count;
        }
    } while (run_retries(run, &deadline_ms));
    return run_check(run, parking->topic);
}

/* A partition without a leader fails the run, but only after all others have had their turn. */
bool run_release_parked(struct run *run)
{
    struct redrive_result *result = run->result;
    struct describe_share_group_offsets_response_group queue = {0};
    if (!run_describe_queue(run, &queue)) {
        return false;
    }
    const struct parking *unknown = NULL;
    for (const struct parking *at = list_parkings(run, &queue); at != NULL; at = at->next) {
        int64_t count = run->host->is_over(run->host->context)
                            ? 0
                            : min_i64(at->count, run->order->count_max - result->released);
        unknown = at->error != WIRE_ERROR_NONE ? at : unknown;
        result->has_more = result->has_more || count < at->count;
        if (run->order->is_dry_run) {
            result->released += count;
        } else if (count > 0 && !release(run, at, (int32_t)count)) {
            return false;
        }
    }
    return unknown == NULL || run_fail(run, unknown->error, "%s-%d: %s", unknown->topic,
                                       unknown->partition, wire_error_text(unknown->error));
}
