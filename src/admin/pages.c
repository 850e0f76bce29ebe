/* SPDX-License-Identifier: Apache-2.0
 *
 * pages.c -- the table of paths.
 */
#include "admin/pages.h"

#include "admin/api/access_admin.h"
#include "admin/api/changes.h"
#include "admin/api/fault_events.h"
#include "admin/api/faults.h"
#include "admin/api/queue_letters.h"
#include "admin/api/queue_page.h"
#include "admin/api/record_page.h"
#include "admin/api/topic_admin.h"
#include "admin/api/transaction_page.h"
#include "admin/console_files.h"
#include "admin/monitor/metrics.h"
#include "admin/monitor/readiness.h"
#include "admin/monitor/status.h"
#include "admin/registry/rest_api.h"
#include "base/text.h"
#include "broker/state/broker_process.h"

#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

#define READINESS_FRESH_NS 100000000ull

static struct page make_page(char *text, unsigned int status)
{
    return (struct page){text, text != NULL ? strlen(text) : 0, status, "text/plain"};
}

/* ACLs bind only users.  A listed token, and a port without a login, show all topics and groups. */
static const struct client *http_client_of(const struct page_request *request)
{
    return request->sender.kind == SENDER_USER ? &request->client : NULL;
}

static struct page serve_view(const struct page_request *request)
{
    const struct observer_request question = {request->path, page_parameter(request, "name"),
                                              http_client_of(request)};
    struct page page = {.content_type = "application/json"};
    page.text = observer_respond(request->observer, &question, &page.status, &page.length);
    return page;
}

/* A kept view might date from before the stop of the previous broker. */
static struct page serve_fresh_view(const struct page_request *request)
{
    observer_expire(request->observer);
    return serve_view(request);
}

static struct page serve_metrics(const struct page_request *request)
{
    struct page page = {.status = MHD_HTTP_OK, .content_type = "text/plain; version=0.0.4"};
    page.text = metrics_format(request->broker, request->stats, request->observer,
                               http_client_of(request), &page.length);
    return page;
}

static struct page serve_health(const struct page_request *request)
{
    bool good = status_is_healthy(request->broker);
    return make_page(strdup(good ? "ok\n" : "a shard does not answer\n"),
                     good ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE);
}

/* Omits the reason, which can name a topic.  Repeats a recent answer, because a look makes every
 * shard walk all its groups. */
static struct page serve_bare_readiness(const struct page_request *request)
{
    struct told_readiness *reported = request->reported;
    if (request->now_ns >= reported->stale_ns) {
        struct readiness readiness;
        readiness_look(request->broker, &readiness);
        *reported =
            (struct told_readiness){readiness.is_ready, request->now_ns + READINESS_FRESH_NS};
    }
    return reported->is_ready ? make_page(strdup("ready\n"), MHD_HTTP_OK)
                              : make_page(strdup("not ready\n"), MHD_HTTP_SERVICE_UNAVAILABLE);
}

static struct page serve_readiness(const struct page_request *request)
{
    if (request->verdict != GATE_PASSED ||
        console_refuses_host(request->broker->config, &request->sender) != NULL) {
        return serve_bare_readiness(request);
    }
    struct readiness readiness;
    char text[sizeof readiness.waits_for + 16] = "ready\n";
    readiness_look(request->broker, &readiness);
    if (!readiness.is_ready) {
        snprintf(text, sizeof text, "not ready: %s\n", readiness.waits_for);
    }
    return make_page(strdup(text), readiness.is_ready ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE);
}

static struct page serve_json(char *text)
{
    if (text == NULL) {
        return page_of_error(MHD_HTTP_SERVICE_UNAVAILABLE, "a shard does not answer");
    }
    return (struct page){text, strlen(text), MHD_HTTP_OK, "application/json"};
}

static struct page serve_cluster(const struct page_request *request)
{
    return serve_json(status_cluster(request->broker));
}

static struct page serve_raft(const struct page_request *request)
{
    return serve_json(status_raft(request->broker));
}

