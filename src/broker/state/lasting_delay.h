/* SPDX-License-Identifier: Apache-2.0
 *
 * lasting_delay.h -- tells a delay that lasts, or keeps returning, from a hiccup.
 *
 * Locality: its owner.
 */
#ifndef BROKER_STATE_LASTING_DELAY_H
#define BROKER_STATE_LASTING_DELAY_H

#include <stdbool.h>
#include <stdint.h>

#define LASTING_DELAY_SAMPLES 40

/* Zeroed: no delay. */
struct lasting_delay {
    uint32_t samples_ms[LASTING_DELAY_SAMPLES]; /* the newest first */
};

/* Adds a sample.  Returns the delay in ms that six of the latest seven samples have reached, or a
 * third of all, with one of the latest third among them. */
uint32_t lasting_delay_add(struct lasting_delay *delay, uint64_t sample_ns);

/* Zeroed: never slow. */
struct slowness {
    uint32_t recovery_looks; /* for which the broker must be quick again */
    uint32_t quick_looks;
    uint32_t slow_looks; /* in a row */
};

/* Called twice a second.  Returns true while a broker with this delay counts as slow.  The
 * verdict begins after onset_looks, in which a delay that strikes all brokers shows in others_ms
 * too. */
bool slowness_judge(struct slowness *slowness, uint64_t own_ms, uint64_t others_ms,
                    uint32_t onset_looks);

#endif
