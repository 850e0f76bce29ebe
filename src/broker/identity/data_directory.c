/* SPDX-License-Identifier: Apache-2.0
 *
 * data_directory.c -- see data_directory.h.
 *
 * open_directory() compares `meta` with `commit-checkpoint`, which also names the directory's id.
 * For example, an operator removes `meta`.  Then doubt_of() finds a reason, identity_settle() gives
 * the directory a new id and marks the replicas in the checkpoint, and note_start() writes a new
 * `meta`.
 *
 * `meta`: magic, version of the file, cluster id, broker id, directory id, first founded group id,
 * number of founders, each with broker id and directory id; from version 3 on the number of the
 * first start that is told, how many are, and their ids; from version 4 on the format of the
 * directory; CRC-32C.  Big-endian.  Later versions keep the first two and the last two fields.
 *
 * `lock`: empty; its time of change says until when a process was alive.
 */
#include "broker/identity/data_directory.h"

#include "base/assert.h"
#include "base/buf.h"
#include "base/crc32c.h"
#include "base/path.h"
#include "base/prng.h"
#include "base/trace.h"
#include "broker/identity/last_start.h"
#include "cluster/cluster.h"
#include "io/ballast.h"
#include "io/file.h"
#include "replica/commit_checkpoint_file.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define META_MAGIC 0x464c4f54u /* "FLOT" */
#define META_VERSION_MIN 2
#define META_VERSION_STARTS 3
#define META_VERSION_FORMAT 4
#define FORMAT_WITHOUT_NUMBER 1 /* of a `meta` below META_VERSION_FORMAT */
#define FIRST_FORMAT_WITH_CHECKPOINT 3
#define META_END_BYTES 8 /* format and checksum */
#define META_BYTES_MAX 4096

static uint64_t mix_text(uint64_t seed, const char *text)
{
    uint64_t mixed = seed;
    for (const char *at = text; *at != '\0'; at++) {
        struct prng prng;
        prng_init(&prng, mixed ^ (uint8_t)*at);
        mixed = prng_next(&prng);
    }
    return mixed;
}

/* Derives the id from the cluster's name.  The id is no secret; it only distinguishes clusters of
 * different names.  Two chains of the generator run over the name's bytes, from different seeds. */
struct uuid data_directory_cluster_id(const char *cluster_name)
{
    return uuid_from_random(mix_text(0x666c6f74696c6c61u, cluster_name),
                            mix_text(0x636c757374657221u, cluster_name));
}

/* Leaves a file alone that has this content already, because a full disk would refuse the write. */
static int replace_if_other(const char *path, const struct buf *wanted, size_t length)
{
    struct buf *found = NULL;
    bool is_equal = io_path_read(path, META_BYTES_MAX, &found) == 0 &&
                    found->length_bytes == length && memcmp(found->data, wanted->data, length) == 0;
    buf_release(found);
    return is_equal ? 0 : io_path_replace(path, wanted->data, length);
}

static bool is_for_lack_of_space(int result)
{
    return result == -ENOSPC || result == -EDQUOT;
}

static struct buf *meta_encode(const struct data_directory *directory, uint32_t format)
{
    uint32_t start_count = directory->has_joined ? 1 : directory->start_count;
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    wire_write_uint32(&writer, META_MAGIC);
    wire_write_uint32(&writer, META_VERSION_FORMAT);
    wire_write_uuid(&writer, &directory->cluster_id);
    wire_write_uint32(&writer, directory->broker_id);
    wire_write_uuid(&writer, &directory->id);
    wire_write_int64(&writer, (int64_t)directory->first_founded_group_id);
    wire_write_uint32(&writer, directory->founder_count);
    for (uint32_t i = 0; i < directory->founder_count; i++) {
        wire_write_uint32(&writer, directory->founders[i].broker_id);
        wire_write_uuid(&writer, &directory->founders[i].directory_id);
    }
    uint32_t skipped = directory->start_count - start_count;
    wire_write_int64(&writer, (int64_t)(directory->first_start + skipped));
    wire_write_uint32(&writer, start_count);
    for (uint32_t i = skipped; i < directory->start_count; i++) {
        wire_write_uuid(&writer, &directory->starts[i]);
    }
    wire_write_uint32(&writer, format);
    uint32_t crc = crc32c(0, writer.buf->data, wire_writer_length(&writer));
    wire_write_uint32(&writer, crc);
    return wire_writer_take(&writer);
}

