/* SPDX-License-Identifier: Apache-2.0
 *
 * ordered_set.h -- a set of elements in order: an AVL tree, with a list for walking.
 *
 * Search, insertion and removal take logarithmic time whatever the keys are, so clients cannot
 * choose names that make them slow.  An element is one allocation that begins with its node.
 *
 * Locality: the owner of the set.
 */
#ifndef BASE_ORDERED_SET_H
#define BASE_ORDERED_SET_H

#include "base/list.h"

#include <stdint.h>

struct ordered_node {
    struct ordered_node *children[2]; /* lower, higher */
    struct list_node link;
    int height;
};

/* Returns a number below, at or above 0 when the key stands before, at or after the node. */
typedef int (*ordered_compare)(const void *key, const struct ordered_node *node);

struct ordered_set {
    struct ordered_node *root;
    struct list nodes; /* ascending */
    ordered_compare compare;
    size_t count;
};

void ordered_set_init(struct ordered_set *set, ordered_compare compare);
/* Frees all elements. */
void ordered_set_clear(struct ordered_set *set);

/* Adds the element with this key, which must be new, and takes ownership of the element. */
void ordered_set_add(struct ordered_set *set, const void *key, struct ordered_node *node);
/* Frees the element with this key, which may lie in the element.  Returns false when there is none.
 */
bool ordered_set_remove(struct ordered_set *set, const void *key);

struct ordered_node *ordered_set_find(const struct ordered_set *set, const void *key);
/* Returns the first node that does not stand before the key, or NULL. */
struct ordered_node *ordered_set_seek(const struct ordered_set *set, const void *key);
/* Return a neighbour.  NULL stands both before the first node and after the last one. */
struct ordered_node *ordered_set_next(const struct ordered_set *set,
                                      const struct ordered_node *node);
struct ordered_node *ordered_set_previous(const struct ordered_set *set,
                                          const struct ordered_node *node);

#endif
