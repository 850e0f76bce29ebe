/* SPDX-License-Identifier: Apache-2.0
 *
 * lasting_delay.h -- tells a delay that lasts from a hiccup.
 *
 * Locality: its owner.
 */
#ifndef BROKER_STATE_LASTING_DELAY_H
#define BROKER_STATE_LASTING_DELAY_H

#include <stdint.h>

#define LASTING_DELAY_SAMPLES 7

/* Zeroed: no delay. */
struct lasting_delay {
    uint32_t samples_ms[LASTING_DELAY_SAMPLES];
    uint32_t next;
};

/* Adds a sample.  Returns the delay in ms that all but one of the latest samples have reached. */
static inline uint32_t lasting_delay_add(struct lasting_delay *delay, uint64_t sample_ns)
{
    uint64_t ms = sample_ns / 1000000;
    delay->samples_ms[delay->next] = ms < INT32_MAX ? (uint32_t)ms : INT32_MAX;
    delay->next = (delay->next + 1) % LASTING_DELAY_SAMPLES;
    uint32_t lowest = UINT32_MAX;
    uint32_t second = UINT32_MAX;
    for (uint32_t i = 0; i < LASTING_DELAY_SAMPLES; i++) {
        uint32_t sample = delay->samples_ms[i];
        second = sample < lowest ? lowest : sample < second ? sample : second;
        lowest = sample < lowest ? sample : lowest;
    }
    return second;
}

#endif
