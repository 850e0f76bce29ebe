/* SPDX-License-Identifier: Apache-2.0
 *
 * request_table.h -- every request type that the broker serves, with its class, versions,
 * permissions and handler.
 *
 * tools/wire_generator writes the rows from the heads of src/wire/schemas into broker/api/api.c of
 * the build directory.  The schema NAME.schema has the handler api_NAME(), in this folder.  Types
 * from 1000 upward are Flotilla's own, among them StartPartitionRaftGroup (1003) and
 * StopPartitionRaftGroup (1004); all but those for the tool exist only between brokers.
 *
 * Locality: any; constant.
 */
#ifndef BROKER_API_REQUEST_TABLE_H
#define BROKER_API_REQUEST_TABLE_H

#include "broker/connection/request.h"

#include <stddef.h>
#include <stdint.h>

/* Invariant: rows ascend by type. */
extern const struct request_configuration request_table[];
extern const size_t request_table_rows;

/* Returns NULL for an unknown type. */
const struct request_configuration *request_configuration_find(int16_t type);

#endif
