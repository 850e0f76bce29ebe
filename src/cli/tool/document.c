/* SPDX-License-Identifier: Apache-2.0
 *
 * document.c -- see document.h.
 */
#include "cli/tool/document.h"

#include "base/memory.h"
#include "base/text.h"
#include "cli/tool/output.h"

#include <stdlib.h>
#include <string.h>

#define LISTS_MAX 4

const char *member_text(const json_t *object, const char *key)
{
    return tool_shown(json_string_value(json_object_get(object, key)));
}

bool member_is(const json_t *object, const char *key, const char *text)
{
    return strcmp(member_text(object, key), text) == 0;
}

bool member_is_true(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

long long member_number(const json_t *object, const char *key)
{
    const json_t *number = json_object_get(object, key);
    if (json_is_real(number)) {
        double value = json_real_value(number);
        return value >= 0 && value < 9e18 ? (long long)(value + 0.5) : -1;
    }
    return json_is_integer(number) ? json_integer_value(number) : -1;
}

long long member_or_zero(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

size_t member_length(const json_t *object, const char *key)
{
    return json_array_size(json_object_get(object, key));
}

const char *member_list(const json_t *object, const char *key)
{
    static char *kept[LISTS_MAX];
    static size_t next;
    next = (next + 1) % LISTS_MAX;
    free(kept[next]);
    kept[next] = json_dumps(json_object_get(object, key), JSON_COMPACT | JSON_EMBED);
    return kept[next] != NULL ? kept[next] : "";
}

/* ---- Sorting ---- */

struct weighed {
    size_t index;
    double weight;
};

static int compare_rows(const void *left, const void *right)
{
    const struct weighed *a = left;
    const struct weighed *b = right;
    int order = (a->weight < b->weight) - (a->weight > b->weight);
    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

json_t *document_sort_rows(const json_t *rows, double (*weigh)(const json_t *row))
{
    json_t *sorted = json_array();
    size_t count = json_array_size(rows);
    struct weighed *order = memory_allocate(count * sizeof *order);
    for (size_t i = 0; i < count; i++) {
        order[i] = (struct weighed){i, weigh(json_array_get(rows, i))};
    }
    qsort(order, count, sizeof *order, compare_rows);
    for (size_t i = 0; i < count; i++) {
        json_array_append(sorted, json_array_get(rows, order[i].index));
    }
    memory_free(order);
    return sorted;
}

json_t *document_sort_values(json_t *object)
{
    json_t *values = json_array();
    size_t count = 0;
    const char **keys = memory_allocate(json_object_size(object) * sizeof *keys);
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        keys[count++] = json_object_iter_key(at);
    }
    qsort(keys, count, sizeof *keys, text_compare_first);
    for (size_t i = 0; i < count; i++) {
        json_array_append(values, json_object_get(object, keys[i]));
    }
    memory_free(keys);
    return values;
}
