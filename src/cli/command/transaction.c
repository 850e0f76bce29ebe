/* SPDX-License-Identifier: Apache-2.0
 *
 * transaction.c -- flotilla transaction list and describe.
 */
#include "cli/client/blockers.h"
#include "cli/client/transactions.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <sys/param.h>

static json_t *document_of(const struct transaction *transaction)
{
    json_t *partitions = json_array();
    for (int32_t i = 0; i < transaction->partition_count; i++) {
        const struct transaction_partition *each = &transaction->partitions[i];
        json_array_append_new(partitions, json_pack("{so si}", "topic", tool_json_text(each->topic),
                                                    "partition", each->index));
    }
    int64_t open_ms =
        transaction->start_ms < 0 ? -1 : MAX(units_now_ms() - transaction->start_ms, 0);
    return json_pack("{so so si sI si si so so}", "transactional_id",
                     tool_json_view(transaction->id), "state", tool_json_text(transaction->state),
                     "coordinator", transaction->coordinator, "producer_id",
                     (json_int_t)transaction->producer_id, "producer_epoch",
                     transaction->producer_epoch, "timeout_ms", transaction->timeout_ms, "open_ms",
                     tool_json_number(open_ms), "partitions", partitions);
}

/* ---- Partitions ---- */

/* clang-format off */
#define PLACE_COLUMNS \
    {"TOPIC", .text = "topic"}, {">PARTITION", .number = "partition"}, \
    {">START-OFFSET", .number = "start_offset"}, {">HELD-BACK", .number = "held_back"}
/* clang-format on */

/* blocker NULL: the transaction has no record in the partition, or its leader has not responded. */
static void set_offsets(json_t *row, const struct blocker *blocker)
{
    json_object_set_new(row, "start_offset",
                        tool_json_number(blocker != NULL ? blocker->start_offset : -1));
    json_object_set_new(row, "held_back",
                        tool_json_number(blocker != NULL ? blockers_held_back(blocker) : -1));
}

/* ---- list ---- */

static enum colour overdue_colour(const json_t *row)
{
    return member_number(row, "open_ms") > member_number(row, "timeout_ms") ? COLOUR_RED
                                                                            : COLOUR_NONE;
}

static void print_ids(const json_t *rows)
{
    static const struct table_column columns[] = {
        {"ID", .text = "transactional_id"},
        {"STATE", .text = "state"},
        {">OPEN-FOR", .duration = "open_ms", .colour = overdue_colour},
        {">TIMEOUT", .duration = "timeout_ms"},
        {">PARTITIONS", .length = "partitions"},
        {">PRODUCER", .number = "producer_id"},
        {0}};
    table_print(rows, columns);
}

static int list_ids(struct admin_client *admin)
{
    struct transactions transactions = {0};
    bool takes_all = !tool_has_flag(admin->options, "--open");
    bool is_listed = transactions_list(admin, &transactions);
    bool is_described = true;
    json_t *rows = json_array();
    for (size_t i = 0; i < transactions.count && is_described; i++) {
        struct transaction *each = &transactions.items[i];
        if (!takes_all && !transactions_is_open(each)) {
            continue;
        }
        is_described = transactions_describe(admin, each);
        if (is_described && (takes_all ? each->state != NULL : transactions_is_open(each))) {
            json_array_append_new(rows, document_of(each));
        }
    }
    tool_print(admin->options, rows, print_ids);
    transactions_free(&transactions);
    return is_listed && is_described ? TOOL_DONE : TOOL_FAILED;
}

static const char *const verdicts[] = {
    [BLOCKER_UNKNOWN] = "unknown", [BLOCKER_OPEN] = "open", [BLOCKER_HANGING] = "hanging"};

static enum colour verdict_colour(const json_t *row)
{
    return member_is(row, "verdict", verdicts[BLOCKER_OPEN]) ? COLOUR_NONE : COLOUR_RED;
}

static void print_blockers(const json_t *rows)
{
    static const struct table_column columns[] = {
        PLACE_COLUMNS,
        {">PRODUCER", .number = "producer_id"},
        {"VERDICT", .text = "verdict", .colour = verdict_colour},
        {"ID", .text = "transactional_id"},
        {0}};
    table_print(rows, columns);
}

static int list_blockers(struct admin_client *admin)
{
    struct blockers blockers = {0};
    struct choice choice;
    if (!choice_take(admin, "--topic", &choice)) {
        return TOOL_FAILED;
    }
    admin->skips_deleted = true;
    bool is_complete = blockers_find(admin, &choice.partitions, &blockers);
    is_complete = blockers_classify(admin, &blockers) && is_complete;
    json_t *rows = json_array();
    for (size_t i = 0; i < blockers.count; i++) {
        const struct blocker *each = &blockers.items[i];
        json_t *row = json_pack(
            "{so si sI ss so}", "topic", tool_json_text(each->partition->topic->name), "partition",
            each->partition->index, "producer_id", (json_int_t)each->producer_id, "verdict",
            verdicts[each->verdict], "transactional_id", tool_json_view(each->transactional_id));
        set_offsets(row, each);
        json_array_append_new(rows, row);
    }
    tool_print(admin->options, rows, print_blockers);
    blockers_free(&blockers);
    return is_complete ? TOOL_DONE : TOOL_FAILED;
}

