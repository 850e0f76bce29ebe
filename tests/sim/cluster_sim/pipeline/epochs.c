/* SPDX-License-Identifier: Apache-2.0
 *
 * epochs.c -- see epochs.h.
 */
#include "cluster_sim/pipeline/epochs.h"

#include "broker/broker.h"
#include "broker/coordinator/coordinator.h"
#include "cluster_sim/cluster_sim.h"
#include "txn/txn_private.h"

static void spend(struct txn_entry *entry, int16_t epoch)
{
    enum txn_status status = txn_status_of(entry);
    bool is_idle =
        status == TXN_EMPTY || status == TXN_COMPLETE_COMMIT || status == TXN_COMPLETE_ABORT;
    if (is_idle && entry->state.producer_epoch < epoch) {
        entry->state.producer_epoch = epoch;
        entry->state.last_producer_epoch = -1;
    }
}

void epochs_spend(struct cluster_sim *sim, const char *transactional_id, int16_t epoch)
{
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            struct coordinator *coordinator;
            size_t position = 0;
            bool is_loading = false;
            while ((coordinator =
                        coordinator_next(broker_shard_at(broker, i), INTERNAL_TOPIC_TRANSACTIONS,
                                         &position, &is_loading)) != NULL) {
                struct txn_entry *entry = txn_entry_find(coordinator_enter(coordinator),
                                                         wire_string_from(transactional_id));
                if (entry != NULL) {
                    spend(entry, epoch);
                }
            }
        }
    }
}
