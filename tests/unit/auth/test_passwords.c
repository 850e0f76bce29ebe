/* SPDX-License-Identifier: Apache-2.0
 *
 * test_passwords.c -- SCRAM and PLAIN with honest, mistaken and malformed clients.
 */
#include "auth/base64.h"
#include "auth/sasl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define TEXT_BYTES 1024
#define FIRST "n,,n=ann,r=NONCE"
#define BYTES(literal) literal, sizeof(literal) - 1

static struct scram_credential stored;
static const char *stored_user;
static struct sasl_context context;
static struct sasl_server *server;
static char challenge[TEXT_BYTES];
static char both_nonces[128];
static char final_message[TEXT_BYTES];

static bool find_credential(const void *users, const char *user, enum scram_hash hash,
                            struct scram_credential *credential)
{
    (void)users;
    *credential = stored;
    return hash == stored.hash && (user == NULL || strcmp(user, stored_user) == 0);
}

static void store(enum scram_hash hash, const char *password)
{
    stored = (struct scram_credential){
        .hash = hash, .iterations = 7, .salt_bytes = 9, .salt = "seasalt42"};
    scram_set_password(&stored, password, strlen(password));
}

static int set_up(void **state)
{
    (void)state;
    context = (struct sasl_context){.find_credential = find_credential};
    stored_user = "ann";
    store(SCRAM_SHA_256, "secret");
    return 0;
}

static const struct sasl_result *begin(enum sasl_mechanism mechanism, const char *message,
                                       size_t length)
{
    sasl_server_free(server);
    server = sasl_server_new(mechanism);
    return sasl_server_step(server, &context, message, length);
}

static const struct sasl_result *say(const char *message)
{
    return sasl_server_step(server, &context, message, strlen(message));
}

static void first_round(const char *first)
{
    enum sasl_mechanism mechanism =
        stored.hash == SCRAM_SHA_256 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;
    const struct sasl_result *result = begin(mechanism, first, strlen(first));
    assert_int_equal(result->outcome, SASL_CONTINUE);
    snprintf(challenge, sizeof challenge, "%.*s", (int)result->reply_bytes, result->reply);
    assert_int_equal(sscanf(challenge, "r=%127[^,]", both_nonces), 1);
}

/* Sends before_nonces, both_nonces and a proof that covers them. */
static const struct sasl_result *final_round(const char *first, const char *before_nonces,
                                             const char *password)
{
    char transcript[2 * TEXT_BYTES];
    char text[BASE64_TEXT_SIZE(SCRAM_KEY_BYTES_MAX)];
    uint8_t salted[SCRAM_KEY_BYTES_MAX];
    uint8_t proof[SCRAM_KEY_BYTES_MAX];
    snprintf(transcript, sizeof transcript, "%s,%s,%s%s", strstr(first, ",n=") + 1, challenge,
             before_nonces, both_nonces);
    scram_salt_password(&stored, password, strlen(password), salted);
    scram_prove(stored.hash, salted, transcript, strlen(transcript), proof);
    snprintf(final_message, sizeof final_message, "%s%s,p=%s", before_nonces, both_nonces,
             base64_encode(proof, scram_key_bytes(stored.hash), text));
    return say(final_message);
}

static const struct sasl_result *scram(const char *first, const char *before_nonces,
                                       const char *password)
{
    first_round(first);
    return final_round(first, before_nonces, password);
}

static const struct sasl_result *plain(const char *message, size_t length)
{
    assert_int_equal(begin(SASL_PLAIN, message, length)->outcome, SASL_WORK);
    return sasl_server_work(server);
}

static void expect_user(const struct sasl_result *result, const char *user)
{
    assert_int_equal(result->outcome, SASL_ACCEPTED);
    assert_string_equal(result->user, user);
}

static void expect_refusal(const struct sasl_result *result, const char *reason)
{
    assert_int_equal(result->outcome, SASL_REFUSED);
    assert_int_equal(result->reply_bytes, 0);
    assert_non_null(strstr(result->reason, reason));
}

/* Python's hashlib and hmac have computed the expected texts. */
static void an_exchange_agrees_with_another_implementation(void **state)
{
    (void)state;
    first_round(FIRST);
    assert_string_equal(challenge, "r=NONCEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA,s=c2Vhc2FsdDQy,i=7");
    const struct sasl_result *result = say("c=biws,r=NONCEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA,p="
                                           "zK3kNn5zkmHN7r1rg1wQVs9H0A4agy7HQEToDFEZYGc=");
    expect_user(result, "ann");
    assert_int_equal(result->reply_bytes, 46);
    assert_memory_equal(result->reply, "v=UoWriEbBF038/eFu2oMXPI2J5GRjYrI51sgL4JkegzM=", 46);
}

