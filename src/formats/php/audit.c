/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/audit.c: composer audit posts the names of a project's packages as a form, and gets their
 * advisories. Only upstream knows those, but it must not learn the private names in the same form.
 *
 *   read the form → find upstream's API → drop the private names, some in each turn of the loop → forward */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/http/tether.h"
#include "pantera/registry/reach.h"
#include "src/formats/php/php.h"

#define FORM_LIMIT MIB(1)
enum { NAMES_MOST = 10000 };

struct audit { /* the request's memory */
    struct repo_ref repo;
    const char *proxy, *api;
    const char **names;
    bool *private;
    unsigned count, judged;
};

struct turn {
    struct task task;
    struct http_request *req; /* NULL: the client is gone */
    struct worker *worker;
};

static void reply_no_advisories(struct http_request *req)
{
    reply_done(req, 200, json_pack("{s:[]}", "advisories"));
}

static void audit_forward(struct http_request *req, const struct audit *audit)
{
    const struct repo *proxy = registry_repo(worker_of(req)->registry, audit->proxy);
    struct strbuf form = strbuf_in(&req->arena);

    for (unsigned i = 0, sent = 0; i < audit->count; i++)
        if (!audit->private[i])
            strbuf_printf(&form, "%spackages%%5B%u%%5D=%s", form.length ? "&" : "", sent++,
                          percent_encode(&req->arena, audit->names[i], false));
    if (!form.length) {
        reply_no_advisories(req);
    } else if (!proxy) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' was deleted", audit->proxy);
    } else {
        char *body = strdup(form.text);
        check(body != NULL);
        reach_lift(req); /* advisories are public */
        registry_forward(req, proxy, audit->api, body, reply_fail);
    }
}

/* False: names are left for the next turn. */
static bool audit_step(struct http_request *req)
{
    struct audit *audit = req->context;
    struct registry *registry = worker_of(req)->registry;
    const struct repo *repo = repo_ref_get(registry, &audit->repo);

    if (!repo) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' was deleted", audit->repo.name);
        return true;
    }
    audit->judged += registry_private_names(registry, repo, audit->names + audit->judged,
                                            audit->count - audit->judged, audit->private + audit->judged);
    if (audit->judged < audit->count)
        return false;
    audit_forward(req, audit);
    return true;
}

static void turn_run(struct task *task)
{
    struct turn *turn = container_of(task, struct turn, task);

    if (!turn->req || audit_step(turn->req))
        tether_free(turn);
    else
        loop_post(&turn->worker->loop, task);
}

static void on_offers(struct http_request *req, enum err e, const struct why *why, const char *data,
                      size_t size, void *arg)
{
    struct audit *audit = arg;

    if (e && e != ERR_NOT_FOUND) { /* an empty answer would look like a clean audit */
        reply_fail(req, e, why);
        return;
    }
    const json_t *offers = e ? NULL : json_in(&req->arena, json_read(data, size, 0, NULL));
    audit->api = php_text(offers, "api");
    audit->proxy = php_text(offers, "proxy");
    if (!*audit->api || !audit->count) {
        reply_no_advisories(req);
        return;
    }
    struct turn *turn = tether_new(sizeof *turn);
    turn->task.run = turn_run;
    turn->worker = worker_of(req);
    req->context = audit;
    tether_tie(turn, req, &turn->req);
    turn_run(&turn->task);
}

/* Reads "packages[0]=NAME&packages[1]=NAME". Composer also sends names that no package can have, such as
 * "php"; they have no advisories. */
static enum err form_read(struct audit *audit, struct arena *a, char *form, struct why *why)
{
    for (char *field; (field = strsep(&form, "&"));) {
        const char *key = strsep(&field, "=");
        if (!field || strncmp(key, "packages", strlen("packages")) != 0)
            return fail(why, ERR_BAD_REQUEST, "expected a form with fields like packages[]=vendor/name");
        char *decoded = arena_alloc(a, strlen(field) + 1);
        size_t length;
        if (!percent_decode(field, strlen(field), decoded, &length))
            return fail(why, ERR_BAD_REQUEST, "a name in the form has a broken percent escape");
        const char *name = text_lower(a, decoded);
        if (!php_name_valid(name))
            continue;
        if (audit->count == NAMES_MOST)
            return fail(why, ERR_TOO_BIG, "the form may name at most %d packages", NAMES_MOST);
        audit->names = arena_grow(a, audit->names, audit->count, sizeof *audit->names);
        audit->names[audit->count++] = name;
    }
    audit->private = arena_alloc(a, (audit->count + 1) * sizeof *audit->private);
    return OK;
}

static void on_form(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct audit *audit = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &audit->repo);
    struct why why;

    if (e || !repo)
        reply_fail(req, e ? e : ERR_NOT_FOUND, NULL);
    else if ((e = form_read(audit, &req->arena, size ? data : NULL, &why)))
        reply_fail(req, e, &why);
    else
        registry_document_read(req, repo, &php_offers, on_offers, audit);
}

void php_audit(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct audit *audit = arena_alloc(&req->arena, sizeof *audit);

    (void)values;
    audit->repo = repo_ref_of(repo);
    http_body_collect(req, FORM_LIMIT, on_form, audit);
}
