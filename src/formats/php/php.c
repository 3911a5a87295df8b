/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/php.c: PHP packages by Composer's repository protocol ("Repositories" in its
 * documentation). Composer has no protocol for uploads: an archive with a composer.json is PUT anywhere.
 * Not here: proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/common/fields.h"
#include "src/formats/php/php.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/undated.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

/* Composer shows the reason phrase, and the "warning" of a JSON body. */
static void php_error(struct http_request *req, struct reply_error *e)
{
    reply_error_body(req, e, json_pack("{s:o}", "warning", reply_error_message(e)));
    e->reason = true;
}

/* --- metadata --- */

/* Small repositories have their packages in the root, whose fields say nothing about one package. */
static void fields_read(struct unknown_fields *u, const struct document_source *s)
{
    static const char *const known[] = { "packages",
                                         "minified",
                                         "security-advisories",
                                         "filter",
                                         "includes",
                                         "provider-includes",
                                         "providers",
                                         "providers-url",
                                         "providers-lazy-url",
                                         "providers-api",
                                         "metadata-url",
                                         "metadata-changes-url",
                                         "mirrors",
                                         "notify",
                                         "notify-batch",
                                         "search",
                                         "list",
                                         "available-packages",
                                         "available-package-patterns",
                                         NULL };

    json_fields_read(u, s, known);
}

#define METADATA                                                                                             \
    .name = "php-metadata", .limit = MIB(64), .hosted = package_hosted, .compose = php_metadata_compose,     \
    .dated = true, .parts = php_parts, .content = &metadata, .parse = php_parse, .render = php_render,       \
    .read_fields = fields_read, .find_package = package_find_any
static const struct document_kind metadata = {
    METADATA,
    PACKAGE_DATES(package_locate),
};
static const struct document_kind branch_metadata = { METADATA, .recalls = true };

/* Development versions have a document of their own. */
struct document php_metadata_of(struct arena *a, const char *package, bool dev)
{
    return (struct document){ .kind = dev ? &branch_metadata : &metadata,
                              .path = arena_printf(a, ".index/%s%s.json", package, dev ? "~dev" : ""),
                              .package = package,
                              .variant = dev ? "dev" : NULL,
                              .link = &php_metadata_link };
}

struct document php_advisories_of(struct arena *a, const char *package)
{
    static const struct document_kind advisories = { .name = "php-advisories",
                                                     .limit = MIB(64),
                                                     .hosted = package_hosted,
                                                     .compose = php_advisories_compose,
                                                     .parts = php_parts,
                                                     .content = &metadata };
    struct document d = php_metadata_of(a, package, false);

    d.version_list = arena_memdup(a, &d, sizeof d);
    d.kind = &advisories;
    return d;
}

/* "VENDOR/NAME.json" or "VENDOR/NAME~dev.json" */
static void metadata_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    const char *end = strstr(values[1], ".json"), *tilde = strstr(values[1], "~dev.json");
    const char *name = arena_printf(a, "%s/%.*s", values[0],
                                    tilde ? (int)(tilde - values[1])
                                    : end ? (int)(end - values[1])
                                          : 0,
                                    values[1]);

    if (!php_name_valid(name)) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.100s/%.100s' is not a package metadata file", values[0],
                        values[1]);
        return;
    }
    struct document d = php_metadata_of(a, name, tilde != NULL);
    registry_document(req, repo, &d, reply_fail);
}

struct root_call {
    const char *base;
    bool has_findings;
    bool must_be_complete; /* An audit can only fail if it comes to our API. */
    bool needs_upstream;   /* the repository has third-party packages, and no source covers Composer */
    const char *warning;   /* before 2.10.2, Composer prints none from the answer to an audit */
};

