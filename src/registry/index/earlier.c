/* SPDX-License-Identifier: Apache-2.0 */
/* A refresh can make a tag, a branch or a suite name content that nobody has fetched. So the write that
 * replaces such a document keeps the earlier copy, unless there is one already. This file compares what the
 * proxy has of the content of both, and deletes the earlier copy once the current one has caught up. That
 * happens before each refresh, so the earlier copy is the last one that builds could use. */
#include "src/registry/index/earlier.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/targets.h"
#include "src/registry/index/readers.h"

enum { READS_MAX = 128, DEPTH_MAX = 3 };

const struct document_kind content_file_kind = { .name = "content-file" };
DOCUMENT_NAMED(content_file_kind);

/* What the proxy has of the content of one copy. */
struct stock {
    bool is_whole;     /* apart from `files` */
    json_t *files;     /* for each document.file, whether it is stored */
    int64_t newest_ms; /* when the last piece was stored */
};

struct comparison {
    struct source *source;
    const struct document *document;
    void (*surveyed)(struct comparison *c, const struct stock *stock);
    void (*done)(struct source *s);                   /* of earlier_compare */
    void (*checked)(struct source *s, json_t *files); /* of content_check */
    const char *earlier_path;
    struct artifact_row earlier_row;
    struct stock current, earlier;
    unsigned reads;
    bool has_failed;
};

/* The walk through the content that one stored document names. */
struct survey {
    struct work work;
    struct comparison *comparison;
    struct stock *stock;
    struct survey *parent; /* or NULL */
    unsigned depth;
    struct document document;
    struct source *source;
    enum err err;
    struct document named[DOCUMENT_PARTS];
    unsigned count, at;
    bool lacks_required, has_choice, has_chosen;
};

static void survey_begin(struct comparison *c, struct stock *stock, struct survey *parent,
                         const struct document *d);
static void survey_continue(struct survey *v);

/* --- what is stored --- */

static void survey_note(struct survey *v, bool is_stored)
{
    const struct document *d = &v->named[v->at++];

    if (d->file)
        json_object_set_new(v->stock->files, d->file, json_boolean(is_stored));
    if (d->optional) {
        v->has_choice = true;
        v->has_chosen |= is_stored;
    } else if (!d->file) {
        v->lacks_required |= !is_stored;
    }
}

static void survey_end(struct survey *v)
{
    struct comparison *c = v->comparison;
    struct survey *parent = v->parent;
    struct stock *stock = v->stock;
    bool is_whole = v->err == OK && !v->lacks_required && (!v->has_choice || v->has_chosen);

    c->has_failed |= v->err != OK && v->err != ERR_NOT_FOUND;
    source_free(v->source);
    free(v);
    if (parent) {
        survey_note(parent, is_whole);
        survey_continue(parent);
    } else {
        stock->is_whole = is_whole;
        c->surveyed(c, stock);
    }
}

static bool survey_finds(struct survey *v, const char *path)
{
    struct warm_entry *entry;

    if (entry_get(v->source->worker->registry, v->source->repo.id, path, &entry) != OK)
        return false;
    if (entry->row.modified_ms > v->stock->newest_ms)
        v->stock->newest_ms = entry->row.modified_ms;
    warm_release(entry);
    return true;
}

/* If a format names the digest of a file, it can also serve that file from another path. */
static bool survey_finds_twin(struct survey *v, const struct document *d)
{
    struct source *s = v->source;
    const struct repo *proxy = repo_ref_get(s->worker->registry, &s->repo);

    return d->kind == &content_file_kind && d->expected && proxy &&
           registry_twin(s->worker->registry, &s->arena, proxy, NULL, d->expected->sha256);
}

static void survey_continue(struct survey *v)
{
    while (v->at < v->count) {
        const struct document *d = &v->named[v->at];
        bool is_stored = survey_finds(v, d->path);
        bool may_read = v->depth < DEPTH_MAX && v->comparison->reads < READS_MAX;
        bool matters = d->file || !d->optional || !v->has_chosen;
        if (is_stored && d->kind->parts && may_read && matters) {
            survey_begin(v->comparison, v->stock, v, d);
            return;
        }
        survey_note(v, is_stored || survey_finds_twin(v, d));
    }
    survey_end(v);
}

static void survey_list(struct work *work)
{
    struct survey *v = container_of(work, struct survey, work);
    struct why why;

    v->err = reader_parts(v->source, v->named, DOCUMENT_PARTS, &v->count, &why);
}

