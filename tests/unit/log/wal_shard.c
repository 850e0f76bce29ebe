/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_shard.c -- see wal_shard.h.
 */
#include "wal_shard.h"

#include "fake_io.h"
#include "log_fixture.h"

#include "base/memory.h"
#include "log/wal/wal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct wal_shard shard;

static void failed(void *owner, int result)
{
    (void)owner;
    shard.failure = result;
}

void written(void *owner, uint64_t last_index, int result)
{
    struct member *member = owner;
    if (result == 0) {
        member->acked_index = last_index;
        member->acked_term = member->term;
        if (shard.acknowledged != NULL) {
            shard.acknowledged();
        }
    } else {
        shard.failure = result;
    }
}

void flush(bool with_vote)
{
    struct log_write writes[LOGS];
    for (size_t i = 0; i < shard.count; i++) {
        struct member *member = &shard.members[i];
        writes[i] = (struct log_write){.log = member->log,
                                       .write_id = log_last_index(member->log),
                                       .hard_state_changed = with_vote,
                                       .term = member->term,
                                       .vote = 2,
                                       .owner = member};
    }
    log_stream_submit(shard.stream, writes, shard.count, written);
    while (fake_step_short()) {
    }
}

void elect(void)
{
    for (size_t i = 0; i < shard.count; i++) {
        fixture_append_term(shard.members[i].log, ++shard.members[i].term);
    }
    flush(true);
}

void produce(size_t bytes)
{
    for (size_t i = 0; i < shard.count; i++) {
        struct member *member = &shard.members[i];
        fixture_append_batch(member->log, member->term, 1, bytes, 1000, member->term + i);
    }
    flush(false);
}

int replay(void)
{
    return log_wal_replay("/data", "groups", NULL, shard.error, sizeof shard.error);
}

void make_state_version_1(void)
{
    uint8_t content[WAL_STATE_BYTES] = {0};
    struct wal_files files = {.directory = "/data", .shard = 3};
    struct wal_state state;
    assert_int_equal(wal_files_read_state(&files, &state), 0);
    state.version = WAL_FORMAT_VERSION_1;
    wal_slot_encode(content, &state);
    wal_slot_encode(content + WAL_BLOCK_BYTES, &state);
    fake_file_put(STATE, content, sizeof content);
}

static void remove_label_block(const char *path)
{
    size_t size = 0;
    const uint8_t *data = fake_file(path, &size);
    uint8_t *records = memory_allocate_zeroed(size);
    memcpy(records, data + WAL_BLOCK_BYTES, size - WAL_BLOCK_BYTES);
    fake_file_put(path, records, size);
    memory_free(records);
}

void make_version_1(void)
{
    make_state_version_1();
    remove_label_block(EVEN);
    remove_label_block(ODD);
    assert_int_equal(io_path_remove(NOTE), 0);
    assert_int_equal(io_directory_sync("/data"), 0);
}

int salvage(void)
{
    return wal_salvage("/data", "groups", false, shard.error, sizeof shard.error);
}

void start(void)
{
    const struct log_options options = {
        .segment_bytes = 2 * LARGE, .segment_ms = UINT32_MAX, .index_interval_bytes = 4096};
    if (replay() != 0) {
        fail_msg("%s", shard.error);
    }
    shard.failure = 0;
    shard.stream = log_stream_new(fake_loop());
    fake_advance_ms(1);
    const struct log_wal_options wal = {
        .directory = "/data", .shard = 3, .salt = ++shard.salt, .failed = failed};
    log_stream_begin_wal(shard.stream, &wal);
    for (size_t i = 0; i < shard.count; i++) {
        struct member *member = &shard.members[i];
        struct log_found found;
        char directory[64];
        snprintf(directory, sizeof directory, "/data/groups/%zu", i + 1);
        if (log_open(&member->log, shard.stream, directory, &options, &found, shard.error,
                     sizeof shard.error) != 0) {
            fail_msg("%s", shard.error);
        }
        assert_true(found.last_index >= member->acked_index && found.term >= member->acked_term);
        assert_true(found.term == 0 || found.term > member->acked_term || found.vote == 2);
    }
}

void begin_empty(size_t count)
{
    fake_reset();
    memset(&shard, 0, sizeof shard);
    shard.count = count;
    start();
}

void begin(size_t count)
{
    begin_empty(count);
    elect();
    fake_run();
}

void kill_process(void)
{
    fake_fail(-EIO);
    fake_run();
    (void)log_stream_end_wal(shard.stream, true); /* drops the deferred appends */
    for (size_t i = 0; i < shard.count; i++) {
        log_detach(shard.members[i].log);
        log_abandon(shard.members[i].log);
    }
    log_stream_free(shard.stream);
    fake_restart();
}

void cut_power(uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed);
    fake_cut_power(&prng);
}

void survive_and_end(void)
{
    kill_process();
    fake_lose_unsynced();
    cut_power(1);
    start();
    kill_process();
    fake_reset();
}

size_t size_of(const char *path)
{
    size_t size = 0;
    (void)fake_file(path, &size);
    return size;
}

void truncate_last(void)
{
    for (size_t i = 0; i < shard.count; i++) {
        struct member *member = &shard.members[i];
        uint64_t last = log_last_index(member->log);
        member->acked_index = member->acked_index < last ? member->acked_index : last - 1;
        log_truncate(member->log, last);
    }
    elect();
    if (!log_is_idle(shard.members[0].log)) {
        fake_run(); /* only a flush that waits gets its write-back */
    }
}
