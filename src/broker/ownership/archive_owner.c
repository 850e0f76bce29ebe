/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_owner.c -- see archive_owner.h.
 *
 * A check lists the markers and judges them.  The controller leader then takes at most one step:
 * it stores the claim's marker, deletes an old marker, or proposes the next claim.
 */
#include "broker/ownership/archive_owner.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/controller/founding.h"
#include "broker/state/broker_process.h"
#include "broker/state/broker_shard.h"
#include "cluster/archive_claim.h"
#include "io/store.h"

#define TICK_NS (250 * NS_PER_MS)
#define RETRY_NS (2 * NS_PER_SECOND) /* after a request that has failed */
/* A verdict allows deletions for two pauses and this time, from the start of its listing. */
#define VERDICT_MARGIN_NS (10 * NS_PER_SECOND)
#define CHECKS_A_RENEWAL 10
#define REFUSALS_MAX 10 /* each doubles the pause: a bucket may protect young objects */
/* The previous owner may renew its claim until it sees the new marker. */
#define TAKEOVER_EPOCHS 1000000

struct archive_owner {
    struct broker_shard *shard;
    struct io_store_request request;
    struct buf_slice content; /* of every marker */
    bool is_busy;             /* with a request or a proposal */
    bool is_leader;           /* of the controller, when the check began */
    uint64_t listing_ns;      /* when the check began */
    uint64_t verdict_ns;      /* the same for the published verdict */
    uint64_t check_ns;
    uint64_t renewal_ns;
    uint64_t deletion_ns;
    uint32_t refusals;                   /* of deletions, in a row */
    struct archive_claimed_record claim; /* when the check began */
    struct io_store_page *page;          /* NULL outside a listing */
    struct archive_markers markers;
    int64_t seen_epoch; /* the highest in any listing */
    enum archive_ownership reported;
    struct line_limit lines;
};

static void begin_check(struct archive_owner *owner);

/* ---- The verdict ---- */

enum archive_ownership archive_ownership(const struct broker_shard *shard)
{
    return atomic_load(&shard->broker->archive_ownership);
}

enum archive_ownership archive_reported_ownership(const struct broker_shard *shard)
{
    return shard->archive_owner != NULL ? shard->archive_owner->reported : ARCHIVE_UNCLAIMED;
}

/* The archive's id comes from the cluster's founding, so a copy from before the first claim finds
 * the markers too. */
static struct archive_claimed_record present_claim(const struct broker_shard *shard)
{
    struct archive_claimed_record claim = cluster_archive_claim(shard->metadata);
    const struct data_directory_founder *founders = NULL;
    if (claim.epoch == 0 && founding_founders(shard->founding, &founders) > 0) {
        claim.archive_id = founders[0].directory_id;
    }
    return claim;
}

static uint64_t check_pause_ns(const struct broker_shard *shard)
{
    return shard->config->retention_check_ms * NS_PER_MS;
}

static bool has_expired(const struct archive_owner *owner, enum archive_ownership verdict)
{
    uint64_t age_ns = io_now_ns(owner->shard->loop) - owner->verdict_ns;
    return archive_ownership_allows_deletion(verdict) &&
           age_ns > 2 * check_pause_ns(owner->shard) + VERDICT_MARGIN_NS;
}

static void publish(struct archive_owner *owner, enum archive_ownership verdict)
{
    struct broker_shard *shard = owner->shard;
    owner->verdict_ns = owner->listing_ns;
    verdict = has_expired(owner, verdict) ? ARCHIVE_UNPROVEN : verdict;
    atomic_store(&shard->broker->archive_ownership, verdict);
    verdict = verdict == ARCHIVE_FENCED && !owner->is_leader ? ARCHIVE_UNPROVEN : verdict;
    if (verdict != owner->reported && archive_ownership_is_lost(verdict)) {
        trace_warn("this cluster does not own the archive %s: %s; it deletes nothing there, and "
                   "tiered topics stay on the disks: see flotilla archive claim --help",
                   shard->config->archive_url,
                   verdict == ARCHIVE_FENCED
                       ? "a copy of the cluster, or a later state of it, has claimed the archive"
                       : "the cluster's marker is missing, and archive_url must name the same "
                         "place on all brokers");
    }
    owner->reported = verdict;
    counter_set(&shard->stats.archive_is_not_owned, archive_ownership_is_lost(verdict));
}

/* ---- Requests ---- */

