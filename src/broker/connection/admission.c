/* SPDX-License-Identifier: Apache-2.0
 *
 * admission.c -- see admission.h.
 */
#include "broker/connection/admission.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/time_units.h"

#define LINE_PAUSE_NS 60000000000ull

uint32_t admission_slot(const struct io_address *address)
{
    size_t length = address->family == 4 ? 4 : 8;
    return (uint32_t)(hash_bytes(address->bytes, length) % ADMISSION_SLOTS);
}

enum admission_verdict admission_enter(struct admission *admission, uint32_t slot,
                                       uint32_t total_max, uint32_t address_max)
{
    require(slot < ADMISSION_SLOTS);
    if (atomic_fetch_add(&admission->total, 1) >= total_max) {
        atomic_fetch_sub(&admission->total, 1);
        return ADMISSION_TOTAL_REACHED;
    }
    if (atomic_fetch_add(&admission->by_address[slot], 1) >= address_max) {
        admission_leave(admission, slot);
        return ADMISSION_ADDRESS_REACHED;
    }
    return ADMISSION_GRANTED;
}

/* Takes cost_ns from a bucket unless more than lack_ns_max would then be lacking.  Returns that
 * lack in both cases. */
static uint64_t take(_Atomic uint64_t *full_ns, uint64_t cost_ns, uint64_t lack_ns_max,
                     uint64_t now_ns)
{
    uint64_t before_ns = atomic_load(full_ns);
    for (;;) {
        uint64_t lack_ns = (before_ns > now_ns ? before_ns - now_ns : 0) + cost_ns;
        if (lack_ns > lack_ns_max ||
            atomic_compare_exchange_weak(full_ns, &before_ns, now_ns + lack_ns)) {
            return lack_ns;
        }
    }
}

bool admission_pace_address(struct admission *admission, uint32_t slot, uint32_t per_second_max,
                            uint64_t now_ns)
{
    require(slot < ADMISSION_SLOTS && per_second_max > 0);
    uint64_t cost_ns = NS_PER_SECOND / per_second_max;
    return cost_ns == 0 || take(&admission->full_ns_by_address[slot], cost_ns, NS_PER_SECOND,
                                now_ns) <= NS_PER_SECOND;
}

uint64_t admission_pace(struct admission *admission, uint32_t per_second_max, uint64_t now_ns)
{
    require(per_second_max > 0);
    uint64_t cost_ns = NS_PER_SECOND / per_second_max;
    uint64_t next_ns =
        cost_ns > 0 ? take(&admission->full_ns, cost_ns, UINT64_MAX, now_ns) + cost_ns : 0;
    return next_ns > NS_PER_SECOND ? next_ns - NS_PER_SECOND : 0;
}

bool admission_tells(struct admission *admission, enum admission_verdict verdict, uint64_t now_ns,
                     uint64_t *missed)
{
    require(verdict > ADMISSION_GRANTED && verdict < ADMISSION_VERDICTS);
    struct admission_line *line = &admission->lines[verdict];
    uint64_t written_ns = atomic_load(&line->written_ns);
    bool is_due = written_ns == 0 || now_ns - written_ns >= LINE_PAUSE_NS;
    if (!is_due || !atomic_compare_exchange_strong(&line->written_ns, &written_ns, now_ns)) {
        atomic_fetch_add(&line->missed, 1);
        return false;
    }
    *missed = atomic_exchange(&line->missed, 0);
    return true;
}

void admission_leave(struct admission *admission, uint32_t slot)
{
    require(slot < ADMISSION_SLOTS);
    uint32_t total = atomic_fetch_sub(&admission->total, 1);
    uint32_t here = atomic_fetch_sub(&admission->by_address[slot], 1);
    ensure(total > 0 && here > 0);
}
