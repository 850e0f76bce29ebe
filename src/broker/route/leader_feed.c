/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_feed.c -- see leader_feed.h.
 */
#include "broker/route/leader_feed.h"

#include "base/array.h"
#include "base/memory.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"
#include "replica/in_sync.h"
#include "wire/announce_leaders.h"

#include <string.h>

#define ANNOUNCED_AT_ONCE_MAX 4096
#define LOOK_NS 250000000ull

struct leader_feed {
    struct broker_shard *shard;
    struct io_timer look;     /* time of the next check of the replicas in sync */
    struct leader_news *news; /* of this turn */
    uint32_t count;
    uint32_t capacity;
};

struct leader_news_message {
    struct shard_message message;
    uint32_t count;
    struct leader_news news[];
};

void leader_feed_take(struct broker_shard *shard, const struct leader_news *news)
{
    bool is_new = leader_table_put(shard->leaders, news->raft_group_id, news->leader, news->term);
    if (news->in_sync.count > 0) {
        (void)leader_table_put_in_sync(shard->leaders, news->raft_group_id, news->term,
                                       &news->in_sync);
    }
    if (is_new) {
        shard->hooks->leader_changed(shard, news->raft_group_id, news->leader);
    }
    /* News may arrive after the topic's deletion, and nothing would remove the entry later. */
    if (cluster_group_is_deleted(shard->metadata, news->raft_group_id)) {
        leader_table_remove(shard->leaders, news->raft_group_id);
    }
}

static void add(struct leader_feed *feed, const struct leader_news *news)
{
    array_reserve(feed->news, feed->capacity, feed->count + 1);
    feed->news[feed->count++] = *news;
    leader_feed_take(feed->shard, news);
    io_loop_again(feed->shard->loop); /* for changes that come after this hook has run */
}

/* The group's shard repeats an announcement that corrects its own "no leader".  Both may have
 * crossed on their way, and other shards would keep "no leader" for the rest of the term. */
static void receive(struct broker_shard *shard, const struct leader_news *news)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    uint32_t shard_count = shard->broker->shard_count;
    bool is_known = leader_table_get(shard->leaders, news->raft_group_id, &leader, &term);
    if (is_known && leader == 0 && news->leader != 0 && term <= news->term && shard_count > 1 &&
        shard->leader_feed != NULL &&
        replica_shard_of_group(news->raft_group_id, shard_count) == broker_shard_id(shard)) {
        /* Without the replicas in sync, which a later announcement may have changed by then. */
        add(shard->leader_feed, &(struct leader_news){.raft_group_id = news->raft_group_id,
                                                      .term = news->term,
                                                      .leader = news->leader});
    }
    leader_feed_take(shard, news);
}

static void deliver_news(struct shard *shard, struct shard_message *message)
{
    struct leader_news_message *posted = container_of(message, struct leader_news_message, message);
    struct broker_shard *state = shard_owner(shard);
    for (uint32_t i = 0; i < posted->count; i++) {
        receive(state, &posted->news[i]);
    }
    memory_free(posted);
}

static void post_news(struct broker_shard *shard, const struct leader_news *news, uint32_t count)
{
    for (uint32_t to = 0; to < shard->broker->shard_count; to++) {
        if (to == broker_shard_id(shard)) {
            continue;
        }
        size_t bytes = count * sizeof news[0];
        struct leader_news_message *posted = memory_allocate_zeroed(sizeof *posted + bytes);
        list_node_init(&posted->message.node);
        posted->message.deliver = deliver_news;
        posted->count = count;
        memcpy(posted->news, news, bytes);
        shard_post(shard->shard, to, &posted->message);
    }
}

void leader_feed_spread(struct broker_shard *shard, const struct leader_news *news, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        receive(shard, &news[i]);
    }
    if (count > 0) {
        post_news(shard, news, count);
    }
}

