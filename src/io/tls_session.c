/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_session.c -- OpenSSL on a non-blocking socket.
 *
 * OpenSSL's error queue belongs to the thread, not to the session, so it is emptied before every
 * call whose result is looked up in it.
 *
 * The output of OpenSSL is collected (tls_outgoing.h) and sent after the call, so OpenSSL itself
 * waits for the socket only to read.
 *
 * Locality: see tls_session.h.
 */
#include "io/tls_session.h"

#include "base/assert.h"
#include "base/memory.h"
#include "io/tls_files.h"
#include "io/tls_internal.h"
#include "io/tls_outgoing.h"
#include "io/tls_subject.h"
#include "io/tls_trust.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define REASON_SIZE 160
#define RECORD_BYTES SSL3_RT_MAX_PLAIN_LENGTH
/* Taken from the socket at once.  The buffer is held only while it has unread bytes. */
#define READ_BYTES 65536
#define HANDSHAKE_BYTES_MAX 49152 /* from the peer */
#define KEY_UPDATES_A_SECOND_MAX 32
#define URIS_MAX 16
#define URI_LENGTH_MAX 512

struct io_tls_session {
    SSL *ssl;
    struct io_tls *tls;
    uint64_t trust_version; /* of the keys that have verified the peer */
    time_t key_update_s;    /* the second that key_updates counts */
    uint32_t key_updates;
    int fd;
    struct io_tls_outgoing outgoing;
    char *uris[URIS_MAX];
    size_t uri_count;
    char *subject; /* NULL: no verified certificate */
    char reason[REASON_SIZE];
};

static bool session_is_literal_address(const char *host)
{
    unsigned char bytes[16];
    return inet_pton(AF_INET, host, bytes) == 1 || inet_pton(AF_INET6, host, bytes) == 1;
}

struct io_tls_session *io_tls_session_new(struct io_tls *tls, int fd, const char *host)
{
    struct io_tls_session *session = memory_allocate_zeroed(sizeof *session);
    const struct io_tls_keys *keys = io_tls_keys_borrow(tls);
    SSL *ssl = session->ssl = SSL_new(keys->context);
    session->trust_version = keys->trust_version;
    io_tls_keys_return(tls);
    session->tls = tls;
    session->fd = fd;
    BIO *outgoing = io_tls_outgoing_bio_new(tls->outgoing, &session->outgoing);
    if (ssl == NULL || outgoing == NULL || SSL_set_rfd(ssl, fd) != 1) {
        BIO_free(outgoing);
        io_tls_session_free(session);
        return NULL;
    }
    SSL_set0_wbio(ssl, outgoing);
    if (host != NULL) {
        SSL_set_connect_state(ssl);
        if (!session_is_literal_address(host)) {
            (void)SSL_set_tlsext_host_name(ssl, host);
        }
    } else {
        SSL_set_accept_state(ssl);
    }
    return session;
}

void io_tls_session_free(struct io_tls_session *session)
{
    if (session == NULL) {
        return;
    }
    for (size_t i = 0; i < session->uri_count; i++) {
        memory_free(session->uris[i]);
    }
    memory_free(session->subject);
    SSL_free(session->ssl);
    io_tls_outgoing_free(&session->outgoing);
    memory_free(session);
}

/* OpenSSL takes the first bytes of another protocol for a version that it does not know. */
static bool session_met_plain_text(void)
{
    unsigned long code = ERR_peek_error();
    int reason = ERR_GET_REASON(code);
    return ERR_GET_LIB(code) == ERR_LIB_SSL &&
           (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST ||
            reason == SSL_R_HTTPS_PROXY_REQUEST);
}

/* A refused certificate leaves errors of many libraries in the queue; its verdict says it best. */
static void session_explain(struct io_tls_session *session)
{
    long verdict = SSL_get_verify_result(session->ssl);
    bool is_verified = (SSL_get_verify_mode(session->ssl) & SSL_VERIFY_PEER) != 0;
    if (is_verified && verdict != X509_V_OK) {
        snprintf(session->reason, sizeof session->reason, "TLS: certificate verify failed: %s",
                 X509_verify_cert_error_string(verdict));
    } else if (session_met_plain_text()) {
        snprintf(session->reason, sizeof session->reason, "TLS: the other side does not use TLS");
    } else {
        snprintf(session->reason, sizeof session->reason, "TLS: %s", io_tls_error_text());
    }
    ERR_clear_error();
}

static enum io_tls_result session_broken(struct io_tls_session *session, int error)
{
    snprintf(session->reason, sizeof session->reason, "%s",
             error == ECONNRESET || error == EPIPE ? "connection reset" : strerror(error));
    return IO_TLS_FAILED;
}

