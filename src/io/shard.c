/* SPDX-License-Identifier: Apache-2.0
 *
 * shard.c -- threads with loops, and the mailboxes between them.
 *
 * A mailbox is one lock-free stack for each receiving shard.  During a turn a shard collects its
 * messages in a stack for each receiver, and then pushes each stack with one atomic exchange.  So
 * sending costs once a turn, not once a message.  The receiver takes its whole stack at once and
 * reverses it.  Both stacks grow at the same end, so the messages of a sender arrive in order.
 * Nothing can overflow, because the messages are linked to each other.
 *
 * Locality: inbox by any thread, atomically; everything else by the shard's own thread.
 */
#define _GNU_SOURCE
#include "io/shard.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/task.h"
#include "base/trace.h"
#include "io/control_group.h"
#include "io/flusher.h"
#include "io/heap_trim.h"
#include "io/job_thread.h"
#include "io/loop_internal.h"
#include "io/processors.h"
#include "io/thread.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHARD_STACK_BYTES (2 * 1024 * 1024)
#define SHARD_DELIVERIES_PER_TURN 4096
#define THREADS_A_SHARD 8u /* its own, three workers, the flusher with three that sync */

/* Messages linked by node.next, newest on top. */
struct shard_stack {
    struct list_node *top;
    struct list_node *bottom; /* of use only when top is not NULL */
};

struct shard {
    struct io_source source;
    struct shards *shards;
    struct io_loop *loop;
    void *owner;
    uint32_t id;
    pthread_t thread;
    bool has_thread;
    void (*start)(struct shard *shard);
    struct shard_stack outboxes[SHARDS_MAX];
    uint64_t outboxes_filled; /* bit per receiver */
    struct list_node *taken;  /* taken out of the inbox, oldest first, not yet delivered */

    char padding[IO_CACHE_LINE_BYTES];
    struct list_node *_Atomic inbox;
    struct list_node *_Atomic inbox_outside; /* posts from outside; never mixed with the others */
    char padding_after[IO_CACHE_LINE_BYTES];
};

/* The threads of the shards wait for this before they run. */
enum shards_decision { SHARDS_UNDECIDED, SHARDS_RUN, SHARDS_END };

struct shards {
    pthread_mutex_t mutex;
    pthread_cond_t is_decided;
    enum shards_decision decision; /* guarded */
    uint32_t count;
    struct shard *shards[SHARDS_MAX];
};

static void shard_push(struct list_node *_Atomic *inbox, const struct shard_stack *stack)
{
    struct list_node *top = atomic_load_explicit(inbox, memory_order_relaxed);
    do {
        stack->bottom->next = top;
    } while (!atomic_compare_exchange_weak(inbox, &top, stack->top));
}

/* A whole stack, turned round: oldest first. */
static struct list_node *shard_take_all(struct list_node *_Atomic *inbox)
{
    struct list_node *node = atomic_exchange(inbox, NULL);
    struct list_node *oldest = NULL;
    while (node != NULL) {
        struct list_node *next = node->next;
        node->next = oldest;
        oldest = node;
        node = next;
    }
    return oldest;
}

static bool shard_is_pending(struct io_source *source)
{
    struct shard *shard = container_of(source, struct shard, source);
    return shard->taken != NULL || shard->outboxes_filled != 0 ||
           atomic_load(&shard->inbox) != NULL || atomic_load(&shard->inbox_outside) != NULL;
}

/* The mark that a message from outside is on its way stands in its second link, which stacks do not
 * use. */
static void shard_deliver_outside(struct shard *shard)
{
    struct list_node *node = shard_take_all(&shard->inbox_outside);
    while (node != NULL) {
        struct list_node *next = node->next;
        struct shard_message *message = container_of(node, struct shard_message, node);
        __atomic_store_n(&node->previous, NULL, __ATOMIC_RELEASE);
        task_switch((struct task){"message", (uintptr_t)message->deliver});
        message->deliver(shard, message);
        node = next;
    }
}

