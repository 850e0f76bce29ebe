/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_restore.c -- flotilla backup restore: its options, and the order of its steps
 * (restore/restore.h).
 */
#include "cli/client/archive_options.h"
#include "cli/command/command_table.h"
#include "cli/restore/restore.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <string.h>

static bool read_configs(const struct tool_options *options, struct restore_wishes *wishes)
{
    struct admin_client *admin = options->admin;
    const char *pair;
    wishes->configs =
        admin_allocate(admin, (size_t)options->argument_count, sizeof *wishes->configs);
    for (int cursor = 0; (pair = tool_next_value(options, "--config", &cursor)) != NULL;) {
        size_t length = strcspn(pair, "=");
        if (length == 0 || pair[length] == '\0') {
            return tool_refuse("--config: '%s' is not KEY=VALUE", pair);
        }
        wishes->configs[wishes->config_count++] = (struct config_change){
            admin_copy_string(admin, (struct wire_string){pair, (int32_t)length}),
            units_config_value(pair, length, pair + length + 1,
                               admin_allocate(admin, 1, sizeof(struct units_text)))};
    }
    return true;
}

static bool read_wishes(const struct tool_options *options, struct restore_wishes *wishes)
{
    const char *expired = tool_take_option(options, "--expired");
    *wishes = (struct restore_wishes){.topic = tool_take_option(options, "--topic"),
                                      .new_name = tool_take_option(options, "--as"),
                                      .wants_groups = tool_has_flag(options, "--with-groups"),
                                      .skips_acls = tool_has_flag(options, "--without-acls"),
                                      .is_dry_run = tool_has_flag(options, "--dry-run")};
    if (!tool_has_flag(options, "--from")) {
        return tool_refuse("backup restore needs the archive: --from URL");
    }
    if (wishes->topic == NULL && (wishes->new_name != NULL || wishes->wants_groups)) {
        return tool_refuse("--as and --with-groups need --topic");
    }
    if (expired != NULL && strcmp(expired, "keep") != 0 && strcmp(expired, "delete") != 0) {
        return tool_refuse("--expired takes keep or delete, not '%s'", expired);
    }
    if (expired != NULL) {
        wishes->expiry =
            strcmp(expired, "keep") == 0 ? RESTORE_EXPIRY_KEEPS : RESTORE_EXPIRY_DELETES;
    }
    return tool_check_once(options, "--from --topic --as --expired") &&
           read_configs(options, wishes) &&
           tool_take_size(options, "--tier", 1, INT64_MAX, &wishes->tier_bytes) &&
           tool_take_number(options, "--replication-factor", 1, CLUSTER_REPLICAS_MAX,
                            &wishes->replication_factor);
}

static json_t *summary_of(const struct restore *restore, const char *name)
{
    return json_pack("{ss sI si sI sI}", "name", name, "time_ms",
                     (json_int_t)restore->manifest->cut_ms, "topics", restore->topic_count,
                     "committed_offsets", (json_int_t)restore->commit_count, "share_partitions",
                     (json_int_t)restore->share_count);
}

/* ---- The dry run ---- */

static json_t *describe_topic(const struct restore *restore, const struct restored_topic *topic)
{
    const struct topic_settings *settings = &topic->settings;
    json_t *configs = json_object();
    int64_t bytes = 0;
    for (int32_t i = 0; i < settings->config_count; i++) {
        json_object_set_new(configs, settings->configs[i].name,
                            tool_json_text(settings->configs[i].value));
    }
    for (uint32_t i = 0; i < topic->old->partition_count; i++) {
        bytes += restore_partition_bytes(restore_old_partition(restore, topic->old, i));
    }
    return json_pack("{so si si sI so}", "topic", tool_json_text(topic->name), "partitions",
                     settings->partition_count, "replicas", settings->replication_factor, "bytes",
                     (json_int_t)bytes, "configs", configs);
}

static void print_preview(const json_t *preview)
{
    static const struct table_column columns[] = {{"NEW TOPIC", .text = "topic"},
                                                  {">PARTITIONS", .number = "partitions"},
                                                  {">REPLICAS", .number = "replicas"},
                                                  {">SIZE OF A REPLICA", .size = "bytes"},
                                                  {0}};
    table_print(json_object_get(preview, "new_topics"), columns);
    printf("The cluster accepts the topics and configs of backup %s; nothing was changed.\n"
           "Not examined: free disk space, retention, and the records (flotilla backup verify).\n",
           member_text(preview, "name"));
}

