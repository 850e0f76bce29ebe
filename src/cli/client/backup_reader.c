/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_reader.c -- see backup_reader.h.
 */
#include "cli/client/backup_reader.h"

#include "base/array.h"
#include "cli/client/archive_options.h"
#include "cli/tool/output.h"
#include "cli/tool/tool.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define AHEAD_MAX 8
#define AHEAD_BYTES_MAX (64u << 20) /* the last object may go beyond */

/* ---- Finding ---- */

struct search {
    struct io_store *store;
    struct uuid cluster_id; /* of the manifests that are being listed */
    struct backup_place *places;
    size_t count;
    size_t capacity;
};

static bool visit_manifest(const struct io_store_entry *entry, void *context)
{
    struct search *search = context;
    const char *name = manifest_key_name(entry->key, &search->cluster_id, MANIFEST_FINAL);
    if (name != NULL) {
        array_reserve(search->places, search->capacity, search->count + 1);
        struct backup_place *place = &search->places[search->count++];
        place->cluster_id = search->cluster_id;
        memcpy(place->name, name, sizeof place->name);
    }
    return true;
}

static bool visit_cluster(const struct io_store_entry *entry, void *context)
{
    struct search *search = context;
    const char *key = entry->key;
    char digits[3] = "";
    for (size_t i = 0; i < sizeof search->cluster_id.bytes && 2 * i + 1 < strlen(key); i++) {
        memcpy(digits, key + 2 * i, 2);
        search->cluster_id.bytes[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
    char folder[ARCHIVE_KEY_BYTES];
    return strcmp(key, archive_cluster_prefix(folder, &search->cluster_id)) != 0 ||
           archive_visit_folder(search->store,
                                manifest_key(folder, &search->cluster_id, MANIFEST_FINAL, ""),
                                visit_manifest, search);
}

static int compare_places(const void *left, const void *right)
{
    return strcmp(((const struct backup_place *)left)->name,
                  ((const struct backup_place *)right)->name);
}

bool backup_places_list(struct io_store *store, struct backup_place **places, size_t *count)
{
    struct search search = {.store = store};
    bool is_listed = archive_visit_folder(store, "", visit_cluster, &search);
    if (search.count > 0) {
        qsort(search.places, search.count, sizeof search.places[0], compare_places);
    }
    *places = search.places;
    *count = search.count;
    return is_listed;
}

bool backup_place_choose(struct io_store *store, const struct uuid *cluster_id, const char *name,
                         struct backup_place *place)
{
    struct backup_place *places;
    size_t count;
    bool is_listed = backup_places_list(store, &places, &count);
    bool is_found = false;
    bool is_ambiguous = false;
    for (size_t i = 0; i < count; i++) {
        if ((name == NULL || strcmp(places[i].name, name) == 0) &&
            (cluster_id == NULL || uuid_equal(cluster_id, &places[i].cluster_id))) {
            is_ambiguous |= is_found && !uuid_equal(&place->cluster_id, &places[i].cluster_id);
            is_found = true;
            *place = places[i];
        }
    }
    memory_free(places);
    if (is_listed && !is_found) {
        tool_fail("the archive has no backup%s%s", name != NULL ? " " : "", tool_shown(name));
    } else if (is_listed && is_ambiguous) {
        tool_fail("the archive has backups of several clusters: name one of those that "
                  "`flotilla backup list --from URL` shows");
    }
    return is_listed && is_found && !is_ambiguous;
}

/* ---- Manifests ---- */

static const char *decode_defaults(struct backup *backup)
{
    const struct backup_manifest_record *record = &backup->manifest.record;
    topic_config_copy(&backup->defaults, cluster_broker_config(backup->metadata, 0));
    for (int32_t i = 0; i < record->topic_defaults_count; i++) {
        const struct wire_string name = record->topic_defaults[i].name;
        const struct wire_string value = record->topic_defaults[i].value;
        const struct topic_config_row *row = topic_config_find(name.data, (size_t)name.length);
        char reason[256];
        if (row == NULL || topic_config_check(row, value.data, (size_t)value.length, reason,
                                              sizeof reason) != NULL) {
            return "a default of topics is invalid, or comes from a later release";
        }
        topic_config_set(&backup->defaults, row, value.data, (size_t)value.length);
    }
    return NULL;
}

static const char *decode(struct backup *backup, const struct backup_place *place)
{
    const struct backup_manifest_record *record = &backup->manifest.record;
    const char *fault =
        manifest_decode(&backup->manifest, backup->content->data, backup->content->length_bytes);
    if (fault != NULL) {
        return fault;
    }
    if (!wire_string_equal(record->name, place->name) ||
        !uuid_equal(&record->cluster_id, &place->cluster_id)) {
        return "the manifest is that of another backup";
    }
    if (!cluster_snapshot_restore(backup->metadata, record->metadata.data,
                                  (size_t)record->metadata.length)) {
        return "the metadata is invalid, or comes from a later release";
    }
    for (int32_t i = 0; i < record->partitions_count; i++) {
        const manifest_partition *partition = &record->partitions[i];
        const struct cluster_topic *topic;
        uint32_t number;
        if (!cluster_group_find(backup->metadata, (uint64_t)partition->raft_group_id, &topic,
                                &number) ||
            !uuid_equal(&topic->id, &partition->topic_id)) {
            return "a partition has no topic";
        }
    }
    return decode_defaults(backup);
}

bool backup_load(struct backup *backup, struct io_store *store, const struct backup_place *place)
{
    struct io_store_request request = {.operation = IO_STORE_GET,
                                       .length_bytes = MANIFEST_BYTES_MAX};
    manifest_key(request.key, &place->cluster_id, MANIFEST_FINAL, place->name);
    bool is_read = io_store_run(store, &request) == IO_STORE_OK;
    *backup = (struct backup){.metadata = cluster_metadata_new(), .content = request.body};
    const char *fault = is_read ? decode(backup, place) : request.error;
    snprintf(backup->error, sizeof backup->error, "%s", fault != NULL ? fault : "");
    return fault == NULL;
}

void backup_free(struct backup *backup)
{
    manifest_free(&backup->manifest);
    cluster_metadata_free(backup->metadata);
    topic_config_clear(&backup->defaults);
    buf_release(backup->content);
}

/* ---- Objects ---- */

struct queued_object {
    const manifest_partition *partition;
    size_t position;
};

struct backup_downloads {
    struct io_store *store;
    struct uuid cluster_id;
    struct queued_object *queue;
    size_t count;
    size_t capacity;
    size_t begun_count;
    size_t returned_count;
    uint64_t ahead_bytes;
    struct backup_download ring[AHEAD_MAX];
};

struct backup_downloads *backup_downloads_new(struct io_store *store, const struct backup *backup)
{
    struct backup_downloads *downloads = memory_allocate_zeroed(sizeof *downloads);
    downloads->store = store;
    downloads->cluster_id = backup->manifest.record.cluster_id;
    return downloads;
}

void backup_downloads_free(struct backup_downloads *downloads)
{
    for (size_t i = downloads->returned_count; i < downloads->begun_count; i++) {
        (void)io_store_await(downloads->store, &downloads->ring[i % AHEAD_MAX].request);
    }
    for (size_t i = 0; i < AHEAD_MAX; i++) {
        buf_release(downloads->ring[i].request.body);
    }
    memory_free(downloads->queue);
    memory_free(downloads);
}

void backup_downloads_add_object(struct backup_downloads *downloads,
                                 const manifest_partition *partition, size_t position)
{
    array_reserve(downloads->queue, downloads->capacity, downloads->count + 1);
    downloads->queue[downloads->count++] = (struct queued_object){partition, position};
}

void backup_downloads_add(struct backup_downloads *downloads, const manifest_partition *partition,
                          int64_t offset)
{
    for (size_t i = 0; i < manifest_object_count(partition); i++) {
        if (manifest_object_at(partition, i).end_offset > offset) {
            backup_downloads_add_object(downloads, partition, i);
        }
    }
}

static void read_ahead(struct backup_downloads *downloads)
{
    while (downloads->begun_count < downloads->count && downloads->ahead_bytes < AHEAD_BYTES_MAX &&
           downloads->begun_count - downloads->returned_count < AHEAD_MAX) {
        const struct queued_object *queued = &downloads->queue[downloads->begun_count];
        struct backup_download *download = &downloads->ring[downloads->begun_count++ % AHEAD_MAX];
        struct archive_object object = manifest_object_at(queued->partition, queued->position);
        *download = (struct backup_download){
            .partition = queued->partition,
            .object = object,
            .request = {.operation = IO_STORE_GET, .length_bytes = archive_object_bytes(&object)},
        };
        manifest_object_key(download->request.key, &downloads->cluster_id, queued->partition,
                            &object);
        downloads->ahead_bytes += archive_object_bytes(&object);
        io_store_begin(downloads->store, &download->request);
    }
}

const struct backup_download *backup_downloads_next(struct backup_downloads *downloads)
{
    if (downloads->returned_count > 0) {
        struct buf **body =
            &downloads->ring[(downloads->returned_count - 1) % AHEAD_MAX].request.body;
        buf_release(*body);
        *body = NULL;
    }
    read_ahead(downloads);
    if (downloads->returned_count == downloads->count) {
        return NULL;
    }
    struct backup_download *download = &downloads->ring[downloads->returned_count++ % AHEAD_MAX];
    struct io_store_request *request = &download->request;
    downloads->ahead_bytes -= archive_object_bytes(&download->object);
    if (io_store_await(downloads->store, request) != IO_STORE_OK) {
        download->fault =
            request->result == IO_STORE_MISSING ? "the object is missing" : request->error;
    } else if (request->object_bytes != archive_object_bytes(&download->object)) {
        download->fault = "the object has the wrong size";
    } else {
        download->fault = archive_object_check(&download->object, request->body->data,
                                               request->body->length_bytes);
    }
    return download;
}
