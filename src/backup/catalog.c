/* SPDX-License-Identifier: Apache-2.0
 *
 * catalog.c -- see catalog.h.
 */
#include "backup/catalog.h"

#include "backup/directories.h"
#include "base/array.h"
#include "base/map.h"
#include "base/memory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct listed {
    uint64_t bytes;
    bool is_old;   /* beyond the grace */
    bool is_named; /* by a manifest or a draft */
    bool is_garbage;
    char key[];
};

struct listed_manifest {
    struct listed *listed;
    bool is_draft;
    struct backup_summary summary;
};

struct catalog {
    struct uuid cluster_id;
    struct map keys;                   /* of struct listed */
    struct listed_manifest *manifests; /* from the first read on by name, a draft second */
    size_t manifest_count;
    size_t manifest_capacity;
    size_t read_count;
    struct buf *newest;
    bool has_unreadable; /* a manifest that may name any object */
    size_t garbage_position;
};

struct catalog *catalog_new(const struct uuid *cluster_id)
{
    struct catalog *catalog = memory_allocate_zeroed(sizeof *catalog);
    catalog->cluster_id = *cluster_id;
    map_init(&catalog->keys);
    return catalog;
}

void catalog_free(struct catalog *catalog)
{
    if (catalog != NULL) {
        map_free_with_values(&catalog->keys);
        memory_free(catalog->manifests);
        buf_release(catalog->newest);
        memory_free(catalog);
    }
}

/* ---- Keys ---- */

static bool is_object_key(const struct catalog *catalog, const char *key,
                          struct archive_folder *folder)
{
    struct archive_object object;
    return archive_key_parse(key, folder, &object) && folder->area == ARCHIVE_AREA_BACKUP &&
           uuid_equal(&folder->cluster_id, &catalog->cluster_id);
}

void catalog_add_key(struct catalog *catalog, const char *key, uint64_t bytes, int64_t age_ms)
{
    size_t length = strlen(key);
    const char *draft = manifest_key_name(key, &catalog->cluster_id, MANIFEST_DRAFT);
    const char *name =
        draft != NULL ? draft : manifest_key_name(key, &catalog->cluster_id, MANIFEST_FINAL);
    struct archive_folder folder;
    if ((name == NULL && !is_object_key(catalog, key, &folder)) ||
        map_get_bytes(&catalog->keys, key, length) != NULL) {
        return;
    }
    struct listed *listed = memory_allocate_zeroed(sizeof *listed + length + 1);
    listed->bytes = bytes;
    listed->is_old = age_ms > CATALOG_GRACE_MS;
    listed->is_garbage = draft != NULL && listed->is_old;
    memcpy(listed->key, key, length + 1);
    map_put_bytes(&catalog->keys, listed->key, length, listed);
    if (name != NULL) {
        array_reserve(catalog->manifests, catalog->manifest_capacity, catalog->manifest_count + 1);
        struct listed_manifest *manifest = &catalog->manifests[catalog->manifest_count++];
        *manifest = (struct listed_manifest){.listed = listed, .is_draft = draft != NULL};
        snprintf(manifest->summary.name, sizeof manifest->summary.name, "%s", name);
    }
}

static struct listed *find_object(const struct catalog *catalog,
                                  const manifest_partition *partition,
                                  const struct archive_object *object)
{
    char key[ARCHIVE_KEY_BYTES];
    manifest_object_key(key, &catalog->cluster_id, partition, object);
    return map_get_bytes(&catalog->keys, key, strlen(key));
}

size_t catalog_listed_count(const struct catalog *catalog, const manifest_partition *partition)
{
    size_t count = 0;
    for (; count < manifest_object_count(partition); count++) {
        struct archive_object object = manifest_object_at(partition, count);
        const struct listed *listed = find_object(catalog, partition, &object);
        if (listed == NULL || listed->bytes != archive_object_bytes(&object)) {
            break;
        }
    }
    return count;
}

/* ---- Manifests ---- */

static int compare_manifests(const void *left_pointer, const void *right_pointer)
{
    const struct listed_manifest *left = left_pointer;
    const struct listed_manifest *right = right_pointer;
    int order = strcmp(left->summary.name, right->summary.name);
    return order != 0 ? order : left->is_draft - right->is_draft;
}

const char *catalog_unread_key(struct catalog *catalog)
{
    if (catalog->read_count == 0 && catalog->manifest_count > 0) {
        qsort(catalog->manifests, catalog->manifest_count, sizeof catalog->manifests[0],
              compare_manifests);
    }
    for (; catalog->read_count < catalog->manifest_count; catalog->read_count++) {
        struct listed_manifest *manifest = &catalog->manifests[catalog->read_count];
        if (catalog->read_count > 0 &&
            strcmp(manifest[-1].summary.name, manifest->summary.name) == 0) {
            manifest->listed->is_garbage = true; /* a draft whose manifest has arrived */
        }
        if (!manifest->listed->is_garbage) {
            return manifest->listed->key;
        }
    }
    return NULL;
}

static bool has_objects(const struct catalog *catalog, const struct backup_manifest_record *record)
{
    for (int32_t i = 0; i < record->partitions_count; i++) {
        const manifest_partition *partition = &record->partitions[i];
        if (catalog_listed_count(catalog, partition) < manifest_object_count(partition)) {
            return false;
        }
    }
    return true;
}

