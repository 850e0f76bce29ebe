/* SPDX-License-Identifier: Apache-2.0
 *
 * curl_library.c -- see curl_library.h.
 */
#define _GNU_SOURCE
#include "io/curl_library.h"

#include "io/address.h"
#include "io/tls_trust.h"

#include <dlfcn.h>
#include <openssl/err.h>
#include <openssl/http.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define LIBRARY_NAME "libcurl.so.4"
#define CONNECT_MS_MAX 10000L /* libcurl divides this among the addresses of the host */
#define FUNCTION_ROW(name) {"curl_" #name, offsetof(struct io_curl, name)},

static const struct {
    const char *name;
    size_t offset;
} function_rows[] = {IO_CURL_FUNCTIONS(FUNCTION_ROW)};

/* A process loads a library once, so the result is global.  Only load() writes it. */
static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct io_curl functions;
static char load_fault[200];

static bool find_functions(void *library)
{
    for (size_t i = 0; i < sizeof function_rows / sizeof function_rows[0]; i++) {
        void *address = dlsym(library, function_rows[i].name);
        if (address == NULL) {
            return false;
        }
        memcpy((char *)&functions + function_rows[i].offset, &address, sizeof address);
    }
    return true;
}

static bool uses_our_openssl(void *library)
{
    const char *version = functions.version_info(CURLVERSION_NOW)->ssl_version;
    return version != NULL && strncmp(version, "OpenSSL/", strlen("OpenSSL/")) == 0 &&
           dlsym(library, "SSL_CTX_new") == dlsym(RTLD_DEFAULT, "SSL_CTX_new");
}

static void load(void)
{
    const char *cause = NULL;
    void *library = dlopen(LIBRARY_NAME, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL || !find_functions(library)) {
        cause = dlerror();
    } else if (functions.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        cause = "the library does not start";
    } else if (!uses_our_openssl(library)) {
        cause = "the library does not use the OpenSSL of the broker";
    } else {
        return;
    }
    snprintf(load_fault, sizeof load_fault,
             "cannot load libcurl (%.120s): install it, on Debian as libcurl4",
             cause != NULL ? cause : LIBRARY_NAME);
}

const struct io_curl *io_curl_load(const char **fault)
{
    pthread_once(&once, load);
    *fault = load_fault[0] != '\0' ? load_fault : NULL;
    return *fault == NULL ? &functions : NULL;
}

static bool is_loopback(const char *bracketed)
{
    char host[256];
    struct io_address address;
    const char *bare = bracketed + strspn(bracketed, "[");
    snprintf(host, sizeof host, "%.*s", (int)strcspn(bare, "]"), bare);
    const char *last = strrchr(host, '.');
    /* libcurl asks no name server for localhost and the names below it. */
    return strcmp(last != NULL ? last + 1 : host, "localhost") == 0 ||
           (io_address_parse(&address, host, 0) && io_address_is_loopback(&address));
}

bool io_curl_parse_url(const char *text, struct io_curl_url *url)
{
    char *host = NULL;
    int has_tls = 0;
    const char *separator = strstr(text, "://");
    bool is_good = separator != NULL && strpbrk(text, " \t\r\n@") == NULL &&
                   OSSL_HTTP_parse_url(text, &has_tls, NULL, &host, NULL, NULL, NULL, NULL, NULL) &&
                   host[0] != '\0';
    const char *path = is_good ? strpbrk(separator + strlen("://"), "/?#") : NULL;
    *url = (struct io_curl_url){.has_tls = has_tls != 0,
                                .is_loopback = is_good && is_loopback(host),
                                .has_path = path != NULL && strcmp(path, "/") != 0};
    OPENSSL_free(host);
    ERR_clear_error();
    return is_good;
}

static CURLcode lend_trust(CURL *easy, void *context, void *trust)
{
    (void)easy;
    /* Many servers end a document of unknown length without close_notify. */
    SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    return io_tls_trust_lend(trust, context) ? CURLE_OK : CURLE_OUT_OF_MEMORY;
}

bool io_curl_aim(CURL *easy, const char *address, SSL_CTX *trust)
{
    const struct io_curl *curl = &functions;
    struct io_curl_url url;
    curl->easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl->easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl->easy_setopt(easy, CURLOPT_USERAGENT, "flotilla");
    curl->easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS_MAX);
    curl->easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    /* libcurl need not read CA certificates that lend_trust() replaces. */
    curl->easy_setopt(easy, CURLOPT_CAINFO, NULL);
    curl->easy_setopt(easy, CURLOPT_CAPATH, NULL);
    curl->easy_setopt(easy, CURLOPT_SSL_CTX_DATA, trust);
    return io_curl_parse_url(address, &url) &&
           curl->easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, lend_trust) == CURLE_OK &&
           curl->easy_setopt(easy, CURLOPT_PROXY, url.is_loopback ? "" : NULL) == CURLE_OK &&
           curl->easy_setopt(easy, CURLOPT_URL, address) == CURLE_OK;
}

const char *io_curl_cause(CURL *easy, CURLcode result, const char *detail)
{
    long number = 0;
    /* libcurl's own text has a duration, so the log would take each failure for a new one. */
    if (result == CURLE_COULDNT_CONNECT) {
        functions.easy_getinfo(easy, CURLINFO_OS_ERRNO, &number);
    }
    if (number != 0) {
        return strerror((int)number);
    }
    return detail[0] != '\0' ? detail : functions.easy_strerror(result);
}
