/* SPDX-License-Identifier: Apache-2.0
 *
 * api_survey_broker.c -- SurveyBroker (1020): gathers the numbers of all shards for the admin port
 * of a broker.
 *
 * Locality: shard 0.
 */
#include "base/memory.h"
#include "broker/api/api.h"
#include "broker/partition/survey.h"
#include "broker/partition/upkeep.h"
#include "broker/peer/certificate_watch.h"
#include "broker/state/broker_process.h"
#include "broker/state/jwks_keeper.h"

#define GROUPS_BYTES_MAX (32u << 20) /* of all shards */

struct survey_work {
    struct request *request;
    uint32_t asks_away;
    struct survey_broker_response response;
    struct survey_ask asks[SHARDS_MAX];
    struct survey_broker_response_shard answers[SHARDS_MAX];
};

static int32_t fewest_certificate_days(const struct broker_shard *shard)
{
    const struct certificate_watch *watch = shard->broker->certificates;
    int64_t fewest = INT32_MAX;
    for (size_t i = 0; i < watch->count; i++) {
        int64_t days = certificate_days_left(watch->files[i].tls, io_wall_ms(shard->loop) / 1000);
        fewest = days < fewest ? days : fewest;
    }
    return (int32_t)fewest;
}

static void survey_answered(struct ask *ask)
{
    struct survey_work *work = ask->context;
    if (--work->asks_away > 0) {
        return;
    }
    struct request *request = work->request;
    struct wire_writer writer;
    wire_writer_init(&writer, 4096);
    survey_broker_response_encode(&work->response, request->version, &writer);
    for (int32_t i = 0; i < work->response.shards_count; i++) {
        arena_free(&work->asks[i].arena);
    }
    memory_free(work);
    request_respond(request, &writer);
}

void api_survey_broker(struct request *request)
{
    static const struct ask_share whole_shard = {.count = 1};
    struct survey_broker_request body;
    struct wire_cursor cursor = request_cursor(request);
    if (!survey_broker_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    uint32_t count = shard_count(request->shard->shard);
    struct survey_work *work = memory_allocate_zeroed(sizeof *work);
    work->request = request;
    work->asks_away = count;
    const struct upkeep *upkeep = request->shard->upkeep;
    work->response = (struct survey_broker_response){
        .started_ms = upkeep->started_ms,
        .disk_free_bytes = (int64_t)upkeep->disk_room.known.free_bytes,
        .disk_total_bytes = (int64_t)upkeep->disk_room.known.total_bytes,
        .certificate_days = fewest_certificate_days(request->shard),
        .lacks_token_keys = jwks_keeper_lacks_keys(request->shard->broker),
        .shards = work->answers,
        .shards_count = (int32_t)count,
    };
    for (uint32_t i = 0; i < count; i++) {
        struct survey_ask *ask = &work->asks[i];
        ask_init(&ask->ask, &whole_shard, request->shard, survey_perform, survey_answered, work);
        arena_init(&ask->arena, GROUPS_BYTES_MAX / count);
        ask->answer = &work->answers[i];
        ask_send(&ask->ask, i);
    }
}
