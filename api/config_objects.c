/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP features that the routes of all configuration objects (repositories, roles, users, ...) share:
 * ETag and If-Match, dry runs, and the "mark" that records which source of `pantera config` manages an
 * object. A route's schema names the kind of its object. The leader checks the conditions as part of the
 * write (pantera/meta/config_object.h).
 *
 * A request passes dry_run_read and config_object_enter before its handler, and config_object_changed
 * after its write. The last two return false if they have sent the response. */
#include <string.h>

#include "api/advice.h"
#include "api/config/plan.h"
#include "api/internal.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/config_object.h"
#include "pantera/meta/policy/exception.h"

/* Tag and mark are shown to callers who may read the whole object. */
bool may_read_object(struct http_request *req, const char *kind, const char *name)
{
    static const struct {
        const char *kind;
        enum permission permission;
    } readers[] = {
        { "repository", PERM_REPO_GET },     { "repository-storage", PERM_ALIAS_READ },
        { "storage", PERM_ALIAS_READ },      { "role", PERM_ROLE_READ },
        { "provider", PERM_ROLE_READ },      { "setting", PERM_ROLE_READ },
        { "user", PERM_USER_READ },          { "service-account", PERM_USER_READ },
        { "preset", PERM_REPO_CREATE },      { "block", PERM_COOLDOWN_READ },
        { "exemption", PERM_COOLDOWN_READ },
    };
    const struct principal *p = req->principal;
    bool is_of_repository = strncmp(kind, "repository", strlen("repository")) == 0;

    if (is_of_repository && !may_repo(p, arena_strndup(&req->arena, name, strcspn(name, "/")), REPO_READ))
        return false;
    if (strcmp(kind, "setting") == 0 && strcmp(name, "cooldown") == 0 && may(p, PERM_COOLDOWN_READ))
        return true;
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++)
        if (strcmp(readers[i].kind, kind) == 0)
            return may(p, readers[i].permission);
    return may(p, PERM_ADMIN);
}

const char *config_object_name(struct http_request *req)
{
    const struct api_route *route = req->route;
    const char *fixed = strchr(json_get_text(req->call->description, "object"), '/');

    if (fixed)
        return fixed + 1;
    if (route->handler == exceptions_delete && *req->params[0] == *EXCEPTION_PACKAGE)
        return req->params[0] + 1; /* "p3" is the exemption 3 */
    if (strstr(route->pattern, "/default/"))
        return arena_printf(&req->arena, "default/%s", req->params[0]);
    if (req->params[1])
        return arena_printf(&req->arena, "%s/%s", req->params[0], req->params[1]);
    return req->params[0];
}

/* NULL: it is not percent-encoded UTF-8. */
static const char *header_text(struct arena *a, const char *encoded)
{
    return query_get(a, arena_printf(a, "text=%s", typed_trim(a, encoded)), "text");
}

void dry_run_read(struct http_request *req)
{
    struct arena *a = &req->arena;
    struct api_call *call = req->call;
    bool on;

    bool is_requested = json_get_nested(call->description, "query.properties.dry_run") &&
                        typed_switch(json_string_at(call->query, "dry_run"), &on) == TYPED_GOOD && on;
    call->is_dry_run = is_requested || call->draft;
    if (!call->is_dry_run)
        return;
    char *rest = typed_trim(a, http_header(req, "pantera-assume"));
    call->assumed = json_in(a, json_object());
    for (char *entry; (entry = typed_trim(a, strsep(&rest, ",")));) {
        const char *kind = strsep(&entry, ":"), *name = strsep(&entry, ":");
        if (name)
            json_object_update_recursive(
                call->assumed,
                json_in(a, json_pack("{s:{s:s}}", kind, header_text(a, name), entry ? entry : "")));
    }
}

