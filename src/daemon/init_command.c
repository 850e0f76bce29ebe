/* SPDX-License-Identifier: Apache-2.0
 *
 * init_command.c -- see init_command.h.
 */
#include "daemon/init_command.h"

#include "broker/first_start.h"
#include "daemon/confinement.h"
#include "io/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* A directory or file that root makes would be closed to the broker's user. */
static bool become_maker(const struct broker_config *config, char *error, size_t error_size)
{
    char path[PATH_MAX];
    if (*config->run_as != 0) {
        return confinement_become_user(config, error, error_size);
    }
    snprintf(path, sizeof path, "%s", config->data_directory);
    (void)confinement_become_owner(io_path_exists(path) ? path : dirname(path));
    return true;
}

/* The broker's user may reach the directory only through its group, and must read the file too. */
static void publish_permission(const char *directory)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" FIRST_START_FILE, directory);
    if (fchmodat(AT_FDCWD, path, 0644, AT_SYMLINK_NOFOLLOW) != 0) {
        fprintf(stderr, "flotillad: warning: make %s readable for the broker's user: %s\n", path,
                strerror(errno));
    }
}

static bool names_other_controllers(const struct broker_config *config)
{
    return config->controller_count > 1 ||
           (config->controller_count == 1 && config->controllers[0].id != config->broker_id);
}

bool init_command_run(const struct broker_config *config)
{
    char error[512];
    const char *path = config->data_directory;
    enum first_start_result result = become_maker(config, error, sizeof error)
                                         ? first_start_allow(path, error, sizeof error)
                                         : FIRST_START_FAILED;
    if (result == FIRST_START_FAILED) {
        fprintf(stderr, "flotillad: %s\n", error);
    } else if (result == FIRST_START_PAST) {
        printf("Data directory %s holds the data of a broker, and stays as it is.\n", path);
    } else {
        publish_permission(path);
        printf("Data directory %s is prepared. The first start %s.\n", path,
               names_other_controllers(config)
                   ? "joins the cluster of the brokers in controllers, or founds it with them"
                   : "founds a new cluster, because controllers names no other broker");
    }
    return result != FIRST_START_FAILED;
}
