/* SPDX-License-Identifier: Apache-2.0 */
/* Writes to the audit log what no operation records: sign-ins by password, and notes of other modules.
 * Operations record themselves (storage/meta/audit/audit.def); audit_envelope tells them who sent the
 * request.
 *
 * A stranger can fail to sign in very often, but must not make the log grow without limit. So per
 * minute only the first attempts of each address, and a limited number in total, get their own row.
 * The rest is counted and summed up in one row when the minute is over. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"
#include "src/auth/internal.h"
#include "src/auth/sign_ins.h"

/* For the record of a deletion: "DELETE /libs/a.zip (curl/8.5.0)". The query could have secrets. */
static json_t *request_reason(const struct http_request *req)
{
    const char *agent = http_header(req, "user-agent"), *method = http_method_name(req->method);
    char text[300];
    int length = snprintf(text, sizeof text, "%s %.200s", method, req->target);

    if (agent && *agent) {
        size_t product_length = strcspn(agent, " ");
        length += snprintf(text + length, sizeof text - (size_t)length, " (%.*s)",
                           product_length < 60 ? (int)product_length : 60, agent);
    }
    return json_text_foreign(text, (size_t)length);
}

json_t *audit_envelope(const struct http_request *req)
{
    const struct principal *p = req->principal;
    const char *actor = p ? p->name : req->user;
    json_t *envelope =
        json_pack("{s:s*, s:s, s:s, s:s*}", "actor", actor, "address", req->peer ? req->peer : "",
                  "request_id", req->id, "token_id", p ? p->token_id : NULL);
    if (req->peer && *req->peer)
        json_object_set_new(envelope, "reason", request_reason(req));
    if (p) {
        struct revocable revocable = principal_revocable(p);
        json_object_set_new(envelope, "credential", revocable_json(&revocable));
        if (p->scope)
            json_object_set_new(envelope, "scope", json_string(p->scope));
    }
    return envelope;
}

/* --- notes: proposals without a caller that waits for them --- */

static void note(struct cluster *c, struct loop *home, const char *op, json_t *args)
{
    struct proposal *p = calloc(1, sizeof *p);
    check(p && args);
    *p = (struct proposal){ .op = op, .args = args, .home = home, .on_done = proposal_discard };
    cluster_propose(c, p);
}

void audit_note(struct cluster *c, struct loop *home, json_t *args)
{
    note(c, home, "audit.note", args);
}

void audit_first_use(void *request)
{
    struct http_request *req = request;
    struct worker *w = worker_of(req);
    const char *agent = http_header(req, "user-agent");
    if (!req->principal || req->status < 200 || req->status >= 400)
        return;
    struct credential *c = container_of((struct principal *)req->principal, struct credential, principal);
    c->has_connected = true;
    agent = agent ? agent : "";
    if (token_awaits_client(w->reader, c->principal.name, c->principal.token_id))
        note(w->cluster, &w->loop, "token.connect",
             json_pack("{s:s, s:s, s:o, s:s?}", "user", c->principal.name, "id", c->principal.token_id,
                       "client", json_text_foreign(agent, strnlen(agent, 200)), "address", req->peer));
}

void audit_token_use(struct auth *a, struct credential *c)
{
    const struct principal *p = &c->principal;
    int64_t now = clock_wall_ms();
    struct token_use use;
    if (now < c->use_due_ms)
        return;
    c->use_due_ms = now + TOKEN_USE_STEP_MS;
    if (!token_use_get(a->o.reader, NULL, p->name, p->token_id, &use))
        return;
    if (use.used_ms + TOKEN_USE_STEP_MS > now) /* another worker or node has recorded it */
        c->use_due_ms = use.used_ms + TOKEN_USE_STEP_MS;
    else
        note(a->o.cluster, a->o.loop, "token.use",
             json_pack("{s:s, s:s}", "user", p->name, "id", p->token_id));
}

static const char *text_or_mark(const char *name)
{
    return utf8_valid(name, strlen(name)) ? name : "(not text)";
}

/* --- the limit per minute --- */

