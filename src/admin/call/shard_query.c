/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_query.c -- a message to the shard, and a condition variable for the way back.
 *
 * Invariant: the last of the two frees a request: the asking thread after its timeout, or the shard
 * after its response.
 */
#include "admin/call/shard_query.h"

#include "base/memory.h"
#include "base/task.h"
#include "io/clock.h"

#include <errno.h>
#include <pthread.h>

struct ask {
    struct shard_message message;
    pthread_mutex_t mutex;
    pthread_cond_t answered;
    bool is_answered;
    bool is_abandoned;
    struct shard_query call;
};

static void free_ask(struct ask *ask)
{
    pthread_cond_destroy(&ask->answered);
    pthread_mutex_destroy(&ask->mutex);
    memory_free(ask);
}

static void answer(struct shard *shard, struct shard_message *message)
{
    struct ask *ask = container_of(message, struct ask, message);
    task_switch((struct task){"admin_port", (uintptr_t)ask->call.run});
    ask->call.run(shard_owner(shard), ask->call.data);
    pthread_mutex_lock(&ask->mutex);
    ask->is_answered = true;
    bool is_abandoned = ask->is_abandoned;
    pthread_cond_signal(&ask->answered);
    pthread_mutex_unlock(&ask->mutex);
    if (is_abandoned) {
        ask->call.discard(ask->call.data);
        free_ask(ask);
    }
}

bool shard_query(struct broker_shard *shard, struct shard_query call, uint32_t wait_ms)
{
    struct ask *ask = memory_allocate_zeroed(sizeof *ask);
    pthread_mutex_init(&ask->mutex, NULL);
    io_condition_init(&ask->answered);
    ask->call = call;
    ask->message.deliver = answer;
    list_node_init(&ask->message.node);
    uint64_t deadline_ns = io_monotonic_ns() + wait_ms * NS_PER_MS;
    shard_post_from_outside(shard->shard, &ask->message);
    pthread_mutex_lock(&ask->mutex);
    int result = 0;
    while (!ask->is_answered && result != ETIMEDOUT) {
        result = io_condition_wait(&ask->answered, &ask->mutex, deadline_ns);
    }
    ask->is_abandoned = !ask->is_answered;
    bool is_answered = ask->is_answered;
    pthread_mutex_unlock(&ask->mutex);
    if (is_answered) {
        free_ask(ask);
    }
    return is_answered;
}

void shard_query_discard_late(struct broker *broker)
{
    for (uint32_t i = 0; i < broker_shard_count(broker); i++) {
        struct shard_message *message;
        while ((message = shard_take_late(broker_shard_at(broker, i)->shard)) != NULL) {
            if (message->deliver == answer) {
                struct ask *ask = container_of(message, struct ask, message);
                ask->call.discard(ask->call.data);
                free_ask(ask);
            }
        }
    }
}