/* result: what the OpenSSL call returned; system_error: errno right after it. */
static enum io_tls_result session_result(struct io_tls_session *session, int result,
                                         int system_error)
{
    switch (SSL_get_error(session->ssl, result)) {
    case SSL_ERROR_NONE:
        return IO_TLS_DONE;
    case SSL_ERROR_WANT_READ:
        return IO_TLS_WANT_READ;
    case SSL_ERROR_WANT_WRITE:
        return IO_TLS_WANT_WRITE;
    case SSL_ERROR_ZERO_RETURN:
        return IO_TLS_ENDED;
    case SSL_ERROR_SYSCALL:
        if (system_error == 0) {
            return IO_TLS_ENDED;
        }
        return session_broken(session, system_error);
    default:
        session_explain(session);
        return IO_TLS_FAILED;
    }
}

static void session_keep_uri(struct io_tls_session *session, const GENERAL_NAME *name)
{
    if (name->type != GEN_URI || session->uri_count == URIS_MAX) {
        return;
    }
    const ASN1_STRING *value = name->d.uniformResourceIdentifier;
    const char *text = (const char *)ASN1_STRING_get0_data(value);
    int length = ASN1_STRING_length(value);
    if (length <= 0 || length > URI_LENGTH_MAX || memchr(text, 0, (size_t)length) != NULL) {
        return; /* a hidden end would make another name of it */
    }
    char *uri = memory_allocate((size_t)length + 1);
    memcpy(uri, text, (size_t)length);
    uri[length] = 0;
    session->uris[session->uri_count++] = uri;
}

/* Names count only when the certificate was verified. */
static void session_keep_names(struct io_tls_session *session)
{
    X509 *certificate = SSL_get0_peer_certificate(session->ssl);
    if (certificate == NULL || (SSL_get_verify_mode(session->ssl) & SSL_VERIFY_PEER) == 0 ||
        SSL_get_verify_result(session->ssl) != X509_V_OK) {
        return;
    }
    session->subject = io_tls_subject_format(X509_get_subject_name(certificate));
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        session_keep_uri(session, sk_GENERAL_NAME_value(names, i));
    }
    GENERAL_NAMES_free(names);
}

/* OpenSSL returns from a read only with data or an empty socket, so a peer could hold the loop with
 * key updates, or with renegotiations, each of which is refused by an alert.  A session that is
 * marked as shut down ends the read. */
static void session_see_message(int is_sent, int version, int type, const void *message,
                                size_t length, SSL *ssl, void *owner)
{
    (void)version;
    (void)message;
    (void)length;
    struct io_tls_session *session = owner;
    if (type != (is_sent != 0 ? SSL3_RT_ALERT : SSL3_RT_HANDSHAKE)) {
        return;
    }
    time_t now_s = time(NULL);
    session->key_updates = now_s == session->key_update_s ? session->key_updates + 1 : 1;
    session->key_update_s = now_s;
    if (session->key_updates > KEY_UPDATES_A_SECOND_MAX) {
        SSL_set_shutdown(ssl, SSL_RECEIVED_SHUTDOWN);
    }
}

static void session_settle(struct io_tls_session *session)
{
    session_keep_names(session);
    SSL_set_msg_callback(session->ssl, session_see_message);
    SSL_set_msg_callback_arg(session->ssl, session);
    io_tls_session_limit_input(session, false);
    if (SSL_has_pending(session->ssl) == 0) {
        (void)SSL_free_buffers(session->ssl);
    }
}

void io_tls_session_limit_input(struct io_tls_session *session, bool is_limited)
{
    SSL_set_default_read_buffer_len(session->ssl, is_limited ? 0 : READ_BYTES);
}

bool io_tls_session_verify_again(struct io_tls_session *session)
{
    int fault = X509_V_OK;
    const struct io_tls_keys *keys = io_tls_keys_borrow(session->tls);
    if (session->subject != NULL && session->trust_version != keys->trust_version) {
        session->trust_version = keys->trust_version;
        fault = io_tls_trust_verify(keys->context, SSL_get0_peer_certificate(session->ssl),
                                    SSL_get_peer_cert_chain(session->ssl), IO_TLS_PEER_CONNECTED);
    }
    io_tls_keys_return(session->tls);
    if (fault != X509_V_OK) {
        snprintf(session->reason, sizeof session->reason,
                 "TLS: the certificate is no longer trusted: %s",
                 X509_verify_cert_error_string(fault));
    }
    return fault == X509_V_OK;
}

