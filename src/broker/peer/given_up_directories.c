/* SPDX-License-Identifier: Apache-2.0
 *
 * given_up_directories.c -- see given_up_directories.h: the copy in the data directory.
 *
 * `given-up`: magic, format, number of entries, each with broker id and directory id, CRC-32C;
 * big-endian.  In format 2 each entry ends with a byte that says whether the directory may return.
 *
 * Locality: shard 0, after the start.
 */
#include "broker/peer/given_up_directories.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/path.h"
#include "base/trace.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "cluster/feature.h"
#include "io/file.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define LOOK_NS 1000000000ull
#define FILE_NAME "given-up"
#define MAGIC 0x464c4755u /* "FLGU" */
#define FORMAT_FIRST 1
#define FORMAT 2 /* written from CLUSTER_LEVEL_SAFE_DEFAULTS on */
#define ENTRY_BYTES (sizeof(uint32_t) + 16 + 1)
#define HEAD_BYTES (3 * sizeof(uint32_t))
#define BYTES_MAX (HEAD_BYTES + CLUSTER_BROKERS_MAX * ENTRY_BYTES + sizeof(uint32_t))

/* ---- Reading, at the start ---- */

static bool decode(struct given_up_directories *given_up, const struct buf *content)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content->data, content->length_bytes, NULL);
    bool is_ours = wire_read_uint32(&cursor) == MAGIC;
    uint32_t format = wire_read_uint32(&cursor);
    uint32_t count = wire_read_uint32(&cursor);
    size_t entry_bytes = format == FORMAT ? ENTRY_BYTES : ENTRY_BYTES - 1;
    if (!is_ours || (format != FORMAT_FIRST && format != FORMAT) || count > CLUSTER_BROKERS_MAX ||
        content->length_bytes != HEAD_BYTES + count * entry_bytes + sizeof(uint32_t)) {
        return false;
    }
    given_up->entries = memory_allocate_zeroed((count + 1) * sizeof given_up->entries[0]);
    for (uint32_t i = 0; i < count; i++) {
        given_up->entries[i].broker_id = wire_read_uint32(&cursor);
        given_up->entries[i].directory_id = wire_read_uuid(&cursor);
        given_up->entries[i].may_return = format == FORMAT && wire_read_bool(&cursor);
    }
    size_t covered = content->length_bytes - sizeof(uint32_t);
    given_up->count = wire_read_uint32(&cursor) == crc32c(0, content->data, covered) ? count : 0;
    return given_up->count == count;
}

void given_up_directories_load(struct given_up_directories *given_up, const char *data_directory)
{
    char path[PATH_BYTES_MAX];
    struct buf *content = NULL;
    int result = path_join(path, data_directory, FILE_NAME) ? 0 : -ENAMETOOLONG;
    result = result == 0 ? io_path_read(path, BYTES_MAX, &content) : result;
    if (result == 0 && !decode(given_up, content)) {
        result = -EBADMSG;
    }
    if (result != 0 && result != -ENOENT) {
        trace_warn("cannot read %s: %s; the broker writes the file again from the metadata", path,
                   strerror(-result));
    }
    if (content != NULL) {
        buf_release(content);
    }
}

void given_up_directories_free(struct given_up_directories *given_up)
{
    memory_free(given_up->entries);
}

/* ---- Writing ---- */

static struct buf *encode(const struct cluster_metadata *metadata)
{
    struct wire_writer writer;
    struct uuid directory_id;
    uint32_t broker_id = 0;
    uint32_t count = 0;
    size_t position = 0;
    while (cluster_directory_next_given_up(metadata, &position, &broker_id, &directory_id)) {
        count++;
    }
    wire_writer_init(&writer, HEAD_BYTES + count * ENTRY_BYTES + sizeof(uint32_t));
    wire_write_uint32(&writer, MAGIC);
    bool has_returns =
        cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_SAFE_DEFAULTS;
    wire_write_uint32(&writer, has_returns ? FORMAT : FORMAT_FIRST);
    wire_write_uint32(&writer, count);
    position = 0;
    while (cluster_directory_next_given_up(metadata, &position, &broker_id, &directory_id)) {
        wire_write_uint32(&writer, broker_id);
        wire_write_uuid(&writer, &directory_id);
        if (has_returns) {
            struct cluster_directory directory = {.id = directory_id};
            wire_write_bool(&writer, cluster_directory_judge(metadata, broker_id, &directory) ==
                                         CLUSTER_DIRECTORY_DISPLACED);
        }
    }
    wire_write_uint32(&writer, crc32c(0, writer.buf->data, wire_writer_length(&writer)));
    return wire_writer_take(&writer);
}

struct keeping_work {
    struct io_work work;
    struct given_up_keeper *keeper;
    const char *data_directory;
    struct buf *content;
    int result;
};

static void write_run(struct io_work *work)
{
    struct keeping_work *keeping = container_of(work, struct keeping_work, work);
    char path[PATH_BYTES_MAX];
    keeping->result = path_join(path, keeping->data_directory, FILE_NAME) ? 0 : -ENAMETOOLONG;
    if (keeping->result == 0) {
        keeping->result =
            io_path_replace(path, keeping->content->data, keeping->content->length_bytes);
    }
}

static void write_done(struct io_work *work)
{
    struct keeping_work *keeping = container_of(work, struct keeping_work, work);
    struct given_up_keeper *keeper = keeping->keeper;
    keeper->is_writing = false;
    if (keeping->result != 0) {
        broker_abandon("cannot write the list of invalidated data directories");
    }
    if (keeper->written != NULL) {
        buf_release(keeper->written);
    }
    keeper->written = keeping->content;
    memory_free(keeping);
}

/* A broker that has never heard of a given-up directory writes no file. */
static bool is_news(const struct given_up_keeper *keeper, const struct buf *content)
{
    const struct buf *written = keeper->written;
    if (written == NULL) {
        return content->length_bytes > HEAD_BYTES + sizeof(uint32_t);
    }
    return written->length_bytes != content->length_bytes ||
           memcmp(written->data, content->data, content->length_bytes) != 0;
}

void given_up_keeper_pass(struct given_up_keeper *keeper)
{
    struct broker_shard *shard = keeper->shard;
    uint64_t now_ns = io_now_ns(shard->loop);
    if (keeper->is_writing || !shard->metadata_is_loaded || now_ns < keeper->look_again_ns) {
        return;
    }
    keeper->look_again_ns = now_ns + LOOK_NS;
    struct buf *content = encode(shard->metadata);
    if (!is_news(keeper, content)) {
        buf_release(content);
        return;
    }
    struct keeping_work *keeping = memory_allocate_zeroed(sizeof *keeping);
    keeping->keeper = keeper;
    keeping->data_directory = shard->config->data_directory;
    keeping->content = content;
    keeping->work.run = write_run;
    keeping->work.done = write_done;
    list_node_init(&keeping->work.node);
    keeper->is_writing = true;
    io_work_submit(shard->loop, &keeping->work);
}

bool given_up_keeper_is_up_to_date(const struct given_up_keeper *keeper)
{
    struct buf *content = encode(keeper->shard->metadata);
    bool is_up_to_date = keeper->shard->metadata_is_loaded && !is_news(keeper, content);
    buf_release(content);
    return is_up_to_date;
}

bool given_up_keeper_is_idle(const struct given_up_keeper *keeper)
{
    return !keeper->is_writing;
}

void given_up_keeper_free(struct given_up_keeper *keeper)
{
    require(!keeper->is_writing);
    if (keeper->written != NULL) {
        buf_release(keeper->written);
    }
}