static void on_offers(struct http_request *req, enum err e, const struct why *why, const char *data,
                      size_t size, void *arg)
{
    const struct root_call *call = arg;
    const char *base = call->base;
    json_t *root =
        json_pack("{s:[], s:o, s:o, s:o}", "packages", "metadata-url",
                  json_sprintf("%s/p2/%%package%%.json", base), "list", json_sprintf("%s/list.json", base),
                  "search", json_sprintf("%s/search.json?q=%%query%%&type=%%type%%", base));

    (void)why; /* hosted packages stay available while upstream fails */
    if (e != ERR_NOT_FOUND)
        php_root_add_warnings(root, e ? NULL : json_in(&req->arena, json_read(data, size, 0, NULL)), base);
    bool is_unchecked = call->needs_upstream && !json_object_get(root, "security-advisories");
    /* A cached root prints no warning, but the audit's answer does. */
    if (call->has_findings || is_unchecked || call->must_be_complete)
        php_root_add_audit(root, base);
    if (is_unchecked)
        json_object_set_new(root, "warning", json_string(AUDIT_UNCHECKED));
    else if (call->warning)
        json_object_set_new(root, "warning", json_string(call->warning));
    reply_done(req, 200, root);
}

static void root_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct root_call *call = arena_alloc(&req->arena, sizeof *call);

    (void)values;
    call->base = arena_strdup(&req->arena, registry_base(req, repo));
    call->has_findings = registry_has_findings(req, repo);
    call->needs_upstream = registry_has_third_party(req, repo) && !registry_has_advisories(req, repo);
    call->must_be_complete = registry_fails_incomplete_audits(repo);
    call->warning = call->has_findings ? registry_advisories_warning(req, repo) : NULL;
    registry_document_read(req, repo, &php_offers, on_offers, call);
}

static void summary_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    registry_document(req, repo, &php_summary, reply_fail);
}

/* --- archives --- */

static void archive_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    const char *package = arena_printf(a, "%s/%s", values[0], values[1]);
    const char *version = text_replace(a, values[2], PHP_FOLDER_SLASH, "/");
    const char *normal = php_version_normal(a, version);
    struct document index = php_metadata_of(a, package, normal && php_version_is_dev(normal));
    struct file_want want = { .path = arena_printf(a, "%s/%s/%s", package, values[2], values[3]),
                              .package = package,
                              .version = version,
                              .index = &index,
                              .locate = package_locate,
                              /* In a proxy's folders, a dash can stand for the slash of a branch. */
                              .named_by_index =
                                  strncmp(version, "dev-", 4) == 0 && strchr(version + 4, '-') };

    if (php_name_valid(package))
        registry_file(req, repo, &want, reply_fail);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' is not a valid package name", package);
}

const struct publish php_publish = {
    .body = PUBLISH_FILE,
    .file_limit = MIB(2048),
    .digests = DIGEST_SHA1,
    .inspect = php_inspect,
    .extend = php_extend,
    .moves = true,
    .fail = reply_fail,
};
/* A composer.json whose `dist` is an archive elsewhere. */
const struct publish php_text_publish = {
    .body = PUBLISH_TEXT,
    .text_limit = MIB(1),
    .inspect = php_inspect,
    .extend = php_extend,
    .moves = true,
    .fail = reply_fail,
};

static void publish(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_publish(req, repo, *values, **values ? &php_publish : &php_text_publish);
}

/* "VENDOR/NAME/VERSION" */
static void version_delete(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_remove(req, repo, arena_printf(&req->arena, "%s/%s/%s", values[0], values[1], values[2]), true,
                   reply_changed);
}

/* --- search --- */

static void found(struct http_request *req, json_t *packages, int64_t total)
{
    reply_done(req, 200, json_pack("{s:O, s:I}", "results", packages, "total", (json_int_t)total));
}

static void listed(struct http_request *req, json_t *packages, int64_t total)
{
    json_t *names = json_array(), *package;
    size_t i;

    (void)total;
    json_array_foreach (packages, i, package)
        json_array_append(names, json_object_get(package, "name"));
    reply_done(req, 200, json_pack("{s:o}", "packageNames", names));
}

static void hosted_search(struct http_request *req, const struct repo *repo, const char *query,
                          unsigned limit,
                          void (*answer)(struct http_request *req, json_t *packages, int64_t total))
{
    package_search(req, repo,
                   &(struct package_search){ .words = package_search_words(&req->arena, query ? query : ""),
                                             .limit = limit,
                                             .describe = php_describe,
                                             .answer = answer });
}

