/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/nuget.c: NuGet packages by the V3 protocol ("NuGet Server API"): paths, permissions,
 * uploads and downloads.
 * Not here: proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/nuget/nuget.h"

#include <string.h>

#include "pantera/auth/trust.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "pantera/reply.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

static void missing(struct http_request *req, const char *path)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* --- indexes and files of a package --- */

static void index_get(struct http_request *req, const struct repo *repo, const struct document_kind *kind,
                      const char *id, const char *variant)
{
    struct document d = nuget_document(&req->arena, kind, id, variant);

    registry_document(req, repo, &d, reply_fail);
}

/* "ID/VERSION/FILE", as the files are stored. */
static void file_get(struct http_request *req, const struct repo *repo, const char *id, const char *rest)
{
    struct arena *a = &req->arena;
    const char *slash = strchr(rest, '/');
    struct document index = nuget_document(a, &nuget_versions, id, NULL);
    struct file_want want = { .path = arena_printf(a, "%s/%s", id, rest),
                              .package = id,
                              .version = slash ? arena_strndup(a, rest, (size_t)(slash - rest)) : NULL,
                              .index = &index,
                              .locate = package_locate };

    if (slash && text_has_suffix(rest, ".nuspec"))
        want.accompanies = arena_printf(a, "%s/%s/%s.%s.nupkg", id, want.version, id, want.version);
    if (slash)
        registry_file(req, repo, &want, reply_fail);
    else
        missing(req, want.path);
}

/* `path` is "ID/REST" below one of the resources. */
static void package_get(struct http_request *req, const struct repo *repo, const char *resource,
                        const char *path)
{
    const char *lower = text_lower(&req->arena, path), *slash = strchr(lower, '/');
    const char *id = slash ? arena_strndup(&req->arena, lower, (size_t)(slash - lower)) : "";
    bool index = slash && strcmp(slash + 1, "index.json") == 0, content = strcmp(resource, "content") == 0;
    const char *leaf = slash && !content ? text_without_suffix(&req->arena, slash + 1, ".json") : NULL;
    const char *key = leaf ? nuget_version_key(&req->arena, leaf) : NULL;

    if (!nuget_id_valid(id) || (!index && !content && !key))
        missing(req, path);
    else if (key)
        index_get(req, repo, &nuget_leaf, id, key);
    else if (!index)
        file_get(req, repo, id, slash + 1);
    else if (content)
        index_get(req, repo, &nuget_versions, id, NULL);
    else
        index_get(req, repo, &nuget_registration, id,
                  strcmp(resource, "registrations") == 0 ? NULL : "semver1");
}

/* --- uploads and changes --- */

const struct publish nupkg_publish = {
    .body = PUBLISH_FORM,
    .file_limit = MIB(2048),
    .text_limit = KIB(64),
    .inspect = nupkg_inspect,
    .warning_header = "X-NuGet-Warning",
    .fail = reply_fail,
};

static void nuget_put(struct http_request *req, const struct repo *repo, const char *path)
{
    /* The client adds a slash to the resource's URL. */
    if (strcmp(path, "package") == 0 || strcmp(path, "package/") == 0 || !*path)
        package_publish(req, repo, path, &nupkg_publish);
    else if (strcmp(path, "symbolpackage") == 0 || strcmp(path, "symbolpackage/") == 0)
        package_publish(req, repo, path, &snupkg_publish);
    else
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "upload packages with PUT to the PackagePublish URL in index.json");
}

static void on_unlisted(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        http_reply(req, req->method == HTTP_M_POST ? 200 : 204, NULL, NULL, 0);
}

/* "package/ID/VERSION": a deleted version only leaves lists and searches, so that builds that use it go on.
 * */
static void listed_set(struct http_request *req, const struct repo *repo, const char *path, bool listed)
{
    struct arena *a = &req->arena;
    const char *id = path + strlen("package/"), *slash = strchr(id, '/');

    if (slash && nuget_version_key(a, slash + 1))
        package_set_state(req, repo,
                          &(struct package_state){ .package = arena_strndup(a, id, (size_t)(slash - id)),
                                                   .version = slash + 1,
                                                   .state = listed ? RELEASE_LISTED : RELEASE_YANKED },
                          on_unlisted);
    else
        missing(req, path);
}

static void nuget_post(struct http_request *req, const struct repo *repo, const char *path)
{
    if (strncmp(path, "package/", 8) == 0)
        listed_set(req, repo, path, true);
    else
        missing(req, path);
}

static void nuget_unlist(struct http_request *req, const struct repo *repo, const char *path)
{
    listed_set(req, repo, path, false);
}

static void nuget_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    nuget_remove(req, repo, path, false, on_unlisted);
}

/* --- the format --- */

