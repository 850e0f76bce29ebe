/* SPDX-License-Identifier: Apache-2.0
 *
 * group_config_table.c -- lists the configs of groups, and reads those that are texts.
 */
#include "base/assert.h"
#include "cluster/feature.h"
#include "cluster/group_config.h"

#include <stdlib.h>
#include <string.h>

#define BY_DURATION "by_duration:"
#define DURATION_DIGITS_MAX 9
#define TIMESTAMP_DIGITS_MAX 18

const struct topic_config_row group_config_rows[GROUP_CONFIG_KEYS] = {
    {"consumer.assignment.interval.ms", "group.consumer.assignment.interval.ms", TOPIC_CONFIG_INT,
     "1000", 0, INT32_MAX, "", true, "Least time between two assignments of the group."},
    {"consumer.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms", TOPIC_CONFIG_INT,
     "5000", 1, INT32_MAX, "", true, "Time between the heartbeats of a member."},
    {"consumer.session.timeout.ms", "group.consumer.session.timeout.ms", TOPIC_CONFIG_INT, "45000",
     1, INT32_MAX, "", true, "Time without a heartbeat after which a member loses its partitions."},
    {"share.assignment.interval.ms", "group.share.assignment.interval.ms", TOPIC_CONFIG_INT, "1000",
     0, INT32_MAX, "", true, "Least time between two assignments of the share group."},
    {"share.heartbeat.interval.ms", "group.share.heartbeat.interval.ms", TOPIC_CONFIG_INT, "5000",
     1, INT32_MAX, "", true, "Time between the heartbeats of a share consumer."},
    {"share.session.timeout.ms", "group.share.session.timeout.ms", TOPIC_CONFIG_INT, "45000", 1,
     INT32_MAX, "", true, "Time without a heartbeat after which a share consumer is removed."},
    {"share.record.lock.duration.ms", "group.share.record.lock.duration.ms", TOPIC_CONFIG_INT,
     "30000", 1, INT32_MAX, "", true,
     "Time that a share consumer may hold a record before another one gets it."},
    {"share.delivery.count.limit", "group.share.delivery.count.limit", TOPIC_CONFIG_INT, "5", 1,
     INT16_MAX, "", true, "Deliveries of a record after which the share group abandons it."},
    {"share.partition.max.record.locks", "group.share.partition.max.record.locks", TOPIC_CONFIG_INT,
     "2000", 1, INT32_MAX, "", true, "Unfinished records that the group may have in a partition."},
    {"share.renew.acknowledge.enable", "", TOPIC_CONFIG_BOOLEAN, "true", 0, 1, "", true,
     "Whether share consumers may renew the locks of their records."},
    {"share.retry.backoff.ms", "", TOPIC_CONFIG_INT, "1000", 0, INT32_MAX, "", true,
     "Wait before the second delivery of a record; it doubles with each further one."},
    {"share.retry.backoff.max.ms", "", TOPIC_CONFIG_INT, "300000", 0, INT32_MAX, "", true,
     "Longest wait between two deliveries of a record."},
    {"share.retention.grace.seconds", "", TOPIC_CONFIG_INT, "604800", 0, INT32_MAX, "", true,
     "Time for which the share group keeps unfinished records that retention would delete."},
    {"errors.deadletterqueue.copy.record.enable", "", TOPIC_CONFIG_BOOLEAN, "true", 0, 1, "", true,
     "Whether a dead letter has the key and the value of its record."},
    {"streams.assignment.interval.ms", "group.streams.assignment.interval.ms", TOPIC_CONFIG_INT,
     "1000", 0, INT32_MAX, "", true, "Least time between two assignments of the streams group."},
    {"streams.heartbeat.interval.ms", "group.streams.heartbeat.interval.ms", TOPIC_CONFIG_INT,
     "5000", 1, INT32_MAX, "", true, "Time between the heartbeats of a stream thread."},
    {"streams.session.timeout.ms", "group.streams.session.timeout.ms", TOPIC_CONFIG_INT, "45000", 1,
     INT32_MAX, "", true, "Time without a heartbeat after which a stream thread loses its tasks."},
    {"streams.initial.rebalance.delay.ms", "group.streams.initial.rebalance.delay.ms",
     TOPIC_CONFIG_INT, "3000", 0, INT32_MAX, "", true,
     "Time that an empty streams group waits for more members before it assigns."},
    {"streams.num.standby.replicas", "group.streams.num.standby.replicas", TOPIC_CONFIG_INT, "0", 0,
     INT32_MAX, "", true, "Standby tasks for each stateful task."},
    {"errors.deadletterqueue.topic.name", "", TOPIC_CONFIG_STRING, "", 0, 0, "", true,
     "Topic for the records that the share group abandons; empty: none."},
    {"share.auto.offset.reset", "", TOPIC_CONFIG_STRING, "latest", 0, 0, "", true,
     "Where the share group begins in a new partition: latest, earliest, by_duration:PT1H, or "
     "by_timestamp: with milliseconds since 1970. Any other config of a share group sets the last "
     "form to the present time, unless this config has a value."},
    {"share.isolation.level", "", TOPIC_CONFIG_STRING, "read_committed", 0, 0,
     "read_committed,read_uncommitted", true,
     "Whether the share group gets the records of open and aborted transactions."},
    {"share.ordering", "", TOPIC_CONFIG_STRING, "none", 0, 0, "none,key", true,
     "With key, a record waits until the earlier records of its key are finished."},
    {"share.give.up.action", "", TOPIC_CONFIG_STRING, "park", 0, 0, "park,drop", true,
     "What becomes of a record that is rejected or out of attempts, without a dead-letter topic."},
    {"errors.deadletterqueue.author", "", TOPIC_CONFIG_STRING, "", 0, 0, "", true,
     "The client with whose rights the brokers write dead letters, as in `User:ann from 10.0.0.1`. "
     "The brokers set it to the client that names the dead-letter topic or turns copies on. "
     "Another value needs Alter on the cluster."},
};

