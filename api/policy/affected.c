/* SPDX-License-Identifier: Apache-2.0 */
/* Who is affected by versions of a package, or by an advisory: where they are stored, who has downloaded
 * them, and what contains them. The lists are made on the pool, and count only what the caller may read. */
#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/format/component.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/artifacts/contents.h"
#include "pantera/meta/artifacts/download_record.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/search_job.h"

enum { USUAL_PAGE_SIZE = 100 };
enum affected_list { LIST_STORED, LIST_DOWNLOADS, LIST_CONTAINED, LIST_UNKNOWN, LISTS };

struct affected { /* in the job's arena */
    struct search_job *job;
    struct meta_reader *reader;
    const char *advisory;     /* or NULL */
    struct findings findings; /* of the advisory */
    json_t *packages;         /* {format, package, versions} by family and key */
    enum err name_err;        /* the name looks wrong, so "nobody" would mislead */
    bool sees_downloads, sees_deleted_repos, are_contents_ready;
    int64_t page, size;
    struct block_subject subject; /* the package that is being looked for */
    json_t *items[LISTS];
    int64_t totals[LISTS];
    json_t *users; /* as keys, from all pages */
    struct download_period period;
};

static json_t *text_or_null(const char *text)
{
    return text ? json_text_foreign(text, strlen(text)) : json_null();
}

static int repo_compare_ids(const void *left, const void *right)
{
    const struct search_repo *a = left, *b = right;

    return (a->id > b->id) - (a->id < b->id);
}

/* NULL: the repository is deleted, or the caller may not read this file. */
static const struct search_repo *readable_repo(const struct affected *f, int64_t id, const char *path,
                                               const char *name)
{
    const struct search_repo wanted = { .id = id }, *repo = NULL;

    if (f->job->repo_count)
        repo = bsearch(&wanted, f->job->repos, f->job->repo_count, sizeof wanted, repo_compare_ids);
    return repo && reach_has_file(repo->reach, &(struct artifact_label){ .path = path, .name = name }) ? repo
                                                                                                       : NULL;
}

/* Counts an item of a list, and returns it for further members. NULL: it is on another page. */
static json_t *item_add(struct affected *f, enum affected_list list, const char *repo, const char *package,
                        const char *version)
{
    if (f->totals[list]++ / f->size != f->page)
        return NULL;
    json_t *item = json_pack("{s:s?, s:o, s:o}", "repository", repo, "package", text_or_null(package),
                             "version", text_or_null(version));
    json_array_append_new(f->items[list], item);
    return item;
}

/* --- the lists --- */

/* An advisory is only about proxies, and can be about one registry. */
static bool question_applies(const struct affected *f, int64_t repo_id, const char *type)
{
    for (unsigned i = 0; i < f->findings.count; i++) {
        const struct finding *finding = &f->findings.items[i];
        if (strcmp(finding->key, f->subject.key) == 0 && finding_applies(f->reader, finding, repo_id, type))
            return true;
    }
    return !f->advisory;
}

static void on_stored(const struct package_stored *s, void *arg)
{
    struct affected *f = arg;
    struct arena *a = &f->job->arena;
    const struct block_subject *wanted = &f->subject;
    const struct meta_format *rules = package_rules(a, wanted->kind, wanted->key);
    struct written file = package_of_file(a, s->type, s->path, (struct written){ s->name, s->version });

    if (rules != package_rules(a, wanted->kind, s->name))
        file = package_stem(a, wanted->kind, s->name);
    if (!file.name || !file.versions || strcmp(package_key(a, s->type, file.name), wanted->key) != 0)
        return;
    if (question_applies(f, s->repo_id, s->type) && range_contains(rules, wanted->versions, file.versions) &&
        readable_repo(f, s->repo_id, s->path, s->name))
        item_add(f, LIST_STORED, s->repo,
                 *file.versions ? package_title(a, s->type, s->name, s->path) : s->path, s->version);
}

static bool on_download(const struct download_record *d, void *arg)
{
    struct affected *f = arg;
    const struct search_repo *repo = readable_repo(f, d->repo_id, d->path, d->name);

    if (repo && !question_applies(f, repo->id, repo->type))
        return true;
    if (!repo && (!f->sees_deleted_repos || (f->advisory && !d->is_proxied)))
        return true;
    const char *user = d->user && *d->user ? d->user : NULL;
    if (user)
        json_object_set_new(f->users, user, json_null());
    json_t *item = item_add(f, LIST_DOWNLOADS, repo ? repo->name : NULL, f->subject.package, d->version);
    if (!item)
        return true;
    json_t *job = d->job ? json_read(d->job, strlen(d->job), 0, NULL) : NULL;
    json_object_update_new(item,
                           json_pack("{s:s?, s:b, s:s?, s:s?, s:o?, s:s?, s:o, s:o, s:I}", "user", user,
                                     "erased", !d->user, "token_id", d->token, "token_label", d->token_label,
                                     "job", job, "address", d->address, "first", api_time(d->first_ms),
                                     "last", api_time(d->last_ms), "count", (json_int_t)d->count));
    return true;
}

