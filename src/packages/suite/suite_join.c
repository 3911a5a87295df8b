/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the suites of proxies and groups again (struct suite_joint).
 *
 *   sources   the root document of each member; its parts are the indexes that the root names
 *   merge     each index: hosted members first; without blocked versions and names that upstream may not have
 *   render    root documents for the new indexes, with our signature
 *
 * The same sources always give the same indexes, so a client can get files of one set from several nodes. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/format.h"
#include "pantera/packages/gzip.h"
#include "pantera/reply.h"
#include "src/packages/suite/suite_build.h"
#include "src/packages/suite/suite_member.h"

static const struct suite_joint *joint_of(const struct document_kind *kind)
{
    return container_of((struct document_kind *)(uintptr_t)kind, struct suite_joint, document);
}

/* The lines of the document's variant: suite_joint_get. */
enum variant_line { WANTED, MEMBER_ORDER, HOSTED_NAMES, NAME_RULES };

static char *variant_line(struct arena *a, const char *variant, enum variant_line line)
{
    for (unsigned i = 0; i < line; i++)
        variant = strchr(variant, '\n') + 1;
    return arena_strndup(a, variant, strcspn(variant, "\n"));
}

unsigned suite_joint_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room)
{
    return suite_member_documents(joint_of(d->kind), s, d->path, variant_line(a, d->variant, WANTED), a, ret,
                                  room);
}

/* --- merging --- */

struct join {
    const struct suite_joint *kind;
    const struct document_request *q;
    const char *suite, *rules;
    struct suite_member *members;
    unsigned count;
    json_t *hosted;  /* names that hosted members have */
    json_t *blocked; /* "MEMBER KEY": left out of an index with dates, so of all others too */
    json_t *seen;    /* keys of the current index */
    struct suite_index indexes[SUITE_PARTS];
    unsigned index_count;
    struct document_file *files;
    unsigned file_count;
    struct suite_documents documents;
    struct buf *out;
    struct document_answer *answer;
};

static bool has_entries(const struct join *j, const char *index)
{
    const char *before = "x", *after;

    if (j->kind->suite->frame)
        j->kind->suite->frame(index, &before, &after);
    return *before != 0;
}

/* The date that `undated` has asked for; NULL: none. */
static const struct document_date *known_date(const struct document_source *s, const struct suite_entry *e,
                                              struct arena *a)
{
    const char *version = s->date_count ? arena_printf(a, "%s %s", e->package, e->version) : "";

    for (unsigned i = 0; i < s->date_count; i++)
        if (strcmp(s->dates[i].version, version) == 0)
            return &s->dates[i];
    return NULL;
}

static bool is_taken(struct join *j, const struct document_source *s, const struct suite_entry *e,
                     struct arena *a)
{
    const char *key = arena_printf(a, "%s %s", s->repo, e->key);
    const struct document_date *date = known_date(s, e, a);

    if (json_object_get(j->seen, e->key) || json_object_get(j->blocked, key))
        return false;
    if (s->proxied && !name_rules_allow(j->rules, e->package, json_object_get(j->hosted, e->package) != NULL))
        return false;
    if (date ? package_allowed(s, e->package, e->version, date->released_ms, j->answer)
             : package_file_allowed(s, e->package, e->version, e->released_ms, j->answer)) {
        json_object_set_new_nocheck(j->seen, e->key, json_true());
        return true;
    }
    json_object_set_new_nocheck(j->blocked, key, json_true());
    return false;
}

static void take_entries(struct join *j, const struct document_source *s, const char *index, const char *at,
                         struct buf *ret)
{
    unsigned damaged = 0;
    struct suite_entry e;
    struct why first;
    struct arena a;

    arena_init(&a);
    while (!budget_spent() && j->kind->next(&a, index, &at, &e)) {
        if (e.damage && !damaged++)
            (void)fail(&first, ERR_UPSTREAM, "%s", e.damage);
        if (!e.damage && is_taken(j, s, &e, &a))
            (void)buf_add(ret, e.text, e.size);
        arena_reset(&a);
    }
    arena_release(&a);
    if (damaged)
        log_warn("packages", "'%s' leaves out %u unreadable entries of the index '%s' of '%s'; the first: %s",
                 j->q->repo, damaged, index, s->repo, first.text);
}

/* Adds the member's name to the reason why it cannot be read. */
static enum err member_failed(const struct suite_member *m, enum err e, struct why *why)
{
    const struct why reason = *why;

    return fail(why, e, "the index of '%.60s' cannot be read: %.170s", m->source->repo, reason.text);
}

