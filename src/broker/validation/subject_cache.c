/* SPDX-License-Identifier: Apache-2.0
 *
 * subject_cache.c -- see subject_cache.h.
 */
#include "broker/validation/subject_cache.h"

#include "base/array.h"
#include "base/trace.h"
#include "broker/partition/partition_state.h"
#include "broker/remote/registry_call.h"
#include "broker/state/broker_shard.h"
#include "registry/registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct listing {
    uint64_t number; /* 0: none */
    uint64_t begun_ns;
    struct wire_schema_id *ids; /* the number and the GUID of each version; sorted when complete */
    size_t count;
    size_t capacity;
    bool has_protobuf;
    size_t own_count; /* of the sorted ids in front of the companions'; 0 until these are listed */
};

struct subject {
    struct broker_shard *shard;
    struct listing copy;
    struct listing running;
    uint64_t failed_number; /* of the newest listing that has failed */
    uint64_t refresh_ns;    /* time from which a use starts a listing */
    struct list waiting;    /* of struct subject_wait */
    struct io_timer timer;  /* frees a subject that nobody uses; stopped while a listing runs */
    char name[];
};

struct subject_cache {
    struct map by_name;
    uint64_t listings;
    uint32_t running_count;
};

static int compare_ids(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(struct wire_schema_id));
}

/* ---- Listings ---- */

static void end_listing(struct subject *subject, struct wire_string failure)
{
    struct broker_shard *shard = subject->shard;
    struct listing *listing = &subject->running;
    uint64_t now_ns = io_now_ns(shard->loop);
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, subject->name, strlen(subject->name));
    uint64_t suppressed = 0;
    if (failure.length < 0) {
        if (listing->count > 0) {
            qsort(listing->ids, listing->count, sizeof *listing->ids, compare_ids);
        }
        memory_free(subject->copy.ids);
        subject->copy = *listing;
    } else {
        if (line_limit_allows_source(&shard->schema_lines, now_ns, source, &suppressed)) {
            trace_warn("schema validation cannot read subject %s: %.*s", subject->name,
                       failure.length, failure.data);
        }
        memory_free(listing->ids);
        subject->failed_number = listing->number;
    }
    *listing = (struct listing){0};
    shard->subjects->running_count--;
    io_timer_start(shard->loop, &subject->timer, now_ns + SUBJECT_EXPIRY_NS);

    struct list woken; /* a partition may wait again, for the next listing */
    list_init_from(&woken, &subject->waiting);
    for (struct list_node *node; (node = list_take_first(&woken)) != NULL;) {
        partition_append_held(container_of(node, struct subject_wait, node)->partition);
    }
}

static void add_version(struct listing *listing, int32_t id, const struct uuid *guid)
{
    array_reserve(listing->ids, listing->capacity, listing->count + 2);
    listing->ids[listing->count++] = wire_schema_id_of_number(id);
    listing->ids[listing->count++] = wire_schema_id_of_guid(guid);
}

static void take_page(void *context, const struct call_registry_response *page);

static void ask(struct subject *subject, struct wire_string after_subject, int32_t after_number)
{
    struct call_registry_request request = {.action = REGISTRY_LIST_VERSIONS,
                                            .subject = wire_string_from(subject->name),
                                            .filter = REGISTRY_LIVE,
                                            .after_subject = after_subject,
                                            .after_number = after_number};
    char prefix[REGISTRY_NAME_BYTES_MAX + 1];
    if (subject->running.own_count > 0) {
        snprintf(prefix, sizeof prefix, "%s" REGISTRY_COMPANION_MARK, subject->name);
        request.action = REGISTRY_LIST_SCHEMAS;
        request.subject = wire_string_from(prefix);
    }
    registry_call(subject->shard, &request, take_page, subject);
}

static bool accompanies_live_version(const struct subject *subject, struct wire_string name)
{
    const struct registry_origin origin = registry_origin_of(name);
    const struct wire_schema_id id = wire_schema_id_of_number(origin.id);
    return wire_string_equal(origin.subject, subject->name) &&
           bsearch(&id, subject->running.ids, subject->running.own_count, sizeof id, compare_ids) !=
               NULL;
}