bool sign_ins_take(struct sign_ins *s, const char *address)
{
    struct sign_in_address *a = NULL;
    for (unsigned i = 0; i < s->count && !a; i++)
        if (strcmp(s->addresses[i].text, address) == 0)
            a = &s->addresses[i];
    if (!a && s->count < SIGN_IN_ADDRESSES) {
        a = &s->addresses[s->count++];
        *a = (struct sign_in_address){ .rows = 0 };
        snprintf(a->text, sizeof a->text, "%s", address);
    }
    if (a && a->rows < s->each && s->rows < s->all) {
        a->rows++;
        s->rows++;
        return true;
    }
    if (a)
        a->dropped++;
    s->dropped++;
    return false;
}

json_t *sign_ins_turn(struct sign_ins *s, int64_t minute)
{
    enum { NAMED = 20 };
    json_t *detail = NULL;
    uint64_t named = 0;
    if (minute == s->minute)
        return NULL;
    if (s->dropped) {
        char text[32];
        json_t *by = json_object();
        for (unsigned i = 0; i < s->count && json_object_size(by) < NAMED; i++) {
            const struct sign_in_address *a = &s->addresses[i];
            if (!a->dropped)
                continue;
            json_object_set_new(by, a->text, json_integer((json_int_t)a->dropped));
            named += a->dropped;
        }
        detail = json_pack("{s:s, s:I, s:o, s:I}", "minute", clock_rfc3339(s->minute * 60000, text),
                           "not_listed", (json_int_t)s->dropped, "by_address", by, "elsewhere",
                           (json_int_t)(s->dropped - named));
    }
    s->minute = minute;
    s->rows = s->count = 0;
    s->dropped = 0;
    return detail;
}

/* --- sign-ins; the process has one limit for failed and one for successful ones --- */

static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static struct sign_ins failed = { .each = 10, .all = 60 }, passed = { .each = 60, .all = 600 };

static void lock_make(void)
{
    check(uv_mutex_init(&lock) == 0);
}

static void summary(struct cluster *c, struct loop *home, const char *action, json_t *detail)
{
    if (detail)
        audit_note(c, home,
                   json_pack("{s:s, s:s, s:s, s:o}", "actor", "system", "action", action, "type", "user",
                             "detail", detail));
}

static void turn(struct cluster *c, struct loop *home)
{
    int64_t minute = clock_wall_ms() / 60000;
    json_t *f = sign_ins_turn(&failed, minute), *p = sign_ins_turn(&passed, minute);
    summary(c, home, "login.failed.more", f);
    summary(c, home, "login.basic.more", p);
}

void audit_tick(struct cluster *c, struct loop *home)
{
    uv_once(&once, lock_make);
    uv_mutex_lock(&lock);
    turn(c, home);
    uv_mutex_unlock(&lock);
}

static _Atomic uint64_t failed_sign_ins;

uint64_t audit_failed_sign_ins(void)
{
    return failed_sign_ins;
}

void audit_sign_in(struct cluster *c, struct loop *home, const struct sign_in *in)
{
    const char *name = text_or_mark(in->name), *refused = in->refused;
    failed_sign_ins += refused != NULL;
    uv_once(&once, lock_make);
    uv_mutex_lock(&lock);
    turn(c, home);
    bool row = sign_ins_take(refused ? &failed : &passed, in->address);
    uv_mutex_unlock(&lock);
    if (row)
        audit_note(c, home,
                   json_pack("{s:s, s:s, s:s, s:s, s:s, s:{s:s, s:s*}}", "actor",
                             refused ? "anonymous" : name, "address", in->address, "action",
                             refused ? "login.failed" : "login.basic", "type", "user", "resource", name,
                             "detail", "method", in->method, "reason",
                             refused ? text_or_mark(refused) : NULL));
}

void audit_refused(struct http_request *req, struct cluster *c, struct loop *home, const char *name,
                   const char *method, const char *why)
{
    audit_sign_in(c, home, &(struct sign_in){ name, req->peer ? req->peer : "", method, why });
}
