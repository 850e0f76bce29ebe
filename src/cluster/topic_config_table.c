/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_config_table.c -- every topic config there is, one row each.
 *
 * Names, types, defaults and ranges are those clients and tools know; a range is never narrower
 * than theirs.  Rows stand in the order of their names: topic_config_find() searches by halving.
 * "honoured" says that the broker acts on the value; the others are checked, kept and reported, so
 * that tools which set them work, and their sentence says why nothing follows from them.
 *
 * Locality: constant data.
 */
#include "cluster/topic_config.h"

#include "cluster/feature.h"

#include <string.h>

#define MIN INT64_MIN
#define MAX INT64_MAX

#define BOOLEAN(name, broker_name, value, honoured, text)                                          \
    {                                                                                              \
        name, broker_name, TOPIC_CONFIG_BOOLEAN, value, 0, 0, "", honoured, text                   \
    }
#define INT(name, broker_name, value, min, max, honoured, text)                                    \
    {                                                                                              \
        name, broker_name, TOPIC_CONFIG_INT, value, min, max, "", honoured, text                   \
    }
#define LONG(name, broker_name, value, min, max, honoured, text)                                   \
    {                                                                                              \
        name, broker_name, TOPIC_CONFIG_LONG, value, min, max, "", honoured, text                  \
    }
#define DOUBLE(name, broker_name, value, min, max, honoured, text)                                 \
    {                                                                                              \
        name, broker_name, TOPIC_CONFIG_DOUBLE, value, min, max, "", honoured, text                \
    }
#define STRING(name, broker_name, value, allowed, honoured, text)                                  \
    {                                                                                              \
        name, broker_name, TOPIC_CONFIG_STRING, value, 0, 0, allowed, honoured, text               \
    }
#define LIST(name, broker_name, value, allowed, honoured, text)                                    \
    {                                                                                              \
        name, broker_name, TOPIC_CONFIG_LIST, value, 0, 0, allowed, honoured, text                 \
    }

#define TOPIC_NAME_STRATEGY "io.confluent.kafka.serializers.subject.TopicNameStrategy"

