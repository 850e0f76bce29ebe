/* SPDX-License-Identifier: Apache-2.0
 *
 * confinement.c -- see confinement.h.  A config key that names a file needs a line in
 * allow_configured().
 */
#include "daemon/confinement.h"

#include "io/file.h"
#include "io/process.h"
#include "io/sandbox.h"
#include "io/store.h"

#include <errno.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST_UNPRIVILEGED_PORT 1024

/* The sanitizers trace the process to find leaks, and start a program to name functions. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED true
#elif defined(__has_feature)
#define IS_SANITIZED (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define IS_SANITIZED false
#endif

/* ---- Files and ports ---- */

/* Allows what libraries read: their modules, the resolver's files, authorities, processors. */
static void allow_system(struct io_sandbox_paths *paths)
{
    static const char *const places[] = {
        "/etc",         "/lib",           "/lib64",
        "/usr",         "/proc/self",     "/dev/null",
        "/dev/urandom", "/sys/fs/cgroup", "/sys/devices/system/cpu",
    };
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        io_sandbox_allow(paths, places[i], IO_SANDBOX_READ);
    }
    io_sandbox_allow(paths, IO_BOOT_ID_PATH, IO_SANDBOX_READ);
    io_sandbox_allow_replaceable(paths, "/etc/resolv.conf");      /* often a link into /run */
    io_sandbox_allow(paths, "/proc/self/task", IO_SANDBOX_WRITE); /* for the names of threads */
}

static void allow_configured(struct io_sandbox_paths *paths, const struct broker_config *config)
{
    for (size_t i = 0; i < config->listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        io_sandbox_allow_port(paths, listener->port);
        if (listener->port == 0 && i < config->client_listener_count) {
            io_sandbox_allow_ephemeral_ports(paths); /* all shards bind the port of the first */
        }
        io_sandbox_allow_replaceable(paths, listener->tls_certificate);
        io_sandbox_allow_replaceable(paths, listener->tls_key);
        io_sandbox_allow_replaceable(paths, listener->tls_ca);
    }
    io_sandbox_allow_port(paths, 0); /* for the source address of a connection */
    io_sandbox_allow(paths, config->first_admin_password_file, IO_SANDBOX_READ);
    io_sandbox_allow_replaceable(paths, config->admin_tokens_file);
    io_sandbox_allow_replaceable(paths, config->oauth_jwks);
    io_sandbox_allow_replaceable(paths, config->oauth_jwks_ca);
    io_sandbox_allow(paths, config->archive_ca_file, IO_SANDBOX_READ);
    io_sandbox_allow_replaceable(paths, config->archive_credentials_file);
    const char *archive = io_store_directory(config->archive_url);
    if (archive != NULL) {
        (void)io_directory_make(archive);
        io_sandbox_allow(paths, archive, IO_SANDBOX_WRITE);
    }
}

struct link_search {
    struct io_sandbox_paths *paths;
    const char *directory;
};

static bool allow_if_link(const char *name, void *context)
{
    const struct link_search *search = context;
    char path[PATH_MAX];
    struct stat status;
    if (snprintf(path, sizeof path, "%s/%s", search->directory, name) < PATH_MAX &&
        lstat(path, &status) == 0 && S_ISLNK(status.st_mode)) {
        io_sandbox_allow(search->paths, path, IO_SANDBOX_WRITE);
    }
    return true;
}

/* Allows the data directory, and the parts of it that links put on other disks.  The start of the
 * broker reports a directory that cannot be used. */
static void allow_data(struct io_sandbox_paths *paths, const char *directory)
{
    char groups[PATH_MAX];
    snprintf(groups, sizeof groups, "%s/groups", directory);
    (void)io_directory_make(directory); /* for --dev, which prepares it inside the sandbox */
    io_sandbox_allow(paths, directory, IO_SANDBOX_WRITE);
    (void)io_directory_list(directory, allow_if_link, &(struct link_search){paths, directory});
    (void)io_directory_list(groups, allow_if_link, &(struct link_search){paths, groups});
}

static int restrict_paths(const struct broker_config *config)
{
    struct io_sandbox_paths paths;
    io_sandbox_paths_begin(&paths);
    allow_system(&paths);
    allow_configured(&paths, config);
    allow_data(&paths, config->data_directory);
    return io_sandbox_paths_enforce(&paths);
}

/* ---- The steps ---- */

bool confinement_become_user(const struct broker_config *config, char *problem, size_t problem_size)
{
    bool has_low_port = false;
    for (size_t i = 0; i < config->listener_count; i++) {
        uint16_t port = config->listeners[i].port;
        has_low_port |= port != 0 && port < FIRST_UNPRIVILEGED_PORT;
    }
    int result = io_sandbox_become_user(config->run_as, has_low_port);
    if (result != 0) {
        snprintf(problem, problem_size, "run_as: cannot become user %s: %s", config->run_as,
                 result == -ENOENT  ? "there is no such user"
                 : result == -EPERM ? "start the broker as root or as that user"
                                    : strerror(-result));
    }
    return result == 0;
}

const char *confinement_become_owner(const char *path)
{
    struct stat status;
    if (geteuid() != 0 || stat(path, &status) != 0 || status.st_uid == 0) {
        return NULL;
    }
    const struct passwd *owner = getpwuid(status.st_uid);
    return owner != NULL && io_sandbox_become_user(owner->pw_name, false) == 0 ? owner->pw_name
                                                                               : NULL;
}

static bool succeeds(int result, const char *step, char *problem, size_t problem_size)
{
    if (result != 0) {
        snprintf(problem, problem_size, "sandbox: cannot %s: %s", step, strerror(-result));
    }
    return result == 0;
}

static int filter_calls(bool is_strict)
{
    if (IS_SANITIZED) {
        return 0;
    }
    return is_strict ? io_sandbox_allow_only_needed_calls() : io_sandbox_refuse_dangerous_calls();
}

enum confinement_result confinement_enter(const struct broker_config *config, char *problem,
                                          size_t problem_size)
{
    bool is_on = config->sandbox != CONFIG_SANDBOX_OFF;
    bool is_strict = config->sandbox == CONFIG_SANDBOX_STRICT;
    bool is_whole =
        !is_on || succeeds(io_sandbox_forbid_dumps(), "forbid core dumps", problem, problem_size);
    if (config->run_as[0] != '\0' && !confinement_become_user(config, problem, problem_size)) {
        return CONFINEMENT_FAILED;
    }
    if (is_strict) {
        is_whole &= succeeds(io_sandbox_forbid_tracing(), "forbid tracing", problem, problem_size);
        is_whole &=
            succeeds(restrict_paths(config), "restrict files (Landlock, Linux 5.19 or later)",
                     problem, problem_size);
    }
    if (is_on) {
        is_whole &= succeeds(filter_calls(is_strict), "filter system calls (seccomp)", problem,
                             problem_size);
    }
    if (is_whole) {
        return CONFINEMENT_WHOLE;
    }
    return is_strict ? CONFINEMENT_FAILED : CONFINEMENT_PARTIAL;
}
