/* SPDX-License-Identifier: Apache-2.0 */
/* Makes three documents from a model's history, which is upstream's list or that of a hosted model:
 *
 *   commits   hub_commits lists the commits of a revision, without those that the policy refuses.
 *   allowed   hub_allowed_document names the commit that stands in for a refused head (lookup.c).
 *   refs      hub_refs lists the branches and tags.
 *
 * For "allowed", a proxy fetches only the first page of commits. all_commits_request asks for the complete
 * list if that page has no allowed commit. allowed_compose then takes the newest allowed one. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/unknown.h"
#include "src/formats/huggingface/history.h"
#include "src/formats/huggingface/read/read.h"

/* --- commits --- */

enum { PAGE_COMMITS = 1000 }; /* The hub's default is 50. */

struct commit_log {
    struct arena *arena;
    const struct policy_view *policy;
    const char *refused; /* This commit is left out whatever the policy says; or NULL. */
    json_t *commits;
    size_t count; /* with the refused ones */
};

static bool log_allows(struct commit_log *log, const char *id, int64_t time_ms)
{
    if (log->refused && strcmp(id, log->refused) == 0)
        return false;
    return !log->policy || policy_judge(log->policy, id, time_ms, NULL).allowed;
}

/* `texts` has the title and the message. */
static void log_add(struct commit_log *log, const char *id, int64_t time_ms, const char *author,
                    const json_t *texts)
{
    char time[32];

    log->count++;
    if (!hub_is_git_id(id) || !log_allows(log, id, time_ms))
        return;
    json_t *authors = *author ? json_pack("[{s:s}]", "user", author) : json_array();
    json_array_append_new(log->commits,
                          json_pack("{s:s, s:s, s:s, s:s, s:o}", "id", id, "date",
                                    clock_rfc3339_ms(time_ms, time), "title", json_get_text(texts, "title"),
                                    "message", json_get_text(texts, "message"), "authors", authors));
}

static void upstream_commit_add(const json_t *item, void *arg)
{
    static const char *const known[] = { "id", "date", "title", "message", "authors", NULL };
    struct commit_log *log = arg;
    size_t position = json_array_size(log->commits);
    const char *author = json_get_text(json_array_get(json_object_get(item, "authors"), 0), "user");

    log_add(log, json_get_text(item, "id"), rfc3339_ms(json_string_at(item, "date")), author, item);
    json_object_update_missing(json_array_get(log->commits, position),
                               unknown_of_entry(log->arena, item, known));
}

static enum err log_read(struct commit_log *log, const struct document_request *q,
                         const struct document_source *s, struct why *why)
{
    struct history h;

    log->arena = q->arena;
    log->policy = s->policy;
    log->commits = json_in(q->arena, json_array());
    if (s->proxied) /* The only part is the complete list from all_commits_request. */
        return hub_pages_read(s->part_count ? s->parts : s, upstream_commit_add, log, why);
    enum err e = history_read(&h, q->arena, s->data, s->size, why);
    for (const struct hub_commit **at = history_log(&h, history_resolve(&h, hub_document_revision(q))); *at;
         at++) {
        const struct hub_commit *commit = *at;
        log_add(log, commit->release.version, commit->release.released_ms,
                json_get_text(commit->entry, "author"), commit->entry);
    }
    return e;
}

static enum err commits_compose(const struct document_request *q, const struct document_source *sources,
                                unsigned count, struct buf *ret, struct document_answer *answer,
                                struct why *why)
{
    struct commit_log log = { 0 };
    enum err e = log_read(&log, q, sources, why);

    if (sources->proxied && log.count >= (size_t)DOCUMENT_PAGES * PAGE_COMMITS) {
        answer->headers[0][0] = "X-HF-Warning";
        answer->headers[0][1] = "commits; The list is too long, so the oldest commits are omitted";
    }
    return e == OK ? document_json(json_incref(log.commits), ret, answer) : e;
}

static struct document commits_document(struct arena *a, const struct document_kind *kind,
                                        const struct hub_model *model, const char *revision)
{
    struct document d = hub_document(a, kind, model, "commits", revision);

    d.url_path = arena_printf(a, "%s?limit=%d", d.url_path, PAGE_COMMITS);
    return d;
}

static void commits_send(const struct hub_found *found)
{
    static const struct document_kind kind = { HUB_DOCUMENT("huggingface-commits"),
                                               .compose = commits_compose };
    struct hub_call *call = found->call;
    struct document d = commits_document(call->arena, &kind, &call->at.model, call->at.revision);

    d.paged = true;
    d.forever = false;
    if (found->commit)
        registry_document(call->req, found->member, &d, hub_fail_download);
    else
        hub_fail(call->req, "RevisionNotFound", ERR_NOT_FOUND,
                 &(struct why){ "the model has no such revision" });
}

void hub_commits(struct hub_call *call, const struct repo *repo)
{
    hub_find_model(call, repo, commits_send);
}

/* Writes the id of the newest allowed commit before the head, or nothing. The commit that creates a model
 * does not count, because it has no content, and a refusal tells users more than an empty snapshot. */
