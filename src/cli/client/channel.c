/* SPDX-License-Identifier: Apache-2.0
 *
 * channel.c -- see channel.h.
 */
#include "cli/client/channel.h"

#include "cli/client/client_tls.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define PROGRESS_MS 500
#define LAST_TRY_MS 100

bool channel_fail(struct channel *channel, enum channel_failure failure, const char *format, ...)
{
    va_list arguments;
    int used = snprintf(channel->error, sizeof channel->error, "%s: ", channel->address);
    va_start(arguments, format);
    vsnprintf(channel->error + used, sizeof channel->error - (size_t)used, format, arguments);
    va_end(arguments);
    channel->failure = failure;
    return false;
}

/* ---- Addresses ---- */

const char *channel_split_address(const char *address, char host[CHANNEL_HOST_BYTES])
{
    const char *scheme_end = strstr(address, "://");
    address = scheme_end != NULL ? scheme_end + strlen("://") : address;
    const char *colon = strrchr(address, ':');
    bool has_port = colon != NULL && strchr(colon, ']') == NULL;
    int length = (int)(has_port ? (size_t)(colon - address) : strlen(address));
    int bracket = length >= 2 && address[0] == '[' && address[length - 1] == ']'; /* IPv6 */
    snprintf(host, CHANNEL_HOST_BYTES, "%.*s", length - 2 * bracket, address + bracket);
    if (*host == 0) {
        snprintf(host, CHANNEL_HOST_BYTES, "localhost");
    }
    return has_port ? colon + 1 : "9092";
}

