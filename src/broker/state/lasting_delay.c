/* SPDX-License-Identifier: Apache-2.0
 *
 * lasting_delay.c -- see lasting_delay.h.
 */
#include "broker/state/lasting_delay.h"

#include "broker/state/fitness.h"

#include <string.h>

#define LATEST_SAMPLES 7
#define RECOVERY_LOOKS_MIN 40
#define RECOVERY_LOOKS_MAX (64 * RECOVERY_LOOKS_MIN)
#define RELAPSE_LOOKS 1200
#define THIRD (LASTING_DELAY_SAMPLES / 3 + 1)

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
    uint32_t frequent_ms = reached_by(samples_ms, THIRD, LASTING_DELAY_SAMPLES, steady_ms);
    uint32_t recent_ms = reached_by(samples_ms, 1, THIRD, 0);
    return frequent_ms < recent_ms ? frequent_ms : recent_ms;
}

/* A broker may be quick only because it leads nothing.  So it has to be twice as quick as the
 * threshold, and twice as long after each relapse. */
bool slowness_judge(struct slowness *slowness, uint64_t own_ms, uint64_t others_ms,
                    uint32_t onset_looks)
{
    bool was_slow = slowness->quick_looks < slowness->recovery_looks;
    own_ms *= was_slow ? 2 : 1;
    bool is_slower = own_ms >= FITNESS_SLOW_MS && own_ms >= FITNESS_SLOW_TIMES * others_ms;
    slowness->slow_looks = is_slower ? slowness->slow_looks + 1 : 0;
    if (slowness->slow_looks > (was_slow ? 0 : onset_looks)) {
        slowness->quick_looks = 0;
        if (slowness->recovery_looks == 0) {
            slowness->recovery_looks = RECOVERY_LOOKS_MIN;
        } else if (!was_slow && slowness->recovery_looks < RECOVERY_LOOKS_MAX) {
            slowness->recovery_looks *= 2;
        }
    } else if (++slowness->quick_looks == slowness->recovery_looks + RELAPSE_LOOKS) {
        *slowness = (struct slowness){.slow_looks = slowness->slow_looks};
    }
    return slowness->quick_looks < slowness->recovery_looks;
}
