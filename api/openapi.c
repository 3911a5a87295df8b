/* SPDX-License-Identifier: Apache-2.0 */
/* GET /api/v1/openapi.json: OpenAPI 3.1, built once from routes.def and api/schemas. This file adds
 * what all endpoints have in common: error responses and path parameters. The dispatcher checks requests
 * against the same schemas. */
#include "api/openapi.h"

#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "api/internal.h"
#include "api/settings.h"
#include "pantera/base/text.h"
#include "pantera/worker/address.h"

/* --- the sources, merged: {"schemas": {}, "queries": {}, "handlers": {}} --- */

static json_t *sources_merge(const char **ret_bad)
{
    static const char *const parts[] = { "schemas", "queries", "handlers" };
    json_t *all = json_pack("{s:{}, s:{}, s:{}}", parts[0], parts[1], parts[2]);
    for (size_t i = 0; i < openapi_sources_count; i++) {
        json_t *one = json_loads(openapi_sources[i].text, JSON_REJECT_DUPLICATES, NULL);
        if (!one) {
            *ret_bad = openapi_sources[i].name;
            json_decref(all);
            return NULL;
        }
        for (size_t p = 0; p < 3; p++)
            if (json_object_get(one, parts[p]))
                json_object_update(json_object_get(all, parts[p]), json_object_get(one, parts[p]));
        json_decref(one);
    }
    json_object_set_new(json_object_get(all, "schemas"), "SettingsSections", settings_schema());
    return all;
}

/* In the schema files, a string refers to an entry of "schemas"; an object is the schema itself.
 * Returns a new reference. */
static json_t *schema_of(const json_t *written)
{
    const char *name = json_string_value(written);
    if (name)
        return json_pack("{s:o}", "$ref", json_sprintf("#/components/schemas/%s", name));
    return written ? json_deep_copy(written) : json_object();
}

/* --- permissions --- */

static const char *const permissions[PERM_COUNT] = {
    [PERM_PUBLIC] = "public",
    [PERM_NAMED] = "any user (limited tokens are accepted)",
    [PERM_ANYONE] = "any",
    [PERM_MEMBER] = "a signed-in user with access to at least one repository",
    [PERM_RESCUE] = "api_admin_permissions:admin",
    [PERM_MAINTAIN] = "api_admin_permissions:admin",
    [PERM_READER] = "access to at least one repository",
#define PERM(name, domain, action, text) [PERM_##name] = domain ":" action,
#include "pantera/auth/permissions.def"
#undef PERM
};

static void describe_security(json_t *op, const struct api_route *route, const json_t *entry)
{
    json_t *decided = json_object_get(entry, "permission"); /* if the handler checks it: "a or b" */
    bool public = route->permission == PERM_PUBLIC;
    json_object_set_new(op, "x-permission",
                        decided ? json_incref(decided) : json_string(permissions[route->permission]));
    json_object_set_new(op, "security",
                        public ? json_array() : json_pack("[{s:[]}, {s:[]}]", "bearer", "basic"));
}

/* --- parameters --- */

/* Turns "/a/:name/b" into "/a/{name}/b" and "*rest" into "{rest}", and adds each name to `parameters`. */
static json_t *path_template(const char *pattern, const json_t *entry, json_t *parameters)
{
    static const char literal[] = "{\"type\": \"string\", \"minLength\": 1, \"maxLength\": 255}";
    char out[256];
    size_t n = 0;
    while (*pattern) {
        check(n + 64 < sizeof out);
        if (*pattern != ':' && *pattern != '*') {
            out[n++] = *pattern++;
            continue;
        }
        size_t length = strcspn(++pattern, "/");
        check(length < 48);
        json_t *name = json_stringn(pattern, length);
        const json_t *own = json_object_get(json_object_get(entry, "params"), json_string_value(name));
        json_array_append_new(parameters,
                              json_pack("{s:o, s:s, s:b, s:o}", "name", name, "in", "path", "required", 1,
                                        "schema", own ? schema_of(own) : json_loads(literal, 0, NULL)));
        out[n++] = '{';
        memcpy(out + n, pattern, length);
        n += length;
        out[n++] = '}';
        pattern += length;
    }
    return json_stringn(out, n);
}