static void submit(struct archive_owner *owner)
{
    owner->is_busy = true;
    io_store_submit(owner->shard->store, &owner->request);
}

static struct archive_owner *end_request(struct io_store_request *request)
{
    struct archive_owner *owner = container_of(request, struct archive_owner, request);
    owner->is_busy = false;
    return owner;
}

static void retry_soon(struct archive_owner *owner)
{
    uint64_t now_ns = io_now_ns(owner->shard->loop);
    uint64_t suppressed = 0;
    owner->check_ns = now_ns + RETRY_NS < owner->check_ns ? now_ns + RETRY_NS : owner->check_ns;
    if (owner->request.result != IO_STORE_CANCELLED &&
        line_limit_allows_source(&owner->lines, now_ns, LINE_LIMIT_SOURCE, &suppressed)) {
        trace_warn("the check of the archive's owner has failed: %s; the broker tries again",
                   owner->request.error);
    }
}

/* ---- The steps of the controller leader ---- */

static struct archive_claimed_record next_claim(const struct broker_shard *shard)
{
    struct archive_claimed_record claim = present_claim(shard);
    claim.epoch++;
    claim.previous_token = claim.token;
    claim.token = (int64_t)(io_random(shard->loop) | 1);
    return claim;
}

void archive_owner_write_takeover(struct broker_shard *shard, struct wire_writer *record)
{
    struct archive_claimed_record claim = next_claim(shard);
    int64_t seen_epoch = shard->archive_owner->seen_epoch;
    claim.epoch = (seen_epoch > claim.epoch ? seen_epoch : claim.epoch) + TAKEOVER_EPOCHS;
    claim.previous_token = 0;
    cluster_archive_claim_write(record, &claim);
}

static void proposed(void *context, enum wire_error error, const struct cluster_change *change)
{
    struct archive_owner *owner = context;
    (void)change;
    owner->is_busy = false;
    if (error == WIRE_ERROR_NONE) {
        owner->renewal_ns =
            io_now_ns(owner->shard->loop) + CHECKS_A_RENEWAL * check_pause_ns(owner->shard);
        begin_check(owner);
    }
}

static void propose_claim(struct archive_owner *owner)
{
    const struct archive_claimed_record claim = next_claim(owner->shard);
    struct wire_writer record;
    wire_writer_init(&record, sizeof claim);
    cluster_archive_claim_write(&record, &claim);
    owner->is_busy = true;
    controller_propose(owner->shard, &record, proposed, owner);
}

static void marker_deleted(struct io_store_request *request)
{
    struct archive_owner *owner = end_request(request);
    const struct broker_shard *shard = owner->shard;
    if (request->result == IO_STORE_REFUSED) {
        owner->refusals += owner->refusals < REFUSALS_MAX;
        owner->deletion_ns = io_now_ns(shard->loop) + (check_pause_ns(shard) << owner->refusals);
    } else if (request->result == IO_STORE_OK) {
        owner->refusals = 0;
    }
}

static void marker_stored(struct io_store_request *request)
{
    struct archive_owner *owner = end_request(request);
    if (request->result == IO_STORE_OK) {
        owner->check_ns = 0;
    } else {
        retry_soon(owner);
    }
}

static void change_marker(struct archive_owner *owner, enum io_store_operation operation,
                          struct archive_marker marker)
{
    owner->request = (struct io_store_request){.operation = operation,
                                               .slices = &owner->content,
                                               .slice_count = operation == IO_STORE_PUT,
                                               .done = operation == IO_STORE_PUT ? marker_stored
                                                                                 : marker_deleted};
    archive_marker_key(owner->request.key, &owner->shard->cluster_id, &owner->claim.archive_id,
                       marker);
    submit(owner);
}

static void take_step(struct archive_owner *owner)
{
    const struct archive_claimed_record *claim = &owner->claim;
    if (owner->markers.newest.epoch < claim->epoch) {
        change_marker(owner, IO_STORE_PUT, (struct archive_marker){claim->epoch, claim->token});
    } else if (claim->previous_token == 0 || io_now_ns(owner->shard->loop) >= owner->renewal_ns) {
        propose_claim(owner);
    } else if (owner->markers.oldest.epoch < claim->epoch - 1 &&
               io_now_ns(owner->shard->loop) >= owner->deletion_ns) {
        change_marker(owner, IO_STORE_DELETE, owner->markers.oldest);
    }
}

/* ---- A check ---- */

