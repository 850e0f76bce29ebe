/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_session.h -- TLS on one connected socket, without types of OpenSSL.
 *
 * Locality: one thread at a time.
 *
 * Private: for this folder alone.
 */
#ifndef IO_TLS_SESSION_H
#define IO_TLS_SESSION_H

#include "io/tls.h"

#include <stdbool.h>
#include <stddef.h>

struct io_tls_session;

enum io_tls_result {
    IO_TLS_DONE,
    IO_TLS_WANT_READ,  /* call again when the socket is readable */
    IO_TLS_WANT_WRITE, /* call again when the socket is writable */
    IO_TLS_ENDED,      /* the peer closed in an orderly way */
    IO_TLS_FAILED,     /* io_tls_session_reason() says why */
};

/* Returns a session, or NULL when there is no memory.  host: the dialled name, NULL for an accepted
 * connection; borrowed for the call. */
struct io_tls_session *io_tls_session_new(struct io_tls *tls, int fd, const char *host);
void io_tls_session_free(struct io_tls_session *session); /* accepts NULL */

enum io_tls_result io_tls_session_handshake(struct io_tls_session *session);
/* Verifies the peer's certificate if the CA certificates have changed.  Returns false when it is no
 * longer trusted; io_tls_session_reason() says why. */
bool io_tls_session_verify_again(struct io_tls_session *session);
/* A limited session takes no more from the socket than the size of one record. */
void io_tls_session_limit_input(struct io_tls_session *session, bool is_limited);
/* Reads at least one byte when it returns DONE. */
enum io_tls_result io_tls_session_read(struct io_tls_session *session, void *data, size_t size,
                                       size_t *done);
/* Returns true when the session holds received bytes, of which the socket knows nothing. */
bool io_tls_session_has_input(const struct io_tls_session *session);
/* Encrypts all bytes (DONE), or the session has FAILED; never waits for the socket.  The caller may
 * free the bytes; io_tls_session_send() sends the encrypted ones. */
enum io_tls_result io_tls_session_write(struct io_tls_session *session, const void *data,
                                        size_t length);
/* Sends the encrypted bytes: DONE (none are left), WANT_WRITE or FAILED. */
enum io_tls_result io_tls_session_send(struct io_tls_session *session);
/* Returns the number of encrypted bytes that wait for the socket.  Reading may produce some, too:
 * the answer to a key update, or an alert. */
size_t io_tls_session_unsent_bytes(const struct io_tls_session *session);
/* Tells the peer that no more data follows; best effort. */
void io_tls_session_shutdown(struct io_tls_session *session);

const char *io_tls_session_reason(const struct io_tls_session *session);
/* Return the URIs of the peer's verified certificate; complete after the handshake. */
size_t io_tls_session_uri_count(const struct io_tls_session *session);
const char *io_tls_session_uri(const struct io_tls_session *session, size_t position);
/* See io_stream_peer_subject() and io_stream_server_name(). */
const char *io_tls_session_subject(const struct io_tls_session *session);
const char *io_tls_session_server_name(const struct io_tls_session *session);

#endif
