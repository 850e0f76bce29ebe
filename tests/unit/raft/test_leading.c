/* SPDX-License-Identifier: Apache-2.0
 *
 * test_leading.c -- requests and answers that only a leader takes: with and without peers, under
 * load, too early, and on a follower.
 */
#include "raft_fixture.h"

/* More writes under way than the core tracks one by one. */
#define MANY_WRITES 200

static struct raft *new_node(uint32_t voter_count)
{
    struct raft_options options = fixture_options(1);
    options.inflight_messages_max = 2 * MANY_WRITES;
    struct raft_state new_group = fixture_state(voter_count);
    return raft_new(&options, &new_group, 0);
}

static struct raft *new_leader(void)
{
    struct raft *raft = new_node(3);
    fixture_lead(raft);
    return raft;
}

static void follower_refuses_requests_for_the_leader(void **state)
{
    (void)state;
    struct raft *raft = new_node(3);
    struct raft_membership fewer = {.voter_count = 2, .voters = {1, 2}};
    struct raft_entry entry;
    uint64_t barrier = 0;
    struct raft_progress_view view;
    assert_int_equal(raft_propose(raft, 1, 1, &entry), RAFT_NOT_LEADER);
    assert_int_equal(raft_propose_control(raft, 8, &entry), RAFT_NOT_LEADER);
    assert_int_equal(raft_propose_membership(raft, &fewer, &entry), RAFT_NOT_LEADER);
    assert_int_equal(raft_transfer_leadership(raft, 2, 1), RAFT_NOT_LEADER);
    assert_int_equal(raft_read_barrier(raft, &barrier), RAFT_NOT_LEADER);
    assert_false(raft_progress_get(raft, 2, &view));
    raft_free(raft);
}

static void a_control_entry_takes_one_index(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_entry entry;
    assert_int_equal(raft_propose(raft, 5, 100, &entry), RAFT_OK);
    uint64_t last = entry.last_index;
    assert_int_equal(raft_propose_control(raft, 8, &entry), RAFT_OK);
    assert_int_equal(entry.kind, RAFT_ENTRY_CONTROL);
    assert_int_equal(entry.first_index, last + 1);
    assert_int_equal(entry.last_index, last + 1);
    assert_int_equal(entry.term, raft_term(raft));
    assert_int_equal(raft_last_index(raft), last + 1);
    fixture_drain(raft);
    raft_free(raft);
}

static void only_members_have_progress(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_progress_view view;
    assert_true(raft_progress_get(raft, 1, &view));
    assert_int_equal(view.match_index, 1);
    assert_true(raft_progress_get(raft, 3, &view));
    assert_true(view.is_voter);
    assert_false(raft_progress_get(raft, 4, &view));
    raft_free(raft);
}

/* Views show when a follower was heard and when it had caught up (KIP-836). */
static void a_leader_knows_when_followers_were_heard_and_caught_up(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_progress_view view;
    struct raft_entry entry;
    struct raft_message reply = {
        .kind = RAFT_MESSAGE_APPEND_REPLY, .from = 2, .to = 1, .term = 1, .index = 1, .granted = 1};
    uint64_t now = raft_due_ticks(raft) - 2;
    fixture_receive(raft, reply, now);
    assert_true(raft_progress_get(raft, 2, &view));
    assert_int_equal(view.heard_ticks, now);
    assert_int_equal(view.caught_up_ticks, now);
    assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
    fixture_drain(raft);
    fixture_receive(raft, reply, now + 1);
    assert_true(raft_progress_get(raft, 2, &view));
    assert_int_equal(view.heard_ticks, now + 1);
    assert_int_equal(view.caught_up_ticks, now); /* it lacks the entry */
    reply.index = entry.last_index;
    fixture_receive(raft, reply, now + 1);
    assert_true(raft_progress_get(raft, 2, &view));
    assert_int_equal(view.caught_up_ticks, now + 1);

    struct raft_membership more = {
        .voter_count = 3, .voters = {1, 2, 3}, .learner_count = 1, .learners = {4}};
    assert_int_equal(raft_propose_membership(raft, &more, &entry), RAFT_OK);
    assert_true(raft_progress_get(raft, 4, &view));
    assert_int_equal(view.heard_ticks, 0);
    assert_int_equal(view.caught_up_ticks, 0);
    fixture_drain(raft);
    raft_free(raft);
}

