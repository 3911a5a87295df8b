/* SPDX-License-Identifier: Apache-2.0 */
/* Undoes a deletion of files (pantera/packages/undo.h).
 *
 *   GATHER the next versions that share a commit → RESTORE them → GATHER …, until the step is long enough
 *
 * A *step* is the work of one request. It looks at one *page* of the deletion's files, and its result says
 * where the next step begins. A *unit* is one version with its files, and a *batch* is the units of one
 * commit. An *obstacle* is the reason why a version cannot come back. undo_continue and on_restored form the
 * loop. The indexes of a whole repository, such as apt's, are written once for all versions of a step: in
 * suite_await, before step_end answers.
 *
 * Versions come back in the reverse order of their deletion, so each kept index meets the state that it was
 * replaced by, and tags return to where they were. Images go from the top down instead, in three passes:
 * tags, which bring their images, then the remaining manifests, then the layers that no image has needed. */
#include "pantera/packages/undo.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/http/tether.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/packages/package_restore.h"
#include "pantera/packages/removal.h"
#include "pantera/packages/suite.h"
#include "pantera/worker.h"

enum { PAGE_FILES = 500, STEP_MS = 2000 };
enum { COMMIT_FILES = 90 }; /* fewer than a publication splits into batches */
enum image_pass { PASS_TAGS, PASS_MANIFESTS, PASS_LAYERS, IMAGE_PASSES };

/* A version whose files are ready to be restored. */
struct unit {
    struct undone_version *report;
    struct deleted_row *rows;
    unsigned count;
    const char *package;      /* NULL: the deletion has changed no index for it */
    struct deleted_row index; /* the package's index as it was before the deletion */
};

struct undo { /* the request's memory */
    struct restore_way way;
    struct http_request *req;
    struct meta_reader *reader;
    struct repo_ref repo;
    const char *type;
    int64_t deletion_id;
    uint64_t end_ms;
    undo_done_cb *done;
    struct undo_result result;

    struct deletion_file *page; /* the files that this step can look at */
    unsigned page_count, page_at;

    struct unit *batch; /* the versions of the next commit */
    unsigned batch_count;
    unsigned batch_at;   /* these are done */
    bool goes_singly;    /* the whole batch has failed, so each version gets a commit of its own */
    struct unit waiting; /* it did not fit into the batch; or `report` is NULL */

    struct deleted_row *rows; /* the files that are being restored */
    unsigned row_count, row_at;

    const char **unindexed; /* the restored packages that the repository's indexes may still lack */
    unsigned unindexed_count;
    enum err err; /* It ends the step, as soon as the indexes have those packages. */
    struct why why;
};

/* --- one version --- */

static bool is_in_pass(const struct undo *u, const struct deletion_file *file)
{
    if (!type_has_parts(u->type))
        return file->role != DELETION_INDEX;
    if (file->role != DELETION_VISIBLE)
        return u->result.next.pass == PASS_LAYERS;
    bool is_tag = image_reference_at(&u->req->arena, file->path).is_tag;
    return u->result.next.pass == (is_tag ? PASS_TAGS : PASS_MANIFESTS);
}

/* Returns why a file keeps its version from coming back, or NULL. Adds the file to the unit if it is kept. */
static const char *file_take(struct undo *u, const struct deletion_file *file, struct unit *unit)
{
    struct arena *a = &u->req->arena;
    struct deleted_row *row = &unit->rows[unit->count];
    struct artifact_row present;

    if (file->state == DELETION_FILE_RESTORED) {
        bool is_gone = file->role == DELETION_VISIBLE &&
                       artifact_get(u->reader, a, u->repo.id, file->path, &present) != OK;
        return is_gone ? "it was restored, and has been deleted again; undo the later deletion" : NULL;
    }
    if (deleted_get_row(u->reader, a, file->id, row) != OK || file->state == DELETION_FILE_PURGED)
        return arena_printf(a, "'%s' has been purged", file->path);
    unit->count++;
    if (!row->hidden && !u->way.swaps && artifact_get(u->reader, a, u->repo.id, file->path, &present) == OK &&
        memcmp(present.digests.sha256, row->digests.sha256, sizeof row->digests.sha256) != 0)
        return "it has been published again with different content";
    return NULL;
}

/* Finds the index that listed the file, and returns an obstacle or NULL. The package's name is the file's
 * path, or one of the folders above it. */
static const char *index_find(struct undo *u, const struct deletion_file *file, struct unit *unit)
{
    const struct package_model *model = package_model(u->type);
    struct arena *a = &u->req->arena;
    char *package = arena_strdup(a, file->path);
    struct deletion_file index;

    for (char *slash = package + strlen(package); slash && model_has_document(model);
         slash = strrchr(package, '/')) {
        *slash = '\0';
        if (deletion_index_before(u->reader, a, u->deletion_id, model->path(a, package), file->id, &index) !=
            OK)
            continue;
        unit->package = package;
        if (deleted_get_row(u->reader, a, index.id, &unit->index) != OK)
            return "the index that listed it has been lost";
        break;
    }
    return NULL;
}