bool catalog_has_objects(const struct catalog *catalog, const struct buf *content)
{
    struct manifest manifest;
    bool is_whole = manifest_decode(&manifest, content->data, content->length_bytes) == NULL &&
                    has_objects(catalog, &manifest.record);
    manifest_free(&manifest);
    return is_whole;
}

static void name_objects(struct catalog *catalog, const struct backup_manifest_record *record)
{
    for (int32_t i = 0; i < record->partitions_count; i++) {
        const manifest_partition *partition = &record->partitions[i];
        for (size_t j = 0; j < manifest_object_count(partition); j++) {
            struct archive_object object = manifest_object_at(partition, j);
            struct listed *listed = find_object(catalog, partition, &object);
            if (listed != NULL) {
                listed->is_named = true;
            }
        }
    }
}

void catalog_take_manifest(struct catalog *catalog, struct buf *content,
                           const struct cluster_metadata *metadata)
{
    require(catalog->read_count < catalog->manifest_count);
    struct listed_manifest *listed = &catalog->manifests[catalog->read_count++];
    struct backup_summary *summary = &listed->summary;
    struct manifest manifest;
    const struct backup_manifest_record *record = &manifest.record;
    summary->fault = manifest_decode(&manifest, content->data, content->length_bytes);
    if (summary->fault == NULL && (!wire_string_equal(record->name, summary->name) ||
                                   !uuid_equal(&record->cluster_id, &catalog->cluster_id))) {
        summary->fault = "the manifest is that of another back-up";
    }
    if (summary->fault != NULL) {
        catalog->has_unreadable = true;
    } else {
        name_objects(catalog, record);
        summary->fault = has_objects(catalog, record) ? NULL : "an object is missing or cut short";
        summary->is_foreign = backup_directories_in_use(record, metadata) == 0;
        summary->partition_count = record->partitions_count;
        summary->cut_ms = record->cut_ms;
        summary->bytes = manifest_object_bytes(record);
        summary->uploaded_bytes = record->uploaded_bytes;
        if (!listed->is_draft && !summary->is_foreign) {
            buf_release(catalog->newest);
            catalog->newest = buf_reference(content);
        }
    }
    manifest_free(&manifest);
}

struct backup_summary *catalog_summaries(const struct catalog *catalog, size_t *count)
{
    struct backup_summary *summaries = memory_allocate(catalog->manifest_count * sizeof *summaries);
    *count = 0;
    for (size_t i = 0; i < catalog->manifest_count; i++) {
        if (!catalog->manifests[i].is_draft) {
            summaries[(*count)++] = catalog->manifests[i].summary;
        }
    }
    return summaries;
}

const struct buf *catalog_newest(const struct catalog *catalog)
{
    return catalog->newest;
}

/* ---- Garbage ---- */

static bool choose_manifests(struct catalog *catalog, const struct catalog_rules *rules)
{
    bool has_chosen = false;
    uint32_t newer_count = 0; /* of whole back-ups */
    for (size_t i = catalog->manifest_count; i-- > 0;) {
        const struct listed_manifest *manifest = &catalog->manifests[i];
        const struct backup_summary *summary = &manifest->summary;
        bool is_own = summary->cut_ms > 0 && !summary->is_foreign;
        if (manifest->is_draft) {
            continue;
        }
        if (strcmp(summary->name, rules->deleted_name) == 0 ||
            (is_own && rules->keep > 0 && newer_count >= rules->keep)) {
            manifest->listed->is_garbage = has_chosen = true;
        } else {
            newer_count += is_own && summary->fault == NULL;
        }
    }
    return has_chosen;
}

/* An operator can give two clusters one id, so an object of an unknown topic may be on its way into
 * a back-up of the other one. */
static bool is_leftover(const struct catalog *catalog, const struct listed *listed,
                        const struct catalog_rules *rules)
{
    struct archive_folder folder;
    if (listed->is_named || !is_object_key(catalog, listed->key, &folder)) {
        return false;
    }
    const struct listed *earlier =
        rules->earlier != NULL
            ? map_get_bytes(&rules->earlier->keys, listed->key, strlen(listed->key))
            : NULL;
    return listed->is_old || (earlier != NULL && earlier->is_named) ||
           cluster_topic_find_id(rules->metadata, &folder.topic_id) != NULL;
}

bool catalog_choose_garbage(struct catalog *catalog, const struct catalog_rules *rules)
{
    require(catalog->read_count == catalog->manifest_count);
    if (choose_manifests(catalog, rules)) {
        return true;
    }
    size_t position = 0;
    struct listed *listed;
    while (!catalog->has_unreadable && (listed = map_next(&catalog->keys, &position)) != NULL) {
        listed->is_garbage = listed->is_garbage || is_leftover(catalog, listed, rules);
    }
    return false;
}

const char *catalog_next_garbage(struct catalog *catalog)
{
    const struct listed *listed;
    while ((listed = map_next(&catalog->keys, &catalog->garbage_position)) != NULL) {
        if (listed->is_garbage) {
            return listed->key;
        }
    }
    return NULL;
}
