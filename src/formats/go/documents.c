/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/go/documents.c: @v/list, @latest and .info of hosted modules, proxies and groups. An
 * .info is a document, not an immutable file: it can be requested for a branch, which moves, and it
 * has the version's date.
 *
 *   list ──→ is the highest version old enough? ──unknown──→ its .info ──→ list, with that date ──→ …
 *
 * A list has no dates. If policy needs them, the .info of the highest version is requested, then
 * that of the next one while the versions are too new, and likewise in the next minor versions, at most
 * LOOKS times in total. Lower versions are judged when they are downloaded. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/stage.h"
#include "pantera/reply.h"
#include "src/formats/go/moving.h"

enum { LOOKS = 32 };

#define VARIANT_DATE "date" /* of an .info: the result is only its date */
#define INFO_PREFIX ".go/info/"

/* --- list --- */

struct line {
    const char *version;
    const struct policy_view *policy;
};

static int by_version(const void *x, const void *y)
{
    const struct line *a = x, *b = y;

    return go_version_compare(a->version, b->version);
}

/* Finds a date in the variant, "v1.2.3=1700000000000;…". 0: unknown. */
static int64_t date_of(const char *dates, const char *version)
{
    size_t n = strlen(version);

    for (const char *at = dates; at && *at; at = strchr(at, ';') ? strchr(at, ';') + 1 : NULL)
        if (strncmp(at, version, n) == 0 && at[n] == '=')
            return strtoll(at + n + 1, NULL, 10);
    return 0;
}

static unsigned dates_count(const char *dates)
{
    unsigned n = 0;

    for (const char *at = dates; at && *at; at++)
        n += *at == ';';
    return n;
}

static unsigned lines_of(const struct document_request *q, const struct document_source *s, struct line *to)
{
    unsigned n = 0;
    size_t length;

    for (const char *at = s->data; *at && !budget_spent(); at += length + (at[length] == '\n')) {
        size_t word = strcspn(at, " \t\r\n");
        struct go_version v;
        length = strcspn(at, "\n");
        if (word < strlen("v0.0.0"))
            continue;
        if (!to) {
            n++;
            continue;
        }
        to[n].version = arena_strndup(q->arena, at, word);
        to[n].policy = s->policy;
        n += word < 256 && go_version_parse(to[n].version, &v);
    }
    return n;
}

/* True if both begin alike, as v1.2.3 and v1.2.9 do. */
static bool same_minor(const char *a, const char *b)
{
    size_t major = strcspn(a, ".") + 1;

    return strncmp(a, b, major + strcspn(a + major, ".") + 1) == 0;
}

/* Removes blocked versions, from the highest down. *ret_unknown: the version whose date must be
 * read first. Below an allowed release, versions without a date count as old, except in the next few
 * minor versions, which may still get patches. */
static void leave_out(struct line *lines, unsigned count, const char *dates, const char **ret_unknown)
{
    enum { MAINTAINED_MINORS = 3 };
    const char *found = NULL; /* the lowest allowed release so far */
    unsigned settled = 0;     /* how many minor versions have one */

    for (unsigned i = count; i-- > 0;) {
        struct line *l = &lines[i];
        bool is_settled = found && (settled >= MAINTAINED_MINORS || same_minor(found, l->version));
        int64_t released = date_of(dates, l->version);
        struct policy_verdict_of v = { .allowed = true };
        if (l->policy)
            v = policy_judge(l->policy, l->version, released, NULL);
        if (!v.allowed && !released && strcmp(v.reason, "UNKNOWN_AGE") == 0) {
            if (!is_settled && dates_count(dates) < LOOKS) {
                *ret_unknown = l->version;
                return;
            }
            v.allowed = policy_judge(l->policy, l->version, 1, NULL).allowed; /* ignore the age */
        }
        if (!is_settled && v.allowed && !strchr(l->version, '-')) {
            found = l->version;
            settled++;
        }
        if (!v.allowed)
            l->version = NULL;
    }
}

static enum err list_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    const struct admission to = { .owners = q->owners };
    unsigned most = 0, n = 0;
    const char *unknown = NULL, *last = NULL;
    struct line *lines;

    for (unsigned i = 0; i < count; i++)
        most += lines_of(q, &sources[i], NULL);
    lines = arena_alloc(q->arena, (most + 1) * sizeof *lines);
    for (unsigned i = 0; i < count; i++) {
        unsigned found = lines_of(q, &sources[i], lines + n);
        char first = sources[i].data[strspn(sources[i].data, " \t\r\n")];
        if (!found && first && first != 'v')
            return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid version list for '%.120s'",
                        sources[i].repo, q->path);
        for (const struct line *l = lines + n, *end = l + found; l < end; l++)
            if (index_admit(&to, &sources[i],
                            &(struct index_entry){ .version = l->version, .check = CHECK_NO_POLICY })
                    .allowed)
                lines[n++] = *l;
    }
    if (n)
        qsort(lines, n, sizeof *lines, by_version);
    leave_out(lines, n, q->variant, &unknown);
    answer->content_type = "text/plain; charset=utf-8";
    (void)buf_puts(ret, "");
    if (unknown)
        return buf_printf(ret, "?%s", unknown);
    for (unsigned i = 0; i < n; i++)
        if (lines[i].version && (!last || strcmp(last, lines[i].version) != 0))
            (void)buf_printf(ret, "%s\n", last = lines[i].version);
    return buf_err(ret);
}