static void take_page(void *context, const struct call_registry_response *page)
{
    struct subject *subject = context;
    if (page->error_code != WIRE_ERROR_NONE ||
        (page->code != REGISTRY_OK && page->code != REGISTRY_UNKNOWN_SUBJECT)) {
        end_listing(subject, page->message.length > 0 ? page->message : wire_string_from("failed"));
        return;
    }
    struct listing *listing = &subject->running;
    for (int32_t i = 0; i < page->entries_count; i++) {
        const struct call_registry_response_entry *entry = &page->entries[i];
        if (listing->own_count == 0 || accompanies_live_version(subject, entry->subject)) {
            add_version(listing, entry->id, &entry->guid);
            listing->has_protobuf |= wire_string_equal(entry->schema.type, "PROTOBUF");
        }
    }
    if (page->has_more) {
        ask(subject, page->after_subject, page->after_number);
    } else if (listing->has_protobuf && listing->own_count == 0) {
        qsort(listing->ids, listing->count, sizeof *listing->ids, compare_ids);
        listing->own_count = listing->count;
        ask(subject, wire_string_from(""), 0);
    } else {
        end_listing(subject, wire_string_from(NULL));
    }
}

static void begin_listing(struct subject *subject)
{
    struct broker_shard *shard = subject->shard;
    if (subject->running.number != 0) {
        return;
    }
    subject->running.number = ++shard->subjects->listings;
    subject->running.begun_ns = io_now_ns(shard->loop);
    subject->refresh_ns = subject->running.begun_ns + SUBJECT_REFRESH_NS;
    shard->subjects->running_count++;
    io_timer_stop(shard->loop, &subject->timer);
    ask(subject, wire_string_from(""), 0);
}

/* ---- Subjects ---- */

static void free_subject(struct subject *subject)
{
    io_timer_stop(subject->shard->loop, &subject->timer);
    memory_free(subject->copy.ids);
    memory_free(subject);
}

static void forget(struct io_timer *timer)
{
    struct subject *subject = container_of(timer, struct subject, timer);
    map_take_bytes(&subject->shard->subjects->by_name, subject->name, strlen(subject->name));
    free_subject(subject);
}

uint64_t subject_cache_now(const struct broker_shard *shard)
{
    return shard->subjects != NULL ? shard->subjects->listings : 0;
}

struct subject *subject_of(struct broker_shard *shard, const char *topic,
                           enum wire_record_part part)
{
    if (shard->subjects == NULL) {
        shard->subjects = memory_allocate_zeroed(sizeof *shard->subjects);
        map_init(&shard->subjects->by_name);
    }
    char name[CLUSTER_TOPIC_NAME_BYTES_MAX + sizeof "-value"];
    const char *suffix = part == WIRE_RECORD_KEY ? "-key" : "-value";
    size_t length = strlen(topic);
    memcpy(name, topic, length + 1);
    memcpy(name + length, suffix, strlen(suffix) + 1);
    length += strlen(suffix);
    struct subject *subject = map_get_bytes(&shard->subjects->by_name, name, length);
    if (subject == NULL) {
        subject = memory_allocate_zeroed(sizeof *subject + length + 1);
        subject->shard = shard;
        memcpy(subject->name, name, length);
        list_init(&subject->waiting);
        io_timer_init(&subject->timer, forget);
        io_timer_start(shard->loop, &subject->timer, io_now_ns(shard->loop) + SUBJECT_EXPIRY_NS);
        map_put_bytes(&shard->subjects->by_name, subject->name, length, subject);
    }
    return subject;
}

enum subject_state subject_state(struct subject *subject, uint64_t arrival, bool is_enough)
{
    uint64_t now_ns = io_now_ns(subject->shard->loop);
    if (subject->copy.number > arrival) {
        return SUBJECT_CURRENT;
    }
    if (is_enough && subject->copy.number != 0 &&
        now_ns - subject->copy.begun_ns < SUBJECT_EXPIRY_NS) {
        if (now_ns >= subject->refresh_ns) {
            begin_listing(subject);
        }
        return SUBJECT_RECENT;
    }
    return subject->failed_number > arrival ? SUBJECT_UNREACHABLE : SUBJECT_UNKNOWN;
}

bool subject_has(const struct subject *subject, const struct wire_schema_id *id)
{
    const struct listing *copy = &subject->copy;
    return copy->count > 0 && bsearch(id, copy->ids, copy->count, sizeof *id, compare_ids) != NULL;
}

void subject_await(struct subject *subject, struct subject_wait *wait)
{
    list_remove(&wait->node);
    list_append(&subject->waiting, &wait->node);
    begin_listing(subject);
}

/* ---- Life ---- */

static bool has_no_listings(const struct broker_shard *shard)
{
    return shard->subjects == NULL || shard->subjects->running_count == 0;
}

static void subject_cache_free(struct broker_shard *shard)
{
    if (shard->subjects == NULL) {
        return;
    }
    size_t position = 0;
    for (struct subject *each; (each = map_next(&shard->subjects->by_name, &position)) != NULL;) {
        free_subject(each);
    }
    map_free(&shard->subjects->by_name);
    memory_free(shard->subjects);
}

const struct shard_service subject_cache_service = {
    .is_idle = has_no_listings,
    .free = subject_cache_free,
};
