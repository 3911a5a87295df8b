/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether the caller may change an account: its password, mail address, second factor, identities,
 * roles, tokens or existence. auth_propose asks here before every operation, so the rules hold for each route
 * of the API, the dialects and the formats.
 *
 *   one's own account   needs the proof that the table names, so that a token can't outlive its revocation
 *   another account     needs a permission, and every right that the account has or gets
 *
 * A *proof* is how the caller has signed in, and enum proof goes from weak to strong. A role or an account
 * is *covered* if the caller has all of its permissions, including the dormant ones, which an undo
 * revives. Each operation has a row in `rules`, whose *judge* applies the row and any conditions of that
 * operation. */
#include <string.h>

#include "pantera/auth/access.h"
#include "pantera/auth/account.h"
#include "pantera/auth/component.h"
#include "pantera/auth/sso.h"
#include "pantera/base/json.h"
#include "pantera/http/call.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/meta/accounts/project.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/scim.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/setting.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

struct change {
    struct http_request *req;
    struct meta_reader *reader;
    const struct principal *caller;
    const json_t *args;
    const char *user; /* whose account changes */
    bool own;
};

struct rule {
    const char *op, *user_key;
    enum proof own;             /* suffices for one's own account */
    enum permission permission; /* for other accounts; PERM_UNSET: nobody */
    enum proof own_permitted;   /* suffices for one's own account together with `permission` */
    enum err (*judge)(const struct change *c, const struct rule *r, struct why *why);
};

static const char *text_of(const json_t *args, const char *key)
{
    return json_string_value(json_object_get(args, key));
}

/* --- nobody gives away, or takes over, more rights than he has --- */

/* The level in a project allows more than the permissions of its role say, such as adding members. */
static bool level_covered(struct http_request *req, const char *role)
{
    const struct principal *p = req->principal;
    struct project_member wanted, *in;
    unsigned count;
    if (may_everything(p) || !project_of_role(&req->arena, role, &wanted) || wanted.level <= PROJECT_VIEWER)
        return true;
    project_list_of_user(worker_of(req)->reader, &req->arena, p->name, &in, &count);
    for (unsigned i = 0; i < count; i++)
        if (strcmp(in[i].project, wanted.project) == 0 && in[i].level >= wanted.level)
            return true;
    return false;
}

/* Disabled roles count too, because somebody may enable them. NOT_FOUND, FORBIDDEN. */
static enum err role_covered(struct http_request *req, const char *name, struct why *why)
{
    struct role role;
    enum err e = role_get(worker_of(req)->reader, &req->arena, name, &role, NULL);
    if (e || (e = role_grants_covered(worker_of(req)->reader, &req->arena, req->principal, &role, why)))
        return e;
    return level_covered(req, name)
               ? OK
               : fail(why, ERR_FORBIDDEN, "you cannot grant permissions that you don't have: '%.100s'", name);
}

enum err roles_covered(struct http_request *req, const json_t *roles, struct why *why)
{
    size_t i;
    const json_t *item;
    json_array_foreach (roles, i, item) {
        const char *name = json_string_value(item);
        if (!name)
            return fail(why, ERR_BAD_REQUEST, "roles must be an array of strings");
        enum err e = role_covered(req, name, why);
        if (e && !(e == ERR_NOT_FOUND && call_assumes(req, "role", name)))
            return e == ERR_NOT_FOUND ? fail_input(why, name, "Role '%.100s' not found", name) : e;
    }
    return OK;
}

static bool role_exceeds(const struct change *c, const char *name)
{
    return role_covered(c->req, name, NULL) == ERR_FORBIDDEN;
}

static const char *provider_role(const struct change *c, const char *provider)
{
    return arena_printf(&c->req->arena, "default/%s", provider);
}

static enum err dormant_covered(const struct change *c, const char *kind, const char *holder, struct why *why)
{
    return dormant_grants_covered(c->reader, &c->req->arena, c->caller, kind, holder, why);
}

static enum err user_covered(const struct change *c, struct why *why)
{
    struct user user;
    unsigned count;
    if (user_get(c->reader, &c->req->arena, c->user, &user, NULL))
        return OK; /* the operation reports it */
    if (!may_everything(c->caller) && scim_provider_of(c->reader, &c->req->arena, c->user))
        return fail(why, ERR_FORBIDDEN,
                    "'%.100s' can disable users over SCIM, so only administrators can change it", c->user);
    const char **roles = user_roles(c->reader, &c->req->arena, c->user, &count);
    for (unsigned i = 0; i <= count; i++)
        if (role_exceeds(c, i < count ? roles[i] : provider_role(c, user.provider)))
            return fail(why, ERR_FORBIDDEN, "'%.100s' has permissions that you don't have", c->user);
    return dormant_covered(c, HOLDER_MEMBER, c->user, why);
}

/* --- the judges of the table --- */

static enum err permitted(const struct change *c, enum permission need, struct why *why)
{
    if (need == PERM_UNSET)
        return fail(why, ERR_FORBIDDEN, "only '%.100s' can make this change", c->user);
    return may(c->caller, need) ? OK : refusal(c->caller, need, why);
}

