/* SPDX-License-Identifier: Apache-2.0
 *
 * redrive_client.h -- carries the requests of a redrive (redrive/redrive.h) for the tool.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_REDRIVE_CLIENT_H
#define CLI_CLIENT_REDRIVE_CLIENT_H

#include "cli/client/admin_client.h"
#include "redrive/redrive.h"

/* The context of the host. */
struct redrive_client {
    struct admin_client *admin; /* connected */
    /* Private: */
    const char *group;
    int32_t coordinator; /* of that group */
};

/* Returns a host that prints a message for each letter that is left out. */
struct redrive_host redrive_client_host(struct redrive_client *client);

#endif
