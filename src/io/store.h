/* SPDX-License-Identifier: Apache-2.0
 *
 * store.h -- the object store behind back-ups and tiered storage: a directory (file:///path) or a
 * bucket of an S3 server (s3://bucket/prefix).  The store's own threads hash, send and flush.
 *
 * A reader sees an object whole or not at all.  A PUT that has failed or was cancelled may still
 * take effect, even later, so callers never write one key with two contents.  A list has no order.
 *
 * Locality: a client on its loop's thread; the store on any thread.
 */
#ifndef IO_STORE_H
#define IO_STORE_H

#include "base/buf.h"
#include "base/list.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define IO_STORE_KEY_SIZE 256
#define IO_STORE_CURSOR_SIZE 2048
#define IO_STORE_ERROR_SIZE 400
#define IO_STORE_PAGE_ENTRIES_MAX 1000

struct io_loop;
struct io_store;
struct io_store_client;

/* The store copies the texts; NULL is the same as "".  A directory uses the URL and the
 * limit alone. */
struct io_store_options {
    const char *url;
    const char *endpoint;         /* http[s]://host[:port] of the S3 server */
    const char *region;           /* "": us-east-1 */
    bool is_virtual_host;         /* the bucket is a part of the host name, not of the path */
    const char *ca_path;          /* PEM: the trusted CA certificates; "": those of the system */
    const char *credentials;      /* file, web_identity, container or instance_role */
    const char *credentials_file; /* the keys, or the token of web_identity and container */
    const char *credentials_url;  /* of all sources but file */
    const char *role_arn;         /* of web_identity */
    uint32_t timeout_ms;          /* of a transfer in which no byte moves; 0: 30 seconds */
    uint64_t upload_bytes_per_second; /* 0: no limit */
};

enum io_store_operation { IO_STORE_PUT, IO_STORE_GET, IO_STORE_LIST, IO_STORE_DELETE };
#define IO_STORE_OPERATIONS 4

enum io_store_result {
    IO_STORE_OK,
    IO_STORE_MISSING,   /* GET only: the archive is there, and has no such object */
    IO_STORE_RETRIABLE, /* down, slow or not mounted, also after the store's own few retries */
    IO_STORE_REFUSED,   /* credentials, rights, region: fails again until an operator acts */
    IO_STORE_CANCELLED,
};

struct io_store_entry {
    char key[IO_STORE_KEY_SIZE]; /* with the prefix of the request; a folder ends with '/' */
    uint64_t size_bytes;
    int64_t modified_ms; /* by the clock of the store */
};

/* A page may be empty although more follow. */
struct io_store_page {
    char cursor[IO_STORE_CURSOR_SIZE]; /* for the next page; "": this page is the last */
    uint32_t count;
    struct io_store_entry entries[];
};

/* The caller zeroes a request and fills in the first part.  The request and all that it points to
 * belong to the store until the request has ended. */
struct io_store_request {
    enum io_store_operation operation;
    /* Below the URL; of a-z, 0-9 and "/-_.", and no part begins with a dot.  LIST: a folder that
     * ends with '/', or "".  No key is also a folder of other keys. */
    char key[IO_STORE_KEY_SIZE];
    const struct buf_slice *slices; /* PUT: the content, gathered in order */
    uint32_t slice_count;
    uint64_t position;   /* GET: the first byte */
    size_t length_bytes; /* GET: at most so many bytes, and at least 1; the object may end before */
    /* GET: the store fills the buf from its start.  NULL: the store makes one of the size that is
     * needed.  In both cases the caller releases it, whatever the result. */
    struct buf *body;
    const char *cursor; /* LIST: of the previous page; NULL or "": the first page */
    bool is_shallow;    /* LIST: names the folders in the folder, not the objects in them */
    void (*done)(struct io_store_request *request); /* for io_store_submit() */

    enum io_store_result result;
    char error[IO_STORE_ERROR_SIZE]; /* unless OK: printable, in plain words, without secrets */
    uint64_t object_bytes;           /* GET that has read a byte: the size of the whole object */
    struct io_store_page *page;      /* LIST that is OK; the caller calls memory_free() */

    struct io_store_job *job; /* the store's; NULL when the request has ended */
};

/* Counts since the start.  A request counts once, however often the store has tried it. */
struct io_store_stats {
    uint64_t requests[IO_STORE_OPERATIONS];
    uint64_t failures[IO_STORE_OPERATIONS]; /* RETRIABLE or REFUSED */
    uint64_t retries;
    uint64_t uploaded_bytes;
    uint64_t downloaded_bytes;
};

/* Checks the options and loads the libraries for a bucket.  Call this before the sandbox closes.
 * Returns false with the reason in error. */
bool io_store_prepare(const struct io_store_options *options, char *error, size_t error_size);
/* Returns the path of a URL with file://, or NULL for any other. */
const char *io_store_directory(const char *url);
/* Makes a directory an archive, and makes the directory if its parent exists.  Requests to any
 * other directory fail, so an empty mount point is not taken for an empty archive.  Returns 0 or a
 * negative errno. */
int io_store_directory_found(const char *path);

/* Returns a store, or NULL with the reason in error.  Sends no request. */
struct io_store *io_store_open(const struct io_store_options *options, char *error,
                               size_t error_size);
/* All requests have ended, and all clients are freed.  Accepts NULL. */
void io_store_close(struct io_store *store);
struct io_store_stats io_store_read_stats(struct io_store *store);

/* ---- On a loop ---- */

struct io_store_client *io_store_client_new(struct io_store *store, struct io_loop *loop);
/* Cancels the requests and waits for them, but does not call done.  Accepts NULL. */
void io_store_client_free(struct io_store_client *client);
/* Calls done exactly once, in a later turn of the loop.  Requests run side by side, in no order;
 * uploads never hold up the others.  A DELETE of nothing is OK. */
void io_store_submit(struct io_store_client *client, struct io_store_request *request);
/* Makes done come soon, with any result.  Harmless when the request has ended. */
void io_store_cancel(struct io_store_client *client, struct io_store_request *request);
/* Cancels all requests, also those that are submitted later. */
void io_store_client_stop(struct io_store_client *client);
bool io_store_client_is_idle(const struct io_store_client *client);

/* ---- On a thread that may block ---- */

/* Takes the page faults of a new buf, so that a loop can fill it without them. */
void io_store_touch_pages(struct buf *buf);

/* Starts a request, which needs no done.  The caller awaits each request that it has begun. */
void io_store_begin(struct io_store *store, struct io_store_request *request);
enum io_store_result io_store_await(struct io_store *store, struct io_store_request *request);

static inline enum io_store_result io_store_run(struct io_store *store,
                                                struct io_store_request *request)
{
    io_store_begin(store, request);
    return io_store_await(store, request);
}

#endif
