/* SPDX-License-Identifier: Apache-2.0
 *
 * readiness.c -- see readiness.h.
 */
#include "admin/monitor/readiness.h"

#include "admin/call/shard_report.h"
#include "broker/login/jwks_keeper.h"

#include <stdio.h>
#include <string.h>

static void add_votes(struct vote_census *sum, const struct vote_census *shard)
{
    if (sum->topic[0] == '\0') {
        memcpy(sum->topic, shard->topic, sizeof sum->topic);
        sum->partition = shard->partition;
    }
    sum->replicas += shard->replicas;
    sum->closed += shard->closed;
    sum->filling += shard->filling;
    sum->behind += shard->behind;
    sum->unheard += shard->unheard;
}

void readiness_look(struct broker *broker, struct readiness *readiness)
{
    uint32_t shard_count = broker_shard_count(broker);
    uint32_t answered = 0;
    uint32_t loaded = 0;
    uint32_t led = 0;
    memset(readiness, 0, sizeof *readiness);
    for (uint32_t i = 0; i < shard_count; i++) {
        struct shard_report *report =
            shard_report_ask(broker_shard_at(broker, i), REPORT_VOTES, SHARD_REPORT_WAIT_MS);
        if (report != NULL) {
            answered++;
            loaded += report->metadata_is_loaded ? 1 : 0;
            led += report->controller_leader != 0 ? 1 : 0;
            add_votes(&readiness->votes, &report->votes);
        }
        shard_report_free(report);
    }
    readiness->are_votes_known = loaded == shard_count;
    const char *reason =
        answered < shard_count ? "a shard does not answer"
        : led < shard_count
            ? "the controllers have no leader: a majority of them must run, with their data"
        : loaded < shard_count ? "the broker has not loaded the metadata of the cluster yet"
                               : NULL;
    if (reason != NULL) {
        snprintf(readiness->waits_for, sizeof readiness->waits_for, "%s", reason);
    } else {
        vote_census_text(&readiness->votes, readiness->waits_for, sizeof readiness->waits_for);
    }
    if (readiness->waits_for[0] == '\0' && jwks_keeper_awaits_first_keys(broker)) {
        snprintf(readiness->waits_for, sizeof readiness->waits_for,
                 "the broker has no keys from oauth_jwks yet, so it refuses every token");
    }
    readiness->is_ready = readiness->waits_for[0] == '\0';
}
