/* SPDX-License-Identifier: Apache-2.0
 *
 * download.c -- one transfer of libcurl for each address.  This file follows redirects itself, so
 * that every address passes the same checks.
 */
#include "io/download.h"

#include "base/memory.h"
#include "io/curl_library.h"
#include "io/thread.h"
#include "io/tls_files.h"
#include "io/tls_trust.h"

#include <stdio.h>
#include <string.h>

#define STACK_BYTES (512 * 1024)
#define REDIRECTS_MAX 5
#define INTERRUPT_LOOK_MS 50
#define HTTP_OK 200

struct io_download {
    struct io_download_options options;
    pthread_t thread;
    bool has_thread;
    _Atomic bool is_interrupted;
    _Atomic bool is_over;
    const struct io_curl *curl;
    SSL_CTX *trust; /* NULL until an address has TLS */
    struct buf *document;
    char error[256];
};

/* The request to one address. */
struct transfer {
    CURL *easy;
    struct buf *body;
    bool is_too_large;
    char detail[CURL_ERROR_SIZE];
};

/* ---- Addresses ---- */

/* Returns the reason why the address is refused, or NULL. */
static const char *parse_url(const char *text, struct io_curl_url *url)
{
    if (!io_curl_parse_url(text, url)) {
        return "write the address as https://host[:port]/path, without a user";
    }
    return url->has_tls || url->is_loopback ? NULL : "http:// is for loopback alone; use https://";
}

const char *io_download_prepare(const char *text)
{
    struct io_curl_url url;
    const char *fault = parse_url(text, &url);
    if (fault == NULL) {
        (void)io_curl_load(&fault);
    }
    return fault;
}

/* ---- One transfer ---- */

static void fail(struct io_download *download, const char *step, const char *cause)
{
    snprintf(download->error, sizeof download->error, "%.50s: %.200s", step, cause);
}

static bool load_trust(struct io_download *download)
{
    const char *ca_path = download->options.ca_path;
    if (download->trust != NULL) {
        return true;
    }
    download->trust = SSL_CTX_new(TLS_client_method());
    const char *fault = download->trust != NULL
                            ? io_tls_trust_load(download->trust, *ca_path != 0 ? ca_path : NULL)
                            : io_tls_error_text();
    if (fault != NULL) {
        fail(download, "cannot load the CA certificates", fault);
    }
    return fault == NULL;
}

static size_t take_bytes(char *data, size_t size, size_t count, void *context)
{
    struct transfer *transfer = context;
    struct buf *body = transfer->body;
    size_t length = size * count;
    transfer->is_too_large = length > body->capacity_bytes - body->length_bytes;
    if (transfer->is_too_large) {
        return 0;
    }
    memcpy(body->data + body->length_bytes, data, length);
    body->length_bytes += length;
    return length;
}

static bool set_options(const struct io_download *download, struct transfer *transfer,
                        const char *text)
{
    const struct io_curl *curl = download->curl;
    curl->easy_setopt(transfer->easy, CURLOPT_ERRORBUFFER, transfer->detail);
    curl->easy_setopt(transfer->easy, CURLOPT_WRITEFUNCTION, take_bytes);
    curl->easy_setopt(transfer->easy, CURLOPT_WRITEDATA, transfer);
    return io_curl_aim(transfer->easy, text, download->trust);
}

/* Does what curl_easy_perform() does, but ends soon after an interruption. */
static CURLcode perform(const struct io_download *download, CURL *easy)
{
    const struct io_curl *curl = download->curl;
    CURLM *multi = curl->multi_init();
    int count = 0;
    if (multi == NULL) {
        return CURLE_OUT_OF_MEMORY;
    }
    bool goes_on = curl->multi_add_handle(multi, easy) == CURLM_OK;
    while (goes_on && !download->is_interrupted) {
        goes_on = curl->multi_perform(multi, &count) == CURLM_OK && count > 0 &&
                  curl->multi_poll(multi, NULL, 0, INTERRUPT_LOOK_MS, NULL) == CURLM_OK;
    }
    const CURLMsg *end = curl->multi_info_read(multi, &count);
    CURLcode unfinished = download->is_interrupted ? CURLE_OPERATION_TIMEDOUT : CURLE_FAILED_INIT;
    CURLcode result = end != NULL ? end->data.result : unfinished;
    curl->multi_remove_handle(multi, easy);
    curl->multi_cleanup(multi);
    return result;
}

