/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/conan.c: C and C++ packages for Conan 2. There is no written protocol: the client's
 * source (conan/internal/rest) defines it. A client uploads the files of a revision one by one,
 * conanmanifest.txt last, so a revision exists when that file is there.
 * Not here: proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/conan/conan.h"

#include <string.h>

#include "pantera/reply.h"
#include "pantera/clock.h"
#include "pantera/text.h"
#include "src/formats/account_routes.h"
#include "src/formats/verbs.h"
#include "src/formats/notations.h"
#include "src/formats/retention.h"

#define CONANS "v2/conans/"
enum { WORDS_SHOWN = 1000 };

static void missing(struct http_request *req, const char *path)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* --- signing in: Basic credentials become a token, which the client sends from then on --- */

static void on_issued(struct http_request *req, enum err e, const struct why *why, struct token_order *orders,
                      void *arg)
{
    (void)arg;
    if (e)
        reply_fail(req, e, why);
    else
        http_reply(req, 200, "text/plain", orders->token, strlen(orders->token));
}

static void authenticate(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct token_order order = { .type = TOKEN_ACCESS, .lifetime_ms = 24 * 3600 * 1000LL };

    (void)repo, (void)values;
    auth_issue(worker_of(req)->auth, req, req->principal, &order, 1, on_issued, NULL);
}

static void credentials_check(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    http_reply(req, 200, "text/plain", req->user, strlen(req->user));
}

/* --- reading --- */

static const char *revision_folder(struct arena *a, const struct conan_path *p)
{
    return arena_printf(a, "%s/%s%s", p->package, p->revision, p->package_id ? "" : "/export");
}

static struct document revisions_document(struct arena *a, const struct package_index *kind,
                                          const struct conan_path *p)
{
    const char *url = p->package_id ? arena_printf(a, CONANS "%s/revisions/%s/packages/%s/revisions",
                                                   p->recipe, p->recipe_revision, p->package_id)
                                    : arena_printf(a, CONANS "%s/revisions", p->recipe);

    return (struct document){ .kind = &kind->document,
                              .path = arena_printf(a, ".index/%s/revisions.json", p->package),
                              .package = p->package,
                              .url_path = url };
}

/* The date of a file is that of its recipe's revision. */
static enum err date_locate(const struct document_source *index, const struct file_want *want,
                            struct arena *a, struct file_facts *ret, struct why *why)
{
    struct document_request q = { .arena = a, .kind = &conan_revisions.document };
    struct releases all;

    releases_init(&all, a);
    enum err e = index->proxied ? conan_revisions.parse(index, &q, &all, why) : OK;
    const struct release *r = e ? NULL : releases_find(&all, want->version, NULL);
    ret->released_ms = r ? r->released_ms : 0;
    return e;
}

static void file_get(struct http_request *req, const struct repo *repo, const struct conan_path *p,
                     const char *path)
{
    struct arena *a = &req->arena;
    struct conan_path recipe = { .package = p->recipe, .recipe = p->recipe };
    struct document index = revisions_document(a, &conan_revisions, &recipe);
    struct file_want want = { .path = arena_printf(a, "%s/%s", revision_folder(a, p), p->file),
                              .package = p->recipe,
                              .version = p->package_id ? p->recipe_revision : p->revision,
                              .url_path = percent_encode(a, path, true),
                              .digest_kinds = DIGEST_SHA1,
                              .index = &index,
                              .locate = date_locate };

    registry_file(req, repo, &want, reply_fail);
}

static void conans_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    struct conan_path p;
    struct document d = { .url_path = path };

    if (!conan_path_parse(a, path + strlen(CONANS), &p) || p.what == CONAN_REVISION) {
        missing(req, path);
        return;
    }
    switch (p.what) {
    case CONAN_FILE: file_get(req, repo, &p, path); return;
    case CONAN_FILES:
        d.kind = &conan_files;
        d.path = arena_printf(a, ".index/%s/files.json", revision_folder(a, &p));
        d.package = p.recipe;
        break;
    case CONAN_PACKAGES:
        d.kind = &conan_packages;
        d.path = conan_packages_path(a, p.recipe, p.revision);
        d.package = p.recipe;
        break;
    default: d = revisions_document(a, p.what == CONAN_LATEST ? &conan_latest : &conan_revisions, &p);
    }
    registry_document(req, repo, &d, reply_fail);
}

/* --- search: the client sends a reference with wildcards --- */

static json_t *reference_json(struct arena *a, const char *package, const char *data, size_t size)
{
    char *copy = arena_strdup(a, package);
    const char *name = strsep(&copy, "/"), *version = strsep(&copy, "/"), *user = strsep(&copy, "/");

    (void)data, (void)size;
    if (!user || !copy || strchr(copy, '/')) /* a binary package */
        return NULL;
    return strcmp(user, "_") == 0 ? json_sprintf("%s/%s", name, version)
                                  : json_sprintf("%s/%s@%s/%s", name, version, user, copy);
}

