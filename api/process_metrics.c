/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics of the process, with the names that Prometheus' client libraries use. Safe on the loop:
 * /proc is in memory, so reading it does not block. */
#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "api/internal.h"
#include "pantera/base/metrics.h"

static double resident_bytes(void)
{
    unsigned long pages = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    if (f && fscanf(f, "%*u %lu", &pages) != 1)
        pages = 0;
    if (f)
        fclose(f);
    return (double)pages * (double)sysconf(_SC_PAGESIZE);
}

static double open_files(void)
{
    double n = 0;
    DIR *d = opendir("/proc/self/fd");
    for (const struct dirent *e; d && (e = readdir(d));)
        n += e->d_name[0] != '.';
    if (d)
        closedir(d);
    return n;
}

void process_metrics(struct scrape *s)
{
    struct rusage used = { 0 };
    struct rlimit files = { 0 };
    (void)getrusage(RUSAGE_SELF, &used);
    (void)getrlimit(RLIMIT_NOFILE, &files);
    double cpu_seconds = (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
                         (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
    metric_set(s, METRIC_PROCESS_CPU_SECONDS_TOTAL, cpu_seconds, NULL);
    metric_set(s, METRIC_PROCESS_RESIDENT_MEMORY_BYTES, resident_bytes(), NULL);
    metric_set(s, METRIC_PROCESS_OPEN_FDS, open_files(), NULL);
    metric_set(s, METRIC_PROCESS_MAX_FDS, (double)files.rlim_cur, NULL);
}
