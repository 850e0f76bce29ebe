/* SPDX-License-Identifier: Apache-2.0
 *
 * observer.c -- asks the brokers for the parts of a cluster view.
 */
#include "admin/view/observer.h"

#include "admin/call/broker_call.h"
#include "admin/view/view_json.h"
#include "admin/view/view_layout.h"
#include "admin/view/view_metrics.h"
#include "base/memory.h"
#include "io/clock.h"
#include "wire/measure_lag.h"

#include <microhttpd.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>

#define WAIT_MS 1000
#define EARLY_MS 200 /* an HTTP client that comes every refresh_ms always gets a new view */

struct view_cache {
    bool asks_all;
    struct cluster_view *view; /* NULL: none yet */
    bool has_failed;           /* the view is old, and serves only the counters of the next one */
    int64_t stale_ms;
};

struct observer {
    struct broker *broker;
    time_t start_time;
    _Atomic bool is_expired;
    pthread_mutex_t mutex; /* for the fields below */
    struct view_cache cluster;
    struct view_cache own;
    struct history *history;
};

/* ---- Making a view ---- */

static struct broker_call report_call(const struct view_broker *broker, bool is_whole)
{
    const struct survey_broker_request request = {
        .omits_groups = !is_whole, .omits_replicas = !is_whole, .with_backlogs = true};
    struct wire_writer body;
    wire_writer_init(&body, 8);
    survey_broker_request_encode(&request, broker->report_version, &body);
    return (struct broker_call){
        .broker_id = broker->id,
        .type = SURVEY_BROKER_TYPE,
        .version = broker->report_version,
        .body = wire_writer_take(&body),
    };
}

static void collect_reports(const struct observer *observer, struct cluster_view *view,
                            bool asks_all)
{
    struct broker_call *calls = view_allocate(view, view->broker_count, sizeof *calls);
    size_t count = 0;
    for (size_t i = 0; i < view->broker_count; i++) {
        struct view_broker *broker = &view->brokers[i];
        if (broker->id == view->own_id || (asks_all && broker->is_live)) {
            calls[count++] = report_call(broker, true);
        } else if (asks_all) {
            broker->report_state = REPORT_DOWN;
        }
    }
    broker_calls_run(observer->broker, NULL, calls, count, WAIT_MS);
    for (size_t i = 0; i < count; i++) {
        struct view_broker *broker = view_broker(view, calls[i].broker_id);
        if (calls[i].error == WIRE_ERROR_NONE) {
            view_take_report(view, broker, calls[i].response);
        } else {
            broker->report_state = REPORT_SILENT;
        }
    }
}

static void collect_backlogs(const struct observer *observer, struct cluster_view *view)
{
    const bool *is_asked = view_ask_backlogs(view);
    struct broker_call *calls = view_allocate(view, view->broker_count, sizeof *calls);
    size_t count = 0;
    for (size_t i = 0; i < view->broker_count; i++) {
        if (is_asked[i]) {
            calls[count++] = report_call(&view->brokers[i], false);
        }
    }
    broker_calls_run(observer->broker, NULL, calls, count, WAIT_MS);
    for (size_t i = 0; i < count; i++) {
        view_take_backlogs(view, view_broker(view, calls[i].broker_id), calls[i].response);
    }
}

static void measure_lag(const struct observer *observer, struct cluster_view *view,
                        const struct cluster_view *before)
{
    const struct lag_question *questions = view_ask_lag(view, before);
    struct broker_call *calls = view_allocate(view, view->broker_count, sizeof *calls);
    size_t count = 0;
    for (size_t i = 0; i < view->broker_count; i++) {
        if (questions[i].count > 0) {
            calls[count++] = (struct broker_call){
                .broker_id = view->brokers[i].id,
                .type = MEASURE_LAG_TYPE,
                .version = MEASURE_LAG_VERSION_MAX,
                .body = lag_question_encode(&questions[i]),
            };
        }
    }
    broker_calls_run(observer->broker, NULL, calls, count, WAIT_MS);
    for (size_t i = 0; i < count; i++) {
        const struct view_broker *broker = view_broker(view, calls[i].broker_id);
        view_take_lag(view, &questions[broker - view->brokers], calls[i].response);
        buf_release(calls[i].response);
    }
    view_sum_lag(view);
}

