/* SPDX-License-Identifier: Apache-2.0
 *
 * cache.c -- bounds the memory that logs use as a cache.
 */
#include "log/cache.h"

#include "base/assert.h"
#include "base/min_max.h"
#include "log/stream.h"

#define IDLE_NS ((uint64_t)LOG_CACHE_IDLE_MS * 1000000)

static void idle_fire(struct io_timer *timer);

void log_cache_init(struct log_stream *stream)
{
    list_init(&stream->cached);
    list_init(&stream->trimmable);
    map_init(&stream->cached_bufs);
    io_timer_init(&stream->idle_timer, idle_fire);
    stream->cache_bytes_max = LOG_CACHE_BYTES_MAX;
}

void log_stream_limit_cache(struct log_stream *stream, uint64_t bytes)
{
    if (bytes < LOG_CACHE_KEPT_BYTES_MAX) {
        stream->cache_bytes_max = bytes / LOG_CACHE_KEPT_TIMES;
    }
}

void log_cache_free(struct log_stream *stream)
{
    require(list_is_empty(&stream->cached));
    ensure(stream->cached_bytes == 0 && list_is_empty(&stream->trimmable));
    map_free(&stream->cached_bufs);
    io_timer_stop(stream->loop, &stream->idle_timer);
}

void log_cache_watch_idle(struct log_stream *stream)
{
    if (!io_timer_is_running(&stream->idle_timer)) {
        io_timer_start(stream->loop, &stream->idle_timer, io_now_ns(stream->loop) + IDLE_NS);
    }
}

void log_cache_touch(struct log *log)
{
    struct log_stream *stream = log->stream;
    log->touched_ns = io_now_ns(stream->loop);
    if (stream->cached.head.previous == &log->cached_node) {
        return;
    }
    list_remove(&log->cached_node);
    list_append(&stream->cached, &log->cached_node);
    ensure(stream->cached.head.previous == &log->cached_node);
    log_cache_watch_idle(stream);
}

/* ---- The account ---- */

/* Returns the buf of an entry, or NULL when the entry at neighbour has the same one.  So a run of
 * entries in one buf changes the buf's count once.  neighbour may lie outside the tail. */
static const struct buf *buf_of_run(const struct log_tail *tail, size_t place, size_t neighbour)
{
    const struct buf *buf = log_tail_at(tail, place)->payload.buf;
    return neighbour < tail->count && log_tail_at(tail, neighbour)->payload.buf == buf ? NULL : buf;
}

static void charge(struct log_stream *stream, const struct buf *buf)
{
    stream->cached_bytes += sizeof(struct log_tail_entry);
    if (buf != NULL) {
        uintptr_t runs = (uintptr_t)map_get(&stream->cached_bufs, (uintptr_t)buf);
        map_put(&stream->cached_bufs, (uintptr_t)buf, (void *)(runs + 1));
        stream->cached_bytes += runs == 0 ? buf->capacity_bytes : 0;
    }
}

static void discharge(struct log_stream *stream, const struct buf *buf)
{
    uint64_t bytes = sizeof(struct log_tail_entry);
    if (buf != NULL) {
        uintptr_t runs = (uintptr_t)map_get(&stream->cached_bufs, (uintptr_t)buf);
        ensure(runs > 0);
        if (runs > 1) {
            map_put(&stream->cached_bufs, (uintptr_t)buf, (void *)(runs - 1));
        } else {
            map_take(&stream->cached_bufs, (uintptr_t)buf);
            bytes += buf->capacity_bytes;
        }
    }
    ensure(stream->cached_bytes >= bytes);
    stream->cached_bytes -= bytes;
}

/* ---- Tails ---- */

void log_cache_note_read(struct log *log)
{
    log->tail.read_ns = io_now_ns(log->stream->loop);
}

