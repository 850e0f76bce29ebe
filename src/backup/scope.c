/* SPDX-License-Identifier: Apache-2.0
 *
 * scope.c -- see scope.h.
 */
#include "backup/scope.h"

#include <stdio.h>
#include <string.h>

#define SEPARATORS ", "

/* Returns NULL unless the topic is being restored. */
static const char *restore_source(const struct cluster_topic *topic)
{
    return topic->rules.is_restoring ? cluster_mirror_source(topic) + strlen(TOPIC_RESTORE_PREFIX)
                                     : NULL;
}

static bool matches(const char *name, const char *pattern, const char *pattern_end)
{
    const char *after_star = NULL;
    const char *star_end = NULL; /* of the text that the last star stands for */
    while (*name != '\0' || (pattern < pattern_end && *pattern == '*')) {
        if (pattern < pattern_end && *pattern == '*') {
            after_star = ++pattern;
            star_end = name;
        } else if (pattern < pattern_end && *pattern == *name) {
            pattern++;
            name++;
        } else if (after_star != NULL) {
            pattern = after_star;
            name = ++star_end;
        } else {
            return false;
        }
    }
    return pattern == pattern_end;
}

bool backup_scope_omits(const struct cluster_topic *topic, const char *patterns)
{
    while (!topic->is_internal && *patterns != '\0') {
        const char *end = patterns + strcspn(patterns, SEPARATORS);
        if (matches(topic->name, patterns, end)) {
            return true;
        }
        patterns = end + strspn(end, SEPARATORS);
    }
    return restore_source(topic) != NULL;
}

struct backup_scope backup_scope_of(const struct cluster_metadata *metadata)
{
    struct backup_scope scope = {0};
    size_t position = 0;
    const struct cluster_topic *topic;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        const char *source = restore_source(topic);
        if (source == NULL) {
            scope.settled_count += !topic->is_internal;
        } else if (scope.restoring_count++ == 0 || strcmp(source, scope.restored_name) < 0) {
            snprintf(scope.restored_name, sizeof scope.restored_name, "%.*s", BACKUP_NAME_SIZE - 1,
                     source);
        }
    }
    return scope;
}

bool backup_scope_is_unfinished(const struct backup_scope *scope, bool has_own_backup)
{
    return scope->restoring_count > 0 && (scope->settled_count == 0 || !has_own_backup);
}
