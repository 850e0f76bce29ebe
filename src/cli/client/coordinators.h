/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinators.h -- finds and asks the coordinators of consumer groups and of transactions.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_COORDINATORS_H
#define CLI_CLIENT_COORDINATORS_H

#include "cli/client/admin_client.h"

/* The key types of FindCoordinator. */
enum coordinators_kind { COORDINATORS_OF_GROUPS, COORDINATORS_OF_TRANSACTIONS };

/* Sends requests to a broker.  Returns their error, or NETWORK_EXCEPTION with the admin client's.
 */
typedef int16_t coordinators_request(struct admin_client *admin, struct admin_broker *coordinator,
                                     void *context);

/* Asks the coordinator of a key, again after errors that pass.  *coordinator holds its id, or -1
 * while it is unknown.  Returns false after a message. */
bool coordinators_call(struct admin_client *admin, enum coordinators_kind kind,
                       struct wire_string key, int32_t *coordinator, coordinators_request *call,
                       void *context);
/* Does the same, but returns the error without a message. */
int16_t coordinators_try(struct admin_client *admin, enum coordinators_kind kind,
                         struct wire_string key, int32_t *coordinator, coordinators_request *call,
                         void *context);
/* Returns false after a message, unless such an error is NONE. */
bool coordinators_check_error(const struct admin_client *admin, struct wire_string key,
                              int16_t error);
/* Asks all brokers for their parts of a list, and calls clear before each new try.  Returns false
 * after a message when a part may be missing. */
bool coordinators_list(struct admin_client *admin, enum coordinators_kind kind,
                       coordinators_request *call, void (*clear)(void *context), void *context);
/* Does the same, but returns false with the admin client's error. */
bool coordinators_try_list(struct admin_client *admin, enum coordinators_kind kind,
                           coordinators_request *call, void (*clear)(void *context), void *context);

#endif