static void shard_deliver(struct io_source *source)
{
    struct shard *shard = container_of(source, struct shard, source);
    shard_deliver_outside(shard);
    for (uint32_t i = 0; i < SHARD_DELIVERIES_PER_TURN; i++) {
        if (shard->taken == NULL) {
            shard->taken = shard_take_all(&shard->inbox);
        }
        struct list_node *node = shard->taken;
        if (node == NULL) {
            break;
        }
        shard->taken = node->next;
        struct shard_message *message = container_of(node, struct shard_message, node);
        task_switch((struct task){"message", (uintptr_t)message->deliver});
        message->deliver(shard, message);
    }
    if (shard->taken != NULL) {
        io_loop_again(shard->loop);
    }
}

static void shard_publish(struct io_source *source)
{
    struct shard *shard = container_of(source, struct shard, source);
    while (shard->outboxes_filled != 0) {
        uint32_t to = (uint32_t)__builtin_ctzll(shard->outboxes_filled);
        struct shard *receiver = shard->shards->shards[to];
        shard->outboxes_filled &= shard->outboxes_filled - 1;
        shard_push(&receiver->inbox, &shard->outboxes[to]);
        shard->outboxes[to] = (struct shard_stack){0};
        if (to == shard->id) {
            io_loop_again(shard->loop);
        } else {
            io_loop_wake(receiver->loop);
        }
    }
}

static struct shard *shard_new(struct shards *shards, uint32_t id, uint64_t seed)
{
    struct shard *shard = memory_allocate_zeroed(sizeof *shard);
    shard->shards = shards;
    shard->id = id;
    uint64_t own_seed = seed == 0 ? 0 : seed + id;
    shard->loop =
        id == 0 ? io_loop_new(own_seed) : io_loop_new_beside(shards->shards[0]->loop, own_seed);
    shard->source.is_pending = shard_is_pending;
    shard->source.deliver = shard_deliver;
    shard->source.publish = shard_publish;
    io_source_add(shard->loop, &shard->source);
    return shard;
}

/* A quota of half a processor on a machine with 64 would be used up by 16 shards in a moment, and
 * flushes and heartbeats would wait for the next one. */
static uint32_t default_count(void)
{
    uint32_t allowed = io_processors_allowed();
    uint32_t granted = io_processors_granted("");
    uint32_t count = granted < allowed ? granted : allowed;
    return count < SHARDS_DEFAULT_MAX ? count : SHARDS_DEFAULT_MAX;
}

struct shards *shards_new(uint32_t count, uint64_t seed)
{
    require(count <= SHARDS_MAX);
    struct shards *shards = memory_allocate_zeroed(sizeof *shards);
    shards->count = count > 0 ? count : default_count();
    pthread_mutex_init(&shards->mutex, NULL);
    pthread_cond_init(&shards->is_decided, NULL);
    for (uint32_t i = 0; i < shards->count; i++) {
        shards->shards[i] = shard_new(shards, i, seed);
    }
    return shards;
}

uint32_t shards_count(const struct shards *shards)
{
    return shards->count;
}

struct shard *shards_get(struct shards *shards, uint32_t id)
{
    require(id < shards->count);
    return shards->shards[id];
}

/* ---- Threads ---- */

/* Pins when somebody gave the process exactly one core for each shard.  Else the scheduler does
 * better: brokers that share a machine would all pin to the same first cores. */
static void shard_pin(const struct shard *shard)
{
    cpu_set_t allowed;
    if (!io_processors_are_given() || sched_getaffinity(0, sizeof allowed, &allowed) != 0 ||
        (uint32_t)CPU_COUNT(&allowed) != shard->shards->count) {
        return;
    }
    uint32_t position = 0;
    for (int core = 0; core < CPU_SETSIZE; core++) {
        if (CPU_ISSET(core, &allowed) && position++ == shard->id) {
            cpu_set_t own;
            CPU_ZERO(&own);
            CPU_SET(core, &own);
            pthread_setaffinity_np(pthread_self(), sizeof own, &own);
            return;
        }
    }
}

/* False: the shard is not to run. */
static bool wait_for_decision(struct shards *shards)
{
    pthread_mutex_lock(&shards->mutex);
    while (shards->decision == SHARDS_UNDECIDED) {
        pthread_cond_wait(&shards->is_decided, &shards->mutex);
    }
    bool runs = shards->decision == SHARDS_RUN;
    pthread_mutex_unlock(&shards->mutex);
    return runs;
}

static void decide(struct shards *shards, enum shards_decision decision)
{
    pthread_mutex_lock(&shards->mutex);
    shards->decision = decision;
    pthread_cond_broadcast(&shards->is_decided);
    pthread_mutex_unlock(&shards->mutex);
}