static const struct topic_config_row rows[] = {
    LIST("cleanup.policy", "log.cleanup.policy", "delete", "compact,delete", true,
         "How the log deletes old data. delete: whole segments, by age and size. compact: all but "
         "the newest record of each key. Empty: the log keeps everything."),
    INT("compression.gzip.level", "compression.gzip.level", "-1", -1, 9, true,
        "Compression level when compression.type is gzip. -1: the library's default."),
    INT("compression.lz4.level", "compression.lz4.level", "9", 1, 17, true,
        "Compression level when compression.type is lz4."),
    STRING("compression.type", "compression.type", "producer",
           "uncompressed,zstd,lz4,snappy,gzip,producer", true,
           "Compression of the batches in the log. producer: as the producer sent them. With any "
           "other type the leader recompresses batches that arrive in another one."),
    INT("compression.zstd.level", "compression.zstd.level", "3", -131072, 22, true,
        "Compression level when compression.type is zstd."),
    BOOLEAN("confluent.key.schema.validation", "", "false", true,
            "Refuses a produced record whose key has no schema id of the subject TOPIC-key. Apache "
            "Kafka lacks the confluent configs, so a topic shows them only when they are set."),
    STRING("confluent.key.subject.name.strategy", "", TOPIC_NAME_STRATEGY, TOPIC_NAME_STRATEGY,
           true, "Rule that names the subject of keys. The broker refuses all but the default."),
    BOOLEAN("confluent.value.schema.validation", "", "false", true,
            "Refuses a produced record whose value has no schema id of the subject TOPIC-value."),
    STRING("confluent.value.subject.name.strategy", "", TOPIC_NAME_STRATEGY, TOPIC_NAME_STRATEGY,
           true, "Rule that names the subject of values. The broker refuses all but the default."),
    LONG("delay.ms", "", "0", 0, 31622400000, true,
         "Delay of the records without the header deliver-at or deliver-after in a topic with "
         "delay.target. A change holds for the records that are appended after it."),
    BOOLEAN("delay.paused", "", "false", true,
            "Whether a topic with delay.target keeps its due records, and forwards none."),
    STRING("delay.target", "", "", "", true,
           "Topic to which the brokers forward each record of this one when it is due. Empty: "
           "none. Only a new topic can get a target. Kafka has no delay configs, so a topic shows "
           "them only when they are set."),
    LONG("delete.retention.ms", "log.cleaner.delete.retention.ms", "86400000", 0, MAX, true,
         "Shortest time for which compaction keeps tombstones, for consumers that are behind."),
    BOOLEAN("errors.deadletterqueue.group.enable", "", "false", true,
            "Lets share groups write records that they could not deliver into this topic."),
    LONG("file.delete.delay.ms", "log.segment.delete.delay.ms", "60000", 0, MAX, false,
         "Time before the file of a dropped segment is deleted. No effect: consumers that read a "
         "file keep it open."),
    LONG("flush.messages", "log.flush.interval.messages", "9223372036854775807", 1, MAX, false,
         "Records between two flushes. No effect: the broker flushes every write before it "
         "acknowledges the write."),
    LONG("flush.ms", "log.flush.interval.ms", "9223372036854775807", 0, MAX, false,
         "Time between two flushes. No effect: the broker flushes every write before it "
         "acknowledges the write."),
    LIST("follower.replication.throttled.replicas", "", "", "", false,
         "Replicas (partition:broker, or * for all) whose followers catch up more slowly. No "
         "effect: leader.replication.throttled.rate limits all replicas."),
    INT("index.interval.bytes", "log.index.interval.bytes", "4096", 0, INT32_MAX, true,
        "Bytes of log between two entries of the offset and time indexes."),
    LIST("leader.replication.throttled.replicas", "", "", "", false,
         "Replicas (partition:broker, or * for all) that their leader fills more slowly. No "
         "effect: leader.replication.throttled.rate limits all replicas."),
    LONG("local.retention.bytes", "log.local.retention.bytes", "-2", -2, MAX, true,
         "Size of a tiered partition on each replica's disk above which its oldest archived "
         "segments are dropped there. -2: retention.bytes. -1: no limit."),
    LONG("local.retention.ms", "log.local.retention.ms", "-2", -2, MAX, true,
         "Age at which the replicas of a tiered partition drop an archived segment from their "
         "disks. -2: retention.ms. -1: no limit."),
    LONG("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", "9223372036854775807", 1,
         MAX, true,
         "Age of a record at which the log must be compacted, even if min.cleanable.dirty.ratio is "
         "not reached."),
    INT("max.decompressed.message.bytes", "max.decompressed.message.bytes", "2147483639", 1,
        2147483639, true,
        "Size of the largest record in a compressed batch, once decompressed. The broker refuses "
        "records above 128 MiB at any value."),
    INT("max.message.bytes", "message.max.bytes", "1048588", 0, INT32_MAX, true,
        "Size of the largest record batch that a producer may send, as compressed."),
    LONG("message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms", "3600000", 0, MAX,
         true, "Time by which a producer's timestamp may be ahead of the broker's clock."),
    LONG("message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms",
         "9223372036854775807", 0, MAX, true,
         "Time by which a producer's timestamp may be behind the broker's clock."),
    STRING("message.timestamp.type", "log.message.timestamp.type", "CreateTime",
           "CreateTime,LogAppendTime", true,
           "Timestamp of the records. CreateTime: the producer's. LogAppendTime: the time at which "
           "the leader appends the record."),
    DOUBLE("min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", "0.5", 0, 1, true,
           "Share of the log that is not compacted yet at which compaction starts."),
    LONG("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", "0", 0, MAX, true,
         "Shortest time for which a record stays uncompacted."),
    INT("min.insync.replicas", "min.insync.replicas", "1", 1, INT32_MAX, true,
        "Active replicas that a write with acks=all needs. Values up to the majority are always "
        "met, because a majority flushes every such write; above it the leader refuses writes "
        "while too few replicas are active. The replication factor caps the value."),
    STRING("mirror.error", "", "", "", true,
           "Reason for which `flotilla mirror run` has stopped a mirror topic. The tool copies "
           "nothing to a topic with this config."),
    STRING("mirror.promoted.from", "", "", "", true,
           "The mirror.source that the topic had before `flotilla mirror promote`, and the sum of "
           "its end offsets then. Only the mirror "
           "reads it, so you may delete it when the move is over."),
    STRING("mirror.source", "", "", "", true,
           "Origin of the records of a mirror topic, which refuses producers and applies no "
           "retention of its own. Only a new topic can get this config, and deleting it promotes "
           "the topic for good. Kafka lacks it, so a topic shows it only when it is set."),
    BOOLEAN("preallocate", "log.preallocate", "false", false,
            "Reserves disk space when a segment begins. No effect: the log decides this."),
    LONG("remote.copy.lag.bytes", "log.remote.copy.lag.bytes", "-1", -1, MAX, true,
         "Bytes behind a closed segment at which it is uploaded, even before remote.copy.lag.ms. "
         "-1: local.retention.bytes."),
    LONG("remote.copy.lag.ms", "log.remote.copy.lag.ms", "0", -1, MAX, true,
         "Age at which a segment is uploaded. 0: as soon as it is closed. -1: local.retention.ms."),
    BOOLEAN("remote.log.copy.disable", "", "false", true,
            "Stops the uploads of a tiered topic. The records in the archive stay readable."),
    BOOLEAN("remote.log.delete.on.disable", "", "false", true,
            "Allows switching remote.storage.enable off, which deletes the records that are only "
            "in the archive."),
    BOOLEAN("remote.storage.enable", "", "false", true,
            "Uploads the log to the archive (archive_url), so that the disks need to hold only "
            "what local.retention.ms and local.retention.bytes keep."),
    LONG("retention.bytes", "log.retention.bytes", "-1", MIN, MAX, true,
         "Size of a partition above which its oldest segments are deleted. Negative: no limit."),
    LONG("retention.ms", "log.retention.ms", "604800000", -1, MAX, true,
         "Age of its newest record at which a segment is deleted. -1: no limit. With 7 days or "
         "more, no record expires within 6 days of being produced."),
    INT("segment.bytes", "log.segment.bytes", "1073741824", 14, INT32_MAX, true,
        "Size at which the log closes a segment and begins the next."),
    INT("segment.index.bytes", "log.index.size.max.bytes", "10485760", 4, INT32_MAX, false,
        "Size of the largest index file of a segment. No effect: an index grows as its segment "
        "needs."),
    LONG("segment.jitter.ms", "log.roll.jitter.ms", "0", 0, MAX, false,
         "Random time by which segment.ms is shortened, so that segments are closed at different "
         "times. No effect: group commit makes this unnecessary."),
    LONG(
        "segment.ms", "log.roll.ms", "604800000", 1, MAX, true,
        "Age at which the log closes a segment that is not full, so that retention can delete it."),
    BOOLEAN("unclean.leader.election.enable", "unclean.leader.election.enable", "false", false,
            "Allows leaders that may lack acknowledged records. No effect: a Raft leader has all "
            "of them."),
};

