/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/repositories. The format checks the configuration of its
 * repositories; the operation checks what depends on other rows, such as members and storage. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/api.h"
#include "pantera/auth/configuration.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/secret.h"
#include "pantera/packages/suite.h"
#include "pantera/registry/document.h"
#include "api/advice.h"
#include "api/config/addresses.h"
#include "api/hosting/hooks.h"
#include "api/config/plan.h"
#include "api/internal.h"
#include "api/repositories/grants.h"
#include "api/repositories/remotes.h"
#include "api/repositories/repositories.h"
#include "pantera/sign/verify.h"
#include "pantera/worker/address.h"

static bool repository_find(struct http_request *req, const char *name,
                            bool (*may_read)(const struct principal *p, const char *repo,
                                             enum repo_action action),
                            struct repository_row *ret)
{
    bool exists = name_valid(name) && !repository_get(worker_of(req)->reader, &req->arena, name, ret);
    struct why why;

    if (exists && may_read(req->principal, name, REPO_READ))
        return true;
    reply_refuse(req, refusal_repo(req->principal, name, exists, REPO_READ, &why), &why);
    return false;
}

bool api_repository(struct http_request *req, const char *name, struct repository_row *ret)
{
    return repository_find(req, name, may_repo, ret);
}

enum err api_format_of(struct arena *a, const json_t *body, const struct format **ret, struct why *why)
{
    const struct format *format = format_find(text_lower(a, json_get_text(body, "format")));

    if (!format)
        return fail_input(why, "format", "'format' must be one of %s", format_types(a));
    *ret = format;
    return OK;
}

/* --- list --- */

struct list {
    const struct principal *principal;
    int64_t first, size, total;
    json_t *items;
};

static void list_each(const char *name, const char *type, void *arg)
{
    struct list *l = arg;

    if (!may_part(l->principal, name, REPO_READ))
        return;
    if (l->total >= l->first && (int64_t)json_array_size(l->items) < l->size)
        json_array_append_new(l->items, json_pack("{s:s, s:s}", "name", name, "type", type));
    l->total++;
}

void repositories_list(struct http_request *req)
{
    struct page page;
    struct list l = { .principal = req->principal, .items = json_array() };

    api_page(req, 20, &page);
    /* page * size must not overflow: a page that far out is empty. */
    l.first = page.page > INT64_MAX / page.size ? INT64_MAX : page.page * page.size;
    l.size = page.size;
    repository_each(worker_of(req)->reader, query_get(&req->arena, req->query, "type"), page.q, list_each,
                    &l);
    reply_json(req, 200, api_page_json(&page, l.items, l.total));
}

/* --- one --- */

/* Removes members that the caller may not read. If the caller then sends the shortened group back,
 * repo.put refuses the change. */
void members_show(const struct principal *p, json_t *repo)
{
    json_t *members = json_object_get(repo, "members");
    const char *target = json_string_value(json_object_get(repo, "upload_to"));

    if (target && !may_see(p, target))
        json_object_del(repo, "upload_to");
    for (size_t i = json_array_size(members); i-- > 0;) {
        const char *name = json_string_value(json_array_get(members, i));
        if (!name || !may_repo(p, name, REPO_READ))
            json_array_remove(members, i);
    }
}

/* Readers see only the keys in `shown`. Storage, remotes and their user names need the
 * permission to read configurations. A remote's path can be a token, so only editors see it. */
void repositories_get(struct http_request *req)
{
    static const char *const shown[] = { "type",      "description",  "members",
                                         "upload_to", "keep_deleted", "build_cache" };
    struct repository_row row;
    json_t *config, *repo, *brief;
    bool sees_addresses = may_see_remote_addresses(req, req->params[0]);

    if (may_read_configuration(req->principal))
        principal_widen(req);
    if (!repository_find(req, req->params[0], may_part, &row))
        return;
    config = json_loads(row.config, 0, NULL);
    repo = json_object_get(config, "repo");
    members_show(req->principal, repo);
    if (!sees_addresses)
        addresses_mask(&req->arena, json_object_get(repo, "remotes"));
    if (may(req->principal, PERM_REPO_GET) && may_repo(req->principal, req->params[0], REPO_READ)) {
        secrets_mask(&req->arena, cluster_seal_key(worker_of(req)->cluster),
                     repository_aad(&req->arena, row.id), config);
        reply_json(req, 200, config ? config : json_object());
        return;
    }
    brief = json_object();
    for (size_t i = 0; i < sizeof shown / sizeof *shown; i++)
        if (json_object_get(repo, shown[i]))
            json_object_set(brief, shown[i], json_object_get(repo, shown[i]));
    json_decref(config);
    reply_json(req, 200, json_pack("{s:o}", "repo", brief));
}

