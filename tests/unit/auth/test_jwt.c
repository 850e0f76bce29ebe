/* SPDX-License-Identifier: Apache-2.0
 *
 * test_jwt.c -- key sets, signed tokens, and OAUTHBEARER around them.  JSON stands here with ' for
 * ".
 */
#include "auth/sasl.h"

#include <cjose/cjose.h>
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define TEXT_BYTES 8192
#define NOW_MS 1000000
#define HEADER "{'alg':'ES256','kid':'ec'}"
#define CLAIMS(more) "{'sub':'ann','iss':'idp','aud':'kafka'," more "}"
#define GOOD_CLAIMS CLAIMS("'exp':2000")

static const struct jwt_rules rules = {"idp", "other, kafka", "sub", 30000};
static cjose_jwk_t *rsa;
static cjose_jwk_t *ec;
static struct jwks *keys;
static char token[TEXT_BYTES];
static struct jwt_result result;

static const char *json(const char *text)
{
    static char converted[TEXT_BYTES];
    snprintf(converted, sizeof converted, "%s", text);
    for (char *quote = converted; (quote = strchr(quote, '\'')) != NULL;) {
        *quote = '"';
    }
    return converted;
}

static json_t *entry_of(const cjose_jwk_t *key, const char *members)
{
    char *text = cjose_jwk_to_json(key, true, NULL);
    json_t *entry = json_loads(text, 0, NULL);
    free(text);
    assert_int_equal(json_object_update_new(entry, json_loads(json(members), 0, NULL)), 0);
    return entry;
}

/* Returns the number of keys that the set takes.  second: may be NULL. */
static size_t trust(json_t *first, json_t *second)
{
    char error[128];
    json_t *set = json_pack("{s[oo*]}", "keys", first, second);
    char *text = json_dumps(set, 0);
    jwks_release(keys);
    keys = jwks_parse(text, strlen(text), error, sizeof error);
    assert_non_null(keys);
    free(text);
    json_decref(set);
    return jwks_count(keys);
}

static int set_up(void **state)
{
    (void)state;
    if (rsa == NULL) {
        rsa = cjose_jwk_create_RSA_random(2048, NULL, 0, NULL);
        ec = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
    }
    assert_int_equal(trust(entry_of(rsa, "{'kid':'rsa'}"), entry_of(ec, "{'kid':'ec'}")), 2);
    return 0;
}

static const char *sign(const cjose_jwk_t *key, const char *header_text, const char *claims)
{
    const char *text;
    json_t *header = json_loads(json(header_text), 0, NULL);
    cjose_jws_t *made =
        cjose_jws_sign(key, header, (const uint8_t *)json(claims), strlen(claims), NULL);
    assert_true(cjose_jws_export(made, &text, NULL));
    snprintf(token, sizeof token, "%s", text);
    cjose_jws_release(made);
    json_decref(header);
    return token;
}

static bool is_accepted(const char *text)
{
    return jwt_check(keys, &rules, NOW_MS, text, strlen(text), &result);
}

static void expect_refusal(const char *text, const char *reason)
{
    assert_false(is_accepted(text));
    if (strstr(result.reason, reason) == NULL) {
        fail_msg("expected '%s' in '%s'", reason, result.reason);
    }
}

static void a_signed_token_gives_its_user_and_its_end(void **state)
{
    (void)state;
    assert_true(is_accepted(sign(rsa, "{'alg':'RS256','kid':'rsa'}", GOOD_CLAIMS)));
    assert_true(is_accepted(sign(rsa, "{'alg':'PS512','kid':'rsa'}", GOOD_CLAIMS)));
    assert_true(
        is_accepted(sign(ec, HEADER, "{'sub':'ann','iss':'idp','aud':[1,'kafka'],'exp':2000.5}")));
    assert_string_equal(result.user, "ann");
    assert_int_equal(result.end_wall_ms, 2030500);
}

static void a_change_of_any_character_is_refused(void **state)
{
    (void)state;
    sign(rsa, "{'alg':'RS256','kid':'rsa'}", GOOD_CLAIMS);
    for (char *letter = token; *letter != '\0'; letter++) {
        *letter ^= 1;
        assert_false(is_accepted(token));
        assert_string_equal(result.user, "");
        *letter ^= 1;
    }
}

