/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_claim.c -- see archive_claim.h.
 */
#include "cluster/archive_claim.h"

#include "cluster/metadata.h"
#include "cluster/record.h"

struct archive_claimed_record cluster_archive_claim(const struct cluster_metadata *metadata)
{
    return metadata->archive_claim;
}

void cluster_archive_claim_write(struct wire_writer *record,
                                 const struct archive_claimed_record *claim)
{
    cluster_record_begin(record, CLUSTER_RECORD_ARCHIVE_CLAIMED);
    archive_claimed_record_encode(claim, CLUSTER_RECORD_VERSION, record);
}

bool archive_claim_apply(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                         int16_t version, struct cluster_change *change)
{
    struct archive_claimed_record claim;
    if (!archive_claimed_record_decode(&claim, version, cursor)) {
        return false;
    }
    if (claim.epoch > metadata->archive_claim.epoch) {
        metadata->archive_claim = claim;
    } else {
        change->error = WIRE_ERROR_INVALID_UPDATE_VERSION;
    }
    return true;
}

size_t archive_claim_write_snapshot(struct wire_writer *writer,
                                    const struct cluster_metadata *metadata)
{
    if (metadata->archive_claim.epoch == 0) {
        return 0;
    }
    size_t position = cluster_record_frame_begin(writer);
    cluster_archive_claim_write(writer, &metadata->archive_claim);
    cluster_record_frame_end(writer, position);
    return 1;
}