static void only_the_right_password_is_accepted(void **state)
{
    (void)state;
    for (enum scram_hash hash = SCRAM_SHA_256; hash <= SCRAM_SHA_512; hash++) {
        store(hash, "secret");
        expect_user(scram(FIRST, "c=biws,r=", "secret"), "ann");
        expect_user(plain(BYTES("\0ann\0secret")), "ann");
        expect_refusal(scram(FIRST, "c=biws,r=", "secreT"), "wrong password");
        expect_refusal(plain(BYTES("\0ann\0secre")), "wrong password");
    }
}

static void every_byte_of_the_stored_key_counts(void **state)
{
    (void)state;
    store(SCRAM_SHA_512, "secret");
    for (size_t i = 0; i < SCRAM_KEY_BYTES_MAX; i++) {
        stored.stored_key[i] ^= 1;
        expect_refusal(plain(BYTES("\0ann\0secret")), "wrong password");
        stored.stored_key[i] ^= 1;
    }
}

static void names_are_unescaped_and_extensions_ignored(void **state)
{
    (void)state;
    stored_user = "a,b=2C";
    expect_user(scram("n,,n=a=2Cb=3D2C,r=NONCE,x=1", "c=biws,r=", "secret"), stored_user);
}

static void the_nonce_may_be_doubled_but_not_changed(void **state)
{
    (void)state;
    expect_user(scram(FIRST, "c=biws,r=NONCE", "secret"), "ann");
    expect_refusal(scram(FIRST, "c=biws,r=OTHER", "secret"), "nonce");
    expect_refusal(scram(FIRST, "c=biws,r=NONCENONCE", "secret"), "nonce");
    first_round(FIRST);
    both_nonces[strlen(both_nonces) - 1]++;
    expect_refusal(final_round(FIRST, "c=biws,r=", "secret"), "nonce");
}

static void a_replayed_exchange_is_refused(void **state)
{
    (void)state;
    expect_user(scram(FIRST, "c=biws,r=", "secret"), "ann");
    context.random[SASL_RANDOM_BYTES - 1]++;
    first_round(FIRST);
    expect_refusal(say(final_message), "nonce");
}

static void the_channel_binding_repeats_the_header(void **state)
{
    (void)state;
    expect_user(scram("y,,n=ann,r=NONCE", "c=eSws,r=", "secret"), "ann");
    expect_refusal(scram(FIRST, "c=eSws,r=", "secret"), "channel binding");
    expect_user(scram("n,a=ann,n=ann,r=NONCE", "c=biws,r=", "secret"), "ann");
    expect_refusal(scram("y,a=ann,n=ann,r=NONCE", "c=biws,r=", "secret"), "channel binding");
}

static void no_user_acts_as_another(void **state)
{
    (void)state;
    expect_user(scram("n,a=ann,n=ann,r=NONCE", "c=bixhPWFubiw=,r=", "secret"), "ann");
    expect_user(plain(BYTES("ann\0ann\0secret")), "ann");
    expect_refusal(begin(SASL_SCRAM_SHA_256, BYTES("n,a=admin,n=ann,r=NONCE")), "another user");
    expect_refusal(begin(SASL_PLAIN, BYTES("admin\0ann\0secret")), "another user");
}

static void a_user_removed_between_the_rounds_is_refused(void **state)
{
    (void)state;
    first_round(FIRST);
    stored_user = "bob";
    expect_refusal(final_round(FIRST, "c=biws,r=", "secret"), "unknown user");
}

static void an_unknown_user_gets_a_lasting_challenge_of_the_same_shape(void **state)
{
    (void)state;
    char seen[TEXT_BYTES];
    first_round(FIRST);
    size_t real_bytes = strlen(challenge);
    expect_refusal(scram("n,,n=eve,r=NONCE", "c=biws,r=", "secret"), "unknown user");
    assert_int_equal(strlen(challenge), real_bytes);
    assert_string_equal(strrchr(challenge, ','), ",i=7");
    memcpy(seen, challenge, sizeof seen);
    first_round("n,,n=eve,r=NONCE");
    assert_string_equal(challenge, seen);
    first_round("n,,n=eva,r=NONCE");
    assert_string_not_equal(challenge, seen);
    context.decoy_key[0]++;
    first_round("n,,n=eve,r=NONCE");
    assert_string_not_equal(challenge, seen);
}

static void an_unknown_user_costs_the_work_of_a_wrong_password(void **state)
{
    (void)state;
    for (enum scram_hash hash = SCRAM_SHA_256; hash <= SCRAM_SHA_512; hash++) {
        store(hash, "secret");
        const char *told = plain(BYTES("\0ann\0wrong"))->error_message;
        const struct sasl_result *result = plain(BYTES("\0eve\0secret"));
        expect_refusal(result, "unknown user");
        assert_string_equal(result->error_message, told);
        assert_int_equal(result->credential.hash, hash);
        assert_int_equal(result->credential.iterations, stored.iterations);
    }
}

