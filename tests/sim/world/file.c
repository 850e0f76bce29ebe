/* SPDX-License-Identifier: Apache-2.0
 *
 * file.c -- implements io/file.h on a host's disk: the duration of operations, their faults, and
 * crashes between them.
 *
 * A blocking call on a fiber lets others run; on the thread of a loop it makes the turn longer.
 * The operation takes effect at once, at the end of its time.
 *
 * File pools are the real ones, on the volume at the end of this file.  Half of them get a limit of
 * a few descriptors.
 */
#include "io/file.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "disk.h"
#include "fiber.h"
#include "file_parts.h"
#include "io/file_pool_entry.h"
#include "kernel.h"
#include "loop_parts.h"
#include "own_memory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define TREE_DEPTH_MAX 16
#define TINY_OPEN_MAX 12

enum { TRAIT_OPEN_MAX = 1, TRAIT_BULK_FILES };

struct io_file {
    struct list_node node; /* of its process */
    uint32_t references;
    struct sim_host *host;
    struct sim_inode *inode;     /* held */
    struct io_pool_entry *entry; /* NULL: in no pool */
    int sync_error;
    enum io_open_mode mode;
    char path[];
};

struct io_volume {
    struct sim_host *host;
    size_t bulk_files_min;
    int error;
};

/* ---- Time and crashes ---- */

uint64_t file_operation_ns(const struct sim_host *host, bool is_sync)
{
    const struct sim_disk_options *options = &host->disk_options;
    struct prng *prng = &host->world->disk_prng;
    uint64_t duration_ns = is_sync
                               ? sim_between(prng, options->sync_min_ns, options->sync_max_ns)
                               : sim_between(prng, options->write_min_ns, options->write_max_ns);
    if (sim_happens(prng, options->slow_ppm)) {
        duration_ns += sim_between(prng, 0, options->slow_max_ns);
    }
    return duration_ns + host->slow_ns;
}

static struct sim_host *running_host(void)
{
    require(the_world != NULL && the_world->host != NULL);
    return the_world->host;
}

void file_count_operation(void)
{
    struct sim_host *host = running_host();
    host->operations++;
    if (host->crash_in > 0 && host->process != NULL && --host->crash_in == 0) {
        process_end_here(host->crash == SIM_CRASH_POWER ? SIM_END_POWER_CUT : SIM_END_KILLED,
                         "at a file operation");
    }
}

static void operation(bool is_sync)
{
    struct sim_world *world = the_world;
    uint64_t duration_ns = file_operation_ns(running_host(), is_sync);
    if (world->fiber != NULL) {
        fiber_sleep(duration_ns);
    } else if (world->loop != NULL) {
        loop_block(world->loop, duration_ns, running_host()->slow_ns);
    }
    file_count_operation();
}

static void read_operation(void)
{
    if (sim_happens(&the_world->disk_prng, running_host()->disk_options.cached_ppm)) {
        file_count_operation();
    } else {
        operation(false);
    }
}

/* ---- Faults ---- */

/* Uses up a fault that was requested for such an operation.  Returns false when there is none. */
static bool fault_meets(struct sim_host *host, enum sim_disk_fault kind, const char *path)
{
    list_for_each(&host->faults, node)
    {
        struct sim_fault *fault = container_of(node, struct sim_fault, node);
        if (fault->kind == kind && strstr(path, fault->part) != NULL) {
            sim_world_trace(host->world, "disk of host %u: fault %d meets %s", host->number, kind,
                            path);
            list_remove(&fault->node);
            own_free(fault->part);
            own_free(fault);
            return true;
        }
    }
    return false;
}

static bool fails(struct sim_host *host, enum sim_disk_fault kind, uint32_t ppm, const char *path)
{
    return fault_meets(host, kind, path) || sim_happens(&host->world->disk_prng, ppm);
}

static int failed(const struct io_file *file, const char *what, int error)
{
    trace_error("%s %s failed: %s", what, file->path, strerror(error));
    return -error;
}

/* ---- Open files ---- */

