/* SPDX-License-Identifier: Apache-2.0 */
/* Files in the data folder. Empty ones are markers: orders that this process leaves for its next
 * start. They survive a crash of the machine. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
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
    if (access(path, F_OK) == 0)
        return true;
    if (errno == EIO) /* a failing volume must not look like an empty one */
        log_fatal("cluster", "cannot check for '%s': %s", path, strerror(errno));
    return false;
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

void folder_rename(const struct cluster_options *o, const char *from, const char *to)
{
    char source[4096], target[4096];
    folder_path(o, from, source);
    folder_path(o, to, target);
    if (rename(source, target) && errno != ENOENT)
        log_fatal("cluster", "cannot rename '%s': %s", source, strerror(errno));
    folder_sync(o);
}

void folder_must_mark(const struct cluster_options *o, const char *name)
{
    if (!folder_mark(o, name))
        log_fatal("cluster", "cannot write '%s/%s': %s", o->data_dir, name, strerror(errno));
}

bool folder_write(const struct cluster_options *o, const char *name, const char *text)
{
    char path[4096], fresh[4104];
    folder_path(o, name, path);
    snprintf(fresh, sizeof fresh, "%s.new", path);
    int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    bool is_written = dprintf(fd, "%s", text) >= 0 && fsync(fd) == 0 && rename(fresh, path) == 0;
    close(fd);
    if (is_written)
        folder_sync(o);
    return is_written;
}

void folder_must_write(const struct cluster_options *o, const char *name, const char *text)
{
    if (!folder_write(o, name, text))
        log_fatal("cluster", "cannot write '%s/%s': %s", o->data_dir, name, strerror(errno));
}

/* --- files with one number --- */

void folder_write_number(const struct cluster_options *o, const char *name, uint64_t number)
{
    char path[4096];
    folder_path(o, name, path);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || dprintf(fd, "%llu\n", (unsigned long long)number) < 0 || fsync(fd) || close(fd))
        log_fatal("cluster", "cannot write '%s': %s", path, strerror(errno));
    folder_sync(o);
}

uint64_t folder_number(const struct cluster_options *o, const char *name)
{
    char path[4096], text[32] = "";
    folder_path(o, name, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return 0;
    if (fd < 0 || read(fd, text, sizeof text - 1) < 0)
        log_fatal("cluster", "cannot read '%s': %s", path, strerror(errno));
    close(fd);
    return strtoull(text, NULL, 10);
}

/* --- replicas --- */

/* The main file comes last, so it shows whether a crash has interrupted the work on a replica. */
static const char *const replica_suffixes[] = { "-shm", "-wal", "" };
enum { REPLICA_FILES = sizeof replica_suffixes / sizeof *replica_suffixes };
enum { BLANK_BYTES_MOST = 64 << 10 }; /* the empty tables of any schema take more */

static void replica_path(const struct cluster_options *o, const char *name, unsigned file, char ret[4096])
{
    snprintf(ret, 4096, "%s/%s%s", o->data_dir, name, replica_suffixes[file]);
}

bool folder_replica_is_blank(const struct cluster_options *o, const char *name)
{
    char path[4096];
    struct stat file;
    for (unsigned i = 0; i < REPLICA_FILES; i++) {
        replica_path(o, name, i, path);
        if (stat(path, &file) == 0 ? file.st_size > BLANK_BYTES_MOST : errno != ENOENT)
            return false;
    }
    return true;
}

void folder_drop_replica(const struct cluster_options *o, const char *name)
{
    char path[4096];
    for (unsigned i = 0; i < REPLICA_FILES; i++) {
        replica_path(o, name, i, path);
        if (unlink(path) && errno != ENOENT)
            log_fatal("cluster", "cannot remove '%s': %s", path, strerror(errno));
    }
}

void folder_move_replica(const struct cluster_options *o, const char *from, const char *to)
{
    char source[4096], target[4096];
    if (!folder_has(o, from))
        return;
    if (folder_has(o, to))
        folder_drop_replica(o, to);
    for (unsigned i = 0; i < REPLICA_FILES; i++) {
        replica_path(o, from, i, source);
        replica_path(o, to, i, target);
        if (rename(source, target) && errno != ENOENT)
            log_fatal("cluster", "cannot rename '%s': %s", source, strerror(errno));
    }
    folder_sync(&(struct cluster_options){ .data_dir = dirname(target) });
}
