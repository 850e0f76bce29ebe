/* SPDX-License-Identifier: Apache-2.0
 *
 * jwks.c -- chooses the keys of a set that are fit for signatures, and lets cjose verify with them.
 *
 * A key determines the algorithms that a token may name.  So no token makes a public key serve as a
 * shared secret.
 */
#include "auth/jwks.h"

#include "auth/base64.h"
#include "auth/byte_order_mark.h"
#include "auth/json_flat.h"
#include "base/memory.h"

#include <cjose/cjose.h>
#include <openssl/err.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 8192
#define RSA_EXPONENT_BYTES_MAX 8

static const struct algorithm {
    const char *name;
    const char *curve; /* NULL: RSA */
} algorithms[] = {
    {"RS256", NULL}, {"RS384", NULL},    {"RS512", NULL},    {"PS256", NULL},    {"PS384", NULL},
    {"PS512", NULL}, {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"},
};
#define ALGORITHM_COUNT (sizeof algorithms / sizeof algorithms[0])

struct key {
    char *id;                /* "": none */
    uint32_t algorithm_bits; /* bit i: the key serves algorithms[i] */
    cjose_jwk_t *jwk;
};

struct jwks {
    _Atomic uint32_t references;
    size_t count;
    struct key keys[JWKS_KEYS_MAX];
};

/* Returns "" for a member that is missing or no string. */
static const char *member(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

static bool member_allows(const json_t *object, const char *name, const char *value)
{
    return json_object_get(object, name) == NULL || strcmp(member(object, name), value) == 0;
}

static bool is_for_signatures(const json_t *entry)
{
    const json_t *operations = json_object_get(entry, "key_ops");
    bool may_verify = operations == NULL;
    for (size_t i = 0; i < json_array_size(operations); i++) {
        const char *operation = json_string_value(json_array_get(operations, i));
        may_verify |= operation != NULL && strcmp(operation, "verify") == 0;
    }
    return may_verify && member_allows(entry, "use", "sig");
}

static uint32_t algorithm_bits_of(const json_t *entry)
{
    uint32_t bits = 0;
    for (size_t i = 0; i < ALGORITHM_COUNT; i++) {
        const char *curve = algorithms[i].curve;
        if (strcmp(member(entry, "kty"), curve != NULL ? "EC" : "RSA") == 0 &&
            (curve == NULL || strcmp(member(entry, "crv"), curve) == 0) &&
            member_allows(entry, "alg", algorithms[i].name)) {
            bits |= 1u << i;
        }
    }
    return bits;
}

/* A member of a key, with the most significant byte first. */
struct number {
    uint8_t bytes[RSA_BITS_MAX / 8 + 1];
    size_t length;
    size_t bits; /* without leading zeros */
};

/* Accepts padding and leading zeros, which some providers write. */
static bool read_number(const json_t *entry, const char *name, struct number *number)
{
    const char *text = member(entry, name);
    if (!base64_decode_url(text, strcspn(text, "="), number->bytes, sizeof number->bytes,
                           &number->length)) {
        return false;
    }
    number->bits = 8 * number->length;
    for (size_t i = 0; number->bits > 0 && (number->bytes[i / 8] & 0x80 >> i % 8) == 0; i++) {
        number->bits--;
    }
    return number->bits > 0;
}

static cjose_jwk_t *import_rsa(const json_t *entry)
{
    struct number modulus;
    struct number exponent;
    /* With the exponent 1, anybody could sign. */
    if (!read_number(entry, "n", &modulus) || !read_number(entry, "e", &exponent) ||
        modulus.bits < RSA_BITS_MIN || modulus.bits > RSA_BITS_MAX || exponent.bits < 2 ||
        exponent.length > RSA_EXPONENT_BYTES_MAX) {
        return NULL;
    }
    cjose_jwk_rsa_keyspec numbers = {
        .n = modulus.bytes, .nlen = modulus.length, .e = exponent.bytes, .elen = exponent.length};
    return cjose_jwk_create_RSA_spec(&numbers, NULL);
}

static cjose_jwk_t *import_ec(const json_t *entry)
{
    struct number x;
    struct number y;
    if (!read_number(entry, "x", &x) || !read_number(entry, "y", &y)) {
        return NULL;
    }
    cjose_jwk_ec_keyspec point = {
        .crv = CJOSE_JWK_EC_P_256, .x = x.bytes, .xlen = x.length, .y = y.bytes, .ylen = y.length};
    if (strcmp(member(entry, "crv"), "P-384") == 0) {
        point.crv = CJOSE_JWK_EC_P_384;
    } else if (strcmp(member(entry, "crv"), "P-521") == 0) {
        point.crv = CJOSE_JWK_EC_P_521;
    }
    return cjose_jwk_create_EC_spec(&point, NULL);
}

/* Skips an entry that is unfit, because providers publish keys for other purposes in the same set.
 */
static void add_key(struct jwks *keys, const json_t *entry)
{
    uint32_t algorithm_bits = algorithm_bits_of(entry);
    if (algorithm_bits == 0 || !is_for_signatures(entry)) {
        return;
    }
    cjose_jwk_t *jwk =
        strcmp(member(entry, "kty"), "EC") == 0 ? import_ec(entry) : import_rsa(entry);
    ERR_clear_error();
    if (jwk != NULL) {
        keys->keys[keys->count++] =
            (struct key){memory_duplicate_string(member(entry, "kid")), algorithm_bits, jwk};
    }
}

static struct jwks *read_entries(const json_t *entries, char *error, size_t error_size)
{
    if (!json_is_array(entries)) {
        snprintf(error, error_size, "the text is no JSON object with a list \"keys\"");
        return NULL;
    }
    if (json_array_size(entries) > JWKS_KEYS_MAX) {
        snprintf(error, error_size, "the set has more than %d keys", JWKS_KEYS_MAX);
        return NULL;
    }
    struct jwks *keys = memory_allocate_zeroed(sizeof *keys);
    atomic_init(&keys->references, 1);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        add_key(keys, json_array_get(entries, i));
    }
    return keys;
}

struct jwks *jwks_parse(const char *text, size_t length, char *error, size_t error_size)
{
    if (length > JWKS_BYTES_MAX) {
        snprintf(error, error_size, "the set has more than %d bytes", JWKS_BYTES_MAX);
        return NULL;
    }
    byte_order_mark_skip(&text, &length);
    json_t *root = json_flat_parse((struct span){text, length});
    struct jwks *keys = read_entries(json_object_get(root, "keys"), error, error_size);
    json_decref(root);
    return keys;
}

struct jwks *jwks_reference(struct jwks *keys)
{
    if (keys != NULL) {
        atomic_fetch_add(&keys->references, 1);
    }
    return keys;
}

void jwks_release(struct jwks *keys)
{
    if (keys == NULL || atomic_fetch_sub(&keys->references, 1) > 1) {
        return;
    }
    for (size_t i = 0; i < keys->count; i++) {
        memory_free(keys->keys[i].id);
        cjose_jwk_release(keys->keys[i].jwk);
    }
    memory_free(keys);
}

size_t jwks_count(const struct jwks *keys)
{
    return keys != NULL ? keys->count : 0;
}

/* Returns one key at most, so that a forged token costs one verification. */
static const struct key *find_key(const struct jwks *keys, size_t algorithm, const char *id)
{
    const struct key *fitting = NULL;
    size_t fitting_count = 0;
    for (size_t i = 0; i < jwks_count(keys); i++) {
        if ((keys->keys[i].algorithm_bits & 1u << algorithm) != 0) {
            fitting = &keys->keys[i];
            fitting_count++;
            if (id != NULL && strcmp(fitting->id, id) == 0) {
                return fitting;
            }
        }
    }
    return id == NULL && fitting_count == 1 ? fitting : NULL;
}

enum jwks_verdict jwks_verify(const struct jwks *keys, const char *algorithm, const char *key_id,
                              const char *token, size_t length)
{
    size_t index = 0;
    while (index < ALGORITHM_COUNT && strcmp(algorithms[index].name, algorithm) != 0) {
        index++;
    }
    if (index == ALGORITHM_COUNT) {
        return JWKS_ALGORITHM_REFUSED;
    }
    const struct key *key = find_key(keys, index, key_id);
    if (key == NULL) {
        return JWKS_KEY_UNKNOWN;
    }
    cjose_jws_t *parsed = cjose_jws_import(token, length, NULL);
    bool is_signed = parsed != NULL && cjose_jws_verify(parsed, key->jwk, NULL);
    cjose_jws_release(parsed);
    ERR_clear_error(); /* TLS on this thread would take the errors for its own */
    return is_signed ? JWKS_SIGNED : JWKS_SIGNATURE_WRONG;
}
