/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_client.h -- the tool's client for every Kafka request that librdkafka does not send.
 *
 * The client holds the brokers, topics and partitions of the cluster, and one connection to each
 * broker.  It never sends a request twice by itself, because the first may have had an effect.
 * librdkafka cannot take its place: that library lacks many requests, and asks for the offsets of
 * one partition at a time.
 *
 * The metadata holds only what Metadata responses say.  Operations take their topics and partitions
 * as arguments, and return their results.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_ADMIN_CLIENT_H
#define CLI_CLIENT_ADMIN_CLIENT_H

#include "base/array.h"
#include "base/map.h"
#include "cli/client/admin_apis.h"
#include "cli/client/kafka_exchange.h"
#include "cli/tool/tool.h"
#include "wire/api_versions.h"
#include "wire/error.h"

#define ADMIN_VERSION_WITH_TOPIC_IDS 10 /* of Metadata */

struct admin_broker {
    int32_t id;
    char address[272];
    const char *rack;       /* "" for none; NULL in the bootstrap broker */
    struct channel channel; /* opened by the first request */
};

struct admin_ids {
    int32_t *ids;
    int32_t count;
};

static inline bool admin_ids_have(struct admin_ids list, int32_t id)
{
    return list.count > 0 &&
           array_has_id((const uint32_t *)list.ids, (size_t)list.count, (uint32_t)id);
}

struct admin_partition {
    const struct admin_topic *topic;
    int32_t index;
    int32_t leader; /* -1: none */
    int32_t leader_epoch;
    struct admin_ids replicas;
    struct admin_ids in_sync;
};

struct admin_topic {
    const char *name; /* first, for text_compare_first() */
    struct uuid id;   /* zero without loads_topic_ids */
    int16_t error;    /* of Metadata */
    bool is_internal;
    bool is_deleted; /* the last refresh has not listed it; only with skips_deleted */
    int32_t partition_count;
    struct admin_partition *partitions; /* a part of the admin client's */
};

struct topic_list {
    const struct admin_topic **items;
    int32_t count;
};

struct admin_client {
    const struct tool_options *options;
    bool skips_topics;       /* the client loads the brokers alone */
    bool skips_deleted;      /* a partition that is deleted meanwhile has no result and no error */
    bool loads_topic_ids;    /* needs Kafka 2.8 */
    bool reads_mirror_marks; /* of committed offsets */
    const char *only_topic;  /* the client loads no other; NULL: all */
    bool has_negotiated;
    int16_t versions_max[ADMIN_API_COUNT]; /* of all brokers, by row; -1: a broker lacks the API */
    bool is_flotilla;                      /* by the negotiation; false: another product */
    const char *cluster_id;
    int32_t controller_id;
    struct admin_broker *brokers; /* the running ones, by id */
    int32_t broker_count;
    struct admin_topic *topics; /* by name */
    int32_t topic_count;
    struct admin_partition *partitions; /* by topic and index */
    int32_t partition_count;
    char error[640];
    bool is_refused; /* TLS, authentication or encoding has failed: another try is useless */

    /* At an address that the user has named.  Until the client loads the metadata, an ADMIN_CALL to
     * this broker is an ADMIN_CALL_ANY. */
    struct admin_broker bootstrap;
    int64_t lost_connections; /* count of open ones that have failed */
    struct map topics_by_name;
    struct arena arena;
    struct wire_writer body;
    struct wire_string too_long; /* a string that the body cannot carry */
    struct kafka_response response;
};

/* Opens no connection.  The options must outlive the client. */
void admin_init(struct admin_client *admin, const struct tool_options *options);
void admin_free(struct admin_client *admin);
/* Closes the connections; later requests open them again. */
void admin_disconnect(struct admin_client *admin);

/* Both return memory that lasts as long as the client. */
void *admin_allocate(struct admin_client *admin, size_t count, size_t size);
const char *admin_copy_string(struct admin_client *admin, struct wire_string text);

/* ---- Metadata ---- */

/* Waits for a bootstrap broker, and loads the metadata.  Topics and partitions of an earlier load
 * stay in memory.  Returns false with the client's error. */
bool admin_load_metadata(struct admin_client *admin);
/* Does the same, but returns false after a message. */
bool admin_connect(struct admin_client *admin);
/* Loads the metadata again over the open connections, and frees all memory that the client has
 * handed out.  Returns false with the client's error, and has then changed nothing. */
bool admin_reload(struct admin_client *admin);
/* Loads the brokers alone, and waits until the controller responds.  A terminal shows the wait for
 * later responses of the controller.  Returns NULL with the client's error. */
struct admin_broker *admin_reach_controller(struct admin_client *admin);
/* Pauses, and learns the present brokers and leaders; pointers to brokers become invalid.  Returns
 * false after a refusal, or after the deadline in units_monotonic_ms(). */
bool admin_refresh(struct admin_client *admin, int64_t deadline_ms);

/* Each returns NULL for something that the cluster does not have. */
struct admin_broker *admin_find_broker(const struct admin_client *admin, int32_t id);
const struct admin_topic *admin_find_topic(const struct admin_client *admin,
                                           struct wire_string name);
const struct admin_partition *admin_find_partition(const struct admin_client *admin,
                                                   struct wire_string topic, int32_t index);

