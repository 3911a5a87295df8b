/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/cargo/cargo.c: Rust crates by the sparse registry protocol ("The Cargo Book", registry index
 * and registry web API).
 * Not here: uploads, proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/cargo/cargo.h"

#include <ctype.h>
#include <string.h>

#include "pantera/auth/trust.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/packages/undated.h"
#include "pantera/parse/span.h"
#include "pantera/reply.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/semver.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

#define CRATE_BYTES MIB(256)
#define API "api/v1/crates"

/* --- answers --- */

/* cargo shows the details of errors only in this form. */
static void cargo_error(struct http_request *req, struct reply_error *e)
{
    reply_error_body(req, e, json_pack("{s:[{s:o}]}", "errors", "detail", reply_error_message(e)));
}

/* --- the index --- */

static enum err crate_locate(const struct document_source *index, const struct file_want *want,
                             struct arena *a, struct file_facts *ret, struct why *why);

static const struct document_kind crate_index = {
    PACKAGE_INDEX("cargo-index", MIB(32)),
    .parse = crate_lines_parse,
    .render = crate_lines_render,
    PACKAGE_DATES(crate_locate),
};

/* "1", "2", "3/a", "ab/cd": the folder of a crate in the index. */
static const char *index_folder(struct arena *a, const char *name)
{
    size_t n = strlen(name);

    return n < 3    ? arena_printf(a, "%zu", n)
           : n == 3 ? arena_printf(a, "3/%c", *name)
                    : arena_printf(a, "%.2s/%.2s", name, name + 2);
}

const char *crate_index_path(struct arena *a, const char *name)
{
    const char *lower = text_lower(a, name);

    return arena_printf(a, "%s/%s", index_folder(a, lower), lower);
}

/* The URLs of a group's proxies, one a line; see crate_lines_render. */
static const char *upstreams_of(struct http_request *req, const struct repo *repo)
{
    struct arena *a = &req->arena;
    const struct repo **proxy = registry_members(worker_of(req)->registry, a, repo, REPO_PROXY);
    struct strbuf text = strbuf_in(a);
    const json_t *remote;
    size_t i;

    for (; *proxy; proxy++)
        json_array_foreach ((*proxy)->settings->remotes, i, remote)
            strbuf_printf(&text, "%s\n", json_string_value(json_object_get(remote, "url")));
    return text.text;
}

static struct document index_document(struct arena *a, const char *name)
{
    const char *path = crate_index_path(a, name);

    return (struct document){ .kind = &crate_index,
                              .path = arena_printf(a, ".index/%s", path),
                              .package = crate_key(a, name),
                              .url_path = path };
}

/* With auth-required, cargo sends its token with each request for the index or a crate. */
static void config_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    const char *base = registry_base(req, repo);
    const struct principal *anyone = auth_anonymous(worker_of(req)->auth);
    bool sign_in = !anyone || !may_repo(anyone, repo->name, REPO_READ);

    reply_done(req, 200,
               json_pack("{s:o, s:s, s:b}", "dl", json_sprintf("%s/api/v1/crates", base), "api", base,
                         "auth-required", sign_in));
}

static void index_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *path = *values, *name = path_file_name(path);
    struct document d;

    if (!crate_name_valid(name) || strcmp(crate_index_path(&req->arena, name), path) != 0) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found in the index", path);
    } else {
        d = index_document(&req->arena, name);
        if (repository_kind(repo) == REPO_GROUP)
            d.variant = upstreams_of(req, repo);
        registry_document(req, repo, &d, reply_fail);
    }
}

/* --- files: upstream's config.json says where they are --- */

static const struct document_kind config_kind = { .name = "cargo-config",
                                                  .limit = KIB(64),
                                                  .compose = document_pass };
DOCUMENT_NAMED(config_kind);

