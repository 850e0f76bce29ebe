/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_metadata.c -- the admin client's copy of the cluster's metadata; see admin_client.h.
 */
#include "base/text.h"
#include "cli/client/addresses.h"
#include "cli/client/admin_client.h"
#include "cli/tool/names.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "wire/metadata.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PAUSE_MS 100
#define TRY_MS_MAX 5000 /* longest wait for a broker that hangs, while another may respond */

typedef struct metadata_response_metadata_response_broker listed_broker;
typedef struct metadata_response_metadata_response_topic listed_topic;
typedef struct metadata_response_metadata_response_partition listed_partition;

struct admin_broker *admin_find_broker(const struct admin_client *admin, int32_t id)
{
    for (int32_t i = 0; i < admin->broker_count; i++) {
        if (admin->brokers[i].id == id) {
            return &admin->brokers[i];
        }
    }
    return NULL;
}

const struct admin_topic *admin_find_topic(const struct admin_client *admin,
                                           struct wire_string name)
{
    return name.length > 0 ? map_get_bytes(&admin->topics_by_name, name.data, (size_t)name.length)
                           : NULL;
}

static struct admin_partition *find_partition(const struct admin_client *admin,
                                              struct wire_string topic, int32_t index)
{
    const struct admin_topic *found = admin_find_topic(admin, topic);
    return found != NULL && index >= 0 && index < found->partition_count ? &found->partitions[index]
                                                                         : NULL;
}

const struct admin_partition *admin_find_partition(const struct admin_client *admin,
                                                   struct wire_string topic, int32_t index)
{
    return find_partition(admin, topic, index);
}

struct topic_list admin_new_topic_list(struct admin_client *admin)
{
    return (struct topic_list){
        .items = admin_allocate(admin, (size_t)admin->topic_count, sizeof(struct admin_topic *))};
}

/* ---- The response ---- */

static int compare_brokers(const void *left, const void *right)
{
    int32_t left_id = ((const listed_broker *)left)->node_id;
    int32_t right_id = ((const listed_broker *)right)->node_id;
    return (left_id > right_id) - (left_id < right_id);
}

static void take_brokers(struct admin_client *admin, struct metadata_response *response)
{
    size_t count = (size_t)response->brokers_count;
    struct admin_broker *brokers = admin_allocate(admin, count, sizeof *brokers);
    qsort(response->brokers, count, sizeof *response->brokers, compare_brokers);
    for (size_t i = 0; i < count; i++) {
        const listed_broker *listed = &response->brokers[i];
        struct admin_broker *known = admin_find_broker(admin, listed->node_id);
        const struct channel closed = {.descriptor = -1};
        brokers[i] = (struct admin_broker){.id = listed->node_id,
                                           .rack = admin_copy_string(admin, listed->rack),
                                           .channel = closed};
        channel_write_address(brokers[i].address, sizeof brokers[i].address,
                              admin_copy_string(admin, listed->host), listed->port);
        if (known != NULL) {
            brokers[i].channel = known->channel;
            known->channel = closed;
        }
    }
    for (int32_t i = 0; i < admin->broker_count; i++) {
        channel_close(&admin->brokers[i].channel);
    }
    admin->controller_id = response->controller_id;
    admin->brokers = brokers;
    admin->broker_count = response->brokers_count;
}

static void take_topics(struct admin_client *admin, const struct metadata_response *response)
{
    map_free(&admin->topics_by_name);
    map_init(&admin->topics_by_name);
    admin->partition_count = 0;
    admin->topic_count = response->topics_count;
    admin->topics = admin_allocate(admin, (size_t)admin->topic_count, sizeof *admin->topics);
    for (int32_t i = 0; i < admin->topic_count; i++) {
        const listed_topic *listed = &response->topics[i];
        admin->topics[i] = (struct admin_topic){.name = admin_copy_string(admin, listed->name),
                                                .id = listed->topic_id,
                                                .error = listed->error_code,
                                                .is_internal = listed->is_internal,
                                                .partition_count = listed->partitions_count};
        admin->partition_count += listed->partitions_count;
    }
    qsort(admin->topics, (size_t)admin->topic_count, sizeof *admin->topics, text_compare_first);
    struct admin_partition *next =
        admin_allocate(admin, (size_t)admin->partition_count, sizeof *next);
    admin->partitions = next;
    for (int32_t i = 0; i < admin->topic_count; i++) {
        struct admin_topic *topic = &admin->topics[i];
        map_put_bytes(&admin->topics_by_name, topic->name, strlen(topic->name), topic);
        topic->partitions = next;
        for (int32_t index = 0; index < topic->partition_count; index++) {
            *next++ = (struct admin_partition){.topic = topic, .index = index, .leader = -1};
        }
    }
}

