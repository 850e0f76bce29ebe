/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage_files.c -- shows the files of a log with its newest writes.  While a broker runs, and
 * after its crash, these may be only in the write-ahead stream.
 */
#include "cli/salvage/salvage.h"

#include "base/array.h"
#include "base/path.h"
#include "cli/tool/output.h"
#include "log/segment.h"
#include "log/wal/wal.h"
#include "replica/group_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

/* A running broker may reuse a file of its stream while it is read, which looks like damage. */
#define PEEK_ATTEMPTS_MAX 8

/* ---- The data directory ---- */

struct peek {
    struct salvage *salvage;
    uint64_t raft_group_id;
};

static void note_extent(const struct wal_extent *extent, void *context)
{
    const struct peek *peek = context;
    struct salvage *salvage = peek->salvage;
    if (extent->log_number == peek->raft_group_id) {
        array_reserve(salvage->extents, salvage->extent_capacity, salvage->extent_count + 1);
        struct wal_extent *copy = &salvage->extents[salvage->extent_count++];
        *copy = *extent;
        copy->data =
            memcpy(memory_allocate(extent->length_bytes), extent->data, extent->length_bytes);
    }
}

void salvage_drop_extents(struct salvage *salvage)
{
    while (salvage->extent_count > 0) {
        memory_free((void *)(uintptr_t)salvage->extents[--salvage->extent_count].data);
    }
}

static void read_extents(struct salvage *salvage, const char *data_directory,
                         uint64_t raft_group_id)
{
    char error[PATH_BYTES_MAX];
    struct peek peek = {salvage, raft_group_id};
    for (int attempt = 0; attempt < PEEK_ATTEMPTS_MAX; attempt++) {
        salvage_drop_extents(salvage);
        if (log_wal_peek(data_directory, note_extent, &peek, error, sizeof error) == 0) {
            return;
        }
    }
    salvage_doubt(salvage, "the newest records may be missing: %s", error);
}

/* Returns the group's entry in a file of the directory, whose entries begin at the position. */
static struct commit_checkpoint_entry read_entry(struct salvage *salvage, const char *directory,
                                                 const char *name, uint64_t position,
                                                 uint64_t raft_group_id)
{
    char path[PATH_BYTES_MAX];
    struct buf *content = NULL;
    struct commit_checkpoint_entry entry = {0};
    if (path_join(path, directory, name)) {
        (void)io_path_read(path, SIZE_MAX, &content);
    }
    for (; content != NULL && position < content->length_bytes &&
           entry.raft_group_id != raft_group_id;
         position += COMMIT_CHECKPOINT_ENTRY_BYTES) {
        entry = commit_checkpoint_entry_at(content, position);
    }
    buf_release(content);
    if (entry.raft_group_id != raft_group_id) {
        salvage_doubt(salvage,
                      "the newest records may be missing: %s does not tell where this log ends",
                      tool_shown(path));
        return (struct commit_checkpoint_entry){0};
    }
    return entry;
}

/* Returns the last part of a path as a number, or 0. */
static uint64_t id_in(const char *path)
{
    char copy[PATH_BYTES_MAX];
    char *end = NULL;
    snprintf(copy, sizeof copy, "%s", path);
    uint64_t raft_group_id = strtoull(basename(copy), &end, 10);
    return *end == '\0' ? raft_group_id : 0;
}

/* Shortens the absolute path until its groups/<id> is the replica.  Returns false if it never is.
 */
static bool climb_to_data_directory(const struct salvage *salvage, uint64_t raft_group_id,
                                    char path[PATH_BYTES_MAX])
{
    char candidate[REPLICA_PATH_SIZE];
    char resolved[PATH_MAX];
    for (char *slash; (slash = strrchr(path, '/')) != NULL;) {
        *slash = '\0';
        if (realpath(replica_group_path(path, raft_group_id, "", candidate), resolved) != NULL &&
            strcmp(resolved, salvage->directory) == 0) {
            return true;
        }
    }
    return false;
}

/* The path as the operator sees it comes first, because groups may be a symbolic link to another
 * disk.  get_current_dir_name() keeps the links of the shell's working directory. */
static bool find_data_directory(const struct salvage *salvage, uint64_t raft_group_id,
                                char path[PATH_BYTES_MAX])
{
    char *working = salvage->given_path[0] == '/' ? NULL : get_current_dir_name();
    snprintf(path, PATH_BYTES_MAX, "%s%s%s", working != NULL ? working : "",
             working != NULL ? "/" : "", salvage->given_path);
    free(working);
    if (climb_to_data_directory(salvage, raft_group_id, path)) {
        return true;
    }
    snprintf(path, PATH_BYTES_MAX, "%s", salvage->directory);
    return climb_to_data_directory(salvage, raft_group_id, path);
}