static void nuget_get(struct http_request *req, const struct repo *repo, const char *path)
{
    static const char *const resources[] = { "content", "registrations", "registrations-semver1" };

    if (strcmp(path, "index.json") == 0 || strcmp(path, "v3/index.json") == 0) {
        nuget_service_get(req, repo);
        return;
    }
    if (strcmp(path, "query") == 0) {
        nuget_search(req, repo);
        return;
    }
    if (strncmp(path, "vulnerabilities/", strlen("vulnerabilities/")) == 0) {
        nuget_vulnerabilities_get(req, repo, path + strlen("vulnerabilities/"));
        return;
    }
    if (strncmp(path, "symbols/", strlen("symbols/")) == 0) {
        nuget_symbol_get(req, repo, path + strlen("symbols/"));
        return;
    }
    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++) {
        size_t n = strlen(resources[i]);
        if (strncmp(path, resources[i], n) == 0 && path[n] == '/') {
            package_get(req, repo, resources[i], path + n + 1);
            return;
        }
    }
    missing(req, path);
}

static void nuget_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    bool unlists = req->method == HTTP_M_DELETE && strncmp(path, "package/", strlen("package/")) == 0 &&
                   repository_kind(repo) != REPO_PROXY;
    const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, nuget_get },
        { HTTP_M_PUT, REPO_WRITE, nuget_put },
        { HTTP_M_POST, REPO_WRITE, nuget_post },
        { HTTP_M_DELETE, unlists ? REPO_YANK : REPO_DELETE, unlists ? nuget_unlist : nuget_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

/* NULL: the file is neither a package nor a symbol package. */
static const struct publish *publish_of(const char *path)
{
    const char *extension = strrchr(path, '.');

    if (extension && strcasecmp(extension, ".nupkg") == 0)
        return &nupkg_publish;
    return extension && strcasecmp(extension, ".snupkg") == 0 ? &snupkg_publish : NULL;
}

static enum err nuget_importable(const struct repo *repo, const char *path, struct why *why)
{
    (void)repo;
    return publish_of(path)
               ? OK
               : fail(why, ERR_BAD_REQUEST, "'%.200s' is not a package (.nupkg or .snupkg)", path);
}

static void nuget_import(struct imported *m)
{
    const struct publish *kind = publish_of(m->path);

    package_import(m, kind ? kind : &nupkg_publish);
}

static const char *nuget_package_key(struct arena *a, const char *package)
{
    return text_lower(a, package);
}

static int any_version_compare(const char *left, const char *right)
{
    struct arena a;

    arena_init(&a);
    const char *x = nuget_version_key(&a, left), *y = nuget_version_key(&a, right);
    int order = x && y ? nuget_version_compare(x, y) : strcmp(left, right);
    arena_release(&a);
    return order;
}

static bool any_version_valid(const char *version)
{
    struct arena a;

    arena_init(&a);
    bool valid = nuget_version_key(&a, version) != NULL;
    arena_release(&a);
    return valid;
}

/* --- trusted publishing, as the action NuGet/login asks for it. The rule decides the user --- */

static void on_exchanged(struct http_request *req, enum err e, const struct why *why,
                         const struct token_order *token)
{
    char expires[32];

    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:s, s:s, s:s}", "tokenType", "ApiKey", "apiKey", token->token, "expires",
                             clock_rfc3339(token->expires_ms, expires)));
}

static void exchange_body(struct http_request *req, const json_t *body)
{
    trust_exchange(req,
                   &(struct trust_asked){ .repository = account_route_repository(req), .format = "nuget" },
                   on_exchanged);
}

static void key_exchange(struct http_request *req, const struct repo *repo, const char *const *values)
{
    account_route_body(req, exchange_body);
}

static const struct account_route account_routes[] = {
#include "src/formats/nuget/routes.def"
    { 0 },
};

static enum err nuget_validate(const struct response *r, struct why *why)
{
    return text_has_suffix(r->path, ".nupkg") ? validate_archive(r, why) : validate_json_format(r, why);
}

static void on_label_element(void *label, const char *path, const char *text)
{
    if (strcmp(path, "package/metadata/id") == 0 || strcmp(path, "package/metadata/version") == 0)
        json_object_set_new(label, path, json_string(text));
}

static json_t *label_from_nuspec(struct arena *a, const char *text, size_t size)
{
    json_t *label = json_object();
    const struct xml_reader reader = {
        .on_close = on_label_element, .arg = label, .text_limit = size, .dialect = XML_ANY_ENCODING
    };

    (void)xml_read(text, size, &reader, &(struct why){ "" }); /* What precedes a mistake still counts. */
    return label;
}

static const struct package_label labels[] = {
    { "*.nupkg", "*.nuspec", label_from_nuspec, "package/metadata/id", "package/metadata/version" },
    { 0 },
};

const struct format nuget_format = {
    .name = "nuget",
    .clients = &nuget_clients,
    .rules.identify = identify_nuget,
    .rules.variant = variant_nuget,
    .rules.model = &nuget_model,
    .rules.validate = nuget_validate,
    .rules.labels = labels,
    .account_routes = account_routes,
    .rules.notation = &nuget_notation,
    .rules.version_valid = any_version_valid,
    .rules.version_key = nuget_version_key,
    .rules.version_compare = any_version_compare,
    .error = reply_error_reason, /* NuGet shows only the reason phrase */
    .rules.package_key = nuget_package_key,
    .keys = KEY_IN_HEADER, /* X-NuGet-ApiKey */
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .handle = nuget_handle,
    .stored_judge = nuget_stored_evaluate,
    .remove = nuget_remove,
    .importable = nuget_importable,
    .import = nuget_import,
    .import_places = true,
};