_Static_assert(sizeof rows / sizeof rows[0] <= TOPIC_CONFIG_ROWS_MAX, "a word holds a set");

/* By the beginning of the name.  Under another name, a delay topic would forward its records a
 * second time, and a topic has no subjects. */
static const struct {
    const char *prefix;
    struct topic_config_traits traits;
} families[] = {
    {"confluent.", {.is_extension = true, .is_local = true, .needs_name = true}},
    {"delay.paused",
     {.level = CLUSTER_LEVEL_SAFE_DEFAULTS, .is_extension = true, .needs_name = true}},
    {"delay.", {.is_extension = true, .needs_name = true}},
    {"follower.replication.", {.is_local = true}},
    {"leader.replication.", {.is_local = true}},
    {"local.", {.is_local = true}},
    {"min.insync.replicas", {.is_local = true}},
    {"mirror.promoted.", {.is_extension = true, .is_local = true, .marks_copy = true}},
    {"mirror.", {.is_extension = true, .is_local = true, .marks_copy = true}},
    {"remote.", {.is_local = true}},
};

struct topic_config_traits topic_config_traits_of(const struct topic_config_row *row)
{
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        if (strncmp(row->name, families[i].prefix, strlen(families[i].prefix)) == 0) {
            return families[i].traits;
        }
    }
    return (struct topic_config_traits){0};
}

size_t topic_config_row_count(void)
{
    return sizeof rows / sizeof rows[0];
}

const struct topic_config_row *topic_config_row(size_t position)
{
    return position < topic_config_row_count() ? &rows[position] : NULL;
}
