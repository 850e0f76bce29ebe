/* SPDX-License-Identifier: Apache-2.0
 *
 * deferred.c -- see deferred.h.
 */
#include "share/deferred.h"

#include "base/array.h"

#include <string.h>

#define SHRINK_FROM 64

static void push(struct share_failures *failures, struct share_failure failure)
{
    array_reserve(failures->at, failures->capacity, failures->end + 1);
    failures->at[failures->end++] = failure;
}

static void pop(struct share_failures *failures)
{
    uint32_t count = failures->end - ++failures->first;
    if (failures->first >= SHRINK_FROM && failures->first >= count / 2) {
        memmove(failures->at, failures->at + failures->first, count * sizeof *failures->at);
        failures->first = 0;
        failures->end = count;
        failures->capacity = count + count / 2 + 2 * SHRINK_FROM;
        failures->at = memory_reallocate(failures->at, failures->capacity * sizeof *failures->at);
    }
}

void share_deferred_clear(struct share_deferred *deferred)
{
    for (uint32_t i = 0; i < deferred->list_count; i++) {
        memory_free(deferred->lists[i].records.at);
        memory_free(deferred->lists[i].minima.at);
    }
    memory_free(deferred->lists);
    *deferred = (struct share_deferred){0};
}

static struct share_deferred_list *add_list(struct share_deferred *deferred,
                                            struct share_deferred_kind kind)
{
    array_reserve(deferred->lists, deferred->list_capacity, deferred->list_count + 1);
    deferred->lists[deferred->list_count] = (struct share_deferred_list){.kind = kind};
    return &deferred->lists[deferred->list_count++];
}

struct share_deferred_list *share_deferred_list(struct share_deferred *deferred,
                                                struct share_deferred_kind kind)
{
    for (uint32_t i = 0; i < deferred->list_count; i++) {
        const struct share_deferred_kind *known = &deferred->lists[i].kind;
        if (known->delivery_count == kind.delivery_count &&
            known->is_archiving == kind.is_archiving && known->is_rejected == kind.is_rejected) {
            return &deferred->lists[i];
        }
    }
    if (deferred->list_count >= SHARE_DEFERRED_LISTS_MAX && kind.delivery_count > 0) {
        return NULL;
    }
    return add_list(deferred, kind);
}

void share_deferred_add(struct share_deferred *deferred, struct share_deferred_list *list,
                        struct share_failure failure)
{
    struct share_failures *minima = &list->minima;
    while (minima->end > minima->first && minima->at[minima->end - 1].offset > failure.offset) {
        minima->end--;
    }
    push(minima, failure);
    push(&list->records, failure);
    deferred->count++;
    deferred->archiving += list->kind.is_archiving;
}

int64_t share_deferred_take(struct share_deferred *deferred, struct share_deferred_list *list)
{
    require(share_deferred_length(list) > 0);
    int64_t offset = list->records.at[list->records.first].offset;
    pop(&list->records);
    if (list->minima.at[list->minima.first].offset == offset) {
        pop(&list->minima);
    }
    if (list->checkpoint_left > 0) {
        list->checkpoint_left--;
        list->checkpoint_taken++;
    }
    deferred->count--;
    deferred->archiving -= list->kind.is_archiving;
    return offset;
}

int64_t share_deferred_lowest_offset(const struct share_deferred *deferred, bool with_archiving)
{
    int64_t lowest = INT64_MAX;
    for (uint32_t i = 0; i < deferred->list_count; i++) {
        const struct share_failures *minima = &deferred->lists[i].minima;
        if ((with_archiving || !deferred->lists[i].kind.is_archiving) &&
            minima->first < minima->end && minima->at[minima->first].offset < lowest) {
            lowest = minima->at[minima->first].offset;
        }
    }
    return lowest;
}

void share_deferred_keep(struct share_deferred *deferred, int64_t first_offset, int64_t end_offset)
{
    struct share_deferred kept = {0};
    for (uint32_t i = 0; i < deferred->list_count; i++) {
        const struct share_failures *records = &deferred->lists[i].records;
        struct share_deferred_list *list = add_list(&kept, deferred->lists[i].kind);
        for (uint32_t j = records->first; j < records->end; j++) {
            if (records->at[j].offset >= first_offset && records->at[j].offset < end_offset) {
                share_deferred_add(&kept, list, records->at[j]);
            }
        }
    }
    share_deferred_clear(deferred);
    *deferred = kept;
}
