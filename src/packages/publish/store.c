/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a publication with what the repository has, and commits the rest: the
 * document and all files in one operation, unless they are very many (batches.c).
 *
 * Our replica can be behind the leader, so the commit repeats the conditions under which COMPARE decided. If
 * one of them does not hold, because another upload came first, COMPARE decides again. */
#include <string.h>

#include "pantera/registry/origin.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/import.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/time.h"
#include "pantera/packages/suite.h"
#include "pantera/registry/background.h"
#include "pantera/registry/hiding.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/restore.h"
#include "src/packages/publish/publication.h"

enum { TRIES = 8 };   /* a client can send a file and its four checksums at once */
enum { PLACES = 64 }; /* files with equal bytes among which one of this repository is sought */

/* --- the list of releases --- */

static enum err release_repeated(struct upload *u, struct release *known, struct why *why)
{
    const struct publication *p = container_of(u, struct publication, upload);
    const struct release *r = &u->release;

    for (unsigned i = 0; r->file_count && i < known->file_count && !(i && p->kind->moves); i++)
        if (memcmp(known->files[i].digests.sha256, r->files[0].digests.sha256, 32) == 0)
            return ERR_AGAIN;
    if (p->kind->extend)
        return p->kind->extend(u, known, why);
    return fail_because(why, ERR_CONFLICT, CAUSE_FILE_FINAL,
                        "%.120s %.60s already exists with different content; releases are immutable",
                        u->package, r->version);
}

static enum err releases_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                                struct why *why)
{
    const struct release *r = &u->release;
    struct releases all;
    struct arena a;

    arena_init(&a);
    releases_init(&all, &a);
    enum err e = releases_read(&all, data, size, why);
    struct release *known = e ? NULL : releases_find(&all, release_key(r), r->variant);
    if (known)
        e = release_repeated(u, known, why);
    else if (!e && container_of(u, struct publication, upload)->kind->accompanies)
        e = fail(why, ERR_NOT_FOUND, "%.120s has no release %.60s", u->package, r->version);
    else if (!e)
        releases_add(&all, r);
    if (!e)
        e = releases_write(&all, ret);
    arena_release(&a);
    return e;
}

static const char *releases_tail_key(struct upload *u)
{
    return release_tail_key(&u->arena, &u->release);
}

static const struct package_document releases_document = { .content_type = "application/x-ndjson",
                                                           .limit = RELEASES_LIMIT,
                                                           .change = releases_change,
                                                           .tail = &releases_tail,
                                                           .tail_key = releases_tail_key };

static enum err releases_replace(struct upload *u, const char *data, size_t size, struct buf *ret,
                                 struct why *why)
{
    (void)data, (void)size;
    return releases_change(u, NULL, 0, ret, why);
}

const struct package_document releases_replaced = { "application/x-ndjson", RELEASES_LIMIT,
                                                    releases_replace };

void publication_choose_document(struct publication *p)
{
    struct upload *u = &p->upload;

    if (!p->document && u->release.entry) {
        p->document = &releases_document;
        u->document = releases_path(&u->arena, u->package);
    }
}

/* --- COMPARE --- */

static bool has_bytes(struct publication *p, const struct repo *repo, const char *path, const struct named *n)
{
    struct registry_stat stat;

    return !registry_stat(p->worker->registry, &p->upload.arena, repo, path, &stat) &&
           stat.size == (int64_t)n->file.size && memcmp(stat.digests.sha256, n->sha256, 32) == 0;
}

/* Finds the bytes of an adopted file, and notes their path in n->from. */
static enum err adopted_find(struct publication *p, const struct repo *repo, struct named *n, struct why *why)
{
    struct digest_values digest = { .kinds = DIGEST_SHA256 };
    struct registry_place places[PLACES];

    if (has_bytes(p, repo, n->from, n))
        return OK;
    memcpy(digest.sha256, n->sha256, sizeof n->sha256);
    unsigned count = registry_places(p->worker->registry, &p->upload.arena, repo, &digest, PLACES, places);
    for (unsigned i = 0; i < count; i++)
        if (strcmp(places[i].repo, repo->name) == 0 && has_bytes(p, repo, places[i].path, n) &&
            reach_has_stored(p->reach, p->worker, repo, places[i].path)) {
            n->from = places[i].path;
            return OK;
        }
    return fail(why, ERR_BAD_REQUEST,
                "%.120s with that size and digest is not in the repository; upload it first",
                strrchr(n->file.path, '/') + 1);
}

