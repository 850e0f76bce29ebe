/* SPDX-License-Identifier: Apache-2.0
 *
 * remote_cache.c -- downloads, checks and evicts the pieces of objects.
 *
 * Each shard has an equal part of the memory for reads.  When readers want more, their downloads
 * queue in the order of arrival.  A piece is usually evicted only when a reader has passed it, or
 * another has asked for a download HOLD_NS after its last use.  So many readers take turns, and a
 * consumer that pauses does not evict its own chunks before it has read them.  An object's trailer
 * stays as long as any of its chunks.
 *
 * A chunk may be larger than a part, so a shard may need memory that only others can free.  Such
 * shards queue too.  All others evict for the first of them, and leave that memory alone.  No
 * eviction frees what unsent responses hold, so a download that needs that memory stands back.
 *
 * Locality: see remote_cache.h.
 */
#include "broker/tier/remote_cache.h"

#include "base/assert.h"
#include "base/map.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/ownership/archive_store.h"
#include "broker/partition/partition_state.h"
#include "broker/partition/partition_tier.h"
#include "broker/state/broker_process.h"

#include <inttypes.h>

#define DOWNLOADS_MAX 32 /* more would wait in the store, and seem slow */
#define SMALLER_TIMES 4  /* so many times smaller is a chunk that yields to a large one */
#define TICK_NS (100 * NS_PER_MS)
#define QUICK_TICK_NS (10 * NS_PER_MS) /* while a shard waits for the broker's memory */
#define HOLD_NS NS_PER_SECOND
#define RETRY_NS NS_PER_SECOND      /* pause after a failed download */
#define SLOW_NS (5 * NS_PER_SECOND) /* a longer download counts as failed, but goes on */
#define IDLE_NS (15 * NS_PER_SECOND)
#define UNREAD_NS (300 * NS_PER_SECOND) /* the default of a consumer's max.poll.interval.ms */
#define STARVED_NS (60 * NS_PER_SECOND)

enum piece_state { PIECE_QUEUED, PIECE_LOADING, PIECE_READY, PIECE_FAILED };

/* A trailer or a chunk. */
struct piece {
    struct list_node node; /* in one list of the cache */
    struct cached_object *object;
    uint32_t number; /* of a chunk */
    enum piece_state state;
    bool has_failed; /* stays set while the download is repeated */
    bool was_asked;  /* false: the piece is only read ahead */
    bool is_awaited; /* a reader has asked for the piece, and has not got it since */
    uint64_t used_ns;
    uint64_t since_ns; /* start of the state */
    struct buf *batches;
};

struct cached_object {
    struct remote_object content; /* when the trailer is READY */
    struct piece trailer;
    struct piece **chunks; /* by number; NULL: absent */
    uint32_t present_count;
    bool is_passed; /* its newest reader has reached its end */
    struct remote_cache *cache;
    uint64_t raft_group_id;
    struct archive_object description;
    char key[ARCHIVE_KEY_BYTES];
};

struct download {
    struct io_store_request request;
    struct piece *piece;
};

struct remote_cache {
    struct broker_shard *shard;
    struct map objects; /* by key */
    struct list queued;
    struct list passed; /* READY chunks that a reader has left behind */
    struct list others; /* least recently used first */
    struct list waits;
    size_t bytes; /* of the pieces that are LOADING or READY */
    size_t bytes_max;
    uint32_t busy_count;
    uint32_t download_count;
    uint64_t started_ns;  /* of the newest download */
    uint64_t served_ns;   /* time at which a reader last got a chunk */
    uint64_t missed_ns;   /* time at which a reader last asked for a queued piece */
    uint64_t demand_ns;   /* see note_demand() */
    size_t refused_bytes; /* of the first queued piece, if only the broker's memory is lacking */
    bool has_ticket;
    uint64_t ticket;
    uint64_t first_since_ns;
    uint64_t quick_until_ns; /* a shard that has waited for memory will soon wait again */
    size_t deferred_bytes;   /* downloads of this size or more stand back; 0: none does */
    struct io_timer timer;
    struct line_limit lines;
};

static void start_queued(struct remote_cache *cache);

static uint64_t now_ns(const struct remote_cache *cache)
{
    return io_now_ns(cache->shard->loop);
}

