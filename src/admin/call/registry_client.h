/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_client.h -- asks the leader of the schema registry (registry/registry.h), and waits.
 *
 * Locality: any thread that may block.
 */
#ifndef ADMIN_CALL_REGISTRY_CLIENT_H
#define ADMIN_CALL_REGISTRY_CLIENT_H

#include "base/arena.h"
#include "broker/broker.h"
#include "registry/registry.h"

struct registry_answer {
    struct call_registry_response response; /* points into the next two */
    struct buf *body;
    struct arena arena;
};

/* Returns response.code, which comes with a message unless it is REGISTRY_OK.  Tries again for ten
 * seconds while no leader answers, but after silence repeats only reads and registrations.  A
 * zeroed request has the defaults. The caller frees the answer in every case. */
enum registry_code registry_ask(struct broker *broker, const struct call_registry_request *request,
                                struct registry_answer *answer);
void registry_answer_free(struct registry_answer *answer);

#endif
