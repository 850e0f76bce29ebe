/* SPDX-License-Identifier: Apache-2.0
 *
 * registrar.h -- registers and reads schemas on random shards of random brokers, as the REST API
 * does.  Every schema is new.  The schemas of one subject stay, and the other subject is deleted
 * for good again and again.
 *
 * - id-twice: two schemas got one id, or an id is read with another schema.
 * - id-unknown: a read that began after the registration's answer does not find the id.
 * - version-twice: two schemas that stay got one version.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_REGISTRAR_H
#define TESTS_SIM_CLUSTER_SIM_REGISTRAR_H

#include "wire/schema_id.h"

#include <stdbool.h>

struct cluster_sim;
struct sim_registrar;

/* The simulation frees the registrar with memory_free(), after its world. */
struct sim_registrar *sim_registrar_new(struct cluster_sim *sim);
/* Starts the next calls. */
void sim_registrar_watch(struct sim_registrar *registrar);
bool sim_registrar_has_schema(const struct sim_registrar *registrar);
/* Returns true when the phase PROGRESS has read every schema that stays. */
bool sim_registrar_is_done(const struct sim_registrar *registrar);

/* The next functions return ids whose registration was answered, or 0 when there is none. */

/* Returns the id that the subjects of all crossed topics have (crossing.h). */
int32_t sim_registrar_common_id(const struct sim_registrar *registrar);
/* Returns an id of the kept subject, often the newest, as a number or as a GUID. */
struct wire_schema_id sim_registrar_draw_kept_id(struct sim_registrar *registrar);
/* Returns the newest id of the other subject, which may be deleted at any moment. */
int32_t sim_registrar_scratch_id(const struct sim_registrar *registrar);
/* Returns an id of that subject whose deletion was answered at least this long ago. */
int32_t sim_registrar_deleted_id(const struct sim_registrar *registrar, uint64_t age_ms);

#endif