static void unsigned_tokens_and_shared_secrets_are_refused(void **state)
{
    (void)state;
    expect_refusal("eyJhbGciOiJub25lIn0.e30.", "no signed JWT"); /* {"alg":"none"} */
    expect_refusal("eyJhbGciOiJub25lIn0.e30.AAAA", "algorithm is none of");
    char *public = cjose_jwk_to_json(rsa, false, NULL);
    cjose_jwk_t *secret = cjose_jwk_create_oct_spec((uint8_t *)public, strlen(public), NULL);
    expect_refusal(sign(secret, "{'alg':'HS256','kid':'rsa'}", GOOD_CLAIMS),
                   "algorithm is none of");
    assert_int_equal(trust(entry_of(secret, "{}"), NULL), 0);
    cjose_jwk_release(secret);
    free(public);
}

static void an_ec_signature_of_zeros_is_refused(void **state)
{
    (void)state;
    char *signature = strrchr(sign(ec, HEADER, GOOD_CLAIMS), '.') + 1;
    memset(signature, 'A', strlen(signature));
    expect_refusal(token, "signature is wrong");
}

static void the_header_must_name_one_key_for_its_algorithm(void **state)
{
    (void)state;
    assert_true(is_accepted(sign(ec, "{'alg':'ES256'}", GOOD_CLAIMS)));
    expect_refusal(sign(ec, "{'alg':'ES256','kid':'rsa'}", GOOD_CLAIMS), "no key");
    assert_true(result.key_is_unknown);
    expect_refusal(sign(ec, "{'alg':'ES256','kid':1}", GOOD_CLAIMS), "no signed JWT");
    expect_refusal(sign(ec, "{'alg':'ES256','crit':['x']}", GOOD_CLAIMS), "crit");
    trust(entry_of(rsa, "{'kid':'a','alg':'RS256'}"), entry_of(rsa, "{'kid':'b'}"));
    expect_refusal(sign(rsa, "{'alg':'RS256'}", GOOD_CLAIMS), "no key");
    expect_refusal(sign(rsa, "{'alg':'PS256','kid':'a'}", GOOD_CLAIMS), "no key");
}

static void no_token_passes_without_keys(void **state)
{
    (void)state;
    jwks_release(keys);
    keys = NULL;
    expect_refusal(sign(ec, HEADER, GOOD_CLAIMS), "no key");
}

static void times_hold_with_the_skew(void **state)
{
    (void)state;
    assert_true(is_accepted(sign(ec, HEADER, CLAIMS("'exp':971"))));
    expect_refusal(sign(ec, HEADER, CLAIMS("'exp':970")), "expired");
    assert_true(is_accepted(sign(ec, HEADER, CLAIMS("'exp':2000,'nbf':1030"))));
    expect_refusal(sign(ec, HEADER, CLAIMS("'exp':2000,'nbf':1031")), "not valid yet");
}

