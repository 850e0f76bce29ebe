/* SPDX-License-Identifier: Apache-2.0
 *
 * jwks_keeper.c -- a round of the keeper: download, then read and parse on the worker thread, then
 * publish.
 *
 * Invariant: either the timer runs or the work does.
 */
#include "broker/login/jwks_keeper.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/state/broker_process.h"
#include "io/download.h"
#include "io/file.h"

#include <stdio.h>
#include <string.h>

#define TICK_MS 1000
#define DOWNLOAD_TICK_MS 20
#define DOWNLOAD_MS_MAX 10000
/* The shortest time between two downloads that unauthenticated clients can cause. */
#define HURRY_MS 5000

struct shard_keys {
    _Atomic(struct jwks *) offered; /* the thread that swaps a set out owns its reference */
    struct jwks *in_use;
};

struct jwks_keeper {
    const struct broker_config *config;
    struct io_loop *loop;
    bool is_address;
    struct io_timer timer;
    struct io_work work;
    struct io_download *download;
    uint64_t download_start_ns;
    _Atomic bool is_hurried;
    _Atomic bool has_had_keys;

    struct buf *text;   /* of the keys in use */
    struct jwks *fresh; /* the round's result; NULL: no change */
    char error[256];    /* the round's failure; "": none */
    struct line_limit lines;
    struct counter key_count;
    struct counter failures;
    uint32_t shard_count;
    struct shard_keys shards[SHARDS_MAX];
};

static struct buf *read_text(struct jwks_keeper *keeper)
{
    struct buf *text = NULL;
    if (keeper->is_address) {
        text = io_download_end(keeper->download, keeper->error, sizeof keeper->error);
        keeper->download = NULL;
        return text;
    }
    int result = io_path_read_linked(keeper->config->oauth_jwks, JWKS_BYTES_MAX, &text);
    snprintf(keeper->error, sizeof keeper->error, "%s", result < 0 ? strerror(-result) : "");
    return result < 0 ? NULL : text;
}

static bool is_in_use(const struct jwks_keeper *keeper, const struct buf *text)
{
    return keeper->text != NULL && keeper->text->length_bytes == text->length_bytes &&
           memcmp(keeper->text->data, text->data, text->length_bytes) == 0;
}

static void read_keys(struct io_work *work)
{
    struct jwks_keeper *keeper = container_of(work, struct jwks_keeper, work);
    struct buf *text = read_text(keeper);
    if (text != NULL && !is_in_use(keeper, text)) {
        keeper->fresh = jwks_parse((const char *)text->data, text->length_bytes, keeper->error,
                                   sizeof keeper->error);
    }
    if (keeper->fresh != NULL) {
        buf_release(keeper->text);
        keeper->text = buf_reference(text);
    }
    buf_release(text);
}

/* Publishes an empty set too: the provider has then withdrawn all keys. */
static void publish(struct jwks_keeper *keeper)
{
    size_t count = jwks_count(keeper->fresh);
    for (uint32_t i = 0; i < keeper->shard_count; i++) {
        jwks_release(atomic_exchange(&keeper->shards[i].offered, jwks_reference(keeper->fresh)));
    }
    jwks_release(keeper->fresh);
    keeper->fresh = NULL;
    counter_set(&keeper->key_count, count);
    if (count == 0) {
        trace_warn("oauth_jwks has no key for signatures, so the broker refuses every token");
    } else {
        keeper->has_had_keys = true;
        trace_info("Took the keys of oauth_jwks: %zu for signatures", count);
    }
}

static void report_failure(struct jwks_keeper *keeper)
{
    uint64_t cause = line_limit_source(LINE_LIMIT_SOURCE, keeper->error, strlen(keeper->error));
    uint64_t missed;
    counter_add(&keeper->failures, 1);
    if (line_limit_allows_source(&keeper->lines, io_now_ns(keeper->loop), cause, &missed)) {
        trace_warn("cannot read oauth_jwks: %s; %s", keeper->error,
                   keeper->text != NULL ? "the old keys stay in use"
                                        : "the broker refuses every token until it can");
    }
}

static void schedule(struct jwks_keeper *keeper)
{
    uint64_t wait_ms = keeper->download != NULL ? DOWNLOAD_TICK_MS : TICK_MS;
    io_timer_start(keeper->loop, &keeper->timer, io_now_ns(keeper->loop) + wait_ms * NS_PER_MS);
}

static void end_round(struct io_work *work)
{
    struct jwks_keeper *keeper = container_of(work, struct jwks_keeper, work);
    if (keeper->fresh != NULL) {
        publish(keeper);
    } else if (keeper->error[0] != '\0') {
        report_failure(keeper);
    }
    schedule(keeper);
}

static void begin_download(struct jwks_keeper *keeper)
{
    const struct io_download_options options = {
        .url = keeper->config->oauth_jwks,
        .ca_path = keeper->config->oauth_jwks_ca,
        .bytes_max = JWKS_BYTES_MAX,
    };
    keeper->is_hurried = false;
    keeper->download_start_ns = io_now_ns(keeper->loop);
    keeper->download = io_download_begin(&options);
}

