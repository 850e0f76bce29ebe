/* SPDX-License-Identifier: Apache-2.0
 *
 * store_job.h -- a request on its way through the store.
 *
 * A job waits in a lane until a thread of that lane takes it.  For a directory, this thread does
 * all the work.  For a bucket, it hashes the content and gets the credentials, and then passes the
 * job to the thread of the transfers.
 *
 * Locality: a job belongs to one thread at a time; the store's mutex guards the lists.
 *
 * Private: others use io/store.h.
 */
#ifndef IO_STORE_JOB_H
#define IO_STORE_JOB_H

#include "io/clock.h"
#include "io/store.h"

#include <pthread.h>

#define STORE_LANE_THREADS 3
#define STORE_STACK_BYTES (512 * 1024)

struct io_store_job {
    struct list_node node; /* in a lane, in the bucket, or among the client's ended jobs */
    struct io_store *store;
    struct io_store_request *request;
    _Atomic bool is_cancelled;
    bool is_in_lane; /* guarded */
    bool has_ended;  /* guarded */
    uint64_t put_bytes;
    uint32_t retries;
    struct store_transfer *transfer; /* the bucket's */

    /* Called under the mutex when the job has ended; may be NULL. */
    void (*announce)(struct io_store_job *job);
    struct io_store_client *client;
    struct list_node client_node;
};

struct store_lane {
    struct io_store *store;
    struct list jobs;
    pthread_cond_t has_job;
    pthread_t threads[STORE_LANE_THREADS];
    uint32_t thread_count;
};

struct io_store {
    char *directory;             /* NULL: a bucket */
    struct store_bucket *bucket; /* NULL: a directory */
    uint64_t upload_bytes_per_second;
    _Atomic uint64_t swept_ns; /* last removal of a directory's abandoned files; 0: never */

    pthread_mutex_t mutex;  /* guards all below */
    pthread_cond_t changed; /* a job has ended, or is cancelled */
    struct store_lane uploads;
    struct store_lane others;
    uint64_t upload_turn_ns; /* time at which the limit has covered all uploaded bytes */
    bool is_closing;
    struct io_store_stats stats;
};

/* ---- store.c ---- */

uint64_t store_random(void);
/* Returns whether the text is a key, or with is_folder a folder of keys. */
bool store_key_is_valid(const char *key, bool is_folder);

/* Returns the job of a request, which store_job_enqueue() starts. */
struct io_store_job *store_job_new(struct io_store *store, struct io_store_request *request);
void store_job_enqueue(struct io_store_job *job);
void store_job_cancel(struct io_store_job *job);
/* Waits for the end of the job, and frees it. */
void store_job_collect(struct io_store_job *job);
/* Sets the result and the error of the request.  Returns false. */
bool store_job_fail(struct io_store_job *job, enum io_store_result result, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Gives the request back to its owner, with the result that it has now. */
void store_job_end(struct io_store_job *job);

/* Returns how many of the bytes an upload may send at once, and in resume_ns when. */
size_t store_pace(struct io_store *store, size_t bytes, uint64_t *resume_ns);
/* Waits until the time.  Returns false when the job is cancelled. */
bool store_job_sleep(struct io_store_job *job, uint64_t until_ns);

/* ---- store_directory.c ---- */

/* Executes the request and ends the job. */
void store_directory_run(struct io_store_job *job);

/* ---- store_bucket.c ---- */

/* The options have no NULL text.  Both functions give the reason of a failure in error. */
bool store_bucket_prepare(const struct io_store_options *options, char *error, size_t error_size);
struct store_bucket *store_bucket_open(const struct io_store_options *options, char *error,
                                       size_t error_size);
void store_bucket_close(struct store_bucket *bucket);
/* Starts an attempt.  The bucket ends the job later, or puts it into its lane again. */
void store_bucket_run(struct io_store_job *job);
/* Makes the bucket look for cancelled jobs. */
void store_bucket_wake(struct store_bucket *bucket);

#endif
