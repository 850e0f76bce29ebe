/* SPDX-License-Identifier: Apache-2.0
 *
 * listener_address.c -- see listener_address.h.
 */
#include "broker/connection/listener_address.h"

#include "base/assert.h"
#include "base/trace.h"
#include "broker/config/listener_rules.h"
#include "broker/state/broker_process.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- Telling a client ---- */

/* Returns one more than the length of the common prefix in bits, or 0 for another family or a name.
 */
static uint32_t nearness(const char *host, const struct io_address *wanted)
{
    struct io_address address;
    if (!io_address_parse(&address, host, 0) || address.family != wanted->family) {
        return 0;
    }
    uint32_t bits = 0;
    while (bits < 8 * sizeof address.bytes &&
           ((address.bytes[bits / 8] ^ wanted->bytes[bits / 8]) & (0x80 >> bits % 8)) == 0) {
        bits++;
    }
    return bits + 1;
}

/* A client on loopback lies in none of the networks, and gets the first address. */
static bool is_better(const char *host, const char *other, const struct io_address *dialled)
{
    return !io_address_is_loopback(dialled) && nearness(host, dialled) > nearness(other, dialled);
}

bool listener_address_find(const struct request *request, const struct cluster_broker *broker,
                           struct listener_address *address)
{
    const struct client *client = request->client;
    const struct cluster_endpoint *best = NULL;
    for (size_t i = 0; i < broker->endpoint_count; i++) {
        const struct cluster_endpoint *each = &broker->endpoints[i];
        if (strcasecmp(each->listener, client->listener) == 0 &&
            (best == NULL || is_better(each->host, best->host, &client->local_address))) {
            best = each;
        }
    }
    if (best == NULL) {
        return false;
    }
    bool is_dialled = broker->id == request->shard->broker_id && client->dialled_host[0] != '\0';
    *address =
        (struct listener_address){is_dialled ? client->dialled_host : best->host, best->port};
    return true;
}

/* Returns true for another container.  A client behind a published port comes from the gateway,
 * from the broker's own address, or from another network. */
static bool is_neighbour(const struct broker_config *config, const struct io_stream *stream)
{
    char gateway[IO_ADDRESS_TEXT_SIZE];
    const struct io_address *peer = io_stream_peer_address(stream);
    struct io_address local = io_stream_local_address(stream);
    uint32_t prefix_bits = listener_split_gateway(config->nat_gateway, gateway);
    uint32_t near = nearness(gateway, peer);
    return near > prefix_bits && near <= 8 * sizeof peer->bytes &&
           memcmp(local.bytes, peer->bytes, sizeof local.bytes) != 0;
}

/* In a cluster, a name may lead to several brokers, and the others cannot tell a loopback address
 * for this one.  A client that is told changing addresses for a broker connects again each time. */
void listener_dialled_host(const struct broker_shard *shard, const struct listener_config *listener,
                           const struct io_stream *stream, char host[CLIENT_HOST_BYTES_MAX + 1])
{
    host[0] = '\0';
    bool is_alone =
        shard->config->controller_count == 1 && cluster_broker_count(shard->metadata) <= 1;
    if (!listener->is_advertised_auto && !(is_alone && *shard->config->nat_gateway != 0 &&
                                           listener_host_is_loopback(listener->advertised_host) &&
                                           is_neighbour(shard->config, stream))) {
        return;
    }
    const char *name = is_alone ? io_stream_server_name(stream) : NULL;
    struct io_address local = io_stream_local_address(stream);
    if (name != NULL) {
        snprintf(host, CLIENT_HOST_BYTES_MAX + 1, "%s", name);
    } else if (is_alone || !io_address_is_loopback(&local)) {
        io_address_format_host(&local, host);
    }
}

/* ---- The addresses of this broker ---- */

static void add_endpoint(struct broker *broker, const struct client_listener *listener,
                         const char *host)
{
    ensure(broker->endpoint_count < CLUSTER_ENDPOINTS_MAX);
    const struct listener_config *config = listener->config;
    struct cluster_endpoint *endpoint = &broker->endpoints[broker->endpoint_count++];
    snprintf(endpoint->listener, sizeof endpoint->listener, "%s", config->name);
    endpoint->port = config->advertised_port != 0 ? config->advertised_port : listener->port;
    snprintf(endpoint->host, sizeof endpoint->host, "%s", host);
}

static void add_machine(struct broker *broker, const struct client_listener *listener)
{
    struct io_address addresses[CLUSTER_ENDPOINTS_MAX];
    char host[IO_ADDRESS_TEXT_SIZE];
    size_t before = broker->endpoint_count;
    size_t count = io_addresses_of_machine(addresses, CLUSTER_ENDPOINTS_MAX /
                                                          broker->config->client_listener_count);
    bool has_ipv6 = strchr(listener->config->host, ':') != NULL;
    for (size_t i = 0; i < count && (addresses[i].family == 4 || has_ipv6); i++) {
        add_endpoint(broker, listener, io_address_format_host(&addresses[i], host));
    }
    if (broker->endpoint_count == before) {
        add_endpoint(broker, listener, "127.0.0.1");
    }
    trace_info("Listener %s tells each client the address by which it came, such as %s. If clients "
               "come through NAT, a forwarded port or a load balancer, set %s",
               listener->config->name, broker->endpoints[before].host,
               listener->config->is_implied ? "kafka_advertised" : "advertised");
}

void listener_endpoints_gather(struct broker *broker)
{
    for (size_t i = 0; i < broker->config->client_listener_count; i++) {
        const struct client_listener *listener = &broker->client_listeners[i];
        if (listener_host_is_wildcard(listener->config->advertised_host)) {
            add_machine(broker, listener);
        } else {
            add_endpoint(broker, listener, listener->config->advertised_host);
        }
    }
}