static void explain(struct io_download *download, const struct transfer *transfer, CURLcode result)
{
    const char *cause = io_curl_cause(transfer->easy, result, transfer->detail);
    if (transfer->is_too_large) {
        snprintf(download->error, sizeof download->error, "the document has more than %zu bytes",
                 download->options.bytes_max);
    } else if (result == CURLE_OPERATION_TIMEDOUT) {
        snprintf(download->error, sizeof download->error, "the server takes too long");
    } else if (result == CURLE_PEER_FAILED_VERIFICATION) {
        fail(download, "the server's certificate is refused", cause);
    } else if (result == CURLE_PARTIAL_FILE) {
        fail(download, "the document is incomplete", "the connection has ended");
    } else if (result == CURLE_COULDNT_CONNECT) {
        fail(download, "cannot connect to the server or its proxy", cause);
    } else {
        fail(download, "the server gives no document", cause);
    }
}

/* Sets the document or the error, or returns the target of a redirect, which the caller frees. */
static char *ask(struct io_download *download, const char *text)
{
    const struct io_curl *curl = download->curl;
    struct transfer transfer = {.easy = curl->easy_init(),
                                .body = buf_new(download->options.bytes_max)};
    bool is_set = transfer.easy != NULL && set_options(download, &transfer, text);
    CURLcode result = is_set ? perform(download, transfer.easy) : CURLE_FAILED_INIT;
    long status = 0;
    char *location = NULL;
    char *target = NULL;
    if (result != CURLE_OK) {
        explain(download, &transfer, result);
    } else {
        curl->easy_getinfo(transfer.easy, CURLINFO_RESPONSE_CODE, &status);
        curl->easy_getinfo(transfer.easy, CURLINFO_REDIRECT_URL, &location);
        if (status == HTTP_OK) {
            download->document = buf_reference(transfer.body);
        } else if (location != NULL) {
            target = memory_duplicate_string(location);
        } else {
            snprintf(download->error, sizeof download->error,
                     "the server gives no document: HTTP status %ld", status);
        }
    }
    curl->easy_cleanup(transfer.easy);
    buf_release(transfer.body);
    return target;
}

/* ---- The download ---- */

static void follow(struct io_download *download)
{
    char *text = memory_duplicate_string(download->options.url);
    for (int redirects = 0; text != NULL; redirects++) {
        struct io_curl_url url;
        char *target = NULL;
        const char *fault = parse_url(text, &url);
        if (redirects > REDIRECTS_MAX) {
            fault = "the server redirects too often";
        } else if (fault == NULL && !url.has_tls && download->trust != NULL) {
            fault = "it leads from https:// to http://";
        }
        if (fault != NULL) {
            fail(download, redirects > 0 ? "a redirect is refused" : "the address is refused",
                 fault);
        } else if (!url.has_tls || load_trust(download)) {
            target = ask(download, text);
        }
        memory_free(text);
        text = target;
    }
}

static void *run(void *argument)
{
    struct io_download *download = argument;
    const char *fault = NULL;
    download->curl = io_curl_load(&fault);
    if (download->curl != NULL) {
        follow(download);
    } else {
        fail(download, "cannot download", fault);
    }
    SSL_CTX_free(download->trust);
    download->is_over = true;
    return NULL;
}

struct io_download *io_download_begin(const struct io_download_options *options)
{
    struct io_download *download = memory_allocate_zeroed(sizeof *download);
    download->options = *options;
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
    download->is_interrupted = true;
}

struct buf *io_download_end(struct io_download *download, char *error, size_t error_size)
{
    if (download->has_thread) {
        pthread_join(download->thread, NULL);
    }
    struct buf *document = download->document;
    snprintf(error, error_size, "%s", document == NULL ? download->error : "");
    memory_free(download);
    return document;
}