static bool changes_object(const struct api_route *route, const json_t *entry)
{
    return json_object_get(entry, "object") && route->method != HTTP_M_GET;
}

/* In "query", a string refers to an entry of "queries"; an object is the parameter itself. */
static void describe_query(json_t *parameters, const struct api_route *route, const json_t *entry,
                           const json_t *all)
{
    size_t i;
    json_t *item, *items = changes_object(route, entry) ? json_pack("[s, s, s, s]", "dry_run", "If-Match",
                                                                    "Pantera-Assume", "Pantera-Source")
                                                        : json_array();
    json_array_extend(items, json_object_get(entry, "query"));
    json_array_foreach (items, i, item) {
        const char *name = json_string_value(item);
        const json_t *known = name ? json_object_get(json_object_get(all, "queries"), name) : item;
        json_t *parameter = json_deep_copy(known);
        check(parameter != NULL); /* the unit test finds names that "queries" lacks */
        if (name)
            json_object_set_new(parameter, "name", json_string(name));
        json_object_set_new(parameter, "in",
                            json_string(json_is_true(json_object_get(known, "header")) ? "header" : "query"));
        json_object_del(parameter, "header");
        json_array_append_new(parameters, parameter);
    }
    json_decref(items);
}

/* --- bodies --- */

static json_t *content(const char *type, json_t *schema)
{
    return json_pack("{s:{s:o}}", type, "schema", schema);
}

static void describe_body(json_t *op, const struct api_route *route, const json_t *entry)
{
    json_t *body = json_object_get(entry, "body");
    if (!route->body_limit && !body)
        return;
    bool required = !json_is_false(json_object_get(entry, "body_required"));
    const char *name = json_string_value(body);
    bool file = name && strchr(name, '/'); /* a media type */
    json_t *schema = file ? json_object() : body ? schema_of(body) : json_pack("{s:s}", "type", "object");
    json_object_set_new(op, "requestBody",
                        json_pack("{s:b, s:o}", "required", required, "content",
                                  content(file ? name : "application/json", schema)));
}

static const char *const reasons[][2] = {
    { "200", "done" },
    { "201", "created" },
    { "202", "accepted" },
    { "204", "done" },
    { "206", "partial content" },
    { "304", "not modified" },
    { "400", "invalid request" },
    { "401", "not signed in" },
    { "403", "permission denied" },
    { "404", "not found" },
    { "405", "method not allowed" },
    { "409", "the request conflicts with the current state of the resource" },
    { "412", "precondition failed" },
    { "413", "the request body is too large" },
    { "414", "the path is too long" },
    { "415", "the request body has the wrong content type" },
    { "416", "range not satisfiable" },
    { "429", "too many requests; see Retry-After" },
    { "501", "not implemented" },
    { "503", "this node is temporarily unavailable; see Retry-After, or try another node" },
};

static const char *reason(const char *status)
{
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
        if (strcmp(reasons[i][0], status) == 0)
            return reasons[i][1];
    return "see the error message";
}

static void answer_error(json_t *answers, const struct api_route *route, int status)
{
    char text[4];
    /* A path that is too long is refused before routing, so its error has the general form. */
    bool search = strncmp(route->pattern, "/api/v1/search", 14) == 0 && status != 414;
    snprintf(text, sizeof text, "%d", status);
    json_t *schema = schema_of(NULL);
    json_object_set_new(
        schema, "$ref",
        json_string(search ? "#/components/schemas/SearchError" : "#/components/schemas/Error"));
    json_object_set_new(
        answers, text,
        json_pack("{s:s, s:o}", "description", reason(text), "content", content("application/json", schema)));
}

static void describe_success(json_t *answers, const json_t *entry)
{
    const char *status;
    json_t *shape;
    json_object_foreach (json_object_get(entry, "answers"), status, shape) {
        json_t *answer = json_pack("{s:s}", "description", reason(status));
        const char *name = json_string_value(shape);
        if (name && strchr(name, '/')) /* a media type: the response is a file */
            json_object_set_new(answer, "content", content(name, json_object()));
        else if (!json_is_null(shape)) /* null: no body */
            json_object_set_new(answer, "content", content("application/json", schema_of(shape)));
        json_object_set_new(answers, status, answer);
    }
    if (!json_object_size(answers))
        json_object_set_new(answers, "2XX",
                            json_pack("{s:s, s:o}", "description", "done", "content",
                                      content("application/json", json_object())));
}

