/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_call.c -- see controller_call.h.
 */
#include "cli/client/controller_call.h"

#include "cli/tool/progress.h"

#define PAUSE_MS 500
#define TRY_AGAIN (-1) /* not in enum tool_status */

int controller_call_check(const char *subject, int16_t error, struct wire_string message)
{
    return error == WIRE_ERROR_REQUEST_TIMED_OUT || error == WIRE_ERROR_NOT_CONTROLLER
               ? TRY_AGAIN
               : admin_check_error(subject, error, message);
}

int controller_call(struct admin_client *admin,
                    int (*call)(struct admin_client *admin, void *context), void *context)
{
    int tries = 1 + admin->options->timeout_ms / PAUSE_MS;
    int status = call(admin, context);
    while (status == TRY_AGAIN && --tries > 0) {
        progress_pause(PAUSE_MS);
        status = call(admin, context);
    }
    return status == TRY_AGAIN
               ? tool_fail("no controller leader took the request in time: run the command again")
               : status;
}
