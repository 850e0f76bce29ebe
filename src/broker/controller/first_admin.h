/* SPDX-License-Identifier: Apache-2.0
 *
 * first_admin.h -- turns first_admin_password_file into the credentials of the first administrator.
 *
 * The broker sends them with its registration, and the controller commits them before the
 * registration (api_register_broker.c).  So the administrator exists when a broker has loaded its
 * metadata.  The password never leaves this process, which forgets it at once.
 *
 * Locality: loaded by the main thread before the shards run; read-only from then on.
 */
#ifndef BROKER_CONTROLLER_FIRST_ADMIN_H
#define BROKER_CONTROLLER_FIRST_ADMIN_H

#include "auth/scram.h"
#include "cluster/credential.h"

struct broker_config;
struct io_loop;

struct first_admin {
    struct scram_credential credentials[CLUSTER_MECHANISMS];
};

/* Sets *admin, which the caller frees with memory_free(); NULL: the config names nobody.  Returns
 * false with a text in error when the name or the file is unusable. */
bool first_admin_load(struct first_admin **admin, const struct broker_config *config,
                      struct io_loop *loop, char *error, size_t error_size);

#endif
