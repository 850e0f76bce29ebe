/* SPDX-License-Identifier: Apache-2.0
 *
 * group_host.c -- see group_host.h.
 */
#include "broker/coordinator/group_host.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/config/group_bounds.h"
#include "broker/state/broker_shard.h"
#include "cluster/acl.h"
#include "cluster/feature.h"
#include "consumer/modern/modern.h"
#include "io/file.h"

#include <inttypes.h>

enum { QUOTED_BYTES = 200 };
/* The shard itself runs an assignor on so many partitions plus subscriptions: a few ms at most. */
enum { JOB_SIZE_ON_SHARD_MAX = 10000 };

static enum wire_error check_level(const struct broker_shard *shard, enum cluster_feature feature,
                                   int16_t needed)
{
    if (!shard->metadata_is_loaded) {
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    return cluster_feature_level(shard->metadata, feature) >= needed
               ? WIRE_ERROR_NONE
               : WIRE_ERROR_UNSUPPORTED_VERSION;
}

enum wire_error group_host_check_feature(const struct broker_shard *shard)
{
    return check_level(shard, CLUSTER_FEATURE_GROUP, CLUSTER_GROUP_CONSUMER_PROTOCOL);
}

enum wire_error group_host_check_streams(const struct broker_shard *shard)
{
    return check_level(shard, CLUSTER_FEATURE_STREAMS, CLUSTER_STREAMS_GROUPS);
}

enum wire_error group_host_heartbeat_error(enum wire_error feature_error, int32_t member_epoch)
{
    return feature_error == WIRE_ERROR_UNSUPPORTED_VERSION && member_epoch > 0
               ? WIRE_ERROR_NOT_COORDINATOR
               : feature_error;
}

/* ---- Configs ---- */

static struct modern_settings streams_settings(const struct broker_config *config,
                                               const struct group_config *own,
                                               const struct group_config_bounds *bounds)
{
    return (struct modern_settings){
        .session_timeout_ms =
            group_config_number(own, GROUP_CONFIG_STREAMS_SESSION_TIMEOUT, bounds),
        .heartbeat_interval_ms =
            group_config_number(own, GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL, bounds),
        .assignment_interval_ms =
            group_config_number(own, GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL, bounds),
        .members_max = (int32_t)config->group_streams_max_size,
        .initial_delay_ms = group_config_number(own, GROUP_CONFIG_STREAMS_INITIAL_DELAY, bounds),
        .standby_count = group_config_number(own, GROUP_CONFIG_STREAMS_STANDBYS, bounds),
    };
}

static struct modern_settings share_settings(const struct broker_config *config,
                                             const struct group_config *own,
                                             const struct group_config_bounds *bounds)
{
    return (struct modern_settings){
        .session_timeout_ms = group_config_number(own, GROUP_CONFIG_SHARE_SESSION_TIMEOUT, bounds),
        .heartbeat_interval_ms =
            group_config_number(own, GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL, bounds),
        .assignment_interval_ms =
            group_config_number(own, GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL, bounds),
        .members_max = (int32_t)config->group_share_max_size,
    };
}

static void get_settings(void *owner, struct wire_string group_id, enum consumer_group_type type,
                         struct modern_settings *settings)
{
    const struct broker_shard *shard = owner;
    const struct broker_config *config = shard->config;
    const struct group_config *own = cluster_group_config(shard->metadata, group_id);
    struct group_config_bounds bounds = group_bounds_of(config);
    *settings = (struct modern_settings){
        .session_timeout_ms = group_config_number(own, GROUP_CONFIG_SESSION_TIMEOUT, &bounds),
        .heartbeat_interval_ms = group_config_number(own, GROUP_CONFIG_HEARTBEAT_INTERVAL, &bounds),
        .assignment_interval_ms =
            group_config_number(own, GROUP_CONFIG_ASSIGNMENT_INTERVAL, &bounds),
        .members_max = (int32_t)config->group_consumer_max_size,
        .may_upgrade = (config->group_consumer_migration_policy & CONFIG_MIGRATION_UPGRADE) != 0,
        .may_downgrade =
            (config->group_consumer_migration_policy & CONFIG_MIGRATION_DOWNGRADE) != 0,
    };
    if (type == CONSUMER_TYPE_STREAMS) {
        *settings = streams_settings(config, own, &bounds);
    } else if (type == CONSUMER_TYPE_SHARE) {
        *settings = share_settings(config, own, &bounds);
    }
    /* A changed config file can contradict the group's own value.  Members must still stay. */
    if (settings->heartbeat_interval_ms >= settings->session_timeout_ms) {
        settings->heartbeat_interval_ms = settings->session_timeout_ms / 3 + 1;
    }
    if (config->group_consumer_assignor_count > 0) {
        (void)assignor_find(wire_string_from(config->group_consumer_assignors[0]),
                            &settings->default_assignor);
    }
}

/* ---- Metadata ---- */

static uint64_t metadata_version(void *owner)
{
    const struct broker_shard *shard = owner;
    return shard->metadata_is_loaded
               ? 1 + shard->topic_changes + cluster_acl_changes(shard->metadata)
               : 0;
}

static bool show_topic(const struct cluster_topic *found, struct modern_topic *topic)
{
    if (found != NULL) {
        *topic = (struct modern_topic){.id = found->id,
                                       .name = {found->name, (int32_t)found->name_length},
                                       .partition_count = (int32_t)found->partition_count,
                                       .handle = found};
    }
    return found != NULL;
}

static bool topic_by_name(void *owner, struct wire_string name, struct modern_topic *topic)
{
    const struct broker_shard *shard = owner;
    return name.length > 0 &&
           show_topic(cluster_topic_find(shard->metadata, name.data, (size_t)name.length), topic);
}

static bool topic_by_id(void *owner, const struct uuid *id, struct modern_topic *topic)
{
    const struct broker_shard *shard = owner;
    return show_topic(cluster_topic_find_id(shard->metadata, id), topic);
}

static bool replica_rack(void *owner, const struct modern_topic *topic, int32_t partition,
                         int32_t replica, struct wire_string *rack)
{
    const struct broker_shard *shard = owner;
    const struct cluster_topic *found = topic->handle;
    const struct cluster_partition *place = &found->partitions[partition];
    if ((uint32_t)replica >= place->replica_count) {
        return false;
    }
    const struct cluster_broker *broker =
        cluster_broker_find(shard->metadata, place->replicas[replica]);
    bool has_rack = broker != NULL && broker->rack[0] != '\0';
    *rack = has_rack ? wire_string_from(broker->rack) : (struct wire_string){NULL, -1};
    return true;
}

static void member_expelled(void *owner, struct wire_string group_id, struct wire_string member_id,
                            const char *reason)
{
    struct broker_shard *shard = owner;
    char group[QUOTED_BYTES];
    char member[QUOTED_BYTES];
    uint64_t missed = 0;
    counter_add(&shard->stats.members_expelled, 1);
    if (line_limit_allows(&shard->expulsion_lines, io_now_ns(shard->loop), &missed)) {
        trace_write_fields(
            TRACE_INFO, "Removed a member from its consumer group",
            "consumer_group=%s member=%s reason=\"%s\" suppressed=%" PRIu64,
            trace_quote(group, sizeof group, group_id.data, (size_t)group_id.length),
            trace_quote(member, sizeof member, member_id.data, (size_t)member_id.length), reason,
            missed);
    }
}

/* ---- Assignors ---- */

struct assignor_work {
    struct io_work work;
    struct broker_shard *shard;
    struct modern_job *job;
};

static void run_job(struct io_work *work)
{
    modern_job_run(container_of(work, struct assignor_work, work)->job);
}

static void return_job(struct io_work *done)
{
    struct assignor_work *work = container_of(done, struct assignor_work, work);
    modern_job_return(work->job);
    work->shard->assignor_jobs--;
    memory_free(work);
}

static bool start_job(void *owner, struct modern_job *job, size_t size)
{
    if (size <= JOB_SIZE_ON_SHARD_MAX) {
        return false;
    }
    struct assignor_work *work = memory_allocate(sizeof *work);
    *work = (struct assignor_work){{.run = run_job, .done = return_job}, owner, job};
    work->shard->assignor_jobs++;
    io_compute_submit(work->shard->loop, &work->work);
    return true;
}

static bool has_no_jobs(const struct broker_shard *shard)
{
    return shard->assignor_jobs == 0;
}

const struct shard_service assignor_service = {.is_idle = has_no_jobs};

void group_host_attach(struct broker_shard *shard, struct consumer_table *table)
{
    const struct modern_host host = {
        .metadata_version = metadata_version,
        .get_settings = get_settings,
        .topic_by_name = topic_by_name,
        .topic_by_id = topic_by_id,
        .replica_rack = replica_rack,
        .member_expelled = member_expelled,
        .start_job = start_job,
        .owner = shard,
    };
    modern_set_host(table, &host);
}
