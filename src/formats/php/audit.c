/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/audit.c: composer audit posts the names of a project's packages as a form, and gets their
 * advisories. Upstream is asked too, but it must not learn the private names in the same form.
 *
 *   read the form → look up private names and findings → ask each upstream's API → merge
 *
 * on_offers learns from the upstreams' roots how they offer advisories, and takes one way or both:
 *
 *   metadata   gather_next → on_metadata, for each public package, if an upstream has them only there
 *   API        api_ask → on_api_answer, for each upstream that has one */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/task.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/php/php.h"

#define FORM_LIMIT MIB(1)
enum { NAMES_MAX = 10000 };

struct audit { /* the request's memory */
    struct repo_ref repo;
    struct audit_lookup *found;
    void *merger;
    bool has_own; /* this server has advisories too */
    unsigned proxy_count;

    /* For upstreams with an API. */
    const json_t *apis; /* [{url, proxy}], or NULL if there is none */
    size_t api_at;      /* counts down, because the answer of the first ends the audit */

    /* For an upstream without an API. */
    unsigned next;          /* the index in found->names of the next package to read */
    enum err gather_err;    /* of the last read that failed */
    struct strbuf gathered; /* the members of "advisories" */
};

void php_root_add_audit(json_t *root, const char *base)
{
    json_object_set_new(
        root, "security-advisories",
        json_pack("{s:b, s:o}", "metadata", false, "api-url", json_sprintf("%s/" PHP_AUDIT_PATH, base)));
}

/* --- this server's findings --- */

static json_t *advisory_json(const char *name, const json_t *finding)
{
    const char *id = json_get_text(finding, "id"), *level = finding_level_name(finding);
    char time[32];

    if (strcmp(level, "moderate") == 0)
        level = "medium";
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s?, s:s, s:s, s:[{s:s, s:s}]}", "advisoryId", id,
                     "packageName", name, "affectedVersions", json_get_text(finding, "versions"), "title",
                     json_get_text(finding, "summary"), "link", json_get_text(finding, "link"), "cve",
                     finding_cve(finding), "severity", level, "reportedAt",
                     clock_rfc3339(json_integer_value(json_object_get(finding, "modified_ms")), time),
                     "sources", "name", "OSV", "remoteId", id);
}

/* Metadata can have abridged advisories, which Composer's audit rejects. Each of them gives way to the full
 * one with its ID, or is completed. */
static void abridged_replace(const char *package, json_t *advisories)
{
    json_t *all = json_copy(advisories), *full_ids = json_object(), *advisory;
    size_t i;

    json_array_foreach (all, i, advisory)
        if (json_string_at(advisory, "title"))
            json_object_set_new(full_ids, json_get_text(advisory, "advisoryId"), json_true());
    json_array_clear(advisories);
    json_array_foreach (all, i, advisory) {
        const char *id = json_get_text(advisory, "advisoryId");
        if (!json_string_at(advisory, "title")) {
            if (json_object_get(full_ids, id))
                continue;
            json_object_update_missing_new(advisory,
                                           json_pack("{s:s, s:s, s:[], s:s}", "packageName", package, "title",
                                                     id, "sources", "reportedAt", "1970-01-01 00:00:00"));
        }
        json_array_append(advisories, advisory);
    }
    json_decref(full_ids);
    json_decref(all);
}

static void findings_merge(struct arena *a, json_t *answer, json_t *ours)
{
    json_t *advisories = audit_object_at(answer, "advisories"), *findings, *finding;
    const char *name;
    size_t i;

    json_object_foreach (advisories, name, findings)
        abridged_replace(name, findings);
    json_object_foreach (ours, name, findings)
        json_array_foreach (findings, i, finding)
            if (!finding_is_within(finding, json_object_get(advisories, name), "php", "affectedVersions"))
                json_array_append_new(audit_list_at(advisories, name), advisory_json(name, finding));
}

/* --- an upstream that has its advisories in the metadata: Composer reads only that or our API --- */

struct gather_task {
    struct request_task task;
    struct task turn;
};