static void a_client_cannot_choose_iterations_or_salt(void **state)
{
    (void)state;
    first_round(FIRST ",i=2147483648,i=0,s=");
    assert_string_equal(strchr(challenge, ','), ",s=c2Vhc2FsdDQy,i=7");
}

static void malformed_scram_messages_are_refused(void **state)
{
    (void)state;
    const char *firsts[] = {"",
                            "n,",
                            "n,,",
                            "n,,n=ann",
                            "n,,n=,r=x",
                            "n,,n=ann,r=",
                            "n,,r=x,n=ann",
                            "n,,n=a=2c,r=x",
                            "n,,n=a=,r=x",
                            "n,,n=ann,r=a b",
                            "n,,m=x,n=ann,r=x",
                            "n,a=,n=ann,r=x",
                            "p=tls-unique,,n=ann,r=x"};
    for (size_t i = 0; i < sizeof firsts / sizeof firsts[0]; i++) {
        expect_refusal(begin(SASL_SCRAM_SHA_256, firsts[i], strlen(firsts[i])), "malformed");
    }
    expect_refusal(begin(SASL_SCRAM_SHA_256, BYTES("n,,n=ann\0x,r=x")), "malformed");
    const char *proofs[] = {"",
                            ",p=",
                            ",p=AAAA",
                            ",p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA==",
                            ",p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
                            ",p=!AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="};
    for (size_t i = 0; i < sizeof proofs / sizeof proofs[0]; i++) {
        first_round(FIRST);
        snprintf(final_message, sizeof final_message, "c=biws,r=%s%s", both_nonces, proofs[i]);
        expect_refusal(say(final_message), "malformed");
    }
}

static void a_long_name_is_refused_and_never_cut(void **state)
{
    (void)state;
    static char message[64 * 1024];
    const int lengths[] = {USER_NAME_BYTES_MAX, USER_NAME_BYTES_MAX + 1, 60 * 1024};
    for (size_t i = 0; i < sizeof lengths / sizeof lengths[0]; i++) {
        int length = snprintf(message, sizeof message, "n,,n=%0*d,r=x", lengths[i], 0);
        assert_int_equal(begin(SASL_SCRAM_SHA_256, message, (size_t)length)->outcome,
                         i == 0 ? SASL_CONTINUE : SASL_REFUSED);
        length = snprintf(message, sizeof message, "%c%0*d%cx", 0, lengths[i], 0, 0);
        assert_int_equal(begin(SASL_PLAIN, message, (size_t)length)->outcome,
                         i == 0 ? SASL_WORK : SASL_REFUSED);
    }
}

static void malformed_plain_messages_are_refused(void **state)
{
    (void)state;
    expect_refusal(begin(SASL_PLAIN, NULL, 0), "malformed");
    expect_refusal(begin(SASL_PLAIN, BYTES("ann\0secret")), "malformed");
    expect_refusal(begin(SASL_PLAIN, BYTES("\0ann\0")), "malformed");
    expect_refusal(begin(SASL_PLAIN, BYTES("\0\0secret")), "malformed");
    expect_refusal(begin(SASL_PLAIN, BYTES("\0ann\0secret\0")), "malformed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(an_exchange_agrees_with_another_implementation, set_up),
        cmocka_unit_test_setup(only_the_right_password_is_accepted, set_up),
        cmocka_unit_test_setup(every_byte_of_the_stored_key_counts, set_up),
        cmocka_unit_test_setup(names_are_unescaped_and_extensions_ignored, set_up),
        cmocka_unit_test_setup(the_nonce_may_be_doubled_but_not_changed, set_up),
        cmocka_unit_test_setup(a_replayed_exchange_is_refused, set_up),
        cmocka_unit_test_setup(the_channel_binding_repeats_the_header, set_up),
        cmocka_unit_test_setup(no_user_acts_as_another, set_up),
        cmocka_unit_test_setup(a_user_removed_between_the_rounds_is_refused, set_up),
        cmocka_unit_test_setup(an_unknown_user_gets_a_lasting_challenge_of_the_same_shape, set_up),
        cmocka_unit_test_setup(an_unknown_user_costs_the_work_of_a_wrong_password, set_up),
        cmocka_unit_test_setup(a_client_cannot_choose_iterations_or_salt, set_up),
        cmocka_unit_test_setup(malformed_scram_messages_are_refused, set_up),
        cmocka_unit_test_setup(a_long_name_is_refused_and_never_cut, set_up),
        cmocka_unit_test_setup(malformed_plain_messages_are_refused, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
