/* SPDX-License-Identifier: Apache-2.0 */
/* Undoes a deletion of files (pantera/packages/undo.h).
 *
 *   GATHER a round → RESTORE its batches at the same time → RETRY those that failed → GATHER …
 *
 * A *step* is the work of one request. It looks at one *page* of the deletion's files, and its result says
 * where the next step begins. A *unit* is one version with its files, a *batch* is the units of one commit,
 * and a *round* is some batches that change different indexes, so that they can wait for the bucket together.
 * An *obstacle* is the reason why a version cannot come back. undo_continue is the loop over the rounds. The
 * indexes of a whole repository, such as apt's, are written once for all versions of a step: in suite_await,
 * before step_end answers.
 *
 * Versions come back in the reverse order of their deletion, so each kept index meets the state that it was
 * replaced by, and tags return to where they were. Images go from the top down instead, in three passes:
 * tags, which bring their images, then the remaining manifests, then the layers that no image has needed. */
#include "pantera/packages/undo.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/http/tether.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/packages/package_restore.h"
#include "pantera/packages/removal.h"
#include "pantera/packages/suite.h"
#include "pantera/worker.h"

enum { PAGE_FILES = 500, STEP_MS = 2000, ROUND_BATCHES = 8 };
#define LARGE_INDEX MIB(1)  /* To limit memory, its batch has a round of its own. */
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

struct batch {
    struct restore_way way; /* The result of a restore leads back to the batch by it. */
    struct undo *undo;
    struct unit *units;
    unsigned count;
    unsigned at;      /* these are done */
    bool goes_singly; /* It has failed, so it is retried alone, with a commit for each version. */

    struct deleted_row *rows; /* the files that are being restored */
    unsigned row_count, row_at;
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

    struct batch round[ROUND_BATCHES];
    unsigned round_count, running;
    struct unit waiting; /* it did not fit into the round; or `report` is NULL */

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

static bool restores_images(const struct undo *u)
{
    return type_has_parts(u->type) && u->result.next.pass != PASS_LAYERS;
}

/* An image has a commit of its own. */
static bool fits_batch(const struct batch *b, const struct unit *unit)
{
    unsigned file_count = unit->count;

    for (unsigned i = 0; i < b->count; i++)
        file_count += b->units[i].count;
    return !restores_images(b->undo) && unit->index.id == b->units->index.id && file_count <= COMMIT_FILES;
}

static bool has_small_index(const struct unit *unit)
{
    return unit->package && unit->index.size <= (int64_t)LARGE_INDEX;
}

/* The changes of one index must keep their order. Files without an index can belong to any package. */
static bool fits_round(const struct undo *u, const struct unit *unit)
{
    if (u->round_count == ROUND_BATCHES)
        return false;
    for (unsigned i = 0; i < u->round_count && !restores_images(u); i++) {
        const struct unit *other = u->round[i].units;
        if (!has_small_index(unit) || !has_small_index(other) ||
            strcmp(unit->index.path, other->index.path) == 0)
            return false;
    }
    return true;
}

/* False: the step has nothing more to restore. */
static bool round_gather(struct undo *u)
{
    struct unit unit = u->waiting.report ? u->waiting : unit_next(u);
    struct batch *last = NULL;

    for (u->round_count = 0; unit.report; unit = unit_next(u)) {
        if (!last || !fits_batch(last, &unit)) {
            if (!fits_round(u, &unit))
                break;
            last = &u->round[u->round_count++];
            *last = (struct batch){ .way = u->way, .undo = u };
        }
        last->units = arena_grow(&u->req->arena, last->units, last->count, sizeof unit);
        last->units[last->count++] = unit;
    }
    u->waiting = unit;
    return u->round_count > 0;
}

/* Takes the files of the rest of the batch, or of its next version. */
static void rows_gather(struct batch *b)
{
    unsigned end = b->goes_singly ? b->at + 1 : b->count, count = 0;

    for (unsigned i = b->at; i < end; i++)
        count += b->units[i].count;
    b->rows = arena_alloc(&b->undo->req->arena, count * sizeof *b->rows);
    b->row_count = b->row_at = 0;
    for (unsigned i = b->at; i < end; i++) {
        memcpy(b->rows + b->row_count, b->units[i].rows, b->units[i].count * sizeof *b->rows);
        b->row_count += b->units[i].count;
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
static void rows_restore(struct batch *b, const struct repo *repo)
{
    enum { ROWS_MAX = 500 };
    struct undo *u = b->undo;
    const struct unit *unit = &b->units[b->at];

    if (b->row_at == b->row_count)
        rows_gather(b);
    const struct deleted_row *rows = b->rows + b->row_at;
    unsigned count = b->row_count - b->row_at;
    if (!unit->package && count > ROWS_MAX)
        count = ROWS_MAX;
    b->row_at += count;
    if (unit->package && u->way.defers_suite) {
        u->unindexed = arena_grow(&u->req->arena, u->unindexed, u->unindexed_count, sizeof *u->unindexed);
        u->unindexed[u->unindexed_count++] = unit->package;
    }
    if (unit->package)
        package_restore_listed(u->req, repo, &b->way, unit->package, &unit->index, rows, count, on_restored);
    else
        registry_restore_rows(u->req, repo, &b->way, rows, count, on_restored);
}

/* The last call can end the request, so nothing is read after it. */
static void batches_restore(struct undo *u, const struct repo *repo, struct batch *batches, unsigned count)
{
    u->running = count;
    for (unsigned i = 0; i < count; i++)
        rows_restore(&batches[i], repo);
}

/* The first batch of the round that has versions left, or NULL. */
static struct batch *batch_unfinished(struct undo *u)
{
    for (unsigned i = 0; i < u->round_count; i++)
        if (u->round[i].at < u->round[i].count)
            return &u->round[i];
    return NULL;
}

static void undo_continue(struct undo *u)
{
    const struct repo *repo = repo_ref_get(worker_of(u->req)->registry, &u->repo);
    struct batch *unfinished = batch_unfinished(u);

    if (!repo) {
        u->done(u->req, ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" }, &u->result);
        return;
    }
    if (u->err == OK && unfinished)
        batches_restore(u, repo, unfinished, 1);
    else if (u->err == OK && round_gather(u))
        batches_restore(u, repo, u->round, u->round_count);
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

/* An obstacle is final only for a version that was tried alone. Images share their parts, so one can seem to
 * lack a part that another is just restoring. */
static void on_restored(struct http_request *req, enum err e, const struct why *why,
                        const struct restored *ret)
{
    struct batch *b = container_of(ret->way, struct batch, way);
    struct undo *u = b->undo;

    if (is_obstacle(e)) {
        if (b->goes_singly || (b->count == 1 && u->round_count == 1))
            b->units[b->at++].report->obstacle = arena_strdup(&req->arena, why_text(why, e));
        b->row_at = b->row_count;
        b->goes_singly = true;
    } else if (e != OK) {
        u->err = e;
        u->why = why ? *why : (struct why){ "" };
    } else if (b->row_at == b->row_count) {
        b->at = b->goes_singly ? b->at + 1 : b->count;
    }
    if (--u->running == 0)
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
    };
    u->page_count = deletion_files(u->reader, a, u->deletion_id, order->from.after_id,
                                   !type_has_parts(repo->type), PAGE_FILES, u->page);
    undo_continue(u);
}
