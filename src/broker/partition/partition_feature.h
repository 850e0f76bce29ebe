/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_feature.h -- how a feature, such as tiered storage or a coordinator, joins a partition.
 *
 * A feature is one struct partition_feature, and one row in partition_feature_table.c.  It attaches
 * to a replica when the topic wants it, when the log or a snapshot has data of it, or by
 * partition_attach().  It then stays until the replica ends, because its data may outlast its
 * config.
 *
 * A partition calls only its attached features, in the order of the table.  So a plain topic pays
 * for none of them.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_PARTITION_FEATURE_H
#define BROKER_PARTITION_PARTITION_FEATURE_H

#include "base/buf.h"
#include "wire/batch.h"
#include "wire/cursor.h"

struct log_retention;
struct partition;
struct produce_item;

/* Whether the leader's log takes batches and markers of this cluster. */
enum partition_gate {
    PARTITION_GATE_OPEN,
    PARTITION_GATE_OPENING, /* soon; both wait */
    PARTITION_GATE_CLOSED,  /* the log holds none of them; batches wait, markers are needless */
};

/* The ways in which a replica removes records by itself.  No hold stops DeleteRecords. */
enum partition_removal {
    PARTITION_RETENTION,       /* from both tiers */
    PARTITION_LOCAL_RETENTION, /* from the disk of a tiered replica */
    PARTITION_COMPACTION,
    PARTITION_REMOVALS
};

#define PARTITION_NO_HOLD UINT64_MAX
/* In place of a mark: the section ends the snapshot (partition_snapshot.c). */
#define PARTITION_SNAPSHOT_TAIL 1

/* Every function may be NULL. */
struct partition_feature {
    const char *name;   /* tells operators who holds a log back */
    size_t state_bytes; /* of its state in each partition, which begins zeroed */

    /* ---- Attaching ---- */

    /* Asked when the replica is made, and when its rules change. */
    bool (*is_wanted)(const struct partition *partition);
    bool (*owns_control_batch)(const struct wire_batch *batch);
    uint32_t note_kinds;   /* a set of the first bytes of its notes */
    int16_t snapshot_mark; /* negative: begins its section of a snapshot; 0: it has none */
    /* The Raft group may not run during these two. */
    void (*attach)(struct partition *partition);
    void (*detach)(struct partition *partition);

    /* ---- Replicated state, on every replica; see replica/applier.h ---- */

    void (*apply)(struct partition *partition, const struct wire_batch *batch);
    void (*note)(struct partition *partition, const uint8_t *note, size_t length);
    void (*start_moved)(struct partition *partition, uint64_t start_offset);
    /* The log up to here comes from another cluster, whose ids mean nothing in this one. */
    void (*adopted)(struct partition *partition);
    /* Returns its section in a new buf, or NULL when it has nothing to store. */
    struct buf *(*snapshot_write)(struct partition *partition);
    /* Reads its section, after a reset.  Returns false when the section is not valid. */
    bool (*snapshot_restore)(struct partition *partition, struct wire_cursor *cursor);
    void (*reset)(struct partition *partition);

    /* ---- Events ---- */

    /* The rules have changed.  The Raft group may not run. */
    void (*configured)(struct partition *partition);
    void (*committed)(struct partition *partition, uint64_t high_watermark);
    /* has_lost: this broker no longer leads in the same term. */
    void (*leadership_changed)(struct partition *partition, bool has_lost);
    /* Waiting work may go on, after a change of commit, log start, leadership or space. */
    void (*advance)(struct partition *partition);
    /* Waiting requests must fail, because the leadership is lost or the replica stops. */
    void (*fail_requests)(struct partition *partition);
    /* Retention has visited the running replica.  total: its rules for both tiers, with holds. */
    void (*retained)(struct partition *partition, const struct log_retention *total,
                     int64_t now_ms);

    /* ---- Decisions ---- */

    enum partition_gate (*gate)(const struct partition *partition);
    /* A batch has come, and may have to wait in line before admit. */
    void (*arrived)(struct partition *partition, struct produce_item *item);
    /* Judges a batch right before each attempt to propose it, and may stamp it.  A refusal sets
     * *error and a static *message.  Returns false when the batch must wait until the feature calls
     * partition_append_held(); *message then explains a timeout. */
    bool (*admit)(struct partition *partition, struct produce_item *item, enum wire_error *error,
                  const char **message);
    /* Returns the first offset that the removal must spare, or PARTITION_NO_HOLD. */
    uint64_t (*hold)(const struct partition *partition, enum partition_removal removal);
    /* Returns the first offset that it still reads after DeleteRecords, or PARTITION_NO_HOLD. */
    uint64_t (*hold_deleted)(const struct partition *partition);
};

/* Attaches a feature of the table, unless it is attached.  Returns its state. */
void *partition_attach(struct partition *partition, const struct partition_feature *feature);
/* Returns the feature's state, or NULL unless it is attached. */
void *partition_attached(const struct partition *partition,
                         const struct partition_feature *feature);
/* Returns the strictest gate of all features. */
enum partition_gate partition_gate(const struct partition *partition);
/* Forgets the producers of another cluster, and tells all features.  Call this from a note. */
void partition_adopt_log(struct partition *partition);

#endif
