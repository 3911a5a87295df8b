/* SPDX-License-Identifier: Apache-2.0 */
/* A refresh can make a tag, a branch or a suite name content that nobody has fetched. So the write that
 * replaces such a document keeps the earlier copy, unless one already exists. This file compares what the
 * proxy has of the content of both, and deletes the earlier copy once the current one has caught up. That
 * happens before each refresh, so the earlier copy is the last one that builds could use.
 *
 * A *survey* reads one stored document, lets the format name its parts, and looks each part up. A part that
 * names further parts gets a survey of its own. The result for a whole copy is its *stock*.
 *
 *   one survey        survey_begin → on_read → survey_list (pool) → survey_continue → survey_end
 *   earlier_compare   surveys the current copy, then the earlier one, and then asks needs_earlier
 *   content_check     surveys only the current copy, but looks in all members of a group */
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
    bool is_whole;     /* It has all parts that clients need. Those in `files` do not count here. */
    json_t *files;     /* for each document.file, whether it is stored */
    int64_t newest_ms; /* when the last piece was stored */
};

struct comparison {
    struct source *source;
    const struct members *members; /* of content_check; NULL: only the source's proxy counts */
    void (*surveyed)(struct comparison *c, const struct stock *stock);
    void (*done)(struct source *s);                   /* of earlier_compare */
    void (*checked)(struct source *s, json_t *files); /* of content_check */
    const char *earlier_path;
    struct artifact_row earlier_row;
    struct stock current, earlier;
    unsigned reads;  /* of documents, in all surveys */
    bool has_failed; /* A document could not be read, so the earlier copy is neither used nor deleted. */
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
    struct document named[DOCUMENT_PARTS]; /* its parts */
    unsigned count, at;
    bool lacks_required;
    /* Optional parts are alternatives, such as the platforms of an image. One of them must be stored. */
    bool has_optional, stores_optional;
};

static void survey_begin(struct comparison *c, struct stock *stock, struct survey *parent,
                         const struct repo *holder, const struct document *d);
static void survey_continue(struct survey *v);

/* --- what is stored --- */

/* Records the result for the current part, and moves on to the next one. */
static void survey_note(struct survey *v, bool is_stored)
{
    const struct document *d = &v->named[v->at++];

    if (d->file)
        json_object_set_new(v->stock->files, d->file, json_boolean(is_stored));
    if (d->optional) {
        v->has_optional = true;
        v->stores_optional |= is_stored;
    } else if (!d->file) {
        v->lacks_required |= !is_stored;
    }
}

