/* SPDX-License-Identifier: Apache-2.0
 *
 * accident.h -- an operator's accident with the files of one stopped broker.
 *
 * The accident draws any file or folder of the data directory, so a new kind of file needs no
 * change here.  It removes, shortens, zeroes or overwrites the path, or puts it back from an older
 * copy.  The broker is stopped first, or killed at a moment when its commit checkpoint is written:
 * for the tenth of a second before that, nothing is promised (docs/PROMISES.md).
 *
 * check_raft.c does not learn of the accident.  A replica that starts with its vote and without an
 * entry that it had therefore breaks durable-lost.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_ACCIDENT_H
#define TESTS_SIM_CLUSTER_SIM_ACCIDENT_H

#include <stdbool.h>
#include <stdint.h>

struct accident;
struct cluster_sim;

struct accident *accident_new(struct cluster_sim *sim);
void accident_free(struct accident *accident);
/* Copies the host's disk, from which a later accident may put a path back. */
void accident_take_copy(struct accident *accident, uint32_t host);
/* Begins an accident; accident_watch() carries it out. */
void accident_begin(struct accident *accident, uint32_t host);
/* Takes the next step, also the one that the log of a refused broker advises.  Returns whether the
 * accident is still to come, or has left wrong bytes in a segment. */
bool accident_watch(struct accident *accident);
/* Returns whether the accident allows the host's broker to refuse its data directory. */
bool accident_excuses(const struct accident *accident, uint32_t host);
bool accident_is_on(const struct accident *accident);
/* Forgets an accident from which the broker has recovered. */
void accident_end(struct accident *accident);

/* Returns a group that the host's broker could not open because of damage, or 0. */
uint64_t accident_find_damaged_group(struct cluster_sim *sim, uint32_t host);
/* Checks the rule false-alarm: no broker but the injured one (0: none) finds a replica damaged, and
 * none doubts its replicas without an accident. */
void accident_check_alarms(struct accident *accident, uint32_t injured);
/* Lets the host doubt its replicas from now on, for another reason than an accident. */
void accident_allow_doubt(struct accident *accident, uint32_t host);

#endif