void channel_write_address(char *address, size_t size, const char *host, int port)
{
    bool is_ipv6 = strchr(host, ':') != NULL;
    snprintf(address, size, "%s%s%s:%d", is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", port);
}

bool channel_host_is_loopback(const char *host)
{
    struct in_addr address;
    return strcmp(host, "localhost") == 0 || strcmp(host, "::1") == 0 ||
           (inet_pton(AF_INET, host, &address) == 1 &&
            ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET);
}

static bool name_end(const struct channel *channel, bool is_own, char host[CHANNEL_HOST_BYTES])
{
    struct sockaddr_storage storage;
    struct sockaddr *address = (struct sockaddr *)&storage;
    socklen_t size = sizeof storage;
    *host = 0;
    return (is_own ? getsockname : getpeername)(channel->descriptor, address, &size) == 0 &&
           getnameinfo(address, size, host, CHANNEL_HOST_BYTES, NULL, 0, NI_NUMERICHOST) == 0;
}

bool channel_find_peer(const struct channel *channel, char host[CHANNEL_HOST_BYTES])
{
    char own[CHANNEL_HOST_BYTES];
    return name_end(channel, false, host) && name_end(channel, true, own) &&
           (strcmp(host, own) == 0 || channel_host_is_loopback(host));
}

/* ---- The socket ---- */

static void set_socket_timeout(const struct channel *channel, int timeout_ms)
{
    struct timeval limit = {.tv_sec = timeout_ms / 1000, .tv_usec = timeout_ms % 1000 * 1000L};
    (void)setsockopt(channel->descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    (void)setsockopt(channel->descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
}

void channel_limit_waiting(struct channel *channel, int timeout_ms)
{
    channel->timeout_ms = timeout_ms;
    set_socket_timeout(channel, timeout_ms);
}

enum step { STEP_CONNECT, STEP_SHAKE_HANDS, STEP_SEND, STEP_RECEIVE };

/* Returns a positive number after a success.  For STEP_CONNECT, data is the address. */
static ssize_t try_step(struct channel *channel, enum step step, void *data, size_t length)
{
    if (step == STEP_CONNECT) {
        return connect(channel->descriptor, data, (socklen_t)length) == 0 || errno == EISCONN;
    }
    if (step == STEP_SHAKE_HANDS) {
        return SSL_connect(channel->tls);
    }
    if (channel->tls != NULL) {
        return step == STEP_SEND ? SSL_write(channel->tls, data, (int)length)
                                 : SSL_read(channel->tls, data, (int)length);
    }
    return step == STEP_SEND ? write(channel->descriptor, data, length)
                             : read(channel->descriptor, data, length);
}

/* Tries the step until the channel's timeout, and then fails with EAGAIN.
 *
 * A call on a socket with a timeout fails with EINTR after any signal, even after SIGSTOP and
 * SIGCONT.  Each new call would wait for the whole timeout, so it gets only the rest.  A tool that
 * was stopped beyond the deadline tries once more, because the response may have come meanwhile. */
static ssize_t run_step(struct channel *channel, enum step step, void *data, size_t length)
{
    int64_t deadline_ms = units_monotonic_ms() + channel->timeout_ms;
    int64_t left_ms = channel->timeout_ms;
    bool was_interrupted = false;
    ssize_t result;
    for (;;) {
        ERR_clear_error();
        errno = 0;
        result = try_step(channel, step, data, length);
        if (result > 0 || errno != EINTR || left_ms <= 0) {
            break;
        }
        was_interrupted = true;
        left_ms = deadline_ms - units_monotonic_ms();
        set_socket_timeout(channel, (int)MAX(left_ms, LAST_TRY_MS));
    }
    int cause = errno == EINTR ? EAGAIN : errno;
    if (was_interrupted) {
        set_socket_timeout(channel, channel->timeout_ms);
    }
    errno = cause;
    return result;
}

static bool connect_to(struct channel *channel, const struct addrinfo *to, int timeout_ms)
{
    const int on = 1;
    channel->descriptor = socket(to->ai_family, to->ai_socktype | SOCK_CLOEXEC, to->ai_protocol);
    if (channel->descriptor < 0) {
        return channel_fail(channel, CHANNEL_SILENT, "%s", strerror(errno));
    }
    channel_limit_waiting(channel, timeout_ms);
    (void)setsockopt(channel->descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (run_step(channel, STEP_CONNECT, to->ai_addr, to->ai_addrlen) <= 0) {
        /* The timeout of a blocking connect() is EINPROGRESS, and that of a repeated one EALREADY.
         */
        bool is_late = errno == EINPROGRESS || errno == EALREADY || errno == EAGAIN;
        int cause = is_late ? ETIMEDOUT : errno;
        channel_close(channel);
        return channel_fail(channel, CHANNEL_SILENT, "%s", strerror(cause));
    }
    return true;
}

bool channel_open(struct channel *channel, const char *address, int timeout_ms)
{
    *channel = (struct channel){.descriptor = -1};
    snprintf(channel->address, sizeof channel->address, "%s", address);
    const char *port = channel_split_address(address, channel->host);
    struct addrinfo *found = NULL;
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    int result = getaddrinfo(channel->host, port, &hints, &found);
    if (result != 0) {
        return channel_fail(channel, CHANNEL_SILENT, "%s", gai_strerror(result));
    }
    bool is_open = false;
    for (const struct addrinfo *at = found; at != NULL && !is_open; at = at->ai_next) {
        is_open = connect_to(channel, at, timeout_ms);
    }
    freeaddrinfo(found);
    return is_open;
}

void channel_close(struct channel *channel)
{
    SSL_free(channel->tls);
    channel->tls = NULL;
    if (channel->descriptor >= 0) {
        close(channel->descriptor);
        channel->descriptor = -1;
    }
}

/* ---- Failures in words ---- */

static bool fail_verification(struct channel *channel, long result)
{
    switch (result) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        return channel_fail(
            channel, CHANNEL_REFUSED,
            "the broker's certificate is not for %s: use a name that the certificate lists",
            channel->host);
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        return channel_fail(channel, CHANNEL_REFUSED,
                            "an unknown authority signed the broker's certificate: name the right "
                            "one with --tls-ca FILE");
    default:
        return channel_fail(channel, CHANNEL_REFUSED, "the broker's certificate is not valid: %s",
                            X509_verify_cert_error_string(result));
    }
}

static const char *tls_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    return reason != NULL ? reason : "no reason given";
}

/* Explains the call that has just failed with the errno `cause`. */
static bool fail_transfer(struct channel *channel, int cause)
{
    if (channel->tls != NULL && SSL_get_verify_result(channel->tls) != X509_V_OK) {
        return fail_verification(channel, SSL_get_verify_result(channel->tls));
    }
    int alert = channel->tls != NULL ? ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET : 0;
    if (alert == SSL_AD_CERTIFICATE_REQUIRED) {
        return channel_fail(
            channel, CHANNEL_REFUSED,
            "the broker wants a client certificate: add --tls-certificate FILE and --tls-key FILE");
    }
    if (alert > 0 && alert <= UINT8_MAX) {
        return channel_fail(channel, CHANNEL_REFUSED, "the broker refused the %s: %s",
                            SSL_get_certificate(channel->tls) != NULL ? "client certificate"
                                                                      : "TLS handshake",
                            tls_reason());
    }
    if (cause == EAGAIN) {
        return channel_fail(channel, CHANNEL_SILENT, "no answer in time");
    }
    return channel_fail(channel, CHANNEL_BROKEN, "the connection ended without an answer");
}

/* ---- Bytes ---- */

/* Returns the number of bytes moved, 1 for a handshake, or 0 after a failure.  SIGPIPE is ignored
 * here alone, because the signal still ends a tool whose output nobody reads. */
static size_t take_step(struct channel *channel, enum step step, void *data, size_t length)
{
    sighandler_t handler = signal(SIGPIPE, SIG_IGN);
    ssize_t result = run_step(channel, step, data, length);
    if (result <= 0) {
        fail_transfer(channel, errno);
    }
    signal(SIGPIPE, handler);
    return result > 0 ? (size_t)result : 0;
}

static bool transfer(struct channel *channel, enum step step, uint8_t *data, size_t length)
{
    while (length > 0) {
        size_t moved = take_step(channel, step, data, length);
        if (moved == 0) {
            return false;
        }
        data += moved;
        length -= moved;
    }
    return true;
}

bool channel_await(struct channel *channel)
{
    struct pollfd socket = {.fd = channel->descriptor, .events = POLLIN};
    for (int waited_ms = 0; channel->shows_wait && waited_ms < channel->timeout_ms;) {
        if (poll(&socket, 1, MIN(PROGRESS_MS, channel->timeout_ms - waited_ms)) > 0) {
            progress_end();
            return true;
        }
        waited_ms += PROGRESS_MS;
        progress_show("waiting for the cluster, %d s", waited_ms / 1000);
    }
    return !channel->shows_wait || channel_fail(channel, CHANNEL_SILENT, "no answer in time");
}

bool channel_receive(struct channel *channel, uint8_t *data, size_t length)
{
    return transfer(channel, STEP_RECEIVE, data, length);
}

bool channel_send(struct channel *channel, const uint8_t *data, size_t length)
{
    uint8_t unused;
    if (transfer(channel, STEP_SEND, (uint8_t *)data, length)) {
        return true;
    }
    if (channel->tls != NULL && channel->failure == CHANNEL_BROKEN) {
        (void)channel_receive(channel, &unused, 1); /* an alert may wait that says why */
    }
    return false;
}

/* ---- TLS ---- */

/* Demands a certificate for the host.  A name is also sent to the server (SNI), an address is not.
 */
static bool expect_host(struct channel *channel)
{
    SSL_set_verify(channel->tls, SSL_VERIFY_PEER, NULL);
    return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(channel->tls), channel->host) == 1 ||
           (SSL_set1_host(channel->tls, channel->host) == 1 &&
            SSL_set_tlsext_host_name(channel->tls, channel->host) == 1);
}

/* Takes over the context. */
static bool shake_hands(struct channel *channel, SSL_CTX *context)
{
    channel->tls = SSL_new(context);
    SSL_CTX_free(context);
    if (channel->tls == NULL || SSL_set_min_proto_version(channel->tls, TLS1_2_VERSION) != 1 ||
        SSL_set_fd(channel->tls, channel->descriptor) != 1 || !expect_host(channel)) {
        return channel_fail(channel, CHANNEL_REFUSED, "OpenSSL cannot start: %s", tls_reason());
    }
    return take_step(channel, STEP_SHAKE_HANDS, NULL, 0) > 0;
}

bool channel_start_tls(struct channel *channel, const struct security *security)
{
    char error[sizeof channel->error];
    SSL_CTX *context = client_tls_context(security, error, sizeof error);
    return context != NULL ? shake_hands(channel, context)
                           : channel_fail(channel, CHANNEL_REFUSED, "%s", error);
}

bool channel_finds_tls(const char *address, int timeout_ms)
{
    struct channel probe;
    /* The probe trusts no CA, so the handshake ends at the server's certificate. */
    bool is_found = channel_open(&probe, address, timeout_ms) &&
                    !shake_hands(&probe, SSL_CTX_new(TLS_client_method())) && probe.tls != NULL &&
                    SSL_get_verify_result(probe.tls) != X509_V_OK;
    channel_close(&probe);
    return is_found;
}
