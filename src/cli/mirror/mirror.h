/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror.h -- copies the topics of a source cluster into the mirror topics of a target cluster.
 *
 * The mirror works in rounds, and stores nothing: each round learns from both clusters what is to
 * do.  A partition that fails sits out the rest of its round.  A round reads the kinds of state in
 * the order that cluster/state_kind_table.h demands, and writes them in the opposite one
 * (docs/internals/design/mirror.md#the-tool).
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_MIRROR_MIRROR_H
#define CLI_MIRROR_MIRROR_H

#include "cli/client/group_offsets.h"
#include "cli/client/mirror_topics.h"
#include "cli/tool/names.h"
#include "cluster/state_kind.h"
#include "wire/batch.h"

#include <regex.h>

#define MIRROR_SCHEMAS_TOPIC "_schemas"
#define MIRROR_PROMOTED_CONFIG "mirror.promoted.from"
#define MIRROR_FETCH_BYTES (4 << 20) /* of a cursor */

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
    const struct config_values *configs; /* in the source */
    bool has_other_configs;              /* in the target, as verify has found */
    bool is_compacted;
    int64_t delete_retention_ms;
    struct mirror_topic *delay_target; /* NULL: none */
    int32_t delay_depth;       /* the length of the longest chain of delay topics that leads here */
    bool is_owed;              /* the target is to have its records, so progress waits for them */
    bool is_copied;            /* in this round */
    bool is_ordinary;          /* the target's topic takes producers */
    bool is_promoted;          /* and has the source's last records */
    bool has_origin;           /* the target's topic says that it was the mirror of this one */
    bool is_forwarding;        /* the source has forwarded delayed records since the promotion */
    uint64_t promoted_end_sum; /* of all partitions at the promotion */
    uint64_t source_end_sum;   /* the same in the source now */
    struct mirror_partition *partitions;
};

/* The knowledge of a partition that outlasts a round.  A new process does without it. */
struct mirror_memory {
    struct mirror_key {
        struct uuid topic_id;
        int64_t index;
    } key;
    int64_t checked_offset; /* the source is known to continue the copy up to here */
    struct offset_range
        early; /* read ahead of the round's metadata; the end only of source offsets */
    struct offset_range held; /* the source's log in the held cut */
    int64_t replaced_offset;  /* the records that have replaced those of a gap lie below */
    int64_t whole_ms; /* the copy has all tombstones and markers that are older; 0: unknown */
    enum {
        MIRROR_GAPS_TRUSTED, /* as long as whole_ms is recent */
        MIRROR_GAPS_DOUBTED, /* the copy waits before a gap for a comparison */
        MIRROR_GAPS_CLEARED, /* the copy goes on, and is compared again at the source's end */
    } gaps;
    bool was_refused; /* the target has refused a batch, so the tool mends and checks each */
};

struct mirror_partition {
    struct mirror_topic *topic;
    const struct admin_partition *from;
    const struct admin_partition *to;
    struct mirror_memory *memory;
    struct mirror_state *copy; /* as the target has acknowledged it */
    int64_t round_start_offset;
    int64_t round_end_offset;   /* with the start: the source's log at the beginning of the round */
    int64_t limit_offset;       /* mirror_copy() takes no batch from here on */
    int64_t limit_start_offset; /* goes with the limit of a delay topic; -1: none */
    int64_t next_offset;        /* behind the batches that were sent */
    int32_t epoch;              /* the source's leader epoch before that offset; -1: unknown */
    int64_t source_start_offset; /* in the last response of the source */
    int64_t source_end_offset;   /* in the same response */
    bool is_measured;            /* the offsets above are known */
    bool is_checked;             /* and has not failed since */
    bool was_fetched;            /* in this round, so the source has accepted the epoch */
};

enum mirror_group_type { MIRROR_CONSUMER_GROUPS, MIRROR_SHARE_GROUPS, MIRROR_GROUP_TYPES };

struct mirror_group {
    enum mirror_group_type type;
    struct group_offsets offsets; /* commits, or the start offsets of a share group */
    int32_t coordinator;
    bool has_members;
    bool has_had_members;
};

/* The progress in a cluster.  The target gets it after the records that it stands for. */
struct mirror_cut {
    struct map groups[MIRROR_GROUP_TYPES]; /* by name */
    struct map settled_producers; /* ids whose committed transactions had all their markers */
    bool lacks_groups;            /* after a failure */
    struct arena arena;
};

/* The topic _schemas of one side, as far as it has been read. */
struct mirror_registry {
    json_t *newest; /* key -> value or null, in the order of the log */
    int64_t next_offset;
};

struct mirror {
    /* Set by the command: */
    struct admin_client *target;
    struct mirror_choice choice;
    int64_t interval_ms;
    int64_t replication_factor; /* -1: see mirror_replication_factor() */
    bool copies_acls;
    bool copies_first_records; /* or else from the first round that gives all groups offsets */
    bool stops_at_ends; /* a round copies only until it has reached the ends that it has found */
    enum { MIRROR_RUNS, MIRROR_PROMOTES, MIRROR_VERIFIES, MIRROR_PREVIEWS } mode;