static int meta_write(const struct data_directory *directory, uint32_t format)
{
    char path[PATH_BYTES_MAX];
    if (!path_join(path, directory->path, "meta")) {
        return -ENAMETOOLONG;
    }
    struct buf *content = meta_encode(directory, format);
    /* After a failed raise the file may have the new content without being durable. */
    int result = format == directory->format
                     ? replace_if_other(path, content, content->length_bytes)
                     : io_path_replace(path, content->data, content->length_bytes);
    buf_release(content);
    return result;
}

static bool founders_decode(struct data_directory *directory, struct wire_cursor *cursor)
{
    uint32_t count = wire_read_uint32(cursor);
    if (count > DATA_DIRECTORY_FOUNDERS_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        directory->founders[i].broker_id = wire_read_uint32(cursor);
        directory->founders[i].directory_id = wire_read_uuid(cursor);
    }
    directory->founder_count = count;
    return true;
}

static bool starts_decode(struct data_directory *directory, struct wire_cursor *cursor)
{
    directory->first_start = (uint64_t)wire_read_int64(cursor);
    uint32_t count = wire_read_uint32(cursor);
    if (count > CLUSTER_DIRECTORY_STARTS_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        directory->starts[i] = wire_read_uuid(cursor);
    }
    directory->start_count = count;
    return true;
}

/* Returns false when the file is damaged.  Reads only the format from a later version. */
static bool meta_decode(struct data_directory *directory, const struct buf *content)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content->data, content->length_bytes, NULL);
    bool is_meta = wire_read_uint32(&cursor) == META_MAGIC;
    uint32_t version = wire_read_uint32(&cursor);
    bool is_later = version > META_VERSION_FORMAT;
    if (is_later && wire_remaining(&cursor) >= META_END_BYTES) {
        (void)wire_read_raw(&cursor, wire_remaining(&cursor) - META_END_BYTES);
    } else {
        directory->cluster_id = wire_read_uuid(&cursor);
        directory->broker_id = wire_read_uint32(&cursor);
        directory->id = wire_read_uuid(&cursor);
        directory->first_founded_group_id = (uint64_t)wire_read_int64(&cursor);
        is_meta = is_meta && version >= META_VERSION_MIN && founders_decode(directory, &cursor) &&
                  (version < META_VERSION_STARTS || starts_decode(directory, &cursor));
    }
    directory->format =
        version >= META_VERSION_FORMAT ? wire_read_uint32(&cursor) : FORMAT_WITHOUT_NUMBER;
    is_meta = is_meta && directory->format > (is_later ? DATA_FORMAT_NEWEST : 0);
    size_t checked = content->length_bytes - wire_remaining(&cursor);
    uint32_t crc = wire_read_uint32(&cursor);
    return wire_expect_end(&cursor) && is_meta && crc == crc32c(0, content->data, checked);
}

static bool check_format(const struct data_directory *found, char *error, size_t error_size)
{
    if (found->format > DATA_FORMAT_NEWEST) {
        snprintf(error, error_size,
                 "data directory %s has format %" PRIu32 ", and this build reads formats up to %d: "
                 "start the broker with a newer build",
                 found->path, found->format, DATA_FORMAT_NEWEST);
        return false;
    }
    return true;
}

static bool check_owner(const struct data_directory *found, const struct broker_config *config,
                        const struct uuid *cluster_id, char *error, size_t error_size)
{
    if (!uuid_equal(&found->cluster_id, cluster_id)) {
        char theirs[UUID_TEXT_LENGTH + 1];
        char ours[UUID_TEXT_LENGTH + 1];
        snprintf(error, error_size,
                 "data directory %s belongs to cluster %s, not to cluster %s (%s): correct "
                 "data_directory or cluster_name",
                 config->data_directory, uuid_format(&found->cluster_id, theirs),
                 uuid_format(cluster_id, ours), config->cluster_name);
        return false;
    }
    if (found->broker_id != config->broker_id) {
        snprintf(error, error_size,
                 "data directory %s belongs to broker %" PRIu32 ", not to broker %" PRIu32
                 ": correct data_directory or broker_id",
                 config->data_directory, found->broker_id, config->broker_id);
        return false;
    }
    return true;
}

