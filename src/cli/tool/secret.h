/* SPDX-License-Identifier: Apache-2.0
 *
 * secret.h -- reads a password or a token from a file or from the terminal.
 *
 * Arguments and environment never hold a secret, because other processes can read both.
 */
#ifndef CLI_TOOL_SECRET_H
#define CLI_TOOL_SECRET_H

#include <stdbool.h>

#define SECRET_BYTES_MAX 16384

struct secret {
    char text[SECRET_BYTES_MAX + 1]; /* with room to notice a longer file */
};

/* Reads a file of one line, without its line break.  Returns NULL, or what is wrong with the file.
 * Locality: any thread. */
const char *secret_read(struct secret *secret, const char *path);
/* Reads the first token of a file in the form of a broker's admin_tokens_file, which may have
 * comments.  Returns the same. */
const char *secret_read_listed(struct secret *secret, const char *path);
/* Warns if a password begins or ends with a blank, which no editor shows. */
void secret_note_blanks(const struct secret *password, const char *option);
/* Asks "<what> of <user>: " on the terminal, without echo.  Returns NULL, or what went wrong.
 * Locality: main thread; blocks. */
const char *secret_ask(struct secret *secret, const char *what, const char *user);
void secret_wipe(struct secret *secret);

#endif
