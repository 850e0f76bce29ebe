/* SPDX-License-Identifier: Apache-2.0
 *
 * atlas.c -- draws faults and injects them; each fault is a line in the world's log.
 *
 * An act that is scheduled with a lasting fault ends the fault, or atlas_calm() does, if that comes
 * first.  The simulation restarts hosts that were killed or lost their power.
 */
#include "cluster_sim/atlas.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/list.h"
#include "base/memory.h"
#include "broker/state/broker_process.h"
#include "cluster_sim/accident.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/missing_mount.h"
#include "cluster_sim/rest.h"
#include "cluster_sim/segment_damage.h"
#include "cluster_sim/signals.h"
#include "cluster_sim/wrong_clock.h"

#include <stdio.h>
#include <string.h>

#define MS 1000000ull
#define EXCUSE_NS (60000 * MS)
#define SECTOR_BYTES 512u
#define DAY_MS INT64_C(86400000)
#define AHEAD_DAYS_MAX 60
#define DELAY_CLOCK_HOST 1 /* the only host with clock faults while there are delay topics */
#define IN_SYNC_NS (2000 * MS)

struct atlas {
    struct cluster_sim *sim;
    bool is_on;
    bool is_scheduled;
    uint64_t faults;
    struct list reliefs;
    uint32_t injured;                 /* the host that lost its disk or a part of it; 0: none */
    bool is_wiped;                    /* the injured host lost its whole disk */
    bool replaces;                    /* an operator replaces one disk after the other */
    bool trusts_readiness;            /* the operator waits for /readyz, not for replicas in sync */
    uint64_t in_sync_since_ns;        /* since when all replicas count as in sync; 0: they do not */
    uint32_t ambushed;                /* the host of the current ambush */
    uint32_t replaced;                /* the host whose disk was replaced last; 0: none */
    char rot_path[SEGMENT_PATH_SIZE]; /* a file of the injured host with a flipped bit; "": none */
    uint64_t rot_position;
    size_t rot_bytes;           /* size of that file: compaction may replace it */
    uint32_t rot_length;        /* length of the damaged part */
    uint32_t rot_crc;           /* checksum of the damaged part */
    uint32_t swapped[2];        /* hosts with each other's disk; 0: none */
    struct sim_disk_copy *copy; /* a copy of the disk of a host; NULL: none */
    uint32_t copied;            /* the host of that copy */
    struct cluster_directory copied_directory;
    struct own_generations copied_generations;
    struct missing_mount mount;
    struct accident *accident;
    bool has_accident; /* it is still to come, or its wrong bytes are still there */
    bool is_old;       /* the injured host runs on its old copy and has not been refused yet */
    uint64_t excused_until_ns[SWARM_BROKERS_MAX + 1]; /* until when an injected disk fault explains
                                                         the end of a host's process */
    struct wrong_clock clocks[SWARM_BROKERS_MAX + 1];
};

/* An act that ends a fault later. */
struct relief {
    struct list_node node; /* link in the atlas until the act is due */
    struct atlas *atlas;
    uint32_t from;
    uint32_t to;
    void (*act)(struct atlas *atlas, uint32_t from, uint32_t to);
};

static uint32_t draw(struct atlas *atlas, uint32_t bound)
{
    return (uint32_t)prng_below(&atlas->sim->prng, bound);
}

static uint32_t draw_host(struct atlas *atlas)
{
    return 1 + draw(atlas, atlas->sim->swarm.brokers);
}

static uint32_t draw_client_host(struct atlas *atlas)
{
    return CLUSTER_SIM_FIRST_CLIENT_HOST + draw(atlas, atlas->sim->client_count);
}

static struct sim_host *host_at(struct atlas *atlas, uint32_t number)
{
    require(number > 0 && number <= atlas->sim->swarm.brokers);
    return atlas->sim->hosts[number];
}

static void relieve(void *context)
{
    struct relief *relief = context;
    list_remove(&relief->node);
    if (relief->atlas->is_on) {
        relief->act(relief->atlas, relief->from, relief->to);
    }
    memory_free(relief);
}

static void relieve_later(struct atlas *atlas, uint32_t from, uint32_t to, uint64_t delay_ns,
                          void (*act)(struct atlas *atlas, uint32_t from, uint32_t to))
{
    struct relief *relief = memory_allocate(sizeof *relief);
    *relief = (struct relief){.atlas = atlas, .from = from, .to = to, .act = act};
    list_node_init(&relief->node);
    list_append(&atlas->reliefs, &relief->node);
    sim_world_schedule(atlas->sim->world, sim_world_now_ns(atlas->sim->world) + delay_ns, relieve,
                       relief);
}

/* Draws how long a fault lasts: mostly short, sometimes longer than every timeout. */
static uint64_t draw_span_ns(struct atlas *atlas)
{
    uint32_t max_ms = draw(atlas, 5) == 0 ? 8000 : 1200;
    return (20 + draw(atlas, max_ms)) * MS;
}

