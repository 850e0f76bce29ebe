/* SPDX-License-Identifier: Apache-2.0
 *
 * tiering.c -- see tiering.h.
 */
#include "cluster_sim/tiering.h"

#include "base/map.h"
#include "base/memory.h"
#include "broker/broker.h"
#include "broker/ownership/archive_owner.h"
#include "broker/partition/partition_tier.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/rest.h"
#include "log/state.h"
#include "world/bucket.h"

#include <stdio.h>

#define MS 1000000ull
#define TICK_NS (100 * MS)
#define CALM_DELAY_MAX_NS (10 * MS)
#define GARBLED_MAX 16
#define MARKERS_MAX 3

struct garbled_byte {
    char key[IO_STORE_KEY_SIZE];
    size_t position;
};

struct sim_tiering {
    struct cluster_sim *sim;
    struct prng prng;
    struct map starts; /* by Raft group id: the highest log start that any replica has applied */
    struct map floors; /* by Raft group id: see tiering_floor() */
    bool has_deleted;  /* since the last check */
    uint64_t weather_ends_ns;
    bool swallows;        /* the bucket acknowledges some uploads, and loses them */
    struct map swallowed; /* by nonce: such objects, until a replica uploads them again */
    struct map stored;    /* by nonce: all objects that were ever uploaded */
    struct garbled_byte garbled[GARBLED_MAX];
    uint32_t garbled_count;
};

/* ---- Configs ---- */

void tiering_configure_broker(const struct tier_plan *plan, struct broker_config *config)
{
    if (plan->memory_bytes > 0) {
        memory_free(config->archive_url);
        config->archive_url = memory_duplicate_string("s3://world");
        config->archive_memory_bytes = plan->memory_bytes;
        config->archive_delete_delay_ms = plan->delete_delay_ms;
        config->archive_orphan_retention_ms = 2 * plan->delete_delay_ms;
    }
}

int32_t tiering_topic_configs(const struct tier_plan *plan,
                              struct create_topics_request_creatable_topic_config *configs)
{
    static const char *const rows[TIERING_TOPIC_CONFIGS_MAX][2] = {
        {"remote.storage.enable", "true"},
        {"local.retention.bytes", "1"},
        {"local.retention.ms", "1500"}};
    int32_t count = plan->memory_bytes == 0 ? 0 : plan->empties_log ? 3 : 2;
    for (int32_t i = 0; i < count; i++) {
        configs[i] = (struct create_topics_request_creatable_topic_config){
            wire_string_from(rows[i][0]), wire_string_from(rows[i][1])};
    }
    return count;
}

/* ---- Rules ---- */

/* Returns NULL unless the host runs a replica with a list of objects. */
static const struct partition *replica_at(struct cluster_sim *sim, uint32_t host,
                                          uint64_t raft_group_id)
{
    struct broker *broker = sim_host_broker(sim->hosts[host]);
    if (broker == NULL || rest_find_group(broker, raft_group_id) == NULL) {
        return NULL;
    }
    uint32_t shard = replica_shard_of_group(raft_group_id, broker_shard_count(broker));
    const struct partition *partition =
        partition_find(broker_shard_at(broker, shard), raft_group_id);
    return partition != NULL && partition->tier != NULL ? partition : NULL;
}

int64_t tiering_log_start(struct cluster_sim *sim, uint32_t host, uint64_t raft_group_id)
{
    const struct partition *partition = replica_at(sim, host, raft_group_id);
    return partition != NULL ? partition->tier->start_offset : 0;
}

/* Returns the offset of the last committed DeleteRecords in the log, or 0.  The log moves its start
 * at the commit, and the list only when the entry is applied. */
static int64_t committed_start(const struct partition *partition)
{
    const struct log_history *history = &replica_group_log(partition->group)->history;
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    uint64_t start = 0;
    for (size_t i = 0; i < history->control_count; i++) {
        const struct log_control *control = &history->controls[i];
        if (control->kind == LOG_ENTRY_START_MOVE && control->index <= view.commit_index) {
            (void)log_start_move_decode(control->payload, control->payload_length, &start);
        }
    }
    return (int64_t)start;
}

