/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_log_dirs.c -- DescribeLogDirs (KIP-113, KIP-827): describes the data directory of
 * this broker and the size of each replica in it.
 *
 * The response omits replicas that do not run here yet or any more.
 *
 * Locality: the shard of the request.
 */
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/describe_log_dirs.h"

typedef struct describe_log_dirs_response_describe_log_dirs_topic described_topic;
typedef struct describe_log_dirs_response_describe_log_dirs_partition described_partition;

struct log_dirs_work {
    struct scatter scatter;  /* of struct size_item, with space for every requested partition */
    described_topic *topics; /* their partitions are counted first and filled in at the end */
    int32_t topic_count;
    bool wants_holds;
    uint32_t used;   /* number of items in use */
    struct map seen; /* the groups of requested partitions; each is described once */
};

/* ---- The response ---- */

/* Describes one topic from its items and advances *item past them.  Returns false when the arena is
 * exhausted. */
static bool describe_topic(struct log_dirs_work *work, described_topic *topic,
                           const struct size_item **item)
{
    int32_t count = topic->partitions_count;
    topic->partitions_count = 0;
    topic->partitions = arena_allocate_array(&work->scatter.request->arena, (size_t)count,
                                             sizeof(*topic->partitions));
    if (topic->partitions == NULL) {
        return false;
    }
    for (int32_t i = 0; i < count; i++, (*item)++) {
        if (!(*item)->is_here) {
            continue;
        }
        described_partition *partition = &topic->partitions[topic->partitions_count++];
        describe_log_dirs_response_describe_log_dirs_partition_init(partition);
        partition->partition_index = (*item)->partition;
        partition->partition_size = (int64_t)(*item)->size_bytes;
        if ((*item)->hold.holder != NULL) {
            partition->holder = wire_string_from((*item)->hold.holder);
            partition->held_offset = (int64_t)(*item)->hold.offset;
        }
        /* offset_lag stays 0: a local log is never behind what this broker knows to be
         * committed. */
    }
    return true;
}

static void gathered(struct scatter *scatter)
{
    struct log_dirs_work *work = container_of(scatter, struct log_dirs_work, scatter);
    const char *directory = scatter->request->shard->config->data_directory;
    struct describe_log_dirs_response response;
    struct describe_log_dirs_response_describe_log_dirs_result result;
    const struct size_item *item = scatter->items;
    struct io_free_space space;
    describe_log_dirs_response_init(&response);
    describe_log_dirs_response_describe_log_dirs_result_init(&result);
    result.log_dir = wire_string_from(directory);
    result.topics = work->topics;
    for (int32_t i = 0; i < work->topic_count; i++) {
        if (!describe_topic(work, &work->topics[i], &item)) {
            request_drop_over_budget(scatter->request);
            return;
        }
        if (work->topics[i].partitions_count > 0) {
            result.topics[result.topics_count++] = work->topics[i];
        }
    }
    if (io_path_free_space(directory, &space) == 0) {
        result.total_bytes = (int64_t)space.total_bytes;
        result.usable_bytes = (int64_t)space.free_bytes;
    }
    response.results = &result;
    response.results_count = 1;
    describe_log_dirs_respond(scatter->request, &response);
}

/* ---- The request ---- */

static void add_partition(struct log_dirs_work *work, const struct cluster_topic *topic,
                          int32_t number)
{
    uint32_t position = 0;
    uint64_t raft_group_id = topic_place_group(topic, number);
    if (raft_group_id == 0 ||
        !cluster_partition_find_replica(&topic->partitions[number],
                                        work->scatter.request->shard->broker_id, &position) ||
        map_put(&work->seen, raft_group_id, work) != NULL) {
        return;
    }
    struct size_item *item = (struct size_item *)work->scatter.items + work->used++;
    item->partition = number;
    item->wants_hold = work->wants_holds;
    topic_place_item(&item->head, topic, WIRE_ERROR_NONE, number);
    work->topics[work->topic_count].partitions_count++;
}

/* Copies the name, because the metadata may change before the response.  Returns false when there
 * is no memory. */
static bool begin_topic(struct log_dirs_work *work, const struct cluster_topic *topic)
{
    described_topic *described = &work->topics[work->topic_count];
    describe_log_dirs_response_describe_log_dirs_topic_init(described);
    described->name = wire_string_from(arena_copy_text(&work->scatter.request->arena, topic->name));
    return described->name.data != NULL;
}

static bool add_all(struct log_dirs_work *work)
{
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    while ((topic = cluster_topic_next(work->scatter.request->shard->metadata, &position)) !=
           NULL) {
        if (!begin_topic(work, topic)) {
            return false;
        }
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            add_partition(work, topic, (int32_t)i);
        }
        work->topic_count++;
    }
    return true;
}

static bool add_requested(struct log_dirs_work *work, const struct describe_log_dirs_request *body)
{
    for (int32_t i = 0; i < body->topics_count; i++) {
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_by_name(work->scatter.request->shard, body->topics[i].topic, &error);
        if (topic == NULL) {
            continue;
        }
        if (!begin_topic(work, topic)) {
            return false;
        }
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++) {
            add_partition(work, topic, body->topics[i].partitions[j]);
        }
        work->topic_count++;
    }
    return true;
}

/* Counts the topics and partitions that the response may contain. */
static void count_requested(const struct request *request,
                            const struct describe_log_dirs_request *body, size_t *topics,
                            uint64_t *partitions)
{
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    *topics = body->topics_count < 0 ? cluster_topic_count(request->shard->metadata)
                                     : (size_t)body->topics_count;
    *partitions = 0;
    for (int32_t i = 0; i < body->topics_count; i++) {
        *partitions += (uint64_t)body->topics[i].partitions_count;
    }
    while (body->topics_count < 0 &&
           (topic = cluster_topic_next(request->shard->metadata, &position)) != NULL) {
        *partitions += topic->partition_count;
    }
}

void api_describe_log_dirs(struct request *request, struct describe_log_dirs_request *body)
{
    enum wire_error denial = access_check_cluster(request);
    if (denial != WIRE_ERROR_NONE) {
        /* Before version 3 a response has no error, and clients take the empty list for a denial.
         */
        describe_log_dirs_respond(
            request, &(struct describe_log_dirs_response){.error_code = (int16_t)denial});
        return;
    }
    size_t topics = 0;
    uint64_t partitions = 0;
    count_requested(request, body, &topics, &partitions);
    struct log_dirs_work *work = request_allocate(request, 1, sizeof *work);
    if (work == NULL ||
        scatter_init(&work->scatter, request, partitions, sizeof(struct size_item)) == NULL) {
        return;
    }
    work->topics = arena_allocate_array(&request->arena, topics, sizeof(*work->topics));
    work->wants_holds = body->with_holds;
    map_init(&work->seen);
    bool fits = work->topics != NULL &&
                (body->topics_count < 0 ? add_all(work) : add_requested(work, body));
    map_free(&work->seen);
    if (!fits) {
        request_drop_over_budget(request);
        return;
    }
    work->scatter.count = work->used;
    scatter_send(&work->scatter, &size_scatter_type, gathered);
}
