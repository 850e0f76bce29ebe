/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_metadata.c -- copies the metadata that belongs to no topic: ACLs, producer ids and configs
 * of groups.
 */
#include "base/text.h"
#include "cli/mirror/mirror_steps.h"

#include "cli/client/acl_request.h"
#include "cli/client/restore_requests.h"
#include "cli/tool/document.h"
#include "cluster/group_config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ACLS_PER_REQUEST_MAX 1000
/* The source also has producers whose batches have not come yet, with ids near the known ones. */
#define PRODUCER_ID_DISTANCE INT64_C(2000000)

/* ---- ACLs ---- */

/* Adds, and never removes: the target's own ACLs include those that let the mirror in. */
bool mirror_write_acls(struct mirror *mirror)
{
    if (!mirror->copies_acls) {
        return true;
    }
    const struct acl filter = acl_request_filter(NULL);
    struct acl_table *theirs = acl_table_new();
    struct acl_table *ours = acl_table_new();
    struct acl missing[ACLS_PER_REQUEST_MAX];
    bool has_source = acl_request_describe(&mirror->source, &filter, theirs) == TOOL_DONE;
    bool is_good = has_source && acl_request_describe(mirror->target, &filter, ours) == TOOL_DONE;
    int32_t count = 0;
    for (const struct acl *acl = acl_table_next(theirs, NULL); is_good && acl != NULL;) {
        missing[count] = *acl;
        count += !acl_table_contains(ours, acl);
        acl = acl_table_next(theirs, acl);
        if (count == ACLS_PER_REQUEST_MAX || (count > 0 && acl == NULL)) {
            is_good = acl_request_create(mirror->target, missing, count, ours) == TOOL_DONE;
            count = 0;
        }
    }
    if (!is_good) {
        mirror_fail(mirror, "the ACLs are not copied, because of this error of the %s",
                    has_source ? "target" : "source");
    }
    acl_table_free(theirs);
    acl_table_free(ours);
    return true;
}

/* ---- Producer ids ---- */

/* A producer may run through a fail-over.  If a new producer had its id, a partition would take the
 * batches of one for retries of the other. */
bool mirror_avoid_producer_id(struct mirror *mirror, int64_t id)
{
    struct admin_client *target = mirror->target;
    int16_t error = WIRE_ERROR_NONE;
    if (mirror->next_producer_id < 0) {
        struct restore_metadata_response response;
        error = restore_request_users(target, NULL, 0, &response);
        mirror->next_producer_id = error == WIRE_ERROR_NONE ? response.next_producer_id : -1;
    }
    if (error == WIRE_ERROR_NONE && id >= 0 &&
        llabs(id - mirror->next_producer_id) < PRODUCER_ID_DISTANCE) {
        error =
            restore_request_skip(target, id + 2 * PRODUCER_ID_DISTANCE, &mirror->next_producer_id);
    }
    if (error != WIRE_ERROR_NONE) {
        mirror_take_error(mirror, target, "producer ids", error, target->error);
    }
    return error == WIRE_ERROR_NONE || mirror_hold_records(mirror);
}

/* Every cluster begins with the id 0.  mirror_copy() adds the ids of the batches. */
bool mirror_write_producer_ids(struct mirror *mirror)
{
    return mirror->topic_count == 0 || mirror_avoid_producer_id(mirror, 0);
}

/* ---- Configs of groups ---- */

static void change_group(struct mirror *mirror, const char *group,
                         const struct config_change *changes, int32_t count)
{
    struct admin_client *target = mirror->target;
    int16_t error = configs_alter(target, CONFIG_RESOURCE_GROUP, wire_string_from(group), changes,
                                  count, false);
    if (error != WIRE_ERROR_NONE) {
        char subject[400];
        snprintf(subject, sizeof subject, "the config %s of the group %s", changes->name, group);
        mirror_take_error(mirror, target, subject, error, target->error);
    }
}

/* The limits of some configs depend on others, but a refused config must not keep the others away.
 * Only the configs of dead letters stay together, or the topic of one user could get the rights of
 * another. */
static void change_group_in_parts(struct mirror *mirror, const char *group,
                                  const struct config_change *changes, int32_t count)
{
    struct config_change letters[GROUP_CONFIG_KEYS];
    int32_t letter_count = 0;
    if (count > 1 && configs_alter(mirror->target, CONFIG_RESOURCE_GROUP, wire_string_from(group),
                                   changes, count, false) == WIRE_ERROR_NONE) {
        return;
    }
    for (int32_t i = 0; i < count; i++) {
        if (text_begins_with(changes[i].name, "errors.deadletterqueue.")) {
            letters[letter_count++] = changes[i];
        } else {
            change_group(mirror, group, &changes[i], 1);
        }
    }
    if (letter_count > 0) {
        change_group(mirror, group, letters, letter_count);
    }
}