/* Returns how many of the list's objects the bucket has. */
static size_t check_objects(struct cluster_sim *sim, const struct partition *partition,
                            int64_t start_offset)
{
    const struct archive_folder folder = partition_tier_folder(partition);
    int64_t local_start = (int64_t)log_start_offset(replica_group_log(partition->group));
    bool is_trimmed_to_local_start =
        local_start <= start_offset || local_start <= committed_start(partition);
    size_t count = 0;
    for (size_t i = 0; i < partition->tier->count; i++) {
        const struct archive_object *object = &partition->tier->entries[i].object;
        char key[ARCHIVE_KEY_BYTES];
        bool is_local = local_start <= object->first_offset || is_trimmed_to_local_start;
        if (sim_bucket_find(sim->world, archive_key(key, &folder, object)) != NULL) {
            count++;
        } else if (object->end_offset > start_offset &&
                   !(is_local && map_get(&sim->tiering->swallowed, object->nonce) != NULL)) {
            sim_world_fail(sim->world, "object-lost: %s-%u names %s", partition->spec.topic,
                           partition->spec.partition, key);
        }
    }
    return count;
}

static bool lasts(const struct cluster_sim *sim, const struct uuid *topic_id)
{
    for (uint32_t i = 0; i < sim->history.topic_count; i++) {
        if (uuid_equal(&sim->history.topics[i].id, topic_id)) {
            return !sim->history.topics[i].churns;
        }
    }
    return false;
}

/* A replica that lags may name objects whose records are deleted.  But the broker that has deleted
 * them knew the new start for the whole grace period, which is longer than a tick. */
static void watch_replicas(struct sim_tiering *tiering, uint32_t host, bool checks)
{
    struct broker *broker = sim_host_broker(tiering->sim->hosts[host]);
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        const struct partition *each;
        size_t position = 0;
        while ((each = map_next(&broker_shard_at(broker, i)->partitions, &position)) != NULL) {
            uint64_t id = each->spec.raft_group_id;
            if (replica_at(tiering->sim, host, id) == NULL ||
                !lasts(tiering->sim, &each->spec.topic_id)) {
                continue;
            }
            int64_t *start = map_get(&tiering->starts, id);
            if (start == NULL) {
                start = memory_allocate_zeroed(sizeof *start);
                map_put(&tiering->starts, id, start);
            }
            *start = each->tier->start_offset > *start ? each->tier->start_offset : *start;
            if (checks) {
                int64_t floor = tiering_floor(tiering, id);
                (void)check_objects(tiering->sim, each, floor > *start ? floor : *start);
            }
        }
    }
}

/* The second call takes the damage back. */
static void flip_garbled(struct sim_tiering *tiering)
{
    for (uint32_t i = 0; i < tiering->garbled_count; i++) {
        struct sim_object *object = sim_bucket_find(tiering->sim->world, tiering->garbled[i].key);
        if (object != NULL) {
            object->data[tiering->garbled[i].position] ^= 1;
        }
    }
}

static void bucket_changed(void *context, enum io_store_operation operation,
                           const struct sim_object *object)
{
    struct sim_tiering *tiering = context;
    struct archive_folder folder;
    struct archive_object named;
    for (uint32_t i = 0; i < tiering->garbled_count; i++) {
        if (strcmp(tiering->garbled[i].key, object->key) == 0) {
            if (operation == IO_STORE_DELETE) { /* the checker still reads the object */
                object->data[tiering->garbled[i].position] ^= 1;
            }
            tiering->garbled[i].key[0] = '\0'; /* the damage has gone with the old bytes */
        }
    }
    if (tiering->sim->backups != NULL) {
        flip_garbled(tiering);
        backups_take_change(tiering->sim->backups, operation, object);
        flip_garbled(tiering);
    }
    if (!archive_key_parse(object->key, &folder, &named)) {
        return;
    }
    if (operation == IO_STORE_DELETE) {
        tiering->has_deleted = true;
    } else if (map_get(&tiering->stored, named.nonce) != NULL) {
        (void)map_take(&tiering->swallowed, named.nonce);
    } else {
        map_put(&tiering->stored, named.nonce, tiering);
        if (tiering->swallows && prng_below(&tiering->prng, 4) == 0) {
            map_put(&tiering->swallowed, named.nonce, tiering);
            sim_bucket_lose(tiering->sim->world, object->key);
        }
    }
}

