/* SPDX-License-Identifier: Apache-2.0
 *
 * quota.c -- see quota.h.
 *
 * Kafka measures rates over a window of ten seconds, and delays a client by the time that the quota
 * needs for the excess.  Here an account may owe ten seconds of its quota, and any debt beyond that
 * is the delay.  A burst gets the same delay both ways.
 */
#include "broker/quota/quota.h"

#include "base/assert.h"
#include "base/big_endian.h"
#include "broker/quota/quota_ledger.h"
#include "broker/state/broker_process.h"
#include "cluster/quota.h"

#include <string.h>

#define WINDOW_SECONDS 10
#define WINDOW_NS (WINDOW_SECONDS * NS_PER_SECOND)
#define BYTES_DELAY_NS_MAX (300 * NS_PER_SECOND)
/* As in Kafka: a pause of the machine inside a request must not cost the client its session. */
#define TIME_DELAY_NS_MAX NS_PER_SECOND
/* Kafka's token bucket holds controller.quota.window.num seconds of the rate. */
#define MUTATION_BURST_NS (11 * NS_PER_SECOND)
#define MUTATION_DEBT_NS_MAX (NS_PER_SECOND * 3600 * 24 * 30)
/* Bounds the time for which a connection is muted.  The rest of the debt stays. */
#define MUTATION_DELAY_NS_MAX (300 * NS_PER_SECOND)
#define USER_PREFIX "User:"

/* ---- Meters ---- */

/* The value is a part of the account's name, so a changed quota begins without debt. */
static struct quota_meter meter_of_value(const struct broker_shard *shard,
                                         enum cluster_quota_key key, double value)
{
    return (struct quota_meter){
        .account = quota_ledger_account(shard->broker->quota_ledger, key, &value, sizeof value),
        .per_second = key == CLUSTER_QUOTA_REQUEST_PERCENTAGE ? value / 100 * NS_PER_SECOND : value,
    };
}

static uint64_t account_of_name(const struct broker_shard *shard, uint64_t parent,
                                enum cluster_entity_type type, struct wire_string name)
{
    return quota_ledger_account(shard->broker->quota_ledger, parent + type, name.data,
                                name.length > 0 ? (size_t)name.length : 0);
}

static struct quota_meter meter_of_client(const struct broker_shard *shard,
                                          enum cluster_quota_key key, struct wire_string user,
                                          struct wire_string client_id)
{
    struct cluster_quota_limit limit =
        cluster_quota_of_client(shard->metadata, key, user, client_id);
    if (limit.value == 0) {
        return (struct quota_meter){0};
    }
    struct quota_meter meter = meter_of_value(shard, key, limit.value);
    if (limit.is_per_user) {
        meter.account = account_of_name(shard, meter.account, CLUSTER_ENTITY_USER, user);
    }
    if (limit.is_per_client_id) {
        meter.account = account_of_name(shard, meter.account, CLUSTER_ENTITY_CLIENT_ID, client_id);
    }
    return meter;
}

/* Rounds up, so that a client that has waited is within its quota. */
static uint32_t delay_of_debt_ms(uint64_t debt_ns)
{
    return debt_ns > WINDOW_NS ? (uint32_t)((debt_ns - WINDOW_NS + NS_PER_MS - 1) / NS_PER_MS) : 0;
}

static uint32_t meter_delay_ms(const struct broker_shard *shard, struct quota_meter meter)
{
    if (meter.account == 0) {
        return 0;
    }
    return delay_of_debt_ms(
        quota_ledger_debt_ns(shard->broker->quota_ledger, meter.account, io_now_ns(shard->loop)));
}

/* Returns the debt after the charge. */
static uint64_t meter_add_debt(struct broker_shard *shard, struct quota_meter meter,
                               uint64_t amount, uint64_t debt_ns_max)
{
    double cost_ns = (double)amount * NS_PER_SECOND / meter.per_second;
    return quota_ledger_charge(shard->broker->quota_ledger, meter.account, io_now_ns(shard->loop),
                               cost_ns < (double)debt_ns_max ? (uint64_t)cost_ns : debt_ns_max,
                               debt_ns_max, &shard->stats.quota.accounts_evicted);
}

/* Returns the delay after the charge, in milliseconds. */
static uint32_t meter_charge(struct broker_shard *shard, struct quota_meter meter, uint64_t amount,
                             uint64_t delay_ns_max)
{
    if (meter.account == 0) {
        return 0;
    }
    return delay_of_debt_ms(meter_add_debt(shard, meter, amount, WINDOW_NS + delay_ns_max));
}