/* Fills in the markers of `dl`. */
static const char *download_url(struct arena *a, const char *dl, const struct file_want *want,
                                const struct digest_values *digests)
{
    const char *file = strrchr(want->path, '/') + 1;
    const char *name = arena_strndup(a, file, strlen(file) - strlen(want->version) - strlen("-.crate"));
    char hex[65];

    if (!strchr(dl, '{'))
        return arena_printf(a, "%s/%s/%s/download", dl, name, want->version);
    hex_encode(digests->sha256, 32, hex);
    dl = text_replace(a, dl, "{crate}", name);
    dl = text_replace(a, dl, "{version}", want->version);
    dl = text_replace(a, dl, "{prefix}", index_folder(a, name));
    dl = text_replace(a, dl, "{lowerprefix}", index_folder(a, text_lower(a, name)));
    return text_replace(a, dl, "{sha256-checksum}", hex);
}

static const struct document upstream_config = {
    .kind = &config_kind, .path = ".index/config.json", .url_path = "config.json", .per_remote = true
};

static enum err crate_locate(const struct document_source *index, const struct file_want *want,
                             struct arena *a, struct file_facts *ret, struct why *why)
{
    if (want->index->kind != &config_kind) {
        enum err e = package_locate(index, want, a, ret, why);
        ret->next = &upstream_config;
        return e;
    }
    json_t *json = json_read(index->data, index->size, 0, NULL);
    const char *dl = json_string_value(json_object_get(json, "dl"));
    ret->url = dl ? download_url(a, arena_strdup(a, dl), want, &ret->digests) : NULL;
    json_decref(json);
    return ret->url ? OK : fail(why, ERR_UPSTREAM, "the upstream config.json has no download URL for crates");
}

static void crate_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    const char *name = values[0], *version = values[1];

    if (!crate_name_valid(name)) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.80s' is not a valid crate name", name);
        return;
    }
    const char *key = crate_key(a, name);
    const char *path = arena_printf(a, "%s/%s/%s-%s.crate", key, version, name, version);
    struct document index = index_document(a, name);
    struct file_want want = { .path = path,
                              .package = key,
                              .version = version,
                              .content_type = "application/gzip",
                              .index = &index,
                              .locate = crate_locate };

    registry_file(req, repo, &want, reply_fail);
}

/* --- the web API --- */

static void published(struct http_request *req, const struct upload *u)
{
    json_t *others = req->warnings ? json_incref(req->warnings) : json_array();

    (void)u;
    req->warnings = NULL; /* reply_done would replace cargo's object with a list */
    reply_done(req, 200,
               json_pack("{s:{s:[], s:[], s:o}}", "warnings", "invalid_categories", "invalid_badges", "other",
                         others));
}

const struct publish crate_publish = {
    .body = PUBLISH_FRAMES,
    .file_limit = CRATE_BYTES,
    .text_limit = MIB(4),
    .inspect = crate_inspect,
    .answer = published,
    .fail = reply_fail,
};

static void on_changed(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:b}", "ok", 1));
}

static void publish(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    package_publish(req, repo, "", &crate_publish);
}

static void yank(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const struct package_state s = { .package = values[0],
                                     .version = values[1],
                                     .state =
                                         req->method == HTTP_M_DELETE ? RELEASE_YANKED : RELEASE_LISTED };

    package_set_state(req, repo, &s, on_changed);
}

static void owners(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    reply_fail_text(
        req, ERR_BAD_REQUEST,
        "crate owners are not supported; roles control who can publish to '%s', so ask an administrator",
        repo->name);
}

static void file_delete(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_remove(req, repo, *values, false, on_changed);
}

/* --- search --- */

static void found(struct http_request *req, json_t *crates, int64_t total)
{
    reply_done(req, 200, json_pack("{s:O, s:{s:I}}", "crates", crates, "meta", "total", (json_int_t)total));
}

static const char *search_find(const struct document_source *root, const struct document *query,
                               struct arena *a)
{
    const json_t *config = json_in(a, json_read(root->data, root->size, 0, NULL));
    const char *api = json_string_value(json_object_get(config, "api"));

    return api ? arena_printf(a, "%s/" API "?%s", api, query->url_path) : NULL;
}

