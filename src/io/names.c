/* SPDX-License-Identifier: Apache-2.0
 *
 * names.c -- see names.h.
 *
 * Locality: a name is changed under the mutex; its host is read by its look-up's thread without,
 * since neither it nor the name goes away while a look-up is under way.
 */
#define _GNU_SOURCE
#include "io/names.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "io/address.h"
#include "io/clock.h"
#include "io/loop_internal.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define LOOK_UP_STACK_BYTES ((size_t)512 * 1024)
#define FRESH_NS (1000 * NS_PER_MS)
#define SLOW_NS (2000 * NS_PER_MS)
#define TOLD_NS (60000 * NS_PER_MS)    /* from one line in the log about a name to the next */
#define UNUSED_NS (600000 * NS_PER_MS) /* a name nobody asked for so long is forgotten */

struct io_names {
    pthread_mutex_t mutex;
    struct list readers;
    struct list names;
    uint32_t look_ups; /* threads under way */
};

struct name {
    struct list_node node;
    struct io_names *names;
    char host[IO_NAME_SIZE];
    bool is_looked_up; /* now */
    bool is_known;     /* a look-up has ended */
    uint64_t asked_ns;
    uint64_t begun_ns;
    uint64_t ended_ns;
    uint64_t told_ns; /* 0: never */
    uint32_t count;
    struct io_address addresses[IO_NAME_ADDRESSES_MAX];
    char reason[IO_NAME_REASON_SIZE];
};

struct io_names *io_names_new(void)
{
    struct io_names *names = memory_allocate_zeroed(sizeof *names);
    pthread_mutex_init(&names->mutex, NULL);
    list_init(&names->readers);
    list_init(&names->names);
    return names;
}

/* Unlocks, and frees the table when neither reader nor look-up is left. */
static void names_unlock(struct io_names *names)
{
    bool is_used = names->look_ups > 0 || !list_is_empty(&names->readers);
    pthread_mutex_unlock(&names->mutex);
    if (is_used) {
        return;
    }
    struct list_node *node = list_take_first(&names->names);
    while (node != NULL) {
        memory_free(container_of(node, struct name, node));
        node = list_take_first(&names->names);
    }
    pthread_mutex_destroy(&names->mutex);
    memory_free(names);
}

void io_names_join(struct io_names *names, struct io_names_reader *reader)
{
    list_node_init(&reader->node);
    pthread_mutex_lock(&names->mutex);
    list_append(&names->readers, &reader->node);
    pthread_mutex_unlock(&names->mutex);
}

void io_names_leave(struct io_names *names, struct io_names_reader *reader)
{
    pthread_mutex_lock(&names->mutex);
    list_remove(&reader->node);
    names_unlock(names);
}

/* ---- A look-up, on its own thread ---- */

/* Moves the first address of another family than the one before it to each place, so that a family
 * that leads nowhere delays the other by one attempt only. */
static void mix_families(struct io_address *addresses, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        uint32_t other = i;
        while (other < count && addresses[other].family == addresses[i - 1].family) {
            other++;
        }
        if (other < count) {
            struct io_address moved = addresses[other];
            memmove(&addresses[i + 1], &addresses[i], (other - i) * sizeof *addresses);
            addresses[i] = moved;
        }
    }
}

static uint32_t take_addresses(const struct addrinfo *found, struct io_address *addresses)
{
    uint32_t count = 0;
    for (const struct addrinfo *at = found; at != NULL && count < IO_NAME_ADDRESSES_MAX;
         at = at->ai_next) {
        count += io_address_from_kernel(&addresses[count], at->ai_addr);
    }
    mix_families(addresses, count);
    return count;
}

/* The last good addresses outlive a look-up that found none. */
static void end_look_up(struct name *name, const struct io_address *addresses, uint32_t count,
                        const char *reason)
{
    name->is_looked_up = false;
    name->is_known = true;
    name->ended_ns = io_monotonic_ns();
    snprintf(name->reason, sizeof name->reason, "%s", count > 0 ? "" : reason);
    if (count > 0) {
        memcpy(name->addresses, addresses, count * sizeof *addresses);
        name->count = count;
    }
}

