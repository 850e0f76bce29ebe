/* SPDX-License-Identifier: Apache-2.0
 *
 * loader.h -- loads the support for Protobuf, a shared object.  libprotobuf would cost every
 * process megabytes of memory and milliseconds at its start.
 *
 * Locality: any thread.
 */
#ifndef SCHEMA_PROTOBUF_LOADER_H
#define SCHEMA_PROTOBUF_LOADER_H

#include "schema/format.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Loads <program>-protobuf.so, so that schema_parse() accepts SCHEMA_PROTOBUF.  A further call does
 * no harm.  Returns false and fills *error when the file or libprotobuf is missing. */
bool schema_protobuf_load(const char *program, struct schema_error *error);

/* The one export of the shared object.  Tests link it and call schema_format_install(). */
__attribute__((visibility("default"))) extern const struct schema_format schema_protobuf_format;

#ifdef __cplusplus
}
#endif

#endif
