/* SPDX-License-Identifier: Apache-2.0
 *
 * fetched.c -- see fetched.h.
 */
#include "log/fetched.h"

#include "log/scan.h"

#include <errno.h>
#include <string.h>

int log_fetched_walk(const struct log_fetched *fetched,
                     bool (*visit)(const struct wire_batch *head, void *context), void *context)
{
    struct wire_batch head;
    if (fetched->file != NULL) {
        struct log_scan scan;
        log_scan_init(&scan, fetched->file, fetched->position,
                      fetched->position + fetched->length_bytes, false);
        int result = log_scan_head(&scan, &head);
        while (result == 0 && visit(&head, context)) {
            log_scan_skip(&scan, &head);
            result = log_scan_head(&scan, &head);
        }
        return result == -ENODATA ? 0 : result;
    }
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        const struct buf_slice *slice = &fetched->slices[i];
        for (size_t at = 0; wire_batch_read(&head, slice->data + at, slice->length_bytes - at);
             at += head.total_bytes) {
            if (!visit(&head, context)) {
                return 0;
            }
        }
    }
    return 0;
}

struct log_fetched *log_fetched_move(struct log_fetched *fetched, struct arena *arena)
{
    size_t size =
        offsetof(struct log_fetched, slices) + fetched->slice_count * sizeof(struct buf_slice);
    struct log_fetched *moved = arena_allocate(arena, size);
    if (moved == NULL) {
        log_fetched_release(fetched);
        return NULL;
    }
    return memcpy(moved, fetched, size);
}