/* ---- Processes and power ---- */

static void fault_kill(struct atlas *atlas)
{
    sim_host_kill(host_at(atlas, draw_host(atlas)));
}

/* Cuts the power only of a broker's host.  Clients ask every host that they know; one that stays
 * silent for good would cost them more time than the bounds of the later phases allow. */
static void cut_power(struct atlas *atlas, uint32_t host)
{
    if (!atlas->sim->is_out[host]) {
        sim_host_cut_power(host_at(atlas, host));
    }
}

static void fault_power(struct atlas *atlas)
{
    cut_power(atlas, draw_host(atlas));
}

static void fault_blackout(struct atlas *atlas)
{
    bool all = draw(atlas, 2) == 0;
    for (uint32_t i = 1; i <= atlas->sim->swarm.brokers; i++) {
        if (all || draw(atlas, 2) == 0) {
            cut_power(atlas, i);
        }
    }
}

static void fault_crash_point(struct atlas *atlas)
{
    enum sim_crash crash = draw(atlas, 2) == 0 ? SIM_CRASH_KILL : SIM_CRASH_POWER;
    sim_host_crash_at_operation(host_at(atlas, draw_host(atlas)), 1 + draw(atlas, 60), crash);
}

static void resume(struct atlas *atlas, uint32_t host, uint32_t unused)
{
    (void)unused;
    sim_host_resume(host_at(atlas, host));
}

static void fault_pause(struct atlas *atlas)
{
    uint32_t host = draw_host(atlas);
    sim_host_pause(host_at(atlas, host));
    relieve_later(atlas, host, 0, draw_span_ns(atlas), resume);
}

static void fault_restart(struct atlas *atlas)
{
    uint32_t host = draw_host(atlas);
    if (sim_host_state(host_at(atlas, host)) == SIM_HOST_RUNNING) {
        sim_host_terminate(host_at(atlas, host));
    }
}

/* ---- Network ---- */

static void heal(struct atlas *atlas, uint32_t from, uint32_t to)
{
    sim_network_heal(atlas->sim->world, from, to);
}

static void cut(struct atlas *atlas, uint32_t from, uint32_t to, uint64_t span_ns)
{
    if (from != to) {
        sim_network_cut(atlas->sim->world, from, to);
        relieve_later(atlas, from, to, span_ns, heal);
    }
}

static void fault_partition(struct atlas *atlas)
{
    uint32_t side =
        1 + draw(atlas, (1u << atlas->sim->swarm.brokers) - 2); /* some brokers, but not all */
    uint64_t span_ns = draw_span_ns(atlas);
    for (uint32_t i = 1; i <= atlas->sim->swarm.brokers; i++) {
        for (uint32_t j = 1; j <= atlas->sim->swarm.brokers; j++) {
            bool is_across = ((side >> (i - 1)) & 1) != ((side >> (j - 1)) & 1);
            if (is_across) {
                cut(atlas, i, j, span_ns);
            }
        }
    }
}

static void fault_one_way(struct atlas *atlas)
{
    cut(atlas, draw_host(atlas), draw_host(atlas), draw_span_ns(atlas));
}

static void fault_client_cut(struct atlas *atlas)
{
    uint32_t client = draw_client_host(atlas);
    uint32_t host = draw_host(atlas);
    uint64_t span_ns = draw_span_ns(atlas);
    uint32_t ways = 1 + draw(atlas, 3);
    if ((ways & 1) != 0) {
        cut(atlas, client, host, span_ns);
    }
    if ((ways & 2) != 0) {
        cut(atlas, host, client, span_ns);
    }
}

static void fault_reset(struct atlas *atlas)
{
    uint32_t other = draw(atlas, 2) == 0 ? draw_host(atlas) : draw_client_host(atlas);
    uint32_t host = draw_host(atlas);
    if (host != other) {
        (void)sim_network_reset(atlas->sim->world, host, other);
    }
}

static void fault_clog(struct atlas *atlas)
{
    uint32_t from = draw(atlas, 3) == 0 ? draw_client_host(atlas) : draw_host(atlas);
    uint32_t to = draw_host(atlas);
    if (from != to) {
        sim_network_clog(atlas->sim->world, from, to,
                         sim_world_now_ns(atlas->sim->world) + draw_span_ns(atlas));
    }
}

/* ---- Disks ---- */

static void excuse(struct atlas *atlas, uint32_t host)
{
    atlas->excused_until_ns[host] = sim_world_now_ns(atlas->sim->world) + EXCUSE_NS;
}

static void speed_up(struct atlas *atlas, uint32_t host, uint32_t unused)
{
    (void)unused;
    sim_disk_slow(host_at(atlas, host), 0);
}

static void fault_slow_disk(struct atlas *atlas)
{
    uint32_t host = draw_host(atlas);
    sim_disk_slow(host_at(atlas, host), (1 + draw(atlas, 300)) * MS);
    relieve_later(atlas, host, 0, draw_span_ns(atlas), speed_up);
}

