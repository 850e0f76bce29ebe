/* SPDX-License-Identifier: Apache-2.0
 *
 * certificate_watch.c -- see certificate_watch.h.
 */
#include "broker/peer/certificate_watch.h"

#include "base/list.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/config/identity.h"
#include "broker/state/broker_process.h"
#include "io/tls.h"

#include <inttypes.h>

#define WARNING_DAYS 30
#define REFRESH_NS 4000000000ULL

/* Rounds down: the last day of validity is day 0, and the first day after it is -1. */
static int64_t days_between(int64_t now_s, int64_t end_s)
{
    int64_t left_s = end_s - now_s;
    return left_s >= 0 ? left_s / SECONDS_PER_DAY
                       : -((-left_s + SECONDS_PER_DAY - 1) / SECONDS_PER_DAY);
}

int64_t certificate_days_left(const struct io_tls *tls, int64_t now_s)
{
    struct io_tls_validity validity = io_tls_validity(tls);
    return days_between(now_s, validity.certificate_end_s < validity.ca_end_s
                                   ? validity.certificate_end_s
                                   : validity.ca_end_s);
}

static bool is_for_brokers(const struct certificate_files *files)
{
    return files->listener->purpose == LISTENER_FOR_BROKERS;
}

static void warn_of_end(const struct certificate_files *files, const char *path, int64_t end_s,
                        int64_t now_s)
{
    const char *way = is_for_brokers(files) ? " with flotilla cert --renew" : "";
    int64_t days = days_between(now_s, end_s);
    if (end_s <= now_s) {
        trace_warn("Certificate %s has expired, and %s: renew it%s and replace the file", path,
                   is_for_brokers(files) ? "brokers can no longer connect to each other"
                                         : "clients can no longer connect",
                   way);
    } else if (days < WARNING_DAYS) {
        trace_warn("Certificate %s expires in %" PRId64 " days: renew it%s and replace the file",
                   path, days, way);
    }
}

/* ---- Renewed files ---- */

static void refresh(struct io_work *work)
{
    struct certificate_watch *watch = container_of(work, struct certificate_watch, work);
    for (size_t i = 0; i < watch->count; i++) {
        struct certificate_files *files = &watch->files[i];
        files->refreshed =
            io_tls_refresh(files->tls, &files->options, files->error, sizeof files->error);
    }
}

static void deliver_renewed(struct shard *shard, struct shard_message *message)
{
    (void)message;
    io_streams_verify_again(shard_loop(shard));
}

static void report(struct certificate_watch *watch, struct certificate_files *files)
{
    int64_t now_s = io_wall_ms(watch->loop) / 1000;
    if (files->refreshed == IO_TLS_RENEWED) {
        int64_t days = certificate_days_left(files->tls, now_s);
        if (is_for_brokers(files)) {
            trace_info("New connections between brokers use the changed certificate files, which "
                       "are valid for %" PRId64 " days",
                       days);
        } else {
            trace_info("New connections to listener %s use the changed certificate files, which "
                       "are valid for %" PRId64 " days",
                       files->listener->name, days);
        }
        files->warn_ns = 0;
        for (uint32_t i = 0; i < watch->broker->shard_count; i++) {
            shard_post_from_outside(shards_get(watch->broker->shards, i), &watch->renewed[i]);
        }
    } else if (files->refreshed == IO_TLS_REFUSED) {
        trace_warn("The changed certificate files have a fault, so the broker keeps using the old "
                   "ones: %s",
                   files->error);
    }
    if (io_now_ns(watch->loop) >= files->warn_ns) {
        struct io_tls_validity validity = io_tls_validity(files->tls);
        warn_of_end(files, files->listener->tls_certificate, validity.certificate_end_s, now_s);
        warn_of_end(files, files->listener->tls_ca, validity.ca_end_s, now_s);
        if (validity.extra_end_s <= now_s) {
            trace_warn("The chain in %s holds an expired certificate of an authority, which only "
                       "peers without a newer one need: remove or replace that certificate",
                       files->listener->tls_certificate);
        }
        files->warn_ns = io_now_ns(watch->loop) + SECONDS_PER_DAY * NS_PER_SECOND;
    }
}

