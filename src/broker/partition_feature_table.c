/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_feature_table.c -- the features of partitions (partition/partition_feature.h).
 *
 * The order is that of their calls, and of their sections in a snapshot.
 */
#include "broker/backup/partition_pin.h"
#include "broker/compaction/partition_compaction.h"
#include "broker/coordinator/coordinator.h"
#include "broker/delay/partition_delay.h"
#include "broker/mirror/partition_mirror.h"
#include "broker/partition/late_records.h"
#include "broker/partition/queue_starts.h"
#include "broker/partition/time_audit.h"
#include "broker/shard_parts.h"
#include "broker/share/share_holds.h"
#include "broker/tier/tier_feature.h"
#include "broker/validation/partition_schemas.h"

const struct partition_feature *const partition_feature_table[] = {
    &mirror_feature,
    &tier_feature,
    &coordinator_feature,
    &validation_feature,
    /* Stamps only validated batches, and owns the tail of a topic that is not internal. */
    &delay_feature,
    &compaction_feature,
    &backup_feature,
    &queue_feature,
    &time_audit_feature,
    &queue_starts_feature,
    &late_records_feature,
    NULL,
};
