/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_heartbeat.c -- ConsumerGroupHeartbeat: joining, staying and leaving.
 *
 * A heartbeat is checked first, and changes the member only when nothing can refuse it any more.
 * A heartbeat that changes nothing takes constant time and writes nothing.
 *
 * Locality: the shard of the partition.
 */
#include "base/array.h"
#include "consumer/modern/modern_private.h"

/* Least time between two matches of a pattern against all topics. */
#define MATCH_INTERVAL_MS 1000

/* One heartbeat on its way through this file. */
struct beat {
    struct modern_heartbeat *request;
    const struct modern_variant *variant; /* NULL: a consumer */
    struct consumer_group *group;
    struct modern_member *member; /* NULL: new */
    struct modern_settings settings;
    struct modern_profile profile;
    struct modern_partitions owned;
    char new_id[37];
    bool has_matched;
    struct wire_string *matches;
    uint32_t match_count;
    uint32_t match_capacity;
};

bool modern_refuse(struct modern_heartbeat *request, enum wire_error error, const char *message)
{
    request->error = error;
    request->error_message = message;
    return false;
}

void modern_heartbeat_begin(struct modern_heartbeat *heartbeat)
{
    heartbeat->error = WIRE_ERROR_NONE;
    heartbeat->error_message = NULL;
    heartbeat->response_member_id = heartbeat->member_id;
    heartbeat->interval_ms = 0;
    heartbeat->assignment = (struct modern_assignment){NULL, -1};
}

void modern_heartbeat_respond(void *context, enum wire_error write_error)
{
    struct modern_heartbeat *request = context;
    if (write_error != WIRE_ERROR_NONE) {
        (void)modern_refuse(request, write_error, NULL);
    }
    if (request->error != WIRE_ERROR_NONE) {
        request->response_member_id = wire_string_from(NULL);
        request->response_epoch = 0;
        request->interval_ms = 0;
        request->assignment = (struct modern_assignment){NULL, -1};
    }
    request->done(request);
}

/* ---- The form of the request ---- */

bool modern_is_blank(struct wire_string text)
{
    for (int32_t i = 0; i < text.length; i++) {
        if ((uint8_t)text.data[i] > ' ') {
            return false;
        }
    }
    return text.length >= 0;
}

static bool has_subscription(const struct modern_heartbeat *request)
{
    return request->topic_count >= 0 || request->pattern.length >= 0;
}

static const char *find_flaw(const struct modern_heartbeat *request)
{
    bool joins = request->member_epoch == MODERN_EPOCH_JOIN;
    if ((request->brings_member_id || !joins) && modern_is_blank(request->member_id)) {
        return "The member id is empty.";
    }
    if (modern_is_blank(request->group_id)) {
        return "The group id is empty.";
    }
    if (modern_is_blank(request->instance_id) || modern_is_blank(request->rack)) {
        return "The instance id and the rack may be null, but not empty.";
    }
    if (request->member_epoch < MODERN_EPOCH_AWAY) {
        return "The member epoch is below -2.";
    }
    if (request->member_epoch == MODERN_EPOCH_AWAY && request->instance_id.length < 0) {
        return "The member epoch -2 needs an instance id.";
    }
    if (joins && (request->rebalance_timeout_ms < 0 || !has_subscription(request))) {
        return "A joining member must give its rebalance timeout, and topics or a pattern.";
    }
    if (joins && request->owned.topic_count != 0) {
        return "A joining member must give an empty list of partitions.";
    }
    return NULL;
}

static bool check_request(const struct consumer_table *table, struct modern_heartbeat *request)
{
    const char *flaw = find_flaw(request);
    enum assignor assignor;
    if (flaw != NULL) {
        return modern_refuse(request, WIRE_ERROR_INVALID_REQUEST, flaw);
    }
    if (request->assignor.length >= 0 && !assignor_find(request->assignor, &assignor)) {
        return modern_refuse(request, WIRE_ERROR_UNSUPPORTED_ASSIGNOR,
                             "The broker has no such assignor. Choose uniform or range.");
    }
    if (!table->leads) {
        return modern_refuse(request, WIRE_ERROR_NOT_COORDINATOR, NULL);
    }
    if (modern_metadata_version(table) == 0) {
        return modern_refuse(request, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS, NULL);
    }
    return true;
}