static void make_room(struct atlas *atlas, uint32_t host, uint32_t unused)
{
    (void)unused;
    sim_disk_set_capacity(host_at(atlas, host), UINT64_C(1) << 40);
}

static void fault_full_disk(struct atlas *atlas)
{
    uint32_t host = draw_host(atlas);
    excuse(atlas, host);
    sim_disk_set_capacity(host_at(atlas, host),
                          sim_disk_used(host_at(atlas, host)) + draw(atlas, 65536));
    relieve_later(atlas, host, 0, draw_span_ns(atlas), make_room);
}

static bool has_disk_away(const struct atlas *atlas)
{
    return atlas->swapped[0] != 0 || atlas->mount.host != 0;
}

/* Returns whether the host may lose durable state now.  A leaving broker first moves its replicas
 * to others, and cannot do so without them. */
static bool may_injure(const struct atlas *atlas, uint32_t host)
{
    const struct cluster_sim *sim = atlas->sim;
    bool leaves = sim->crew != NULL && !sim_crew_is_idle(sim->crew);
    return atlas->injured == 0 && !has_disk_away(atlas) && swarm_bears_a_loss(&sim->swarm) &&
           !sim->is_out[host] && !leaves;
}

static void fault_disk_error(struct atlas *atlas)
{
    bool is_read = draw(atlas, 2) == 0;
    uint32_t host = draw_host(atlas);
    if (is_read) {
        if (!may_injure(atlas, host)) {
            return;
        }
        atlas->injured = host;
    }
    excuse(atlas, host);
    sim_disk_fault(host_at(atlas, host), is_read ? SIM_DISK_READ_FAILS : SIM_DISK_WRITE_FAILS, "");
}

/* ---- Another broker's disk ---- */

static void exchange_disks(struct atlas *atlas, uint32_t one, uint32_t other)
{
    sim_host_kill(host_at(atlas, one));
    sim_host_kill(host_at(atlas, other));
    sim_host_swap_disks(host_at(atlas, one), host_at(atlas, other));
}

static void swap_back(struct atlas *atlas, uint32_t one, uint32_t other)
{
    if (one != 0 && atlas->swapped[0] == one && atlas->swapped[1] == other) {
        exchange_disks(atlas, one, other);
        atlas->swapped[0] = 0;
    }
}

/* Swaps the disks of two brokers, which must both refuse to start.  No data is lost. */
static void fault_swap(struct atlas *atlas)
{
    uint32_t one = draw_host(atlas);
    uint32_t other = draw_host(atlas);
    uint64_t span_ns = draw_span_ns(atlas);
    if (one == other || atlas->injured != 0 || has_disk_away(atlas)) {
        return;
    }
    excuse(atlas, one);
    excuse(atlas, other);
    exchange_disks(atlas, one, other);
    atlas->swapped[0] = one;
    atlas->swapped[1] = other;
    relieve_later(atlas, one, other, span_ns, swap_back);
}

static void check_swapped(struct atlas *atlas)
{
    for (uint32_t i = 0; atlas->swapped[0] != 0 && i < 2; i++) {
        if (sim_host_state(host_at(atlas, atlas->swapped[i])) == SIM_HOST_RUNNING) {
            sim_world_fail(atlas->sim->world,
                           "foreign-directory: broker %u runs with the data directory of broker %u",
                           atlas->swapped[i], atlas->swapped[1 - i]);
        }
    }
}

/* A start with --init loses the disk for a while, and its return needs the newest feature level. */
static void fault_unmounted(struct atlas *atlas)
{
    uint32_t host = draw_host(atlas);
    if (atlas->injured != 0 || has_disk_away(atlas) || !missing_mount_may_begin(atlas->sim, host)) {
        return;
    }
    bool inits =
        draw(atlas, 3) != 0 && may_injure(atlas, host) && !atlas->sim->swarm.has[SWARM_UPGRADE];
    missing_mount_begin(&atlas->mount, atlas->sim, host, inits, 3 * draw_span_ns(atlas));
    if (inits) {
        atlas->injured = host;
        atlas->is_wiped = true;
        accident_allow_doubt(atlas->accident, host);
    }
}

/* ---- Damaged bytes ---- */

static void fault_rot(struct atlas *atlas)
{
    uint32_t number = draw_host(atlas);
    char path[SEGMENT_PATH_SIZE];
    if (!may_injure(atlas, number) ||
        !segment_draw_closed(host_at(atlas, number), &atlas->sim->prng, path)) {
        return;
    }
    struct buf *file = sim_disk_read(host_at(atlas, number), path);
    if (file->length_bytes <= BATCH_OFFSET_BYTES) {
        buf_release(file); /* an installed snapshot may leave an empty segment for a while */
        return;
    }
    do {
        atlas->rot_position = prng_below(&atlas->sim->prng, file->length_bytes);
    } while (segment_byte_is_base_offset(file, atlas->rot_position));
    uint8_t byte = file->data[atlas->rot_position] ^ (uint8_t)(1u << draw(atlas, 8));
    atlas->rot_length = 1;
    atlas->rot_crc = crc32c(0, &byte, 1);
    memcpy(atlas->rot_path, path, sizeof atlas->rot_path);
    atlas->rot_bytes = file->length_bytes;
    buf_release(file);
    sim_disk_set_byte(host_at(atlas, number), atlas->rot_path, atlas->rot_position, byte);
    sim_world_trace(atlas->sim->world, "host %u: byte %lu of %s is rotten", number,
                    (unsigned long)atlas->rot_position, atlas->rot_path);
    atlas->injured = number;
    atlas->sim->history.has_rot = true;
}

