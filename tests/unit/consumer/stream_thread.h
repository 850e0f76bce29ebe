/* SPDX-License-Identifier: Apache-2.0
 *
 * stream_thread.h -- a member of a streams group on a stage (stage.h), which behaves as a thread of
 * Kafka Streams does.
 *
 * Subtopology "0" reads t0 and writes the repartition topic t1.  Subtopology "1" reads t1 and has
 * the changelog t2.  A set of tasks is a mask with STAGE_PARTITIONS bits for each subtopology.
 */
#ifndef TESTS_UNIT_CONSUMER_STREAM_THREAD_H
#define TESTS_UNIT_CONSUMER_STREAM_THREAD_H

#include "consumer/streams/streams.h"
#include "stage.h"

struct thread_tasks {
    uint32_t active;
    uint32_t standby;
};

struct stream_thread {
    struct stage *stage;
    char id[16];
    const char *process;
    const char *instance_id;
    const char *host; /* of its endpoint */

    int32_t epoch;
    int32_t endpoints_epoch;
    struct thread_tasks running;
    struct thread_tasks assigned; /* by the last response */
    struct thread_tasks reported;
    bool tells_tasks;

    bool is_waiting;
    bool loses_response;
    enum wire_error error; /* of the last response */
    uint32_t statuses;     /* the same, a bit for each */
    struct arena arena;    /* holds the last request and its response */
    struct streams_group_heartbeat_request body;
    struct streams_heartbeat heartbeat;
};

/* The thread is all zero, or was started before. */
void thread_start(struct stream_thread *thread, struct stage *stage, const char *process);
void thread_free(struct stream_thread *thread);
/* Fills in the request that is due, for a test that changes it. */
struct streams_group_heartbeat_request *thread_prepare(struct stream_thread *thread);
void thread_send(struct stream_thread *thread);
/* Sends the prepared request, and finishes all writes. */
enum wire_error thread_finish(struct stream_thread *thread);
/* Prepares the request too. */
enum wire_error thread_ask(struct stream_thread *thread);
/* Gives up the tasks that are no longer assigned. */
void thread_revoke(struct stream_thread *thread);
enum wire_error thread_commit(const struct stream_thread *thread, int32_t epoch, int32_t partition);

/* The view holds until the stage makes the next one. */
struct streams_group_describe_response_described_group stage_streams_view(struct stage *stage);
struct thread_tasks thread_tasks_of(const struct streams_group_describe_response_assignment *view);

#endif