/* ---- Request time ---- */

void quota_work_begin(struct broker_shard *shard, struct quota_meter time)
{
    if (time.account != 0) {
        shard->quota_stopwatch = (struct quota_stopwatch){time, io_clock_ns(shard->loop)};
    }
}

/* Charges the time so far.  The stopwatch runs on. */
static void charge_work(struct broker_shard *shard)
{
    struct quota_stopwatch *stopwatch = &shard->quota_stopwatch;
    if (stopwatch->meter.account != 0) {
        uint64_t now_ns = io_clock_ns(shard->loop);
        meter_charge(shard, stopwatch->meter, now_ns - stopwatch->started_ns, TIME_DELAY_NS_MAX);
        stopwatch->started_ns = now_ns;
    }
}

void quota_work_end(struct broker_shard *shard)
{
    charge_work(shard);
    shard->quota_stopwatch.meter.account = 0;
}

/* ---- Requests ---- */

static bool is_user(struct wire_string principal)
{
    const int32_t length = sizeof USER_PREFIX - 1;
    return principal.length >= length && memcmp(principal.data, USER_PREFIX, length) == 0;
}

static struct wire_string user_of_principal(struct wire_string principal)
{
    const int32_t length = sizeof USER_PREFIX - 1;
    require(is_user(principal));
    return (struct wire_string){principal.data + length, principal.length - length};
}

uint32_t quota_request_begin(struct broker_shard *shard, struct quota_use *use, int16_t type,
                             struct wire_string principal, struct wire_string client_id,
                             size_t frame_bytes)
{
    if (cluster_quota_count(shard->metadata) == 0) {
        return 0;
    }
    struct wire_string user = user_of_principal(principal);
    use->time = meter_of_client(shard, CLUSTER_QUOTA_REQUEST_PERCENTAGE, user, client_id);
    if (type == FETCH_TYPE || type == SHARE_FETCH_TYPE) {
        use->bytes_kind = QUOTA_FETCH;
        use->bytes = meter_of_client(shard, CLUSTER_QUOTA_CONSUMER_BYTE_RATE, user, client_id);
    } else if (type == PRODUCE_TYPE) {
        /* Charged on arrival, because a connection reads many requests before it answers one. */
        use->bytes_kind = QUOTA_PRODUCE;
        use->bytes = meter_of_client(shard, CLUSTER_QUOTA_PRODUCER_BYTE_RATE, user, client_id);
        use->bytes_delay_ms = meter_charge(shard, use->bytes, frame_bytes, BYTES_DELAY_NS_MAX);
    }
    return use->bytes_delay_ms;
}

/* In a forwarded response, the position comes from another broker. */
static bool has_delay_field(const struct wire_writer *response)
{
    return response != NULL && response->throttle_end >= sizeof(int32_t) &&
           response->throttle_end <= wire_writer_length(response);
}

static uint32_t read_delay_ms(const struct wire_writer *response)
{
    if (!has_delay_field(response)) {
        return 0;
    }
    const uint8_t *field = response->buf->data + response->throttle_end - sizeof(int32_t);
    uint64_t delay_ms = big_endian_get(field, sizeof(int32_t));
    return delay_ms <= MUTATION_DELAY_NS_MAX / NS_PER_MS ? (uint32_t)delay_ms : 0;
}

static void report_delay(struct broker_shard *shard, struct wire_writer *response,
                         enum quota_kind kind, uint32_t delay_ms)
{
    counter_add(&shard->stats.quota.throttled_requests[kind], 1);
    counter_add(&shard->stats.quota.throttled_ms[kind], delay_ms);
    if (has_delay_field(response)) {
        wire_patch_int32(response, response->throttle_end - sizeof(int32_t), (int32_t)delay_ms);
    }
}

uint32_t quota_request_end(struct broker_shard *shard, const struct quota_use *use,
                           struct wire_writer *response)
{
    uint32_t mutation_ms = read_delay_ms(response);
    if (use->bytes.account == 0 && use->time.account == 0 && mutation_ms == 0) {
        return 0;
    }
    uint32_t bytes_ms = use->bytes_delay_ms;
    if (use->bytes_kind == QUOTA_FETCH && response != NULL && bytes_ms == 0) {
        size_t bytes = wire_writer_length(response) + response->spliced_bytes;
        bytes_ms = meter_charge(shard, use->bytes, bytes, BYTES_DELAY_NS_MAX);
    }
    charge_work(shard);
    /* As in Kafka, request time does not delay a Produce with acks=0. */
    uint32_t time_ms = response != NULL ? meter_delay_ms(shard, use->time) : 0;
    if (mutation_ms > time_ms) {
        report_delay(shard, response, QUOTA_MUTATION, mutation_ms);
        return mutation_ms;
    }
    if (time_ms > bytes_ms) {
        report_delay(shard, response, QUOTA_REQUEST, time_ms);
    } else if (bytes_ms > 0) {
        report_delay(shard, response, use->bytes_kind, bytes_ms);
    }
    /* The bytes of a Produce have muted the connection on arrival. */
    return use->bytes_kind == QUOTA_FETCH && bytes_ms > time_ms ? bytes_ms : time_ms;
}

