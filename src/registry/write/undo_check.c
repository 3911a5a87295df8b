/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the stores still have the files of an undo (staging.h). A deletion can outlive its objects, for
 * example after a restore from a backup of only the metadata. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/artifacts/parked.h"
#include "pantera/registry/ledger.h"
#include "src/registry/write/staging.h"

enum { CHECKS_AT_ONCE = 16 };

struct undo_check {
    struct worker *worker;
    struct arena arena;
    const json_t *items;
    int64_t repo_id;
    struct deleted_choice choice;
    size_t next_item;
    unsigned running;
    enum err err; /* of the first check that has failed; no others start after it */
    struct why why;
    commit_cb *done;
    void *arg;
};

struct file_check { /* in the arena */
    struct blob_check check;
    struct undo_check *all;
    struct store *store;
    const char *path;
};

static void checks_continue(struct undo_check *u);

static void on_checked(struct blob_check *check, enum err e, const struct why *why)
{
    struct file_check *file = check->arg;
    struct undo_check *u = file->all;

    if (u->err == OK && e == ERR_NOT_FOUND)
        u->err = fail(&u->why, ERR_CONFLICT, "the content of '%.200s' is missing from storage '%.60s'",
                      file->path, file->store->name);
    else if (u->err == OK && e == OK && object_is_bad(u->worker, check->key))
        u->err = fail(&u->why, ERR_CONFLICT, "the content of '%.200s' is damaged in storage '%.60s'",
                      file->path, file->store->name);
    else if (u->err == OK && e != OK)
        u->err = ERR_STORE_DOWN;
    store_unref(u->worker->registry, file->store);
    u->running--;
    checks_continue(u);
}

/* False: the commit would not give this item an object from a store. */
static bool copy_find(struct undo_check *u, const json_t *item, struct deleted_row *ret)
{
    struct meta_reader *reader = u->worker->reader;
    const char *path = json_get_text(item, "path");
    struct artifact_row present;

    if (strcmp(json_get_text(item, "do"), "restore") != 0)
        return false;
    if (artifact_get(reader, &u->arena, u->repo_id, path, &present) == OK &&
        !deletion_is_overwrite(reader, u->choice.deletion_id))
        return false;
    return deleted_chosen(reader, &u->arena, u->repo_id, path, u->choice, ret) == OK &&
           !object_is_parked(reader, ret->key);
}

static void check_start(struct undo_check *u, const struct deleted_row *copy)
{
    struct file_check *file = arena_alloc(&u->arena, sizeof *file);

    *file = (struct file_check){ .all = u, .path = copy->path };
    if (store_ref(u->worker->registry, copy->store, &file->store, &(struct why){ "" }) != OK)
        return;
    u->running++;
    blob_check_briefly(file->store->blobs, &file->check, copy->key, copy->size, on_checked, file);
}

static void checks_continue(struct undo_check *u)
{
    struct deleted_row copy;

    while (u->err == OK && u->running < CHECKS_AT_ONCE && u->next_item < json_array_size(u->items))
        if (copy_find(u, json_array_get(u->items, u->next_item++), &copy))
            check_start(u, &copy);
    if (u->running > 0)
        return;
    u->done(u->err == ERR_CONFLICT ? ERR_CONFLICT : OK, &u->why, u->arg);
    arena_release(&u->arena);
    free(u);
}

void undo_check(struct worker *w, const json_t *args, commit_cb *done, void *arg)
{
    struct undo_check *u = calloc(1, sizeof *u);

    check(u != NULL);
    *u = (struct undo_check){
        .worker = w,
        .items = json_object_get(args, "items"),
        .repo_id = json_integer_value(json_object_get(args, "repo_id")),
        .choice = { .deleted_id = json_integer_value(json_object_get(args, "deleted_id")),
                    .deletion_id = json_integer_value(json_object_get(args, "deletion_id")) },
        .done = done,
        .arg = arg,
    };
    arena_init(&u->arena);
    checks_continue(u);
}
