/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_creation.h -- creates topics because a client asked for their metadata
 * (auto.create.topics.enable).
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_REMOTE_TOPIC_CREATION_H
#define BROKER_REMOTE_TOPIC_CREATION_H

#include "base/arena.h"
#include "broker/route/delayed_operation.h"
#include "wire/cursor.h"
#include "wire/error.h"

#include <stdint.h>

struct broker_shard;
struct request;

/* The caller fills in the fields up to done.  The struct must live until done is called. */
struct topic_creation {
    struct broker_shard *shard;
    const struct request *cause; /* for the log; NULL: the broker itself needs the topics */
    struct arena *arena;
    struct wire_string *names; /* valid names of topics that this broker does not know */
    enum wire_error *errors;   /* NONE, or why the topic will not exist */
    int32_t count;
    /* Called when this broker knows the topics and their leaders, or when that takes too long. */
    void (*done)(struct topic_creation *creation);
    void *context;

    struct delayed_operation condition; /* the module's own, as the next fields */
    uint64_t deadline_ns;
    int32_t awaited_topic; /* place in names at which the search for leaders continues */
    uint32_t awaited_partition;
};

void topic_creation_start(struct topic_creation *creation);
/* Does the same for an internal topic that the broker needs without a request.  name is static. */
void topic_creation_start_internal(struct broker_shard *shard, const char *name,
                                   void (*done)(struct broker_shard *shard));

#endif