/* "?VERSION" asks for the date of that version. */
static bool list_is_complete(const char *data, size_t size)
{
    return size == 0 || *data != '?';
}

static enum err list_find_package(const struct document_source *list, const struct file_want *want,
                                  struct arena *a, struct file_facts *ret, struct why *why)
{
    return list->data[strspn(list->data, " \t\r\n")] ? OK : ERR_NOT_FOUND;
}

static const struct document_kind list_kind = { .name = "go-list",
                                                .limit = GO_LIST_LIMIT,
                                                .source = go_rows,
                                                .compose = list_compose,
                                                .find_package = list_find_package,
                                                .is_for_client = list_is_complete };

/* --- .info and @latest --- */

static const char *info_hosted(struct arena *a, const char *path, const char *package)
{
    return path + strlen(INFO_PREFIX);
}

struct info {
    const char *version;
    int64_t released_ms;
    struct targets candidates; /* of a name that has moved */
};

/* `Time` is the time of the commit, which its author chooses. So upstream's Last-Modified comes first. */
static bool info_read(struct arena *a, const struct document_source *s, struct info *ret)
{
    json_t *json = json_read(s->data, s->size, 0, NULL);
    const char *version = json_string_value(json_object_get(json, "Version"));

    if (version) {
        ret->version = arena_strdup(a, version);
        ret->released_ms = s->modified_ms > 0 ? s->modified_ms
                                              : rfc3339_ms(json_string_value(json_object_get(json, "Time")));
    }
    json_decref(json);
    return version != NULL;
}

static unsigned info_target(const struct document_source *s, struct arena *a, struct target *ret,
                            unsigned room)
{
    struct info info;

    if (!info_read(a, s, &info) || strlen(info.version) > LIMIT_PATH_SEGMENT ||
        !go_version_parse(info.version, &(struct go_version){ 0 }))
        return 0;
    *ret = (struct target){ .name = ONLY_NAME, .version = info.version, .date_ms = info.released_ms };
    return 1;
}

static bool has_variant(const struct document_request *q, const char *variant)
{
    return q->variant && strcmp(q->variant, variant) == 0;
}

/* The version that a source offers. */
static const char *info_offer(const struct info *info)
{
    return info->candidates.count ? info->candidates.list->version : info->version;
}

static enum err blocked(const struct document_request *q, const char *version,
                        const struct policy_verdict_of *v, struct why *why)
{
    char until[32];

    return fail(why, ERR_FORBIDDEN, "%.120s %.60s is blocked (%s)%s%s; an administrator can allow it",
                q->package, version, v->reason, v->until_ms ? " until " : "",
                v->until_ms ? clock_rfc3339(v->until_ms, until) : "");
}

/* Gives the best allowed version (go_version_better). Of equal ones the first source wins. */
static enum err info_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    const struct document_source *best = NULL;
    struct info chosen = { 0 };
    enum err e = ERR_NOT_FOUND;

    for (unsigned i = 0; i < count; i++) {
        struct info info = { 0 };
        if (!info_read(q->arena, &sources[i], &info))
            return fail(why, ERR_UPSTREAM, "'%.60s' returned invalid version information for '%.120s'",
                        sources[i].repo, q->path);
        const struct index_entry entry = { .version = info.version, .released_ms = info.released_ms };
        struct policy_verdict_of v =
            index_admit(&(struct admission){ .owners = q->owners }, &sources[i], &entry);
        if (!v.allowed && !v.reason) /* Another member owns it. */
            continue;
        if (has_variant(q, VARIANT_MOVING))
            info.candidates = go_candidates(q->arena, &sources[i], info.version, v.allowed);
        if (!v.allowed && !info.candidates.count) {
            e = blocked(q, info.version, &v, why);
        } else if (!best || go_version_better(info_offer(&info), info_offer(&chosen))) {
            best = &sources[i];
            chosen = info;
        }
    }
    if (!best)
        return e;
    if (chosen.candidates.count)
        return go_candidates_write(chosen.version, chosen.candidates, ret);
    if (has_variant(q, VARIANT_DATE))
        return buf_printf(ret, "%lld", (long long)chosen.released_ms);
    answer->content_type = "application/json";
    return buf_add(ret, best->data, best->size);
}

/* After a 404 the go command keeps the version that it has, while a 403 ends `go get -u` for all modules. */
static enum err latest_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    enum err e = info_compose(q, sources, count, ret, answer, why);

    return e == ERR_FORBIDDEN ? ERR_NOT_FOUND : e;
}

/* The other results are a date and a list of candidates. */
static bool is_info(const char *data, size_t size)
{
    return size > 0 && !strchr("?-0123456789", *data);
}