static void survey_end(struct survey *v)
{
    struct comparison *c = v->comparison;
    struct survey *parent = v->parent;
    struct stock *stock = v->stock;
    bool is_whole = v->err == OK && !v->lacks_required && (!v->has_optional || v->stores_optional);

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

/* If a format names the digest of a file, a proxy can also serve that file from another path. NULL: the
 * repository has no such twin. */
static const char *twin_find(struct survey *v, const struct repo *repo, const struct document *d)
{
    if (d->kind != &content_file_kind || !d->expected || repository_kind(repo) != REPO_PROXY)
        return NULL;
    return registry_twin(v->source->worker->registry, &v->source->arena, repo, NULL, d->expected->sha256);
}

/* Ignores blocks, because the comparison deletes the earlier copy, and a block can be lifted. */
static bool proxy_stores(struct survey *v, const struct repo *proxy, const struct document *d)
{
    struct warm_entry *entry;

    if (entry_get(v->source->worker->registry, proxy->id, d->path, &entry) != OK)
        return twin_find(v, proxy, d) != NULL;
    if (entry->row.modified_ms > v->stock->newest_ms)
        v->stock->newest_ms = entry->row.modified_ms;
    warm_release(entry);
    return true;
}

static bool member_serves(struct survey *v, const struct repo *member, const struct document *d)
{
    struct registry *r = v->source->worker->registry;
    struct warm_entry *entry;
    struct why why;
    int64_t until_ms;

    if (entry_get(r, member->id, d->path, &entry) != OK) {
        const char *twin = twin_find(v, member, d);
        if (!twin || entry_get(r, member->id, twin, &entry) != OK)
            return false;
    }
    bool is_allowed = entry_judge(r, member, entry, &why, &until_ms) == OK;
    warm_release(entry);
    return is_allowed;
}

/* The repository that has `d`, or NULL. */
static const struct repo *holder_find(struct survey *v, const struct document *d)
{
    const struct comparison *c = v->comparison;
    struct registry *r = c->source->worker->registry;

    if (!c->members) {
        const struct repo *proxy = repo_ref_get(r, &c->source->repo);
        return proxy && proxy_stores(v, proxy, d) ? proxy : NULL;
    }
    for (unsigned i = 0; i < c->members->count; i++) {
        const struct repo *member = member_repo(r, &c->members->list[i]);
        if (member && member_serves(v, member, d))
            return member;
    }
    return NULL;
}

static void survey_continue(struct survey *v)
{
    while (v->at < v->count) {
        const struct document *d = &v->named[v->at];
        const struct repo *holder = holder_find(v, d);
        bool may_read = v->depth < DEPTH_MAX && v->comparison->reads < READS_MAX;
        bool matters = d->file || !d->optional || !v->stores_optional;
        if (holder && d->kind->parts && may_read && matters) {
            survey_begin(v->comparison, v->stock, v, holder, d);
            return;
        }
        survey_note(v, holder != NULL);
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
        v->document.path = v->comparison->source->document->path;
    if (v->err == OK)
        work_submit_parser(WORK_INDEXES, sources_input(&s->pub, 1), &v->work, &s->worker->loop, survey_list,
                           on_listed);
    else
        survey_end(v);
}

static void survey_begin(struct comparison *c, struct stock *stock, struct survey *parent,
                         const struct repo *holder, const struct document *d)
{
    struct survey *v = calloc(1, sizeof *v);

    check(v != NULL);
    v->comparison = c;
    v->stock = stock;
    v->parent = parent;
    v->depth = parent ? parent->depth + 1 : 0;
    v->document = *d;
    c->reads++;
    if (holder) {
        source_read_bare(c->source->worker, holder, &v->document, on_read, v);
    } else {
        v->err = ERR_UNAVAILABLE;
        survey_end(v);
    }
}

/* --- the verdict --- */

static void copy_survey(struct comparison *c, struct stock *stock, const char *path)
{
    const struct source *s = c->source;
    struct document d = *s->document;

    d.kind = d.kind->content;
    d.path = path;
    stock->files = json_object();
    survey_begin(c, stock, NULL, repo_ref_get(s->worker->registry, &s->repo), &d);
}

/* True if builds would be better off with the earlier copy during an outage. */
static bool needs_earlier(const struct comparison *c)
{
    int64_t replaced_ms = c->earlier_row.modified_ms;
    const char *file;
    json_t *is_stored;

    if (!c->earlier.is_whole) /* Its clients may have had the rest from elsewhere. */
        return !c->current.is_whole && c->earlier.newest_ms > c->current.newest_ms;
    if (c->current.newest_ms > replaced_ms && clock_wall_ms() - replaced_ms > CATCH_UP_MS)
        return false; /* Clients use the new content, and have had time to fetch what they need of it. */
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

    *c = (struct comparison){
        .source = s, .surveyed = on_surveyed, .done = done, .earlier_path = earlier_path(s)
    };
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

void content_check(struct source *s, const struct members *members,
                   void (*done)(struct source *s, json_t *files))
{
    struct comparison *c = arena_alloc(&s->arena, sizeof *c);

    *c = (struct comparison){
        .source = s, .members = members, .surveyed = on_content_surveyed, .checked = done
    };
    copy_survey(c, &c->current, s->path);
}