/* ---- Group and member ---- */

static bool find_group(struct consumer_table *table, struct beat *beat)
{
    struct modern_heartbeat *request = beat->request;
    struct consumer_group *group = consumer_group_find(table, request->group_id);
    beat->group = group;
    if (group != NULL && group->state == CONSUMER_GROUP_DEAD) {
        return modern_refuse(request, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE, NULL);
    }
    const struct group_kind *kind = beat->variant != NULL ? beat->variant->kind : &modern_kind;
    if (group != NULL && group->kind != kind && !consumer_group_is_classic(group)) {
        return modern_refuse(request, WIRE_ERROR_GROUP_ID_NOT_FOUND,
                             kind == &modern_kind ? MODERN_OTHER_KIND
                                                  : "The group has another type.");
    }
    if (request->member_epoch != MODERN_EPOCH_JOIN && (group == NULL || group->modern == NULL)) {
        return modern_refuse(request, WIRE_ERROR_GROUP_ID_NOT_FOUND,
                             "No group of this protocol has this id.");
    }
    if (group == NULL) {
        beat->group = consumer_group_make(table, request->group_id);
    }
    beat->settings = modern_settings_of(beat->group);
    return true;
}

static bool find_member(struct beat *beat)
{
    struct modern_heartbeat *request = beat->request;
    enum wire_error error = modern_member_check(beat->group->modern, request->member_id,
                                                request->instance_id, &beat->member);
    return error == WIRE_ERROR_NONE || modern_refuse(request, error,
                                                     error == WIRE_ERROR_UNKNOWN_MEMBER_ID
                                                         ? "The group has no such member."
                                                         : "Another member has this instance id.");
}

static bool find_predecessor(struct beat *beat)
{
    struct modern_heartbeat *request = beat->request;
    enum wire_error error = modern_member_check(beat->group->modern, request->member_id,
                                                request->instance_id, &beat->member);
    /* A classic static member never says that it leaves. */
    if (error == WIRE_ERROR_FENCED_INSTANCE_ID && beat->member->epoch != MODERN_EPOCH_AWAY &&
        !modern_member_is_classic(beat->member)) {
        return modern_refuse(
            request, WIRE_ERROR_UNRELEASED_INSTANCE_ID,
            "A member with this instance id is still in the group. Stop it, or wait for "
            "the end of its session.");
    }
    return true;
}

/* A client that lost responses comes with its previous epoch.  It may go on if it claims no
 * partition that could have another owner. */
static bool check_epoch(struct beat *beat)
{
    struct modern_heartbeat *request = beat->request;
    const struct modern_member *member = beat->member;
    if (request->member_epoch == member->epoch) {
        return true;
    }
    bool has_lost_response = request->member_epoch == member->previous_epoch &&
                             member->epoch != MODERN_EPOCH_AWAY && request->owned.topic_count >= 0;
    for (uint32_t i = 0; has_lost_response && i < beat->owned.count; i++) {
        has_lost_response = modern_member_holds(member, &beat->owned.items[i]) != NULL;
    }
    return has_lost_response ||
           modern_refuse(request, WIRE_ERROR_FENCED_MEMBER_EPOCH,
                         "The member has another epoch. Revoke all partitions and join again.");
}

/* ---- The pattern ---- */

static void collect(void *collector, struct wire_string topic)
{
    struct beat *beat = collector;
    array_reserve(beat->matches, beat->match_capacity, beat->match_count + 1);
    beat->matches[beat->match_count++] = topic;
}

