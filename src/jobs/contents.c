/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out which packages the stored files contain, by reading image manifests, SBOMs and the
 * dependencies of packages. This is periodic work on the leader. The steps of one round:
 *
 *   1. files_queue queues the files that have arrived since the cursor, which is a file's number.
 *   2. files_read takes some files from the queue.
 *   3. For each one: file_open_next -> on_file_open -> file_read (pool) -> on_file_read -> file_end.
 *   4. results_store stores the results, in batches.
 *
 * A proxy's packages are read only if nothing else has told their source package.
 *
 * A manifest that does not look like an image can have *doubtful layers*. It counts as an image if one of
 * them is an archive or is missing, so layer_open_next checks each of them before file_end. */
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/format.h"
#include "pantera/format/inventory.h"
#include "pantera/jobs.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/source_package.h"
#include "pantera/meta/contents/holder.h"
#include "pantera/meta/contents/queue.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry.h"
#include "pantera/registry/stage.h"

#define FILE_MAX MIB(256)
enum {
    ROWS_AT_ONCE = 500, /* in one operation */
    ROUND_FILES = 200,
    ROUND_MS = 500,     /* no further file is opened after this time */
    BUSY_ROUND_MS = 30, /* the same while files arrive, so that uploads keep the processor */
    ROUND_ROWS = 10000,
};

/* What lasts from one round to the next. */
static struct {
    int64_t cursor; /* can be ahead of the stored one, if the files between have no contents */
    uint64_t repo_generation;
} keeper;

static struct round {
    struct periodic_run *run;
    struct worker *worker;
    struct arena *arena;
    bool has_new_files; /* This round has seen uploads, so it is kept short. */
    uint64_t until_ms;
    struct content_file files[ROUND_FILES];
    unsigned count, done;
    json_t *batches;         /* each one is the `files` of a contents.put */
    size_t batch_rows, rows; /* in the last batch, and in all batches */

    struct work work;
    struct file_inventory inventory;
    struct layer_check {
        size_t done;
        int64_t bytes; /* of the layers so far, which S3 sends whole */
        int fd;
        size_t size;
        bool is_archive, is_any_uncached; /* the last layer read is an archive; a proxy lacks some layer */
    } layers;
    enum err err;
    struct why why;
} current;

/* --- storing --- */

/* After a failure the rows still say what is left to do. */
static void results_store(struct periodic_run *run)
{
    if (json_array_size(current.batches)) {
        json_t *args =
            json_pack("{s:O, s:b}", "files", json_array_get(current.batches, 0), "background", true);
        json_array_remove(current.batches, 0);
        periodic_propose(run, "contents.put", args, results_store);
    } else if (current.has_new_files) {
        periodic_done(run); /* The pause leaves the processor to the uploads. */
    } else {
        periodic_again_if_changed(run);
    }
}

/* Takes `file`, which is a result for the current file or a part of that result. */
static void batch_add(json_t *file, size_t rows)
{
    if (!json_array_size(current.batches) || current.batch_rows + rows > ROWS_AT_ONCE) {
        json_array_append_new(current.batches, json_array());
        current.batch_rows = 0;
    }
    json_object_set_new(file, "id", json_integer(current.files[current.done].id));
    json_array_append_new(json_array_get(current.batches, json_array_size(current.batches) - 1), file);
    current.batch_rows += rows;
    current.rows += rows;
}

static bool lacks_foreign_layer(const struct file_inventory *v)
{
    struct registry *registry = current.worker->registry;
    const struct repo *repo = registry_repo(registry, v->repo);
    const json_t *path;
    struct registry_stat stat;
    size_t i;

    json_array_foreach (v->foreign_layers, i, path)
        if (repo && json_is_string(path) &&
            registry_stat(registry, v->arena, repo, json_string_value(path), &stat) == ERR_NOT_FOUND)
            return true;
    return false;
}

static bool manifest_is(const struct file_inventory *v, const char *kind)
{
    return v->manifest_kind && strcmp(v->manifest_kind, kind) == 0;
}

/* Returns why no scanner can read a manifest's contents, or NULL. */
static const char *unscannable_reason(const struct file_inventory *v)
{
    if (v->kind != INVENTORY_IMAGE)
        return NULL;
    if (manifest_is(v, MANIFEST_CACHE))
        return "it is a build cache";
    if (manifest_is(v, MANIFEST_ARTIFACT))
        return "it is not a container image";
    return lacks_foreign_layer(v) ? CONTENTS_FOREIGN : NULL;
}