static void take_ids(struct admin_client *admin, struct admin_ids *kept, const int32_t *ids,
                     int32_t count)
{
    if (count > kept->count) {
        kept->ids = admin_allocate(admin, (size_t)count, sizeof *ids);
    }
    for (kept->count = 0; kept->count < count; kept->count++) {
        kept->ids[kept->count] = ids[kept->count];
    }
}

static void take_leaders(struct admin_client *admin, const struct metadata_response *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const listed_topic *topic = &response->topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            const listed_partition *listed = &topic->partitions[j];
            struct admin_partition *partition =
                find_partition(admin, topic->name, listed->partition_index);
            if (partition != NULL) {
                partition->leader = listed->leader_id;
                partition->leader_epoch = listed->leader_epoch;
                take_ids(admin, &partition->replicas, listed->replica_nodes,
                         listed->replica_nodes_count);
                take_ids(admin, &partition->in_sync, listed->isr_nodes, listed->isr_nodes_count);
            }
        }
    }
}

static void mark_deleted(struct admin_client *admin, const struct metadata_response *response)
{
    for (int32_t i = 0; i < admin->topic_count; i++) {
        admin->topics[i].is_deleted = admin->skips_deleted;
    }
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct admin_topic *topic = admin_find_topic(admin, response->topics[i].name);
        if (topic != NULL) {
            admin->topics[topic - admin->topics].is_deleted = false;
        }
    }
}

/* ---- The request ---- */

static bool request_metadata(struct admin_client *admin, struct admin_broker *broker, int wait_ms,
                             struct metadata_response *response)
{
    struct metadata_request_metadata_request_topic only = {.name =
                                                               wire_string_from(admin->only_topic)};
    int32_t count = admin->only_topic != NULL ? 1 : -1;
    const struct metadata_request request = {.topics = &only,
                                             .topics_count = admin->skips_topics ? 0 : count};
    const struct tool_options *usual = admin->options;
    struct tool_options impatient = *usual;
    impatient.reach_ms = impatient.timeout_ms = MAX(wait_ms, 1);
    admin->options = &impatient;
    int16_t version =
        admin->loads_topic_ids ? ADMIN_VERSION_WITH_TOPIC_IDS : admin_version_of_metadata;
    bool has_response = ADMIN_CALL_VERSION(admin, broker, metadata, version, &request, response);
    admin->options = usual;
    return has_response &&
           (response->brokers_count > 0 ||
            admin_fail(admin, "%s has not joined its cluster yet; its log says what it waits for",
                       broker->address));
}

/* Tries the addresses in turn, again and again, as a broker may be starting. */
static bool reach(struct admin_client *admin, const struct names *addresses,
                  struct metadata_response *response)
{
    int64_t deadline_ms = units_monotonic_ms() + admin->options->reach_ms;
    admin_fail(admin, "--brokers names no broker");
    do {
        for (size_t i = 0; i < addresses->count; i++) {
            int64_t part_ms =
                (deadline_ms - units_monotonic_ms()) / (int64_t)(addresses->count - i);
            channel_close(&admin->bootstrap.channel);
            snprintf(admin->bootstrap.address, sizeof admin->bootstrap.address, "%s",
                     addresses->items[i]);
            if (request_metadata(admin, &admin->bootstrap,
                                 (int)(addresses->count > 1 ? MIN(part_ms, TRY_MS_MAX) : part_ms),
                                 response)) {
                admin->is_refused = false;
                return true;
            }
        }
        if (admin->is_refused) {
            return false;
        }
    } while (!admin->options->tries_once && progress_pause(PAUSE_MS) &&
             units_monotonic_ms() + PAUSE_MS < deadline_ms);
    return admin_fail(admin, "no broker answered within %d ms; is --brokers right? (%s)",
                      admin->options->reach_ms, admin->error);
}

