/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a module from a folder, without the folders of version control systems. */
#include <errno.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "src/cli/go/sources.h"

struct folder_source {
    struct go_source source;
    char *folder;       /* ends in "/.", so that a link to a folder works too */
    struct stat output; /* zeroed if there is no such file */
};

char *source_text_read(struct arena *a, const char *path, size_t *ret_size)
{
    FILE *file = fopen(path, "re");
    struct stat status;
    char *text = NULL;

    if (!file)
        return NULL;
    if (fstat(fileno(file), &status) == 0 && S_ISREG(status.st_mode)) {
        /* One byte more than Go allows is enough for the check of the zip file to reject the module. */
        *ret_size = (size_t)status.st_size > MIB(16) ? MIB(16) + 1 : (size_t)status.st_size;
        text = arena_alloc(a, *ret_size + 1);
        if (fread(text, 1, *ret_size, file) != *ret_size)
            text = NULL;
    }
    fclose(file);
    return text;
}

static enum err file_read(const char *path, const struct archive_member *m, const struct archive_visit *visit,
                          struct why *why)
{
    FILE *file = fopen(path, "re");
    char piece[KIB(64)];
    int64_t total = 0;
    enum err e = OK;

    if (!file)
        return fail(why, ERR_IO, "%.150s: %s", path, strerror(errno));
    while (e == OK && !feof(file) && !ferror(file)) {
        size_t size = fread(piece, 1, sizeof piece, file);
        total += (int64_t)size;
        e = visit->data(m, piece, size, visit->arg, why);
    }
    fclose(file);
    if (e == OK && total != m->size)
        e = fail(why, ERR_IO,
                 "failed to read '%.150s'; the file may have changed while the zip file was being created",
                 path);
    return e != OK ? e : visit->data(m, NULL, 0, visit->arg, why);
}

/* In a worktree or submodule, .git is a file. */
static bool is_version_control(const FTSENT *entry)
{
    const char *name = entry->fts_name;

    if (strcmp(name, ".git") == 0)
        return true;
    return entry->fts_info == FTS_D &&
           (strcmp(name, ".hg") == 0 || strcmp(name, ".svn") == 0 || strcmp(name, ".bzr") == 0);
}

static enum err entry_visit(const struct folder_source *f, const FTSENT *entry,
                            const struct archive_visit *visit, struct why *why)
{
    if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS)
        return fail(why, ERR_IO, "%.150s: %s", entry->fts_path, strerror(entry->fts_errno));
    if (entry->fts_info != FTS_F)
        return OK;
    const struct stat *status = entry->fts_statp;
    struct archive_member m = { .path = entry->fts_path + strlen(f->folder) + 1,
                                .file = true,
                                .size = status->st_size };
    bool is_output = status->st_dev == f->output.st_dev && status->st_ino == f->output.st_ino;
    if (is_output || visit->member(&m, visit->arg) != ARCHIVE_READ)
        return OK;
    return file_read(entry->fts_path, &m, visit, why);
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

static enum err folder_walk(const struct go_source *source, const struct archive_visit *visit,
                            struct why *why)
{
    const struct folder_source *f = (const struct folder_source *)source;
    FTS *tree = fts_open((char *const[]){ f->folder, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, by_name);
    enum err e = OK;

    check(tree != NULL);
    for (FTSENT *entry; e == OK && (entry = fts_read(tree));) {
        if (is_version_control(entry))
            fts_set(tree, entry, FTS_SKIP);
        else
            e = entry_visit(f, entry, visit, why);
    }
    fts_close(tree);
    return e;
}

enum err folder_source_open(struct arena *a, const char *folder, const char *version, const char *output,
                            struct go_source **ret, struct why *why)
{
    struct folder_source *f = arena_alloc(a, sizeof *f);
    struct stat status;
    size_t size;

    f->folder = arena_printf(a, "%s/.", folder);
    if (stat(f->folder, &status) != 0)
        return fail(why, ERR_BAD_REQUEST, "%.150s: %s", folder, strerror(errno));
    if (output && stat(output, &status) == 0)
        f->output = status;
    f->source = (struct go_source){ .version = version,
                                    .mod = source_text_read(a, arena_printf(a, "%s/go.mod", folder), &size),
                                    .walk = folder_walk };
    *ret = &f->source;
    return OK;
}
