/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_call.h -- repeats a request for the controller leader while its outcome is unknown.
 *
 * The request must name a wanted state, so that a second one does no harm.
 */
#ifndef CLI_CLIENT_CONTROLLER_CALL_H
#define CLI_CLIENT_CONTROLLER_CALL_H

#include "cli/client/admin_client.h"

/* Reports the outcome of a response, or returns a status that makes controller_call() try again. */
int controller_call_check(const char *subject, int16_t error, struct wire_string message);
/* Returns an enum tool_status. */
int controller_call(struct admin_client *admin,
                    int (*call)(struct admin_client *admin, void *context), void *context);

#endif