/* Tells the console what its HTTP client may do. */
static struct page serve_session(const struct page_request *request)
{
    const struct sender *sender = &request->sender;
    json_t *user = sender->kind == SENDER_USER ? json_string(client_user(&request->client)) : NULL;
    const struct broker_config *config = request->broker->config;
    const char *changes_refused = console_refuses_change(config, sender, false);
    return page_of_json(MHD_HTTP_OK,
                        json_pack("{so? sb sb ss? ss? sb sb}", "user", user, "may_monitor",
                                  !sender->is_restricted, "may_change", changes_refused == NULL,
                                  "changes_refused", changes_refused, "messages_refused",
                                  console_refuses_messages(config, sender), "fault_injection",
                                  config->fault_injection, "registry", request->schemas != NULL));
}

/* Only a browser gets the console at "/"; other programs get the list of pages. */
static const struct console_file *find_console_file(const struct page_request *request)
{
    const char *accepted = page_header(request, MHD_HTTP_HEADER_ACCEPT);
    bool is_browser = accepted != NULL && strstr(accepted, "text/html") != NULL;
    for (const struct console_file *file = console_files; file->path != NULL; file++) {
        if (strcmp(request->path, file->path) == 0) {
            return is_browser || strcmp(file->path, "/") != 0 ? file : NULL;
        }
    }
    return NULL;
}

static struct page serve_console_file(const struct page_request *request)
{
    const struct console_file *file = find_console_file(request);
    struct page page = make_page(strdup(file->text), MHD_HTTP_OK);
    page.content_type = file->content_type;
    return page;
}

static const struct route console_route = {"/", PAGE_FOR_ANYONE, PAGE_ON_ADMIN_THREAD,
                                           .serve = serve_console_file};

/* The console reads subjects by the registry's own routes, below this path. */
static const struct route schemas_route = {REST_API_CONSOLE_PATH "/", PAGE_FOR_READERS,
                                           PAGE_ON_RECORDS_WORKER, .serve = rest_api_serve_console};

static const struct route routes[] = {
    {"/metrics", PAGE_FOR_MONITORS, PAGE_ON_STATUS_WORKER, .serve = serve_metrics},
    {"/healthz", PAGE_FOR_ANYONE, PAGE_ON_ADMIN_THREAD, .serve = serve_health},
    {"/readyz", PAGE_FOR_ANYONE, PAGE_ON_ADMIN_THREAD, .serve = serve_readiness},
    {"/v1/cluster", PAGE_FOR_MONITORS, PAGE_ON_ADMIN_THREAD, .serve = serve_cluster},
    {"/v1/raft", PAGE_FOR_MONITORS, PAGE_ON_ADMIN_THREAD, .serve = serve_raft},
    {"/v1/health", PAGE_FOR_MONITORS, PAGE_ON_STATUS_WORKER, .serve = serve_view},
    {"/v1/brokers", PAGE_FOR_MONITORS, PAGE_ON_STATUS_WORKER, .serve = serve_view},
    {"/v1/may-stop", PAGE_FOR_MONITORS, PAGE_ON_STATUS_WORKER, .serve = serve_fresh_view},
    {"/v1/moves", PAGE_FOR_MONITORS, PAGE_ON_STATUS_WORKER, .serve = serve_view},
    {"/v1/topics", PAGE_FOR_USERS, PAGE_ON_STATUS_WORKER, .serve = serve_view},
    {"/v1/partitions", PAGE_FOR_MONITORS, PAGE_ON_STATUS_WORKER, .serve = serve_view},
    {"/v1/groups", PAGE_FOR_USERS, PAGE_ON_STATUS_WORKER, .serve = serve_view},
    {"/v1/queues", PAGE_FOR_USERS, PAGE_ON_RECORDS_WORKER, .serve = queue_page_serve},
    {"/v1/history", PAGE_FOR_MONITORS, PAGE_ON_STATUS_WORKER, .serve = serve_view},
    {"/v1/session", PAGE_FOR_USERS, PAGE_ON_ADMIN_THREAD, .serve = serve_session},
    {"/v1/records", PAGE_FOR_READERS, PAGE_ON_RECORDS_WORKER, .serve = record_page_serve},
    {"/v1/dead-letters", PAGE_FOR_READERS, PAGE_ON_RECORDS_WORKER, .call = queue_letters_list},
    {"/v1/transactions", PAGE_FOR_READERS, PAGE_ON_RECORDS_WORKER, .serve = transaction_page_serve},
    {"/v1/configs", PAGE_FOR_READERS, PAGE_ON_RECORDS_WORKER, .call = topic_admin_list_configs},
    {"/v1/users", PAGE_FOR_READERS, PAGE_ON_RECORDS_WORKER, .call = access_admin_list_users},
    {"/v1/acls", PAGE_FOR_READERS, PAGE_ON_RECORDS_WORKER, .call = access_admin_list_acls},
    {"/v1/quotas", PAGE_FOR_READERS, PAGE_ON_RECORDS_WORKER, .call = access_admin_list_quotas},
    {"/v1/records", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER, .call = change_send_record},
    {"/v1/topics", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER, .call = change_create_topic},
    {"/v1/rewind", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER, .call = change_rewind_group},
    {"/v1/redrive", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER, .call = queue_letters_redrive},
    {"/v1/topics/delete", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER,
     .call = topic_admin_delete},
    {"/v1/partitions", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER,
     .call = topic_admin_add_partitions},
    {"/v1/configs", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER,
     .call = topic_admin_alter_configs},
    {"/v1/users", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER,
     .call = access_admin_set_password},
    {"/v1/users/delete", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER,
     .call = access_admin_delete_user},
    {"/v1/acls", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER, .call = access_admin_create_acl},
    {"/v1/acls/delete", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER,
     .call = access_admin_delete_acl},
    {"/v1/quotas", PAGE_FOR_ADMINISTRATORS, PAGE_ON_CHANGES_WORKER,
     .call = access_admin_alter_quotas},
};
#define ROUTE_COUNT (sizeof routes / sizeof routes[0])

