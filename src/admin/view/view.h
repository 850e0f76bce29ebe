/* SPDX-License-Identifier: Apache-2.0
 *
 * view.h -- the cluster view: brokers, topics, partitions and consumer groups at one moment.
 *
 * A view is made in five steps:
 *
 *  1. Shard 0 adds the brokers, topics and leaders that it knows (view_layout.h).
 *  2. view_take_report() adds the response of each broker, and view_sum() adds them up.
 *  3. The leaders of partitions say what lies behind the committed offsets (view_lag.h).
 *  4. view_sum_lag() adds that up.
 *  5. view_sum_backlogs() adds up the queues and the delay topics (view_backlog.h).
 *
 * Rates come from the difference to the view before.  A view points into no other one.
 *
 * Does no I/O and reads no clock.  Locality: one owner at a time.
 */
#ifndef ADMIN_VIEW_VIEW_H
#define ADMIN_VIEW_VIEW_H

#include "base/arena.h"
#include "base/map.h"
#include "broker/state/fitness.h"
#include "wire/survey_broker.h"

#include <jansson.h>

/* Stands for every number that no broker has told. */
#define UNKNOWN (-1)

/* A view that is older gives no rates. */
#define VIEW_RATE_MS_MAX 90000

enum flow { FLOW_RECORDS_IN, FLOW_BYTES_IN, FLOW_BYTES_OUT, FLOWS };

struct traffic {
    int64_t growth[FLOWS]; /* since the view before */
    bool is_known;
};

enum view_report_state {
    REPORT_NOT_ASKED,
    REPORT_GIVEN,
    REPORT_DOWN,
    REPORT_SILENT,
};

struct view_broker {
    uint32_t id;
    const char *address; /* for clients */
    const char *rack;
    const char *version; /* NULL: unknown */
    const char *admin;   /* NULL: unknown */
    bool is_live;
    bool is_leaving;
    bool is_starting; /* also when the mark of a drain hides that verdict */
    enum fitness fitness;
    bool is_sole_controller;
    int16_t report_version;
    int64_t replicas;
    int64_t leaders;
    int64_t replicas_without_vote;
    enum view_report_state report_state;
    bool has_missed_lag;                    /* a question on lag or backlogs got no response */
    struct survey_broker_response backlogs; /* the report, or a part of it in its place */
    /* With REPORT_GIVEN: */
    struct buf *report_bytes; /* a reference */
    struct survey_broker_response report;
    int64_t size_bytes;
    int64_t connections;
    int64_t failed_replicas;
    int64_t damaged_replicas;
    int64_t stalled_partitions;
    int64_t diverged_directories;
    int64_t upload_lag_ms; /* the highest of its shards */
    /* Findings of tiered storage: */
    int64_t objects_ahead;
    int64_t paused_retentions;
    int64_t lost_objects;
    bool is_short_of_room;
    struct traffic traffic;
};

struct view_replica {
    uint32_t broker_id;
    bool is_in_sync;
    const struct survey_broker_response_replica *reported; /* NULL: by no report */
    uint8_t state;                                         /* enum cluster_replica_state */
};

struct view_partition {
    struct view_topic *topic;
    uint64_t raft_group_id;
    uint32_t leader; /* 0: none */
    uint32_t replica_count;
    struct view_replica *replicas;
    bool is_under_replicated;
    bool is_under_min_isr;
    uint32_t in_sync_min; /* min.insync.replicas as it binds this partition; 0: not at all */
    bool is_moving;
    bool needs_one_rack; /* for its majority, although the racks allow better */
    const struct survey_broker_response_replica
        *reported; /* by the leader, else by a replica in sync */
    struct traffic traffic;
};

/* The state of a mirror topic, as its leaders have heard it from the mirror. */
struct view_mirror {
    const char *source; /* NULL: the topic is no mirror */
    const char *error;  /* NULL: the topic is not stopped */
    int64_t lag;
    int64_t silent_ms; /* the longest; a leader that has heard nothing counts from its election */
    bool is_unheard;   /* by some leader */
};

/* The state of a delay topic.  The numbers are UNKNOWN unless every leader has told its part. */
struct view_delay {
    const char *target;   /* NULL: the topic is no delay topic */
    const char *obstacle; /* NULL: none is known */
    int64_t waiting;
    int64_t next_due_ms; /* also UNKNOWN when nothing waits */
    uint32_t told_partitions;
};

struct view_topic {
    const char *name;
    bool is_internal;
    uint32_t replication_factor;
    uint32_t fewest_replicas; /* of any partition, after its running move */
    int64_t insync_replicas_min;
    int64_t retention_ms;
    int64_t retention_bytes;
    const char *cleanup_policy;
    struct view_partition *partitions;
    uint32_t partition_count;
    int64_t leaderless;
    int64_t under_replicated;
    int64_t records;
    int64_t size_bytes;       /* of one copy */
    int64_t disk_bytes;       /* of all copies that were told */
    int64_t remote_bytes;     /* in tiered storage; UNKNOWN: not tiered */
    int64_t own_remote_bytes; /* of the partitions that this broker leads */
    struct view_mirror mirror;
    struct view_delay delay;
    struct traffic traffic;
    int64_t totals[FLOWS];         /* never fall, even when a replica moves away */
    struct view_reading *readings; /* a list, by the name of the group */
    struct view_backlog *backlogs; /* a list, by the name of the queue */
};

