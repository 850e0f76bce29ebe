/* SPDX-License-Identifier: Apache-2.0
 *
 * swarm.h -- the drawn world of a seed: its size, load, config, and the kinds of faults in it.
 *
 * Every seed turns some faults off and others up, so that a rare combination of two is not always
 * disturbed by a third.  The swarm is drawn once and then constant.
 *
 * Invariant: faults that take durable state away (lost disks, damage) exist only where every topic
 * has three replicas or more, because fewer replicas need not survive them.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_SWARM_H
#define TESTS_SIM_CLUSTER_SIM_SWARM_H

#include "cluster_sim/pipeline/plan.h"
#include "world/world.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define SWARM_BROKERS_MAX 7
#define SWARM_SHARDS_MAX 3
#define SWARM_TOPICS_MAX 4
#define SWARM_KEYS_MAX 16
/* With sweep, this many seeds in a row have the same world, and cut it one file operation later
 * each. */
#define SWARM_SWEEP_SEEDS 1000
#define SWARM_SYNCS_AT_ONCE 8 /* number of files that a disk syncs at once (world/jobs.c) */

/* Name as printed, and how many of a hundred worlds have the fault. */
#define SWARM_FAULTS(X)                                                                            \
    X(SWARM_KILL, "kill", 60)             /* kill -9 of one broker */                              \
    X(SWARM_POWER, "power", 45)           /* power cut of one */                                   \
    X(SWARM_BLACKOUT, "blackout", 25)     /* power cut of several or all at once */                \
    X(SWARM_CRASH_POINT, "point", 45)     /* a crash before or inside a file operation */          \
    X(SWARM_PAUSE, "pause", 40)           /* SIGSTOP for a while */                                \
    X(SWARM_PARTITION, "partition", 50)   /* both ways, one broker or a half */                    \
    X(SWARM_ONE_WAY, "oneway", 35)        /* one direction between two brokers */                  \
    X(SWARM_CLIENT_CUT, "clientcut", 25)  /* a client loses a broker */                            \
    X(SWARM_RESET, "reset", 35)           /* connections between two hosts */                      \
    X(SWARM_CLOG, "clog", 30)             /* a link stands still, then delivers everything */      \
    X(SWARM_SLOW_DISK, "slowdisk", 30)    /* one disk is slow for a while */                       \
    X(SWARM_FULL_DISK, "fulldisk", 15)    /* ENOSPC for a while */                                 \
    X(SWARM_DISK_ERROR, "eio", 20)        /* a write or a read fails once */                       \
    X(SWARM_WALL_JUMP, "jump", 25)        /* a wall clock jumps */                                 \
    X(SWARM_RESTART, "restart", 35)       /* SIGTERM and start again */                            \
    X(SWARM_WIPE, "wipe", 15)             /* a disk is lost */                                     \
    X(SWARM_TOPIC_CHURN, "churn", 40)     /* topics come and go, some under the same name */       \
    X(SWARM_SYNC_ERROR, "syncfails", 25)  /* a sync fails once, and its pages count as clean */    \
    X(SWARM_MOVE, "move", 50)             /* replicas and leaders are moved */                     \
    X(SWARM_ROT, "rot", 30)               /* a bit of a closed segment flips */                    \
    X(SWARM_SWAP, "swap", 20)             /* two brokers swap their data directories */            \
    X(SWARM_COMPACT, "compact", 60)       /* topics are compacted */                               \
    X(SWARM_CONFIGS, "configs", 40)       /* configs of topics change */                           \
    X(SWARM_TRIM, "trim", 40)             /* records are deleted */                                \
    X(SWARM_JOIN, "join", 30)             /* brokers join the cluster and leave it */              \
    X(SWARM_LOST_WRITE, "lost", 30)       /* a synced write never reaches the medium */            \
    X(SWARM_STRAY_WRITE, "stray", 30)     /* a write reaches another place of its file */          \
    X(SWARM_OLD_COPY, "oldcopy", 30)      /* a broker gets an old copy of its data directory */    \
    X(SWARM_HASTE, "haste", 5)            /* short timers, and clients that never pause */         \
    X(SWARM_TIMELESS, "timeless", 40)     /* records without a timestamp */                        \
    X(SWARM_CLOCK_AHEAD, "ahead", 40)     /* a wall clock is weeks ahead for some seconds */       \
    X(SWARM_KEEPER, "keeper", 60)         /* offsets are committed of topics that come and go */   \
    X(SWARM_REPLACE, "replace", 20)       /* an operator replaces one disk after the other */      \
    X(SWARM_CROWD, "crowd", 4)            /* hundreds of groups lose their leader on slow disks */ \
    X(SWARM_UPGRADE, "upgrade", 50)       /* founded at the lowest level; half are raised later */ \
    X(SWARM_TRANSACTIONS, "txn", 40)      /* a pipeline with transactions */                       \
    X(SWARM_GROUPS, "groups", 40)         /* a group with members of both protocols */             \
    X(SWARM_AMBUSH, "ambush", 50)         /* faults aim at the requests of these two */            \
    X(SWARM_ACCIDENT, "accident", 60)     /* files of a broker are lost or put back */             \
    X(SWARM_OVERLOAD, "overload", 30)     /* flushes of seconds fill logs and waiting lines */     \
    X(SWARM_EXPIRY, "expiry", 25)         /* producers are forgotten in compacted topics */        \
    X(SWARM_REUSE, "reuse", 50)           /* txn: sequences are used again after an abort */       \
    X(SWARM_ID_EXPIRY, "idexpiry", 35)    /* txn: transactional ids expire */                      \
    X(SWARM_EPOCHS, "epochs", 35)         /* txn: producer ids run out of epochs */                \
    X(SWARM_TXN_CHURN, "txnchurn", 35)    /* txn: a topic is deleted inside transactions */        \
    X(SWARM_DELAY, "delay", 50)           /* records pass a delay topic */                         \
    X(SWARM_MIRROR, "mirror", 50)         /* mirror topics are filled and promoted */              \
    X(SWARM_QUEUE, "queue", 40)           /* the pipeline has workers of a share group */          \
    X(SWARM_TIER, "tier", 50)             /* old records move to a bucket */                       \
    X(SWARM_REGISTRY, "registry", 50)     /* schemas are registered, read and deleted */           \
    X(SWARM_VALIDATION, "validation", 40) /* topics demand schema ids */                           \
    X(SWARM_CROSS, "cross", 75)           /* the features share their topics */                    \
    X(SWARM_BACKUP, "backup", 0)          /* back-ups by a schedule; brings tier along */          \
    X(SWARM_CLONE, "clone", 0)        /* backup: copies of all disks run as a second cluster */    \
    X(SWARM_COLD_COPY, "coldcopy", 0) /* backup: all brokers return to a cold copy */              \
    X(SWARM_EXCHANGE, "exchange", 0)  /* backup: the brokers get another archive for a while */    \
    X(SWARM_ARCHIVE_LOSS, "archiveloss", 0) /* backup: the archive loses all objects */            \
    X(SWARM_RECYCLE, "recycle",                                                                    \
      0) /* most writes count as large, and overwrite deleted segments */                          \
    X(SWARM_CRASH_LOOP, "crashloop", 0) /* a broker ends again and again, then loses power */      \
    X(SWARM_UNMOUNTED, "unmounted", 40) /* a broker starts before its disk is mounted */           \
    X(SWARM_SWEEP, "sweep", 0)          /* one broker, and a power cut at the seed's operation */