enum io_tls_result io_tls_session_handshake(struct io_tls_session *session)
{
    if (io_tls_session_unsent_bytes(session) > 0) {
        enum io_tls_result sent = io_tls_session_send(session);
        if (sent != IO_TLS_DONE) {
            return sent;
        }
    }
    ERR_clear_error();
    errno = 0;
    int result = SSL_do_handshake(session->ssl);
    enum io_tls_result outcome = session_result(session, result, errno);
    enum io_tls_result sent = io_tls_session_send(session); /* an alert too, if there is one */
    if (outcome == IO_TLS_FAILED || outcome == IO_TLS_ENDED) {
        return outcome;
    }
    if (sent != IO_TLS_DONE) {
        return sent; /* and the handshake is asked again, finished or not */
    }
    if (outcome == IO_TLS_DONE) {
        session_settle(session);
    } else if (BIO_number_read(SSL_get_rbio(session->ssl)) > HANDSHAKE_BYTES_MAX) {
        snprintf(session->reason, sizeof session->reason, "TLS: the handshake is too large");
        return IO_TLS_FAILED;
    }
    return outcome;
}

enum io_tls_result io_tls_session_read(struct io_tls_session *session, void *data, size_t size,
                                       size_t *done)
{
    require(size > 0);
    ERR_clear_error();
    errno = 0;
    int result = SSL_read_ex(session->ssl, data, size, done);
    enum io_tls_result outcome = result == 1 ? IO_TLS_DONE : session_result(session, result, errno);
    if (session->key_updates > KEY_UPDATES_A_SECOND_MAX) {
        snprintf(session->reason, sizeof session->reason, "TLS: too many requests for new keys");
        return IO_TLS_FAILED;
    }
    if (io_tls_session_unsent_bytes(session) > 0) {
        /* Reading is not what fails if the socket takes nothing any more: the next send will. */
        (void)io_tls_outgoing_send(&session->outgoing, session->fd);
    }
    return outcome;
}

bool io_tls_session_has_input(const struct io_tls_session *session)
{
    return SSL_has_pending(session->ssl) != 0;
}

/* Each record has a head, a checksum, and in TLS 1.3 a type. */
static size_t encrypted_bytes_max(size_t length)
{
    return length + (length / RECORD_BYTES + 1) * SSL3_RT_MAX_ENCRYPTED_OVERHEAD;
}

enum io_tls_result io_tls_session_write(struct io_tls_session *session, const void *data,
                                        size_t length)
{
    require(length > 0);
    const uint8_t *rest = data;
    io_tls_outgoing_reserve(&session->outgoing, encrypted_bytes_max(length));
    while (length > 0) {
        size_t done = 0;
        ERR_clear_error();
        errno = 0;
        int result = SSL_write_ex(session->ssl, rest, length, &done);
        if (result != 1) {
            enum io_tls_result outcome = session_result(session, result, errno);
            if (outcome == IO_TLS_FAILED) {
                return outcome;
            }
            /* We never wait to write, and a renegotiation is refused. */
            snprintf(session->reason, sizeof session->reason, "TLS: the session cannot write");
            return IO_TLS_FAILED;
        }
        ensure(done <= length);
        rest += done;
        length -= done;
    }
    return IO_TLS_DONE;
}

enum io_tls_result io_tls_session_send(struct io_tls_session *session)
{
    int result = io_tls_outgoing_send(&session->outgoing, session->fd);
    if (result == 0) {
        return IO_TLS_DONE;
    }
    return result == -EAGAIN ? IO_TLS_WANT_WRITE : session_broken(session, -result);
}

size_t io_tls_session_unsent_bytes(const struct io_tls_session *session)
{
    return session->outgoing.end - session->outgoing.begin;
}

void io_tls_session_shutdown(struct io_tls_session *session)
{
    ERR_clear_error();
    (void)SSL_shutdown(session->ssl);
    (void)io_tls_outgoing_send(&session->outgoing, session->fd);
    ERR_clear_error();
}

const char *io_tls_session_reason(const struct io_tls_session *session)
{
    return session->reason;
}

size_t io_tls_session_uri_count(const struct io_tls_session *session)
{
    return session->uri_count;
}

const char *io_tls_session_uri(const struct io_tls_session *session, size_t position)
{
    require(position < session->uri_count);
    return session->uris[position];
}

const char *io_tls_session_subject(const struct io_tls_session *session)
{
    return session->subject;
}

const char *io_tls_session_server_name(const struct io_tls_session *session)
{
    const char *name = SSL_get_servername(session->ssl, TLSEXT_NAMETYPE_host_name);
    X509 *own = SSL_get_certificate(session->ssl);
    /* X509_check_host() takes a leading dot for "any name below". */
    bool is_ours = name != NULL && name[0] != '.' && own != NULL &&
                   X509_check_host(own, name, 0, 0, NULL) == 1;
    return is_ours ? name : NULL;
}
