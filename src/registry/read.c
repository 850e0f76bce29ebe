/* SPDX-License-Identifier: Apache-2.0
 *
 * read.c -- answers the actions of CallRegistry that change nothing.
 *
 * A page of a listing ends after a fixed number of steps or bytes, so no listing holds up a shard.
 */
#include "base/array.h"
#include "registry/table_private.h"

#define PAGE_BYTES (1u << 20)

typedef struct call_registry_response_entry response_entry;

response_entry *registry_answer_with(struct registry_work *work,
                                     const struct registry_entry *version)
{
    struct call_registry_response *response = &work->response;
    array_reserve(response->entries, work->entries_capacity, (uint32_t)response->entries_count + 1);
    response_entry *entry = &response->entries[response->entries_count++];
    *entry = (response_entry){
        .subject = version->place.name,
        .version = version->place.version,
        .id = registry_id_of(version),
        .guid = version->schema->guid,
        .is_deleted = !registry_is_live(work->table, version),
        .schema = *version->schema->content,
    };
    return entry;
}

static enum registry_index index_of(int filter)
{
    return filter == REGISTRY_LIVE ? INDEX_LIVE : INDEX_VERSIONS;
}

static bool passes(const struct registry_work *work, const struct registry_entry *version,
                   int filter)
{
    return filter == REGISTRY_LIVE_OR_DELETED ||
           registry_is_live(work->table, version) == (filter == REGISTRY_LIVE);
}

/* ---- One version ---- */

const struct registry_entry *registry_need_version(struct registry_work *work,
                                                   enum registry_index index, int32_t version)
{
    struct wire_string subject = work->request->subject;
    const struct registry_entry *entry =
        registry_version_find(work->table, index, subject, version);
    if (version <= 0 && version != REGISTRY_LATEST) {
        (void)registry_refuse(work, REGISTRY_INVALID_VERSION,
                              "Version %d is neither above 0 nor the latest.", version);
    } else if (registry_version_find(work->table, index, subject, REGISTRY_LATEST) == NULL) {
        (void)registry_refuse(work, REGISTRY_UNKNOWN_SUBJECT, "Subject '%.*s' not found.",
                              TEXT(subject));
    } else if (entry == NULL) {
        (void)registry_refuse(work, REGISTRY_UNKNOWN_VERSION, "Version %d not found.", version);
    }
    return entry;
}

/* Returns the highest version of the request's subject that has this id and passes the filter. */
static const struct registry_entry *highest_use(const struct registry_work *work, int32_t id,
                                                int filter)
{
    struct registry_place place = {id, work->request->subject, INT32_MAX, 0};
    const struct registry_entry *use;
    while ((use = registry_last(work->table, INDEX_USES, place)) != NULL &&
           !passes(work, use, filter)) {
        place.version = use->place.version - 1;
    }
    return use;
}

/* Imports can give one schema several ids. */
const struct registry_entry *registry_look_up(const struct registry_work *work,
                                              enum registry_filter filter)
{
    const struct registry_entry *best = NULL;
    registry_for_each(work->table, INDEX_GUIDS, registry_at_guid(&work->guid), known)
    {
        const struct registry_entry *use = highest_use(work, registry_id_of(known), filter);
        registry_content stored = *known->schema->content;
        if (work->request->action == REGISTRY_LOOK_UP && work->content.metadata.length == 0) {
            stored.metadata.length = 0;
        }
        if (use != NULL && (best == NULL || use->place.version > best->place.version) &&
            registry_content_same(&stored, &work->content)) {
            best = use;
        }
    }
    return best;
}

/* Returns a version with this id, in the request's subject if it names one. */
static const struct registry_entry *some_use(const struct registry_work *work, int32_t id)
{
    if (work->request->subject.length > 0) {
        return highest_use(work, id, REGISTRY_LIVE_OR_DELETED);
    }
    const struct registry_entry *use =
        registry_seek(work->table, INDEX_USES, (struct registry_place){.id = id});
    return use != NULL && use->place.id == id ? use : NULL;
}

static const struct registry_entry *find_schema(const struct registry_work *work)
{
    if (work->request->id != 0) {
        return some_use(work, work->request->id);
    }
    registry_for_each(work->table, INDEX_GUIDS, registry_at_guid(&work->request->guid), known)
    {
        const struct registry_entry *use = some_use(work, registry_id_of(known));
        if (use != NULL && uuid_equal(&use->schema->guid, &work->request->guid)) {
            return use;
        }
    }
    return NULL;
}

static const struct registry_entry *need_schema(struct registry_work *work,
                                                const struct registry_entry *found)
{
    if (found == NULL) {
        (void)registry_refuse(work, REGISTRY_UNKNOWN_SCHEMA, "Schema not found.");
    }
    return found;
}

/* ---- Listings ---- */

struct listing {
    enum registry_index index;
    struct registry_place from;
    /* Returns false behind the end of the listing. */
    bool (*holds)(const struct registry_place *from, const struct registry_place *place);
    /* Returns the version that stands for an entry of the index, or NULL to skip the entry. */
    const struct registry_entry *(*show)(const struct registry_work *work,
                                         const struct registry_entry *entry);
};

static bool has_prefix(const struct registry_place *from, const struct registry_place *place)
{
    struct wire_string start = {place->name.data, from->name.length};
    return place->name.length >= start.length && wire_string_same(start, from->name);
}

static bool has_name(const struct registry_place *from, const struct registry_place *place)
{
    return wire_string_same(from->name, place->name);
}

