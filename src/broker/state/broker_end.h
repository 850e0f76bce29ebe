/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_end.h -- how any part of the broker ends the process: in good order, or at once.
 *
 * Locality: any thread; broker_request_stop() from a signal handler, too.
 */
#ifndef BROKER_STATE_BROKER_END_H
#define BROKER_STATE_BROKER_END_H

#include "wire/field.h"

struct broker;

/* Asks for a clean end: leadership transferred, groups stopped, connections closed. */
void broker_request_stop(struct broker *broker);

/* Asks for a clean end, after which broker_wait() tells the process to start the broker again.  The
 * cluster has said that a new disk has displaced this data directory, which may return under a new
 * id (CLUSTER_DIRECTORY_DISPLACED).  A broker that was displaced while it ran gives up instead,
 * because another process has its id. */
void broker_request_return(struct broker *broker);

/* Ends the process at once with status 1, because its disk failed or its state is in doubt. Nothing
 * is acknowledged any more. */
_Noreturn void broker_abandon(const char *reason);

/* Ends the process at once with status 3, because every new start would end the same way.  The
 * status tells a service manager not to restart the broker. */
_Noreturn void broker_give_up(const char *reason);

/* Ends the process as broker_give_up() does.  Another broker says that the data directory is an
 * older copy of itself, or was given up for another one (STALE_BROKER_EPOCH): this process lacks
 * the votes given since, so it must not take part.  message: the other broker's text for the log,
 * of which the first 511 bytes are written. */
_Noreturn void broker_abandon_outdated(struct wire_string message);

#endif