/* Writes the damaged sectors of a file to the disk. */
static void damage(struct atlas *atlas, uint32_t number, const char *path, const struct buf *file,
                   const uint8_t *image, const char *what)
{
    size_t first = file->length_bytes;
    size_t end = 0;
    for (size_t i = 0; i < file->length_bytes; i++) {
        if (file->data[i] != image[i]) {
            first = i < first ? i : first;
            end = i + 1;
            sim_disk_set_byte(host_at(atlas, number), path, i, image[i]);
        }
    }
    ensure(first < end);
    (void)snprintf(atlas->rot_path, sizeof atlas->rot_path, "%s", path);
    atlas->rot_bytes = file->length_bytes;
    atlas->rot_position = first;
    atlas->rot_length = (uint32_t)(end - first);
    atlas->rot_crc = crc32c(0, image + first, atlas->rot_length);
    atlas->injured = number;
    atlas->sim->history.has_rot = true;
    sim_world_trace(atlas->sim->world,
                    "host %u: bytes [%lu, %lu) of %s are not what was written: %s", number,
                    (unsigned long)first, (unsigned long)end, path, what);
}

/* Zeroes a sector, as if its write had been lost.  A stray write also puts the sector at another
 * place of the file. */
static void lose_sector(struct atlas *atlas, bool is_stray)
{
    uint32_t number = draw_host(atlas);
    char path[SEGMENT_PATH_SIZE];
    if (!may_injure(atlas, number) ||
        !segment_draw_closed(host_at(atlas, number), &atlas->sim->prng, path)) {
        return;
    }
    struct buf *file = sim_disk_read(host_at(atlas, number), path);
    uint32_t sectors = (uint32_t)(file->length_bytes / SECTOR_BYTES); /* without the rest */
    if (sectors >= 2) {
        uint8_t *image = memory_allocate(file->length_bytes);
        memcpy(image, file->data, file->length_bytes);
        size_t meant = (size_t)draw(atlas, sectors) * SECTOR_BYTES;
        size_t there = (size_t)draw(atlas, sectors) * SECTOR_BYTES;
        memset(image + meant, 0, SECTOR_BYTES);
        if (is_stray) {
            memcpy(image + there, file->data + meant, SECTOR_BYTES);
        }
        if (segment_damage_is_visible(file, image)) {
            damage(atlas, number, path, file, image,
                   is_stray ? "a write went astray" : "a write was lost");
        }
        memory_free(image);
    }
    buf_release(file);
}

static void fault_lost_write(struct atlas *atlas)
{
    lose_sector(atlas, false);
}

static void fault_stray_write(struct atlas *atlas)
{
    lose_sector(atlas, true);
}

static bool has_rot(const struct atlas *atlas)
{
    if (atlas->rot_path[0] == 0) {
        return false;
    }
    struct buf *file = sim_disk_read(atlas->sim->hosts[atlas->injured], atlas->rot_path);
    bool is_there =
        file != NULL && atlas->rot_bytes == file->length_bytes &&
        crc32c(0, file->data + atlas->rot_position, atlas->rot_length) == atlas->rot_crc;
    buf_release(file);
    return is_there;
}

void atlas_fail_sync(struct atlas *atlas, uint32_t host, const char *part)
{
    excuse(atlas, host);
    sim_disk_fault(host_at(atlas, host), SIM_DISK_SYNC_FAILS, part);
}

static void fault_sync_error(struct atlas *atlas)
{
    atlas_fail_sync(atlas, draw_host(atlas), "");
}

static void fault_wipe(struct atlas *atlas)
{
    uint32_t voters = atlas->sim->swarm.controllers;
    if (atlas->injured != 0 || has_disk_away(atlas) || voters == atlas->sim->swarm.brokers) {
        return;
    }
    uint32_t host = voters + 1 + draw(atlas, atlas->sim->swarm.brokers - voters);
    sim_host_kill(host_at(atlas, host));
    sim_host_wipe(host_at(atlas, host));
    atlas->injured = host;
    atlas->is_wiped = true;
    check_raft_injured(atlas->sim->raft, host);
}

/* Delayed records are on time only while most clocks are right. */
static uint32_t draw_clock_host(struct atlas *atlas)
{
    return atlas->sim->swarm.has[SWARM_DELAY] ? DELAY_CLOCK_HOST : draw_host(atlas);
}