static void tick_within(struct remote_cache *cache, uint64_t delay_ns)
{
    uint64_t deadline_ns = now_ns(cache) + delay_ns;
    if (!io_timer_is_running(&cache->timer) || deadline_ns < cache->timer.deadline_ns) {
        io_timer_start(cache->shard->loop, &cache->timer, deadline_ns);
    }
}

static bool is_trailer(const struct piece *piece)
{
    return piece == &piece->object->trailer;
}

/* Returns the piece's position and size, in the form of a chunk. */
static struct archive_chunk range_of(const struct piece *piece)
{
    const struct archive_object *description = &piece->object->description;
    return is_trailer(piece) ? (struct archive_chunk){.position = description->batch_bytes,
                                                      .bytes = description->trailer_bytes}
                             : piece->object->content.trailer.chunks[piece->number];
}

static void move_to(struct list *list, struct piece *piece)
{
    list_remove(&piece->node);
    list_append(list, &piece->node);
}

static size_t held_bytes(const struct piece *piece)
{
    return piece->state == PIECE_LOADING || piece->state == PIECE_READY ? range_of(piece).bytes : 0;
}

/* Returns true when the piece will free its memory without the help of another. */
static bool is_busy(const struct piece *piece)
{
    return piece->state == PIECE_LOADING || (piece->state == PIECE_READY && !is_trailer(piece));
}

static void set_state(struct piece *piece, enum piece_state state)
{
    struct remote_cache *cache = piece->object->cache;
    cache->bytes -= held_bytes(piece);
    cache->busy_count -= is_busy(piece);
    piece->state = state;
    cache->bytes += held_bytes(piece);
    cache->busy_count += is_busy(piece);
    piece->since_ns = now_ns(cache);
    counter_set(&cache->shard->stats.remote_cache_bytes, cache->bytes);
}

/* ---- Eviction ---- */

static bool may_drop(const struct piece *piece, uint64_t unused_ns)
{
    return piece->state != PIECE_LOADING &&
           now_ns(piece->object->cache) - piece->used_ns >= unused_ns &&
           !(is_trailer(piece) && piece->object->present_count > 0);
}

static void drop(struct piece *piece)
{
    struct cached_object *object = piece->object;
    set_state(piece, PIECE_FAILED);
    list_remove(&piece->node);
    if (is_trailer(piece)) {
        map_take_bytes(&object->cache->objects, object->key, strlen(object->key));
        archive_trailer_free(&object->content.trailer);
        producer_aborts_free(&object->content.aborts);
        memory_free(object->chunks);
        memory_free(object);
    } else {
        object->chunks[piece->number] = NULL;
        object->present_count--;
        buf_release(piece->batches);
        memory_free(piece);
    }
}

static bool is_left(const struct piece *piece)
{
    return piece->used_ns + HOLD_NS <= piece->object->cache->demand_ns && may_drop(piece, 0);
}

/* A download that needs most of the cache would otherwise wait HOLD_NS for every small chunk that a
 * reader has left.  Loading that chunk again costs less. */
static bool yields_at_once(const struct piece *piece, size_t awaited_bytes)
{
    return awaited_bytes > piece->object->cache->bytes_max / 2 && !is_trailer(piece) &&
           !piece->is_awaited && held_bytes(piece) <= awaited_bytes / SMALLER_TIMES;
}

/* Returns true for a chunk that was read ahead, and whose reader waits for memory before it. */
static bool is_ahead_of_queue(const struct piece *piece)
{
    if (piece->was_asked || is_trailer(piece)) {
        return false;
    }
    list_for_each(&piece->object->cache->queued, node)
    {
        const struct piece *queued = container_of(node, struct piece, node);
        if (queued->is_awaited && queued->object->raft_group_id == piece->object->raft_group_id &&
            range_of(queued).end_offset < range_of(piece).end_offset) {
            return true;
        }
    }
    return false;
}

/* A reader of small objects would otherwise fill the cache with the trailers behind it.  A trailer
 * that was used in this turn stays, because its reader may still look at it. */
static bool is_passed_trailer(const struct piece *piece)
{
    return is_trailer(piece) && piece->object->is_passed && may_drop(piece, 1);
}

/* Returns false when nothing may be evicted.  awaited_bytes: of the download that needs the room; 0
 * when no reader waits for it. */