static void take_all(struct admin_client *admin, struct metadata_response *response)
{
    admin->cluster_id = admin_copy_string(admin, response->cluster_id);
    take_brokers(admin, response);
    take_topics(admin, response);
    take_leaders(admin, response);
}

bool admin_load_metadata(struct admin_client *admin)
{
    struct metadata_response response;
    struct admin_http_error error;
    struct names addresses = {0};
    const char *list = addresses_of_kafka(admin->options, &error);
    if (list == NULL) {
        return admin_fail(admin, "%s", error.text);
    }
    admin_disconnect(admin);
    names_add_list(&addresses, list);
    bool is_reached = reach(admin, &addresses, &response);
    names_free(&addresses);
    if (is_reached) {
        take_all(admin, &response);
    }
    return is_reached;
}

bool admin_connect(struct admin_client *admin)
{
    if (!admin_load_metadata(admin)) {
        admin_report(admin);
        return false;
    }
    return true;
}

/* Asks the bootstrap broker, and then the others.  A broker that stands in becomes the bootstrap
 * broker when the caller wants that. */
static bool request_any(struct admin_client *admin, bool moves_bootstrap,
                        struct metadata_response *response)
{
    int wait_ms = MIN(admin->options->reach_ms, TRY_MS_MAX);
    bool has_response = request_metadata(admin, &admin->bootstrap, wait_ms, response);
    for (int32_t i = 0; !has_response && i < admin->broker_count; i++) {
        has_response = request_metadata(admin, &admin->brokers[i], wait_ms, response);
        if (has_response && moves_bootstrap) {
            channel_close(&admin->bootstrap.channel);
            memcpy(admin->bootstrap.address, admin->brokers[i].address,
                   sizeof admin->bootstrap.address);
        }
    }
    return has_response;
}

bool admin_reload(struct admin_client *admin)
{
    struct metadata_response response;
    if (!request_any(admin, true, &response)) {
        return false;
    }
    struct arena before = admin->arena;
    arena_init(&admin->arena, before.limit_bytes);
    take_all(admin, &response);
    arena_free(&before);
    return true;
}

bool admin_refresh(struct admin_client *admin, int64_t deadline_ms)
{
    struct metadata_response response;
    if (admin->is_refused || units_monotonic_ms() >= deadline_ms || !progress_pause(PAUSE_MS)) {
        return false;
    }
    if (request_any(admin, false, &response)) {
        take_brokers(admin, &response);
        take_leaders(admin, &response);
        mark_deleted(admin, &response);
    }
    return true;
}

/* A controller that hangs would swallow the caller's request, so Metadata goes first. */
struct admin_broker *admin_reach_controller(struct admin_client *admin)
{
    const struct tool_options *options = admin->options;
    struct metadata_response response;
    admin->skips_topics = true;
    if (!admin_load_metadata(admin)) {
        return NULL;
    }
    int64_t deadline_ms = units_monotonic_ms() + options->timeout_ms;
    do {
        struct admin_broker *controller = admin_find_broker(admin, admin->controller_id);
        if (request_metadata(admin, controller, MIN(options->reach_ms, TRY_MS_MAX), &response)) {
            controller->channel.shows_wait = tool_shows_progress(options);
            return controller;
        }
    } while (admin_refresh(admin, deadline_ms));
    admin_fail(admin, "no controller answered: %s", admin->error);
    return NULL;
}

bool admin_is_refused(const struct tool_options *options)
{
    const struct metadata_request without_topics = {0};
    struct metadata_response response;
    struct tool_options impatient = *options;
    struct admin_client probe;
    impatient.timeout_ms = impatient.reach_ms = MIN(options->reach_ms, TRY_MS_MAX);
    admin_init(&probe, &impatient);
    bool is_refused =
        !ADMIN_CALL_ANY(&probe, metadata, &without_topics, &response) && probe.is_refused;
    if (is_refused) {
        admin_report(&probe);
    }
    admin_free(&probe);
    return is_refused;
}