bool config_object_enter(struct http_request *req)
{
    struct arena *a = &req->arena;
    struct api_call *call = req->call;
    struct meta_reader *r = worker_of(req)->reader;
    const char *described = json_string_at(call->description, "object");

    if (!described)
        return true;
    const char *kind = arena_strndup(a, described, strcspn(described, "/")), *name = config_object_name(req);
    const char *if_match = http_header(req, "if-match"), *source = http_header(req, "pantera-source");
    bool is_shown = name && may_read_object(req, kind, name);
    if (req->method == HTTP_M_GET || req->method == HTTP_M_HEAD) {
        /* The tag is read before the handler reads the object, so it is never newer than the answer. */
        struct config_object object = config_object_get(r, a, kind, name);
        if (is_shown && object.tag)
            http_set_header(req, "ETag", object.tag);
        if (is_shown && object.source)
            http_set_header(req, "Pantera-Source", percent_encode(a, object.source, true));
        return true;
    }
    if (source && (!(source = header_text(a, source)) || !*source || strlen(source) > LIMIT_PATH)) {
        reply_fail_text(req, ERR_BAD_REQUEST, "Pantera-Source must be a short percent-encoded string");
        return false;
    }
    const char *owner = config_object_source(r, a, kind, name);
    if (!owner && strcmp(kind, "user") == 0) /* the routes of users also change service accounts */
        owner = config_object_source(r, a, "service-account", name);
    if (owner && !call->is_dry_run && (!source || strcmp(source, owner) != 0))
        call->owner = is_shown ? owner : "";
    call->object = json_in(a, json_pack("{s:s, s:s*, s:s*}", "kind", kind, "name", name, "source", source));
    if (source && may(req->principal, PERM_ADMIN))
        json_object_set(call->object, "hands_over", json_true());
    if (if_match)
        json_object_set_new(call->object, "if_match", json_text_foreign(if_match, strlen(if_match)));
    if (call->is_dry_run)
        json_object_update_new(call->object,
                               json_pack("{s:b, s:O}", "dry_run", true, "assumed", call->assumed));
    return true;
}

void dry_run_reply(struct http_request *req, const char *change)
{
    json_t *body = json_pack("{s:b, s:s}", "dry_run", true, "change", change);

    json_object_update(body, req->call->preview);
    reply_done(req, 200, body);
}

/* `source` is "" if the caller may not see it. */
static void owner_warn(struct http_request *req, const char *source)
{
    const char *owner = "a configuration file";

    if (*source)
        owner = arena_printf(&req->arena, "the source '%.200s'", source);
    reply_warn(req,
               "this object is managed by %s; the next `pantera config apply` may undo this change unless "
               "you also update the configuration files",
               owner);
}

void advise_dialect_change(struct http_request *req, const char *op, const json_t *args)
{
    static const struct {
        const char *op, *kind, *name_argument;
    } changes[] = {
        { "repo.put", "repository", "name" }, { "repo.delete", "repository", "name" },
        { "user.delete", "user", "name" },    { "user.delete", "service-account", "name" },
        { "project.member", "user", "user" }, { "project.member", "service-account", "user" },
    };

    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        if (strcmp(changes[i].op, op) != 0)
            continue;
        const char *kind = changes[i].kind, *name = json_get_text(args, changes[i].name_argument);
        const char *source = config_object_get(worker_of(req)->reader, &req->arena, kind, name).source;
        if (source)
            owner_warn(req, may_read_object(req, kind, name) ? source : "");
    }
}

bool config_object_changed(struct http_request *req, json_t *result)
{
    const json_t *outcome = json_object_get(result, "_object");

    if (req->call && req->call->is_dry_run) {
        dry_run_reply(req, json_get_text(outcome, "change"));
        return false;
    }
    if (outcome && req->call && req->call->owner && strcmp(json_get_text(outcome, "change"), "none") != 0)
        owner_warn(req, req->call->owner);
    if (json_string_at(outcome, "tag"))
        http_set_header(req, "ETag", json_string_at(outcome, "tag"));
    json_object_del(result, "_object");
    return true;
}

/* --- marks --- */

void config_objects_list(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    json_t *mark;
    size_t i;

    json_t *marks = json_in(&req->arena, config_objects_marked(r, &req->arena)), *items = json_array();
    json_array_foreach (marks, i, mark)
        if (may_read_object(req, json_get_text(mark, "kind"), json_get_text(mark, "name")))
            json_array_append(items, mark);
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

void config_objects_put(struct http_request *req)
{
    json_t *args = json_pack("{s:s, s:s}", "kind", req->params[0], "name", req->rest);

    api_propose(req, "object.mark", api_with_body(req, args), api_done_204);
}

void config_objects_delete(struct http_request *req)
{
    api_propose(req, "object.unmark", json_pack("{s:s, s:s}", "kind", req->params[0], "name", req->rest),
                api_done_204);
}
