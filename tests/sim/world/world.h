/* SPDX-License-Identifier: Apache-2.0
 *
 * world.h -- a cluster of whole brokers in one thread.  The world implements the headers of src/io
 * and base/memory.h a second time, and all other modules are linked unchanged.
 *
 * A world has hosts.  A host has a disk, a clock, an address (127.0.0.<number>) and at most one
 * process: a broker with all its shards, or a client, which is a loop for the test's own code.
 * Every change is an event in one heap.  sim_world_step() takes the next event and sets the time to
 * it, so waiting costs nothing.  The seed decides every random choice, such as the delay of a
 * packet.  The same seed and the same calls give the same events, and sim_world_digest() proves it.
 *
 * The world is true to life in these points.  Turns of a shard run as io/loop.h says.  A worker's
 * blocking calls take time while the shards continue, and flushes run step by step beside the
 * loop.  Streams keep their order, have bounded windows and end as TCP ends them.  Written data is
 * durable only after a sync.  The world has no TLS, name servers, limits on descriptors, or two
 * threads inside one function.
 *
 * A process ends alone by broker_abandon() or a kill: its memory goes, its disk stays.  A failed
 * assertion, memory left over after a clean end, and memory freed twice are findings:
 * sim_world_failure() returns their text, and sim_world_step() refuses to go on.
 *
 * Only one world exists at a time, because the code under test calls io without naming a world.
 *
 * Locality: one thread.  None of these functions is called from inside a broker.  Client code and
 * scheduled acts may call all but sim_world_step(), sim_world_run_until() and sim_world_free().
 */
#ifndef TESTS_SIM_WORLD_WORLD_H
#define TESTS_SIM_WORLD_WORLD_H

#include "base/buf.h"
#include "base/prng.h"
#include "broker/config/config.h"
#include "io/loop.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

struct broker;
struct sim_host;
struct sim_world;

#define SIM_HOSTS_MAX 60

/* ---- The world ---- */

/* Chances are in millionths, durations in nanoseconds. */
#define SIM_CERTAIN 1000000u

struct sim_network_options {
    uint64_t delay_min_ns; /* delay of one packet in one direction, drawn for each; packets keep
                                their order */
    uint64_t delay_max_ns;
    uint32_t slow_ppm; /* a packet is late by up to slow_max_ns, and all behind it */
    uint64_t slow_max_ns;
    uint32_t reset_ppm;        /* a packet meets a reset of its connection instead */
    uint32_t window_min_bytes; /* bytes that a connection holds between two processes, drawn for
                                    each */
    uint32_t window_max_bytes;
    uint32_t cut_one_in; /* one packet in this many ends at a random byte */
    /* Faults of whole RaftFrame requests between brokers.  A byte stream never loses, repeats or
     * reorders them, but the consensus core must bear such messages. */
    uint32_t frame_drop_ppm;
    uint32_t frame_repeat_ppm;
    uint32_t frame_late_ppm; /* overtaken by up to frame_late_max later frames */
    uint32_t frame_late_max;
};

struct sim_disk_options {
    uint64_t capacity_bytes; /* 0: a terabyte */
    uint64_t write_min_ns;   /* of a read, write or change of names */
    uint64_t write_max_ns;
    uint64_t sync_min_ns;
    uint64_t sync_max_ns;
    uint32_t slow_ppm; /* an operation takes up to slow_max_ns */
    uint64_t slow_max_ns;
    uint32_t cached_ppm;      /* a read takes no time: all of it is in the page cache */
    uint32_t uncached_ppm;    /* io_file_read_cached finds nothing in the page cache */
    uint32_t write_fails_ppm; /* EIO */
    uint32_t sync_fails_ppm;  /* EIO; the dirty pages count as clean now, and are lost or written by
                                 chance */
    uint32_t read_fails_ppm;  /* EIO */
};

struct sim_clock_options {
    uint32_t drift_max_ppm;     /* each host's monotonic clock runs off by up to this */
    int64_t wall_off_max_ms;    /* each host's wall clock is off by up to this at first */
    uint64_t wall_jump_mean_ns; /* between jumps of up to wall_off_max_ms on some host; 0: none */
};

