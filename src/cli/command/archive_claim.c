/* SPDX-License-Identifier: Apache-2.0
 *
 * archive_claim.c -- flotilla archive claim: makes the cluster the owner of its archive.
 */
#include "archive/claim.h"
#include "cli/client/controller_call.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "wire/claim_archive.h"

#define POLL_MS 100

struct claim_call {
    struct claim_archive_request request;
    enum archive_ownership ownership;
};

static int send_request(struct admin_client *admin, void *context)
{
    struct claim_call *call = context;
    struct claim_archive_response response;
    if (!ADMIN_CALL_ANY(admin, claim_archive, &call->request, &response)) {
        return admin_report(admin);
    }
    call->ownership = (enum archive_ownership)response.ownership;
    return controller_call_check("the claim", response.error_code, response.error_message);
}

/* Asks until the cluster owns the archive.  Before the claim, any verdict ends the wait. */
static int await_verdict(const struct tool_options *options, bool has_claimed, bool *is_owned)
{
    int64_t end_ms = units_monotonic_ms() + options->timeout_ms;
    struct claim_call call = {.request.validate_only = true};
    do {
        int status = controller_call(options->admin, send_request, &call);
        *is_owned = call.ownership == ARCHIVE_OWNED;
        if (status != TOOL_DONE || *is_owned ||
            (!has_claimed && archive_ownership_is_lost(call.ownership))) {
            return status;
        }
    } while (units_monotonic_ms() < end_ms && progress_pause(POLL_MS));
    return tool_fail("%s: see the controller leader's log",
                     has_claimed
                         ? "the claim is committed, but its marker is not in the archive yet"
                         : "the controller cannot tell who owns the archive");
}

static int take_over(const struct tool_options *options)
{
    bool is_owned = false;
    int status = controller_call(options->admin, send_request, &(struct claim_call){0});
    return status == TOOL_DONE ? await_verdict(options, true, &is_owned) : status;
}

static int run_archive_claim(const struct tool_options *options)
{
    bool was_owned = false;
    int status = await_verdict(options, false, &was_owned);
    if (status == TOOL_DONE && !was_owned) {
        status = tool_has_flag(options, "--yes")
                     ? take_over(options)
                     : tool_fail("this cluster does not own the archive: check its archive_url and "
                                 "that no other copy of it runs, and then add --yes");
    }
    if (status != TOOL_DONE) {
        return status;
    }
    return tool_report(options, json_pack("{ss}", "outcome", was_owned ? "unchanged" : "claimed"),
                       "this cluster owns the archive %s\n", was_owned ? "already" : "now");
}

const struct tool_command command_archive_claim = {
    .group = "archive",
    .name = "claim",
    .usage = "",
    .text = "Makes this cluster the owner of its archive, which alone deletes there.",
    .details = "Run this after a return to a cold copy, a recovery, or the loss of the archive. "
               "Never run it on a trial copy whose archive_url is that of the real cluster: the "
               "copy would delete the real cluster's records.",
    .options =
        TOOL_OPTIONS({"--yes", 0, NULL, "take the archive over; without this option, only check"}),
    .examples = TOOL_EXAMPLES("flotilla archive claim --yes"),
    .run = run_archive_claim,
};
