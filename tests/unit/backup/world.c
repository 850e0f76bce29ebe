/* SPDX-License-Identifier: Apache-2.0
 *
 * world.c -- see world.h.
 */
#include "world.h"

#include "base/memory.h"
#include "cluster/feature.h"
#include "cluster/internal_topic.h"
#include "cluster/record.h"
#include "wire/features_raised.h"

static void register_broker(struct cluster_metadata *metadata, uint32_t id)
{
    struct cluster_broker broker = {.id = id,
                                    .incarnation = fixture_id(id),
                                    .kafka_host = "host",
                                    .kafka_port = (uint16_t)(9090 + id),
                                    .peer_host = "host",
                                    .peer_port = (uint16_t)(19090 + id),
                                    .directory = {fixture_id(100 + id), 1, 1, {fixture_id(id)}}};
    struct wire_writer writer;
    struct cluster_problem problem;
    wire_writer_init(&writer, 64);
    cluster_plan_register_broker(metadata, &broker, NULL, &writer, &problem);
    assert_int_equal(fixture_apply(metadata, &writer).error, WIRE_ERROR_NONE);
}

int world_open(void **state)
{
    struct world *world = *state = memory_allocate_zeroed(sizeof *world);
    world->metadata = cluster_metadata_new();
    world->object_bytes = BACKUP_SMALL_OBJECT_BYTES;
    world->excluded_topics = "";
    world->leftovers = leftovers_new(WORLD_ORPHAN_MS);
    world->now_ms = INT64_C(1800000000000);
    register_broker(world->metadata, 1);
    register_broker(world->metadata, 2);
    world->cluster_id = cluster_metadata_id(world->metadata);
    struct features_raised_record_feature level = {.name = wire_string_from("flotilla.version"),
                                                   .level = CLUSTER_LEVEL_FLOOR};
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    cluster_record_begin(&writer, CLUSTER_RECORD_FEATURES_RAISED);
    features_raised_record_encode(
        &(struct features_raised_record){.features = &level, .features_count = 1}, 0, &writer);
    assert_int_equal(fixture_apply(world->metadata, &writer).error, WIRE_ERROR_NONE);
    return 0;
}

int world_close(void **state)
{
    struct world *world = *state;
    for (size_t i = 0; i < world->key_count; i++) {
        buf_release(world->keys[i].content);
    }
    cluster_metadata_free(world->metadata);
    leftovers_free(world->leftovers);
    memory_free(world);
    return 0;
}

struct tell_backup_request *world_add_topic(struct world *world, const char *name,
                                            const char *target)
{
    uint64_t id = cluster_next_group_id(world->metadata);
    struct cluster_topic_request request = fixture_request(name, id, 1, 1, 1);
    const struct topic_config_entry entry = {"delay.target", 12, target,
                                             target != NULL ? (int32_t)strlen(target) : 0};
    request.config = &entry;
    request.config_count = target != NULL;
    const struct topic_config_entry compact = {"cleanup.policy", 14, "compact", 7};
    if (strcmp(name, "connect-offsets") == 0) {
        request.config = &compact;
        request.config_count = 1;
    }
    if (strcmp(name, "_schemas") == 0) {
        internal_topic_mark_schemas(&request.id);
    }
    fixture_create(world->metadata, &request);
    struct tell_backup_request *leader = &world->leaders[id - CLUSTER_FIRST_PARTITION_GROUP_ID];
    leader->leader_term = 1;
    return leader;
}

void world_delete_topic(struct world *world, const char *name)
{
    struct wire_writer writer;
    struct cluster_problem problem;
    wire_writer_init(&writer, 64);
    cluster_plan_delete_topic(world->metadata,
                              &cluster_topic_find(world->metadata, name, strlen(name))->id, 0,
                              &writer, &problem);
    assert_int_equal(fixture_apply(world->metadata, &writer).error, WIRE_ERROR_NONE);
}

void world_give_up_broker(struct world *world, uint32_t broker_id)
{
    struct wire_writer writer;
    struct cluster_problem problem;
    wire_writer_init(&writer, 64);
    cluster_plan_give_up_directory(world->metadata, broker_id, &writer, &problem);
    assert_int_equal(fixture_apply(world->metadata, &writer).error, WIRE_ERROR_NONE);
}

void world_change_controller(struct world *world)
{
    leftovers_free(world->leftovers);
    world->leftovers = leftovers_new(WORLD_ORPHAN_MS);
}

/* ---- The archive ---- */

static struct world_key *add_key(struct world *world)
{
    assert_true(world->key_count < WORLD_KEYS_MAX);
    world->keys[world->key_count] = (struct world_key){0};
    return &world->keys[world->key_count++];
}

