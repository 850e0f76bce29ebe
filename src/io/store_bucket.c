/* SPDX-License-Identifier: Apache-2.0
 *
 * store_bucket.c -- the store in a bucket: one thread drives all transfers through libcurl's multi
 * interface, ends those that stall, and times the retries.
 *
 * Locality: arrived under the bucket's mutex; all other lists on the thread of the transfers.
 */
#define _DEFAULT_SOURCE
#include "base/memory.h"
#include "io/heap_trim.h"
#include "io/loop.h"
#include "io/store_transfer.h"
#include "io/thread.h"
#include "io/tls_files.h"
#include "io/tls_trust.h"

#include <stdio.h>
#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789.-_"
#define UPLOADS_MAX 8
#define OTHERS_MAX 24
#define RETRIES_MAX 3
#define FIRST_PAUSE_NS (100 * NS_PER_MS) /* four times as long before each further retry */
#define IDLE_NS (3600 * NS_PER_SECOND)

/* The jobs of one lane.  Each lane has its own limit, so uploads never hold up reads. */
struct transfers {
    struct list waiting;
    uint32_t room; /* for further running jobs */
};

struct store_bucket {
    struct store_server server;
    struct store_credentials *credentials;
    uint64_t timeout_ns;
    CURLM *multi;
    pthread_t thread;
    bool has_thread;
    _Atomic bool is_closing;
    _Atomic bool has_cancelled_jobs;
    pthread_mutex_t mutex;
    struct list arrived;
    struct transfers uploads;
    struct transfers others;
    struct list running;
    struct list resting; /* before a retry */
};

static struct io_store_job *job_of(struct list_node *node)
{
    return container_of(node, struct io_store_job, node);
}

static struct transfers *transfers_of(struct store_bucket *bucket, const struct io_store_job *job)
{
    return job->request->operation == IO_STORE_PUT ? &bucket->uploads : &bucket->others;
}

/* ---- The end of a job and of an attempt ---- */

static void end_job(struct io_store_job *job)
{
    explicit_bzero(&job->transfer->keys, sizeof job->transfer->keys);
    memory_free(job->transfer);
    store_job_end(job);
}

/* Ends the job, or lets it rest before a retry.  Random pauses keep brokers out of step. */
static void conclude(struct store_bucket *bucket, struct io_store_job *job)
{
    uint64_t now_ns = io_monotonic_ns();
    if (job->request->result != IO_STORE_RETRIABLE || job->is_cancelled ||
        job->retries == RETRIES_MAX ||
        (job->retries > 0 && now_ns > job->transfer->began_ns + bucket->timeout_ns)) {
        end_job(job);
        return;
    }
    uint64_t pause_ns = FIRST_PAUSE_NS << (2 * job->retries++);
    job->transfer->attempt.resume_ns = now_ns + pause_ns / 2 + store_random() % pause_ns;
    list_append(&bucket->resting, &job->node);
}

static void end_attempt(struct store_bucket *bucket, struct io_store_job *job, CURLcode result)
{
    list_remove(&job->node);
    transfers_of(bucket, job)->room++;
    bucket->server.curl->multi_remove_handle(bucket->multi, job->transfer->attempt.easy);
    store_transfer_end(&bucket->server, job, result);
    conclude(bucket, job);
}

static void drop_cancelled(struct list *jobs)
{
    list_for_each(jobs, node)
    {
        if (job_of(node)->is_cancelled) {
            list_remove(node);
            job_of(node)->request->result = IO_STORE_CANCELLED;
            end_job(job_of(node));
        }
    }
}

/* ---- The thread ---- */

static void take_arrivals(struct store_bucket *bucket)
{
    struct list arrived;
    bool has_cancelled_jobs = atomic_exchange(&bucket->has_cancelled_jobs, false);
    pthread_mutex_lock(&bucket->mutex);
    list_init_from(&arrived, &bucket->arrived);
    pthread_mutex_unlock(&bucket->mutex);
    drop_cancelled(&arrived);
    list_for_each(&arrived, node)
    {
        list_remove(node);
        if (job_of(node)->request->result != IO_STORE_OK) {
            conclude(bucket, job_of(node));
        } else {
            list_append(&transfers_of(bucket, job_of(node))->waiting, node);
        }
    }
    if (has_cancelled_jobs) {
        drop_cancelled(&bucket->uploads.waiting);
        drop_cancelled(&bucket->others.waiting);
        drop_cancelled(&bucket->resting);
    }
}

