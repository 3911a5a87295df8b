/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/search.c: searches of package clients. The search index gives the names; then the document of
 * one package after another is read from the first repository that has it. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/packages/model.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/search_job.h"
#include "pantera/registry/task.h"
#include "pantera/reply.h"

enum { WORDS_MOST = 8 };
enum { COUNTED_LEAST = 100 }; /* `match` sees so many packages even if the page is full, for an exact total */

struct search {
    struct request_task task;
    struct package_search what;
    const struct package_model *model;
    struct work work;
    struct repo_ref *repos;
    const char **names; /* of the packages */
    unsigned repo_count, repo_at, name_count, name_at;
    int64_t total;
    unsigned matched; /* packages that `match` has accepted */
    enum err err;
    struct why why;
    char *data; /* the current document */
    size_t size;
    json_t *found;
};

static void search_load(struct search *s);

static void search_end(struct search *s)
{
    if (s->task.req && s->err)
        reply_fail(s->task.req, s->err, &s->why);
    else if (s->task.req)
        s->what.answer(s->task.req, s->found, s->total);
    free(s->data);
    json_decref(s->found);
    task_free(&s->task);
}

static void search_next_name(struct search *s)
{
    s->name_at++;
    s->repo_at = 0;
    search_load(s);
}

static bool is_page_full(const struct search *s)
{
    return json_array_size(s->found) >= s->what.limit;
}

/* With `match`, the names are only candidates, so the page is cut here. Takes `object`. */
static void match_take(struct search *s, json_t *object)
{
    if (!object)
        s->total--;
    else if (s->matched++ >= s->what.offset && !is_page_full(s))
        json_array_append(s->found, object);
    json_decref(object);
}

/* Pool thread. */
static void document_describe(struct work *work)
{
    struct search *s = container_of(work, struct search, work);
    json_t *object = NULL;
    struct releases all;
    struct why ignored;
    struct arena a;

    arena_init(&a);
    budget_begin(s->size);
    if (package_read_releases(s->model, &a, s->names[s->name_at], s->data, s->size, &all, &ignored) == OK)
        object = s->what.match ? s->what.match(&all, s->what.query) : s->what.describe(&all);
    enum err e = budget_end(OK, "the stored index", &s->why);
    s->err = e == ERR_UNAVAILABLE ? e : OK; /* a shorter list would look complete */
    if (e) {
        json_decref(object);
        object = NULL;
    }
    if (s->what.match)
        match_take(s, object);
    else if (object)
        json_array_append_new(s->found, object);
    arena_release(&a);
}

static void on_described(struct work *work)
{
    struct search *s = container_of(work, struct search, work);

    if (s->err)
        search_end(s);
    else
        search_next_name(s);
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct search *s = arg;

    (void)digests;
    if (e == ERR_NOT_FOUND) {
        s->repo_at++;
        search_load(s);
    } else if (e) { /* a shorter list would look complete */
        s->err = fail(&s->why, e, "the index of '%.100s' cannot be read: %.120s", s->names[s->name_at],
                      why_text(why, e));
        search_end(s);
    } else {
        free(s->data);
        s->data = malloc(size + 1);
        check(s->data != NULL);
        memcpy(s->data, data, size);
        s->data[size] = 0;
        s->size = size;
        work_submit_parser(WORK_SEARCHES, (struct work_input){ .parsed = size }, &s->work,
                           &s->task.worker->loop, document_describe, on_described);
    }
}

static void search_load(struct search *s)
{
    bool enough = s->what.match && s->name_at >= COUNTED_LEAST && is_page_full(s);

    for (; s->task.req && !enough && s->name_at < s->name_count; s->name_at++, s->repo_at = 0)
        for (; s->repo_at < s->repo_count; s->repo_at++) {
            const struct repo *repo = repo_ref_get(s->task.worker->registry, &s->repos[s->repo_at]);
            if (!repo)
                continue;
            s->model = package_model(repo->type);
            registry_load(s->task.worker, repo, s->model->path(&s->task.arena, s->names[s->name_at]),
                          s->model->limit, on_loaded, s);
            return;
        }
    search_end(s);
}

const char *const *package_search_words(struct arena *a, const char *query)
{
    const char **words = arena_alloc(a, (WORDS_MOST + 1) * sizeof *words);
    unsigned n = 0;

    for (query += strspn(query, " "); *query && n < WORDS_MOST; query += strspn(query, " ")) {
        size_t length = strcspn(query, " ");
        words[n++] = arena_strndup(a, query, length);
        query += length;
    }
    return words;
}

/* --- the names --- */

enum { NAMES_MS = 5000 };

struct order {
    struct package_search what;
    struct repo_ref *repos; /* in the order in which a group asks them */
    unsigned repo_count;
    unsigned offset, limit;          /* of the page of names; for `match` it has all candidates */
    const struct search_node *every; /* the query for all packages */
    const char **names;              /* that page of distinct names */
    unsigned name_count;
    const char *last; /* of the names so far */
    json_t *seen;     /* has all of them as keys */
    int64_t total;
};

/* Counts the distinct names of the hits, and keeps those of the page. */
static void names_take(struct order *o, struct arena *a, const struct search_result *result)
{
    for (unsigned i = 0; i < result->count; i++) {
        const char *name = result->hits[i].name;
        if (json_object_get(o->seen, name))
            continue;
        json_object_set_new_nocheck(o->seen, name, json_true());
        o->last = arena_strdup(a, name);
        if (o->total++ < o->offset || o->name_count == o->limit)
            continue;
        o->names = arena_grow(a, o->names, o->name_count, sizeof *o->names);
        o->names[o->name_count++] = o->last;
    }
}

