/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_broker.h -- the parts of a broker that connections call: one user, quotas and the listener.
 */
#ifndef FUZZ_BROKER_FAKE_BROKER_H
#define FUZZ_BROKER_FAKE_BROKER_H

#include <stdbool.h>
#include <stdint.h>

#define FAKE_USER "ann"
#define FAKE_PASSWORD "right"

struct fake_broker {
    bool user_is_deleted;
    uint32_t throttle_ms;           /* the delay for each new request */
    uint32_t untrimmed_connections; /* a return of memory to the system sets this to 0 */
};

extern struct fake_broker fake_broker;

#endif
