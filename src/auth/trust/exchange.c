/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the token of a job into one of a service account:
 *
 *   rules of its issuer → (keys) → signature, time, audience, conditions → trust.exchange → token
 *
 * A job's token that is sent as a password goes the same way, and each worker caches the result. It gets a
 * row like every other token, so it ends with its rule, and the audit log knows what it has published.
 *
 * Both entry points call judge → rule_choose → verify → grant. trust_exchange then signs a new token, and
 * calls `done`. trust_guard handles a token that was sent as a password, and ends in guard_end. */
#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/metrics.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/token_limit.h"
#include "pantera/worker.h"
#include "src/auth/passwords/login.h"
#include "src/auth/trust/trust.h"

#define NO_RULE "no trust rule accepts this token; the audit log shows which condition failed"

struct exchange { /* the request's memory */
    struct trust_asked asked;
    const json_t *claims; /* they count only after the signature is verified */
    const char *kid;      /* the key that the token names; "": it names no key */
    struct trust_need wanted;
    unsigned fitting; /* how many rules accept the job */
    bool has_fetched;
    const struct trust_rule *rule; /* from here on: when a rule has accepted the token */
    struct principal account;
    struct token_order order;
    account_token_cb *done; /* NULL: the guard waits */
    auth_guard_cb *guarded;
    enum permission need;
    void *arg;
};

static _Atomic uint64_t accepted, refused;

void trust_metrics(struct scrape *s)
{
    metric_set(s, METRIC_TRUST_EXCHANGES_TOTAL, (double)accepted, LABELS("accepted"));
    metric_set(s, METRIC_TRUST_EXCHANGES_TOTAL, (double)refused, LABELS("refused"));
}

/* --- the end --- */

/* The cache finds the credential by the hash of the job's token, as it finds a token with a secret. */
static void guard_end(struct http_request *req, const struct exchange *x, enum err e, const struct why *why)
{
    struct auth *a = worker_of(req)->auth;
    struct credential *c = NULL;
    struct why invalid = { "" };

    if (!e) {
        c = credential_new(x->account.name, PROVIDER_SERVICE, x->order.id,
                           scope_pin(a->o.reader, &req->arena, x->order.scope));
        credential_key(a, x->asked.token, strlen(x->asked.token), c->key);
        c->secret = true;
        c->chosen_for = x->fitting > 1 ? need_hash(&x->wanted) : 0;
        c->principal.via = TOKEN_API;
        c->expires_ms = c->principal.expires_ms = x->order.expires_ms;
        credential_keep(a, c);
        credential_unref(c);
        e = credential_current(a, c, &c, &invalid);
        why = &invalid;
    }
    guard_finish(a, req, x->need, e, why, e ? NULL : c, x->guarded, x->arg);
}

static void end(struct http_request *req, const struct exchange *x, enum err e, const struct why *why)
{
    atomic_fetch_add(e ? &refused : &accepted, 1);
    if (x->done)
        x->done(req, e, why, e ? NULL : &x->order);
    else
        guard_end(req, x, e, why);
}

/* The job gets only `told`, because anybody on its platform could ask and so learn the rules. */
static void refuse(struct http_request *req, const struct exchange *x, const char *told, const char *reason)
{
    struct worker *w = worker_of(req);
    const char *subject = json_get_text(x->claims, "sub");
    struct why why;

    if (!request_current(req)) {
        end(req, x, fail(&why, ERR_NOT_CURRENT, "%s", err_text(ERR_NOT_CURRENT)), &why);
        return;
    }
    const json_t *name = json_in(&req->arena, json_text_foreign(subject, strnlen(subject, LIMIT_NAME)));
    const json_t *text = json_in(&req->arena, json_text_foreign(reason, strlen(reason)));
    audit_refused(req, w->cluster, &w->loop, json_string_value(name), "trust rule", json_string_value(text));
    end(req, x, fail(&why, ERR_UNAUTHORIZED, "%s", told), &why);
}

/* --- a token for the rule that has accepted the job --- */