static enum err allowed_compose(const struct document_request *q, const struct document_source *sources,
                                unsigned count, struct buf *ret, struct document_answer *answer,
                                struct why *why)
{
    struct commit_log log = { .refused = hub_document_revision(q) };
    enum err e = log_read(&log, q, sources, why);
    const json_t *newest = json_array_get(log.commits, 0);
    bool is_first =
        json_array_size(log.commits) == 1 && strcmp(json_get_text(newest, "title"), HUB_FIRST_TITLE) == 0;

    return e == OK ? buf_puts(ret, is_first ? "" : json_get_text(newest, "id")) : e;
}

static const struct document_kind all_commits_kind = { .name = "huggingface-all-commits",
                                                       .limit = RELEASES_LIMIT };
DOCUMENT_NAMED(all_commits_kind);

/* document_kind.parts: returns 1 with the complete list in *ret, or 0 if `s` is enough. Each page costs a
 * request of the hub's quota. The two lists are cached apart: the first page below @newest-commits, and the
 * complete list below @commits, where hub_commits has it too. */
static unsigned all_commits_request(const struct document_source *s, const struct document *d,
                                    struct arena *a, struct document *ret, unsigned room)
{
    struct commit_log log = { .arena = a,
                              .policy = s->policy,
                              .refused = path_file_name(d->path),
                              .commits = json_in(a, json_array()) };
    struct why why;

    if (!s->proxied || hub_pages_read(s, upstream_commit_add, &log, &why) != OK ||
        json_array_size(log.commits))
        return 0;
    *ret = *d;
    ret->kind = &all_commits_kind;
    ret->path = text_replace(a, d->path, "/@newest-commits/", "/@commits/");
    ret->paged = true;
    return 1;
}

struct document hub_allowed_document(struct arena *a, const struct hub_model *model, const char *head)
{
    static const struct document_kind kind = { HUB_DOCUMENT("huggingface-allowed"),
                                               .parts = all_commits_request, .compose = allowed_compose };
    struct document d = commits_document(a, &kind, model, head);

    d.path = text_replace(a, d.path, "/@commits/", "/@newest-commits/");
    return d;
}

/* --- branches and tags --- */

static const struct {
    const char *name, *prefix;
} ref_lists[] = { { "branches", REF_BRANCH },
                  { "tags", REF_TAG },
                  { "converts", "refs/convert/" },
                  { "pullRequests", REF_PULL } };
enum { REF_LISTS = sizeof ref_lists / sizeof *ref_lists };

/* Gives the refs in the form of history.refs. */
static enum err upstream_refs_read(struct arena *a, const struct document_source *s, json_t **ret,
                                   struct why *why)
{
    const json_t *lists = json_in(a, json_read_foreign(s->data, s->size, 0, NULL)), *item;
    size_t k;

    if (!json_is_array(json_object_get(lists, "branches")))
        return fail(why, ERR_UPSTREAM, "the upstream of '%.60s' did not return a list of branches", s->repo);
    *ret = json_in(a, json_object());
    for (size_t i = 0; i < REF_LISTS; i++)
        json_array_foreach (json_object_get(lists, ref_lists[i].name), k, item)
            if (hub_revision_valid(json_get_text(item, "ref")) &&
                hub_is_git_id(json_get_text(item, "targetCommit")))
                json_object_set(*ret, json_get_text(item, "ref"), json_object_get(item, "targetCommit"));
    return OK;
}

static json_t *refs_with_prefix(json_t *refs, const char *prefix)
{
    json_t *list = json_array(), *id;
    const char *ref;

    json_object_foreach (refs, ref, id)
        if (hub_after(ref, prefix))
            json_array_append_new(list, json_pack("{s:s, s:s, s:O}", "name", hub_after(ref, prefix), "ref",
                                                  ref, "targetCommit", id));
    return list;
}

static enum err refs_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct history h = { 0 };
    enum err e = sources->proxied ? upstream_refs_read(q->arena, sources, &h.refs, why)
                                  : history_read(&h, q->arena, sources->data, sources->size, why);

    if (e != OK)
        return e;
    json_t *lists = json_object();
    for (size_t i = 0; i < REF_LISTS; i++)
        json_object_set_new(lists, ref_lists[i].name, refs_with_prefix(h.refs, ref_lists[i].prefix));
    return document_json(lists, ret, answer);
}

static void refs_send(const struct hub_found *found)
{
    static const struct document_kind kind = { HUB_DOCUMENT("huggingface-refs"), .compose = refs_compose };
    struct hub_call *call = found->call;
    struct document d = hub_document(call->arena, &kind, &call->at.model, "refs", "all");

    d.url_path = arena_printf(call->arena, "%s/refs?include_prs=1", call->at.model.api);
    registry_document(call->req, found->member, &d, hub_fail_download);
}

void hub_refs(struct hub_call *call, const struct repo *repo)
{
    hub_find_model(call, repo, refs_send);
}
