/* SPDX-License-Identifier: Apache-2.0
 *
 * produce_advice.c -- see produce_advice.h.
 */
#include "cli/command/produce_advice.h"

#include "cli/client/configs.h"
#include "cli/tool/output.h"
#include "cli/tool/units.h"

#include <string.h>

/* Returns false while the configs are not known.  Configs that the user may not read demand
 * nothing. */
static bool read_rules(struct admin_client *admin, const char *topic, struct topic_rules *rules)
{
    json_t *configs = admin->broker_count > 0 || admin_load_metadata(admin)
                          ? configs_of_topic(admin, topic)
                          : NULL;
    struct config_values values = {0};
    const char *name;
    json_t *config;
    config_put(&values, wire_string_from("retention.ms"), "-1", false);
    json_object_foreach(configs, name, config)
    {
        config_put(&values, wire_string_from(name),
                   json_string_value(json_object_get(config, "value")),
                   strcmp(json_string_value(json_object_get(config, "source")), "topic") == 0);
    }
    *rules = config_rules(&values);
    bool is_known = configs != NULL;
    json_decref(configs);
    return is_known;
}

bool produce_advice_needs_keys(struct admin_client *admin, const char *topic)
{
    struct topic_rules rules;
    return read_rules(admin, topic, &rules) && rules.needs_keys;
}

bool produce_advice_needs_schema(struct admin_client *admin, const char *topic)
{
    struct topic_rules rules;
    return read_rules(admin, topic, &rules) && (rules.validates_keys || rules.validates_values);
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
    struct topic_rules rules;
    bool is_known = read_rules(admin, topic, &rules);
    int64_t retention_ms = rules.retention.ms;
    if (!rules.log_append_time && retention_ms >= 0 && age_ms > retention_ms) {
        tool_fail("%s: the brokers will soon DELETE records, which are up to %s old while "
                  "retention.ms is %s; to keep them, run flotilla topic configure %s "
                  "retention.ms=-1 at once",
                  topic, units_duration(age_ms).text, units_duration(retention_ms).text, topic);
    }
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