static struct buf *announcement(struct leader_news *news, uint32_t count)
{
    struct announce_leaders_request request;
    announce_leaders_request_init(&request);
    request.groups = memory_allocate_zeroed(count * sizeof request.groups[0]);
    request.groups_count = (int32_t)count;
    for (uint32_t i = 0; i < count; i++) {
        request.groups[i].raft_group_id = (int64_t)news[i].raft_group_id;
        request.groups[i].leader_id = news[i].leader;
        request.groups[i].term = (int64_t)news[i].term;
        request.groups[i].in_sync = news[i].in_sync.broker_ids;
        request.groups[i].in_sync_count = (int32_t)news[i].in_sync.count;
    }
    struct wire_writer writer;
    peer_request_frame_begin(&writer, ANNOUNCE_LEADERS_TYPE, 0);
    announce_leaders_request_encode(&request, 0, &writer);
    memory_free(request.groups);
    return peer_request_frame_take(&writer);
}

static void announce_to_all(struct broker_shard *shard, struct leader_news *news, uint32_t count)
{
    if (count > 0) {
        struct buf *frame = announcement(news, count);
        peer_links_send(shard->links, frame);
        buf_release(frame);
    }
}

static void announce_own(struct leader_feed *feed)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < feed->count; i++) {
        if (feed->news[i].leader == feed->shard->broker_id) {
            feed->news[count++] = feed->news[i];
        }
    }
    announce_to_all(feed->shard, feed->news, count);
}

static void end_of_turn(struct broker_shard *shard)
{
    struct leader_feed *feed = shard->leader_feed;
    if (feed->count > 0) {
        post_news(feed->shard, feed->news, feed->count);
        announce_own(feed);
        feed->count = 0;
    }
}

/* ---- Who is in sync ---- */

static struct leader_in_sync in_sync_now(const struct broker_shard *shard,
                                         const struct replica_group *group)
{
    struct leader_in_sync now = {0};
    if (group != NULL) {
        uint64_t raft_group_id = replica_group_id(group);
        struct leader_in_sync announced = leader_table_in_sync(shard->leaders, raft_group_id);
        now.count = replica_in_sync(group, announced.broker_ids, announced.count, now.broker_ids);
    }
    return now;
}

static void look_later(struct leader_feed *feed)
{
    struct io_loop *loop = feed->shard->loop;
    if (!io_timer_is_running(&feed->look)) {
        io_timer_start(loop, &feed->look, io_now_ns(loop) + LOOK_NS);
    }
}

static bool is_announced(const struct leader_table *table, const struct leader_news *news)
{
    struct leader_in_sync announced = leader_table_in_sync(table, news->raft_group_id);
    return announced.count == news->in_sync.count &&
           memcmp(announced.broker_ids, news->in_sync.broker_ids,
                  announced.count * sizeof announced.broker_ids[0]) == 0;
}

static void look_due(struct io_timer *timer)
{
    struct leader_feed *feed = container_of(timer, struct leader_feed, look);
    struct broker_shard *shard = feed->shard;
    struct replica_group *group = NULL;
    while ((group = replica_take_changed(shard->replicas)) != NULL) {
        struct applier_leadership leadership = replica_leadership(group);
        struct leader_news news = {.raft_group_id = replica_group_id(group),
                                   .term = leadership.term,
                                   .leader = leadership.leader,
                                   .in_sync = in_sync_now(shard, group)};
        if (leadership.leader == shard->broker_id && news.in_sync.count > 0 &&
            !is_announced(shard->leaders, &news)) {
            add(feed, &news);
        }
    }
    if (counter_read(&replica_stats(shard->replicas)->groups_leading) > 0) {
        look_later(feed);
    }
}

/* ---- Who leads ---- */

void leader_table_publish(struct broker_shard *shard, uint64_t raft_group_id, uint32_t leader,
                          uint64_t term)
{
    struct leader_news news = {.raft_group_id = raft_group_id, .term = term, .leader = leader};
    if (leader == shard->broker_id) {
        news.in_sync = in_sync_now(shard, replica_group_find(shard->replicas, raft_group_id));
        look_later(shard->leader_feed);
    }
    add(shard->leader_feed, &news);
}

