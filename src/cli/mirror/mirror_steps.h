/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_steps.h -- the parts of a round, and of the commands that examine a mirror; see mirror.h.
 *
 * A function mirror_read_KIND() or mirror_write_KIND() returns false when the round must end.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_MIRROR_MIRROR_STEPS_H
#define CLI_MIRROR_MIRROR_STEPS_H

#include "cli/mirror/mirror.h"

/* ---- mirror_round.c ---- */

/* Returns what becomes of a kind of state, in words for users. */
const char *mirror_fate_of(enum state_kind kind);

/* ---- mirror_plan.c ---- */

/* Loads the metadata of a side, which ends the life of the round's topics and partitions.  Like the
 * next function, it returns false when a cluster has not responded. */
bool mirror_reload(struct mirror *mirror, struct admin_client *side);
/* Pairs the topics, and creates topics, partitions and configs. */
bool mirror_plan(struct mirror *mirror);
/* Returns the factor for a new mirror topic. */
int16_t mirror_replication_factor(struct mirror *mirror, const struct admin_topic *from);
struct mirror_memory *mirror_memory_of(struct mirror *mirror, const struct admin_partition *from);
/* Returns NULL unless the round copies the topic of the offset. */
struct mirror_partition *mirror_partition_of(const struct mirror *mirror,
                                             const struct group_offset *offset);

/* ---- mirror_configs.c ---- */

/* Returns false when the topic cannot be copied in this round. */
bool mirror_copy_configs(struct mirror *mirror, struct mirror_topic *topic,
                         const struct config_values *to);
/* Returns whether a mirror topic gets this config of its source. */
bool mirror_config_is_carried(const char *name, const char *value);

/* ---- mirror_check.c ---- */

/* Finds the ends on both sides, and checks that the source continues the copy.  Also finds the
 * promoted topics. */
void mirror_check(struct mirror *mirror);
/* Saves the next mirror_check() from reading records of the partitions that went well. */
void mirror_keep_checked(struct mirror *mirror);

/* ---- mirror_copy.c ---- */

/* A round copies in passes.  The pass of a delay topic is its depth. */
#define MIRROR_PASS_RECORDS (-1)
#define MIRROR_PASS_SOURCE_OFFSETS (-2)
int32_t mirror_pass_of(const struct mirror_topic *topic);
/* Fetches and appends the topics of one pass. */
void mirror_copy(struct mirror *mirror, int32_t pass, int64_t deadline_ms);

/* ---- mirror_mend.c ---- */

/* Lets records point into the returned buf, which has the batches as the target can store them. */
struct buf *mirror_mend_batches(struct mirror *mirror, const struct mirror_partition *partition,
                                struct wire_records *records);

/* ---- mirror_gaps.c ---- */

/* Come before and after the copy of records. */
void mirror_gaps_prepare(struct mirror *mirror);
void mirror_gaps_settle(struct mirror *mirror);
/* Returns false when a gap of compaction, at the end of the copy, has to wait for a comparison. */
bool mirror_gaps_allow(struct mirror_partition *partition);

/* ---- mirror_compare.c ---- */

struct mirror_compared {
    bool has_failed; /* after a message */
    int64_t records;
    int64_t lag;
    int64_t differing_offset; /* -1: none */
    const char *difference;   /* goes on from "the record at offset N" */
};

/* Reads a partition on both sides.  allows_trim: the target's log may start later than the
 * source's. */
struct mirror_compared mirror_compare(struct mirror *mirror,
                                      const struct mirror_partition *partition, bool allows_trim);

/* ---- mirror_source_offsets.c ---- */

bool mirror_has_source_offsets(const struct mirror_topic *topic);
bool mirror_read_source_offsets(struct mirror *mirror);
bool mirror_write_source_offsets(struct mirror *mirror);

/* ---- mirror_delays.c ---- */

/* Finds the target and the depth of each delay topic. */
void mirror_link_delays(struct mirror *mirror);
/* Returns whether a topic that the target is to have cannot reach its ends in this round. */
bool mirror_topic_has_failed(const struct mirror_topic *topic);
bool mirror_write_delays(struct mirror *mirror);
/* Fails the mirror when a promotion would part a delay topic from its target. */
void mirror_check_delay_pairs(struct mirror *mirror);
/* Returns whether the source's brokers have written all batches of a partition from this offset on.
 * forwarders: their producer ids, which the function learns in delay topics. */