/* The two files that say whose directory this is.  Each result is 0, -ENOENT or -EBADMSG. */
struct identity_files {
    int meta;
    int checkpoint;
    bool is_checkpoint_shortened;
    struct commit_checkpoint_owner owner;
};

static int meta_read(struct data_directory *directory)
{
    char path[PATH_BYTES_MAX];
    struct buf *content = NULL;
    struct data_directory found = *directory;
    int result = path_join(path, directory->path, "meta")
                     ? io_path_read(path, META_BYTES_MAX, &content)
                     : -ENAMETOOLONG;
    if (result == 0 && meta_decode(&found, content)) {
        *directory = found;
    } else if (result == 0) {
        result = -EBADMSG;
    }
    buf_release(content);
    return result;
}

static bool check_readable(const struct data_directory *directory, const char *name, int result,
                           char *error, size_t error_size)
{
    if (result == 0 || result == -ENOENT || result == -EBADMSG) {
        return true;
    }
    snprintf(error, error_size, "cannot read %s/%s: %s", directory->path, name, strerror(-result));
    return false;
}

/* Repairs a `meta` that was put back from an older copy, while the other files are current.  Such a
 * file lacks the last starts, so the cluster would refuse the whole directory.  The checkpoint
 * repeats the last start, and is as new as the replicas. */
static void catch_up_with_checkpoint(struct data_directory *directory)
{
    struct last_start start = last_start_read(directory->path);
    if (start.number > 0 && start.number >= directory->first_start + directory->start_count) {
        directory->first_start = start.number;
        directory->starts[0] = start.id;
        directory->start_count = 1;
        directory->format = start.data_format;
    }
}

/* Reads both files.  Returns false when this broker may not use the directory. */
static bool identity_read(struct data_directory *directory, struct identity_files *files,
                          const struct broker_config *config, char *error, size_t error_size)
{
    struct uuid cluster_id = data_directory_cluster_id(config->cluster_name);
    files->meta = meta_read(directory);
    files->checkpoint = commit_checkpoint_read_owner(directory->path, &files->owner,
                                                     &files->is_checkpoint_shortened);
    if (!check_readable(directory, "meta", files->meta, error, error_size) ||
        !check_readable(directory, COMMIT_CHECKPOINT_NAME, files->checkpoint, error, error_size)) {
        return false;
    }
    if (files->meta == 0) {
        if (files->checkpoint == 0 && uuid_equal(&files->owner.directory_id, &directory->id)) {
            catch_up_with_checkpoint(directory);
        }
        return check_format(directory, error, error_size) &&
               check_owner(directory, config, &cluster_id, error, error_size);
    }
    if (files->checkpoint == 0) {
        struct data_directory found = {.cluster_id = files->owner.cluster_id,
                                       .broker_id = files->owner.broker_id};
        return check_owner(&found, config, &cluster_id, error, error_size);
    }
    if (files->meta == -EBADMSG) {
        snprintf(error, error_size,
                 "%s/meta is damaged or of an unknown format; if this is the right directory, "
                 "remove that file",
                 directory->path);
    }
    return files->meta == -ENOENT;
}

static bool has_file(const char *directory, const char *name)
{
    char path[PATH_BYTES_MAX];
    return path_join(path, directory, name) && io_path_exists(path);
}

static bool note_replica(const char *name, void *context)
{
    bool *has_replica = context;
    *has_replica = *has_replica || (name[0] >= '0' && name[0] <= '9');
    return !*has_replica;
}

bool data_directory_is_used(const char *directory)
{
    char groups[PATH_BYTES_MAX];
    bool has_replica = false;
    if (has_file(directory, "meta") || has_file(directory, COMMIT_CHECKPOINT_NAME)) {
        return true;
    }
    if (path_join(groups, directory, "groups")) {
        (void)io_directory_list(groups, note_replica, &has_replica);
    }
    return has_replica;
}

