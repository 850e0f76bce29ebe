/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_client.c -- the requests and errors of the admin client; see admin_client.h.
 */
#include "cli/client/admin_client.h"

#include "base/assert.h"
#include "cli/client/addresses.h"
#include "cli/client/broker_connection.h"
#include "cluster/feature.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

void admin_init(struct admin_client *admin, const struct tool_options *options)
{
    *admin = (struct admin_client){.options = options, .bootstrap.channel.descriptor = -1};
    arena_init(&admin->arena, SIZE_MAX / 2);
    map_init(&admin->topics_by_name);
}

void admin_disconnect(struct admin_client *admin)
{
    channel_close(&admin->bootstrap.channel);
    for (int32_t i = 0; i < admin->broker_count; i++) {
        channel_close(&admin->brokers[i].channel);
    }
}

void admin_free(struct admin_client *admin)
{
    admin_disconnect(admin);
    kafka_response_free(&admin->response);
    map_free(&admin->topics_by_name);
    arena_free(&admin->arena);
}

void *admin_allocate(struct admin_client *admin, size_t count, size_t size)
{
    void *memory = arena_allocate_array(&admin->arena, count, size);
    ensure(memory != NULL);
    return memory;
}

const char *admin_copy_string(struct admin_client *admin, struct wire_string text)
{
    size_t length = (size_t)MAX(text.length, 0);
    return length > 0 ? memcpy(admin_allocate(admin, length + 1, 1), text.data, length) : "";
}

/* ---- Errors ---- */

bool admin_fail(struct admin_client *admin, const char *format, ...)
{
    char text[sizeof admin->error]; /* the last error may be an argument */
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    memcpy(admin->error, text, sizeof text);
    return false;
}

bool admin_expect(struct admin_client *admin, bool is_readable)
{
    return is_readable || admin_fail(admin, KAFKA_RESPONSE_UNREADABLE);
}

int admin_report(const struct admin_client *admin)
{
    return tool_fail("%s", admin->error);
}

const char *admin_error_text(int16_t error)
{
    switch (error) {
    case WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION:
        return "there is no such topic or partition";
    case WIRE_ERROR_LEADER_NOT_AVAILABLE:
        return "the partition has no leader; flotilla cluster health says why";
    case WIRE_ERROR_MESSAGE_TOO_LARGE:
        return "the message is too large for the topic's max.message.bytes";
    case WIRE_ERROR_NON_EMPTY_GROUP:
        return "the group is not empty: stop its members first";
    default:
        return wire_error_text((enum wire_error)error);
    }
}

int16_t admin_take_error(struct admin_client *admin, int16_t error, struct wire_string message)
{
    if (error != WIRE_ERROR_NONE) {
        message = message.length > 0 ? message : wire_string_from(admin_error_text(error));
        admin_fail(admin, "%.*s", (int)message.length, message.data);
    }
    return error;
}

int admin_check_error(const char *subject, int16_t error, struct wire_string message)
{
    if (error == WIRE_ERROR_NONE) {
        return TOOL_DONE;
    }
    if (message.length > 0) {
        return tool_fail("%s: %.*s", subject, (int)message.length, message.data);
    }
    return tool_fail("%s: %s", subject, admin_error_text(error));
}

int admin_check_result(const struct admin_client *admin, const char *subject, int16_t error)
{
    return error == WIRE_ERROR_NETWORK_EXCEPTION
               ? admin_report(admin)
               : admin_check_error(subject, error, wire_string_from(admin->error));
}

/* ---- Requests ---- */

struct wire_writer *admin_begin_request(struct admin_client *admin)
{
    /* A writer that grows would leave a copy of a credential behind. */
    wire_writer_init(&admin->body, 1024);
    admin->too_long = wire_string_from(NULL);
    admin->body.too_long = &admin->too_long;
    return &admin->body;
}

static bool refuse_too_long(struct admin_client *admin)
{
    kafka_body_free(&admin->body);
    admin->is_refused = true;
    return admin_fail(admin, "'%.40s...' is longer than the %d bytes that Kafka's protocol carries",
                      admin->too_long.data, INT16_MAX);
}

/* Takes over the error of a channel that has failed.  Returns false. */
static bool fail_channel(struct admin_client *admin, struct channel *channel)
{
    if (channel->descriptor >= 0) {
        admin->lost_connections++;
        broker_connection_fail(admin->options, channel);
    }
    if (admin->is_refused) {
        return false; /* the first refusal says more than later errors */
    }
    admin->is_refused = channel->failure == CHANNEL_REFUSED;
    return admin_fail(admin, "%s", channel->error);
}

