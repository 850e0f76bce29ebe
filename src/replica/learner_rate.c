/* SPDX-License-Identifier: Apache-2.0
 *
 * learner_rate.c -- see learner_rate.h.
 */
#include "replica/learner_rate.h"

#include "base/assert.h"

void replica_set_learner_rate(struct replica_manager *manager, uint64_t bytes_per_second)
{
    if (bytes_per_second == manager->options.learner_bytes_per_second) {
        return;
    }
    /* The debt of a very low rate would outlast its correction by hours. */
    manager->options.learner_bytes_per_second = bytes_per_second;
    manager->learner_due_ns = 0;
    if (manager->options.learner_due_ns != NULL) {
        atomic_store(manager->options.learner_due_ns, 0);
    }
}

/* Brokers without a vote must not get their metadata late because a partition moves. */
bool learner_rate_applies(const struct replica_group *group, uint32_t broker_id)
{
    return group->manager->options.learner_bytes_per_second > 0 &&
           group->id != REPLICA_CONTROLLER_GROUP_ID &&
           raft_membership_has_learner(raft_membership(group->raft), broker_id);
}

uint64_t learner_rate_credit(struct replica_group *group, struct replica_peer *peer,
                             const struct raft_send *send)
{
    struct follower_account *account = send_window_account(group, peer);
    if (send->bytes_max == 0) { /* a probe: all that the learner has missed is backlog */
        account->credited_bytes = group->proposed_bytes;
    }
    return group->proposed_bytes > account->credited_bytes
               ? group->proposed_bytes - account->credited_bytes
               : 0;
}

/* A shard waits for its own bytes and for all that were sent before them, so shards take turns. */
void learner_rate_charge(struct replica_manager *manager, uint64_t bytes)
{
    require(bytes <= UINT64_MAX / 1000000000U);
    uint64_t rate = manager->options.learner_bytes_per_second;
    uint64_t cost_ns = rate > 0 ? bytes * 1000000000U / rate : 0;
    uint64_t now_ns = io_now_ns(manager->loop);
    _Atomic uint64_t *shared = manager->options.learner_due_ns;
    uint64_t due_ns = shared != NULL ? atomic_load(shared) : manager->learner_due_ns;
    do {
        manager->learner_due_ns = (due_ns > now_ns ? due_ns : now_ns) + cost_ns;
    } while (shared != NULL &&
             !atomic_compare_exchange_weak(shared, &due_ns, manager->learner_due_ns));
}
