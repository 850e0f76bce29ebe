/* SPDX-License-Identifier: Apache-2.0
 *
 * log_sink.c -- see log_sink.h.
 *
 * Two buffers: lines go into one while the thread writes the other.  The lock is held for a copy
 * and never for a write.
 */
#include "daemon/log_sink.h"

#include "base/memory.h"
#include "base/trace.h"
#include "io/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define LINE_BYTES_MAX 4096
#define QUEUE_BYTES (1u << 20)
#define ERROR_WAIT_NS 200000000ull
#define DRAIN_WAIT_NS 1000000000ull

struct log_sink {
    pthread_t thread;
    bool is_journal;
    pthread_mutex_t mutex;
    pthread_cond_t is_filled;
    pthread_cond_t is_drained;
    /* The mutex guards this and all that follows. */
    char *waiting;
    size_t waiting_bytes;
    char *writing; /* belongs to the thread while is_writing */
    uint64_t dropped;
    bool is_writing;
    bool is_stalled; /* a wait timed out, and the queue has not been empty since */
};

/* ---- Lines ---- */

/* Returns whether standard error is the stream to the journal that systemd has named. */
static bool writes_to_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    char own[64];
    struct stat status;
    if (stream == NULL || fstat(STDERR_FILENO, &status) != 0) {
        return false;
    }
    snprintf(own, sizeof own, "%ju:%ju", (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    return strcmp(stream, own) == 0;
}

/* Returns the prefix that the journal removes from a line and keeps as its priority. */
static const char *priority_of(const struct log_sink *sink, enum trace_level level)
{
    static const char *const prefixes[] = {
        [TRACE_DEBUG] = "<7>", [TRACE_INFO] = "<6>", [TRACE_WARN] = "<4>", [TRACE_ERROR] = "<3>"};
    return sink->is_journal ? prefixes[level] : "";
}

/* Writes the line with the time before it and a newline after it, and cuts a long one.  Returns the
 * length. */
static size_t stamp(char text[LINE_BYTES_MAX], const char *priority, const char *line)
{
    struct timespec now;
    struct tm parts;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &parts);
    size_t used = (size_t)snprintf(text, LINE_BYTES_MAX, "%s", priority);
    used += strftime(text + used, LINE_BYTES_MAX - used, "time=%Y-%m-%dT%H:%M:%S", &parts);
    int written =
        snprintf(text + used, LINE_BYTES_MAX - used, ".%03ldZ %s", now.tv_nsec / 1000000, line);
    used += written > 0 ? (size_t)written : 0;
    if (used > LINE_BYTES_MAX - 2) {
        used = LINE_BYTES_MAX - 2;
    }
    text[used++] = '\n';
    return used;
}

/* ---- Waiting; the lock is held ---- */

static void wait_until_drained(struct log_sink *sink, uint64_t patience_ns)
{
    uint64_t end_ns = io_monotonic_ns() + patience_ns;
    while (!sink->is_stalled && (sink->waiting_bytes > 0 || sink->is_writing)) {
        if (io_condition_wait(&sink->is_drained, &sink->mutex, end_ns) == ETIMEDOUT) {
            sink->is_stalled = true;
        }
    }
}

static void take_line(enum trace_level level, const char *line, void *context)
{
    struct log_sink *sink = context;
    char text[LINE_BYTES_MAX];
    size_t length = stamp(text, priority_of(sink, level), line);
    pthread_mutex_lock(&sink->mutex);
    if (sink->waiting_bytes + length > QUEUE_BYTES) {
        sink->dropped++;
    } else {
        memcpy(sink->waiting + sink->waiting_bytes, text, length);
        sink->waiting_bytes += length;
        pthread_cond_signal(&sink->is_filled);
    }
    if (level == TRACE_ERROR) {
        wait_until_drained(sink, ERROR_WAIT_NS);
    }
    pthread_mutex_unlock(&sink->mutex);
}

