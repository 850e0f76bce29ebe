/* SPDX-License-Identifier: Apache-2.0
 *
 * fitness.h -- the verdict on whether a broker can serve clients, with its reason.
 *
 * Each broker judges itself and tells the others with PeerPing.  Placement, elections, transfers of
 * leadership and health all follow this verdict (docs/internals/design/fitness.md).
 *
 * Locality: any; plain data.
 */
#ifndef BROKER_STATE_FITNESS_H
#define BROKER_STATE_FITNESS_H

#include <stdbool.h>
#include <stdint.h>

/* A flush or round trip that takes less than this never makes a broker slow. */
#define FITNESS_SLOW_MS 100
/* A slow broker takes this many times as long as others. */
#define FITNESS_SLOW_TIMES 4

/* name, word for scripts, grade, the end of a sentence about the broker.
 * The order is on the wire: append only.  Leaderships move only to a lower grade, so never in a
 * circle. */
#define FITNESS_TABLE(X)                                                                           \
    X(FIT, "fit", 0, "is fit")                                                                     \
    X(STARTING, "starting", 1, "has not caught up since its start")                                \
    X(DRAINED, "drained", 2, "is drained")                                                         \
    X(LEAVING, "leaving", 2, "is leaving the cluster")                                             \
    X(BROKEN_LINK, "broken_link", 3, "does not reach a broker that others reach")                  \
    X(SLOW_NETWORK, "slow_network", 4, "has much slower links than other brokers")                 \
    X(SLOW_DISK, "slow_disk", 4, "has a much slower disk than other brokers")                      \
    X(NO_TOKEN_KEYS, "no_token_keys", 5, "has no keys for tokens")                                 \
    X(CERTIFICATE_EXPIRED, "certificate_expired", 5, "has an expired certificate")                 \
    X(CUT_OFF, "cut_off", 6, "gets no metadata from a controller")                                 \
    X(DISK_FULL, "disk_full", 7, "has a full disk")                                                \
    X(DISK_HANGS, "disk_hangs", 8, "has a disk that does not answer")                              \
    X(STOPPING, "stopping", 9, "is stopping")                                                      \
    X(DOWN, "down", 9, "is down")                                                                  \
    X(OTHER, "other", 3, "is unfit for a reason that this release does not know")

enum fitness {
#define X(name, word, grade, text) FITNESS_##name,
    FITNESS_TABLE(X)
#undef X
        FITNESS_COUNT
};

struct fitness_row {
    const char *word;
    uint8_t grade;
    const char *text;
};

static inline const struct fitness_row *fitness_row(enum fitness fitness)
{
    static const struct fitness_row rows[] = {
#define X(name, word, grade, text) {word, grade, text},
        FITNESS_TABLE(X)
#undef X
    };
    return &rows[fitness];
}

static inline enum fitness fitness_from_wire(int8_t number)
{
    return number >= 0 && number < FITNESS_COUNT ? (enum fitness)number : FITNESS_OTHER;
}

static inline bool fitness_is_better(enum fitness one, enum fitness other)
{
    return fitness_row(one)->grade < fitness_row(other)->grade;
}

static inline enum fitness fitness_worse(enum fitness one, enum fitness other)
{
    return fitness_is_better(one, other) ? other : one;
}

static inline bool fitness_serves_reads(enum fitness fitness)
{
    return fitness_is_better(fitness, FITNESS_NO_TOKEN_KEYS);
}

static inline bool fitness_takes_data(enum fitness fitness)
{
    return fitness_is_better(fitness, FITNESS_DISK_FULL);
}

#endif
