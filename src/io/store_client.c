/* SPDX-License-Identifier: Apache-2.0
 *
 * store_client.c -- brings the ended requests of the store back to a loop.  See store.h.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "io/loop_internal.h"
#include "io/store_job.h"

struct io_store_client {
    struct io_source source;
    struct io_store *store;
    struct io_loop *loop;
    struct list jobs;  /* all whose done is to come, by client_node */
    struct list ended; /* guarded by the store's mutex */
    _Atomic bool has_ended;
    bool is_stopped;
};

static void announce(struct io_store_job *job)
{
    list_append(&job->client->ended, &job->node);
    atomic_store(&job->client->has_ended, true);
    io_loop_wake(job->client->loop);
}

static bool is_pending(struct io_source *source)
{
    return atomic_load(&container_of(source, struct io_store_client, source)->has_ended);
}

static void collect(struct io_store_job *job)
{
    list_remove(&job->client_node);
    store_job_collect(job);
}

/* A request that ends during a done waits for the next turn. */
static void deliver(struct io_source *source)
{
    struct io_store_client *client = container_of(source, struct io_store_client, source);
    struct list ended;
    pthread_mutex_lock(&client->store->mutex);
    list_init_from(&ended, &client->ended);
    atomic_store(&client->has_ended, false);
    pthread_mutex_unlock(&client->store->mutex);
    list_for_each(&ended, node)
    {
        struct io_store_job *job = container_of(node, struct io_store_job, node);
        struct io_store_request *request = job->request;
        collect(job);
        request->done(request);
    }
}

struct io_store_client *io_store_client_new(struct io_store *store, struct io_loop *loop)
{
    struct io_store_client *client = memory_allocate_zeroed(sizeof *client);
    client->source.is_pending = is_pending;
    client->source.deliver = deliver;
    client->store = store;
    client->loop = loop;
    list_init(&client->jobs);
    list_init(&client->ended);
    io_source_add(loop, &client->source);
    return client;
}

void io_store_client_free(struct io_store_client *client)
{
    if (client == NULL) {
        return;
    }
    io_store_client_stop(client);
    list_for_each(&client->jobs, node)
    {
        collect(container_of(node, struct io_store_job, client_node));
    }
    io_source_remove(&client->source);
    memory_free(client);
}

void io_store_submit(struct io_store_client *client, struct io_store_request *request)
{
    require(request->done != NULL);
    struct io_store_job *job = store_job_new(client->store, request);
    job->client = client;
    job->announce = announce;
    list_append(&client->jobs, &job->client_node);
    if (client->is_stopped) {
        store_job_fail(job, IO_STORE_CANCELLED, "the request was cancelled");
        store_job_end(job);
    } else {
        store_job_enqueue(job);
    }
}

void io_store_cancel(struct io_store_client *client, struct io_store_request *request)
{
    if (request->job != NULL) {
        require(request->job->client == client);
        store_job_cancel(request->job);
    }
}

void io_store_client_stop(struct io_store_client *client)
{
    client->is_stopped = true;
    list_for_each(&client->jobs, node)
    {
        store_job_cancel(container_of(node, struct io_store_job, client_node));
    }
}

bool io_store_client_is_idle(const struct io_store_client *client)
{
    return list_is_empty(&client->jobs);
}