static bool match_if_due(struct beat *beat, struct wire_string text)
{
    if (text.length <= 0 || beat->has_matched) {
        return true;
    }
    const struct consumer_group *group = beat->group;
    struct modern_pattern *known =
        group->modern != NULL ? modern_pattern_find(group->modern, text) : NULL;
    bool is_first_try = beat->request->match_version == 0;
    if (known != NULL && (known->metadata_version == modern_metadata_version(group->table) ||
                          (is_first_try && group->table->now_ms < known->next_match_ms))) {
        return true;
    }
    if (is_first_try) {
        beat->request->match_version = modern_metadata_version(group->table);
    }
    if (known != NULL) { /* the other subscribers do not repeat a match that takes time */
        known->next_match_ms = group->table->now_ms + MATCH_INTERVAL_MS;
    }
    beat->has_matched = true;
    const char *flaw = beat->request->match_topics(beat->request, text, collect, beat);
    return flaw == NULL ||
           modern_refuse(beat->request, WIRE_ERROR_INVALID_REGULAR_EXPRESSION, flaw);
}

/* Returns by how many bytes the matches make the group grow. */
static size_t growth_by_matches(const struct beat *beat)
{
    const struct modern_pattern *known =
        modern_pattern_find(beat->group->modern, beat->profile.pattern);
    size_t before = known != NULL ? known->topics.bytes : 0;
    size_t after = modern_names_bytes(beat->matches, (int32_t)beat->match_count);
    return after > before ? after - before : 0;
}

/* The log holds a pattern's topics once, but the assignor works on them for each subscriber. */
static bool check_match_count(const struct beat *beat)
{
    const struct modern_group *modern = beat->group->modern;
    const struct modern_pattern *known = modern_pattern_find(modern, beat->profile.pattern);
    const struct modern_pattern *own = beat->member != NULL ? beat->member->pattern : NULL;
    size_t others = known != NULL ? known->users - (known == own) : 0;
    size_t topics = known != NULL ? (size_t)known->topics.count : 0;
    size_t before = others * topics + (own != NULL ? (size_t)own->topics.count : 0);
    size_t after = (others + 1) * (beat->has_matched ? beat->match_count : topics);
    return after <= before ||
           modern_match_count(modern) - before + after <= modern_bytes_max(beat->group->table) ||
           modern_refuse(
               beat->request, WIRE_ERROR_GROUP_MAX_SIZE_REACHED,
               "The patterns match too many topics for so many members. Split the group.");
}

static void keep_matches(const struct beat *beat, struct modern_pattern *pattern)
{
    const struct consumer_group *group = beat->group;
    pattern->is_unwritten |= modern_names_set(group->modern, &pattern->topics, beat->matches,
                                              (int32_t)beat->match_count);
    pattern->metadata_version = beat->request->match_version;
    pattern->next_match_ms = group->table->now_ms + MATCH_INTERVAL_MS;
}

/* ---- Joining and staying ---- */

static void fill_gap(struct wire_string *given, const struct consumer_text *known)
{
    if (given->length < 0) {
        *given = consumer_text_view(known);
    }
}

/* A new client tells all about itself.  Afterwards it tells only what has changed. */
static void make_profile(struct beat *beat)
{
    const struct modern_heartbeat *request = beat->request;
    const struct modern_member *member = beat->member;
    struct modern_profile *profile = &beat->profile;
    *profile = (struct modern_profile){.id = request->member_id,
                                       .instance_id = request->instance_id,
                                       .rack = request->rack,
                                       .client_id = request->client_id,
                                       .client_host = request->client_host,
                                       .assignor = request->assignor,
                                       .topics = request->topics,
                                       .topic_count = request->topic_count,
                                       .pattern = request->pattern,
                                       .rebalance_timeout_ms = request->rebalance_timeout_ms,
                                       .session_timeout_ms = beat->settings.session_timeout_ms};
    if (profile->id.length <= 0) {
        const struct consumer_host *host = &beat->group->table->host;
        host->unique_id(host->owner, beat->new_id);
        profile->id = wire_string_from(beat->new_id);
    }
    if (member == NULL || !consumer_text_equal(&member->id, profile->id.data, profile->id.length)) {
        profile->topic_count = profile->topic_count > 0 ? profile->topic_count : 0;
        return;
    }
    fill_gap(&profile->instance_id, &member->instance_id);
    fill_gap(&profile->rack, &member->rack);
    fill_gap(&profile->assignor, &member->assignor);
    if (member->pattern != NULL) {
        fill_gap(&profile->pattern, &member->pattern->text);
    }
    if (profile->rebalance_timeout_ms < 0) {
        profile->rebalance_timeout_ms = member->rebalance_timeout_ms;
    }
}

