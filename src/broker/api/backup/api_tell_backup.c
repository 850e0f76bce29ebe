/* SPDX-License-Identifier: Apache-2.0
 *
 * api_tell_backup.c -- TellBackup (1034): a call for a back-up, or its answer
 * (broker/backup/backup_message.h).  Has no response.
 *
 * Locality: the shard of the link.
 */
#include "broker/api/api.h"
#include "broker/backup/backup_message.h"

void api_tell_backup(struct request *request)
{
    const struct buf_slice body = {request->frame, request->body, request->body_length};
    if (backup_message_serve(request->shard, request->peer_broker_id, body)) {
        request_end(request);
    } else {
        request_drop_malformed(request, "a call for a backup is invalid");
    }
}
