/* SPDX-License-Identifier: Apache-2.0
 *
 * api_backups.c -- AlterBackups (1033) and DescribeBackups (1035): begin a job of the back-up
 * keeper, and tell how its jobs stand.
 *
 * Locality: shard 0 of the controller leader; other brokers respond with NOT_CONTROLLER.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/backup/backup_keeper.h"
#include "broker/controller/advertised_controller.h"
#include "wire/alter_backups.h"
#include "wire/describe_backups.h"

void api_alter_backups(struct request *request, struct alter_backups_request *body)
{
    struct broker_shard *shard = request->shard;
    bool deletes = body->deleted_name.length >= 0;
    const char *message = NULL;
    struct backup_status status = {.work_name = ""};
    enum wire_error error = access_check_cluster(request);
    if (error != WIRE_ERROR_NONE) {
        message = access_denial_message(request);
    } else {
        error = deletes ? backup_keeper_delete(shard, body->deleted_name, &message)
                        : backup_keeper_create(shard, body->is_full, &message);
    }
    if (error == WIRE_ERROR_NONE) {
        error = backup_keeper_status(shard, &status, &message);
        audit_change(request, "ordered %sbackup %s", deletes ? "the deletion of " : "",
                     status.work_name);
    }
    alter_backups_respond(request, &(struct alter_backups_response){
                                       .error_code = (int16_t)error,
                                       .error_message = wire_string_from(message),
                                       .name = wire_string_from(status.work_name),
                                   });
}

void api_describe_backups(struct request *request, struct describe_backups_request *body)
{
    (void)body;
    struct backup_status status;
    const char *message = NULL;
    enum wire_error error = access_check_cluster(request);
    if (error != WIRE_ERROR_NONE) {
        message = access_denial_message(request);
    } else {
        error = backup_keeper_status(request->shard, &status, &message);
    }
    if (error != WIRE_ERROR_NONE) {
        describe_backups_respond(
            request, &(struct describe_backups_response){
                         .error_code = (int16_t)error, .error_message = wire_string_from(message)});
        return;
    }
    struct describe_backups_response response = {
        .error_message = wire_string_from(NULL),
        .archive_url = wire_string_from(request->shard->config->archive_url),
        .cluster_id = advertised_cluster_id(request->shard),
        .work_name = wire_string_from(status.work_name),
        .partitions = status.progress.partition_count,
        .finished = status.progress.finished_count,
        .uploaded_bytes = status.progress.uploaded_bytes,
        .failed_name = wire_string_from(status.failed_name),
        .failure = wire_string_from(status.failure),
        .backups = request_allocate(request, status.summary_count, sizeof response.backups[0]),
        .backups_count = (int32_t)status.summary_count,
    };
    if (response.backups == NULL) {
        return;
    }
    for (size_t i = 0; i < status.summary_count; i++) {
        const struct backup_summary *summary = &status.summaries[i];
        response.backups[i] = (struct describe_backups_response_backup){
            .name = wire_string_from(summary->name),
            .fault = wire_string_or_empty(wire_string_from(summary->fault)),
            .cut_ms = summary->cut_ms,
            .partitions = summary->partition_count,
            .bytes = summary->bytes,
            .uploaded_bytes = summary->uploaded_bytes,
        };
    }
    describe_backups_respond(request, &response);
}