static void tick(struct io_timer *timer)
{
    struct jwks_keeper *keeper = container_of(timer, struct jwks_keeper, timer);
    if (!keeper->is_address ||
        (keeper->download != NULL && io_download_is_over(keeper->download))) {
        io_work_submit(keeper->loop, &keeper->work);
        return;
    }
    uint64_t age_ms = (io_now_ns(keeper->loop) - keeper->download_start_ns) / NS_PER_MS;
    bool is_urgent = keeper->is_hurried || keeper->error[0] != '\0';
    bool is_due =
        age_ms >= keeper->config->oauth_jwks_refresh_ms || (is_urgent && age_ms >= HURRY_MS);
    if (keeper->download == NULL && is_due) {
        begin_download(keeper);
    } else if (keeper->download != NULL && age_ms >= DOWNLOAD_MS_MAX) {
        io_download_interrupt(keeper->download);
    }
    schedule(keeper);
}

static bool is_address(const char *source)
{
    return strstr(source, "://") != NULL;
}

/* Prepares the downloads from an address, or reads the keys of a file into fresh. */
static bool try_source(struct jwks_keeper *keeper, char *error, size_t error_size)
{
    if (keeper->is_address) {
        const char *fault = io_download_prepare(keeper->config->oauth_jwks);
        if (fault != NULL) {
            snprintf(error, error_size, "oauth_jwks: %s", fault);
        }
        return fault == NULL;
    }
    read_keys(&keeper->work);
    if (jwks_count(keeper->fresh) == 0) {
        snprintf(error, error_size, "oauth_jwks %s: %s", keeper->config->oauth_jwks,
                 keeper->fresh == NULL
                     ? keeper->error
                     : "the set has no key for signatures (RSA of 2048 to 8192 bits, or EC)");
        return false;
    }
    return true;
}

bool jwks_keeper_check(const struct broker_config *config, char *error, size_t error_size)
{
    struct jwks_keeper *keeper = memory_allocate_zeroed(sizeof *keeper);
    keeper->config = config;
    keeper->is_address = is_address(config->oauth_jwks);
    bool good = *config->oauth_jwks == 0 || try_source(keeper, error, error_size);
    jwks_keeper_free(keeper);
    return good;
}

bool jwks_keeper_start(struct broker *broker, char *error, size_t error_size)
{
    const char *source = broker->config->oauth_jwks;
    if (source == NULL || source[0] == '\0') {
        return true;
    }
    struct jwks_keeper *keeper = memory_allocate_zeroed(sizeof *keeper);
    broker->token_keys = keeper;
    keeper->config = broker->config;
    keeper->loop = shard_loop(shards_get(broker->shards, 0));
    keeper->shard_count = broker->shard_count;
    keeper->is_address = is_address(source);
    keeper->work = (struct io_work){.run = read_keys, .done = end_round};
    list_node_init(&keeper->work.node);
    io_timer_init(&keeper->timer, tick);
    if (!try_source(keeper, error, error_size)) {
        return false;
    }
    if (keeper->is_address) {
        begin_download(keeper);
        schedule(keeper);
    } else {
        end_round(&keeper->work);
    }
    return true;
}

void jwks_keeper_free(struct jwks_keeper *keeper)
{
    if (keeper == NULL) {
        return;
    }
    if (keeper->download != NULL) {
        io_download_interrupt(keeper->download);
        buf_release(read_text(keeper));
    }
    for (uint32_t i = 0; i < keeper->shard_count; i++) {
        jwks_release(keeper->shards[i].offered);
        jwks_release(keeper->shards[i].in_use);
    }
    jwks_release(keeper->fresh);
    buf_release(keeper->text);
    memory_free(keeper);
}

struct jwks *jwks_keeper_keys(struct broker_shard *shard)
{
    if (shard->broker->token_keys == NULL) {
        return NULL;
    }
    struct shard_keys *keys = &shard->broker->token_keys->shards[broker_shard_id(shard)];
    struct jwks *offered = atomic_exchange(&keys->offered, NULL);
    if (offered != NULL) {
        jwks_release(keys->in_use);
        keys->in_use = offered;
    }
    return keys->in_use;
}

void jwks_keeper_hurry(struct broker_shard *shard)
{
    if (shard->broker->token_keys != NULL) {
        shard->broker->token_keys->is_hurried = true;
    }
}

bool jwks_keeper_lacks_keys(const struct broker *broker)
{
    const struct broker_config *config = broker->config;
    bool takes_tokens = false;
    for (size_t i = 0; i < config->listener_count; i++) {
        takes_tokens |= (config->listeners[i].sasl & LISTENER_SASL_OAUTHBEARER) != 0;
    }
    return takes_tokens && broker->token_keys != NULL &&
           jwks_keeper_key_count(broker->token_keys) == 0;
}

bool jwks_keeper_awaits_first_keys(const struct broker *broker)
{
    return jwks_keeper_lacks_keys(broker) && !broker->token_keys->has_had_keys;
}

uint64_t jwks_keeper_key_count(const struct jwks_keeper *keeper)
{
    return counter_read(&keeper->key_count);
}

uint64_t jwks_keeper_failures(const struct jwks_keeper *keeper)
{
    return counter_read(&keeper->failures);
}
