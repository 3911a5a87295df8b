/* SPDX-License-Identifier: Apache-2.0 */
/* Names and reads upstream's documents, and finds the commit for which a revision stands.
 *
 * hub_document and the two readers serve the whole folder. hub_revision_kind, at the end, reduces a member's
 * answer to the facts that lookup.c needs. Its `content` tells the registry which files belong to the commit,
 * for when a proxy must fall back to an earlier copy of a branch (document_kind.content). */
#include <ctype.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/huggingface/history.h"
#include "src/formats/huggingface/read/read.h"

/* A cached document has its revision as its file name, with this character for slashes. Git forbids it. */
#define SLASH_IN_NAME "~"

struct document hub_document(struct arena *a, const struct document_kind *kind, const struct hub_model *model,
                             const char *verb, const char *revision)
{
    return (struct document){
        .kind = kind,
        .package = model->package,
        .path = arena_printf(a, ".index/%s/@%s/%s", model->package, verb,
                             text_replace(a, revision, "/", SLASH_IN_NAME)),
        .url_path = arena_printf(a, "%s/%s/%s", model->api, verb, percent_encode(a, revision, false)),
        .accept = "application/json",
        .forever = hub_is_git_id(revision),
    };
}

const char *hub_document_revision(const struct document_request *q)
{
    return text_replace(q->arena, path_file_name(q->path), SLASH_IN_NAME, "/");
}

enum err hub_info_read(struct arena *a, const struct document_source *s, const char *revision, json_t **ret,
                       struct why *why)
{
    *ret = json_in(a, json_read_foreign(s->data, s->size, 0, NULL));
    const char *commit = json_get_text(*ret, "sha");

    if (!hub_is_git_id(commit) || (hub_is_git_id(revision) && strcmp(commit, revision) != 0))
        return fail(why, ERR_UPSTREAM, "the upstream of '%.60s' did not return a commit for '%.100s'",
                    s->repo, revision);
    return OK;
}

/* The source has the pages one after the other, each an array. */
enum err hub_pages_read(const struct document_source *s, void (*each)(const json_t *item, void *arg),
                        void *arg, struct why *why)
{
    size_t at = 0;

    do {
        json_error_t end;
        json_t *page = json_read(s->data + at, s->size - at, JSON_DISABLE_EOF_CHECK, &end);
        bool is_list = json_is_array(page);
        for (size_t i = 0; i < json_array_size(page) && !budget_spent(); i++)
            each(json_array_get(page, i), arg);
        json_decref(page);
        if (!is_list)
            return fail(why, ERR_UPSTREAM,
                        "the upstream of '%.60s' returned an invalid response; expected a JSON list",
                        s->repo);
        at += (size_t)end.position;
        while (at < s->size && isspace((unsigned char)s->data[at]))
            at++;
    } while (at < s->size);
    return OK;
}

static bool is_gated(const json_t *info)
{
    return json_flag_at(info, "gated") || *json_get_text(info, "gated"); /* It is "auto" or "manual". */
}

static enum err upstream_revision_read(const struct document_request *q, const struct document_source *s,
                                       json_t *facts, struct why *why)
{
    json_t *info;
    enum err e = hub_info_read(q->arena, s, hub_document_revision(q), &info, why);
    json_int_t released_ms = rfc3339_ms(json_string_at(info, "lastModified"));

    json_object_update_new(facts,
                           json_pack("{s:s, s:s, s:I, s:b, s:b}", "id", json_get_text(info, "id"), "commit",
                                     json_get_text(info, "sha"), "released_ms", released_ms, "gated",
                                     is_gated(info), "private", json_flag_at(info, "private")));
    return e;
}

static enum err hosted_revision_read(const struct document_request *q, const struct document_source *s,
                                     json_t *facts, struct why *why)
{
    struct history h;
    enum err e = history_read(&h, q->arena, s->data, s->size, why);
    const struct hub_commit *commit = history_resolve(&h, hub_document_revision(q));

    if (commit)
        json_object_update_new(facts, json_pack("{s:s, s:I}", "commit", commit->release.version,
                                                "released_ms", (json_int_t)commit->release.released_ms));
    return e;
}

static enum err revision_compose(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    json_t *facts = json_in(q->arena, json_pack("{s:s}", "member", sources->repo));
    enum err e = sources->proxied ? upstream_revision_read(q, sources, facts, why)
                                  : hosted_revision_read(q, sources, facts, why);

    return e == OK ? document_json(json_incref(facts), ret, answer) : e;
}

/* Lists the commit's documents and files. Their `file` has the model's name and terms, so that no earlier
 * copy stands in for a model that was renamed, or has become gated or private. */
static unsigned content_list(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document *ret, unsigned room)
{
    static const char *const verbs[] = { "revision", "tree" };
    const struct hub_model model = { .package = d->package, .api = "" };
    unsigned count = 0;
    struct why why;
    json_t *info;

    if (hub_info_read(a, s, "", &info, &why) != OK)
        return 0;
    const char *commit = json_get_text(info, "sha");
    const char *terms = arena_printf(a, "%.200s %d %d", json_get_text(info, "id"), is_gated(info),
                                     json_flag_at(info, "private"));
    for (; count < sizeof verbs / sizeof *verbs; count++) {
        ret[count] = hub_document(a, &content_file_kind, &model, verbs[count], commit);
        ret[count].file = arena_printf(a, "%s /%s", terms, verbs[count]);
    }
    const json_t *files = json_object_get(info, "siblings");
    for (size_t i = 0; i < json_array_size(files) && count < room; i++) {
        const char *name = json_get_text(json_array_get(files, i), "rfilename");
        if (hub_path_valid(name))
            ret[count++] = (struct document){ .kind = &content_file_kind,
                                              .path = hub_stored_path(a, d->package, commit, name),
                                              .file = arena_printf(a, "%s %s", terms, name) };
    }
    return count;
}

static const struct document_kind content_kind = { HUB_DOCUMENT("huggingface-content"),
                                                   .parts = content_list };

const struct document_kind hub_revision_kind = { HUB_DOCUMENT("huggingface-revision"),
                                                 .compose = revision_compose, .content = &content_kind };