static struct world_key *find_key(struct world *world, const char *key)
{
    struct world_key *found = world->keys;
    while (strcmp(found->key, key) != 0) {
        assert_true(++found < world->keys + world->key_count);
    }
    return found;
}

void world_remove_key(struct world *world, const char *key)
{
    struct world_key *found = find_key(world, key);
    buf_release(found->content);
    world->key_count--;
    memmove(found, found + 1, (size_t)(world->keys + world->key_count - found) * sizeof *found);
}

struct catalog *world_scan(struct world *world)
{
    struct catalog *catalog = catalog_new(&world->cluster_id, world->metadata);
    for (size_t i = world->key_count; i-- > 0;) { /* a list has no order */
        catalog_add_key(catalog, world->keys[i].key, world->keys[i].bytes, world->keys[i].age_ms);
    }
    const char *key;
    while ((key = catalog_unread_key(catalog)) != NULL) {
        catalog_take_manifest(catalog, find_key(world, key)->content);
    }
    return catalog;
}

/* ---- The leaders ---- */

static void upload(struct world *world, const struct tell_backup_request *call,
                   struct wire_writer *description)
{
    const struct cluster_topic *topic;
    uint32_t number;
    if (!cluster_group_find(world->metadata, (uint64_t)call->raft_group_id, &topic, &number)) {
        return;
    }
    int64_t limit = call->start_offset + 10;
    const struct archive_object object = {
        .first_offset = call->start_offset,
        .end_offset = limit < call->end_offset ? limit : call->end_offset,
        .nonce = ++world->nonce,
        .batch_bytes = world->object_bytes,
        .trailer_bytes = 100,
    };
    const struct archive_folder folder = {call->cluster_id, ARCHIVE_AREA_BACKUP, topic->id,
                                          (uint64_t)call->raft_group_id};
    struct world_key *key = add_key(world);
    archive_key(key->key, &folder, &object);
    key->bytes = archive_object_bytes(&object);
    archive_object_encode(&object, description);
}

static bool serve(struct world *world, struct backup_plan *plan, struct backup_entry *entry)
{
    const struct tell_backup_request call = backup_plan_call(plan, entry);
    int position = (int)call.raft_group_id - CLUSTER_FIRST_PARTITION_GROUP_ID;
    size_t used = strlen(world->calls);
    snprintf(world->calls + used, sizeof world->calls - used, "%c%d", "phnru--c"[call.kind],
             position);
    struct tell_backup_request answer = world->leaders[position];
    if (world->meddle != NULL) {
        world->meddle(world, &call, &answer);
    }
    struct wire_writer description;
    wire_writer_init(&description, 64);
    if (call.kind == BACKUP_UPLOAD && call.start_offset < call.end_offset &&
        answer.error_code == WIRE_ERROR_NONE) {
        upload(world, &call, &description);
    }
    answer.object =
        (struct wire_bytes){description.buf->data, (int32_t)wire_writer_length(&description)};
    const manifest_partition asked = {.objects = call.object};
    if (call.kind == BACKUP_PROVE && manifest_object_at(&asked, 0).nonce > world->forgotten_nonce) {
        answer.object = call.object;
    }
    bool has_ended = backup_plan_take_answer(plan, entry, &answer);
    wire_writer_free(&description);
    return has_ended;
}

struct backup_plan *world_plan(struct world *world)
{
    char name[BACKUP_NAME_SIZE];
    backup_name_after(name, ++world->now_ms, "");
    struct catalog *catalog = world_scan(world);
    struct backup_plan *plan =
        backup_plan_new(&world->cluster_id, world->excluded_topics, world->leftovers);
    backup_plan_adopt(plan, catalog);
    backup_plan_begin_job(plan, name, catalog);
    catalog_free(catalog);
    return plan;
}

const char *world_run_round(struct world *world, struct backup_plan *plan)
{
    world->calls[0] = '\0';
    backup_plan_begin_round(plan, world->metadata, 1, world->now_ms);
    do {
        struct backup_entry *entry;
        size_t used = strlen(world->calls);
        if (used > 0 && world->calls[used - 1] != ' ') {
            snprintf(world->calls + used, sizeof world->calls - used, " ");
        }
        while ((entry = backup_plan_next(plan)) != NULL) {
            while (!serve(world, plan, entry)) {
            }
        }
    } while (backup_plan_advance(plan));
    return backup_plan_progress(plan).obstacle;
}

struct world_key *world_back_up(struct world *world, enum manifest_kind kind)
{
    struct backup_plan *plan = world_plan(world);
    assert_null(world_run_round(world, plan));
    char name[BACKUP_NAME_SIZE];
    backup_name_after(name, world->now_ms, "");
    struct world_key *key = add_key(world);
    manifest_key(key->key, &world->cluster_id, kind, name);
    key->content = backup_plan_manifest(plan);
    backup_plan_free(plan);
    return key;
}