static void assert_lag_start(const struct raft *raft, uint64_t ticks)
{
    struct raft_progress_view view;
    assert_true(raft_progress_get(raft, 2, &view));
    assert_int_equal(view.lag_start_ticks, ticks);
}

static struct raft_message append_reply(uint64_t index)
{
    return (struct raft_message){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                 .from = 2,
                                 .to = 1,
                                 .term = 1,
                                 .index = index,
                                 .granted = 1};
}

/* The former leader may be back with an empty disk before the election ends. */
static void lost_leader_is_not_caught_up_before_it_answers(void **state)
{
    (void)state;
    struct raft *raft = new_node(3);
    fixture_receive(
        raft, (struct raft_message){.kind = RAFT_MESSAGE_HEARTBEAT, .from = 2, .to = 1, .term = 1},
        1);
    fixture_drain(raft);
    raft_peer_disconnected(raft, 2, 2);
    raft_peer_connected(raft, 2);
    uint64_t now = raft_due_ticks(raft);
    raft_tick(raft, now);
    fixture_drain(raft);
    struct raft_message grant = {
        .kind = RAFT_MESSAGE_PRE_VOTE_REPLY, .from = 3, .to = 1, .term = 2, .granted = 1};
    fixture_receive(raft, grant, now);
    fixture_drain(raft);
    grant.kind = RAFT_MESSAGE_VOTE_REPLY;
    fixture_receive(raft, grant, now);
    fixture_drain(raft);
    assert_lag_start(raft, 0);

    struct raft_message reply = append_reply(1);
    reply.term = 2;
    fixture_receive(raft, reply, now + 1);
    assert_lag_start(raft, now + 1);
    fixture_drain(raft);
    raft_free(raft);
}

/* A new entry is always under way, so the follower never has the whole log when it answers. */
static void follower_counts_as_caught_up_under_load(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_entry entry;
    uint64_t begin = raft_due_ticks(raft);
    fixture_receive(raft, append_reply(1), begin);
    for (uint64_t i = 1; i <= 5; i++) {
        assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
        fixture_drain(raft);
        fixture_receive(raft, append_reply(i), begin + i);
        assert_lag_start(raft, begin + i - 1);
    }
    fixture_receive(raft, append_reply(3), begin + 6); /* an old answer */
    assert_lag_start(raft, begin + 4);
    fixture_drain(raft);
    raft_free(raft);
}

static void reconnected_follower_lags_until_it_answers(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    uint64_t now = raft_due_ticks(raft);
    struct raft_message refusal = append_reply(1);
    struct raft_message forgetful = append_reply(1);
    refusal.granted = 0;
    forgetful.hint_term = 77; /* the nonce of a lost disk */
    fixture_receive(raft, append_reply(1), now);
    assert_lag_start(raft, now);
    raft_peer_disconnected(raft, 2, now + 1);
    assert_lag_start(raft, 0);
    raft_peer_connected(raft, 2);
    fixture_receive(raft, refusal, now + 2);
    assert_lag_start(raft, 0);
    fixture_receive(raft, forgetful, now + 3); /* the follower has the log again, but no vote */
    assert_lag_start(raft, 0);
    fixture_receive(raft, append_reply(1), now + 4);
    assert_lag_start(raft, now + 4);
    fixture_drain(raft);
    raft_free(raft);
}

