/* SPDX-License-Identifier: Apache-2.0
 *
 * pages.c -- the table of paths.
 */
#include "admin/pages.h"

#include "admin/metrics.h"
#include "admin/readiness.h"
#include "admin/status.h"

#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

#define READINESS_FRESH_NS 100000000ull

static struct page make_page(char *text, unsigned int status)
{
    return (struct page){text, text != NULL ? strlen(text) : 0, status, "text/plain"};
}

static struct page serve_metrics(const struct page_request *request)
{
    struct page page = {.status = MHD_HTTP_OK};
    page.text = metrics_format(request->broker, request->stats, &page.length);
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
    struct told_readiness *told = request->told;
    if (request->now_ns >= told->stale_ns) {
        struct readiness readiness;
        readiness_look(request->broker, &readiness);
        *told = (struct told_readiness){readiness.is_ready, request->now_ns + READINESS_FRESH_NS};
    }
    return told->is_ready ? make_page(strdup("ready\n"), MHD_HTTP_OK)
                          : make_page(strdup("not ready\n"), MHD_HTTP_SERVICE_UNAVAILABLE);
}

static struct page serve_readiness(const struct page_request *request)
{
    if (request->verdict != GATE_PASSED) {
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
        return make_page(strdup("{\"error\":\"a shard does not answer\"}"),
                         MHD_HTTP_SERVICE_UNAVAILABLE);
    }
    return make_page(text, MHD_HTTP_OK);
}

static struct page serve_cluster(const struct page_request *request)
{
    return serve_json(status_cluster(request->broker));
}

static struct page serve_raft(const struct page_request *request)
{
    return serve_json(status_raft(request->broker));
}

static const struct route {
    const char *path;
    const char *content_type;
    struct page (*serve)(const struct page_request *request);
    bool is_for_strangers;
} routes[] = {
    {"/metrics", "text/plain; version=0.0.4", serve_metrics, false},
    {"/healthz", "text/plain", serve_health, true},
    {"/readyz", "text/plain", serve_readiness, true},
    {"/v1/cluster", "application/json", serve_cluster, false},
    {"/v1/raft", "application/json", serve_raft, false},
};

static const struct refusal {
    unsigned int status;
    const char *text;
} refusals[] = {
    [GATE_STRANGER] = {MHD_HTTP_UNAUTHORIZED, "authentication is missing or has failed\n"},
    [GATE_DENIED] = {MHD_HTTP_FORBIDDEN,
                     "reading needs Describe on the cluster, changing needs Alter\n"},
    [GATE_THROTTLED] = {MHD_HTTP_TOO_MANY_REQUESTS, "too many failed logins; wait a second\n"},
    [GATE_UNDECIDED] = {MHD_HTTP_SERVICE_UNAVAILABLE, "the broker cannot check users now\n"},
};

struct page page_serve(const struct page_request *request)
{
    bool has_passed = request->verdict == GATE_PASSED;
    for (size_t i = 0; request->only_reads && i < sizeof routes / sizeof routes[0]; i++) {
        if (strcmp(request->path, routes[i].path) == 0 &&
            (has_passed || routes[i].is_for_strangers)) {
            struct page page = routes[i].serve(request);
            page.content_type = routes[i].content_type;
            return page;
        }
    }
    if (!has_passed) {
        const struct refusal *refusal = &refusals[request->verdict];
        return make_page(strdup(refusal->text), refusal->status);
    }
    if (!request->only_reads) {
        return make_page(strdup("use GET\n"), MHD_HTTP_METHOD_NOT_ALLOWED);
    }
    return make_page(
        strdup("no such page; there are /metrics /healthz /readyz /v1/cluster /v1/raft\n"),
        MHD_HTTP_NOT_FOUND);
}