static void set_back(struct atlas *atlas, uint32_t host, uint32_t unused)
{
    (void)unused;
    wrong_clock_set_ahead(&atlas->clocks[host], host_at(atlas, host), 0);
}

/* Sets the clock further ahead than any retention time. */
static void put_ahead(struct atlas *atlas, uint32_t host, uint64_t span_ns)
{
    if (atlas->clocks[host].ahead_ms == 0) {
        int64_t ahead_ms = (int64_t)(1 + draw(atlas, AHEAD_DAYS_MAX)) * DAY_MS;
        wrong_clock_set_ahead(&atlas->clocks[host], host_at(atlas, host), ahead_ms);
        relieve_later(atlas, host, 0, span_ns, set_back);
    }
}

/* Moves a wall clock far ahead, as a broken time server does, or a person who sets a clock. */
static void fault_clock_ahead(struct atlas *atlas)
{
    uint32_t host = draw_clock_host(atlas);
    put_ahead(atlas, host, draw_span_ns(atlas));
}

/* Sets the clock of a new machine wrong, which may serve for a while before a time server corrects
 * it. */
static void start_clock_anew(struct atlas *atlas, uint32_t host)
{
    if (atlas->sim->swarm.has[SWARM_CLOCK_AHEAD] && draw(atlas, 2) == 0 &&
        (host == DELAY_CLOCK_HOST || !atlas->sim->swarm.has[SWARM_DELAY])) {
        put_ahead(atlas, host, (5000 + draw(atlas, 15000)) * MS);
    }
}

/* Returns whether the cluster reports that the next disk may be replaced.  An operator who waits
 * for replicas in sync looks twice, and only at brokers without a vote on the controllers; /readyz
 * knows of those votes as well. */
static bool is_told_to_go_on(struct atlas *atlas, uint32_t host)
{
    uint64_t now_ns = sim_world_now_ns(atlas->sim->world);
    if (atlas->trusts_readiness || host <= atlas->sim->swarm.controllers) {
        return signals_all_ready(atlas->sim);
    }
    if (!signals_all_in_sync(atlas->sim, draw_host(atlas))) {
        atlas->in_sync_since_ns = 0;
        return false;
    }
    atlas->in_sync_since_ns = atlas->in_sync_since_ns == 0 ? now_ns : atlas->in_sync_since_ns;
    return now_ns - atlas->in_sync_since_ns >= IN_SYNC_NS;
}

/* Replaces the next disk as soon as the cluster reports that the last one is whole, right or
 * wrong.  Only the latest loss excuses missing data. */
static void replace_next(struct atlas *atlas)
{
    uint32_t host = atlas->replaced % atlas->sim->swarm.brokers + 1;
    bool is_ours = atlas->injured == 0 || (atlas->is_wiped && atlas->injured == atlas->replaced &&
                                           !accident_is_on(atlas->accident));
    if (!is_ours || has_disk_away(atlas) || !is_told_to_go_on(atlas, host)) {
        return;
    }
    sim_world_trace(atlas->sim->world, "all seems well: the disk of host %u is replaced", host);
    sim_host_kill(host_at(atlas, host));
    sim_host_wipe(host_at(atlas, host));
    start_clock_anew(atlas, host);
    atlas->in_sync_since_ns = 0;
    atlas->replaced = host;
    atlas->injured = host;
    atlas->is_wiped = true;
    check_raft_injured(atlas->sim->raft, host);
}

static void fault_replace(struct atlas *atlas)
{
    atlas->replaces = draw(atlas, 4) != 0;
}

/* ---- An older copy ---- */

static bool is_judged_old(struct atlas *atlas, uint32_t judge)
{
    struct broker *broker = sim_host_broker(host_at(atlas, judge));
    bool is_old = broker != NULL;
    for (uint32_t i = 0; is_old && i < broker_shard_count(broker); i++) {
        const struct broker_shard *shard = broker_shard_at(broker, i);
        struct witness witness = {judge, broker->own_directory.id};
        is_old = cluster_directory_judge(shard->metadata, atlas->copied,
                                         &atlas->copied_directory) == CLUSTER_DIRECTORY_OLD_COPY ||
                 generations_find(&shard->generations, atlas->copied, &atlas->copied_directory.id) >
                     own_generation_for(&atlas->copied_generations, &witness) +
                         1; /* one may be under way */
    }
    return is_old;
}

static void take_copy(struct atlas *atlas, uint32_t host)
{
    struct broker *broker = sim_host_broker(host_at(atlas, host));
    if (broker == NULL || !broker->has_joined) {
        return;
    }
    atlas->copy = sim_disk_copy(host_at(atlas, host));
    atlas->copied = host;
    atlas->copied_directory = broker->own_directory;
    own_generations_copy(&atlas->copied_generations, &broker->own_generations);
    sim_world_trace(atlas->sim->world, "host %u: its disk is copied", host);
}

