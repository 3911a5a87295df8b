/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the catalog of the backups in a storage (pantera/jobs/backups.h), and decides which are complete.
 *
 *   list a page ─(more)→ list a page … → read the manifests, several at a time → on_done */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/base/limits.h"
#include "pantera/base/json.h"
#include "src/jobs/backup/backup.h"

enum { MANIFEST_BYTES = MIB(1) };

struct reading {
    struct loop *loop;
    struct blob_store *store;
    enum catalog_scope scope;
    struct catalog *catalog;
    void (*on_done)(struct catalog *c, enum err e, const struct why *why);
    struct blob_list page;
    size_t next; /* the first entry whose manifest is not requested yet */
    unsigned busy;
    enum err err;
    struct why why;
};

struct fetch {
    struct transfer transfer;
    struct reading *reading;
    struct backup_entry *entry;
};

/* --- manifests --- */

static bool size_fits(const json_t *manifest, const char *file, int64_t bytes)
{
    const json_t *size = json_object_get(json_object_get(manifest, file), "size");

    return json_is_integer(size) && json_integer_value(size) == bytes;
}

/* The manifest has the bits of the batch id and the chain as signed numbers, because jansson has no
 * others. */
static void base_place_read(struct backup_entry *b)
{
    json_int_t line, index, batch_id, chain;

    if (json_unpack(json_object_get(b->manifest, "log"), "{s:I, s:I, s:I, s:I}", "line", &line, "index",
                    &index, "batch_id", &batch_id, "chain", &chain) != 0) {
        b->complete = false;
        return;
    }
    b->line = (unsigned)line;
    b->history = (struct meta_history){ .index = (uint64_t)index,
                                        .batch_id = (uint64_t)batch_id,
                                        .chain = (uint64_t)chain };
}

static void entry_judge(struct backup_entry *b)
{
    json_int_t format = json_integer_value(json_object_get(b->manifest, "format"));
    const char *folder = json_get_text(b->manifest, "folder");

    if (strlen(folder) == BACKUP_CLUSTER && strspn(folder, "0123456789abcdef") == BACKUP_CLUSTER)
        memcpy(b->folder, folder, sizeof b->folder);
    if (json_object_get(b->manifest, "applied_truly")) /* upgrade/upgrade.h */
        json_object_set(b->manifest, "applied", json_object_get(b->manifest, "applied_truly"));
    b->foreign_format = format > BACKUP_FORMAT;
    b->metadata_only = json_is_true(json_object_get(b->manifest, "metadata_only"));
    b->is_of_copy = json_is_true(json_object_get(b->manifest, "copy"));
    b->complete =
        format == BACKUP_FORMAT && !b->marked && json_array_size(json_object_get(b->manifest, "lost")) == 0 &&
        size_fits(b->manifest, "db", b->db_bytes) && size_fits(b->manifest, "objects", b->objects_bytes);
    if (b->is_base)
        base_place_read(b);
}

static void fetch_more(struct reading *r);

static void on_fetched(struct transfer *t, enum err e, const struct why *why)
{
    struct fetch *f = container_of(t, struct fetch, transfer);
    struct reading *r = f->reading;

    f->entry->vanished = e == ERR_NOT_FOUND;
    f->entry->archived = err_is_archived(e, why);
    if (!e && lseek(t->to_fd, 0, SEEK_SET) == 0) {
        FILE *text = fdopen(t->to_fd, "r");
        check(text != NULL);
        f->entry->manifest = json_loadf(text, 0, NULL);
        fclose(text);
        entry_judge(f->entry);
    } else {
        close(t->to_fd);
    }
    if (e && !f->entry->vanished && !f->entry->archived && !r->err)
        r->err = fail(&r->why, e, "%s", why_text(why, e));
    free(f);
    r->busy--;
    fetch_more(r);
}

static enum err fetch_start(struct reading *r, struct backup_entry *b)
{
    if (b->manifest_bytes == 0 || b->manifest_bytes > MANIFEST_BYTES)
        return OK; /* no manifest has such a size, so the backup is damaged */
    int fd = memfd_create("manifest", MFD_CLOEXEC);
    if (fd < 0)
        return fail(&r->why, ERR_IO, "not enough memory to load a backup manifest: %s", strerror(errno));
    struct fetch *f = malloc(sizeof *f);
    check(f != NULL);
    *f = (struct fetch){ .transfer = TRANSFER_INIT, .reading = r, .entry = b };
    f->transfer.from = r->store;
    f->transfer.size = b->manifest_bytes;
    f->transfer.to_fd = fd;
    f->transfer.on_done = on_fetched;
    snprintf(f->transfer.from_key, sizeof f->transfer.from_key, BACKUPS "/%s.json", b->name);
    r->busy++;
    transfer_start(&f->transfer, r->loop);
    return OK;
}