static bool evict_one(struct remote_cache *cache, size_t awaited_bytes)
{
    if (!list_is_empty(&cache->passed)) {
        drop(container_of(list_first(&cache->passed), struct piece, node));
        return true;
    }
    list_for_each(&cache->others, node)
    {
        struct piece *piece = container_of(node, struct piece, node);
        if (piece->state == PIECE_READY &&
            (is_left(piece) || is_ahead_of_queue(piece) || is_passed_trailer(piece) ||
             yields_at_once(piece, awaited_bytes))) {
            drop(piece);
            return true;
        }
    }
    return false;
}

/* ---- The memory of all shards ---- */

static struct archive_read_queue *shard_queue(const struct remote_cache *cache)
{
    return &cache->shard->broker->archive_read_queue;
}

static bool any_shard_waits(const struct remote_cache *cache)
{
    return shard_queue(cache)->first_ticket != shard_queue(cache)->next_ticket;
}

static bool is_first_shard(const struct remote_cache *cache)
{
    return cache->has_ticket && cache->ticket == shard_queue(cache)->first_ticket;
}

/* Returns true when the first shard is another, and would lack memory with these bytes taken. */
static bool must_yield(const struct remote_cache *cache, size_t bytes)
{
    const struct budget *budget = &cache->shard->broker->archive_memory[ARCHIVE_READ];
    size_t wanted_bytes = shard_queue(cache)->wanted_bytes;
    return wanted_bytes > 0 && !is_first_shard(cache) &&
           budget_used_bytes(budget) + bytes + wanted_bytes > budget->limit_bytes;
}

static void end_turn_of_shard(struct remote_cache *cache)
{
    cache->has_ticket = false;
    shard_queue(cache)->wanted_bytes = 0;
    shard_queue(cache)->first_ticket++;
}

/* Returns true when these bytes would not fit even with all caches empty. */
static bool needs_memory_of_responses(const struct remote_cache *cache, size_t bytes)
{
    struct broker *broker = cache->shard->broker;
    const struct budget *budget = &broker->archive_memory[ARCHIVE_READ];
    size_t cached_bytes = 0;
    for (uint32_t i = 0; i < broker_shard_count(broker); i++) {
        cached_bytes += counter_read(&broker_shard_at(broker, i)->stats.remote_cache_bytes);
    }
    size_t used_bytes = budget_used_bytes(budget);
    return used_bytes > cached_bytes && used_bytes - cached_bytes + bytes > budget->limit_bytes;
}

static bool is_deferred(const struct remote_cache *cache, size_t bytes)
{
    return cache->deferred_bytes > 0 && bytes >= cache->deferred_bytes;
}

/* A consumer that does not read its response must not hold up the readers of other partitions.
 * After IDLE_NS the download gets another turn, in case ever new responses keep it out. */
static void update_deferral(struct remote_cache *cache)
{
    uint64_t waited_ns = now_ns(cache) - cache->first_since_ns;
    size_t wanted_bytes = is_first_shard(cache) ? shard_queue(cache)->wanted_bytes : 0;
    if (wanted_bytes > 0 && waited_ns >= HOLD_NS &&
        needs_memory_of_responses(cache, wanted_bytes)) {
        cache->deferred_bytes = wanted_bytes;
        end_turn_of_shard(cache);
    } else if (cache->deferred_bytes > 0 &&
               (waited_ns >= IDLE_NS || !needs_memory_of_responses(cache, cache->deferred_bytes))) {
        cache->deferred_bytes = 0;
    }
}

/* A shard keeps its ticket until it is first, even if it needs no memory by then. */
static void update_ticket(struct remote_cache *cache)
{
    if (cache->refused_bytes > 0 && !cache->has_ticket) {
        cache->has_ticket = true;
        cache->ticket = shard_queue(cache)->next_ticket++;
    }
    if (is_first_shard(cache) && cache->refused_bytes > 0) {
        if (atomic_exchange(&shard_queue(cache)->wanted_bytes, cache->refused_bytes) == 0) {
            cache->first_since_ns = now_ns(cache);
        }
    } else if (is_first_shard(cache)) {
        end_turn_of_shard(cache);
    }
}

/* Returns NULL when there is no room.  An idle cache takes a piece of any size.  Responses may
 * still hold evicted chunks, which archive_buf_new() counts. */
