/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_balance.h -- orders to the controller leader's balancer, for the commands that give them.
 * Both functions return an enum tool_status, and report a failure.
 */
#ifndef CLI_COMMAND_CLUSTER_BALANCE_H
#define CLI_COMMAND_CLUSTER_BALANCE_H

#include "balance/order.h"
#include "cli/tool/tool.h"
#include "wire/balance_cluster.h"

struct balance_exchange {
    struct balance_cluster_request request;
    struct balance_cluster_response response;
};

/* Sends the request with this action, again if the controller leader changes. */
int cluster_balance_ask(const struct tool_options *options, struct balance_exchange *exchange,
                        enum balance_action action);
/* Succeeds when the last response to an order says that all its moves have ended. */
int cluster_balance_judge(const struct balance_cluster_response *news);

#endif
