/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log: a filtered list, newest first, and the check of the whole hash chain. That check
 * runs on the thread pool with its own connection and in steps, so that neither a loop nor a
 * checkpoint waits for it. */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/http/tether.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/audit/audit.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/registry/search_job.h"

/* --- lists --- */

/* A time as milliseconds since 1970 or as RFC 3339 in UTC. *ret 0: the parameter is missing. */
static bool time_arg(struct http_request *req, const char *name, int64_t *ret)
{
    const char *text = query_get(&req->arena, req->query, name);
    struct tm tm = { 0 };
    char *end;
    int n = 0;
    *ret = 0;
    if (!text || !*text)
        return true;
    errno = 0;
    long long ms = strtoll(text, &end, 10);
    if (!*end && !errno && ms >= 0 && ms < 1ll << 50) {
        *ret = ms;
        return true;
    }
    if (sscanf(text, "%4d-%2d-%2dT%2d:%2d:%2dZ%n", &tm.tm_year, &tm.tm_mon, &tm.tm_mday, &tm.tm_hour,
               &tm.tm_min, &tm.tm_sec, &n) != 6 ||
        text[n] || !n)
        return false;
    tm.tm_year -= 1900;
    tm.tm_mon -= 1;
    *ret = (int64_t)timegm(&tm) * 1000;
    return *ret >= 0;
}

static json_t *value_json(const char *text)
{
    json_t *value = text ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
    return value ? value : json_null();
}

/* Returns REPOSITORY/NAME:TAG in place of the path of a tag. */
static const char *path_name(struct http_request *req, const char *resource)
{
    struct arena *a = &req->arena;
    const struct repo *repo =
        registry_repo(worker_of(req)->registry, arena_strndup(a, resource, strcspn(resource, "/")));

    return repo && *type_versions(repo->type) ? image_path_to_name(a, resource) : resource;
}

/* A commit can be filed under an internal document, which users do not know. */
static const char *commit_resource(const struct audit_row *row)
{
    for (unsigned i = 0; i < row->change_count; i++)
        if (strcmp(row->changes[i].resource, row->resource) == 0)
            return row->resource;
    return row->change_count ? row->changes[0].resource : row->resource;
}

/* Returns the resource as people write it. A token that is used for the first time is shown by its label. */
static const char *resource_name(struct http_request *req, const struct audit_row *row)
{
    struct token token;

    if (strcmp(row->action, "token.connect") == 0 &&
        token_get(worker_of(req)->reader, &req->arena, row->actor, row->resource, &token,
                  &(struct why){ "" }) == OK &&
        token.label && *token.label)
        return token.label;
    return path_name(req, strcmp(row->action, "artifact.commit") == 0 ? commit_resource(row) : row->resource);
}

static json_t *changes_json(struct http_request *req, const struct audit_row *row)
{
    json_t *changes = json_array();

    for (unsigned i = 0; i < row->change_count; i++) {
        const struct audit_change *c = &row->changes[i];
        json_array_append_new(changes,
                              json_pack("{s:s, s:s, s:s*, s:s*, s:s*, s:s*}", "effect", c->effect, "resource",
                                        path_name(req, c->resource), "repository", c->repository, "package",
                                        c->package, "version", c->version, "tag", c->tag));
    }
    return changes;
}

/* Returns a line such as "widget 1.2.0 (latest)", or NULL if the entry changed no version. */
static const char *versions_summary(struct arena *a, const struct audit_row *row)
{
    enum { SHOWN_MAX = 3 };
    json_t *names = json_in(a, json_object());

    for (unsigned i = 0; i < row->change_count; i++) {
        const struct audit_change *c = &row->changes[i];
        if (!audit_change_is_main(row, c))
            continue;
        const char *tag = c->tag ? arena_printf(a, " (%s)", c->tag) : "";
        json_object_set_new(names, arena_printf(a, "%s %s%s", c->package, c->version, tag), json_null());
    }
    if (json_object_size(names) == 0)
        return NULL;
    return arena_printf(a, "%s%s", json_keys_text(a, names, SHOWN_MAX), row->has_more_changes ? ", ..." : "");
}

static json_t *row_json(struct http_request *req, const struct audit_row *row)
{
    char time[32], hash[65];
    hex_encode(row->hash, 32, hash);
    json_t *item =
        json_pack("{s:I, s:s, s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:s, s:s*, s:s}", "seq",
                  (json_int_t)row->seq, "time", clock_rfc3339(row->time_ms, time), "time_ms",
                  (json_int_t)row->time_ms, "actor", row->actor, "address", row->address, "request_id",
                  row->request_id, "action", row->action, "resource_type", row->type, "resource",
                  row->resource, "before", value_json(row->before), "after", value_json(row->after), "hash",
                  hash, "token_id", row->token_id, "resource_name", resource_name(req, row));
    json_object_update_new(item,
                           json_pack("{s:s, s:s*, s:o, s:b}", "effect", audit_effect(row), "summary",
                                     versions_summary(&req->arena, row), "changes", changes_json(req, row),
                                     "has_more_changes", row->has_more_changes));
    return item;
}