/* These routes exist only with fault_injection. */
static const struct fault_route {
    enum page_method method;
    struct route route;
} fault_routes[] = {
    {PAGE_GET, {"/v1/faults", PAGE_FOR_TESTS, PAGE_ON_FAULTS_WORKER, .serve = faults_list}},
    {PAGE_POST, {"/v1/faults", PAGE_FOR_TESTS, PAGE_ON_FAULTS_WORKER, .serve = faults_add}},
    {PAGE_DELETE, {"/v1/faults", PAGE_FOR_TESTS, PAGE_ON_FAULTS_WORKER, .serve = faults_remove}},
    {PAGE_POST,
     {"/v1/faults/clock", PAGE_FOR_TESTS, PAGE_ON_FAULTS_WORKER, .serve = faults_advance_clock}},
    {PAGE_POST,
     {"/v1/faults/leader", PAGE_FOR_TESTS, PAGE_ON_CHANGES_WORKER,
      .serve = fault_event_move_leader}},
    {PAGE_POST,
     {"/v1/faults/member", PAGE_FOR_TESTS, PAGE_ON_CHANGES_WORKER,
      .serve = fault_event_expire_member}},
    {PAGE_POST,
     {"/v1/faults/transaction", PAGE_FOR_TESTS, PAGE_ON_CHANGES_WORKER,
      .serve = fault_event_abort_transaction}},
    {PAGE_POST,
     {"/v1/faults/clean", PAGE_FOR_TESTS, PAGE_ON_CHANGES_WORKER, .serve = fault_event_clean}},
};
#define FAULT_ROUTE_COUNT (sizeof fault_routes / sizeof fault_routes[0])

static const struct refusal {
    unsigned int status;
    const char *text;
} refusals[] = {
    [GATE_UNAUTHENTICATED] = {MHD_HTTP_UNAUTHORIZED, "authentication is missing or has failed\n"},
    [GATE_DENIED] = {MHD_HTTP_FORBIDDEN,
                     "reading needs Describe on the cluster, changing needs Alter\n"},
    [GATE_THROTTLED] = {MHD_HTTP_TOO_MANY_REQUESTS, "too many failed logins; wait a second\n"},
    [GATE_UNDECIDED] = {MHD_HTTP_SERVICE_UNAVAILABLE, "the broker cannot check users now\n"},
};

static enum page_method method_of(const struct route *route)
{
    return route->audience == PAGE_FOR_ADMINISTRATORS ? PAGE_POST : PAGE_GET;
}