static void gather_later(struct http_request *req);
static void audit_forward(struct http_request *req, struct audit *audit);

static void on_metadata(struct http_request *req, enum err e, const struct why *why, const char *data,
                        size_t size, void *arg)
{
    struct audit *audit = arg;
    const char *name = audit->found->names[audit->next++];

    if (e != OK &&
        (e != ERR_NOT_FOUND || why_cause(why) == CAUSE_MEMBER_SILENT || why_cause(why) == CAUSE_NOT_APPROVED))
        audit_merger_add_failure(audit->merger);
    if (e != OK && e != ERR_NOT_FOUND && e != ERR_FORBIDDEN)
        audit->gather_err = e;
    if (e == OK && size > strlen("[]"))
        strbuf_printf(&audit->gathered, "%s\"%s\":%.*s", audit->gathered.length ? "," : "", name, (int)size,
                      data);
    gather_later(req);
}

static void gather_next(struct http_request *req, struct audit *audit)
{
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &audit->repo);

    while (audit->next < audit->found->count && audit->found->private[audit->next])
        audit->next++;
    if (repo && audit->next < audit->found->count) {
        const struct document d = php_advisories_of(&req->arena, audit->found->names[audit->next]);
        registry_document_read(req, repo, &d, on_metadata, audit);
        return;
    }
    const char *text = arena_printf(&req->arena, "{\"advisories\":{%s}}", audit->gathered.text);
    if (audit->apis) {
        audit_merger_add(audit->merger, text, strlen(text));
        audit_forward(req, audit);
        return;
    }
    bool is_covered = repo && registry_has_advisories(req, repo);
    audit_answer(req, is_covered ? OK : audit->gather_err, NULL, text, strlen(text), audit->merger);
}

static void gather_turn(struct task *turn)
{
    struct gather_task *t = container_of(turn, struct gather_task, turn);

    if (t->task.req)
        gather_next(t->task.req, t->task.req->context);
    task_free(&t->task);
}

static void gather_later(struct http_request *req)
{
    struct gather_task *t = task_new(sizeof *t, req, NULL);

    t->turn.run = gather_turn;
    loop_post(&t->task.worker->loop, &t->turn);
}

/* --- upstream's API --- */

/* The form with the names that the upstream of `proxy` is allowed to learn. */
static const char *form_write(struct http_request *req, const struct audit_lookup *found,
                              const struct repo *proxy)
{
    struct arena *a = &req->arena;
    struct strbuf form = strbuf_in(a);

    for (unsigned i = 0, sent = 0; i < found->count; i++)
        if (!found->private[i] &&
            registry_may_reveal_name(worker_of(req)->registry, a, proxy, found->names[i], NULL))
            strbuf_printf(&form, "%spackages%%5B%u%%5D=%s", form.length ? "&" : "", sent++,
                          percent_encode(a, found->names[i], false));
    return form.text;
}

static void api_ask(struct http_request *req, struct audit *audit);

static void on_api_answer(struct http_request *req, enum err e, const struct why *why, const char *data,
                          size_t size, void *arg)
{
    struct audit *audit = arg;

    if (audit->api_at == 0) {
        /* The root has named this API, so its absence is a failure. */
        audit_answer(req, e == ERR_NOT_FOUND ? ERR_UPSTREAM : e, why, data, size, audit->merger);
        return;
    }
    if (e == OK && size)
        audit_merger_add(audit->merger, data, size);
    else
        audit_merger_add_failure(audit->merger);
    audit->api_at--;
    api_ask(req, audit);
}

static void api_ask(struct http_request *req, struct audit *audit)
{
    const json_t *api = json_array_get(audit->apis, audit->api_at);
    const struct repo *proxy = registry_repo(worker_of(req)->registry, php_text(api, "proxy"));

    if (!proxy) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' was deleted", php_text(api, "proxy"));
        return;
    }
    const char *form = form_write(req, audit->found, proxy);
    if (!*form) {
        on_api_answer(req, OK, NULL, "{}", strlen("{}"), audit);
        return;
    }
    char *body = strdup(form);
    check(body != NULL);
    if (audit->has_own || audit->proxy_count > 1)
        registry_forward_read(req, proxy, php_text(api, "url"), body, on_api_answer, audit);
    else
        registry_forward(req, proxy, php_text(api, "url"), body, reply_fail);
}