/* First of the kinds that were added later.  Half of all seeds have none of the first group, half
 * none of the second, and half none of the newest; those seeds keep their old worlds.  haste is
 * drawn apart: older seeds keep their world when they run with haste. */
#define SWARM_LATER_FAULTS SWARM_SYNC_ERROR
#define SWARM_LATEST_FAULTS SWARM_COMPACT
#define SWARM_LAST_FAULTS SWARM_HASTE
#define SWARM_NEWEST_FAULTS SWARM_TIMELESS
/* Lower seeds have txn and groups only on request.  Kept seeds and mutants thus keep their
 * worlds and their cost. */
#define SWARM_PIPELINE_FIRST_SEED 40000000
#define SWARM_ACCIDENT_FIRST_SEED 60000000
/* The same for the kinds from overload to txnchurn. */
#define SWARM_PRODUCERS_FIRST_SEED SWARM_ACCIDENT_FIRST_SEED
#define SWARM_QUEUE_FIRST_SEED 80000000
/* From here on three seeds of four have txn and all kinds from delay to cross.  tools/run_soak
 * reads this number. */
#define SWARM_FEATURES_FIRST_SEED 100000000

enum swarm_fault {
#define SWARM_NAME(name, text, percent) name,
    SWARM_FAULTS(SWARM_NAME)
#undef SWARM_NAME
        SWARM_FAULT_KINDS
};

