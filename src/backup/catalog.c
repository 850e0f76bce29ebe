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
    const struct listed *named_by; /* the newest manifest or draft that names it; NULL: none */
    struct listed *next_chosen;
    bool is_object;
    bool is_spared;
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
    struct backup_manifest_record today; /* has only the directories in use */
    struct arena arena;                  /* of the keys, so that millions are freed quickly */
    struct map keys;                     /* of struct listed */
    struct listed_manifest *manifests;   /* from the first read on by name, a draft second */
    size_t manifest_count;
    size_t manifest_capacity;
    size_t read_count; /* from the end */
    struct buf *newest;
    bool has_unreadable; /* a manifest that may name any object */
    struct listed *chosen;
};

struct catalog *catalog_new(const struct uuid *cluster_id, const struct cluster_metadata *metadata)
{
    struct catalog *catalog = memory_allocate_zeroed(sizeof *catalog);
    catalog->cluster_id = *cluster_id;
    backup_directories_note(&catalog->today, metadata);
    arena_init(&catalog->arena, SIZE_MAX);
    map_init(&catalog->keys);
    return catalog;
}

void catalog_free(struct catalog *catalog)
{
    if (catalog != NULL) {
        map_free(&catalog->keys);
        arena_free(&catalog->arena);
        memory_free(catalog->today.directories);
        memory_free(catalog->manifests);
        buf_release(catalog->newest);
        memory_free(catalog);
    }
}

/* ---- Keys ---- */

static bool is_object_key(const struct catalog *catalog, const char *key)
{
    struct archive_folder folder;
    struct archive_object object;
    return archive_key_parse(key, &folder, &object) && folder.area == ARCHIVE_AREA_BACKUP &&
           uuid_equal(&folder.cluster_id, &catalog->cluster_id);
}

