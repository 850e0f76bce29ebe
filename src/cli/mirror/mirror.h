/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror.h -- copies the topics of a source cluster into the mirror topics of a target cluster.
 *
 * The mirror works in rounds, and stores nothing: each round learns from both clusters what is to
 * do.  A partition that fails sits out the rest of its round.  A round has these steps:
 *
 *  1. mirror_plan() pairs the topics, and creates topics, partitions and configs.
 *  2. mirror_read_commits() reads the commits of the source's groups.
 *  3. mirror_check() finds the ends on both sides, and checks that the source continues the copy.
 *  4. mirror_copy() fetches and appends.
 *  5. mirror_write_commits() writes the commits.  They were read before the ends, so a mirror that
 *     has caught up holds all that a group had produced before its commit.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_MIRROR_MIRROR_H
#define CLI_MIRROR_MIRROR_H

#include "cli/client/mirror_topics.h"
#include "cli/tool/names.h"

#include <regex.h>

/* The topics that a command line names; without names all but the internal ones. */
struct mirror_choice {
    struct names names; /* none with --regex */
    regex_t included;
    regex_t excluded;
};

struct mirror_topic {
    const struct admin_topic *from;
    const struct admin_topic *to;
    const char *origin; /* the value of mirror.source: cluster id and topic id of the source */
    bool is_compacted;
    bool is_copied; /* in this round */
    struct mirror_partition *partitions;
};

struct mirror_partition {
    struct mirror_topic *topic;
    const struct admin_partition *from;
    const struct admin_partition *to;
    struct mirror_state *copy;   /* as the target has acknowledged it */
    int64_t round_end_offset;    /* the source's end at the beginning of the round */
    int64_t next_offset;         /* behind the batches that were sent */
    int32_t epoch;               /* the source's leader epoch before that offset; -1: unknown */
    int64_t source_start_offset; /* in the last response of the source, as the next field */
    int64_t source_end_offset;
    bool is_checked;  /* and has not failed since */
    bool was_fetched; /* in this round, so the source has accepted the epoch */
};

struct mirror {
    /* Set by the command: */
    struct admin_client *target;
    struct mirror_choice choice;
    int64_t interval_ms;
    int64_t replication_factor; /* -1: the target's default */
    bool copies_acls;
    bool stops_at_ends; /* a round copies only until it has reached the ends that it has found */
    bool needs_stable_commits; /* a commit in an open transaction makes its group busy */
    bool only_reads;           /* mirror_plan() reports what it would change */

    struct admin_client source;
    struct tool_options source_options;
    struct security source_security;
    int64_t copied_offsets; /* since the start, as the next field */
    int64_t copied_bytes;
    int64_t started_ms;
    int64_t retry_ms;         /* from a failure that passes to the next round */
    int64_t waiting_since_ms; /* the first of the latest rounds that had to wait; 0: none */
    json_t *reported;         /* the messages of the round before, as keys */
    struct map checked;       /* the ends up to which the source is known to continue the copy */
    int64_t checked_lost_connections;

    /* The present round, in the memory of the two clients: */
    struct mirror_topic *topics; /* one for each topic of the source */
    struct mirror_partition *partitions;
    int32_t partition_count;
    struct partition_set source_partitions; /* in the same order, as the next two */
    struct partition_set target_partitions;
    struct mirror_state *copies;
    int32_t topic_count;           /* of those that are copied */
    struct map commits;            /* name of a group -> its commits in the source */
    struct wire_string busy_group; /* reads these topics, and is active in the source */
    json_t *messages;
    bool has_failed;        /* something is left out until an operator acts */
    char wait_reason[1024]; /* the first failure that may pass; "": none */
};

/* Reads the arguments, --regex and --exclude.  Returns false after a message. */
bool mirror_choice_take(struct mirror_choice *choice, const struct tool_options *options);
bool mirror_choice_has(const struct mirror_choice *choice, const struct admin_topic *topic);
/* Returns the chosen topics of a cluster, in the memory of its client. */
struct topic_list mirror_choice_list(const struct mirror_choice *choice,
                                     struct admin_client *admin);
void mirror_choice_free(struct mirror_choice *choice);

/* Connects to the target, and to the source of --from and --from-profile.  Returns an exit status.
 * The caller closes the mirror in any case. */
int mirror_open(struct mirror *mirror, const struct tool_options *options);
void mirror_close(struct mirror *mirror);

/* Runs a round.  Returns whether it has reached the source's ends without a reason to wait. */
bool mirror_round(struct mirror *mirror);
/* Returns how many offsets the target lacks in the partitions of the round. */
int64_t mirror_lag(const struct mirror *mirror);
/* Compares the records of both sides, and returns a row for each topic.  A difference is a failure
 * of the mirror. */
json_t *mirror_verify(struct mirror *mirror);

/* ---- The steps ---- */

/* Returns false when a cluster has not responded. */
bool mirror_plan(struct mirror *mirror);
void mirror_read_commits(struct mirror *mirror);
void mirror_check(struct mirror *mirror);
void mirror_copy(struct mirror *mirror, int64_t deadline_ms);
/* Saves the next mirror_check() from reading records of the partitions that went well. */
void mirror_keep_checked(struct mirror *mirror);
void mirror_write_commits(struct mirror *mirror);
void mirror_copy_acls(struct mirror *mirror);

/* ---- Failures; a message that the round before has printed is not printed again ---- */

#define MIRROR_FORMAT(position) __attribute__((format(printf, position, (position) + 1)))

/* Reports a failure that lasts until an operator acts. */
void mirror_fail(struct mirror *mirror, const char *format, ...) MIRROR_FORMAT(2);
/* Notes a failure that may pass.  It is reported when it lasts. */
void mirror_wait(struct mirror *mirror, const char *format, ...) MIRROR_FORMAT(2);
/* Does one of the two for an error code of the side, which is the source or the target. */
void mirror_take_error(struct mirror *mirror, const struct admin_client *side, const char *subject,
                       int16_t error, const char *text);
/* Takes the partition out of the round after an error of the side.  Returns false then. */
bool mirror_partition_is_well(struct mirror *mirror, struct mirror_partition *partition,
                              const struct admin_client *side, struct partition_error error);
/* Stops a topic for good, by writing the reason into its config mirror.error. */
void mirror_stop(struct mirror *mirror, struct mirror_topic *topic, const char *format, ...)
    MIRROR_FORMAT(3);
/* Reports a topic that is stopped. */
void mirror_report_stop(struct mirror *mirror, const char *topic, const char *reason);
/* Stops the topic of a partition whose records from this offset on the source no longer has. */
void mirror_diverge(struct mirror *mirror, struct mirror_partition *partition, int64_t offset);

static inline bool mirror_partition_is_copied(const struct mirror_partition *partition)
{
    return partition->is_checked && partition->topic->is_copied;
}

#endif
