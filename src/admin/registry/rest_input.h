/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_input.h -- reads the path and the body of a request to the schema registry.
 *
 * Private: only for the files of this folder.
 *
 * Locality: any thread; pure.
 */
#ifndef ADMIN_REGISTRY_REST_INPUT_H
#define ADMIN_REGISTRY_REST_INPUT_H

#include "admin/call/schema_source.h"

/* The variables of a path; zero when the path lacks them. */
struct rest_path {
    char subject[REGISTRY_NAME_BYTES_MAX + 1];
    int32_t version;
    struct schema_key key;
};

/* Returns true when the path, up to its query, has the form of the pattern.  In a pattern, the
 * segments S, V, N and G stand for a subject, a version, an id and a GUID. */
bool rest_path_matches(const char *target, const char *pattern);
/* Decodes and checks the variables of a path that matches. */
bool rest_path_read(struct rest_path *path, const char *target, const char *pattern,
                    struct schema_failure *failure);

/* Returns the subject without the prefix of the default context.  Refuses any other context, and
 * a name that is too long. */
const char *rest_subject_read(const char *subject, struct schema_failure *failure);

/* Returns the JSON object of a body. */
json_t *rest_body_read(const char *body, size_t length, struct schema_failure *failure);
/* Returns true for a member that asks for nothing: NULL, null, false, "", [], or an object of such.
 */
bool rest_body_is_blank(json_t *member);
/* Checks the body of a schema, and completes it to a description (schema_source.h). */
bool rest_body_check_schema(json_t *body, struct schema_failure *failure);

#endif
