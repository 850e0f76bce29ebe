/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_sasl.c -- SASL exchanges: each ends within two messages, and only the one user gets in.
 *
 * Input: a byte that chooses the mechanism, then the client's messages with a newline between them.
 */
#include "auth/sasl.h"
#include "base/assert.h"
#include "fuzz/fuzz.h"

#include <string.h>

#define USER "ann"
#define PASSWORD "secret"

static bool find_credential(const void *users, const char *user, enum scram_hash hash,
                            struct scram_credential *credential)
{
    static struct scram_credential stored[SCRAM_SHA_512 + 1];
    (void)users;
    if (stored[hash].iterations == 0) {
        stored[hash] = (struct scram_credential){
            .hash = hash, .iterations = 1, .salt_bytes = 9, .salt = "seasalt42"};
        scram_set_password(&stored[hash], PASSWORD, strlen(PASSWORD));
    }
    *credential = stored[hash];
    return user == NULL || strcmp(user, USER) == 0;
}

static const struct sasl_result *step(struct sasl_server *server, const uint8_t *start,
                                      const uint8_t *end)
{
    const struct sasl_context context = {.find_credential = find_credential};
    const struct sasl_result *result =
        sasl_server_step(server, &context, start, (size_t)(end - start));
    result = result->outcome == SASL_WORK ? sasl_server_work(server) : result;
    ensure(result->reply_bytes < 1024 && memchr(result->reply, 0, result->reply_bytes) == NULL);
    return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    if (length == 0) {
        return 0;
    }
    enum sasl_mechanism mechanism = data[0] % SASL_MECHANISM_COUNT;
    const uint8_t *end = data + length;
    const uint8_t *newline = memchr(data + 1, '\n', length - 1);
    const uint8_t *first_end = newline != NULL ? newline : end;
    struct sasl_server *server = sasl_server_new(mechanism);
    const struct sasl_result *result = step(server, data + 1, first_end);
    if (result->outcome == SASL_CONTINUE) {
        result = step(server, newline != NULL ? newline + 1 : end, end);
    }
    if (result->outcome == SASL_ACCEPTED) {
        ensure(mechanism != SASL_OAUTHBEARER && strcmp(result->user, USER) == 0);
        ensure(mechanism != SASL_PLAIN ||
               memcmp(first_end - sizeof PASSWORD, "\0" PASSWORD, sizeof PASSWORD) == 0);
    } else {
        ensure(result->outcome == SASL_REFUSED && result->reason != NULL);
    }
    sasl_server_free(server);
    return 0;
}