static enum err file_compare(struct publication *p, const struct repo *repo, struct named *n, struct why *why)
{
    struct registry_stat stat;
    const struct upload_file *f = &n->file;

    n->held = !registry_stat(p->worker->registry, &p->upload.arena, repo, f->path, &stat);
    /* Another large upload may have written the file ahead, and takes it back if it fails. */
    if (n->held && f->data && p->name_count > BATCH_FILES && f->rule == FILE_FINAL &&
        !batches_wrote(p, f->path, NULL))
        return fail_because(why, ERR_CONFLICT, CAUSE_FILE_FINAL, "'%.200s' already exists", f->path);
    if (!n->held || memcmp(stat.digests.sha256, n->sha256, 32) == 0 || f->rule == FILE_KEEP)
        return OK;
    n->held = false;
    if (f->rule == FILE_REPLACE)
        return OK;
    return fail_because(why, ERR_CONFLICT, CAUSE_FILE_FINAL,
                        "%.150s already exists with different content, and %.80s", path_file_name(f->path),
                        f->reason ? f->reason : "releases are immutable");
}

static void expected_add(struct commit *c, const struct expected *x)
{
    if (x->taken)
        commit_delete(c, x->path, x->sha256, true);
    else
        commit_expect(c, x->path, x->exists, x->sha256);
}

static void on_refused(enum err e, const struct why *why, void *arg)
{
    struct publication *p = arg;

    (void)e, (void)why; /* the files that were to go can have changed: the answer is the same */
    publication_end(p, p->err, &p->why);
}

/* Ends an upload that conflicts with the repository. The files that `compare` has taken go nevertheless. */
static void refuse(struct publication *p, const struct repo *repo)
{
    if (!p->taking) {
        publication_end(p, p->err, &p->why);
        return;
    }
    struct commit *c = commit_new(p->worker, repo, NULL);
    for (unsigned i = 0; i < p->expected_count; i++)
        if (p->expected[i].taken)
            expected_add(c, &p->expected[i]);
    commit_run(c, on_refused, p);
}

/* A file that waits for the rest of its release has no package yet, but it is in the package's folder. An
 * upload without a package and without files changes nothing. */
static enum err reach_check(struct publication *p)
{
    struct upload *u = &p->upload;
    const char *package = u->package, *first = p->name_count ? p->names->file.path : NULL;

    if (!p->reach || (!package && !first && !p->deleted_count && !p->taking && !u->document))
        return OK;
    if (!package && first && strchr(first, '/') != strrchr(first, '/'))
        package = arena_strndup(&u->arena, first, strcspn(first, "/"));
    return reach_has(p->reach, u->path, package)
               ? OK
               : reach_refusal(p->reach, NULL, package ? package : u->path, &p->why);
}

/* Two packages can have one file name, as the charts billing v2-1.0.0 and billing-v2 1.0.0 do. So the right
 * on the upload's package is not enough for a file that exists. */
static enum err replacement_check(struct publication *p, const struct repo *repo, const char *path)
{
    struct artifact_row row;

    if (!p->reach || artifact_get(p->worker->reader, &p->upload.arena, repo->id, path, &row) != OK ||
        row.hidden || reach_has_stored(p->reach, p->worker, repo, path))
        return OK;
    return reach_refusal(p->reach, NULL, path, &p->why);
}

enum err upload_claim_name(struct upload *u, const char *package, struct why *why)
{
    const struct reach *reach = container_of(u, struct publication, upload)->reach;

    return reach_has(reach, NULL, package) ? OK : reach_refusal(reach, NULL, package, why);
}

void upload_claim_part(struct upload *u, const char *path, enum claim_change change)
{
    struct publication *p = container_of(u, struct publication, upload);

    if (!p->claims)
        p->claims = json_in(&u->arena, json_object());
    json_object_set_new(p->claims, path, json_integer(change));
}

void upload_compare_pause(struct upload *u)
{
    container_of(u, struct publication, upload)->is_compare_paused = true;
}

void upload_compare_resume(struct upload *u, enum err e, const struct why *why)
{
    struct publication *p = container_of(u, struct publication, upload);

    if (e == OK)
        compare_enter(p);
    else
        publication_end(p, e, why);
}

static bool is_in_other_store(struct publication *p, const struct repo *repo, const char *path)
{
    struct repository_row repository;
    struct artifact_row file;

    return repository_get(p->worker->reader, &p->upload.arena, repo->name, &repository) == OK &&
           artifact_get(p->worker->reader, &p->upload.arena, repo->id, path, &file) == OK &&
           strcmp(file.store, repository.store) != 0;
}