static size_t count_markers(struct sim_world *world)
{
    size_t count = 0;
    for (size_t i = 0; i < sim_bucket_count(world); i++) {
        count += strstr(sim_bucket_at(world, i)->key, "/owner/") != NULL;
    }
    return count;
}

/* A clone may upload before its first verdict, and in terms that the real cluster never reaches. */
static size_t count_foreign(struct sim_world *world)
{
    size_t count = 0;
    for (size_t i = 0; i < sim_bucket_count(world); i++) {
        const struct sim_object *object = sim_bucket_at(world, i);
        count += strstr(object->key, "/backup/") != NULL || object->host > CLONE_HOST_BASE;
    }
    return count;
}

/* A clone starts behind the cluster's claim, so no fault may cost the cluster its archive. */
static bool all_own_the_archive(struct cluster_sim *sim)
{
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        if (broker != NULL &&
            archive_ownership_is_lost(archive_reported_ownership(broker_shard_at(broker, 0)))) {
            return false;
        }
    }
    return true;
}

bool tiering_is_tidy(struct cluster_sim *sim)
{
    const struct cluster_metadata *metadata = rest_metadata(sim);
    const struct cluster_topic *topic;
    size_t position = 0;
    size_t count = 0;
    while (metadata != NULL && (topic = cluster_topic_next(metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct replica_group_view view;
            uint64_t id = topic->partitions[i].raft_group_id;
            uint32_t host = rest_find_leader(sim, id, &view);
            const struct partition *partition = host != 0 ? replica_at(sim, host, id) : NULL;
            if (partition != NULL && partition->leadership.is_leader) {
                count += check_objects(sim, partition, partition->tier->start_offset);
            }
        }
    }
    count += count_foreign(sim->world);
    size_t markers = count_markers(sim->world);
    return count + markers == sim_bucket_count(sim->world) && markers <= MARKERS_MAX &&
           all_own_the_archive(sim) && sim_bucket_pending_changes(sim->world) == 0;
}

uint64_t tiering_read_bytes(struct cluster_sim *sim)
{
    uint64_t bytes = 0;
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            bytes += counter_read(&broker_shard_at(broker, i)->stats.remote_read_bytes);
        }
    }
    return bytes;
}

/* ---- Faults ---- */

static uint32_t draw(struct sim_tiering *tiering, uint64_t bound)
{
    return (uint32_t)prng_below(&tiering->prng, bound);
}

static void garble(struct sim_tiering *tiering)
{
    struct sim_world *world = tiering->sim->world;
    while (tiering->garbled_count < GARBLED_MAX && sim_bucket_count(world) > 0) {
        const struct sim_object *object =
            sim_bucket_at(world, draw(tiering, sim_bucket_count(world)));
        struct garbled_byte *byte = &tiering->garbled[tiering->garbled_count++];
        memcpy(byte->key, object->key, sizeof byte->key);
        byte->position = draw(tiering, object->size_bytes);
    }
    flip_garbled(tiering);
}

static uint32_t draw_ppm(struct sim_tiering *tiering)
{
    return draw(tiering, 2) == 0 ? 0 : draw(tiering, 200000);
}

