/* SPDX-License-Identifier: Apache-2.0
 *
 * config_check.c -- see config_check.h.
 */
#include "daemon/config_check.h"

#include "admin/guard/gate.h"
#include "admin/guard/token_file.h"
#include "base/trace.h"
#include "broker/start_check.h"
#include "daemon/config_sources.h"
#include "daemon/confinement.h"
#include "io/address.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static void print_warning(enum trace_level level, const char *line, void *context)
{
    (void)level;
    (void)context;
    const char *opening = strchr(line, '"');
    const char *closing = strrchr(line, '"');
    if (opening != closing) {
        fprintf(stderr, "flotillad: warning: %.*s\n", (int)(closing - opening - 1), opening + 1);
    }
}

/* Root can read every key, and would overlook the files that the service cannot read. */
static void become_owner_of_data(const char *directory, const char *path,
                                 struct config_faults *faults)
{
    const char *owner = confinement_become_owner(directory);
    if (owner == NULL) {
        return;
    }
    fprintf(stderr, "flotillad: checking as user %s, who owns the data directory\n", owner);
    /* Any other file may be a draft that is copied there later. */
    if (path != NULL && strcmp(path, CONFIG_SERVICE_PATH) == 0 && access(path, R_OK) != 0) {
        config_faults_add(faults, "%s: %s: let user %s read the file", path, strerror(errno),
                          owner);
    }
}

/* --init makes a missing data directory, but not its parent: that may be a disk which is not
 * mounted. */
static void check_data_access(const char *directory, struct config_faults *faults)
{
    char copy[PATH_MAX];
    char *path = copy;
    struct stat status;
    snprintf(copy, sizeof copy, "%s", directory);
    if (lstat(path, &status) != 0 && errno == ENOENT) {
        path = dirname(path);
    }
    bool exists = stat(path, &status) == 0;
    if (!exists && errno == ENOENT) {
        config_faults_add(faults, "data_directory: %s does not exist: %s", path,
                          *path == '~' ? "write the whole path, because only a shell knows ~"
                                       : "make that directory, or choose another path");
    } else if (exists && !S_ISDIR(status.st_mode)) {
        config_faults_add(faults, "data_directory: %s is no directory: choose another path", path);
    } else if (access(path, W_OK | X_OK) != 0) {
        config_faults_add(
            faults,
            "data_directory: cannot write to %s: %s; make %s a directory of the broker's user",
            path, strerror(errno), directory);
    }
}

/* Binds any free port, because a running broker holds the configured one.  Returns 0 or an errno.
 */
static int try_address(const char *host)
{
    struct io_address address;
    struct sockaddr_storage kernel;
    if (!io_address_parse(&address, host, 0)) {
        return strcmp(host, "localhost") == 0 ? 0 : EINVAL; /* a listener takes no other name */
    }
    socklen_t length = io_address_to_kernel(&address, &kernel);
    int probe = socket(kernel.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) {
        return errno;
    }
    int error = bind(probe, (struct sockaddr *)&kernel, length) == 0 ? 0 : errno;
    close(probe);
    return error;
}

static bool is_switched_off(const struct listener_config *listener)
{
    return (listener->purpose == LISTENER_FOR_ADMIN ||
            listener->purpose == LISTENER_FOR_REGISTRY) &&
           listener->port == 0;
}

const struct listener_config *config_check_find_missing_address(const struct broker_config *config)
{
    for (size_t i = 0; i < config->listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        if (!is_switched_off(listener) && try_address(listener->host) == EADDRNOTAVAIL) {
            return listener;
        }
    }
    return NULL;
}

static void check_address(const struct broker_config *config,
                          const struct listener_config *listener, struct config_faults *faults)
{
    if (is_switched_off(listener)) {
        return;
    }
    if (try_address(listener->host) != 0) {
        config_faults_add(faults,
                          "listener %s: %s is no IP address of this machine: use one that `ip "
                          "address` shows, or 0.0.0.0",
                          listener->name, listener->host);
    }
    for (const struct listener_config *other = config->listeners; other < listener; other++) {
        if (other->port != 0 && other->port == listener->port &&
            strcmp(other->host, listener->host) == 0) {
            config_faults_add(faults,
                              "listeners %s and %s both have port %u: choose another for one",
                              other->name, listener->name, listener->port);
        }
    }
}

static void check_admin_port(const struct broker_config *config, struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    struct token_file tokens;
    if (!gate_check_config(broker_config_admin_listener(config), error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
    if (!token_file_open(&tokens, config->admin_tokens_file, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
}

void config_check(const struct broker_config *config, const char *path,
                  struct config_faults *faults)
{
    char error[CONFIG_FAULT_BYTES_MAX];
    trace_install(print_warning, NULL, TRACE_WARN);
    if (*config->run_as == 0) {
        become_owner_of_data(config->data_directory, path, faults);
    } else if (!confinement_become_user(config, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
    for (size_t i = 0; i < config->listener_count; i++) {
        check_address(config, &config->listeners[i], faults);
    }
    if (*config->data_directory != 0) {
        check_data_access(config->data_directory, faults);
    }
    start_check(config, faults);
    if (config->admin_port != 0) {
        check_admin_port(config, faults);
    }
    const struct listener_config *registry = broker_config_registry_listener(config);
    if (registry != NULL && !gate_check_config(registry, error, sizeof error)) {
        config_faults_add(faults, "%s", error);
    }
}
