/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/terraform/terraform.c: providers and modules for Terraform and OpenTofu: paths, permissions and
 * answers. Clients send credentials only for lists, so answers have signed URLs for everything else.
 * Not here: proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/terraform/terraform.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/sign.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/semver.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"
#include "src/formats/terraform/top_folder.h"

enum { URL_SECONDS = 3600 }; /* a client can load other providers before it comes to this one */

static void missing(struct http_request *req, const char *path)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* Registries ignore the case of a module's name. So a hosted module answers for every spelling, and no
 * upstream is asked about it. Other names stay as the client wrote them. */
static const char *hosted_spelling(struct http_request *req, const struct repo *repo, const char *package)
{
    struct registry *r = worker_of(req)->registry;
    const char *other = NULL;

    if (!terraform_is_module(package))
        return package;
    for (const struct repo **hosted = registry_members(r, &req->arena, repo, REPO_LOCAL); *hosted; hosted++) {
        const char *spelling = registry_spelling(r, &req->arena, *hosted, package);
        if (spelling && strcmp(spelling, package) == 0)
            return package;
        other = other ? other : spelling;
    }
    return other ? other : package;
}

static bool path_read(struct http_request *req, const struct repo *repo, const char *path,
                      struct terraform_path *ret)
{
    if (!terraform_path_parse(&req->arena, path, ret))
        return false;
    ret->package = hosted_spelling(req, repo, ret->package);
    return true;
}

/* --- service discovery ("Remote Service Discovery"): which repository answers for a host name --- */

static void services_reply(struct http_request *req, const char *base)
{
    reply_json(req, 200,
               json_pack("{s:o, s:o}", "providers.v1", json_sprintf("%s/v1/providers/", base), "modules.v1",
                         json_sprintf("%s/v1/modules/", base)));
}

/* For proxies, which know the repository's URL. */
static void services_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    services_reply(req, "..");
}

struct host_search {
    struct http_request *req;
    const struct repo *found;
};

static void host_compare(const char *name, const char *type, void *arg)
{
    struct host_search *s = arg;
    const struct repo *repo = !s->found && strncmp(type, "terraform", 9) == 0
                                  ? registry_repo(worker_of(s->req)->registry, name)
                                  : NULL;
    const char *host = repo ? repo->settings->host : NULL;

    if (host && strcasecmp(host, s->req->host) == 0 && may_see(s->req->principal, name))
        s->found = repo;
}

static void root_handle(struct http_request *req, const char *base, const char *path)
{
    struct host_search s = { .req = req };

    (void)base;
    if (strcmp(path, "terraform.json") != 0) {
        missing(req, path);
        return;
    }
    registry_each(worker_of(req)->registry, host_compare, &s);
    if (s.found)
        services_reply(req, registry_base(req, s.found));
    else if (!req->user)
        reply_fail_text(req, ERR_UNAUTHORIZED, "Authentication required");
    else
        reply_fail_text(
            req, ERR_NOT_FOUND,
            "no terraform repository that you can access has \"host\": \"%.100s\" in its configuration",
            req->host);
}

/* --- the archives of a version --- */

struct asked {
    struct repo_ref repo;
    struct terraform_path path;
    const char *platform; /* "linux_amd64", of a provider */
    const char *below;    /* of a mirror: "mirror/HOST/" */
    void (*answer)(struct http_request *req, const struct repo *repo, const struct asked *asked,
                   const json_t *archives, const char *key);
};

static void on_archives(struct http_request *req, enum err e, const struct why *why, const char *data,
                        size_t size, void *arg)
{
    const struct asked *asked = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &asked->repo);

    if (e || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    const json_t *found = json_in(&req->arena, json_read(data, size, 0, NULL));
    asked->answer(req, repo, asked, json_object_get(found, "archives"),
                  json_string_value(json_object_get(found, "key")));
}

/* `from`: the repository that has the archives, `repo` or a member of it. */
static void archives_read(struct http_request *req, const struct repo *repo, const struct repo *from,
                          const struct asked *asked)
{
    struct document d =
        terraform_document(&req->arena, asked->platform ? &terraform_signed_archives : &terraform_archives,
                           asked->path.package, asked->path.version);
    struct asked *kept = arena_memdup(&req->arena, asked, sizeof *asked);

    kept->repo = repo_ref_of(repo);
    registry_document_read(req, from, &d, on_archives, kept);
}