int io_file_open(struct io_file **file, const char *path, enum io_open_mode mode)
{
    struct sim_host *host = running_host();
    struct sim_inode *inode = NULL;
    bool is_new = false;
    require(mode <= IO_OPEN_CREATE_NEW && strlen(path) < DISK_PATH_SIZE);
    operation(false);
    int result = mode == IO_OPEN_CREATE || mode == IO_OPEN_CREATE_NEW
                     ? disk_create(host->disk, path, &inode, &is_new)
                     : disk_find(host->disk, path, &inode);
    if (result == 0 && mode == IO_OPEN_CREATE_NEW && !is_new) {
        result = -EEXIST;
    }
    if (result == 0 && inode_is_directory(inode) && mode != IO_OPEN_READ) {
        result = -EISDIR;
    }
    if (result != 0) {
        return result;
    }
    size_t path_bytes = strlen(path) + 1;
    struct io_file *opened = memory_allocate_zeroed(sizeof *opened + path_bytes);
    opened->references = 1;
    opened->host = host;
    opened->inode = inode_hold(inode);
    opened->mode = mode;
    memcpy(opened->path, path, path_bytes);
    list_node_init(&opened->node);
    if (the_world->process != NULL) {
        list_append(&the_world->process->files, &opened->node);
    }
    *file = opened;
    return 0;
}

struct io_file *io_file_reference(struct io_file *file)
{
    require(file->references > 0);
    file->references++;
    return file;
}

void io_file_release(struct io_file *file)
{
    if (file == NULL) {
        return;
    }
    require(file->references > 0);
    file->references--;
    if (file->references == 0) {
        if (file->entry != NULL) {
            io_pool_leave(file->entry);
        }
        list_remove(&file->node);
        inode_release(file->inode);
        memory_free(file);
    }
}

/* Returns a number below count that is the same during one start of a host. */
static uint64_t trait(uint64_t kind, uint64_t count)
{
    const struct sim_host *host = running_host();
    struct prng prng;
    prng_init(&prng, host->world->options.seed ^ kind << 56 ^ (uint64_t)host->number << 48 ^
                         (uint64_t)host->starts << 36);
    return prng_below(&prng, count);
}

bool io_file_pool_add(struct io_file_pool *pool, struct io_file *file, const char *path)
{
    require(file->entry == NULL);
    if (pool == NULL) {
        return false;
    }
    uint64_t open_max = 1 + trait(TRAIT_OPEN_MAX, 2 * TINY_OPEN_MAX);
    if (open_max <= TINY_OPEN_MAX) {
        io_file_pool_limit(pool, (uint32_t)open_max);
    }
    file->entry = io_pool_enter(pool, path, 0, (struct io_identity){0, (uintptr_t)file->inode});
    return io_pool_covers(file->entry);
}

bool io_file_is_open(const struct io_file *file)
{
    return file->entry == NULL || io_pool_is_open(file->entry);
}

/* Opens the file again if its pool has closed it.  Returns false when its name is gone. */
static bool reach(const struct io_file *file)
{
    if (file->entry == NULL) {
        return true;
    }
    if (io_pool_borrow(file->entry, IO_BORROW_OPENING) < 0) {
        return false;
    }
    io_pool_return(file->entry);
    return true;
}

/* Ends a change of a file.  The broker must never change a file that it cannot open again. */
static int note_change(struct io_file *file)
{
    bool is_reached = reach(file);
    ensure(is_reached);
    return file->entry != NULL && io_pool_note_change(file->entry) ? file_sync(file) : 0;
}

int io_file_size(const struct io_file *file, uint64_t *size)
{
    *size = inode_size(file->inode);
    return 0;
}

int io_file_modified_ms(const struct io_file *file, int64_t *modified_ms)
{
    *modified_ms = inode_modified_ms(file->inode);
    return 0;
}

int io_file_set_modified_ms(struct io_file *file, int64_t modified_ms)
{
    inode_set_modified_ms(file->inode, modified_ms);
    return 0;
}

int io_file_read(const struct io_file *file, uint64_t position, void *data, size_t length,
                 size_t *done)
{
    read_operation();
    *done = 0;
    if (inode_is_directory(file->inode)) {
        return -EISDIR;
    }
    if (!reach(file)) {
        ensure(the_world->fiber == NULL); /* only a connection may lose its file, never a work */
        return -ESTALE;
    }
    if (fails(file->host, SIM_DISK_READ_FAILS, file->host->disk_options.read_fails_ppm,
              file->path)) {
        return -EIO;
    }
    *done = inode_read(file->inode, position, data, length);
    return 0;
}

int io_file_read_cached(const struct io_file *file, uint64_t position, void *data, size_t length,
                        size_t *done)
{
    struct prng *prng = &file->host->world->disk_prng;
    *done = 0;
    if (!reach(file)) {
        return 0;
    }
    if (sim_happens(prng, file->host->disk_options.uncached_ppm)) {
        length = prng_below(prng, 2) == 0 ? 0 : (size_t)prng_below(prng, length + 1);
    }
    *done = inode_read(file->inode, position, data, length);
    return 0;
}

