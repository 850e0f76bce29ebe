/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_state.h -- the state that the files of this folder share.
 *
 * Locality: the shard of the partitions.
 *
 * Private: other files use tier_leader.h.
 */
#ifndef BROKER_TIER_TIER_STATE_H
#define BROKER_TIER_TIER_STATE_H

#include "broker/partition/partition_tier.h"
#include "broker/state/broker_shard.h"
#include "broker/tier/tier_feature.h"
#include "io/store.h"

struct tier_replica {
    struct tier_leader *leader; /* NULL unless this broker leads */
    int64_t seen_offset;        /* the segments below may go; 0 outside the calls of tier_probe.c */
    bool is_probing;
    bool may_empty_list; /* has seen remote.log.delete.on.disable since tiering is off */
};

/* Returns NULL when the replica has never been tiered. */
static inline struct tier_replica *tier_of(const struct partition *partition)
{
    return partition_attached(partition, &tier_feature);
}

/* The time of a folder's next sweep. */
struct sweep_schedule {
    uint64_t due_ns;
    bool is_soon;   /* due_ns is the end of a grace period, and not of the long pause */
    bool is_untidy; /* the folder may hold objects that no planned sweep deletes */
};

/* The differences between a partition's folder and its list, in objects. */
struct sweep_findings {
    uint64_t unknown;   /* in no note: orphans of failed uploads, or of another history */
    uint64_t abandoned; /* all unknown ones, if any of them differs from the log */
    uint64_t ahead;     /* beyond the end of the log, so of another history */
    uint64_t lost;      /* missing in the archive, and no longer whole in the local log */
};

/* Lives within one term in which this broker leads the partition. */
struct tier_leader {
    struct partition *partition;
    struct tier_shard *tiers;
    struct list_node node;    /* in tiers->leaders */
    bool is_resetting;        /* a RESET note is proposed, and not applied yet */
    bool is_retention_paused; /* at the last look, by doubtful configs */
    bool has_overtaken;       /* its local start has passed a follower that is still full */

    struct list_node upload_node; /* in tiers->upload_queue, or in no list */
    struct list uploads;          /* by offset, until their notes are applied */
    int64_t due_offset;           /* the records below are due for upload */
    int64_t lag_offset;           /* an earlier due_offset, and since when it is due */
    uint64_t lag_since_ns;
    uint64_t replacement_index; /* of the last REPLACEMENT note that it has proposed */

    struct list_node sweep_node; /* in tiers->sweep_queue, or in no list */
    struct sweep_schedule sweep;
    int64_t planned_offset;         /* where the list began when the next sweep was planned */
    int64_t expired_offset;         /* the grace period of the objects below is over */
    int64_t local_start;            /* when the last sweep became due */
    struct sweep_findings findings; /* of the last whole sweep */
    /* From this time on (0: never), a sweep deletes the unknown objects that were stored until
     * orphans_until_ms by the archive's clock. */
    uint64_t orphans_due_ns;
    int64_t orphans_until_ms;
    int64_t harmless_until_ms; /* the unknown objects up to this time repeat the log */
};

struct tier_shard {
    struct broker_shard *shard;
    struct list leaders;
    bool is_stopped;
    struct line_limit lines;

    struct list upload_queue; /* leaders that may have something to upload or to propose */
    struct io_timer upload_timer;
    uint64_t paused_until_ns;
    bool was_owner; /* by the last verdict other than ARCHIVE_UNPROVEN */
    uint32_t running_uploads;
    uint32_t running_repairs;

    struct list sweep_queue;
    struct tier_sweep *running_sweep;     /* NULL: none */
    struct sweep_schedule deleted_topics; /* on the controller leader */
    struct uuid last_deleted_topic;
    bool are_deleted_topics_queued;
};

/* Makes a leader release the segments behind which a full follower waits for notes. */
void tier_free_followers(struct partition *partition);
/* Begins to drop the segments that are due, as far as the archive has their objects. */
void tier_probe(struct partition *partition, int64_t now_ms);

/* Returns true while this broker's metadata is older than that of an earlier leader.  Old configs
 * could switch tiering off, or shorten the retention. */
bool tier_has_old_configs(const struct partition *partition);
/* Updates may_empty_list.  Tiering is also off when a recovery has lost the change that enabled it.
 */
void tier_note_configs(struct partition *partition);

/* tier_upload.c */
void tier_uploads_init(struct tier_shard *tiers);
/* Notes the present verdict on ownership.  Returns false while no upload may begin. */
bool tier_uploads_follow_verdict(struct tier_shard *tiers);
/* Lets the leader upload up to its due_offset. */
void tier_uploads_wake(struct tier_leader *leader);
/* Ends the upload of this object, whose note is applied. */
void tier_uploads_applied(struct tier_leader *leader, const struct archive_object *object);
void tier_uploads_abandon(struct tier_leader *leader, bool also_proposed);
/* Returns true while a note may still add this object to the list. */
bool tier_uploads_have(const struct tier_leader *leader, const struct archive_object *object);
/* Proposes a note with the config version of this broker.  Returns false when Raft refuses. */
bool tier_propose(struct tier_leader *leader, struct archive_note note);
/* Logs a failure once a minute.  activity: a noun, such as "upload". */
void tier_log_failure(struct tier_shard *tiers, const char *activity, const char *key,
                      const char *error);

/* tier_sweep.c: these plan sweeps, and begin those that are due. */
void tier_sweep_partition(struct tier_leader *leader);
void tier_sweep_deleted_topics(struct tier_shard *tiers);

#endif
