/* SPDX-License-Identifier: Apache-2.0
 *
 * rest_indexes.h -- gives each client the id of a Protobuf version in whose text the message
 * indexes count as this client does.
 *
 * The further texts of a version lie in its companion subject (registry/registry.h).  Only a
 * registration writes them, so look-ups need no right to write and take no id.
 *
 * Private: only for the files of this folder.
 *
 * Locality: a worker of an HTTP port.
 */
#ifndef ADMIN_REGISTRY_REST_INDEXES_H
#define ADMIN_REGISTRY_REST_INDEXES_H

#include "admin/registry/rest_call.h"

enum rest_occasion { REST_LOOKED_UP, REST_REGISTERED_AGAIN, REST_REGISTERED_FIRST };

/* The schema of a request. */
struct rest_offer {
    const struct schema *schema;
    struct call_registry_request_content content; /* in the sender's form, with a final 0 */
    bool normalizes;
    enum rest_occasion occasion;
};

/* Returns whether the schema is a Protobuf file with both maps and nested messages. */
bool rest_indexes_matter(const struct schema *schema);
/* Returns the form that gives the schema of the request the message indexes of its sender. */
enum schema_form rest_indexes_form(const struct rest_call *call, bool normalizes);
/* Prints the schema of the request in that form, for storing. */
struct schema_bytes rest_indexes_print(struct rest_call *call, const struct schema *schema,
                                       bool normalizes);
/* Returns false when a comment of the request's text holds the place of a map that is gone. */
bool rest_indexes_check_comments(struct rest_call *call);
/* Returns false when placeholders take this print of the request's schema beyond a limit. */
bool rest_indexes_check(struct rest_call *call, const char *text);

/* Takes over a version that equals the request's schema apart from message indexes.  Returns the
 * version with the id and the text for the sender. */
json_t *rest_indexes_adapt(struct rest_call *call, json_t *version, const struct rest_offer *offer);
/* Describes a latest version, with the id and the text for the client that the headers name. */
json_t *rest_indexes_describe_latest(struct rest_call *call,
                                     const struct call_registry_response_entry *entry);
/* Deletes the companions of the call's subject as far as their versions are deleted. */
bool rest_indexes_sweep(struct rest_call *call);

#endif
