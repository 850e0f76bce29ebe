/* SPDX-License-Identifier: Apache-2.0
 *
 * arena.h -- memory that is freed all at once, with a limit.
 *
 * Everything decoded from one request lies in its arena.  The limit keeps a small message from
 * filling the heap: a caller that gets NULL refuses the input.
 *
 * Locality: one owner at a time; not shared between threads.
 */
#ifndef BASE_ARENA_H
#define BASE_ARENA_H

#include <stddef.h>

struct arena_chunk;
struct budget;

struct arena {
    struct arena_chunk *chunks; /* newest first */
    size_t used_bytes;          /* handed out; Invariant: used_bytes <= limit_bytes */
    size_t limit_bytes;
    struct budget *budget; /* pays for the chunks; NULL: none */
    size_t credit_bytes;   /* paid for chunks that were freed since */
};

/* Takes no memory before the first allocation. */
void arena_init(struct arena *arena, size_t limit_bytes);
/* Makes an arena whose only limit is the budget.  arena_free() leaves the budget alone, which may
 * have ended by then. */
void arena_init_on_budget(struct arena *arena, struct budget *budget);

/* Returns zeroed memory, aligned for any type and valid until arena_free() or arena_reset().
 * Returns NULL when the arena would exceed its limit.  size_bytes 0 gives a unique pointer. */
void *arena_allocate(struct arena *arena, size_t size_bytes);

/* Allocates count * size_bytes.  Returns NULL on overflow, too. */
void *arena_allocate_array(struct arena *arena, size_t count, size_t size_bytes);

/* Returns a copy of the text, or NULL as arena_allocate() does. */
char *arena_copy_text(struct arena *arena, const char *text);

void arena_reset(struct arena *arena);
void arena_free(struct arena *arena);

#endif
