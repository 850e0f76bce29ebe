/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_shard.h -- several logs with a write-ahead stream, on the disk in memory of fake_io.c.
 */
#ifndef TESTS_LOG_WAL_SHARD_H
#define TESTS_LOG_WAL_SHARD_H

#include "log/log.h"

#define LOGS 20
#define SMALL 700
#define LARGE 140000
#define GENERATION_MS 10000
#define PAUSE_MS 30000
#define SEGMENT "/data/groups/1/00000000000000000000.log"
#define STATE "/data/shard-3.state"
#define NOTE "/data/stream-3.note"
#define RESERVE "/data/stream-3.room"
#define EVEN "/data/wal/3.0"
#define ODD "/data/wal/3.1"

struct member {
    struct log *log;
    uint64_t term;
    uint64_t acked_index;
    uint64_t acked_term;
};

struct wal_shard {
    struct log_stream *stream;
    struct member members[LOGS];
    size_t count;
    int failure;
    void (*acknowledged)(void); /* NULL: nothing is called */
    uint64_t salt;
    char error[512];
};
extern struct wal_shard shard;

#define COUNTED(name) counter_read(&log_stream_stats(shard.stream)->name)

void written(void *owner, uint64_t last_index, int result);
/* Flushes all logs, and leaves write-backs waiting. */
void flush(bool with_vote);
void elect(void);
void produce(size_t bytes);
int replay(void);
int salvage(void);
/* Rewrite the files of an ended process as version 1 had them: the state file alone, or all. */
void make_state_version_1(void);
void make_version_1(void);
/* Replays, opens the logs, and checks that they have all that was acknowledged. */
void start(void);
void begin_empty(size_t count);
void begin(size_t count);
void kill_process(void);
void cut_power(uint64_t seed);
/* Ends a test with a power cut in which nothing unsynced survives. */
void survive_and_end(void);
size_t size_of(const char *path);
void truncate_last(void);

#endif
