/* SPDX-License-Identifier: Apache-2.0 */
/* Lists a folder for clients of Nexus and Artifactory, which browse a repository like a file system. A
 * group shows the files of all its members.
 *
 * Folders normally exist only through their files, but Artifactory's clients create an empty folder first
 * and then look for it. Such "made" folders (made_folder.h) are added to the listing. A shelf (catalog.h)
 * is the part of a repository that the caller can read. */
#include "api/dialects/stand_in/folder.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/meta/artifacts/made_folder.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/worker.h"

struct collecting {
    struct arena *arena;
    struct folder *folder;
    size_t start_length;
};

static bool entry_add(const struct catalog_item *item, void *arg)
{
    const struct collecting *c = arg;
    struct folder *f = c->folder;
    bool has_digests = !item->is_folder;

    f->exists = true;
    if (strlen(item->path) <= c->start_length || (item->is_folder && f->without_folders))
        return true;
    f->entries = arena_grow(c->arena, f->entries, f->count, sizeof *f->entries);
    f->entries[f->count++] = (struct folder_entry){
        .name = arena_strdup(c->arena, item->path + c->start_length),
        .is_folder = item->is_folder,
        .size = item->row->size,
        .modified_ms = item->row->modified_ms,
        .sha1 = has_digests ? digest_text(c->arena, &item->row->digests, DIGEST_SHA1) : NULL,
        .sha256 = has_digests ? digest_text(c->arena, &item->row->digests, DIGEST_SHA256) : NULL,
    };
    return true;
}

static int entry_compare(const void *left, const void *right)
{
    return strcmp(((const struct folder_entry *)left)->name, ((const struct folder_entry *)right)->name);
}

/* A made folder that has files is there twice. */
static void entries_sort(struct folder *f)
{
    unsigned kept = 0;

    if (f->count)
        qsort(f->entries, f->count, sizeof *f->entries, entry_compare);
    for (const struct folder_entry *e = f->entries; e && e < f->entries + f->count; e++) {
        const struct folder_entry *last = kept ? &f->entries[kept - 1] : NULL;
        if (!last || !last->is_folder || !e->is_folder || entry_compare(last, e) != 0)
            f->entries[kept++] = *e;
    }
    f->count = kept;
}

static void made_folders_add(struct http_request *req, struct arena *a, struct folder *f)
{
    struct worker *w = worker_of(req);
    const struct repo *repo = registry_repo(w->registry, f->repo);
    int64_t repo_id = repo ? registry_upload_target(w->registry, repo)->id : 0;
    const char *path;
    json_t *made_ms;

    if (!made_folder_exists(w->reader, repo_id, f->path) || !reach_shows_folder(req->reach, w, repo, f->path))
        return;
    f->exists = true;
    if (f->without_folders)
        return;
    json_t *made = made_folders(w->reader, &req->arena, repo_id, f->path, f->deep);
    json_object_foreach (made, path, made_ms) {
        const char *name = path + strlen(f->path) + (path[strlen(f->path)] == '/');
        if (!reach_shows_folder(req->reach, w, repo, path))
            continue;
        f->entries = arena_grow(a, f->entries, f->count, sizeof *f->entries);
        f->entries[f->count++] = (struct folder_entry){
            .name = arena_strdup(a, name),
            .is_folder = true,
            .modified_ms = json_integer_value(made_ms),
        };
    }
}

static enum err folder_read(struct catalog *c, struct why *why)
{
    struct folder *f = c->arg;
    const struct shelf *shelf = catalog_shelf(c, f->repo);
    const struct catalog_range range = { .start = *f->path ? arena_printf(c->arena, "%s/", f->path) : "",
                                         .folders = f->deep,
                                         .shallow = !f->deep };

    if (!shelf)
        return OK;
    f->exists = f->exists || !*f->path;
    if (!catalog_walk(c, shelf, &range, entry_add, &(struct collecting){ c->arena, f, strlen(range.start) }))
        return ERR_TOO_BIG;
    entries_sort(f);
    if (f->exists)
        f->write(c, f);
    return OK;
}

static void folder_done(struct catalog *c)
{
    struct folder *f = c->arg;

    if (f->exists)
        f->send(c);
    else
        f->missing(c->req, f);
}

void folder_list(struct http_request *req, const struct folder *asked)
{
    struct catalog *c = catalog_new(req);

    if (!c)
        return;
    struct folder *f = c->arg = arena_memdup(c->arena, asked, sizeof *asked);
    f->repo = arena_strdup(c->arena, asked->repo);
    f->path = arena_strdup(c->arena, asked->path);
    made_folders_add(req, c->arena, f);
    catalog_start(c, folder_read, folder_done);
}
