/* SPDX-License-Identifier: Apache-2.0
 *
 * flotillad.c -- the broker's main: reads flags and config file, and runs a broker until a signal.
 *
 * Exit status: 0 after a signal, or when the broker has left the cluster; 2 when it refused to
 * start (wrong flag, wrong config, busy port, empty data directory, data of another broker); 1 when
 * a listener's address is not there yet.  broker_end.h explains the other causes of 1, and 3.
 */
#include "admin/admin.h"
#include "base/hash.h"
#include "base/trace.h"
#include "base/version.h"
#include "broker/broker.h"
#include "broker/config/memory_budget.h"
#include "broker/first_start.h"
#include "broker/ownership/archive_store.h"
#include "broker/state/broker_end.h"
#include "daemon/config_check.h"
#include "daemon/config_sources.h"
#include "daemon/confinement.h"
#include "daemon/flotillad_help.h"
#include "daemon/init_command.h"
#include "daemon/log_sink.h"
#include "daemon/ready_line.h"
#include "daemon/service_manager.h"
#include "io/control_group.h"
#include "io/standard_streams.h"
#include "schema/protobuf/loader.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define EXIT_TRY_AGAIN 1
#define EXIT_REFUSED 2
#define STOP_SECONDS_MAX 8

/* A partition keeps two files open, and many systems start programs with 1,024 descriptors but
 * permit far more. */
static void raise_descriptor_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit); /* if this fails, the old limit stays */
    }
}

/* ---- Signals ---- */

static void awaited_signals(sigset_t *signals)
{
    sigemptyset(signals);
    sigaddset(signals, SIGINT);
    sigaddset(signals, SIGTERM);
    sigaddset(signals, SIGHUP);
}

/* Blocks the signals in every thread, so that wait_for_signal() gets them.  Ignores SIGXFSZ: a
 * write beyond ulimit -f then returns an error, which the log names. */
static void block_signals(void)
{
    sigset_t signals;
    awaited_signals(&signals);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
}

/* Process 1 of a container inherits every orphan.  The kernel reaps them while SIGCHLD is ignored.
 */
static void reap_orphans(void)
{
    if (getpid() == 1) {
        signal(SIGCHLD, SIG_IGN);
        while (waitpid(-1, NULL, WNOHANG) > 0) {
        }
    }
}

/* Ends the process before Docker kills it, ten seconds after SIGTERM.  Unfinished writes were never
 * acknowledged, and the next start recovers as after a crash. */
static void *end_in_time(void *context)
{
    struct timespec left = {.tv_sec = STOP_SECONDS_MAX};
    while (nanosleep(&left, &left) != 0) {
    }
    trace_warn("not everything was closed within %d seconds, because the disk is slow: the broker "
               "ends now, nothing acknowledged is lost, and the next start takes longer",
               STOP_SECONDS_MAX);
    log_sink_drain(context);
    _exit(0);
}

struct signal_wait {
    struct broker *broker;
    struct log_sink *sink;
    struct ready_line *ready_line; /* may be NULL */
    bool has_signal;               /* SIGINT or SIGTERM; valid when the thread has ended */
};

static void *wait_for_signal(void *context)
{
    struct signal_wait *wait = context;
    pthread_t watch;
    sigset_t signals;
    int received = 0;
    awaited_signals(&signals);
    /* SIGHUP comes from systemctl reload, logrotate and closed terminals, and does not stop the
     * broker.  The broker looks for renewed certificates. */
    while (sigwait(&signals, &received) == 0 && received == SIGHUP) {
        trace_info("SIGHUP received: the broker continues; SIGTERM stops it");
        broker_request_reload(wait->broker);
    }
    wait->has_signal = true;
    trace_info("%s received: stopping", received == SIGINT ? "SIGINT" : "SIGTERM");
    if (pthread_create(&watch, NULL, end_in_time, wait->sink) == 0) {
        pthread_detach(watch);
    }
    service_manager_notify("STOPPING=1");
    ready_line_cancel(wait->ready_line);
    broker_request_stop(wait->broker);
    while (true) {
        pause(); /* until run() cancels this thread after the broker has stopped */
    }
    return NULL;
}

/* ---- Running ---- */

/* Prints the error after all log lines. */
static int refuse_start(struct log_sink *sink, const char *error)
{
    log_sink_drain(sink);
    fprintf(stderr, "flotillad: %s\n", error);
    return EXIT_REFUSED;
}

/* Runs a broker until it has stopped.  is_returning says before and afterwards whether the cluster
 * takes the data directory back, which needs a second start. */
