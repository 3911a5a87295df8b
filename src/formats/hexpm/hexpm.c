/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/hexpm/hexpm.c: Hex packages for mix, rebar3 and gleam: the repository, which clients read, and
 * the API, with which people publish ("Endpoints" in the specifications of hexpm).
 * Not here: proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/hexpm/hexpm.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/reach.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/suite.h"
#include "pantera/reply/warnings.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/semver.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

#define TERMS_TYPE "application/vnd.hex+erlang"
#define API "api/packages"
enum { BODY_MOST = 1 << 16 };

/* --- answers of the API: Erlang's terms for Hex clients, JSON for others --- */

static bool wants_terms(const struct http_request *req)
{
    const char *accept = http_header(req, "accept");

    return accept && strstr(accept, "+erlang");
}

/* Takes `body`. */
static const char *terms_text(struct http_request *req, json_t *body, size_t *ret_size)
{
    struct buf b;

    buf_init(&b, MIB(16));
    (void)terms_encode(&b, json_in(&req->arena, body));
    *ret_size = b.length;
    const char *text = arena_memdup(&req->arena, b.data, b.length);
    buf_free(&b);
    return text;
}

static void answer(struct http_request *req, int status, json_t *body)
{
    size_t size;

    if (!wants_terms(req)) {
        reply_done(req, status, body);
        return;
    }
    const char *text = terms_text(req, body, &size);
    reply_set_warnings(req);
    http_reply(req, status, TERMS_TYPE, text, size);
}

/* Clients show the body of other answers as it is. */
static void hexpm_error(struct http_request *req, struct reply_error *e)
{
    if (!wants_terms(req)) {
        reply_error_text(req, e);
        return;
    }
    e->type = TERMS_TYPE;
    e->body = terms_text(req, json_pack("{s:o}", "message", reply_error_message(e)), &e->size);
}

/* --- the repository --- */

/* A proxy can pass on what upstream has signed. */
static bool is_passed(const struct repo *repo)
{
    return repo->settings->upstream_signature;
}

/* The caller has checked the package, if the document is about one. */
static void passed_get(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct document_kind kind = {
        .name = "hexpm-passed", .limit = MIB(16), .audience = DOCUMENT_SHARED, .compose = document_pass
    };

    registry_document(req, repo, &(struct document){ .kind = &kind, .path = path }, reply_fail);
}

static struct document document_of(struct http_request *req, const struct document_kind *kind,
                                   const char *name, const char *variant)
{
    const char *path = arena_printf(&req->arena, "packages/%s", name);

    return (struct document){ .kind = kind, .path = path, .package = name, .variant = variant };
}

static bool name_check(struct http_request *req, const char *name)
{
    if (!hexpm_name_valid(name))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.80s' is not a valid package name", name);
    return hexpm_name_valid(name);
}

static void package_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct document d = document_of(req, &hexpm_registry, values[0], repo->settings->client_name);

    if (!name_check(req, values[0]) || !reach_admits(req, NULL, values[0], reply_fail))
        return;
    if (is_passed(repo))
        passed_get(req, repo, d.path);
    else
        registry_document(req, repo, &d, reply_fail);
}

static void key_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    if (is_passed(repo))
        passed_get(req, repo, "public_key");
    else
        suite_key_get(req, repo, SUITE_KEY_PEM);
}

/* `mix local.hex` and `mix local.rebar` download their tools from the mirror. The lists, their signatures and
 * some unversioned names change, so all of these files expire. */
static void install_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const struct file_want want = { .path = arena_printf(&req->arena, ".installs/%s", values[0]),
                                    .url_path = arena_printf(&req->arena, "installs/%s",
                                                             percent_encode(&req->arena, values[0], true)),
                                    .hidden = true,
                                    .change = FILE_EXPIRES };

    registry_file(req, repo, &want, reply_fail);
}

/* The registry does not name documentation, so it has the date of its release and no digest. */
static enum err file_locate(const struct document_source *index, const struct file_want *want,
                            struct arena *a, struct file_facts *ret, struct why *why)
{
    const char *tarball = text_without_suffix(a, want->path, ".gz");
    struct file_want release = *want;
    struct file_facts facts = { 0 };

    if (!tarball)
        return package_locate(index, want, a, ret, why);
    release.path = tarball;
    enum err e = package_locate(index, &release, a, &facts, why);
    ret->released_ms = facts.released_ms;
    return e;
}

