/* SPDX-License-Identifier: Apache-2.0
 *
 * scram.h -- the keys of SCRAM (RFC 5802, RFC 7677), for servers and clients.
 *
 * Passwords are bytes without normalisation, as in Kafka.
 *
 * Locality: any thread.
 */
#ifndef AUTH_SCRAM_H
#define AUTH_SCRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SCRAM_KEY_BYTES_MAX 64
#define SCRAM_SALT_BYTES_MAX 256
/* The length of the salts that Flotilla chooses. */
#define SCRAM_SALT_BYTES 32
/* Kafka's bounds.  The lower one is the default. */
#define SCRAM_ITERATIONS_MIN 4096
#define SCRAM_ITERATIONS_MAX 16384

/* The numbers are those of Kafka's protocol. */
enum scram_hash { SCRAM_SHA_256 = 1, SCRAM_SHA_512 = 2 };

/* All that a server keeps of a password. */
struct scram_credential {
    enum scram_hash hash;
    uint32_t iterations;
    size_t salt_bytes;
    uint8_t salt[SCRAM_SALT_BYTES_MAX];
    uint8_t stored_key[SCRAM_KEY_BYTES_MAX];
    uint8_t server_key[SCRAM_KEY_BYTES_MAX];
};

/* Returns the length of salted passwords, keys, proofs and signatures: 32 or 64. */
size_t scram_key_bytes(enum scram_hash hash);

/* Computes the salted password by the credential's hash, iterations and salt.  Takes milliseconds,
 * so no loop calls this. */
void scram_salt_password(const struct scram_credential *credential, const void *password,
                         size_t password_bytes, uint8_t *salted_password);
/* Fills in both keys of a credential that has its hash. */
void scram_derive_keys(struct scram_credential *credential, const uint8_t *salted_password);
/* Does both steps above. */
void scram_set_password(struct scram_credential *credential, const void *password,
                        size_t password_bytes);

/* Computes the HMAC of a message.  key: scram_key_bytes() long. */
void scram_sign(enum scram_hash hash, const uint8_t *key, const void *message, size_t message_bytes,
                uint8_t *signature);
/* Computes a client's proof.  transcript: the AuthMessage of the RFC. */
void scram_prove(enum scram_hash hash, const uint8_t *salted_password, const void *transcript,
                 size_t transcript_bytes, uint8_t *proof);
/* Returns false when the proof is wrong.  The time does not depend on the proof. */
bool scram_proof_is_right(const struct scram_credential *credential, const void *transcript,
                          size_t transcript_bytes, const uint8_t *proof);

#endif
