/* SPDX-License-Identifier: Apache-2.0
 *
 * commit_checkpoint.c -- see commit_checkpoint.h.
 *
 * A flush only puts its group's slot into a list.  The positions are read when the pages are
 * written, so a busy group costs no more than a quiet one.
 */
#include "replica/commit_checkpoint.h"

#include "base/array.h"
#include "base/memory.h"
#include "replica/group_vote.h"
#include "replica/manager.h"

#include <errno.h>
#include <string.h>

#define WRITE_PAUSE_NS 100000000ull

enum confirmation { UNCONFIRMED, CONFIRMING, CONFIRMED };

struct commit_checkpoint_slot {
    struct list_node node; /* in the list `unused`, `changed` or `syncing` */
    struct commit_checkpoint_entry entry;
    struct replica_group *group; /* NULL: the replica does not run */
    uint32_t page;
    enum confirmation confirmation;
};

struct page {
    struct commit_checkpoint_slot slots[COMMIT_CHECKPOINT_PAGE_ENTRIES];
    bool is_dirty;
};

/* A copy of a dirty page, for the worker thread. */
struct page_image {
    uint32_t page;
    uint8_t bytes[COMMIT_CHECKPOINT_PAGE_BYTES];
};

struct commit_checkpoint {
    struct replica_manager *manager;
    struct io_file *file; /* NULL: nothing is stored */
    struct page **pages;
    uint32_t page_count;
    uint32_t page_capacity;
    struct map slots; /* by group id */
    struct list unused;
    struct list changed;
    struct list syncing; /* slots that the running work confirms */
    bool is_dirty;
    bool needs_sync;
    bool is_finishing; /* every write is synced from now on */
    struct io_timer timer;
    uint64_t next_write_ns;

    struct io_work work;
    struct page_image *images; /* NULL: no work runs */
    uint32_t image_count;
    bool syncs;
    int write_result;
    int sync_result;
};

/* ---- Slots ---- */

static struct page *add_page(struct commit_checkpoint *checkpoint)
{
    struct page *page = memory_allocate_zeroed(sizeof *page);
    for (uint32_t i = 0; i < COMMIT_CHECKPOINT_PAGE_ENTRIES; i++) {
        page->slots[i].page = checkpoint->page_count;
        list_node_init(&page->slots[i].node);
        list_append(&checkpoint->unused, &page->slots[i].node);
    }
    // NOLINTNEXTLINE(bugprone-sizeof-expression): the elements are pointers
    array_reserve(checkpoint->pages, checkpoint->page_capacity, checkpoint->page_count + 1);
    checkpoint->pages[checkpoint->page_count++] = page;
    return page;
}

static void schedule(struct commit_checkpoint *checkpoint)
{
    checkpoint->is_dirty = checkpoint->file != NULL;
    if (checkpoint->is_dirty && checkpoint->images == NULL &&
        !io_timer_is_running(&checkpoint->timer)) {
        io_timer_start(checkpoint->manager->loop, &checkpoint->timer, checkpoint->next_write_ns);
    }
}

static void note_change(struct commit_checkpoint *checkpoint, struct commit_checkpoint_slot *slot)
{
    if (!list_is_linked(&slot->node)) {
        list_append(&checkpoint->changed, &slot->node);
        schedule(checkpoint);
    }
}

/* Reads the positions of the slot's group.  The leader of a term never truncates entries of this
 * term, so these count before they are committed. */
static void take_positions(struct commit_checkpoint *checkpoint,
                           struct commit_checkpoint_slot *slot)
{
    const struct replica_group *group = slot->group;
    struct log_durable *durable = &slot->entry.durable;
    checkpoint->pages[slot->page]->is_dirty = true;
    if (group == NULL || group->is_installing) {
        return;
    }
    uint64_t saved = raft_saved_index(group->raft);
    uint64_t commit = raft_commit_index(group->raft);
    uint64_t term = 0;
    commit = commit > durable->commit_index ? commit : durable->commit_index;
    commit = commit < saved ? commit : saved;
    if (!raft_term_at(group->raft, saved, &term) || term != group->saved_term) {
        saved = commit;
    }
    uint64_t snapshot = group->snapshot_index < commit ? group->snapshot_index : commit;
    checkpoint->needs_sync |= commit < durable->commit_index ||
                              snapshot < slot->entry.snapshot_index ||
                              (group->saved_term == durable->term && saved < durable->saved_index);
    const struct replica_manager_options *options = &checkpoint->manager->options;
    bool is_only_voter = replica_group_is_only_voter(group) &&
                         options->may_mark_only_voters != NULL &&
                         options->may_mark_only_voters(options->owner);
    checkpoint->needs_sync |= is_only_voter != slot->entry.is_only_voter;
    slot->entry.is_only_voter = is_only_voter;
    slot->entry.snapshot_index = snapshot;
    *durable = (struct log_durable){
        .term = group->saved_term, .commit_index = commit, .saved_index = saved};
}

