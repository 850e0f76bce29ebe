/* SPDX-License-Identifier: Apache-2.0
 *
 * transaction_abort.c -- flotilla transaction abort: by id through the coordinator, or in a single
 * partition.
 *
 * A marker in a single partition would tear a transaction that its coordinator commits later.  So
 * the command never writes one for a transaction that a coordinator claims.
 */
#include "cli/client/blockers.h"
#include "cli/client/transactions.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"

#include <string.h>

struct place {
    const char *topic;
    int64_t partition;
    int64_t start_offset;
};

static int abort_by_id(struct admin_client *admin)
{
    const char *id = tool_positional(admin->options, 0);
    struct transaction transaction = {.id = wire_string_from(id), .coordinator = -1};
    if (!transactions_describe(admin, &transaction)) {
        return TOOL_FAILED;
    }
    if (transaction.state == NULL) {
        return tool_fail("%s: there is no such transactional id", id);
    }
    if (!transactions_is_open(&transaction)) {
        return tool_fail("%s has no open transaction; nothing was changed", id);
    }
    if (strcmp(transaction.state, "Ongoing") != 0) {
        return tool_fail("%s is decided (%s), and ends when all its partitions have leaders; "
                         "nothing was changed",
                         id, transaction.state);
    }
    if (!transactions_fence(admin, &transaction)) {
        return TOOL_FAILED;
    }
    return tool_report(
        admin->options,
        json_pack("{so ss}", "transactional_id", tool_json_text(id), "result", "aborted"),
        "fenced the producer of %s, and aborted what it had not committed\n", tool_shown(id));
}

static int abort_blocker(struct admin_client *admin, const struct blocker *blocker)
{
    const struct admin_partition *partition = blocker->partition;
    if (blocker->verdict == BLOCKER_OPEN) {
        return tool_fail("this transaction does not hang; abort all of it by its id: %s",
                         blocker->transactional_id.data);
    }
    if (blocker->verdict == BLOCKER_UNKNOWN && !tool_has_flag(admin->options, "--force")) {
        return tool_fail("no transactional id that you may describe has producer %lld; add --force "
                         "if you may describe all ids",
                         (long long)blocker->producer_id);
    }
    if (!blockers_abort(admin, blocker)) {
        return TOOL_FAILED;
    }
    return tool_report(admin->options,
                       json_pack("{so si sI ss}", "topic", tool_json_text(partition->topic->name),
                                 "partition", partition->index, "start_offset",
                                 (json_int_t)blocker->start_offset, "result", "aborted"),
                       "aborted the transaction at offset %lld of %s-%d\n",
                       (long long)blocker->start_offset, tool_shown(partition->topic->name),
                       partition->index);
}

static int abort_at(struct admin_client *admin, const struct blockers *blockers,
                    const struct place *place)
{
    for (size_t i = 0; i < blockers->count; i++) {
        if (blockers->items[i].start_offset == place->start_offset) {
            return abort_blocker(admin, &blockers->items[i]);
        }
    }
    return tool_fail("%s-%lld: no open transaction starts at offset %lld; see flotilla transaction "
                     "list --blocking",
                     place->topic, (long long)place->partition, (long long)place->start_offset);
}

static int abort_by_place(struct admin_client *admin, const struct place *place)
{
    struct blockers blockers = {0};
    struct choice choice;
    /* The first check refuses a list of topics. */
    bool is_classified =
        choice_find_topic(admin, place->topic) != NULL && choice_take(admin, "--topic", &choice) &&
        blockers_find(admin, &choice.partitions, &blockers) && blockers_classify(admin, &blockers);
    int status = is_classified ? abort_at(admin, &blockers, place) : TOOL_FAILED;
    blockers_free(&blockers);
    return status;
}

static int run_transaction_abort(const struct tool_options *options)
{
    struct place place = {tool_take_option(options, "--topic"), -1, -1};
    bool has_id = tool_positional(options, 0) != NULL;
    if (has_id && options->argument_count == 1) {
        return admin_connect(options->admin) ? abort_by_id(options->admin) : TOOL_FAILED;
    }
    if (!tool_check_once(options, "--topic --partition --start-offset") ||
        !tool_take_number(options, "--partition", 0, INT32_MAX, &place.partition) ||
        !tool_take_number(options, "--start-offset", 0, INT64_MAX, &place.start_offset)) {
        return TOOL_USAGE;
    }
    if (has_id || place.topic == NULL || place.partition < 0 || place.start_offset < 0) {
        return tool_usage(
            "transaction abort needs an id alone, or else --topic, --partition and --start-offset");
    }
    return admin_connect(options->admin) ? abort_by_place(options->admin, &place) : TOOL_FAILED;
}

const struct tool_command command_transaction_abort = {
    .group = "transaction",
    .name = "abort",
    .usage = "[ID]",
    .text = "Aborts an open transaction, so that readers can go on.",
    .details = "With an ID, the coordinator aborts the transaction in all its partitions and\n"
               "fences the producer, which must start anew.  The options name a hanging\n"
               "transaction as flotilla transaction list --blocking shows it.",
    .options = TOOL_OPTIONS({"--topic", 't', "NAME", "the topic of a hanging transaction"},
                            {"--partition", 'p', "N", "its partition"},
                            {"--start-offset", 0, "N", "its first offset"},
                            {"--force", 0, NULL, "abort it although its verdict is unknown"}),
    .examples = TOOL_EXAMPLES("flotilla transaction abort billing-1",
                              "flotilla transaction abort -t orders -p 2 --start-offset 1500"),
    .positionals_max = 1,
    .run = run_transaction_abort,
};
