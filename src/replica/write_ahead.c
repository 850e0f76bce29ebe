/* SPDX-License-Identifier: Apache-2.0
 *
 * write_ahead.c -- see write_ahead.h.
 */
#include "replica/write_ahead.h"

#include "base/trace.h"
#include "log/wal/wal.h"
#include "replica/manager.h"

#define LOGS_FOLDER "groups"

/* A checkpoint that cannot be read names no replica, and fails the start later. */
static void find_only_copies(const char *data_directory, struct map *by_number)
{
    struct buf *content = NULL;
    if (commit_checkpoint_read(data_directory, &content) != 0) {
        return;
    }
    for (uint64_t position = COMMIT_CHECKPOINT_PAGE_BYTES; position < content->length_bytes;
         position += COMMIT_CHECKPOINT_ENTRY_BYTES) {
        const struct commit_checkpoint_entry entry = commit_checkpoint_entry_at(content, position);
        if (entry.is_only_voter && map_get(by_number, entry.raft_group_id) == NULL) {
            map_put(by_number, entry.raft_group_id, by_number);
        }
    }
    buf_release(content);
}

bool replica_replay_write_ahead(const char *data_directory, bool may_be_refilled,
                                bool is_loss_accepted, char *error, size_t error_size)
{
    struct wal_only_copies only_copies = {.are_all = !may_be_refilled};
    map_init(&only_copies.by_number);
    find_only_copies(data_directory, &only_copies.by_number);
    int result = log_wal_replay(data_directory, LOGS_FOLDER, is_loss_accepted ? NULL : &only_copies,
                                error, error_size);
    bool may_lose = (may_be_refilled && only_copies.by_number.count == 0) || is_loss_accepted;
    map_free(&only_copies.by_number);
    bool salvages = result == -EBADMSG ? may_lose : result == WAL_LOGS_MISSING && is_loss_accepted;
    /* The salvage removes the evidence, so the doubt must be durable first. */
    if (!salvages || commit_checkpoint_doubt_all(data_directory) < 0) {
        return result == 0;
    }
    trace_error("the broker goes on with what is left, and its replicas vote again when their "
                "leaders have readmitted them: %s",
                error);
    return wal_salvage(data_directory, LOGS_FOLDER, is_loss_accepted, error, error_size) == 0;
}

static void write_ahead_failed(void *owner, int result)
{
    replica_manager_disk_failed(owner, result);
}

void replica_manager_begin_write_ahead(struct replica_manager *manager, uint64_t salt)
{
    const struct log_wal_options options = {
        .directory = manager->options.data_directory,
        .shard = manager->shard,
        .salt = salt,
        .failed = write_ahead_failed,
        .owner = manager,
    };
    log_stream_begin_wal(manager->stream, &options);
}