enum group_config_key group_config_key_of(struct wire_string name)
{
    enum group_config_key key = 0;
    while (key < GROUP_CONFIG_KEYS && !wire_string_equal(name, group_config_rows[key].name)) {
        key++;
    }
    return key;
}

int16_t group_config_level(enum group_config_key key)
{
    bool is_new = key == GROUP_CONFIG_SHARE_GRACE || key == GROUP_CONFIG_SHARE_GIVE_UP ||
                  key == GROUP_CONFIG_DEAD_LETTER_AUTHOR;
    return is_new ? CLUSTER_LEVEL_SAFE_DEFAULTS : CLUSTER_LEVEL_FLOOR;
}

struct group_config_bound group_config_row_bound(enum group_config_key key)
{
    const struct topic_config_row *row = &group_config_rows[key];
    long fallback = row->type == TOPIC_CONFIG_BOOLEAN ? strcmp(row->default_text, "true") == 0
                                                      : strtol(row->default_text, NULL, 10);
    return (struct group_config_bound){(int32_t)fallback, (int32_t)row->min, (int32_t)row->max};
}

/* ---- Durations of ISO 8601, as Java reads them: PnDTnHnMn.nS ---- */

/* Takes one character, in either case. */
static bool take(struct wire_string *text, char upper)
{
    if (text->length == 0 ||
        (text->data[0] != upper && (upper < 'A' || text->data[0] != upper - 'A' + 'a'))) {
        return false;
    }
    *text = (struct wire_string){text->data + 1, text->length - 1};
    return true;
}

/* Returns the number of digits. */
static int take_number(struct wire_string *text, int digits_max, int64_t *number)
{
    int digits = 0;
    for (*number = 0;
         digits < digits_max && text->length > 0 && text->data[0] >= '0' && text->data[0] <= '9';
         digits++) {
        *number = *number * 10 + (text->data[0] - '0');
        *text = (struct wire_string){text->data + 1, text->length - 1};
    }
    return digits;
}

