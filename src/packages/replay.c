/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/replay.c: replays the uploads of a rebuild, one after the other. Each becomes a publication
 * that is inspected like an import, but never stored: only what it would write to the lost path is kept.
 *
 *   NEXT → OPEN → READ → NEXT …          OPEN waits for the store, READ for a pool thread */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/budget.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "src/packages/publish/publication.h"
#include "src/packages/rebuilding.h"

enum { NAMED_MAX = 5 }; /* files that the report names; it counts the others */

struct replay {
    struct rebuilding *rebuilding;
    unsigned next;
    /* the current upload */
    const struct rebuild_upload *upload;
    struct publication *publication;
    struct digest_values digests;
    int fd;
    struct work work;
    enum err err;
    struct why why;
};

static void replay_next(struct replay *y);

/* --- READ, on the pool --- */

/* An entry must not describe damaged bytes. Also computes the digests that an old row lacks. */
static enum err digests_read(struct replay *y, struct why *why)
{
    struct digester *digester = digester_new(DIGEST_SHA256 | y->publication->kind->digests);
    char block[KIB(64)];
    ssize_t count;

    for (off_t at = 0; (count = pread(y->fd, block, sizeof block, at)) > 0; at += count)
        digester_update(digester, block, (size_t)count);
    digester_final(digester, &y->digests);
    digester_free(digester);
    if (count < 0)
        return fail(why, ERR_IO, "'%.200s' cannot be read", y->upload->file->path);
    return memcmp(y->digests.sha256, y->upload->file->digests.sha256, 32) == 0 ? OK : ERR_DIGEST_MISMATCH;
}

static enum err document_change(struct replay *y, struct why *why)
{
    const struct package_document *document = y->publication->document;
    struct buf *result = &y->rebuilding->result, changed;

    buf_init(&changed, document->limit);
    budget_begin(result->length + (size_t)y->upload->file->size);
    enum err e = document->change(&y->publication->upload, result->length ? result->data : NULL,
                                  result->length, &changed, why);
    e = budget_end(e ? e : buf_err(&changed), "the index", why);
    buf_free(e ? &changed : result);
    if (!e) {
        *result = changed;
        y->rebuilding->has_changed = true;
        if (!y->rebuilding->rebuild.lost.content_type)
            y->rebuilding->rebuild.lost.content_type = document->content_type;
    }
    return e == ERR_AGAIN ? OK : e;
}

/* Keeps a file that `inspect` has derived from the upload, if it is the lost one. */
static void derived_keep(struct replay *y)
{
    struct rebuilding *b = y->rebuilding;

    for (unsigned i = 0; i < y->publication->name_count; i++) {
        const struct upload_file *file = &y->publication->names[i].file;
        if (!file->data || strcmp(file->path, b->rebuild.lost.path) != 0)
            continue;
        buf_clear(&b->result);
        (void)buf_add(&b->result, file->data, file->size);
        b->is_final = file->rule == FILE_FINAL && !file->hidden;
    }
}

static void upload_read(struct work *work)
{
    struct replay *y = container_of(work, struct replay, work);
    struct publication *p = y->publication;

    y->err = y->fd >= 0 ? digests_read(y, &y->why) : OK;
    if (!y->err)
        y->err = publication_inspect(y->fd, &y->why, p);
    if (y->fd >= 0)
        close(y->fd);
    if (y->err)
        return;
    publication_choose_document(p);
    if (p->upload.document && strcmp(p->upload.document, y->rebuilding->rebuild.lost.path) == 0)
        y->err = document_change(y, &y->why);
    else
        derived_keep(y);
}

/* --- on the loop --- */

/* True if the file itself is at fault, so that another attempt would fail too. */
static bool is_lasting(enum err e)
{
    return e == ERR_DIGEST_MISMATCH || e == ERR_BAD_REQUEST || e == ERR_NOT_FOUND || e == ERR_CONFLICT ||
           e == ERR_TOO_BIG || e == ERR_MEDIA_TYPE;
}

static void upload_end(struct replay *y, enum err e, const struct why *why)
{
    struct rebuilding *b = y->rebuilding;

    publication_free(y->publication);
    if (e && (!is_lasting(e) || b->relisting.file)) {
        rebuilding_end(b, e, why);
        free(y);
        return;
    }
    if (e == ERR_DIGEST_MISMATCH) {
        b->unlisted = arena_grow(&b->rebuild.arena, b->unlisted, b->unlisted_count, sizeof *b->unlisted);
        b->unlisted[b->unlisted_count++] = y->upload->file->path;
    }
    if (e && ++b->left_out <= NAMED_MAX)
        rebuild_note(&b->rebuild, "'%s' was skipped: %s", y->upload->file->path,
                     e == ERR_DIGEST_MISMATCH ? "its content is also missing. Upload the file again, or "
                                                "restore its object in storage and rerun the repair"
                                              : why_text(why, e));
    replay_next(y);
}

static void on_read(struct work *work)
{
    struct replay *y = container_of(work, struct replay, work);

    upload_end(y, y->err, &y->why);
}

static void on_open(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct replay *y = arg;

    y->fd = fd;
    if (e)
        upload_end(y, e, why);
    else
        work_submit_parser(WORK_REWRITES, (struct work_input){ .streamed = (size_t)size }, &y->work,
                           &y->rebuilding->worker->loop, upload_read, on_read);
}

static void upload_begin(struct replay *y, const struct repo *repo)
{
    const struct publish *kind = y->upload->kind;
    struct worker *w = y->rebuilding->worker;
    const struct stored_file *file = y->upload->file;

    y->publication = publication_new(w, repo, y->upload->path, kind);
    y->publication->is_replay = true;
    y->digests = file->digests;
    y->why.text[0] = 0;
    struct upload *u = &y->publication->upload;
    u->imported = true;
    u->query = y->upload->query;
    u->user = file->owner ? file->owner : "";
    u->content_type = file->content_type;
    u->released_ms = y->upload->released_ms;
    u->file_name = path_file_name(u->path);
    u->file_size = file->size;
    u->digests = &y->digests;
    if (kind->begin)
        kind->begin(u, NULL, repo);
    if (kind->file_unread)
        on_open(OK, NULL, -1, file->size, y);
    else
        registry_fd_intact(w, repo, file->path, on_open, y);
}

static void replay_next(struct replay *y)
{
    struct rebuilding *b = y->rebuilding;
    const struct repo *repo = rebuilding_repo(b);

    if (repo && y->next < b->upload_count) {
        y->upload = &b->uploads[y->next++];
        upload_begin(y, repo);
        return;
    }
    free(y);
    if (!repo)
        return;
    if (b->left_out > NAMED_MAX)
        rebuild_note(&b->rebuild, "%u more files were skipped", b->left_out - NAMED_MAX);
    rebuilding_replayed(b);
}

void replay_all(struct rebuilding *b)
{
    struct replay *y = calloc(1, sizeof *y);

    check(y != NULL);
    y->rebuilding = b;
    replay_next(y);
}