static void audit_forward(struct http_request *req, struct audit *audit)
{
    bool has_public_name = false;

    for (unsigned i = 0; i < audit->found->count; i++)
        has_public_name |= !audit->found->private[i];
    if (!has_public_name) {
        reply_done(req, 200, json_pack("{s:[]}", "advisories"));
        return;
    }
    audit->api_at = json_array_size(audit->apis) - 1;
    reach_lift(req); /* advisories are public */
    api_ask(req, audit);
}

static void on_offers(struct http_request *req, enum err e, const struct why *why, const char *data,
                      size_t size, void *arg)
{
    struct audit *audit = arg;
    const json_t *offers = e ? NULL : json_in(&req->arena, json_read(data, size, 0, NULL));

    audit->apis = json_object_get(offers, "apis");
    if ((e == OK || e == ERR_NOT_FOUND) && why_cause(why) == CAUSE_MEMBER_SILENT)
        audit_merger_add_failure(audit->merger);
    if (json_object_get(offers, "metadata"))
        gather_later(req);
    else if (audit->apis)
        audit_forward(req, audit);
    else if (e == OK || e == ERR_NOT_FOUND)
        audit_answer_alone(req, audit->merger);
    else if (audit->has_own)
        audit_answer(req, e, why, NULL, 0, audit->merger);
    else /* an empty answer would look like a clean audit */
        reply_fail(req, e, why);
}

static void on_findings(struct http_request *req, const struct repo *repo, struct audit_lookup *found)
{
    struct audit *audit = req->context;
    const struct repo **proxies = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_PROXY);

    while (proxies[audit->proxy_count])
        audit->proxy_count++;
    audit->found = found;
    audit->gathered = strbuf_in(&req->arena);
    audit->has_own = json_object_size(found->findings) || registry_has_advisories(req, repo);
    audit->merger = audit_merger(req, repo, findings_merge, json_incref(found->findings));
    audit_merger_warn_in(audit->merger, "warning");
    registry_document_read(req, repo, &php_offers, on_offers, audit);
}

/* Reads "packages[0]=NAME&packages[1]=NAME". Composer also sends names that no package can have, such as
 * "php"; they have no advisories. */
static enum err form_read(json_t *names, struct arena *a, char *form, struct why *why)
{
    for (char *field; (field = strsep(&form, "&"));) {
        const char *key = strsep(&field, "=");
        if (!field || strncmp(key, "packages", strlen("packages")) != 0)
            return fail(why, ERR_BAD_REQUEST, "expected a form with fields like packages[]=vendor/name");
        char *decoded = arena_alloc(a, strlen(field) + 1);
        size_t length;
        if (!percent_decode(field, strlen(field), decoded, &length))
            return fail(why, ERR_BAD_REQUEST, "a package name in the form data has invalid percent-encoding");
        const char *name = text_lower(a, decoded);
        if (!php_name_valid(name))
            continue;
        if (json_object_size(names) == NAMES_MAX)
            return fail(why, ERR_TOO_BIG, "an audit request can list at most %d packages", NAMES_MAX);
        json_object_set_new(names, name, json_true());
    }
    return OK;
}

static void on_form(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct audit *audit = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &audit->repo);
    json_t *names = json_in(&req->arena, json_object());
    struct why why;

    if (e || !repo)
        reply_fail(req, e ? e : ERR_NOT_FOUND, NULL);
    else if ((e = form_read(names, &req->arena, size ? data : NULL, &why)))
        reply_fail(req, e, &why);
    else
        audit_look_up(req, repo, names, on_findings);
}

void php_audit(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct audit *audit = arena_alloc(&req->arena, sizeof *audit);

    (void)values;
    audit->repo = repo_ref_of(repo);
    req->context = audit;
    http_body_collect(req, FORM_LIMIT, on_form, audit);
}