static json_t *describe_answers(const struct api_route *route, const json_t *entry)
{
    size_t i;
    json_t *own, *answers = json_object();
    describe_success(answers, entry);
    bool guarded = route->permission != PERM_PUBLIC;
    answer_error(answers, route, 400); /* every endpoint: the query may not be UTF-8 (dispatch.c) */
    if (guarded) {
        answer_error(answers, route, 401);
        answer_error(answers, route, 403);
        answer_error(answers, route, 429);
    }
    if (strpbrk(route->pattern, ":*"))
        answer_error(answers, route, 404);
    if (changes_object(route, entry) && (route->method != HTTP_M_POST || strchr(route->pattern, ':')))
        answer_error(answers, route, 412);
    answer_error(answers, route, 414);
    if (route->body_limit)
        answer_error(answers, route, 413);
    answer_error(answers, route, 503);
    json_array_foreach (json_object_get(entry, "errors"), i, own)
        answer_error(answers, route, (int)json_integer_value(own));
    return answers;
}

/* --- the document --- */

/* The handler's name. If several rows share a handler, a number makes the id unique. */
static json_t *operation_id(const struct api_route *route)
{
    unsigned before = 0;
    for (const struct api_route *r = api_routes; r < route; r++)
        before += strcmp(r->name, route->name) == 0;
    return before ? json_sprintf("%s_%u", route->name, before + 1) : json_string(route->name);
}

static void describe_route(json_t *paths, const struct api_route *route, const json_t *all)
{
    const json_t *entry = json_object_get(json_object_get(all, "handlers"), route->name);
    json_t *op = json_object(), *parameters = json_array();
    json_t *path = path_template(route->pattern, entry, parameters);
    const char *resource = route->pattern + strlen("/api/v1/");
    json_object_set_new(op, "operationId", operation_id(route));
    json_object_set_new(op, "summary", json_string(route->summary));
    json_object_set_new(op, "tags", json_pack("[o]", json_stringn(resource, strcspn(resource, "/"))));
    describe_security(op, route, entry);
    describe_query(parameters, route, entry, all);
    if (json_array_size(parameters))
        json_object_set(op, "parameters", parameters);
    describe_body(op, route, entry);
    json_object_set_new(op, "responses", describe_answers(route, entry));
    if (json_object_get(entry, "object"))
        json_object_set(op, "x-object", json_object_get(entry, "object"));

    json_t *item = json_object_get(paths, json_string_value(path));
    if (!item) {
        item = json_object();
        json_object_set_new(paths, json_string_value(path), item);
    }
    for (unsigned bit = 1; bit <= HTTP_M_PATCH; bit <<= 1)
        if (route->method & bit) {
            char method[16];
            size_t n = 0;
            for (const char *m = http_method_name(bit); *m && n + 1 < sizeof method; m++)
                method[n++] = (char)(*m | 0x20);
            method[n] = '\0';
            json_object_set(item, method, op);
        }
    json_decref(op);
    json_decref(parameters);
    json_decref(path);
}

json_t *openapi_build(const char **ret_bad)
{
    json_t *all = sources_merge(ret_bad);
    if (!all)
        return NULL;
    json_t *paths = json_object();
    for (unsigned i = 0; i < api_routes_count; i++)
        describe_route(paths, &api_routes[i], all);
    json_t *security = json_pack("{s:{s:s, s:s, s:s}, s:{s:s, s:s}}", "bearer", "type", "http", "scheme",
                                 "bearer", "bearerFormat", "JWT", "basic", "type", "http", "scheme", "basic");
    json_t *document =
        json_pack("{s:s, s:{s:s, s:s, s:s}, s:[{s:s}], s:o, s:{s:O, s:o}}", "openapi", "3.1.0", "info",
                  "title", "Pantera management API", "version", PANTERA_VERSION, "summary",
                  "Manage repositories, users, roles, tokens and settings. Each package format's own API is "
                  "served on the repository port.",
                  "servers", "url", "/", "paths", paths, "components", "schemas",
                  json_object_get(all, "schemas"), "securitySchemes", security);
    json_decref(all);
    return document;
}

