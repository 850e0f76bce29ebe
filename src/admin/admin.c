/* SPDX-License-Identifier: Apache-2.0
 *
 * admin.c -- sets up the two HTTP ports, and owns what they share.
 */
#include "admin/admin.h"

#include "admin/call/shard_query.h"
#include "admin/http_port.h"
#include "admin/registry/rest_api.h"
#include "base/memory.h"
#include "io/process.h"

#define ADMIN_CONNECTIONS_MAX 64
/* So that messages and changes leave connections for monitoring. */
#define SLOW_PAGES_WAITING_MAX 8
#define REGISTRY_CONNECTIONS_MAX 512
/* These threads mostly wait for the registry's leader, which commits their writes together. */
#define REGISTRY_THREADS_MAX 4

static const struct {
    uint32_t waiting_max;
    uint32_t threads_max;
} worker_limits[PAGE_WORKERS] = {
    [PAGE_ON_STATUS_WORKER] = {ADMIN_CONNECTIONS_MAX, 1},
    [PAGE_ON_RECORDS_WORKER] = {SLOW_PAGES_WAITING_MAX, 1},
    [PAGE_ON_CHANGES_WORKER] = {SLOW_PAGES_WAITING_MAX, 1},
    [PAGE_ON_FAULTS_WORKER] = {ADMIN_CONNECTIONS_MAX, 1},
    [PAGE_ON_SCHEMA_READERS] = {REGISTRY_CONNECTIONS_MAX, REGISTRY_THREADS_MAX},
    [PAGE_ON_SCHEMA_PARSERS] = {REGISTRY_CONNECTIONS_MAX, REGISTRY_THREADS_MAX},
};

struct admin {
    struct http_port *admin_port;    /* NULL: off */
    struct http_port *registry_port; /* NULL: off */
    struct page_worker *workers[PAGE_WORKERS];
    struct page_request blank;
    struct admin_stats stats;
    struct told_readiness reported;
};

static bool start_admin_port(struct admin *admin, const struct broker_config *config, char *error,
                             size_t error_size)
{
    const struct http_port_setup setup = {
        .key = "admin_listener",
        .listener = broker_config_admin_listener(config),
        .blank = admin->blank,
        .stats = &admin->stats.admin,
        .workers = admin->workers,
        .connections_max = ADMIN_CONNECTIONS_MAX,
        .body_bytes_max = (size_t)256 << 10,
        .too_large_text = "The body exceeds 256 KiB.",
        .busy_text = "The admin port is busy. Try again.",
        .takes_any_user = page_takes_any_user,
        .route = page_route,
        .refuse = page_of_error,
    };
    admin->admin_port = http_port_start(&setup, error, error_size);
    return admin->admin_port != NULL;
}

/* The registry checks the rights of each subject itself. */
static bool takes_any_user(const struct page_request *request)
{
    (void)request;
    return true;
}

static bool start_registry_port(struct admin *admin, const struct broker_config *config,
                                char *error, size_t error_size)
{
    uint32_t share = io_process_descriptors_max() / 16 + 8; /* partitions need the others */
    const struct http_port_setup setup = {
        .key = "registry_listener",
        .listener = broker_config_registry_listener(config),
        .blank = admin->blank,
        .stats = &admin->stats.registry,
        .workers = admin->workers,
        .connections_max = share < REGISTRY_CONNECTIONS_MAX ? share : REGISTRY_CONNECTIONS_MAX,
        .keeps_alive_unasked = true,
        .body_bytes_max = (size_t)3 << 20, /* the largest schema, with its quotes escaped */
        .too_large_text = "The body exceeds 3 MiB.",
        .busy_text = "The schema registry is busy. Try again.",
        .takes_any_user = takes_any_user,
        .route = page_route_registry,
        .refuse = rest_api_refuse,
        .serve_from_cache = rest_api_serve_from_cache,
    };
    admin->registry_port = http_port_start(&setup, error, error_size);
    return admin->registry_port != NULL;
}

struct admin *admin_start(struct broker *broker, const struct broker_config *config, char *error,
                          size_t error_size)
{
    struct admin *admin = memory_allocate_zeroed(sizeof *admin);
    admin->blank = (struct page_request){
        .broker = broker,
        .stats = &admin->stats,
        .observer = config->admin_port != 0 ? observer_new(broker) : NULL,
        .schemas = config->registry_port != 0 ? schema_source_new(broker) : NULL,
        .reported = &admin->reported,
    };
    json_object_seed(0); /* before several threads make objects */
    for (size_t i = 0; i < PAGE_WORKERS; i++) {
        admin->workers[i] =
            page_worker_new(worker_limits[i].waiting_max, worker_limits[i].threads_max);
    }
    /* The registry first: a broker that /readyz calls ready has all its ports open. */
    if ((config->registry_port != 0 && !start_registry_port(admin, config, error, error_size)) ||
        (config->admin_port != 0 && !start_admin_port(admin, config, error, error_size))) {
        admin_stop(admin);
        return NULL;
    }
    return admin;
}

void admin_stop(struct admin *admin)
{
    if (admin == NULL) {
        return;
    }
    for (size_t i = 0; i < PAGE_WORKERS; i++) {
        page_worker_stop(admin->workers[i]);
    }
    http_port_stop(admin->admin_port);
    http_port_stop(admin->registry_port);
    for (size_t i = 0; i < PAGE_WORKERS; i++) {
        page_worker_free(admin->workers[i]);
    }
    observer_free(admin->blank.observer);
    schema_source_free(admin->blank.schemas);
    shard_query_discard_late(admin->blank.broker);
    memory_free(admin);
}