static struct buf *make_room(struct remote_cache *cache, size_t bytes, bool is_awaited)
{
    size_t awaited_bytes = is_awaited ? bytes : 0;
    while (cache->bytes + bytes > cache->bytes_max && evict_one(cache, awaited_bytes)) {
    }
    if (cache->bytes + bytes > cache->bytes_max && cache->busy_count > 0) {
        return NULL;
    }
    struct buf *buf;
    do {
        buf = must_yield(cache, bytes) ? NULL : archive_buf_new(cache->shard, ARCHIVE_READ, bytes);
    } while (buf == NULL && evict_one(cache, awaited_bytes));
    if (buf == NULL) {
        cache->refused_bytes = bytes;
        tick_within(cache, QUICK_TICK_NS); /* a response frees its memory without notice */
    } else if (is_first_shard(cache)) {
        end_turn_of_shard(cache);
    }
    return buf;
}

/* ---- Downloads ---- */

static struct partition *running_partition(const struct remote_cache *cache, uint64_t raft_group_id)
{
    struct partition *partition = partition_find(cache->shard, raft_group_id);
    return partition != NULL && partition_shows_log(partition) && !cache->shard->is_closing
               ? partition
               : NULL;
}

/* Resumes the waits of a group, or all with 0.  They may use the cache at once. */
static void wake(struct remote_cache *cache, uint64_t raft_group_id)
{
    struct partition *partition = running_partition(cache, raft_group_id);
    if (partition != NULL) {
        partition_wake_fetches(partition);
    }
    struct list waits;
    struct list_node *node;
    list_init_from(&waits, &cache->waits);
    while ((node = list_take_first(&waits)) != NULL) {
        struct remote_wait *wait = container_of(node, struct remote_wait, node);
        if (raft_group_id == 0 || wait->raft_group_id == raft_group_id) {
            wait->resume(wait, running_partition(cache, wait->raft_group_id));
        } else {
            list_append(&cache->waits, node);
        }
    }
}

/* Stays silent about an object that retention has removed meanwhile. */
static void report(struct piece *piece, const char *problem)
{
    const struct cached_object *object = piece->object;
    struct remote_cache *cache = object->cache;
    const struct partition *partition = running_partition(cache, object->raft_group_id);
    piece->has_failed = true;
    if (partition == NULL ||
        partition_log_start(partition) >= (uint64_t)object->description.end_offset) {
        return;
    }
    counter_add(&cache->shard->stats.remote_read_errors, 1);
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, object->key, strlen(object->key));
    uint64_t suppressed = 0;
    if (line_limit_allows_source(&cache->lines, now_ns(cache), source, &suppressed)) {
        trace_error("cannot read offsets %" PRId64 " to %" PRId64 " of %s-%" PRIu32
                    " from the archive, and their consumers wait: %s (object %s)",
                    object->description.first_offset, object->description.end_offset - 1,
                    partition->spec.topic, partition->spec.partition, problem, object->key);
    }
}

/* Turns the transactions into the form that local reads use. */
static void take_aborts(struct remote_object *content)
{
    struct archive_trailer *trailer = &content->trailer;
    size_t count = trailer->transaction_count;
    struct producer_abort *entries = memory_allocate(count * sizeof *entries);
    int64_t stable_offset = INT64_MAX;
    for (size_t i = count; i-- > 0;) {
        const struct archive_transaction *from = &trailer->transactions[i];
        entries[i] = (struct producer_abort){from->producer_id, from->first_offset,
                                             from->marker_offset, stable_offset};
        stable_offset = from->first_offset < stable_offset ? from->first_offset : stable_offset;
    }
    content->aborts = (struct producer_aborts){entries, count, count};
    memory_free(trailer->transactions);
    trailer->transactions = NULL;
    trailer->transaction_count = 0;
}

/* Returns NULL when the piece has taken the bytes, or else what is wrong with them. */
static const char *take(struct piece *piece, struct buf *body)
{
    struct cached_object *object = piece->object;
    struct archive_trailer *trailer = &object->content.trailer;
    if (!is_trailer(piece)) {
        const char *problem =
            archive_chunk_check(&trailer->chunks[piece->number], body->data, body->length_bytes);
        piece->batches = problem == NULL ? buf_reference(body) : NULL;
        return problem;
    }
    const char *problem =
        archive_trailer_decode(trailer, &object->description, body->data, body->length_bytes);
    if (problem == NULL) {
        object->chunks = memory_allocate_zeroed(trailer->chunk_count * sizeof(struct piece *));
        take_aborts(&object->content);
    }
    return problem;
}

