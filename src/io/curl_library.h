/* SPDX-License-Identifier: Apache-2.0
 *
 * curl_library.h -- loads libcurl when a broker first needs it.  libcurl brings many libraries with
 * it, which would cost every other broker memory and start time.
 *
 * Locality: any thread.
 *
 * Private: for this folder alone.
 */
#ifndef IO_CURL_LIBRARY_H
#define IO_CURL_LIBRARY_H

#include <curl/curl.h>
#include <openssl/ssl.h>
#include <stdbool.h>

/* The functions in use, without the prefix curl_. */
#define IO_CURL_FUNCTIONS(each)                                                                    \
    each(global_init) each(version_info) each(easy_init) each(easy_setopt) each(easy_getinfo)      \
        each(easy_strerror) each(easy_cleanup) each(multi_init) each(multi_add_handle)             \
            each(multi_perform) each(multi_poll) each(multi_info_read) each(multi_remove_handle)   \
                each(multi_cleanup) each(multi_wakeup) each(multi_setopt) each(easy_pause)         \
                    each(easy_perform) each(slist_append) each(slist_free_all)

#define IO_CURL_POINTER(name) __typeof__(curl_##name) *(name);
struct io_curl {
    IO_CURL_FUNCTIONS(IO_CURL_POINTER)
};

/* Returns the library, which stays until the process ends, or NULL with a static text in fault.
 * The library uses the OpenSSL of this process, so its SSL_CTX is ours. */
const struct io_curl *io_curl_load(const char **fault);

struct io_curl_url {
    bool has_tls;
    bool is_loopback;
    bool has_path; /* or a query */
};

/* Returns false unless the text is http[s]://host[:port][/path], without a user. */
bool io_curl_parse_url(const char *text, struct io_curl_url *url);

/* The next two functions need the loaded library. */

/* Sets the address and the options of all transfers: HTTP/1.1, the CA certificates of a loaded
 * context (tls_trust.h), and no proxy for loopback.  Returns false when libcurl refuses. */
bool io_curl_aim(CURL *easy, const char *address, SSL_CTX *trust);
/* Returns the cause of a failed transfer.  detail: its CURLOPT_ERRORBUFFER. */
const char *io_curl_cause(CURL *easy, CURLcode result, const char *detail);

#endif