static void start_attempts(struct store_bucket *bucket, struct transfers *transfers)
{
    while (transfers->room > 0 && !list_is_empty(&transfers->waiting)) {
        struct io_store_job *job = job_of(list_take_first(&transfers->waiting));
        transfers->room--;
        list_append(&bucket->running, &job->node);
        if (!store_transfer_begin(&bucket->server, job) ||
            bucket->server.curl->multi_add_handle(bucket->multi, job->transfer->attempt.easy) !=
                CURLM_OK) {
            end_attempt(bucket, job, CURLE_FAILED_INIT);
        }
    }
}

/* Acts on all times that have come.  Returns the next one. */
static uint64_t keep_times(struct store_bucket *bucket, uint64_t now_ns)
{
    uint64_t next_ns = now_ns + IDLE_NS;
    list_for_each(&bucket->running, node)
    {
        struct store_attempt *attempt = &job_of(node)->transfer->attempt;
        if (attempt->is_paused && now_ns >= attempt->resume_ns) {
            attempt->is_paused = false;
            attempt->moved_ns = now_ns;
            bucket->server.curl->easy_pause(attempt->easy, CURLPAUSE_CONT);
        }
        uint64_t due_ns =
            attempt->is_paused ? attempt->resume_ns : attempt->moved_ns + bucket->timeout_ns;
        if (job_of(node)->is_cancelled || now_ns >= due_ns) {
            end_attempt(bucket, job_of(node), CURLE_OPERATION_TIMEDOUT);
            due_ns = now_ns; /* another job can start */
        }
        next_ns = due_ns < next_ns ? due_ns : next_ns;
    }
    list_for_each(&bucket->resting, node)
    {
        uint64_t due_ns = job_of(node)->transfer->attempt.resume_ns;
        if (now_ns >= due_ns) {
            list_remove(node);
            store_job_enqueue(job_of(node));
        } else if (due_ns < next_ns) {
            next_ns = due_ns;
        }
    }
    return next_ns;
}

static void *bucket_main(void *argument)
{
    struct store_bucket *bucket = argument;
    io_heap_trim_add_thread();
    const struct io_curl *curl = bucket->server.curl;
    io_thread_give_way();
    while (!bucket->is_closing) {
        const CURLMsg *message = NULL;
        int count = 0;
        take_arrivals(bucket);
        curl->multi_perform(bucket->multi, &count);
        while ((message = curl->multi_info_read(bucket->multi, &count)) != NULL) {
            char *job = NULL;
            curl->easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &job);
            end_attempt(bucket, (void *)job, message->data.result);
        }
        start_attempts(bucket, &bucket->others);
        start_attempts(bucket, &bucket->uploads);
        uint64_t now_ns = io_monotonic_ns();
        uint64_t wait_ms = (keep_times(bucket, now_ns) - now_ns + NS_PER_MS - 1) / NS_PER_MS;
        curl->multi_poll(bucket->multi, NULL, 0, (int)wait_ms, NULL);
    }
    return NULL;
}

/* ---- Calls of other threads ---- */

void store_bucket_run(struct io_store_job *job)
{
    struct store_bucket *bucket = job->store->bucket;
    if (job->transfer == NULL) {
        job->transfer = memory_allocate_zeroed(sizeof *job->transfer);
        job->transfer->began_ns = io_monotonic_ns();
    }
    struct store_transfer *transfer = job->transfer;
    bool needs_hash = job->request->operation == IO_STORE_PUT && transfer->md5[0] == '\0';
    if (!job->is_cancelled && (!needs_hash || store_transfer_hash(job))) {
        (void)store_credentials_get(bucket->credentials, job, transfer->has_stale_keys,
                                    &transfer->keys);
    }
    pthread_mutex_lock(&bucket->mutex);
    list_append(&bucket->arrived, &job->node);
    pthread_mutex_unlock(&bucket->mutex);
    bucket->server.curl->multi_wakeup(bucket->multi);
}

void store_bucket_wake(struct store_bucket *bucket)
{
    bucket->has_cancelled_jobs = true;
    bucket->server.curl->multi_wakeup(bucket->multi);
}

/* ---- Options ---- */