struct swarm_topic {
    uint32_t partitions;
    uint32_t replicas;
    uint32_t segment_bytes;
    int64_t retention_bytes; /* -1: the topic keeps everything */
    /* Values for compacted topics: */
    uint32_t key_count; /* 0: the topic is not compacted */
    uint32_t key_bytes;
    uint32_t compacted_segment_bytes;
    uint32_t dirty_percent; /* min.cleanable.dirty.ratio */
    uint32_t min_lag_ms;
    bool deletes_too;      /* cleanup.policy=compact,delete */
    bool keeps_tombstones; /* for longer than the world lasts */
    uint32_t tombstone_ms; /* otherwise for this long */
};

struct swarm {
    uint64_t seed;
    uint32_t brokers;     /* maximum, where brokers join and leave */
    uint32_t controllers; /* Brokers 1 to this one found the cluster.  They vote in the controller
                             group unless brokers join and leave. */
    uint32_t shards;
    uint32_t heartbeat_ms;
    uint32_t election_ms;
    uint32_t retention_check_ms;
    uint32_t scrub_ms;
    uint32_t burst_ms; /* duration of load before a pause; */
    uint32_t lull_ms;  /* 0: the load never pauses */
    uint32_t compaction_check_ms;

    uint32_t topic_count;
    struct swarm_topic topics[SWARM_TOPICS_MAX];

    uint32_t producers;
    uint32_t consumers;
    uint32_t members;         /* members of the consumer group; 0: there is none */
    uint32_t group_delay_ms;  /* how long the first generation waits for more members */
    uint32_t produce_mean_ms; /* mean time between batches of one producer */
    uint32_t records_max;     /* maximum of records in a batch */
    uint32_t record_bytes_max;
    uint32_t window; /* maximum of batches in flight from a producer to a partition */

    uint32_t crowd_partitions; /* partitions of the crowd */
    uint32_t crowd_sync_ms;    /* duration of a sync on its disks */

    struct pipeline_plan pipeline;
    struct tier_plan tier;
    uint32_t backup_interval_ms; /* 0: the world has no back-ups */
    uint32_t backup_keep;
    uint32_t backup_retry_ms;

    uint32_t safety_ms;     /* duration of the safety phase */
    uint32_t fault_mean_ms; /* mean time between two faults */
    bool has[SWARM_FAULT_KINDS];
    struct sim_world_options world;
};

/* names: faults separated by commas, or "". */
bool swarm_names_are_known(const char *names);
/* Draws the seed's world and adds these faults where the world bears them. */
void swarm_draw(struct swarm *swarm, uint64_t seed, const char *names);
/* Returns whether every partition has enough replicas to continue without one. */
bool swarm_bears_a_loss(const struct swarm *swarm);
bool swarm_has_every_feature(const struct swarm *swarm);
bool swarm_has_pipeline(const struct swarm *swarm);
/* Returns whether all wall clocks are within 0.1 s of the true time. */
bool swarm_has_true_clocks(const struct swarm *swarm);
/* Returns the number of keys of the number-th topic made after the swarm's own; 0: not compacted.
 */
uint32_t swarm_key_count(const struct swarm *swarm, uint32_t number);
uint32_t
swarm_key_bytes(const struct swarm *swarm,
                uint32_t number); /* Returns the size of a key; 0: the topic has no keys. */
const char *swarm_fault_name(enum swarm_fault fault);
/* Prints the world in one line. */
void swarm_print(const struct swarm *swarm, FILE *file);
/* Returns the time of a sync in a crowd.  A dead broker may have led more than its share of the
 * groups; their votes then take no longer than those of the slowest crowd. */
uint32_t swarm_crowd_sync_ms(const struct swarm *swarm, uint32_t votes);

#endif