void leader_table_withdraw(struct broker_shard *shard, uint64_t raft_group_id)
{
    uint32_t leader;
    uint64_t term;
    bool is_known = leader_table_get(shard->leaders, raft_group_id, &leader, &term);
    uint32_t last = leader_table_last(shard->leaders, raft_group_id, &term);
    if (is_known && leader == 0 && last != 0 && last != shard->broker_id) {
        leader_table_publish(shard, raft_group_id, last, term);
    }
}

void leader_feed_announce(struct leader_feed *feed, uint32_t broker_id)
{
    struct leader_news *news = memory_allocate(ANNOUNCED_AT_ONCE_MAX * sizeof *news);
    struct replica_group *group = NULL;
    size_t position = 0;
    uint32_t count = 0;
    do {
        group = replica_group_next(feed->shard->replicas, &position);
        if (group != NULL) {
            struct applier_leadership leadership = replica_leadership(group);
            if (leadership.leader == feed->shard->broker_id) {
                uint64_t raft_group_id = replica_group_id(group);
                news[count++] = (struct leader_news){.raft_group_id = raft_group_id,
                                                     .term = leadership.term,
                                                     .leader = leadership.leader,
                                                     .in_sync = in_sync_now(feed->shard, group)};
                if (news[count - 1].in_sync.count > 0 &&
                    !is_announced(feed->shard->leaders, &news[count - 1])) {
                    add(feed, &news[count - 1]); /* or the next change might seem to be none */
                }
            }
        }
        if (count == ANNOUNCED_AT_ONCE_MAX || (group == NULL && count > 0)) {
            struct buf *frame = announcement(news, count);
            peer_link_send_in_order(feed->shard->links, broker_id, frame);
            buf_release(frame);
            count = 0;
        }
    } while (group != NULL);
    memory_free(news);
}

/* ---- Partitions without a leader ---- */

bool leader_feed_lacks_leader(const struct broker_shard *shard, uint64_t raft_group_id)
{
    uint32_t leader = 0;
    uint64_t term = 0;
    (void)leader_table_get(shard->leaders, raft_group_id, &leader, &term);
    return leader == 0 || (leader == shard->broker_id &&
                           !replica_group_is_running(shard->replicas, raft_group_id));
}

static bool is_leaderless_here(const struct broker_shard *shard,
                               const struct cluster_partition *partition)
{
    return replica_shard_of_group(partition->raft_group_id, shard->broker->shard_count) ==
               broker_shard_id(shard) &&
           cluster_partition_find_replica(partition, shard->broker_id, &(uint32_t){0}) &&
           leader_feed_lacks_leader(shard, partition->raft_group_id);
}

void leader_feed_announce_leaderless(struct broker_shard *shard)
{
    struct leader_news *news = memory_allocate(ANNOUNCED_AT_ONCE_MAX * sizeof *news);
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    uint32_t count = 0;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            if (!is_leaderless_here(shard, &topic->partitions[i])) {
                continue;
            }
            struct leader_news *none = &news[count++];
            uint32_t leader = 0;
            *none = (struct leader_news){.raft_group_id = topic->partitions[i].raft_group_id};
            (void)leader_table_get(shard->leaders, none->raft_group_id, &leader, &none->term);
            if (leader != 0) { /* the replica here has failed while it led */
                add(shard->leader_feed, none);
            }
            if (count == ANNOUNCED_AT_ONCE_MAX) {
                announce_to_all(shard, news, count);
                count = 0;
            }
        }
    }
    announce_to_all(shard, news, count);
    memory_free(news);
}

static void leader_feed_new(struct broker_shard *shard)
{
    struct leader_feed *feed = memory_allocate_zeroed(sizeof *feed);
    feed->shard = shard;
    io_timer_init(&feed->look, look_due);
    shard->leader_feed = feed;
}

static void leader_feed_free(struct broker_shard *shard)
{
    struct leader_feed *feed = shard->leader_feed;
    io_timer_stop(shard->loop, &feed->look);
    memory_free(feed->news);
    memory_free(feed);
}

const struct shard_service leader_feed_service = {
    .name = "leader_feed",
    .make = leader_feed_new,
    .end_turn = end_of_turn,
    .free = leader_feed_free,
};
