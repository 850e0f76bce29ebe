/* SPDX-License-Identifier: Apache-2.0
 *
 * vote_watch.c -- see vote_watch.h.
 *
 * Each shard publishes its count in counters that any thread may read.  With two shards that count
 * 60 and 40, vote_watch_without() returns 100.  While one shard has no metadata the sum would be
 * too low, so the function returns VOTES_UNKNOWN.
 */
#include "broker/fitness/vote_watch.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/peer/peer_link.h"
#include "broker/reconcile/reconciler.h"
#include "broker/route/leader_feed.h"
#include "broker/state/broker_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LOOK_NS 500000000ull
#define COUNT_NS 3000000000ull
#define COUNT_AGAIN_NS 500000000ull /* while votes are missing */
#define LOG_AFTER_NS 10000000000ull /* an ordinary start takes less */
#define LOG_AGAIN_NS 60000000000ull

struct vote_watch {
    struct broker_shard *shard;
    /* The result of the last count. */
    struct counter is_known;
    struct counter without;
    uint64_t count_again_ns;
    struct vote_census_start start;
    uint64_t lost_logged_ns; /* 0: never */
    uint64_t announce_ns;    /* of the partitions without a leader; 0: there are none */
    /* For the log lines of shard 0. */
    uint64_t missing_since_ns; /* 0: no vote is missing */
    uint64_t logged_ns;        /* 0: never */
};

static struct vote_watch *watch_of(const struct broker_shard *shard)
{
    return shard->broker->vote_watches[broker_shard_id(shard)];
}

bool vote_watch_count(struct broker_shard *shard, struct vote_census *census)
{
    struct vote_watch *watch = watch_of(shard);
    if (!shard->metadata_is_loaded) {
        return false;
    }
    if (watch->start.first_new_group_id == 0) {
        vote_census_begin(&watch->start, shard);
    }
    vote_census_add(census, shard, &watch->start);
    return true;
}

int32_t vote_watch_without(const struct broker_shard *shard)
{
    uint64_t without = 0;
    uint64_t known = 0;
    for (uint32_t i = 0; i < shard->broker->shard_count; i++) {
        const struct vote_watch *watch = shard->broker->vote_watches[i];
        without += counter_read(&watch->without);
        known += counter_read(&watch->is_known);
    }
    return known == shard->broker->shard_count ? (int32_t)without : VOTES_UNKNOWN;
}

bool vote_watch_has_caught_up(const struct broker_shard *shard)
{
    for (uint32_t i = 0; i < shard->broker->shard_count; i++) {
        if (counter_read(&shard->broker->vote_watches[i]->is_known) == 0 ||
            counter_read(&shard->broker->shard_states[i].stats.replicas_catching_up) > 0) {
            return false;
        }
    }
    return true;
}

/* ---- Log lines ---- */

struct sentence {
    char text[512];
    size_t length;
    uint32_t brokers;
    bool is_one_unheard; /* a broker is down or has just started */
};

static void add_broker(struct sentence *sentence, uint32_t broker_id, int32_t without)
{
    char part[64];
    int length = without == VOTES_UNKNOWN
                     ? snprintf(part, sizeof part, "%sbroker %" PRIu32 " (waits for the metadata)",
                                sentence->brokers > 0 ? ", " : "", broker_id)
                     : snprintf(part, sizeof part, "%sbroker %" PRIu32 " (%" PRId32 " replicas)",
                                sentence->brokers > 0 ? ", " : "", broker_id, without);
    if (sentence->length + (size_t)length < sizeof sentence->text) {
        memcpy(sentence->text + sentence->length, part, (size_t)length + 1);
        sentence->length += (size_t)length;
    }
    sentence->brokers++;
}

/* Adds this broker and the connected ones that lack votes.  A broker that waits for the founders of
 * the controller group has no replicas yet, and its own log says so. */
static void name_voteless(const struct broker_shard *shard, struct sentence *sentence)
{
    if (cluster_broker_find(shard->metadata, shard->broker_id) == NULL &&
        replica_group_is_running(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID)) {
        add_broker(sentence, shard->broker_id, VOTES_UNKNOWN);
    }
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        int32_t without = 0;
        if (broker->id == shard->broker_id) {
            without = vote_watch_without(shard);
        } else if (!peer_link_votes(shard->links, broker->id, &without)) {
            sentence->is_one_unheard = true;
        }
        if (without != 0) {
            add_broker(sentence, broker->id, without);
        }
    }
}

