/* SPDX-License-Identifier: Apache-2.0
 *
 * share_fetch.h -- the work that leaders do for ShareFetch and ShareAcknowledge, as the items of a
 * scatter (route/scatter.h).
 *
 * A request takes up to two rounds.  The first applies its acknowledgements and waits for their
 * flush; meanwhile the shard of one item acquires what is there.  Without records, the second round
 * waits for some on all shards.  Each request chooses another item, so no partition starves.
 *
 * Locality: see broker/route/scatter.h.
 */
#ifndef BROKER_SHARE_SHARE_FETCH_H
#define BROKER_SHARE_SHARE_FETCH_H

#include "broker/route/scatter.h"
#include "broker/state/shard_service.h"
#include "log/log.h"
#include "share/window.h"
#include "wire/share_fetch.h"

/* Embedded in its owner, which may end the wait by removing the node. */
struct share_wait {
    struct list_node node;
    uint64_t version;
    uint64_t deadline_ns; /* of a wait for a version */
    uint64_t member;      /* of a wait for records */
    /* A wait for a version: it is flushed on a majority.  A wait for records: some may be acquired,
     * and the node stays in its list.  With an error the share-partition is gone. */
    void (*wake)(struct share_wait *wait, enum wire_error error);
};

struct share_item {
    struct scatter_item head; /* first; its error is that of the fetch */
    const struct share_acknowledgement *acknowledgements; /* checked; for the first round */
    int32_t acknowledgement_count;
    enum wire_error acknowledge_error;
    bool fetches;
    bool is_drained; /* the leader's last look has left no record to acquire */
    /* With records; all in the part's arena, and fetched holds references: */
    struct log_fetched *fetched;
    struct share_fetch_response_acquired_records *acquired;
    int32_t acquired_count;
    /* Private: */
    struct share_wait save; /* of the acknowledgements */
    struct share_wait lock_save;
    struct share_offset_call *forward; /* of the acknowledgements; NULL: none is under way */
    struct share_wait watch;
    struct log_wait load;     /* for the batches of an offer */
    struct log_wait end_load; /* for the last of them */
};

/* The request, as all its parts see it. */
struct share_scatter {
    struct scatter scatter;
    struct wire_string group_id;
    struct share_holder holder;
    const struct share_item *first; /* with which to begin; NULL: the request acquires nothing */
    int64_t records_max;
    uint64_t bytes_min; /* divided among the parts */
    uint64_t bytes_max;
    bool is_exact;        /* records_max may split a batch */
    bool reports_pending; /* needs is_drained, even if it acquires nothing */
    /* Only one part acquires, so the limits hold for the whole response. */
    _Atomic(const struct scatter_part *) acquirer;
    _Atomic bool has_session_ended; /* the request acquires nothing more */
};

extern const struct scatter_type share_first_round;
extern const struct scatter_type share_second_round;
extern const struct shard_service share_service;

/* Takes the records out of an item.  Their locks stay. */
void share_item_withhold(struct share_item *item, enum wire_error error);
/* Releases the records that a closed share session holds on this shard. */
void share_release(struct broker_shard *shard, struct wire_string group_id, uint64_t owner);

/* The configs of a share group that leaders follow. */
struct share_configs {
    struct share_rules rules;
    struct wire_string dead_letter_topic; /* lives until the metadata changes */
    int64_t grace_ms; /* for which retention spares overdue records; 0: there is no hold */
    bool copies_records;
    bool may_renew;
    bool reads_committed;
};

struct share_configs share_configs_of(const struct broker_shard *shard,
                                      struct wire_string group_id);

#endif
