/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_subscription.c -- the topics and patterns that members subscribe to.
 *
 * A group holds each name and each pattern once, for as long as it has users.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/modern/modern_private.h"

#include <stdlib.h>
#include <string.h>

#define STRING_HEAD_BYTES_MAX 3

/* ---- Names ---- */

static int compare_with_name(const void *string, const void *item)
{
    const struct wire_string *left = string;
    const struct consumer_text *right = &(*(struct modern_name *const *)item)->text;
    return wire_string_compare(*left, consumer_text_view(right));
}

static int compare_names(const void *left, const void *right)
{
    struct wire_string string = consumer_text_view(&(*(struct modern_name *const *)left)->text);
    return compare_with_name(&string, right);
}

static struct modern_name *use_name(struct modern_group *modern, struct wire_string topic)
{
    struct modern_name *name = map_get_bytes(&modern->names, topic.data, (size_t)topic.length);
    if (name == NULL) {
        name = memory_allocate_zeroed(sizeof *name);
        name->text = consumer_text_of(topic);
        map_put_bytes(&modern->names, name->text.data, (size_t)name->text.length, name);
    }
    name->users++;
    return name;
}

static void release_name(struct modern_group *modern, struct modern_name *name)
{
    if (--name->users == 0) {
        map_take_bytes(&modern->names, name->text.data, (size_t)name->text.length);
        consumer_text_free(&name->text);
        memory_free(name);
    }
}

size_t modern_names_bytes(const struct wire_string *topics, int32_t count)
{
    size_t bytes = 0;
    for (int32_t i = 0; i < count; i++) {
        bytes += STRING_HEAD_BYTES_MAX + (size_t)topics[i].length;
    }
    return bytes;
}

static struct modern_names use_names(struct modern_group *modern, const struct wire_string *topics,
                                     int32_t count)
{
    struct modern_names names = {.bytes = modern_names_bytes(topics, count)};
    if (count == 0) {
        return names;
    }
    names.items = memory_allocate((size_t)count * sizeof(struct modern_name *));
    for (int32_t i = 0; i < count; i++) {
        names.items[i] = use_name(modern, topics[i]);
    }
    qsort(names.items, (size_t)count, sizeof(struct modern_name *), compare_names);
    for (int32_t i = 0; i < count; i++) {
        if (names.count > 0 && names.items[names.count - 1] == names.items[i]) {
            names.items[i]->users--;
        } else {
            names.items[names.count++] = names.items[i];
        }
    }
    return names;
}

bool modern_names_set(struct modern_group *modern, struct modern_names *names,
                      const struct wire_string *topics, int32_t count)
{
    struct modern_names old = *names;
    *names = use_names(modern, topics, count);
    modern->bytes = modern->bytes - old.bytes + names->bytes;
    bool has_changed = old.count != names->count;
    for (int32_t i = 0; i < old.count; i++) {
        has_changed = has_changed || old.items[i] != names->items[i];
        release_name(modern, old.items[i]);
    }
    memory_free(old.items);
    modern->is_outdated |= has_changed;
    return has_changed;
}

bool modern_names_have(const struct modern_names *names, struct wire_string topic)
{
    return names->count > 0 && bsearch(&topic, names->items, (size_t)names->count,
                                       sizeof(struct modern_name *), compare_with_name) != NULL;
}

struct wire_string *modern_names_list(const struct modern_names *names, struct arena *arena)
{
    struct wire_string *list = arena_allocate_array(arena, (size_t)names->count, sizeof list[0]);
    for (int32_t i = 0; list != NULL && i < names->count; i++) {
        if (!consumer_string_export(arena, consumer_text_view(&names->items[i]->text), &list[i])) {
            return NULL;
        }
    }
    return list;
}

/* ---- Patterns ---- */

struct modern_pattern *modern_pattern_find(const struct modern_group *modern,
                                           struct wire_string text)
{
    return text.length > 0 ? map_get_bytes(&modern->patterns, text.data, (size_t)text.length)
                           : NULL;
}

static struct modern_pattern *use_pattern(struct modern_group *modern, struct wire_string text)
{
    struct modern_pattern *pattern = modern_pattern_find(modern, text);
    if (pattern == NULL) {
        pattern = memory_allocate_zeroed(sizeof *pattern);
        pattern->text = consumer_text_of(text);
        pattern->is_unwritten = true;
        map_put_bytes(&modern->patterns, pattern->text.data, (size_t)text.length, pattern);
    }
    pattern->users++;
    return pattern;
}

static void release_pattern(struct modern_group *modern, struct modern_pattern *pattern)
{
    if (pattern != NULL && --pattern->users == 0) {
        map_take_bytes(&modern->patterns, pattern->text.data, (size_t)pattern->text.length);
        (void)modern_names_set(modern, &pattern->topics, NULL, 0);
        consumer_text_free(&pattern->text);
        memory_free(pattern);
        consumer_journal_note_removal(modern->group);
    }
}

bool modern_pattern_set(struct modern_group *modern, struct modern_member *member,
                        struct wire_string text)
{
    struct modern_pattern *old = member->pattern;
    member->pattern = text.length > 0 ? use_pattern(modern, text) : NULL;
    bool has_changed = member->pattern != old;
    release_pattern(modern, old);
    modern->is_outdated |= has_changed;
    return has_changed;
}

size_t modern_match_count(const struct modern_group *modern)
{
    size_t count = 0;
    size_t position = 0;
    const struct modern_pattern *pattern;
    while ((pattern = map_next(&modern->patterns, &position)) != NULL) {
        count += pattern->users * (size_t)pattern->topics.count;
    }
    return count;
}

bool modern_member_subscribes(const struct modern_member *member, struct wire_string topic)
{
    return modern_names_have(&member->topics, topic) ||
           (member->pattern != NULL && modern_names_have(&member->pattern->topics, topic));
}