static struct unit unit_read(struct undo *u, const char *name)
{
    struct arena *a = &u->req->arena;
    struct deletion_file *files;
    unsigned count = deletion_unit_files(u->reader, a, u->deletion_id, name, &files);
    struct undone_version *report = &u->result.versions[u->result.count];
    struct unit unit = { .report = report, .rows = arena_alloc(a, count * sizeof *unit.rows) };

    *report = (struct undone_version){ 0 };
    for (unsigned i = 0; i < count; i++) {
        const char *obstacle = file_take(u, &files[i], &unit);
        if (!report->obstacle)
            report->obstacle = obstacle;
        if (files[i].role != DELETION_VISIBLE)
            continue;
        if (report->files++ == 0)
            report->title = deletion_file_title(a, u->type, &files[i]);
        report->bytes += files[i].size;
    }
    /* The first files of a version can be deleted without a change of its index. */
    for (unsigned i = 0; i < count && unit.count > 0 && !unit.package && !report->obstacle; i++)
        report->obstacle = index_find(u, &files[i], &unit);
    if (report->files > 0)
        u->result.count++;
    else /* Nobody wants to read about layers. */
        unit.report = arena_memdup(a, report, sizeof *report);
    return unit;
}

/* --- GATHER --- */

/* Returns the next version of this step that has files to restore. Without one, `report` is NULL. */
static struct unit unit_next(struct undo *u)
{
    while (u->page_at < u->page_count && clock_mono_ms() < u->end_ms) {
        const struct deletion_file *file = &u->page[u->page_at++];
        u->result.next.after_id = file->id;
        if (!is_in_pass(u, file) || !deletion_unit_ends_with(u->reader, u->deletion_id, file))
            continue;
        struct unit unit = unit_read(u, file->unit);
        if (unit.count > 0 && !unit.report->obstacle)
            return unit;
    }
    return (struct unit){ 0 };
}

static bool fits_batch(const struct undo *u, const struct unit *unit, unsigned file_count)
{
    if (u->batch_count == 0)
        return true;
    return unit->index.id == u->batch->index.id && file_count + unit->count <= COMMIT_FILES;
}

/* An image has a commit of its own, which can restore the files that come next. */
static void batch_gather(struct undo *u)
{
    bool is_image = type_has_parts(u->type) && u->result.next.pass != PASS_LAYERS;
    struct unit unit = u->waiting.report ? u->waiting : unit_next(u);
    unsigned file_count = 0;

    u->batch_count = u->batch_at = 0;
    u->goes_singly = false;
    while (unit.report && fits_batch(u, &unit, file_count)) {
        u->batch[u->batch_count++] = unit;
        file_count += unit.count;
        unit = is_image ? (struct unit){ 0 } : unit_next(u);
    }
    u->waiting = unit;
}

/* Takes the files of the rest of the batch, or of its next version. */
static void rows_gather(struct undo *u)
{
    unsigned end = u->goes_singly ? u->batch_at + 1 : u->batch_count, count = 0;

    for (unsigned i = u->batch_at; i < end; i++)
        count += u->batch[i].count;
    u->rows = arena_alloc(&u->req->arena, count * sizeof *u->rows);
    u->row_count = u->row_at = 0;
    for (unsigned i = u->batch_at; i < end; i++) {
        memcpy(u->rows + u->row_count, u->batch[i].rows, u->batch[i].count * sizeof *u->rows);
        u->row_count += u->batch[i].count;
    }
}

/* --- RESTORE --- */

static void step_end(struct undo *u)
{
    struct undo_position *next = &u->result.next;
    bool is_pass_over = u->page_at == u->page_count && u->page_count < PAGE_FILES;

    if (is_pass_over)
        *next = (struct undo_position){ .pass = next->pass + 1 };
    u->result.more = next->pass < (type_has_parts(u->type) ? IMAGE_PASSES : 1);
    u->done(u->req, OK, NULL, &u->result);
}

struct suite_waiter { /* It can outlast the request. */
    struct http_request *req;
    struct undo *undo;
};

static void undo_continue(struct undo *u);

static void on_suite_current(enum err e, const struct why *why, void *arg)
{
    struct suite_waiter *waiter = arg;
    struct http_request *req = waiter->req;
    struct undo *u = waiter->undo;

    tether_free(waiter);
    if (req && e != OK)
        u->done(req, e, why, &u->result);
    else if (req)
        undo_continue(u);
}