/* A URL that works without credentials, relative to that of the request. */
static const char *open_url(struct http_request *req, const struct repo *repo, const char *path)
{
    const struct principal *user = req->principal;
    struct arena *a = &req->arena;
    const char *url = user->anonymous
                          ? percent_encode(a, path, true)
                          : registry_signed_url(req, repo, HTTP_M_GET | HTTP_M_HEAD, path, URL_SECONDS) +
                                strlen(registry_base(req, repo)) + 1;
    struct strbuf relative = strbuf_in(a);

    for (const char *at = req->target + strlen(req->base) + 1; (at = strchr(at, '/')); at++)
        strbuf_puts(&relative, "../");
    strbuf_puts(&relative, url);
    return relative.text;
}

/* "packages": the hashes of all platforms, for lock files. Clients refuse an unknown size. NULL: one is
 * unknown. */
static json_t *packages_of(const json_t *archives)
{
    json_t *packages = json_object(), *archive;
    const char *platform;

    json_object_foreach ((json_t *)archives, platform, archive) {
        if (json_integer_value(json_object_get(archive, "size")) <= 0) {
            json_decref(packages);
            return NULL;
        }
        json_object_set_new(packages, platform,
                            json_pack("{s:O, s:O}", "hashes", json_object_get(archive, "hashes"),
                                      "package_size", json_object_get(archive, "size")));
    }
    return packages;
}

static void provider_answer(struct http_request *req, const struct repo *repo, const struct asked *asked,
                            const json_t *archives, const char *key)
{
    struct arena *a = &req->arena;
    const json_t *archive = json_object_get(archives, asked->platform);
    const char *path = json_get_text(archive, "path"), *id = signer_newest(worker_of(req), a, repo->id);
    struct strbuf platforms = strbuf_in(a);
    const char *name;
    size_t os = strcspn(asked->platform, "_"), length = strlen(id);
    json_t *other;

    if (!*path) {
        reply_fail_text(req, ERR_NOT_FOUND, "%.150s %.60s has no archive for %.60s", asked->path.package,
                        asked->path.version, asked->platform);
        return;
    }
    strbuf_puts(&platforms, asked->platform);
    json_object_foreach ((json_t *)archives, name, other)
        if (strcmp(name, asked->platform) != 0 && platforms.length + strlen(name) < LIMIT_PATH_SEGMENT)
            strbuf_printf(&platforms, ",%s", name);
    const char *sums = arena_printf(a, "v1/%s/%s/sums/%s/SHA256SUMS", asked->path.package,
                                    asked->path.version, platforms.text);
    json_t *keys =
        json_pack("[{s:s, s:s}]", "key_id", length > 16 ? id + length - 16 : id, "ascii_armor", key);
    reply_json(req, 200,
               json_pack("{s:O*, s:s%, s:s, s:s, s:s, s:s, s:s, s:s, s:{s:o}, s:o*}", "protocols",
                         json_object_get(archive, "protocols"), "os", asked->platform, os, "arch",
                         asked->platform + os + 1, "filename", strrchr(path, '/') + 1, "download_url",
                         open_url(req, repo, path), "shasums_url", open_url(req, repo, sums),
                         "shasums_signature_url", open_url(req, repo, arena_printf(a, "%s.sig", sums)),
                         "shasum", json_get_text(archive, "shasum"), "signing_keys", "gpg_public_keys", keys,
                         "packages", packages_of(archives)));
}

static struct file_want archive_want(struct arena *a, const struct terraform_path *p, const char *path)
{
    const struct document index = terraform_document(a, &terraform_archives, p->package, p->version);

    return (struct file_want){ .path = path,
                               .package = p->package,
                               .version = p->version,
                               .index = arena_memdup(a, &index, sizeof index),
                               .locate = terraform_locate };
}

/* OpenTofu reads the body, Terraform the header. */
static void location_reply(struct http_request *req, const char *location)
{
    http_set_header(req, "X-Terraform-Get", location);
    reply_json(req, 200, json_pack("{s:s}", "location", location));
}

struct module_archive { /* the request's memory */
    const char *path, *folder;
    const char *url;    /* of the archive at this server */
    const char *origin; /* the address that upstream has given */
};

static void archive_reply(struct http_request *req, const struct module_archive *m, const char *folder)
{
    const char *query = m->url + strcspn(m->url, "?");

    location_reply(req, arena_printf(&req->arena, "%.*s%s%s", (int)(query - m->url), m->url, folder, query));
}

/* GitHub has no public archive of a private repository, but the client may be able to clone it. */
static void archive_failed(struct http_request *req, enum err e, const struct why *why)
{
    const struct module_archive *m = req->context;

    if (e == ERR_NOT_FOUND && strncmp(m->origin, "git::", strlen("git::")) == 0)
        location_reply(req, m->origin);
    else
        reply_fail(req, e, why);
}

