/* SPDX-License-Identifier: Apache-2.0
 *
 * test_share_coordinator.c -- tests the share coordinator on a runtime whose log refuses a batch.
 */
#include "broker/config/config.h"
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/share_coordinator.h"
#include "broker/coordinator/state_machine.h"
#include "broker/route/leader_table.h"
#include "broker/share/share_message.h"
#include "broker/state/broker_shard.h"
#include "cluster/metadata.h"
#include "share/table.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

extern const struct state_machine share_machine;

static struct coordinator {
    void *state;
    bool refuses;
    struct buf *batch;
    struct coordinator_write *write;
} runtime;

static struct broker_shard shard;
static enum wire_error answered_error;
static int64_t loaded_offset;

/* ---- The runtime and the network ---- */

struct coordinator *coordinator_find(struct broker_shard *asking, enum internal_topic_id id,
                                     uint64_t raft_group_id)
{
    (void)asking;
    (void)id;
    (void)raft_group_id;
    return &runtime;
}

struct coordinator *coordinator_next(struct broker_shard *asking, enum internal_topic_id id,
                                     size_t *position, bool *is_loading)
{
    *is_loading = false;
    return (*position)++ == 0 ? coordinator_find(asking, id, 0) : NULL;
}

bool coordinator_leads(const struct coordinator *coordinator)
{
    return coordinator == &runtime;
}

void *coordinator_enter(struct coordinator *coordinator)
{
    return share_machine.enter(coordinator->state, 0, 0);
}

void coordinator_leave(struct coordinator *coordinator)
{
    (void)coordinator;
}

void coordinator_write(struct coordinator *coordinator, struct buf *batch,
                       struct coordinator_write *write)
{
    write->end_offset = coordinator->refuses ? 0 : 1;
    coordinator->batch = batch;
    coordinator->write = write;
}

bool leader_table_get(const struct leader_table *table, uint64_t raft_group_id, uint32_t *leader,
                      uint64_t *term)
{
    (void)table;
    (void)raft_group_id;
    *leader = 0;
    *term = 0;
    return false;
}

void leader_calls_respond(struct broker_shard *sender, uint32_t broker_id, int64_t call_id,
                          enum wire_error error)
{
    (void)sender;
    (void)broker_id;
    (void)call_id;
    answered_error = error;
}

void share_message_send(struct broker_shard *sender, uint32_t broker_id,
                        const struct tell_shares_request *body)
{
    struct arena arena;
    share_state state;
    leader_calls_respond(sender, broker_id, body->call_id, WIRE_ERROR_NONE);
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    assert_true(share_state_decode(&state, body->value, &arena));
    loaded_offset = state.start_offset;
    arena_free(&arena);
}

/* ---- Tests ---- */

/* Sends a store, and ends the turn. */
static void store(enum share_store_action action, int32_t leader_epoch, int64_t start_offset)
{
    static int64_t sequence;
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    share_key_encode(&(share_key){.group_id = wire_string_from("workers")}, &writer);
    int32_t key_bytes = (int32_t)wire_writer_length(&writer);
    share_state_encode(&(share_state){.leader_epoch = leader_epoch,
                                      .start_offset = start_offset,
                                      .raft_group_id = 1001,
                                      .sequence = ++sequence},
                       &writer);
    const struct share_message message = {
        .body = {.action = (int8_t)action,
                 .key = {writer.buf->data, key_bytes},
                 .value = {writer.buf->data + key_bytes,
                           (int32_t)wire_writer_length(&writer) - key_bytes}}};
    share_coordinator_store(&shard, &message);
    share_machine.tick(runtime.state);
    wire_writer_free(&writer);
}

static void end_write(void)
{
    bool is_committed = runtime.write->end_offset != 0;
    if (is_committed) {
        share_machine.apply(runtime.state, runtime.batch->data, runtime.batch->length_bytes);
    }
    buf_release(runtime.batch);
    runtime.write->done(runtime.write,
                        is_committed ? WIRE_ERROR_NONE : WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
}

static void test_a_load_repeats_no_state_that_the_log_has_refused(void **state)
{
    (void)state;
    static struct broker_config config = {.share_state_bytes_max = 1 << 20};
    shard.config = &config;
    runtime.state = share_machine.create(&runtime, &shard);
    store(SHARE_STORE_LOAD, 1, 10);
    end_write();

    runtime.refuses = true;
    store(SHARE_STORE_WRITE, 1, 20);
    runtime.refuses = false;
    store(SHARE_STORE_LOAD, 2, -1);
    assert_int_equal(answered_error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    end_write();

    loaded_offset = -1;
    store(SHARE_STORE_LOAD, 2, -1);
    end_write();
    assert_int_equal(answered_error, WIRE_ERROR_NONE);
    assert_int_equal(loaded_offset, 10);
    share_machine.destroy(runtime.state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_load_repeats_no_state_that_the_log_has_refused),
    };
    shard.metadata = cluster_metadata_new();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    cluster_metadata_free(shard.metadata);
    return failed;
}
