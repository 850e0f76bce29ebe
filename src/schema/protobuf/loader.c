/* SPDX-License-Identifier: Apache-2.0
 *
 * loader.c -- see loader.h.
 */
#include "schema/protobuf/loader.h"

#include "io/plugin.h"

bool schema_protobuf_load(const char *program, struct schema_error *error)
{
    char file[64];
    char cause[SCHEMA_MESSAGE_BYTES];
    *error = (struct schema_error){0};
    (void)snprintf(file, sizeof file, "%s-protobuf.so", program);
    const struct schema_format *format =
        io_plugin_load(file, "schema_protobuf_format", cause, sizeof cause);
    if (format == NULL) {
        return schema_fail(error, "Protobuf needs %s and libprotobuf: %s", file, cause);
    }
    schema_format_install(SCHEMA_PROTOBUF, format);
    return true;
}