bool mirror_is_forwarded(struct mirror *mirror, const struct mirror_partition *partition,
                         int64_t offset, struct map *forwarders);

/* ---- mirror_cut.c ---- */

struct mirror_cut *mirror_cut_new(void);
void mirror_cut_free(struct mirror_cut *cut); /* accepts NULL */
/* Adds the groups of one type. */
void mirror_cut_read(struct mirror *mirror, struct admin_client *side, enum mirror_group_type type,
                     struct mirror_cut *cut);
/* Returns a new cut with the groups of both types. */
struct mirror_cut *mirror_cut_of(struct mirror *mirror, struct admin_client *side);
/* Fills a group's offsets from the source again, in its client's memory.  Returns false after a
 * failure. */
bool mirror_group_read_again(struct mirror *mirror, struct mirror_group *group);
/* Returns whether the group has an offset in a topic that is copied. */
bool mirror_group_is_concerned(const struct mirror *mirror, const struct mirror_group *group);
void mirror_group_take_error(struct mirror *mirror, struct admin_client *side,
                             struct wire_string group, int16_t error);
/* Returns whether the target has a topic up to the ends of the round's cut, or of the held one. */
bool mirror_topic_has_reached(const struct mirror_topic *topic, bool is_held);
bool mirror_read_transactions(struct mirror *mirror);
/* Finds the cut that is due. */
bool mirror_write_transactions(struct mirror *mirror);
/* Ends a round: holds its cut for later rounds, or frees it. */
void mirror_cut_hand_on(struct mirror *mirror);

/* ---- mirror_groups.c ---- */

void mirror_write_groups(struct mirror *mirror, enum mirror_group_type type);
/* Gives groups without an offset in the target the start of the log, ahead of the records.  After a
 * fail-over they would otherwise begin at the end. */
void mirror_begin_groups(struct mirror *mirror);

struct mirror_group_counts {
    int64_t compared;  /* offsets of groups, as in the next field */
    int64_t behind;    /* in the target */
    bool lacks_groups; /* a side has not shown all */
};

/* Compares a cut of the source with the target's groups, and returns counts for each topic of the
 * source.  reports: names each difference, and fails the mirror for an offset that is behind. */
struct mirror_group_counts *mirror_compare_groups(struct mirror *mirror,
                                                  const struct mirror_cut *cut, bool reports);

/* ---- mirror_log_starts.c ---- */

bool mirror_read_log_starts(struct mirror *mirror);
bool mirror_write_log_starts(struct mirror *mirror);
/* Returns the start that the copy gets with the cut that is due. */
int64_t mirror_due_start(const struct mirror *mirror, const struct mirror_partition *partition);

/* ---- mirror_metadata.c ---- */

bool mirror_write_acls(struct mirror *mirror);
bool mirror_write_producer_ids(struct mirror *mirror);
/* Keeps the target from giving out an id of the source, or one near it.  Returns false after a
 * failure. */
bool mirror_avoid_producer_id(struct mirror *mirror, int64_t id);
/* In mirror_verify(), a change that would be needed is a failure. */
bool mirror_write_group_configs(struct mirror *mirror);

/* ---- mirror_schemas.c ---- */

bool mirror_read_schemas(struct mirror *mirror);
bool mirror_write_schemas(struct mirror *mirror);
/* Asks the source whether the target has all its schemas.  May be called while fetches are under
 * way. */
bool mirror_schemas_are_current(struct mirror *mirror);
/* Returns whether the target's registry has all records that mirror_read_schemas() has read. */
bool mirror_compare_schemas(struct mirror *mirror);
/* Returns true, after a note, for the topic of another registry that would block the target's own.
 */
bool mirror_leaves_out_registry(struct mirror *mirror, const struct admin_topic *from);

static inline bool mirror_writes(const struct mirror *mirror)
{
    return mirror->mode == MIRROR_RUNS || mirror->mode == MIRROR_PROMOTES;
}

static inline bool mirror_partition_is_copied(const struct mirror_partition *partition)
{
    return partition->is_checked && partition->topic->is_copied;
}

/* An older Kafka's compaction can leave no batch at the end of a log.  Flotilla keeps an empty one.
 */
static inline bool mirror_may_lack_end(const struct mirror *mirror,
                                       const struct mirror_topic *topic)
{
    return topic->is_compacted && !mirror->source.is_flotilla;
}

#endif