static int run_once(const struct broker_config *config, const struct config_sources *sources,
                    struct log_sink *sink, bool *is_returning)
{
    char error[512];
    struct broker *broker = *is_returning ? broker_return(config, error, sizeof error)
                                          : broker_start(config, error, sizeof error);
    if (broker == NULL) {
        return refuse_start(sink, error);
    }
    struct admin *admin = NULL;
    if (config->admin_port != 0 || config->registry_port != 0) {
        admin = admin_start(broker, config, error, sizeof error);
        if (admin == NULL) {
            broker_request_stop(broker);
            broker_wait(broker);
            broker_free(broker);
            return refuse_start(sink, error);
        }
    }
    trace_info("Flotilla %s listens", version_text());
    /* Waiting for the cluster would block the start of its first broker; /readyz tells of that. */
    service_manager_notify("READY=1");
    struct ready_line *ready_line =
        sources->reads_kafka_environment ? ready_line_start(broker, config->broker_id) : NULL;
    pthread_t signal_thread;
    struct signal_wait wait = {.broker = broker, .sink = sink, .ready_line = ready_line};
    int result = pthread_create(&signal_thread, NULL, wait_for_signal, &wait);
    if (result != 0) {
        broker_request_stop(broker);
    }
    enum broker_end end = broker_wait(broker);
    if (result == 0) {
        pthread_cancel(signal_thread);
        pthread_join(signal_thread, NULL);
    }
    ready_line_stop(ready_line);
    admin_stop(admin);
    broker_free(broker);
    trace_info("stopped");
    if (result != 0) {
        snprintf(error, sizeof error, "cannot start the thread that waits for signals: %s",
                 strerror(result));
        return refuse_start(sink, error);
    }
    *is_returning = end == BROKER_END_RETURNING && !wait.has_signal;
    return 0;
}

static int run(const struct broker_config *config, const struct config_sources *sources,
               struct log_sink *sink)
{
    char error[512];
    if (sources->is_dev &&
        first_start_allow(config->data_directory, error, sizeof error) == FIRST_START_FAILED) {
        return refuse_start(sink, error);
    }
    bool is_returning = false;
    int status = 0;
    do {
        status = run_once(config, sources, sink, &is_returning);
    } while (status == 0 && is_returning);
    return status;
}

static int confine_and_run(const struct broker_config *config, const struct config_sources *sources)
{
    char error[512];
    raise_descriptor_limit();
    struct schema_error protobuf_error;
    bool lacks_protobuf =
        config->registry_port != 0 && !schema_protobuf_load("flotillad", &protobuf_error);
    enum confinement_result confinement = archive_store_prepare(config, error, sizeof error)
                                              ? confinement_enter(config, error, sizeof error)
                                              : CONFINEMENT_FAILED;
    if (confinement == CONFINEMENT_FAILED) {
        fprintf(stderr, "flotillad: %s\n", error);
        return EXIT_REFUSED;
    }
    struct log_sink *sink = log_sink_start(config->log_level);
    if (sink == NULL) {
        fprintf(stderr, "flotillad: the system refuses the thread that writes the log; raise the "
                        "limit of processes\n");
        return EXIT_REFUSED;
    }
    if (confinement == CONFINEMENT_PARTIAL) {
        trace_warn("the broker runs without a part of its sandbox (%s)", error);
    }
    if (lacks_protobuf) {
        trace_warn("the registry refuses Protobuf schemas until a restart (%s)",
                   protobuf_error.message);
    }
    kafka_environment_warn(&sources->kafka_notes);
    int status = run(config, sources, sink);
    log_sink_drain(sink);
    return status;
}

/* The address of a VPN, or a floating one, may come after the boot, so a service manager must start
 * the broker again.  Runs before the data directory is opened, which would record each try. */
static bool lacks_address(const struct broker_config *config)
{
    const struct listener_config *listener = config_check_find_missing_address(config);
    if (listener != NULL) {
        fprintf(stderr,
                "flotillad: listener %s: %s is no IP address of this machine at present: start the "
                "broker again when `ip address` shows it, or correct the address\n",
                listener->name, listener->host);
    }
    return listener != NULL;
}

static int refuse_config(const struct config_faults *faults)
{
    for (size_t i = 0; i < faults->count; i++) {
        fprintf(stderr, "flotillad: %s\n", faults->texts[i]);
    }
    if (faults->count > 1) {
        fprintf(stderr, "flotillad: the config has %zu faults%s\n", faults->count,
                config_faults_is_full(faults) ? " or more" : "");
    }
    return EXIT_REFUSED;
}

int main(int count, char **arguments)
{
    for (int i = 1; i < count; i++) {
        if (flotillad_help_print(arguments[i], arguments[i + 1])) {
            return 0;
        }
    }
    struct hash_secret secret;
    if (getentropy(&secret, sizeof secret) != 0) {
        fprintf(stderr, "flotillad: the system gives no random bytes (%s): allow getrandom\n",
                strerror(errno));
        return EXIT_REFUSED;
    }
    hash_install(secret);
    standard_streams_fill(O_RDWR);
    block_signals();
    reap_orphans();
    struct broker_config config;
    struct config_sources sources;
    struct config_faults faults = {0};
    broker_config_init(&config);
    if (config_sources_read(&sources, arguments + (count > 0), &config, &faults) &&
        sources.is_check) {
        config_check(&config, sources.path, &faults);
        kafka_environment_warn(&sources.kafka_notes);
    }
    int status = 0;
    if (faults.count > 0) {
        status = refuse_config(&faults);
    } else if (sources.is_check) {
        printf("The config of broker %u of cluster %s has no faults.\n", config.broker_id,
               config.cluster_name);
    } else if (sources.is_init) {
        status = init_command_run(&config) ? 0 : EXIT_REFUSED;
    } else if (lacks_address(&config)) {
        status = EXIT_TRY_AGAIN;
    } else {
        memory_budget_apply(&config,
                            (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE),
                            (uint64_t)io_mebibytes_granted("") << 20);
        status = confine_and_run(&config, &sources);
    }
    config_faults_free(&faults);
    broker_config_free(&config);
    return status;
}
