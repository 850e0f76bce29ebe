/* SPDX-License-Identifier: Apache-2.0
 *
 * history.c -- rings of samples.  Sample number n stands at n modulo HISTORY_SAMPLES in every ring.
 *
 * Lags are kept for each topic of a group, because HTTP clients may see only some of them.
 */
#include "admin/view/history.h"

#include "base/memory.h"

#include <stdio.h>
#include <string.h>

#define KEY_BYTES_MAX 768

struct series {
    uint64_t end; /* number of the sample behind its last value */
    double values[HISTORY_SAMPLES];
    char key[];
};

struct history {
    uint64_t first;
    uint64_t end;
    struct sample {
        int64_t time_ms;
        int64_t step;
        double rates[FLOWS];
    } samples[HISTORY_SAMPLES];
    struct map topics; /* key -> struct series, as the next field */
    struct map readings;
};

struct history *history_new(void)
{
    struct history *history = memory_allocate_zeroed(sizeof *history);
    map_init(&history->topics);
    map_init(&history->readings);
    return history;
}

/* Frees the series that have no value from sample first on, and clears the place of sample next. */
static void sweep(struct map *all, uint64_t first, uint64_t next)
{
    struct map kept;
    size_t position = 0;
    struct series *series = NULL;
    map_init(&kept);
    while ((series = map_next(all, &position)) != NULL) {
        if (series->end > first) {
            series->values[next % HISTORY_SAMPLES] = UNKNOWN;
            map_put_bytes(&kept, series->key, strlen(series->key), series);
        } else {
            memory_free(series);
        }
    }
    map_free(all);
    *all = kept;
}

void history_free(struct history *history)
{
    sweep(&history->topics, UINT64_MAX, 0);
    sweep(&history->readings, UINT64_MAX, 0);
    memory_free(history);
}

/* The first Raft group tells a topic from an earlier one of its name.  Returns the length, or 0
 * when the name of the group is too long. */
static size_t write_key(char key[KEY_BYTES_MAX], const struct view_topic *topic, const char *group)
{
    int length = snprintf(key, KEY_BYTES_MAX, "%llu %s",
                          (unsigned long long)topic->partitions[0].raft_group_id, group);
    return length < KEY_BYTES_MAX ? (size_t)length : 0;
}

static void put(const struct history *history, struct map *all, const struct view_topic *topic,
                const char *group, double value)
{
    char key[KEY_BYTES_MAX];
    size_t length = write_key(key, topic, group);
    struct series *series = map_get_bytes(all, key, length);
    if (series == NULL) {
        if (length == 0 || all->count == HISTORY_SERIES_MAX) {
            return;
        }
        series = memory_allocate(sizeof *series + length + 1);
        memcpy(series->key, key, length + 1);
        for (size_t i = 0; i < HISTORY_SAMPLES; i++) {
            series->values[i] = UNKNOWN;
        }
        map_put_bytes(all, series->key, length, series);
    }
    series->values[history->end % HISTORY_SAMPLES] = value;
    series->end = history->end + 1;
}

static const struct sample *sample_at(const struct history *history, size_t sample)
{
    return &history->samples[(history->first + sample) % HISTORY_SAMPLES];
}

void history_add(struct history *history, const struct cluster_view *view)
{
    int64_t step = view->clock_ms / HISTORY_STEP_MS;
    if (history_count(history) > 0 &&
        sample_at(history, history_count(history) - 1)->step == step) {
        return;
    }
    while (history_count(history) > 0 && sample_at(history, 0)->step <= step - HISTORY_SAMPLES) {
        history->first++;
    }
    sweep(&history->topics, history->first, history->end);
    sweep(&history->readings, history->first, history->end);
    struct sample *sample = &history->samples[history->end % HISTORY_SAMPLES];
    sample->time_ms = view->time_ms;
    sample->step = step;
    for (enum flow flow = 0; flow < FLOWS; flow++) {
        sample->rates[flow] = view_rate(view, &view->traffic, flow);
    }
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct view_topic *topic = &view->topics[i];
        put(history, &history->topics, topic, "",
            view_rate(view, &topic->traffic, FLOW_RECORDS_IN));
        for (const struct view_reading *each = topic->readings; each != NULL; each = each->next) {
            put(history, &history->readings, topic, each->group->name, (double)each->lag.records);
        }
    }
    history->end++;
}

size_t history_count(const struct history *history)
{
    return (size_t)(history->end - history->first);
}

int64_t history_time_ms(const struct history *history, size_t sample)
{
    return sample_at(history, sample)->time_ms;
}

double history_rate(const struct history *history, size_t sample, enum flow flow)
{
    return sample_at(history, sample)->rates[flow];
}

static void get(const struct history *history, const struct map *all,
                const struct view_topic *topic, const char *group, double values[HISTORY_SAMPLES])
{
    char key[KEY_BYTES_MAX];
    const struct series *series = map_get_bytes(all, key, write_key(key, topic, group));
    for (size_t i = 0; i < history_count(history); i++) {
        values[i] =
            series != NULL ? series->values[(history->first + i) % HISTORY_SAMPLES] : UNKNOWN;
    }
}

void history_of_topic(const struct history *history, const struct view_topic *topic,
                      double values[HISTORY_SAMPLES])
{
    get(history, &history->topics, topic, "", values);
}

void history_of_reading(const struct history *history, const struct view_reading *reading,
                        double values[HISTORY_SAMPLES])
{
    get(history, &history->readings, reading->topic, reading->group->name, values);
}