/* "FOLDER/NAME-VERSION.SUFFIX". Names have no '-'. */
static void file_get(struct http_request *req, const struct repo *repo, const char *folder, const char *file,
                     const char *suffix)
{
    struct arena *a = &req->arena;
    size_t n = strcspn(file, "-"), length = strlen(file), tail = strlen(suffix);
    const char *name = arena_strndup(a, file, n);

    if (n + 1 + tail >= length || strcmp(file + length - tail, suffix) != 0 || !hexpm_name_valid(name)) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' is not a valid package file name", file);
        return;
    }
    const char *version = arena_strndup(a, file + n + 1, length - tail - n - 1);
    struct document index = document_of(req, &hexpm_registry, name, NULL);
    struct file_want want = { .path = arena_printf(a, "%s/%s/%s", name, version, file),
                              .package = name,
                              .version = version,
                              .url_path = arena_printf(a, "%s/%s", folder, percent_encode(a, file, false)),
                              .content_type = "application/octet-stream",
                              .index = &index,
                              .locate = file_locate };
    want.accompanies = text_without_suffix(a, want.path, ".gz");
    registry_file(req, repo, &want, reply_fail);
}

static void tarball_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    file_get(req, repo, "tarballs", values[0], ".tar");
}

static void docs_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    file_get(req, repo, "docs", values[0], ".tar.gz");
}

/* --- publishing --- */

/* mix shows the address. */
static void uploaded(struct http_request *req, const struct upload *u, const char *folder, const char *suffix)
{
    const char *version = u->release.version;
    const char *url =
        arena_printf(&req->arena, "%s/%s/%s-%s%s", u->base, folder, u->package, version, suffix);

    http_set_header(req, "Location", url);
    answer(req, 201, json_pack("{s:s, s:s, s:s}", "version", version, "url", url, "html_url", url));
}

static void published(struct http_request *req, const struct upload *u)
{
    uploaded(req, u, "tarballs", ".tar");
}

static void documented(struct http_request *req, const struct upload *u)
{
    uploaded(req, u, "docs", ".tar.gz");
}

const struct publish hexpm_upload = {
    .body = PUBLISH_FILE,
    .file_limit = MIB(256),
    .inspect = hexpm_inspect,
    .answer = published,
    .fail = reply_fail,
};

static void publish(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    package_publish(req, repo, "", &hexpm_upload);
}

static const char *file_path(struct arena *a, const char *const *values, const char *suffix)
{
    return arena_printf(a, "%s/%s/%s-%s%s", values[0], values[1], values[0], values[1], suffix);
}

/* The request's path is "NAME/VERSION". */
static enum err docs_inspect(struct upload *u, int fd, struct why *why)
{
    const char *slash = strchr(u->path, '/'),
               *name = arena_strndup(&u->arena, u->path, strcspn(u->path, "/"));

    (void)fd;
    if (!hexpm_name_valid(name) || !semver_valid(slash + 1))
        return fail(why, ERR_NOT_FOUND, "'%.150s' is not a valid package name and version", u->path);
    u->package = name;
    u->release.version = slash + 1;
    u->release.key = semver_key(&u->arena, slash + 1);
    u->release.entry = "";
    const char *path = file_path(&u->arena, (const char *const[]){ name, slash + 1 }, ".tar.gz");
    upload_put(
        u, &(struct upload_file){ .path = path, .content_type = "application/gzip", .rule = FILE_REPLACE });
    release_add_file(&u->release, &u->arena,
                     &(struct release_file){ .path = path, .size = u->file_size, .digests = *u->digests });
    return OK;
}

/* Documentation belongs to a release that exists. */
static enum err docs_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const char *path = file_path(&u->arena, (const char *const[]){ u->package, u->release.version }, ".tar");
    struct registry_stat stat;

    upload_expect(u, path, true, NULL);
    return registry_stat(w->registry, &u->arena, repo, path, &stat)
               ? fail(why, ERR_NOT_FOUND, "%.100s %.60s is not published yet", u->package, u->release.version)
               : OK;
}

static enum err docs_extend(struct upload *u, struct release *known, struct why *why)
{
    const struct release_file *docs = u->release.files;

    (void)why;
    for (unsigned i = 0; i < known->file_count; i++)
        if (strcmp(known->files[i].path, docs->path) == 0) {
            known->files[i] = *docs;
            return OK;
        }
    release_add_file(known, &u->arena, docs);
    return OK;
}

const struct publish hexpm_docs_upload = {
    .body = PUBLISH_FILE,
    .file_limit = MIB(256),
    .file_unread = true,
    .inspect = docs_inspect,
    .compare = docs_compare,
    .extend = docs_extend,
    .answer = documented,
    .fail = reply_fail,
};

