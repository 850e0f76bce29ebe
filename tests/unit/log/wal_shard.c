/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_shard.c -- see wal_shard.h.
 */
#include "wal_shard.h"

#include "fake_io.h"
#include "log_fixture.h"

#include "log/wal/wal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct wal_shard shard;
bool keeps_notes;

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
    return log_wal_replay("/data", "groups", shard.error, sizeof shard.error);
}

void begin_wal(bool with_notes)
{
    log_stream_begin_wal(shard.stream, &(struct log_wal_options){.directory = "/data",
                                                                 .shard = 3,
                                                                 .salt = ++shard.salt,
                                                                 .keeps_notes = with_notes,
                                                                 .failed = failed});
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
    begin_wal(keeps_notes);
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