/* Several artifacts have the same name, so the page cannot be cut by the query. It reads
 * until it has a name behind the page, so in a large repository the total is a lower bound. False: the
 * time ran out. */
static bool names_read(struct search_job *j, struct meta_reader *r, const struct search_node *root,
                       unsigned ms)
{
    struct order *o = j->arg;
    struct search_result part = { .more = true };
    uint64_t deadline_ms = clock_mono_ms() + ms;

    o->last = NULL;
    o->seen = json_in(&j->arena, json_object());
    o->total = o->name_count = 0;
    j->query.root = root;
    j->query.after = (struct search_place){ 0 };
    while (!j->err && part.more && o->total <= (int64_t)o->offset + o->limit) {
        struct arena a;
        if (clock_mono_ms() > deadline_ms)
            return false;
        arena_init(&a);
        j->err = search_run(r, &a, &j->query, &part, &j->why);
        names_take(o, &j->arena, &part);
        j->query.after = (struct search_place){ o->what.newest_first ? "" : o->last, part.last.doc };
        arena_release(&a);
    }
    return true;
}

/* Pool thread. */
static void names_run(struct search_job *j, struct meta_reader *r)
{
    struct order *o = j->arg;
    const struct search_node *named = j->query.root;

    if (o->what.match && named != o->every && names_read(j, r, o->every, NAMES_MS / 5) &&
        (j->err || o->total <= SEARCH_SCANNED))
        return;
    if (!names_read(j, r, named, NAMES_MS) && o->total <= (int64_t)o->what.offset + o->what.limit)
        j->err = fail(&j->why, ERR_BAD_REQUEST,
                      "the requested page is beyond the result limit; narrow the search");
}

static void names_done(struct search_job *j)
{
    const struct order *o = j->arg;
    struct search *s;

    if (!request_current(j->req)) {
        reply_fail(j->req, ERR_NOT_CURRENT, NULL);
        return;
    }
    s = task_new(sizeof *s, j->req, NULL);
    s->what = o->what;
    s->what.query = o->what.query ? arena_strdup(&s->task.arena, o->what.query) : NULL;
    s->repos = arena_memdup(&s->task.arena, o->repos, o->repo_count * sizeof *o->repos);
    s->repo_count = o->repo_count;
    s->names = arena_alloc(&s->task.arena, (o->name_count + 1) * sizeof *s->names);
    for (; s->name_count < o->name_count; s->name_count++)
        s->names[s->name_count] = arena_strdup(&s->task.arena, o->names[s->name_count]);
    s->total = o->total;
    s->found = json_array();
    search_load(s);
}

void package_search(struct http_request *req, const struct repo *repo, const struct package_search *what)
{
    const struct repo **hosted = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_LOCAL);
    const char *const *word = what->words;
    const char **names;
    struct search_job *j;
    struct order *o;
    unsigned count = 0;

    while (hosted[count])
        count++;
    names = arena_alloc(&req->arena, (count + 1) * sizeof *names);
    for (unsigned i = 0; i < count; i++)
        names[i] = hosted[i]->name;
    if (!(j = search_job_new(req, names)))
        return;
    j->arg = o = arena_alloc(&j->arena, sizeof *o);
    *o = (struct order){ .what = *what, .repos = arena_alloc(&j->arena, (count + 1) * sizeof *o->repos) };
    for (; o->repo_count < count; o->repo_count++)
        o->repos[o->repo_count] = repo_ref_of(hosted[o->repo_count]);
    o->offset = what->match ? 0 : what->offset;
    o->limit = what->match ? what->offset + what->limit + SEARCH_SCANNED : what->limit;
    o->every = search_also(&j->arena, NULL, SEARCH_TYPE, repo->format); /* all of them have this type */
    if (!*word)
        j->query.root = o->every;
    for (; *word; word++)
        j->query.root = search_also(&j->arena, j->query.root, SEARCH_NAME, *word);
    j->query.sort = what->newest_first ? SEARCH_BY_CREATED : SEARCH_BY_NAME;
    j->query.descending = what->newest_first;
    j->query.limit = SEARCH_COUNTED;
    search_job_start(j, req, names_run, names_done);
}

/* --- proxies --- */

struct forwarded { /* the request's memory */
    struct repo_ref repo;
    const struct document_link *search;
};

static void on_root(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    const struct forwarded *f = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &f->repo);
    const struct document_source root = { .repo = f->repo.name, .proxied = true, .data = data, .size = size };
    const struct document query = { .url_path = req->query };
    const char *url = e ? NULL : f->search->find(&root, &query, &req->arena);

    if (e)
        reply_fail(req, e, why);
    else if (!url || !repo)
        reply_fail_text(req, ERR_NOT_FOUND, "the upstream of '%.100s' does not support search", f->repo.name);
    else
        registry_forward_search(req, repo, url, reply_fail);
}

void package_search_upstream(struct http_request *req, const struct repo *repo,
                             const struct document_link *search)
{
    struct forwarded *f = arena_alloc(&req->arena, sizeof *f);
    struct why why;

    *f = (struct forwarded){ repo_ref_of(repo), search };
    if (req->reach) /* upstream's answer cannot be filtered */
        reply_fail(req, refusal_repo(req->principal, repo->name, true, REPO_READ, &why), &why);
    else
        registry_document_read(req, repo, search->root, on_root, f);
}
