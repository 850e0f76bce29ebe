/* SPDX-License-Identifier: Apache-2.0
 *
 * record.c -- writing the parts of controller records that more than one place needs.
 *
 * Locality: any.
 */
#include "cluster/record.h"

#include "base/assert.h"
#include "wire/broker_drained.h"
#include "wire/broker_leaving.h"
#include "wire/broker_registered.h"

#include <string.h>

void cluster_record_begin_version(struct wire_writer *writer, enum cluster_record_kind kind,
                                  int16_t version)
{
    wire_write_uint16(writer, (uint16_t)kind);
    wire_write_int16(writer, version);
}

void cluster_record_begin(struct wire_writer *writer, enum cluster_record_kind kind)
{
    cluster_record_begin_version(writer, kind, CLUSTER_RECORD_VERSION);
}

size_t cluster_record_frame_begin(struct wire_writer *writer)
{
    size_t position = wire_writer_length(writer);
    wire_write_uint32(writer, 0);
    return position;
}

void cluster_record_frame_end(struct wire_writer *writer, size_t position)
{
    size_t length = wire_writer_length(writer) - position - sizeof(uint32_t);
    ensure(length <= INT32_MAX);
    wire_patch_int32(writer, position, (int32_t)length);
}

void cluster_record_write_broker(struct wire_writer *writer, const struct cluster_broker *broker,
                                 const struct uuid *cluster_id, const struct uuid *founding_id)
{
    struct cluster_directory directory = broker->directory;
    struct broker_registered_record_endpoint endpoints[CLUSTER_ENDPOINTS_MAX];
    for (uint32_t i = 0; i < broker->endpoint_count; i++) {
        endpoints[i].listener = wire_string_from(broker->endpoints[i].listener);
        endpoints[i].host = wire_string_from(broker->endpoints[i].host);
        endpoints[i].port = broker->endpoints[i].port;
    }
    struct broker_registered_record record = {
        .broker_id = broker->id,
        .incarnation = broker->incarnation,
        .kafka_host = wire_string_from(broker->kafka_host),
        .kafka_port = broker->kafka_port,
        .peer_host = wire_string_from(broker->peer_host),
        .peer_port = broker->peer_port,
        .rack = wire_string_from(broker->rack),
        .directory_id = directory.id,
        .first_start = (int64_t)directory.first_start,
        .directory_starts = directory.starts,
        .directory_starts_count = (int32_t)directory.start_count,
        .first_founded_group_id = (int64_t)broker->first_founded_group_id,
        .replicas_max = broker->replicas_max,
        .cluster_id = *cluster_id,
        .founding_id = *founding_id,
        .endpoints = endpoints,
        .endpoints_count = (int32_t)broker->endpoint_count,
    };
    int16_t version = CLUSTER_RECORD_BROKER_REGISTERED_VERSION;
    cluster_record_begin_version(writer, CLUSTER_RECORD_BROKER_REGISTERED, version);
    broker_registered_record_encode(&record, version, writer);
}

void cluster_record_write_leaving(struct wire_writer *writer, uint32_t broker_id, bool is_leaving)
{
    struct broker_leaving_record record = {.broker_id = broker_id, .is_leaving = is_leaving};
    cluster_record_begin(writer, CLUSTER_RECORD_BROKER_LEAVING);
    broker_leaving_record_encode(&record, CLUSTER_RECORD_VERSION, writer);
}

void cluster_record_write_drained(struct wire_writer *writer, uint32_t broker_id,
                                  enum cluster_drain drain)
{
    struct broker_drained_record record = {.broker_id = broker_id, .drain = (int8_t)drain};
    cluster_record_begin(writer, CLUSTER_RECORD_BROKER_DRAINED);
    broker_drained_record_encode(&record, CLUSTER_RECORD_VERSION, writer);
}