static const char *text_arg(struct arena *a, struct http_request *req, const char *name)
{
    const char *text = query_get(a, req->query, name);
    return text && *text ? text : NULL;
}

/* Each format has its own spelling, and the repository may be gone. So every format reads the name. In
 * "npm:left-pad", only npm drops the prefix, because "helm:3" can also be an image. */
static const char *package_keys(struct arena *a, const char *text, const char *version)
{
    json_t *keys = json_object(), *named = NULL;

    (void)format_written_subject(a, NULL, text, &named, &(struct why){ "" });
    for (size_t i = 0; format_at(i); i++) {
        const char *type = format_at(i)->name;
        bool is_named = named && types_fit(type, json_get_text(named, "format"));
        struct written w = package_split(a, type, is_named ? json_get_text(named, "package") : text);
        if (is_named && !w.versions)
            w.versions = json_string_at(named, "versions");
        struct audit_keys key = audit_keys_make(a, type, w.name, version ? version : w.versions);
        json_object_set_new(keys, key.package, key.version ? json_string(key.version) : json_null());
    }
    return json_text(a, keys);
}

/* Entries are filed under paths, but people also look for the name of an image, a package or a repository.
 * So a request can have several readings, which are searched in turn until one finds something. */
enum { READINGS_MAX = 4 };
struct audit_request {
    struct page page;
    struct audit_query readings[READINGS_MAX];
    unsigned reading_count, reading;
    struct audit_search search;
    json_t *warnings;
};

static void readings_add(struct arena *a, struct audit_request *s)
{
    struct audit_query query = s->readings[0];
    const char *name = query.resource;

    s->reading_count = 1;
    if (!name)
        return;
    query.resource = image_name_to_path(a, name);
    if (strchr(name, ':'))
        s->readings[s->reading_count++] = query;
    if (query.packages)
        return;
    query.resource = NULL;
    query.packages = package_keys(a, name, NULL);
    s->readings[s->reading_count++] = query;
    if (query.repository)
        return;
    query.packages = NULL;
    query.repository = name;
    s->readings[s->reading_count++] = query;
}

static void warning_add(struct audit_request *s, const char *text)
{
    json_array_append_new(s->warnings, json_text_foreign(text, strlen(text)));
}

/* Names are case-sensitive, but people do not expect that. */
static const char *actor_resolve(struct meta_reader *r, struct arena *a, struct audit_request *s,
                                 const char *actor)
{
    const char *other = audit_actor_respelled(r, a, actor);

    if (audit_has_actor(r, actor)) {
        if (other)
            warning_add(s,
                        arena_printf(a, "the entries of '%s' are not included, because case matters", other));
        return actor;
    }
    if (!other) {
        warning_add(s, "no entry in the audit log has this actor; check its spelling");
        return actor;
    }
    warning_add(
        s, arena_printf(a, "no entry has the actor '%s', so these are the entries of '%s'", actor, other));
    return other;
}

/* True if entries of other actions can have this effect. */
static bool is_effect(const char *name)
{
    static const char *const effects[] = { "artifact.publish", "artifact.delete",   "artifact.restore",
                                           "tag.set",          "tag.delete",        "version.yank",
                                           "version.unyank",   "version.deprecate", "version.undeprecate",
                                           "user.disable",     "role.disable",      "provider.disable" };

    for (size_t i = 0; name && i < sizeof effects / sizeof *effects; i++)
        if (strcmp(effects[i], name) == 0)
            return true;
    return false;
}

static void warnings_find(struct meta_reader *r, struct audit_request *s)
{
    const struct audit_query *query = &s->readings[0];
    bool is_found_as_given = s->reading == 0 && s->search.total > 0;
    bool needs_changes = query->repository || query->packages || is_effect(query->action) ||
                         (query->resource && !is_found_as_given);

    if (query->to_ms && query->from_ms >= query->to_ms)
        warning_add(s, "the period does not end after its start; a date without a time means midnight");
    if (needs_changes && audit_lacks_changes(r, query->from_ms))
        warning_add(
            s, "entries from before the upgrade to 0.7.0 cannot be found by repository, package or effect; "
               "search for them by resource, as REPOSITORY/PATH, or by action, such as artifact.commit");
    if (query->action && !is_effect(query->action) && !audit_has_action(r, query->action))
        warning_add(s, "no entry in the audit log has this action; check its spelling");
}

static void audit_request_step(struct search_job *j, struct meta_reader *r)
{
    struct audit_request *s = j->arg;

    if (s->reading_count == 0) {
        if (s->readings[0].actor)
            s->readings[0].actor = actor_resolve(r, &j->arena, s, s->readings[0].actor);
        readings_add(&j->arena, s);
        s->search.query = s->readings[0];
    }
    audit_search_step(r, &j->arena, &s->search);
    if (s->search.is_done && s->search.total == 0 && s->reading + 1 < s->reading_count)
        s->search = (struct audit_search){ .query = s->readings[++s->reading] };
    j->has_next_step = !s->search.is_done;
    if (s->search.is_done)
        warnings_find(r, s);
}