bool data_directory_check(const struct broker_config *config, char *error, size_t error_size)
{
    struct data_directory directory = {.path = config->data_directory};
    struct identity_files files;
    return identity_read(&directory, &files, config, error, error_size);
}

/* Returns the time that data_directory_set_alive() last gave the lock file.  Returns INT64_MAX
 * without that file, because no earlier run is known then. */
static int64_t last_alive_ms(const char *lock_path)
{
    struct io_file *file;
    int64_t alive_ms = 0;
    int result = io_file_open(&file, lock_path, IO_OPEN_READ);
    if (result == 0) {
        (void)io_file_modified_ms(file, &alive_ms);
        io_file_release(file);
    }
    return result == -ENOENT ? INT64_MAX : alive_ms;
}

void data_directory_set_alive(const struct data_directory *directory, int64_t alive_ms)
{
    char path[PATH_BYTES_MAX];
    struct io_file *file;
    if (path_join(path, directory->path, "lock") && io_file_open(&file, path, IO_OPEN_WRITE) == 0) {
        (void)io_file_set_modified_ms(file, alive_ms);
        io_file_release(file);
    }
}

/* Removes the ballast (io/ballast.h) if the disk is full.  The broker must write `meta` and its
 * votes before retention can free any space. */
static void make_space(const char *data_directory)
{
    struct io_free_space space;
    if (io_path_free_space(data_directory, &space) == 0 &&
        (space.free_bytes < BALLAST_BYTES || space.free_files < BALLAST_FILES)) {
        ballast_give_back(data_directory);
    }
}

static bool prepare(struct data_directory *directory, bool holds_lock, char *error,
                    size_t error_size)
{
    char path[PATH_BYTES_MAX];
    int result = -ENAMETOOLONG;
    if (path_join(path, directory->path, "lock")) {
        directory->alive_ms = last_alive_ms(path);
        result = holds_lock ? 0 : io_path_lock(path);
    }
    if (result == -EWOULDBLOCK) {
        snprintf(error, error_size, "data directory %s is in use by another process",
                 directory->path);
        return false;
    }
    if (result != 0) {
        snprintf(error, error_size, "cannot lock data directory %s: %s", directory->path,
                 strerror(-result));
        return false;
    }
    make_space(directory->path);
    return true;
}

/* Takes an old directory to the floor.  Each format only adds to the one before, so `meta` alone
 * changes.  A full disk ends the start: the shards would write files that `meta` does not announce,
 * and an old build would overlook them. */
static int convert(struct data_directory *directory)
{
    uint32_t found = directory->format;
    int result = data_directory_raise_format(directory, DATA_FORMAT_FLOOR);
    if (result == 0) {
        trace_info("The data directory had format %" PRIu32 ", and has format %d from now on",
                   found, DATA_FORMAT_FLOOR);
    }
    return result;
}

/* Records the start durably.  On a full disk the broker starts nevertheless, with the id of the
 * start before, as it does when the list is full. */
static int note_start(struct data_directory *directory, const struct uuid *start_id)
{
    uint32_t known = directory->start_count;
    if (known == 0) {
        directory->first_start = 1;
    }
    if (known < CLUSTER_DIRECTORY_STARTS_MAX) {
        directory->starts[directory->start_count++] = *start_id;
    }
    int result = meta_write(directory, directory->format);
    if (is_for_lack_of_space(result) && known > 0) {
        trace_warn(
            "the disk under %s is full, so the broker cannot record its start: %s; free disk space",
            directory->path, strerror(-result));
        directory->start_count = known;
        return 0;
    }
    return result;
}

/* Copies the start from `meta` into the checkpoint, for catch_up_with_checkpoint().  A full disk is
 * no error here: the broker then only cannot repair an older `meta` at its next start. */
static int note_start_in_checkpoint(const struct data_directory *directory)
{
    if (directory->format < DATA_FORMAT_SAFE_DEFAULTS) {
        return 0;
    }
    struct last_start start = {
        .number = directory->first_start + directory->start_count - 1,
        .id = directory->starts[directory->start_count - 1],
        .data_format = directory->format,
    };
    int result = last_start_write(directory->path, &start);
    return is_for_lack_of_space(result) ? 0 : result;
}

