/* SPDX-License-Identifier: Apache-2.0
 *
 * redrive.h -- gives the parked jobs of a queue new attempts, or sends each of its dead letters
 * back to its partition once.
 *
 * A redrive is a Kafka client, whose requests the tool or the admin port carries.  It uses no
 * transaction, which would need a further right and show aborted jobs to most queues.
 *
 * A run is the one static member of the group QUEUE.redrive, so a later run fences its commits.
 * Before each batch it commits an intent: the letters, and the producer id and epoch of their
 * batch.  A run that finds an intent looks for that batch in the log.  If there is none, it sends
 * the batch under the same id and epoch, so the leader keeps only one even if the first run still
 * lives.
 *
 * Locality: the caller's thread; blocks in the host.
 */
#ifndef REDRIVE_REDRIVE_H
#define REDRIVE_REDRIVE_H

#include "base/buf.h"
#include "wire/batch.h"

/* The coordinator of a group, the leader of a partition, or with neither name any broker. */
struct redrive_route {
    const char *group;
    const char *topic;
    int32_t partition;
};

struct redrive_call {
    struct redrive_route route;
    int16_t type;
    int16_t version; /* a flexible one */
    struct wire_bytes request;
    struct buf *frame;          /* a reference for the redrive, with a response */
    struct wire_bytes response; /* the body, in the frame */
};

/* Any writer of the dead-letter topic may have made up the headers.  A missing number is -1. */
struct redrive_letter {
    const char *topic;
    int32_t partition;
    int64_t offset;
    int64_t timestamp_ms;
    struct wire_string job_topic;
    int32_t job_partition;
    int64_t job_offset;
    int64_t attempts;
    struct wire_string message;
};

struct redrive_host {
    /* Sends a request once.  Returns NONE, or the reason why there is no response. */
    enum wire_error (*call)(void *context, struct redrive_call *call);
    /* Pauses before another try, or returns false.  *deadline_ms is the host's, and begins as 0. */
    bool (*pause)(void *context, int64_t *deadline_ms);
    /* Returns 0 for a topic that does not exist. */
    int32_t (*count_partitions)(void *context, const char *topic);
    int64_t (*wall_ms)(void);
    /* Returns true when the run should store its place and end. */
    bool (*is_over)(void *context);
    void (*leave_out)(void *context, const struct redrive_letter *letter, const char *reason);
    /* Gets the jobs of a dry run.  May be NULL. */
    void (*show)(void *context, const struct redrive_letter *letter, const struct wire_record *job);
    size_t batch_bytes_max; /* when decompressed */
    int32_t timeout_ms;     /* of a request */
    void *context;
};

struct redrive_order {
    const char *queue;
    int64_t count_max;
    bool is_dry_run;
    bool skips_failed; /* leaves out letters that are damaged, or that their topic refuses */
};

#define REDRIVE_TOPIC_SIZE 256

struct redrive_result {
    char topic[REDRIVE_TOPIC_SIZE]; /* of the letters; "": none is known */
    long long released;             /* parked jobs, which only a queue without such a topic has */
    long long sent;
    long long skipped;
    long long repeated;    /* letters that equal an earlier one */
    bool has_more;         /* the run has ended before the last letter */
    enum wire_error error; /* after a failure, as are the next two */
    bool may_skip;         /* skips_failed leads past the error */
    char problem[1024];    /* may hold any bytes */
};

/* Works up to the present end of the dead-letter topic.  Returns false with the result's error. */
bool redrive_run(const struct redrive_host *host, const struct redrive_order *order,
                 struct redrive_result *result);

#endif