/* ---- The thread ---- */

/* Gives up without a message when standard error is closed. */
static void write_all(const char *text, size_t length)
{
    while (length > 0) {
        ssize_t written = write(STDERR_FILENO, text, length);
        if (written > 0) {
            text += written;
            length -= (size_t)written;
        } else if (written < 0 && errno == EAGAIN) {
            struct pollfd room = {.fd = STDERR_FILENO, .events = POLLOUT};
            poll(&room, 1, -1);
        } else if (written == 0 || errno != EINTR) {
            return;
        }
    }
}

static void write_dropped(const struct log_sink *sink, uint64_t dropped)
{
    char line[160];
    char text[LINE_BYTES_MAX];
    snprintf(line, sizeof line,
             "level=warn msg=\"%" PRIu64
             " log lines were dropped here: standard error was not read "
             "in time\"",
             dropped);
    write_all(text, stamp(text, priority_of(sink, TRACE_WARN), line));
}

/* Waits for lines and takes them all.  Sets *dropped to the number of lines dropped after them. The
 * lock is held. */
static size_t take_waiting(struct log_sink *sink, uint64_t *dropped)
{
    while (sink->waiting_bytes == 0) {
        sink->is_stalled = false;
        pthread_cond_broadcast(&sink->is_drained);
        pthread_cond_wait(&sink->is_filled, &sink->mutex);
    }
    char *taken = sink->waiting;
    size_t length = sink->waiting_bytes;
    *dropped = sink->dropped;
    sink->waiting = sink->writing;
    sink->writing = taken;
    sink->waiting_bytes = 0;
    sink->dropped = 0;
    return length;
}

/* Runs as long as the process. */
static void *write_lines(void *context)
{
    struct log_sink *sink = context;
    pthread_mutex_lock(&sink->mutex);
    while (true) {
        uint64_t dropped = 0;
        size_t length = take_waiting(sink, &dropped);
        sink->is_writing = true;
        pthread_mutex_unlock(&sink->mutex);
        write_all(sink->writing, length);
        if (dropped > 0) {
            write_dropped(sink, dropped);
        }
        pthread_mutex_lock(&sink->mutex);
        sink->is_writing = false;
    }
    return NULL;
}

/* ---- Life ---- */

static enum trace_level level_of(const char *name)
{
    static const char *const names[] = {[TRACE_DEBUG] = "debug",
                                        [TRACE_INFO] = "info",
                                        [TRACE_WARN] = "warn",
                                        [TRACE_ERROR] = "error"};
    for (enum trace_level level = TRACE_DEBUG; level <= TRACE_ERROR; level++) {
        if (strcmp(name, names[level]) == 0) {
            return level;
        }
    }
    return TRACE_INFO;
}

struct log_sink *log_sink_start(const char *level)
{
    struct log_sink *sink = memory_allocate_zeroed(sizeof *sink);
    pthread_mutex_init(&sink->mutex, NULL);
    pthread_cond_init(&sink->is_filled, NULL);
    io_condition_init(&sink->is_drained);
    sink->is_journal = writes_to_journal();
    sink->waiting = memory_allocate(QUEUE_BYTES);
    sink->writing = memory_allocate(QUEUE_BYTES);
    if (pthread_create(&sink->thread, NULL, write_lines, sink) != 0) {
        memory_free(sink->waiting);
        memory_free(sink->writing);
        memory_free(sink);
        return NULL;
    }
    /* The sink lives as long as the process: threads may trace to the very end. */
    pthread_detach(sink->thread);
    trace_install(take_line, sink, level_of(level));
    return sink;
}

void log_sink_drain(struct log_sink *sink)
{
    pthread_mutex_lock(&sink->mutex);
    sink->is_stalled = false;
    wait_until_drained(sink, DRAIN_WAIT_NS);
    pthread_mutex_unlock(&sink->mutex);
}
