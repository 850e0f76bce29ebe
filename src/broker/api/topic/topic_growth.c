/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_growth.c -- see topic_growth.h.
 *
 * A topic exists even when its leaders are late; the error is then REQUEST_TIMED_OUT.
 *
 * Locality: shard 0.
 */
#include "broker/api/topic/topic_growth.h"

#include "base/assert.h"
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/controller/controller.h"
#include "broker/state/broker_shard.h"

#define TOPICS_MAX 10000 /* of one request, as in Kafka */
/* Time to start the groups when the client does not wait for them. */
#define START_MS 30000

static struct topic_growth *growth_of(struct metadata_write *write)
{
    return container_of(write, struct topic_growth, write);
}

struct topic_growth *topic_growth_new(const struct metadata_write_type *type,
                                      struct request *request, const void *body, int32_t count)
{
    struct topic_growth *growth =
        request_allocate(request, 1, sizeof *growth + (size_t)count * sizeof growth->items[0]);
    return growth != NULL && metadata_write_init(&growth->write, type, request, body, count)
               ? growth
               : NULL;
}

void topic_growth_run(struct topic_growth *growth, int32_t timeout_ms, bool validate_only)
{
    struct metadata_write *write = &growth->write;
    write->validate_only = validate_only;
    write->awaits_brokers = timeout_ms > 0;
    write->deadline_ns = io_now_ns(write->request->shard->loop) +
                         (uint64_t)(timeout_ms > 0 ? timeout_ms : 0) * NS_PER_MS;
    if (write->count > TOPICS_MAX) {
        metadata_write_refuse(write, WIRE_ERROR_POLICY_VIOLATION,
                              "A request may create at most 10000 topics: send several requests.");
    }
    struct map names;
    map_init(&names);
    for (uint32_t i = 0; i < write->count; i++) {
        struct wire_string name = growth->items[i].name;
        metadata_write_check_duplicate(write, i, &names, name.data, (size_t)name.length);
    }
    map_free(&names);
    metadata_write_run(write);
}

enum wire_error topic_growth_authorize(struct metadata_write *write, uint32_t position)
{
    return access_check(write->request, ACCESS_TOPIC, growth_of(write)->items[position].name);
}

/* ---- Starting the Raft groups ---- */

static void topic_growth_started(void *context, enum wire_error error)
{
    const struct topic_growth_item *item = context;
    struct topic_growth *growth = growth_of(item->write);
    if (error != WIRE_ERROR_NONE) {
        metadata_write_fail(item->write, (uint32_t)(item - growth->items), error,
                            growth->late_message);
    }
    metadata_write_release(item->write);
}

static void started_unattended(void *context, enum wire_error error)
{
    (void)context;
    (void)error; /* the reconcilers of the brokers start the groups later */
}

static void audit_growth(const struct request *request, const struct cluster_change *change)
{
    const struct cluster_topic *topic = change->topic;
    if (change->kind == CLUSTER_CHANGE_TOPIC_CREATED) {
        audit_change(request, "created topic %s (partitions: %u, replication factor: %u)",
                     topic->name, topic->partition_count, topic->partitions[0].replica_count);
    } else {
        audit_change(request, "extended topic %s from %u to %u partitions", topic->name,
                     change->first_new_partition, topic->partition_count);
    }
}

void topic_growth_committed(struct metadata_write *write, uint32_t position,
                            const struct cluster_change *change)
{
    struct broker_shard *shard = write->request->shard;
    struct topic_growth_item *item = &growth_of(write)->items[position];
    ensure(change->topic != NULL);
    item->write = write;
    item->topic_id = change->topic->id;
    audit_growth(write->request, change);
    if (write->awaits_brokers) {
        metadata_write_hold(write);
        controller_start_groups(shard, change->topic, change->first_new_partition,
                                write->deadline_ns, topic_growth_started, item);
    } else {
        controller_start_groups(shard, change->topic, change->first_new_partition,
                                io_now_ns(shard->loop) + START_MS * NS_PER_MS, started_unattended,
                                NULL);
    }
}