static void docs_put(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_publish(req, repo, arena_printf(&req->arena, "%s/%s", values[0], values[1]), &hexpm_docs_upload);
}

/* --- changes --- */

static void docs_delete(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_remove(req, repo, file_path(&req->arena, values, ".tar.gz"), false, reply_changed);
}

static void release_delete(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_remove(req, repo, arena_printf(&req->arena, "%s/%s", values[0], values[1]), true, reply_changed);
}

struct retiring { /* the request's memory */
    struct repo_ref repo;
    const char *package, *version;
};

static void state_set(struct http_request *req, const struct retiring *r, enum release_state state,
                      const char *reason)
{
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &r->repo);

    if (repo)
        package_set_state(
            req, repo,
            &(struct package_state){
                .package = r->package, .version = r->version, .state = state, .reason = reason },
            reply_changed);
    else
        reply_fail(req, ERR_NOT_FOUND, NULL);
}

static void on_reason(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    json_t *body = e                      ? NULL
                   : size && *data == '{' ? json_read(data, size, 0, NULL)
                                          : terms_decode(data, size);
    const json_t *facts = json_in(&req->arena, body);
    const char *reason = json_string_value(json_object_get(facts, "reason"));
    const char *message = json_string_value(json_object_get(facts, "message"));

    if (reason)
        state_set(req, arg, RELEASE_YANKED,
                  arena_printf(&req->arena, "%s: %s", reason, message ? message : ""));
    else
        reply_fail_text(req, e ? e : ERR_BAD_REQUEST,
                        "to retire a release, send a map with 'reason' and 'message'");
}

static void retire(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct retiring r = { repo_ref_of(repo), values[0], values[1] };

    if (req->method == HTTP_M_DELETE)
        state_set(req, &r, RELEASE_LISTED, NULL);
    else
        http_body_collect(req, BODY_MOST, on_reason, arena_memdup(&req->arena, &r, sizeof r));
}

/* --- for people --- */

static void info_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct document d = document_of(req, &hexpm_info, values[0], wants_terms(req) ? HEXPM_TERMS : NULL);

    if (name_check(req, values[0]))
        registry_document(req, repo, &d, reply_fail);
}

static json_t *describe(const struct releases *all)
{
    return hexpm_describe(all->package, all);
}

static void found(struct http_request *req, json_t *packages, int64_t total)
{
    (void)total;
    answer(req, 200, json_incref(packages));
}

static void search(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *query = query_get(&req->arena, req->query, "search");

    (void)values;
    package_search(req, repo,
                   &(struct package_search){ .words = package_search_words(&req->arena, query ? query : ""),
                                             .limit = 100,
                                             .describe = describe,
                                             .answer = found });
}

/* mix asks for whom it can publish. */
static void user_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    answer(req, 200, json_pack("{s:s, s:[]}", "username", req->user ? req->user : "", "organizations"));
}

/* --- the format --- */

static void hexpm_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_READ, "packages/:name", package_get },
        { READ, REPO_READ, "tarballs/:file", tarball_get },
        { READ, REPO_READ, "docs/:file", docs_get },
        { READ, REPO_READ, "public_key", key_get },
        { READ, REPO_READ, "installs/...", install_get },
        { HTTP_M_POST, REPO_WRITE, "api/publish", publish },
        { HTTP_M_POST, REPO_WRITE, API "/:name/releases", publish },
        { HTTP_M_POST, REPO_WRITE, API "/:name/releases/:version/docs", docs_put },
        { HTTP_M_DELETE, REPO_DELETE, API "/:name/releases/:version/docs", docs_delete },
        { HTTP_M_POST, REPO_DELETE, API "/:name/releases/:version/retire", retire },
        { HTTP_M_DELETE, REPO_WRITE, API "/:name/releases/:version/retire", retire },
        { HTTP_M_DELETE, REPO_DELETE, API "/:name/releases/:version", release_delete },
        { READ, REPO_READ, API "/:name", info_get },
        { READ, REPO_READ, API, search },
        { HTTP_M_DELETE, REPO_DELETE, "...", format_delete_file },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

static enum err hexpm_check(const json_t *config, struct why *why)
{
    const char *name = json_string_value(json_object_get(config, "repository"));

    if (!name || name_valid(name))
        return OK;
    return fail_input(why, "repository",
                      "'repository' must be a valid Hex repository name, as configured in your clients");
}

