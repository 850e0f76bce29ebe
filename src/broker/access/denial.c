/* SPDX-License-Identifier: Apache-2.0
 *
 * denial.c -- see denial.h.
 *
 * Clients choose the names in a line.  So the names stand in quoted fields, and never in a command
 * that an operator might paste into a shell.
 */
#include "broker/access/denial.h"

#include "base/trace.h"
#include "broker/connection/client.h"
#include "broker/connection/request.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>
#include <stdio.h>

#define QUOTED_NAME_BYTES 300 /* enough for the longest name of a topic */

static uint64_t source_of(const struct acl_question *question, const struct acl *reason)
{
    const uint8_t cause[] = {(uint8_t)question->operation, (uint8_t)question->resource_type,
                             reason != NULL};
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, cause, sizeof cause);
    source =
        line_limit_source(source, question->principal.data, (size_t)question->principal.length);
    source = line_limit_source(source, &question->address, sizeof question->address);
    return line_limit_source(source, question->resource_name.data,
                             (size_t)question->resource_name.length);
}

static const char *quote(char quoted[QUOTED_NAME_BYTES], struct wire_string name)
{
    return trace_quote(quoted, QUOTED_NAME_BYTES, name.data, (size_t)name.length);
}

static void write_line(const struct client *client, const char *request_name,
                       const struct acl_question *question, const struct acl *reason,
                       uint64_t suppressed)
{
    char message[ACL_TEXT_BYTES + 80] =
        "Access denied: no ACL allows the operation; `flotilla acl add` grants it";
    char principal[QUOTED_NAME_BYTES];
    char name[QUOTED_NAME_BYTES];
    char address[IO_ADDRESS_TEXT_SIZE];
    if (reason != NULL) {
        char acl[ACL_TEXT_BYTES];
        snprintf(message, sizeof message,
                 "Access denied by the ACL: %s; `flotilla acl remove` lifts it",
                 acl_format(reason, acl));
    }
    trace_write_fields(
        TRACE_WARN, message,
        "principal=%s operation=%s resource=%s name=%s request=%s address=%s listener=%s "
        "suppressed=%" PRIu64,
        quote(principal, question->principal), acl_operation_name((int)question->operation),
        acl_resource_type_name((int)question->resource_type), quote(name, question->resource_name),
        request_name, io_address_format(&client->address, address), client->listener, suppressed);
}

enum wire_error denial_report(const struct request *request, const struct acl_question *question,
                              const struct acl *reason)
{
    return denial_report_of(request->shard, request->client, request->configuration->name, question,
                            reason);
}

enum wire_error denial_report_of(struct broker_shard *shard, const struct client *client,
                                 const char *request_name, const struct acl_question *question,
                                 const struct acl *reason)
{
    struct access_stats *stats = &shard->stats.access;
    uint64_t suppressed = 0;
    if (line_limit_allows_source(&shard->denial_lines, io_now_ns(shard->loop),
                                 source_of(question, reason), &suppressed)) {
        write_line(client, request_name, question, reason, suppressed);
    }
    if (question->resource_type == ACL_RESOURCE_TOPIC) {
        counter_add(&stats->denied_topic, 1);
        return WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    if (question->resource_type == ACL_RESOURCE_GROUP) {
        counter_add(&stats->denied_group, 1);
        return WIRE_ERROR_GROUP_AUTHORIZATION_FAILED;
    }
    if (question->resource_type == ACL_RESOURCE_TRANSACTIONAL_ID) {
        counter_add(&stats->denied_transactional_id, 1);
        return WIRE_ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    }
    counter_add(&stats->denied_cluster, 1);
    return WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED;
}
