/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_message.h -- TellBackup, the message that carries the calls of a back-up (backup/plan.h)
 * and their answers.
 *
 * Locality: any shard, which passes the message on to the shard that it concerns.
 */
#ifndef BROKER_BACKUP_BACKUP_MESSAGE_H
#define BROKER_BACKUP_BACKUP_MESSAGE_H

#include "backup/plan.h"

struct broker_shard;

/* The message may get lost.  A message to this broker skips the network, and arrives later. */
void backup_message_send(struct broker_shard *shard, uint32_t broker_id,
                         const struct tell_backup_request *body);
/* Returns false and does nothing when the body is invalid. */
bool backup_message_serve(struct broker_shard *shard, uint32_t from_broker_id,
                          struct buf_slice body);

#endif
