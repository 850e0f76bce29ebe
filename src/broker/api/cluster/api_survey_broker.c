/* SPDX-License-Identifier: Apache-2.0
 *
 * api_survey_broker.c -- SurveyBroker (1020): gathers the numbers of all shards for the admin port
 * of a broker.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/backup/backup_keeper.h"
#include "broker/connection/admission.h"
#include "broker/disk/disk_probe.h"
#include "broker/disk/disk_space.h"
#include "broker/fitness/fitness_watch.h"
#include "broker/login/jwks_keeper.h"
#include "broker/ownership/archive_owner.h"
#include "broker/partition/partition.h"
#include "broker/peer/certificate_watch.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_mesh.h"
#include "broker/report/broker_report.h"
#include "broker/state/broker_process.h"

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

static void gathered(struct scatter *scatter)
{
    struct request *request = scatter->request;
    struct io_free_space space = disk_space_known(request->shard);
    struct survey_broker_response_shard shards[SHARDS_MAX];
    for (uint32_t i = 0; i < scatter->part_count; i++) {
        shards[i] =
            container_of(scatter_part_at(scatter, i), struct broker_report_part, part)->response;
    }
    struct backup_status backups;
    const char *message;
    (void)backup_keeper_status(request->shard, &backups, &message);
    const struct backup_summary *newest =
        backups.newest != NULL ? backups.newest : &(struct backup_summary){0};
    const struct peer_mesh mesh = peer_mesh_judge(request->shard);
    const struct survey_broker_response response = {
        .started_ms = request->shard->started_ms,
        .disk_free_bytes = (int64_t)space.free_bytes,
        .disk_total_bytes = (int64_t)space.total_bytes,
        .disk_unusable_bytes = (int64_t)space.unusable_bytes,
        .certificate_days = fewest_certificate_days(request->shard),
        .lacks_token_keys = jwks_keeper_lacks_keys(request->shard->broker),
        .backup_name = wire_string_from(newest->name),
        .backup_ms = newest->cut_ms,
        .backup_bytes = newest->bytes,
        .backup_has_failed = backups.failure[0] != '\0',
        .backup_failure = wire_string_from(backups.failure),
        .backup_is_overdue = backups.is_overdue,
        .archive_ownership = (int8_t)archive_reported_ownership(request->shard),
        .disk_reserve_bytes = (int64_t)request->shard->config->disk_reserve_bytes,
        .fitness = (int8_t)broker_fitness(request->shard, request->shard->broker_id),
        .flush_ms = disk_probe_flush_ms(request->shard->broker),
        .slowest_link_ms = mesh.slowest_ms,
        .slowest_link_to = mesh.slowest_to,
        .broken_link_to = mesh.broken_to,
        .full_memory_uses = fitness_watch_full_memory(request->shard),
        .has_many_producers = partition_producers_are_many(request->shard),
        .refuses_connections = atomic_load(&request->shard->broker->admission->total) >=
                               request->shard->limits.connections_max,
        .shards = shards,
        .shards_count = (int32_t)scatter->part_count,
    };
    survey_broker_respond(request, &response);
}

void api_survey_broker(struct request *request, struct survey_broker_request *body)
{
    struct broker_report_work *work = request_allocate(request, 1, sizeof *work);
    if (work != NULL) {
        work->wanted = *body;
        scatter_send_to_all(&work->scatter, request, &broker_report_scatter_type, gathered);
    }
}
