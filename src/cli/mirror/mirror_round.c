/* SPDX-License-Identifier: Apache-2.0
 *
 * mirror_round.c -- carries each kind of state from the source to the target; see mirror.h.
 */
#include "cli/mirror/mirror_steps.h"

#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <sys/param.h>

#define RETRY_MS_MIN 100
#define QUIET_WAIT_MS 5000 /* a new leader is found sooner, and is not worth a message */
#define QUIET_HOLD_MS 60000
#define COPY_SHARE 4 /* a round copies at least so many times as long as it has prepared */

/* ---- The kinds of state ---- */

struct carrier {
    bool (*read)(struct mirror *mirror); /* NULL: the moment of the reading does not matter */
    bool (*write)(struct mirror *mirror);
    const char *fate;
};

static bool read_records(struct mirror *mirror)
{
    if (!mirror_plan(mirror)) {
        return false;
    }
    mirror_check(mirror);
    return true;
}

static bool write_records(struct mirror *mirror)
{
    mirror_begin_groups(mirror);
    mirror_gaps_prepare(mirror);
    int64_t now_ms = units_monotonic_ms();
    mirror_copy(mirror, MIRROR_PASS_RECORDS,
                now_ms + MAX(mirror->interval_ms, COPY_SHARE * (now_ms - mirror->begun_ms)));
    mirror_gaps_settle(mirror);
    return true;
}

static bool read_commits(struct mirror *mirror)
{
    mirror_cut_read(mirror, &mirror->source, MIRROR_CONSUMER_GROUPS, mirror->cut);
    return true;
}

static bool write_commits(struct mirror *mirror)
{
    mirror_write_groups(mirror, MIRROR_CONSUMER_GROUPS);
    return true;
}

static bool read_queues(struct mirror *mirror)
{
    mirror_cut_read(mirror, &mirror->source, MIRROR_SHARE_GROUPS, mirror->cut);
    return true;
}

static bool write_queues(struct mirror *mirror)
{
    mirror_write_groups(mirror, MIRROR_SHARE_GROUPS);
    return true;
}

static const struct carrier brokers_carrier = {.fate = "not copied: the target has its own"};
static const struct carrier acls_carrier = {NULL, mirror_write_acls, "added only with --acls"};
static const struct carrier users_carrier = {.fate = "not copied: run flotilla user create"};
static const struct carrier producer_ids_carrier = {NULL, mirror_write_producer_ids,
                                                    "not given out again"};
static const struct carrier group_configs_carrier = {NULL, mirror_write_group_configs,
                                                     "copied, without the brokers' defaults"};
static const struct carrier topic_defaults_carrier = {
    .fate = "set in each mirror topic, and not in later topics"};
static const struct carrier schemas_carrier = {
    mirror_read_schemas, mirror_write_schemas,
    "copied from Flotilla; for another registry run flotilla schema import"};
/* The ends need pairs of topics, so read_records() creates them. */
static const struct carrier topics_carrier = {.fate = "copied; deletions are not"};
static const struct carrier records_carrier = {read_records, write_records,
                                               "copied at their offsets"};
static const struct carrier source_offsets_carrier = {
    mirror_read_source_offsets, mirror_write_source_offsets,
    "copied after the records, from compacted topics named *offset*"};
/* mirror_check() reads the end of a delay topic before that of its target. */
static const struct carrier delays_carrier = {NULL, mirror_write_delays,
                                              "copied, and forwarded after the promotion"};
static const struct carrier transactions_carrier = {
    mirror_read_transactions, mirror_write_transactions,
    "awaited by promote, and aborted by promote --force"};
static const struct carrier commits_carrier = {read_commits, write_commits,
                                               "copied, without leader epochs"};
static const struct carrier queues_carrier = {
    read_queues, write_queues, "start offsets are copied; later records are delivered anew"};
static const struct carrier log_starts_carrier = {
    mirror_read_log_starts, mirror_write_log_starts,
    "copied: the target deletes what the source deletes"};
static const struct carrier quotas_carrier = {.fate = "not copied: run flotilla quota set"};
static const struct carrier broker_configs_carrier = {
    .fate = "not copied: run flotilla cluster configure"};

static const struct carrier *const carriers[] = {
#define STATE_KIND(id, name, ...) &name##_carrier,
#include "cluster/state_kind_table.h"
#undef STATE_KIND
};

const char *mirror_fate_of(enum state_kind kind)
{
    return carriers[kind]->fate;
}

