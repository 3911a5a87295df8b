/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a storage location's objects with the listing of a new address, one folder at a time:
 *
 *     read the folder's rows (on the pool) → list the folder, page by page → compare names and sizes
 *
 * It writes nothing to either address. */
#include "api/repositories/storage_address.h"

#include <stdio.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/blob.h"
#include "pantera/cluster/folder_copy.h"
#include "pantera/http/tether.h"
#include "pantera/meta/repositories/store_objects.h"
#include "pantera/meta/repositories/store_usage.h"

struct address_check {
    struct http_request *req; /* NULL: the client has left */
    void (*then)(struct http_request *req, int64_t object_count);
    struct worker *worker;
    struct arena arena;
    const char *store, *path; /* path: NULL for a bucket */
    struct blob_store *blobs; /* at the new address */
    struct work work;
    struct meta_reader *reader; /* for the pool */
    enum err err;
    struct why why;

    /* the present folder */
    unsigned folder;
    struct arena folder_arena;
    struct store_object *objects;
    size_t count, compared;
    struct blob_list page;

    int64_t found, missing;
    const char *first_missing;
};

static void missing_reply(const struct address_check *c)
{
    const char *text = arena_printf(
        &c->req->arena,
        "the storage was not changed, because %lld of its %lld objects are missing or incomplete at the new "
        "address, for example '%s'. Copy the whole folder or bucket there, and try again. To let Pantera "
        "copy the files, add a new storage location and run `pantera repo relocate`",
        (long long)c->missing, (long long)c->missing + c->found, c->first_missing);

    reply_fail_at_length(c->req, ERR_CONFLICT, CAUSE_NONE, text);
}

static void check_end(struct address_check *c)
{
    if (c->req && c->err != OK)
        reply_fail_at_length(
            c->req, c->err, CAUSE_NONE,
            arena_printf(&c->req->arena, "the storage was not changed, because %s", c->why.text));
    else if (c->req && c->missing && store_is_spare(c->worker->reader, c->store))
        c->then(c->req, ONLY_DELETED_OBJECTS);
    else if (c->req && c->missing)
        missing_reply(c);
    else if (c->req)
        c->then(c->req, c->found);
    blob_store_close(c->blobs);
    meta_reader_close(c->reader);
    arena_release(&c->folder_arena);
    arena_release(&c->arena);
    tether_free(c);
}

static void check_fail(struct address_check *c, enum err e, const struct why *why)
{
    c->err = fail(&c->why, ERR_CONFLICT, "the new address cannot be read: %s", why_text(why, e));
    check_end(c);
}

/* --- one folder --- */

static void folder_begin(struct address_check *c);
static void page_list(struct address_check *c, const char *after);

static void object_count(struct address_check *c, bool is_there)
{
    const struct store_object *object = &c->objects[c->compared++];

    if (is_there)
        c->found++;
    else if (c->missing++ == 0)
        c->first_missing = arena_strdup(&c->arena, object->key);
}

/* Rows and entries are both sorted by name. */
static void page_compare(struct address_check *c)
{
    const struct blob_entry *entry = c->page.entries;

    for (size_t left = c->page.count; left > 0 && c->compared < c->count;) {
        const struct store_object *object = &c->objects[c->compared];
        int order = strcmp(path_file_name(object->key), entry->name);
        if (order <= 0)
            object_count(c, order == 0 && entry->size == object->size);
        if (order >= 0) {
            entry++;
            left--;
        }
    }
}

static void on_listed(struct blob_list *page, enum err e, const struct why *why)
{
    struct address_check *c = container_of(page, struct address_check, page);
    const char *last = NULL;

    if (e == OK)
        page_compare(c);
    if (e == OK && page->more && page->count && c->compared < c->count)
        last = arena_strdup(&c->folder_arena, page->entries[page->count - 1].name);
    blob_list_free(page);
    if (e != OK || !c->req) {
        check_fail(c, e, why);
    } else if (last) {
        page_list(c, last);
    } else {
        while (c->compared < c->count)
            object_count(c, false);
        c->folder++;
        folder_begin(c);
    }
}

static void page_list(struct address_check *c, const char *after)
{
    char folder[16];

    snprintf(folder, sizeof folder, "blobs/%02x", c->folder);
    blob_list(c->blobs, &c->page, folder, after, on_listed, NULL);
}

/* On the pool. Skips the folders in which the store has no objects. */
static void rows_read(struct work *work)
{
    struct address_check *c = container_of(work, struct address_check, work);

    arena_release(&c->folder_arena);
    c->compared = 0;
    for (; c->folder < STORE_FOLDERS; c->folder++) {
        c->count = store_objects_list(c->reader, &c->folder_arena, c->store, c->folder, &c->objects);
        if (c->count > 0)
            return;
    }
}

static void on_rows_read(struct work *work)
{
    struct address_check *c = container_of(work, struct address_check, work);

    if (c->req && c->folder < STORE_FOLDERS)
        page_list(c, "");
    else
        check_end(c);
}

static void folder_begin(struct address_check *c)
{
    work_submit_to(WORK_UPKEEP, &c->work, &c->worker->loop, rows_read, on_rows_read);
}

/* --- the start --- */

/* On the pool. The folder that a move has left behind has all objects too, and a configuration file from
 * before the move still names it. */
static void prepare(struct work *work)
{
    struct address_check *c = container_of(work, struct address_check, work);
    const struct cluster *cluster = c->worker->cluster;
    const char *copy = c->path ? folder_copy_around(cluster, &c->arena, c->path) : NULL;

    if (copy) {
        c->err = fail(&c->why, ERR_CONFLICT,
                      "the new path is in '%.100s', another copy of this node's data folder. If the data "
                      "folder has moved, use the path from `pantera storage list`",
                      copy);
        return;
    }
    c->reader = meta_reader_open(cluster_data_dir(cluster), &c->why);
    if (!c->reader)
        c->err = ERR_IO;
}

static void on_prepared(struct work *work)
{
    struct address_check *c = container_of(work, struct address_check, work);

    if (c->err == OK)
        folder_begin(c);
    else
        check_end(c);
}

void storage_address_check(struct http_request *req, const char *store, const json_t *config,
                           void (*then)(struct http_request *req, int64_t object_count))
{
    struct worker *w = worker_of(req);
    struct address_check *c = tether_new(sizeof *c);
    /* The store has no name, so that its failures do not count against the storage that is in use. */
    struct blob_store_options options = { .loop = &w->loop, .client = w->client };
    struct why why = { "" };

    tether_tie(c, req, &c->req);
    arena_init(&c->arena);
    arena_init(&c->folder_arena);
    c->then = then;
    c->worker = w;
    c->store = arena_strdup(&c->arena, store);
    c->path = arena_strdup_or_null(&c->arena, json_string_at(config, "path"));
    enum err e = blob_store_open(&options, config, &c->blobs, &why);
    if (e == OK)
        work_submit_to(WORK_UPKEEP, &c->work, &w->loop, prepare, on_prepared);
    else
        check_fail(c, e, &why);
}
