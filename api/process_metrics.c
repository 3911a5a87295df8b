/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics of the process, with the names that Prometheus' client libraries use. Safe on the loop:
 * /proc is in memory, so reading it does not block. */
#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "api/internal.h"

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

void process_metrics(struct buf *b)
{
    struct rusage used = { 0 };
    struct rlimit files = { 0 };
    (void)getrusage(RUSAGE_SELF, &used);
    (void)getrlimit(RLIMIT_NOFILE, &files);
    const struct {
        const char *name, *type, *help;
        double value;
    } rows[] = {
        { "process_cpu_seconds_total", "counter", "Total CPU time used.",
          (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
              (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6 },
        { "process_resident_memory_bytes", "gauge", "Resident memory.", resident_bytes() },
        { "process_open_fds", "gauge", "Open file descriptors.", open_files() },
        { "process_max_fds", "gauge", "Maximum number of open file descriptors.", (double)files.rlim_cur },
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        (void)buf_printf(b, "# HELP %s %s\n# TYPE %s %s\n%s %.15g\n", rows[i].name, rows[i].help,
                         rows[i].name, rows[i].type, rows[i].name, rows[i].value);
}