static enum err judge(const struct change *c, const struct rule *r, struct why *why)
{
    enum proof proof = principal_proof(c->caller);
    if (!c->own) {
        enum err e = permitted(c, r->permission, why);
        return e ? e : user_covered(c, why);
    }
    if (proof >= r->own)
        return OK;
    if (proof >= r->own_permitted)
        return permitted(c, r->permission, why);
    return fail(why, ERR_FORBIDDEN, "%s",
                proof == PROOF_API_TOKEN
                    ? "API tokens cannot change account settings; sign in with your password"
                    : "this change to your own account requires your password");
}

static bool email_changes(const struct change *c, const struct user *old)
{
    const char *email = text_of(c->args, "email");
    return json_object_get(c->args, "email") && strcmp(email ? email : "", old->email ? old->email : "") != 0;
}

static enum err judge_put(const struct change *c, const struct rule *r, struct why *why)
{
    bool password = json_object_get(c->args, "password") != NULL;
    struct rule update = *r;
    struct user old;
    enum err e;
    if (user_get(c->reader, &c->req->arena, c->user, &old, NULL)) {
        if (!(e = permitted(c, PERM_USER_CREATE, why)) && role_exceeds(c, provider_role(c, PROVIDER_LOCAL)))
            e = fail(why, ERR_FORBIDDEN,
                     "the role 'default/local' would give the new user permissions that you don't have");
    } else {
        if (password || email_changes(c, &old)) /* the address can reset the password */
            update.own_permitted = PROOF_SESSION;
        if (!(e = judge(c, &update, why)) && password)
            e = permitted(c, PERM_USER_PASSWORD, why);
    }
    if (!e && json_object_get(c->args, "enabled"))
        e = permitted(c, PERM_USER_ENABLE, why);
    return e ? e : roles_covered(c->req, json_object_get(c->args, "roles"), why);
}

static enum err judge_password(const struct change *c, const struct rule *r, struct why *why)
{
    if (c->own && !json_object_get(c->args, "old"))
        return fail(why, ERR_UNAUTHORIZED, "Invalid old password");
    return judge(c, r, why);
}

static bool is_service(const struct change *c)
{
    struct user user;
    return !user_get(c->reader, &c->req->arena, c->user, &user, NULL) &&
           strcmp(user.provider, PROVIDER_SERVICE) == 0;
}

/* When the linked person signs in, the account gets that person's roles. So the caller, who may know another
 * way into the account, needs every role that the provider can give. */
static enum err judge_link(const struct change *c, const struct rule *r, struct why *why)
{
    const char *type = text_of(c->args, "provider");
    struct provider_row row;
    const json_t *role;
    size_t i;
    enum err e = judge(c, r, why);
    if (!e && is_service(c))
        return fail_input(why, c->user, "'%.100s' is a service account and cannot be used to sign in",
                          c->user);
    if (e || !type || provider_get(c->reader, &c->req->arena, type, &row, NULL))
        return e;
    const json_t *config = json_in(&c->req->arena, json_loads(row.config, 0, NULL));
    const json_t *roles = json_in(&c->req->arena, provider_config_roles(config));
    json_array_foreach (roles, i, role)
        if (role_exceeds(c, json_string_value(role)))
            return fail(why, ERR_FORBIDDEN,
                        "the provider '%.60s' can assign the role '%.100s', which has permissions that you "
                        "don't have",
                        type, json_string_value(role));
    return dormant_covered(c, HOLDER_PROVIDER, type, why);
}

/* Such a token outlives the person who makes it, so an API token can't. */
static enum err judge_service_token(const struct change *c, struct why *why)
{
    enum err e = permitted(c, PERM_USER_UPDATE, why);
    if (!e && principal_proof(c->caller) < PROOF_SESSION)
        e = fail(why, ERR_FORBIDDEN, "an API token cannot create tokens; sign in with your password");
    return e ? e : user_covered(c, why);
}

static enum err judge_service(const struct change *c, const struct rule *r, struct why *why)
{
    const json_t *enabled = json_object_get(c->args, "enabled");
    struct user old = { .enabled = true };
    bool is_new = user_get(c->reader, &c->req->arena, c->user, &old, NULL) != OK;
    enum err e = is_new ? permitted(c, PERM_USER_CREATE, why) : judge(c, r, why);
    if (!e && is_new && role_exceeds(c, provider_role(c, PROVIDER_SERVICE)))
        e = fail(why, ERR_FORBIDDEN,
                 "the role 'default/service' would give the new account permissions that you don't have");
    if (!e && enabled && json_is_true(enabled) != old.enabled)
        e = permitted(c, PERM_USER_ENABLE, why);
    return e ? e : roles_covered(c->req, json_object_get(c->args, "roles"), why);
}

