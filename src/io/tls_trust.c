/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_trust.c -- see tls_trust.h.  Every verdict comes from trust_judge().
 */
#include "io/tls_trust.h"

#include "io/tls_files.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#define CHAIN_DEPTH_MAX 8

/* ---- The issuer ---- */

static bool trust_has_begun(const X509 *certificate)
{
    return X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0;
}

static bool trust_is_better(const X509 *one, const X509 *other)
{
    if (trust_has_begun(one) != trust_has_begun(other)) {
        return trust_has_begun(one);
    }
    return ASN1_TIME_compare(X509_get0_notAfter(one), X509_get0_notAfter(other)) > 0;
}

X509 *io_tls_trust_signer(STACK_OF(X509) * candidates, X509 *certificate)
{
    X509 *signer = NULL;
    ERR_set_mark();
    for (int i = 0; i < sk_X509_num(candidates); i++) {
        X509 *candidate = sk_X509_value(candidates, i);
        if ((signer == NULL || trust_is_better(candidate, signer)) &&
            X509_check_issued(candidate, certificate) == X509_V_OK &&
            X509_verify(certificate, X509_get0_pubkey(candidate)) == 1) {
            signer = candidate;
        }
    }
    ERR_pop_to_mark();
    return signer;
}

/* A CA with a new key may keep its name.  OpenSSL tells the two apart only by a key
 * identifier, which not every certificate has. */
static int trust_find_issuer(X509 **issuer, X509_STORE_CTX *check, X509 *certificate)
{
    STACK_OF(X509) *namesakes = X509_STORE_CTX_get1_certs(check, X509_get_issuer_name(certificate));
    *issuer = sk_X509_num(namesakes) > 1 ? io_tls_trust_signer(namesakes, certificate) : NULL;
    bool is_found = *issuer != NULL && X509_up_ref(*issuer) == 1;
    sk_X509_pop_free(namesakes, X509_free);
    return is_found ? 1 : X509_STORE_CTX_get1_issuer(issuer, check, certificate);
}

/* ---- The verdict ---- */

/* The lists come from the file of CA certificates and are trusted like these.  OpenSSL's own check
 * reads only one list of each issuer, and fails at an intermediate CA that ends the chain.
 */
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
static int trust_refuse_revoked(int is_good, X509_STORE_CTX *check)
{
    if (is_good != 0 && trust_is_revoked(check, X509_STORE_CTX_get_current_cert(check))) {
        X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
        return 0;
    }
    return is_good;
}

/* Returns 1 for a trusted chain, and else 0 with the fault in check. */
static int trust_judge(X509_STORE_CTX *check, void *unused)
{
    (void)unused;
    X509_STORE_CTX_set_flags(check, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_CTX_set_depth(check, CHAIN_DEPTH_MAX);
    X509_STORE_CTX_set_verify_cb(check, trust_refuse_revoked);
    return X509_verify_cert(check) == 1;
}

const char *io_tls_trust_load(SSL_CTX *context, const char *ca_path)
{
    ERR_clear_error();
    X509_STORE_set_get_issuer(SSL_CTX_get_cert_store(context), trust_find_issuer);
    SSL_CTX_set_cert_verify_callback(context, trust_judge, NULL);
    if (ca_path == NULL) {
        return SSL_CTX_set_default_verify_paths(context) == 1 ? NULL : io_tls_error_text();
    }
    return SSL_CTX_load_verify_file(context, ca_path) == 1
               ? NULL
               : io_tls_file_fault(ca_path, IO_TLS_FILE_CERTIFICATES);
}

bool io_tls_trust_lend(SSL_CTX *loaded, SSL_CTX *borrower)
{
    SSL_CTX_set_cert_verify_callback(borrower, trust_judge, NULL);
    return SSL_CTX_set1_verify_cert_store(borrower, SSL_CTX_get_cert_store(loaded)) == 1;
}

/* Demands what a handshake of the context would: key usage, and strength of keys and signatures. */
static bool trust_demand(X509_STORE_CTX *check, const SSL_CTX *context, enum io_tls_peer peer)
{
    if (peer == IO_TLS_PEER_CONNECTED) {
        X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
        return true;
    }
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check),
                                     SSL_CTX_get_security_level(context));
    const char *purpose = peer == IO_TLS_PEER_CLIENT ? "ssl_client" : "ssl_server";
    return X509_STORE_CTX_set_default(check, purpose) == 1;
}

int io_tls_trust_verify(SSL_CTX *loaded, X509 *certificate, STACK_OF(X509) * chain,
                        enum io_tls_peer peer)
{
    int fault = X509_V_ERR_UNSPECIFIED;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    if (check != NULL &&
        X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(loaded), certificate, chain) == 1 &&
        trust_demand(check, loaded, peer)) {
        if (trust_judge(check, NULL) == 1) {
            fault = X509_V_OK;
        } else if (X509_STORE_CTX_get_error(check) != X509_V_OK) {
            fault = X509_STORE_CTX_get_error(check);
        }
    }
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return fault;
}
