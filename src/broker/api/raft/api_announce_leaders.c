/* SPDX-License-Identifier: Apache-2.0
 *
 * api_announce_leaders.c -- AnnounceLeaders (1005): a broker names the groups that it leads and
 * their in-sync replicas.  Has no response.
 *
 * A broker speaks only for itself: this one ignores what it says about other leaders.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/route/leader_feed.h"
#include "broker/state/broker_shard.h"
#include "wire/announce_leaders.h"

static void take_in_sync(const struct announce_leaders_request_group *group,
                         struct leader_in_sync *in_sync)
{
    for (int32_t i = 0; i < group->in_sync_count && i < RAFT_MEMBERS_MAX; i++) {
        in_sync->broker_ids[in_sync->count++] = group->in_sync[i];
    }
}

/* The sender does not lead the group.  Returns false unless this broker believed that it did. */
static bool take_denial(const struct request *request, uint64_t raft_group_id,
                        struct leader_news *news)
{
    uint32_t leader = 0;
    *news = (struct leader_news){.raft_group_id = raft_group_id};
    return leader_table_get(request->shard->leaders, raft_group_id, &leader, &news->term) &&
           leader == request->peer_broker_id;
}

/* A sole replica that an operator has put back from a copy leads again in a lower term.  The table
 * would ignore that, and keep the denial. */
static uint64_t term_of_claim(const struct request *request,
                              const struct announce_leaders_request_group *group)
{
    const struct leader_table *table = request->shard->leaders;
    uint32_t leader = 0;
    uint64_t term = 0;
    (void)leader_table_get(table, (uint64_t)group->raft_group_id, &leader, &term);
    bool is_back = leader == 0 && leader_table_last(table, (uint64_t)group->raft_group_id, &term) ==
                                      group->leader_id;
    return is_back && term > (uint64_t)group->term ? term : (uint64_t)group->term;
}

void api_announce_leaders(struct request *request, struct announce_leaders_request *body)
{
    struct leader_news *news = request_allocate(request, (size_t)body->groups_count, sizeof *news);
    if (news == NULL) {
        return;
    }
    uint32_t count = 0;
    for (int32_t i = 0; i < body->groups_count; i++) {
        const struct announce_leaders_request_group *group = &body->groups[i];
        if (group->raft_group_id > 0 && group->term > 0 &&
            group->leader_id == request->peer_broker_id) {
            news[count] = (struct leader_news){.raft_group_id = (uint64_t)group->raft_group_id,
                                               .term = term_of_claim(request, group),
                                               .leader = group->leader_id};
            take_in_sync(group, &news[count++].in_sync);
        } else if (group->raft_group_id > 0 && group->leader_id == 0) {
            count += take_denial(request, (uint64_t)group->raft_group_id, &news[count]);
        }
    }
    leader_feed_spread(request->shard, news, count);
    request_end(request);
}
