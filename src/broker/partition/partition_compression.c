/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_compression.c -- checks compressed batches before the append, or recompresses them.
 *
 * An unreadable batch would stop every consumer of the partition at its offset for good.  The
 * checksum does not help, because a faulty producer computes it over its own faulty bytes.  So the
 * leader reads the records once, as Apache Kafka does.
 *
 * Locality: the shard of the partition.
 */
#include "broker/partition/partition_compression.h"

#include "base/assert.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "wire/batch.h"

/* Memory limit for the records of a batch that is being recompressed.  After this many bytes of one
 * request, its later batches keep the producer's compression. */
#define RECOMPRESS_BYTES_MAX (64u * 1024 * 1024)

static struct produce_part *part_of(const struct produce_item *item)
{
    return container_of(item->head.part, struct produce_part, part);
}

/* A batch that will be refused anyway is not worth the work. */
static bool may_be_appended(const struct partition *partition, struct produce_item *item)
{
    return item->batch.total_bytes <= partition->rules.message_bytes_max &&
           (partition_takes_over(partition) ||
            partition_leads(partition, &item->head) == WIRE_ERROR_NONE);
}

static const char *recompress(const struct topic_rules *rules, struct produce_item *item)
{
    const char *reason = NULL;
    require(item->recompressed == NULL && item->holder == NULL);
    item->recompressed = wire_batch_recompress(
        &item->batch, (enum wire_compression)rules->compression, rules->compression_level,
        RECOMPRESS_BYTES_MAX, &part_of(item)->repacked_bytes, &reason);
    if (item->recompressed == NULL) {
        return reason; /* without one the batch stays as the producer compressed it */
    }
    item->data = item->recompressed->data;
    bool is_batch = wire_batch_read(&item->batch, item->data, item->recompressed->length_bytes);
    ensure(is_batch && item->batch.data != NULL);
    return NULL;
}

static const char *check_records(struct produce_item *item, size_t record_bytes_max)
{
    struct produce_part *part = part_of(item);
    ensure(part->unpacked_bytes <= PRODUCE_CHECKED_BYTES_MAX);
    size_t bytes_max = PRODUCE_CHECKED_BYTES_MAX - part->unpacked_bytes;
    if (bytes_max == 0) {
        return NULL;
    }
    struct wire_record record;
    const char *problem = NULL;
    struct wire_record_reader *reader = wire_record_reader_open(&item->batch, bytes_max);
    while (problem == NULL && wire_record_reader_next(reader, &record)) {
        if ((size_t)record.encoded.length > record_bytes_max) {
            problem = "a decompressed record is larger than max.decompressed.message.bytes";
        } else if (item->schema_check != NULL) {
            wire_schema_ids_note(item->schema_check->ids, &record);
        }
    }
    item->is_read = item->is_read || wire_record_reader_error(reader) == NULL;
    if (problem == NULL && !wire_record_reader_at_limit(reader)) {
        problem = wire_record_reader_error(reader);
    } else if (problem == NULL && item->schema_check != NULL &&
               bytes_max == PRODUCE_CHECKED_BYTES_MAX) {
        problem = "schema validation takes batches of at most 64 MiB when decompressed";
    }
    part->unpacked_bytes += wire_record_reader_bytes(reader);
    wire_record_reader_close(reader);
    return problem;
}

const char *partition_judge_compressed(const struct partition *partition, struct produce_item *item)
{
    const struct topic_rules *rules = &partition->rules;
    int compression = wire_batch_compression(&item->batch);
    bool must_recompress = rules->compression >= 0 && compression != rules->compression &&
                           part_of(item)->repacked_bytes < RECOMPRESS_BYTES_MAX;
    bool is_limited = rules->record_bytes_max < WIRE_RECORD_BYTES_MAX;
    bool must_check = compression != WIRE_COMPRESSION_NONE &&
                      (is_limited || (!item->is_read && item->schema_check != NULL) ||
                       (!item->is_read && !must_recompress &&
                        partition->shard->config->check_compressed_batches));
    if ((!must_recompress && !must_check) || !may_be_appended(partition, item)) {
        return NULL;
    }
    const char *problem = must_check ? check_records(item, rules->record_bytes_max) : NULL;
    return problem == NULL && must_recompress ? recompress(rules, item) : problem;
}
