/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and revives the grants that a deleted repository has left (grants.h). */
#include "api/repositories/grants.h"

#include "api/internal.h"
#include "pantera/auth/access.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/meta/repositories/repository.h"

enum { NAMED_OF_A_KIND = 5 };

static const struct use_kind {
    const char *key, *noun;
    enum permission to_list;
} use_kinds[] = {
    { "roles", "role", PERM_ROLE_READ },
    { "trust_rules", "trust rule", PERM_ADMIN },
    { "components", "component", PERM_ADMIN },
    { "providers", "sign-in provider", PERM_ADMIN },
    { "members", "project member", PERM_USER_READ },
    { "tokens", "token", PERM_USER_READ },
    { 0 },
};

json_t *uses_hide(const struct http_request *req, json_t *uses)
{
    for (const struct use_kind *kind = use_kinds; kind->key; kind++) {
        json_t *items = json_object_get(uses, kind->key);
        for (size_t i = 0; !may(req->principal, kind->to_list) && i < json_array_size(items); i++)
            json_array_set_new(items, i, json_null());
    }
    return uses;
}

static void use_print(struct strbuf *text, const struct use_kind *kind, const json_t *use)
{
    const char *user = json_string_at(use, "user"), *label = json_get_text(use, "label");

    strbuf_printf(text, "%sthe %s ", text->length ? ", " : "", kind->noun);
    if (user)
        strbuf_printf(text, "'%.40s' of %.40s", *label ? label : json_get_text(use, "id"), user);
    else
        strbuf_printf(text, "'%.40s'", json_get_text(use, "name"));
}

const char *uses_text(struct http_request *req, json_t *uses)
{
    struct strbuf text = strbuf_in(&req->arena);

    uses_hide(req, uses);
    for (const struct use_kind *kind = use_kinds; kind->key; kind++) {
        const json_t *items = json_object_get(uses, kind->key);
        size_t named = 0;
        for (; named < NAMED_OF_A_KIND && json_is_object(json_array_get(items, named)); named++)
            use_print(&text, kind, json_array_get(items, named));
        size_t others = json_array_size(items) - named;
        if (others)
            strbuf_printf(&text, "%s%zu %s%s%s", text.length ? ", " : "", others, named ? "more " : "",
                          kind->noun, others == 1 ? "" : "s");
    }
    return text.length ? text.text : NULL;
}

static bool repository_exists(struct http_request *req, const char *name)
{
    return repository_get(worker_of(req)->reader, &req->arena, name, &(struct repository_row){ 0 }) == OK;
}

static const char *dormant_text(struct http_request *req, const char *name)
{
    return uses_text(req, dormant_uses_find(worker_of(req)->reader, &req->arena, name, clock_wall_ms()));
}

void advise_earlier_grants(struct http_request *req, const char *name)
{
    struct meta_reader *r = worker_of(req)->reader;

    if (repository_exists(req, name))
        return;
    const char *dormant = dormant_text(req, name);
    if (dormant)
        reply_warn(req,
                   "the grants of the deleted repository '%s' do not apply to this one. To revive them, run "
                   "`pantera repo edit %s --revive-grants`. They belong to %s",
                   name, name, dormant);
    /* These can be left over from an earlier release. A configuration file means what it says. */
    if (http_header(req, "pantera-source") || !name_was_given_up(r, name, NULL))
        return;
    const char *active = uses_text(req, name_uses_find(r, &req->arena, name, clock_wall_ms()));
    if (active)
        reply_warn(req, "'%s' was the name of another repository, and access to it is still granted by %s",
                   name, active);
}

int64_t revivable_id(struct http_request *req, const char *name)
{
    return dormant_namesake(worker_of(req)->reader, &req->arena, name, clock_wall_ms());
}

/* The creator of an empty repository gains nothing over the one who could write to the deleted one. A
 * repository that somebody else has created can be another team's. */
enum err revival_check(struct http_request *req, const char *name, struct why *why)
{
    struct meta_reader *r = worker_of(req)->reader;
    int64_t deleted_id = revivable_id(req, name);

    if (!deleted_id || may_everything(req->principal))
        return OK;
    if (repository_exists(req, name) && !name_was_created_by(r, name, principal_of(req)->name))
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: only its creator or an administrator can revive grants for an "
                    "existing repository");
    const struct principal *before = principal_for_deleted(r, &req->arena, req->principal, deleted_id, name);
    if (!may_repo(before, name, REPO_READ) || !may_repo(before, name, REPO_WRITE))
        return fail(
            why, ERR_FORBIDDEN,
            "permission denied: reviving grants requires 'read' and 'write' on the deleted repository "
            "'%.100s'",
            name);
    return OK;
}

bool source_revives(struct http_request *req, const char *name)
{
    const char *source = json_string_at(req->call->object, "source");

    return source && !repository_exists(req, name) &&
           deleted_was_managed_by(worker_of(req)->reader, revivable_id(req, name), source) &&
           revival_check(req, name, NULL) == OK;
}

void revival_add(struct http_request *req, json_t *put_args)
{
    const char *name = json_get_text(put_args, "name"), *dormant = dormant_text(req, name);
    int64_t deleted_id = revivable_id(req, name);
    struct repository_row row;

    if (!deleted_id) {
        reply_warn(req, "nothing was revived, because no deleted repository named '%s' has dormant grants",
                   name);
        return;
    }
    json_object_set_new(put_args, "revives", json_integer(deleted_id));
    if (repository_get(worker_of(req)->reader, &req->arena, name, &row) == OK)
        json_object_set_new(put_args, "revives_into", json_integer(row.id));
    else /* Somebody else may create it first. */
        json_object_set_new(put_args, "expect", json_string("create"));
    if (dormant)
        reply_warn(req, "this revives the access to '%s' of %s", name, dormant);
}
