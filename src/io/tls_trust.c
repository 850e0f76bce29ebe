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
/* More names would pass the size of a message that Java accepts. */
#define NAMED_AUTHORITIES_MAX 32

/* Every list of the issuer counts, whatever its dates.  The lists come from the file of authorities
 * and are trusted like these.  OpenSSL's own check reads only one list of each issuer, and fails at
 * an intermediate authority that ends the chain. */
static bool trust_is_revoked(X509_STORE_CTX *check, X509 *certificate)
{
    STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(certificate));
    bool is_revoked = false;
    for (int i = 0; i < sk_X509_CRL_num(lists) && !is_revoked; i++) {
        is_revoked = X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), NULL, certificate) == 1;
    }
    sk_X509_CRL_pop_free(lists, X509_CRL_free);
    return is_revoked;
}

/* OpenSSL calls this for each certificate of a chain. */
static int trust_judge(int is_good, X509_STORE_CTX *check)
{
    if (is_good != 0 && trust_is_revoked(check, X509_STORE_CTX_get_current_cert(check))) {
        X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
        return 0;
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
    for (int i = 0; i < count && count <= NAMED_AUTHORITIES_MAX; i++) {
        X509 *authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
        if (authority != NULL && SSL_CTX_add_client_CA(context, authority) != 1) {
            return false;
        }
    }
    /* Each certificate in the authority's file is trusted, as in a Java trust store: an
     * intermediate one needs no root beside it. */
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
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