/* Draws the faults of the next seconds. */
static void change_weather(struct sim_tiering *tiering, bool is_rough)
{
    struct sim_world *world = tiering->sim->world;
    struct sim_bucket_options options = {.delay_min_ns = MS, .delay_max_ns = CALM_DELAY_MAX_NS};
    flip_garbled(tiering);
    tiering->garbled_count = 0;
    if (is_rough) {
        options.delay_max_ns = (draw(tiering, 8) == 0 ? 4000 : 30) * MS;
        options.fails_ppm = draw_ppm(tiering);
        options.lost_answer_ppm = draw_ppm(tiering);
        options.late_ppm = draw_ppm(tiering);
        options.late_max_ns = 8000 * MS;
        options.cut_ppm = draw_ppm(tiering);
        options.short_ppm = draw_ppm(tiering);
        if (draw(tiering, 4) == 0) {
            garble(tiering);
        }
    }
    tiering->swallows = is_rough && draw(tiering, 4) == 0;
    sim_bucket_set_options(world, &options);
    sim_bucket_set_down(world, is_rough && draw(tiering, 8) == 0);
    tiering->weather_ends_ns = is_rough ? sim_world_now_ns(world) + draw(tiering, 4000) * MS : 0;
}

/* ---- Another bucket ---- */

int64_t tiering_floor(const struct sim_tiering *tiering, uint64_t raft_group_id)
{
    const int64_t *floor = map_get(&tiering->floors, raft_group_id);
    return floor != NULL ? *floor : 0;
}

static void note_floors(struct sim_tiering *tiering, uint32_t host)
{
    struct broker *broker = sim_host_broker(tiering->sim->hosts[host]);
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        const struct partition *each;
        size_t position = 0;
        while ((each = map_next(&broker_shard_at(broker, i)->partitions, &position)) != NULL) {
            uint64_t id = each->spec.raft_group_id;
            if (replica_at(tiering->sim, host, id) != NULL) {
                int64_t *floor = memory_allocate(sizeof *floor);
                int64_t local_start = (int64_t)log_start_offset(replica_group_log(each->group));
                *floor = tiering_floor(tiering, id);
                *floor = local_start > *floor ? local_start : *floor;
                memory_free(map_put(&tiering->floors, id, floor));
            }
        }
    }
}

void tiering_exchange_bucket(struct sim_tiering *tiering, bool is_return)
{
    struct sim_world *world = tiering->sim->world;
    for (size_t i = 0; i < sim_bucket_count(world); i++) {
        struct archive_folder folder;
        struct archive_object named;
        if (archive_key_parse(sim_bucket_at(world, i)->key, &folder, &named)) {
            map_put(&tiering->swallowed, named.nonce, tiering);
        }
    }
    map_free_with_values(&tiering->floors);
    map_init(&tiering->floors);
    for (uint32_t host = 1; !is_return && host <= tiering->sim->swarm.brokers; host++) {
        note_floors(tiering, host);
    }
    sim_bucket_exchange(world);
}

/* ---- Life ---- */

static void tick(void *context)
{
    struct sim_tiering *tiering = context;
    struct cluster_sim *sim = tiering->sim;
    uint64_t now_ns = sim_world_now_ns(sim->world);
    bool is_rough = sim->phase == CLUSTER_SIM_SAFETY;
    if (is_rough ? now_ns >= tiering->weather_ends_ns : tiering->weather_ends_ns != 0) {
        change_weather(tiering, is_rough);
    }
    for (int checks = 0; checks <= tiering->has_deleted; checks++) {
        for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
            watch_replicas(tiering, host, checks);
        }
    }
    tiering->has_deleted = tiering->floors.count > 0;
    sim_world_schedule(sim->world, now_ns + TICK_NS, tick, tiering);
}

struct sim_tiering *tiering_new(struct cluster_sim *sim)
{
    struct sim_tiering *tiering = memory_allocate_zeroed(sizeof *tiering);
    tiering->sim = sim;
    prng_init(&tiering->prng, sim->swarm.seed ^ 0x6275636b6574ull);
    map_init(&tiering->starts);
    map_init(&tiering->floors);
    map_init(&tiering->swallowed);
    map_init(&tiering->stored);
    sim_bucket_watch(sim->world, bucket_changed, tiering);
    sim_world_schedule(sim->world, sim_world_now_ns(sim->world) + TICK_NS, tick, tiering);
    return tiering;
}

void tiering_free(struct sim_tiering *tiering)
{
    if (tiering != NULL) {
        map_free_with_values(&tiering->starts);
        map_free_with_values(&tiering->floors);
        map_free(&tiering->swallowed);
        map_free(&tiering->stored);
        memory_free(tiering);
    }
}
