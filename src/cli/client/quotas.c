/* SPDX-License-Identifier: Apache-2.0
 *
 * quotas.c -- see quotas.h.
 */
#include "cli/client/quotas.h"

int16_t quotas_alter(struct admin_client *admin,
                     struct alter_client_quotas_request_entry_data *entries, int32_t count)
{
    const struct alter_client_quotas_request request = {.entries = entries, .entries_count = count};
    struct alter_client_quotas_response response;
    if (!ADMIN_CALL(admin, &admin->bootstrap, alter_client_quotas, &request, &response) ||
        !admin_expect(admin, response.entries_count == count)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    int16_t error = WIRE_ERROR_NONE;
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < count; i++) {
        error = admin_take_error(admin, response.entries[i].error_code,
                                 response.entries[i].error_message);
    }
    return error;
}
