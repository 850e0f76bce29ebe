/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_client.h -- asks the leaders of a topic's partitions in the name of an HTTP client.
 *
 * This broker gets the requests for a partition that does not exist or has no leader.  Its handler
 * then chooses the error, and hides from an HTTP client without permissions whether the topic
 * exists.
 *
 * Locality: a worker of the admin port.
 */
#ifndef ADMIN_API_TOPIC_CLIENT_H
#define ADMIN_API_TOPIC_CLIENT_H

#include "admin/api/page.h"
#include "admin/call/broker_call.h"
#include "wire/describe_producers.h"
#include "wire/error.h"
#include "wire/fetch.h"

struct topic_client {
    const struct page_request *request;
    const char *topic;
    int32_t first;  /* number of the first partition */
    uint32_t count; /* of the partitions, and of every array here; at least 1 */
    uint32_t *leaders;
    enum wire_error *errors; /* a partition with an error is not asked again */
    uint32_t coordinator;    /* of the group */
};

/* Finds the leaders of up to count_max partitions.  group: may be NULL.  Borrows request and topic.
 */
void topic_client_open(struct topic_client *client, const struct page_request *request,
                       const char *topic, const char *group, int32_t first, uint32_t count_max);
void topic_client_close(struct topic_client *client);

/* One request to each leader, side by side.  read returns false for a malformed response. */
struct topic_question {
    struct topic_client *client;
    int16_t type;
    int16_t version;
    void (*write)(const struct topic_question *question, uint32_t leader,
                  struct wire_writer *writer);
    bool (*read)(const struct topic_question *question, struct wire_cursor *cursor);
    const int64_t *offsets; /* -1: leaves the partition out; NULL: asks about all */
    void *context;
    uint32_t leader_count; /* set before write is called */
};
void topic_client_ask(struct topic_question *question);

/* Gets the offsets of a time, of OFFSET_EARLIEST or of OFFSET_LATEST; -1: there is none. */
void topic_client_find_offsets(struct topic_client *client, int64_t time_ms, int64_t *offsets);
/* Gets the last stable offsets, at which read_committed ends. */
void topic_client_find_stable_offsets(struct topic_client *client, int64_t *offsets);

struct topic_fetch {
    const int64_t *offsets; /* -1: leaves the partition out */
    int32_t partition_bytes_max;
    int32_t bytes_max; /* of all leaders together; each still sends one batch of any size */
    void (*take)(void *context, uint32_t position, struct fetch_response_partition_data *data);
    void *context;
    bool is_read_committed;
};
void topic_client_fetch(struct topic_client *client, struct topic_fetch *fetch);

/* Calls take for each open transaction. */
struct topic_transactions {
    const int64_t *offsets; /* as for topic_question */
    void (*take)(void *context, uint32_t position,
                 const struct describe_producers_response_producer_state *producer);
    void *context;
};
void topic_client_find_transactions(struct topic_client *client, struct topic_transactions *search);

/* Returns NONE and a cursor over the call's response, or the reason why there is no response. */
enum wire_error topic_client_read_call(const struct broker_call *call, struct arena *arena,
                                       struct wire_cursor *cursor);
/* Returns the error that refuses a whole page: a missing permission, or that of all partitions. */
enum wire_error topic_client_common_error(const struct topic_client *client);
const char *topic_client_error_text(enum wire_error error);
/* Returns the page of an error.  message: the broker's own words, or null. */
struct page topic_client_error_page(enum wire_error error, struct wire_string message);

#endif