/* Fills in the texts of the server.  Returns the fault of the options, or NULL. */
static const char *describe(struct store_server *server, const struct io_store_options *options)
{
    struct io_curl_url url;
    const char *name = options->url + strlen("s3://");
    int name_length = (int)strspn(name, NAME_CHARACTERS);
    const char *path = name + name_length + (name[name_length] == '/');
    size_t length = strlen(path);
    snprintf(server->prefix, sizeof server->prefix, "%s%s", path,
             length > 0 && path[length - 1] != '/' ? "/" : "");
    if (name_length == 0 || name_length > 63 || *name == '.' ||
        length + 1 >= sizeof server->prefix || (length > 0 && name[name_length] != '/') ||
        !store_key_is_valid(server->prefix, true)) {
        return "write the URL as s3://bucket/prefix, with lower-case letters, digits and /-_.";
    }
    if (!io_curl_parse_url(options->endpoint, &url) || url.has_path ||
        strlen(options->endpoint) > sizeof server->address / 2) {
        return "name the endpoint of the bucket as http[s]://host[:port]";
    }
    const char *host = strstr(options->endpoint, "://") + strlen("://");
    const char *scheme = url.has_tls ? "https" : "http";
    int host_length = (int)strcspn(host, "/");
    if (options->is_virtual_host) {
        snprintf(server->address, sizeof server->address, "%s://%.*s.%.*s/", scheme, name_length,
                 name, host_length, host);
    } else {
        snprintf(server->address, sizeof server->address, "%s://%.*s/%.*s/", scheme, host_length,
                 host, name_length, name);
    }
    length = strspn(options->region, NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (options->region[length] != '\0' || length >= sizeof server->region) {
        return "write the region as the server names it, such as eu-central-1";
    }
    snprintf(server->region, sizeof server->region, "%s", options->region);
    return NULL;
}

bool store_bucket_prepare(const struct io_store_options *options, char *error, size_t error_size)
{
    struct store_server server;
    const char *fault = describe(&server, options);
    fault = fault != NULL ? fault : store_credentials_check(options);
    fault = fault != NULL ? fault : store_documents_load();
    if (fault == NULL) {
        (void)io_curl_load(&fault);
    }
    snprintf(error, error_size, "%s", fault != NULL ? fault : "");
    return fault == NULL;
}

struct store_bucket *store_bucket_open(const struct io_store_options *options, char *error,
                                       size_t error_size)
{
    struct store_bucket *bucket = memory_allocate_zeroed(sizeof *bucket);
    struct store_server *server = &bucket->server;
    const char *fault = describe(server, options);
    server->curl = io_curl_load(&fault);
    server->trust = SSL_CTX_new(TLS_client_method());
    bucket->credentials = store_credentials_new(options, server->curl, server->trust);
    bucket->timeout_ns = options->timeout_ms * NS_PER_MS;
    bucket->multi = server->curl->multi_init();
    server->curl->multi_setopt(bucket->multi, CURLMOPT_MAXCONNECTS,
                               (long)(UPLOADS_MAX + OTHERS_MAX));
    bucket->uploads.room = UPLOADS_MAX;
    bucket->others.room = OTHERS_MAX;
    pthread_mutex_init(&bucket->mutex, NULL);
    list_init(&bucket->arrived);
    list_init(&bucket->uploads.waiting);
    list_init(&bucket->others.waiting);
    list_init(&bucket->running);
    list_init(&bucket->resting);
    fault =
        server->trust == NULL
            ? io_tls_error_text()
            : io_tls_trust_load(server->trust, *options->ca_path != '\0' ? options->ca_path : NULL);
    if (fault != NULL) {
        snprintf(error, error_size, "cannot load the CA certificates: %s", fault);
    } else {
        bucket->has_thread =
            bucket->multi != NULL && io_thread_start(&bucket->thread, "store-transfer",
                                                     STORE_STACK_BYTES, bucket_main, bucket) == 0;
        snprintf(error, error_size, "%s", bucket->has_thread ? "" : "cannot start a thread");
    }
    if (!bucket->has_thread) {
        store_bucket_close(bucket);
        return NULL;
    }
    return bucket;
}

void store_bucket_close(struct store_bucket *bucket)
{
    if (bucket->has_thread) {
        bucket->is_closing = true;
        store_bucket_wake(bucket);
        pthread_join(bucket->thread, NULL);
    }
    bucket->server.curl->multi_cleanup(bucket->multi);
    store_credentials_free(bucket->credentials);
    SSL_CTX_free(bucket->server.trust);
    pthread_mutex_destroy(&bucket->mutex);
    memory_free(bucket);
}
