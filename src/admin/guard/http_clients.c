/* SPDX-License-Identifier: Apache-2.0
 *
 * http_clients.c -- a short list of connections, oldest first.
 */
#include "admin/guard/http_clients.h"

#include "base/memory.h"
#include "broker/connection/admission.h"
#include "io/loop.h"

#include <pthread.h>
#include <sys/socket.h>

struct http_clients {
    const struct broker_config *config;
    uint32_t count_max;
    pthread_mutex_t mutex; /* of the list and its members */
    struct list list;
    /* Apart from Kafka clients', so that their flood leaves this port open. */
    struct admission rates;
    uint64_t closed_until_ns;
};

struct http_clients *http_clients_new(const struct broker_config *config, uint32_t count_max)
{
    struct http_clients *http_clients = memory_allocate_zeroed(sizeof *http_clients);
    http_clients->config = config;
    http_clients->count_max = count_max;
    pthread_mutex_init(&http_clients->mutex, NULL);
    list_init(&http_clients->list);
    return http_clients;
}

void http_clients_free(struct http_clients *http_clients)
{
    if (http_clients != NULL) {
        pthread_mutex_destroy(&http_clients->mutex);
        memory_free(http_clients);
    }
}

/* libmicrohttpd sees the end of the socket and closes the connection. */
static void dismiss(struct http_client *http_client)
{
    shutdown(http_client->socket, SHUT_RDWR);
    list_remove(&http_client->node);
}

static bool make_room(struct http_clients *http_clients, uint32_t address_slot)
{
    uint32_t count = 0;
    uint32_t address_count = 0;
    struct http_client *oldest_unauthenticated = NULL;
    list_for_each(&http_clients->list, node)
    {
        struct http_client *http_client = container_of(node, struct http_client, node);
        count++;
        address_count += http_client->address_slot == address_slot ? 1 : 0;
        if (oldest_unauthenticated == NULL && !http_client->is_known) {
            oldest_unauthenticated = http_client;
        }
    }
    if (address_count >= http_clients->count_max / 2 ||
        address_count >= http_clients->config->connections_per_address_max) {
        return false;
    }
    if (count == http_clients->count_max && oldest_unauthenticated != NULL) {
        dismiss(oldest_unauthenticated);
        count--;
    }
    return count < http_clients->count_max;
}

bool http_clients_admit(struct http_clients *http_clients, const struct io_address *address,
                        uint64_t now_ns)
{
    const struct broker_config *config = http_clients->config;
    uint32_t slot = admission_slot(address);
    if (now_ns < http_clients->closed_until_ns ||
        !admission_pace_address(&http_clients->rates, slot,
                                config->connections_per_address_per_second_max, now_ns)) {
        return false;
    }
    pthread_mutex_lock(&http_clients->mutex);
    bool has_room = make_room(http_clients, slot);
    pthread_mutex_unlock(&http_clients->mutex);
    if (has_room) {
        http_clients->closed_until_ns =
            now_ns +
            admission_pace(&http_clients->rates, config->connections_per_second_max, now_ns);
    }
    return has_room;
}

void http_clients_add(struct http_clients *http_clients, struct http_client *http_client,
                      int socket, const struct io_address *address, uint64_t now_ns)
{
    *http_client = (struct http_client){
        .socket = socket,
        .address_slot = admission_slot(address),
        .deadline_ns = now_ns + http_clients->config->authentication_timeout_ms * NS_PER_MS,
    };
    list_node_init(&http_client->node);
    pthread_mutex_lock(&http_clients->mutex);
    list_append(&http_clients->list, &http_client->node);
    pthread_mutex_unlock(&http_clients->mutex);
}

void http_clients_welcome(struct http_clients *http_clients, struct http_client *http_client,
                          uint64_t now_ns)
{
    pthread_mutex_lock(&http_clients->mutex);
    http_client->is_known = true;
    http_client->deadline_ns = now_ns + http_clients->config->response_stall_ms * NS_PER_MS;
    pthread_mutex_unlock(&http_clients->mutex);
}

void http_clients_await_request(struct http_clients *http_clients, struct http_client *http_client,
                                uint64_t now_ns)
{
    pthread_mutex_lock(&http_clients->mutex);
    http_client->is_known = false;
    http_client->deadline_ns = now_ns + http_clients->config->authentication_timeout_ms * NS_PER_MS;
    pthread_mutex_unlock(&http_clients->mutex);
}

void http_clients_remove(struct http_clients *http_clients, struct http_client *http_client)
{
    pthread_mutex_lock(&http_clients->mutex);
    list_remove(&http_client->node);
    pthread_mutex_unlock(&http_clients->mutex);
}

void http_clients_expire(struct http_clients *http_clients, uint64_t now_ns)
{
    pthread_mutex_lock(&http_clients->mutex);
    list_for_each(&http_clients->list, node)
    {
        struct http_client *http_client = container_of(node, struct http_client, node);
        if (now_ns >= http_client->deadline_ns) {
            dismiss(http_client);
        }
    }
    pthread_mutex_unlock(&http_clients->mutex);
}