/* Returns an empty list in the client's memory, with room for all topics. */
struct topic_list admin_new_topic_list(struct admin_client *admin);

/* ---- Versions ---- */

/* Learns the versions that all responding brokers serve.  Returns false with the client's error. */
bool admin_negotiate(struct admin_client *admin);

/* Gives the wanted version, or a lower one after a negotiation. */
#define ADMIN_VERSION_UP_TO(admin, api, wanted)                                                    \
    admin_choose_version(admin, admin_row_of_##api, wanted)
#define ADMIN_VERSION(admin, api) ADMIN_VERSION_UP_TO(admin, api, admin_version_of_##api)
/* Gives false when the negotiation has found a broker without this version.  Brokers do not list
 * Flotilla's own APIs. */
#define ADMIN_SERVES(admin, api, version)                                                          \
    (!(admin)->has_negotiated || (admin)->versions_max[admin_row_of_##api] >= (version))

static inline int16_t admin_choose_version(const struct admin_client *admin, int row,
                                           int16_t wanted)
{
    int16_t served = admin->versions_max[row];
    return (int16_t)(admin->has_negotiated && served >= 0 && served < wanted ? served : wanted);
}

/* ---- Requests ---- */

/* Sends a request to a broker, and decodes the response, which is valid until the next request.
 * api is a row of admin_apis.h, such as list_offsets.  Gives false with the client's error, also
 * for the broker NULL. */
#define ADMIN_CALL(admin, broker, api, request, response)                                          \
    ADMIN_CALL_VERSION(admin, broker, api, ADMIN_VERSION(admin, api), request, response)
#define ADMIN_CALL_VERSION(admin, broker, api, version, request, response)                         \
    ADMIN_CODEC(admin, api, version, request, response,                                            \
                admin_exchange(admin, broker, admin_type_of_##api, version))
/* Does the same at the first bootstrap broker that lets the tool in, and needs no metadata.  Every
 * call has a connection of its own, so a command that polls outlasts the end of a broker. */
#define ADMIN_CALL_ANY(admin, api, request, response)                                              \
    ADMIN_CODEC(admin, api, ADMIN_VERSION(admin, api), request, response,                          \
                admin_exchange_any(admin, admin_type_of_##api, ADMIN_VERSION(admin, api)))
/* The halves of ADMIN_CALL, for requests that overlap.  A broker responds in the order of the
 * requests.  After a failure no response to an earlier request comes. */
#define ADMIN_SEND(admin, broker, api, request)                                                    \
    (api##_request_encode(request, ADMIN_VERSION(admin, api), admin_begin_request(admin)),         \
     admin_send(admin, broker, admin_type_of_##api, ADMIN_VERSION(admin, api)))
#define ADMIN_RECEIVE(admin, broker, api, decoded)                                                 \
    (admin_receive(admin, broker, admin_type_of_##api) &&                                          \
     admin_expect(admin, api##_response_decode(decoded, ADMIN_VERSION(admin, api),                 \
                                               &(admin)->response.cursor)))
/* Sends ApiVersions.  Returns false with the client's error. */
bool admin_request_versions(struct admin_client *admin, struct admin_broker *broker,
                            int16_t version, struct api_versions_response *response);
/* Returns UNSUPPORTED_VERSION when the broker lacks the request, at which it would close the
 * connection.  Returns NETWORK_EXCEPTION with the client's error. */
int16_t admin_check_serves(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                           int16_t version);

/* The parts of these macros. */
#define ADMIN_CODEC(admin, api, version, request, decoded, exchange)                               \
    (api##_request_encode(request, version, admin_begin_request(admin)),                           \
     (exchange) &&                                                                                 \
         admin_expect(admin, api##_response_decode(decoded, version, &(admin)->response.cursor)))
struct wire_writer *admin_begin_request(struct admin_client *admin);
bool admin_exchange(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                    int16_t version);
bool admin_send(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                int16_t version);
bool admin_receive(struct admin_client *admin, struct admin_broker *broker, int16_t type);
bool admin_exchange_any(struct admin_client *admin, int16_t type, int16_t version);

/* ---- Errors ---- */

/* Returns is_readable, and sets the client's error for a response that is not. */
bool admin_expect(struct admin_client *admin, bool is_readable);
/* Sets the client's error.  Returns false. */
bool admin_fail(struct admin_client *admin, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Prints the client's error.  Returns TOOL_FAILED. */
int admin_report(const struct admin_client *admin);

/* Returns what an error code of the protocol means to a user of the tool. */
const char *admin_error_text(int16_t error);
/* Returns the code, and makes the broker's message or the text of the code the client's error. */
int16_t admin_take_error(struct admin_client *admin, int16_t error, struct wire_string message);
/* Returns TOOL_DONE for the error code 0.  Otherwise prints the broker's message about the subject,
 * or the text of the code, and returns TOOL_FAILED. */
int admin_check_error(const char *subject, int16_t error, struct wire_string message);
/* Does the same for the error code of an operation that has left the reason in the client. */
int admin_check_result(const struct admin_client *admin, const char *subject, int16_t error);

/* Tries the settings for TLS and authentication.  Returns true, after a message, when they are the
 * reason why no broker responds. */
bool admin_is_refused(const struct tool_options *options);

#endif
