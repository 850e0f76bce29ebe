/* SPDX-License-Identifier: Apache-2.0
 *
 * crossing.c -- see crossing.h.
 */
#include "cluster_sim/crossing.h"

#include "cluster_sim/cluster_sim.h"
#include "wire/schema_id.h"

bool crossing_validates(const struct swarm *swarm)
{
    return swarm->has[SWARM_CROSS] && swarm->has[SWARM_VALIDATION];
}

int32_t crossing_topic_configs(const struct swarm *swarm, bool tiers,
                               struct create_topics_request_creatable_topic_config *configs)
{
    int32_t count = tiers ? tiering_topic_configs(&swarm->tier, configs) : 0;
    if (crossing_validates(swarm)) {
        configs[count++] = (struct create_topics_request_creatable_topic_config){
            wire_string_from("confluent.value.schema.validation"), wire_string_from("true")};
    }
    return count;
}

void crossing_add_record(const struct cluster_sim *sim, struct wire_batch_writer *writer,
                         const struct wire_record *record, const struct wire_header *header)
{
    struct wire_header headers[2] = {0};
    struct wire_schema_id id;
    int32_t count = 0;
    if (header != NULL) {
        headers[count++] = *header;
    }
    if (crossing_validates(&sim->swarm)) {
        id = wire_schema_id_of_number(sim_registrar_common_id(sim->registrar));
        headers[count++] = (struct wire_header){
            {(const uint8_t *)WIRE_SCHEMA_VALUE_HEADER, sizeof WIRE_SCHEMA_VALUE_HEADER - 1},
            {id.bytes, WIRE_SCHEMA_NUMBER_BYTES}};
    }
    wire_batch_writer_add_record(writer, record, headers, count);
}