/* ---- Writing ---- */

static size_t slices_bytes(const struct buf_slice *slices, uint32_t slice_count)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < slice_count; i++) {
        bytes += slices[i].length_bytes;
    }
    return bytes;
}

/* Writes the first bytes. */
static int write_some(struct io_file *file, uint64_t position, const struct buf_slice *slices,
                      uint32_t slice_count, size_t bytes)
{
    int result = 0;
    for (uint32_t i = 0; i < slice_count && bytes > 0 && result == 0; i++) {
        size_t length = slices[i].length_bytes < bytes ? slices[i].length_bytes : bytes;
        result = inode_write(file->inode, position, slices[i].data, length);
        position += length;
        bytes -= length;
    }
    return result;
}

/* Writes the bytes to another sector of the file, and leaves the right one unchanged. */
static void misdirect(struct io_file *file, uint64_t position, size_t bytes)
{
    struct prng *prng = &file->host->world->disk_prng;
    uint8_t sector[DISK_SECTOR_BYTES];
    size_t length =
        inode_read(file->inode, position, sector, bytes < sizeof sector ? bytes : sizeof sector);
    uint64_t size = inode_durable_size(file->inode);
    inode_lose_write(file->inode, position, bytes);
    if (size > 0) {
        inode_misdirect(file->inode, prng_below(prng, size), sector, length);
    }
}

int file_write_slices(struct io_file *file, uint64_t position, const struct buf_slice *slices,
                      uint32_t slice_count)
{
    struct sim_host *host = file->host;
    size_t bytes = slices_bytes(slices, slice_count);
    require(file->mode != IO_OPEN_READ);
    inode_set_modified_ms(file->inode, sim_host_wall_ms(host));
    if (fails(host, SIM_DISK_WRITE_FAILS, host->disk_options.write_fails_ppm, file->path)) {
        write_some(file, position, slices, slice_count,
                   (size_t)prng_below(&host->world->disk_prng, bytes + 1));
        return failed(file, "writing", EIO);
    }
    int result = write_some(file, position, slices, slice_count, bytes);
    if (result != 0) {
        return failed(file, "writing", -result);
    }
    if (fault_meets(host, SIM_DISK_WRITE_LOST, file->path)) {
        inode_lose_write(file->inode, position, bytes);
    }
    if (fault_meets(host, SIM_DISK_WRITE_MISDIRECTED, file->path)) {
        misdirect(file, position, bytes);
    }
    return note_change(file);
}

int io_file_write(struct io_file *file, uint64_t position, const void *data, size_t length)
{
    struct buf_slice slice = {NULL, data, length};
    operation(false);
    return file_write_slices(file, position, &slice, 1);
}

int file_truncate(struct io_file *file, uint64_t size)
{
    require(file->mode != IO_OPEN_READ);
    inode_set_modified_ms(file->inode, sim_host_wall_ms(file->host));
    int result = inode_truncate(file->inode, size);
    return result == 0 ? note_change(file) : failed(file, "truncating", -result);
}

int io_file_truncate(struct io_file *file, uint64_t size)
{
    operation(false);
    return file_truncate(file, size);
}

static int sync_inode(struct io_file *file, int descriptor)
{
    (void)descriptor;
    struct sim_host *host = file->host;
    if (fails(host, SIM_DISK_SYNC_FAILS, host->disk_options.sync_fails_ppm, file->path)) {
        inode_fail_sync(file->inode, &host->world->disk_prng);
        return failed(file, "syncing", EIO);
    }
    inode_sync(file->inode);
    return 0;
}

int file_sync(struct io_file *file)
{
    if (file->sync_error == 0) {
        file->sync_error =
            file->entry != NULL ? io_pool_sync(file->entry, sync_inode, file) : sync_inode(file, 0);
    }
    return file->sync_error;
}

int io_file_sync(struct io_file *file)
{
    operation(true);
    return file_sync(file);
}

int io_file_sync_uncovered(struct io_file *file)
{
    return file->entry != NULL && io_pool_covers(file->entry) ? file->sync_error
                                                              : io_file_sync(file);
}

