/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_preview.c -- tells what a mirror would copy and what would stay behind, and changes
 * nothing.
 */
#include "cli/mirror/mirror_steps.h"

#include "cli/tool/output.h"

/* Returns the names of the configs that the topic sets, and that its copy does not get. */
static json_t *list_left_out(struct mirror *mirror, const struct admin_topic *from)
{
    json_t *names = json_array();
    json_t *configs = configs_of_topic(&mirror->source, from->name);
    const char *name;
    json_t *config;
    if (configs == NULL) {
        mirror_fail(mirror, "%s in the source: %s", from->name, mirror->source.error);
    }
    json_object_foreach(configs, name, config)
    {
        if (member_is(config, "source", "topic") &&
            !mirror_config_is_carried(name, member_text(config, "value"))) {
            json_array_append_new(names, tool_json_text(name));
        }
    }
    json_decref(configs);
    return names;
}

/* Returns the bytes of one replica, or -1.  Remote records come to the target's disks, and count
 * with the mean size of the local ones. */
static int64_t estimate_bytes(struct mirror *mirror, const struct mirror_topic *topic,
                              const struct offset_range *ranges, const struct partition_size *sizes)
{
    struct partition_set partitions = {0};
    partition_set_add_topic(&mirror->source, &partitions, topic->from);
    const int64_t *local_starts = config_rules(topic->configs).tier.is_enabled
                                      ? partitions_try_local_starts(&mirror->source, &partitions)
                                      : NULL;
    double bytes = 0;
    for (int32_t i = 0; i < partitions.count; i++) {
        int64_t local_start = local_starts != NULL ? local_starts[i] : ranges[i].start;
        bool has_remote = local_start > ranges[i].start;
        if (sizes[i].bytes < 0 || local_start < 0 || (has_remote && local_start >= ranges[i].end)) {
            return -1;
        }
        double factor = has_remote ? (double)(ranges[i].end - ranges[i].start) /
                                         (double)(ranges[i].end - local_start)
                                   : 1;
        bytes += factor * (double)sizes[i].bytes;
    }
    return bytes < (double)INT64_MAX ? (int64_t)bytes : -1;
}

static void list_topics(struct mirror *mirror, json_t *rows)
{
    struct admin_client *source = &mirror->source;
    const struct mirror_topic *end = mirror->topics + source->topic_count;
    struct partition_set all = {0};
    for (const struct mirror_topic *topic = mirror->topics; topic < end; topic++) {
        if (topic->is_owed) {
            partition_set_add_topic(source, &all, topic->from);
        }
    }
    const struct offset_range *ranges = partitions_try_ranges(source, &all, NULL);
    const struct partition_size *sizes = partitions_try_sizes(source, &all);
    for (const struct mirror_topic *topic = mirror->topics; topic < end; topic++) {
        const struct admin_topic *from = topic->from;
        if (!topic->is_owed || from->partition_count == 0) {
            continue;
        }
        int32_t first = partition_set_find(&all, from->partitions);
        int32_t replicas = topic->to != NULL && topic->to->partition_count > 0
                               ? topic->to->partitions->replicas.count
                               : mirror_replication_factor(mirror, from);
        int64_t bytes = estimate_bytes(mirror, topic, &ranges[first], &sizes[first]);
        json_array_append_new(
            rows,
            json_pack("{so si so so so}", "topic", tool_json_text(from->name), "partitions",
                      from->partition_count, "replicas", tool_json_number(replicas), "bytes",
                      tool_json_number(bytes), "configs_left_out", list_left_out(mirror, from)));
    }
}

json_t *mirror_preview(struct mirror *mirror)
{
    json_t *topics = json_array();
    json_t *kinds = json_array();
    mirror->mode = MIRROR_PREVIEWS;
    mirror_cut_free(mirror_cut_of(mirror, &mirror->source)); /* names the groups that are denied */
    if (mirror_plan(mirror)) {
        mirror_check(mirror);
        list_topics(mirror, topics);
        if (mirror_read_schemas(mirror) && !mirror_compare_schemas(mirror) &&
            mirror->schemas.ours.next_offset > 0) {
            mirror_note(mirror, "both clusters have schemas: the mirror adds those of the source, "
                                "and copies no records if their ids conflict");
        }
    }
    if (*mirror->wait_reason != 0) {
        mirror_fail(mirror, "%s", mirror->wait_reason);
    }
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        json_array_append_new(kinds,
                              json_pack("{ss ss ss}", "kind", state_kind_name(kind), "title",
                                        state_kind_title(kind), "fate", mirror_fate_of(kind)));
    }
    return json_pack("{so so}", "topics", topics, "state", kinds);
}