static json_t *holder_add(struct affected *f, enum affected_list list, const struct contents_holder *h)
{
    if (!readable_repo(f, h->repo_id, h->path, h->name))
        return NULL;
    const char *title = h->is_image ? h->name : package_title(&f->job->arena, h->type, h->name, h->path);
    json_t *item = item_add(f, list, h->repo, title, h->version);
    if (!item)
        return NULL;
    json_t *tags = json_array();
    for (unsigned i = 0; i < h->tag_count; i++)
        json_array_append_new(tags, text_or_null(h->tags[i]));
    json_object_set_new(item, "tags", tags);
    return item;
}

static void on_contained(const struct contents_match *match, void *arg)
{
    struct affected *f = arg;
    json_t *item = holder_add(f, LIST_CONTAINED, &match->holder);

    if (!item)
        return;
    json_object_set_new(item, "relation", json_string(match->contains ? "contains" : "may_resolve_to"));
    json_object_set_new(item, "dependency", text_or_null(f->subject.package));
    json_object_set_new(item, "dependency_versions", text_or_null(match->versions));
}

static void on_unknown(const struct contents_holder *holder, const char *reason, void *arg)
{
    json_t *item = holder_add(arg, LIST_UNKNOWN, holder);

    if (item)
        json_object_set_new(item, "reason", text_or_null(reason));
}

/* --- the packages --- */

/* An advisory can name a package for several registries. Its ranges are joined, so that no download
 * is listed twice. */
static void package_add(struct affected *f, const char *family, const char *name, const char *versions)
{
    struct arena *a = &f->job->arena;
    const char *key = arena_printf(a, "%s:%s", family, package_key(a, family, name));
    const char *known = json_string_at(json_object_get(f->packages, key), "versions");

    if (known && (strcmp(known, "*") == 0 || strcmp(known, versions) == 0))
        return;
    if (known && strcmp(versions, "*") != 0)
        versions = arena_printf(a, "%s || %s", known, versions);
    json_object_set_new(
        f->packages, key,
        json_pack("{s:s, s:s, s:s}", "format", family, "package", name, "versions", versions));
}

static enum err advisory_read(struct affected *f, struct why *why)
{
    f->findings = findings_of_advisory(f->reader, &f->job->arena, f->advisory);
    if (!f->findings.count)
        return fail(
            why, ERR_NOT_FOUND,
            "there is no advisory '%.60s' in the imported data; name a package with its format, as in "
            "FORMAT:PACKAGE@VERSION",
            f->advisory);
    for (unsigned i = 0; i < f->findings.count; i++) {
        const struct finding *finding = &f->findings.items[i];
        package_add(f, finding->family, finding->package, finding->versions);
    }
    return OK;
}

static enum err question_read(struct affected *f, const char *question, const json_t *versions,
                              struct why *why)
{
    struct arena *a = &f->job->arena;
    struct component_question asked;
    bool names_format = question[strcspn(question, "0123456789:")] == ':';

    /* Some ids have a colon too, but after a digit, as in RHSA-2024:1234. */
    if (!names_format) {
        f->advisory = arena_strdup(a, question);
        return versions ? fail(why, ERR_BAD_REQUEST, "'versions' needs a package, written as FORMAT:PACKAGE")
                        : OK;
    }
    enum err e = component_question_read(a, question, json_string_value(versions), &asked, why);
    if (e != OK)
        return e;
    for (unsigned i = 0; i < asked.count; i++)
        package_add(f, asked.subjects[i].family, asked.subjects[i].package, asked.subjects[i].versions);
    if (asked.is_doubtful) {
        f->name_err = ERR_BAD_REQUEST;
        f->job->why = *why;
    }
    return OK;
}