static void inventory_batch(const struct file_inventory *v)
{
    static const char *const kinds[INVENTORY_KINDS] = { [INVENTORY_OTHER] = CONTENT_OTHER,
                                                        [INVENTORY_PACKAGE] = CONTENT_PACKAGE,
                                                        [INVENTORY_SBOM] = CONTENT_SBOM,
                                                        [INVENTORY_IMAGE] = CONTENT_IMAGE };

    if (v->kind == INVENTORY_PACKAGE && type_is_proxy(current.files[current.done].type))
        json_array_clear(v->items);
    for (size_t at = 0; at < json_array_size(v->items);) {
        json_t *items = json_array();
        size_t rows = 0;
        for (; rows < ROWS_AT_ONCE && at < json_array_size(v->items); rows++)
            json_array_append(items, json_array_get(v->items, at++));
        batch_add(json_pack("{s:o}", "items", items), rows);
    }
    /* A proxy fetches layers after their manifest, so that is read a second time. */
    bool retry = current.layers.is_any_uncached && !current.files[current.done].was_read;
    batch_add(json_pack("{s:s, s:O, s:O, s:O, s:b, s:s, s:I, s:s, s:s*, s:s*, s:s*, s:b}", "kind",
                        kinds[v->kind], "links", v->links, "platforms", v->platforms, "blobs", v->blobs,
                        "attachment", manifest_is(v, MANIFEST_ATTACHMENT), "families",
                        contents_families(v->arena, v->items), "dropped", (json_int_t)v->dropped, "tool",
                        v->tool, "problem", unscannable_reason(v), "manifest_kind", v->manifest_kind,
                        "source", v->source, "retry", retry),
              1 + json_array_size(v->links) + json_object_size(v->blobs));
}

/* --- reading --- */

static void file_open_next(void);

/* Readers of the repository see the problem, so details of the store go only to the log. */
static void file_end(enum err e, const struct why *why)
{
    const struct content_file *file = &current.files[current.done];

    if (e == OK) {
        inventory_batch(&current.inventory);
    } else {
        bool is_gone = e == ERR_NOT_FOUND && file->was_read;
        bool retry = e != ERR_BAD_REQUEST && e != ERR_TOO_BIG && !is_gone;
        const char *problem = retry ? "a file is temporarily unavailable" : why_text(why, e);
        log_info("jobs", "cannot determine which packages %s/%s contains: %s", file->repo, file->path,
                 why_text(why, e));
        batch_add(json_pack("{s:s, s:o, s:b}", "kind", CONTENT_UNREAD, "problem",
                            json_text_foreign(problem, strlen(problem)), "retry", retry),
                  1);
    }
    current.done++;
    if (clock_mono_ms() > current.until_ms || current.rows > ROUND_ROWS)
        results_store(current.run);
    else
        file_open_next();
}

static void file_end_as_image(void)
{
    current.inventory.kind = INVENTORY_IMAGE;
    current.inventory.manifest_kind = MANIFEST_IMAGE;
    file_end(OK, NULL);
}

static void layer_open_next(void);

/* Pool thread. */
static void layer_read(struct work *work)
{
    struct layer_check *layer = &current.layers;

    current.err = inventory_layer_read(layer->fd, layer->size, &layer->is_archive, &current.why);
    close(layer->fd);
}

static void on_layer_read(struct work *work)
{
    if (current.err != OK)
        file_end(current.err, &current.why);
    else if (current.layers.is_archive)
        file_end_as_image();
    else
        layer_open_next();
}

/* A pull through a proxy fetches and checks the layers itself, so there a missing one is no danger. */
static void on_layer_open(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    if (e == ERR_NOT_FOUND && type_is_proxy(current.files[current.done].type)) {
        current.layers.is_any_uncached = true;
        layer_open_next();
    } else if (e == ERR_NOT_FOUND || e == ERR_TOO_BIG) {
        file_end_as_image();
    } else if (e != OK) {
        file_end(e, why);
    } else {
        current.layers.fd = fd;
        current.layers.size = (size_t)size;
        current.layers.bytes += size;
        work_submit_parser(WORK_UPKEEP, (struct work_input){ .streamed = (size_t)size }, &current.work,
                           &current.worker->loop, layer_read, on_layer_read);
    }
}

static void layer_open_next(void)
{
    const json_t *next = json_array_get(current.inventory.doubtful_layers, current.layers.done++);
    const struct repo *repo = registry_repo(current.worker->registry, current.inventory.repo);
    const char *path = json_string_value(next);

    if (!next || !repo)
        file_end(OK, NULL);
    else if (!path || !*path)
        file_end_as_image();
    else
        registry_fd(current.worker, repo, path, (int64_t)FILE_MAX - current.layers.bytes, on_layer_open,
                    NULL);
}

/* Pool thread. */
static void file_read(struct work *work)
{
    current.err = file_inventory_read(&current.inventory, &current.why);
    close(current.inventory.fd);
}

static void on_file_read(struct work *work)
{
    current.layers = (struct layer_check){ 0 };
    if (current.err == OK)
        layer_open_next();
    else
        file_end(current.err, &current.why);
}

