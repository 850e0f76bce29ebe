/* SPDX-License-Identifier: Apache-2.0
 *
 * lasting_delay.c -- see lasting_delay.h.
 */
#include "broker/state/lasting_delay.h"

#include <string.h>

#define LATEST_SAMPLES 7

/* Returns the highest delay that `needed` of the latest `count` samples have reached, at least
 * min_ms. */
static uint32_t reached_by(const uint32_t *samples_ms, uint32_t needed, uint32_t count,
                           uint32_t min_ms)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t reaching = 0;
        for (uint32_t j = 0; samples_ms[i] > min_ms && j < count; j++) {
            reaching += samples_ms[j] >= samples_ms[i];
        }
        min_ms = reaching >= needed ? samples_ms[i] : min_ms;
    }
    return min_ms;
}

uint32_t lasting_delay_add(struct lasting_delay *delay, uint64_t sample_ns)
{
    uint32_t *samples_ms = delay->samples_ms;
    uint64_t ms = sample_ns / 1000000;
    memmove(samples_ms + 1, samples_ms, (LASTING_DELAY_SAMPLES - 1) * sizeof *samples_ms);
    samples_ms[0] = ms < INT32_MAX ? (uint32_t)ms : INT32_MAX;
    uint32_t steady_ms = reached_by(samples_ms, LATEST_SAMPLES - 1, LATEST_SAMPLES, 0);
    return reached_by(samples_ms, LASTING_DELAY_SAMPLES / 3 + 1, LASTING_DELAY_SAMPLES, steady_ms);
}
