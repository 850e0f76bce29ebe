/* SPDX-License-Identifier: Apache-2.0
 *
 * reassignment.h -- Kafka's requests to list and to change the moves of replicas (KIP-455).
 *
 * Locality: main thread; blocks until the response, at most the options' timeout.
 */
#ifndef CLI_CLIENT_REASSIGNMENT_H
#define CLI_CLIENT_REASSIGNMENT_H

#include "cli/client/admin_client.h"
#include "wire/alter_partition_reassignments.h"

/* partition_index, replicas in the order of preference, and replicas_count; -1 cancels a move. */
#define reassignment_partition alter_partition_reassignments_request_reassignable_partition

/* Returns the moves of a topic, or of all topics for NULL: [{topic, partition, replicas, adding,
 * removing}].  The caller releases them.  Returns NULL after a message. */
json_t *reassignment_list(struct admin_client *admin, const char *topic);

/* Requests moves of count partitions of a topic; the caller keeps the array, and checks the error
 * codes of the response.  Returns false after a message when the cluster was not reached. */
bool reassignment_alter(struct admin_client *admin, const char *topic,
                        struct reassignment_partition *partitions, int32_t count,
                        struct alter_partition_reassignments_response *response);

#endif