static bool expects_reader(const struct log *log)
{
    const struct log_tail *tail = &log->tail;
    uint64_t keep_ns = (uint64_t)log->options.page_cache_keep_ms * 1000000;
    bool was_read = tail->read_ns != 0 && io_now_ns(log->stream->loop) - tail->read_ns < keep_ns;
    return !tail->is_unread && (keep_ns == 0 || was_read);
}

void log_cache_push(struct log *log, const struct log_tail_entry *entry)
{
    struct log_tail *tail = &log->tail;
    log_tail_push(tail, entry);
    charge(log->stream, buf_of_run(tail, tail->count - 1, tail->count - 2));
    log_cache_touch(log);
    struct log_checked *checked = &entry->segment->checked;
    checked->is_unread = !expects_reader(log);
    if (checked->is_unread) {
        checked->appended_ns = 0; /* a consumer would get the bytes from the medium */
    }
}

void log_set_unread(struct log *log, bool is_unread)
{
    log->tail.is_unread = is_unread;
}

void log_cache_drop_last(struct log *log)
{
    struct log_tail *tail = &log->tail;
    require(tail->count > 0);
    discharge(log->stream, buf_of_run(tail, tail->count - 1, tail->count - 2));
    log_tail_drop_last(tail);
}

static bool first_is_in_file(const struct log *log)
{
    return log->tail.count > 0 && log_tail_at(&log->tail, 0)->sequence <= log->saved_sequence;
}

static bool first_is_spare(const struct log *log)
{
    const struct log_tail *tail = &log->tail;
    return first_is_in_file(log) &&
           (!tail->has_keeper || log_tail_at(tail, 0)->end_offset <= tail->keep_offset);
}

static void drop_first(struct log *log)
{
    require(first_is_in_file(log));
    discharge(log->stream, buf_of_run(&log->tail, 0, 1));
    log_tail_drop_first(&log->tail);
}

void log_cache_drop_below(struct log *log, uint64_t offset)
{
    while (log->tail.count > 0 && log_tail_at(&log->tail, 0)->first_offset < offset) {
        drop_first(log);
    }
}

static void set_trimmable(struct log *log, bool is_trimmable)
{
    if (is_trimmable && !log->tail.is_trimmable) {
        list_append(&log->stream->trimmable, &log->tail.trimmable_node);
    } else if (!is_trimmable && log->tail.is_trimmable) {
        list_remove(&log->tail.trimmable_node);
    }
    log->tail.is_trimmable = is_trimmable;
}

void log_cache_saved(struct log *log)
{
    require(log->saved_sequence <= log->submitted_sequence);
    set_trimmable(log, first_is_spare(log));
}

void log_keep_after(struct log *log, uint64_t index)
{
    uint64_t kept_bytes_max = LOG_CACHE_KEPT_TIMES * log->stream->cache_bytes_max;
    log->tail.has_keeper = true;
    log->tail.keep_offset = log_offset_after(log, index);
    while (log->tail.is_unread && first_is_spare(log)) {
        drop_first(log);
    }
    set_trimmable(log, first_is_spare(log));
    if (log->stream->cached_bytes > kept_bytes_max) {
        log_cache_trim(log->stream);
    }
    while (log->stream->cached_bytes > kept_bytes_max && first_is_in_file(log)) {
        drop_first(log);
    }
}

bool log_is_in_memory_after(const struct log *log, uint64_t index)
{
    uint64_t first_offset =
        log->tail.count > 0 ? log_tail_at(&log->tail, 0)->first_offset : log->next_offset;
    return index + 1 >= log->history.first_index && log_offset_after(log, index) >= first_offset;
}

/* The logs give up one batch each in turn.  So the batches that came together leave together, which
 * frees their buf, and the newest ones stay for consumers. */
void log_cache_trim(struct log_stream *stream)
{
    require(!stream->is_ending);
    while (stream->cached_bytes > stream->cache_bytes_max && !list_is_empty(&stream->trimmable)) {
        struct log *log =
            container_of(list_first(&stream->trimmable), struct log, tail.trimmable_node);
        set_trimmable(log, false);
        if (first_is_spare(log)) {
            drop_first(log);
            set_trimmable(log, first_is_spare(log));
        }
    }
}