static void on_top_folder(struct http_request *req, enum err e, const struct why *why, const char *name)
{
    const struct module_archive *m = req->context;

    if (e)
        reply_fail(req, e, why);
    else
        archive_reply(req, m, arena_printf(&req->arena, "//%s%s", name, m->folder + strlen(ANY_TOP_FOLDER)));
}

static bool on_archive_stored(struct http_request *req, const struct repo *member)
{
    top_folder_find(req, member, ((const struct module_archive *)req->context)->path, on_top_folder);
    return true;
}

static void module_answer(struct http_request *req, const struct repo *repo, const struct asked *asked,
                          const json_t *archives, const char *key)
{
    const json_t *archive = json_object_get(archives, "");
    struct module_archive *m = req->context = arena_alloc(&req->arena, sizeof *m);

    (void)key;
    m->path = json_get_text(archive, "path");
    m->folder = json_get_text(archive, "folder");
    m->origin = json_get_text(archive, "location");
    m->url = *m->path ? open_url(req, repo, m->path) : NULL;
    if (m->url && strncmp(m->folder, ANY_TOP_FOLDER, strlen(ANY_TOP_FOLDER)) == 0) {
        struct file_want want = archive_want(&req->arena, &asked->path, m->path);
        want.here = on_archive_stored;
        registry_file(req, repo, &want, archive_failed);
    } else if (m->url) {
        archive_reply(req, m, m->folder);
    } else if (*m->origin) {
        location_reply(req, m->origin);
    } else {
        reply_fail_text(req, ERR_UPSTREAM, "the upstream provides no download URL for %.150s %.60s",
                        asked->path.package, asked->path.version);
    }
}

/* --- the registry protocols: "PACKAGE/versions", "PACKAGE/VERSION/download/…" --- */

static void document_get(struct http_request *req, const struct repo *repo, const struct document_kind *kind,
                         const char *package, const char *variant)
{
    struct document d = terraform_document(&req->arena, kind, package, variant);

    registry_document(req, repo, &d, reply_fail);
}

static void registry_protocol(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    struct asked asked = { .answer = module_answer };
    const struct terraform_path *p = &asked.path;
    bool good = path_read(req, repo, *values, &asked.path), module = good && terraform_is_module(*values);
    const char *slash = good ? strrchr(p->rest, '/') : NULL;

    if (good && strcmp(p->version, "versions") == 0 && !*p->rest) {
        document_get(req, repo, &terraform_versions, p->package, NULL);
    } else if (module && strcmp(p->rest, "download") == 0) {
        archives_read(req, repo, repo, &asked);
    } else if (!module && slash && strncmp(p->rest, "download/", 9) == 0) {
        asked.platform = text_replace(a, p->rest + strlen("download/"), "/", "_");
        asked.answer = provider_answer;
        archives_read(req, repo, repo, &asked);
    } else if (!module && slash && strncmp(p->rest, "sums/", 5) == 0) {
        document_get(req, repo, strcmp(slash, "/SHA256SUMS") == 0 ? &terraform_sums : &terraform_signature,
                     p->package,
                     arena_printf(a, "%s%.*s", p->version, (int)(slash - p->rest - 4), p->rest + 4));
    } else {
        missing(req, *values);
    }
}

/* --- archives --- */

static void file_get(struct http_request *req, const struct repo *repo, const struct terraform_path *p)
{
    const char *path = arena_printf(&req->arena, "%s/%s/%s", p->package, p->version, p->rest);
    const struct file_want want = archive_want(&req->arena, p, path);

    registry_file(req, repo, &want, reply_fail);
}

static void archive_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct terraform_path p;

    if (path_read(req, repo, *values, &p) && *p.rest)
        file_get(req, repo, &p);
    else
        missing(req, *values);
}

/* --- network mirror ("Provider Network Mirror Protocol"): providers of other hosts --- */

static bool is_at(struct arena *a, const struct repo *proxy, const char *host)
{
    const json_t *remote;
    size_t i;

    json_array_foreach (proxy->settings->remotes, i, remote)
        if (strcasecmp(url_parts(a, json_get_text(remote, "url")).authority, host) == 0)
            return true;
    return false;
}

/* Two registries can have different providers of one name. So a group answers with the proxy of the host that
 * the client names, if it has one and may ask it about this package. */