static const struct document_kind latest_kind = {
    .name = "go-latest",
    .limit = GO_INFO_LIMIT,
    .source = go_rows,
    .compose = latest_compose,
    .targets = info_target,
    .is_for_client = is_info,
};

static const char *info_listed_in(const struct document *d, struct arena *a)
{
    return arena_printf(a, "%s/@v/list", go_escape(a, d->package));
}

static const struct document_kind info_kind = {
    .name = "go-info",
    .limit = GO_INFO_LIMIT,
    .hosted = info_hosted,
    .compose = info_compose,
    .targets = info_target,
    .is_for_client = is_info,
    .listed_in = info_listed_in,
};

/* --- URLs for upstream need no escapes, because go_path_judge has checked the paths --- */

static const struct document *version_list_of(struct arena *a, const char *module)
{
    struct document list = { .kind = &list_kind, .package = module };

    list.path = info_listed_in(&list, a);
    return arena_memdup(a, &list, sizeof list);
}

struct document go_info_document(struct arena *a, const struct go_path *p, const char *version)
{
    const char *url = arena_printf(a, "%s/%s.info", p->folder, go_escape(a, version));

    return (struct document){ .kind = &info_kind,
                              .path = arena_printf(a, INFO_PREFIX "%s", url),
                              .package = p->module,
                              .url_path = url,
                              .version_list = version_list_of(a, p->module),
                              .owns = go_owns };
}

static bool list_has(const char *list, const char *version)
{
    for (const char *at = list; (at = strstr(at, version)); at++)
        if ((at == list || at[-1] == '\n') && strcspn(at, " \t\r\n") == strlen(version))
            return true;
    return false;
}

static enum err info_locate(const struct document_source *index, const struct file_want *want,
                            struct arena *a, struct file_facts *ret, struct why *why)
{
    struct info info;

    if (want->index->kind == &list_kind)
        return list_has(index->data, want->version) ? OK : ERR_NOT_FOUND;
    if (info_read(a, index, &info))
        ret->released_ms = info.released_ms;
    return OK;
}

/* Serves files of proxies and groups. The date of .zip and .mod comes from .info. A hosted .info is a
 * document too, so that it has no Last-Modified: its `Time` is our own date, also of an imported version. */
void go_elsewhere_get(struct http_request *req, const struct repo *repo, const char *path,
                      const struct go_path *p)
{
    struct document info = go_info_document(&req->arena, p, p->version);
    struct file_want want = { .path = path,
                              .url_path = path,
                              .package = p->module,
                              .version = p->version,
                              .index = &info,
                              .version_list = info.version_list,
                              .index_optional = true,
                              .locate = info_locate,
                              .owns = go_owns };

    if (p->kind == GO_INFO)
        go_moving_get(req, repo, p, info);
    else
        registry_file(req, repo, &want, reply_fail);
}

/* --- requests --- */

struct asking { /* the request's memory */
    struct repo_ref repo;
    const char *path;
    struct go_path p;
    struct document list;
    const char *dates, *unknown;
};

static void ask_list(struct http_request *req, const struct repo *repo, struct asking *q);

static void on_info(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    struct asking *q = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &q->repo);
    int64_t released_ms = e || !size ? 0 : strtoll(arena_strndup(&req->arena, data, size), NULL, 10);

    /* If the .info is blocked or unreadable, the version counts as new. */
    if (!released_ms)
        released_ms = INT64_MAX / 2;
    q->dates =
        arena_printf(&req->arena, "%s%s=%lld;", q->dates ? q->dates : "", q->unknown, (long long)released_ms);
    if (repo)
        ask_list(req, repo, q);
    else
        reply_fail(req, ERR_NOT_FOUND, NULL);
}

static void on_list(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    struct asking *q = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &q->repo);
    struct document info;

    if (e || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
    } else {
        q->unknown = arena_strndup(&req->arena, data + 1, size - 1);
        info = go_info_document(&req->arena, &q->p, q->unknown);
        info.variant = VARIANT_DATE;
        registry_document_read(req, repo, &info, on_info, q);
    }
}

static void ask_list(struct http_request *req, const struct repo *repo, struct asking *q)
{
    q->list.variant = q->dates;
    registry_document_read(req, repo, &q->list, on_list, q);
}

void go_document_get(struct http_request *req, const struct repo *repo, const char *path,
                     const struct go_path *p)
{
    struct asking *q = arena_alloc(&req->arena, sizeof *q);

    *q = (struct asking){
        .repo = repo_ref_of(repo),
        .p = *p,
        .list = { .kind = p->kind == GO_LIST ? &list_kind : &latest_kind,
                  .path = path,
                  .url_path = path,
                  .package = p->module,
                  .version_list = p->kind == GO_LIST ? NULL : version_list_of(&req->arena, p->module),
                  .owns = go_owns },
    };
    if (p->kind == GO_LIST)
        ask_list(req, repo, q);
    else
        go_moving_get(req, repo, p, q->list);
}