static void downloaded(struct io_store_request *request)
{
    struct download *download = container_of(request, struct download, request);
    struct piece *piece = download->piece;
    struct remote_cache *cache = piece->object->cache;
    uint64_t raft_group_id = piece->object->raft_group_id;
    const char *problem = request->result == IO_STORE_OK        ? take(piece, request->body)
                          : request->result == IO_STORE_MISSING ? "the archive has lost the object"
                                                                : request->error;
    if (problem == NULL) {
        counter_add(&cache->shard->stats.remote_read_bytes, range_of(piece).bytes);
    } else if (request->result != IO_STORE_CANCELLED) {
        report(piece, problem);
    }
    set_state(piece, problem == NULL ? PIECE_READY : PIECE_FAILED);
    piece->used_ns = now_ns(cache);
    move_to(&cache->others, piece);
    buf_release(request->body);
    memory_free(download);
    cache->download_count--;
    start_queued(cache);
    wake(cache, raft_group_id);
}

/* Returns NULL when no download waits for its start, but for deferred ones. */
static struct piece *first_queued(const struct remote_cache *cache)
{
    list_for_each(&cache->queued, node)
    {
        struct piece *piece = container_of(node, struct piece, node);
        if (!is_deferred(cache, range_of(piece).bytes)) {
            return piece;
        }
    }
    return NULL;
}

static void start_queued(struct remote_cache *cache)
{
    struct piece *piece;
    cache->refused_bytes = 0;
    while ((piece = first_queued(cache)) != NULL && cache->download_count < DOWNLOADS_MAX &&
           !cache->shard->is_closing) {
        const struct archive_chunk range = range_of(piece);
        if (cache->shard->store == NULL) {
            report(piece, "this broker has no archive_url");
            set_state(piece, PIECE_FAILED);
            move_to(&cache->others, piece);
            continue;
        }
        struct buf *body = make_room(cache, range.bytes, piece->is_awaited);
        if (body == NULL) {
            return;
        }
        struct download *download = memory_allocate(sizeof *download);
        *download = (struct download){.request = {.operation = IO_STORE_GET,
                                                  .position = range.position,
                                                  .length_bytes = range.bytes,
                                                  .body = body,
                                                  .done = downloaded},
                                      .piece = piece};
        memcpy(download->request.key, piece->object->key, ARCHIVE_KEY_BYTES);
        cache->download_count++;
        cache->started_ns = now_ns(cache);
        set_state(piece, PIECE_LOADING);
        move_to(&cache->others, piece);
        io_store_submit(cache->shard->store, &download->request);
    }
}

/* ---- Time ---- */

/* A piece in the queue is late only when its reader asks in vain while the whole queue stands
 * still. Other readers that work through their chunks excuse that for a while. */
static bool is_late(const struct piece *piece)
{
    const struct remote_cache *cache = piece->object->cache;
    if (piece->state != PIECE_QUEUED) {
        return piece->state == PIECE_LOADING && now_ns(cache) - piece->since_ns >= SLOW_NS;
    }
    uint64_t still_since_ns =
        piece->since_ns > cache->started_ns ? piece->since_ns : cache->started_ns;
    bool serves_others = piece->used_ns < cache->served_ns + SLOW_NS;
    return piece->used_ns >= still_since_ns + (serves_others ? STARVED_NS : SLOW_NS);
}

static void report_late(struct list *list, const char *problem)
{
    list_for_each(list, node)
    {
        struct piece *piece = container_of(node, struct piece, node);
        if (!piece->has_failed && is_late(piece)) {
            report(piece, problem);
        }
    }
}

static void drop_unused(struct list *list, uint64_t unused_ns)
{
    list_for_each(list, node)
    {
        struct piece *piece = container_of(node, struct piece, node);
        if (may_drop(piece, unused_ns)) {
            drop(piece);
        }
    }
}

