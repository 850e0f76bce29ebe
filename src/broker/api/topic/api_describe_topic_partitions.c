/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_topic_partitions.c -- DescribeTopicPartitions: lists topics in the order of their
 * names, one page of partitions at a time, with a cursor to the next page.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/topic/partition_status.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/describe_topic_partitions.h"

#include <stdlib.h>

#define PARTITIONS_A_PAGE_MAX 2000

typedef struct describe_topic_partitions_response_describe_topic_partitions_response_topic
    described_topic;

struct page {
    struct request *request;
    struct describe_topic_partitions_request *body;
    struct describe_topic_partitions_response response;
    uint32_t partitions_left;
    bool is_complete; /* false: the arena is exhausted */
};

static int compare_requested(const void *left, const void *right)
{
    return wire_string_compare(
        ((const struct describe_topic_partitions_request_topic_request *)left)->name,
        ((const struct describe_topic_partitions_request_topic_request *)right)->name);
}

/* ---- One topic ---- */

static void describe_partition(
    struct page *page, const struct cluster_partition *partition,
    struct describe_topic_partitions_response_describe_topic_partitions_response_partition *result)
{
    struct partition_status status;
    if (!partition_status_for(page->request, partition, &status)) {
        page->is_complete = false;
        return;
    }
    partition_status_put(result, &status);
    /* Raft has no such replicas.  The protocol allows null, but Kafka's Java admin client fails on
     * it. */
    result->eligible_leader_replicas_count = 0;
    result->last_known_elr_count = 0;
}

static void set_cursor(struct page *page, struct wire_string topic, uint32_t partition)
{
    page->response.next_cursor_present = true;
    page->response.next_cursor.topic_name = topic;
    page->response.next_cursor.partition_index = (int32_t)partition;
    page->partitions_left = 0;
}

static void describe_topic(struct page *page, const struct cluster_topic *topic, uint32_t first)
{
    struct wire_string name = {topic->name, (int32_t)topic->name_length};
    if (page->partitions_left == 0) {
        set_cursor(page, name, first);
        return;
    }
    described_topic *result = &page->response.topics[page->response.topics_count++];
    describe_topic_partitions_response_describe_topic_partitions_response_topic_init(result);
    result->name = name;
    result->topic_id = topic->id;
    result->is_internal = topic->is_internal;
    result->topic_authorized_operations = access_topic_operations(page->request, name);

    uint32_t count = first < topic->partition_count ? topic->partition_count - first : 0;
    bool is_cut = count > page->partitions_left;
    count = is_cut ? page->partitions_left : count;
    result->partitions =
        arena_allocate_array(&page->request->arena, count, sizeof(*result->partitions));
    page->is_complete = page->is_complete && result->partitions != NULL;
    for (uint32_t i = 0; page->is_complete && i < count; i++) {
        describe_topic_partitions_response_describe_topic_partitions_response_partition_init(
            &result->partitions[i]);
        result->partitions[i].partition_index = (int32_t)(first + i);
        describe_partition(page, &topic->partitions[first + i], &result->partitions[i]);
    }
    result->partitions_count = (int32_t)count;
    page->partitions_left -= count;
    if (is_cut) {
        set_cursor(page, name, first + count);
    }
}

static void describe_unknown(struct page *page, struct wire_string name, enum wire_error error)
{
    described_topic *result = &page->response.topics[page->response.topics_count++];
    describe_topic_partitions_response_describe_topic_partitions_response_topic_init(result);
    bool is_good = cluster_topic_name_error(name.data, (size_t)name.length) == NULL;
    result->name = name;
    if (error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
        result->error_code = (int16_t)error;
        return;
    }
    result->error_code = (int16_t)(is_good ? error : WIRE_ERROR_INVALID_TOPIC_EXCEPTION);
    result->topic_authorized_operations = access_topic_operations(page->request, name);
}

/* ---- The page ---- */

/* Returns the first partition of the topic to describe, or -1 when the topic precedes the
 * cursor. */
static int64_t first_partition(const struct page *page, struct wire_string name)
{
    if (!page->body->cursor_present) {
        return 0;
    }
    int order = wire_string_compare(name, page->body->cursor.topic_name);
    if (order != 0) {
        return order < 0 ? -1 : 0;
    }
    return page->body->cursor.partition_index < 0 ? 0 : page->body->cursor.partition_index;
}

static void describe_requested(struct page *page)
{
    qsort(page->body->topics, (size_t)page->body->topics_count, sizeof(*page->body->topics),
          compare_requested);
    for (int32_t i = 0; page->is_complete && i < page->body->topics_count; i++) {
        struct wire_string name = page->body->topics[i].name;
        bool is_copy = i > 0 && wire_string_compare(name, page->body->topics[i - 1].name) == 0;
        int64_t first = first_partition(page, name);
        if (is_copy || first < 0 || page->response.next_cursor_present) {
            continue;
        }
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic = topic_place_allowed(page->request, name, &error);
        if (topic == NULL) {
            describe_unknown(page, name, error);
        } else {
            describe_topic(page, topic, (uint32_t)first);
        }
    }
}

static void describe_all(struct page *page)
{
    size_t position = 0;
    const struct cluster_topic *topic;
    while (page->is_complete && !page->response.next_cursor_present &&
           (topic = cluster_topic_next(page->request->shard->metadata, &position)) != NULL) {
        struct wire_string name = {topic->name, (int32_t)topic->name_length};
        int64_t first = first_partition(page, name);
        if (first >= 0 && access_allows(page->request, ACCESS_TOPIC, name)) {
            describe_topic(page, topic, (uint32_t)first);
        }
    }
}

void api_describe_topic_partitions(struct request *request,
                                   struct describe_topic_partitions_request *body)
{
    struct page page = {.request = request, .body = body, .is_complete = true};
    int32_t limit = body->response_partition_limit;
    page.partitions_left = limit < 1                       ? 1
                           : limit > PARTITIONS_A_PAGE_MAX ? PARTITIONS_A_PAGE_MAX
                                                           : (uint32_t)limit;
    size_t count = body->topics_count > 0 ? (size_t)body->topics_count
                                          : cluster_topic_count(request->shard->metadata);
    describe_topic_partitions_response_init(&page.response);
    page.response.topics = request_allocate(request, count, sizeof *page.response.topics);
    if (page.response.topics == NULL) {
        return;
    }
    if (body->topics_count > 0) {
        describe_requested(&page);
    } else {
        describe_all(&page);
    }
    if (page.is_complete) {
        describe_topic_partitions_respond(request, &page.response);
    } else {
        request_drop_over_budget(request);
    }
}