enum err public_keys_check(const struct format *format, const json_t *remotes, struct why *why)
{
    const json_t *remote;
    bool is_pem = format->suite && format->suite->has_pem_keys;
    struct why reason;
    size_t i;

    json_array_foreach (remotes, i, remote) {
        const char *keys = json_string_at(remote, "public_key");
        if (keys && !format->verifies_upstreams)
            return fail_input(why, "public_key", "'remotes[].public_key' has no effect for %s", format->name);
        if (keys && (is_pem ? rsa_keys_check(keys, &reason) : openpgp_keys_check(keys, &reason)) != OK)
            return fail_input(why, "public_key", "'remotes[].public_key': %s", reason.text);
    }
    return OK;
}

enum err repository_body_check(struct arena *a, const json_t *body, const char **ret_type, struct why *why)
{
    json_t *repo = json_object_get(body, "repo");
    field_understand(a, FIELD_WORD, repo, "type");
    const char *type = json_string_value(json_object_get(repo, "type"));
    const struct format *format;
    enum err e;

    if (!type)
        return fail_missing(why, "type", "'type' is required and must be a string");
    format = format_of_type(type, NULL);
    if (!format)
        return fail_input(
            why, type,
            "repository type '%.40s' is not supported: use one of %s, optionally with -proxy or -group", type,
            format_types(a));
    *ret_type = type;
    repository_understand(a, repo);
    e = repository_check(repo, why);
    e = e ? e : public_keys_check(format, json_object_get(repo, "remotes"), why);
    return !e && format->check ? (format->check)(repo, why) : e;
}

struct put {
    const char *expect;
    const char *based_on; /* for PATCH: the stored configuration that it changes */
    int64_t id;
    const json_t *repo; /* in the body, which lives as long as the request */
    json_t *args;       /* of repo.put */
};

/* After saving, tries to reach the remotes, so that the administrator sees warnings now and not
 * when the first build fails. */
static void saved(struct http_request *req)
{
    const struct put *put = req->context;

    if (json_is_false(json_object_get(req->call->query, "probe")))
        reply_done(req, 200, NULL);
    else
        remotes_probe(req, put->repo);
}

/* Repeats cooldown.review until it has updated all blocks of this repository, because its cooldown
 * may have changed. It works in steps to keep log entries small. */
static void reviewed(struct http_request *req, json_t *result)
{
    struct put *put = req->context;
    const json_t *id = json_object_get(result, "id");

    if (json_is_integer(id))
        put->id = json_integer_value(id);
    if (json_is_true(json_object_get(result, "more")))
        api_propose(req, "cooldown.review",
                    json_pack("{s:I, s:O*}", "repo_id", (json_int_t)put->id, "after",
                              json_object_get(result, "after")),
                    reviewed);
    else
        saved(req);
}

/* A group whose members were all deleted can be sent back as it is, although a new one needs a member. */
static bool is_emptied_group(struct http_request *req, const json_t *body)
{
    const json_t *members = json_get_nested(body, "repo.members");
    struct repository_row row;

    return members && !json_array_size(members) &&
           repository_get(worker_of(req)->reader, &req->arena, req->params[0], &row) == OK &&
           json_equal(body, json_in(&req->arena, json_loads(row.config, 0, NULL)));
}

static enum err remotes_unmask(struct http_request *req, json_t *body, struct why *why)
{
    struct arena *a = &req->arena;
    json_t *remotes = json_object_get(json_object_get(body, "repo"), "remotes"), *stored = NULL;
    struct repository_row row;

    if (may_repo(req->principal, req->params[0], REPO_READ) &&
        repository_get(worker_of(req)->reader, a, req->params[0], &row) == OK)
        stored = json_in(a, json_loads(row.config, 0, NULL));
    return addresses_unmask(a, remotes, json_get_nested(stored, "repo.remotes"), why);
}

static enum err type_change_check(struct http_request *req, const char *type, struct why *why)
{
    struct repository_row row;

    if (repository_get(worker_of(req)->reader, &req->arena, req->params[0], &row) != OK ||
        strcmp(row.type, type) == 0)
        return OK;
    return hosting_check_name_release(req, row.name, why);
}

static void put_propose(struct http_request *req)
{
    const struct put *put = req->context;

    api_propose(req, "repo.put", json_incref(put->args), reviewed);
}