/* Retention must not delete what a client has just pushed again. So a tag gets a new date, and an idle part
 * needs a commit that expects it, which notes a use. A repeated import only adds a missing date.
 * Returns true if the held file needs a commit. */
static bool held_refresh(struct publication *p, const struct repo *repo, struct named *n)
{
    const char *tags_folder = type_versions(repo->type);

    if (!*tags_folder || !p->req)
        return false;
    bool adds_date =
        json_object_get(p->origin, "ms") && import_is_undated(p->worker->reader, repo->id, n->file.path);
    if (p->origin && !adds_date)
        return false;
    if (adds_date || strstr(n->file.path, tags_folder)) {
        if (strcmp(repo->settings->write_policy, "never") == 0)
            return false; /* the leader would refuse the write, but a repeated push is no error */
        n->held = false;
        n->is_renewed = true;
        return true;
    }
    int64_t wall_ms = clock_wall_ms(), settled_ms = time_settled(p->worker->reader);
    return file_is_idle(p->worker->reader, repo->id, n->file.path,
                        wall_ms > settled_ms ? wall_ms : settled_ms);
}

/* The other files of an upload are derived from the request's body, or were uploaded earlier. */
static bool is_body(const struct named *n)
{
    return !n->file.data && !n->from;
}

/* Decides what the commit does with a file. Sets *needs_commit unless there is nothing to do. */
static enum err named_compare(struct publication *p, const struct repo *repo, struct named *n,
                              bool *needs_commit)
{
    enum err e = replacement_check(p, repo, n->file.path);

    n->is_renewed = false;
    if (e == OK && is_body(n))
        e = put_condition_check(p->condition, p->worker, repo, n->file.path, &p->why);
    if (e == OK)
        e = file_compare(p, repo, n, &p->why);
    if (e == OK && n->from && !n->held)
        e = adopted_find(p, repo, n, &p->why);
    if (e != OK)
        return e;
    if (!n->held || held_refresh(p, repo, n))
        *needs_commit = true;
    n->is_elsewhere = n->held && is_in_other_store(p, repo, n->file.path);
    return OK;
}

static void hiding_warn(const struct publication *p, const struct repo *repo)
{
    struct http_request *req = p->imported ? p->imported->req : p->req;

    for (unsigned i = 0; req && i < p->name_count; i++) {
        const struct upload_file *file = &p->names[i].file;
        if (!file->hidden && !file->is_attachment) {
            registry_warn_if_hiding(req, repo, file->path, p->upload.package);
            return; /* The other files belong to the same package. */
        }
    }
}

void compare_enter(struct publication *p)
{
    const struct repo *repo = publication_repo(p);
    struct upload *u = &p->upload;
    enum err e = OK;

    if (!repo)
        return;
    u->already = false;
    p->expected_count = p->finished_count = p->stored_count = 0;
    p->taking = p->is_compare_paused = false;
    p->claims = NULL;
    publication_choose_document(p);
    e = reach_check(p);
    if (!e && p->kind && p->kind->compare)
        e = p->kind->compare(u, p->worker, repo, &p->why);
    if (p->is_compare_paused)
        return;
    if (reach_check(p)) { /* again, because `compare` can add files */
        publication_end(p, ERR_FORBIDDEN, &p->why);
        return;
    }
    bool needs_commit = p->deleted_count || p->taking || p->finished_count || p->claims || u->document;
    for (unsigned i = 0; !e && !u->already && i < p->name_count; i++)
        e = named_compare(p, repo, &p->names[i], &needs_commit);
    u->already = u->already || (!e && !needs_commit);
    if (!e && u->already && !cluster_current(p->worker->cluster)) {
        if (lease_wait_begin(p))
            return;
        e = ERR_NOT_CURRENT;
    }
    p->err = e;
    if (e) {
        refuse(p, repo);
    } else if (u->already) {
        publication_end(p, OK, NULL);
    } else {
        hiding_warn(p, repo);
        publication_enter(p, STORE);
    }
}

/* --- STORE: the files that the format derived --- */

/* An earlier file with the same bytes, which are then stored only once. */
static const struct named *twin_of(const struct publication *p, const struct named *n)
{
    if (n->stage) /* an earlier attempt had no twin */
        return NULL;
    for (const struct named *twin = p->names; twin < n; twin++)
        if (twin->file.rule != FILE_KEEP && !twin->is_elsewhere &&
            memcmp(twin->sha256, n->sha256, sizeof n->sha256) == 0)
            return twin;
    return NULL;
}

