/* SPDX-License-Identifier: Apache-2.0
 *
 * ordered_set.c -- see ordered_set.h.
 *
 * Invariant: the heights of a node's children differ by at most 1.
 */
#include "base/ordered_set.h"

#include "base/assert.h"
#include "base/memory.h"

#define HEIGHT_MAX 64 /* enough for 2^44 elements */

/* The pointers that lead from the root to a node. */
struct path {
    struct ordered_node **slots[HEIGHT_MAX];
    size_t length;
};

void ordered_set_init(struct ordered_set *set, ordered_compare compare)
{
    *set = (struct ordered_set){.compare = compare};
    list_init(&set->nodes);
}

void ordered_set_clear(struct ordered_set *set)
{
    list_for_each(&set->nodes, link)
    {
        memory_free(container_of(link, struct ordered_node, link));
    }
    ordered_set_init(set, set->compare);
}

/* ---- Searching ---- */

struct ordered_node *ordered_set_seek(const struct ordered_set *set, const void *key)
{
    struct ordered_node *found = NULL;
    for (struct ordered_node *node = set->root; node != NULL;) {
        bool is_higher = set->compare(key, node) > 0;
        found = is_higher ? found : node;
        node = node->children[is_higher];
    }
    return found;
}

struct ordered_node *ordered_set_find(const struct ordered_set *set, const void *key)
{
    struct ordered_node *node = ordered_set_seek(set, key);
    return node != NULL && set->compare(key, node) == 0 ? node : NULL;
}

static struct ordered_node *node_of(const struct ordered_set *set, struct list_node *link)
{
    return link == &set->nodes.head ? NULL : container_of(link, struct ordered_node, link);
}

struct ordered_node *ordered_set_next(const struct ordered_set *set,
                                      const struct ordered_node *node)
{
    return node_of(set, node == NULL ? set->nodes.head.next : node->link.next);
}

struct ordered_node *ordered_set_previous(const struct ordered_set *set,
                                          const struct ordered_node *node)
{
    return node_of(set, node == NULL ? set->nodes.head.previous : node->link.previous);
}

/* ---- Balance ---- */

static int height_of(const struct ordered_node *node)
{
    return node == NULL ? 0 : node->height;
}

static void measure(struct ordered_node *node)
{
    int lower = height_of(node->children[0]);
    int higher = height_of(node->children[1]);
    node->height = 1 + (lower > higher ? lower : higher);
}

/* Puts the child on this side into the place of its parent. */
static void rotate(struct ordered_node **slot, bool side)
{
    struct ordered_node *parent = *slot;
    struct ordered_node *child = parent->children[side];
    ensure(child != NULL);
    parent->children[side] = child->children[!side];
    child->children[!side] = parent;
    measure(parent);
    measure(child);
    *slot = child;
}

static void rebalance(struct path *path)
{
    while (path->length > 0) {
        struct ordered_node **slot = path->slots[--path->length];
        struct ordered_node *node = *slot;
        bool side = height_of(node->children[1]) > height_of(node->children[0]);
        const struct ordered_node *tall = node->children[side];
        if (tall == NULL || tall->height - height_of(node->children[!side]) < 2) {
            measure(node);
            continue;
        }
        if (height_of(tall->children[!side]) > height_of(tall->children[side])) {
            rotate(&node->children[side], !side);
        }
        rotate(slot, side);
    }
}

/* ---- Changing ---- */

static struct ordered_node **step_down(struct path *path, struct ordered_node **slot, bool side)
{
    ensure(path->length < HEIGHT_MAX);
    path->slots[path->length++] = slot;
    return &(*slot)->children[side];
}

/* Returns the slot that holds the key, or would hold it, and fills in the slots above. */
static struct ordered_node **descend(struct ordered_set *set, const void *key, struct path *path)
{
    struct ordered_node **slot = &set->root;
    path->length = 0;
    while (*slot != NULL) {
        int order = set->compare(key, *slot);
        if (order == 0) {
            break;
        }
        slot = step_down(path, slot, order > 0);
    }
    return slot;
}

void ordered_set_add(struct ordered_set *set, const void *key, struct ordered_node *node)
{
    struct path path;
    struct ordered_node **slot = descend(set, key, &path);
    require(*slot == NULL);
    struct list_node *next = &set->nodes.head;
    if (path.length > 0) {
        struct ordered_node *parent = *path.slots[path.length - 1];
        next = slot == &parent->children[0] ? &parent->link : parent->link.next;
    }
    *node = (struct ordered_node){.link = {.next = next, .previous = next->previous}, .height = 1};
    next->previous->next = &node->link;
    next->previous = &node->link;
    *slot = node;
    set->count++;
    rebalance(&path);
}

/* Puts the next higher node into the slot, whose node has a higher child. */
static void replace_by_next(struct path *path, struct ordered_node **slot)
{
    const struct ordered_node *node = *slot;
    struct ordered_node **next_slot = step_down(path, slot, true);
    size_t below = path->length;
    while ((*next_slot)->children[0] != NULL) {
        next_slot = step_down(path, next_slot, false);
    }
    struct ordered_node *next = *next_slot;
    *next_slot = next->children[1];
    next->children[0] = node->children[0];
    next->children[1] = node->children[1];
    *slot = next;
    if (path->length > below) {
        path->slots[below] = &next->children[1];
    }
}

bool ordered_set_remove(struct ordered_set *set, const void *key)
{
    struct path path;
    struct ordered_node **slot = descend(set, key, &path);
    struct ordered_node *node = *slot;
    if (node == NULL) {
        return false;
    }
    if (node->children[1] == NULL) {
        *slot = node->children[0];
    } else {
        replace_by_next(&path, slot);
    }
    rebalance(&path);
    list_remove(&node->link);
    set->count--;
    memory_free(node);
    return true;
}
