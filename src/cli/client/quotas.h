/* SPDX-License-Identifier: Apache-2.0
 *
 * quotas.h -- changes the quotas of clients.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_QUOTAS_H
#define CLI_CLIENT_QUOTAS_H

#include "cli/client/admin_client.h"
#include "wire/alter_client_quotas.h"

/* Returns the first error code of an entry; the client then has the reason. */
int16_t quotas_alter(struct admin_client *admin,
                     struct alter_client_quotas_request_entry_data *entries, int32_t count);

#endif