/* A running broker writes the stream, then the log's files, and the commit checkpoint only about
 * what is durable.  So the checkpoint is read first, and the files last. */
struct commit_checkpoint_entry salvage_read_data_directory(struct salvage *salvage)
{
    char data_directory[PATH_BYTES_MAX];
    const char *name = strrchr(salvage->directory, '/') + 1;
    if (fnmatch("+([0-9]).@(damaged|diverged)-+([0-9])?(-at-+([0-9]))", name, FNM_EXTMATCH) == 0) {
        return read_entry(salvage, salvage->directory, COMMIT_CHECKPOINT_ASIDE_NAME, 0,
                          strtoull(name, NULL, 10));
    }
    uint64_t raft_group_id = id_in(name) != 0 ? id_in(name) : id_in(salvage->given_path);
    if (raft_group_id == 0 || !find_data_directory(salvage, raft_group_id, data_directory)) {
        salvage_doubt(salvage,
                      "the newest records may be missing, because a broker keeps them beside "
                      "groups/: name the replica in its data directory, or in a copy of all of it");
        return (struct commit_checkpoint_entry){0};
    }
    struct commit_checkpoint_entry entry =
        read_entry(salvage, data_directory, COMMIT_CHECKPOINT_NAME, COMMIT_CHECKPOINT_PAGE_BYTES,
                   raft_group_id);
    read_extents(salvage, data_directory, raft_group_id);
    return entry;
}

/* ---- Mapping ---- */

static volatile sig_atomic_t unreadable_pages;

int salvage_unreadable_pages(void)
{
    return unreadable_pages;
}

/* Puts zeros in place of a page that the disk cannot read, so that only its batches are lost. */
static void replace_page(int number, siginfo_t *fault, void *context)
{
    (void)context;
    unreadable_pages++;
    uintptr_t page_bytes = (uintptr_t)getpagesize();
    void *page = (void *)((uintptr_t)fault->si_addr & ~(page_bytes - 1));
    if (mmap(page, page_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1,
             0) == MAP_FAILED) {
        signal(number, SIG_DFL);
    }
}

/* Returns MAP_FAILED with errno.  The bytes behind the end of the file are zeros. */
static uint8_t *map_privately(const char *path, size_t *length)
{
    struct stat status;
    uint8_t *data = MAP_FAILED;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor >= 0 && fstat(descriptor, &status) == 0) {
        const int protection = PROT_READ | PROT_WRITE;
        const int flags = MAP_PRIVATE | MAP_NORESERVE;
        *length = MAX(*length, (size_t)status.st_size);
        data = mmap(NULL, *length + 1, protection, flags | MAP_ANONYMOUS, -1, 0);
        if (data != MAP_FAILED && status.st_size > 0) {
            data = mmap(data, (size_t)status.st_size, protection, flags | MAP_FIXED, descriptor, 0);
        }
    }
    if (descriptor >= 0) {
        close(descriptor);
    }
    return data;
}

const uint8_t *salvage_map_file(struct salvage *salvage, uint64_t segment_base, size_t *length)
{
    char *path = segment_base == WAL_CONTROL_LOG
                     ? log_path(salvage->directory, CONTROL_LOG_NAME)
                     : log_segment_path(salvage->directory, segment_base, LOG_SEGMENT_SUFFIX);
    const struct wal_extent *extents = salvage->extents;
    *length = 0;
    for (size_t i = 0; i < salvage->extent_count; i++) {
        if (extents[i].segment_base == segment_base) {
            *length = MAX(*length, (size_t)extents[i].position + extents[i].length_bytes);
        }
    }
    sigaction(SIGBUS, &(struct sigaction){.sa_sigaction = replace_page, .sa_flags = SA_SIGINFO},
              NULL);
    uint8_t *data = map_privately(path, length);
    if (data == MAP_FAILED) {
        salvage_doubt(salvage, "cannot read %s: %s", tool_shown(path), strerror(errno));
    }
    for (size_t i = 0; data != MAP_FAILED && i < salvage->extent_count; i++) {
        if (extents[i].segment_base == segment_base) {
            memcpy(data + extents[i].position, extents[i].data, extents[i].length_bytes);
        }
    }
    memory_free(path);
    return data != MAP_FAILED ? data : NULL;
}
