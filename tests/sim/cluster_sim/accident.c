/* SPDX-License-Identifier: Apache-2.0
 *
 * accident.c -- see accident.h.
 */
#include "cluster_sim/accident.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "broker/state/broker_process.h"
#include "cluster_sim/cluster_sim.h"
#include "replica/manager.h"

#include <stdio.h>
#include <string.h>

#define ROOT "data"
#define PATH_SIZE 128
#define KILL_PATIENCE_NS 2000000000ull
#define SAMPLE_BYTES 64

enum kind { MISSING, SHORTENED, ZEROED, END_ZEROED, OVERWRITTEN, OLDER, KINDS };

static const char *const kind_names[KINDS] = {"missing",           "shortened",   "zeroed",
                                              "zeroed at its end", "overwritten", "an older copy"};

/* The first wrong bytes of a segment. */
struct sample {
    char path[PATH_SIZE];
    /* The sample starts with the file: a refilled one can have rightful zeros at the damage.
     */
    size_t length;
    uint32_t crc;
};

struct paths {
    char (*items)[PATH_SIZE];
    size_t count;
    size_t capacity;
};

struct accident {
    struct cluster_sim *sim;
    struct prng prng;
    struct sim_disk_copy *copies[SWARM_BROKERS_MAX + 1];
    uint32_t host; /* 0: no accident */
    bool is_to_come;
    bool was_hit[SWARM_BROKERS_MAX + 1];
    uint64_t kill_until_ns; /* later the broker is asked to stop */
    bool needs_operator;    /* the broker may refuse to start until `meta` is removed */
    struct sample *samples;
    size_t sample_count;
    size_t sample_capacity;
};

static struct sim_host *host_of(const struct accident *accident)
{
    return accident->sim->hosts[accident->host];
}

static bool is_down(const struct sim_host *host)
{
    return sim_host_state(host) == SIM_HOST_OFF || sim_host_state(host) == SIM_HOST_IDLE;
}

static bool is_at_or_below(const char *path, const char *folder)
{
    size_t length = strlen(folder);
    return strncmp(path, folder, length) == 0 && (path[length] == '\0' || path[length] == '/');
}

/* ---- The accident ---- */

static bool add_path(const char *path, uint64_t size_bytes, void *context)
{
    struct paths *paths = context;
    (void)size_bytes;
    array_reserve(paths->items, paths->capacity, paths->count + 1);
    snprintf(paths->items[paths->count++], PATH_SIZE, "%s", path);
    return true;
}

/* Draws a file, and in a third of all cases a folder above it.  Files outside `groups` are few, and
 * get a second chance. */
static void draw_path(struct accident *accident, const struct paths *files, char *path)
{
    size_t chosen = prng_below(&accident->prng, files->count);
    if (is_at_or_below(files->items[chosen], ROOT "/groups")) {
        chosen = prng_below(&accident->prng, files->count);
    }
    memcpy(path, files->items[chosen], PATH_SIZE);
    while (strchr(path, '/') != NULL && prng_below(&accident->prng, 3) == 0) {
        *strrchr(path, '/') = '\0';
    }
}

static void keep_sample(struct accident *accident, const char *path, const struct buf *file,
                        size_t position)
{
    array_reserve(accident->samples, accident->sample_capacity, accident->sample_count + 1);
    struct sample *sample = &accident->samples[accident->sample_count++];
    size_t left = file->length_bytes - position;
    snprintf(sample->path, sizeof sample->path, "%s", path);
    sample->length = position + (left < SAMPLE_BYTES ? left : SAMPLE_BYTES);
    sample->crc = crc32c(0, file->data, sample->length);
}