static json_t *read_group_configs(struct mirror *mirror, struct admin_client *side,
                                  const char *group)
{
    json_t *configs = configs_of_group(side, group);
    if (configs == NULL) {
        mirror_group_take_error(mirror, side, wire_string_from(group),
                                WIRE_ERROR_NETWORK_EXCEPTION);
    } else if (json_is_null(configs)) {
        mirror_note(mirror,
                    "the configs of the group %s are left out, because the user lacks "
                    "DescribeConfigs on it in the %s",
                    group, side == mirror->target ? "target" : "source");
    }
    return configs;
}

static void report_other_config(struct mirror *mirror, const char *name, const char *config)
{
    mirror_fail(mirror, "the group %s: the config %s is not that of the source", name, config);
    for (int type = 0; type < MIRROR_GROUP_TYPES; type++) {
        const struct mirror_group *group =
            map_get_bytes(&mirror->cut->groups[type], name, strlen(name));
        for (int32_t i = 0; group != NULL && i < group->offsets.count; i++) {
            const struct mirror_partition *partition =
                mirror_partition_of(mirror, &group->offsets.items[i]);
            if (partition != NULL) {
                partition->topic->has_other_configs = true;
            }
        }
    }
}

/* overwrites: also replaces a value that the group has set in the target. */
static void copy_group_configs(struct mirror *mirror, const char *group, bool overwrites)
{
    json_t *theirs = read_group_configs(mirror, &mirror->source, group);
    json_t *ours = NULL;
    struct config_change changes[GROUP_CONFIG_KEYS];
    int32_t count = 0;
    const char *name;
    json_t *config;
    json_object_foreach(theirs, name, config)
    {
        const char *value = json_string_value(json_object_get(config, "value"));
        if (value == NULL || !member_is(config, "source", "group")) {
            continue;
        }
        ours = ours != NULL ? ours : read_group_configs(mirror, mirror->target, group);
        if (!json_is_object(ours)) {
            break;
        }
        const json_t *own = json_object_get(ours, name);
        enum group_config_key key = group_config_key_of(wire_string_from(name));
        /* The author comes last.  Without it, the changes could make the mirror's user the author.
         */
        bool is_due = !member_is(own, "value", value) ||
                      (key == GROUP_CONFIG_DEAD_LETTER_AUTHOR && count > 0);
        if (key == GROUP_CONFIG_KEYS) {
            mirror_note(mirror,
                        "the config %s of the group %s is left out, because Flotilla lacks it",
                        name, group);
        } else if (count < GROUP_CONFIG_KEYS && is_due &&
                   (overwrites || !member_is(own, "source", "group"))) {
            changes[count++] = (struct config_change){name, value};
        }
    }
    if (mirror_writes(mirror)) {
        change_group_in_parts(mirror, group, changes, count);
    } else if (count > 0) {
        report_other_config(mirror, group, changes->name);
    }
    json_decref(theirs);
    json_decref(ours);
}

/* A group without offsets may come to read any topic, so only a mirror of all topics takes its
 * configs. */
static void consider_group(struct mirror *mirror, const char *name)
{
    bool has_offsets = false;
    bool is_concerned = false;
    for (int type = 0; type < MIRROR_GROUP_TYPES; type++) {
        const struct mirror_group *group =
            map_get_bytes(&mirror->cut->groups[type], name, strlen(name));
        has_offsets |= group != NULL && group->offsets.count > 0;
        is_concerned |= group != NULL && mirror_group_is_concerned(mirror, group);
    }
    if (is_concerned || (!has_offsets && tool_positional(mirror->target->options, 0) == NULL)) {
        copy_group_configs(mirror, name, is_concerned);
    }
}

bool mirror_write_group_configs(struct mirror *mirror)
{
    if (mirror->topic_count == 0 || mirror->cut->lacks_groups) {
        return true;
    }
    json_t *names = json_object();
    const struct mirror_group *queue;
    const char *name;
    json_t *unused;
    /* The list needs a right on the cluster.  Without it, the share groups matter most. */
    int16_t error = configs_list_groups(&mirror->source, names);
    if (error != WIRE_ERROR_NONE && error != WIRE_ERROR_UNSUPPORTED_VERSION &&
        error != WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        mirror_take_error(mirror, &mirror->source, "the configs of groups", error,
                          mirror->source.error);
    }
    if (error != WIRE_ERROR_NONE) {
        for (size_t position = 0;
             (queue = map_next(&mirror->cut->groups[MIRROR_SHARE_GROUPS], &position)) != NULL;) {
            json_object_set_nocheck(names, queue->offsets.group.data, json_true());
        }
    }
    json_object_foreach(names, name, unused)
    {
        consider_group(mirror, name);
    }
    json_decref(names);
    return true;
}