static void log_missing(struct vote_watch *watch)
{
    struct broker_shard *shard = watch->shard;
    uint64_t now_ns = io_now_ns(shard->loop);
    struct sentence sentence = {.length = 0};
    name_voteless(shard, &sentence);
    if (sentence.brokers == 0) {
        watch->missing_since_ns = 0; /* the next restart is timed anew */
        if (watch->logged_ns != 0 && !sentence.is_one_unheard) {
            trace_info("All replicas have their votes back: the next broker can be replaced");
            watch->logged_ns = 0;
        }
        return;
    }
    watch->missing_since_ns = watch->missing_since_ns == 0 ? now_ns : watch->missing_since_ns;
    bool is_due = watch->logged_ns == 0 ? now_ns - watch->missing_since_ns >= LOG_AFTER_NS
                                        : now_ns - watch->logged_ns >= LOG_AGAIN_NS;
    if (!is_due) {
        return;
    }
    watch->logged_ns = now_ns;
    trace_warn("Replicas without a vote: %s.  Stop no other broker and replace no disk before "
               "/readyz of these answers 200",
               sentence.text);
}

/* Logs partitions whose only replica was lost; each shard does so for its own.  The lines of
 * missing_votes.h name brokers to start, which would not help here. */
static void log_lost(struct vote_watch *watch, const struct vote_census *census)
{
    uint64_t now_ns = io_now_ns(watch->shard->loop);
    if (census->lost == 0 ||
        (watch->lost_logged_ns != 0 && now_ns - watch->lost_logged_ns < LOG_AGAIN_NS)) {
        return;
    }
    watch->lost_logged_ns = now_ns;
    char others[48] = "";
    if (census->lost > 1) {
        snprintf(others, sizeof others, " and %" PRIu32 " more partitions", census->lost - 1);
    }
    trace_warn("Another disk of this broker had the only replica of %s-%" PRIu32
               "%s: start the broker with that disk; only if it is gone for good, delete these "
               "topics and create them again",
               census->lost_topic, census->lost_partition, others);
}

/* ---- Counting ---- */

/* Announces every COUNT_NS that partitions have no leader.  The first announcement waits for that
 * time too, so that an ordinary election causes none. */
static void announce_leaderless(struct vote_watch *watch, const struct vote_census *census)
{
    uint64_t now_ns = io_now_ns(watch->shard->loop);
    if (census->leaderless == 0) {
        watch->announce_ns = 0;
    } else if (now_ns >= watch->announce_ns) {
        if (watch->announce_ns != 0) {
            leader_feed_announce_leaderless(watch->shard);
        }
        watch->announce_ns = now_ns + COUNT_NS;
    }
}

static void count_own(struct vote_watch *watch)
{
    struct broker_shard *shard = watch->shard;
    struct vote_census census = {0};
    bool is_known = vote_watch_count(shard, &census);
    uint32_t without = vote_census_without(&census);
    counter_set(&watch->without, without);
    counter_set(&shard->stats.replicas_catching_up, census.behind);
    counter_set(&watch->is_known, is_known);
    if (census.filling > 0) {
        /* The reconciler starts the replicas, which then ask for their votes. */
        reconciler_hurry(shard->reconciler);
    }
    log_lost(watch, &census);
    announce_leaderless(watch, &census);
    watch->count_again_ns = io_now_ns(shard->loop) +
                            (is_known && without + census.behind == 0 ? COUNT_NS : COUNT_AGAIN_NS);
}

static void look_due(struct broker_shard *shard)
{
    struct vote_watch *watch = watch_of(shard);
    if (io_now_ns(shard->loop) >= watch->count_again_ns) {
        count_own(watch);
    }
    if (broker_shard_id(shard) == 0) {
        log_missing(watch);
    }
}

/* ---- Start and stop ---- */

static void vote_watch_new(struct broker_shard *shard)
{
    struct vote_watch *watch = memory_allocate_zeroed(sizeof *watch);
    watch->shard = shard;
    map_init(&watch->start.moving);
    map_init(&watch->start.behind);
    arena_init(&watch->start.deadlines, SIZE_MAX);
    shard->broker->vote_watches[broker_shard_id(shard)] = watch;
}

static void vote_watch_free(struct broker_shard *shard)
{
    arena_free(&watch_of(shard)->start.deadlines);
    map_free(&watch_of(shard)->start.moving);
    map_free(&watch_of(shard)->start.behind);
    memory_free(watch_of(shard));
    shard->broker->vote_watches[broker_shard_id(shard)] = NULL;
}

const struct shard_service vote_watch_service = {
    .name = "vote_watch",
    .make = vote_watch_new,
    .start = look_due,
    .tick = look_due,
    .tick_ns = LOOK_NS,
    .free = vote_watch_free,
};
