/* SPDX-License-Identifier: Apache-2.0
 *
 * tls.h -- the keys and rules of TLS streams (OpenSSL 3): TLS 1.2 or newer, no session resumption,
 * no early data, so an identity is verified anew on every connection.
 *
 * Locality: made and freed by the main thread; used by any number of loops in between, and
 * refreshed by one thread.
 */
#ifndef IO_TLS_H
#define IO_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define IO_TLS_URI_BYTES_MAX 128

struct io_tls;

struct io_tls_options {
    const char *ca_path;          /* PEM: the trusted CA certificates, and their revocation lists */
    const char *certificate_path; /* PEM: this process's certificate chain */
    const char *key_path;         /* PEM: its private key, readable by its owner and group alone */
    bool verify_peer;      /* ask for the peer's certificate and refuse without a valid one */
    bool admits_anonymous; /* with verify_peer: a client may come without any certificate */
    /* The only URI that this process's certificate may have; "": not checked. */
    char certificate_uri[IO_TLS_URI_BYTES_MAX];
};

/* Returns NULL on failure, with a message in error that names the file and the cause.  The same
 * object serves listeners and dialled streams; certificates need both key usages (serverAuth,
 * clientAuth). */
struct io_tls *io_tls_new(const struct io_tls_options *options, char *error, size_t error_size);
/* The ends of validity of this process's certificate chain and of its CA: seconds since
 * 1970; INT64_MAX: none. */
struct io_tls_validity {
    int64_t certificate_end_s;
    int64_t ca_end_s;
    int64_t extra_end_s; /* of a certificate in the chain file that peers should not need */
};

struct io_tls_validity io_tls_validity(const struct io_tls *tls);
/* Returns how often the files were taken up.  Any thread may call this. */
uint64_t io_tls_readings(const struct io_tls *tls);

enum io_tls_refreshed {
    IO_TLS_UNCHANGED,
    IO_TLS_RENEWED, /* streams made from now on use the new files */
    IO_TLS_REFUSED, /* a changed file has a fault: error names it, and the old files stay in use */
};

/* Reads the files again if they have changed since the last time, or had a fault then.  A
 * certificate that peers would refuse never replaces a good one.  options: those that the object
 * was made with.  Blocks; one thread at a time. */
enum io_tls_refreshed io_tls_refresh(struct io_tls *tls, const struct io_tls_options *options,
                                     char *error, size_t error_size);
/* Frees the object; call this after the last stream made with it.  Accepts NULL. */
void io_tls_free(struct io_tls *tls);

#endif