/* The first wait has the indexes written for all packages, so the others end at once. */
static void suite_await(struct undo *u, const struct repo *repo)
{
    const char *document = package_model(u->type)->path(&u->req->arena, u->unindexed[--u->unindexed_count]);
    struct suite_waiter *waiter = tether_new(sizeof *waiter);

    waiter->undo = u;
    tether_tie(waiter, u->req, &waiter->req);
    package_indexes_wait(u->req, repo, document, on_suite_current, waiter);
}

static registry_restored_cb on_restored;

/* Without an index, thousands of files would be too many for one commit. */
static void rows_restore(struct undo *u, const struct repo *repo)
{
    enum { ROWS_MAX = 500 };
    const struct unit *unit = &u->batch[u->batch_at];
    const struct deleted_row *rows = u->rows + u->row_at;
    unsigned count = u->row_count - u->row_at;

    if (!unit->package && count > ROWS_MAX)
        count = ROWS_MAX;
    u->row_at += count;
    if (unit->package && u->way.defers_suite) {
        u->unindexed = arena_grow(&u->req->arena, u->unindexed, u->unindexed_count, sizeof *u->unindexed);
        u->unindexed[u->unindexed_count++] = unit->package;
    }
    if (unit->package)
        package_restore_listed(u->req, repo, &u->way, unit->package, &unit->index, rows, count, on_restored);
    else
        registry_restore_rows(u->req, repo, &u->way, rows, count, on_restored);
}

/* Gathers more rows if necessary. False: the step has nothing more to restore. */
static bool rows_are_ready(struct undo *u)
{
    if (u->row_at < u->row_count)
        return true;
    if (u->batch_at == u->batch_count)
        batch_gather(u);
    if (u->batch_count > 0)
        rows_gather(u);
    return u->batch_count > 0;
}

static void undo_continue(struct undo *u)
{
    const struct repo *repo = repo_ref_get(worker_of(u->req)->registry, &u->repo);

    if (!repo) {
        u->done(u->req, ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" }, &u->result);
        return;
    }
    if (u->err == OK && rows_are_ready(u))
        rows_restore(u, repo);
    else if (u->unindexed_count > 0)
        suite_await(u, repo);
    else if (u->err != OK)
        u->done(u->req, u->err, &u->why, &u->result);
    else
        step_end(u);
}

/* These errors are about the versions themselves, so the others can still come back. */
static bool is_obstacle(enum err e)
{
    return e == ERR_CONFLICT || e == ERR_NOT_FOUND || e == ERR_GONE || e == ERR_DIGEST_MISMATCH;
}

static void on_restored(struct http_request *req, enum err e, const struct why *why,
                        const struct restored *ret)
{
    struct undo *u = container_of(ret->way, struct undo, way);
    bool is_single = u->goes_singly || u->batch_count == 1;

    if (e != OK && !is_obstacle(e)) {
        u->err = e;
        u->why = why ? *why : (struct why){ "" };
    } else if (e != OK) { /* A single version is skipped. A batch is tried again, one version at a time. */
        u->row_at = u->row_count;
        u->goes_singly = true;
        if (is_single)
            u->batch[u->batch_at++].report->obstacle = arena_strdup(&req->arena, why_text(why, e));
    } else if (u->row_at == u->row_count) {
        u->batch_at = is_single ? u->batch_at + 1 : u->batch_count;
    }
    undo_continue(u);
}

void deletion_undo(struct http_request *req, const struct repo *repo, const struct undo_order *order,
                   undo_done_cb *done)
{
    struct arena *a = &req->arena;
    struct undo *u = arena_alloc(a, sizeof *u);

    *u = (struct undo){
        .way = { .restore = order->restore,
                 .choice.deletion_id = order->deletion_id,
                 .swaps = deletion_is_overwrite(worker_of(req)->reader, order->deletion_id),
                 .is_dry_run = order->is_dry_run,
                 .defers_suite = suite_kind_of(repo) && !order->is_dry_run },
        .req = req,
        .reader = worker_of(req)->reader,
        .repo = repo_ref_of(repo),
        .type = arena_strdup(a, repo->type),
        .deletion_id = order->deletion_id,
        .end_ms = clock_mono_ms() + STEP_MS,
        .done = done,
        .result = { .versions = arena_alloc(a, PAGE_FILES * sizeof *u->result.versions),
                    .next = order->from },
        .page = arena_alloc(a, PAGE_FILES * sizeof *u->page),
        .batch = arena_alloc(a, COMMIT_FILES * sizeof *u->batch),
    };
    u->page_count = deletion_files(u->reader, a, u->deletion_id, order->from.after_id,
                                   !type_has_parts(repo->type), PAGE_FILES, u->page);
    undo_continue(u);
}