static bool check_profile(struct beat *beat)
{
    make_profile(beat);
    if (!match_if_due(beat, beat->profile.pattern) || !check_match_count(beat)) {
        return false;
    }
    size_t growth = beat->variant != NULL ? beat->variant->growth(beat->request, beat->member)
                                          : growth_by_matches(beat);
    const char *lack =
        modern_group_lacks_room(beat->group->modern, beat->member, &beat->profile, growth);
    return lack == NULL || modern_refuse(beat->request, WIRE_ERROR_GROUP_MAX_SIZE_REACHED, lack);
}

static bool fill_assignment(const struct beat *beat, bool has_changed, bool sends_assignment)
{
    struct modern_heartbeat *request = beat->request;
    if (beat->variant != NULL) {
        return beat->variant->respond(request, beat->group->modern, beat->member, has_changed,
                                      sends_assignment);
    }
    return !sends_assignment ||
           modern_partitions_list(&beat->member->assigned, request->arena, &request->assignment);
}

static void fill_response(const struct beat *beat, bool has_changed, bool sends_assignment)
{
    struct modern_heartbeat *request = beat->request;
    const struct modern_group *modern = beat->group->modern;
    const struct modern_member *member = beat->member;
    bool waits = member->state == MODERN_MEMBER_UNRELEASED || modern->target_epoch != modern->epoch;
    request->response_epoch = member->epoch;
    request->interval_ms = beat->settings.heartbeat_interval_ms;
    if (waits && request->interval_ms > MODERN_WAITING_INTERVAL_MS) {
        request->interval_ms = MODERN_WAITING_INTERVAL_MS;
    }
    if ((request->member_id.length <= 0 &&
         !consumer_string_export(request->arena, beat->profile.id, &request->response_member_id)) ||
        !fill_assignment(beat, has_changed, sends_assignment)) {
        (void)modern_refuse(request, WIRE_ERROR_UNKNOWN_SERVER_ERROR,
                            "The assignment is too large.");
    }
}

static void advance(struct beat *beat)
{
    const struct modern_heartbeat *request = beat->request;
    struct modern_group *modern = beat->group->modern;
    struct modern_member *member = beat->member;
    bool has_new_subscription = modern_member_update(modern, member, &beat->profile);
    if (beat->has_matched) {
        keep_matches(beat, member->pattern);
    }
    if (beat->variant != NULL) {
        beat->variant->update(beat->request, modern, member);
    }
    modern_update_target(modern);

    int32_t old_epoch = member->epoch;
    const struct modern_partitions *owned = request->owned.topic_count >= 0 ? &beat->owned : NULL;
    bool has_changed = modern_reconcile(modern, member, owned, has_new_subscription);
    if (member->epoch != old_epoch) {
        member->previous_epoch = request->member_epoch;
    }
    if (member->state == MODERN_MEMBER_UNREVOKED) {
        modern_member_expect(modern, member);
    }
    /* Clients tell everything again after an error, which may have hidden an assignment. */
    bool is_full = request->rebalance_timeout_ms >= 0 && has_subscription(request) && owned != NULL;
    fill_response(beat, has_changed, has_changed || is_full || request->member_epoch != old_epoch);
}