static void audit_request_done(struct search_job *j)
{
    const struct audit_request *s = j->arg;
    json_t *items = json_array();

    reply_warn_each(j->req, s->warnings);
    for (unsigned i = 0; i < s->search.count; i++)
        json_array_append_new(items, row_json(j->req, &s->search.rows[i]));
    json_t *body = api_page_json(&s->page, items, s->search.total);
    json_object_set_new(body, "total_exact", json_boolean(s->search.is_total_exact));
    reply_json(j->req, 200, body);
}

static enum err filters_read(struct http_request *req, struct arena *a, struct audit_query *ret,
                             struct why *why)
{
    const char *package = text_arg(a, req, "package"), *version = text_arg(a, req, "version");

    *ret = (struct audit_query){
        .actor = text_arg(a, req, "actor"),
        .action = text_arg(a, req, "action"),
        .resource = text_arg(a, req, "resource"),
        .type = text_arg(a, req, "resource_type"),
        .token_id = text_arg(a, req, "token_id"),
        .repository = text_arg(a, req, "repository"),
        .packages = package ? package_keys(a, package, version) : NULL,
    };
    json_t *names = ret->repository ? repository_with_members(req, a, ret->repository) : NULL;
    if (json_array_size(names) > 1)
        ret->members = json_text(a, json_incref(names));
    if (version && !package)
        return fail(why, ERR_BAD_REQUEST, "'version' requires 'package'");
    if (!time_arg(req, "from", &ret->from_ms) || !time_arg(req, "to", &ret->to_ms))
        return fail(why, ERR_BAD_REQUEST,
                    "'from' and 'to' must be milliseconds since 1970 or times like 2026-01-31T12:00:00Z");
    return OK;
}

/* The search may have to read the whole log, so it runs on the pool, in steps. */
void audit_get(struct http_request *req)
{
    struct search_job *j = search_job_new(req, (const char *const[]){ NULL });
    struct why why = { "" };

    if (!j)
        return;
    struct audit_request *s = j->arg = arena_alloc(&j->arena, sizeof *s);
    enum err e = filters_read(req, &j->arena, &s->readings[0], &why);
    if (e != OK) {
        search_job_free(j);
        reply_fail(req, e, &why);
        return;
    }
    api_page(req, 20, &s->page);
    s->readings[0].offset = s->page.page * s->page.size;
    s->readings[0].limit = s->page.size;
    s->warnings = json_in(&j->arena, json_array());
    search_job_start(j, req, audit_request_step, audit_request_done);
}

/* --- verify --- */

struct verify {
    struct work work;
    struct http_request *req; /* NULL: the client has gone */
    const char *dir;
    enum err err;
    struct audit_check check;
};

static atomic_bool verifying; /* only one check at a time, because it reads the whole log */

static void verify_run(struct work *work)
{
    enum { STEP = 1000 };
    struct verify *v = container_of(work, struct verify, work);
    struct why why = { "" };
    struct meta_reader *r = meta_reader_open(v->dir, &why);
    if (!r) {
        v->err = ERR_UNAVAILABLE;
        return;
    }
    audit_check_begin(r, &v->check);
    while (!v->check.done)
        audit_check_step(r, &v->check, STEP);
    meta_reader_close(r);
}

static void verify_done(struct work *work)
{
    struct verify *v = container_of(work, struct verify, work);
    const struct audit_check *c = &v->check;
    char head[65];
    atomic_store(&verifying, false);
    if (v->req) {
        hex_encode(c->hash, 32, head);
        if (v->err)
            reply_fail_text(v->req, v->err, "this node's metadata database could not be opened for reading");
        else
            reply_json(v->req, 200,
                       json_pack("{s:b, s:I, s:I, s:I, s:s, s:o}", "ok", c->ok, "count", (json_int_t)c->count,
                                 "first_seq", (json_int_t)c->first_seq, "last_seq",
                                 (json_int_t)c->next_seq - 1, "head", head, "first_bad",
                                 c->ok ? json_null()
                                       : json_pack("{s:I, s:s}", "seq", (json_int_t)c->bad_seq, "reason",
                                                   c->reason)));
    }
    tether_free(v);
}

void audit_verify_get(struct http_request *req)
{
    if (atomic_exchange(&verifying, true)) {
        http_set_header(req, "Retry-After", "5");
        reply_fail_text(req, ERR_TOO_MANY, "the audit log is already being verified; try again later");
        return;
    }
    struct verify *v = tether_new(sizeof *v);
    v->dir = cluster_data_dir(worker_of(req)->cluster);
    tether_tie(v, req, &v->req);
    work_submit_to(WORK_UPKEEP, &v->work, &worker_of(req)->loop, verify_run, verify_done);
}
