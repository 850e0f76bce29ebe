/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_store.h -- the broker's object store (io/store.h), and the memory of all that uses it.
 *
 * A shard submits its requests to shard->store, which is NULL without archive_url.  When the shard
 * stops, all requests are cancelled, and the shard ends after their done.
 *
 * Locality: prepare, open and free on the main thread; the others on any thread.
 */
#ifndef BROKER_OWNERSHIP_ARCHIVE_STORE_H
#define BROKER_OWNERSHIP_ARCHIVE_STORE_H

#include "broker/state/broker_shard.h"
#include "broker/state/shard_service.h"
#include "io/store.h"

/* Each use has half of archive_memory_bytes for all shards together, so neither starves the other.
 */
enum archive_use { ARCHIVE_UPLOAD, ARCHIVE_READ };

/* Returns a buf that counts until its last reference is gone, or NULL when there is no room now.
 * A buf above the limit is granted when no other one exists, so that any batch can move. */
struct buf *archive_buf_new(const struct broker_shard *shard, enum archive_use use, size_t bytes);
size_t archive_memory_limit(const struct broker_shard *shard, enum archive_use use);
/* Returns the size at which an upload ends its object, so that four uploads overlap. */
size_t archive_object_bytes_max(const struct broker_shard *shard);

/* Checks the config and loads the libraries for a bucket.  Call this before the sandbox closes.
 * Returns false with the reason in error. */
bool archive_store_prepare(const struct broker_config *config, char *error, size_t error_size);
bool archive_store_open(struct broker *broker, char *error, size_t error_size);
/* Call this before the shards are freed, whose requests the store may still use. */
void archive_store_free(struct broker *broker);

extern const struct shard_service archive_store_service;

#endif
