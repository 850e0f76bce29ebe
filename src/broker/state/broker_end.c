/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_end.c -- see broker_end.h.
 */
#include "broker/state/broker_end.h"

#include "base/trace.h"
#include "broker/state/broker_process.h"
#include "io/process.h"

#include <stdio.h>

#define EXIT_ABANDONED 1
#define EXIT_GIVEN_UP 3

void broker_request_stop(struct broker *broker)
{
    shard_post_from_outside(shards_get(broker->shards, 0), &broker->stop);
}

static _Noreturn void end_at_once(const char *reason, int status)
{
    trace_error("the broker cannot go on and ends: %s", reason);
    /* Ends at once, so that nothing more is acknowledged. */
    io_process_end(status);
}

_Noreturn void broker_abandon(const char *reason)
{
    end_at_once(reason, EXIT_ABANDONED);
}

_Noreturn void broker_give_up(const char *reason)
{
    end_at_once(reason, EXIT_GIVEN_UP);
}

void broker_request_return(struct broker *broker)
{
    if (broker->has_joined) {
        broker_give_up(cluster_directory_text(CLUSTER_DIRECTORY_REPLACED));
    }
    if (!atomic_exchange(&broker->is_returning, true)) {
        trace_warn("This broker has run on another disk while data directory %s was away: it "
                   "starts again and takes the directory back; keep the other disk if it holds the "
                   "only replica of a newer partition",
                   broker->config->data_directory);
        broker_request_stop(broker);
    }
}

_Noreturn void broker_abandon_outdated(struct wire_string message)
{
    char reason[512];
    snprintf(reason, sizeof reason, "%.*s", message.length, message.data);
    broker_give_up(reason);
}