static bool upgrade(const struct beat *beat)
{
    if (beat->group->member_count >= beat->settings.members_max &&
        consumer_member_static(beat->group, beat->request->instance_id) == NULL) {
        return modern_refuse(beat->request, WIRE_ERROR_GROUP_MAX_SIZE_REACHED,
                             MODERN_GROUP_IS_FULL);
    }
    const char *obstacle = migration_upgrade(beat->group);
    return obstacle == NULL ||
           modern_refuse(beat->request, WIRE_ERROR_GROUP_ID_NOT_FOUND, obstacle);
}

static bool prepare(struct beat *beat)
{
    if (beat->variant == NULL) {
        return beat->group->modern != NULL || upgrade(beat);
    }
    bool is_prepared = beat->variant->prepare(beat->request, beat->group);
    beat->settings = modern_settings_of(beat->group); /* the group may have been classic */
    return is_prepared;
}

static void join(struct beat *beat)
{
    struct modern_heartbeat *request = beat->request;
    if (!match_if_due(beat, request->pattern)) {
        return;
    }
    if (prepare(beat) && find_predecessor(beat) && check_profile(beat)) {
        beat->member =
            modern_member_admit(beat->group->modern, beat->profile.id, request->instance_id);
        advance(beat);
    }
}

static void stay(struct beat *beat)
{
    const struct modern_assignment *owned = &beat->request->owned;
    for (int32_t i = 0; i < owned->topic_count; i++) {
        const struct modern_topic_partitions *topic = &owned->topics[i];
        modern_partitions_add_topic(&beat->owned, &topic->topic_id, topic->partitions,
                                    topic->partition_count);
    }
    if (beat->variant != NULL && !beat->variant->read_owned(beat->request, beat->group->modern,
                                                            beat->member, &beat->owned)) {
        return;
    }
    modern_partitions_sort(&beat->owned);
    if (check_epoch(beat) && check_profile(beat)) {
        advance(beat);
    }
}

/* ---- Leaving ---- */

static void leave(const struct beat *beat)
{
    struct modern_group *modern = beat->group->modern;
    struct modern_member *member = beat->member;
    beat->request->response_epoch = beat->request->member_epoch;
    if (beat->variant != NULL) {
        beat->variant->leave(beat->request, modern);
    }
    if (beat->request->member_epoch == MODERN_EPOCH_LEAVE) {
        modern_member_remove(modern, member);
        modern_update_epoch(modern);
        return;
    }
    /* The assigned partitions wait for the next instance until the session ends. */
    modern_member_hold(modern, member, modern_partitions_copy(&member->assigned),
                       (struct modern_partitions){0});
    member->epoch = MODERN_EPOCH_AWAY;
    member->rebalance_deadline_ms = CONSUMER_NEVER_MS;
}

static void serve(struct beat *beat)
{
    int32_t epoch = beat->request->member_epoch;
    if (epoch == MODERN_EPOCH_JOIN) {
        join(beat);
    } else if (!find_member(beat)) {
        return;
    } else if (epoch > 0) {
        stay(beat);
    } else {
        leave(beat);
    }
}

void modern_heartbeat(struct consumer_table *table, struct modern_heartbeat *heartbeat)
{
    modern_heartbeat_as(table, heartbeat, NULL);
}

void modern_heartbeat_as(struct consumer_table *table, struct modern_heartbeat *heartbeat,
                         const struct modern_variant *variant)
{
    struct beat beat = {.request = heartbeat, .variant = variant};
    modern_heartbeat_begin(heartbeat);
    if (check_request(table, heartbeat) && find_group(table, &beat)) {
        serve(&beat);
    }
    modern_partitions_free(&beat.owned);
    memory_free(beat.matches);
    if (beat.group == NULL || consumer_group_drop_if_idle(beat.group)) {
        modern_heartbeat_respond(heartbeat, WIRE_ERROR_NONE);
    } else {
        consumer_journal_respond(beat.group, modern_heartbeat_respond, heartbeat);
    }
}