static const struct route *find_route(const struct page_request *request)
{
    for (size_t i = 0; i < ROUTE_COUNT; i++) {
        if (request->method == method_of(&routes[i]) &&
            strcmp(request->path, routes[i].path) == 0) {
            return &routes[i];
        }
    }
    for (size_t i = 0; request->broker->config->fault_injection && i < FAULT_ROUTE_COUNT; i++) {
        if (request->method == fault_routes[i].method &&
            strcmp(request->path, fault_routes[i].route.path) == 0) {
            return &fault_routes[i].route;
        }
    }
    if (request->method == PAGE_GET && request->schemas != NULL &&
        text_begins_with(request->target, schemas_route.path)) {
        return &schemas_route;
    }
    return request->method == PAGE_GET && find_console_file(request) != NULL ? &console_route
                                                                             : NULL;
}

bool page_takes_any_user(const struct page_request *request)
{
    const struct route *route = find_route(request);
    return route != NULL &&
           (route->audience == PAGE_FOR_USERS || route->audience == PAGE_FOR_READERS);
}

static struct page list_pages(void)
{
    struct page page = make_page(NULL, MHD_HTTP_NOT_FOUND);
    FILE *text = open_memstream(&page.text, &page.length);
    if (text != NULL) {
        fputs("no such page; there are", text);
        for (size_t i = 0; i < ROUTE_COUNT; i++) {
            if (method_of(&routes[i]) == PAGE_GET) {
                fprintf(text, " %s", routes[i].path);
            }
        }
        fputs(", and for a browser the console at /\n", text);
        fclose(text);
    }
    return page;
}

/* Returns the reason why the sender may not use the route, or NULL.  Probes of load balancers come
 * under any host name, and learn nothing. */
static const char *judge_sender(const struct page_request *request, const struct route *route)
{
    const struct broker_config *config = request->broker->config;
    bool is_probe = route->serve == serve_health || route->serve == serve_readiness;
    bool is_guarded = request->verdict != GATE_PASSED;
    const char *reason =
        is_probe || is_guarded ? NULL : console_refuses_host(config, &request->sender);
    if (reason == NULL && route->audience == PAGE_FOR_READERS) {
        reason = console_refuses_messages(config, &request->sender);
    } else if (reason == NULL && route->audience == PAGE_FOR_ADMINISTRATORS) {
        reason = console_refuses_change(config, &request->sender, true);
    } else if (reason == NULL && route->audience == PAGE_FOR_TESTS) {
        reason = console_refuses_faults(config, &request->sender, request->method == PAGE_POST);
    }
    return reason;
}

const struct route *page_route(const struct page_request *request, struct page *refusal)
{
    const struct route *route = find_route(request);
    if (request->verdict != GATE_PASSED && (route == NULL || route->audience != PAGE_FOR_ANYONE)) {
        const struct refusal *row = &refusals[request->verdict];
        *refusal = make_page(strdup(row->text), row->status);
        return NULL;
    }
    if (route == NULL) {
        *refusal = request->method == PAGE_GET
                       ? list_pages()
                       : make_page(strdup("use GET\n"), MHD_HTTP_METHOD_NOT_ALLOWED);
        return NULL;
    }
    const char *reason = judge_sender(request, route);
    if (reason != NULL) {
        *refusal = page_of_error(MHD_HTTP_FORBIDDEN, reason);
        return NULL;
    }
    return route;
}

const struct route *page_route_registry(const struct page_request *request, struct page *refusal)
{
    static const struct route reading = {"/", PAGE_FOR_USERS, PAGE_ON_SCHEMA_READERS,
                                         .serve = rest_api_serve};
    static const struct route parsing = {"/", PAGE_FOR_USERS, PAGE_ON_SCHEMA_PARSERS,
                                         .serve = rest_api_serve};
    if (request->verdict != GATE_PASSED) {
        const struct refusal *row = &refusals[request->verdict];
        *refusal = rest_api_refuse(row->status, row->text);
        return NULL;
    }
    const char *reason = console_refuses_registry(request->broker->config, &request->sender);
    if (reason != NULL) {
        *refusal = rest_api_refuse(MHD_HTTP_FORBIDDEN, reason);
        return NULL;
    }
    return request->method == PAGE_GET ? &reading : &parsing;
}
