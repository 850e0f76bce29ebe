/* SPDX-License-Identifier: Apache-2.0
 *
 * client_tls.h -- the tool's TLS.  Its own connections, libcurl and librdkafka all leave the
 * verdict on a broker's certificate to io/tls_trust.h.
 *
 * Locality: main thread; client_tls_verify() on the threads of librdkafka.
 */
#ifndef CLI_CLIENT_CLIENT_TLS_H
#define CLI_CLIENT_CLIENT_TLS_H

#include "cli/tool/security.h"

#include <openssl/ssl.h>

/* Returns the context with the CA certificates, or NULL with a message in error.  The first call
 * for a cluster reads them, and they stay until the process ends. */
SSL_CTX *client_tls_trust(const struct security *security, char *error, size_t error_size);
/* Returns a new context with the CA certificates and the client certificate, or NULL with a message
 * in error. */
SSL_CTX *client_tls_context(const struct security *security, char *error, size_t error_size);
/* Replaces the message in error if the client certificate or its key has a fault.  The libraries
 * read these files themselves, and name no cause. */
void client_tls_explain_identity(const struct security *security, char *error, size_t error_size);

/* Takes one step of librdkafka's walk along a broker's chain: a certificate, its distance from the
 * broker's own, and the fault that librdkafka has found.  Returns X509_V_OK, or the fault.  Call
 * client_tls_trust() first. */
int client_tls_verify(const char *der, size_t length, int depth, int found);

#endif
