/* SPDX-License-Identifier: Apache-2.0
 *
 * start_check.c -- see start_check.h.
 */
#include "broker/start_check.h"

#include "auth/principal_rules.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/config/config_table.h"
#include "broker/controller/first_admin.h"
#include "broker/first_start.h"
#include "broker/identity/data_directory.h"
#include "broker/login/jwks_keeper.h"
#include "broker/ownership/archive_store.h"
#include "broker/peer/certificate_watch.h"
#include "broker/peer/peer_guard.h"
#include "io/loop.h"
#include "io/tls.h"

static void check_certificate(const struct broker_config *config,
                              const struct listener_config *listener, int64_t now_s,
                              struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    struct io_tls_options options = certificate_options(config, listener);
    if (!listener_has_tls(listener) || *listener->tls_key == 0 ||
        (options.verify_peer && options.ca_path == NULL)) {
        return; /* the rules of the config name a key that is missing */
    }
    struct io_tls *tls = io_tls_new(&options, error, sizeof error);
    if (tls == NULL) {
        config_faults_add(faults, "listener %s: %s", listener->name, error);
    } else if (certificate_days_left(tls, now_s) < 0) {
        config_faults_add(faults,
                          "listener %s: certificate %s or its authority has expired: renew it",
                          listener->name, listener->tls_certificate);
    }
    io_tls_free(tls);
}

static void check_principal_rules(const struct listener_config *listener,
                                  struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    struct principal_rules *rules =
        principal_rules_parse(listener->principal_rules, error, sizeof error);
    if (rules == NULL) {
        config_faults_add(faults, "listener %s: principal_rules: %s", listener->name, error);
    }
    principal_rules_free(rules);
}

static void check_peer_allow(const struct broker_config *config, struct io_loop *loop,
                             struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    struct peer_guard_policy policy;
    struct uuid cluster_id = data_directory_cluster_id(config->cluster_name);
    if (!peer_guard_policy_init(&policy, config, &cluster_id, loop, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
    peer_guard_policy_free(&policy);
}

static void check_first_admin(const struct broker_config *config, struct io_loop *loop,
                              struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    struct first_admin *admin = NULL;
    if (*config->first_admin_password_file != 0 &&
        !first_admin_load(&admin, config, loop, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
    memory_free(admin);
}

/* An empty directory is no fault of the config: operators check a config before --init. */
static void check_data_directory(const struct broker_config *config, struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    if (!first_start_check_place(config->data_directory, error, sizeof error) ||
        !data_directory_check(config, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    } else if (!first_start_is_past_or_allowed(config->data_directory, error, sizeof error)) {
        trace_warn("%s", error);
    }
}

void start_check(const struct broker_config *config, struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    struct io_loop *loop = io_loop_new(0);
    for (size_t i = 0; i < config->listener_count; i++) {
        check_certificate(config, &config->listeners[i], io_wall_ms(loop) / 1000, faults);
        check_principal_rules(&config->listeners[i], faults);
    }
    check_peer_allow(config, loop, faults);
    check_first_admin(config, loop, faults);
    io_loop_free(loop);
    if (!jwks_keeper_check(config, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
    if (!archive_store_prepare(config, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
    if (*config->data_directory != 0) {
        check_data_directory(config, faults);
    }
    broker_config_warn(config);
}
