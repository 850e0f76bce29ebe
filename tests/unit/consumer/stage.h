/* SPDX-License-Identifier: Apache-2.0
 *
 * stage.h -- a coordinator with a log and topics, and consumers of both protocols in one group.
 *
 * A set of partitions is a mask with STAGE_PARTITIONS bits for each topic.  Topics 0, 1 and 2 are
 * named "t0", "t1" and "t2".  Topics 3, 4 and 5 have the same names and other ids.
 */
#ifndef TESTS_UNIT_CONSUMER_STAGE_H
#define TESTS_UNIT_CONSUMER_STAGE_H

#include "consumer/classic/classic.h"
#include "consumer/modern/modern.h"

#define STAGE_GROUP "readers"

enum {
    STAGE_NAMES = 3,
    STAGE_TOPICS = 6,
    STAGE_PARTITIONS = 10,
    STAGE_ACTORS = 6,
    STAGE_SESSION_MS = 45000,
    STAGE_REBALANCE_MS = 60000,
    STAGE_RETENTION_MS = 600000,
    STAGE_BATCH_BYTES = 1 << 20,
};

enum actor_kind { ACTOR_MODERN, ACTOR_EAGER, ACTOR_COOPERATIVE, ACTOR_KINDS };
enum actor_phase { ACTOR_JOINING, ACTOR_SYNCING, ACTOR_BEATING };

/* A consumer that behaves as Kafka's clients do. */
struct actor {
    struct stage *stage;
    enum actor_kind kind;
    bool is_running;
    char id[128];
    const char *instance_id;
    const char *rack;
    const char *assignor;
    const char *pattern; /* matches the names whose digit it contains; "(" is invalid */
    uint32_t names;      /* subscribed, a bit for each */
    uint32_t denied;     /* names that the actor may not describe */
    bool has_user_data;  /* in its assignments, as a classic leader */

    int32_t epoch;
    uint64_t owned;    /* being read */
    uint64_t assigned; /* by the last answer */
    uint64_t reported;
    bool tells_all;
    enum actor_phase phase;    /* classic */
    uint64_t assigned_version; /* of the metadata, while it leads a classic group; else 0 */

    bool is_waiting;
    bool loses_answer;
    enum wire_error error; /* of the last answer */
    struct arena arena;
    struct modern_heartbeat heartbeat;
    struct consumer_join join;
    struct consumer_sync sync;
    struct consumer_protocol protocol;
};

struct stage_append {
    struct buf *batch;
    struct coordinator_write *write;
    bool is_refused;
};

struct stage {
    struct consumer_table *table;
    struct stage_append *appends; /* without an outcome yet */
    size_t append_count;
    size_t append_capacity;
    struct buf **log;
    size_t log_count;
    size_t log_capacity;
    size_t log_bytes;
    bool refuses_appends;

    int64_t now_ms;
    struct modern_settings settings;
    int32_t partition_counts[STAGE_TOPICS]; /* 0: no such topic */
    uint32_t hidden_topics;                 /* known to clients, but not yet to the coordinator */
    uint64_t metadata_version;
    int32_t rack_shift;     /* a partition lies in "east" when the sum is even, else in "west" */
    bool delays_jobs;       /* assignors run in stage_finish_job() and stage_pass() */
    struct modern_job *job; /* the one that waits for that */
    int ids;
    int matches;
    int topics_found; /* calls of topic_by_name */
    struct actor actors[STAGE_ACTORS];
    struct arena arena; /* of views */
};

/* The source of a new coordinator's state. */
enum stage_source { STAGE_APPLIED, STAGE_SNAPSHOT, STAGE_COMPACTED_LOG, STAGE_SOURCES };

/* ---- stage.c ---- */

extern const char *const stage_names[STAGE_NAMES];

/* Topic 0 has four partitions, and the others do not exist. */
struct stage *stage_new(void);
void stage_free(struct stage *stage);
/* The same as a fixture of cmocka. */
int stage_set_up(void **state);
int stage_tear_down(void **state);
#define stage_test(test) cmocka_unit_test_setup_teardown(test, stage_set_up, stage_tear_down)
void stage_set_topic(struct stage *stage, int topic, int32_t partition_count);
/* Lets the coordinator's metadata lack these topics, a bit for each, and no others. */
void stage_hide_topics(struct stage *stage, uint32_t topics);
/* Returns -1 when no topic has the name. */
int stage_topic_named(const struct stage *stage, struct wire_string name);
struct uuid stage_topic_id(int topic);
/* Returns the partitions of the existing topics with these names. */
uint64_t stage_partitions(const struct stage *stage, uint32_t names);
uint64_t stage_mask(const struct modern_assignment *assignment);
/* Applies a batch and takes it. */
void stage_apply(struct stage *stage, struct buf *batch);
void stage_finish_write(struct stage *stage);
void stage_finish_writes(struct stage *stage);
void stage_finish_job(struct stage *stage);
void stage_pass(struct stage *stage, int64_t ms);
/* All open writes fail, but the first survivors of them are committed nevertheless. */
void stage_fail_over(struct stage *stage, size_t survivors, enum stage_source source);
/* Views hold until the next one is made. */
struct consumer_group_view stage_view(struct stage *stage);
struct modern_group_view stage_modern_view(struct stage *stage);
/* Commits for a partition of "t0", and finishes all writes. */
enum wire_error stage_commit(struct stage *stage, struct consumer_commit commit, int32_t partition);

/* ---- actor.c ---- */

/* Begins a new process that subscribes to "t0". */
struct actor *actor_start(struct stage *stage, int index, enum actor_kind kind);
/* Sends the request that is due. */
void actor_send(struct actor *actor);
/* Sends it and finishes all writes. */
enum wire_error actor_ask(struct actor *actor);
/* Gives up the partitions that are no longer assigned. */
void actor_revoke(struct actor *actor);
void actor_subscribe(struct actor *actor, uint32_t names, const char *pattern);
void actor_close(struct actor *actor);
void actor_crash(struct actor *actor);
/* Returns the partitions that the actor subscribes to. */
uint64_t actor_wants(const struct actor *actor);
/* These fill in the request, for a test that changes and sends it. */
struct modern_heartbeat *actor_prepare_heartbeat(struct actor *actor);
struct consumer_join *actor_prepare_join(struct actor *actor);
/* All running actors revoke and ask once a second. */
void stage_play(struct stage *stage, int seconds);

#endif
