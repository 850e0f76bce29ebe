/* SPDX-License-Identifier: Apache-2.0
 *
 * test_claim.c -- tests the verdict on the markers of an archive.
 */
#include "archive/claim.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct archive_claimed_record renewal = {
    .epoch = 5, .token = -55, .previous_token = 44};
static const struct archive_claimed_record takeover = {.epoch = 5, .token = -55};

static void every_listing_has_one_verdict_in_any_order(void **state)
{
    (void)state;
    static const struct {
        struct archive_marker listed[3];
        enum archive_ownership after_renewal;
        enum archive_ownership after_takeover;
    } rows[] = {
        {{{0}}, ARCHIVE_REPLACED, ARCHIVE_UNPROVEN},
        {{{2, 22}, {3, 33}}, ARCHIVE_REPLACED, ARCHIVE_UNPROVEN},
        {{{3, 33}, {4, 44}}, ARCHIVE_OWNED, ARCHIVE_UNPROVEN},
        {{{4, 1}}, ARCHIVE_FENCED, ARCHIVE_UNPROVEN},
        {{{4, 1}, {4, 44}}, ARCHIVE_FENCED, ARCHIVE_UNPROVEN},
        {{{4, 1}, {4, 44}, {5, -55}}, ARCHIVE_OWNED, ARCHIVE_OWNED},
        {{{5, -55}, {5, -55}}, ARCHIVE_OWNED, ARCHIVE_OWNED},
        {{{4, 44}, {5, 1}}, ARCHIVE_FENCED, ARCHIVE_FENCED},
        {{{5, -55}, {5, 1}}, ARCHIVE_FENCED, ARCHIVE_FENCED},
        {{{5, -55}, {6, 44}}, ARCHIVE_FENCED, ARCHIVE_FENCED},
    };
    const struct uuid id = {{1}};
    for (size_t row = 0; row < sizeof rows / sizeof rows[0]; row++) {
        for (size_t order = 0; order < 6; order++) {
            struct archive_markers markers = {0};
            for (size_t i = 0; i < 3; i++) {
                char key[ARCHIVE_KEY_BYTES];
                size_t place = (order + i * (1 + order / 3)) % 3;
                archive_markers_add(&markers,
                                    archive_marker_key(key, &id, &id, rows[row].listed[place]));
            }
            assert_int_equal(archive_markers_judge(&markers, &renewal), rows[row].after_renewal);
            assert_int_equal(archive_markers_judge(&markers, &takeover), rows[row].after_takeover);
        }
    }
}

static void other_keys_are_no_markers(void **state)
{
    (void)state;
    static const char *const keys[] = {"",
                                       "a/",
                                       "a/7",
                                       "a/7-1",
                                       "a/00000000000000000007-0000000000000001.part",
                                       "a/-0000000000000000007-0000000000000001",
                                       "a/09223372036854775807-0000000000000001"};
    struct archive_markers markers = {0};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        archive_markers_add(&markers, keys[i]);
    }
    assert_int_equal(markers.oldest.epoch, 0);
    archive_markers_add(&markers, "a/00000000000000000007-0000000000000001");
    assert_int_equal(markers.oldest.epoch, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_listing_has_one_verdict_in_any_order),
        cmocka_unit_test(other_keys_are_no_markers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