static void on_recorded(struct http_request *req, enum err e, const struct why *why, json_t *result,
                        void *arg)
{
    end(req, arg, e, why);
}

static void record(struct http_request *req, struct exchange *x)
{
    json_t *origin = claims_origin(&req->arena, x->claims);

    json_object_set_new(origin, "rule", json_string(x->rule->name));
    req->user = x->account.name;
    propose_proven(req, "trust.exchange",
                   json_pack("{s:s, s:I, s:s, s:s, s:I, s:I, s:s, s:o}", "rule", x->rule->name, "version",
                             (json_int_t)x->rule->version, "user", x->account.name, "id", x->order.id,
                             "epoch_ms", (json_int_t)x->account.epoch_ms, "expires_ms",
                             (json_int_t)x->order.expires_ms, "scope", x->order.scope, "origin",
                             json_deep_copy(origin)),
                   on_recorded, x);
}

static void on_signed(struct http_request *req, enum err e, const struct why *why, struct token_order *orders,
                      void *arg)
{
    struct exchange *x = arg;

    if (e) {
        end(req, x, e, why);
        return;
    }
    x->order = *orders;
    record(req, x);
}

/* The id depends on the rule's version, so a changed rule judges the same token anew. */
static void as_password(struct http_request *req, struct exchange *x)
{
    const char *text = arena_printf(&req->arena, "%lld %s", (long long)x->rule->version, x->asked.token);
    int64_t expires_ms = (int64_t)json_number_value(json_object_get(x->claims, "exp")) * 1000;
    unsigned char hash[32];
    struct token row;

    sha256(text, strlen(text), hash);
    hex_encode(hash, sizeof hash, x->order.id);
    x->order.expires_ms = expires_ms;
    if (expires_ms <= clock_wall_ms())
        refuse(req, x, "the job's token has expired", "the token has expired");
    else if (token_get(worker_of(req)->reader, &req->arena, x->account.name, x->order.id, &row, NULL) == OK)
        guard_end(req, x, OK, NULL);
    else
        record(req, x);
}

static void grant(struct http_request *req, struct exchange *x)
{
    const json_t *config = x->rule->config;
    struct why why;

    x->order.type = TOKEN_API;
    (void)typed_duration(json_get_text(config, "lifetime"), &x->order.lifetime_ms);
    enum err e = service_principal(req, x->rule->account, &x->account, &why);
    e = e ? e : rule_scope_read(&req->arena, config, &x->order.scope, &why);
    if (e)
        refuse(req, x, NO_RULE, arena_printf(&req->arena, "trust rule '%s': %s", x->rule->name, why.text));
    else if (x->done)
        auth_issue(worker_of(req)->auth, req, &x->account, &x->order, 1, on_signed, x);
    else
        as_password(req, x);
}

/* --- which rule --- */

static bool is_audience(struct arena *a, const struct exchange *x, const json_t *wanted, const char *given)
{
    const char *host = given && x->asked.audience_host ? x->asked.audience_host(a, given) : given;
    const json_t *item;
    size_t i;

    json_array_foreach (wanted, i, item)
        if (given &&
            (strcmp(json_string_value(item), given) == 0 || strcmp(json_string_value(item), host) == 0))
            return true;
    return false;
}

static bool audience_fits(struct arena *a, const struct exchange *x, const json_t *wanted)
{
    const json_t *given = json_object_get(x->claims, "aud"), *item;
    bool fits = is_audience(a, x, wanted, json_string_value(given));
    size_t i;

    json_array_foreach (given, i, item)
        fits = fits || is_audience(a, x, wanted, json_string_value(item));
    return fits;
}

/* Kubernetes clusters have the same issuer by default, so only the pasted keys tell their rules apart. */
static bool key_fits(const struct exchange *x, const json_t *pasted)
{
    const json_t *key;
    size_t i;

    json_array_foreach (json_object_get(pasted, "keys"), i, key)
        if (!*json_get_text(key, "kid") || strcmp(json_get_text(key, "kid"), x->kid) == 0)
            return true;
    return !pasted || !*x->kid;
}

