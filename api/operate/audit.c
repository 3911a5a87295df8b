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
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/http/tether.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/audit/audit.h"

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

/* The resource as people write it: REPOSITORY/NAME:TAG in place of the path of a tag, and the label of a
 * token that is used for the first time. */
static const char *resource_name(struct http_request *req, const struct audit_row *row)
{
    struct arena *a = &req->arena;
    const char *resource = row->resource;
    struct token token;

    if (strcmp(row->action, "token.connect") == 0 &&
        token_get(worker_of(req)->reader, a, row->actor, resource, &token, &(struct why){ "" }) == OK &&
        token.label && *token.label)
        return token.label;
    const struct repo *repo =
        registry_repo(worker_of(req)->registry, arena_strndup(a, resource, strcspn(resource, "/")));

    return repo && *type_versions(repo->type) ? image_path_to_name(a, resource) : resource;
}

static json_t *row_json(struct http_request *req, const struct audit_row *row)
{
    char time[32], hash[65];
    hex_encode(row->hash, 32, hash);
    return json_pack("{s:I, s:s, s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:s, s:s*, s:s}", "seq",
                     (json_int_t)row->seq, "time", clock_rfc3339(row->time_ms, time), "time_ms",
                     (json_int_t)row->time_ms, "actor", row->actor, "address", row->address, "request_id",
                     row->request_id, "action", row->action, "resource_type", row->type, "resource",
                     row->resource, "before", value_json(row->before), "after", value_json(row->after),
                     "hash", hash, "token_id", row->token_id, "resource_name", resource_name(req, row));
}

static const char *text_arg(struct http_request *req, const char *name)
{
    const char *text = query_get(&req->arena, req->query, name);
    return text && *text ? text : NULL;
}

void audit_get(struct http_request *req)
{
    struct page page;
    struct audit_row *rows;
    unsigned count;
    int64_t total;
    struct audit_query query = {
        .actor = text_arg(req, "actor"),
        .action = text_arg(req, "action"),
        .resource = text_arg(req, "resource"),
        .type = text_arg(req, "resource_type"),
        .token_id = text_arg(req, "token_id"),
    };
    api_page(req, 20, &page);
    if (!time_arg(req, "from", &query.from_ms) || !time_arg(req, "to", &query.to_ms)) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "'from' and 'to' must be milliseconds since 1970 or times like 2026-01-31T12:00:00Z");
        return;
    }
    if (query.token_id && meta_reader_schema(worker_of(req)->reader) < V0_6)
        reply_warn(req, "the audit log records token ids only after the upgrade to 0.6.0 is finished");
    query.offset = page.page * page.size;
    query.limit = page.size;
    audit_list(worker_of(req)->reader, &req->arena, &query, &rows, &count, &total);
    if (total == 0 && query.resource && strchr(query.resource, ':')) { /* rows have the paths of images */
        query.resource = image_name_to_path(&req->arena, query.resource);
        audit_list(worker_of(req)->reader, &req->arena, &query, &rows, &count, &total);
    }
    json_t *items = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, row_json(req, &rows[i]));
    reply_json(req, 200, api_page_json(&page, items, total));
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
