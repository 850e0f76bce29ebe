/* SPDX-License-Identifier: Apache-2.0
 *
 * plugin.c -- see plugin.h.
 */
#include "io/plugin.h"

#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

const void *io_plugin_load(const char *file, const char *symbol, char *cause, size_t cause_size)
{
    static const char *const places[] = {"", "../lib/flotilla/"};
    char folder[PATH_MAX] = "";
    if (readlink("/proc/self/exe", folder, sizeof folder - 1) < 0) {
        snprintf(cause, cause_size, "cannot read /proc/self/exe: %s", strerror(errno));
        return NULL;
    }
    char *last_slash = strrchr(folder, '/');
    *(last_slash != NULL ? last_slash : folder) = '\0';
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        char path[PATH_MAX];
        if (snprintf(path, sizeof path, "%s/%s%s", folder, places[i], file) >= PATH_MAX ||
            access(path, F_OK) != 0) {
            continue;
        }
        void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
        const void *address = library != NULL ? dlsym(library, symbol) : NULL;
        if (address == NULL) {
            snprintf(cause, cause_size, "%s", dlerror());
        }
        return address;
    }
    snprintf(cause, cause_size, "the file is neither in %s nor in %s/%s", folder, folder,
             places[1]);
    return NULL;
}
