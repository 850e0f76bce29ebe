/* SPDX-License-Identifier: Apache-2.0
 *
 * order.h -- the numbers in BalanceCluster, for the broker and the tool.
 *
 * Locality: constants.
 */
#ifndef BALANCE_ORDER_H
#define BALANCE_ORDER_H

enum balance_action {
    BALANCE_PLAN,
    BALANCE_APPLY,
    BALANCE_TELL_PROGRESS,
    BALANCE_CANCEL,
    BALANCE_ACTIONS
};

/* The state of the latest order to apply.  A new controller leader knows of none. */
enum balance_order_state { BALANCE_NO_ORDER, BALANCE_RUNNING, BALANCE_DONE, BALANCE_CANCELLED };

#endif
