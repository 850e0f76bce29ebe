/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_client.h -- the brokers, topics and partitions of a cluster, with one connection to each
 * broker.
 *
 * librdkafka asks for one partition at a time and lacks some requests.  An admin client asks each
 * broker once for all of its partitions.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_ADMIN_CLIENT_H
#define CLI_CLIENT_ADMIN_CLIENT_H

#include "base/map.h"
#include "cli/client/kafka_request.h"
#include "wire/error.h"

struct admin_broker {
    int32_t id;
    char address[272];
    struct channel channel; /* opened by the first request */
};

struct admin_ids {
    int32_t *ids;
    int32_t count;
};

enum admin_offset { OFFSET_START, OFFSET_END, OFFSET_STABLE, OFFSET_TARGET, OFFSET_KINDS };

struct admin_partition {
    struct admin_topic *topic;
    int32_t index;
    int32_t leader; /* -1: none */
    struct admin_ids replicas;
    struct admin_ids in_sync;
    bool is_chosen;                /* by the command, for the functions of partitions.h */
    int16_t error;                 /* of the last request about the partition */
    int64_t offsets[OFFSET_KINDS]; /* -1: unknown */
    int64_t bytes;                 /* of the largest replica; -1: unknown */
    int64_t disk_bytes;            /* of all replicas on running brokers; -1: unknown */
};

struct admin_topic {
    const char *name;
    bool is_internal;
    bool is_chosen;
    int32_t partition_count;
    struct admin_partition *partitions; /* a part of the admin client's */
};

struct admin_client {
    const struct tool_options *options;
    const char *cluster_id;
    struct admin_broker *brokers; /* the running ones, by id */
    int32_t broker_count;
    struct admin_topic *topics; /* by name */
    int32_t topic_count;
    struct admin_partition *partitions; /* by topic and index */
    int32_t partition_count;
    char error[640];
    bool is_refused; /* TLS or authentication has failed, so another try is useless */

    struct admin_broker bootstrap; /* at an address that the user has named */
    struct map topics_by_name;
    struct arena arena;
    struct wire_writer body;
    struct kafka_response answer;
};

/* Reaches the cluster and reads its metadata.  Returns false with the admin client's error.  The
 * caller closes the admin client in both cases. */
bool admin_open(struct admin_client *admin, const struct tool_options *options);
void admin_close(struct admin_client *admin);
/* Opens an admin client for the time of one call.  Returns the tool status. */
int admin_run(const struct tool_options *options,
              int (*work)(struct admin_client *admin, void *context), void *context);
/* Pauses, and learns the present brokers and leaders; pointers to brokers become invalid.  Returns
 * false after a refusal, or after the deadline in units_monotonic_ms(). */
bool admin_refresh(struct admin_client *admin, int64_t deadline_ms);

/* Each returns NULL for something that the cluster does not have. */
struct admin_broker *admin_find_broker(const struct admin_client *admin, int32_t id);
struct admin_topic *admin_find_topic(const struct admin_client *admin, struct wire_string name);
struct admin_partition *admin_find_partition(const struct admin_client *admin,
                                             struct wire_string topic, int32_t index);

/* Both return memory that lasts as long as the admin client. */
void *admin_allocate(struct admin_client *admin, size_t count, size_t size);
const char *admin_copy_string(struct admin_client *admin, struct wire_string text);

/* Sends a request of a flexible version, and decodes the response, which is valid until the next
 * request.  message is the prefix of the codec, such as list_offsets.  Gives false with the
 * admin client's error, also for the broker NULL. */
#define ADMIN_CALL(admin, broker, message, type, version, request, response)                       \
    (message##_request_encode(request, version, admin_begin_request(admin)),                       \
     admin_exchange(admin, broker, type, version) &&                                               \
         admin_expect(admin,                                                                       \
                      message##_response_decode(response, version, &(admin)->answer.cursor)))

struct wire_writer *admin_begin_request(struct admin_client *admin);
bool admin_exchange(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                    int16_t version);
/* Returns is_readable, and sets the admin client's error for an answer that is not. */
bool admin_expect(struct admin_client *admin, bool is_readable);
/* Sets the admin client's error.  Returns false. */
bool admin_fail(struct admin_client *admin, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