static void carry_all(struct mirror *mirror)
{
    bool goes_on = mirror_reload(mirror, &mirror->source);
    for (int kind = STATE_KINDS - 1; goes_on && kind >= 0; kind--) {
        goes_on = carriers[kind]->read == NULL || carriers[kind]->read(mirror);
    }
    for (int kind = 0; goes_on && kind < STATE_KINDS; kind++) {
        goes_on = carriers[kind]->write == NULL || carriers[kind]->write(mirror);
    }
}

/* ---- Rounds ---- */

int64_t mirror_lag(const struct mirror *mirror)
{
    int64_t lag = 0;
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        const struct mirror_partition *partition = &mirror->partitions[i];
        if (partition->is_measured) {
            int64_t offset =
                partition->is_checked ? partition->next_offset : partition->copy->range.end;
            lag +=
                MAX(partition->source_end_offset - MAX(offset, partition->source_start_offset), 0);
        }
    }
    return lag;
}

bool mirror_is_following(const struct mirror *mirror)
{
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        const struct mirror_partition *partition = &mirror->partitions[i];
        bool is_held =
            !mirror->copies_first_records && partition->next_offset >= partition->limit_offset;
        if (mirror_partition_is_copied(partition) && !is_held &&
            mirror_pass_of(partition->topic) == MIRROR_PASS_RECORDS) {
            return true;
        }
    }
    return false;
}

static bool has_reached_ends(const struct mirror *mirror)
{
    for (int32_t i = 0; i < mirror->partition_count; i++) {
        const struct mirror_partition *partition = &mirror->partitions[i];
        if (mirror_partition_is_copied(partition) &&
            (!partition->was_fetched || partition->copy->range.end < partition->round_end_offset)) {
            return false;
        }
    }
    return true;
}

/* Returns for how long the rounds have had a reason without a break. */
static int64_t age_of(const struct mirror *mirror, const char *reason, int64_t *since_ms)
{
    if (*reason == 0 || *since_ms == 0) {
        *since_ms = *reason != 0 ? mirror->begun_ms : 0;
    }
    return *reason != 0 ? units_monotonic_ms() - *since_ms : 0;
}

bool mirror_round(struct mirror *mirror)
{
    mirror->begun_ms = units_monotonic_ms();
    json_decref(mirror->reported);
    mirror->reported = mirror->messages;
    mirror->messages = json_object();
    mirror->has_failed = false;
    mirror->retry_ms = MAX(mirror->retry_ms, RETRY_MS_MIN);
    *mirror->wait_reason = *mirror->hold_reason = 0;
    mirror->cut = mirror_cut_new();
    carry_all(mirror);
    mirror_keep_checked(mirror);
    mirror_cut_hand_on(mirror);
    if (age_of(mirror, mirror->hold_reason, &mirror->held_since_ms) >= QUIET_HOLD_MS ||
        (mirror->has_failed && *mirror->hold_reason != 0)) {
        mirror_note(mirror, "%s", mirror->hold_reason);
    }
    if (age_of(mirror, mirror->wait_reason, &mirror->waiting_since_ms) >= QUIET_WAIT_MS) {
        mirror_note(mirror, "%s; trying again", mirror->wait_reason);
    }
    bool waits = *mirror->wait_reason != 0;
    mirror->retry_ms = waits ? MIN(2 * mirror->retry_ms, mirror->interval_ms) : RETRY_MS_MIN;
    return !waits && has_reached_ends(mirror);
}

static const char *obstacle_of(const struct mirror *mirror, bool has_ends)
{
    if (*mirror->wait_reason != 0) {
        return mirror->wait_reason;
    }
    return has_ends ? mirror->hold_reason : "the source sends no records";
}

bool mirror_catch_up(struct mirror *mirror, bool needs_cut)
{
    int64_t moved_ms = 0; /* the first round counts as progress: it may have made topics */
    mirror->stops_at_ends = true;
    for (;;) {
        int64_t work = mirror->copied_offsets + mirror->cleared_gaps;
        bool has_ends = mirror_round(mirror);
        if (has_ends && (!needs_cut || *mirror->hold_reason == 0 || mirror->has_failed)) {
            break;
        }
        if (moved_ms == 0 || (!has_ends && mirror->copied_offsets + mirror->cleared_gaps > work)) {
            moved_ms = units_monotonic_ms();
        } else if (units_monotonic_ms() - moved_ms > mirror->target->options->timeout_ms) {
            return tool_refuse("the mirror has not caught up: %s", obstacle_of(mirror, has_ends));
        } else {
            progress_pause((int)mirror->retry_ms);
        }
        if (progress_is_interrupted()) {
            return tool_refuse("interrupted before the mirror had caught up");
        }
    }
    if (mirror->topic_count + mirror->promoted_count == 0 && !mirror->has_failed) {
        mirror_fail(mirror, "the source has no topic to mirror, or does not show it");
    }
    return !mirror->has_failed;
}
