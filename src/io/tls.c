/* SPDX-License-Identifier: Apache-2.0
 *
 * tls.c -- one OpenSSL context with the project's settings.
 *
 * TLS 1.2 or newer, forward secrecy and authenticated encryption only; no sessions, tickets,
 * renegotiation, compression or early data.  The purpose of a certificate (serverAuth for the peer
 * we dial, clientAuth for the peer we accept) is checked by OpenSSL by the side the session is on.
 *
 * Locality: see tls.h.
 */
#include "io/tls.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "io/tls_files.h"
#include "io/tls_internal.h"
#include "io/tls_outgoing.h"
#include "io/tls_trust.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* AES-128 comes first, because it takes the least processor time. */
#define TLS_1_2_CIPHERS "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20"
#define TLS_1_3_CIPHERS "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
#define TLS_CHAIN_BYTES_MAX 32768 /* as in Java */
/* More names would pass the size of a message that Java accepts. */
#define NAMED_CAS_MAX 32

static bool tls_explain(char *error, size_t error_size, const char *what, const char *path,
                        const char *cause)
{
    snprintf(error, error_size, "%s %s: %s", what, path, cause);
    return false;
}

/* A private key that every user can read is no secret.  The group may read it: an operator chooses
 * its members, and Kubernetes gives secrets to a pod without root only in this way. */
static bool tls_check_key_mode(const char *path, char *error, size_t error_size)
{
    struct stat status;
    if (stat(path, &status) != 0) {
        return tls_explain(error, error_size, "private key", path, strerror(errno));
    }
    if ((status.st_mode & (S_IWGRP | S_IRWXO)) != 0) {
        return tls_explain(error, error_size, "private key", path,
                           "other users have access, or the group may write; use chmod 0600, or "
                           "0640 if the group must read the key");
    }
    return true;
}

/* Checks the URI here, because with another one all peers would refuse this process, and its own
 * log could not say why. */
static bool tls_check_uri(SSL_CTX *context, const struct io_tls_options *options, char *error,
                          size_t error_size)
{
    char cause[2 * IO_TLS_URI_BYTES_MAX + 64];
    const char *found = "missing";
    int uri_count = 0;
    bool is_ours = false;
    GENERAL_NAMES *names =
        X509_get_ext_d2i(SSL_CTX_get0_certificate(context), NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI) {
            found = (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier);
            is_ours = strcmp(found, options->certificate_uri) == 0;
            uri_count++;
        }
    }
    snprintf(cause, sizeof cause, "the URI is %.*s%s, but must be %s%s", IO_TLS_URI_BYTES_MAX,
             found, uri_count > 1 ? " and others" : "", options->certificate_uri,
             uri_count > 1 ? " alone" : "");
    GENERAL_NAMES_free(names);
    return (is_ours && uri_count == 1) ||
           tls_explain(error, error_size, "certificate", options->certificate_path, cause);
}

STACK_OF(X509) * io_tls_named_cas(SSL_CTX *context)
{
    if (SSL_CTX_get_verify_mode(context) == SSL_VERIFY_NONE) {
        return NULL;
    }
    STACK_OF(X509) *cas = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
    if (sk_X509_num(cas) > NAMED_CAS_MAX) {
        sk_X509_pop_free(cas, X509_free);
        return NULL;
    }
    return cas;
}

static bool tls_ask_for_certificates(SSL_CTX *context, const struct io_tls_options *options)
{
    int demand = options->admits_anonymous ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | demand, NULL);
    STACK_OF(X509) *cas = io_tls_named_cas(context);
    bool good = true;
    for (int i = 0; good && i < sk_X509_num(cas); i++) {
        good = SSL_CTX_add_client_CA(context, sk_X509_value(cas, i)) == 1;
    }
    sk_X509_pop_free(cas, X509_free);
    return good;
}

static bool tls_load(SSL_CTX *context, const struct io_tls_options *options, char *error,
                     size_t error_size)
{
    const char *fault =
        options->ca_path != NULL ? io_tls_trust_load(context, options->ca_path) : NULL;
    if (fault == NULL && options->verify_peer && !tls_ask_for_certificates(context, options)) {
        fault = io_tls_error_text();
    }
    if (fault != NULL) {
        return tls_explain(error, error_size, "certificate authority", options->ca_path, fault);
    }
    if (options->certificate_path == NULL) {
        return true;
    }
    SSL_CTX_set_default_passwd_cb(context, io_tls_refuse_passphrase);
    return io_tls_load_identity(context, options->certificate_path, options->key_path, error,
                                error_size) &&
           tls_check_key_mode(options->key_path, error, error_size) &&
           (options->certificate_uri[0] == 0 || tls_check_uri(context, options, error, error_size));
}

/* Adds the intermediate CA certificates to a certificate that has come without a chain.  OpenSSL
 * would do that in every handshake. */
