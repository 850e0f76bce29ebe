/* SPDX-License-Identifier: Apache-2.0
 *
 * scram.c -- the formulas of RFC 5802, section 3.
 */
#include "auth/scram.h"

#include "base/assert.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <string.h>

#define CLIENT_KEY_LABEL "Client Key"
#define SERVER_KEY_LABEL "Server Key"

static const EVP_MD *digest_of(enum scram_hash hash)
{
    require(hash == SCRAM_SHA_256 || hash == SCRAM_SHA_512);
    return hash == SCRAM_SHA_256 ? EVP_sha256() : EVP_sha512();
}

size_t scram_key_bytes(enum scram_hash hash)
{
    return (size_t)EVP_MD_get_size(digest_of(hash));
}

static void hash_key(enum scram_hash hash, const uint8_t *client_key, uint8_t *stored_key)
{
    int done =
        EVP_Digest(client_key, scram_key_bytes(hash), stored_key, NULL, digest_of(hash), NULL);
    ensure(done == 1);
}

static void xor_into(uint8_t *bytes, const uint8_t *mask, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        bytes[i] ^= mask[i];
    }
}

void scram_sign(enum scram_hash hash, const uint8_t *key, const void *message, size_t message_bytes,
                uint8_t *signature)
{
    const uint8_t *written = HMAC(digest_of(hash), key, (int)scram_key_bytes(hash), message,
                                  message_bytes, signature, NULL);
    ensure(written != NULL);
}

void scram_salt_password(const struct scram_credential *credential, const void *password,
                         size_t password_bytes, uint8_t *salted_password)
{
    require(password_bytes <= INT_MAX && credential->salt_bytes <= SCRAM_SALT_BYTES_MAX);
    require(credential->iterations > 0 && credential->iterations <= INT_MAX);
    int done = PKCS5_PBKDF2_HMAC(password, (int)password_bytes, credential->salt,
                                 (int)credential->salt_bytes, (int)credential->iterations,
                                 digest_of(credential->hash),
                                 (int)scram_key_bytes(credential->hash), salted_password);
    ensure(done == 1);
}

void scram_derive_keys(struct scram_credential *credential, const uint8_t *salted_password)
{
    enum scram_hash hash = credential->hash;
    uint8_t client_key[SCRAM_KEY_BYTES_MAX];
    scram_sign(hash, salted_password, CLIENT_KEY_LABEL, strlen(CLIENT_KEY_LABEL), client_key);
    hash_key(hash, client_key, credential->stored_key);
    scram_sign(hash, salted_password, SERVER_KEY_LABEL, strlen(SERVER_KEY_LABEL),
               credential->server_key);
    OPENSSL_cleanse(client_key, sizeof client_key);
}

void scram_set_password(struct scram_credential *credential, const void *password,
                        size_t password_bytes)
{
    uint8_t salted_password[SCRAM_KEY_BYTES_MAX];
    scram_salt_password(credential, password, password_bytes, salted_password);
    scram_derive_keys(credential, salted_password);
    OPENSSL_cleanse(salted_password, sizeof salted_password);
}

void scram_prove(enum scram_hash hash, const uint8_t *salted_password, const void *transcript,
                 size_t transcript_bytes, uint8_t *proof)
{
    uint8_t client_key[SCRAM_KEY_BYTES_MAX];
    uint8_t stored_key[SCRAM_KEY_BYTES_MAX];
    scram_sign(hash, salted_password, CLIENT_KEY_LABEL, strlen(CLIENT_KEY_LABEL), client_key);
    hash_key(hash, client_key, stored_key);
    scram_sign(hash, stored_key, transcript, transcript_bytes, proof);
    xor_into(proof, client_key, scram_key_bytes(hash));
    OPENSSL_cleanse(client_key, sizeof client_key);
    OPENSSL_cleanse(stored_key, sizeof stored_key);
}

bool scram_proof_is_right(const struct scram_credential *credential, const void *transcript,
                          size_t transcript_bytes, const uint8_t *proof)
{
    size_t key_bytes = scram_key_bytes(credential->hash);
    uint8_t client_key[SCRAM_KEY_BYTES_MAX];
    uint8_t stored_key[SCRAM_KEY_BYTES_MAX];
    scram_sign(credential->hash, credential->stored_key, transcript, transcript_bytes, client_key);
    xor_into(client_key, proof, key_bytes);
    hash_key(credential->hash, client_key, stored_key);
    OPENSSL_cleanse(client_key, sizeof client_key);
    return CRYPTO_memcmp(stored_key, credential->stored_key, key_bytes) == 0;
}
