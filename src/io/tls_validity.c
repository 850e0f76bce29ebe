/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_validity.c -- finds the time at which peers begin to refuse this process's certificate.
 *
 * Only the certificates count that lead from the own one to a CA.  A chain file may hold
 * more, such as a copy of the root that an older root has signed.  Peers that know the root ignore
 * the copy.
 *
 * Locality: the thread that reads the files.
 */
#define _DEFAULT_SOURCE
#include "io/tls_internal.h"
#include "io/tls_trust.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/param.h>
#include <time.h>

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

static int64_t end_of(const X509 *certificate)
{
    return seconds_of(X509_get0_notAfter(certificate));
}

static bool is_root(X509 *certificate)
{
    return X509_self_signed(certificate, 0) == 1;
}

/* Returns true when the system has a root that has signed the certificate and outlasts end_s. */
static bool system_knows_signer(X509 *certificate, int64_t end_s)
{
    STACK_OF(X509) *roots = NULL;
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *search = X509_STORE_CTX_new();
    X509_LOOKUP *directory =
        store != NULL ? X509_STORE_add_lookup(store, X509_LOOKUP_hash_dir()) : NULL;
    if (directory != NULL && search != NULL &&
        X509_LOOKUP_add_dir(directory, NULL, X509_FILETYPE_DEFAULT) == 1 &&
        X509_STORE_CTX_init(search, store, NULL, NULL) == 1) {
        roots = X509_STORE_CTX_get1_certs(search, X509_get_issuer_name(certificate));
    }
    X509 *root = io_tls_trust_signer(roots, certificate);
    bool is_known = root != NULL && end_of(root) > end_s;
    sk_X509_pop_free(roots, X509_free);
    X509_STORE_CTX_free(search);
    X509_STORE_free(store);
    return is_known;
}

/* Returns true when peers are likely to have a better certificate of the signer than the sent one.
 * A CA that signs after the end of its certificate must have another one. */
static bool is_extra(X509 *sent, X509 *certificate, STACK_OF(X509) * cas)
{
    bool was_over = end_of(sent) < seconds_of(X509_get0_notBefore(certificate));
    return (was_over && io_tls_trust_signer(cas, sent) == NULL) ||
           system_knows_signer(certificate, end_of(sent));
}

struct io_tls_validity io_tls_validity_of(SSL_CTX *context)
{
    struct io_tls_validity validity = {INT64_MAX, INT64_MAX, INT64_MAX};
    X509 *certificate = SSL_CTX_get0_certificate(context);
    STACK_OF(X509) *chain = NULL;
    if (certificate == NULL) {
        return validity;
    }
    STACK_OF(X509) *cas = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
    SSL_CTX_get0_chain_certs(context, &chain);
    validity.certificate_end_s = end_of(certificate);
    for (int step = 0; step <= MAX(sk_X509_num(chain), 0); step++) { /* signers may form a ring */
        X509 *ca = io_tls_trust_signer(cas, certificate);
        X509 *sent = io_tls_trust_signer(chain, certificate);
        if (ca != NULL) {
            validity.ca_end_s = MIN(validity.ca_end_s, end_of(ca));
        }
        if (sent == NULL || is_root(certificate) || (ca != NULL && is_root(ca))) {
            break;
        }
        if (end_of(sent) < validity.certificate_end_s && is_extra(sent, certificate, cas)) {
            validity.extra_end_s = end_of(sent);
            break;
        }
        validity.certificate_end_s = MIN(validity.certificate_end_s, end_of(sent));
        certificate = sent;
    }
    sk_X509_pop_free(cas, X509_free);
    ERR_clear_error();
    return validity;
}
