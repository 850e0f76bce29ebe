/* SPDX-License-Identifier: Apache-2.0
 *
 * store.c -- the part of the store that directory and bucket share: lanes, the limit of uploads,
 * and the end of a job.  See store.h and store_job.h.
 */
#define _DEFAULT_SOURCE
#include "io/store.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/text.h"
#include "io/clock.h"
#include "io/heap_trim.h"
#include "io/loop.h"
#include "io/store_job.h"
#include "io/thread.h"

#include <stdarg.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#define KEY_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."
#define DEFAULT_TIMEOUT_MS 30000
/* glibc maps so large a block by itself. */
#define OWN_MAPPING_BYTES ((size_t)32 * 1024 * 1024)
/* Under a limit, an upload sends the bytes of one step at once, and may catch up by one step. */
#define PACE_STEPS_PER_SECOND 50

uint64_t store_random(void)
{
    uint64_t number = 0;
    return getentropy(&number, sizeof number) == 0 ? number : io_monotonic_ns();
}

bool store_key_is_valid(const char *key, bool is_folder)
{
    while (*key != '\0') {
        size_t length = strspn(key, KEY_CHARACTERS);
        if (length == 0 || *key == '.' || key[length] != '/') {
            return !is_folder && *key != '.' && key[length] == '\0';
        }
        key += length + 1;
    }
    return is_folder;
}

void io_store_touch_pages(struct buf *buf)
{
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    size_t skipped = page_bytes - (uintptr_t)buf->data % page_bytes;
    /* Huge pages save most of the faults, but would bloat a part of the heap for good. */
    if (buf->capacity_bytes >= OWN_MAPPING_BYTES) {
        (void)madvise(buf->data + skipped, buf->capacity_bytes - skipped, MADV_HUGEPAGE);
    }
    for (size_t position = skipped; position < buf->capacity_bytes; position += page_bytes) {
        buf->data[position] = 0;
    }
}

/* ---- Jobs ---- */

struct io_store_job *store_job_new(struct io_store *store, struct io_store_request *request)
{
    require(request->job == NULL);
    require(request->operation != IO_STORE_GET ||
            (request->length_bytes > 0 &&
             (request->body == NULL || request->body->capacity_bytes >= request->length_bytes)));
    struct io_store_job *job = memory_allocate_zeroed(sizeof *job);
    job->store = store;
    job->request = request;
    for (uint32_t i = 0; request->operation == IO_STORE_PUT && i < request->slice_count; i++) {
        job->put_bytes += request->slices[i].length_bytes;
    }
    request->job = job;
    request->page = NULL;
    request->object_bytes = 0;
    return job;
}

bool store_job_fail(struct io_store_job *job, enum io_store_result result, const char *format, ...)
{
    struct io_store_request *request = job->request;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(request->error, sizeof request->error, format, arguments);
    va_end(arguments);
    for (char *at = request->error; *at != '\0'; at++) {
        *at = *at >= ' ' && *at <= '~' ? *at : '?';
    }
    request->result = result;
    return false;
}

static void end_under_mutex(struct io_store_job *job)
{
    const struct io_store_request *request = job->request;
    struct io_store_stats *stats = &job->store->stats;
    stats->requests[request->operation]++;
    stats->retries += job->retries;
    if (request->result == IO_STORE_RETRIABLE || request->result == IO_STORE_REFUSED) {
        stats->failures[request->operation]++;
    } else if (request->result == IO_STORE_OK) {
        stats->uploaded_bytes += job->put_bytes;
        stats->downloaded_bytes +=
            request->operation == IO_STORE_GET ? request->body->length_bytes : 0;
    }
    job->has_ended = true;
    if (job->announce != NULL) {
        job->announce(job);
    }
    pthread_cond_broadcast(&job->store->changed);
}

void store_job_end(struct io_store_job *job)
{
    struct io_store *store = job->store;
    if (job->request->result != IO_STORE_OK && job->is_cancelled) {
        store_job_fail(job, IO_STORE_CANCELLED, "the request was cancelled");
    }
    pthread_mutex_lock(&store->mutex);
    end_under_mutex(job);
    pthread_mutex_unlock(&store->mutex);
}

