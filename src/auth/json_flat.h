/* SPDX-License-Identifier: Apache-2.0
 *
 * json_flat.h -- parses JSON from outside.  jansson recurses 2,048 levels deep, which is too much
 * for the small stacks of the threads beside the loops.
 *
 * Private: for this folder alone.
 */
#ifndef AUTH_JSON_FLAT_H
#define AUTH_JSON_FLAT_H

#include "auth/span.h"

#include <jansson.h>

#define JSON_FLAT_DEPTH_MAX 32

/* Returns NULL when the text is malformed, too deep, or names a member twice.  No string of the
 * result holds a 0. */
json_t *json_flat_parse(struct span text);

#endif