static bool has_id(const struct registry_place *from, const struct registry_place *place)
{
    return from->id == place->id;
}

static bool has_version(const struct registry_place *from, const struct registry_place *place)
{
    return has_name(from, place) && from->version == place->version;
}

static const struct registry_entry *show_version(const struct registry_work *work,
                                                 const struct registry_entry *entry)
{
    return passes(work, entry, work->request->filter) ? entry : NULL;
}

static const struct registry_entry *show_latest(const struct registry_work *work,
                                                const struct registry_entry *entry)
{
    int filter = (uint8_t)work->request->filter;
    if (filter == REGISTRY_DELETED &&
        registry_version_find(work->table, INDEX_LIVE, entry->place.name, REGISTRY_LATEST) !=
            NULL) {
        return NULL;
    }
    return registry_version_find(work->table, index_of(filter), entry->place.name, REGISTRY_LATEST);
}

static const struct registry_entry *show_referrer(const struct registry_work *work,
                                                  const struct registry_entry *entry)
{
    struct registry_place place = {.id = registry_id_of(entry)};
    return entry->schema->live_count > 0 ? registry_seek(work->table, INDEX_USES, place) : NULL;
}

/* Returns the entry at which the page begins. */
static const struct registry_entry *resume(const struct registry_work *work,
                                           const struct listing *listing)
{
    const struct call_registry_request *request = work->request;
    struct registry_place place = listing->from;
    if (request->after_subject.length <= 0) {
        return registry_seek(work->table, listing->index, place);
    }
    place.name = request->after_subject;
    *(listing->index == INDEX_REFERRERS ? &place.last : &place.version) = request->after_number;
    const struct registry_entry *entry = registry_find(work->table, listing->index, place);
    return entry != NULL ? registry_next(work->table, listing->index, entry)
                         : registry_seek(work->table, listing->index, place);
}

static void list(struct registry_work *work, struct listing listing)
{
    struct call_registry_response *response = &work->response;
    size_t bytes = 0;
    const struct registry_entry *entry = resume(work, &listing);
    for (int steps = 0; entry != NULL && listing.holds(&listing.from, &entry->place); steps++) {
        if (steps == REGISTRY_PAGE_ENTRIES || bytes >= PAGE_BYTES) {
            response->has_more = true;
            return;
        }
        const struct registry_entry *version = listing.show(work, entry);
        if (version != NULL) {
            registry_content *content = &registry_answer_with(work, version)->schema;
            if (!work->request->with_texts) {
                *content = (registry_content){.type = content->type};
            }
            bytes += (size_t)version->place.name.length + registry_content_bytes(content);
        }
        response->after_subject = entry->place.name;
        response->after_number =
            listing.index == INDEX_REFERRERS ? entry->place.last : entry->place.version;
        entry = registry_next(work->table, listing.index, entry);
    }
}

/* Returns the place from which on the subject has as many versions as the request wants. */
static struct registry_place start_of_newest(const struct registry_work *work,
                                             enum registry_index index)
{
    struct registry_place place = registry_at(work->request->subject, 0);
    int32_t highest = INT32_MAX;
    for (int32_t i = 0; i < work->request->newest_count && i < REGISTRY_PAGE_ENTRIES; i++) {
        const struct registry_entry *version =
            registry_last(work->table, index, registry_at(place.name, highest));
        if (version == NULL) {
            break;
        }
        place.version = version->place.version;
        highest = place.version - 1;
    }
    return place;
}

void registry_read(struct registry_work *work)
{
    const struct call_registry_request *request = work->request;
    struct registry_place from = registry_at(request->subject, 0);
    enum registry_index index = index_of(request->filter);
    const struct registry_entry *found = NULL;
    switch (request->action) {
    case REGISTRY_GET_SCHEMA:
        found = need_schema(work, find_schema(work));
        break;
    case REGISTRY_GET_VERSION:
        found = registry_need_version(work, index, request->version);
        break;
    case REGISTRY_LOOK_UP:
        if (registry_need_version(work, index, REGISTRY_LATEST) != NULL) {
            found =
                need_schema(work, registry_look_up(work, (enum registry_filter)request->filter));
        }
        break;
    case REGISTRY_LIST_SUBJECTS:
        list(work, (struct listing){INDEX_SUBJECTS, from, has_prefix, show_latest});
        break;
    case REGISTRY_LIST_SCHEMAS:
        list(work, (struct listing){index, from, has_prefix, show_version});
        break;
    case REGISTRY_LIST_VERSIONS:
        if (registry_need_version(work, index, REGISTRY_LATEST) != NULL) {
            list(work,
                 (struct listing){index, start_of_newest(work, index), has_name, show_version});
        }
        break;
    case REGISTRY_LIST_USES:
        if (need_schema(work, some_use(work, request->id)) != NULL) {
            list(work, (struct listing){INDEX_USES, {.id = request->id}, has_id, show_version});
        }
        break;
    case REGISTRY_LIST_REFERRERS: {
        const struct registry_entry *target = registry_need_version(
            work, request->version == REGISTRY_LATEST ? INDEX_LIVE : INDEX_VERSIONS,
            request->version);
        if (target != NULL) {
            list(work,
                 (struct listing){INDEX_REFERRERS, target->place, has_version, show_referrer});
        }
        break;
    }
    default:
        break;
    }
    if (found != NULL) {
        (void)registry_answer_with(work, found);
    }
}