/* Adds what a member has in an index. */
static enum err take_member(struct join *j, const struct suite_member *m, const char *index, struct buf *ret,
                            struct why *why)
{
    enum err e = OK;

    for (unsigned i = 0; i < m->parts.count && !e; i++) {
        struct buf text;
        if (strcmp(m->parts.list[i].index, index) != 0)
            continue;
        buf_init(&text, SUITE_TEXT_MOST);
        e = suite_member_text(m, i, j->q->arena, &text, why);
        if (!e && has_entries(j, index))
            take_entries(j, m->source, index, text.data, ret);
        else if (!e)
            e = j->kind->merge(index, text.data, text.length, ret, why);
        buf_free(&text);
    }
    return e ? member_failed(m, e, why) : OK;
}

static void file_add(struct join *j, const char *name, const char *content_type, size_t from)
{
    j->files = arena_grow(j->q->arena, j->files, j->file_count, sizeof *j->files);
    j->files[j->file_count++] = (struct document_file){ name, content_type, from, j->out->length - from };
}

/* Packs the text and describes it for the root documents. */
static void index_store(struct join *j, const char *name, const struct buf *text)
{
    struct suite_index *x = &j->indexes[j->index_count++];
    const struct suite_kind *suite = j->kind->suite;
    size_t from = j->out->length;
    char hex[65];

    (void)gzip_pack(text->data, text->length, j->out);
    *x = (struct suite_index){ .name = name,
                               .entries = text->length > 0,
                               .size = (int64_t)text->length,
                               .packed_size = (int64_t)(j->out->length - from) };
    sha256(text->data, text->length, x->sha256);
    sha256(j->out->data + from, j->out->length - from, x->packed_sha256);
    hex_encode(x->packed_sha256, 32, hex);
    const char *plain = suite->path(j->q->arena, j->suite, name, NULL);
    file_add(j, suite->path(j->q->arena, j->suite, name, hex), "application/gzip", from);
    if (plain)
        file_add(j, plain, "application/gzip", from);
}

static enum err join_index(struct join *j, const char *name, struct why *why)
{
    const char *before = "", *after = "";
    struct buf text;
    enum err e = OK;

    buf_init(&text, SUITE_TEXT_MOST);
    if (j->kind->suite->frame)
        j->kind->suite->frame(name, &before, &after);
    (void)buf_puts(&text, before);
    json_object_clear(j->seen);
    for (unsigned pass = 0; pass < 2; pass++) /* hosted members first */
        for (unsigned i = 0; i < j->count && !e; i++)
            if (j->members[i].source->proxied == (pass == 1))
                e = take_member(j, &j->members[i], name, &text, why);
    (void)buf_puts(&text, after);
    if (!e && buf_err(&text))
        e = fail(why, ERR_TOO_BIG, "the index '%.100s' is too large", name);
    if (!e)
        index_store(j, name, &text);
    buf_free(&text);
    return e;
}

/* --- all of it --- */

static bool is_known(const struct join *j, const char *index)
{
    for (unsigned i = 0; i < j->index_count; i++)
        if (strcmp(j->indexes[i].name, index) == 0)
            return true;
    return false;
}

static void document_add(struct suite_documents *d, const char *path, const char *content_type,
                         const void *data, size_t size)
{
    struct join *j = container_of(d, struct join, documents);
    size_t from = j->out->length;

    (void)buf_add(j->out, data, size);
    file_add(j, path, content_type, from);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct suite_index *)a)->name, ((const struct suite_index *)b)->name);
}

static enum err join_render(struct join *j, const struct document_source *roots, unsigned count,
                            struct why *why)
{
    qsort(j->indexes, j->index_count, sizeof *j->indexes, by_name);
    struct suite s = { .name = j->suite,
                       .repo = j->q->repo,
                       .indexes = j->indexes,
                       .count = j->index_count,
                       .now_ms = clock_wall_ms(),
                       .signer = j->q->signer,
                       .arena = j->q->arena,
                       .roots = roots,
                       .root_count = count };
    enum err e = j->kind->suite->render(&s, &j->documents, why);
    j->answer->files = j->files;
    j->answer->file_count = j->file_count;
    return e;
}

static enum err join_indexes(struct join *j, struct why *why)
{
    enum err e = OK;

    for (unsigned i = 0; i < j->count; i++)
        for (unsigned part = 0; part < j->members[i].parts.count && !e; part++) {
            const char *name = j->members[i].parts.list[part].index;
            if (is_known(j, name))
                continue;
            if (j->index_count == SUITE_PARTS)
                return fail(why, ERR_TOO_BIG, "the members have more than %d indexes in one suite",
                            SUITE_PARTS);
            e = join_index(j, name, why);
        }
    return e;
}