static unsigned failing_of(struct arena *a, const struct exchange *x, const struct trust_rule *rule,
                           struct why *why)
{
    json_t *wanted = json_object_get(rule->config, "audience");
    unsigned failing = conditions_failing(a, json_object_get(rule->config, "claims"), x->claims, why);

    if (!key_fits(x, json_object_get(rule->config, "keys")) && !failing++)
        fail(why, ERR_UNAUTHORIZED, "the token's signing key '%.60s' is not in the rule's 'keys'", x->kid);
    if (audience_fits(a, x, wanted))
        return failing;
    fail(why, ERR_UNAUTHORIZED, "the audience is %.80s, but must be %.80s",
         json_text(a, json_incref(json_object_get(x->claims, "aud"))), json_text(a, json_incref(wanted)));
    return failing + 1;
}

/* The rule that fits best, or else the one with the fewest failing conditions. Returns their number. */
static unsigned rule_choose(struct http_request *req, struct exchange *x, const struct trust_rule *rules,
                            unsigned count, struct why *why)
{
    unsigned fewest = UINT_MAX, nearest = 0;

    x->rule = rules;
    x->fitting = 0;
    for (unsigned i = 0; i < count; i++) {
        struct why cause = { "" };
        unsigned failing = failing_of(&req->arena, x, &rules[i], &cause);
        unsigned near = failing ? 0 : need_rank(req, &x->wanted, &rules[i]);
        x->fitting += !failing;
        if (failing > fewest || (failing == fewest && near <= nearest))
            continue;
        fewest = failing;
        nearest = near;
        x->rule = &rules[i];
        *why = cause;
    }
    return fewest;
}

/* --- the signature --- */

static void judge(struct http_request *req, void *arg);

static enum err verify_with(const struct jwks *keys, const struct exchange *x, struct why *why)
{
    struct id_token_rules rules = { .issuer = json_get_text(x->claims, "iss"),
                                    .now_s = clock_wall_ms() / 1000 };
    json_t *verified = NULL;
    enum err e = id_token_verify(keys, x->asked.token, &rules, &verified, why);

    json_decref(verified);
    return e;
}

/* AGAIN: `judge` runs once more when the issuer has answered. */
static enum err verify(struct http_request *req, struct exchange *x, struct why *why)
{
    struct auth *a = worker_of(req)->auth;
    const char *issuer = json_get_text(x->rule->config, "issuer");
    json_t *pasted = json_object_get(x->rule->config, "keys");
    bool may_fetch, old;

    if (pasted) {
        struct jwks *keys = arena_alloc(&req->arena, sizeof *keys);
        const char *text = json_text(&req->arena, json_incref(pasted));
        enum err e = jwks_parse(text, strlen(text), keys, why);
        e = e ? e : verify_with(keys, x, why);
        jwks_free(keys);
        return e;
    }
    const struct jwks *keys = issuer_keys(a, issuer, &may_fetch, &old);
    enum err e = keys ? verify_with(keys, x, why)
                      : fail(why, ERR_UPSTREAM, "cannot fetch the keys of %.80s: %.140s", issuer,
                             issuer_problem(a, issuer));
    /* A request fetches the keys at most once, and only if they are old or lack the token's key. */
    if (x->has_fetched || !may_fetch || (!old && e != ERR_NOT_FOUND))
        return e;
    x->has_fetched = true;
    issuer_fetch(req, issuer, judge, x);
    return ERR_AGAIN;
}

/* The claims choose the rule, and the rule chooses the keys. So nothing is decided, and no claim is blamed,
 * before the signature is verified. */
