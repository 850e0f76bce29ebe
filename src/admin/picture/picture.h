/* SPDX-License-Identifier: Apache-2.0
 *
 * picture.h -- the cluster at one moment: brokers, topics, partitions and consumer groups.
 *
 * A picture is made in four steps:
 *
 *  1. Shard 0 adds the brokers, topics and leaders that it knows (picture_layout.h).
 *  2. picture_take_survey() adds the answer of each broker, and picture_sum() adds them up.
 *  3. The leaders of partitions say what lies behind the committed offsets (picture_lag.h).
 *  4. picture_sum_lag() adds that up.
 *
 * Rates come from the difference to the picture before.  A picture points into no other one.
 *
 * Does no I/O and reads no clock.  Locality: one owner at a time.
 */
#ifndef ADMIN_PICTURE_PICTURE_H
#define ADMIN_PICTURE_PICTURE_H

#include "base/arena.h"
#include "base/map.h"
#include "wire/survey_broker.h"

/* Stands for every number that no broker has told. */
#define UNKNOWN (-1)

/* A picture that is older gives no rates. */
#define PICTURE_RATE_MS_MAX 90000

enum flow { FLOW_RECORDS_IN, FLOW_BYTES_IN, FLOW_BYTES_OUT, FLOWS };

struct traffic {
    int64_t growth[FLOWS]; /* since the picture before */
    bool is_known;
};

enum picture_answer { ANSWER_NOT_ASKED, ANSWER_GIVEN, ANSWER_DOWN, ANSWER_SILENT, ANSWER_TOO_OLD };

struct picture_broker {
    uint32_t id;
    const char *address; /* for clients */
    const char *rack;
    const char *version; /* NULL: unknown, as the next field */
    const char *admin;
    bool is_live;
    bool is_leaving;
    bool is_too_old; /* for surveys */
    int16_t survey_version;
    int64_t replicas;
    int64_t leaders;
    int64_t replicas_without_vote;
    enum picture_answer answer;
    bool has_missed_lag; /* MeasureLag got no answer */
    /* With ANSWER_GIVEN: */
    struct buf *survey_bytes; /* a reference */
    struct survey_broker_response survey;
    int64_t size_bytes;
    int64_t connections;
    int64_t failed_replicas;
    bool is_short_of_room;
    struct traffic traffic;
};

struct picture_replica {
    uint32_t broker_id;
    bool is_in_sync;
    const struct survey_broker_response_replica *told; /* NULL: by no survey */
};

struct picture_partition {
    struct picture_topic *topic;
    uint64_t group_id;
    uint32_t leader; /* 0: none */
    uint32_t replica_count;
    struct picture_replica *replicas;
    bool is_under_replicated;
    const struct survey_broker_response_replica
        *told; /* by the leader, else by a replica in sync */
    struct traffic traffic;
};

struct picture_topic {
    const char *name;
    bool is_internal;
    uint32_t replication_factor;
    int64_t retention_ms;
    int64_t retention_bytes;
    const char *cleanup_policy;
    struct picture_partition *partitions;
    uint32_t partition_count;
    int64_t leaderless;
    int64_t under_replicated;
    int64_t records;
    int64_t size_bytes; /* of one copy */
    int64_t disk_bytes; /* of all copies that were told */
    struct traffic traffic;
    int64_t totals[FLOWS];            /* never fall, even when a replica moves away */
    struct picture_reading *readings; /* a list, by the name of the group */
};

/* The lag of a group in one partition, or the sum of several. */
struct lag {
    int64_t records;
    int64_t age_ms; /* of the oldest unread record */
    int64_t committed_ms;
    int64_t moved_ms;
    int64_t uncommitted;         /* assigned partitions that have records and no commit */
    int64_t uncommitted_records; /* in those partitions */
    bool is_partial;             /* the end of some partition is unknown */
    bool has_moved;              /* some position, lately */
    bool stands_still;           /* some position (LAG_STILL_MS) */
};