static void spoil(struct accident *accident, const char *path, enum kind kind)
{
    struct buf *file = sim_disk_read(host_of(accident), path);
    size_t length = file->length_bytes;
    size_t from = length > 0 && (kind == SHORTENED || kind == END_ZEROED)
                      ? prng_below(&accident->prng, length)
                      : 0;
    size_t first_wrong = length;
    for (size_t i = from; kind != SHORTENED && i < length; i++) {
        uint8_t byte = kind == OVERWRITTEN ? (uint8_t)prng_next(&accident->prng) : 0;
        first_wrong = first_wrong == length && byte != file->data[i] ? i : first_wrong;
        file->data[i] = byte;
    }
    if (first_wrong < length && strstr(path, ".log") != NULL && strstr(path, "damaged") == NULL) {
        keep_sample(accident, path, file, first_wrong);
    }
    sim_disk_write(host_of(accident), path, file->data, kind == SHORTENED ? from : length);
    buf_release(file);
}

/* An older copy of the whole directory is the fault oldcopy, which waits for its witnesses. */
static enum kind draw_kind(struct accident *accident, const char *path)
{
    bool has_older = accident->copies[accident->host] != NULL && strcmp(path, ROOT) != 0;
    uint64_t drawn = prng_below(&accident->prng, has_older ? KINDS + 2 : OLDER);
    return drawn < KINDS ? (enum kind)drawn : OLDER;
}

static void happen(struct accident *accident)
{
    struct sim_host *host = host_of(accident);
    struct paths files = {0};
    char path[PATH_SIZE];
    accident->is_to_come = false;
    accident->was_hit[accident->host] = true;
    sim_disk_settle(host);
    sim_disk_set_capacity(host, UINT64_C(1) << 40);
    sim_disk_list(host, add_path, &files);
    if (files.count == 0) {
        return;
    }
    draw_path(accident, &files, path);
    enum kind kind = draw_kind(accident, path);
    sim_world_trace(accident->sim->world, "host %u: %s is %s", accident->host, path,
                    kind_names[kind]);
    if (kind == MISSING) {
        sim_disk_remove(host, path);
    } else if (kind == OLDER) {
        sim_disk_restore_path(host, accident->copies[accident->host], path);
    }
    for (size_t i = 0; kind != MISSING && kind != OLDER && i < files.count; i++) {
        if (is_at_or_below(files.items[i], path)) {
            spoil(accident, files.items[i], kind);
        }
    }
    accident->needs_operator = is_at_or_below(ROOT "/meta", path) ||
                               is_at_or_below(ROOT "/groups", path) ||
                               is_at_or_below(ROOT "/" COMMIT_CHECKPOINT_NAME, path);
    accident->sim->history.has_rot |= accident->sample_count > 0;
    memory_free(files.items);
}

/* ---- Before and after ---- */

static bool checkpoint_is_written(const struct sim_host *host)
{
    struct broker *broker = sim_host_broker(host);
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        if (!commit_checkpoint_is_written(broker_shard_at(broker, i)->replicas->checkpoint)) {
            return false;
        }
    }
    return broker != NULL && broker->has_joined;
}

static void stop_broker(struct accident *accident)
{
    struct sim_host *host = host_of(accident);
    bool is_running = sim_host_state(host) == SIM_HOST_RUNNING;
    if (is_down(host) && sim_host_end(host) == SIM_END_CLEAN && accident->kill_until_ns == 0) {
        happen(accident);
    } else if (is_running && sim_world_now_ns(accident->sim->world) >= accident->kill_until_ns) {
        if (sim_host_broker(host)->has_joined) {
            accident->kill_until_ns = 0;
            sim_host_terminate(host);
        }
    } else if (is_running && checkpoint_is_written(host)) {
        sim_host_kill(host);
        happen(accident);
    }
}

static bool has_wrong_bytes(const struct accident *accident)
{
    bool is_there = false;
    for (size_t i = 0; !is_there && i < accident->sample_count; i++) {
        const struct sample *sample = &accident->samples[i];
        struct buf *file = sim_disk_read(host_of(accident), sample->path);
        is_there = file != NULL && file->length_bytes >= sample->length &&
                   crc32c(0, file->data, sample->length) == sample->crc;
        buf_release(file);
    }
    return is_there;
}

bool accident_excuses(const struct accident *accident, uint32_t host)
{
    if (host != accident->host || !accident->needs_operator) {
        return false;
    }
    const char *reason = sim_host_end_reason(host_of(accident));
    return strstr(reason, "remove the file meta") != NULL ||
           strstr(reason, "remove that file") != NULL;
}

