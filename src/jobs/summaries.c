/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the summaries of packages (pantera/meta/search/summary.h), as periodic work on the leader. A round
 * takes the summaries that are due and the packages with new files, one at a time:
 *
 *     choose a package -> read a file of its latest version -> read its index, if needed -> note the result
 *
 * One operation stores the results. The pause between rounds leaves the processor to the requests.
 *
 * A *subject* is a package to look at. Its `doc` is the number of a new file, or 0 if its summary is due.
 * The cursor is the number of the last file that was seen. A result gets a "path" only if the summary is
 * read again; otherwise it can only have the files that the index marks as yanked. */
#include <string.h>
#include <unistd.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/work.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "pantera/jobs.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/purge.h"
#include "pantera/meta/search/summary.h"
#include "pantera/packages/model.h"
#include "pantera/registry.h"

#define FILE_MAX MIB(16) /* larger files are not unpacked for a description */
enum {
    SUBJECTS_AT_ONCE = 200, /* in one turn of the loop */
    VERSION_FILES_MAX = 50,
    ROUND_MS = 200,
    ROUND_ROWS = 250,  /* A round ends once it has this many results. It is also the limit of one's yanks. */
    CURSOR_LAG = 2000, /* The stored cursor may be this far behind, so that plain files cause few writes. */
};

/* What lasts from one round to the next. */
static struct {
    int64_t cursor;
    uint64_t repo_generation;
} keeper;

static struct summary_round {
    struct periodic_run *run;
    uint64_t until_ms;
    int64_t cursor;
    struct summary_subject subjects[SUBJECTS_AT_ONCE];
    unsigned count, done;
    json_t *results;
    size_t rows;

    /* The package that is being read. */
    const struct summary_subject *subject;
    const struct format *format;
    json_t *result;
    struct work work;
    int fd;
    const char *index;
    size_t index_size;
    json_t *yanked; /* the paths that the index marks */
} current;

static void package_choose(struct periodic_run *run);

/* NULL: the repository was deleted or renamed meanwhile. */
static const struct repo *subject_repo(void)
{
    const struct repo *repo = registry_repo(current.run->worker->registry, current.subject->repo);

    return repo && repo->id == current.subject->repo_id ? repo : NULL;
}

/* A failure of the store may pass, but a missing or oversized file stays as it is. */
static void failure_note(enum err e)
{
    if (e != ERR_NOT_FOUND && e != ERR_TOO_BIG)
        json_object_set_new(current.result, "retry", json_true());
}

/* `facts` has "summary" and "keywords", as format_contents gives them. */
static void facts_note(const json_t *facts)
{
    struct strbuf keywords = strbuf_in(&current.run->arena);
    const json_t *keyword;
    size_t i;

    json_array_foreach (json_object_get(facts, "keywords"), i, keyword)
        strbuf_printf(&keywords, "%s%s", i ? " " : "",
                      json_is_string(keyword) ? json_string_value(keyword) : "");
    if (!json_object_get(current.result, "description"))
        json_object_set(current.result, "description", json_object_get(facts, "summary"));
    if (keywords.length && !json_object_get(current.result, "keywords"))
        json_object_set_new(current.result, "keywords", json_string(keywords.text));
}

static void package_end(void)
{
    json_t *unmarked = json_array(), *path;
    size_t i;

    json_array_foreach (current.yanked, i, path)
        if (!file_is_yanked(current.run->worker->reader, current.subject->repo_id, json_string_value(path)))
            json_array_append(unmarked, path);
    json_object_set_new(current.result, "yanked", unmarked);
    if (json_object_get(current.result, "path") || json_array_size(unmarked)) {
        json_array_append(current.results, current.result);
        current.rows += 1 + json_array_size(unmarked);
    }
    periodic_continue(current.run, package_choose);
}

/* --- the index of a hosted package has its yanks, and can have a description that the file lacks --- */

/* The newest releases matter, because only they could be the latest. */
static void yanks_collect(const struct releases *all)
{
    for (unsigned i = all->count; i-- > 0 && json_array_size(current.yanked) < ROUND_ROWS;) {
        const struct release *r = &all->list[i];
        for (unsigned f = 0; r->state == RELEASE_YANKED && f < r->file_count; f++)
            if (f == 0 || !r->files[f].may_miss)
                json_array_append_new(current.yanked, json_string(r->files[f].path));
    }
}

/* Pool thread. */
static void index_read(struct work *work)
{
    struct releases all;
    struct why ignored;
    struct arena a;

    arena_init(&a);
    budget_begin(current.index_size);
    enum err e = package_read_releases(current.format->rules.model, &a, current.subject->name, current.index,
                                       current.index_size, &all, &ignored);
    e = budget_end(e, "the stored index", &ignored);
    if (e == ERR_UNAVAILABLE)
        failure_note(e);
    if (e == OK) {
        yanks_collect(&all);
        facts_note(format_index_facts(&a, all.summary, all.document));
    }
    arena_release(&a);
}

static void on_index_read(struct work *work)
{
    package_end();
}

static void on_index_loaded(enum err e, const struct why *why, const char *data, size_t size,
                            const struct digest_values *digests, void *arg)
{
    if (e != OK) {
        failure_note(e);
        package_end();
        return;
    }
    current.index = arena_memdup(&current.run->arena, data, size + 1);
    current.index_size = size;
    work_submit_parser(WORK_UPKEEP, (struct work_input){ .parsed = size }, &current.work,
                       &current.run->worker->loop, index_read, on_index_read);
}