/* A broker can restart within the time for which a replica in sync may lag. */
static void reconnected_follower_lags_until_it_has_what_it_missed(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_entry entry;
    uint64_t now = raft_due_ticks(raft);
    fixture_receive(raft, append_reply(1), now);
    raft_peer_disconnected(raft, 2, now + 1);
    for (uint64_t i = 2; i <= 3; i++) {
        assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
        fixture_drain(raft);
    }
    raft_peer_connected(raft, 2);
    for (uint64_t i = 1; i <= 2; i++) {
        fixture_receive(raft, append_reply(i), now + 2);
        assert_lag_start(raft, 0);
    }
    assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK); /* the load goes on */
    fixture_drain(raft);
    fixture_receive(raft, append_reply(3), now + 3);
    assert_lag_start(raft, now + 1);
    fixture_drain(raft);
    raft_free(raft);
}

/* Node 3 has lost its disk.  Without node 2 nothing would commit any more, so node 3 could never be
 * removed and filled again. */
static void membership_change_must_leave_a_voting_majority(void **state)
{
    (void)state;
    const struct raft_membership without_2 = {.voter_count = 2, .voters = {1, 3}};
    const struct raft_membership without_3 = {.voter_count = 2, .voters = {1, 2}};
    struct raft *raft = new_leader();
    struct raft_entry entry;
    struct raft_message forgetful = append_reply(1);
    forgetful.from = 3;
    forgetful.hint_term = 77; /* the nonce of a lost disk */
    fixture_receive(raft, append_reply(1), raft_due_ticks(raft));
    fixture_receive(raft, forgetful, raft_due_ticks(raft));
    assert_int_equal(raft_transfer_leadership(raft, 3, 0), RAFT_NOT_READY);
    assert_int_equal(raft_propose_membership(raft, &without_2, &entry), RAFT_BUSY);
    assert_int_equal(raft_propose_membership(raft, &without_3, &entry), RAFT_OK);
    fixture_drain(raft);
    raft_free(raft);
}

static void a_tick_before_its_time_does_nothing(void **state)
{
    (void)state;
    struct raft *follower = new_node(3);
    uint64_t due_ticks = raft_due_ticks(follower);
    raft_tick(follower, due_ticks - 1);
    assert_false(raft_is_dirty(follower));
    assert_int_equal(raft_due_ticks(follower), due_ticks);
    raft_free(follower);

    struct raft *leader = new_leader();
    due_ticks = raft_due_ticks(leader);
    raft_tick(leader, due_ticks - 1);
    assert_false(raft_is_dirty(leader));
    assert_int_equal(raft_due_ticks(leader), due_ticks);
    raft_free(leader);
}

static void a_leader_without_peers_has_nothing_to_tick(void **state)
{
    (void)state;
    struct raft *raft = new_node(1);
    raft_tick(raft, raft_due_ticks(raft));
    fixture_drain(raft);
    assert_true(raft_is_ready_leader(raft));
    raft_tick(raft, 100000);
    assert_false(raft_is_dirty(raft));
    assert_true(raft_is_ready_leader(raft));
    raft_free(raft);
}

/* Node 1 leads in term 2 with eight entries of term 1, and has heard nothing about the others'
 * logs. */
static struct raft *new_leader_of_old_entries(void)
{
    static const struct raft_term_span span = {1, 1};
    struct raft_options options = fixture_options(1);
    struct raft_state state = fixture_state(3);
    state.term = 1;
    state.last_index = 8;
    state.spans = &span;
    state.span_count = 1;
    struct raft *raft = raft_new(&options, &state, 0);
    raft_tick(raft, raft_due_ticks(raft));
    fixture_drain(raft);
    for (int i = 0; i < 2; i++) {
        enum raft_message_kind kind =
            i == 0 ? RAFT_MESSAGE_PRE_VOTE_REPLY : RAFT_MESSAGE_VOTE_REPLY;
        fixture_receive(
            raft, (struct raft_message){.kind = kind, .from = 2, .to = 1, .term = 2, .granted = 1},
            raft_due_ticks(raft) - 1);
        fixture_drain(raft);
    }
    assert_int_equal(raft_role(raft), RAFT_LEADER);
    assert_int_equal(raft_last_index(raft), 9);
    return raft;
}

