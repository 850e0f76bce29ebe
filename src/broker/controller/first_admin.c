/* SPDX-License-Identifier: Apache-2.0
 *
 * first_admin.c -- see first_admin.h.
 */
#include "broker/controller/first_admin.h"

#include "auth/secret_line.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/config/config.h"
#include "io/file.h"

#include <stdio.h>
#include <string.h>

#define FILE_BYTES_MAX 1024

static struct first_admin *derive(struct io_loop *loop, const uint8_t *password, size_t length)
{
    static const enum scram_hash hashes[CLUSTER_MECHANISMS] = {SCRAM_SHA_256, SCRAM_SHA_512};
    struct first_admin *admin = memory_allocate_zeroed(sizeof *admin);
    for (size_t i = 0; i < CLUSTER_MECHANISMS; i++) {
        struct scram_credential *credential = &admin->credentials[i];
        credential->hash = hashes[i];
        credential->iterations = SCRAM_ITERATIONS_MIN;
        credential->salt_bytes = SCRAM_SALT_BYTES;
        io_random_secure(loop, credential->salt, SCRAM_SALT_BYTES);
        scram_set_password(credential, password, length);
    }
    return admin;
}

bool first_admin_load(struct first_admin **admin, const struct broker_config *config,
                      struct io_loop *loop, char *error, size_t error_size)
{
    const char *path = config->first_admin_password_file;
    struct buf *file = NULL;
    *admin = NULL;
    if (config->first_admin[0] == '\0') {
        return true;
    }
    if (strlen(config->first_admin) > CLUSTER_USER_BYTES_MAX) {
        snprintf(error, error_size, "first_admin has more than %d bytes", CLUSTER_USER_BYTES_MAX);
        return false;
    }
    int result = io_path_read_linked(path, FILE_BYTES_MAX, &file);
    if (result != 0) {
        snprintf(error, error_size, "first_admin_password_file: cannot read %s: %s", path,
                 strerror(-result));
        return false;
    }
    const char *password = (const char *)file->data;
    size_t length = file->length_bytes;
    if (secret_line_find(&password, &length)) {
        *admin = derive(loop, (const uint8_t *)password, length);
        if (secret_line_has_outer_blank(password, length)) {
            trace_warn("The password of first_admin begins or ends with a blank");
        }
    } else {
        snprintf(error, error_size,
                 "first_admin_password_file: %s must hold the password as one line of UTF-8", path);
    }
    explicit_bzero(file->data, file->length_bytes);
    buf_release(file);
    return *admin != NULL;
}
