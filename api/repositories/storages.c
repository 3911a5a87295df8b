/* SPDX-License-Identifier: Apache-2.0 */
/* Storage aliases, global ones and those of one repository. Responses show secrets
 * masked; a client that sends a masked value back keeps the stored secret. */
#include "pantera/meta/repositories/alias.h"

#include <stdio.h>
#include <string.h>

#include "api/handlers.h"
#include "api/repositories/repositories.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/blob.h"
#include "pantera/http/tether.h"
#include "pantera/meta/secret.h"
#include "pantera/registry.h"

static void done_empty(struct http_request *req, json_t *result)
{
    (void)result;
    http_reply(req, 200, NULL, NULL, 0);
}

static void list(struct http_request *req, int64_t repo_id)
{
    struct worker *w = worker_of(req);
    struct arena *a = &req->arena;
    json_t *items = json_array();
    struct alias_row *rows;
    unsigned n;

    alias_list(w->reader, a, repo_id, &rows, &n);
    for (unsigned i = 0; i < n; i++) {
        json_t *config = json_loads(rows[i].config, 0, NULL);
        secrets_mask(a, cluster_seal_key(w->cluster), alias_aad(a, alias_store(a, repo_id, rows[i].name)),
                     config);
        json_array_append_new(
            items, json_pack("{s:s, s:o}", "name", rows[i].name, "config", config ? config : json_object()));
    }
    reply_json(req, 200, items);
}

struct put {
    int64_t repo_id;
    const char *name;
};

struct testing {
    struct http_request *req;
    struct blob_store *store;
    struct blob_test test;
};

static void on_tested(struct blob_test *test)
{
    struct testing *t = container_of(test, struct testing, test);

    if (t->req && test->count) {
        json_t *warnings = json_array();
        for (unsigned i = 0; i < test->count; i++)
            json_array_append_new(warnings, json_text_foreign(test->warnings[i], strlen(test->warnings[i])));
        reply_json(t->req, 200, json_pack("{s:o}", "warnings", warnings));
    } else if (t->req) {
        done_empty(t->req, NULL);
    }
    blob_store_close(t->store);
    tether_free(t);
}

/* A storage that fails its test stays saved: people create buckets and policies afterwards, and restore from
 * buckets that they may only read. The test comes second because only the saved row has the secrets that the
 * request sent masked. */
static void on_saved(struct http_request *req, json_t *result)
{
    const struct put *put = req->context;
    struct testing *t = tether_new(sizeof *t);
    struct why why = { "" };
    enum err e = registry_store_open(worker_of(req), alias_store(&req->arena, put->repo_id, put->name),
                                     &t->store, &why);

    tether_tie(t, req, &t->req);
    if (e) {
        snprintf(t->test.warnings[t->test.count++], sizeof *t->test.warnings, "%s", why_text(&why, e));
        on_tested(&t->test);
    } else {
        blob_test(t->store, &t->test, on_tested);
    }
}

static void put_body(struct http_request *req, json_t *body)
{
    const struct put *put = req->context;
    struct why why = { "" };
    enum err e = blob_store_check(body, !cluster_alone(worker_of(req)->cluster), &why);

    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    api_propose(
        req, "alias.put",
        json_pack("{s:I, s:s, s:O}", "repo_id", (json_int_t)put->repo_id, "name", put->name, "config", body),
        blob_has_test(body) ? on_saved : done_empty);
}

static void put(struct http_request *req, int64_t repo_id, const char *name)
{
    struct put *p = arena_alloc(&req->arena, sizeof *p);

    if (!name_valid(name)) {
        reply_fail_text(req, ERR_BAD_REQUEST, "not a valid alias name");
        return;
    }
    *p = (struct put){ repo_id, name };
    req->context = p;
    api_body(req, put_body);
}

static void delete (struct http_request *req, int64_t repo_id, const char *name)
{
    api_propose(req, "alias.delete", json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo_id, "name", name),
                done_empty);
}

void storages_list(struct http_request *req)
{
    list(req, 0);
}

void storages_put(struct http_request *req)
{
    put(req, 0, req->params[0]);
}

void storages_delete(struct http_request *req)
{
    delete (req, 0, req->params[0]);
}

void repo_storages_list(struct http_request *req)
{
    struct repository_row row;

    if (api_repository(req, req->params[0], &row))
        list(req, row.id);
}

void repo_storages_put(struct http_request *req)
{
    struct repository_row row;

    if (api_repository(req, req->params[0], &row))
        put(req, row.id, req->params[1]);
}

void repo_storages_delete(struct http_request *req)
{
    struct repository_row row;

    if (api_repository(req, req->params[0], &row))
        delete (req, row.id, req->params[1]);
}