/* Returns the only send of a turn, which is to node 3. */
static struct raft_send collect_send_to_3(struct raft *raft)
{
    struct raft_effects effects;
    assert_true(raft_collect(raft, &effects));
    assert_int_equal(effects.send_count, 1);
    struct raft_send send = effects.sends[0];
    assert_int_equal(send.to, 3);
    raft_release(raft, &effects);
    return send;
}

static uint64_t next_of_3(const struct raft *raft)
{
    struct raft_progress_view view;
    assert_true(raft_progress_get(raft, 3, &view));
    return view.next_index;
}

static void refuse_from_3(struct raft *raft, uint64_t asked_index, uint64_t last_index)
{
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                          .from = 3,
                                          .to = 1,
                                          .term = 2,
                                          .index = asked_index,
                                          .hint_index = last_index,
                                          .hint_term = 1},
                    raft_due_ticks(raft) - 1);
}

static void reply_to_heartbeat(struct raft *raft, uint32_t from, uint64_t index, uint64_t now)
{
    struct raft_message reply = {
        .kind = RAFT_MESSAGE_HEARTBEAT_REPLY, .from = from, .to = 1, .term = 1, .index = index};
    fixture_receive(raft, reply, now);
}

static void withhold_send_to_3(struct raft *raft)
{
    raft_append_sent(raft, 3, collect_send_to_3(raft).index, 0);
}

static void a_silent_follower_is_probed_at_its_first_reply(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    uint64_t now = raft_due_ticks(raft) - 1;
    uint64_t silent_ticks = now + fixture_options(1).election_ticks;
    struct raft_entry entry;
    raft_peer_disconnected(raft, 3, now);
    assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
    fixture_drain(raft);
    raft_peer_connected(raft, 3);
    while (now < silent_ticks) {
        reply_to_heartbeat(raft, 2, raft_last_index(raft), now);
        now = raft_due_ticks(raft);
        raft_tick(raft, now);
        withhold_send_to_3(raft);
    }
    reply_to_heartbeat(raft, 3, 1, now);
    withhold_send_to_3(raft);

    /* Further replies do not repeat the send, which would make a loop. */
    reply_to_heartbeat(raft, 3, 1, now);
    struct raft_effects effects;
    if (raft_collect(raft, &effects)) {
        assert_int_equal(effects.send_count, 0);
        raft_release(raft, &effects);
    }
    raft_free(raft);
}

/* A follower that has the unreadable entries shows it when the leader probes past them. */
static void leader_probes_past_unreadable_entries(void **state)
{
    (void)state;
    struct raft *raft = new_leader_of_old_entries();
    assert_int_equal(next_of_3(raft), 9);
    refuse_from_3(raft, 8, 4);
    assert_int_equal(collect_send_to_3(raft).index, 4);
    raft_append_unreadable(raft, 3);
    raft_check(raft);
    assert_int_equal(next_of_3(raft), 9);

    /* The leader probes again after the next heartbeat, not in a loop. */
    fixture_drain(raft);
    refuse_from_3(raft, 8, 4);
    assert_int_equal(next_of_3(raft), 5);
    struct raft_effects effects;
    if (raft_collect(raft, &effects)) {
        assert_int_equal(effects.send_count, 0);
        raft_release(raft, &effects);
    }
    raft_tick(raft, raft_due_ticks(raft));
    assert_int_equal(collect_send_to_3(raft).index, 4);
    raft_append_unreadable(raft, 3);
    raft_check(raft);

    raft_tick(raft, raft_due_ticks(raft));
    struct raft_send send = collect_send_to_3(raft);
    assert_int_equal(send.index, 8);
    raft_append_sent(raft, 3, 9, 0);
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                          .from = 3,
                                          .to = 1,
                                          .term = 2,
                                          .index = 9,
                                          .granted = 1},
                    raft_due_ticks(raft) - 1);
    assert_true(raft_is_ready_leader(raft));
    raft_free(raft);
}

