/* SPDX-License-Identifier: Apache-2.0
 *
 * api_peer_hello.c -- PeerHello (1000): makes the last check of the guard; the connection then
 * belongs to a broker.
 *
 * This broker refuses a sender whose data directory it knows to be out of date.  Such a broker has
 * forgotten votes and acknowledgements, and would give them again.
 *
 * Locality: shard 0.
 */
#include "base/assert.h"
#include "broker/api/api.h"
#include "broker/connection/connection.h"
#include "broker/connection/listener.h"
#include "broker/controller/own_profile.h"
#include "broker/peer/given_up_directories.h"
#include "broker/peer/peer_guard.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_process.h"
#include "wire/peer_hello.h"

static void peer_hello_refuse(struct request *request, const struct io_stream *stream,
                              const char *what)
{
    listener_report_unauthorized(request->shard, io_stream_peer_address(stream), what, "");
    request_drop(request, what);
}

static struct peer_guard_claim claim_of(const struct peer_hello_request *hello,
                                        const struct io_stream *stream)
{
    struct peer_guard_claim claim = {
        .uri_count = io_stream_peer_uri_count(stream),
        .cluster_id = hello->cluster_id,
        .broker_id = hello->broker_id,
    };
    claim.uri = claim.uri_count > 0 ? io_stream_peer_uri(stream, 0) : NULL;
    return claim;
}

static void respond_with_profile(struct request *request, const struct peer_hello_request *hello,
                                 enum wire_error error, const char *message)
{
    const struct broker_shard *shard = request->shard;
    struct cluster_directory own = shard->broker->own_directory;
    struct peer_hello_response response;
    peer_hello_response_init(&response);
    response.error_code = (int16_t)error;
    response.message = wire_string_from(message);
    response.cluster_id = shard->cluster_id;
    response.broker_id = shard->broker_id;
    response.incarnation = shard->broker->incarnation;
    response.shard_count = shard->broker->shard_count;
    response.directory_id = own.id;
    response.first_start = (int64_t)own.first_start;
    response.directory_starts = own.starts;
    response.directory_starts_count = (int32_t)own.start_count;
    struct wire_writer body;
    wire_writer_init(&body, 64);
    peer_hello_response_encode(&response, request->version, &body);
    struct peer_profile profile;
    peer_profile_own(shard, &profile);
    struct witness caller = {hello->broker_id, hello->directory_id};
    profile.generation = (int64_t)own_generation_for(&shard->broker->own_generations, &caller);
    profile.caller_generation =
        (int64_t)generations_find(&shard->generations, hello->broker_id, &hello->directory_id);
    peer_profile_write(&profile, &body);
    request_respond(request, &body);
}

/* A displaced directory may not return while its successor runs, as on a new machine that has got
 * the broker's id.  The two processes would take the id from each other at every restart. */
static enum cluster_directory_verdict judge_directory(const struct broker_shard *shard,
                                                      uint32_t broker_id,
                                                      const struct cluster_directory *directory)
{
    enum cluster_directory_verdict verdict =
        given_up_directories_judge(shard, broker_id, directory);
    if (verdict != CLUSTER_DIRECTORY_DISPLACED || !peer_link_responds(shard->links, broker_id)) {
        return verdict;
    }
    /* The link leads to the caller itself if it was made before this broker knew the verdict. */
    bool has_successor =
        !uuid_equal(&peer_link_status(shard->links, broker_id)->directory_id, &directory->id);
    return has_successor ? CLUSTER_DIRECTORY_REPLACED : verdict;
}

/* A link counts as responding for seconds after a power cut of the successor's machine.  A disk
 * that returns so soon must not be refused for good, so its broker dials again until a ping has
 * told. */
static bool is_successor_in_doubt(const struct broker_shard *shard, uint32_t broker_id,
                                  const struct cluster_directory *directory)
{
    return given_up_directories_judge(shard, broker_id, directory) == CLUSTER_DIRECTORY_DISPLACED &&
           judge_directory(shard, broker_id, directory) == CLUSTER_DIRECTORY_REPLACED &&
           peer_link_status(shard->links, broker_id)->responded_ns + PEER_LINK_PING_NS / 2 <
               io_now_ns(shard->loop);
}

void api_peer_hello(struct request *request, struct peer_hello_request *hello)
{
    struct cluster_directory directory;
    if (!cluster_directory_take(&directory, &hello->directory_id, hello->first_start,
                                hello->directory_starts, hello->directory_starts_count)) {
        request_drop_malformed(request, "malformed body");
        return;
    }
    struct connection *connection = connection_of(request);
    ensure(connection != NULL);
    const struct io_stream *stream = connection_stream(connection);
    struct peer_guard_claim claim = claim_of(hello, stream);
    enum peer_guard_verdict verdict =
        listener_judge_address(request->shard, io_stream_peer_address(stream));
    if (verdict == PEER_GUARD_PASSED) {
        verdict = peer_guard_decide(request->shard->broker->guard, &claim);
    }
    if (verdict != PEER_GUARD_PASSED) {
        peer_hello_refuse(request, stream, peer_guard_text(verdict));
        return;
    }
    if (hello->shard_count == 0 || hello->shard_count > SHARDS_MAX ||
        hello->shard_id >= hello->shard_count) {
        peer_hello_refuse(request, stream, "impossible shard");
        return;
    }
    if (is_successor_in_doubt(request->shard, hello->broker_id, &directory)) {
        peer_links_ping_all_next(request->shard->links);
        request_drop(request, "the process that took its broker id may have ended");
        return;
    }
    enum cluster_directory_verdict directory_verdict =
        judge_directory(request->shard, hello->broker_id, &directory);
    if (directory_verdict != CLUSTER_DIRECTORY_CURRENT) {
        listener_report_unauthorized(request->shard, io_stream_peer_address(stream),
                                     "its data directory is out of date", "");
        respond_with_profile(request, hello, cluster_directory_error(directory_verdict),
                             cluster_directory_text(directory_verdict));
        return; /* the sender closes the connection */
    }
    struct peer_identity peer = {
        .broker_id = hello->broker_id,
        .incarnation = hello->incarnation,
        .shard_id = hello->shard_id,
        .shard_count = hello->shard_count,
    };
    connection_set_peer(connection, &peer);
    peer_links_introduce(request->shard->links, peer.broker_id, hello->peer_host, hello->peer_port);
    peer_links_redial(request->shard, peer.broker_id, &peer.incarnation);
    respond_with_profile(request, hello, WIRE_ERROR_NONE, "");
}