/* --- the input of each handler, for the dispatcher --- */

static json_t *inputs;

/* Replaces "$ref" and "allOf" in `schema`, and below it, by what they refer to. */
static void references_resolve(json_t *schema, const json_t *schemas)
{
    const char *reference = json_string_at(json_array_get(json_object_get(schema, "allOf"), 0), "$ref"), *key;
    json_t *value;

    if (json_flag_at(schema, "x-keys-by-type")) {
        json_object_set_new(schema, "type", json_string("object"));
    } else if (reference || (reference = json_string_at(schema, "$ref"))) {
        json_t *merged = json_deep_copy(json_object_get(schemas, strrchr(reference, '/') + 1));
        check(merged != NULL);
        json_object_del(schema, "allOf");
        json_object_del(schema, "$ref");
        references_resolve(merged, schemas);
        json_object_update_recursive(merged, schema);
        json_object_update_new(schema, merged);
    }
    if (json_is_false(json_object_get(schema, "unevaluatedProperties")))
        json_object_set(schema, "additionalProperties", json_false());
    json_object_foreach (schema, key, value)
        references_resolve(value, schemas);
}

/* Releases have ignored wrong values of parameters, so those are lenient unless their schema denies it. */
static json_t *query_schema(const struct api_route *route, const json_t *entry, const json_t *all)
{
    json_t *parameters = json_array(), *properties = json_object(), *required = json_array(), *parameter;
    size_t i;

    describe_query(parameters, route, entry, all);
    json_array_foreach (parameters, i, parameter) {
        json_t *schema = json_object_get(parameter, "schema");
        if (!json_object_get(schema, "x-lenient"))
            json_object_set(schema, "x-lenient", json_true());
        if (strcmp(json_get_text(parameter, "in"), "query") == 0)
            json_object_set(properties, json_get_text(parameter, "name"), schema);
        if (json_flag_at(parameter, "required") && !json_flag_at(schema, "x-lenient"))
            json_array_append(required, json_object_get(parameter, "name"));
    }
    json_decref(parameters);
    return json_pack("{s:o, s:o}", "properties", properties, "required", required);
}

void openapi_inputs_init(void)
{
    const char *bad = NULL;
    json_t *all = sources_merge(&bad);

    inputs = json_object();
    for (const struct api_route *route = api_routes; route < api_routes + api_routes_count; route++) {
        json_t *entry = json_object_get(json_object_get(all, "handlers"), route->name);
        json_t *input = json_copy(entry), *body = json_object_get(entry, "body");
        bool is_file = strchr(json_get_text(entry, "body"), '/') != NULL;
        check(input != NULL); /* every handler needs an entry in api/schemas */
        json_object_del(input, "answers");
        json_object_set_new(input, "query", query_schema(route, entry, all));
        json_object_del(input, "body");
        if (route->method != HTTP_M_GET && !is_file)
            json_object_set_new(input, json_flag_at(entry, "form") ? "own_body" : "body",
                                body ? schema_of(body) : json_pack("{s:{}}", "properties"));
        references_resolve(input, json_object_get(all, "schemas"));
        json_object_set_new(inputs, route->name, input);
    }
    json_decref(all);
}

const json_t *openapi_input(const char *handler)
{
    return json_object_get(inputs, handler);
}

/* --- GET /openapi.json --- */

/* The first request builds the text; then all workers share it until the process ends. */
static char *document_text;

static void document_make(void)
{
    const char *bad = NULL;
    json_t *document = openapi_build(&bad);
    check(document != NULL);
    document_text = json_dumps(document, JSON_COMPACT);
    check(document_text != NULL);
    json_decref(document);
}

void openapi_get(struct http_request *req)
{
    static uv_once_t once = UV_ONCE_INIT;
    uv_once(&once, document_make);
    const char *path = public_address(req, PUBLIC_THIS_PORT).path, *text = document_text;
    if (*path)
        text = text_replace(&req->arena, text, "\"servers\":[{\"url\":\"/\"",
                            arena_printf(&req->arena, "\"servers\":[{\"url\":\"%s\"", path));
    http_reply(req, 200, "application/json", text, strlen(text));
}
