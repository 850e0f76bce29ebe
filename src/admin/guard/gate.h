/* SPDX-License-Identifier: Apache-2.0
 *
 * gate.h -- decides who sent a request to the admin port or the schema registry, and whether the
 * sender has the permission on the cluster.
 *
 * A token of admin_tokens_file may read the admin port, also while the cluster has no controller.
 * Every other sender is a user as on the listeners for clients.
 *
 * Locality: the thread of the port, which also does the slow part of a login.
 */
#ifndef ADMIN_GUARD_GATE_H
#define ADMIN_GUARD_GATE_H

#include "admin/guard/admin_stats.h"
#include "broker/broker.h"
#include "broker/connection/client.h"
#include "cluster/acl.h"

struct gate;

#define GATE_DIGEST_BYTES 32

/* The gate's knowledge of one connection; zeroed at first. */
struct gate_pass {
    /* The sender of the last request, if that has passed. */
    bool is_user; /* false: a listed token */
    bool may_alter;
    bool is_restricted; /* the user has passed only because of takes_any_user */
    char user[CLIENT_USER_BYTES_MAX + 1];
    /* The user's password was right, and needs no slow check until some credential changes. */
    uint8_t login_digest[GATE_DIGEST_BYTES];
    uint64_t credential_changes; /* 0: no such password */
};

struct gate_request {
    struct gate_pass *pass;
    struct io_address address;
    const char *authorization;    /* the header's value; NULL: none */
    const char *subject;          /* of a verified certificate; NULL: none */
    enum acl_operation operation; /* on the cluster */
    bool takes_any_user;          /* the page shows only what the user's ACLs allow */
    uint64_t now_ns;
};

enum gate_verdict {
    GATE_UNAUTHENTICATED,
    GATE_DENIED,
    GATE_THROTTLED, /* the address has failed too often */
    GATE_UNDECIDED, /* the broker does not know its users, ACLs or keys now */
    GATE_PASSED,
};

/* Returns true when the config gives the listener a way to authenticate. */
bool gate_is_configured(const struct broker_config *config, const struct listener_config *listener);
/* Returns false when the config would expose passwords, with the cause in error. */
bool gate_check_config(const struct listener_config *listener, char *error, size_t error_size);

/* Returns NULL when the config cannot be used, with the cause in error.  stats outlives the gate.
 */
struct gate *gate_new(struct broker *broker, const struct listener_config *listener,
                      struct http_port_stats *stats, char *error, size_t error_size);
/* Accepts NULL. */
void gate_free(struct gate *gate);

/* Decides, counts, and logs a refusal. */
enum gate_verdict gate_check(struct gate *gate, const struct gate_request *request);
/* Returns the value of WWW-Authenticate for unauthenticated clients. */
const char *gate_challenge(const struct gate *gate);

#endif