static void judge(struct http_request *req, void *arg)
{
    struct exchange *x = arg;
    const char *issuer = json_get_text(x->claims, "iss");
    struct why condition, why;
    struct trust_rule *rules;
    unsigned count = trust_rule_list(worker_of(req)->reader, &req->arena, x->asked.rule, issuer, &rules);

    if (!count) {
        refuse(req, x, NO_RULE,
               arena_printf(&req->arena, "no trust rule matches the issuer '%.200s'", issuer));
        return;
    }
    unsigned failing = rule_choose(req, x, rules, count, &condition);
    enum err e = verify(req, x, &why);
    if (e == ERR_AGAIN)
        return;
    if (e == ERR_UPSTREAM)
        end(req, x, e, &why);
    else if (e || failing)
        refuse(
            req, x, e ? why.text : NO_RULE,
            arena_printf(&req->arena, "trust rule '%s': %s", x->rule->name, e ? why.text : condition.text));
    else
        grant(req, x);
}

/* --- entrances --- */

/* The JSON in the part of a token that begins at `part`, or NULL. */
static const json_t *part_read(struct arena *a, const char *part)
{
    size_t size;
    const char *text = base64_decode(a, part, strcspn(part, "."), &size);

    return text ? json_in(a, json_loadb(text, size, JSON_REJECT_DUPLICATES, NULL)) : NULL;
}

/* NULL: the text is not a signed token with an issuer. */
static struct exchange *exchange_new(struct arena *a, const struct trust_asked *asked)
{
    size_t length = asked->token ? strlen(asked->token) : 0;

    if (!asked->token || length > JOB_TOKEN_MOST || !token_shaped(asked->token, length))
        return NULL;
    struct exchange x = { .asked = *asked,
                          .claims = part_read(a, strchr(asked->token, '.') + 1),
                          .kid = json_get_text(part_read(a, asked->token), "kid") };
    return *json_get_text(x.claims, "iss") ? arena_memdup(a, &x, sizeof x) : NULL;
}

static const char *given_or_bearer(struct http_request *req, const char *token)
{
    struct credentials given;

    if (token)
        return typed_trim(&req->arena, token);
    return credentials_of(req, false, &given, NULL) == OK ? given.token : NULL;
}

void trust_exchange(struct http_request *req, const struct trust_asked *asked, account_token_cb *done)
{
    struct trust_asked whole = *asked;
    struct why why;

    whole.token = given_or_bearer(req, asked->token);
    struct exchange *x = exchange_new(&req->arena, &whole);
    if (!x) {
        done(req,
             fail(&why, ERR_UNAUTHORIZED,
                  "expected a CI job's OpenID Connect token: a JWT of at most 32 KiB with an issuer"),
             &why, NULL);
        return;
    }
    x->wanted = (struct trust_need){ asked->repository, asked->format, "write" };
    x->done = done;
    judge(req, x);
}

bool trust_guard(struct http_request *req, const char *token, enum permission need, auth_guard_cb *done,
                 void *arg)
{
    struct exchange *x = exchange_new(&req->arena, &(struct trust_asked){ .token = token });

    if (!x)
        return false;
    x->wanted = need_of_request(req);
    x->guarded = done;
    x->need = need;
    x->arg = arg;
    judge(req, x);
    return true;
}

static void on_ended(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    (*(account_done_cb **)arg)(req, e, why);
}

void trust_end(struct http_request *req, const char *token, account_done_cb *done)
{
    struct credential *c;
    struct why why;

    token = given_or_bearer(req, token);
    enum err e = signed_token_check(worker_of(req)->auth, req, NULL, token ? token : "", &c, &why);
    if (e) {
        done(req, request_current(req) ? e : ERR_NOT_CURRENT, &why);
        return;
    }
    propose_proven(req, "trust.end",
                   json_pack("{s:s, s:s}", "user", c->principal.name, "id", c->principal.token_id), on_ended,
                   arena_memdup(&req->arena, &done, sizeof done));
}

const char *trust_audience(struct http_request *req, const char *format)
{
    struct trust_rule *rules;
    unsigned count = trust_rule_list(worker_of(req)->reader, &req->arena, NULL, NULL, &rules);

    for (unsigned i = 0; i < count; i++)
        if (need_rank(req, &(struct trust_need){ .format = format, .action = "write" }, &rules[i]))
            return json_string_value(json_array_get(json_object_get(rules[i].config, "audience"), 0));
    return NULL;
}