/* The leader cannot probe past unreadable entries of its own term. */
static void unreadable_entry_of_the_own_term_is_retried(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    uint64_t now = raft_due_ticks(raft) - 1;
    struct raft_entry entry;
    raft_peer_disconnected(raft, 2, now);
    assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
    uint64_t asked_index = collect_send_to_3(raft).index;
    raft_append_unreadable(raft, 3);
    raft_check(raft);
    assert_int_equal(next_of_3(raft), asked_index + 1);
    raft_tick(raft, raft_due_ticks(raft));
    assert_int_equal(collect_send_to_3(raft).index, asked_index);

    /* A late report changes nothing: an answer has arrived in the meantime, or leadership is
     * lost. */
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                          .from = 3,
                                          .to = 1,
                                          .term = 1,
                                          .index = entry.last_index,
                                          .granted = 1},
                    raft_due_ticks(raft) - 1);
    raft_append_unreadable(raft, 3);
    raft_check(raft);
    assert_int_equal(next_of_3(raft), entry.last_index + 1);
    assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
    (void)collect_send_to_3(raft);
    fixture_receive(
        raft, (struct raft_message){.kind = RAFT_MESSAGE_HEARTBEAT, .from = 2, .to = 1, .term = 2},
        raft_due_ticks(raft) - 1);
    assert_int_equal(raft_role(raft), RAFT_FOLLOWER);
    raft_append_unreadable(raft, 3);
    raft_check(raft);
    raft_free(raft);
}

/* Reports snapshot transfers to node 3, whose next entry is no longer in the log. */
static void a_snapshot_beyond_the_log_proves_nothing(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_entry entry;
    uint64_t now = raft_due_ticks(raft) - 1;
    raft_peer_disconnected(raft, 3, now);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
        fixture_drain(raft);
    }
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                          .from = 2,
                                          .to = 1,
                                          .term = 1,
                                          .index = 5,
                                          .granted = 1},
                    now);
    raft_prefix_dropped(raft, 5);
    raft_peer_connected(raft, 3);
    fixture_drain(raft);
    struct raft_progress_view view;
    assert_true(raft_progress_get(raft, 3, &view) && !view.is_receiving_snapshot);
    fixture_receive(
        raft,
        (struct raft_message){.kind = RAFT_MESSAGE_HEARTBEAT_REPLY, .from = 3, .to = 1, .term = 1},
        now);
    fixture_drain(raft);
    assert_true(raft_progress_get(raft, 3, &view) && view.is_receiving_snapshot);

    /* The connection breaks and a reply arrives: the host still transfers the snapshot. */
    raft_peer_disconnected(raft, 3, now);
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_HEARTBEAT_REPLY,
                                          .from = 3,
                                          .to = 1,
                                          .term = 1,
                                          .index = 1,
                                          .hint_index = 1},
                    now);
    assert_true(raft_progress_get(raft, 3, &view) && view.is_receiving_snapshot);

    raft_snapshot_sent(raft, 3, 6, true);
    raft_check(raft);
    uint64_t beat = raft_due_ticks(raft);
    raft_tick(raft, beat);
    fixture_drain(raft);
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_HEARTBEAT_REPLY,
                                          .from = 3,
                                          .to = 1,
                                          .term = 1,
                                          .index = 1,
                                          .hint_index = 1,
                                          .barrier = 1},
                    beat);
    fixture_drain(raft);
    assert_true(raft_progress_get(raft, 3, &view) && view.is_receiving_snapshot);
    raft_snapshot_sent(raft, 3, 1, true); /* the follower has these entries */
    raft_check(raft);
    assert_true(raft_progress_get(raft, 3, &view));
    assert_false(view.is_receiving_snapshot);
    assert_int_equal(view.match_index, 1);
    raft_snapshot_sent(raft, 3, 4, true); /* a transfer that has ended */
    assert_true(raft_progress_get(raft, 3, &view));
    assert_int_equal(view.match_index, 1);
    raft_free(raft);
}

