/* SPDX-License-Identifier: Apache-2.0
 *
 * store_signature.c -- see store_signature.h.
 */
#define _DEFAULT_SOURCE
#include "io/store_signature.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define ALGORITHM "AWS4-HMAC-SHA256"
#define HEX_SIZE (2 * SHA256_DIGEST_LENGTH + 1)
#define NAMES_SIZE 256

void store_signature_time(char text[STORE_TIME_SIZE])
{
    struct tm parts;
    time_t now = time(NULL);
    (void)strftime(text, STORE_TIME_SIZE, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &parts));
}

static void write_hex(const unsigned char digest[SHA256_DIGEST_LENGTH], char hex[HEX_SIZE])
{
    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++) {
        snprintf(hex + 2 * i, 3, "%02x", digest[i]);
    }
}

static void list_header_names(const struct store_signed_request *request, char names[NAMES_SIZE])
{
    names[0] = '\0';
    for (size_t i = 0; i < request->header_count; i++) {
        size_t used = strlen(names);
        if (*request->headers[i].value != '\0') {
            snprintf(names + used, NAMES_SIZE - used, "%s%s", used > 0 ? ";" : "",
                     request->headers[i].name);
        }
    }
}

static bool hash_two(EVP_MD_CTX *context, const char *first, const char *second)
{
    return EVP_DigestUpdate(context, first, strlen(first)) &&
           EVP_DigestUpdate(context, second, strlen(second));
}

static bool hash_canonical_request(const struct store_signed_request *request, const char *names,
                                   char hex[HEX_SIZE])
{
    unsigned char digest[SHA256_DIGEST_LENGTH] = {0};
    size_t path_length = strcspn(request->target, "?");
    const char *query = request->target + path_length + (request->target[path_length] == '?');
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_good = context != NULL && EVP_DigestInit_ex(context, EVP_sha256(), NULL) &&
                   hash_two(context, request->method, "\n") &&
                   EVP_DigestUpdate(context, request->target, path_length) &&
                   hash_two(context, "\n", query);
    for (size_t i = 0; is_good && i < request->header_count; i++) {
        const struct store_header *header = &request->headers[i];
        is_good = *header->value == '\0' ||
                  (hash_two(context, "\n", header->name) && hash_two(context, ":", header->value));
    }
    is_good = is_good && hash_two(context, "\n\n", names) &&
              hash_two(context, "\n", STORE_UNSIGNED_PAYLOAD) &&
              EVP_DigestFinal_ex(context, digest, NULL);
    EVP_MD_CTX_free(context);
    write_hex(digest, hex);
    return is_good;
}

/* The HMAC of each text is the key for the next one. */
static bool chain_hmacs(const struct store_keys *keys, const char *const *texts, char hex[HEX_SIZE])
{
    char key[sizeof "AWS4" + sizeof keys->secret];
    unsigned char digest[SHA256_DIGEST_LENGTH] = {0};
    int key_length = snprintf(key, sizeof key, "AWS4%s", keys->secret);
    bool is_good = true;
    for (; is_good && *texts != NULL; texts++) {
        is_good = HMAC(EVP_sha256(), key, key_length, (const unsigned char *)*texts, strlen(*texts),
                       digest, NULL) != NULL;
        memcpy(key, digest, sizeof digest);
        key_length = sizeof digest;
    }
    OPENSSL_cleanse(key, sizeof key);
    write_hex(digest, hex);
    return is_good;
}

bool store_sign(const struct store_signed_request *request, const struct store_keys *keys,
                char authorization[STORE_AUTHORIZATION_SIZE])
{
    char names[NAMES_SIZE];
    char day[sizeof "20261227"];
    char scope[128];
    char hex[HEX_SIZE];
    char text[256];
    list_header_names(request, names);
    if (!hash_canonical_request(request, names, hex)) {
        return false;
    }
    snprintf(day, sizeof day, "%.8s", request->time);
    snprintf(scope, sizeof scope, "%s/%s/s3/aws4_request", day, request->region);
    snprintf(text, sizeof text, ALGORITHM "\n%s\n%s\n%s", request->time, scope, hex);
    const char *const texts[] = {day, request->region, "s3", "aws4_request", text, NULL};
    if (!chain_hmacs(keys, texts, hex)) {
        return false;
    }
    snprintf(authorization, STORE_AUTHORIZATION_SIZE,
             ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s", keys->id, scope, names,
             hex);
    return true;
}