static void on_stored(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct publication *p = arg;

    (void)s;
    if (e)
        publication_end(p, e, why);
    else
        store_enter(p);
}

void store_enter(struct publication *p)
{
    struct named *n = NULL;

    while (!n && p->stored_count < p->name_count) {
        struct named *next = &p->names[p->stored_count++];
        if (next->file.data && !next->held && !next->stage && !twin_of(p, next))
            n = next;
    }
    if (!n) {
        publication_enter(p, COMMIT);
        return;
    }
    const struct repo *repo = publication_repo(p);
    if (repo)
        n->stage = stage_bytes(p->worker, repo, n->file.data, n->file.size, p->kind ? p->kind->digests : 0,
                               on_stored, p);
}

/* --- COMMIT --- */

/* Pool thread. */
static enum err document_apply(void *arg, const char *data, size_t size, struct buf *ret, struct why *why)
{
    struct publication *p = arg;

    p->deleted_count = p->deleted_before;
    p->link_count = 0;
    p->edits = NULL;
    p->upload.again = false;
    enum err e = p->document->change(&p->upload, data, size, ret, why);
    p->upload.already = e == ERR_AGAIN;
    batches_drop_stale_links(p);
    p->batches.is_due = e == OK && !p->upload.needless && batches_needed(p);
    return p->upload.needless || p->batches.is_due ? ERR_CANCELED : e;
}

void named_add(struct publication *p, struct commit *c, const struct named *n)
{
    const struct upload_file *f = &n->file;
    const struct named *twin = twin_of(p, n);
    const char *from = twin ? twin->file.path : n->from;
    const struct repo *repo = repo_ref_get(p->worker->registry, &p->repo);
    struct commit_what what = { .content_type = f->content_type,
                                .name = p->upload.package,
                                .version = f->version ? f->version : p->upload.release.version,
                                .hidden = f->hidden,
                                .is_attachment = f->is_attachment,
                                .manifest_kind = f->manifest_kind,
                                .if_absent = f->rule != FILE_REPLACE && !n->is_renewed };
    char hex[65];

    hex_encode(n->sha256, 32, hex);
    if (is_body(n))
        commit_put_condition(c, f->path, p->condition);
    if (n->is_renewed) /* the client may lack the right to replace other bytes */
        commit_expect(c, f->path, true, hex);
    if (n->held)
        commit_expect(c, f->path, true, f->rule == FILE_KEEP ? NULL : hex);
    else if (from && repo)
        commit_link(c, f->path, repo, from, n->sha256, &what);
    else if (!from)
        commit_put(c, f->path, f->data ? n->stage : p->file, &what);
}

void linked_add(struct publication *p, struct commit *c, const struct linked *link)
{
    const struct repo *repo = repo_ref_get(p->worker->registry, &p->repo);
    const struct commit_what what = { .name = p->upload.package,
                                      .version = p->upload.release.version,
                                      .if_absent = true };

    if (batches_wrote(p, link->path, NULL)) /* with other bytes, which a write policy would not let change */
        commit_delete(c, link->path, NULL, true);
    if (repo)
        commit_link(c, link->path, repo, link->from, link->sha256, &what);
}

/* Of the deletions that package_document.change has added, the last ones may wait for batches_delete.
 * Hidden files may not, because only the commit of a visible file keeps them for a restore. */
static void deletions_add(struct publication *p, struct commit *c)
{
    unsigned count = p->deleted_count;

    while (count > p->deleted_before + BATCH_FILES && p->deleted[count - 1].may_miss &&
           !p->deleted[count - 1].restored && *p->deleted[count - 1].path != '.')
        count--;
    for (unsigned i = 0; i < count; i++) {
        const struct deleted *file = &p->deleted[i];
        if (!file->restored)
            commit_delete(c, file->path, NULL, file->may_miss);
        else if (!batches_wrote(p, file->path, NULL))
            commit_restore(c, file->path);
    }
    commit_restore_from(c, p->restores_from);
    p->batches.deleted = count;
}

static void claims_add(const struct publication *p, struct commit *c)
{
    const json_t *change;
    const char *path;

    json_object_foreach (p->claims, path, change)
        commit_claim(c, path, (enum claim_change)json_integer_value(change));
}