/* ---- Writing ---- */

static void write_pages(struct io_work *work)
{
    struct commit_checkpoint *checkpoint = container_of(work, struct commit_checkpoint, work);
    const struct replica_manager *manager = checkpoint->manager;
    int result = 0;
    for (uint32_t i = 0; result == 0 && i < checkpoint->image_count; i++) {
        const struct page_image *image = &checkpoint->images[i];
        uint64_t position =
            commit_checkpoint_page_position(manager->shard, manager->shard_count, image->page);
        result = io_file_write(checkpoint->file, position, image->bytes, sizeof image->bytes);
    }
    checkpoint->write_result = result;
    checkpoint->sync_result = result == 0 && checkpoint->syncs ? io_file_sync(checkpoint->file) : 0;
}

/* Ends the wait of the slots that the work has synced, or lets them wait for the next work. */
static void release_syncing(struct commit_checkpoint *checkpoint, bool is_synced)
{
    struct list_node *node;
    while ((node = list_take_first(&checkpoint->syncing)) != NULL) {
        struct commit_checkpoint_slot *slot =
            container_of(node, struct commit_checkpoint_slot, node);
        note_change(checkpoint, slot); /* the group may have saved more meanwhile */
        if (is_synced && slot->group->state == GROUP_RUNNING) {
            slot->confirmation = CONFIRMED;
            replica_group_check_joined(slot->group);
        }
    }
}

/* A full disk only delays the checkpoint.  Every other failure ends the process. */
static void pages_written(struct io_work *work)
{
    struct commit_checkpoint *checkpoint = container_of(work, struct commit_checkpoint, work);
    struct replica_manager *manager = checkpoint->manager;
    bool is_full = checkpoint->write_result == -ENOSPC || checkpoint->write_result == -EDQUOT;
    int result = checkpoint->write_result < 0 ? checkpoint->write_result : checkpoint->sync_result;
    for (uint32_t i = 0; is_full && i < checkpoint->image_count; i++) {
        checkpoint->pages[checkpoint->images[i].page]->is_dirty = true;
    }
    checkpoint->needs_sync |= is_full && checkpoint->syncs;
    memory_free(checkpoint->images);
    checkpoint->images = NULL;
    manager->works--;
    if (result < 0 && !is_full) {
        replica_manager_disk_failed(manager, result);
    }
    release_syncing(checkpoint, result == 0);
    if (checkpoint->is_dirty || (is_full && !manager->is_stopping)) {
        schedule(checkpoint);
    }
    if (manager->is_stopping) {
        replica_manager_wake(manager);
    }
}

static void copy_dirty_pages(struct commit_checkpoint *checkpoint)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < checkpoint->page_count; i++) {
        count += checkpoint->pages[i]->is_dirty;
    }
    checkpoint->images = memory_allocate((count > 0 ? count : 1) * sizeof *checkpoint->images);
    checkpoint->image_count = 0;
    for (uint32_t i = 0; i < checkpoint->page_count; i++) {
        struct page *page = checkpoint->pages[i];
        if (!page->is_dirty) {
            continue;
        }
        struct page_image *image = &checkpoint->images[checkpoint->image_count++];
        page->is_dirty = false;
        image->page = i;
        memset(image->bytes, 0, sizeof image->bytes);
        for (size_t j = 0; j < COMMIT_CHECKPOINT_PAGE_ENTRIES; j++) {
            if (page->slots[j].entry.raft_group_id != 0) {
                commit_checkpoint_entry_encode(&page->slots[j].entry,
                                               image->bytes + j * COMMIT_CHECKPOINT_ENTRY_BYTES);
            }
        }
    }
}