void store_job_enqueue(struct io_store_job *job)
{
    struct io_store *store = job->store;
    struct store_lane *lane =
        job->request->operation == IO_STORE_PUT ? &store->uploads : &store->others;
    pthread_mutex_lock(&store->mutex);
    job->is_in_lane = true;
    list_append(&lane->jobs, &job->node);
    pthread_cond_signal(&lane->has_job);
    pthread_mutex_unlock(&store->mutex);
}

void store_job_cancel(struct io_store_job *job)
{
    struct io_store *store = job->store;
    pthread_mutex_lock(&store->mutex);
    job->is_cancelled = true;
    if (job->is_in_lane && job->transfer == NULL) {
        job->is_in_lane = false;
        list_remove(&job->node);
        store_job_fail(job, IO_STORE_CANCELLED, "the request was cancelled");
        end_under_mutex(job);
    }
    pthread_cond_broadcast(&store->changed);
    pthread_mutex_unlock(&store->mutex);
    if (store->bucket != NULL) {
        store_bucket_wake(store->bucket);
    }
}

void store_job_collect(struct io_store_job *job)
{
    struct io_store *store = job->store;
    pthread_mutex_lock(&store->mutex);
    while (!job->has_ended) {
        pthread_cond_wait(&store->changed, &store->mutex);
    }
    if (job->announce != NULL) {
        list_remove(&job->node);
    }
    pthread_mutex_unlock(&store->mutex);
    job->request->job = NULL;
    memory_free(job);
}

void io_store_begin(struct io_store *store, struct io_store_request *request)
{
    store_job_enqueue(store_job_new(store, request));
}

enum io_store_result io_store_await(struct io_store *store, struct io_store_request *request)
{
    require(request->job != NULL && request->job->store == store);
    store_job_collect(request->job);
    return request->result;
}

/* ---- The limit of uploads ---- */

size_t store_pace(struct io_store *store, size_t bytes, uint64_t *resume_ns)
{
    uint64_t rate = store->upload_bytes_per_second;
    if (rate == 0) {
        return bytes;
    }
    uint64_t step_bytes = rate / PACE_STEPS_PER_SECOND + 1;
    bytes = bytes < step_bytes ? bytes : (size_t)step_bytes;
    uint64_t earliest_ns = io_monotonic_ns() - NS_PER_SECOND / PACE_STEPS_PER_SECOND;
    pthread_mutex_lock(&store->mutex);
    *resume_ns = store->upload_turn_ns > earliest_ns ? store->upload_turn_ns : earliest_ns;
    store->upload_turn_ns = *resume_ns + bytes * NS_PER_SECOND / rate;
    pthread_mutex_unlock(&store->mutex);
    return bytes;
}

bool store_job_sleep(struct io_store_job *job, uint64_t until_ns)
{
    struct io_store *store = job->store;
    pthread_mutex_lock(&store->mutex);
    while (!job->is_cancelled && io_monotonic_ns() < until_ns) {
        io_condition_wait(&store->changed, &store->mutex, until_ns);
    }
    pthread_mutex_unlock(&store->mutex);
    return !job->is_cancelled;
}

/* ---- Lanes ---- */

/* Returns NULL when the store closes. */
static struct io_store_job *lane_take(struct store_lane *lane)
{
    struct io_store *store = lane->store;
    struct io_store_job *job = NULL;
    pthread_mutex_lock(&store->mutex);
    while (list_is_empty(&lane->jobs) && !store->is_closing) {
        pthread_cond_wait(&lane->has_job, &store->mutex);
    }
    if (!list_is_empty(&lane->jobs)) {
        job = container_of(list_take_first(&lane->jobs), struct io_store_job, node);
        job->is_in_lane = false;
    }
    pthread_mutex_unlock(&store->mutex);
    return job;
}

static void *lane_main(void *argument)
{
    struct store_lane *lane = argument;
    io_heap_trim_add_thread();
    struct io_store_job *job = NULL;
    io_thread_give_way();
    while ((job = lane_take(lane)) != NULL) {
        struct io_store_request *request = job->request;
        request->result = IO_STORE_OK;
        request->error[0] = '\0';
        /* Keys also come from manifests, so a wrong one is no fault of the caller. */
        if (!store_key_is_valid(request->key, request->operation == IO_STORE_LIST)) {
            store_job_fail(job, IO_STORE_REFUSED, "'%s' is no key of an archive", request->key);
            store_job_end(job);
        } else if (lane->store->bucket != NULL) {
            store_bucket_run(job);
        } else {
            store_directory_run(job);
        }
    }
    return NULL;
}

