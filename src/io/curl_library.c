/* SPDX-License-Identifier: Apache-2.0
 *
 * curl_library.c -- see curl_library.h.
 */
#define _GNU_SOURCE
#include "io/curl_library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define LIBRARY_NAME "libcurl.so.4"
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