struct sim_world_options {
    uint64_t seed;
    struct sim_network_options network;
    struct sim_disk_options disk;
    struct sim_clock_options clock;
    /* A turn of a loop starts up to turn_late_max_ns after its cause and keeps the shard busy for
     * turn_cost_min_ns to turn_cost_max_ns; an io_loop_again() comes no sooner. */
    uint64_t turn_late_max_ns;
    uint64_t turn_cost_min_ns;
    uint64_t turn_cost_max_ns;
    uint32_t log_bytes; /* of each host's last log lines that are kept; 0: 256 KiB */
    bool is_verbose;    /* every log line to standard error at once */
    bool keeps_debug_lines;
};

/* A calm world: a fast network and disk, no faults, exact clocks. */
struct sim_world_options sim_world_options_calm(uint64_t seed);
/* Delays, drift, windows, rare mangled frames, slow disk operations: each drawn from the seed, all
 * within what a correct cluster must serve through without ending a process.  Disk errors are left
 * at zero: they end the process they meet. */
struct sim_world_options sim_world_options_rough(uint64_t seed);

/* One at a time. */
struct sim_world *sim_world_new(const struct sim_world_options *options);
/* Kills all running processes first. */
void sim_world_free(struct sim_world *world);

/* Runs exactly one event: a turn of one shard, an arrival, the end of a disk operation, or an act.
 * Returns false when no event is left, or when sim_world_failure() holds a text. */
bool sim_world_step(struct sim_world *world);
/* For checkers, between events.  The first function returns a bit for each host whose process
 * turned, started or ended since the last call.  The second returns a bit for each shard of such a
 * host that turned, or all bits after any other act.  All other shards are unchanged, because no
 * shard touches another one's objects. */
uint64_t sim_world_take_stirred(struct sim_world *world);
uint32_t sim_host_take_stirred(struct sim_host *host);
/* Steps until the time has come (true), or until the world has failed or has no event left (false).
 */
