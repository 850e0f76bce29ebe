/* SPDX-License-Identifier: Apache-2.0
 *
 * map_places.h -- comments that keep the places of maps in a printed Protobuf text.
 *
 * A text whose map entries do not count has its maps behind the nested messages.  When a user
 * fetches such a text and registers it again, the comments tell where the entries count for other
 * clients. The caller frees each result with memory_free().
 */
#ifndef ADMIN_REGISTRY_MAP_PLACES_H
#define ADMIN_REGISTRY_MAP_PLACES_H

#include <stddef.h>

#define MAP_PLACE_COMMENT "// place of the map entry "

/* Replaces each placeholder message of a printed text with a comment. */
char *map_places_to_comments(const char *text);
/* Replaces each comment whose map the text still has with a placeholder message. */
char *map_places_to_messages(const char *text);
char *map_places_strip(const char *text, size_t length);

#endif
