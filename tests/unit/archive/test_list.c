/* SPDX-License-Identifier: Apache-2.0
 *
 * test_list.c -- tests which objects the list of a tiered partition takes, drops and finds.
 */
#include "archive/list.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define OBJECT_BYTES 1000
#define UPLOADED_MS 5000

static struct archive_note object_note(int64_t first, int64_t end, int32_t epoch, int64_t time_ms)
{
    return (struct archive_note){.kind = ARCHIVE_NOTE_OBJECT,
                                 .config_version = (uint64_t)epoch,
                                 .entry = {.object = {.first_offset = first,
                                                      .end_offset = end,
                                                      .max_timestamp_ms = time_ms,
                                                      .term = 9,
                                                      .nonce = (uint64_t)end,
                                                      .batch_bytes = OBJECT_BYTES - 100,
                                                      .trailer_bytes = 100},
                                           .uploaded_ms = time_ms < 0 ? UPLOADED_MS : 0,
                                           .leader_epoch = epoch}};
}

/* Applies the note as a replica does: from its bytes. */
static void apply(struct archive_list **list, struct archive_note note)
{
    struct wire_writer writer;
    struct archive_note decoded;
    wire_writer_init(&writer, 0);
    archive_note_encode(&note, &writer);
    struct buf *bytes = wire_writer_take(&writer);
    assert_false(archive_note_decode(&decoded, bytes->data, bytes->length_bytes - 1));
    assert_true(archive_note_decode(&decoded, bytes->data, bytes->length_bytes));
    archive_list_apply(list, &decoded);
    buf_release(bytes);
}

static struct archive_list *four_objects(void)
{
    struct archive_list *list = NULL;
    apply(&list, (struct archive_note){.kind = ARCHIVE_NOTE_RESET, .start_offset = 10});
    apply(&list, object_note(10, 20, 2, 100));
    apply(&list, object_note(20, 30, 2, 300));
    apply(&list, object_note(30, 40, 5, 200));
    apply(&list, object_note(40, 50, 7, -1));
    return list;
}

static void only_an_object_that_continues_the_list_counts(void **state)
{
    (void)state;
    struct archive_list *list = four_objects();
    const struct archive_note refused[] = {object_note(45, 60, 7, 0), object_note(51, 60, 7, 0),
                                           object_note(50, 60, 6, 0), object_note(40, 55, 7, 0)};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        apply(&list, refused[i]);
        assert_false(archive_list_has(list, &refused[i].entry.object));
    }
    assert_int_equal(archive_list_end(list), 50);
    assert_int_equal(archive_list_bytes(list), 4 * OBJECT_BYTES);
    assert_true(archive_list_has(list, &list->entries[2].object));
    archive_list_free(list);
}

static void a_replacement_must_have_all_records_that_count(void **state)
{
    (void)state;
    static const int64_t rows[][3] = {{20, 30, true},  {21, 30, false}, {19, 30, false},
                                      {20, 29, false}, {50, 60, false}, {16, 20, false},
                                      {15, 20, true}};
    struct archive_list *list = four_objects();
    archive_list_move_start(list, 15);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct archive_note note = object_note(rows[i][0], rows[i][1], 0, 0);
        note.kind = ARCHIVE_NOTE_REPLACEMENT;
        note.entry.object.nonce = i;
        note.entry.object.batch_bytes++;
        apply(&list, note);
        assert_int_equal(archive_list_has(list, &note.entry.object), rows[i][2]);
    }
    assert_int_equal(archive_list_bytes(list), 4 * OBJECT_BYTES + 2);
    assert_int_equal(list->entries[1].leader_epoch, 2);
    archive_list_free(list);
}

static void an_upload_does_not_bring_deleted_records_back(void **state)
{
    (void)state;
    struct archive_list *list = four_objects();
    archive_list_move_start(list, 25);
    assert_int_equal(list->count, 3);
    archive_list_move_start(list, 15);
    assert_int_equal(list->start_offset, 25);
    archive_list_move_start(list, 65);
    apply(&list, object_note(50, 60, 7, 0));
    assert_int_equal(archive_list_bytes(list), 0);
    apply(&list, object_note(60, 70, 7, 0));
    assert_int_equal(list->count, 1);
    assert_int_equal(list->start_offset, 65);
    apply(&list, (struct archive_note){.kind = ARCHIVE_NOTE_RESET, .start_offset = 60});
    assert_int_equal(list->count, 0);
    assert_int_equal(list->start_offset, 65);
    assert_int_equal(list->config_version, 7);
    archive_list_free(list);
}

