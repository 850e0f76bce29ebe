/* SPDX-License-Identifier: Apache-2.0
 *
 * listener_rules.h -- the rules of listeners.  A config that would leave one open by mistake is
 * refused.
 *
 * Locality: main thread.
 */
#ifndef BROKER_CONFIG_LISTENER_RULES_H
#define BROKER_CONFIG_LISTENER_RULES_H

#include "broker/config/config.h"
#include "broker/config/config_faults.h"

bool listener_host_is_loopback(const char *host);
/* Returns true for an address that means "every address of this machine".  Other machines cannot
 * connect to it. */
bool listener_host_is_wildcard(const char *host);
/* Splits nat_gateway; host has IO_ADDRESS_TEXT_SIZE bytes.  Returns the length of the prefix in
 * bits, or 0 when the text is not ADDRESS/BITS. */
uint32_t listener_split_gateway(const char *text, char *host);

/* Checks the last listener of the list, alone and against those before.  Call this for each added
 * listener.  Its faults begin with place ("file:line").  A listener that the list cannot hold is
 * removed, so that the other rules can still be checked. */
void listener_rules_admit_last(struct broker_config *config, const char *place,
                               struct config_faults *faults);
/* For broker_config_finish(): completes and sorts the list, and checks it against the other keys.
 */
void listener_rules_finish(struct broker_config *config, struct config_faults *faults);

#endif
