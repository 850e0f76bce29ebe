/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_private.h -- the steps of a classic group, for this folder and for the kinds above it.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_CLASSIC_CLASSIC_PRIVATE_H
#define CONSUMER_CLASSIC_CLASSIC_PRIVATE_H

#include "consumer/classic/classic.h"
#include "consumer/consumer_private.h"

/* ---- classic_kind.c ---- */

extern const struct group_kind classic_kind;

/* Responds to the waiting classic members with the error, and forgets them all and their
 * generation. */
void consumer_group_dismiss(struct consumer_group *group, enum wire_error error);

/* ---- classic_join.c ---- */

struct wire_string consumer_new_member_id(struct consumer_group *group,
                                          const struct consumer_join *join,
                                          char text[CONSUMER_MEMBER_ID_BYTES_MAX]);
void consumer_respond_join(struct consumer_member *member, enum wire_error error);
void consumer_refuse_join(struct consumer_join *join, enum wire_error error);
/* Responds to the join of a waiting member with the present generation and its leader. */
void consumer_respond_generation(struct consumer_group *group, struct consumer_member *member,
                                 const struct consumer_text *leader);
void consumer_rebalance_and_wait(struct consumer_group *group, struct consumer_member *member,
                                 struct consumer_join *join);

/* ---- classic_static_member.c ---- */

/* Replaces the predecessor by a restarted instance with this new id. */
void consumer_replace_static(struct consumer_group *group, struct consumer_member *predecessor,
                             struct consumer_join *join, struct wire_string id);
/* Writes the id of a new static member to the log before the member waits for its generation.  The
 * log may still name a predecessor whose session has ended. */
void consumer_add_static(struct consumer_group *group, struct consumer_member *member,
                         struct consumer_join *join);

/* ---- classic_rebalance.c ---- */

/* Starts a rebalance unless the group is preparing one. */
void consumer_group_rebalance(struct consumer_group *group);
/* Ends the join phase if all members have joined. */
void consumer_group_complete_if_joined(struct consumer_group *group);
void consumer_group_join_phase_is_over(struct consumer_group *group);
/* Returns true when the members would choose the present protocol again. */
bool consumer_group_keeps_protocol(const struct consumer_group *group);
/* Returns true when every member supports the protocol. */
bool consumer_group_all_support(const struct consumer_group *group, struct wire_string protocol);
/* Removes a member, and starts a rebalance or completes the join phase that waited for it. */
void consumer_expel(struct consumer_group *group, struct consumer_member *member);

/* ---- classic_sync.c ---- */

void consumer_respond_syncs(struct consumer_group *group, enum wire_error error);
void consumer_refuse_sync(struct consumer_sync *sync, enum wire_error error);
/* Writes the group's present metadata to the log; no request waits for this. */
void consumer_group_keep_metadata(struct consumer_group *group);

/* ---- classic_sessions.c ---- */

/* Responds to the JoinGroup and the SyncGroup of a member that wait. */
void consumer_refuse_waiting(struct consumer_member *member, enum wire_error error);
void consumer_group_check_deadlines(struct consumer_group *group);

#endif
