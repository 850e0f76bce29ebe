/* SPDX-License-Identifier: Apache-2.0
 *
 * store_transfer.h -- one attempt of a job as a request of S3: what libcurl sends, and what the
 * answer means.
 *
 * The signature covers Content-MD5, which the server compares with the content.  So the content is
 * hashed once, and not with SHA-256 as well.
 *
 * Locality: the thread that has the job.
 *
 * Private: for this folder alone.
 */
#ifndef IO_STORE_TRANSFER_H
#define IO_STORE_TRANSFER_H

#include "io/store_credentials.h"

/* Constant while the store is open. */
struct store_server {
    const struct io_curl *curl;
    SSL_CTX *trust;
    char address[512];              /* of the bucket; ends with '/' */
    char prefix[IO_STORE_KEY_SIZE]; /* ends with '/', or is "" */
    char region[64];
};

/* A job keeps this over all its attempts. */
struct store_transfer {
    char md5[32]; /* in base64 */
    struct store_keys keys;
    bool has_stale_keys;
    uint64_t began_ns; /* first attempt */

    struct store_attempt {
        const struct io_curl *curl;
        CURL *easy; /* NULL: no attempt runs */
        struct curl_slist *headers;
        uint64_t moved_ns;  /* last progress */
        uint64_t resume_ns; /* end of the pause of an upload, or of the pause before a retry */
        bool is_paused;
        size_t granted_bytes; /* PUT: by the limit, and not sent yet */
        uint64_t sent_bytes;
        uint32_t slice; /* PUT: the next bytes to send */
        size_t slice_position;
        char range[64]; /* GET: the answer's Content-Range */
        bool has_content;
        struct buf *document; /* a list or an error */
        char detail[CURL_ERROR_SIZE];
    } attempt;
};

/* Computes the MD5 of a PUT.  Returns false after store_job_fail(). */
bool store_transfer_hash(struct io_store_job *job);
/* Makes the easy handle of an attempt.  Returns false when libcurl refuses. */
bool store_transfer_begin(const struct store_server *server, struct io_store_job *job);
/* Sets the result of the request, and frees the attempt. */
void store_transfer_end(const struct store_server *server, struct io_store_job *job,
                        CURLcode result);

#endif