static bool has_newer_claim(const struct archive_owner *owner)
{
    return cluster_archive_claim(owner->shard->metadata).epoch != owner->claim.epoch;
}

static void judge(struct archive_owner *owner)
{
    enum archive_ownership verdict = archive_markers_judge(&owner->markers, &owner->claim);
    if (owner->markers.newest.epoch > owner->seen_epoch) {
        owner->seen_epoch = owner->markers.newest.epoch;
    }
    owner->is_leader = owner->is_leader && controller_takes_requests(owner->shard);
    if (has_newer_claim(owner)) {
        if (verdict == ARCHIVE_OWNED) {
            publish(owner, verdict);
        }
        return; /* the next tick checks again */
    }
    publish(owner, verdict);
    if (owner->is_leader && !archive_ownership_is_lost(verdict)) {
        take_step(owner);
    }
}

static void list_page(struct archive_owner *owner);

static void page_listed(struct io_store_request *request)
{
    struct archive_owner *owner = end_request(request);
    memory_free(owner->page);
    owner->page = NULL;
    if (request->result != IO_STORE_OK) {
        if (!archive_ownership_is_lost(archive_ownership(owner->shard))) {
            publish(owner, ARCHIVE_UNPROVEN);
        }
        retry_soon(owner);
        return;
    }
    for (uint32_t i = 0; i < request->page->count; i++) {
        archive_markers_add(&owner->markers, request->page->entries[i].key);
    }
    if (request->page->cursor[0] != '\0') {
        owner->page = request->page;
        list_page(owner);
    } else {
        memory_free(request->page);
        judge(owner);
    }
}

static void list_page(struct archive_owner *owner)
{
    owner->request =
        (struct io_store_request){.operation = IO_STORE_LIST,
                                  .cursor = owner->page != NULL ? owner->page->cursor : NULL,
                                  .done = page_listed};
    archive_marker_prefix(owner->request.key, &owner->shard->cluster_id, &owner->claim.archive_id);
    submit(owner);
}

static void begin_check(struct archive_owner *owner)
{
    struct broker_shard *shard = owner->shard;
    owner->claim = present_claim(shard);
    owner->is_leader = controller_takes_requests(shard);
    owner->renewal_ns = owner->is_leader ? owner->renewal_ns : 0; /* a new leader renews at once */
    owner->markers = (struct archive_markers){0};
    owner->listing_ns = io_now_ns(shard->loop);
    owner->check_ns = owner->listing_ns + check_pause_ns(shard);
    list_page(owner);
}

/* ---- The service ---- */

static void tick(struct broker_shard *shard)
{
    struct archive_owner *owner = shard->archive_owner;
    if (has_expired(owner, archive_ownership(shard))) {
        publish(owner, ARCHIVE_UNPROVEN);
        trace_warn("the check of the archive's owner has failed: it takes too long; the broker "
                   "deletes nothing meanwhile");
    }
    if (owner->is_busy || !shard->metadata_is_loaded) {
        return;
    }
    bool is_leader = controller_takes_requests(shard);
    bool may_claim = is_leader && owner->reported == ARCHIVE_UNCLAIMED;
    if (io_now_ns(shard->loop) >= owner->check_ns || has_newer_claim(owner) ||
        is_leader != owner->is_leader || may_claim) {
        begin_check(owner);
    }
}

static uint64_t next_tick_ns(const struct broker_shard *shard)
{
    uint64_t pause_ns = shard->archive_owner != NULL ? check_pause_ns(shard) : 0;
    return pause_ns < TICK_NS ? pause_ns : TICK_NS;
}

static void make(struct broker_shard *shard)
{
    static const uint8_t text[] =
        "The newest marker here names the cluster that owns the archive.\n";
    if (shard->store != NULL) {
        shard->archive_owner = memory_allocate_zeroed(sizeof *shard->archive_owner);
        shard->archive_owner->shard = shard;
        shard->archive_owner->content = (struct buf_slice){NULL, text, sizeof text - 1};
    }
}

static bool is_idle(const struct broker_shard *shard)
{
    return shard->archive_owner == NULL || !shard->archive_owner->is_busy;
}

static void release(struct broker_shard *shard)
{
    memory_free(shard->archive_owner);
}

const struct shard_service archive_owner_service = {
    .name = "archive_owner",
    .is_for_shard_0 = true,
    .make = make,
    .tick = tick,
    .next_tick_ns = next_tick_ns,
    .is_idle = is_idle,
    .free = release,
};