/* Lists the root documents in the order of the group's configuration. Sources have hosted members
 * first, but a first upload must not change which member's fields clients see. */
static unsigned roots_list(const struct join *j, struct document_source *ret)
{
    char *order = variant_line(j->q->arena, j->q->variant, MEMBER_ORDER);
    unsigned count = 0;

    for (const char *name; (name = strsep(&order, "\t"));)
        for (unsigned i = 0; i < j->count && count < j->count; i++)
            if (strcmp(j->members[i].source->repo, name) == 0)
                ret[count++] = *j->members[i].source;
    return count;
}

static enum err join_all(struct join *j, const struct document_source *sources, struct why *why)
{
    struct arena *a = j->q->arena;
    const char *wanted = variant_line(a, j->q->variant, WANTED);
    struct document_source *roots = arena_alloc(a, j->count * sizeof *roots);
    enum err e;

    for (unsigned i = 0; i < j->count; i++)
        if ((e = suite_member_read(j->kind, &sources[i], j->q->path, wanted, a, &j->members[i], why)))
            return member_failed(&j->members[i], e, why);
    e = join_indexes(j, why);
    return e ? e : join_render(j, roots, roots_list(j, roots), why);
}

static struct join *join_new(const struct suite_joint *kind, const struct document_request *q,
                             struct buf *out, struct document_answer *answer)
{
    struct arena *a = q->arena;
    struct join *j = arena_alloc(a, sizeof *j);

    *j = (struct join){ .kind = kind,
                        .q = q,
                        .suite = kind->name(a, q->path),
                        .hosted = json_in(a, json_object()),
                        .blocked = json_in(a, json_object()),
                        .seen = json_in(a, json_object()),
                        .documents = { document_add },
                        .out = out,
                        .answer = answer };
    return j;
}

enum err suite_joint_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct join *j = join_new(joint_of(q->kind), q, ret, answer);
    char *hosted = variant_line(q->arena, q->variant, HOSTED_NAMES);

    for (const char *name; (name = strsep(&hosted, "\t"));)
        json_object_set_new_nocheck(j->hosted, name, json_true());
    j->rules = variant_line(q->arena, q->variant, NAME_RULES);
    j->members = arena_alloc(q->arena, count * sizeof *j->members);
    j->count = count;
    return join_all(j, sources, why);
}

enum err suite_empty_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct join *j = join_new(
        container_of((struct document_kind *)(uintptr_t)q->kind, struct suite_joint, empty), q, ret, answer);
    char *indexes = arena_strdup(q->arena, q->variant);
    enum err e = OK;

    for (unsigned i = 0; i < count; i++)
        if (sources[i].proxied) /* then the suite is not empty, and the client wants a file that it lacks */
            return fail(why, ERR_NOT_FOUND, "the suite has no such file");
    for (const char *name; !e && j->index_count < SUITE_PARTS && (name = strsep(&indexes, " "));)
        if (*name && !is_known(j, name))
            e = join_index(j, name, why);
    return e ? e : join_render(j, sources, 1, why);
}

/* --- dates --- */

struct newest {
    const char *package, *version, *path;
    unsigned versions; /* of the package */
    bool dated;
};

struct look {
    const struct suite_joint *kind;
    const struct document_source *source;
    const char *base; /* suite_joint.base */
    struct arena *arena;
    json_t *places; /* package → its place in `list` */
    struct newest *list;
    unsigned count;
};

/* Keeps the newest version of each package that is not known to be blocked. `scratch` owns the entry. */
static void look_at(struct look *l, const struct suite_entry *e, struct arena *scratch)
{
    const struct document_date *date = known_date(l->source, e, scratch);
    struct document_answer unused = { 0 };
    json_t *place = json_object_get(l->places, e->package);

    if (!package_allowed(l->source, e->package, e->version, date ? date->released_ms : 0, &unused))
        return;
    if (!place) {
        json_object_set_new_nocheck(l->places, e->package, place = json_integer(l->count));
        l->list = arena_grow(l->arena, l->list, l->count, sizeof *l->list);
        l->list[l->count++] = (struct newest){ .package = arena_strdup(l->arena, e->package) };
    }
    struct newest *n = &l->list[json_integer_value(place)];
    int order = n->versions ? l->kind->compare(e->version, n->version) : 1;
    n->versions += order != 0;
    if (order > 0) {
        n->version = arena_strdup(l->arena, e->version);
        n->path = arena_printf(l->arena, "%s%s", l->base, e->downloads->path);
        n->dated = date != NULL;
    }
}

