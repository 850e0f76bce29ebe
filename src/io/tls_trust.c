/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_trust.c -- decides which certificates of peers are trusted.
 *
 * Locality: any thread.
 */
#include "io/tls_internal.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#define CHAIN_DEPTH_MAX 8
#define NAMED_AUTHORITIES_MAX                                                                      \
    32 /* more names would pass the size of a message that Java accepts                            \
        */

/* A revocation list only takes trust away: an authority needs none, and an outdated one still
 * holds. */
static int trust_judge(int is_good, X509_STORE_CTX *check)
{
    int fault = X509_STORE_CTX_get_error(check);
    if (is_good == 0 &&
        (fault == X509_V_ERR_UNABLE_TO_GET_CRL || fault == X509_V_ERR_CRL_HAS_EXPIRED ||
         fault == X509_V_ERR_CRL_NOT_YET_VALID)) {
        X509_STORE_CTX_set_error(check, X509_V_OK);
        return 1;
    }
    return is_good;
}

bool io_tls_trust_set(SSL_CTX *context, const struct io_tls_options *options)
{
    if (!options->verify_peer) {
        return true;
    }
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    const STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(store);
    int count = sk_X509_OBJECT_num(objects);
    /* Each certificate in the authority's file is trusted, as in a Java trust store: an
     * intermediate one needs no root beside it. */
    unsigned long flags = X509_V_FLAG_PARTIAL_CHAIN;
    for (int i = 0; i < count; i++) {
        X509 *authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
        if (authority == NULL) {
            flags |= X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL;
        } else if (count <= NAMED_AUTHORITIES_MAX &&
                   SSL_CTX_add_client_CA(context, authority) != 1) {
            return false;
        }
    }
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), flags);
    SSL_CTX_set_verify_depth(context, CHAIN_DEPTH_MAX);
    SSL_CTX_set_verify(context,
                       SSL_VERIFY_PEER |
                           (options->admits_anonymous ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
                       trust_judge);
    return true;
}

int io_tls_trust_verify(SSL_CTX *context, X509 *certificate, STACK_OF(X509) * chain)
{
    int fault = X509_V_ERR_UNSPECIFIED;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    if (check != NULL &&
        X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context), certificate, chain) == 1) {
        X509_STORE_CTX_set_flags(check, X509_VERIFY_PARAM_get_flags(SSL_CTX_get0_param(context)) |
                                            X509_V_FLAG_NO_CHECK_TIME);
        X509_STORE_CTX_set_verify_cb(check, trust_judge);
        if (X509_verify_cert(check) == 1) {
            fault = X509_V_OK;
        } else if (X509_STORE_CTX_get_error(check) != X509_V_OK) {
            fault = X509_STORE_CTX_get_error(check);
        }
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return fault;
}
