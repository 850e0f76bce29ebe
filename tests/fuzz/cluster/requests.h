/* SPDX-License-Identifier: Apache-2.0
 *
 * requests.h -- runs the requests of an input through plan and apply, on one cluster.
 *
 * Input: up to four requests, each as its kind (int8), its version (int8) and its body.  Every
 * planned record must apply, and the last state must survive a snapshot.
 */
#ifndef FUZZ_CLUSTER_REQUESTS_H
#define FUZZ_CLUSTER_REQUESTS_H

#include "cluster/security_plan.h"

struct fuzz_request {
    uint8_t kind;
    int16_t version;
    struct wire_cursor *body;
    struct cluster_metadata *metadata;
    struct security_plan plan;
    struct wire_writer *response;
};

/* Supplied by the target: decodes and plans the request, commits it, and checks the state. */
void fuzz_request_serve(struct fuzz_request *request);
/* Applies the plan's record, if there is one. */
void fuzz_request_commit(struct fuzz_request *request);

#endif