/* A disk stalls.  Writes beyond the tracked ones are merged; none is forgotten, and none counts
 * early. */
static void writes_beyond_the_tracked_ones_are_merged(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_effects effects;
    struct raft_entry entry;
    uint64_t ids[MANY_WRITES];
    uint64_t lasts[MANY_WRITES];
    for (int i = 0; i < MANY_WRITES; i++) {
        assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
        assert_true(raft_collect(raft, &effects));
        ids[i] = effects.write.id;
        lasts[i] = entry.last_index;
        uint32_t send_count = effects.send_count;
        uint32_t sent_to[RAFT_MEMBERS_MAX];
        for (uint32_t j = 0; j < send_count; j++) {
            sent_to[j] = effects.sends[j].to;
        }
        raft_release(raft, &effects);
        for (uint32_t j = 0; j < send_count; j++) {
            raft_append_sent(raft, sent_to[j], entry.last_index, 10);
        }
        raft_check(raft);
    }
    assert_int_equal(raft_saved_index(raft), 1);
    for (int i = 0; i < MANY_WRITES; i++) {
        raft_saved(raft, ids[i], 0);
        raft_check(raft);
        assert_in_range(raft_saved_index(raft), 1, lasts[i]);
    }
    assert_int_equal(raft_saved_index(raft), lasts[MANY_WRITES - 1]);
    raft_free(raft);
}

/* Proposes an entry of 10 bytes, and returns bytes_max of the first send, or 0 without a send. */
static uint64_t propose_and_send(struct raft *raft)
{
    struct raft_entry entry;
    struct raft_effects effects;
    assert_int_equal(raft_propose(raft, 1, 10, &entry), RAFT_OK);
    assert_true(raft_collect(raft, &effects));
    uint32_t send_count = effects.send_count;
    uint64_t bytes_max = send_count > 0 ? effects.sends[0].bytes_max : 0;
    raft_release(raft, &effects);
    for (uint32_t to = 2; send_count > 0 && to <= 3; to++) {
        raft_append_sent(raft, to, entry.last_index, 10);
    }
    raft_check(raft);
    return bytes_max;
}

static void the_window_can_change_while_entries_are_in_flight(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    raft_set_inflight_bytes_max(raft, 100);
    assert_int_equal(propose_and_send(raft), 100);
    raft_set_inflight_bytes_max(raft, 5);
    assert_int_equal(propose_and_send(raft), 0);
    raft_set_inflight_bytes_max(raft, 50);
    assert_int_equal(propose_and_send(raft), 40);
    raft_free(raft);
}

/* The same members may be proposed again only with a later epoch, and epochs never fall. */
static void membership_epoch_must_not_fall(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    struct raft_entry entry;
    struct raft_membership same = *raft_membership(raft);
    assert_int_equal(raft_propose_membership(raft, &same, &entry), RAFT_BAD_REQUEST);
    same.version += 2;
    assert_int_equal(raft_propose_membership(raft, &same, &entry), RAFT_OK);
    fixture_drain(raft);
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                          .from = 2,
                                          .to = 1,
                                          .term = 1,
                                          .index = entry.last_index,
                                          .granted = 1},
                    raft_due_ticks(raft) - 1);
    struct raft_membership fewer = same;
    fewer.voter_count = 2;
    fewer.version -= 1;
    assert_int_equal(raft_propose_membership(raft, &fewer, &entry), RAFT_BAD_REQUEST);
    fewer.version += 1;
    assert_int_equal(raft_propose_membership(raft, &fewer, &entry), RAFT_OK);
    raft_free(raft);
}

/* Node 3 answers with a nonce: it may have forgotten its votes. */
static void receive_nonce_of_3(struct raft *raft)
{
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_HEARTBEAT_REPLY,
                                          .from = 3,
                                          .to = 1,
                                          .term = 1,
                                          .index = 1,
                                          .hint_index = 1,
                                          .hint_term = 77},
                    raft_due_ticks(raft) - 1);
}

