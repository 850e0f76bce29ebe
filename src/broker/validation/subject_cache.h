/* SPDX-License-Identifier: Apache-2.0
 *
 * subject_cache.h -- a shard's copies of the live ids of subjects, for schema validation.
 *
 * A listing replaces the whole copy of a subject with the answer of the registry's leader.  A
 * subject has one listing at a time, and a copy never holds an id from a record.  So a flood of bad
 * ids costs neither memory nor more calls.  Listings are numbered: the copy is the truth for a
 * batch that had arrived before its listing began.
 *
 * Locality: one cache for each shard, made at the first use.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_VALIDATION_SUBJECT_CACHE_H
#define BROKER_VALIDATION_SUBJECT_CACHE_H

#include "base/list.h"
#include "base/time_units.h"
#include "broker/state/shard_service.h"
#include "wire/schema_id.h"

/* Ages of a copy, from the beginning of its listing. */
#define SUBJECT_REFRESH_NS (5 * NS_PER_SECOND) /* a use starts the next listing */
#define SUBJECT_EXPIRY_NS (30 * NS_PER_SECOND) /* the copy proves nothing any more */

struct partition;
struct subject;

extern const struct shard_service subject_cache_service;

/* Returns the number of the shard's newest listing.  A batch notes it when it arrives. */
uint64_t subject_cache_now(const struct broker_shard *shard);

/* Returns the subject of the topic's keys or values, which is valid in this turn. */
struct subject *subject_of(struct broker_shard *shard, const char *topic,
                           enum wire_record_part part);

enum subject_state {
    SUBJECT_UNKNOWN,     /* the copy is missing or has expired */
    SUBJECT_RECENT,      /* its ids pass, but others may have been registered since */
    SUBJECT_CURRENT,     /* it was listed after the arrival */
    SUBJECT_UNREACHABLE, /* a listing after the arrival has failed */
};

/* Tells what the copy is worth for a batch.  With is_enough, the caller needs no more than a recent
 * copy, so a failure of the refresh does not count. */
enum subject_state subject_state(struct subject *subject, uint64_t arrival, bool is_enough);
bool subject_has(const struct subject *subject, const struct wire_schema_id *id);

struct subject_wait {
    struct list_node node; /* linked while a held batch waits for the registry */
    struct partition *partition;
};

/* Starts a listing unless one runs.  Its end calls partition_append_held(). */
void subject_await(struct subject *subject, struct subject_wait *wait);

#endif
