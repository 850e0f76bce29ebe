/* SPDX-License-Identifier: Apache-2.0
 *
 * atlas.h -- injects faults, within the limits of what a cluster promises to survive.
 *
 * A cluster promises that no acknowledged message is lost and no answer is wrong, whatever happens
 * to processes, network and clocks, as long as the disks keep every synced write.  So power may
 * fail everywhere at once, and any number of brokers may be paused, cut off or killed.
 *
 * One broker at a time may also lose its disk, or a part of it, if every group has three voters or
 * more: a replica with damage leaves its group and is refilled.  The next disk may be injured when
 * every group of the first broker has caught up and has its vote again.  Until then another broker
 * that stays down may cost a group its majority.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_ATLAS_H
#define TESTS_SIM_CLUSTER_SIM_ATLAS_H

#include <stdbool.h>
#include <stdint.h>

struct atlas;
struct cluster_sim;

/* Starts to inject faults, until atlas_calm().  sim outlives the atlas. */
struct atlas *atlas_new(struct cluster_sim *sim);
void atlas_free(struct atlas *atlas);
void atlas_begin(struct atlas *atlas);
/* Aims a fault at a broker to which a client is sending a request now.  Faults at random times
 * rarely meet the few milliseconds between the steps of a transaction. */
void atlas_ambush(struct atlas *atlas, uint32_t host);
/* Lets the host's next sync of a path that contains part fail, and excuses the broker's end. */
void atlas_fail_sync(struct atlas *atlas, uint32_t host, const char *part);
/* Stops new faults and ends those that last: cuts, pauses, slow and full disks, network faults. */
void atlas_calm(struct atlas *atlas);
/* Corrects the faulty clock of a run with delay topics, and returns true, if it has moved by a
 * minute or more. */
bool atlas_correct_clock(struct atlas *atlas);
/* Returns whether an injected disk fault explains that the host's process ended or did not start.
 */
bool atlas_excuses(const struct atlas *atlas, uint32_t host);
/* Returns whether some host still lacks durable state that a fault took. */
bool atlas_has_injured(const struct atlas *atlas);
/* Returns whether a broker has an old copy of its disk.  No new fault may begin meanwhile, because
 * the other brokers could forget what the copy lacks. */
bool atlas_awaits_refusal(const struct atlas *atlas);
/* Returns whether the host lost its whole disk, with everything that it had acknowledged. */
bool atlas_has_wiped(const struct atlas *atlas);
/* Checks whether the injured host is whole again. */
void atlas_watch(struct atlas *atlas);
uint64_t atlas_faults(const struct atlas *atlas);

#endif