static void refreshed(struct io_work *work)
{
    struct certificate_watch *watch = container_of(work, struct certificate_watch, work);
    for (size_t i = 0; i < watch->count; i++) {
        report(watch, &watch->files[i]);
    }
    io_timer_start(watch->loop, &watch->timer,
                   io_now_ns(watch->loop) + (watch->is_hurried ? 0 : REFRESH_NS));
}

static void refresh_due(struct io_timer *timer)
{
    struct certificate_watch *watch = container_of(timer, struct certificate_watch, timer);
    watch->is_hurried = false;
    io_work_submit(watch->loop, &watch->work);
}

static void deliver_hurry(struct shard *shard, struct shard_message *message)
{
    (void)shard;
    struct certificate_watch *watch = container_of(message, struct certificate_watch, hurry);
    watch->is_hurried = true;
    if (io_timer_is_running(&watch->timer)) {
        io_timer_start(watch->loop, &watch->timer, io_now_ns(watch->loop));
    }
}

void certificate_watch_hurry(struct certificate_watch *watch)
{
    shard_post_from_outside(shards_get(watch->broker->shards, 0), &watch->hurry);
}

/* ---- Start and end ---- */

/* A broker without peers needs no certificate URI, because no peer checks it. */
static bool knows_others(const struct broker_config *config)
{
    return config->controller_count > 1 || config->controllers[0].id != config->broker_id;
}

struct io_tls_options certificate_options(const struct broker_config *config,
                                          const struct listener_config *listener)
{
    struct io_tls_options options = {
        .ca_path = *listener->tls_ca != 0 ? listener->tls_ca : NULL,
        .certificate_path = listener->tls_certificate,
        .key_path = listener->tls_key,
        .verify_peer = listener->client_certificates != LISTENER_CERTIFICATES_NONE,
        .admits_anonymous = listener->client_certificates == LISTENER_CERTIFICATES_WANTED,
    };
    if (listener->purpose == LISTENER_FOR_BROKERS && knows_others(config)) {
        identity_uri(options.certificate_uri, config->cluster_name, config->broker_id);
    }
    return options;
}

static bool load(struct certificate_watch *watch, const struct listener_config *listener,
                 struct io_tls **tls, char *error, size_t error_size)
{
    if (!listener_has_tls(listener)) {
        return true;
    }
    const struct broker_config *config = watch->broker->config;
    struct certificate_files *files = &watch->files[watch->count++];
    files->listener = listener;
    files->options = certificate_options(config, listener);
    *tls = files->tls = io_tls_new(&files->options, error, error_size);
    return *tls != NULL;
}

bool certificate_watch_start(struct certificate_watch *watch, struct broker *broker, char *error,
                             size_t error_size)
{
    const struct broker_config *config = broker->config;
    watch->broker = broker;
    watch->loop = shard_loop(shards_get(broker->shards, 0));
    watch->work.run = refresh;
    watch->work.done = refreshed;
    watch->hurry.deliver = deliver_hurry;
    for (size_t i = 0; i < SHARDS_MAX; i++) {
        watch->renewed[i].deliver = deliver_renewed;
    }
    io_timer_init(&watch->timer, refresh_due);
    size_t clients = config->client_listener_count;
    const struct listener_config *registry = broker_config_registry_listener(config);
    bool good =
        load(watch, &config->listeners[clients], &broker->peer_tls, error, error_size) &&
        load(watch, broker_config_admin_listener(config), &broker->admin_tls, error, error_size) &&
        (registry == NULL || load(watch, registry, &broker->registry_tls, error, error_size));
    for (size_t i = 0; good && i < clients; i++) {
        good =
            load(watch, &config->listeners[i], &broker->client_listeners[i].tls, error, error_size);
    }
    if (good && watch->count > 0) {
        io_timer_start(watch->loop, &watch->timer, io_now_ns(watch->loop));
    }
    return good;
}

void certificate_watch_free(struct certificate_watch *watch)
{
    for (size_t i = 0; i < watch->count; i++) {
        io_tls_free(watch->files[i].tls);
    }
}
