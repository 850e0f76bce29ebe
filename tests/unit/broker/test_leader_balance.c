/* SPDX-License-Identifier: Apache-2.0
 *
 * test_leader_balance.c -- tests when a shard transfers leadership.  Broker 1 leads one group that
 * prefers broker 2; the test sets the clock and the flushes.
 */
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/reconcile/leader_balance.h"
#include "broker/reconcile/leader_transfer.h"
#include "broker/state/broker_process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define UNUSED __attribute__((unused))

static uint64_t now_ns;
static struct io_timer *pass;
static struct log_stream_stats log_stats;
static uint32_t transfers;

uint64_t io_now_ns(UNUSED const struct io_loop *loop)
{
    return now_ns;
}

void io_timer_init(struct io_timer *timer, void (*fire)(struct io_timer *timer))
{
    timer->fire = fire;
    pass = timer;
}

void io_timer_start(UNUSED struct io_loop *loop, struct io_timer *timer, uint64_t deadline_ns)
{
    timer->deadline_ns = deadline_ns;
}

void io_timer_stop(UNUSED struct io_loop *loop, struct io_timer *timer)
{
    timer->deadline_ns = UINT64_MAX;
}

const struct log_stream_stats *replica_log_stats(UNUSED const struct replica_manager *manager)
{
    return &log_stats;
}

struct replica_group *replica_group_next(UNUSED struct replica_manager *manager, size_t *position)
{
    static max_align_t group;
    return (*position)++ == 0 ? (struct replica_group *)&group : NULL;
}

uint64_t replica_group_id(UNUSED const struct replica_group *group)
{
    return 1001;
}

struct applier_leadership replica_leadership(UNUSED const struct replica_group *group)
{
    return (struct applier_leadership){.is_leader = true, .leader = 1, .term = 1};
}

enum replica_result replica_transfer_leadership(UNUSED struct replica_group *group,
                                                uint32_t node_id)
{
    assert_int_equal(node_id, 2);
    transfers++;
    return REPLICA_OK;
}

bool cluster_group_find(UNUSED const struct cluster_metadata *metadata,
                        UNUSED uint64_t raft_group_id, const struct cluster_topic **topic,
                        uint32_t *partition)
{
    static struct cluster_partition only;
    static struct cluster_topic found = {.partitions = &only};
    *topic = &found;
    *partition = 0;
    return true;
}

uint32_t cluster_partition_preferred_leader(UNUSED const struct cluster_partition *partition)
{
    return 2;
}

const struct cluster_broker *cluster_broker_find(UNUSED const struct cluster_metadata *metadata,
                                                 UNUSED uint32_t id)
{
    static struct cluster_broker broker;
    return &broker;
}

enum fitness broker_fitness(const struct broker_shard *shard, uint32_t broker_id)
{
    return cluster_broker_find(shard->metadata, broker_id)->is_leaving ? FITNESS_LEAVING
                                                                       : FITNESS_FIT;
}

bool peer_link_has_held(UNUSED const struct peer_links *links, UNUSED uint32_t broker_id,
                        UNUSED uint64_t time_ns)
{
    return true;
}

bool leader_may_transfer_to(UNUSED const struct replica_group *group, UNUSED uint32_t broker_id)
{
    return true;
}

/* Lets time pass and returns the transfers in it.  flush_s: the duration of flushes that follow
 * each other; 0: the disk is idle. */
static uint32_t run(uint64_t seconds, uint64_t flush_s)
{
    transfers = 0;
    for (uint64_t i = 0; i < seconds; i++) {
        if (flush_s > 0 && i % flush_s == 0) {
            histogram_record(&log_stats.flush_us, flush_s * 1000000);
        }
        now_ns += 1000000000;
        if (pass->deadline_ns <= now_ns) {
            pass->fire(pass);
        }
    }
    return transfers;
}

static void test_slow_flushes_postpone_transfers(UNUSED void **state)
{
    static struct broker_config config = {.leader_balance = true, .election_ms = 1000};
    static struct broker_shard shard = {.broker_id = 1, .config = &config};
    leader_balance_service.make(&shard);
    leader_balance_service.start(&shard);
    assert_int_equal(run(3, 1), 3);
    assert_int_equal(run(60, 12), 0);
    assert_int_not_equal(run(15, 0), 0);
    assert_int_equal(run(1, 3600), 0); /* a disk that hung for an hour */
    assert_int_not_equal(run(32, 0), 0);
    leader_balance_service.stop(&shard);
    leader_balance_service.free(&shard);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_slow_flushes_postpone_transfers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