static void write_due(struct io_timer *timer)
{
    struct commit_checkpoint *checkpoint = container_of(timer, struct commit_checkpoint, timer);
    struct replica_manager *manager = checkpoint->manager;
    require(checkpoint->images == NULL);
    checkpoint->is_dirty = false;
    if (manager->has_disk_failed) {
        return;
    }
    struct list_node *node;
    while ((node = list_take_first(&checkpoint->changed)) != NULL) {
        struct commit_checkpoint_slot *slot =
            container_of(node, struct commit_checkpoint_slot, node);
        take_positions(checkpoint, slot);
        if (slot->confirmation == CONFIRMING) {
            list_append(&checkpoint->syncing, node);
        }
    }
    copy_dirty_pages(checkpoint);
    checkpoint->syncs =
        checkpoint->needs_sync || checkpoint->is_finishing || !list_is_empty(&checkpoint->syncing);
    checkpoint->needs_sync = false;
    checkpoint->next_write_ns = io_now_ns(manager->loop) + WRITE_PAUSE_NS;
    manager->works++;
    io_work_submit(manager->loop, &checkpoint->work);
}

/* ---- Groups ---- */

const struct commit_checkpoint_entry *
commit_checkpoint_find(const struct commit_checkpoint *checkpoint, uint64_t raft_group_id)
{
    const struct commit_checkpoint_slot *slot = map_get(&checkpoint->slots, raft_group_id);
    return slot != NULL ? &slot->entry : NULL;
}

const struct commit_checkpoint_entry *
commit_checkpoint_next(const struct commit_checkpoint *checkpoint, size_t *position)
{
    const struct commit_checkpoint_slot *slot = map_next(&checkpoint->slots, position);
    return slot != NULL ? &slot->entry : NULL;
}

void commit_checkpoint_forget(struct commit_checkpoint *checkpoint, uint64_t raft_group_id)
{
    struct commit_checkpoint_slot *slot = map_take(&checkpoint->slots, raft_group_id);
    if (slot == NULL) {
        return;
    }
    require(slot->group == NULL);
    checkpoint->needs_sync |= slot->entry.is_only_voter;
    slot->entry = (struct commit_checkpoint_entry){0};
    list_remove(&slot->node);
    list_append(&checkpoint->unused, &slot->node);
    checkpoint->pages[slot->page]->is_dirty = true;
    schedule(checkpoint);
}

static struct commit_checkpoint_slot *find_or_add_slot(struct commit_checkpoint *checkpoint,
                                                       uint64_t raft_group_id)
{
    struct commit_checkpoint_slot *slot = map_get(&checkpoint->slots, raft_group_id);
    if (slot == NULL) {
        if (list_is_empty(&checkpoint->unused)) {
            (void)add_page(checkpoint);
        }
        slot =
            container_of(list_take_first(&checkpoint->unused), struct commit_checkpoint_slot, node);
        slot->entry.raft_group_id = raft_group_id;
        map_put(&checkpoint->slots, raft_group_id, slot);
    }
    return slot;
}

void commit_checkpoint_note_damaged(struct commit_checkpoint *checkpoint, uint64_t raft_group_id)
{
    if (checkpoint->file != NULL) {
        (void)find_or_add_slot(checkpoint, raft_group_id);
    }
}

void commit_checkpoint_attach(struct replica_group *group, bool was_empty)
{
    struct commit_checkpoint *checkpoint = group->manager->checkpoint;
    if (checkpoint->file == NULL) {
        return;
    }
    struct commit_checkpoint_slot *slot = find_or_add_slot(checkpoint, group->id);
    if (was_empty) {
        slot->entry.durable = (struct log_durable){0};
        slot->entry.snapshot_index = 0;
    }
    slot->entry.is_in_doubt = group->is_in_doubt || group->has_doubtful_log;
    slot->group = group;
    group->checkpoint_slot = slot;
    note_change(checkpoint, slot);
}

void commit_checkpoint_detach(struct replica_group *group)
{
    struct commit_checkpoint *checkpoint = group->manager->checkpoint;
    struct commit_checkpoint_slot *slot = group->checkpoint_slot;
    if (slot == NULL) {
        return;
    }
    take_positions(checkpoint, slot);
    list_remove(&slot->node);
    slot->group = NULL;
    slot->confirmation = UNCONFIRMED;
    group->checkpoint_slot = NULL;
    schedule(checkpoint);
}

