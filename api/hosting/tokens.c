/* SPDX-License-Identifier: Apache-2.0 */
/* The tokens with which pods pull and builds push. They belong to the project and not to the member who
 * deploys, so a service keeps running when that member leaves. Each has a row, so that it can be revoked.
 *
 * Making a token is one call of a flow (flow.h):
 *
 *     token_sign -> signing_start -> on_signed -> project.token -> on_row_added -> signing_end */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/auth/project.h"
#include "pantera/base/ids.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/token.h"

#define PULL_SECRET_LIFETIME_MS (24LL * 3600 * 1000)

struct signing {
    struct flow_result *result;
    struct http_listener_options listener;
    struct http_request *req; /* auth_issue needs one, and the flow's own may end */
    const char *scope;
    char id[37]; /* of the token's row */
    struct proposal proposal;
};

static void signing_end(struct signing *s, enum err e, const struct why *why)
{
    s->result->err = e;
    s->result->why = *why;
    flow_resume(s->result);
}

static void on_row_added(struct proposal *p)
{
    json_decref(p->result);
    signing_end(container_of(p, struct signing, proposal), p->err, &p->why);
}

static void on_signed(struct http_request *req, enum err e, const struct why *why, struct token_order *orders,
                      void *arg)
{
    struct signing *s = arg;
    struct flow *f = s->result->flow;

    s->result->value = e == OK ? json_string(orders->token) : NULL;
    if (e != OK) {
        signing_end(s, e, why);
        return;
    }
    s->proposal = (struct proposal){
        .op = "project.token",
        .args = json_pack("{s:s, s:s, s:s, s:I}", "project", f->project, "id", s->id, "scope", s->scope,
                          "expires_ms", (json_int_t)orders->expires_ms),
        .home = &f->worker->loop,
        .on_done = on_row_added,
    };
    cluster_propose(f->worker->cluster, &s->proposal);
}

static void own_request_end(void *req)
{
    http_own_end(req);
}

static void signing_start(struct flow_result *result, const void *order)
{
    struct flow *f = result->flow;
    struct signing *s = arena_alloc(&f->arena, sizeof *s);
    struct principal project = { .name = flow_printf(f, PROJECT_OWNER "%s", f->project),
                                 .context = PROVIDER_LOCAL,
                                 .token_id = s->id, /* The token inherits this id and type. */
                                 .via = TOKEN_API };

    random_uuid(s->id);
    s->result = result;
    s->scope = arena_strdup(&f->arena, ((const struct token_order *)order)->scope);
    s->listener.context = f->worker;
    s->req = http_own_request(f->worker->http, &s->listener, f->random);
    arena_on_release(&f->arena, own_request_end, s->req);
    auth_issue(f->worker->auth, s->req, &project, order, 1, on_signed, s);
}

static const char *token_sign(struct flow *f, const char *scope, int64_t lifetime_ms)
{
    struct token_order order = { .type = TOKEN_ACCESS, .lifetime_ms = lifetime_ms, .scope = scope };
    const char *key = flow_printf(f, "token %lld %s", (long long)lifetime_ms, scope);
    const char *token = json_string_value(flow_await(f, key, signing_start, &order));

    return token ? token : "";
}

const char *token_for_pulls(struct flow *f, int64_t lifetime_ms)
{
    return token_sign(f, "artifacts:" SCOPE_ANY_REPOSITORY ":read", lifetime_ms);
}

const char *token_for_push(struct flow *f, const char *image, int64_t lifetime_ms)
{
    return token_sign(f, flow_printf(f, "repository:%s:pull,push", image), lifetime_ms);
}

const char *docker_config(struct flow *f, const char *token)
{
    const char *login = flow_printf(f, "__token__:%s", token);

    return json_text(&f->scratch, json_pack("{s:{s:{s:s}}}", "auths", registry_host(f), "auth",
                                            base64_encode(&f->scratch, login, strlen(login))));
}

void pull_secret_apply(struct flow *f)
{
    json_t *secret = object_new(f, SECRETS, f->namespace, PULL_SECRET, "pull");

    json_object_del(value_at(secret, "metadata.labels"), LABEL_NAME); /* the whole project shares it */
    json_object_set_new(secret, "type", json_string("kubernetes.io/dockerconfigjson"));
    secret_set(f, secret, ".dockerconfigjson", docker_config(f, token_for_pulls(f, PULL_SECRET_LIFETIME_MS)));
    object_apply(f, secret);
}
