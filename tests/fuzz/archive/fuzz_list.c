/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_list.c -- reads the input as the list of a tiered partition, and its rest as a note.
 */
#include "fuzz/fuzz.h"

#include "archive/list.h"
#include "base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct wire_cursor cursor;
    struct archive_note note;
    wire_cursor_init(&cursor, data, length, NULL);
    struct archive_list *list = archive_list_decode(&cursor);
    size_t used = list != NULL ? length - wire_remaining(&cursor) : 0;
    if (archive_note_decode(&note, data + used, length - used)) {
        archive_list_apply(&list, &note);
    }
    if (list == NULL) {
        return 0;
    }
    archive_list_move_start(list, archive_list_expired_end(list, 1000, 1000, 0, 1000000));
    ensure(list->count == 0 || archive_list_find(list, list->start_offset) == &list->entries[0]);

    struct wire_writer writer;
    wire_writer_init(&writer, length);
    archive_list_encode(list, &writer);
    struct buf *bytes = wire_writer_take(&writer);
    wire_cursor_init(&cursor, bytes->data, bytes->length_bytes, NULL);
    struct archive_list *again = archive_list_decode(&cursor);
    ensure(again != NULL && again->count == list->count && again->bytes == list->bytes);
    archive_list_free(again);
    archive_list_free(list);
    buf_release(bytes);
    return 0;
}
