/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the limits of the container. */
#include "pantera/base/resources.h"

#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/metrics.h"

static struct resources node = { .cores = 1, .memory_bytes = UINT64_MAX };

/* --- cgroups --- */

/* A number of a file's first line. 0: there is no limit, which the kernel writes as "max" or -1. */
static uint64_t cgroup_number(const char *folder, const char *name, unsigned column)
{
    char path[PATH_MAX], line[64], *rest = line;
    long long number = 0;

    if (snprintf(path, sizeof path, "%s/%s", folder, name) >= (int)sizeof path)
        return 0;
    FILE *file = fopen(path, "re");
    if (!file)
        return 0;
    if (fgets(line, sizeof line, file))
        for (unsigned i = 0; i <= column; i++)
            number = strtoll(rest, &rest, 10);
    fclose(file);
    return number > 0 ? (uint64_t)number : 0;
}

static void memory_lower(struct resources *r, uint64_t bytes)
{
    if (!bytes || bytes >= r->memory_bytes)
        return;
    r->memory_bytes = bytes;
    r->memory_limited = true;
}

static void cores_lower(struct resources *r, uint64_t quota, uint64_t period)
{
    if (!quota || !period)
        return;
    uint64_t cores = (quota + period - 1) / period;
    if (cores < r->cores)
        r->cores = (unsigned)cores;
}

/* The limits of all parents hold too. Going up also finds the limits of a container that has only its own
 * cgroup mounted, but sees the host's path for it. Version 2 has "" as its controllers. */
static void cgroup_read(struct resources *r, const char *root, const char *controllers, char *path)
{
    char folder[PATH_MAX];

    for (;;) {
        if (snprintf(folder, sizeof folder, "%s/sys/fs/cgroup/%s%s", root, controllers, path) >= PATH_MAX)
            return;
        memory_lower(r, cgroup_number(folder, "memory.max", 0));
        memory_lower(r, cgroup_number(folder, "memory.limit_in_bytes", 0));
        cores_lower(r, cgroup_number(folder, "cpu.max", 0), cgroup_number(folder, "cpu.max", 1));
        cores_lower(r, cgroup_number(folder, "cpu.cfs_quota_us", 0),
                    cgroup_number(folder, "cpu.cfs_period_us", 0));
        char *slash = strrchr(path, '/');
        if (!slash)
            return;
        *slash = 0;
    }
}

static unsigned cores_allowed(void)
{
    cpu_set_t allowed;

    if (sched_getaffinity(0, sizeof allowed, &allowed) == 0)
        return (unsigned)CPU_COUNT(&allowed);
    long online = sysconf(_SC_NPROCESSORS_ONLN);
    return online > 0 ? (unsigned)online : 1;
}

struct resources resources_detect(const char *root)
{
    struct resources r = { .cores = cores_allowed() };
    char path[PATH_MAX], line[PATH_MAX];

    r.memory_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    FILE *file = fopen(path, "re");
    if (!file)
        return r;
    while (fgets(line, sizeof line, file)) { /* NUMBER:CONTROLLERS:PATH */
        char *rest = line;
        strsep(&rest, ":");
        const char *controllers = strsep(&rest, ":");
        if (rest)
            cgroup_read(&r, root, controllers, strsep(&rest, "\n"));
    }
    fclose(file);
    return r;
}

void resources_set(struct resources resources)
{
    node = resources;
}

struct resources resources_get(void)
{
    return node;
}

void resources_metrics(struct scrape *s)
{
    metric_set(s, METRIC_CORES, node.cores, NULL);
    metric_set(s, METRIC_MEMORY_LIMIT_BYTES, (double)node.memory_bytes, NULL);
}