static void search(struct http_request *req, const struct repo *repo, const char *const *values)
{
    static const struct document_link upstream = { &upstream_config, search_find };
    struct arena *a = &req->arena;
    const char *query = query_get(a, req->query, "q");

    (void)values;
    if (repository_kind(repo) == REPO_PROXY) {
        package_search_upstream(req, repo, &upstream);
        return;
    }
    package_search(req, repo,
                   &(struct package_search){
                       .words = package_search_words(a, query ? query : ""),
                       .limit = query_number(a, req->query, "per_page", 10, 100),
                       .describe = crate_describe,
                       .answer = found,
                   });
}

/* --- sign-in --- */

/* `cargo login` shows this page's address and asks for a token. */
static void login_page(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *text = arena_printf(&req->arena,
                                    "You are signed in as %s. Create a token for cargo:\n\n"
                                    "    pantera login\n"
                                    "    pantera token create cargo\n\n"
                                    "Then pass the token to cargo login.\n",
                                    req->user ? req->user : "nobody");

    (void)repo, (void)values;
    http_reply(req, 200, "text/plain; charset=utf-8", text, strlen(text));
}

static void cargo_refused(struct http_request *req, enum err e)
{
    static const char config[] = "/index/config.json";
    size_t n = strlen(req->target), tail = sizeof config - 1;

    if (e != ERR_UNAUTHORIZED)
        return;
    if (n <= tail || strcmp(req->target + n - tail, config) != 0)
        return;
    req->base = arena_strndup(&req->arena, req->target, n - tail);
    http_set_header(req, "WWW-Authenticate",
                    arena_printf(&req->arena, "Cargo login_url=\"%s/me\"", registry_base(req, NULL)));
}

/* --- the format --- */

static void cargo_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_READ, "index/config.json", config_get },
        { READ, REPO_READ, "index/...", index_get },
        { READ, REPO_READ, API, search },
        { READ, REPO_READ, API "/:crate/:version/download", crate_get },
        { HTTP_M_PUT, REPO_WRITE, API "/new", publish },
        { HTTP_M_DELETE, REPO_YANK, API "/:crate/:version/yank", yank },
        { HTTP_M_PUT, REPO_WRITE, API "/:crate/:version/unyank", yank },
        { READ | HTTP_M_PUT | HTTP_M_DELETE, REPO_READ, API "/:crate/owners", owners },
        { HTTP_M_DELETE, REPO_DELETE, "...", file_delete },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

static void cargo_import(struct imported *m)
{
    package_import(m, &crate_publish);
}

static enum err cargo_check(const json_t *config, struct why *why)
{
    const char *address = json_string_value(json_object_get(config, "default_registry"));

    if (!address || (url_after_scheme(address) && strncmp(address, "registry+", 9) != 0))
        return OK;
    return fail_input(why, "default_registry",
                      "'default_registry' must be an index URL, as it appears after 'registry+' in the "
                      "'source' field of Cargo.lock");
}

/* --- trusted publishing, as the action rust-lang/crates-io-auth-action asks for it --- */

/* Its audience is the repository's URL without the scheme. */
static const char *audience_host(struct arena *a, const char *audience)
{
    return url_after_scheme(audience) ? audience : arena_strndup(a, audience, strcspn(audience, ":/"));
}

static void on_exchanged(struct http_request *req, enum err e, const struct why *why,
                         const struct token_order *token)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:s}", "token", token->token));
}

static void exchange_body(struct http_request *req, const json_t *body)
{
    struct trust_asked asked = { .token = json_get_text(body, "jwt"),
                                 .repository = account_route_repository(req),
                                 .format = "cargo",
                                 .audience_host = audience_host };

    trust_exchange(req, &asked, on_exchanged);
}

static void token_exchange(struct http_request *req, const struct repo *repo, const char *const *values)
{
    account_route_body(req, exchange_body);
}

static void on_returned(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 204, NULL);
}

static void token_return(struct http_request *req, const struct repo *repo, const char *const *values)
{
    trust_end(req, NULL, on_returned);
}

static const struct account_route account_routes[] = {
#include "src/formats/cargo/routes.def"
    { 0 },
};