void catalog_add_key(struct catalog *catalog, const char *key, uint64_t bytes, int64_t age_ms)
{
    size_t length = strlen(key);
    const char *draft = manifest_key_name(key, &catalog->cluster_id, MANIFEST_DRAFT);
    const char *name =
        draft != NULL ? draft : manifest_key_name(key, &catalog->cluster_id, MANIFEST_FINAL);
    if ((name == NULL && !is_object_key(catalog, key)) ||
        map_get_bytes(&catalog->keys, key, length) != NULL) {
        return;
    }
    struct listed *listed = arena_allocate(&catalog->arena, sizeof *listed + length + 1);
    listed->bytes = bytes;
    listed->is_object = name == NULL;
    listed->is_garbage = draft != NULL && age_ms > CATALOG_GRACE_MS;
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

static struct listed_manifest *first_unread(const struct catalog *catalog)
{
    require(catalog->read_count < catalog->manifest_count);
    return &catalog->manifests[catalog->manifest_count - 1 - catalog->read_count];
}

const char *catalog_unread_key(struct catalog *catalog)
{
    if (catalog->read_count == 0 && catalog->manifest_count > 0) {
        qsort(catalog->manifests, catalog->manifest_count, sizeof catalog->manifests[0],
              compare_manifests);
    }
    for (; catalog->read_count < catalog->manifest_count; catalog->read_count++) {
        struct listed_manifest *manifest = first_unread(catalog);
        if (manifest > catalog->manifests &&
            strcmp(manifest[-1].summary.name, manifest->summary.name) == 0) {
            manifest->listed->is_garbage = true; /* a draft whose manifest has arrived */
        }
        if (!manifest->listed->is_garbage) {
            return manifest->listed->key;
        }
    }
    return NULL;
}

/* Returns true when all objects are listed with their size. */
static bool name_objects(struct catalog *catalog, const struct backup_manifest_record *record,
                         const struct listed *manifest)
{
    bool is_whole = true;
    for (int32_t i = 0; i < record->partitions_count; i++) {
        const manifest_partition *partition = &record->partitions[i];
        for (size_t j = 0; j < manifest_object_count(partition); j++) {
            struct archive_object object = manifest_object_at(partition, j);
            struct listed *listed = find_object(catalog, partition, &object);
            if (listed != NULL && listed->named_by == NULL) {
                listed->named_by = manifest;
            }
            is_whole = is_whole && listed != NULL && listed->bytes == archive_object_bytes(&object);
        }
    }
    return is_whole;
}

/* Completes the summary.  Returns false when the content is not this manifest. */
static bool read_manifest(struct catalog *catalog, struct listed_manifest *listed,
                          const struct buf *content)
{
    struct backup_summary *summary = &listed->summary;
    struct manifest manifest;
    const struct backup_manifest_record *record = &manifest.record;
    summary->fault = manifest_decode(&manifest, content->data, content->length_bytes);
    if (summary->fault == NULL && (!wire_string_equal(record->name, summary->name) ||
                                   !uuid_equal(&record->cluster_id, &catalog->cluster_id))) {
        summary->fault = "the manifest is that of another backup";
    }
    bool is_valid = summary->fault == NULL;
    if (is_valid) {
        bool is_whole = name_objects(catalog, record, listed->listed);
        summary->fault = is_whole ? NULL : "an object is missing or cut short";
        summary->is_foreign = backup_directories_shared(record, &catalog->today) == 0;
        summary->partition_count = record->partitions_count;
        summary->cut_ms = record->cut_ms;
        summary->bytes = manifest_object_bytes(record);
        summary->uploaded_bytes = record->uploaded_bytes;
    }
    manifest_free(&manifest);
    return is_valid;
}

struct backup_summary catalog_summarize(struct catalog *catalog, const char *name,
                                        const struct buf *content)
{
    struct listed_manifest unlisted = {0};
    snprintf(unlisted.summary.name, sizeof unlisted.summary.name, "%s", name);
    (void)read_manifest(catalog, &unlisted, content);
    return unlisted.summary;
}

void catalog_take_manifest(struct catalog *catalog, struct buf *content)
{
    struct listed_manifest *listed = first_unread(catalog);
    catalog->read_count++;
    listed->summary.fault = "the archive does not deliver the manifest";
    if (content == NULL || !read_manifest(catalog, listed, content)) {
        catalog->has_unreadable = true;
    } else if (catalog->newest == NULL && !listed->is_draft && !listed->summary.is_foreign) {
        catalog->newest = buf_reference(content);
    }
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

const char *catalog_last_name(const struct catalog *catalog)
{
    size_t count = catalog->manifest_count;
    require(catalog->read_count == count);
    return count > 0 ? catalog->manifests[count - 1].summary.name : "";
}

const struct buf *catalog_newest(const struct catalog *catalog)
{
    return catalog->newest;
}

/* ---- Garbage ---- */

void catalog_spare(struct catalog *catalog, const manifest_partition *partition)
{
    for (size_t i = 0; i < manifest_object_count(partition); i++) {
        struct archive_object object = manifest_object_at(partition, i);
        struct listed *listed = find_object(catalog, partition, &object);
        if (listed != NULL) {
            listed->is_spared = true;
        }
    }
}

static void choose(struct catalog *catalog, struct listed *listed)
{
    listed->is_garbage = true;
    listed->next_chosen = catalog->chosen;
    catalog->chosen = listed;
}

bool catalog_choose_manifests(struct catalog *catalog, const struct catalog_rules *rules,
                              struct leftovers *leftovers)
{
    require(catalog->read_count == catalog->manifest_count);
    uint32_t newer_count = 0; /* of whole back-ups */
    for (size_t i = catalog->manifest_count; i-- > 0;) {
        const struct listed_manifest *manifest = &catalog->manifests[i];
        const struct backup_summary *summary = &manifest->summary;
        bool is_own = summary->cut_ms > 0 && !summary->is_foreign;
        bool is_surplus = is_own && rules->keep > 0 && newer_count >= rules->keep &&
                          strcmp(summary->name, rules->spared_name) != 0;
        if (manifest->is_draft) {
            continue;
        }
        if (is_surplus || strcmp(summary->name, rules->deleted_name) == 0) {
            choose(catalog, manifest->listed);
            if (i + 1 < catalog->manifest_count && manifest[1].is_draft &&
                manifest[1].listed->is_garbage) {
                choose(catalog, manifest[1].listed); /* or else its draft would keep the objects */
            }
        } else {
            newer_count += is_own && summary->fault == NULL;
        }
    }
    size_t position = 0;
    const struct listed *listed;
    while (catalog->chosen != NULL && (listed = map_next(&catalog->keys, &position)) != NULL) {
        if (listed->named_by != NULL && listed->named_by->is_garbage) {
            leftovers_add_known(leftovers, listed->key);
        }
    }
    return catalog->chosen != NULL;
}

struct catalog_unknown catalog_choose_leftovers(struct catalog *catalog,
                                                struct leftovers *leftovers, int64_t now_ms)
{
    require(catalog->read_count == catalog->manifest_count && catalog->chosen == NULL);
    struct catalog_unknown unknown = {0};
    size_t position = 0;
    struct listed *listed;
    while ((listed = map_next(&catalog->keys, &position)) != NULL) {
        bool is_unnamed = listed->is_object && listed->named_by == NULL;
        bool may_go = is_unnamed && leftovers_judge(leftovers, listed->key, now_ms);
        if (listed->is_garbage || (may_go && !listed->is_spared && !catalog->has_unreadable)) {
            choose(catalog, listed);
        } else if (is_unnamed && !may_go) {
            unknown.count++;
            unknown.bytes += listed->bytes;
            snprintf(unknown.example_key, sizeof unknown.example_key, "%s", listed->key);
        }
    }
    leftovers_end_sweep(leftovers);
    return unknown;
}

const char *catalog_next_garbage(struct catalog *catalog)
{
    const struct listed *listed = catalog->chosen;
    if (listed == NULL) {
        return NULL;
    }
    catalog->chosen = listed->next_chosen;
    return listed->key;
}
