/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_tls.c -- reference-counted credentials of GnuTLS: open sessions keep theirs through a
 * renewal.
 */
#include "admin/guard/admin_tls.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/state/broker_process.h"
#include "io/tls_bridge.h"

#include <stdio.h>
#include <string.h>

#define HANDSHAKE_BYTES_MAX (64 * 1024)

struct admin_tls_keys {
    uint32_t references;
    gnutls_certificate_credentials_t credentials;
};

struct admin_tls {
    const struct listener_config *listener;
    struct io_tls *watched;
    uint64_t readings; /* of the watched files, when they were last taken up here */
    bool has_warned;
    _Atomic(struct admin_tls_keys *) offered; /* from the refreshing thread to the admin thread */
    struct admin_tls_keys *in_use;
};

struct admin_tls_session {
    gnutls_session_t session;
    struct io_tls *judge;
    struct admin_tls_keys *keys;
    bool is_established; /* the handshake is complete */
};

static void release(struct admin_tls_keys *keys)
{
    if (keys != NULL && --keys->references == 0) {
        gnutls_certificate_free_credentials(keys->credentials);
        memory_free(keys);
    }
}

bool admin_tls_identify(const struct admin_tls_session *own, char **subject)
{
    unsigned int count = 0;
    const gnutls_datum_t *sent = gnutls_certificate_get_peers(own->session, &count);
    *subject = NULL;
    if (sent == NULL) {
        return true; /* GnuTLS fails the handshake when a required certificate is missing */
    }
    struct io_tls_der *certificates = memory_allocate(count * sizeof *certificates);
    for (unsigned int i = 0; i < count; i++) {
        certificates[i] = (struct io_tls_der){sent[i].data, sent[i].size};
    }
    *subject = io_tls_judge_client(own->judge, certificates, count);
    memory_free(certificates);
    return *subject != NULL;
}

static int verify_client(gnutls_session_t session)
{
    char *subject;
    bool is_fine = admin_tls_identify(gnutls_db_get_ptr(session), &subject);
    memory_free(subject);
    return is_fine ? 0 : GNUTLS_E_CERTIFICATE_ERROR;
}

static gnutls_datum_t datum_of(char *text)
{
    return (gnutls_datum_t){(unsigned char *)text, (unsigned int)strlen(text)};
}

/* Returns a negative code of GnuTLS on failure.  GnuTLS gets the CA certificates only to name them.
 */
static int take_files(gnutls_certificate_credentials_t credentials, struct io_tls *watched)
{
    struct io_tls_texts texts;
    int code = GNUTLS_E_MEMORY_ERROR;
    gnutls_certificate_set_verify_function(credentials, verify_client);
    if (io_tls_texts_make(watched, &texts)) {
        const gnutls_datum_t chain = datum_of(texts.chain);
        const gnutls_datum_t key = datum_of(texts.key);
        const gnutls_datum_t named = datum_of(texts.cas);
        code = gnutls_certificate_set_x509_key_mem(credentials, &chain, &key, GNUTLS_X509_FMT_PEM);
        if (code >= 0 && named.size > 0) {
            code = gnutls_certificate_set_x509_trust_mem(credentials, &named, GNUTLS_X509_FMT_PEM);
        }
    }
    io_tls_texts_free(&texts);
    return code;
}

/* Returns the cause of a failure, or NULL. */
static const char *offer_files(struct admin_tls *tls)
{
    uint64_t readings = io_tls_readings(tls->watched);
    gnutls_certificate_credentials_t credentials;
    int code = gnutls_certificate_allocate_credentials(&credentials);
    if (code < 0) {
        return gnutls_strerror(code);
    }
    code = take_files(credentials, tls->watched);
    if (code < 0) {
        gnutls_certificate_free_credentials(credentials);
        return gnutls_strerror(code);
    }
    struct admin_tls_keys *keys = memory_allocate(sizeof *keys);
    *keys = (struct admin_tls_keys){1, credentials};
    release(atomic_exchange(&tls->offered, keys));
    tls->readings = readings;
    return NULL;
}

struct admin_tls *admin_tls_new(const struct broker *broker, const struct listener_config *listener,
                                char *error, size_t error_size)
{
    struct admin_tls *tls = memory_allocate_zeroed(sizeof *tls);
    tls->listener = listener;
    tls->watched =
        listener->purpose == LISTENER_FOR_ADMIN ? broker->admin_tls : broker->registry_tls;
    const char *fault = offer_files(tls);
    if (fault != NULL) {
        snprintf(error, error_size, "listener %s: cannot use the TLS files: %s",
                 tls->listener->name, fault);
        memory_free(tls);
        return NULL;
    }
    return tls;
}

void admin_tls_free(struct admin_tls *tls)
{
    if (tls != NULL) {
        release(tls->offered);
        release(tls->in_use);
        memory_free(tls);
    }
}

void admin_tls_refresh(struct admin_tls *tls)
{
    const char *fault = io_tls_readings(tls->watched) != tls->readings ? offer_files(tls) : NULL;
    if (fault != NULL && !tls->has_warned) {
        trace_warn("the %s keeps its old TLS files, because it cannot use the new ones: %s",
                   tls->listener->purpose == LISTENER_FOR_ADMIN ? "admin port" : "schema registry",
                   fault);
    }
    tls->has_warned = fault != NULL;
}

static int note_finished(gnutls_session_t session, unsigned int type, unsigned int when,
                         unsigned int is_incoming, const gnutls_datum_t *message)
{
    (void)type;
    (void)when;
    (void)message;
    struct admin_tls_session *own = gnutls_db_get_ptr(session);
    own->is_established |= is_incoming != 0;
    return 0;
}

struct admin_tls_session *admin_tls_begin(struct admin_tls *tls, gnutls_session_t session)
{
    static const gnutls_certificate_request_t requests[] = {
        [LISTENER_CERTIFICATES_NONE] = GNUTLS_CERT_IGNORE,
        [LISTENER_CERTIFICATES_WANTED] = GNUTLS_CERT_REQUEST,
        [LISTENER_CERTIFICATES_REQUIRED] = GNUTLS_CERT_REQUIRE,
    };
    struct admin_tls_keys *offered = atomic_exchange(&tls->offered, NULL);
    if (offered != NULL) {
        release(tls->in_use);
        tls->in_use = offered;
    }
    struct admin_tls_session *own = memory_allocate(sizeof *own);
    *own = (struct admin_tls_session){session, tls->watched, tls->in_use, false};
    /* After a failure the session has no certificate, and its handshake fails. */
    (void)gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, tls->in_use->credentials);
    gnutls_certificate_server_set_request(session, requests[tls->listener->client_certificates]);
    gnutls_handshake_set_max_packet_length(session, HANDSHAKE_BYTES_MAX);
    /* libmicrohttpd has taken the session's own pointer.  No cache of sessions needs this one. */
    gnutls_db_set_ptr(session, own);
    gnutls_handshake_set_hook_function(session, GNUTLS_HANDSHAKE_FINISHED, GNUTLS_HOOK_POST,
                                       note_finished);
    tls->in_use->references++;
    return own;
}

bool admin_tls_end(struct admin_tls_session *own)
{
    bool is_established = own->is_established;
    release(own->keys);
    memory_free(own);
    return is_established;
}
