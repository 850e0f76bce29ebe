/* SPDX-License-Identifier: Apache-2.0
 *
 * key_store.h -- turns a Java client's key store or trust store into a PEM file in memory.
 *
 * OpenSSL, libcurl and librdkafka all take the path of such a file, and the decrypted key never
 * reaches a disk.  The file stays until the process ends.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_KEY_STORE_H
#define CLI_TOOL_KEY_STORE_H

#include <stdbool.h>

#define KEY_STORE_PATH_BYTES 32

/* A text that the settings lack is NULL. */
struct key_store {
    const char *name; /* for messages: ssl.keystore or ssl.truststore */
    bool needs_key;
    const char *location;     /* of a file, whose content tells whether it is PEM or PKCS#12 */
    const char *password;     /* of PKCS#12 */
    const char *certificates; /* PEM in place of a file, as is the next; line breaks may be lost */
    const char *key;
    const char *key_password; /* of a key in PEM */
};

/* Returns false after a message, which for JKS has the command that converts it. */
bool key_store_open(const struct key_store *store, char path[KEY_STORE_PATH_BYTES]);

#endif