static void index_load(void)
{
    const struct package_model *model = current.format->rules.model;
    const struct repo *repo = subject_repo();
    bool lacks_description =
        json_object_get(current.result, "path") && !json_object_get(current.result, "description");

    if (repo && purged_listing_exists(current.run->worker->reader, repo->id)) {
        failure_note(ERR_UNAVAILABLE); /* The index may still have a purged description. */
        package_end();
    } else if (repo && repository_kind(repo) == REPO_LOCAL && model_has_package_documents(model) &&
               (model->can_yank || lacks_description)) {
        registry_load(current.run->worker, repo, model->path(&current.run->arena, current.subject->name),
                      model->limit, on_index_loaded, NULL);
    } else {
        package_end();
    }
}

/* --- the file --- */

/* Pool thread. */
static void file_read(struct work *work)
{
    json_t *contents = format_contents(current.format->name, current.subject->repo,
                                       json_get_text(current.result, "path"), current.fd);

    close(current.fd);
    if (!contents)
        failure_note(ERR_UNAVAILABLE);
    facts_note(contents);
    json_decref(contents);
}

static void on_file_read(struct work *work)
{
    index_load();
}

static void on_file_open(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    if (e != OK) {
        failure_note(e);
        index_load();
        return;
    }
    current.fd = fd;
    work_submit_parser(WORK_UPKEEP, (struct work_input){ .streamed = (size_t)size }, &current.work,
                       &current.run->worker->loop, file_read, on_file_read);
}

/* The smallest file of the latest version that has a manifest, or "". */
static const char *source_find(const struct repo *repo)
{
    struct meta_reader *r = current.run->worker->reader;
    struct arena *a = &current.run->arena;
    struct package_file_row files[VERSION_FILES_MAX];
    const struct package_file_row *best = NULL;
    const char *name = current.subject->name, *version = package_latest(r, a, repo->id, name, NULL, NULL);

    if (!*version)
        version = NULL;
    unsigned count = package_files(r, a, repo->id, repo->type, &name, &version, VERSION_FILES_MAX, files);
    for (unsigned i = 0; i < count; i++)
        if (format_has_contents(repo->format, files[i].path) && (!best || files[i].size < best->size))
            best = &files[i];
    return best ? best->path : "";
}

static void package_begin(const struct repo *repo)
{
    struct worker *w = current.run->worker;
    struct arena *a = &current.run->arena;
    const char *source = source_find(repo);
    const char *described = summary_get(w->reader, a, repo->id, current.subject->name).path;
    bool is_due = current.subject->doc == 0;

    current.yanked = json_in(a, json_array());
    current.result =
        json_in(a, json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo->id, "name", current.subject->name));
    /* The summary would come from the same file as before, or from none, so only the yanks can differ. */
    if (!is_due && (!*source || (described && strcmp(described, source) == 0))) {
        index_load();
        return;
    }
    json_object_set_new(current.result, "path", json_string(source));
    if (*source)
        registry_fd(w, repo, source, (int64_t)FILE_MAX, on_file_open, NULL);
    else
        package_end();
}

/* --- the round --- */

static void on_stored(struct periodic_run *run)
{
    keeper.cursor = current.cursor;
    periodic_done(run);
}

static void round_end(struct periodic_run *run)
{
    if (!json_array_size(current.results) &&
        current.cursor - summaries_cursor(run->worker->reader) < CURSOR_LAG) {
        on_stored(run);
        return;
    }
    periodic_propose(
        run, "summary.put",
        json_pack("{s:O, s:I}", "packages", current.results, "cursor", (json_int_t)current.cursor),
        on_stored);
}

/* Also sets current.format. A new file matters only if its format has manifests, and only at the package's
 * last new file. */
static bool subject_is_wanted(const struct repo *repo)
{
    current.format = repo ? format_find(repo->format) : NULL;
    if (!current.format || current.subject->doc == 0)
        return current.format != NULL;
    return format_clients(repo->format)->contents[0].file &&
           !summary_has_later_file(current.run->worker->reader, current.subject);
}

static void package_choose(struct periodic_run *run)
{
    if (current.done == current.count) {
        current.count = summaries_after(run->worker->reader, &run->arena, current.cursor, SUBJECTS_AT_ONCE,
                                        current.subjects);
        current.done = 0;
    }
    if (!current.count || current.rows >= ROUND_ROWS || clock_mono_ms() > current.until_ms) {
        round_end(run);
        return;
    }
    while (current.done < current.count) {
        current.subject = &current.subjects[current.done++];
        if (current.subject->doc)
            current.cursor = current.subject->doc;
        const struct repo *repo = subject_repo();
        if (subject_is_wanted(repo)) {
            package_begin(repo);
            return;
        }
    }
    periodic_continue(run, package_choose);
}

void summaries_read(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;
    uint64_t generation = gen_get(GEN_REPO, 0);
    int64_t stored = summaries_cursor(r);
    /* A restored backup numbers its files differently. */
    if (generation != keeper.repo_generation || keeper.cursor < stored)
        keeper.cursor = stored;
    keeper.repo_generation = generation;
    current = (struct summary_round){ .run = run,
                                      .cursor = keeper.cursor,
                                      .results = json_in(&run->arena, json_array()) };
    current.count = summaries_due(r, &run->arena, clock_wall_ms(), SUBJECTS_AT_ONCE, current.subjects);
    current.until_ms = clock_mono_ms() + ROUND_MS;
    package_choose(run);
}
