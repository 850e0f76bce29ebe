/* SPDX-License-Identifier: Apache-2.0
 *
 * shard.h -- the shards of the broker: each has one thread, one loop, and a mailbox for messages
 * from the others.
 *
 * A shard owns every object made on it, and other shards reach these objects only by messages, so
 * there are no locks.  A message is a struct that begins with struct shard_message.  Posting
 * transfers the message to the receiver's deliver function.  Payload travels by reference, because
 * a buf's count is atomic.  Messages between two shards arrive in the order in which they were
 * posted.  They leave after the sender has delivered its own mail, and again at the end of its
 * turn.  A message to the own shard arrives in the next turn, which starts at once, so that no
 * handler is entered twice.  A stopped shard delivers nothing.
 *
 * Locality: shard_post() on the thread of "from"; shards_start()/shards_stop() on the main thread.
 */
#ifndef IO_SHARD_H
#define IO_SHARD_H

#include "base/list.h"
#include "io/loop.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHARDS_MAX 64
#define SHARDS_DEFAULT_MAX 16

struct shard;

struct shard_message {
    struct list_node node;
    void (*deliver)(struct shard *shard, struct shard_message *message);
};

struct shards;

/* Makes count shards with their loops, which do not run yet.  0: one shard for each processor that
 * the process may use by its affinity and its control groups, at most SHARDS_DEFAULT_MAX. */
struct shards *shards_new(uint32_t count, uint64_t seed);
uint32_t shards_count(const struct shards *shards);
struct shard *shards_get(struct shards *shards, uint32_t id);
/* Starts all threads that the shards need, theirs and those beside their loops.  The threads wait
 * for shards_start().  Returns false when the system allows fewer threads, with the reason in
 * error; then no shard starts. */
bool shards_make_threads(struct shards *shards, char *error, size_t error_size);
/* Runs the shards; each begins with start(shard).  Starts missing threads, or ends the process.
 * Pins the shards to processors when someone has assigned exactly one processor for each shard to
 * this process. */
void shards_start(struct shards *shards, void (*start)(struct shard *shard));
/* Waits until every loop has stopped, each on its own thread, and its thread has ended. */
void shards_join(struct shards *shards);
void shards_free(struct shards *shards);

uint32_t shard_id(const struct shard *shard);
uint32_t shard_count(const struct shard *shard);
struct io_loop *shard_loop(struct shard *shard);
/* The caller's own data for this shard. */
void *shard_owner(const struct shard *shard);
void shard_set_owner(struct shard *shard, void *owner);

void shard_post(struct shard *from, uint32_t to, struct shard_message *message);

/* Runs deliver(shard, message) soon.  Callable on any thread and in signal handlers.  Each call
 * site has its own message, zeroed except for deliver.  Posting the message again before its
 * delivery has no effect. */
void shard_post_from_outside(struct shard *shard, struct shard_message *message);
/* Takes a message from outside that has come after the shard's end, so that its owner can free it.
 * Returns NULL when there is none, and until shards_join(). */
struct shard_message *shard_take_late(struct shard *shard);

#endif
