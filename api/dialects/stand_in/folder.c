/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the contents of a folder. A group shows those of all its members. */
#include "api/dialects/stand_in/folder.h"

#include <stdlib.h>
#include <string.h>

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

static enum err folder_read(struct catalog *c, struct why *why)
{
    struct folder *f = c->arg;
    const struct shelf *shelf = catalog_shelf(c, f->repo);
    const struct catalog_range range = { .start = *f->path ? arena_printf(c->arena, "%s/", f->path) : "",
                                         .folders = f->deep,
                                         .shallow = !f->deep };

    if (!shelf)
        return OK;
    f->exists = !*f->path;
    if (!catalog_walk(c, shelf, &range, entry_add, &(struct collecting){ c->arena, f, strlen(range.start) }))
        return ERR_TOO_BIG;
    if (f->count)
        qsort(f->entries, f->count, sizeof *f->entries, entry_compare);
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
    catalog_start(c, folder_read, folder_done);
}