static void tls_complete_chain(SSL_CTX *context)
{
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(context, &chain);
    if (SSL_CTX_get0_certificate(context) != NULL && chain == NULL) {
        (void)SSL_CTX_build_cert_chain(context, SSL_BUILD_CHAIN_FLAG_NO_ROOT |
                                                    SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
    }
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
}

/* OpenSSL reads a certificate's extensions at its first use, under a lock.  All shards use these
 * certificates, so this reads the extensions before any shard does.  Verification refuses invalid
 * ones later. */
static void tls_read_extensions(SSL_CTX *context)
{
    const STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
    for (int i = 0; i < sk_X509_OBJECT_num(objects); i++) {
        X509 *ca = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
        if (ca != NULL) {
            (void)X509_check_purpose(ca, -1, 0);
        }
    }
    X509 *own = SSL_CTX_get0_certificate(context);
    if (own != NULL) {
        (void)X509_check_purpose(own, -1, 0);
    }
    ERR_clear_error();
}

typedef int tls_security_rule(const SSL *ssl, const SSL_CTX *context, int operation, int bits,
                              int nid, void *other, void *system_rule);

/* The system's config chooses the groups for key exchange, except finite fields: an unauthenticated
 * client could ask for 8,192 bits, which cost hundreds of times as much as a curve. */
static int tls_allows(const SSL *ssl, const SSL_CTX *context, int operation, int bits, int nid,
                      void *other, void *system_rule)
{
    if (nid >= NID_ffdhe2048 && nid <= NID_ffdhe8192) {
        return 0;
    }
    return ((tls_security_rule *)system_rule)(ssl, context, operation, bits, nid, other, NULL);
}

/* From 3.2 on, OpenSSL would unpack a stranger's compressed chain, and some versions of it ignore
 * TLS_CHAIN_BYTES_MAX there.  A program that was built with older headers can meet these too. */
#ifndef SSL_OP_NO_RX_CERTIFICATE_COMPRESSION
#define SSL_OP_NO_RX_CERTIFICATE_COMPRESSION SSL_OP_BIT(33)
#endif

static bool tls_set_rules(SSL_CTX *context)
{
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                     SSL_OP_NO_COMPRESSION | SSL_OP_NO_RX_CERTIFICATE_COMPRESSION |
                                     SSL_OP_IGNORE_UNEXPECTED_EOF |
                                     SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    SSL_CTX_set_mode(context, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set0_security_ex_data(context, (void *)SSL_CTX_get_security_callback(context));
    SSL_CTX_set_security_callback(context, tls_allows);
    SSL_CTX_set_max_cert_list(context, TLS_CHAIN_BYTES_MAX);
    return SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
           SSL_CTX_set_num_tickets(context, 0) == 1 &&
           SSL_CTX_set_ciphersuites(context, TLS_1_3_CIPHERS) == 1 &&
           SSL_CTX_set_cipher_list(context, TLS_1_2_CIPHERS) == 1;
}

/* ---- Validity ---- */

struct io_tls_validity io_tls_validity(const struct io_tls *tls)
{
    return (struct io_tls_validity){atomic_load(&tls->certificate_end_s),
                                    atomic_load(&tls->ca_end_s), atomic_load(&tls->extra_end_s)};
}

/* Returns why peers would refuse this process's certificate, or NULL.  Only brokers, which have a
 * URI, are known to trust the same CA certificates as their peers. */
static const char *tls_own_fault(SSL_CTX *context, const struct io_tls_options *options)
{
    X509 *own = SSL_CTX_get0_certificate(context);
    if (own == NULL) {
        return NULL;
    }
    if (X509_cmp_current_time(X509_get0_notAfter(own)) < 0) {
        return "the certificate has expired";
    }
    if (X509_cmp_current_time(X509_get0_notBefore(own)) > 0) {
        return "the certificate is not valid yet";
    }
    if (options->certificate_uri[0] == 0) {
        return NULL;
    }
    if (X509_check_purpose(own, X509_PURPOSE_SSL_CLIENT, 0) != 1 ||
        X509_check_purpose(own, X509_PURPOSE_SSL_SERVER, 0) != 1) {
        return "the certificate needs both key usages, serverAuth and clientAuth";
    }
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(context, &chain);
    int fault = io_tls_trust_verify(context, own, chain, IO_TLS_PEER_CONNECTED);
    return fault != X509_V_OK ? X509_verify_cert_error_string(fault) : NULL;
}

/* ---- The keys in use ---- */

const struct io_tls_keys *io_tls_keys_borrow(struct io_tls *tls)
{
    atomic_fetch_add(&tls->borrowers, 1);
    return atomic_load(&tls->keys);
}

void io_tls_keys_return(struct io_tls *tls)
{
    atomic_fetch_sub(&tls->borrowers, 1);
}

uint64_t io_tls_readings(const struct io_tls *tls)
{
    return atomic_load(&tls->readings);
}

/* Sessions hold references of their own to their context. */
static void tls_free_keys(struct io_tls_keys *keys)
{
    while (keys != NULL) {
        struct io_tls_keys *before = keys->before;
        SSL_CTX_free(keys->context);
        memory_free(keys);
        keys = before;
    }
}

static void tls_use(struct io_tls *tls, SSL_CTX *context)
{
    struct io_tls_validity validity = io_tls_validity_of(context);
    struct io_tls_keys *before = atomic_load(&tls->keys);
    struct io_tls_keys *keys = memory_allocate(sizeof *keys);
    *keys = (struct io_tls_keys){context, before != NULL ? before->trust_version : 0, before};
    if (memcmp(&tls->trusted, &tls->stamps[0], sizeof tls->trusted) != 0) {
        tls->trusted = tls->stamps[0];
        keys->trust_version++;
    }
    atomic_store(&tls->keys, keys);
    atomic_store(&tls->certificate_end_s, validity.certificate_end_s);
    atomic_store(&tls->ca_end_s, validity.ca_end_s);
    atomic_store(&tls->extra_end_s, validity.extra_end_s);
    atomic_fetch_add(&tls->readings, 1);
    if (atomic_load(&tls->borrowers) == 0) { /* later borrowers find the new keys */
        tls_free_keys(before);
        keys->before = NULL;
    }
}

/* ---- Reading the files, once and again ---- */

/* Zero bytes for a file that is not there. */
static void tls_take_stamps(const struct io_tls_options *options,
                            struct io_tls_stamp stamps[IO_TLS_FILES])
{
    const char *const paths[IO_TLS_FILES] = {options->ca_path, options->certificate_path,
                                             options->key_path};
    memset(stamps, 0, IO_TLS_FILES * sizeof *stamps);
    for (size_t i = 0; i < IO_TLS_FILES; i++) {
        struct stat status;
        if (paths[i] != NULL && stat(paths[i], &status) == 0) {
            stamps[i].device = status.st_dev;
            stamps[i].number = status.st_ino;
            stamps[i].changed_ns =
                (int64_t)status.st_ctim.tv_sec * 1000000000 + status.st_ctim.tv_nsec;
        }
    }
}

/* Makes what the files hold the current keys; false after a message. */
static bool tls_read_files(struct io_tls *tls, const struct io_tls_options *options, char *error,
                           size_t error_size)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    if (context == NULL || !tls_set_rules(context)) {
        snprintf(error, error_size, "TLS: %s", io_tls_error_text());
        SSL_CTX_free(context);
        return false;
    }
    if (!tls_load(context, options, error, error_size)) {
        SSL_CTX_free(context);
        return false;
    }
    tls_complete_chain(context);
    tls_read_extensions(context);
    const struct io_tls_keys *before = atomic_load(&tls->keys);
    const char *fault = before != NULL ? tls_own_fault(context, options) : NULL;
    if (fault != NULL && tls_own_fault(before->context, options) == NULL) {
        SSL_CTX_free(context);
        return tls_explain(error, error_size, "certificate", options->certificate_path, fault);
    }
    tls_use(tls, context);
    if (options->ca_path != NULL && io_tls_file_has_skipped_blocks(options->ca_path)) {
        trace_warn("A block of %s cannot be read, so its certificate or revocation list has no "
                   "effect: replace the file",
                   options->ca_path);
    }
    return true;
}

enum io_tls_refreshed io_tls_refresh(struct io_tls *tls, const struct io_tls_options *options,
                                     char *error, size_t error_size)
{
    struct io_tls_stamp stamps[IO_TLS_FILES];
    tls_take_stamps(options, stamps);
    bool is_changed = memcmp(stamps, tls->stamps, sizeof stamps) != 0;
    if (!is_changed && !tls->is_refused) {
        return IO_TLS_UNCHANGED;
    }
    memcpy(tls->stamps, stamps, sizeof stamps);
    tls->is_refused = !tls_read_files(tls, options, error, error_size);
    if (!tls->is_refused) {
        return IO_TLS_RENEWED;
    }
    return is_changed ? IO_TLS_REFUSED : IO_TLS_UNCHANGED; /* each fault is reported once */
}

struct io_tls *io_tls_new(const struct io_tls_options *options, char *error, size_t error_size)
{
    require(options->certificate_path == NULL || options->key_path != NULL);
    if (options->verify_peer && options->ca_path == NULL) {
        snprintf(error, error_size, "TLS: a certificate authority is needed to verify peers");
        return NULL;
    }
    struct io_tls *tls = memory_allocate_zeroed(sizeof *tls);
    tls->outgoing = io_tls_outgoing_method_new();
    if (tls->outgoing == NULL) {
        snprintf(error, error_size, "TLS: %s", io_tls_error_text());
        io_tls_free(tls);
        return NULL;
    }
    tls_take_stamps(options, tls->stamps);
    if (!tls_read_files(tls, options, error, error_size)) {
        io_tls_free(tls);
        return NULL;
    }
    return tls;
}

void io_tls_free(struct io_tls *tls)
{
    if (tls == NULL) {
        return;
    }
    tls_free_keys(atomic_load(&tls->keys));
    BIO_meth_free(tls->outgoing);
    memory_free(tls);
}
