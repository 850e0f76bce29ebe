/* SPDX-License-Identifier: Apache-2.0
 *
 * test_internal_topic.c -- tests the partition that stores a key.
 */
#include "cluster/internal_topic.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void keys_lie_where_kafka_has_them(void **state)
{
    (void)state;
    /* Java's hash codes: -1906497762, 99162322, the smallest integer, 3045921, -1570619006. */
    assert_int_equal(internal_topic_partition_of(wire_string_from("my-group"), 50), 12);
    assert_int_equal(internal_topic_partition_of(wire_string_from("hello"), 50), 22);
    assert_int_equal(internal_topic_partition_of(wire_string_from("polygenelubricants"), 50), 0);
    assert_int_equal(internal_topic_partition_of(wire_string_from("caf\xc3\xa9"), 50), 21);
    assert_int_equal(internal_topic_partition_of(wire_string_from("\xf0\x9f\x98\x80 group"), 50),
                     6);
    assert_true(internal_topic_partition_of(wire_string_from("\xff\xc3\xf0\x9f"), 50) >=
                0); /* no UTF-8 */
    assert_int_equal(internal_topic_partition_of(wire_string_from("anything"), 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(keys_lie_where_kafka_has_them)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