static void files_add(void *arg, struct commit *c)
{
    struct publication *p = arg;

    commit_attribute(c, p->envelope);
    if (p->imported)
        commit_imported(c, p->imported, NULL, NULL, NULL);
    if (p->is_background)
        commit_in_background(c);
    commit_origin(c, p->origin);
    commit_built_from(c, p->upload.package, p->upload.release.version, p->upload.source);
    commit_part(c, p->upload.part, p->upload.continues);
    for (unsigned i = 0; i < p->finished_count; i++)
        commit_finish(c, p->finished[i]);
    batches_expect(p, c);
    for (unsigned i = 0; i < p->name_count; i++) {
        if (!batches_wrote(p, p->names[i].file.path, NULL))
            named_add(p, c, &p->names[i]);
        p->upload.already = p->upload.already && p->names[i].held;
    }
    for (unsigned i = 0; i < p->link_count; i++)
        if (!batches_wrote(p, p->links[i].path, p->links[i].sha256))
            linked_add(p, c, &p->links[i]);
    deletions_add(p, c);
    commit_deletions(c, p->deletions);
    commit_if_match(c, p->if_match);
    for (unsigned i = 0; i < p->expected_count; i++)
        expected_add(c, &p->expected[i]);
    claims_add(p, c);
    commit_yanks(c, p->yanks);
    commit_edits(c, p->edits);
    if (p->queued && !p->upload.already)
        commit_queue(c, p->queued);
}

static void on_attempt_ended(enum err e, const struct why *why, void *arg)
{
    struct publication *p = arg;

    if (e == ERR_PRECONDITION && (p->if_match || p->deletions)) {
        publication_end(p, e, why);
    } else if ((e == ERR_PRECONDITION && ++p->tries < TRIES) || (!e && p->upload.again)) {
        p->deleted_count = p->deleted_before;
        publication_enter(p, COMPARE);
    } else if (!e && p->queued && !p->defers_suite) {
        publication_enter(p, INDEX);
    } else {
        publication_end(p, e == ERR_PRECONDITION ? ERR_CONFLICT : e, why);
    }
}

static void on_batches_written(enum err e, const struct why *why, void *arg)
{
    struct publication *p = arg;

    p->deleted_count = p->deleted_before;
    if (e == OK)
        commit_enter(p);
    else
        on_attempt_ended(e, why, p);
}

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct publication *p = arg;

    if (p->upload.needless) {
        publication_end(p, cluster_current(p->worker->cluster) ? OK : ERR_NOT_CURRENT, NULL);
    } else if (p->batches.is_due) {
        p->batches.is_due = false;
        batches_write(p, on_batches_written);
    } else if (e != OK) {
        on_attempt_ended(e, why, p);
    } else {
        for (unsigned i = 0; i < p->name_count; i++)
            if (!p->names[i].held && !p->names[i].from) /* the commit took the stage */
                *(p->names[i].file.data ? &p->names[i].stage : &p->file) = NULL;
        p->if_match = NULL;
        p->batches.written = NULL;
        batches_delete(p, on_attempt_ended);
    }
}

static size_t input_bytes(const struct publication *p)
{
    size_t bytes = p->restored_document_bytes;

    for (unsigned i = 0; i < p->upload.part_count; i++)
        bytes += p->upload.parts[i].size;
    return bytes;
}

void commit_enter(struct publication *p)
{
    const struct repo *repo = publication_repo(p);

    if (!repo)
        return;
    const struct http_request *req = p->imported ? p->imported->req : p->req;
    p->deleted_before = p->deleted_count;
    p->queued = suite_kind_of(repo) ? releases_package(&p->upload.arena, p->upload.document) : NULL;
    if (p->upload.document) {
        const char *key = p->document->tail ? p->document->tail_key(&p->upload) : NULL;
        registry_update(p->worker, repo,
                        &(struct registry_update){ .path = p->upload.document,
                                                   .content_type = p->document->content_type,
                                                   .limit = p->document->limit,
                                                   .req = req,
                                                   .apply = document_apply,
                                                   .add = files_add,
                                                   .done = on_committed,
                                                   .arg = p,
                                                   .tail = p->document->tail,
                                                   .key = key,
                                                   .is_upload = key || p->upload.digests,
                                                   .input_bytes = input_bytes(p) });
        return;
    }
    struct commit *c = commit_new(p->worker, repo, req);
    files_add(p, c);
    commit_run(c, on_committed, p);
}

/* --- INDEX --- */

static void on_indexed(enum err e, const struct why *why, void *arg)
{
    publication_end(arg, e, why);
}

void index_enter(struct publication *p)
{
    suite_wait(p->worker, &p->repo, p->queued, on_indexed, p);
}
