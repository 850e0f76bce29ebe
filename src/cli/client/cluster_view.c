/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_view.c -- see cluster_view.h.
 */
#include "cli/client/cluster_view.h"
#include "cli/client/addresses.h"
#include "cli/tool/document.h"

#include <stdio.h>
#include <sys/param.h>

#define TRY_MS_MAX 5000 /* longest wait for a broker that hangs */

struct search {
    struct tool_options options;
    json_t *view;
    bool has_response;
    struct admin_http_error error; /* the first refusal, or else the last error */
    json_int_t leader; /* as a broker says that does not lead itself; 0: no broker knows a leader */
};

static void try_address(const char *address, void *context)
{
    struct search *search = context;
    struct admin_http_error error;
    if (search->view != NULL) {
        return;
    }
    json_t *view = admin_http_get(&search->options, address, "/v1/cluster", &error);
    if (!search->error.is_refusal) {
        search->error = error;
    }
    json_int_t controller = member_or_zero(view, "controller");
    search->has_response = search->has_response || view != NULL;
    if (controller == 0 || controller != member_or_zero(view, "broker")) {
        search->leader = controller != 0 ? controller : search->leader;
        json_decref(view);
        return;
    }
    search->view = view;
}

static void explain(const struct search *search, struct admin_http_error *reason)
{
    reason->is_refusal = false;
    if (!search->has_response && search->error.is_refusal) {
        *reason = search->error;
    } else if (!search->has_response) {
        snprintf(reason->text, sizeof reason->text,
                 "no broker answers at %s; is --admin right? (%.200s)",
                 search->options.admin_addresses, search->error.text);
    } else if (search->leader == 0) {
        snprintf(reason->text, sizeof reason->text, "the controllers have no leader");
    } else {
        snprintf(reason->text, sizeof reason->text,
                 "broker %lld leads the controllers, and its admin address is not among --admin %s",
                 (long long)search->leader, search->options.admin_addresses);
    }
}

json_t *cluster_view(const struct tool_options *options, struct admin_http_error *reason)
{
    struct search search = {.options = *options};
    search.options.timeout_ms = MIN(options->timeout_ms, TRY_MS_MAX);
    search.options.admin_addresses = addresses_of_admin(options, reason);
    if (search.options.admin_addresses == NULL) {
        return NULL;
    }
    admin_http_each(&search.options, try_address, &search);
    if (search.view == NULL) {
        explain(&search, reason);
    }
    return search.view;
}

json_t *cluster_view_broker(const json_t *view, long long broker_id)
{
    FOR_EACH_ITEM (broker, json_object_get(view, "brokers")) {
        if (member_or_zero(broker, "id") == broker_id) {
            return broker;
        }
    }
    return NULL;
}

bool cluster_view_take_broker_id(const struct tool_options *options, const char *command,
                                 int64_t *broker_id)
{
    const char *text = tool_positional(options, 0);
    if (text == NULL) {
        return tool_refuse("cluster %s needs the id of a broker", command);
    }
    return tool_parse_number("the broker's id", text, 1, INT32_MAX, broker_id);
}
