/* SPDX-License-Identifier: Apache-2.0
 *
 * observer.c -- asks the brokers for the parts of a picture.
 */
#include "admin/picture/observer.h"

#include "admin/call/broker_call.h"
#include "admin/picture/picture_json.h"
#include "admin/picture/picture_layout.h"
#include "admin/picture/picture_metrics.h"
#include "base/memory.h"

#include <microhttpd.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>

#define WAIT_MS 1000
#define EARLY_MS 200 /* a visitor that comes every refresh_ms always gets a new picture */

struct view {
    bool surveys_all;
    struct picture *picture; /* NULL: none yet */
    bool has_failed;         /* the picture is old, and serves only the counters of the next one */
    int64_t stale_ms;
};

struct observer {
    struct broker *broker;
    time_t start_time;
    _Atomic bool is_expired;
    pthread_mutex_t mutex; /* for the fields below */
    struct view cluster;
    struct view own;
    struct history *history;
};

static int64_t clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* ---- Making a picture ---- */

static struct broker_call survey_call(const struct picture_broker *broker)
{
    struct survey_broker_request request;
    struct wire_writer body;
    survey_broker_request_init(&request);
    wire_writer_init(&body, 8);
    survey_broker_request_encode(&request, broker->survey_version, &body);
    return (struct broker_call){
        .broker_id = broker->id,
        .type = SURVEY_BROKER_TYPE,
        .version = broker->survey_version,
        .body = wire_writer_take(&body),
    };
}

static void survey(const struct observer *observer, struct picture *picture, bool surveys_all)
{
    struct broker_call *calls = picture_allocate(picture, picture->broker_count, sizeof *calls);
    size_t count = 0;
    for (size_t i = 0; i < picture->broker_count; i++) {
        struct picture_broker *broker = &picture->brokers[i];
        if (broker->id == picture->own_id ||
            (surveys_all && broker->is_live && !broker->is_too_old)) {
            calls[count++] = survey_call(broker);
        } else if (surveys_all) {
            broker->answer = broker->is_live ? ANSWER_TOO_OLD : ANSWER_DOWN;
        }
    }
    if (count > 0) {
        broker_calls_run(observer->broker, NULL, calls, count, WAIT_MS);
    }
    for (size_t i = 0; i < count; i++) {
        struct picture_broker *broker = picture_broker(picture, calls[i].broker_id);
        if (calls[i].outcome == RELAY_ANSWERED) {
            picture_take_survey(picture, broker, calls[i].response);
        } else {
            broker->answer = calls[i].outcome == RELAY_TOO_OLD ? ANSWER_TOO_OLD : ANSWER_SILENT;
        }
    }
}

static void measure_lag(const struct observer *observer, struct picture *picture,
                        const struct picture *before)
{
    const struct lag_question *questions = picture_ask_lag(picture, before);
    struct broker_call *calls = picture_allocate(picture, picture->broker_count, sizeof *calls);
    size_t count = 0;
    for (size_t i = 0; i < picture->broker_count; i++) {
        if (questions[i].count > 0) {
            calls[count++] = (struct broker_call){
                .broker_id = picture->brokers[i].id,
                .type = MEASURE_LAG_TYPE,
                .body = lag_question_encode(&questions[i]),
            };
        }
    }
    if (count > 0) {
        broker_calls_run(observer->broker, NULL, calls, count, WAIT_MS);
    }
    for (size_t i = 0; i < count; i++) {
        const struct picture_broker *broker = picture_broker(picture, calls[i].broker_id);
        picture_take_lag(picture, &questions[broker - picture->brokers], calls[i].response);
        buf_release(calls[i].response);
    }
    picture_sum_lag(picture);
}

/* Returns NULL when a shard of this broker does not answer. */
static struct picture *make_picture(const struct observer *observer, const struct view *view)
{
    struct picture *picture = picture_layout(observer->broker);
    if (picture == NULL) {
        return NULL;
    }
    picture->clock_ms = clock_ms();
    survey(observer, picture, view->surveys_all);
    const struct picture_broker *own = picture_broker(picture, picture->own_id);
    if (!view->surveys_all && own != NULL && own->answer != ANSWER_GIVEN) {
        picture_free(picture); /* the picture behind it would count all traffic once more */
        return NULL;
    }
    picture_sum(picture, view->picture);
    measure_lag(observer, picture, view->picture);
    return picture;
}

/* Returns false as make_picture() and sight_decide() fail.  A slow picture serves from its end on,
 * so that the visitors who have queued behind it need not wait again. */
static bool look(struct observer *observer, struct view *view, const struct client *visitor,
                 struct sight *sight)
{
    if (clock_ms() >= view->stale_ms) {
        struct picture *picture = make_picture(observer, view);
        view->has_failed = picture == NULL;
        view->stale_ms =
            clock_ms() - EARLY_MS + (picture != NULL ? picture_refresh_ms(picture) : WAIT_MS);
        if (picture != NULL) {
            picture_free(view->picture);
            view->picture = picture;
        }
    }
    return !view->has_failed && sight_decide(sight, view->picture, observer->broker, visitor);
}

/* ---- Answers ---- */

char *observer_answer(struct observer *observer, const struct observer_question *question,
                      unsigned int *http_status, size_t *length)
{
    struct sight sight = {0};
    char *text = NULL;
    pthread_mutex_lock(&observer->mutex);
    if (atomic_exchange(&observer->is_expired, false)) {
        observer->cluster.stale_ms = 0;
    }
    bool sees = look(observer, &observer->cluster, question->visitor, &sight);
    if (sees) {
        history_add(observer->history, sight.picture);
        text = picture_json(&sight, observer->history, question->path, question->name);
    }
    pthread_mutex_unlock(&observer->mutex);
    memory_free(sight.rights);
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

void observer_print_metrics(struct observer *observer, const struct client *visitor, FILE *out)
{
    struct sight sight = {0};
    pthread_mutex_lock(&observer->mutex);
    picture_metrics_print(out, look(observer, &observer->own, visitor, &sight) ? &sight : NULL);
    pthread_mutex_unlock(&observer->mutex);
    memory_free(sight.rights);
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
    observer->cluster.surveys_all = true;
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
    picture_free(observer->cluster.picture);
    picture_free(observer->own.picture);
    history_free(observer->history);
    memory_free(observer);
}
