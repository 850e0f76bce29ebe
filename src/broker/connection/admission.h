/* SPDX-License-Identifier: Apache-2.0
 *
 * admission.h -- limits how many connections are open, and how many come in a second: in the whole
 * process and from each address.
 *
 * A fixed table of atomic counters counts addresses (IPv6: each /64), so a flood of connections
 * costs no memory.  Two addresses that share a counter share its limit.
 *
 * Locality: any thread.
 */
#ifndef BROKER_CONNECTION_ADMISSION_H
#define BROKER_CONNECTION_ADMISSION_H

#include "io/stream.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define ADMISSION_SLOTS 16384

enum admission_verdict {
    ADMISSION_GRANTED,
    ADMISSION_TOTAL_REACHED,
    ADMISSION_ADDRESS_REACHED,
    ADMISSION_ADDRESS_TOO_FAST,
    ADMISSION_ABOVE_QUOTA, /* the listener decides this one and the next itself */
    ADMISSION_FILES_SHORT, /* descriptor_room.h */
    ADMISSION_VERDICTS
};

/* The log line for one reason to refuse connections, written at most once a minute. */
struct admission_line {
    _Atomic uint64_t written_ns; /* when the line was last written; 0: never */
    _Atomic uint64_t missed;     /* connections refused since then */
};

/* All shards share it. */
struct admission {
    _Atomic uint32_t total;
    _Atomic uint32_t by_address[ADMISSION_SLOTS];
    /* Token buckets that hold one second, each as the time at which it is full again. */
    _Atomic uint64_t full_ns;
    _Atomic uint64_t full_ns_by_address[ADMISSION_SLOTS];
    struct admission_line lines[ADMISSION_VERDICTS];
};

/* Returns the counter that the address uses. */
uint32_t admission_slot(const struct io_address *address);
/* Counts one more connection, unless that would pass a limit. */
enum admission_verdict admission_enter(struct admission *admission, uint32_t slot,
                                       uint32_t total_max, uint32_t address_max);
void admission_leave(struct admission *admission, uint32_t slot);

/* Counts a new connection against the rate of its address.  Returns false, and counts nothing, when
 * the address is too fast. */
bool admission_pace_address(struct admission *admission, uint32_t slot, uint32_t per_second_max,
                            uint64_t now_ns);
/* Counts a new connection against the rate of the broker.  Returns the nanoseconds that the next
 * connection has to wait. */
uint64_t admission_pace(struct admission *admission, uint32_t per_second_max, uint64_t now_ns);

/* Counts a refused connection.  Returns true when a log line is due; *missed is then the number of
 * connections refused since the last line. */
bool admission_tells(struct admission *admission, enum admission_verdict verdict, uint64_t now_ns,
                     uint64_t *missed);

#endif