static void affected_find(struct search_job *j, struct meta_reader *r)
{
    struct affected *f = j->arg;
    struct block_subject *s = &f->subject;
    const json_t *package;
    const char *key;

    f->reader = r;
    if (f->advisory)
        j->err = advisory_read(f, &j->why);
    if (j->err != OK)
        return;
    if (j->repo_count)
        qsort(j->repos, j->repo_count, sizeof *j->repos, repo_compare_ids);
    /* These come first, so that the lists have at least what they promise. */
    f->period = download_period_get(r, &j->arena, clock_wall_ms());
    f->are_contents_ready = contents_ready(r);
    contents_unknown(r, on_unknown, f);
    json_object_foreach (f->packages, key, package) {
        s->kind = json_get_text(package, "format");
        s->package = json_get_text(package, "package");
        s->versions = json_get_text(package, "versions");
        s->key = package_key(&j->arena, s->kind, s->package);
        package_find(r, &j->arena, s->kind, s->key, on_stored, f);
        if (f->sees_downloads)
            download_records_each(r, s->kind, s->key, s->versions, on_download, f);
        contents_find(r, s->kind, s->key, s->versions, on_contained, f);
    }
    if (!f->totals[LIST_STORED] && !f->totals[LIST_DOWNLOADS] && !f->totals[LIST_CONTAINED])
        j->err = f->name_err;
}

/* --- the answer --- */

/* Times are shown in whole seconds, and cutting off the rest must not make the period longer. */
static int64_t second_after(int64_t ms)
{
    return (ms + 999) / 1000 * 1000;
}

static json_t *period_json(const struct download_period *period)
{
    if (!period->from_ms)
        return json_null();
    int64_t from_ms = second_after(period->from_ms);
    int64_t until_ms = period->until_ms > from_ms ? period->until_ms : from_ms;
    json_t *gaps = json_array();
    for (const struct download_gap *gap = period->gaps; gap; gap = gap->next)
        json_array_append_new(gaps, json_pack("{s:I, s:o, s:o, s:s}", "node", (json_int_t)gap->node, "from",
                                              api_time(gap->from_ms), "until",
                                              api_time(second_after(gap->until_ms)), "reason", gap->reason));
    return json_pack("{s:o, s:o, s:o}", "from", api_time(from_ms), "until", api_time(until_ms), "gaps", gaps);
}

static void affected_answer(struct search_job *j)
{
    static const char *const names[LISTS] = { "stored", "downloads", "contained", "unknown" };
    const struct affected *f = j->arg;
    json_t *packages = json_array(), *package;
    const char *key;
    bool has_more = false;

    json_object_foreach (f->packages, key, package)
        json_array_append(packages, package);
    json_t *answer = json_pack("{s:o, s:o, s:b, s:I, s:I}", "advisory", text_or_null(f->advisory), "packages",
                               packages, "contents_ready", f->are_contents_ready, "page", (json_int_t)f->page,
                               "size", (json_int_t)f->size);
    for (int list = 0; list < LISTS; list++) {
        json_object_set_new(
            answer, names[list],
            json_pack("{s:O, s:I}", "items", f->items[list], "total", (json_int_t)f->totals[list]));
        has_more = has_more || f->totals[list] > (f->page + 1) * f->size;
    }
    json_object_set_new(answer, "hasMore", json_boolean(has_more));
    if (f->sees_downloads)
        json_object_update_new(json_object_get(answer, "downloads"),
                               json_pack("{s:I, s:o}", "users", (json_int_t)json_object_size(f->users),
                                         "complete", period_json(&f->period)));
    else
        json_object_set_new(answer, "downloads", json_null());
    reply_json(j->req, 200, answer);
}

void affected_get(struct http_request *req)
{
    const json_t *query = req->call->query, *size = json_object_get(query, "size");
    struct search_job *j = search_job_within_reach(req);
    struct why why;

    if (!j)
        return;
    struct affected *f = arena_alloc(&j->arena, sizeof *f);
    *f = (struct affected){ .job = j,
                            .packages = json_in(&j->arena, json_object()),
                            .users = json_in(&j->arena, json_object()),
                            .sees_downloads = may(principal_of(req), PERM_DOWNLOAD_READ),
                            .sees_deleted_repos = may_repo_any(principal_of(req), REPO_READ),
                            .page = json_integer_value(json_object_get(query, "page")),
                            .size = size ? json_integer_value(size) : USUAL_PAGE_SIZE };
    for (int list = 0; list < LISTS; list++)
        f->items[list] = json_in(&j->arena, json_array());
    enum err e = question_read(f, json_get_text(query, "q"), json_object_get(query, "versions"), &why);
    if (e != OK) {
        search_job_free(j);
        reply_refuse(req, e, &why);
        return;
    }
    if (!may_repo_any(principal_of(req), REPO_READ))
        reply_warn(req, "this answer covers only the hosted repositories and proxies that your roles name; "
                        "others can be affected too");
    j->arg = f;
    search_job_start(j, req, affected_find, affected_answer);
}