static int preview(struct restore *restore, const char *name)
{
    if (!restore->is_promoting && !restore_fill(restore)) {
        return TOOL_FAILED;
    }
    progress_end();
    json_t *document = summary_of(restore, name);
    json_t *topics = json_array();
    for (int32_t i = 0; !restore->is_promoting && i < restore->topic_count; i++) {
        if (!restore->topics[i].exists) {
            json_array_append_new(topics, describe_topic(restore, &restore->topics[i]));
        }
    }
    json_object_set_new(document, "new_topics", topics);
    tool_print(restore->admin->options, document, print_preview);
    return TOOL_DONE;
}

/* ---- The command ---- */

static int run_steps(struct restore *restore, const char *name)
{
    const struct restore_wishes *wishes = restore->wishes;
    if (!admin_connect(restore->admin) ||
        !restore_choose_topics(restore, wishes->topic, wishes->new_name) ||
        (restore->is_whole && !restore_check_user(restore))) {
        return TOOL_FAILED;
    }
    if (wishes->is_dry_run) {
        return preview(restore, name);
    }
    if (!(restore->is_promoting || restore_fill(restore)) || !restore_promote(restore)) {
        return tool_fail(
            "the restore of backup %s is not finished: remove the cause and repeat the command, "
            "or delete the topics that it has made",
            name);
    }
    progress_end();
    return tool_report(restore->admin->options, summary_of(restore, name),
                       "restored %d %s from backup %s, as of %s\n", restore->topic_count,
                       restore->topic_count == 1 ? "topic" : "topics", name,
                       units_time(restore->manifest->cut_ms).text);
}

static int restore_from(struct admin_client *admin, struct io_store *store,
                        const struct backup_place *place, const struct restore_wishes *wishes)
{
    struct backup backup;
    int status;
    if (backup_load(&backup, store, place)) {
        struct restore restore = {.wishes = wishes,
                                  .admin = admin,
                                  .store = store,
                                  .backup = &backup,
                                  .manifest = &backup.manifest.record,
                                  .old = backup.metadata,
                                  .is_whole = wishes->topic == NULL};
        restore.topics =
            admin_allocate(admin, cluster_topic_count(restore.old), sizeof *restore.topics);
        map_init(&restore.topics_by_old_name);
        status = run_steps(&restore, place->name);
        map_free(&restore.topics_by_old_name);
    } else {
        status = tool_fail("backup %s has no usable manifest: %s", place->name, backup.error);
    }
    backup_free(&backup);
    return status;
}

/* A repetition keeps its back-up, although the archive may have a newer one by now. */
static bool choose_backup(const struct tool_options *options, struct io_store *store,
                          const struct restore_wishes *wishes, struct backup_place *place)
{
    const char *name = tool_positional(options, 0);
    const char *topic = wishes->new_name != NULL ? wishes->new_name : wishes->topic;
    return (name != NULL || (admin_connect(options->admin) &&
                             restore_find_unfinished(options->admin, topic, &name))) &&
           backup_place_choose(store, NULL, name, place);
}

static int run_backup_restore(const struct tool_options *options)
{
    struct restore_wishes wishes;
    struct backup_place place;
    if (!read_wishes(options, &wishes)) {
        return TOOL_USAGE;
    }
    struct io_store *store = archive_open(options, tool_take_option(options, "--from"));
    int status = store != NULL && choose_backup(options, store, &wishes, &place)
                     ? restore_from(options->admin, store, &place, &wishes)
                     : TOOL_FAILED;
    io_store_close(store);
    return status;
}

const struct tool_command command_backup_restore = {
    .group = "backup",
    .name = "restore",
    .usage = "[NAME] --from URL",
    .text = "Restores a backup, by default the newest, into an empty cluster.",
    .details = "Records keep their offsets, and open transactions are aborted.  The topics take\n"
               "no writes until all is there.  After a failure, repeat the command.",
    .options = TOOL_OPTIONS(
        {"--from", 0, "URL", "the archive, which is only read"},
        {"--topic", 't', "NAME", "only this topic; the cluster need not be empty"},
        {"--as", 0, "NAME", "give this topic another name"},
        {"--with-groups", 0, NULL, "also what groups and queues had read of this topic"},
        {"--replication-factor", 'r', "N", "replicas of each partition (default: as before)"},
        {"--config", 'c', "KEY=VALUE", "replace a config of every topic; may be repeated"},
        {"--tier", 0, "SIZE", "tier the topics that allow it; keep SIZE of a partition local"},
        {"--expired", 0, "keep|delete", "for records that retention would delete at once"},
        {"--without-acls", 0, NULL, "leave the ACLs out, as for a cluster without authorization"},
        {"--dry-run", 0, NULL, "check and show the topics and configs; change nothing"},
        ARCHIVE_OPTIONS),
    .examples = TOOL_EXAMPLES(
        "flotilla backup restore --from file:///mnt/archive",
        "flotilla backup restore --from file:///mnt/archive -t orders --as orders.old"),
    .positionals_max = 1,
    .run = run_backup_restore,
};