static void offsets_times_and_epochs_are_found(void **state)
{
    (void)state;
    struct archive_list *list = four_objects();
    assert_null(archive_list_find(NULL, 0));
    assert_null(archive_list_find(list, 9));
    assert_ptr_equal(archive_list_find(list, 20), &list->entries[1]);
    assert_ptr_equal(archive_list_find(list, 49), &list->entries[3]);
    assert_null(archive_list_find(list, 50));
    assert_ptr_equal(archive_list_find_time(list, 10, 200), &list->entries[1]);
    assert_ptr_equal(archive_list_find_time(list, 30, 200), &list->entries[2]);
    assert_null(archive_list_find_time(list, 10, 301));
    int32_t epoch = 0;
    int64_t end = 0;
    assert_false(archive_list_epoch_end(list, 1, &epoch, &end));
    assert_true(archive_list_epoch_end(list, 4, &epoch, &end) && epoch == 2 && end == 30);
    assert_true(archive_list_epoch_end(list, 5, &epoch, &end) && epoch == 5 && end == 40);
    assert_true(archive_list_epoch_end(list, 8, &epoch, &end) && epoch == 7 && end == 50);
    archive_list_free(list);
}

static void retention_stops_at_the_first_object_that_it_keeps(void **state)
{
    (void)state;
    struct archive_list *list = four_objects();
    assert_int_equal(archive_list_expired_end(list, -1, -1, 0, INT32_MAX), 0);
    assert_int_equal(archive_list_expired_end(list, 50, -1, 0, 350), 20);
    assert_int_equal(archive_list_expired_end(list, 50, -1, 0, UPLOADED_MS + 50), 40);
    assert_int_equal(archive_list_expired_end(list, 50, -1, 0, UPLOADED_MS + 51), 50);
    assert_int_equal(archive_list_expired_end(list, -1, 2001, 0, 0), 20);
    assert_int_equal(archive_list_expired_end(list, -1, 2001, 1, 0), 30);
    list->entries[0].uploaded_ms = UPLOADED_MS; /* it has an undated batch beside old records */
    assert_int_equal(archive_list_expired_end(list, 50, -1, 0, UPLOADED_MS + 50), 0);
    archive_list_free(list);
}

static void a_snapshot_holds_the_whole_list(void **state)
{
    (void)state;
    struct archive_list *list = four_objects();
    struct wire_writer writer;
    struct wire_cursor cursor;
    archive_list_move_start(list, 25);
    wire_writer_init(&writer, 0);
    archive_list_encode(list, &writer);
    struct buf *bytes = wire_writer_take(&writer);
    for (size_t length = 0; length < bytes->length_bytes; length++) {
        wire_cursor_init(&cursor, bytes->data, length, NULL);
        assert_null(archive_list_decode(&cursor));
    }
    wire_cursor_init(&cursor, bytes->data, bytes->length_bytes, NULL);
    struct archive_list *copy = archive_list_decode(&cursor);
    assert_non_null(copy);
    assert_true(copy->start_offset == 25 && copy->config_version == 7 && copy->count == 3);
    assert_int_equal(copy->bytes, list->bytes);
    assert_true(archive_list_has(copy, &list->entries[2].object));
    assert_true(copy->entries[2].leader_epoch == 7 && copy->entries[2].uploaded_ms == UPLOADED_MS);
    archive_list_free(copy);
    archive_list_free(list);
    buf_release(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_object_that_continues_the_list_counts),
        cmocka_unit_test(a_replacement_must_have_all_records_that_count),
        cmocka_unit_test(an_upload_does_not_bring_deleted_records_back),
        cmocka_unit_test(offsets_times_and_epochs_are_found),
        cmocka_unit_test(retention_stops_at_the_first_object_that_it_keeps),
        cmocka_unit_test(a_snapshot_holds_the_whole_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
