/* SPDX-License-Identifier: Apache-2.0
 *
 * jwt.c -- checks the form of a token, then its signature, and only then reads its claims.
 *
 * Keys and addresses in a token's header (jwk, jku, x5u, x5c) are ignored.  The functions named
 * check_ return the reason of a refusal, or NULL.
 */
#include "auth/jwt.h"

#include "auth/base64.h"
#include "auth/json_flat.h"
#include "base/assert.h"
#include "base/memory.h"

#define HEADER_BYTES_MAX 8192
#define TIME_S_MAX 253402300799.0 /* the end of the year 9999 */
#define MALFORMED "the token is no signed JWT"

/* The decoded parts of a token. */
struct parts {
    struct span header;
    struct span claims;
    struct span signature;
};

/* room: as many bytes as the token has. */
static bool split(struct span token, char *room, struct parts *parts)
{
    struct span *in_order[] = {&parts->header, &parts->claims, &parts->signature};
    for (size_t i = 0; i < sizeof in_order / sizeof in_order[0]; i++) {
        struct span *part = in_order[i];
        struct span text;
        bool has_dot = span_cut(&token, '.', &text);
        if (has_dot != (part != &parts->signature) ||
            !base64_decode_url(text.data, text.length, (uint8_t *)room, text.length,
                               &part->length) ||
            part->length == 0) {
            return false;
        }
        part->data = room;
        room += part->length;
    }
    return parts->header.length <= HEADER_BYTES_MAX;
}

static const char *check_signature(const struct jwks *keys, const json_t *header, struct span token,
                                   struct jwt_result *result)
{
    const char *algorithm = json_string_value(json_object_get(header, "alg"));
    const json_t *key_id = json_object_get(header, "kid");
    if (algorithm == NULL || (key_id != NULL && !json_is_string(key_id))) {
        return MALFORMED;
    }
    if (json_object_get(header, "crit") != NULL) {
        return "the token demands an extension (crit)";
    }
    switch (jwks_verify(keys, algorithm, json_string_value(key_id), token.data, token.length)) {
    case JWKS_SIGNED:
        return NULL;
    case JWKS_ALGORITHM_REFUSED:
        return "the token's algorithm is none of RS, PS and ES";
    case JWKS_KEY_UNKNOWN:
        result->key_is_unknown = true;
        return "oauth_jwks has no key for the token's kid and algorithm";
    case JWKS_SIGNATURE_WRONG:
        return "the token's signature is wrong";
    }
    unreachable_code();
}

static bool read_time(const json_t *claim, int64_t *wall_ms)
{
    double seconds = json_number_value(claim);
    if (!json_is_number(claim) || seconds < 0 || seconds > TIME_S_MAX) {
        return false;
    }
    *wall_ms = (int64_t)(seconds * 1000);
    return true;
}

static const char *check_times(const json_t *claims, int64_t skew_ms, int64_t wall_ms,
                               struct jwt_result *result)
{
    const json_t *not_before = json_object_get(claims, "nbf");
    int64_t start_ms = 0;
    int64_t end_ms;
    if (!read_time(json_object_get(claims, "exp"), &end_ms) ||
        (not_before != NULL && !read_time(not_before, &start_ms))) {
        return "the token lacks exp, or its exp or nbf is no time";
    }
    result->end_wall_ms = end_ms + skew_ms;
    if (wall_ms >= result->end_wall_ms) {
        return "the token has expired";
    }
    return wall_ms < start_ms - skew_ms ? "the token is not valid yet" : NULL;
}

static bool claim_equals(const json_t *claim, struct span expected)
{
    return json_is_string(claim) && span_equals(span_of(json_string_value(claim)), expected);
}

/* claim: a name or a list of names. */
static bool claim_holds(const json_t *claim, struct span name)
{
    for (size_t i = 0; i < json_array_size(claim); i++) {
        if (claim_equals(json_array_get(claim, i), name)) {
            return true;
        }
    }
    return claim_equals(claim, name);
}

static bool audience_fits(const json_t *claim, const char *audience)
{
    if (audience == NULL || audience[0] == '\0') {
        return claim == NULL;
    }
    if (span_equals(span_of(audience), span_of(JWT_ANY_AUDIENCE))) {
        return true;
    }
    for (struct span rest = span_of(audience); rest.length > 0;) {
        struct span name;
        span_cut(&rest, ',', &name);
        span_trim(&name);
        if (name.length > 0 && claim_holds(claim, name)) {
            return true;
        }
    }
    return false;
}

static const char *check_claims(const json_t *claims, const struct jwt_rules *rules,
                                int64_t wall_ms, struct jwt_result *result)
{
    if (!json_is_object(claims)) {
        return MALFORMED;
    }
    const char *user = json_string_value(json_object_get(claims, rules->principal_claim));
    if (user == NULL || user[0] == '\0' ||
        !span_to_string(span_of(user), result->user, sizeof result->user)) {
        return "the token has no user name in the claim of oauth_principal_claim";
    }
    if (rules->issuer != NULL && rules->issuer[0] != '\0' &&
        !claim_equals(json_object_get(claims, "iss"), span_of(rules->issuer))) {
        return "the token's issuer differs from oauth_issuer";
    }
    const json_t *audience = json_object_get(claims, "aud");
    if (!audience_fits(audience, rules->audience)) {
        return audience != NULL ? "the token's audience differs from oauth_audience"
                                : "the token names no audience, and oauth_audience is not *";
    }
    return check_times(claims, rules->clock_skew_ms, wall_ms, result);
}

bool jwt_check(const struct jwks *keys, const struct jwt_rules *rules, int64_t wall_ms,
               const char *token, size_t length, struct jwt_result *result)
{
    *result = (struct jwt_result){.reason = MALFORMED};
    if (length == 0 || length > JWT_BYTES_MAX) {
        return false;
    }
    struct span whole = {token, length};
    struct parts parts;
    char *room = memory_allocate(length);
    if (split(whole, room, &parts)) {
        json_t *header = json_flat_parse(parts.header);
        result->reason = check_signature(keys, header, whole, result);
        json_decref(header);
        if (result->reason == NULL) {
            json_t *claims = json_flat_parse(parts.claims);
            result->reason = check_claims(claims, rules, wall_ms, result);
            json_decref(claims);
        }
    }
    OPENSSL_cleanse(room, length);
    memory_free(room);
    return result->reason == NULL;
}
