/* SPDX-License-Identifier: Apache-2.0
 *
 * missing_votes.c -- see missing_votes.h.
 *
 * Locality: shard 0, except look_at_groups(), which runs on each shard.
 */
#include "broker/controller/missing_votes.h"

#include "base/assert.h"
#include "base/trace.h"
#include "broker/peer/peer_link.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "replica/recovery.h"

#include <inttypes.h>
#include <stdio.h>

#define LOOK_NS 5000000000ull
#define LOOKS_BEFORE_A_LINE 2 /* an election may be under way */
#define LOOKS_A_LINE 12
#define GROUPS_EXAMINED_MAX 64 /* on each shard; the others are only counted */
#define BROKERS_TEXT_BYTES (MISSING_VOTES_BROKERS_MAX * 12)

void missing_votes_add(struct missing_votes_brokers *brokers, uint32_t id)
{
    uint32_t at = 0;
    while (at < brokers->count && brokers->ids[at] < id) {
        at++;
    }
    bool is_there = at < brokers->count && brokers->ids[at] == id;
    if (is_there || brokers->count == MISSING_VOTES_BROKERS_MAX) {
        return;
    }
    for (uint32_t i = brokers->count++; i > at; i--) {
        brokers->ids[i] = brokers->ids[i - 1];
    }
    brokers->ids[at] = id;
}

static void add_all(struct missing_votes_brokers *to, const struct missing_votes_brokers *from)
{
    for (uint32_t i = 0; i < from->count; i++) {
        missing_votes_add(to, from->ids[i]);
    }
}

/* ---- The groups of one shard ---- */

struct look_message {
    struct missing_votes *missing;
    struct missing_votes_census census;
};

/* Adds the missing voters of a group.  Returns false when a majority is there and will elect a
 * leader. */
static bool examine(struct broker_shard *shard, const struct replica_group *group,
                    struct missing_votes_census *census)
{
    struct replica_group_view view;
    struct missing_votes_brokers voteless = {0};
    struct missing_votes_brokers away = {0};
    uint32_t voters = 0;
    replica_group_view(group, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        uint32_t id = view.members[i].node_id;
        if (!view.members[i].is_voter) {
            continue;
        }
        voters++;
        bool is_self = id == shard->broker_id;
        if (is_self ? replica_group_is_joining(group) : replica_group_is_voteless(group, id)) {
            missing_votes_add(&voteless, id);
        } else if (!is_self && !peer_link_is_attached(shard->links, id)) {
            missing_votes_add(&away, id);
        }
    }
    if (2 * (voters - voteless.count - away.count) > voters || voters == 0) {
        return false;
    }
    add_all(&census->voteless, &voteless);
    add_all(&census->away, &away);
    return true;
}

static void looked(struct broker_shard *shard, const void *data);

static void look_at_groups(struct broker_shard *shard, const void *data)
{
    struct look_message look = *(const struct look_message *)data;
    struct missing_votes_census *census = &look.census;
    struct replica_group *group = NULL;
    size_t position = 0;
    while ((group = replica_group_next(shard->replicas, &position)) != NULL) {
        bool commits = replica_leadership(group).leader != 0 && !replica_group_lacks_votes(group);
        if (commits || (census->groups < GROUPS_EXAMINED_MAX && !examine(shard, group, census))) {
            continue;
        }
        census->groups++;
        census->has_controller |= replica_group_id(group) == CLUSTER_CONTROLLER_GROUP_ID;
    }
    shard_notify(shard, 0, looked, &look, sizeof look);
}

/* ---- The log line ---- */

static const char *brokers_text(const struct missing_votes_brokers *brokers,
                                char text[BROKERS_TEXT_BYTES])
{
    size_t length = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < brokers->count; i++) {
        length += (size_t)snprintf(text + length, BROKERS_TEXT_BYTES - length, "%s%" PRIu32,
                                   i > 0 ? "," : "", brokers->ids[i]);
    }
    return text;
}

static void log_missing(const struct missing_votes_census *census)
{
    char voteless[BROKERS_TEXT_BYTES];
    char away[BROKERS_TEXT_BYTES];
    char partitions[64] = "";
    uint32_t partition_count = census->groups - (census->has_controller ? 1 : 0);
    bool has_voteless = census->voteless.count > 0;
    bool has_away = census->away.count > 0;
    if (partition_count > 0) {
        snprintf(partitions, sizeof partitions, "%s%" PRIu32 " partition%s",
                 census->has_controller ? " and " : "", partition_count,
                 partition_count > 1 ? "s" : "");
    }
    trace_warn(
        "No majority for %s%s: %s%s%s%s%s.  Start every broker that still has its data.  If most "
        "copies are lost for good, flotilla cluster recover brings back what is left%s",
        census->has_controller ? "the controller group" : "", partitions,
        has_voteless ? "these brokers have lost their votes with their data: " : "",
        brokers_text(&census->voteless, voteless), has_voteless && has_away ? "; " : "",
        has_away ? "these do not answer: " : "", brokers_text(&census->away, away),
        has_voteless ? "; with --newest-copy it uses copies without a vote too" : "");
}

static void looked(struct broker_shard *shard, const void *data)
{
    const struct look_message *look = data;
    struct missing_votes *missing = look->missing;
    struct missing_votes_census *sum = &missing->census;
    (void)shard;
    sum->groups += look->census.groups;
    sum->has_controller |= look->census.has_controller;
    add_all(&sum->voteless, &look->census.voteless);
    add_all(&sum->away, &look->census.away);
    ensure(missing->shards_awaited > 0);
    if (--missing->shards_awaited > 0) {
        return;
    }
    missing->looks = sum->groups > 0 ? missing->looks + 1 : 0;
    if (missing->looks % LOOKS_A_LINE == LOOKS_BEFORE_A_LINE) {
        log_missing(sum);
    }
}

void missing_votes_pass(struct missing_votes *missing)
{
    struct broker_shard *shard = missing->shard;
    uint64_t now_ns = io_now_ns(shard->loop);
    if (now_ns < missing->look_again_ns || missing->shards_awaited > 0) {
        return;
    }
    missing->look_again_ns = now_ns + LOOK_NS;
    missing->census = (struct missing_votes_census){0};
    missing->shards_awaited = shard->broker->shard_count;
    const struct look_message look = {.missing = missing};
    for (uint32_t to = 0; to < shard->broker->shard_count; to++) {
        shard_notify(shard, to, look_at_groups, &look, sizeof look);
    }
}

bool missing_votes_is_idle(const struct missing_votes *missing)
{
    return missing->shards_awaited == 0;
}