static int run_transaction_list(const struct tool_options *options)
{
    bool is_by_partition =
        tool_has_flag(options, "--blocking") || tool_has_flag(options, "--topic");
    if (!admin_connect(options->admin)) {
        return TOOL_FAILED;
    }
    return is_by_partition ? list_blockers(options->admin) : list_ids(options->admin);
}

/* ---- describe ---- */

static void print_description(const json_t *document)
{
    const json_t *rows = json_object_get(document, "partitions");
    printf("%s: %s, coordinated by broker %lld\nproducer %lld, epoch %lld, timeout %s",
           member_text(document, "transactional_id"), member_text(document, "state"),
           member_number(document, "coordinator"), member_number(document, "producer_id"),
           member_number(document, "producer_epoch"),
           units_duration(member_number(document, "timeout_ms")).text);
    if (member_number(document, "open_ms") >= 0) {
        printf(", open for %s", units_duration(member_number(document, "open_ms")).text);
    }
    putchar('\n');
    if (json_array_size(rows) > 0) {
        table_print(rows, (const struct table_column[]){PLACE_COLUMNS, {0}});
    }
}

/* Adds the offsets to the rows of a transaction's partitions.  Returns false after a message. */
static bool locate(struct admin_client *admin, const struct transaction *transaction,
                   const json_t *rows)
{
    struct blockers blockers = {0};
    struct partition_set partitions = {0};
    for (int32_t i = 0; i < admin->partition_count; i++) {
        if (transactions_includes(transaction, &admin->partitions[i])) {
            partition_set_add(admin, &partitions, &admin->partitions[i]);
        }
    }
    bool is_complete = blockers_find(admin, &partitions, &blockers);
    size_t next = 0; /* blockers and rows have the same order */
    for (int32_t i = 0; i < transaction->partition_count; i++) {
        const struct transaction_partition *each = &transaction->partitions[i];
        const struct admin_partition *partition =
            admin_find_partition(admin, wire_string_from(each->topic), each->index);
        const struct blocker *own = NULL;
        for (; next < blockers.count && blockers.items[next].partition == partition; next++) {
            if (blockers.items[next].producer_id == transaction->producer_id) {
                own = &blockers.items[next];
            }
        }
        set_offsets(json_array_get(rows, (size_t)i), own);
    }
    blockers_free(&blockers);
    return is_complete;
}

static int describe(struct admin_client *admin)
{
    int status = TOOL_DONE;
    const char *id;
    for (int cursor = 0; (id = tool_next_value(admin->options, NULL, &cursor)) != NULL;) {
        struct transaction transaction = {.id = wire_string_from(id), .coordinator = -1};
        if (!transactions_describe(admin, &transaction)) {
            return TOOL_FAILED;
        }
        if (transaction.state == NULL) {
            status = tool_fail("%s: there is no such transactional id", id);
            continue;
        }
        json_t *document = document_of(&transaction);
        if (!locate(admin, &transaction, json_object_get(document, "partitions"))) {
            status = TOOL_FAILED;
        }
        tool_print(admin->options, document, print_description);
    }
    return status;
}

static int run_transaction_describe(const struct tool_options *options)
{
    if (tool_positional(options, 0) == NULL) {
        return tool_usage("transaction describe needs a transactional id");
    }
    return admin_connect(options->admin) ? describe(options->admin) : TOOL_FAILED;
}

const struct tool_command command_transaction_list = {
    .group = "transaction",
    .name = "list",
    .alias = "ls",
    .usage = "",
    .text = "Lists the transactional ids, or what blocks readers.",
    .details = "HELD-BACK counts the offsets from the start of a transaction to the end of the\n"
               "partition.  VERDICT: open (its coordinator will end it), hanging (its\n"
               "coordinator will not), or unknown (no id that you may describe has its producer).",
    .options = TOOL_OPTIONS({"--open", 0, NULL, "only ids with an open transaction"},
                            {"--blocking", 0, NULL, "show the open transactions of each partition"},
                            {"--topic", 't', "NAME[,NAME...]", "the same, for these topics alone"},
                            TOOL_WATCH_OPTION),
    .examples =
        TOOL_EXAMPLES("flotilla transaction list --open", "flotilla transaction list --blocking"),
    .run = run_transaction_list,
};

const struct tool_command command_transaction_describe = {
    .group = "transaction",
    .name = "describe",
    .usage = "ID...",
    .text = "Shows a transactional id, and where it holds readers back.",
    .options = TOOL_OPTIONS(TOOL_WATCH_OPTION),
    .examples = TOOL_EXAMPLES("flotilla transaction describe billing-1"),
    .positionals_max = TOOL_ANY_COUNT,
    .run = run_transaction_describe,
};