struct picture_position {
    const struct picture_partition *partition;
    const struct survey_broker_response_position *told;
    int64_t start_offset;
    int64_t end_offset;
    /* The last look at the next unread record, perhaps of an earlier picture. */
    struct record_look {
        int64_t time_ms; /* 0: none yet */
        int64_t offset;
        int64_t record_ms;  /* -1: no record with a time stood before end_offset */
        int64_t end_offset; /* of the partition */
    } look;
    struct lag lag;
};

/* One group's use of one topic. */
struct picture_reading {
    const struct picture_group *group;
    const struct picture_topic *topic;
    struct picture_reading *next; /* of the topic */
    struct lag lag;
};

struct picture_group {
    const char *name; /* see picture_text() */
    uint32_t coordinator;
    const struct survey_broker_response_group *told;
    struct picture_position *positions; /* by topic and partition */
    size_t position_count;
    struct picture_reading *readings;
    size_t reading_count;
};

struct picture {
    struct arena arena;
    int64_t time_ms;     /* wall clock */
    int64_t clock_ms;    /* monotonic */
    int64_t interval_ms; /* since the picture before; 0: no rates */
    const char *cluster;
    uint32_t own_id;
    uint32_t controller; /* 0: none */
    bool has_metadata;
    int64_t feature_level;
    int64_t feature_level_max;      /* of this broker */
    struct picture_broker *brokers; /* by id */
    size_t broker_count;
    struct picture_topic *topics; /* by name */
    size_t topic_count;
    struct map partitions;        /* Raft group id -> struct picture_partition */
    struct picture_group *groups; /* by name */
    size_t group_count;
    int64_t omitted_groups;
    int64_t brokers_live;
    int64_t leaderless;
    int64_t under_replicated;
    struct traffic traffic;
};

struct picture *picture_new(void);
void picture_free(struct picture *picture); /* accepts NULL */

/* Returns zeroed memory that lives as long as the picture. */
void *picture_allocate(struct picture *picture, size_t count, size_t size_bytes);
/* Copies text as valid UTF-8.  Other text, or text with a zero, gets %XX for each byte that is not
 * printable ASCII. */
const char *picture_text(struct arena *arena, struct wire_string text);

/* Links the partitions to their topics and Raft group ids.  Ends step 1. */
void picture_index(struct picture *picture);
/* Takes over the reference to the body of a SurveyBroker response.  A malformed one counts as none.
 */
void picture_take_survey(struct picture *picture, struct picture_broker *broker, struct buf *body);
/* Adds up the surveys.  before may be NULL. */
void picture_sum(struct picture *picture, const struct picture *before);

/* Each returns NULL when the picture has no such thing. */
struct picture_broker *picture_broker(const struct picture *picture, uint32_t id);
const struct picture_topic *picture_topic(const struct picture *picture, const char *name);
const struct picture_group *picture_group(const struct picture *picture, const char *name);

/* Returns the amount a second, or UNKNOWN. */
double picture_rate(const struct picture *picture, const struct traffic *traffic, enum flow flow);
/* Returns why numbers of the broker are missing, or NULL. */
const char *picture_gap(const struct picture_broker *broker);
bool picture_is_complete(const struct picture *picture);
/* Returns the time for which the picture serves.  Large pictures cost more, and so serve longer. */
int64_t picture_refresh_ms(const struct picture *picture);

/* Adds to a sum that begins as UNKNOWN.  An unknown amount changes nothing. */
static inline void add_known(int64_t *sum, int64_t amount)
{
    if (amount >= 0 && __builtin_add_overflow(*sum > 0 ? *sum : 0, amount, sum)) {
        *sum = INT64_MAX;
    }
}

static inline uint32_t picture_partition_number(const struct picture_partition *partition)
{
    return (uint32_t)(partition - partition->topic->partitions);
}

#endif