static void on_listed(struct work *work)
{
    survey_continue(container_of(work, struct survey, work));
}

static void on_read(struct source *s, void *survey)
{
    struct survey *v = survey;

    v->source = s;
    v->err = s->outcome.err;
    if (!v->parent) /* The format derives the paths of the content from the document's own. */
        v->document.path = v->comparison->document->path;
    if (v->err == OK)
        work_submit_index(sources_input(&s->pub, 1), &v->work, &s->worker->loop, survey_list, on_listed);
    else
        survey_end(v);
}

static void survey_begin(struct comparison *c, struct stock *stock, struct survey *parent,
                         const struct document *d)
{
    struct worker *w = c->source->worker;
    const struct repo *proxy = repo_ref_get(w->registry, &c->source->repo);
    struct survey *v = calloc(1, sizeof *v);

    check(v != NULL);
    v->comparison = c;
    v->stock = stock;
    v->parent = parent;
    v->depth = parent ? parent->depth + 1 : 0;
    v->document = *d;
    c->reads++;
    if (proxy) {
        source_read_bare(w, proxy, &v->document, on_read, v);
    } else {
        v->err = ERR_UNAVAILABLE;
        survey_end(v);
    }
}

/* --- the verdict --- */

static void copy_survey(struct comparison *c, struct stock *stock, const char *path)
{
    struct document d = *c->document;

    d.kind = d.kind->content;
    d.path = path;
    stock->files = json_object();
    survey_begin(c, stock, NULL, &d);
}

static bool needs_earlier(const struct comparison *c)
{
    int64_t replaced_ms = c->earlier_row.modified_ms;
    const char *file;
    json_t *is_stored;

    if (!c->earlier.is_whole) /* Its clients may have had the rest from elsewhere. */
        return !c->current.is_whole && c->earlier.newest_ms > c->current.newest_ms;
    if (c->current.newest_ms > replaced_ms && clock_wall_ms() - replaced_ms > CATCH_UP_MS)
        return false;
    json_object_foreach (c->current.files, file, is_stored)
        if (json_is_false(is_stored) && json_is_true(json_object_get(c->earlier.files, file)))
            return true;
    return !c->current.is_whole;
}

static void comparison_end(void *comparison)
{
    struct comparison *c = comparison;

    json_decref(c->current.files);
    json_decref(c->earlier.files);
    c->done(c->source);
}

static void on_surveyed(struct comparison *c, const struct stock *stock)
{
    struct source *s = c->source;

    if (c->has_failed || s->worker->registry->closing) {
        comparison_end(c);
    } else if (stock == &c->current) {
        copy_survey(c, &c->earlier, c->earlier_path);
    } else if (needs_earlier(c)) {
        s->earlier = c->earlier_path;
        comparison_end(c);
    } else {
        copy_forget(s->worker, s->repo.id, c->earlier_path, c->earlier_row.key, comparison_end, c);
    }
}

static const char *earlier_path(struct source *s)
{
    return arena_printf(&s->arena, EARLIER_COPIES "%s", s->path);
}

bool earlier_exists(struct source *s)
{
    struct warm_entry *entry;

    if (!s->document->kind->content ||
        entry_get(s->worker->registry, s->repo.id, earlier_path(s), &entry) != OK)
        return false;
    warm_release(entry);
    return true;
}

void earlier_compare(struct source *s, void (*done)(struct source *s))
{
    struct comparison *c = arena_alloc(&s->arena, sizeof *c);

    *c = (struct comparison){ .source = s,
                              .document = s->document,
                              .surveyed = on_surveyed,
                              .done = done,
                              .earlier_path = earlier_path(s) };
    if (artifact_get(s->worker->reader, &s->arena, s->repo.id, c->earlier_path, &c->earlier_row) == OK)
        copy_survey(c, &c->current, s->path);
    else
        done(s);
}

/* --- one copy alone --- */

static void on_content_surveyed(struct comparison *c, const struct stock *stock)
{
    json_t *files = json_in(&c->source->arena, stock->files);

    c->checked(c->source, stock->is_whole ? files : NULL);
}

void content_check(struct source *s, const struct document *d, void (*done)(struct source *s, json_t *files))
{
    struct comparison *c = arena_alloc(&s->arena, sizeof *c);

    *c = (struct comparison){ .source = s, .document = d, .surveyed = on_content_surveyed, .checked = done };
    copy_survey(c, &c->current, d->path);
}