/* Subscription keys are the tokens of a component. */
static enum err judge_token(const struct change *c, const struct rule *r, struct why *why)
{
    if (strcmp(r->op, "token.add") == 0 && is_service(c))
        return judge_service_token(c, why);
    if (strncmp(c->user, COMPONENT_OWNER, strlen(COMPONENT_OWNER)) != 0)
        return judge(c, r, why);
    const char *name = c->user + strlen(COMPONENT_OWNER);
    const json_t *component = json_object_get(setting_now(c->reader, COMPONENTS_SETTING), name);
    enum err e = permitted(c, PERM_ADMIN, why);
    e = e ? e : component_covered(c->caller, name, component, why);
    return e ? e : dormant_covered(c, HOLDER_COMPONENT, name, why);
}

static const struct rule rules[] = {
    { "user.put", "name", PROOF_NEVER, PERM_USER_UPDATE, PROOF_API_TOKEN, judge_put },
    { "user.service", "name", PROOF_NEVER, PERM_USER_UPDATE, PROOF_NEVER, judge_service },
    { "trust.put", "account", PROOF_NEVER, PERM_ADMIN, PROOF_NEVER, judge },
    { "user.password", "name", PROOF_API_TOKEN, PERM_USER_PASSWORD, PROOF_NEVER, judge_password },
    { "user.enable", "name", PROOF_NEVER, PERM_USER_ENABLE, PROOF_API_TOKEN, judge },
    { "user.revoke", "name", PROOF_NEVER, PERM_USER_UPDATE, PROOF_API_TOKEN, judge },
    { "user.delete", "name", PROOF_PASSWORD, PERM_USER_DELETE, PROOF_API_TOKEN, judge },
    { "user.erase", "name", PROOF_API_TOKEN, PERM_USER_DELETE, PROOF_NEVER, judge }, /* can be undone */
    { "token.add", "user", PROOF_SESSION, PERM_UNSET, PROOF_NEVER, judge_token },
    { "token.refresh", "user", PROOF_SESSION, PERM_UNSET, PROOF_NEVER, judge },
    { "token.revoke", "user", PROOF_API_TOKEN, PERM_USER_UPDATE, PROOF_NEVER, judge_token },
    { "device.answer", "user", PROOF_SESSION, PERM_UNSET, PROOF_NEVER, judge },
    { "mfa.enrol", "user", PROOF_PASSWORD, PERM_UNSET, PROOF_NEVER, judge },
    { "mfa.confirm", "user", PROOF_SESSION, PERM_UNSET, PROOF_NEVER, judge },
    { "mfa.use", "user", PROOF_PASSWORD, PERM_UNSET, PROOF_NEVER, judge },
    { "mfa.backup", "user", PROOF_PASSWORD, PERM_UNSET, PROOF_NEVER, judge },
    { "mfa.codes", "user", PROOF_PASSWORD, PERM_UNSET, PROOF_NEVER, judge },
    { "mfa.remove", "user", PROOF_PASSWORD, PERM_USER_PASSWORD, PROOF_NEVER, judge },
    { "sso.link", "name", PROOF_NEVER, PERM_USER_UPDATE, PROOF_SESSION, judge_link },
    { "sso.unlink", "name", PROOF_NEVER, PERM_USER_UPDATE, PROOF_API_TOKEN, judge },
};

/* Steps of signing up and signing in, which have no caller yet. */
static const char *const without_caller[] = { "user.register", "device.begin", "device.take",
                                              "sso.begin",     "sso.take",     "sso.sign_in" };

/* An operation of these families is refused until one of the two lists above names it. */
static bool needs_rule(const char *op)
{
    static const char *const families[] = { "user.", "token.", "device.", "mfa.", "sso.", "trust.put" };
    for (size_t i = 0; i < sizeof without_caller / sizeof *without_caller; i++)
        if (strcmp(op, without_caller[i]) == 0)
            return false;
    for (size_t i = 0; i < sizeof families / sizeof *families; i++)
        if (strncmp(op, families[i], strlen(families[i])) == 0)
            return true;
    return false;
}

static const struct rule *rule_of(const char *op)
{
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (strcmp(op, rules[i].op) == 0)
            return &rules[i];
    return NULL;
}

enum err account_change_check(struct http_request *req, const char *op, const json_t *args, struct why *why)
{
    if (!needs_rule(op))
        return OK;
    const struct rule *r = rule_of(op);
    const struct principal *p = req->principal;
    const char *user = r ? text_of(args, r->user_key) : NULL;
    if (!user)
        return fail(why, ERR_INTERNAL, "no permission rule is defined for the operation %s", op);
    if (!p || p->anonymous)
        return refusal(p, PERM_ANYONE, why);
    if (principal_proof(p) == PROOF_LIMITED)
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: limited tokens and subscription keys cannot change account settings");
    struct change c = { req, worker_of(req)->reader, p, args, user, strcmp(user, p->name) == 0 };
    enum err e = r->judge(&c, r, why);
    /* The roles of another user came from the replica, which counts only while this node is current. */
    if ((e || (!c.own && !may_everything(p))) && !request_current(req))
        return fail(why, ERR_NOT_CURRENT, "%s", err_text(ERR_NOT_CURRENT));
    return e;
}