/* Restores an old copy of the disk of a broker without a vote on the controllers.  The copy is
 * older than the broker's last start or generation, and all other brokers know that; without such a
 * witness nothing is promised (design/membership.md).  No other fault comes until the broker is
 * refused. */
static void fault_old_copy(struct atlas *atlas)
{
    uint32_t voters = atlas->sim->swarm.controllers;
    if (voters == atlas->sim->swarm.brokers) {
        return;
    }
    if (atlas->copy == NULL) {
        take_copy(atlas, voters + 1 + draw(atlas, atlas->sim->swarm.brokers - voters));
        return;
    }
    for (uint32_t i = 1; i <= atlas->sim->swarm.brokers; i++) {
        if (i != atlas->copied && !is_judged_old(atlas, i)) {
            return;
        }
    }
    if (!may_injure(atlas, atlas->copied)) {
        return;
    }
    sim_host_kill(host_at(atlas, atlas->copied));
    sim_disk_restore(host_at(atlas, atlas->copied), atlas->copy);
    sim_disk_copy_free(atlas->copy);
    atlas->copy = NULL;
    atlas->is_old = true;
    atlas->injured = atlas->copied;
    check_raft_injured(atlas->sim->raft, atlas->copied);
    sim_world_trace(atlas->sim->world, "host %u: it has the copy of its disk", atlas->copied);
}

/* Returns whether the reason names the copy's true fault.  After an accident the broker may have
 * registered with a new directory id, and the copy then counts as replaced. */
static bool is_true_refusal(struct atlas *atlas, const char *reason)
{
    bool is_replaced = false;
    for (uint32_t i = 1; i <= atlas->sim->swarm.brokers; i++) {
        struct broker *judge = sim_host_broker(host_at(atlas, i));
        is_replaced |= judge != NULL && cluster_directory_judge(
                                            broker_shard_at(judge, 0)->metadata, atlas->copied,
                                            &atlas->copied_directory) == CLUSTER_DIRECTORY_REPLACED;
    }
    return strstr(reason, "older copy") != NULL ||
           (is_replaced && strstr(reason, "started with another data directory") != NULL);
}

/* Waits until the broker refuses its old copy, then gives it an empty disk.  A broker without
 * replicas may run on once it knows all metadata. */
static void watch_old_copy(struct atlas *atlas)
{
    struct sim_host *host = host_at(atlas, atlas->injured);
    enum sim_host_state state = sim_host_state(host);
    excuse(atlas, atlas->injured);
    if (rest_host_is_whole(atlas->sim, atlas->injured) &&
        rest_host_knows_the_metadata(atlas->sim, atlas->injured)) {
        sim_world_fail(atlas->sim->world, "old-copy: broker %u runs with an old copy of its disk",
                       atlas->injured);
        return;
    }
    if ((state == SIM_HOST_OFF || state == SIM_HOST_IDLE) &&
        sim_host_end(host) == SIM_END_ABANDONED &&
        is_true_refusal(atlas, sim_host_end_reason(host))) {
        sim_host_wipe(host);
        atlas->is_old = false;
        atlas->is_wiped = true;
        check_raft_injured(atlas->sim->raft, atlas->injured);
        sim_world_trace(atlas->sim->world, "host %u: its old copy was found out", atlas->injured);
    }
}

/* ---- Accidents with files ---- */

static void fault_accident(struct atlas *atlas)
{
    uint32_t host = draw_host(atlas);
    if (draw(atlas, 3) == 0 && !has_disk_away(atlas)) {
        for (uint32_t i = 1; i <= atlas->sim->swarm.brokers; i++) {
            accident_take_copy(atlas->accident, i);
        }
    } else if (may_injure(atlas, host)) {
        atlas->injured = host;
        atlas->is_wiped = true;
        accident_begin(atlas->accident, host);
    }
}

static void watch_accident(struct atlas *atlas)
{
    atlas->has_accident = accident_watch(atlas->accident);
}

/* ---- Clocks ---- */

static void fault_wall_jump(struct atlas *atlas)
{
    int64_t by_ms = (int64_t)draw(atlas, 120000) - 60000;
    uint32_t host = draw_clock_host(atlas);
    wrong_clock_jump(&atlas->clocks[host], host_at(atlas, host), by_ms);
}

bool atlas_correct_clock(struct atlas *atlas)
{
    return wrong_clock_correct(&atlas->clocks[DELAY_CLOCK_HOST], host_at(atlas, DELAY_CLOCK_HOST));
}

/* ---- The atlas ---- */

static void fault_topic_churn(struct atlas *atlas)
{
    sim_admin_churn(atlas->sim->admin, draw(atlas, 4) != 0);
}

static void fault_move(struct atlas *atlas)
{
    sim_mover_move(atlas->sim->mover, draw(atlas, 4) != 0);
}

static void fault_configs(struct atlas *atlas)
{
    sim_curator_alter(atlas->sim->curator, draw(atlas, 4) != 0);
}