/* The lag of a group in one partition, or the sum of several. */
struct lag {
    int64_t records;
    int64_t age_ms; /* of the oldest unread record */
    int64_t committed_ms;
    int64_t moved_ms;
    int64_t uncommitted;         /* assigned partitions that have records and no commit */
    int64_t uncommitted_records; /* in those partitions */
    int64_t partitions;
    int64_t still_partitions; /* with a position that stands still (LAG_STILL_MS) */
    int64_t still_ms;         /* the time at which the first of those stopped */
    int64_t held_partitions;  /* with the next record behind an open transaction */
    bool is_partial;          /* the end of some partition is unknown */
    bool has_moved;           /* some position, lately */
};

struct view_position {
    const struct view_partition *partition;
    const struct survey_broker_response_position *reported;
    int64_t start_offset;
    int64_t end_offset;
    int64_t stable_offset;
    /* The last look at the next unread record, perhaps of an earlier view. */
    struct record_look {
        int64_t time_ms; /* 0: none yet */
        int64_t offset;
        int64_t record_ms;  /* -1: no record with a time stood before end_offset */
        int64_t end_offset; /* of the partition */
        int64_t record_offset;
    } look;
    struct lag lag;
};

/* One group's use of one topic. */
struct view_reading {
    const struct view_group *group;
    const struct view_topic *topic;
    struct view_reading *next; /* of the topic */
    struct lag lag;
};

struct view_group {
    const char *name; /* see view_text() */
    uint32_t coordinator;
    const struct survey_broker_response_group *reported;
    struct view_position *positions; /* by topic and partition */
    size_t position_count;
    struct view_reading *readings;
    size_t reading_count;
    /* A queue has these in place of positions and readings: */
    struct view_share *shares; /* by Raft group id */
    size_t share_count;
    bool knows_states; /* the leader that stores them has listed them */
};

struct cluster_view {
    struct arena arena;
    int64_t time_ms;     /* wall clock */
    int64_t clock_ms;    /* monotonic */
    int64_t interval_ms; /* since the view before; 0: no rates */
    const char *cluster;
    uint32_t own_id;
    uint32_t controller;                    /* 0: none */
    struct view_partition controller_group; /* its voters; has no topic */
    bool lacks_leader_rack;                 /* preferred_leader_rack names a rack without brokers */
    const char *controller_rack;            /* as needs_one_rack; NULL: none */
    bool has_metadata;
    int64_t feature_level;
    int64_t feature_level_max;   /* of this broker */
    struct view_broker *brokers; /* by id */
    size_t broker_count;
    struct view_topic *topics; /* by name */
    size_t topic_count;
    struct map partitions;     /* Raft group id -> struct view_partition */
    struct view_group *groups; /* by name */
    size_t group_count;
    struct view_group *queues; /* the share groups, by name; they follow the groups in one array */
    size_t queue_count;
    int64_t omitted_groups;
    int64_t brokers_live;
    int64_t needing_one_rack;
    int64_t under_min_isr;
    int64_t leaderless;
    int64_t under_replicated;
    struct traffic traffic;
};

struct cluster_view *view_new(void);
void view_free(struct cluster_view *view); /* accepts NULL */

/* Returns zeroed memory that lives as long as the view. */
void *view_allocate(struct cluster_view *view, size_t count, size_t size_bytes);
/* Copies text as valid UTF-8.  Other text, or text with a zero, gets %XX for each byte that is not
 * printable ASCII. */
const char *view_text(struct arena *arena, struct wire_string text);
/* Returns the same as a JSON string. */
json_t *view_json_text(struct wire_string text);

/* Links the partitions to their topics and Raft group ids.  Ends step 1. */
void view_index(struct cluster_view *view);
/* Takes over the reference to the body of a SurveyBroker response.  A malformed one counts as none.
 */
void view_take_report(struct cluster_view *view, struct view_broker *broker, struct buf *body);
/* Does the same for a response that has only backlogs.  body NULL: none came. */
void view_take_backlogs(struct cluster_view *view, struct view_broker *broker, struct buf *body);
/* Adds up the reports.  before may be NULL. */
void view_sum(struct cluster_view *view, const struct cluster_view *before);

/* Each returns NULL when the view has no such thing. */
struct view_broker *view_broker(const struct cluster_view *view, uint32_t id);
struct view_replica *view_replica(const struct view_partition *partition, uint32_t broker_id);
const struct view_topic *view_topic(const struct cluster_view *view, const char *name);
const struct view_group *view_group(const struct cluster_view *view, const char *name);
const struct view_group *view_queue(const struct cluster_view *view, const char *name);

/* Returns the amount a second, or UNKNOWN. */
double view_rate(const struct cluster_view *view, const struct traffic *traffic, enum flow flow);
/* Returns why numbers of the broker are missing, or NULL. */
const char *view_gap(const struct view_broker *broker);
bool view_is_complete(const struct cluster_view *view);
/* Returns the time for which the view serves.  Large views cost more, and so serve longer. */
int64_t view_refresh_ms(const struct cluster_view *view);

/* Adds to a sum that begins as UNKNOWN.  An unknown amount changes nothing. */
static inline void add_known(int64_t *sum, int64_t amount)
{
    if (amount >= 0 && __builtin_add_overflow(*sum > 0 ? *sum : 0, amount, sum)) {
        *sum = INT64_MAX;
    }
}

static inline uint32_t view_partition_number(const struct view_partition *partition)
{
    return (uint32_t)(partition - partition->topic->partitions);
}

#endif