static void learner_can_be_added_while_a_voter_has_no_vote(void **state)
{
    (void)state;
    struct raft *raft = new_leader();
    receive_nonce_of_3(raft);
    struct raft_entry entry;
    struct raft_membership members = *raft_membership(raft);
    members.learner_count = 1;
    members.learners[0] = 4;
    assert_int_equal(raft_propose_membership(raft, &members, &entry), RAFT_OK);
    raft_free(raft);
}

/* Node 1 leads in term 4 a log that begins at 11, with term 3 before and in it. */
static struct raft *new_leader_of_a_truncated_log(void)
{
    static const struct raft_term_span spans[] = {{3, 11}};
    struct raft_options options = fixture_options(1);
    struct raft_state state = fixture_state(3);
    state.term = 3;
    state.first_index = 11;
    state.last_index = 12;
    state.prefix_term = 3;
    state.commit = 10;
    state.spans = spans;
    state.span_count = 1;
    struct raft *raft = raft_new(&options, &state, 0);
    raft_tick(raft, raft_due_ticks(raft));
    fixture_drain(raft);
    struct raft_message vote = {
        .kind = RAFT_MESSAGE_PRE_VOTE_REPLY, .from = 2, .to = 1, .term = 4, .granted = 1};
    fixture_receive(raft, vote, 0);
    fixture_drain(raft);
    vote.kind = RAFT_MESSAGE_VOTE_REPLY;
    fixture_receive(raft, vote, 0);
    fixture_drain(raft);
    assert_int_equal(raft_role(raft), RAFT_LEADER);
    return raft;
}

/* The follower's last entry that may match has a term from before the leader's log. */
static void follower_with_only_older_terms_needs_a_snapshot(void **state)
{
    (void)state;
    struct raft *raft = new_leader_of_a_truncated_log();
    fixture_receive(raft,
                    (struct raft_message){.kind = RAFT_MESSAGE_APPEND_REPLY,
                                          .from = 2,
                                          .to = 1,
                                          .term = 4,
                                          .index = 12,
                                          .hint_index = 11,
                                          .hint_term = 1},
                    0);
    struct raft_effects effects;
    assert_true(raft_collect(raft, &effects));
    assert_int_equal(effects.snapshot_count, 1);
    assert_int_equal(effects.snapshots[0], 2);
    raft_release(raft, &effects);
    raft_free(raft);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(follower_with_only_older_terms_needs_a_snapshot),
        cmocka_unit_test(learner_can_be_added_while_a_voter_has_no_vote),
        cmocka_unit_test(follower_refuses_requests_for_the_leader),
        cmocka_unit_test(a_control_entry_takes_one_index),
        cmocka_unit_test(only_members_have_progress),
        cmocka_unit_test(a_leader_knows_when_followers_were_heard_and_caught_up),
        cmocka_unit_test(lost_leader_is_not_caught_up_before_it_answers),
        cmocka_unit_test(follower_counts_as_caught_up_under_load),
        cmocka_unit_test(reconnected_follower_lags_until_it_answers),
        cmocka_unit_test(reconnected_follower_lags_until_it_has_what_it_missed),
        cmocka_unit_test(membership_change_must_leave_a_voting_majority),
        cmocka_unit_test(a_tick_before_its_time_does_nothing),
        cmocka_unit_test(a_leader_without_peers_has_nothing_to_tick),
        cmocka_unit_test(a_silent_follower_is_probed_at_its_first_reply),
        cmocka_unit_test(leader_probes_past_unreadable_entries),
        cmocka_unit_test(unreadable_entry_of_the_own_term_is_retried),
        cmocka_unit_test(a_snapshot_beyond_the_log_proves_nothing),
        cmocka_unit_test(the_window_can_change_while_entries_are_in_flight),
        cmocka_unit_test(membership_epoch_must_not_fall),
        cmocka_unit_test(writes_beyond_the_tracked_ones_are_merged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
