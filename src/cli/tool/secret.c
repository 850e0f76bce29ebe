/* SPDX-License-Identifier: Apache-2.0
 *
 * secret.c -- see secret.h.
 */
#include "cli/tool/secret.h"

#include "auth/secret_line.h"
#include "cli/tool/output.h"
#include "cli/tool/tool.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TYPED_BYTES_MAX 1024

/* Narrows a list to its first token. */
static bool find_token(const char **text, size_t *length)
{
    byte_order_mark_skip(text, length);
    const char *const end = *text + *length;
    for (const char *next = *text; next < end;) {
        const char *line_end = memchr(next, '\n', (size_t)(end - next));
        *text = next;
        next = line_end != NULL ? line_end + 1 : end;
        *length = (size_t)(next - *text);
        if (secret_line_holds_token(text, length)) {
            return true;
        }
    }
    return false;
}

/* Leaves only the secret in the text.  Returns NULL, or why the text holds none. */
static const char *take_line(char *text, size_t length, bool is_list)
{
    const char *line = text;
    if (length > SECRET_BYTES_MAX) {
        return "the file is larger than 16 KiB";
    }
    if (is_list && !find_token(&line, &length)) {
        return "the file holds no token";
    }
    if (!secret_line_find(&line, &length)) {
        return length == 0 ? "the file is empty" : "the file must hold one line of UTF-8";
    }
    memmove(text, line, length);
    text[length] = 0;
    return NULL;
}

static const char *read_file(struct secret *secret, const char *path, bool is_list)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return strerror(errno);
    }
    (void)setvbuf(file, NULL, _IONBF, 0); /* a buffer would keep a copy */
    size_t length = fread(secret->text, 1, sizeof secret->text, file);
    const char *problem =
        ferror(file) != 0 ? strerror(errno) : take_line(secret->text, length, is_list);
    fclose(file);
    if (problem != NULL) {
        secret_wipe(secret);
    }
    return problem;
}

const char *secret_read(struct secret *secret, const char *path)
{
    return read_file(secret, path, false);
}

const char *secret_read_listed(struct secret *secret, const char *path)
{
    return read_file(secret, path, true);
}

void secret_note_blanks(const struct secret *password, const char *option)
{
    if (secret_line_has_outer_blank(password->text, strlen(password->text))) {
        tool_fail("%s: the password begins or ends with a blank, which counts as a part of it",
                  option);
    }
}

const char *secret_ask(struct secret *secret, const char *what, const char *user)
{
    char prompt[320];
    /* Without a terminal OpenSSL would read standard input, which may hold messages. */
    int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (terminal < 0) {
        return "there is no terminal to ask for the password";
    }
    close(terminal);
    snprintf(prompt, sizeof prompt, "%s of %s: ", what, tool_shown(user));
    if (EVP_read_pw_string(secret->text, TYPED_BYTES_MAX, prompt, 0) != 0 || *secret->text == 0) {
        secret_wipe(secret);
        return "no password was typed";
    }
    return NULL;
}

void secret_wipe(struct secret *secret)
{
    explicit_bzero(secret, sizeof *secret);
}
