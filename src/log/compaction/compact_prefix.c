/* SPDX-License-Identifier: Apache-2.0
 *
 * compact_prefix.c -- reads the heads of fetched batches up to the first transactional records.
 */
#include "log/compaction/compact_prefix.h"

#include "log/scan.h"

#include <errno.h>

/* Returns false at the first transactional records. */
static bool pass(const struct wire_batch *head, bool is_first, int64_t *offset)
{
    if (wire_batch_is_filler(head)) {
        *offset = (int64_t)log_scan_end_offset(head);
    } else if (is_first && head->base_offset > *offset) {
        *offset = head->base_offset;
    }
    return !wire_batch_is_transactional(head) || wire_batch_is_control(head);
}

static int skip_in_file(const struct log_fetched *fetched, int64_t *offset)
{
    struct log_scan scan;
    struct wire_batch head;
    log_scan_init(&scan, fetched->file, fetched->position,
                  fetched->position + fetched->length_bytes, false);
    int result = log_scan_head(&scan, &head);
    while (result == 0 && pass(&head, scan.position == fetched->position, offset)) {
        log_scan_skip(&scan, &head);
        result = log_scan_head(&scan, &head);
    }
    return result == -ENODATA ? 0 : result;
}

int compact_prefix_skip(const struct log_fetched *fetched, int64_t *offset)
{
    if (fetched->file != NULL) {
        return skip_in_file(fetched, offset);
    }
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        const struct buf_slice *slice = &fetched->slices[i];
        struct wire_batch head;
        for (size_t at = 0; wire_batch_read(&head, slice->data + at, slice->length_bytes - at);
             at += head.total_bytes) {
            if (!pass(&head, i == 0 && at == 0, offset)) {
                return 0;
            }
        }
    }
    return 0;
}