static void fault_join(struct atlas *atlas)
{
    sim_crew_work(atlas->sim->crew, draw(atlas, 5) != 0);
}

static void fault_trim(struct atlas *atlas)
{
    sim_curator_trim(atlas->sim->curator, draw(atlas, 4) != 0);
}

typedef void (*fault_act)(struct atlas *atlas);

/* NULL: the fault lasts from the start of the world to its end. */
static const fault_act fault_acts[SWARM_FAULT_KINDS] = {
    [SWARM_KILL] = fault_kill,
    [SWARM_POWER] = fault_power,
    [SWARM_BLACKOUT] = fault_blackout,
    [SWARM_CRASH_POINT] = fault_crash_point,
    [SWARM_PAUSE] = fault_pause,
    [SWARM_PARTITION] = fault_partition,
    [SWARM_ONE_WAY] = fault_one_way,
    [SWARM_CLIENT_CUT] = fault_client_cut,
    [SWARM_RESET] = fault_reset,
    [SWARM_CLOG] = fault_clog,
    [SWARM_SLOW_DISK] = fault_slow_disk,
    [SWARM_FULL_DISK] = fault_full_disk,
    [SWARM_DISK_ERROR] = fault_disk_error,
    [SWARM_WALL_JUMP] = fault_wall_jump,
    [SWARM_RESTART] = fault_restart,
    [SWARM_WIPE] = fault_wipe,
    [SWARM_TOPIC_CHURN] = fault_topic_churn,
    [SWARM_SYNC_ERROR] = fault_sync_error,
    [SWARM_MOVE] = fault_move,
    [SWARM_ROT] = fault_rot,
    [SWARM_SWAP] = fault_swap,
    [SWARM_CONFIGS] = fault_configs,
    [SWARM_TRIM] = fault_trim,
    [SWARM_JOIN] = fault_join,
    [SWARM_LOST_WRITE] = fault_lost_write,
    [SWARM_STRAY_WRITE] = fault_stray_write,
    [SWARM_OLD_COPY] = fault_old_copy,
    [SWARM_CLOCK_AHEAD] = fault_clock_ahead,
    [SWARM_REPLACE] = fault_replace,
    [SWARM_ACCIDENT] = fault_accident,
    [SWARM_UNMOUNTED] = fault_unmounted,
};

static void strike(void *context);

static void strike_later(struct atlas *atlas)
{
    uint64_t delay_ns = (1 + draw(atlas, 2 * atlas->sim->swarm.fault_mean_ms)) * MS;
    atlas->is_scheduled = true;
    sim_world_schedule(atlas->sim->world, sim_world_now_ns(atlas->sim->world) + delay_ns, strike,
                       atlas);
}

static void strike(void *context)
{
    struct atlas *atlas = context;
    enum swarm_fault chosen = SWARM_FAULT_KINDS;
    uint32_t seen = 0;
    atlas->is_scheduled = false;
    if (!atlas->is_on) {
        return;
    }
    for (uint32_t i = 0; !atlas->is_old && i < SWARM_FAULT_KINDS; i++) {
        if (atlas->sim->swarm.has[i] && fault_acts[i] != NULL && draw(atlas, ++seen) == 0) {
            chosen = (enum swarm_fault)i;
        }
    }
    if (chosen != SWARM_FAULT_KINDS) {
        sim_world_trace(atlas->sim->world, "fault %s", swarm_fault_name(chosen));
        atlas->faults++;
        check_raft_fault(atlas->sim->raft, fault_acts[chosen], atlas);
    }
    strike_later(atlas);
}

/* Restarts all brokers, so that the next leaders begin with a snapshot; or stops one broker, or
 * cuts it off from the others but not from its clients. */
static void fault_ambush(struct atlas *atlas)
{
    uint32_t host = atlas->ambushed;
    uint32_t kind = draw(atlas, 8);
    uint64_t span_ns = (20 + draw(atlas, 5000)) * MS;
    for (uint32_t i = 1; i <= atlas->sim->swarm.brokers; i++) {
        if (kind == 0 && sim_host_state(host_at(atlas, i)) == SIM_HOST_RUNNING) {
            sim_host_terminate(host_at(atlas, i));
        } else if (kind == 1 && i == host) {
            cut_power(atlas, host);
        } else if (kind == 2 && i == host) {
            sim_host_pause(host_at(atlas, host));
            relieve_later(atlas, host, 0, span_ns, resume);
        } else if (kind == 3 || kind == 4) {
            cut(atlas, host, i, span_ns);
            cut(atlas, i, host, span_ns);
        } else if (kind > 4 && draw(atlas, 2) == 0) {
            cut(atlas, kind == 5 ? i : host, kind == 5 ? host : i, span_ns);
        }
    }
}

static void spring(struct atlas *atlas, uint32_t host, uint32_t unused)
{
    (void)unused;
    if (!atlas->is_old) {
        sim_world_trace(atlas->sim->world, "fault ambush of broker %u", host);
        atlas->faults++;
        atlas->ambushed = host;
        check_raft_fault(atlas->sim->raft, fault_ambush, atlas);
    }
}

