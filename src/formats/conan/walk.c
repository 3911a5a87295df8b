/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/walk.c: lists the files below a folder of a hosted repository. It reads one folder after
 * another with registry_list_all, so other requests get their turns in between.
 *
 * The result has one relative path on each line. `folders` is the queue, to which on_entries adds the
 * subfolders that it finds. */
#include <stdlib.h>
#include <string.h>

#include "src/formats/conan/conan.h"

#define PATHS_LIMIT MIB(32)

struct folder {
    const char *path; /* relative, with a slash at the end; "" is the top */
    unsigned depth;
};

struct walk {
    struct conan_walk what;
    struct worker *worker;
    struct arena arena;
    struct folder *folders;
    unsigned count, at; /* `at` is the folder that is being listed */
    struct buf paths;
};

static void folder_add(struct walk *w, struct folder folder)
{
    w->folders = arena_grow(&w->arena, w->folders, w->count, sizeof folder);
    w->folders[w->count++] = folder;
}

static void on_entries(const struct repo *repo, const struct registry_entry *entries, unsigned count,
                       struct arena *a, void *arg)
{
    struct walk *w = arg;
    const struct folder in = w->folders[w->at];
    const char *prefix = in.depth ? "" : w->what.prefix;

    (void)repo, (void)a;
    for (const struct registry_entry *e = entries; e < entries + count; e++) {
        if (strncasecmp(e->name, prefix, strlen(prefix)) != 0)
            continue;
        if (!e->directory)
            (void)buf_printf(&w->paths, "%s%s\n", in.path, e->name);
        else if (in.depth < w->what.depth)
            folder_add(w,
                       (struct folder){ arena_printf(&w->arena, "%s%s/", in.path, e->name), in.depth + 1 });
    }
}

static void walk_end(struct walk *w, enum err e)
{
    struct why why = { "" };

    if (!e && buf_err(&w->paths))
        e = fail(&why, ERR_TOO_BIG, "the file list of '%.150s' exceeds %zu MiB", w->what.folder,
                 PATHS_LIMIT >> 20);
    w->what.done(e, &why, w->paths.data ? w->paths.data : "", w->paths.length, w->what.arg);
    buf_free(&w->paths);
    arena_release(&w->arena);
    free(w);
}

static void on_listed(const struct repo *repo, enum err e, void *arg);

static void walk_next(struct walk *w, const struct repo *repo)
{
    char *folder = arena_printf(&w->arena, "%s/%s", w->what.folder, w->folders[w->at].path);

    folder[strlen(folder) - 1] = 0;
    registry_list_all(w->worker, repo, folder, on_entries, on_listed, w);
}

static void on_listed(const struct repo *repo, enum err e, void *arg)
{
    struct walk *w = arg;

    if (!repo || (e && e != ERR_NOT_FOUND))
        walk_end(w, e);
    else if (++w->at == w->count || buf_err(&w->paths))
        walk_end(w, OK);
    else
        walk_next(w, repo);
}

void conan_walk(struct worker *worker, const struct repo *repo, const struct conan_walk *what)
{
    struct walk *w = calloc(1, sizeof *w);

    check(w != NULL);
    arena_init(&w->arena);
    buf_init(&w->paths, PATHS_LIMIT);
    w->worker = worker;
    w->what = *what;
    w->what.folder = arena_strdup(&w->arena, what->folder);
    w->what.prefix = arena_strdup(&w->arena, what->prefix ? what->prefix : "");
    folder_add(w, (struct folder){ "", 0 });
    walk_next(w, repo);
}

bool conan_has_file(struct worker *w, struct arena *a, const struct repo *repo, const char *path)
{
    struct registry_stat stat;

    return registry_stat(w->registry, a, repo, path, &stat) == OK;
}
