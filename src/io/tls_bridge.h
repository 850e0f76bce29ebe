/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_bridge.h -- lets a server with another TLS library use the files and verdicts of an io_tls.
 *
 * Locality: any thread.
 */
#ifndef IO_TLS_BRIDGE_H
#define IO_TLS_BRIDGE_H

#include "io/tls.h"

/* The files in use, as PEM texts. */
struct io_tls_texts {
    char *chain; /* as streams send it */
    char *key;
    char *cas; /* as a server names them to its clients; may be "" */
};

/* Returns false when OpenSSL fails.  The caller frees the texts in both cases. */
bool io_tls_texts_make(struct io_tls *tls, struct io_tls_texts *texts);
void io_tls_texts_free(struct io_tls_texts *texts);

struct io_tls_der {
    const uint8_t *data;
    size_t length;
};

/* Judges the certificates that a client has sent, its own first.  The caller's library checks that
 * the client has the key.  Returns the subject as io_stream_peer_subject() does, which the caller
 * frees with memory_free(), or NULL for a refusal. */
char *io_tls_judge_client(struct io_tls *tls, const struct io_tls_der *certificates, size_t count);

#endif
