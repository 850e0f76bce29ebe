/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_requests.h -- brings in the state of another cluster that no request of Kafka's can
 * write.
 *
 * Each function returns the broker's error code; the client then has the reason.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_RESTORE_REQUESTS_H
#define CLI_CLIENT_RESTORE_REQUESTS_H

#include "cli/client/admin_client.h"
#include "wire/restore_metadata.h"
#include "wire/restore_schemas.h"

/* Without credentials, only fills the response.  Like the next function, it uses only the bootstrap
 * broker. */
int16_t restore_request_users(struct admin_client *admin,
                              struct restore_metadata_request_credential *credentials,
                              int32_t count, struct restore_metadata_response *response);
/* Raises the cluster's next producer id, which *next_id follows, to at least wanted_id. */
int16_t restore_request_skip(struct admin_client *admin, int64_t wanted_id, int64_t *next_id);
/* Asks whether the registry would take these records.  Creates _schemas if the cluster lacks it. */
int16_t restore_request_check_schemas(struct admin_client *admin,
                                      struct restore_schemas_request_record *records, size_t count);
/* Gives records of _schemas to the registry, or none if one conflicts with the registry's own. */
int16_t restore_request_schemas(struct admin_client *admin,
                                struct restore_schemas_request_record *records, size_t count);

#endif