void atlas_ambush(struct atlas *atlas, uint32_t host)
{
    relieve_later(atlas, host, 0, draw(atlas, 50000u << draw(atlas, 11)), spring);
}

struct atlas *atlas_new(struct cluster_sim *sim)
{
    struct atlas *atlas = memory_allocate_zeroed(sizeof *atlas);
    atlas->sim = sim;
    atlas->accident = accident_new(sim);
    list_init(&atlas->reliefs);
    return atlas;
}

void atlas_free(struct atlas *atlas)
{
    struct list_node *node;
    while ((node = list_take_first(&atlas->reliefs)) != NULL) {
        memory_free(
            container_of(node, struct relief, node)); /* the run ended before the act was due */
    }
    if (atlas->copy != NULL) {
        sim_disk_copy_free(atlas->copy);
    }
    accident_free(atlas->accident);
    memory_free(atlas);
}

void atlas_begin(struct atlas *atlas)
{
    require(!atlas->is_on && !atlas->is_scheduled);
    atlas->is_on = true;
    if (atlas->sim->swarm.has[SWARM_REPLACE]) {
        atlas->replaces = true;
        atlas->trusts_readiness = draw(atlas, 2) == 0;
    }
    strike_later(atlas);
}

void atlas_calm(struct atlas *atlas)
{
    struct sim_network_options network = sim_world_options_calm(0).network;
    struct sim_disk_options disk = sim_world_options_calm(0).disk;
    atlas->is_on = false;
    swap_back(atlas, atlas->swapped[0], atlas->swapped[1]);
    sim_network_heal_all(atlas->sim->world);
    sim_network_set_options(atlas->sim->world, &network);
    for (uint32_t i = 1; i <= atlas->sim->swarm.brokers; i++) {
        struct sim_host *host = host_at(atlas, i);
        sim_host_resume(host);
        sim_host_crash_at_operation(host, 0, SIM_CRASH_KILL);
        sim_disk_slow(host, 0);
        sim_disk_drop_faults(host);
        sim_disk_set_options(host, &disk);
        sim_disk_set_capacity(host, UINT64_C(1) << 40);
        set_back(atlas, i, 0);
    }
    sim_admin_churn(atlas->sim->admin, false);
    if (atlas->sim->mover != NULL) {
        sim_mover_move(atlas->sim->mover, false);
    }
    if (atlas->sim->curator != NULL) {
        sim_curator_alter(atlas->sim->curator, false);
        sim_curator_trim(atlas->sim->curator, false);
    }
    if (atlas->sim->crew != NULL) {
        sim_crew_work(atlas->sim->crew, false);
    }
    atlas_watch(atlas);
}

bool atlas_excuses(const struct atlas *atlas, uint32_t host)
{
    return sim_world_now_ns(atlas->sim->world) < atlas->excused_until_ns[host] ||
           accident_excuses(atlas->accident, host) ||
           missing_mount_excuses(&atlas->mount, atlas->sim, host);
}

bool atlas_has_injured(const struct atlas *atlas)
{
    return atlas->injured != 0;
}

bool atlas_awaits_refusal(const struct atlas *atlas)
{
    return atlas->is_old;
}

bool atlas_has_wiped(const struct atlas *atlas)
{
    return atlas->injured != 0 && atlas->is_wiped;
}

static void watch_mount(struct atlas *atlas)
{
    missing_mount_watch(&atlas->mount, atlas->sim, !atlas->is_on);
}

void atlas_watch(struct atlas *atlas)
{
    check_swapped(atlas);
    if (atlas->mount.host != 0) {
        check_raft_fault(atlas->sim->raft, watch_mount, atlas);
        return;
    }
    if (atlas->is_old) {
        watch_old_copy(atlas);
        return;
    }
    if (atlas->is_on && atlas->replaces) {
        check_raft_fault(atlas->sim->raft, replace_next, atlas);
    }
    if (atlas->injured != 0) {
        check_raft_fault(atlas->sim->raft, watch_accident, atlas);
    }
    accident_check_alarms(atlas->accident, atlas->injured);
    if (atlas->injured != 0 && !atlas->has_accident &&
        !sim_disk_has_fault(host_at(atlas, atlas->injured)) && !has_rot(atlas) &&
        rest_host_is_whole(atlas->sim, atlas->injured) &&
        !rest_vote_is_missing(atlas->sim, atlas->injured) &&
        accident_find_damaged_group(atlas->sim, atlas->injured) == 0) {
        sim_world_trace(atlas->sim->world, "host %u is whole again", atlas->injured);
        atlas->injured = 0;
        atlas->is_wiped = false;
        atlas->rot_path[0] = 0;
        accident_end(atlas->accident);
        atlas->sim->history.has_rot = false;
    }
}

uint64_t atlas_faults(const struct atlas *atlas)
{
    return atlas->faults;
}