/* A reader may come back for a piece that it has not passed, however slowly it works. */
static void drop_forgotten(struct remote_cache *cache)
{
    list_for_each(&cache->others, node)
    {
        struct piece *piece = container_of(node, struct piece, node);
        bool is_unread = piece->state == PIECE_READY && !is_passed_trailer(piece);
        if (may_drop(piece, is_unread ? UNREAD_NS : IDLE_NS)) {
            drop(piece);
        }
    }
}

/* Notes up to when readers have demanded memory.  This happens between turns, so that a fetch has
 * renewed all its chunks before its own misses count.  A fetch that still waits is woken, and asks
 * again before the next tick. */
static void note_demand(struct remote_cache *cache)
{
    uint64_t until_ns = cache->missed_ns + TICK_NS;
    cache->demand_ns = until_ns > now_ns(cache) || must_yield(cache, 0) ? now_ns(cache) : until_ns;
    list_for_each(&cache->queued, node)
    {
        const struct piece *piece = container_of(node, struct piece, node);
        struct partition *partition = running_partition(cache, piece->object->raft_group_id);
        if (partition != NULL) {
            partition_wake_fetches(partition);
        }
    }
}

/* Waking all waits also covers those whose piece was dropped, or whose replica has stopped. */
static void tick(struct io_timer *timer)
{
    struct remote_cache *cache = container_of(timer, struct remote_cache, timer);
    report_late(&cache->others, "the archive is slow to answer");
    report_late(&cache->queued,
                "other downloads are slow, or slow consumers hold archive_memory_bytes");
    drop_unused(&cache->queued, IDLE_NS);
    drop_unused(&cache->passed, IDLE_NS);
    drop_forgotten(cache);
    note_demand(cache);
    if (any_shard_waits(cache)) {
        cache->quick_until_ns = now_ns(cache) + HOLD_NS;
    }
    update_deferral(cache);
    while (must_yield(cache, 0) && evict_one(cache, shard_queue(cache)->wanted_bytes)) {
    }
    start_queued(cache);
    update_ticket(cache);
    wake(cache, 0);
    if (cache->objects.count > 0 || cache->has_ticket) {
        tick_within(cache, now_ns(cache) < cache->quick_until_ns ? QUICK_TICK_NS : TICK_NS);
    }
}

/* ---- Lookups ---- */

static struct remote_cache *cache_of(struct broker_shard *shard)
{
    if (shard->remote_cache == NULL) {
        struct remote_cache *cache = memory_allocate_zeroed(sizeof *cache);
        cache->shard = shard;
        /* A sixteenth would leave a single reader no read-ahead.  archive_buf_new() bounds the sum.
         */
        uint32_t shards = broker_shard_count(shard->broker);
        cache->bytes_max = archive_memory_limit(shard, ARCHIVE_READ) / (shards < 4 ? shards : 4);
        map_init(&cache->objects);
        list_init(&cache->queued);
        list_init(&cache->passed);
        list_init(&cache->others);
        list_init(&cache->waits);
        io_timer_init(&cache->timer, tick);
        shard->remote_cache = cache;
    }
    return shard->remote_cache;
}

static void enqueue(struct piece *piece, struct cached_object *object, uint32_t number)
{
    struct remote_cache *cache = object->cache;
    *piece = (struct piece){
        .object = object, .number = number, .state = PIECE_QUEUED, .since_ns = now_ns(cache)};
    list_append(&cache->queued, &piece->node);
    tick_within(cache, TICK_NS);
}

static void note_request(struct piece *piece)
{
    struct remote_cache *cache = piece->object->cache;
    piece->was_asked = true;
    piece->is_awaited = piece->state != PIECE_READY;
    if (piece->state == PIECE_READY && !is_trailer(piece)) {
        cache->served_ns = now_ns(cache);
    } else if (piece->state == PIECE_QUEUED) {
        cache->missed_ns = now_ns(cache);
        if (now_ns(cache) - cache->demand_ns > TICK_NS) {
            tick_within(cache, 0);
        }
    }
}

/* is_new: the caller has just queued the piece.  Reading ahead holds no piece while a download
 * waits for memory, because the reader may need that download to get here. */