bool accident_watch(struct accident *accident)
{
    if (accident->host == 0) {
        return false;
    }
    if (accident->is_to_come) {
        stop_broker(accident);
        return true;
    }
    if (is_down(host_of(accident)) && accident_excuses(accident, accident->host)) {
        sim_disk_remove(host_of(accident), ROOT "/meta");
    }
    /* A broker finds the damage of its controller replica only while it opens that replica. */
    struct broker *broker = sim_host_broker(host_of(accident));
    return has_wrong_bytes(accident) ||
           (broker != NULL && !broker_shard_at(broker, 0)->metadata_is_loaded);
}

void accident_begin(struct accident *accident, uint32_t host)
{
    require(accident->host == 0);
    bool kills = prng_below(&accident->prng, 3) != 0;
    accident->host = host;
    accident->is_to_come = true;
    accident->kill_until_ns =
        sim_world_now_ns(accident->sim->world) + (kills ? KILL_PATIENCE_NS : 1);
}

bool accident_is_on(const struct accident *accident)
{
    return accident->host != 0;
}

void accident_end(struct accident *accident)
{
    accident->host = 0;
    accident->needs_operator = false;
    accident->sample_count = 0;
}

void accident_take_copy(struct accident *accident, uint32_t host)
{
    if (accident->copies[host] != NULL) {
        sim_disk_copy_free(accident->copies[host]);
    }
    accident->copies[host] = sim_disk_copy(accident->sim->hosts[host]);
}

struct accident *accident_new(struct cluster_sim *sim)
{
    struct accident *accident = memory_allocate_zeroed(sizeof *accident);
    accident->sim = sim;
    prng_init(&accident->prng, sim->swarm.seed ^ 0x6163636964656e74ull);
    return accident;
}

void accident_free(struct accident *accident)
{
    for (uint32_t host = 1; host <= SWARM_BROKERS_MAX; host++) {
        if (accident->copies[host] != NULL) {
            sim_disk_copy_free(accident->copies[host]);
        }
    }
    memory_free(accident->samples);
    memory_free(accident);
}

/* ---- False alarms ---- */

uint64_t accident_find_damaged_group(struct cluster_sim *sim, uint32_t host)
{
    struct broker *broker = sim_host_broker(sim->hosts[host]);
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        struct replica_manager *replicas = broker_shard_at(broker, i)->replicas;
        const struct replica_group *group = NULL;
        size_t position = 0;
        while (counter_read(&replica_stats(replicas)->groups_failed) > 0 &&
               (group = replica_group_next_failed(replicas, &position)) != NULL) {
            if (group->failure == REPLICA_DAMAGED) {
                return group->id;
            }
        }
    }
    return 0;
}

/* Returns whether the broker doubts its controller replica, as it does when it doubts all. */
static bool is_in_doubt(struct cluster_sim *sim, uint32_t host)
{
    struct broker *broker = sim_host_broker(sim->hosts[host]);
    const struct commit_checkpoint_entry *entry =
        broker == NULL ? NULL
                       : commit_checkpoint_find(broker_shard_at(broker, 0)->replicas->checkpoint,
                                                CLUSTER_CONTROLLER_GROUP_ID);
    return entry != NULL && entry->is_in_doubt;
}

void accident_allow_doubt(struct accident *accident, uint32_t host)
{
    accident->was_hit[host] = true;
}

void accident_check_alarms(struct accident *accident, uint32_t injured)
{
    struct cluster_sim *sim = accident->sim;
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        uint64_t raft_group_id = host == injured ? 0 : accident_find_damaged_group(sim, host);
        if (raft_group_id != 0) {
            sim_world_fail(sim->world, "false-alarm: broker %u finds group %lu damaged", host,
                           (unsigned long)raft_group_id);
        }
        if (!accident->was_hit[host] && is_in_doubt(sim, host)) {
            sim_world_fail(sim->world, "false-alarm: broker %u doubts its replicas", host);
        }
    }
}