/* Returns NULL when a shard of this broker does not answer. */
static struct cluster_view *make_view(const struct observer *observer,
                                      const struct view_cache *cache)
{
    struct cluster_view *view = view_layout(observer->broker);
    if (view == NULL) {
        return NULL;
    }
    view->clock_ms = io_monotonic_ms();
    collect_reports(observer, view, cache->asks_all);
    const struct view_broker *own = view_broker(view, view->own_id);
    if (!cache->asks_all && own != NULL && own->report_state != REPORT_GIVEN) {
        view_free(view); /* the view behind it would count all traffic once more */
        return NULL;
    }
    view_sum(view, cache->view);
    collect_backlogs(observer, view);
    measure_lag(observer, view, cache->view);
    view_sum_backlogs(view, cache->view);
    return view;
}

/* Returns false as make_view() and filtered_view_decide() fail.  A slow view serves from its end
 * on, so that the HTTP clients who have queued behind it need not wait again. */
static bool look(struct observer *observer, struct view_cache *cache,
                 const struct client *http_client, struct filtered_view *filtered)
{
    if (io_monotonic_ms() >= cache->stale_ms) {
        struct cluster_view *view = make_view(observer, cache);
        cache->has_failed = view == NULL;
        cache->stale_ms =
            io_monotonic_ms() - EARLY_MS + (view != NULL ? view_refresh_ms(view) : WAIT_MS);
        if (view != NULL) {
            view_free(cache->view);
            cache->view = view;
        }
    }
    return !cache->has_failed &&
           filtered_view_decide(filtered, cache->view, observer->broker, http_client);
}

/* ---- Answers ---- */

char *observer_respond(struct observer *observer, const struct observer_request *question,
                       unsigned int *http_status, size_t *length)
{
    struct filtered_view filtered = {0};
    char *text = NULL;
    pthread_mutex_lock(&observer->mutex);
    if (atomic_exchange(&observer->is_expired, false)) {
        observer->cluster.stale_ms = 0;
    }
    bool sees = look(observer, &observer->cluster, question->http_client, &filtered);
    if (sees) {
        history_add(observer->history, filtered.view);
        text = view_json(&filtered, observer->history, question->path, question->name);
    }
    pthread_mutex_unlock(&observer->mutex);
    memory_free(filtered.permissions);
    *http_status = MHD_HTTP_OK;
    if (text == NULL) {
        *http_status = sees ? MHD_HTTP_NOT_FOUND : MHD_HTTP_SERVICE_UNAVAILABLE;
        text = strdup(
            sees ? "{\"error\":\"nothing of this name is known, or you may not describe it\"}"
                 : "{\"error\":\"a shard does not answer\"}");
    }
    *length = text != NULL ? strlen(text) : 0;
    return text;
}

void observer_print_metrics(struct observer *observer, const struct client *http_client, FILE *out)
{
    struct filtered_view filtered = {0};
    pthread_mutex_lock(&observer->mutex);
    view_metrics_print(out,
                       look(observer, &observer->own, http_client, &filtered) ? &filtered : NULL);
    pthread_mutex_unlock(&observer->mutex);
    memory_free(filtered.permissions);
}

time_t observer_start_time(const struct observer *observer)
{
    return observer->start_time;
}

void observer_expire(struct observer *observer)
{
    observer->is_expired = true;
}

struct observer *observer_new(struct broker *broker)
{
    struct observer *observer = memory_allocate_zeroed(sizeof *observer);
    observer->broker = broker;
    observer->start_time = time(NULL);
    observer->cluster.asks_all = true;
    observer->history = history_new();
    pthread_mutex_init(&observer->mutex, NULL);
    return observer;
}

void observer_free(struct observer *observer)
{
    if (observer == NULL) {
        return;
    }
    pthread_mutex_destroy(&observer->mutex);
    view_free(observer->cluster.view);
    view_free(observer->own.view);
    history_free(observer->history);
    memory_free(observer);
}
