/* SPDX-License-Identifier: Apache-2.0
 *
 * test_hash.c -- the hash against OpenSSL's SipHash, and tables under two secrets.
 */
#include "base/hash.h"
#include "base/map.h"
#include "base/prng.h"

#include <endian.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define INPUT_BYTES 300 /* the length enters the hash modulo 256 */
#define KEYS 96         /* fill a table of 128 slots */

static uint64_t hash_by_openssl(struct hash_secret secret, const void *bytes, size_t length)
{
    const uint64_t key[] = {htole64(secret.words[0]), htole64(secret.words[1])};
    uint64_t hash = 0;
    size_t size = sizeof hash;
    unsigned int rounds[] = {1, 3};
    const OSSL_PARAM parameters[] = {OSSL_PARAM_construct_size_t(OSSL_MAC_PARAM_SIZE, &size),
                                     OSSL_PARAM_construct_uint(OSSL_MAC_PARAM_C_ROUNDS, &rounds[0]),
                                     OSSL_PARAM_construct_uint(OSSL_MAC_PARAM_D_ROUNDS, &rounds[1]),
                                     OSSL_PARAM_construct_end()};
    assert_non_null(EVP_Q_mac(NULL, "SIPHASH", NULL, NULL, parameters, key, sizeof key, bytes,
                              length, (unsigned char *)&hash, sizeof hash, NULL));
    return le64toh(hash);
}

static void test_every_length_has_the_hash_of_openssl(void **state)
{
    (void)state;
    uint8_t input[INPUT_BYTES + 8];
    struct prng prng;
    prng_init(&prng, 1);
    for (size_t i = 0; i < sizeof input; i++) {
        input[i] = (uint8_t)prng_next(&prng);
    }
    for (size_t length = 0; length <= INPUT_BYTES; length++) {
        struct hash_secret secret = {{prng_next(&prng), prng_next(&prng)}};
        const uint8_t *bytes = input + length % 7;
        uint64_t expected = hash_by_openssl(secret, bytes, length);
        assert_int_equal(hash_with_secret(secret, bytes, length), expected);
        hash_install(secret);
        assert_int_equal(hash_bytes(bytes, length), expected);
        uint64_t number = htole64(expected);
        assert_int_equal(hash_number(expected), hash_by_openssl(secret, &number, sizeof number));
    }
    assert_int_equal(hash_bytes(NULL, 0), hash_bytes("", 0));
}

/* Notes the slot of each key.  The keys are the numbers from 0 on, or their single bytes. */
static void place_keys(uint64_t secret, bool as_bytes, size_t slots[KEYS])
{
    uint8_t keys[KEYS];
    struct map map;
    hash_install((struct hash_secret){{secret, 0}});
    map_init(&map);
    for (uint8_t i = 0; i < KEYS; i++) {
        keys[i] = i;
        assert_null(as_bytes ? map_put_bytes(&map, &keys[i], 1, &keys[i])
                             : map_put(&map, i, &keys[i]));
    }
    size_t position = 0;
    const uint8_t *key;
    while ((key = map_next(&map, &position)) != NULL) {
        slots[*key] = position;
    }
    map_free(&map);
}

static void test_the_slot_of_a_key_depends_on_the_secret(void **state)
{
    (void)state;
    for (int as_bytes = 0; as_bytes < 2; as_bytes++) {
        size_t slots[3][KEYS] = {{0}};
        place_keys(1, as_bytes, slots[0]);
        place_keys(1, as_bytes, slots[1]);
        place_keys(2, as_bytes, slots[2]);
        assert_memory_equal(slots[0], slots[1], sizeof slots[0]);
        size_t unmoved = 0;
        for (size_t i = 0; i < KEYS; i++) {
            unmoved += slots[0][i] == slots[2][i];
        }
        assert_in_range(unmoved, 0, KEYS / 10);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_length_has_the_hash_of_openssl),
        cmocka_unit_test(test_the_slot_of_a_key_depends_on_the_secret),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
