/* SPDX-License-Identifier: Apache-2.0 */
/* The two spellings of properties in Artifactory's URLs, and the routes that change them. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/artifactory/artifactory.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/reach.h"

static void value_add(json_t *all, const char *key, const char *value)
{
    if (!json_object_get(all, key))
        json_object_set_new(all, key, json_array());
    json_array_append_new(json_object_get(all, key), json_string(value));
}

/* As a value in a query: '+' is a blank. NULL: it is not encoded UTF-8. */
static const char *decoded(struct arena *a, const char *text)
{
    return query_get(a, arena_printf(a, "v=%s", text_replace(a, text, "&", "%26")), "v");
}

/* "a=1;a=2;b=x,y". The separators count only as they are, not encoded. */
enum err matrix_read(struct arena *a, const char *text, json_t **ret, struct why *why)
{
    *ret = json_in(a, json_object());
    for (char *rest = arena_strdup(a, text), *values; (values = strsep(&rest, ";"));) {
        if (!*values)
            continue;
        const char *key = decoded(a, strsep(&values, "="));
        do {
            const char *value = values ? decoded(a, strsep(&values, ",")) : "";
            if (!key || !value)
                return fail(why, ERR_BAD_REQUEST, "a matrix parameter is not valid percent-encoded UTF-8");
            value_add(*ret, key, value);
        } while (values);
    }
    return OK;
}

/* Returns the text up to the first of `separators` that no backslash protects, and moves *at there. */
static const char *token_take(struct arena *a, const char **at, const char *separators)
{
    char *token = arena_alloc(a, strlen(*at) + 1), *end = token;

    for (; **at && !strchr(separators, **at); ++*at) {
        if (**at == '\\' && (*at)[1] && strchr("\\,;|=", (*at)[1]))
            ++*at;
        *end++ = **at;
    }
    return token;
}

/* "a=1,2;b=x\,y", decoded already. */
static json_t *set_read(struct arena *a, const char *at)
{
    json_t *all = json_object();

    for (; *at; at += *at != '\0') {
        const char *key = token_take(a, &at, "=;|");
        if (*key && *at != '=')
            value_add(all, key, "");
        while (*at == '=' || *at == ',') {
            at++;
            value_add(all, key, token_take(a, &at, ",;|"));
        }
    }
    return all;
}

/* "a,b" */
static json_t *keys_read(struct arena *a, const char *at)
{
    json_t *keys = json_array();

    for (; *at; at += *at != '\0')
        json_array_append_new(keys, json_string(token_take(a, &at, ",")));
    return keys;
}

/* A change of a folder is recursive unless the request says otherwise. `change` has "set" and "remove". */
static void properties_change(struct http_request *req, json_t *change)
{
    struct arena *a = &req->arena;
    const struct repo *repo = artifacts_part(req, REPO_WRITE);
    const char *path = repo ? artifacts_path(req, req->rest ? req->rest : "", PATH_ROOT_TOO) : NULL;
    const char *recursive = query_get(a, req->query, "recursive");

    if (!path)
        return;
    if (!recursive)
        recursive = query_get(a, req->query, "recursiveProperties");
    bool deep = !layout_has(req, repo, path) &&
                !(recursive && (strcmp(recursive, "0") == 0 || strcmp(recursive, "false") == 0));
    if (!deep && layout_has_folder(req, repo, path) && !req->reach) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "only files have properties; use recursive=1 to change the files in this folder");
        return;
    }
    json_object_update_new(change, json_pack("{s:I, s:s, s:b}", "repo_id", (json_int_t)repo->id, "path", path,
                                             "recursive", deep));
    if (reach_admits_deletion(req, repo, path, deep, reply_fail))
        api_propose(req, "property.change", json_copy(change), api_done_204);
}

static void query_change(struct http_request *req, const char *member,
                         json_t *(*read)(struct arena *a, const char *text))
{
    const char *text = query_get(&req->arena, req->query, "properties");

    if (text && *text)
        properties_change(req, json_in(&req->arena, json_pack("{s:o}", member, read(&req->arena, text))));
    else if (artifacts_part(req, REPO_WRITE))
        reply_fail_text(
            req, ERR_BAD_REQUEST,
            "'properties' is required; use 'a=1,2;b=3' to set properties, or 'a,b' to remove them");
}

/* {"props": {"a": "1", "b": ["x", "y"], "gone": null}} */
static void metadata_change(struct http_request *req, json_t *body)
{
    struct arena *a = &req->arena;
    json_t *schema =
        json_pack("{s:{s:{s:s}}, s:[s]}", "properties", "props", "type", "object", "required", "props");
    json_t *set = json_in(a, json_object()), *removed = json_in(a, json_array()), *value;
    const char *key;

    if (!api_check(req, json_in(a, schema), body))
        return;
    json_object_foreach (json_object_get(body, "props"), key, value) {
        if (json_is_null(value))
            json_array_append_new(removed, json_string(key));
        else
            json_object_set_new(set, key,
                                json_is_array(value) ? json_incref(value) : json_pack("[O]", value));
    }
    properties_change(req, json_in(a, json_pack("{s:O, s:O}", "set", set, "remove", removed)));
}

void artifactory_metadata_patch(struct http_request *req)
{
    if (artifacts_part(req, REPO_WRITE))
        api_body(req, metadata_change);
}

void artifactory_properties_put(struct http_request *req)
{
    query_change(req, "set", set_read);
}

void artifactory_properties_delete(struct http_request *req)
{
    query_change(req, "remove", keys_read);
}