static void *shard_main(void *argument)
{
    struct shard *shard = argument;
    io_heap_trim_add_thread();
    if (wait_for_decision(shard->shards)) {
        trace_set_shard((int)shard->id);
        shard_pin(shard);
        shard->start(shard);
        io_loop_run(shard->loop);
    }
    return NULL;
}

static int make_threads_of(struct shard *shard)
{
    char name[24];
    snprintf(name, sizeof name, "shard-%u", shard->id);
    int result = io_flusher_begin(shard->loop->flusher);
    result = result != 0 ? result : io_job_thread_begin(shard->loop->worker);
    result = result != 0 ? result : io_job_thread_begin(shard->loop->long_worker);
    result = result != 0 ? result : io_job_thread_begin(shard->loop->sync_worker);
    if (result == 0 && !shard->has_thread) {
        result = io_thread_start(&shard->thread, name, SHARD_STACK_BYTES, shard_main, shard);
        shard->has_thread = result == 0;
    }
    return result;
}

bool shards_make_threads(struct shards *shards, char *error, size_t error_size)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        int result = make_threads_of(shards->shards[i]);
        if (result != 0) {
            snprintf(error, error_size,
                     "%u shards need %u threads, but the system allows fewer: %s; raise the limit "
                     "(docker's --pids-limit, systemd's TasksMax, ulimit -u) or lower shards",
                     shards->count, shards->count * THREADS_A_SHARD, strerror(-result));
            return false;
        }
    }
    return true;
}

void shards_start(struct shards *shards, void (*start)(struct shard *shard))
{
    char error[256];
    if (!shards_make_threads(shards, error, sizeof error)) {
        trace_error("%s", error);
        abort();
    }
    for (uint32_t i = 0; i < shards->count; i++) {
        shards->shards[i]->start = start;
    }
    decide(shards, SHARDS_RUN);
}

void shards_join(struct shards *shards)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        struct shard *shard = shards->shards[i];
        if (shard->has_thread) {
            pthread_join(shard->thread, NULL);
            shard->has_thread = false;
        }
    }
}

void shards_free(struct shards *shards)
{
    if (shards->decision == SHARDS_UNDECIDED) {
        decide(shards, SHARDS_END);
        shards_join(shards);
    }
    for (uint32_t i = 0; i < shards->count; i++) {
        io_source_remove(&shards->shards[i]->source);
        io_loop_free(shards->shards[i]->loop);
        memory_free(shards->shards[i]);
    }
    pthread_cond_destroy(&shards->is_decided);
    pthread_mutex_destroy(&shards->mutex);
    memory_free(shards);
}

uint32_t shard_id(const struct shard *shard)
{
    return shard->id;
}

uint32_t shard_count(const struct shard *shard)
{
    return shard->shards->count;
}

struct io_loop *shard_loop(struct shard *shard)
{
    return shard->loop;
}

void *shard_owner(const struct shard *shard)
{
    return shard->owner;
}

void shard_set_owner(struct shard *shard, void *owner)
{
    shard->owner = owner;
}

void shard_post(struct shard *from, uint32_t to, struct shard_message *message)
{
    require(to < from->shards->count);
    require(message->deliver != NULL);
    struct shard_stack *outbox = &from->outboxes[to];
    message->node.next = outbox->top;
    message->node.previous = NULL;
    if (outbox->top == NULL) {
        outbox->bottom = &message->node;
    }
    outbox->top = &message->node;
    from->outboxes_filled |= 1ULL << to;
}

void shard_post_from_outside(struct shard *shard, struct shard_message *message)
{
    struct list_node *on_its_way = (struct list_node *)(void *)shard; /* an address no list uses */
    if (__atomic_exchange_n(&message->node.previous, on_its_way, __ATOMIC_ACQ_REL) == on_its_way) {
        return;
    }
    struct shard_stack stack = {&message->node, &message->node};
    shard_push(&shard->inbox_outside, &stack);
    io_loop_wake(shard->loop);
}

struct shard_message *shard_take_late(struct shard *shard)
{
    struct list_node *node = shard->has_thread ? NULL : atomic_load(&shard->inbox_outside);
    if (node == NULL) {
        return NULL;
    }
    atomic_store(&shard->inbox_outside, node->next);
    return container_of(node, struct shard_message, node);
}