static enum read_outcome use(struct piece *piece, enum remote_need need, bool is_new)
{
    struct remote_cache *cache = piece->object->cache;
    if (piece->state == PIECE_READY && need == REMOTE_AHEAD &&
        (!list_is_empty(&cache->queued) || any_shard_waits(cache))) {
        return READ_DATA;
    }
    piece->used_ns = now_ns(cache);
    if (need == REMOTE_NOW) {
        note_request(piece);
    }
    if (piece->state == PIECE_READY) {
        move_to(&cache->others, piece);
        return READ_DATA;
    }
    if (piece->state == PIECE_FAILED && need == REMOTE_NOW &&
        now_ns(cache) - piece->since_ns >= RETRY_NS) {
        set_state(piece, PIECE_QUEUED);
        move_to(&cache->queued, piece);
        start_queued(cache);
    } else if (is_new && first_queued(cache) == piece) {
        start_queued(cache);
    }
    enum read_outcome outcome = piece->has_failed ? READ_UNREACHABLE : READ_DOWNLOADING;
    if (is_new && need == REMOTE_AHEAD && piece->state == PIECE_QUEUED) {
        drop(piece);
    }
    return outcome;
}

enum read_outcome remote_cache_object(const struct partition *partition,
                                      const struct archive_entry *entry, enum remote_need need,
                                      struct remote_object **object)
{
    struct remote_cache *cache = cache_of(partition->shard);
    const struct archive_folder folder = partition_tier_folder(partition);
    char key[ARCHIVE_KEY_BYTES] = "";
    archive_key(key, &folder, &entry->object);
    struct cached_object *found = map_get_bytes(&cache->objects, key, strlen(key));
    bool is_new = found == NULL;
    if (is_new) {
        found = memory_allocate(sizeof *found);
        *found = (struct cached_object){.cache = cache,
                                        .raft_group_id = partition->spec.raft_group_id,
                                        .description = entry->object};
        memcpy(found->key, key, sizeof key);
        map_put_bytes(&cache->objects, found->key, strlen(key), found);
        enqueue(&found->trailer, found, 0);
    }
    *object = &found->content;
    return use(&found->trailer, need, is_new);
}

enum read_outcome remote_cache_chunk(struct remote_object *object, uint32_t number,
                                     enum remote_need need, struct buf **batches)
{
    struct cached_object *cached = container_of(object, struct cached_object, content);
    require(cached->trailer.state == PIECE_READY && number < object->trailer.chunk_count);
    struct piece *piece = cached->chunks[number];
    bool is_new = piece == NULL;
    if (is_new) {
        piece = cached->chunks[number] = memory_allocate(sizeof *piece);
        cached->present_count++;
        enqueue(piece, cached, number);
    }
    cached->is_passed = false;
    *batches = piece->batches;
    return use(piece, need, is_new);
}

void remote_cache_pass(struct remote_object *object, uint32_t number)
{
    struct cached_object *cached = container_of(object, struct cached_object, content);
    require(cached->chunks[number] != NULL && cached->chunks[number]->state == PIECE_READY);
    struct remote_cache *cache = cached->cache;
    move_to(&cache->passed, cached->chunks[number]);
    cached->is_passed = number + 1 == object->trailer.chunk_count;
    if (!list_is_empty(&cache->queued)) {
        tick_within(cache, 0);
    }
}

void remote_cache_await(const struct partition *partition, struct remote_wait *wait)
{
    wait->shard = partition->shard;
    wait->raft_group_id = partition->spec.raft_group_id;
    list_append(&partition->shard->remote_cache->waits, &wait->node);
}

/* ---- The service ---- */

/* The store cancels the downloads, and keeps the shard until they have ended. */
static bool is_idle(const struct broker_shard *shard)
{
    return shard->remote_cache == NULL || list_is_empty(&shard->remote_cache->waits);
}

static void free_cache(struct broker_shard *shard)
{
    struct remote_cache *cache = shard->remote_cache;
    if (cache == NULL) {
        return;
    }
    io_timer_stop(shard->loop, &cache->timer);
    drop_unused(&cache->queued, 0);
    drop_unused(&cache->passed, 0);
    drop_unused(&cache->others, 0);
    drop_unused(&cache->others, 0); /* the trailers whose chunks stood behind them */
    map_free(&cache->objects);
    memory_free(cache);
    shard->remote_cache = NULL;
}

const struct shard_service remote_cache_service = {.is_idle = is_idle, .free = free_cache};