/* Sends the body unless the channel has failed to open. */
static bool send_body(struct admin_client *admin, struct channel *channel, int16_t type,
                      int16_t version)
{
    kafka_response_free(&admin->response);
    if (admin->too_long.length > 0) {
        return refuse_too_long(admin);
    }
    if (channel->descriptor < 0) {
        kafka_body_free(&admin->body);
        return fail_channel(admin, channel);
    }
    channel_limit_waiting(channel, admin->options->timeout_ms);
    return kafka_send(channel, type, version, &admin->body) || fail_channel(admin, channel);
}

static bool receive(struct admin_client *admin, struct channel *channel, int16_t type)
{
    kafka_response_free(&admin->response);
    return (channel->descriptor >= 0 && kafka_receive(channel, type, &admin->response)) ||
           fail_channel(admin, channel);
}

bool admin_send(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                int16_t version)
{
    if (broker == NULL) {
        kafka_body_free(&admin->body);
        return admin_fail(admin, "the broker does not run");
    }
    if (broker->channel.descriptor < 0) {
        broker_connection_open(admin->options, broker->address, &broker->channel);
    }
    return send_body(admin, &broker->channel, type, version);
}

bool admin_receive(struct admin_client *admin, struct admin_broker *broker, int16_t type)
{
    return receive(admin, &broker->channel, type);
}

bool admin_exchange(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                    int16_t version)
{
    if (broker == &admin->bootstrap && *broker->address == 0) {
        return admin_exchange_any(admin, type, version);
    }
    return admin_send(admin, broker, type, version) && admin_receive(admin, broker, type);
}

bool admin_exchange_any(struct admin_client *admin, int16_t type, int16_t version)
{
    struct admin_http_error error;
    struct channel channel;
    const char *list = addresses_of_kafka(admin->options, &error);
    admin->is_refused = false;
    if (list == NULL) {
        kafka_body_free(&admin->body);
        return admin_fail(admin, "%s", error.text);
    }
    broker_connection_open_any(admin->options, list, &channel);
    bool has_response = send_body(admin, &channel, type, version) && receive(admin, &channel, type);
    channel_close(&channel);
    return has_response;
}

bool admin_request_versions(struct admin_client *admin, struct admin_broker *broker,
                            int16_t version, struct api_versions_response *response)
{
    const struct api_versions_request request = {
        .client_software_name = wire_string_from("flotilla"),
        .client_software_version = wire_string_from("tool"),
    };
    return ADMIN_CALL_VERSION(admin, broker, api_versions, version, &request, response);
}

/* Returns -1 when the broker lacks the API. */
static int16_t version_max_of(const struct api_versions_response *response, int16_t type)
{
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        if (response->api_keys[i].api_key == type) {
            return response->api_keys[i].max_version;
        }
    }
    return -1;
}

static bool names_flotilla(const struct api_versions_response *response)
{
    for (int32_t i = 0; i < response->supported_features_count; i++) {
        if (wire_string_equal(response->supported_features[i].name,
                              cluster_feature_table[CLUSTER_FEATURE_FLOTILLA].name)) {
            return true;
        }
    }
    return false;
}

static bool negotiate_with(struct admin_client *admin, struct admin_broker *broker)
{
#define TYPE_OF(api, type, version) type,
    static const int16_t types[] = {ADMIN_APIS(TYPE_OF)};
    struct api_versions_response response;
    if (!admin_request_versions(admin, broker, admin_version_of_api_versions, &response)) {
        return false;
    }
    for (int row = 0; row < ADMIN_API_COUNT; row++) {
        int16_t version = version_max_of(&response, types[row]);
        if (!admin->has_negotiated || version < admin->versions_max[row]) {
            admin->versions_max[row] = version;
        }
    }
    admin->is_flotilla = names_flotilla(&response);
    admin->has_negotiated = true;
    return true;
}

bool admin_negotiate(struct admin_client *admin)
{
    admin->has_negotiated = false;
    bool has_response = negotiate_with(admin, &admin->bootstrap);
    for (int32_t i = 0; has_response && i < admin->broker_count; i++) {
        (void)negotiate_with(admin, &admin->brokers[i]);
    }
    return has_response;
}

int16_t admin_check_serves(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                           int16_t version)
{
    struct api_versions_response response;
    if (!admin_request_versions(admin, broker, admin_version_of_api_versions, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return version_max_of(&response, type) >= version ? WIRE_ERROR_NONE
                                                      : WIRE_ERROR_UNSUPPORTED_VERSION;
}