/* A package with several versions needs its date most: clients can choose an older version. */
static unsigned choose(const struct look *l, struct document_date *ret, unsigned room)
{
    unsigned n = 0;

    for (unsigned pass = 0; pass < 2; pass++)
        for (unsigned i = 0; i < l->count && n < room; i++) {
            const struct newest *e = &l->list[i];
            if (!e->dated && (e->versions > 1) == (pass == 0))
                ret[n++] = (struct document_date){
                    .version = arena_printf(l->arena, "%s %s", e->package, e->version), .path = e->path
                };
        }
    return n;
}

unsigned suite_joint_undated(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document_date *ret, unsigned room)
{
    struct look l = { .kind = joint_of(d->kind), .source = s, .arena = a, .places = json_object() };
    struct suite_member *m = arena_alloc(a, sizeof *m);
    struct suite_entry entry;
    struct arena scratch;
    struct buf text;
    struct why why;

    arena_init(&scratch);
    l.base = l.kind->base(a, d->path);
    /* suite_joint_compose reports a member that cannot be read. */
    (void)suite_member_read(l.kind, s, d->path, variant_line(a, d->variant, WANTED), a, m, &why);
    for (unsigned i = 0; i < m->parts.count; i++) {
        buf_init(&text, SUITE_TEXT_MOST);
        const char *at = suite_member_text(m, i, a, &text, &why) ? "" : text.data;
        while (!budget_spent() && l.kind->next(&scratch, m->parts.list[i].index, &at, &entry)) {
            if (!entry.damage)
                look_at(&l, &entry, &scratch);
            arena_reset(&scratch);
        }
        buf_free(&text);
    }
    arena_release(&scratch);
    json_decref(l.places);
    return choose(&l, ret, room);
}

/* --- requests --- */

bool suite_signs(const struct repo *repo)
{
    const json_t *config = json_object_get(repo->config, "repo"),
                 *cooldown = json_object_get(config, "cooldown");
    const char *signature = json_string_value(json_object_get(config, "signature"));

    if (signature)
        return strcmp(signature, "own") == 0;
    return repository_kind(repo) == REPO_GROUP ||
           (json_object_size(cooldown) && !json_is_false(json_object_get(cooldown, "enabled")));
}

/* Adds the members' names as the configuration lists them, each once and before a tab. */
static void order_add(struct registry *r, const struct repo *repo, json_t *seen, struct strbuf *ret)
{
    const json_t *members = json_object_get(json_object_get(repo->config, "repo"), "members"), *name;
    size_t i;

    if (json_object_get(seen, repo->name))
        return;
    json_object_set_new_nocheck(seen, repo->name, json_true());
    strbuf_printf(ret, "%s\t", repo->name);
    json_array_foreach ((json_t *)members, i, name) {
        const struct repo *member = json_is_string(name) ? registry_repo(r, json_string_value(name)) : NULL;
        if (member)
            order_add(r, member, seen, ret);
    }
}

/* Adds the names of a hosted repository's packages, each before a tab. They count in every suite, because the
 * group refuses to download upstream's packages of these names wherever they are listed. */
static void hosted_names_add(struct registry *r, const struct repo *repo, struct strbuf *ret)
{
    enum { PAGE = 256 };
    struct registry_file files[PAGE];
    struct arena *a = ret->arena;
    const char *after = ".packages/";

    for (unsigned count = PAGE; count == PAGE;) {
        count = registry_files(r, a, repo, after, PAGE, files);
        for (unsigned i = 0; i < count; i++) {
            const char *package = releases_package(a, after = files[i].path);
            if (!package)
                return;
            strbuf_printf(ret, "%s\t", package_key(a, repo->type, package));
        }
    }
}

void suite_joint_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                     const char *root, const char *wanted, const char *file, registry_fail_cb *failed)
{
    struct arena *a = &req->arena;
    struct registry *r = worker_of(req)->registry;
    struct strbuf variant = strbuf_in(a);

    strbuf_printf(&variant, "%s\n", wanted);
    order_add(r, repo, json_in(a, json_object()), &variant);
    strbuf_puts(&variant, "\n");
    for (const struct repo **hosted = registry_members(r, a, repo, REPO_LOCAL); *hosted; hosted++)
        hosted_names_add(r, *hosted, &variant);
    strbuf_printf(&variant, "\n%s", registry_name_rules(r, a, repo));
    struct document d = { .kind = &j->document, .path = root, .variant = variant.text, .file = file };
    registry_document(req, repo, &d, failed);
}

void suite_empty_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                     const char *root, const char *indexes, const char *file)
{
    struct document d = { .kind = &j->empty, .path = root, .variant = indexes, .file = file };

    registry_document(req, repo, &d, reply_fail);
}
