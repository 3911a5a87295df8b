/* SPDX-License-Identifier: Apache-2.0 */
/* Files in the data folder. Empty ones are markers: orders that this process leaves for its next
 * start. They survive a crash of the machine. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/log.h"

void folder_path(const struct cluster_options *o, const char *name, char ret[4096])
{
    snprintf(ret, 4096, "%s/%s", o->data_dir, name);
}

bool folder_has(const struct cluster_options *o, const char *name)
{
    char path[4096];
    folder_path(o, name, path);
    return access(path, F_OK) == 0;
}

void folder_sync(const struct cluster_options *o)
{
    int fd = open(o->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd))
        log_fatal("cluster", "cannot sync '%s': %s", o->data_dir, strerror(errno));
    close(fd);
}

bool folder_mark(const struct cluster_options *o, const char *name)
{
    char path[4096];
    folder_path(o, name, path);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    close(fd);
    folder_sync(o);
    return true;
}

void folder_drop(const struct cluster_options *o, const char *name)
{
    char path[4096];
    folder_path(o, name, path);
    if (unlink(path) && errno != ENOENT)
        log_fatal("cluster", "cannot remove '%s': %s", path, strerror(errno));
}
