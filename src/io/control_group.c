/* SPDX-License-Identifier: Apache-2.0
 *
 * control_group.c -- see control_group.h.
 *
 * A control group is bound by its own quota and by that of each group above it.  In a container
 * /proc may name a path that only the host has; the container's own group then lies at the top.
 */
#include "io/control_group.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_BYTES_MAX 4096

/* A controller, and how to read its quota under the two versions of control groups. */
struct resource {
    const char *controller;
    uint32_t (*read_1)(const char *group);
    uint32_t (*read_2)(const char *group);
};

/* The first line of a group's file, without its end; false when there is none. */
static bool read_line(const char *group, const char *name, char line[LINE_BYTES_MAX])
{
    char path[PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/%s", group, name);
    FILE *file = fopen(path, "re");
    bool is_read = file != NULL && fgets(line, LINE_BYTES_MAX, file) != NULL;
    if (file != NULL) {
        fclose(file);
    }
    if (is_read) {
        line[strcspn(line, "\n")] = '\0';
    }
    return is_read;
}

static uint32_t in_processors(long long quota, long long period)
{
    if (quota <= 0 || period <= 0) {
        return UINT32_MAX;
    }
    long long count = quota / period + (quota % period != 0 ? 1 : 0);
    return count < UINT32_MAX ? (uint32_t)count : UINT32_MAX;
}

/* Version 2: "50000 100000", or "max 100000". */
static uint32_t read_quota_2(const char *group)
{
    char line[LINE_BYTES_MAX];
    char *rest = NULL;
    if (!read_line(group, "cpu.max", line) || strncmp(line, "max", 3) == 0) {
        return UINT32_MAX;
    }
    long long quota = strtoll(line, &rest, 10);
    return in_processors(quota, strtoll(rest, NULL, 10));
}

/* Version 1: a file each; -1 is no bound. */
static uint32_t read_quota_1(const char *group)
{
    char quota[LINE_BYTES_MAX];
    char period[LINE_BYTES_MAX];
    if (!read_line(group, "cpu.cfs_quota_us", quota) ||
        !read_line(group, "cpu.cfs_period_us", period)) {
        return UINT32_MAX;
    }
    return in_processors(strtoll(quota, NULL, 10), strtoll(period, NULL, 10));
}

/* The least quota of the group and all above it, up to where the hierarchy is mounted. */
static uint32_t min_quota(const char *mount, const char *group,
                          uint32_t (*read_quota)(const char *group))
{
    char path[PATH_MAX];
    uint32_t min = UINT32_MAX;
    int length = snprintf(path, sizeof path, "%s%s", mount, group);
    if (length < 0 || (size_t)length >= sizeof path) {
        return min;
    }
    while (strlen(path) >= strlen(mount)) {
        uint32_t quota = read_quota(path);
        min = quota < min ? quota : min;
        *strrchr(path, '/') = '\0';
    }
    return min;
}

static bool names_controller(const char *controllers, size_t length, const char *name)
{
    size_t name_length = strlen(name);
    for (const char *at = controllers; at < controllers + length; at += strcspn(at, ",:") + 1) {
        if (strncmp(at, name, name_length) == 0 &&
            (at[name_length] == ',' || at[name_length] == ':')) {
            return true;
        }
    }
    return false;
}

/* A line of /proc/self/cgroup: "0::/group" or "4:cpu,cpuacct:/group". */
static uint32_t quota_of_line(const char *root, const struct resource *resource, const char *line)
{
    char mount[PATH_MAX];
    const char *controllers = strchr(line, ':');
    const char *group = controllers != NULL ? strchr(controllers + 1, ':') : NULL;
    if (group == NULL || group[1] != '/') {
        return UINT32_MAX;
    }
    controllers++;
    size_t length = (size_t)(group - controllers);
    if (length == 0) {
        snprintf(mount, sizeof mount, "%s/sys/fs/cgroup", root);
        return min_quota(mount, group + 1, resource->read_2);
    }
    if (!names_controller(controllers, length, resource->controller)) {
        return UINT32_MAX;
    }
    snprintf(mount, sizeof mount, "%s/sys/fs/cgroup/%.*s", root, (int)length, controllers);
    return min_quota(mount, group + 1, resource->read_1);
}

static uint32_t granted(const char *root, const struct resource *resource)
{
    char path[PATH_MAX];
    char line[LINE_BYTES_MAX];
    uint32_t min = UINT32_MAX;
    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    FILE *file = fopen(path, "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        uint32_t quota = quota_of_line(root, resource, line);
        min = quota < min ? quota : min;
    }
    if (file != NULL) {
        fclose(file);
    }
    return min;
}

uint32_t io_processors_granted(const char *root)
{
    return granted(root, &(struct resource){"cpu", read_quota_1, read_quota_2});
}

/* No limit is "max" in version 2, and a huge number in version 1. */
static uint32_t read_mebibytes(const char *group, const char *name)
{
    char line[LINE_BYTES_MAX];
    long long mebibytes = read_line(group, name, line) ? strtoll(line, NULL, 10) / (1 << 20) : 0;
    return mebibytes > 0 && mebibytes < UINT32_MAX ? (uint32_t)mebibytes : UINT32_MAX;
}

static uint32_t read_memory_1(const char *group)
{
    return read_mebibytes(group, "memory.limit_in_bytes");
}

static uint32_t read_memory_2(const char *group)
{
    uint32_t max = read_mebibytes(group, "memory.max");
    uint32_t high = read_mebibytes(group, "memory.high");
    return high < max ? high : max;
}

uint32_t io_mebibytes_granted(const char *root)
{
    return granted(root, &(struct resource){"memory", read_memory_1, read_memory_2});
}