static void search(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    if (repository_kind(repo) == REPO_PROXY)
        package_search_upstream(req, repo, &php_search_link);
    else
        hosted_search(req, repo, query_get(&req->arena, req->query, "q"), 50, found);
}

/* "?filter=vendor/..." with '*' for any text */
static void list(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *filter = query_get(&req->arena, req->query, "filter");

    (void)values;
    hosted_search(req, repo, text_replace(&req->arena, filter ? filter : "", "*", " "), 1000, listed);
}

/* --- the format --- */

static void php_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_READ, "packages.json", root_get },
        { READ, REPO_READ, "p2/:vendor/:file", metadata_get },
        { READ, REPO_READ, "artifacts/:vendor/:name/:version/:file", archive_get },
        { READ, REPO_READ, ":vendor/:name/:version/...", archive_get },
        { READ, REPO_READ, "search.json", search },
        { READ, REPO_READ, "list.json", list },
        { READ, REPO_READ, PHP_SUMMARY_PATH, summary_get },
        { HTTP_M_POST, REPO_READ, PHP_AUDIT_PATH, php_audit },
        { HTTP_M_PUT, REPO_WRITE, "...", publish },
        { HTTP_M_DELETE, REPO_DELETE, ":vendor/:name/:version", version_delete },
        { HTTP_M_DELETE, REPO_DELETE, "...", format_delete_file },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

static void php_import(struct imported *m)
{
    package_import(m, text_has_suffix(m->path, ".json") ? &php_text_publish : &php_publish);
}

static const char *const php_aliases[] = { "composer", NULL };

static bool any_version_valid(const char *version)
{
    struct arena a;

    arena_init(&a);
    bool valid = php_version_normal(&a, version) != NULL;
    arena_release(&a);
    return valid;
}

const struct notation php_notation = {
    .name_example = "monolog/monolog:1.3.0",
    .range_example = "1.2.3, ^1.2, 1.2.*, dev-main or >=1.2 <1.4.7",
    .characters = ".-_+/",
    .optional_v = true,
    .signs = { { "^", SIGN_CARET }, { "~", SIGN_PESSIMISTIC }, { "<>", SIGN_NOT } },
    .lowest = "-dev",
    .less_is_lowest = true,
    .least_is_lowest = true,
};

const struct format_clients php_clients = {
    .name_always = NAME_TWO_SEGMENTS,
    .name_seldom = NAME_WITH_VERSION,
    .index_path = "p2/{name}.json",
    .contents = { { "*.zip", NULL, "composer.json", contents_from_json, .key = "require" } },
    .purl = "composer",
    .osv = "Packagist",
    .starts_with_cooldown = true,
    .purl_separator = "/",
    .pull = "composer require {name}:{version}",
    .upstream_command = "composer config --global --list | grep '^.repositories.*url'",
    .upstream = { .indexes = { { "packages.json",
                                 { "\"packages\"", "\"metadata-url\"", "\"providers", "\"includes\"" } } },
                  .surplus = { "/packages.json" } },
    .nexus = "composer",
    .artifactory = "Composer",
    .apis = { "composer/" },
    .migrates_from = "composer",
    .generated = ".* packages.json p/* p2/*",
};

/* A root that only says where the packages are is short, and must not be taken for an error message. */
static enum err php_validate(const struct response *r, struct why *why)
{
    const json_t *root = r->arena && r->text_size < KIB(1)
                             ? json_in(r->arena, json_read(r->text, r->text_size, 0, NULL))
                             : NULL;

    return json_string_at(root, "metadata-url") ? OK : validate_json_format(r, why);
}

const struct format php_format = {
    .name = "php",
    .clients = &php_clients,
    .rules.identify = identify_php,
    .rules.variant = variant_php,
    .rules.model = &php_model,
    .rules.validate = php_validate,
    .rules.notation = &php_notation,
    .rules.version_valid = any_version_valid,
    .rules.package_key = lower_case_key,
    .rules.version_key = php_version_normal,
    .rules.version_compare = php_version_compare,
    .aliases = php_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .error = php_error,
    .handle = php_handle,
    .import = php_import,
    .import_digests = DIGEST_SHA1,
    .import_places = true,
};