static const struct repo *mirror_of(struct http_request *req, const struct repo *repo, const char *host,
                                    const char *package)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo **proxy = registry_members(r, &req->arena, repo, REPO_PROXY);
    bool ours = repository_kind(repo) != REPO_GROUP;

    if (!ours)
        registry_private_names(r, repo, &package, 1, &ours);
    for (; !ours && *proxy; proxy++)
        if (is_at(&req->arena, *proxy, host) && registry_asks_upstream(r, &req->arena, *proxy, package, NULL))
            return *proxy;
    return repo;
}

static void mirror_answer(struct http_request *req, const struct repo *repo, const struct asked *asked,
                          const json_t *archives, const char *key)
{
    json_t *list = json_object(), *archive;
    const char *platform;

    (void)key;
    json_object_foreach ((json_t *)archives, platform, archive) {
        const char *path = strchr(json_get_text(archive, "path"), '/') + 1;
        const char *url = open_url(req, repo, arena_printf(&req->arena, "%s%s", asked->below, path));
        json_object_set_new(
            list, platform,
            json_pack("{s:s, s:O}", "url", url, "hashes", json_object_get(archive, "hashes")));
    }
    reply_json(req, 200, json_pack("{s:o}", "archives", list));
}

/* "mirror/HOST/NAMESPACE/TYPE/" and "index.json", "VERSION.json" or "VERSION/FILE" */
static void mirror_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    struct asked asked = { .below = arena_printf(a, "mirror/%s/", values[0]), .answer = mirror_answer };
    struct terraform_path *p = &asked.path;
    bool good = terraform_path_parse(a, arena_printf(a, "providers/%s", values[1]), p);
    const struct repo *from = good ? mirror_of(req, repo, values[0], p->package) : NULL;
    size_t end = good ? strlen(p->version) : 0;

    if (good && *p->rest) {
        file_get(req, from, p);
    } else if (good && strcmp(p->version, "index.json") == 0) {
        document_get(req, from, &terraform_mirror_versions, p->package, NULL);
    } else if (end > 5 && strcmp(p->version + end - 5, ".json") == 0) {
        p->version = arena_strndup(a, p->version, end - 5);
        archives_read(req, repo, from, &asked);
    } else {
        missing(req, values[1]);
    }
}

/* --- changes --- */

const struct publish terraform_publish = {
    .body = PUBLISH_FILE,
    .file_limit = MIB(2048),
    .inspect = terraform_inspect,
    .fail = reply_fail,
};

static void publish(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *path = *values;
    struct terraform_path p;

    if (path_read(req, repo, path, &p)) /* a module keeps the spelling of its first upload */
        path = arena_printf(&req->arena, "%s%s", p.package, path + strlen(p.package));
    package_publish(req, repo, path, &terraform_publish);
}

static void terraform_import(struct imported *m)
{
    package_import(m, &terraform_publish);
}

/* --- the format --- */

static void terraform_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_READ, ".well-known/terraform.json", services_get },
        { READ, REPO_READ, "v1/...", registry_protocol },
        { READ, REPO_READ, "mirror/:host/...", mirror_get },
        { READ, REPO_READ, "...", archive_get },
        { HTTP_M_PUT, REPO_WRITE, "...", publish },
        { HTTP_M_DELETE, REPO_DELETE, "...", format_delete_file },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

const char *variant_terraform(struct arena *a, const char *path)
{
    const char *file = path_file_name(path), *architecture = strrchr(file, '_');

    if (strncmp(path, "modules/", strlen("modules/")) == 0)
        return ""; /* one archive, zip or tar */
    if (!architecture || !text_has_suffix(file, ".zip"))
        return NULL;
    return memrchr(file, '_', (size_t)(architecture - file)); /* "_linux_amd64.zip" */
}

static enum err terraform_validate(const struct response *r, struct why *why)
{
    if (!r->body.kind)
        return validate_file(r, why);
    return r->body.kind->body_header ? validate_text(r, why) : validate_json(r, why);
}

const struct format terraform_format = {
    .name = "terraform",
    .clients = &terraform_clients,
    .rules.identify = identify_release,
    .rules.variant = variant_terraform,
    .rules.model = &terraform_model,
    .rules.validate = terraform_validate,
    .rules.signs_again = true,
    .rules.notation = &terraform_notation,
    .rules.version_valid = semver_valid,
    .rules.package_key = lower_case_key,
    .rules.version_key = semver_without_v,
    .rules.version_compare = semver_compare,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .error = reply_error_text,
    .handle = terraform_handle,
    .import = terraform_import,
    .root = ".well-known",
    .handle_root = root_handle,
};