static void put_body(struct http_request *req, json_t *body)
{
    struct put *put = req->context;
    const struct principal *p = req->principal;
    struct why why = { "" };
    const char *type = NULL;
    enum err e = remotes_unmask(req, body, &why);
    json_t *args;

    if (e == OK)
        e = repository_body_check(&req->arena, body, &type, &why);
    if (e == OK)
        e = type_change_check(req, type, &why);
    if (e && is_emptied_group(req, body))
        e = OK;
    bool revives = json_flag_at(req->call->query, "revive_grants") || source_revives(req, req->params[0]);
    if (e == OK && revives)
        e = revival_check(req, req->params[0], &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    put->repo = json_object_get(body, "repo");
    advise_repository(req, put->repo);
    advise_keep_deleted(req, req->params[0], put->repo);
    advise_group_members(req, req->params[0], body);
    advise_storage_change(req, req->params[0], json_string_at(put->repo, "storage"));
    args = json_pack("{s:s, s:s, s:O?, s:O, s:s, s:s}", "name", req->params[0], "type", type, "storage",
                     json_object_get(json_object_get(body, "repo"), "storage"), "config", body, "by", p->name,
                     "expect", put->expect);
    if (put->based_on)
        json_object_set_new(args, "based_on", json_string(put->based_on));
    if (revives)
        revival_add(req, args);
    else
        advise_earlier_grants(req, req->params[0]);
    put->args = json_in(&req->arena, args);
    advise_retention(req, put->repo, put_propose);
}

/* The needed permission depends on whether the repository exists. `expect` tells the operation what
 * was found here, so that the permission to update is never enough to create a repository. */
bool repositories_put_admits(struct http_request *req)
{
    struct worker *w = worker_of(req);
    const char *name = req->params[0];
    struct put *put = arena_alloc(&req->arena, sizeof *put);
    struct repository_row row;
    struct why why;
    bool exists, create = may(req->principal, PERM_REPO_CREATE),
                 update = may(req->principal, PERM_REPO_UPDATE);

    /* A hidden repository counts as missing, so that the response does not reveal it. */
    exists = name_valid(name) && !repository_get(w->reader, &req->arena, name, &row) &&
             may_see(req->principal, name);
    if (!cluster_current(w->cluster)) {
        reply_fail(req, ERR_NOT_CURRENT, NULL);
    } else if (exists ? !update : !create) {
        reply_fail(req, refusal(req->principal, exists ? PERM_REPO_UPDATE : PERM_REPO_CREATE, &why), &why);
    } else if (!exists && repo_name_check(name, &why)) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
    } else {
        put->expect = create && update ? "any" : exists ? "update" : "create";
        req->context = put;
        return true;
    }
    return false;
}

void repositories_put(struct http_request *req)
{
    put_body(req, req->call->body);
}

/* RFC 7396: objects are merged, null removes a key, and any other value replaces the old one. */
static void merge_patch(json_t *target, json_t *patch)
{
    const char *key;
    json_t *value;

    json_object_foreach (patch, key, value) {
        if (json_is_null(value)) {
            json_object_del(target, key);
        } else if (!json_is_object(value)) {
            json_object_set(target, key, value);
        } else {
            if (!json_is_object(json_object_get(target, key)))
                json_object_set_new(target, key, json_object());
            merge_patch(json_object_get(target, key), value);
        }
    }
}

/* Its creator may be unable to see a repository until the grants are revived. */
static bool repository_to_revive(struct http_request *req, const char *name, struct repository_row *ret)
{
    return json_flag_at(req->call->query, "revive_grants") && revivable_id(req, name) &&
           revival_check(req, name, NULL) == OK &&
           repository_get(worker_of(req)->reader, &req->arena, name, ret) == OK;
}

/* The secrets are masked, so that the operation keeps them by its usual rule. */
void repositories_patch(struct http_request *req)
{
    struct arena *a = &req->arena;
    struct put *put = arena_alloc(a, sizeof *put);
    struct repository_row row;

    if (!repository_to_revive(req, req->params[0], &row) && !api_repository(req, req->params[0], &row))
        return;
    json_t *config = json_in(a, json_loads(row.config, 0, NULL));
    secrets_mask(a, cluster_seal_key(worker_of(req)->cluster), repository_aad(a, row.id), config);
    merge_patch(config, req->call->body);
    *put = (struct put){ .expect = "update", .based_on = row.config };
    req->context = put;
    put_body(req, config);
}