static void wrong_claims_are_refused(void **state)
{
    (void)state;
    const char *cases[][2] = {
        {CLAIMS("'iat':1"), "lacks exp"},
        {CLAIMS("'exp':'2000'"), "no time"},
        {CLAIMS("'exp':1e300"), "no time"},
        {CLAIMS("'exp':2000,'nbf':null"), "no time"},
        {CLAIMS("'exp':2000,'sub':'admin'"), "no signed JWT"},
        {"{'sub':'admin\\u0000x','iss':'idp','aud':'kafka','exp':2000}", "no signed JWT"},
        {"{'sub':'','iss':'idp','aud':'kafka','exp':2000}", "no user name"},
        {"{'sub':7,'iss':'idp','aud':'kafka','exp':2000}", "no user name"},
        {"{'sub':'ann','iss':'idp2','aud':'kafka','exp':2000}", "issuer"},
        {"{'sub':'ann','aud':'kafka','exp':2000}", "issuer"},
        {"{'sub':'ann','iss':'idp','aud':['kafk','kafka2',''],'exp':2000}", "audience"},
        {"{'sub':'ann','iss':'idp','exp':2000}", "audience"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        expect_refusal(sign(ec, HEADER, cases[i][0]), cases[i][1]);
    }
}

static void only_a_lone_star_waives_the_audience(void **state)
{
    (void)state;
    const struct {
        const char *audience;
        const char *claims;
        bool is_accepted;
    } cases[] = {
        {"*", "{'sub':'ann','iss':'idp','exp':2000}", true},
        {"*", GOOD_CLAIMS, true},
        {"*", "{'sub':'ann','iss':'idp2','exp':2000}", false},
        {"other,*", "{'sub':'ann','iss':'idp','exp':2000}", false},
        {"kafk*", GOOD_CLAIMS, false},
        {"kafka", "{'sub':'ann','iss':'idp','aud':'*','exp':2000}", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct jwt_rules own = {"idp", cases[i].audience, "sub", 0};
        const char *text = sign(ec, HEADER, cases[i].claims);
        assert_int_equal(jwt_check(keys, &own, NOW_MS, text, strlen(text), &result),
                         cases[i].is_accepted);
    }
}

#define TIMES_4(text) text text text text
#define TIMES_32(text) TIMES_4(TIMES_4(text text))

static void deep_nesting_is_refused_outside_of_strings(void **state)
{
    (void)state;
    assert_true(is_accepted(sign(ec, HEADER, CLAIMS("'exp':2000,'x':'\\'" TIMES_32("[") "'"))));
    expect_refusal(sign(ec, HEADER, CLAIMS("'exp':2000,'x':" TIMES_32("[") TIMES_32("]"))),
                   "no signed JWT");
}

static void a_set_skips_unfit_keys(void **state)
{
    (void)state;
    const char *changes[] = {"{'use':'enc'}",
                             "{'key_ops':['encrypt']}",
                             "{'alg':'HS256'}",
                             "{'e':'AQ'}",
                             "{'e':''}",
                             "{'n':null}",
                             "{'n':'" TIMES_32("AAAAAAAAAAAA") TIMES_32("________") "'}"};
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        assert_int_equal(trust(entry_of(rsa, changes[i]), entry_of(ec, "{'key_ops':['verify']}")),
                         1);
    }
    assert_int_equal(trust(entry_of(ec, "{'x':'AQAB'}"), entry_of(ec, "{'crv':'P-384'}")), 0);
}

static enum sasl_outcome bearer(const char *before_token, const char *after_token)
{
    char message[2 * TEXT_BYTES];
    struct sasl_context context = {.keys = keys, .token_rules = rules, .wall_ms = NOW_MS};
    struct sasl_server *server = sasl_server_new(SASL_OAUTHBEARER);
    snprintf(message, sizeof message, "%s%s%s", before_token, token, after_token);
    const struct sasl_result *step = sasl_server_step(server, &context, message, strlen(message));
    enum sasl_outcome outcome =
        (step->outcome == SASL_WORK ? sasl_server_work(server) : step)->outcome;
    if (outcome == SASL_CONTINUE) {
        assert_int_equal(step->reply_bytes, strlen(step->error_message));
        assert_int_equal(sasl_server_step(server, &context, message, strlen(message))->outcome,
                         SASL_REFUSED);
    }
    sasl_server_free(server);
    return outcome;
}

static void a_bearer_message_holds_one_token_for_its_own_user(void **state)
{
    (void)state;
    sign(ec, HEADER, GOOD_CLAIMS);
    assert_int_equal(bearer("n,,\1auth=Bearer ", "\1\1"), SASL_ACCEPTED);
    assert_int_equal(bearer("n,a=ann,\1host=h\1auth=bearer  ", "\1trace=1\1\1"), SASL_ACCEPTED);
    assert_int_equal(bearer("n,a=admin,\1auth=Bearer ", "\1\1"), SASL_REFUSED);
    assert_int_equal(bearer("n,,\1auth=Bearer x\1auth=Bearer ", "\1\1"), SASL_REFUSED);
    assert_int_equal(bearer("n,,\1auth=Basic ", "\1\1"), SASL_REFUSED);
    assert_int_equal(bearer("n,,\1auth=Bearer ", "\1"), SASL_REFUSED);
    assert_int_equal(bearer("n,,\1auth=Bearer x", "\1\1"), SASL_CONTINUE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_signed_token_gives_its_user_and_its_end, set_up),
        cmocka_unit_test_setup(a_change_of_any_character_is_refused, set_up),
        cmocka_unit_test_setup(unsigned_tokens_and_shared_secrets_are_refused, set_up),
        cmocka_unit_test_setup(an_ec_signature_of_zeros_is_refused, set_up),
        cmocka_unit_test_setup(the_header_must_name_one_key_for_its_algorithm, set_up),
        cmocka_unit_test_setup(no_token_passes_without_keys, set_up),
        cmocka_unit_test_setup(times_hold_with_the_skew, set_up),
        cmocka_unit_test_setup(wrong_claims_are_refused, set_up),
        cmocka_unit_test_setup(only_a_lone_star_waives_the_audience, set_up),
        cmocka_unit_test_setup(deep_nesting_is_refused_outside_of_strings, set_up),
        cmocka_unit_test_setup(a_set_skips_unfit_keys, set_up),
        cmocka_unit_test_setup(a_bearer_message_holds_one_token_for_its_own_user, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