/* Returns why the directory cannot prove that its replicas are whole, or NULL when it can. */
static const char *doubt_of(const struct data_directory *directory,
                            const struct identity_files *files)
{
    if (files->meta != 0) {
        return files->meta == -ENOENT ? "meta is missing" : "meta is damaged";
    }
    bool needs_checkpoint = directory->format >= FIRST_FORMAT_WITH_CHECKPOINT;
    if (files->checkpoint == -ENOENT) {
        return needs_checkpoint ? COMMIT_CHECKPOINT_NAME " is missing" : NULL;
    }
    if (files->checkpoint != 0) {
        return COMMIT_CHECKPOINT_NAME " is damaged";
    }
    if (files->is_checkpoint_shortened && needs_checkpoint) {
        return COMMIT_CHECKPOINT_NAME " is shortened";
    }
    return uuid_equal(&files->owner.directory_id, &directory->id) ? NULL
                                                                  : COMMIT_CHECKPOINT_NAME
               " belongs to another directory";
}

/* Returns true when `controllers` names just one broker, and not this one.  This broker is then no
 * founder and can ask for the true list of founders, so it needs no assume_founders(). */
static bool names_one_other(const struct broker_config *config)
{
    return config->controller_count == 1 && config->controllers[0].id != config->broker_id;
}

/* Replaces a lost list of founders by one that names no existing directory.  Otherwise brokers with
 * empty directories would take this one for new too, and found a second controller group. */
static void assume_founders(struct data_directory *directory, const struct broker_config *config)
{
    struct data_directory_founder *founders = directory->founders;
    if (config->controller_count == 0) {
        founders[directory->founder_count++] =
            (struct data_directory_founder){.broker_id = config->broker_id};
    }
    for (size_t i = 0; i < config->controller_count && i < DATA_DIRECTORY_FOUNDERS_MAX; i++) {
        uint32_t at = directory->founder_count++;
        for (; at > 0 && founders[at - 1].broker_id > config->controllers[i].id; at--) {
            founders[at] = founders[at - 1];
        }
        founders[at] = (struct data_directory_founder){.broker_id = config->controllers[i].id};
    }
}

static struct commit_checkpoint_owner owner_of(const struct data_directory *directory)
{
    return (struct commit_checkpoint_owner){directory->cluster_id, directory->broker_id,
                                            directory->id};
}

/* Gives the directory a new id, and forgets its starts.  The new id begins like the last one
 * (cluster_directory_renewed_id()), if `meta` or the checkpoint still knows that id. */
static struct commit_checkpoint_owner renew_id(struct data_directory *directory,
                                               const struct identity_files *files,
                                               const struct uuid *fresh_id)
{
    const struct uuid *last_id = files->checkpoint == 0 ? &files->owner.directory_id
                                 : files->meta == 0     ? &directory->id
                                                        : fresh_id;
    directory->id = cluster_directory_renewed_id(last_id, fresh_id);
    directory->first_founded_group_id = DATA_DIRECTORY_NO_LIMIT;
    directory->start_count = 0;
    return owner_of(directory);
}

/* Gives a new or doubtful directory its id, and every directory its checkpoint.  The doubt is
 * durable before `meta` is written, so after a crash the next start comes to the same result. */
static int identity_settle(struct data_directory *directory, const struct identity_files *files,
                           const struct uuid *fresh_id)
{
    const char *doubt = doubt_of(directory, files);
    if (doubt == NULL && files->checkpoint == 0) {
        /* An old format allowed a short file, which must be whole before the conversion. */
        return files->is_checkpoint_shortened ? commit_checkpoint_arrange(directory->path, 1) : 0;
    }
    struct commit_checkpoint_owner owner =
        doubt != NULL ? renew_id(directory, files, fresh_id) : owner_of(directory);
    int64_t replicas = files->meta != 0 && files->checkpoint == 0
                           ? commit_checkpoint_forgive(directory->path, &owner)
                           : commit_checkpoint_create(directory->path, &owner, doubt != NULL);
    directory->is_renewed = replicas > 0;
    if (directory->is_renewed) {
        trace_warn("data directory %s cannot prove that its %" PRId64
                   " replicas are whole, because its file %s; they keep their data, and vote again "
                   "when their leaders have readmitted them",
                   directory->path, replicas, doubt);
    }
    return replicas < 0 ? (int)replicas : 0;
}

