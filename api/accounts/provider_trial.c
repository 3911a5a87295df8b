/* SPDX-License-Identifier: Apache-2.0 */
/* Tries a sign-in provider: after its configuration was saved, or on request and without saving anything. */
#include <string.h>

#include "api/accounts/sign_in.h"
#include "api/internal.h"
#include "pantera/auth/directory.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/meta/secret.h"

struct trial { /* req->context */
    directory_tested_cb *done;
    json_t *answer; /* after saving: the response, which may get a warning */
    int status;
};

static void on_discovered(struct http_request *req, enum err e, const struct why *why,
                          const struct sso_start *start)
{
    const struct trial *t = req->context;
    const char *detail = e ? why_text(why, e) : "discovered the provider's endpoints";
    if (!e)
        json_decref(start->operation); /* the test ends here: no browser is sent to the provider */
    t->done(req, !e,
            json_in(&req->arena, json_pack("[{s:s, s:b, s:o}]", "step", "discovery", "ok", !e, "detail",
                                           json_text_foreign(detail, strlen(detail)))));
}

static void trial_begin(struct http_request *req, const struct trial *t, const struct provider *p,
                        const char *name, const char *password)
{
    struct worker *w = worker_of(req);
    req->context = arena_memdup(&req->arena, t, sizeof *t);
    if (strcmp(p->type, PROVIDER_LDAP) == 0)
        directory_test(req, p, name, password, t->done);
    else
        sso_start(w->auth, w->client, req, p, "", on_discovered);
}

/* --- after saving: the configuration stays even if the test fails, because the provider may just not be
 *     running yet --- */

static void saved_reply(struct http_request *req, const struct trial *t, const char *verdict,
                        const char *problem)
{
    if (problem)
        json_object_set_new(t->answer, "warning", json_sprintf("saved, but %s: %s", verdict, problem));
    reply_done(req, t->status, json_incref(t->answer));
}

static void on_saved_tested(struct http_request *req, bool ok, json_t *steps)
{
    const char *problem = NULL;
    const json_t *step;
    bool usable = false;
    size_t i;
    json_array_foreach (steps, i, step) {
        if (json_is_true(json_object_get(step, "ok")))
            usable = usable || strcmp(json_get_text(step, "step"), "users") == 0;
        else if (!problem)
            problem = json_get_text(step, "detail");
    }
    saved_reply(req, req->context,
                usable ? "one of the search bases or servers failed the test" : "nobody can sign in yet",
                problem);
}

void provider_saved(struct http_request *req, const char *type, int status, json_t *answer)
{
    struct trial t = { on_saved_tested, json_in(&req->arena, answer), status };
    struct provider p;
    struct why why = { "" };
    enum err e = provider_read(req, type, &p, &why);
    if (e)
        saved_reply(req, &t, "nobody can sign in yet", why_text(&why, e));
    else
        trial_begin(req, &t, &p, NULL, NULL);
}

/* --- on request --- */

/* Treats `config` as saving would: a masked secret stands for the stored one only at the stored address. */
static enum err draft_open(struct http_request *req, const char *type, const json_t *config,
                           struct provider *ret, struct why *why)
{
    struct arena *a = &req->arena;
    const struct seal_key *key = cluster_seal_key(worker_of(req)->cluster);
    struct provider_row row = { .type = type };
    json_t *draft = json_in(a, json_deep_copy(config)), *stored = NULL;
    if (provider_get(worker_of(req)->reader, a, type, &row, NULL) == OK)
        stored = json_in(a, json_loads(row.config, 0, NULL));
    enum err e = secrets_seal(a, key, provider_aad(a, row.id), draft, stored, why);
    row.config = json_text(a, json_incref(draft));
    return e ? e : provider_open(a, key, &row, ret, why);
}

static void on_tested(struct http_request *req, bool ok, json_t *steps)
{
    reply_done(req, 200, json_pack("{s:b, s:O}", "ok", ok, "steps", steps));
}

void providers_test(struct http_request *req)
{
    json_t *body = req->call->body;
    const char *type = json_string_at(body, "type"), *name = json_string_at(body, "name");
    const char *password = json_string_at(body, "password");
    const json_t *config = json_object_get(body, "config");
    struct provider p = { .type = "" };
    struct why why = { "" };
    enum err e;
    if (password && !name)
        e = fail_input(&why, "password", "'name' is required when 'password' is set");
    else if (name && strcmp(type, PROVIDER_LDAP) != 0)
        e = fail_input(&why, "name", "'name' and 'password' can only be tested with an ldap provider");
    else if (!config && !(e = provider_type_covered(req, type, &why)))
        e = provider_read(req, type, &p, &why);
    else if (config && !(e = provider_config_covered(req, type, config, &why)))
        e = draft_open(req, type, config, &p, &why);
    if (!e && !request_current(req))
        e = fail(&why, ERR_NOT_CURRENT, "%s", err_text(ERR_NOT_CURRENT));
    if (e)
        reply_refuse(req, e, &why);
    else
        trial_begin(req, &(struct trial){ .done = on_tested }, &p, name, password);
}
