/* SPDX-License-Identifier: Apache-2.0
 *
 * test_murmur2.c -- the partition of a key against librdkafka's partitioner for Java's hash.
 */
#include "base/murmur2.h"
#include "base/prng.h"

#include <librdkafka/rdkafka.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY_BYTES 100

static void test_every_length_has_the_partition_of_librdkafka(void **state)
{
    (void)state;
    static const int32_t counts[] = {1, 6, 1000, INT32_MAX};
    uint8_t input[KEY_BYTES + 4];
    struct prng prng;
    prng_init(&prng, 1);
    for (size_t i = 0; i < sizeof input; i++) {
        input[i] = (uint8_t)prng_next(&prng);
    }
    for (size_t length = 0; length <= KEY_BYTES; length++) {
        const uint8_t *key = input + length % 3;
        for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
            assert_int_equal(
                murmur2_partition(key, length, counts[i]),
                rd_kafka_msg_partitioner_murmur2(NULL, key, length, counts[i], NULL, NULL));
        }
    }
    assert_int_equal(murmur2_partition(NULL, 0, 1000), murmur2_partition("", 0, 1000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_length_has_the_partition_of_librdkafka),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