    struct admin_client source;
    struct tool_options source_options;
    struct security source_security;
    /* Three totals since the start: */
    int64_t copied_offsets;
    int64_t copied_bytes;
    int64_t cleared_gaps;
    int64_t started_ms;
    int64_t retry_ms;         /* from a failure that passes to the next round */
    int64_t waiting_since_ms; /* the first of the latest rounds that had to wait; 0: none */
    json_t *reported;         /* the messages of the round before, as keys */
    struct map memories;      /* by their keys */
    int64_t checked_lost_connections;
    struct mirror_cut *held; /* of an earlier round, and still ahead of the records; or NULL */
    int64_t held_since_ms;   /* the first of the latest rounds that wrote no cut; 0: none */
    int64_t whole_cut_ms;    /* the last round that wrote all groups, or the start */
    struct map written[MIRROR_GROUP_TYPES]; /* the histories of mirror_groups.c */
    int64_t next_producer_id;               /* of the target; -1: unknown */
    struct {
        struct admin_client source; /* has connections on which no fetch is under way */
        struct mirror_registry theirs;
        struct mirror_registry ours;
        int64_t copied_offset; /* in the source's log */
        bool is_followed;      /* the source may have schemas, and the target is to get them */
    } schemas;

    /* The present round, in the memory of the two clients: */
    struct mirror_topic *topics; /* one for each topic of the source */
    struct mirror_partition *partitions;
    int32_t partition_count;
    /* These three have the order of partitions: */
    struct partition_set source_partitions;
    struct partition_set target_partitions;
    struct mirror_state *copies;
    int32_t topic_count;    /* of those that are copied */
    int32_t promoted_count; /* of topics that need no mirror any more */
    int32_t delay_depth_max;
    int64_t begun_ms;
    struct mirror_cut *cut;       /* NULL between rounds */
    const struct mirror_cut *due; /* this cut or the held one, when its records are copied */
    bool has_written_cut;
    char hold_reason[512]; /* the reason why offsets of groups wait; "": none */
    json_t *messages;
    bool has_failed;        /* something is left out until an operator acts */
    char wait_reason[1024]; /* the first failure that may pass; "": none */
};

/* Reads the arguments, --regex and --exclude.  Returns false after a message. */
bool mirror_choice_take(struct mirror_choice *choice, const struct tool_options *options);
bool mirror_choice_has(const struct mirror_choice *choice, const struct admin_topic *topic);
bool mirror_choice_excludes(const struct mirror_choice *choice, const char *name);
/* Returns the chosen topics of a cluster, in the memory of its client. */
struct topic_list mirror_choice_list(const struct mirror_choice *choice,
                                     struct admin_client *admin);
void mirror_choice_free(struct mirror_choice *choice);

/* Connects to the target, and to the source of --from and --from-profile.  Returns an exit status.
 * The caller closes the mirror in any case. */
int mirror_open(struct mirror *mirror, const struct tool_options *options);
void mirror_close(struct mirror *mirror);

/* ---- The commands ---- */

/* Runs a round.  Returns whether it has reached the source's ends without a reason to wait. */
bool mirror_round(struct mirror *mirror);
/* Runs rounds until one has reached the ends, and with needs_cut has also written the groups.
 * Returns false after a message. */
bool mirror_catch_up(struct mirror *mirror, bool needs_cut);
/* Returns whether the round has a partition at whose end it waits for new records. */
bool mirror_is_following(const struct mirror *mirror);
/* Returns how many offsets the target lacks in the partitions of the round. */
int64_t mirror_lag(const struct mirror *mirror);
/* Waits until the target has what the source has now, compares both sides, and returns a row for
 * each topic.  A difference is a failure of the mirror. */
json_t *mirror_verify(struct mirror *mirror, int64_t wait_ms);
/* Copies the rest, waits until the source rests, and calls promote.  Returns an exit status. */
int mirror_promote(struct mirror *mirror, int64_t wait_ms,
                   int (*promote)(struct admin_client *target, const struct topic_list *topics));
/* Returns {topics, state}: the things that a run would copy, and those that would stay behind. */
json_t *mirror_preview(struct mirror *mirror);

/* ---- Origins (docs/internals/design/mirror.md#origins) ---- */

/* The logs of the topics of a promotion. */
struct mirror_logs {
    struct partition_set partitions;
    const struct offset_range *ranges;
};

/* Does mirror_topic_promote(), and keeps the origin unless that is NULL. */
int16_t mirror_origins_promote(struct admin_client *target, const struct mirror_logs *logs,
                               const struct admin_topic *topic, const char *origin);
/* Takes the value of mirror.promoted.from, or NULL. */
void mirror_origins_take(struct mirror_topic *topic, const char *value);

struct mirror_fitted {
    int32_t commits;   /* of a mirror, which lie within their logs now */
    bool has_failed;   /* a message has said why */
    bool lacks_rights; /* a message has named the group */
};

/* Moves each commit of a mirror into its log. */
struct mirror_fitted mirror_fit_commits(struct admin_client *target,
                                        const struct mirror_logs *logs);

/* ---- Failures; a message that the round before has printed is not printed again ---- */

#define MIRROR_FORMAT(position) __attribute__((format(printf, position, (position) + 1)))

/* Tells the operator something that is no failure. */
void mirror_note(struct mirror *mirror, const char *format, ...) MIRROR_FORMAT(2);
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
/* Takes all partitions out of the round, because their records lack something.  Returns false. */
bool mirror_hold_records(struct mirror *mirror);
/* Stops a topic for good, by writing the reason into its config mirror.error. */
void mirror_stop(struct mirror *mirror, struct mirror_topic *topic, const char *format, ...)
    MIRROR_FORMAT(3);
/* Reports a topic that is stopped. */
void mirror_report_stop(struct mirror *mirror, const char *topic, const char *reason);
/* Stops the topic of a partition whose records from this offset on the source no longer has. */
void mirror_diverge(struct mirror *mirror, struct mirror_partition *partition, int64_t offset);

#endif
