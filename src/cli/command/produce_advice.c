/* SPDX-License-Identifier: Apache-2.0
 *
 * produce_advice.c -- see produce_advice.h.
 */
#include "cli/command/produce_advice.h"

#include "cli/client/configs.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Returns "" for a config that is not known. */
static const char *value_of(const json_t *configs, const char *name)
{
    const char *value = json_string_value(json_object_get(json_object_get(configs, name), "value"));
    return value != NULL ? value : "";
}

static json_t *read_configs(struct admin_client *admin, const char *topic)
{
    return admin->broker_count > 0 || admin_load_metadata(admin) ? configs_of_topic(admin, topic)
                                                                 : NULL;
}

bool produce_advice_needs_keys(struct admin_client *admin, const char *topic)
{
    json_t *configs = read_configs(admin, topic);
    bool is_compacted = strstr(value_of(configs, "cleanup.policy"), "compact") != NULL;
    json_decref(configs);
    return is_compacted;
}

bool produce_advice_needs_schema(struct admin_client *admin, const char *topic)
{
    json_t *configs = read_configs(admin, topic);
    bool is_validated =
        strcasecmp(value_of(configs, "confluent.key.schema.validation"), "true") == 0 ||
        strcasecmp(value_of(configs, "confluent.value.schema.validation"), "true") == 0;
    json_decref(configs);
    return is_validated;
}

void produce_advice_note(struct produce_advice *advice, const struct message *message)
{
    if (advice->hashed == NULL && message->partition == MESSAGE_ANY_PARTITION &&
        message->key.data != NULL && (message->value.data == NULL || advice->watches_all_keys) &&
        advice->admin->options->partitioner == PARTITIONER_DEFAULT) {
        advice->hashed = admin_copy_string(advice->admin, wire_string_from(message->topic));
    }
    if (message->timestamp_ms < 0) {
        return;
    }
    if (advice->oldest_ms == NULL) {
        advice->oldest_ms = json_object();
        advice->judged = json_object();
    }
    const json_t *oldest_ms = json_object_get(advice->oldest_ms, message->topic);
    if (oldest_ms == NULL || message->timestamp_ms < json_integer_value(oldest_ms)) {
        json_object_set_new(advice->oldest_ms, message->topic, json_integer(message->timestamp_ms));
    }
}

/* Returns false while the configs are not known, as with a topic that is yet to be created. */
static bool check_topic(struct admin_client *admin, const char *topic, int64_t age_ms)
{
    json_t *configs = read_configs(admin, topic);
    int64_t retention_ms = strtoll(value_of(configs, "retention.ms"), NULL, 10);
    if (strstr(value_of(configs, "cleanup.policy"), "delete") != NULL &&
        strcmp(value_of(configs, "message.timestamp.type"), "LogAppendTime") != 0 &&
        retention_ms >= 0 && age_ms > retention_ms) {
        tool_fail("%s: the brokers will soon DELETE records, which are up to %s old while "
                  "retention.ms is %s; to keep them, run flotilla topic configure %s "
                  "retention.ms=-1 at once",
                  topic, units_duration(age_ms).text, units_duration(retention_ms).text, topic);
    }
    bool is_known = configs != NULL;
    json_decref(configs);
    return is_known;
}

void produce_advice_check_retention(struct produce_advice *advice)
{
    for (void *at = json_object_iter(advice->oldest_ms); at != NULL;
         at = json_object_iter_next(advice->oldest_ms, at)) {
        const char *topic = json_object_iter_key(at);
        int64_t age_ms = units_now_ms() - json_integer_value(json_object_iter_value(at));
        if (!member_is_true(advice->judged, topic) && check_topic(advice->admin, topic, age_ms)) {
            json_object_set_new(advice->judged, topic, json_true());
        }
    }
}

static void check_hash(struct admin_client *admin, const char *name)
{
    const struct admin_topic *topic =
        admin_load_metadata(admin) ? admin_find_topic(admin, wire_string_from(name)) : NULL;
    if (topic != NULL && topic->partition_count > 1) {
        tool_fail("%s: keys went to partitions by librdkafka's hash; --partitioner murmur2 takes "
                  "that of Java's clients, and --partitioner crc32 ends this note",
                  name);
    }
}

void produce_advice_end(struct produce_advice *advice, bool is_any_stored)
{
    if (is_any_stored) {
        produce_advice_check_retention(advice);
    }
    if (is_any_stored && advice->hashed != NULL) {
        check_hash(advice->admin, advice->hashed);
    }
    json_decref(advice->oldest_ms);
    json_decref(advice->judged);
}
