/* SPDX-License-Identifier: Apache-2.0
 *
 * forward.h -- sends a request to the controller leader, on this broker or another, and returns the
 * response.
 *
 * The dispatcher forwards metadata writes of clients.  Handlers forward requests that their own
 * work needs, such as the creation of a topic or a block of producer ids.
 *
 * Locality: any shard; done is called on the same shard.
 */
#ifndef BROKER_CONTROLLER_FORWARD_H
#define BROKER_CONTROLLER_FORWARD_H

#include "broker/state/shard_service.h"
#include "wire/cursor.h"
#include "wire/error.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct request;

/* The part on shard 0: the forwards that wait for a leader or for its response. */
struct forwarder;
/* The close fails all forwards. */
extern const struct shard_service forwarder_service;

/* Tries again, because the controller leader may have changed. */
void forwarder_wake(struct forwarder *forwarder);
/* Sends no request of a client to a leader during the pause. */
void forwarder_pause(struct forwarder *forwarder, bool is_paused);
/* Returns true while a leader has a request of a client and has not responded. */
bool forwarder_awaits_leader(const struct forwarder *forwarder);

/* Gets NONE and a cursor without an arena over the response's body, which is borrowed.  The cursor
 * is empty with an error of call/peer_call.h.  NOT_CONTROLLER means that no leader was found. */
typedef void (*forward_done)(void *context, enum wire_error error, struct wire_cursor *response);

/* Sends the body, which is taken over, to the controller leader, and waits for a leader and for the
 * response until the timeout.  Calls done once. */
void forward_to_controller(struct broker_shard *shard, int16_t type, int16_t version,
                           struct wire_writer *body, uint32_t timeout_ms, forward_done done,
                           void *context);

/* Does the same in the name of the request's client, whose permissions and quota then apply.  The
 * timeout only limits the search for a leader.  The request must wait until done. */
void forward_for_client(const struct request *request, int16_t type, int16_t version,
                        struct wire_writer *body, uint32_t timeout_ms, forward_done done,
                        void *context);

/* Forwards a client's metadata write, with two differences to the above.  Without a leader that
 * serves it, the request is run here, so that its own handler responds with NOT_CONTROLLER in the
 * form of this request. And the timeout only limits the search for a leader, because the request
 * has a timeout of its own.  done takes over the response.  Without one it gets NULL and the
 * reason. */
void forward_request(struct request *request, uint32_t timeout_ms,
                     void (*done)(struct request *request, struct wire_writer *response,
                                  const char *reason));

#endif
