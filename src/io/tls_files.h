/* SPDX-License-Identifier: Apache-2.0
 *
 * tls_files.h -- loads a certificate with its key, and says what is wrong with a file that OpenSSL
 * refuses.  OpenSSL's own reasons, such as "no start line", name no cause.
 *
 * Locality: any thread that may block.
 */
#ifndef IO_TLS_FILES_H
#define IO_TLS_FILES_H

#include <openssl/ssl.h>
#include <stdbool.h>

enum io_tls_file_kind { IO_TLS_FILE_CERTIFICATES, IO_TLS_FILE_KEY };

/* Gives the context a certificate chain and its key.  A key with a passphrase goes to the context's
 * callback.  Returns false with a message in error that names the file and the cause. */
bool io_tls_load_identity(SSL_CTX *context, const char *certificate_path, const char *key_path,
                          char *error, size_t error_size);
/* A callback for passphrases that has none.  OpenSSL's own would ask on the terminal. */
int io_tls_refuse_passphrase(char *text, int size, int is_writing, void *unused);

/* Returns true when a file of CA certificates has more blocks than OpenSSL takes from it.  Keys,
 * parameters and lines that begin with # do not count. */
bool io_tls_file_has_skipped_blocks(const char *path);
/* Returns the cause for which OpenSSL has just refused the file, as a static text. */
const char *io_tls_file_fault(const char *path, enum io_tls_file_kind kind);
/* Returns the oldest error of the thread's OpenSSL queue as text; "unknown error" when the queue is
 * empty. */
const char *io_tls_error_text(void);

#endif
