/* SPDX-License-Identifier: Apache-2.0
 *
 * download.c -- OpenSSL's HTTP client on a blocking socket.  shutdown() of the socket interrupts
 * every step, however slowly the server sends.
 */
#include "io/download.h"

#include "base/memory.h"
#include "io/stream.h"
#include "io/thread.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/http.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define STACK_BYTES (512 * 1024)
#define HEADER_LINE_BYTES_MAX (32 * 1024)
#define CONNECT_S_MAX 3 /* for each address of the host */

struct url {
    int has_tls;
    char authority[272]; /* host and port as written */
    char host[256];      /* without brackets */
    char port[8];
    char path[2048]; /* with the query */
};

struct io_download {
    struct io_download_options options;
    pthread_t thread;
    bool has_thread;
    pthread_mutex_t mutex; /* keeps an interruption from a descriptor that is being closed */
    int socket;            /* -1: none */
    _Atomic bool is_interrupted;
    _Atomic bool is_over;
    struct buf *document;
    char error[256];
};

static bool copy_part(char *part, size_t size, const char *text, const char *ends)
{
    return (size_t)snprintf(part, size, "%.*s", (int)strcspn(text, ends), text) < size;
}

static bool parse_url(const char *text, struct url *url)
{
    const char *slashes = strstr(text, "://");
    char *host = NULL;
    char *port = NULL;
    char *path = NULL;
    bool is_good =
        slashes != NULL && strpbrk(text, " \t\r\n") == NULL &&
        OSSL_HTTP_parse_url(text, &url->has_tls, NULL, &host, &port, NULL, &path, NULL, NULL) &&
        copy_part(url->authority, sizeof url->authority, slashes + strlen("://"), "/?#") &&
        copy_part(url->host, sizeof url->host, host + strspn(host, "["), "]") &&
        copy_part(url->port, sizeof url->port, port, "") &&
        copy_part(url->path, sizeof url->path, path, "");
    OPENSSL_free(host);
    OPENSSL_free(port);
    OPENSSL_free(path);
    ERR_clear_error();
    return is_good && url->host[0] != '\0' && strchr(text, '@') == NULL;
}

const char *io_download_url_fault(const char *text)
{
    struct url url;
    struct io_address address;
    if (!parse_url(text, &url)) {
        return "write the address as https://host[:port]/path, without a user";
    }
    bool is_loopback =
        strcmp(url.host, "localhost") == 0 ||
        (io_address_parse(&address, url.host, 0) && io_address_is_loopback(&address));
    return url.has_tls || is_loopback ? NULL : "http:// is for loopback alone; use https://";
}

static void fail(struct io_download *download, const char *step, const char *cause)
{
    snprintf(download->error, sizeof download->error, "%s: %s", step,
             download->is_interrupted ? "the server takes too long" : cause);
}

static void fail_in_openssl(struct io_download *download, const char *step)
{
    const char *details = "";
    unsigned long code = ERR_peek_error_data(&details, NULL);
    const char *cause =
        ERR_SYSTEM_ERROR(code) ? strerror(ERR_GET_REASON(code)) : ERR_reason_error_string(code);
    if (ERR_GET_LIB(code) == ERR_LIB_HTTP && details[0] != '\0') {
        cause = details;
    }
    fail(download, step, cause != NULL ? cause : "the connection has ended");
}

static void replace_socket(struct io_download *download, int descriptor)
{
    pthread_mutex_lock(&download->mutex);
    if (download->socket >= 0) {
        close(download->socket);
    }
    download->socket = descriptor;
    pthread_mutex_unlock(&download->mutex);
}

static bool dial_address(struct io_download *download, const struct addrinfo *address)
{
    const struct timeval patience = {.tv_sec = CONNECT_S_MAX};
    int descriptor = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    replace_socket(download, descriptor);
    if (descriptor < 0 || download->is_interrupted ||
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) != 0 ||
        connect(descriptor, address->ai_addr, address->ai_addrlen) != 0 ||
        download->is_interrupted) {
        fail(download, "cannot connect", strerror(errno == EINPROGRESS ? ETIMEDOUT : errno));
        return false;
    }
    return true;
}

static bool dial(struct io_download *download, const struct url *url)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *addresses;
    /* NULL gives the loopback addresses, so no name server decides where plain HTTP goes. */
    const char *host = strcmp(url->host, "localhost") == 0 ? NULL : url->host;
    int result = getaddrinfo(host, url->port, &hints, &addresses);
    if (result != 0) {
        fail(download, "cannot find the host", gai_strerror(result));
        return false;
    }
    bool is_connected = false;
    for (struct addrinfo *each = addresses; each != NULL && !is_connected; each = each->ai_next) {
        is_connected = dial_address(download, each);
    }
    freeaddrinfo(addresses);
    return is_connected;
}

static BIO *make_tls_filter(const char *ca_path)
{
    BIO *filter = NULL;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context != NULL && SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) &&
        (ca_path[0] != '\0' ? SSL_CTX_load_verify_file(context, ca_path)
                            : SSL_CTX_set_default_verify_paths(context))) {
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
        /* Many servers end a document of unknown length without close_notify. */
        SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
        filter = BIO_new_ssl(context, 1);
    }
    SSL_CTX_free(context);
    return filter;
}