void file_abandon_step(const struct io_flush_step *step)
{
    if (step->kind == IO_FLUSH_WRITE) {
        struct prng *prng = &step->file->host->world->disk_prng;
        size_t bytes = slices_bytes(step->slices, step->slice_count);
        inode_set_modified_ms(step->file->inode, sim_host_wall_ms(step->file->host));
        write_some(step->file, step->position, step->slices, step->slice_count,
                   (size_t)prng_below(prng, bytes + 1));
    }
}

/* ---- Names ---- */

int io_directory_make(const char *path)
{
    operation(false);
    return disk_make_directory(running_host()->disk, path);
}

int file_sync_directory(struct sim_host *host, const char *path)
{
    if (fails(host, SIM_DISK_SYNC_FAILS, host->disk_options.sync_fails_ppm, path)) {
        trace_error("syncing %s failed: %s", path, strerror(EIO));
        return -EIO;
    }
    return disk_sync_directory(host->disk, path);
}

int io_directory_sync(const char *path)
{
    operation(true);
    return file_sync_directory(running_host(), path);
}

int io_path_rename(const char *from, const char *to)
{
    operation(false);
    return disk_rename(running_host()->disk, from, to);
}

int io_path_remove(const char *path)
{
    struct sim_host *host = running_host();
    struct sim_inode *inode = NULL;
    operation(false);
    int result = disk_find(host->disk, path, &inode);
    if (result != 0) {
        return result == -ENOENT ? 0 : result;
    }
    return inode_is_directory(inode) ? -EISDIR : disk_remove(host->disk, path);
}

bool io_path_exists(const char *path)
{
    struct sim_inode *inode = NULL;
    operation(false);
    return disk_find(running_host()->disk, path, &inode) == 0;
}

static int remove_tree(struct sim_disk *disk, const char *path, int depth)
{
    struct sim_inode *inode = NULL;
    int result = disk_find(disk, path, &inode);
    if (result != 0) {
        return result == -ENOENT ? 0 : result;
    }
    while (inode_is_directory(inode) && disk_name_at(inode, 0) != NULL && result == 0) {
        char child[DISK_PATH_SIZE];
        int printed = snprintf(child, sizeof child, "%s/%s", path, disk_name_at(inode, 0));
        if (printed < 0 || (size_t)printed >= sizeof child || depth == 0) {
            return -ELOOP;
        }
        result = remove_tree(disk, child, depth - 1);
        if (result == 0) {
            result = disk_find(disk, path,
                               &inode); /* another fiber may have changed the directory meanwhile */
        }
    }
    operation(false);
    return result == 0 ? disk_remove(disk, path) : result;
}

int io_directory_remove_tree(const char *path)
{
    return remove_tree(running_host()->disk, path, TREE_DEPTH_MAX);
}

int io_directory_list(const char *path, bool (*visit)(const char *name, void *context),
                      void *context)
{
    struct sim_host *host = running_host();
    struct sim_inode *directory = NULL;
    operation(false);
    int result = disk_find(host->disk, path, &directory);
    if (result == 0 && !inode_is_directory(directory)) {
        result = -ENOTDIR;
    }
    if (result != 0) {
        return result;
    }
    const char *name = NULL;
    bool goes_on = true;
    for (size_t i = 0; goes_on && (name = disk_name_at(directory, i)) != NULL; i++) {
        char copy[DISK_PATH_SIZE]; /* visit may change the directory, even remove it */
        snprintf(copy, sizeof copy, "%s", name);
        goes_on = visit(copy, context) && disk_find(host->disk, path, &directory) == 0;
    }
    return 0;
}

int io_path_lock(const char *path)
{
    struct sim_host *host = running_host();
    struct sim_inode *inode = NULL;
    bool is_new = false;
    operation(false);
    int result = disk_create(host->disk, path, &inode, &is_new);
    if (result != 0) {
        return result;
    }
    /* Another owner is a process that has ended, because a host runs one at a time. */
    uint64_t owner = (uint64_t)host->number << 32 | host->starts;
    if (inode_lock_owner(inode) == owner) {
        return -EWOULDBLOCK;
    }
    inode_set_lock_owner(inode, owner);
    return 0;
}

int io_path_free_space(const char *path, struct io_free_space *room)
{
    const struct sim_disk *disk = running_host()->disk;
    uint64_t total_bytes = disk_capacity(disk);
    uint64_t used_bytes = disk_used(disk);
    (void)path;
    operation(false);
    *room = (struct io_free_space){
        .free_bytes = total_bytes > used_bytes ? total_bytes - used_bytes : 0,
        .total_bytes = total_bytes,
        .free_files = UINT64_MAX,
    };
    return 0;
}