bool sim_world_run_until(struct sim_world *world, uint64_t now_ns);
/* Returns the true time since the world began; hosts see it through their clocks. */
uint64_t sim_world_now_ns(const struct sim_world *world);
uint64_t sim_world_steps(const struct sim_world *world);
/* Returns a running hash of all events and log lines: equal seeds and calls give equal digests. */
uint64_t sim_world_digest(const struct sim_world *world);
/* Adds a value of the test to the digest. */
void sim_world_note(struct sim_world *world, uint64_t value);
/* Returns the first finding with its host and simulated time, or NULL. */
const char *sim_world_failure(const struct sim_world *world);
/* Reports a finding of a checker; only the first one counts. */
void sim_world_fail(struct sim_world *world, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns the test's own generator, so that its draws change nothing else in the world. */
struct prng *sim_world_prng(struct sim_world *world);

/* Calls run once, at the time or as soon as possible, between events, outside all processes. */
void sim_world_schedule(struct sim_world *world, uint64_t now_ns, void (*run)(void *context),
                        void *context);

/* Prints the kept log lines of all hosts in order of simulated time. */
void sim_world_print_log(const struct sim_world *world, FILE *file);
/* Adds a line of the test to the log, for an act on the world. */
void sim_world_trace(struct sim_world *world, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- Hosts and their processes ---- */

enum sim_host_state {
    SIM_HOST_OFF,      /* no power: silence */
    SIM_HOST_IDLE,     /* power, no process: connections are refused */
    SIM_HOST_STARTING, /* broker_start() has not returned */
    SIM_HOST_RUNNING,
    SIM_HOST_STOPPING, /* asked to end, not ended */
};

enum sim_end {
    SIM_END_NONE,      /* no process has ended here yet */
    SIM_END_CLEAN,     /* after sim_host_terminate(), exit status 0 */
    SIM_END_REFUSED,   /* broker_start() returned NULL; the reason is its error */
    SIM_END_ABANDONED, /* broker_abandon(); the reason is its line */
    SIM_END_KILLED,
    SIM_END_POWER_CUT,
};

/* number: 1 to SIM_HOSTS_MAX, also the last byte of its address; not taken yet.  Idle. */
struct sim_host *sim_host_new(struct sim_world *world, uint32_t number);
/* Makes host <base + number of the original>, with the original's address and a copy of its disk.
 * The clone reaches only the bucket, and the clones of the same base. */
struct sim_host *sim_host_clone(const struct sim_host *original, uint32_t base);
struct sim_host *sim_host_at(struct sim_world *world, uint32_t number); /* NULL: none */
uint32_t sim_host_number(const struct sim_host *host);
const char *sim_host_address(const struct sim_host *host); /* "127.0.0.3" */

/* A config for broker <number> on a host of its own: ports 9092 (clients) and 9192 (brokers),
 * data in "data", hosts 1 to controller_count as the controllers.  The caller may change it and
 * ends it with broker_config_free(). */
void sim_broker_config(struct broker_config *config, const struct sim_host *host,
                       uint32_t controller_count, uint32_t shards);
/* Starts a process that does the same as flotillad: broker_start(), wait, broker_free().  The
 * config outlives the process.  The host is IDLE, or OFF, which turns the power on. */
void sim_host_start_broker(struct sim_host *host, const struct broker_config *config);
/* A process first does what `flotillad --init` does, as in a pod, unless this is switched off. */
void sim_host_set_init(struct sim_host *host, bool is_on);
/* Sends SIGTERM.  The process ends cleanly some events later, or not at all if it cannot.  A
 * STARTING process first finishes its start, as flotillad does. */
void sim_host_terminate(struct sim_host *host);
/* Sends SIGKILL.  The memory is gone, written data stays in the host's page cache, and the kernel
 * closes the streams.  Harmless without a process. */
void sim_host_kill(struct sim_host *host);
/* Kills the process without a packet to its peers.  Unsynced data is lost by chance, sector by
 * sector in files and change by change in directories.  The host is OFF until a broker starts. */
void sim_host_cut_power(struct sim_host *host);
/* SIGSTOP and SIGCONT: the kernel still accepts connections and bytes, the process sees nothing. */
void sim_host_pause(struct sim_host *host);
void sim_host_resume(struct sim_host *host);
bool sim_host_is_paused(const struct sim_host *host);

enum sim_crash { SIM_CRASH_KILL, SIM_CRASH_POWER };
/* The host's process crashes in or right before its count-th file operation from now (1: the next),
 * wherever that is: in a start, in a worker's job, between two steps of a flush.  0 disarms. */
void sim_host_crash_at_operation(struct sim_host *host, uint64_t count, enum sim_crash crash);
uint64_t sim_host_operations(const struct sim_host *host); /* file operations so far */

enum sim_host_state sim_host_state(const struct sim_host *host);
/* For checkers, between events; NULL unless RUNNING or STOPPING. */
struct broker *sim_host_broker(const struct sim_host *host);
/* Returns how the last process ended, and its last words ("": none). */
enum sim_end sim_host_end(const struct sim_host *host);
const char *sim_host_end_reason(const struct sim_host *host);
uint32_t sim_host_starts(const struct sim_host *host); /* processes started so far */
/* Returns the allocations and bytes that the process holds. */
void sim_host_memory(const struct sim_host *host, uint64_t *allocations, uint64_t *bytes);

/* Returns the loop of a client host, made at the first call.  The test's own code runs on it
 * through io/loop.h and io/stream.h, with the same faults towards the brokers.  Its memory belongs
 * to the test.  A client host has no broker and is never killed. */
struct io_loop *sim_host_loop(struct sim_host *host);

/* ---- Clocks ---- */
void sim_host_jump_wall(struct sim_host *host, int64_t by_ms);
int64_t sim_host_wall_ms(const struct sim_host *host);
uint64_t sim_host_clock_ns(const struct sim_host *host);

/* ---- Network ---- */

/* Cuts one direction.  Packets wait until the link is healed, as TCP repeats them, and new
 * connections get no answer. */
void sim_network_cut(struct sim_world *world, uint32_t from, uint32_t to);
void sim_network_heal(struct sim_world *world, uint32_t from, uint32_t to);
void sim_network_heal_all(struct sim_world *world);
bool sim_network_is_cut(const struct sim_world *world, uint32_t from, uint32_t to);
/* Holds all packets of one direction until this time, then delivers them in order. */
void sim_network_clog(struct sim_world *world, uint32_t from, uint32_t to, uint64_t until_ns);
/* Makes every packet between two hosts take so much longer, in both directions. */
void sim_network_set_distance(struct sim_world *world, uint32_t one, uint32_t other, uint64_t ns);
/* Limits each connection of one direction, or with one queue all together. */
void sim_network_set_bandwidth(struct sim_world *world, uint32_t from, uint32_t to,
                               uint64_t bytes_per_second, bool has_one_queue);
/* Resets every connection between two hosts and returns their number. */
uint32_t sim_network_reset(struct sim_world *world, uint32_t one, uint32_t other);
/* Changes the mangler's and delay's settings from now on. */
void sim_network_set_options(struct sim_world *world, const struct sim_network_options *options);

struct sim_network_stats {
    uint64_t connections;
    uint64_t packets;
    uint64_t bytes;
    uint64_t resets;
    uint64_t frames; /* RaftFrame requests seen by the mangler */
    uint64_t frames_dropped;
    uint64_t frames_repeated;
    uint64_t frames_late;
};
void sim_network_stats(const struct sim_world *world, struct sim_network_stats *stats);

/* ---- Disks ---- */

/* A requested fault meets the host's next operation of that kind whose path contains part ("":
 * any). */
enum sim_disk_fault {
    SIM_DISK_READ_FAILS,  /* EIO */
    SIM_DISK_WRITE_FAILS, /* EIO; some of the bytes may have been written */
    SIM_DISK_SYNC_FAILS,  /* EIO; the dirty pages are dropped, by chance written or lost */
    SIM_DISK_WRITE_LOST,  /* reported as written and synced, while the medium keeps the old bytes */
    SIM_DISK_WRITE_MISDIRECTED, /* the medium stores the bytes at another sector of the same file */
};
void sim_disk_fault(struct sim_host *host, enum sim_disk_fault fault, const char *part);
/* Returns whether a requested fault has not met its operation yet; the second function drops all.
 */
bool sim_disk_has_fault(const struct sim_host *host);
void sim_disk_drop_faults(struct sim_host *host);
void sim_disk_set_options(struct sim_host *host, const struct sim_disk_options *options);
/* Sets the duration of later syncs, and leaves the other options alone. */
void sim_disk_set_syncs(struct sim_host *host, uint64_t min_ns, uint64_t max_ns);
/* A smaller capacity makes writes fail with ENOSPC. */
void sim_disk_set_capacity(struct sim_host *host, uint64_t capacity_bytes);
uint64_t sim_disk_used(const struct sim_host *host);
/* Makes each operation take ns longer.  0 ends that, also for operations under way. */
void sim_disk_slow(struct sim_host *host, uint64_t ns);
/* Flips a random bit in a durable byte of a file whose path contains part.  Returns false when
 * there is no such file.  path (may be NULL) receives its name, position the byte. */
bool sim_disk_rot(struct sim_host *host, const char *part, struct prng *prng, char *path,
                  size_t path_size, uint64_t *position);
/* Sets a byte of an existing file that is long enough, both the visible and the durable one. */
void sim_disk_set_byte(struct sim_host *host, const char *path, uint64_t position, uint8_t byte);
/* The caller has ended the process before the next six functions. */
void sim_host_wipe(struct sim_host *host); /* a new, empty disk */
void sim_host_swap_disks(struct sim_host *one, struct sim_host *other);
/* Hides the disk behind an empty mount point, and brings it back.  The mount drops what was written
 * to the mount point. */
void sim_host_unmount(struct sim_host *host);
void sim_host_mount(struct sim_host *host);
/* A copy of a whole disk, to restore later like a backup. */
struct sim_disk_copy;
struct sim_disk_copy *sim_disk_copy(const struct sim_host *host);
void sim_disk_restore(struct sim_host *host, const struct sim_disk_copy *copy);
void sim_disk_copy_free(struct sim_disk_copy *copy);

/* The process has ended before the next three functions too.  Their changes are durable at once.
 * The first one makes all visible data durable, as the kernel does in time. */
void sim_disk_settle(struct sim_host *host);
/* Removes a file or a whole folder, if it exists. */
void sim_disk_remove(struct sim_host *host, const char *path);
/* Makes a file or folder what it is in the copy; the folder above it exists. */
void sim_disk_restore_path(struct sim_host *host, const struct sim_disk_copy *copy,
                           const char *path);

/* For checkers: returns the visible bytes of a file in a new buf that the caller releases, or NULL.
 */
struct buf *sim_disk_read(const struct sim_host *host, const char *path);
/* For checkers that make damage: writes durable bytes at once.  Makes the file, but not its
 * directory. */
void sim_disk_write(struct sim_host *host, const char *path, const void *data, size_t length);
/* Calls visit for every file's path in order of name, until it returns false. */
void sim_disk_list(const struct sim_host *host,
                   bool (*visit)(const char *path, uint64_t size_bytes, void *context),
                   void *context);

#endif