/* Ends the reading when nothing is left to wait for. */
static void fetch_more(struct reading *r)
{
    while (!r->err && r->busy < TRANSFERS && r->next < r->catalog->count)
        r->err = fetch_start(r, &r->catalog->entries[r->next++]);
    if (r->busy)
        return;
    r->on_done(r->catalog, r->err, &r->why);
    free(r);
}

/* --- the listing --- */

static int file_compare(const void *name, const void *file)
{
    return strcmp(name, ((const struct blob_entry *)file)->name);
}

int64_t catalog_file_bytes(const struct catalog *c, const char *name, const char *suffix)
{
    char wanted[sizeof c->files->name];

    if (!c->file_count)
        return -1;
    snprintf(wanted, sizeof wanted, "%s.%s", name, suffix);
    const struct blob_entry *file = bsearch(wanted, c->files, c->file_count, sizeof *file, file_compare);
    return file ? file->size : -1;
}

static void entries_make(struct reading *r)
{
    struct catalog *c = r->catalog;

    c->entries = calloc(c->file_count + 1, sizeof *c->entries);
    check(c->entries != NULL);
    for (size_t i = 0; i < c->file_count; i++) {
        const char *name = c->files[i].name, *suffix = strrchr(name, '.');
        if (!suffix || strcmp(suffix, ".json") != 0 || suffix == name || suffix - name >= BACKUP_NAME)
            continue;
        bool is_base = strstr(name, BASE_MARK "-") != NULL;
        if (r->scope == CATALOG_BASES && !is_base)
            continue;
        struct backup_entry *b = &c->entries[c->count++];
        snprintf(b->name, sizeof b->name, "%.*s", (int)(suffix - name), name);
        if (suffix - name > BACKUP_CLUSTER)
            memcpy(b->cluster, suffix - BACKUP_CLUSTER, BACKUP_CLUSTER);
        memcpy(b->folder, b->cluster, sizeof b->folder);
        b->is_base = is_base;
        b->manifest_bytes = c->files[i].size;
        b->db_bytes = catalog_file_bytes(c, b->name, "db");
        b->objects_bytes = catalog_file_bytes(c, b->name, "objects");
        b->marked = catalog_file_bytes(c, b->name, "damaged") >= 0;
    }
}

static void on_page(struct blob_list *page, enum err e, const struct why *why)
{
    struct reading *r = container_of(page, struct reading, page);
    struct catalog *c = r->catalog;
    bool more = !e && page->more;

    if (e)
        r->err = fail(&r->why, e, "%s", why_text(why, e));
    if (!e && page->count) {
        c->files = realloc(c->files, (c->file_count + page->count) * sizeof *c->files);
        check(c->files != NULL);
        memcpy(c->files + c->file_count, page->entries, page->count * sizeof *c->files);
        c->file_count += page->count;
    }
    blob_list_free(page);
    if (more) {
        const char *after = c->file_count ? c->files[c->file_count - 1].name : "";
        blob_list(r->store, &r->page, BACKUPS, after, on_page, NULL);
        return;
    }
    entries_make(r);
    fetch_more(r);
}

void catalog_read(struct loop *loop, struct blob_store *store, enum catalog_scope scope, struct catalog *ret,
                  void (*on_done)(struct catalog *c, enum err e, const struct why *why))
{
    struct reading *r = malloc(sizeof *r);

    check(r != NULL);
    *ret = (struct catalog){ .count = 0 };
    *r = (struct reading){ .loop = loop, .store = store, .scope = scope, .catalog = ret, .on_done = on_done };
    blob_list(store, &r->page, BACKUPS, "", on_page, NULL);
}

void catalog_release(struct catalog *c)
{
    for (size_t i = 0; i < c->count; i++)
        json_decref(c->entries[i].manifest);
    free(c->entries);
    free(c->files);
    *c = (struct catalog){ .count = 0 };
}
