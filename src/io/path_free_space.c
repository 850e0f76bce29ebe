/* SPDX-License-Identifier: Apache-2.0
 *
 * path_free_space.c -- how much of a file system is left for this process: what is free, or less
 * when a quota says so; and keeping some of it.
 *
 * Locality: any thread that may block, see file.h.
 */
#define _GNU_SOURCE
#include "io/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/quota.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#define QUOTA_BLOCK_BYTES 1024u /* limits are told in these, whatever the file system's own are */
#define HELD_FILE_MODE 0600

static void lower(uint64_t *left, uint64_t limit, uint64_t used)
{
    uint64_t allowed = limit > used ? limit - used : 0;
    *left = allowed < *left ? allowed : *left;
}

/* Beyond a soft limit writes go on for some days and then fail: it counts as the hard one does. */
static uint64_t lower_limit(uint64_t soft, uint64_t hard)
{
    return soft != 0 && (hard == 0 || soft < hard) ? soft : hard;
}

/* No quota, or none that can be asked for: nothing changes. */
static void apply_quota(int directory, int kind, unsigned id, struct io_free_space *space)
{
    struct dqblk quota = {0};
    if (syscall(SYS_quotactl_fd, directory, QCMD(Q_GETQUOTA, kind), id, &quota) != 0) {
        return;
    }
    uint64_t blocks = lower_limit(quota.dqb_bsoftlimit, quota.dqb_bhardlimit);
    uint64_t files = lower_limit(quota.dqb_isoftlimit, quota.dqb_ihardlimit);
    if (blocks != 0) {
        uint64_t limit_bytes = blocks * QUOTA_BLOCK_BYTES;
        uint64_t free_bytes = space->free_bytes;
        lower(&space->free_bytes, limit_bytes, quota.dqb_curspace);
        if (space->total_bytes == UINT64_MAX) {
            space->total_bytes = limit_bytes;
        }
        if (space->free_bytes < free_bytes && limit_bytes < space->total_bytes) {
            space->unusable_bytes = space->total_bytes - limit_bytes;
        }
    }
    if (files != 0) {
        lower(&space->free_files, files, quota.dqb_curinodes);
    }
}

int io_path_free_space(const char *path, struct io_free_space *space)
{
    struct statvfs status;
    if (statvfs(path, &status) != 0) {
        return -errno;
    }
    /* ramfs, tmpfs with size=0 and some FUSE file systems tell no size. */
    bool has_size = status.f_blocks > 0;
    uint64_t reserved_blocks =
        status.f_bfree > status.f_bavail ? status.f_bfree - status.f_bavail : 0;
    *space = (struct io_free_space){
        .free_bytes = has_size ? (uint64_t)status.f_bavail * status.f_frsize : UINT64_MAX,
        .total_bytes = has_size ? (uint64_t)status.f_blocks * status.f_frsize : UINT64_MAX,
        .unusable_bytes = reserved_blocks < status.f_blocks ? reserved_blocks * status.f_frsize : 0,
        .free_files = status.f_files > 0 ? (uint64_t)status.f_favail : UINT64_MAX,
    };
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory >= 0) {
        apply_quota(directory, USRQUOTA, geteuid(), space);
        apply_quota(directory, GRPQUOTA, getegid(), space);
        close(directory);
    }
    return 0;
}

int io_path_hold(const char *path, uint64_t bytes)
{
    int descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, HELD_FILE_MODE);
    if (descriptor < 0) {
        return -errno;
    }
    int result = fallocate(descriptor, 0, 0, (off_t)bytes) == 0 ? 0 : -errno;
    close(descriptor);
    return result;
}
