/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_view.c -- see cluster_view.h.
 */
#include "cli/client/cluster_view.h"
#include "cli/client/addresses.h"
#include "cli/tool/document.h"

#include <stdio.h>

#define LOOK_TIMEOUT_MS 5000 /* longest wait for a broker that hangs */

struct look {
    struct tool_options options;
    json_t *view;
    bool is_answered;
    struct admin_http_error error; /* the first refusal, or else the last error */
    json_int_t leader; /* as a broker says that does not lead itself; 0: no broker knows a leader */
};

static void look_at(const char *address, void *context)
{
    struct look *look = context;
    struct admin_http_error error;
    if (look->view != NULL) {
        return;
    }
    json_t *view = admin_http_get(&look->options, address, "/v1/cluster", &error);
    if (!look->error.is_refusal) {
        look->error = error;
    }
    json_int_t controller = member_or_zero(view, "controller");
    look->is_answered = look->is_answered || view != NULL;
    if (controller == 0 || controller != member_or_zero(view, "broker")) {
        look->leader = controller != 0 ? controller : look->leader;
        json_decref(view);
        return;
    }
    look->view = view;
}

static void explain(const struct look *look, struct admin_http_error *reason)
{
    reason->is_refusal = false;
    if (!look->is_answered && look->error.is_refusal) {
        *reason = look->error;
    } else if (!look->is_answered) {
        snprintf(reason->text, sizeof reason->text,
                 "no broker answers at %s; is --admin right? (%.200s)",
                 look->options.admin_addresses, look->error.text);
    } else if (look->leader == 0) {
        snprintf(reason->text, sizeof reason->text, "the controllers have no leader");
    } else {
        snprintf(reason->text, sizeof reason->text,
                 "broker %lld leads the controllers, and its admin address is not among --admin %s",
                 (long long)look->leader, look->options.admin_addresses);
    }
}

json_t *cluster_view(const struct tool_options *options, struct admin_http_error *reason)
{
    struct look look = {.options = *options};
    if (look.options.timeout_ms > LOOK_TIMEOUT_MS) {
        look.options.timeout_ms = LOOK_TIMEOUT_MS;
    }
    look.options.admin_addresses = addresses_of_admin(options, reason);
    if (look.options.admin_addresses == NULL) {
        return NULL;
    }
    admin_http_each(&look.options, look_at, &look);
    if (look.view == NULL) {
        explain(&look, reason);
    }
    return look.view;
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