/* Fails as on file systems that cannot reserve space. */
int io_path_hold(const char *path, uint64_t bytes)
{
    (void)path;
    (void)bytes;
    return -EOPNOTSUPP;
}

int io_path_reclaim(const char *path)
{
    struct sim_inode *inode = NULL;
    operation(false);
    int result = disk_find(running_host()->disk, path, &inode);
    list_for_each(&the_world->process->files, node)
    {
        if (result == 0 && container_of(node, struct io_file, node)->inode == inode) {
            result = -EBUSY;
        }
    }
    return result;
}

/* ---- io/volume.h ---- */

/* Half of the starts cannot sync the disk as a whole, which would also hide forgotten syncs. */
struct io_volume *io_volume_open(const char *directory)
{
    static const size_t bulk_files_min[] = {0, 0, 0, 6, 12, 256};
    size_t files_min = bulk_files_min[trait(TRAIT_BULK_FILES, 6)];
    (void)directory;
    if (files_min == 0) {
        return NULL;
    }
    struct io_volume *volume = memory_allocate(sizeof *volume);
    *volume = (struct io_volume){.host = running_host(), .bulk_files_min = files_min};
    return volume;
}

void io_volume_close(struct io_volume *volume)
{
    memory_free(volume);
}

bool io_volume_holds(const struct io_volume *volume, struct io_identity identity)
{
    (void)volume;
    return identity.device == 0;
}

bool io_volume_sync_pays(const struct io_volume *volume, size_t file_count)
{
    return file_count >= volume->bulk_files_min;
}

static void sync_tree(struct io_volume *volume, struct sim_inode *inode, const char *path)
{
    struct sim_host *host = volume->host;
    if (fault_meets(host, SIM_DISK_SYNC_FAILS, path)) {
        volume->error = -EIO;
    }
    if (!inode_is_directory(inode)) {
        if (volume->error == 0) {
            inode_sync(inode);
        } else {
            inode_fail_sync(inode, &host->world->disk_prng);
        }
        return;
    }
    for (size_t i = 0; disk_name_at(inode, i) != NULL; i++) {
        char child[DISK_PATH_SIZE];
        snprintf(child, sizeof child, "%s/%s", path, disk_name_at(inode, i));
        sync_tree(volume, disk_child_at(inode, i), child);
    }
    if (volume->error == 0) {
        disk_sync_directory(host->disk, path[0] != 0 ? path : "/");
    }
}

/* A failure also reaches the next sync of each open file, as in the kernel. */
int io_volume_sync(struct io_volume *volume, uint64_t change)
{
    struct sim_host *host = volume->host;
    struct sim_inode *root = NULL;
    (void)change;
    if (the_world->fiber != NULL) {
        operation(true);
    }
    if (volume->error != 0 || disk_find(host->disk, "/", &root) != 0) {
        return -EIO;
    }
    if (sim_happens(&host->world->disk_prng, host->disk_options.sync_fails_ppm)) {
        volume->error = -EIO;
    }
    sync_tree(volume, root, "");
    if (volume->error != 0) {
        trace_error("syncing / failed: %s", strerror(EIO));
        list_for_each(&host->process->files, node)
        {
            container_of(node, struct io_file, node)->sync_error = -EIO;
        }
    }
    return volume->error;
}

int io_descriptor_reopen(const char *path, struct io_identity identity, bool cached_only)
{
    (void)cached_only;
    struct sim_inode *inode = NULL;
    bool is_found = disk_find(running_host()->disk, path, &inode) == 0;
    return is_found && (uintptr_t)inode == identity.inode ? 0 : -ESTALE;
}

void io_descriptor_close(int descriptor)
{
    (void)descriptor;
}

void io_descriptor_close_unlinked(int descriptor)
{
    (void)descriptor;
}

void io_descriptor_await(uint32_t attempt)
{
    (void)attempt;
    unreachable_code();
}

/* ---- The kernel's part when a process or the power goes ---- */

void kernel_close_files(struct sim_process *process)
{
    struct list_node *node = NULL;
    while ((node = list_take_first(&process->files)) != NULL) {
        inode_release(container_of(node, struct io_file, node)->inode);
    }
}

void kernel_lose_power(struct sim_host *host)
{
    disk_lose_power(host->disk, &host->world->disk_prng);
}
