/* SPDX-License-Identifier: Apache-2.0 */
/* Spreads a change of very many files over several operations. A single one would keep the cluster's thread
 * busy for so long that the other nodes elect a new leader.
 *
 *   new files, in batches → the document and the first file, in one commit → deleted files, in batches
 *
 * Clients go by the document, so they still see all of the change or nothing. The document's `change` runs
 * again after the new files, and only what differs by then is written. A failure takes the new files back.
 * After a crash they stay as an incomplete release, until somebody or retention deletes it. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/background.h"
#include "pantera/registry/restore.h"
#include "src/packages/publish/publication.h"

static struct commit *batch_new(struct publication *p)
{
    const struct repo *repo = repo_ref_get(p->worker->registry, &p->repo);
    struct commit *c = repo ? commit_new(p->worker, repo, p->req) : NULL;

    if (c && p->is_background)
        commit_in_background(c);
    return c;
}

/* --- what is written already --- */

bool batches_wrote(const struct publication *p, const char *path, const unsigned char *sha256)
{
    const char *written = json_string_at(p->batches.written, path);
    char hex[65] = "";

    if (written && sha256)
        hex_encode(sha256, 32, hex);
    return written && (!sha256 || strcmp(written, hex) == 0);
}

static void written_note(json_t *files, const char *path, const unsigned char *sha256)
{
    char hex[65] = "";

    if (sha256)
        hex_encode(sha256, 32, hex);
    json_object_set_new(files, path, json_string(hex));
}

/* Collects the next files to write ahead of the document, and adds them to `c` unless that is NULL. */
static void batch_fill(struct publication *p, struct commit *c, json_t *files)
{
    for (unsigned i = 1; i < p->name_count && json_object_size(files) < BATCH_FILES; i++) {
        const struct named *n = &p->names[i];
        if (!n->file.data || n->file.rule != FILE_FINAL || n->held || batches_wrote(p, n->file.path, NULL))
            continue;
        written_note(files, n->file.path, NULL);
        if (c)
            named_add(p, c, n);
    }
    for (unsigned i = 0; i < p->link_count && json_object_size(files) < BATCH_FILES; i++) {
        if (batches_wrote(p, p->links[i].path, p->links[i].sha256))
            continue;
        written_note(files, p->links[i].path, p->links[i].sha256);
        if (c)
            linked_add(p, c, &p->links[i]);
    }
    /* The first file of a restore waits for the document too, so a repeated request finds work to do. */
    for (unsigned i = 1; i < p->deleted_count && json_object_size(files) < BATCH_FILES; i++) {
        if (!p->deleted[i].restored || strcmp(p->deleted[i].path, p->deleted->path) == 0 ||
            batches_wrote(p, p->deleted[i].path, NULL))
            continue;
        written_note(files, p->deleted[i].path, NULL);
        if (c) {
            commit_restore(c, p->deleted[i].path);
            commit_restore_from(c, p->restores_from);
        }
    }
}

bool batches_needed(struct publication *p)
{
    if (p->name_count + p->link_count + p->deleted_count < BATCH_FILES)
        return false;
    json_t *files = json_object();
    batch_fill(p, NULL, files);
    bool is_full = json_object_size(files) == BATCH_FILES;
    json_decref(files);
    return is_full;
}

void batches_drop_stale_links(struct publication *p)
{
    json_t *stale = json_copy(p->batches.written), *sha256;
    const char *path;

    for (unsigned i = 0; i < p->link_count; i++)
        json_object_del(stale, p->links[i].path);
    json_object_foreach (stale, path, sha256)
        if (json_string_length(sha256))
            upload_delete(&p->upload, arena_strdup(&p->upload.arena, path), true);
    json_decref(stale);
}

void batches_expect(const struct publication *p, struct commit *c)
{
    const char *first = json_object_iter_key(json_object_iter(p->batches.written));

    if (first)
        commit_expect(c, first, true, NULL);
}

/* --- new files --- */

static void on_batch_written(enum err e, const struct why *why, void *publication)
{
    struct publication *p = publication;
    struct batches *b = &p->batches;

    if (e == OK || e == ERR_OUTCOME_UNKNOWN)
        json_object_update(b->written, b->writing);
    for (unsigned i = 0; e == OK && i < p->name_count; i++)
        if (json_object_get(b->writing, p->names[i].file.path))
            p->names[i].stage = NULL; /* The commit has taken it. */
    if (e == OK && batches_needed(p))
        batches_write(p, b->done);
    else /* The outcome of the whole change is known: the document has not changed. */
        b->done(e == ERR_OUTCOME_UNKNOWN ? ERR_UNAVAILABLE : e, why, p);
}

void batches_write(struct publication *p, commit_cb *done)
{
    struct batches *b = &p->batches;
    struct commit *c = batch_new(p);

    if (!c) {
        done(ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" }, p);
        return;
    }
    if (!b->written)
        b->written = json_in(&p->upload.arena, json_object());
    b->writing = json_in(&p->upload.arena, json_object());
    b->done = done;
    commit_attribute(c, p->envelope);
    commit_part(c, PART_SUPPLEMENT, true);
    batch_fill(p, c, b->writing);
    commit_run(c, on_batch_written, p);
}

/* --- deleted files --- */

static void on_batch_deleted(enum err e, const struct why *why, void *publication)
{
    struct publication *p = publication;

    if (e == OK)
        batches_delete(p, p->batches.done);
    else
        p->batches.done(e, why, p);
}

void batches_delete(struct publication *p, commit_cb *done)
{
    struct batches *b = &p->batches;
    struct commit *c = b->deleted < p->deleted_count ? batch_new(p) : NULL;

    if (!c) {
        done(OK, NULL, p);
        return;
    }
    commit_attribute(c, p->envelope);
    commit_as_cleanup(c);
    for (unsigned count = 0; b->deleted < p->deleted_count && count < BATCH_FILES; count++)
        commit_delete(c, p->deleted[b->deleted++].path, NULL, true);
    b->done = done;
    commit_run(c, on_batch_deleted, p);
}

/* --- failures --- */

static void on_undone(enum err e, const struct why *why, void *publication)
{
    struct publication *p = publication;

    publication_end(p, p->err, &p->why);
}

bool batches_undo(struct publication *p, enum err e, const struct why *why)
{
    json_t *written = p->batches.written, *sha256;
    bool restores = p->name_count == 0; /* Another request may have restored the same files. */
    const char *path;

    if (!written || restores || e == ERR_OUTCOME_UNKNOWN)
        return false;
    p->batches = (struct batches){ 0 };
    p->deleted = NULL;
    p->deleted_count = 0;
    json_object_foreach (written, path, sha256)
        upload_delete(&p->upload, path, true);
    p->err = e;
    p->why = *why;
    batches_delete(p, on_undone);
    return true;
}