/* ---- Fetches ---- */

uint64_t quota_fetch_bytes_max(const struct quota_use *use, uint64_t requested_bytes)
{
    double window_bytes = use->bytes.per_second * WINDOW_SECONDS;
    return use->bytes.account != 0 && window_bytes < (double)requested_bytes
               ? (uint64_t)window_bytes
               : requested_bytes;
}

bool quota_withholds_fetch(const struct broker_shard *shard, struct quota_use *use)
{
    use->bytes_delay_ms = meter_delay_ms(shard, use->bytes);
    return use->bytes_delay_ms > 0;
}

/* ---- Mutations ---- */

struct quota_mutations quota_mutations_find(const struct broker_shard *shard,
                                            struct wire_string principal,
                                            struct wire_string client_id, bool may_refuse)
{
    struct quota_mutations mutations = {.may_refuse = may_refuse};
    if (is_user(principal)) {
        mutations.meter = meter_of_client(shard, CLUSTER_QUOTA_CONTROLLER_MUTATION_RATE,
                                          user_of_principal(principal), client_id);
    }
    return mutations;
}

/* As in Kafka, a bucket that is not overdrawn admits a topic of any size, and only the next topic
 * is refused and delayed.  A request that cannot be refused is delayed for its own excess. */
bool quota_mutations_charge(struct broker_shard *shard, struct quota_mutations *mutations,
                            uint32_t partition_count)
{
    struct quota_meter meter = mutations->meter;
    if (meter.account == 0) {
        return true;
    }
    uint64_t now_ns = io_now_ns(shard->loop);
    uint64_t debt_ns = quota_ledger_debt_ns(shard->broker->quota_ledger, meter.account, now_ns);
    if (mutations->may_refuse && debt_ns > MUTATION_BURST_NS) {
        mutations->delay_end_ns = now_ns + debt_ns - MUTATION_BURST_NS;
        return false;
    }
    debt_ns = meter_add_debt(shard, meter, partition_count, MUTATION_DEBT_NS_MAX);
    if (!mutations->may_refuse && debt_ns > MUTATION_BURST_NS) {
        mutations->delay_end_ns = now_ns + debt_ns - MUTATION_BURST_NS;
    }
    return true;
}

/* The time that the request has waited for its commits counts towards the delay. */
int32_t quota_mutations_delay_ms(const struct broker_shard *shard,
                                 const struct quota_mutations *mutations)
{
    uint64_t now_ns = io_now_ns(shard->loop);
    uint64_t left_ns = mutations->delay_end_ns > now_ns ? mutations->delay_end_ns - now_ns : 0;
    left_ns = left_ns < MUTATION_DELAY_NS_MAX ? left_ns : MUTATION_DELAY_NS_MAX;
    return (int32_t)((left_ns + NS_PER_MS - 1) / NS_PER_MS);
}

/* ---- Connections ---- */

bool quota_admits_connection(struct broker_shard *shard, const struct io_address *address)
{
    struct cluster_address host = cluster_address_from(address->family, address->bytes);
    double rate = cluster_quota_of_address(shard->metadata, &host);
    if (rate == 0) {
        return true;
    }
    struct quota_meter meter = meter_of_value(shard, CLUSTER_QUOTA_CONNECTION_CREATION_RATE, rate);
    const struct quota_ledger *ledger = shard->broker->quota_ledger;
    meter.account = quota_ledger_account(ledger, meter.account, host.bytes, sizeof host.bytes);
    uint64_t debt_ns = quota_ledger_debt_ns(ledger, meter.account, io_now_ns(shard->loop));
    if ((double)debt_ns + NS_PER_SECOND / rate > WINDOW_NS) {
        counter_add(&shard->stats.quota.connections_refused, 1);
        return false;
    }
    meter_charge(shard, meter, 1, 0);
    return true;
}
