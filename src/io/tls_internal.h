/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_internal.h -- the OpenSSL side of struct io_tls.
 *
 * Private: for the files tls*.c.
 */
#ifndef IO_TLS_INTERNAL_H
#define IO_TLS_INTERNAL_H

#include "io/tls.h"

#include <openssl/ssl.h>
#include <stdatomic.h>

#define IO_TLS_FILES 3 /* CA, certificate, key */

/* The result of reading the files once. */
struct io_tls_keys {
    SSL_CTX *context;
    uint64_t trust_version;     /* rises when the file of the CA certificates changes */
    struct io_tls_keys *before; /* results of earlier readings, until no thread has borrowed any */
};

/* Identifies the version of a file that was read. */
struct io_tls_stamp {
    uint64_t device;
    uint64_t number;
    int64_t changed_ns;
};

struct io_tls {
    struct io_tls_keys *_Atomic keys;
    _Atomic uint32_t borrowers;
    _Atomic int64_t certificate_end_s;
    _Atomic int64_t ca_end_s;
    _Atomic int64_t extra_end_s;
    _Atomic uint64_t readings;
    BIO_METHOD *outgoing;                     /* of io_tls_outgoing_method_new() */
    struct io_tls_stamp stamps[IO_TLS_FILES]; /* at the last reading */
    struct io_tls_stamp trusted;              /* of the CA certificates in use */
    bool is_refused;                          /* the last reading has failed */
};

/* Returns the current keys, which stay until io_tls_keys_return(). */
const struct io_tls_keys *io_tls_keys_borrow(struct io_tls *tls);
void io_tls_keys_return(struct io_tls *tls);

/* Returns the CA certificates that a server names to its clients, or NULL for none.  The caller
 * frees the stack and its certificates. */
STACK_OF(X509) * io_tls_named_cas(SSL_CTX *context);
/* tls_validity.c */
struct io_tls_validity io_tls_validity_of(SSL_CTX *context);

#endif