void repositories_delete(struct http_request *req)
{
    const struct principal *p = req->principal;
    struct why why;
    enum err e = hosting_check_name_release(req, req->params[0], &why);

    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    json_t *args = json_pack("{s:s, s:s}", "name", req->params[0], "by", p->name);
    advise_images_in_use(req, req->params[0]);
    if (req->call->is_dry_run)
        advise_repository_deletion(req, req->params[0]);
    json_object_set(args, "if_empty", json_object_get(req->call->query, "if_empty"));
    api_propose(req, "repo.delete", args, api_done_200);
}

/* Clients still use the name of an earlier repository, so taking that name publishes to them. A name that is
 * in use is refused here too, because it could be given up before the operation runs. */
static enum err rename_check(struct http_request *req, const char *name, const char *new_name,
                             struct why *why)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct repository_row row;

    if (grants_cover_rename(req->principal, name, new_name, why) != OK)
        return ERR_FORBIDDEN;
    if (hosting_check_name_release(req, name, why) != OK)
        return ERR_CONFLICT;
    if (may_repo(req->principal, new_name, REPO_WRITE) || repository_get(r, &req->arena, name, &row) != OK)
        return OK;
    if (repository_get(r, &req->arena, new_name, &(struct repository_row){ 0 }) == OK)
        return fail(why, ERR_CONFLICT, "Repository '%.100s' already exists", new_name);
    bool takes_it_back =
        name_last_holder(r, new_name) == row.id && may_repo(req->principal, name, REPO_WRITE);
    if (!takes_it_back && name_was_given_up(r, new_name, NULL))
        return fail(why, ERR_FORBIDDEN,
                    "'%.100s' was the name of another repository, and clients may still use it. To reuse the "
                    "name, you need 'write' permission on it",
                    new_name);
    return OK;
}

static const char *name_uses_text(struct http_request *req, const char *name)
{
    return uses_text(req, name_uses_find(worker_of(req)->reader, &req->arena, name, clock_wall_ms()));
}

static void renamed(struct http_request *req, json_t *result)
{
    const char *left = json_flag_at(result, "grants_follow") ? NULL : name_uses_text(req, req->params[0]);

    if (left)
        reply_warn(req, "until the upgrade is finalized, grants keep the old name '%s'. This affects %s",
                   req->params[0], left);
    api_done_200(req, result);
}

void repositories_move_preview(struct http_request *req)
{
    struct repository_row row;
    json_t *role;
    size_t i;

    if (!api_repository(req, req->params[0], &row))
        return;
    json_t *uses = name_uses_find(worker_of(req)->reader, &req->arena, row.name, clock_wall_ms());
    if (may(req->principal, PERM_USER_READ))
        json_array_foreach (json_object_get(uses, "roles"), i, role)
            role_users_add(req, role, json_get_text(role, "name"));
    json_object_set_new(uses, "grants_follow", json_boolean(grants_follow_renames(worker_of(req)->reader)));
    reply_json(req, 200, json_incref(uses_hide(req, uses)));
}

void repositories_move(struct http_request *req)
{
    const struct principal *p = req->principal;
    const char *name = req->params[0], *new_name = json_string_at(req->call->body, "new_name");
    struct why why;

    /* The operation answers for a repository that the caller may not read as for a missing one. */
    enum err e = may_repo(p, name, REPO_READ) ? rename_check(req, name, new_name, &why) : OK;
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    const char *in_advance = strcmp(name, new_name) != 0 ? name_uses_text(req, new_name) : NULL;
    if (in_advance)
        reply_warn(req, "access to '%s' has already been granted, and now applies to this repository: %s",
                   new_name, in_advance);
    api_propose(req, "repo.move",
                json_pack("{s:s, s:s, s:s}", "name", name, "new_name", new_name, "by", p->name), renamed);
}

/* --- members --- */

void repositories_members(struct http_request *req)
{
    struct repository_row row;
    json_t *config, *list = json_array();
    const json_t *members, *member;
    size_t i;
    bool group;

    if (!api_repository(req, req->params[0], &row)) {
        json_decref(list);
        return;
    }
    group = strcmp(row.type + type_format_length(row.type), "-group") == 0;
    config = json_loads(row.config, 0, NULL);
    members_show(req->principal, json_object_get(config, "repo"));
    members = json_object_get(json_object_get(config, "repo"), "members");
    json_array_foreach (members, i, member)
        if (group && json_is_string(member))
            json_array_append_new(
                list, json_sprintf("%s/%s", public_address(req, PUBLIC_REPOSITORIES).url,
                                   percent_encode(&req->arena, json_string_value(member), false)));
    reply_json(req, 200, json_pack("{s:s, s:o}", "type", group ? row.type : "not-a-group", "members", list));
    json_decref(config);
}
