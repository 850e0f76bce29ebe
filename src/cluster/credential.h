/* SPDX-License-Identifier: Apache-2.0
 *
 * credential.h -- the SCRAM credentials of the cluster's users.
 *
 * A credential holds the keys that RFC 5802 lets a server store, never a password.  Results are
 * borrowed until the next apply.
 *
 * Locality: the shard that owns the copy.
 */
#ifndef CLUSTER_CREDENTIAL_H
#define CLUSTER_CREDENTIAL_H

#include "wire/cursor.h"

#define CLUSTER_USER_BYTES_MAX 255
#define CLUSTER_SALT_BYTES_MAX 128
#define CLUSTER_KEY_BYTES_MAX 64
#define CLUSTER_ITERATIONS_MIN 4096
#define CLUSTER_ITERATIONS_MAX 16384
#define CLUSTER_SECRET_BYTES 32

/* The numbers are those of the protocol. */
enum cluster_mechanism {
    CLUSTER_SCRAM_SHA_256 = 1,
    CLUSTER_SCRAM_SHA_512 = 2,
};

#define CLUSTER_MECHANISMS 2

struct cluster_credential {
    struct wire_string user;
    int8_t mechanism;
    int32_t iterations;
    struct wire_bytes salt;
    struct wire_bytes stored_key; /* as long as the mechanism's hash */
    struct wire_bytes server_key; /* likewise */
};

struct cluster_metadata;

/* Returns NULL when the user has no credential for the mechanism. */
const struct cluster_credential *cluster_credential_find(const struct cluster_metadata *metadata,
                                                         struct wire_string user,
                                                         enum cluster_mechanism mechanism);
/* Returns the credential after previous, by user and mechanism; NULL begins and ends the walk. */
const struct cluster_credential *cluster_credential_next(const struct cluster_metadata *metadata,
                                                         const struct cluster_credential *previous);
size_t cluster_credential_count(const struct cluster_metadata *metadata);
/* Returns a number that grows whenever the credentials of this copy may have changed; never 0. */
uint64_t cluster_credential_changes(const struct cluster_metadata *metadata);

/* Returns CLUSTER_SECRET_BYTES random bytes that only the brokers know.  Salts for unknown users
 * derive from them, so that all brokers tell the same one.  All zero until the first user exists.
 */
const uint8_t *cluster_secret(const struct cluster_metadata *metadata);

/* Returns true when a first administrator of this name was ever created, even if deleted since. */
bool cluster_had_first_admin(const struct cluster_metadata *metadata, struct wire_string user);

#endif
