/* SPDX-License-Identifier: Apache-2.0
 *
 * share_consumer.h -- a member of a share group (KIP-932), which Debian's librdkafka lacks.
 *
 * The member asks one leader after the other.  Each visit opens a share session, takes records,
 * acknowledges them and closes the session.  So the member holds no record between visits.
 * Only a member that releases and has an end holds its records to the end, or it would get them
 * again.
 *
 * Behind a pipe, a record counts as taken when it has left the pipe (output_pipe.h).  The member
 * renews its locks while it waits for that.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_SHARE_CONSUMER_H
#define CLI_CLIENT_SHARE_CONSUMER_H

#include "cli/client/admin_client.h"
#include "cli/tool/message.h"

/* The numbers are those of the protocol. */
enum share_outcome { SHARE_GAP, SHARE_ACCEPT, SHARE_RELEASE, SHARE_REJECT };

struct share_reading {
    const char *group;
    struct topic_list topics;   /* from a client with loads_topic_ids */
    enum share_outcome outcome; /* of the records that were taken */
    int64_t count_left;         /* -1: no limit */
    bool exits;                 /* when no leader has a record for this member */
    bool is_piped;              /* output_pipe_begin() has returned true */
    /* Writes to standard output.  Returns false after a message; the records of that visit are then
     * released. */
    bool (*print)(void *context, const struct message *message);
    void *context;
};

/* Reads the topics until the count is reached or the user interrupts the program.  Returns
 * false after a message. */
bool share_consume(struct admin_client *admin, struct share_reading *reading);

#endif
