/* SPDX-License-Identifier: Apache-2.0
 *
 * confinement.h -- applies the config keys run_as and sandbox to the broker's process.
 *
 * Locality: the main thread, before any other exists.
 */
#ifndef DAEMON_CONFINEMENT_H
#define DAEMON_CONFINEMENT_H

#include "broker/config/config.h"

enum confinement_result {
    CONFINEMENT_WHOLE,
    CONFINEMENT_PARTIAL, /* the system lacks a part of the basic sandbox; the broker may start */
    CONFINEMENT_FAILED,
};

/* Writes a problem unless the result is CONFINEMENT_WHOLE. */
enum confinement_result confinement_enter(const struct broker_config *config, char *problem,
                                          size_t problem_size);
/* Takes only the step of run_as.  Returns false with the cause in problem. */
bool confinement_become_user(const struct broker_config *config, char *problem,
                             size_t problem_size);

/* Makes a process of root the owner of the file, and returns that user's name.  Returns NULL when
 * the process stays what it is. */
const char *confinement_become_owner(const char *path);

#endif
