/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_tls.h -- TLS of the HTTP ports, by the rules of the listeners for clients.
 *
 * libmicrohttpd uses GnuTLS and cannot change its files.  So every new session gets from here the
 * certificate that the broker's certificate watch has last read.  GnuTLS judges no client's
 * certificate: io/tls_bridge.h does.
 *
 * Locality: the thread of the port, except admin_tls_refresh().
 */
#ifndef ADMIN_GUARD_ADMIN_TLS_H
#define ADMIN_GUARD_ADMIN_TLS_H

#include "broker/broker.h"

#include <gnutls/gnutls.h>

/* TLS 1.2 and 1.3, with forward secrecy and authenticated encryption alone. */
#define ADMIN_TLS_PRIORITIES                                                                       \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA:-MAC-ALL:+AEAD:"   \
    "-GROUP-DH-ALL:%PROFILE_MEDIUM:%SERVER_PRECEDENCE"

struct admin_tls;
struct admin_tls_session;

/* Returns NULL when the files cannot be used, with the cause in error. */
struct admin_tls *admin_tls_new(const struct broker *broker, const struct listener_config *listener,
                                char *error, size_t error_size);
/* Accepts NULL. */
void admin_tls_free(struct admin_tls *tls);
/* Takes up renewed files.  One other thread may call this. */
void admin_tls_refresh(struct admin_tls *tls);

/* Prepares a session for its handshake.  The caller passes the result to admin_tls_end(). */
struct admin_tls_session *admin_tls_begin(struct admin_tls *tls, gnutls_session_t session);
/* Returns false when the handshake was never completed.  GnuTLS's session may be gone. */
bool admin_tls_end(struct admin_tls_session *own);

/* Judges the client's certificate by the CA certificates of now.  Returns false for a refusal.
 * subject gets a text that the caller frees with memory_free(), or NULL without a trusted
 * certificate. */
bool admin_tls_identify(const struct admin_tls_session *own, char **subject);

#endif