/* Takes a number with this unit, or nothing. */
static bool take_part(struct wire_string *text, char unit, int64_t unit_ms, int64_t *sum_ms)
{
    struct wire_string rest = *text;
    int64_t whole = 0;
    int64_t fraction_ms = 0;
    if (take_number(&rest, DURATION_DIGITS_MAX, &whole) == 0) {
        return false;
    }
    if (unit == 'S' && take(&rest, '.')) {
        int digits = take_number(&rest, DURATION_DIGITS_MAX, &fraction_ms);
        for (fraction_ms *= 1000; digits > 0; digits--) {
            fraction_ms /= 10;
        }
    }
    if (!take(&rest, unit)) {
        return false;
    }
    *sum_ms += whole * unit_ms + fraction_ms;
    *text = rest;
    return true;
}

static bool read_duration(struct wire_string text, int64_t *duration_ms)
{
    *duration_ms = 0;
    if (!take(&text, 'P')) {
        return false;
    }
    bool has_part = take_part(&text, 'D', 86400000, duration_ms);
    if (take(&text, 'T')) {
        has_part = take_part(&text, 'H', 3600000, duration_ms);
        has_part |= take_part(&text, 'M', 60000, duration_ms);
        has_part |= take_part(&text, 'S', 1000, duration_ms);
    }
    return has_part && text.length == 0;
}

/* ---- Texts ---- */

static bool take_prefix(struct wire_string *text, const char *prefix)
{
    int32_t length = (int32_t)strlen(prefix);
    if (text->length < length || memcmp(text->data, prefix, (size_t)length) != 0) {
        return false;
    }
    *text = (struct wire_string){text->data + length, text->length - length};
    return true;
}

static bool read_offset_reset(struct wire_string text, enum group_offset_reset *reset,
                              int64_t *time_ms)
{
    if (take_prefix(&text, BY_DURATION)) {
        *reset = GROUP_OFFSET_RESET_BY_DURATION;
        return read_duration(text, time_ms);
    }
    if (take_prefix(&text, GROUP_OFFSET_RESET_TIMESTAMP_PREFIX)) {
        *reset = GROUP_OFFSET_RESET_BY_TIMESTAMP;
        return take_number(&text, TIMESTAMP_DIGITS_MAX, time_ms) > 0 && text.length == 0;
    }
    bool is_earliest = wire_string_equal(text, "earliest");
    *reset = is_earliest ? GROUP_OFFSET_RESET_EARLIEST : GROUP_OFFSET_RESET_LATEST;
    return is_earliest || wire_string_equal(text, "latest");
}

const char *group_config_text_error(enum group_config_key key, struct wire_string text)
{
    enum group_offset_reset reset;
    int64_t time_ms;
    if (text.length > GROUP_CONFIG_TEXT_BYTES_MAX) {
        return "the value is too long";
    }
    if (key == GROUP_CONFIG_SHARE_OFFSET_RESET && !read_offset_reset(text, &reset, &time_ms)) {
        return "give latest, earliest, by_duration: with a duration such as PT30M, or "
               "by_timestamp: "
               "with milliseconds since 1970";
    }
    if (key != GROUP_CONFIG_DEAD_LETTER_TOPIC || text.length == 0) {
        return NULL;
    }
    if (text.length >= 2 && memcmp(text.data, "__", 2) == 0) {
        return "the name of a topic for dead letters may not begin with __";
    }
    return cluster_topic_name_error(text.data, (size_t)text.length);
}

enum group_offset_reset group_config_offset_reset(const struct group_config *config,
                                                  int64_t *time_ms)
{
    enum group_offset_reset reset;
    bool is_valid = read_offset_reset(group_config_text(config, GROUP_CONFIG_SHARE_OFFSET_RESET),
                                      &reset, time_ms);
    ensure(is_valid);
    return reset;
}

bool group_config_reads_committed(const struct group_config *config)
{
    return wire_string_equal(group_config_text(config, GROUP_CONFIG_SHARE_ISOLATION),
                             "read_committed");
}

bool group_config_orders_keys(const struct group_config *config)
{
    return wire_string_equal(group_config_text(config, GROUP_CONFIG_SHARE_ORDERING), "key");
}

bool group_config_drops_given_up(const struct group_config *config)
{
    return wire_string_equal(group_config_text(config, GROUP_CONFIG_SHARE_GIVE_UP), "drop");
}