static void hexpm_import(struct imported *m)
{
    package_import(m, &hexpm_upload);
}

static const char *const aliases[] = { "hex", NULL };

static const struct account_route account_routes[] = {
#include "src/formats/hexpm/routes.def"
    { 0 },
};

const struct notation hexpm_notation = {
    SEMVER,
    .name_example = "plug@1.3.0",
    .range_example = "1.2.3, ~> 1.2 or >= 1.2.0 and < 1.4.7",
    .signs = { { "~>", SIGN_PESSIMISTIC } },
};

/* metadata.config. A requirement is {Name, Facts}, or only the facts with the name among them. */
static void from_terms(struct package_contents *c, char *text, const char *key)
{
    const json_t *metadata = json_in(&c->arena, terms_read(text));
    json_t *one;
    size_t i;

    json_array_foreach ((json_t *)terms_get(metadata, key), i, one) {
        bool is_pair = json_is_string(json_array_get(one, 0));
        contents_depend(c, json_string_value(is_pair ? json_array_get(one, 0) : terms_get(one, "name")),
                        json_string_value(terms_get(is_pair ? json_array_get(one, 1) : one, "requirement")));
    }
    contents_fact_json(c, "description", terms_get(metadata, "description"));
    contents_fact_json(c, "licenses", terms_get(metadata, "licenses"));
    json_array_foreach ((json_t *)terms_get(metadata, "links"), i, one)
        if (json_is_string(json_array_get(one, 0)))
            contents_fact_json(c, json_string_value(json_array_get(one, 0)), json_array_get(one, 1));
}

static const struct upstream_preset presets[] = {
    { "hex", "https://repo.hex.pm", "Hex" },
    { 0 },
};

static const char *download_path(struct arena *a, const char *stored)
{
    const char *folder = text_has_suffix(stored, ".tar") ? "tarballs" : "docs";

    return arena_printf(a, "%s/%s", folder, path_file_name(stored));
}

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    return arena_printf(a, "tarballs/%s-%s.tar", package, version);
}

const struct format_clients hexpm_clients = {
    .presets = presets,
    .name_always = "^[^/.]+$",
    .index_path = "packages/{name}",
    .contents = { { "*.tar", NULL, "metadata.config", from_terms, .key = "requirements" },
                  { "*.tar", "contents.tar.gz", "", NULL, .key = NULL } },
    .purl = "hex",
    .osv = "Hex",
    .starts_with_cooldown = true,
    .pull = "mix hex.package fetch {name} {version} --repo={known_as}",
    .upstream_command = "mix hex.repo list",
    .upstream = { .indexes = { { "public_key", { "PUBLIC KEY" } }, { .path = "names" } },
                  .surplus = { "/public_key", "/names" } },
    .nexus = "hex",
    .artifactory = "Hex",
    .apis = { "hex/" },
    .has_other_urls = true,
    .migrates_from = "hex",
    .generated = ".* names versions public_key packages/* installs/*",
    .download_path = download_path,
    .version_path = version_path,
};

const char *variant_hexpm(struct arena *a, const char *path)
{
    return text_has_suffix(path, ".tar") ? "" : NULL; /* the documentation can be published again */
}

static json_t *label_from_terms(struct arena *a, const char *text, size_t size)
{
    const json_t *terms = json_in(a, terms_read(arena_strndup(a, text, size)));

    return json_pack("{s:O*, s:O*}", "name", terms_get(terms, "name"), "version",
                     terms_get(terms, "version"));
}

static const struct package_label labels[] = {
    { "*.tar", "metadata.config", label_from_terms, "name", "version" },
    { 0 },
};

const struct format hexpm_format = {
    .name = "hexpm",
    .clients = &hexpm_clients,
    .rules.avoids_redirects = true,
    .rules.identify = identify_release,
    .rules.variant = variant_hexpm,
    .rules.model = &hexpm_model,
    .rules.validate = validate_mixed_format,
    .rules.signs_again = true,
    .rules.labels = labels,
    .rules.notation = &hexpm_notation,
    .rules.version_valid = semver_valid,
    .rules.package_key = lower_case_key,
    .rules.version_key = semver_key,
    .rules.version_compare = semver_compare,
    .aliases = aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .keys = KEY_ALONE,
    .rules.token_prefix = "",
    .absent_path = "/installs/hex-1.x.csv", /* mix looks there for a newer Hex */
    .error = hexpm_error,
    .handle = hexpm_handle,
    .account_routes = account_routes,
    .check = hexpm_check,
    .import = hexpm_import,
    .import_places = true,
};
