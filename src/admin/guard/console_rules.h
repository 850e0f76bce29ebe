/* SPDX-License-Identifier: Apache-2.0
 *
 * console_rules.h -- decides under which host names the port answers, and who may try to read
 * messages and to change the cluster.  The ACLs of topics and groups come on top, in the handlers
 * of the Kafka requests.
 *
 * Locality: any thread.
 */
#ifndef ADMIN_GUARD_CONSOLE_RULES_H
#define ADMIN_GUARD_CONSOLE_RULES_H

#include "broker/config/config.h"
#include "io/stream.h"

enum sender_kind {
    SENDER_ANONYMOUS, /* the port has no login */
    SENDER_LISTED_TOKEN,
    SENDER_USER,
};

/* The sender of a request that has passed the gate.  A missing header is NULL. */
struct sender {
    enum sender_kind kind;
    bool is_administrator; /* has Alter on the cluster */
    bool is_restricted;    /* a user without Describe on the cluster */
    bool is_proxied;       /* the request has a header that proxies add */
    struct io_address address;
    const char *host;
    const char *origin;
    const char *fetch_site; /* Sec-Fetch-Site */
    const char *content_type;
};

/* Return the reason of the refusal as a static text, or NULL when the sender may go on. */
const char *console_refuses_host(const struct broker_config *config, const struct sender *sender);
const char *console_refuses_messages(const struct broker_config *config,
                                     const struct sender *sender);
const char *console_refuses_change(const struct broker_config *config, const struct sender *sender,
                                   bool has_body);
const char *console_refuses_faults(const struct broker_config *config, const struct sender *sender,
                                   bool has_body);
/* Does the same for every request to the port of the schema registry. */
const char *console_refuses_registry(const struct broker_config *config,
                                     const struct sender *sender);

#endif