static void on_file_open(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    if (e != OK) {
        file_end(e, why);
        return;
    }
    current.inventory.fd = fd;
    current.inventory.size = (size_t)size;
    work_submit_parser(WORK_UPKEEP, (struct work_input){ .streamed = (size_t)size }, &current.work,
                       &current.worker->loop, file_read, on_file_read);
}

static bool lacks_source(struct arena *a, const struct content_file *file)
{
    return block_source_kind(a, file->type) && format_has_contents(type_family(a, file->type), file->path) &&
           file_lacks_source(current.worker->reader, a, file->repo_id, file->path);
}

static void file_open_next(void)
{
    for (; current.done < current.count; current.done++) {
        const struct content_file *file = &current.files[current.done];
        const struct repo *repo = registry_repo(current.worker->registry, file->repo);
        if (!repo || repo->id != file->repo_id)
            continue;
        const char *source = contents_source(current.worker->reader, current.arena, file);
        struct registry_stat stat;
        bool is_stored = registry_stat(current.worker->registry, current.arena, repo, source, &stat) == OK;
        current.inventory = (struct file_inventory){ .arena = current.arena,
                                                     .format = arena_strdup(current.arena, repo->format),
                                                     .repo = file->repo,
                                                     .path = file->path,
                                                     .content_type = is_stored ? stat.content_type : NULL };
        int64_t limit = lacks_source(current.arena, file) ? INT64_MAX : (int64_t)FILE_MAX; /* for blocks */
        registry_fd(current.worker, repo, source, limit, on_file_open, NULL);
        return;
    }
    results_store(current.run);
}

static json_t *file_json(const struct content_file *file)
{
    return json_pack("{s:I, s:s}", "repo_id", (json_int_t)file->repo_id, "path", file->path);
}

/* What an older release has read stays in the answers until just before the file is read again. */
static void files_read(struct periodic_run *run)
{
    current.count =
        contents_due(current.worker->reader, current.arena, clock_wall_ms(), ROUND_FILES, current.files);
    json_t *outdated = json_in(current.arena, json_array());
    for (unsigned i = 0; i < current.count; i++)
        if (current.files[i].has_old_items)
            json_array_append_new(outdated, file_json(&current.files[i]));
    if (json_array_size(outdated)) {
        periodic_propose(run, "contents.queue", json_pack("{s:O, s:b}", "files", outdated, "anew", true),
                         files_read);
        return;
    }
    current.until_ms = clock_mono_ms() + (current.has_new_files ? BUSY_ROUND_MS : ROUND_MS);
    current.batches = json_in(current.arena, json_array());
    file_open_next();
}

/* --- finding new files --- */

/* Appends the wanted ones of the next files, and advances *cursor. Returns how many files it has seen. */
static unsigned files_choose(int64_t *cursor, json_t *wanted)
{
    struct content_file files[ROWS_AT_ONCE];
    struct arena a;

    arena_init(&a);
    unsigned count = contents_after(current.worker->reader, &a, *cursor, ROWS_AT_ONCE, files);
    for (unsigned i = 0; i < count; i++) {
        *cursor = files[i].id;
        if (inventory_wanted(&a, files[i].type, files[i].path) || lacks_source(&a, &files[i]))
            json_array_append_new(wanted, file_json(&files[i]));
    }
    arena_release(&a);
    return count;
}

static void files_queue(struct periodic_run *run)
{
    int64_t stored = contents_cursor(current.worker->reader);
    int64_t cursor = stored > keeper.cursor ? stored : keeper.cursor;
    json_t *wanted = json_array();
    unsigned seen = files_choose(&cursor, wanted);

    current.has_new_files |= seen > 0;
    if (json_array_size(wanted) || seen == ROWS_AT_ONCE || cursor - stored > CONTENTS_CURSOR_LAG) {
        bool goes_on = seen == ROWS_AT_ONCE && clock_mono_ms() < current.until_ms;
        periodic_propose(run, "contents.queue",
                         json_pack("{s:o, s:I}", "files", wanted, "cursor", (json_int_t)cursor),
                         goes_on ? files_queue : files_read);
        return;
    }
    json_decref(wanted);
    keeper.cursor = cursor;
    files_read(run);
}

void contents_read(struct periodic_run *run)
{
    uint64_t generation = gen_get(GEN_REPO, 0);
    if (generation != keeper.repo_generation) /* a restored backup numbers its files differently */
        keeper.cursor = 0;
    keeper.repo_generation = generation;
    current = (struct round){
        .run = run, .worker = run->worker, .arena = &run->arena, .until_ms = clock_mono_ms() + ROUND_MS
    };
    files_queue(run);
}

void contents_sweep(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;

    if (contents_sweep_due(r))
        periodic_propose(run, "contents.sweep", json_object(), periodic_again_if_changed);
    else
        periodic_done(run);
}
