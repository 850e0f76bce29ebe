/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_store.c -- see archive_store.h.
 *
 * The broker founds the directory of a URL once, and notes the URL in its data directory.  A
 * directory that is empty at a later start has lost its mount, and is not founded again.
 */
#include "broker/ownership/archive_store.h"

#include "broker/state/broker_process.h"
#include "io/file.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define OBJECT_BYTES_MAX ((size_t)64 * 1024 * 1024)
#define OVERLAPPING_UPLOADS 4

size_t archive_memory_limit(const struct broker_shard *shard, enum archive_use use)
{
    return shard->broker->archive_memory[use].limit_bytes;
}

size_t archive_object_bytes_max(const struct broker_shard *shard)
{
    size_t bytes = archive_memory_limit(shard, ARCHIVE_UPLOAD) / OVERLAPPING_UPLOADS;
    return bytes < OBJECT_BYTES_MAX ? bytes : OBJECT_BYTES_MAX;
}

struct buf *archive_buf_new(const struct broker_shard *shard, enum archive_use use, size_t bytes)
{
    struct budget *budget = &shard->broker->archive_memory[use];
    size_t used_bytes = budget_used_bytes(budget);
    do {
        if (used_bytes > 0 && used_bytes + bytes > budget->limit_bytes) {
            return NULL;
        }
    } while (!atomic_compare_exchange_weak(&budget->used_bytes, &used_bytes, used_bytes + bytes));
    struct buf *buf = buf_new(bytes);
    buf->pool = budget;
    return buf;
}

/* ---- The process ---- */

static struct io_store_options options_of(const struct broker_config *config)
{
    return (struct io_store_options){
        .url = config->archive_url,
        .endpoint = config->archive_endpoint,
        .region = config->archive_region,
        .is_virtual_host = config->archive_virtual_host,
        .ca_path = config->archive_ca_file,
        .credentials = config->archive_credentials,
        .credentials_file = config->archive_credentials_file,
        .credentials_url = config->archive_credentials_url,
        .role_arn = config->archive_role_arn,
        .timeout_ms = config->archive_timeout_ms,
        .upload_bytes_per_second = config->archive_upload_bytes_per_second,
    };
}

static bool refuse(const char *cause, char *error, size_t error_size)
{
    snprintf(error, error_size, "archive_url: %s (see the keys archive_* in --help)", cause);
    return false;
}

bool archive_store_prepare(const struct broker_config *config, char *error, size_t error_size)
{
    char cause[IO_STORE_ERROR_SIZE];
    struct io_store_options options = options_of(config);
    return *config->archive_url == '\0' || io_store_prepare(&options, cause, sizeof cause) ||
           refuse(cause, error, error_size);
}

static int found_directory_once(const struct broker_config *config, const char *directory)
{
    char note[PATH_MAX];
    struct buf *noted = NULL;
    size_t length = strlen(config->archive_url);
    snprintf(note, sizeof note, "%s/archive-url", config->data_directory);
    bool is_founded = io_path_read(note, length, &noted) == 0 && noted->length_bytes == length &&
                      memcmp(noted->data, config->archive_url, length) == 0;
    buf_release(noted);
    if (is_founded) {
        return 0;
    }
    int result = io_store_directory_found(directory);
    return result == 0 ? io_path_replace(note, config->archive_url, length) : result;
}

bool archive_store_open(struct broker *broker, char *error, size_t error_size)
{
    const struct broker_config *config = broker->config;
    char cause[IO_STORE_ERROR_SIZE];
    if (*config->archive_url == '\0') {
        return true;
    }
    const char *directory = io_store_directory(config->archive_url);
    int result = directory != NULL ? found_directory_once(config, directory) : 0;
    if (result != 0) {
        snprintf(error, error_size,
                 "archive_url: cannot make an archive in %s: %s; make it a directory of the "
                 "broker's user",
                 directory, strerror(-result));
        return false;
    }
    budget_init(&broker->archive_memory[ARCHIVE_UPLOAD], config->archive_memory_bytes / 2, NULL);
    budget_init(&broker->archive_memory[ARCHIVE_READ], config->archive_memory_bytes / 2, NULL);
    struct io_store_options options = options_of(config);
    broker->store = io_store_open(&options, cause, sizeof cause);
    return broker->store != NULL || refuse(cause, error, error_size);
}

void archive_store_free(struct broker *broker)
{
    for (uint32_t i = 0; broker->shard_states != NULL && i < broker->shard_count; i++) {
        io_store_client_free(broker->shard_states[i].store);
        broker->shard_states[i].store = NULL;
    }
    io_store_close(broker->store);
}

/* ---- A shard ---- */

static void make_client(struct broker_shard *shard)
{
    if (shard->broker->store != NULL) {
        shard->store = io_store_client_new(shard->broker->store, shard->loop);
    }
}

static void stop_client(struct broker_shard *shard)
{
    if (shard->store != NULL) {
        io_store_client_stop(shard->store);
    }
}

static bool is_idle(const struct broker_shard *shard)
{
    return shard->store == NULL || io_store_client_is_idle(shard->store);
}

/* archive_store_free() frees the client, because a shard that ends late frees no services. */
const struct shard_service archive_store_service = {
    .make = make_client,
    .stop = stop_client,
    .is_idle = is_idle,
};