static void lane_init(struct store_lane *lane, struct io_store *store)
{
    lane->store = store;
    list_init(&lane->jobs);
    pthread_cond_init(&lane->has_job, NULL);
}

static bool lane_start(struct store_lane *lane, const char *name, char *error, size_t error_size)
{
    for (; lane->thread_count < STORE_LANE_THREADS; lane->thread_count++) {
        int result = io_thread_start(&lane->threads[lane->thread_count], name, STORE_STACK_BYTES,
                                     lane_main, lane);
        if (result != 0) {
            snprintf(error, error_size, "cannot start a thread: %s", strerror(-result));
            return false;
        }
    }
    return true;
}

static void lane_finish(struct store_lane *lane)
{
    pthread_cond_broadcast(&lane->has_job);
    for (uint32_t i = 0; i < lane->thread_count; i++) {
        pthread_join(lane->threads[i], NULL);
    }
    pthread_cond_destroy(&lane->has_job);
}

/* ---- The store ---- */

const char *io_store_directory(const char *url)
{
    return text_begins_with(url, "file:///") ? url + strlen("file://") : NULL;
}

static struct io_store_options with_defaults(const struct io_store_options *given)
{
    struct io_store_options options = *given;
    const char **texts[] = {
        &options.endpoint,        &options.region,           &options.ca_path, &options.credentials,
        &options.credentials_url, &options.credentials_file, &options.role_arn};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        *texts[i] = *texts[i] != NULL ? *texts[i] : "";
    }
    options.region = *options.region != '\0' ? options.region : "us-east-1";
    options.timeout_ms = options.timeout_ms != 0 ? options.timeout_ms : DEFAULT_TIMEOUT_MS;
    return options;
}

bool io_store_prepare(const struct io_store_options *options, char *error, size_t error_size)
{
    if (text_begins_with(options->url, "s3://")) {
        struct io_store_options whole = with_defaults(options);
        return store_bucket_prepare(&whole, error, error_size);
    }
    if (io_store_directory(options->url) == NULL) {
        snprintf(error, error_size, "write the URL as file:///whole/path or s3://bucket/prefix");
        return false;
    }
    return true;
}

struct io_store *io_store_open(const struct io_store_options *options, char *error,
                               size_t error_size)
{
    if (!io_store_prepare(options, error, error_size)) {
        return NULL;
    }
    struct io_store *store = memory_allocate_zeroed(sizeof *store);
    io_condition_init(&store->changed);
    pthread_mutex_init(&store->mutex, NULL);
    lane_init(&store->uploads, store);
    lane_init(&store->others, store);
    store->upload_bytes_per_second = options->upload_bytes_per_second;
    const char *directory = io_store_directory(options->url);
    if (directory != NULL) {
        store->directory = memory_duplicate_string(directory);
    } else {
        struct io_store_options whole = with_defaults(options);
        store->bucket = store_bucket_open(&whole, error, error_size);
    }
    if ((directory == NULL && store->bucket == NULL) ||
        !lane_start(&store->uploads, "store-upload", error, error_size) ||
        !lane_start(&store->others, "store", error, error_size)) {
        io_store_close(store);
        return NULL;
    }
    return store;
}

void io_store_close(struct io_store *store)
{
    if (store == NULL) {
        return;
    }
    pthread_mutex_lock(&store->mutex);
    store->is_closing = true;
    pthread_mutex_unlock(&store->mutex);
    lane_finish(&store->uploads);
    lane_finish(&store->others);
    if (store->bucket != NULL) {
        store_bucket_close(store->bucket);
    }
    pthread_cond_destroy(&store->changed);
    pthread_mutex_destroy(&store->mutex);
    memory_free(store->directory);
    memory_free(store);
}

struct io_store_stats io_store_read_stats(struct io_store *store)
{
    pthread_mutex_lock(&store->mutex);
    struct io_store_stats stats = store->stats;
    pthread_mutex_unlock(&store->mutex);
    return stats;
}
