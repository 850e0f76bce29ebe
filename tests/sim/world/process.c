/* SPDX-License-Identifier: Apache-2.0
 *
 * process.c -- runs a broker's process from broker_start() to its end.
 *
 * A process may end in the middle of its own code by leaving its stack for good: a fiber never
 * continues, and a turn jumps out to the scheduler.  The world then frees the memory as a whole, so
 * no code has to unwind.
 */
#include "io/process.h"
#include "base/assert.h"
#include "broker/broker.h"
#include "broker/first_start.h"
#include "broker/state/broker_end.h"
#include "fiber.h"
#include "internal.h"
#include "kernel.h"
#include "own_memory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static enum broker_end run_broker(struct sim_process *process,
                                  struct broker *(*start)(const struct broker_config *config,
                                                          char *error, size_t error_size))
{
    char error[512] = "";
    struct broker *broker = start(process->config, error, sizeof error);
    if (broker == NULL) {
        process_end_here(SIM_END_REFUSED, error);
    }
    process->broker = broker;
    process->host->state = SIM_HOST_RUNNING;
    if (process->is_stop_wanted) {
        process_ask_to_stop(process);
    }
    enum broker_end end = broker_wait(broker);
    process->broker = NULL;
    broker_free(broker);
    return end;
}

static void process_main(void *context)
{
    struct sim_process *process = context;
    struct sim_host *host = process->host;
    char error[512] = "";
    if (!host->lacks_init && first_start_allow(process->config->data_directory, error,
                                               sizeof error) == FIRST_START_FAILED) {
        process_end_here(SIM_END_REFUSED, error);
    }
    enum broker_end end = run_broker(process, broker_start);
    while (end == BROKER_END_RETURNING && !process->is_stop_wanted) {
        sim_world_trace(host->world, "broker %u takes its data directory back", host->number);
        host->state = SIM_HOST_STARTING;
        host->starts++;
        end = run_broker(process, broker_return);
    }
    process_end_here(SIM_END_CLEAN, "");
}

void process_start(struct sim_host *host, const struct broker_config *config)
{
    require(host->process == NULL && host->client_loop == NULL);
    struct sim_process *process = own_allocate(sizeof *process);
    process->host = host;
    process->config = config;
    list_init(&process->fibers);
    list_init(&process->loops);
    list_init(&process->files);
    prng_init(&process->prng, prng_next(&host->world->identity_prng));
    host->process = process;
    world_stir(host);
    host->state = SIM_HOST_STARTING;
    host->starts++;
    process->main = fiber_new(process, process_main, process);
}

void process_ask_to_stop(struct sim_process *process)
{
    process->is_stop_wanted = true;
    if (process->broker != NULL) {
        process->host->state = SIM_HOST_STOPPING;
        broker_request_stop(process->broker);
    }
}

void process_loop_ended(struct sim_process *process)
{
    ensure(process->loops_running > 0);
    process->loops_running--;
    if (process->loops_running == 0 && process->is_joining) {
        fiber_unpark(process->main);
    }
}

static void process_check_clean(struct sim_process *process)
{
    if (process->memory.block_count > 0) {
        sim_world_fail(process->host->world,
                       "broker %u left %llu blocks of memory (%llu bytes) after a clean end",
                       process->host->number, (unsigned long long)process->memory.block_count,
                       (unsigned long long)process->memory.block_bytes);
    }
}

void process_destroy(struct sim_process *process)
{
    struct sim_host *host = process->host;
    static const char *const words[] = {
        [SIM_END_NONE] = "",
        [SIM_END_CLEAN] = "ended",
        [SIM_END_REFUSED] = "refused to start",
        [SIM_END_ABANDONED] = "gave up",
        [SIM_END_KILLED] = "was killed",
        [SIM_END_POWER_CUT] = "lost power",
    };
    if (process->end == SIM_END_CLEAN) {
        process_check_clean(process);
    }
    bool in_silence = process->end == SIM_END_POWER_CUT;
    world_stir(host);
    fiber_release_all(process);
    list_for_each(&process->loops, node)
    {
        loop_abandon(loop_of_process_node(node));
    }
    kernel_close_listeners(host, in_silence);
    kernel_close_ends(host, in_silence);
    kernel_close_files(process);
    memory_release_all(process);
    host->process = NULL;
    host->is_paused = false;
    host->crash_in = 0;
    host->state = in_silence ? SIM_HOST_OFF : SIM_HOST_IDLE;
    host->end = process->end;
    snprintf(host->end_reason, sizeof host->end_reason, "%s", process->reason);
    if (in_silence) {
        kernel_lose_power(host);
    }
    sim_world_trace(host->world, "broker %u %s%s%s", host->number, words[process->end],
                    process->reason[0] != 0 ? ": " : "", process->reason);
    own_free(process);
}

void process_kill(struct sim_process *process, enum sim_end end)
{
    require(the_world->process == NULL);
    process->is_ending = true;
    process->end = end;
    process_destroy(process);
}

_Noreturn void process_end_here(enum sim_end end, const char *reason)
{
    struct sim_world *world = the_world;
    struct sim_process *process = world->process;
    require(process != NULL && !process->is_ending);
    process->is_ending = true;
    process->end = end;
    snprintf(process->reason, sizeof process->reason, "%s", reason);
    if (world->fiber != NULL) {
        fiber_leave();
    }
    longjmp(world->turn_exit, 1);
}

bool io_process_boot_id(char id[IO_BOOT_ID_BYTES])
{
    (void)id;
    return false;
}

/* The world does not run out of descriptors. */
uint32_t io_process_descriptors_max(void)
{
    return UINT32_MAX;
}

uint32_t io_process_descriptors_left(void)
{
    return UINT32_MAX;
}

uint64_t io_process_take_memory_peak(void)
{
    return 0;
}

void io_process_trim_memory(void)
{
}

_Noreturn void io_process_end(int status)
{
    struct sim_process *process = the_world->process;
    require(process != NULL && status != 0);
    process_end_here(SIM_END_ABANDONED, process->last_error);
}

/* Ends the process whose assertion failed, and stops the world. */
_Noreturn void assert_failed(const char *kind, const char *expression, const char *file, int line)
{
    struct sim_world *world = the_world;
    if (world == NULL || world->process == NULL || world->process->is_ending) {
        fprintf(stderr, "assertion failed: %s(%s) at %s:%d\n", kind, expression, file, line);
        if (world != NULL && world->failure[0] != 0) {
            fprintf(stderr, "before that: %s\n", world->failure);
        }
        fflush(stderr);
        abort();
    }
    sim_world_fail(world, "assertion failed: %s(%s) at %s:%d", kind, expression, file, line);
    process_end_here(SIM_END_KILLED, "assertion failed");
}