void commit_checkpoint_note_progress(struct replica_group *group)
{
    if (group->checkpoint_slot != NULL) {
        note_change(group->manager->checkpoint, group->checkpoint_slot);
    }
}

bool commit_checkpoint_confirm(struct replica_group *group)
{
    struct commit_checkpoint_slot *slot = group->checkpoint_slot;
    if (slot != NULL && slot->confirmation == UNCONFIRMED) {
        slot->confirmation = CONFIRMING;
        slot->entry.is_in_doubt = false;
        note_change(group->manager->checkpoint, slot);
    }
    return slot == NULL || slot->confirmation == CONFIRMED;
}

/* ---- Start and stop ---- */

/* Takes the entries of this shard's pages, except those of deleted groups.  A power cut may have
 * left two entries of a group; both are true. */
static void take_entries(struct commit_checkpoint *checkpoint, const struct buf *content)
{
    const struct replica_manager *manager = checkpoint->manager;
    for (;;) {
        uint64_t position = commit_checkpoint_page_position(manager->shard, manager->shard_count,
                                                            checkpoint->page_count);
        if (position >= content->length_bytes) {
            return;
        }
        struct page *page = add_page(checkpoint);
        for (uint64_t i = 0; i < COMMIT_CHECKPOINT_PAGE_ENTRIES; i++) {
            struct commit_checkpoint_entry entry =
                commit_checkpoint_entry_at(content, position + i * COMMIT_CHECKPOINT_ENTRY_BYTES);
            if (entry.raft_group_id == 0) {
                continue;
            }
            if (map_get(&checkpoint->slots, entry.raft_group_id) != NULL ||
                replica_tombstones_floor(&manager->tombstones, entry.raft_group_id) ==
                    REPLICA_PLACEMENT_NONE) {
                page->is_dirty = true;
                continue;
            }
            page->slots[i].entry = entry;
            list_remove(&page->slots[i].node);
            map_put(&checkpoint->slots, entry.raft_group_id, &page->slots[i]);
        }
    }
}

int commit_checkpoint_new(struct commit_checkpoint **checkpoint, struct replica_manager *manager)
{
    const char *directory = manager->options.data_directory;
    struct commit_checkpoint *made = memory_allocate_zeroed(sizeof *made);
    made->manager = manager;
    map_init(&made->slots);
    list_init(&made->unused);
    list_init(&made->changed);
    list_init(&made->syncing);
    io_timer_init(&made->timer, write_due);
    made->work.run = write_pages;
    made->work.done = pages_written;
    list_node_init(&made->work.node);
    struct buf *content = NULL;
    /* Shard 0 is prepared first, and no shard runs yet. */
    int result =
        manager->shard == 0 ? commit_checkpoint_arrange(directory, manager->shard_count) : 0;
    result = result != 0 ? result : commit_checkpoint_read(directory, &content);
    if (result == 0) {
        take_entries(made, content);
        result = commit_checkpoint_open(directory, &made->file);
    }
    buf_release(content);
    if (result != 0 && result != -ENOENT) {
        commit_checkpoint_free(made);
        return result;
    }
    *checkpoint = made;
    return 0;
}

bool commit_checkpoint_is_written(const struct commit_checkpoint *checkpoint)
{
    return !checkpoint->is_dirty && checkpoint->images == NULL;
}

bool commit_checkpoint_finish(struct commit_checkpoint *checkpoint)
{
    if (!checkpoint->is_finishing) {
        checkpoint->is_finishing = true;
        schedule(checkpoint); /* also without a dirty page, for the earlier writes */
    }
    if (io_timer_is_running(&checkpoint->timer)) {
        io_timer_stop(checkpoint->manager->loop, &checkpoint->timer);
        write_due(&checkpoint->timer);
    }
    return commit_checkpoint_is_written(checkpoint);
}

void commit_checkpoint_free(struct commit_checkpoint *checkpoint)
{
    require(checkpoint->images == NULL);
    io_timer_stop(checkpoint->manager->loop, &checkpoint->timer);
    for (uint32_t i = 0; i < checkpoint->page_count; i++) {
        memory_free(checkpoint->pages[i]);
    }
    memory_free(checkpoint->pages);
    map_free(&checkpoint->slots);
    io_file_release(checkpoint->file);
    memory_free(checkpoint);
}