static void *look_up(void *argument)
{
    struct name *name = argument;
    struct io_names *names = name->names;
    struct io_address addresses[IO_NAME_ADDRESSES_MAX] = {0};
    struct addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    struct addrinfo *found = NULL;
    uint32_t count = 0;
    char reason[IO_NAME_REASON_SIZE] = "no address";
    int error = getaddrinfo(name->host, NULL, &hints, &found);
    if (error == EAI_SYSTEM) {
        snprintf(reason, sizeof reason, "%s", strerror(errno));
    } else if (error != 0) {
        snprintf(reason, sizeof reason, "%s", gai_strerror(error));
    } else {
        count = take_addresses(found, addresses);
        freeaddrinfo(found);
    }
    pthread_mutex_lock(&names->mutex);
    end_look_up(name, addresses, count, reason);
    list_for_each(&names->readers, node)
    {
        struct io_names_reader *reader = container_of(node, struct io_names_reader, node);
        atomic_store(&reader->has_news, true);
        io_loop_wake(reader->loop);
    }
    names->look_ups--;
    names_unlock(names);
    return NULL;
}

/* A process that may start no more threads can still dial the addresses it knows. */
static void begin_look_up(struct name *name)
{
    sigset_t all;
    sigset_t before;
    pthread_t thread;
    pthread_attr_t attributes;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, LOOK_UP_STACK_BYTES);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    name->is_looked_up = true;
    name->begun_ns = io_monotonic_ns();
    if (pthread_create(&thread, &attributes, look_up, name) == 0) {
        name->names->look_ups++;
    } else {
        end_look_up(name, NULL, 0, "no thread can be started to resolve it");
    }
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* ---- Asking ---- */

static void forget_unused(struct io_names *names, uint64_t now_ns)
{
    list_for_each(&names->names, node)
    {
        struct name *name = container_of(node, struct name, node);
        if (!name->is_looked_up && name->asked_ns + UNUSED_NS < now_ns) {
            list_remove(&name->node);
            memory_free(name);
        }
    }
}

static struct name *find_or_add(struct io_names *names, const char *host, uint64_t now_ns)
{
    list_for_each(&names->names, node)
    {
        struct name *name = container_of(node, struct name, node);
        if (strcmp(name->host, host) == 0) {
            return name;
        }
    }
    forget_unused(names, now_ns);
    struct name *name = memory_allocate_zeroed(sizeof *name);
    require(strlen(host) < sizeof name->host);
    memcpy(name->host, host, strlen(host) + 1);
    name->names = names;
    list_append(&names->names, &name->node);
    return name;
}

/* Returns the problem to log for a name, or NULL when there is none, or the log had it within a
 * minute. */
static const char *trouble_to_tell(struct name *name, uint64_t now_ns)
{
    const char *trouble = NULL;
    uint64_t end_ns = name->is_looked_up ? now_ns : name->ended_ns;
    if (end_ns > name->begun_ns + SLOW_NS) {
        trouble = "resolves slowly";
    } else if (!name->is_looked_up && name->reason[0] != '\0') {
        trouble = "does not resolve";
    }
    if (trouble == NULL || (name->told_ns != 0 && now_ns < name->told_ns + TOLD_NS)) {
        return NULL;
    }
    name->told_ns = now_ns;
    return trouble;
}

void io_names_ask(struct io_names *names, const char *host, uint64_t now_ns,
                  struct io_name_answer *answer)
{
    pthread_mutex_lock(&names->mutex);
    struct name *name = find_or_add(names, host, now_ns);
    name->asked_ns = now_ns;
    if (!name->is_looked_up && (!name->is_known || name->ended_ns + FRESH_NS < now_ns)) {
        begin_look_up(name);
    }
    answer->is_final = !name->is_looked_up;
    answer->count = name->count;
    memcpy(answer->addresses, name->addresses, sizeof answer->addresses);
    memcpy(answer->reason, name->reason, sizeof answer->reason);
    const char *trouble = trouble_to_tell(name, now_ns);
    pthread_mutex_unlock(&names->mutex);
    if (trouble != NULL) {
        trace_warn("Host name %s %s%s%s; check the name and the name servers", host, trouble,
                   answer->reason[0] != '\0' ? ": " : "", answer->reason);
    }
}
