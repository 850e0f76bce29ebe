/* SPDX-License-Identifier: Apache-2.0
 *
 * client_tls.c -- see client_tls.h.
 */
#include "cli/client/client_tls.h"

#include "io/tls_files.h"
#include "io/tls_trust.h"

#include <stdio.h>

static SSL_CTX *trusts[2]; /* by is_of_other_cluster */
/* The certificates above the broker's own, in the handshake of this thread. */
static _Thread_local STACK_OF(X509) * seen;

SSL_CTX *client_tls_trust(const struct security *security, char *error, size_t error_size)
{
    SSL_CTX **trust = &trusts[security->is_of_other_cluster];
    if (*trust != NULL) {
        return *trust;
    }
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    const char *fault =
        context != NULL ? io_tls_trust_load(context, security->tls_ca) : io_tls_error_text();
    if (fault != NULL) {
        snprintf(error, error_size, "certificate authority %s: %s",
                 security->tls_ca != NULL ? security->tls_ca : "of the system", fault);
        SSL_CTX_free(context);
        return NULL;
    }
    *trust = context;
    return context;
}

static bool load_identity(SSL_CTX *context, const struct security *security, char *error,
                          size_t error_size)
{
    return security->tls_certificate == NULL ||
           io_tls_load_identity(context, security->tls_certificate, security->tls_key, error,
                                error_size);
}

SSL_CTX *client_tls_context(const struct security *security, char *error, size_t error_size)
{
    SSL_CTX *trust = client_tls_trust(security, error, error_size);
    if (trust == NULL) {
        return NULL;
    }
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context == NULL || !io_tls_trust_lend(trust, context)) {
        snprintf(error, error_size, "OpenSSL cannot start: %s", io_tls_error_text());
    } else if (load_identity(context, security, error, error_size)) {
        /* OpenSSL completes the client's chain from these. */
        SSL_CTX_set1_cert_store(context, SSL_CTX_get_cert_store(trust));
        return context;
    }
    SSL_CTX_free(context);
    return NULL;
}

void client_tls_explain_identity(const struct security *security, char *error, size_t error_size)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context != NULL) {
        SSL_CTX_set_default_passwd_cb(context, io_tls_refuse_passphrase);
        (void)load_identity(context, security, error, error_size);
    }
    SSL_CTX_free(context);
}

static bool keep_seen(X509 *certificate)
{
    seen = seen != NULL ? seen : sk_X509_new_null();
    return seen != NULL &&
           X509_add_cert(seen, certificate, X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP) == 1;
}

/* librdkafka shows one certificate at a time, and no handshake succeeds without a step at depth 0
 * after all others.  So the steps above only collect the chain.  A wrong host name is the only
 * finding of librdkafka that counts. */
int client_tls_verify(const char *der, size_t length, int depth, int found)
{
    const unsigned char *bytes = (const unsigned char *)der;
    X509 *certificate = d2i_X509(NULL, &bytes, (long)length);
    int fault = X509_V_ERR_UNSPECIFIED;
    if (found == X509_V_ERR_HOSTNAME_MISMATCH || found == X509_V_ERR_IP_ADDRESS_MISMATCH) {
        fault = found;
    } else if (certificate != NULL && depth == 0) {
        fault = io_tls_trust_verify(trusts[false], certificate, seen, IO_TLS_PEER_SERVER);
    } else if (certificate != NULL && keep_seen(certificate)) {
        fault = X509_V_OK;
    }
    X509_free(certificate);
    if (fault != X509_V_OK || (depth == 0 && found == X509_V_OK)) {
        sk_X509_pop_free(seen, X509_free);
        seen = NULL;
    }
    return fault;
}