/* Puts TLS in front of the stream.  Returns false unless the server proves to be the host. */
static bool shake_hands(struct io_download *download, struct url *url, BIO **stream)
{
    BIO *filter = make_tls_filter(download->options.ca_path);
    if (filter == NULL) {
        fail_in_openssl(download, "cannot load the authorities");
        return false;
    }
    *stream = BIO_push(filter, *stream);
    SSL *session = NULL;
    struct io_address literal;
    BIO_get_ssl(filter, &session);
    if (SSL_set1_host(session, url->host) &&
        (io_address_parse(&literal, url->host, 0) ||
         SSL_set_tlsext_host_name(session, url->host)) &&
        SSL_connect(session) == 1) {
        return true;
    }
    long verdict = SSL_get_verify_result(session);
    if (verdict != X509_V_OK) {
        fail(download, "the server's certificate is refused",
             X509_verify_cert_error_string(verdict));
    } else {
        fail_in_openssl(download, "the TLS handshake has failed");
    }
    return false;
}

/* declared_bytes: 0 when the document ends with the connection. */
static void read_document(struct io_download *download, BIO *stream, size_t declared_bytes)
{
    size_t bytes_max = download->options.bytes_max;
    size_t wanted =
        declared_bytes > 0 && declared_bytes <= bytes_max ? declared_bytes : bytes_max + 1;
    struct buf *document = buf_new(wanted);
    size_t count;
    while (document->length_bytes < wanted &&
           BIO_read_ex(stream, document->data + document->length_bytes,
                       wanted - document->length_bytes, &count)) {
        document->length_bytes += count;
    }
    if (document->length_bytes > bytes_max) {
        snprintf(download->error, sizeof download->error, "the document has more than %zu bytes",
                 bytes_max);
    } else if (document->length_bytes < declared_bytes || download->is_interrupted) {
        fail(download, "the document is incomplete", "the connection has ended");
    } else {
        download->document = buf_reference(document);
    }
    buf_release(document);
}

static void exchange(struct io_download *download, const struct url *url, BIO *stream)
{
    OSSL_HTTP_REQ_CTX *request = OSSL_HTTP_REQ_CTX_new(stream, stream, HEADER_LINE_BYTES_MAX);
    if (request != NULL) {
        OSSL_HTTP_REQ_CTX_set_max_response_length(request, download->options.bytes_max);
    }
    if (request != NULL && OSSL_HTTP_REQ_CTX_set_request_line(request, 0, NULL, NULL, url->path) &&
        OSSL_HTTP_REQ_CTX_add1_header(request, "Host", url->authority) &&
        OSSL_HTTP_REQ_CTX_add1_header(request, "User-Agent", "flotilla") &&
        OSSL_HTTP_REQ_CTX_exchange(request) != NULL) {
        read_document(download, stream, OSSL_HTTP_REQ_CTX_get_resp_len(request));
    } else if (ERR_peek_error() == 0) {
        /* OpenSSL takes a redirect for no error. */
        fail(download, "the server gives no document", "a redirect is not followed");
    } else {
        fail_in_openssl(download, "the server gives no document");
    }
    OSSL_HTTP_REQ_CTX_free(request);
}

static void *run(void *argument)
{
    struct io_download *download = argument;
    struct url url;
    const char *fault = io_download_url_fault(download->options.url);
    if (fault != NULL) {
        fail(download, "the address is refused", fault);
    } else if (parse_url(download->options.url, &url) && dial(download, &url)) {
        BIO *stream = BIO_new_socket(download->socket, BIO_NOCLOSE);
        if (!url.has_tls || shake_hands(download, &url, &stream)) {
            exchange(download, &url, stream);
        }
        BIO_free_all(stream);
    }
    replace_socket(download, -1);
    download->is_over = true;
    return NULL;
}

struct io_download *io_download_begin(const struct io_download_options *options)
{
    struct io_download *download = memory_allocate_zeroed(sizeof *download);
    download->options = *options;
    download->socket = -1;
    pthread_mutex_init(&download->mutex, NULL);
    int result = io_thread_start(&download->thread, "download", STACK_BYTES, run, download);
    download->has_thread = result == 0;
    if (result != 0) {
        fail(download, "cannot start a thread", strerror(-result));
        download->is_over = true;
    }
    return download;
}

bool io_download_is_over(const struct io_download *download)
{
    return download->is_over;
}

void io_download_interrupt(struct io_download *download)
{
    pthread_mutex_lock(&download->mutex);
    download->is_interrupted = true;
    if (download->socket >= 0) {
        shutdown(download->socket, SHUT_RDWR);
    }
    pthread_mutex_unlock(&download->mutex);
}

struct buf *io_download_end(struct io_download *download, char *error, size_t error_size)
{
    if (download->has_thread) {
        pthread_join(download->thread, NULL);
    }
    struct buf *document = download->document;
    snprintf(error, error_size, "%s", document == NULL ? download->error : "");
    pthread_mutex_destroy(&download->mutex);
    memory_free(download);
    return document;
}
