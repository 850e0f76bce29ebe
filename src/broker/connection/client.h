/* SPDX-License-Identifier: Apache-2.0
 *
 * client.h -- the sender of a request: its principal, its address, and the listener by which it
 * came.
 *
 * A client is a plain value without pointers, so a forwarded request carries a copy to another
 * shard or broker.  A zeroed client is nobody: no broker, and with a principal that no ACL names.
 */
#ifndef BROKER_CONNECTION_CLIENT_H
#define BROKER_CONNECTION_CLIENT_H

#include "broker/config/listener_config.h"
#include "io/stream.h"

#include <stdbool.h>

#define CLIENT_PRINCIPAL_TYPE "User:"
#define CLIENT_ANONYMOUS CLIENT_PRINCIPAL_TYPE "ANONYMOUS"
#define CLIENT_USER_BYTES_MAX 1024
#define CLIENT_HOST_BYTES_MAX 255

struct client {
    /* A broker sends the request for its own needs, with every permission.  The other fields then
     * mean nothing.  False for a client's request that a broker has only forwarded. */
    bool is_broker;
    /* The ACLs bind this client at the broker that has forwarded its request.  They then bind it
     * here too, whatever this broker's config says. */
    bool needs_acls;
    struct io_address address;                    /* the client's end of the connection */
    struct io_address local_address;              /* the broker's end */
    char listener[LISTENER_NAME_BYTES_MAX + 1];   /* the name in the config */
    char dialled_host[CLIENT_HOST_BYTES_MAX + 1]; /* for advertised: auto; "" behind a forward */
    char principal[sizeof CLIENT_PRINCIPAL_TYPE + CLIENT_USER_BYTES_MAX]; /* "User:name" */
};

/* Returns the principal without its type: "name" for "User:name". */
static inline const char *client_user(const struct client *client)
{
    return client->principal + sizeof CLIENT_PRINCIPAL_TYPE - 1;
}

#endif