/* ---- Segments ---- */

static bool is_kept(const struct log *log, const struct log_segment *segment)
{
    return segment == log_active(log) || segment->is_loading || segment->index_is_unsaved ||
           segment->references > 1 || log_segment_is_recycled(segment) ||
           log_segment_saved_bytes(log, segment) < segment->size_bytes;
}

static void unload(struct log_segment *segment)
{
    require(!segment->is_loading && !segment->index_is_unsaved);
    require(segment->submitted_bytes == segment->size_bytes);
    io_file_release(segment->file);
    segment->file = NULL;
    segment->flush_number = 0;
    log_checked_forget(&segment->checked);
    uint64_t interval_bytes = segment->index.interval_bytes;
    log_index_free(&segment->index);
    log_index_init(&segment->index, interval_bytes, segment->size_bytes);
}

static uint64_t last_use_ns(const struct log_segment *segment)
{
    return max_u64(segment->read_ns, segment->appended_ns);
}

void log_cache_loaded(struct log *log, struct log_segment *segment)
{
    require(!segment->is_loading);
    struct log_segment *recent[LOG_OPEN_CLOSED_SEGMENTS_MAX]; /* the latest use first */
    uint32_t count = 0;
    segment->read_ns = io_now_ns(log->stream->loop);
    for (size_t i = 0; i < log->segment_count; i++) {
        struct log_segment *other = log->segments[i];
        if (other->file == NULL || other == segment || is_kept(log, other)) {
            continue;
        }
        uint32_t place = count++;
        for (; place > 0 && last_use_ns(recent[place - 1]) <= last_use_ns(other); place--) {
            recent[place] = recent[place - 1];
        }
        recent[place] = other;
        if (count == LOG_OPEN_CLOSED_SEGMENTS_MAX) {
            unload(recent[--count]);
        }
    }
    log_cache_touch(log);
}

void log_cache_forget(struct log *log)
{
    set_trimmable(log, false);
    if (list_is_linked(&log->cached_node)) {
        list_remove(&log->cached_node);
        for (size_t i = 0; i < log->tail.count; i++) {
            discharge(log->stream, buf_of_run(&log->tail, i, i + 1));
        }
    }
}

static void release_idle(struct log *log)
{
    while (first_is_in_file(log)) {
        drop_first(log);
    }
    for (size_t i = 0; i < log->segment_count; i++) {
        if (log->segments[i]->file != NULL && !is_kept(log, log->segments[i])) {
            unload(log->segments[i]);
        }
    }
    if (log->tail.count == 0) {
        list_remove(&log->cached_node);
    } else {
        log_cache_touch(log);
    }
}

/* With many logs the idle timer fires often, and a busy stream would allocate for each flush. */
static void shrink_arrays(struct log_stream *stream, uint64_t now_ns)
{
    if (list_is_empty(&stream->cached) || now_ns - stream->shrunk_ns >= IDLE_NS) {
        stream->shrunk_ns = now_ns;
        map_shrink(&stream->cached_bufs);
        log_stream_shrink(stream);
    }
}

static void idle_fire(struct io_timer *timer)
{
    struct log_stream *stream = container_of(timer, struct log_stream, idle_timer);
    uint64_t now_ns = io_now_ns(stream->loop);
    list_for_each(&stream->cached, node)
    {
        struct log *log = container_of(node, struct log, cached_node);
        if (now_ns - log->touched_ns < IDLE_NS) {
            break;
        }
        release_idle(log);
    }
    shrink_arrays(stream, now_ns);
    if (!list_is_empty(&stream->cached)) {
        struct log *oldest = container_of(list_first(&stream->cached), struct log, cached_node);
        io_timer_start(stream->loop, timer, oldest->touched_ns + IDLE_NS);
    }
}