/* Gives a displaced directory a new id.  The checkpoint keeps its entries, because they still show
 * how far each replica had come.  As in identity_settle(), the checkpoint is durable before `meta`
 * is written. */
static int identity_renew(struct data_directory *directory, const struct identity_files *files,
                          const struct uuid *fresh_id)
{
    struct commit_checkpoint_owner owner = renew_id(directory, files, fresh_id);
    int64_t replicas = commit_checkpoint_renew(directory->path, &owner);
    directory->is_renewed = replicas > 0;
    return replicas < 0 ? (int)replicas : 0;
}

static bool open_directory(struct data_directory *directory, const struct broker_config *config,
                           bool takes_back, const struct uuid *fresh_id,
                           const struct uuid *start_id, char *error, size_t error_size)
{
    struct identity_files files;
    *directory = (struct data_directory){
        .path = config->data_directory,
        .format = DATA_FORMAT_FLOOR,
        .cluster_id = data_directory_cluster_id(config->cluster_name),
        .broker_id = config->broker_id,
    };
    if (!prepare(directory, takes_back, error, error_size) ||
        !identity_read(directory, &files, config, error, error_size)) {
        return false;
    }
    directory->is_loss_accepted = files.meta == -ENOENT;
    int result = takes_back ? identity_renew(directory, &files, fresh_id)
                            : identity_settle(directory, &files, fresh_id);
    if (directory->is_renewed && directory->founder_count == 0 && !names_one_other(config)) {
        assume_founders(directory, config);
    }
    const char *name = result != 0 ? COMMIT_CHECKPOINT_NAME : "meta";
    if (result == 0 && directory->format < DATA_FORMAT_FLOOR) {
        result = convert(directory);
    }
    result = result != 0 ? result : note_start(directory, start_id);
    if (result == 0) {
        name = COMMIT_CHECKPOINT_NAME;
        result = note_start_in_checkpoint(directory);
    }
    if (result != 0) {
        snprintf(error, error_size, "cannot read or write %s/%s: %s", directory->path, name,
                 strerror(-result));
    }
    return result == 0;
}

bool data_directory_open(struct data_directory *directory, const struct broker_config *config,
                         const struct uuid *fresh_id, const struct uuid *start_id, char *error,
                         size_t error_size)
{
    return open_directory(directory, config, false, fresh_id, start_id, error, error_size);
}

bool data_directory_take_back(struct data_directory *directory, const struct broker_config *config,
                              const struct uuid *fresh_id, const struct uuid *start_id, char *error,
                              size_t error_size)
{
    return open_directory(directory, config, true, fresh_id, start_id, error, error_size);
}

int data_directory_set_founders(struct data_directory *directory,
                                const struct data_directory_founder *founders,
                                uint32_t founder_count)
{
    require(founder_count > 0 && founder_count <= DATA_DIRECTORY_FOUNDERS_MAX);
    memcpy(directory->founders, founders, founder_count * sizeof founders[0]);
    directory->founder_count = founder_count;
    return meta_write(directory, directory->format);
}

int data_directory_set_joined(struct data_directory *directory, uint64_t raft_group_id)
{
    bool is_known = directory->first_founded_group_id == raft_group_id;
    directory->first_founded_group_id = raft_group_id;
    directory->has_joined = true;
    int result = meta_write(directory, directory->format);
    /* If this write fails, the next start only reports some starts that the cluster already knows.
     */
    return is_known && is_for_lack_of_space(result) ? 0 : result;
}

int data_directory_raise_format(struct data_directory *directory, uint32_t format)
{
    require(format > directory->format && format <= DATA_FORMAT_NEWEST);
    int result = meta_write(directory, format);
    if (result == 0) {
        directory->format = format;
    }
    return result;
}
