/* SPDX-License-Identifier: Apache-2.0
 *
 * ready_line.c -- see ready_line.h.
 */
#include "daemon/ready_line.h"

#include "admin/monitor/readiness.h"
#include "base/memory.h"
#include "base/trace.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

/* A lone broker is ready within milliseconds; one that waits for others looks ever more rarely. */
#define PAUSE_NS_MIN 1000000
#define PAUSE_NS_MAX 100000000

struct ready_line {
    struct broker *broker;
    uint32_t broker_id;
    pthread_t thread;
    atomic_bool is_stopping;
};

static void *print_when_ready(void *context)
{
    struct ready_line *line = context;
    struct timespec pause = {.tv_nsec = PAUSE_NS_MIN};
    while (!atomic_load(&line->is_stopping)) {
        struct readiness readiness;
        readiness_look(line->broker, &readiness);
        if (readiness.is_ready) {
            dprintf(STDOUT_FILENO,
                    "Flotilla is ready; in Kafka's words: Transitioning from RECOVERY to RUNNING, "
                    "[KafkaServer id=%u] started, Kafka Server started\n",
                    line->broker_id);
            break;
        }
        nanosleep(&pause, NULL);
        pause.tv_nsec += pause.tv_nsec < PAUSE_NS_MAX ? pause.tv_nsec / 16 : 0;
    }
    return NULL;
}

struct ready_line *ready_line_start(struct broker *broker, uint32_t broker_id)
{
    struct ready_line *line = memory_allocate_zeroed(sizeof *line);
    line->broker = broker;
    line->broker_id = broker_id;
    if (pthread_create(&line->thread, NULL, print_when_ready, line) != 0) {
        trace_warn(
            "cannot start the thread that prints the ready line: raise the limit of processes");
        memory_free(line);
        return NULL;
    }
    return line;
}

void ready_line_cancel(struct ready_line *line)
{
    if (line != NULL) {
        atomic_store(&line->is_stopping, true);
    }
}

void ready_line_stop(struct ready_line *line)
{
    if (line != NULL) {
        ready_line_cancel(line);
        pthread_join(line->thread, NULL);
        memory_free(line);
    }
}