static void on_found(struct http_request *req, json_t *found, int64_t total)
{
    (void)total;
    reply_json(req, 200, json_pack("{s:O}", "results", found));
}

static void search_get(struct http_request *req, const struct repo *repo)
{
    struct arena *a = &req->arena;
    char *q = query_get(a, req->query, "q");

    for (char *c = q; c && *c; c++) /* the client filters again, so the words between wildcards suffice */
        *c = strchr("*?@", *c) ? ' ' : *c;
    package_search(req, repo,
                   &(struct package_search){ .words = package_search_words(a, q ? q : ""),
                                             .limit = WORDS_SHOWN,
                                             .path = releases_path,
                                             .describe = reference_json,
                                             .answer = on_found });
}

/* --- uploads --- */

static enum err file_inspect(struct upload *u, int fd, struct why *why)
{
    struct conan_path p;

    (void)fd;
    if (!conan_path_parse(&u->arena, u->path + strlen(CONANS), &p) || p.what != CONAN_FILE)
        return fail(why, ERR_BAD_REQUEST, "files are PUT to " CONANS "NAME/VERSION/USER/CHANNEL/revisions/…");
    u->package = p.package;
    u->release.version = p.revision;
    upload_name(u, p.package_id ? p.file : arena_printf(&u->arena, "export/%s", p.file),
                "application/octet-stream");
    if (strcmp(p.file, "conanmanifest.txt") == 0)
        u->release.entry = "";
    return OK;
}

/* The settings of a binary package are searched, so they are also in a document of the recipe. */
static enum err info_inspect(struct upload *u, int fd, struct why *why)
{
    struct conan_info *info = arena_alloc(&u->arena, sizeof *info);
    struct conan_path p;
    struct buf text;
    enum err e = file_inspect(u, fd, why);

    if (e)
        return e;
    buf_init(&text, KIB(256));
    e = look_read(fd, &text, why);
    if (!e) {
        conan_path_parse(&u->arena, u->path + strlen(CONANS), &p);
        info->package_id = p.package_id;
        info->text = arena_strndup(&u->arena, text.data, text.length);
        u->format = info;
        u->document = conan_packages_path(&u->arena, p.recipe, p.recipe_revision);
    }
    buf_free(&text);
    return e;
}

static const struct package_document packages_document = { "application/json", MIB(32),
                                                           conan_packages_change };

const struct publish conan_file_publish = {
    .body = PUBLISH_FILE,
    .file_limit = -1,
    .digests = DIGEST_SHA1,
    .file_unread = true,
    .inspect = file_inspect,
    .fail = reply_fail,
};
const struct publish conan_info_publish = {
    .body = PUBLISH_FILE,
    .file_limit = MIB(1),
    .digests = DIGEST_SHA1,
    .inspect = info_inspect,
    .document = &packages_document,
    .fail = reply_fail,
};

static void conan_put(struct http_request *req, const struct repo *repo, const char *path)
{
    struct conan_path p;

    if (strncmp(path, CONANS, strlen(CONANS)) != 0 ||
        !conan_path_parse(&req->arena, path + strlen(CONANS), &p) || p.what != CONAN_FILE)
        missing(req, path);
    else
        package_publish(req, repo, path,
                        p.package_id && strcmp(p.file, "conaninfo.txt") == 0 ? &conan_info_publish
                                                                             : &conan_file_publish);
}

/* --- deletions --- */

static void on_deleted(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        http_reply(req, 200, NULL, NULL, 0);
}

static void conan_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    struct conan_path p;

    if (strncmp(path, CONANS, strlen(CONANS)) != 0)
        package_remove(req, repo, path, false, on_deleted);
    else if (!conan_path_parse(&req->arena, path + strlen(CONANS), &p) || p.what != CONAN_REVISION)
        missing(req, path);
    else
        package_remove(req, repo,
                       p.revision ? arena_printf(&req->arena, "%s/%s", p.package, p.revision) : p.package,
                       true, on_deleted);
}

/* --- the format --- */

static void conan_get(struct http_request *req, const struct repo *repo, const char *path)
{
    if (strcmp(path, "v1/ping") == 0 || strcmp(path, "v2/ping") == 0) {
        http_set_header(req, "X-Conan-Server-Capabilities", "revisions,complex_search");
        http_reply(req, 200, NULL, NULL, 0);
    } else if (strcmp(path, CONANS "search") == 0) {
        search_get(req, repo);
    } else if (strncmp(path, CONANS, strlen(CONANS)) == 0) {
        conans_get(req, repo, path);
    } else {
        missing(req, path);
    }
}

static void conan_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, conan_get },
        { HTTP_M_PUT, REPO_WRITE, conan_put },
        { HTTP_M_DELETE, REPO_DELETE, conan_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

static const struct account_route account_routes[] = {
#include "src/formats/conan/routes.def"
    { 0 },
};

const struct format conan_format = {
    .name = "conan",
    .rules.notation = &conan_notation,
    .error = reply_error_text,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .handle = conan_handle,
    .retention = &conan_retention,
    .account_routes = account_routes,
    .remove = package_remove,
};
