/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_guard.h -- decides whether a connection comes from a broker of this cluster.  Three checks
 * must pass, in this order:
 *
 *   1. the address lies in the allow-list: at accept, before TLS spends anything on the caller; by
 *      default those are the loopback addresses and the hosts that `controllers` names;
 *   2. the certificate is signed by the brokers' CA (verified by TLS) and carries exactly one URI,
 *      flotilla://<cluster name>/broker/<id>;
 *   3. the hello names this cluster and the same broker id as the certificate.
 *
 * Before all three have passed, this broker parses only the PeerHello of a peer.  Without TLS
 * between brokers (loopback, or allow_insecure) the second check is missing, and PeerHello is
 * trusted.  The dialling side checks the broker that it has reached by the same function.
 *
 * A new broker may connect: its certificate admits it to the cluster.
 *
 * Not here: closing and logging (listener.c, api_peer_hello.c and peer_dial.c).
 *
 * Locality: the policy is read-only after start; any shard.
 */
#ifndef BROKER_PEER_PEER_GUARD_H
#define BROKER_PEER_PEER_GUARD_H

#include "base/uuid.h"
#include "broker/config/config.h"
#include "broker/peer/cidr.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct peer_guard_policy {
    const char *cluster_name;
    struct uuid cluster_id;
    uint32_t own_broker_id;
    bool requires_certificate; /* TLS between brokers is configured */
    struct cidr *allowed;
    size_t allowed_count;
    /* peer_allow contains the word controllers, so their hosts are allowed, too. */
    bool allows_controllers;
    const struct broker_config_member *controllers;
    size_t controller_count;
    struct io_loop *loop; /* resolves their names; the loop of the shard that decides */
};

enum peer_guard_verdict {
    PEER_GUARD_PASSED,
    PEER_GUARD_ADDRESS,     /* not in the allow-list */
    PEER_GUARD_UNDECIDED,   /* not in the allow-list so far: names in controllers are being resolved
                             */
    PEER_GUARD_CERTIFICATE, /* none, several URIs, or another broker's */
    PEER_GUARD_CLUSTER,     /* another cluster's */
    PEER_GUARD_BROKER_ID,   /* no id, our own, or not the one that was dialled */
};

/* The claims and proofs of a peer. */
struct peer_guard_claim {
    const struct io_address
        *address; /* NULL: this broker has dialled, or the address has passed before */
    size_t uri_count;
    const char *uri; /* the first one; NULL: none */
    struct uuid cluster_id;
    uint32_t broker_id;
    uint32_t dialled_broker_id; /* 0: the peer has dialled */
};

/* Returns false when peer_allow has an entry that is not an address block, with a message in error.
 * Warns of controllers that peer_allow excludes.  config and loop outlive the policy. */
bool peer_guard_policy_init(struct peer_guard_policy *policy, const struct broker_config *config,
                            const struct uuid *cluster_id, struct io_loop *loop, char *error,
                            size_t error_size);
void peer_guard_policy_free(struct peer_guard_policy *policy);

/* Makes the first check, when a connection is accepted. */
enum peer_guard_verdict peer_guard_decide_address(const struct peer_guard_policy *policy,
                                                  const struct io_address *address);
/* Makes all three checks. */
enum peer_guard_verdict peer_guard_decide(const struct peer_guard_policy *policy,
                                          const struct peer_guard_claim *claim);
/* Returns the name of the failed check, for the log. */
const char *peer_guard_text(enum peer_guard_verdict verdict);

#endif