const struct notation cargo_notation = {
    SEMVER,
    .name_example = "serde@1.3.0",
    .range_example = "1.2.3, ^1.2, 1.* or >=1.2, <1.4.7",
    .short_is_prefix = true,
    .signs = { { "^", SIGN_CARET }, { "~", SIGN_TILDE } },
    .declared_sign = "^",
};

/* Nexus has the index at the root of the repository: "1/a", "3/a/abc", "se/rd/serde". */
static const char *cargo_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *values[FORMAT_PATH_VALUES];
    size_t first = strcspn(path, "/");

    if (format_path_fits(&req->arena, "crates/...", path, values))
        return arena_printf(&req->arena, "api/v1/%s", path);
    if (format_path_fits(&req->arena, "v1/crates/...", path, values))
        return arena_printf(&req->arena, "api/%s", path);
    if (req->method != HTTP_M_DELETE && (strcmp(path, "config.json") == 0 || (path[first] && first <= 2)))
        return arena_printf(&req->arena, "index/%s", path);
    return path;
}

static enum err cargo_validate(const struct response *r, struct why *why)
{
    const char *last = r->body.kind == &crate_index ? strrchr(r->text, '\n') : NULL;
    struct span value;

    /* The parser skips bad lines, so it does not notice that the last one is cut off. */
    if (last && last[1] == '{' && !span_read(last, strlen(last), &value))
        return response_reject(r, "its last line is truncated", why);
    return validate_json_format(r, why);
}

/* Only the file's name has the crate's own spelling. */
static const char *download_path(struct arena *a, const char *stored)
{
    const char *values[FORMAT_PATH_VALUES];

    if (!format_path_fits(a, ":key/:version/:file", stored, values))
        return NULL;
    const char *name = text_without_suffix(a, values[2], arena_printf(a, "-%s.crate", values[1]));
    return name ? arena_printf(a, API "/%s/%s/download", name, values[1]) : NULL;
}

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    return arena_printf(a, API "/%s/%s/download", package, version);
}

const struct format_clients cargo_clients = {
    .name_always = "^[^/.]+$",
    .suffixes = { ".crate" },
    .index_path = "index/{name}",
    .index_name = crate_index_path,
    .contents = { { "*.crate", NULL, "Cargo.toml", contents_from_toml, .key = "dependencies" } },
    .purl = "cargo",
    .osv = "crates",
    .osv_is_partial = true,
    .starts_with_cooldown = true,
    .purl_separator = "/",
    .pull = "cargo add {name}@{version} --registry {word}{if_own}\ncargo add {name}@{version}{if_foreign}",
    .upstream_command = "grep -o '^[^#]*sparse+http[^\"]*' \"${CARGO_HOME:-$HOME/.cargo}/config.toml\"",
    .upstream = { .indexes = { { "config.json", { "\"dl\"" } } },
                  .usual_end = "/index",
                  .surplus = { "/config.json" } },
    .nexus = "cargo",
    .artifactory = "Cargo",
    .apis = { "cargo/" },
    .foreign_path = cargo_foreign_path,
    .has_other_urls = true,
    .plain_uploads = { ".crate" },
    .generated = ".* index/* *.json [123]/* [!/][!/]/[!/][!/]/*",
    .download_path = download_path,
    .version_path = version_path,
};

const struct format cargo_format = {
    .name = "cargo",
    .clients = &cargo_clients,
    .rules.identify = identify_cargo,
    .rules.variant = variant_single,
    .rules.model = &cargo_model,
    .rules.validate = cargo_validate,
    .rules.notation = &cargo_notation,
    .rules.version_valid = semver_valid,
    .rules.version_key = semver_key,
    .rules.version_compare = semver_compare,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .rules.package_key = crate_key,
    .keys = KEY_ALONE,
    .rules.token_prefix = "",
    .error = cargo_error,
    .handle = cargo_handle,
    .account_routes = account_routes,
    .check = cargo_check,
    .refused = cargo_refused,
    .import = cargo_import,
    .import_places = true,
};
