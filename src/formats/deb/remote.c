/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/remote.c: proxies and groups. Either their suites are written again (join.c), or upstream's
 * signed documents pass unchanged, so that clients keep the keys that they have. Then indexes belong to one
 * Release and are cached under their digests. Therefore a client never gets an index that its Release does
 * not name, even if upstream is changing at that moment. */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/suite_signature.h"
#include "pantera/reply.h"
#include "src/formats/deb/deb.h"

enum { FOLDERS_MOST = 16 };
#define LIST_MOST MIB(2) /* bytes of the list of an index's shards; larger files are sent while they arrive */

/* --- signed documents --- */

/* A suite belongs to the first member that has it, because its signature does not allow to merge suites. */
static enum err first_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    (void)q, (void)count, (void)why;
    answer->content_type = "text/plain; charset=utf-8";
    return buf_add(ret, sources->data, sources->size);
}

/* Debian's Release names about as many files as there is room for, most of which apt can do without. */
static bool is_needed_by_apt(const char *name)
{
    return !strstr(name, "Contents-") && !strstr(name, ".diff/") && !strstr(name, "installer") &&
           !text_has_suffix(name, "/Release");
}

static unsigned content_list(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document *ret, unsigned room)
{
    int folder_length = (int)(path_file_name(d->path) - d->path);
    struct deb_file file;
    unsigned count = 0;

    ret[count++] = (struct document){ .kind = &content_file_kind,
                                      .path = suite_signature_path(a, s, arena_printf(a, "%s.gpg", d->path)),
                                      .file = "signature" };
    for (const char *at = deb_release_files(s->data); count < room && deb_release_next(a, &at, &file);)
        if (is_needed_by_apt(file.name))
            ret[count++] = (struct document){ .kind = &content_file_kind,
                                              .path = arena_printf(a, "%.*s%s", folder_length, d->path,
                                                                   deb_by_hash(a, &file)),
                                              .file = file.name };
    return count;
}

const struct document_kind deb_content = { .name = "deb-content", .limit = MIB(16), .parts = content_list };

static const struct document_kind root_kind = {
    .name = "deb-release", .limit = MIB(16), .compose = first_compose, .content = &deb_content
};

static void root_get(struct http_request *req, const struct repo *repo, const char *path)
{
    registry_document(req, repo, &(struct document){ .kind = &root_kind, .path = path }, reply_fail);
}

static const struct suite_signature signature = { { SUITE_SIGNED("deb-signed"), .content = &deb_content },
                                                  root_get };

/* --- files --- */

struct wanted {         /* the request's memory */
    const char *path;   /* in the repository */
    const char *digest; /* if the path is one by hash; else NULL */
    /* The folders whose Release can name the file, with a slash at the end, or "". `at` is being tried. */
    const char *folders[FOLDERS_MOST];
    unsigned count, at;
    bool has_release; /* one of them has a Release */
    struct repo_ref repo;
};

static void not_found(struct http_request *req)
{
    const struct wanted *w = req->context;

    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", w->path);
}

/* Answers from a hosted member or from the cache. */
static bool file_here(struct http_request *req, const struct repo *repo)
{
    const struct wanted *w = req->context;

    return suite_get(req, repo, w->path, reply_fail);
}

static void index_get(struct http_request *req, const struct repo *repo, const char *path,
                      const char *url_path, const char *digest)
{
    struct wanted *w = req->context;
    struct file_want want = { .path = path, .url_path = url_path, .hidden = true };

    if (!suite_digest_read(digest, strlen(digest), &want.expected)) {
        not_found(req);
        return;
    }
    w->path = path;
    /* A hosted member may have the index in shards. And the next download must find a small index in the
     * cache, so the answer waits until it is stored. */
    want.here = file_here;
    want.here_most = LIST_MOST;
    registry_file(req, repo, &want, reply_fail);
}

/* --- files that no Release names --- */

bool deb_is_index(const char *name)
{
    static const char *const patterns[] = { "Packages",   "Packages.*",    "Sources",   "Sources.*",
                                            "Contents-*", "Translation-*", "Contents.*" };

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (fnmatch(patterns[i], name, 0) == 0)
            return true;
    return false;
}

static bool is_installer(const char *path)
{
    return deb_dists(path) && strstr(path, "/installer-");
}

static void unlisted_get(struct http_request *req, const struct repo *repo)
{
    static const struct document_kind bare_index = { .name = "deb-index",
                                                     .limit = MIB(256),
                                                     .compose = document_pass };
    const struct wanted *w = req->context;
    bool index = deb_is_index(path_file_name(w->path));

    if (w->digest) { /* a file of an earlier Release */
        index_get(req, repo, w->path, NULL, w->digest);
    } else if (index && !w->has_release) {
        registry_document(req, repo, &(struct document){ .kind = &bare_index, .path = w->path }, reply_fail);
    } else if (index) {
        not_found(req);
    } else if (is_installer(w->path)) {
        registry_file(req, repo, &(struct file_want){ .path = w->path, .change = FILE_EXPIRES }, reply_fail);
    } else if (!suite_vendor_file_get(req, repo, w->path)) {
        deb_download(req, repo, w->path);
    }
}

/* --- indexes: a Release says which digest a name has now, and under which of the two upstream has it --- */

/* The Release of each member, ended by a NUL: a suite that is written again names files of them all. */
static enum err all_compose(const struct document_request *q, const struct document_source *sources,
                            unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    answer->content_type = "application/octet-stream";
    for (unsigned i = 0; i < count; i++) {
        (void)buf_add(ret, sources[i].data, sources[i].size);
        buf_u8(ret, 0);
    }
    return buf_err(ret);
}

/* Answers with the wanted file. False: this Release does not name it. */
static bool listed_get(struct http_request *req, const struct repo *repo, const char *release)
{
    const struct wanted *w = req->context;
    const char *folder = w->folders[w->at], *name = w->path + strlen(folder);
    struct arena *a = &req->arena;
    struct deb_file file;

    for (const char *at = deb_release_files(release); deb_release_next(a, &at, &file);) {
        if (w->digest ? strcmp(file.digest, w->digest) : strcmp(file.name, name))
            continue;
        const char *hashed = deb_by_hash(a, &file);
        if (w->digest && strcmp(hashed, name) != 0) /* the same content in another folder */
            continue;
        const char *url = arena_printf(a, "%s%s", folder, deb_release_by_hash(release) ? hashed : file.name);
        index_get(req, repo, arena_printf(a, "%s%s", folder, hashed), percent_encode(a, url, true),
                  file.digest);
        return true;
    }
    return false;
}

/* The images below installer-ARCHITECTURE/current/ change, and Release names only their list of digests. So
 * they are cached under the digest of that list. False: this Release names no such list. */
static bool image_get(struct http_request *req, const struct repo *repo, const char *release)
{
    const struct wanted *w = req->context;
    const char *name = w->path + strlen(w->folders[w->at]), *current = strstr(name, "/current/");
    struct arena *a = &req->arena;
    struct deb_file file;

    if (!current || !is_installer(w->path))
        return false;
    for (const char *at = deb_release_files(release); deb_release_next(a, &at, &file);) {
        if (strncmp(file.name, name, (size_t)(current - name) + strlen("/current/")) != 0 ||
            !text_has_suffix(file.name, "SUMS") || !deb_word(arena_printf(a, "%.64s", file.digest)))
            continue;
        struct file_want want = { .path = arena_printf(a, "%.*s/by-hash/%.64s%s", (int)(current - w->path),
                                                       w->path, file.digest, current),
                                  .url_path = percent_encode(a, w->path, true) };
        registry_file(req, repo, &want, reply_fail);
        return true;
    }
    return false;
}

static void folder_try(struct http_request *req);

static void on_releases(struct http_request *req, enum err e, const struct why *why, const char *data,
                        size_t size, void *arg)
{
    struct wanted *w = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &w->repo);

    for (size_t at = 0; !e && repo && at < size; at += strlen(data + at) + 1) {
        if (listed_get(req, repo, data + at) || image_get(req, repo, data + at))
            return;
        w->has_release = w->has_release || deb_release_files(data + at);
    }
    /* Object stores refuse requests for files that they lack. */
    if (e && e != ERR_NOT_FOUND && e != ERR_UPSTREAM_REFUSED && !w->digest) {
        reply_fail(req, e, why);
        return;
    }
    w->at++;
    folder_try(req);
}

static void releases_ask(struct http_request *req, const struct repo *repo, const char *root)
{
    static const struct document_kind kind = { .name = "deb-releases",
                                               .limit = MIB(16),
                                               .instead = deb_release_instead,
                                               .compose = all_compose,
                                               .content = &deb_content };

    registry_document_read(req, repo, &(struct document){ .kind = &kind, .path = root }, on_releases, NULL);
}

/* --- requests --- */

static bool is_root(const char *path)
{
    const char *name = path_file_name(path);
    bool of_index = deb_dists(path) && (fnmatch("*/binary-*/Release", path, 0) == 0 ||
                                        fnmatch("*dists/*/*/source/Release", path, 0) == 0);

    return !of_index && (strcmp(name, "InRelease") == 0 || strcmp(name, "Release") == 0 ||
                         strcmp(name, "Release.gpg") == 0);
}

static bool is_package(const char *name)
{
    const struct publish *kind = deb_upload_kind(name);

    return kind == &deb_binary || kind == &deb_source || kind == &deb_source_archive;
}

/* Flat repositories always pass unchanged. */
static bool is_joined(const struct repo *repo, const char *path)
{
    const char *dists = deb_dists(path);

    return suite_signs(repo) && dists && strchr(dists + strlen(DEB_DISTS), '/');
}

static void joint_failed(struct http_request *req, enum err e, const struct why *why)
{
    struct wanted *w = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &w->repo);

    if (e == ERR_NOT_FOUND && ++w->at < w->count)
        folder_try(req);
    else if (e != ERR_NOT_FOUND || !repo || repository_kind(repo) != REPO_GROUP ||
             !deb_empty_get(req, repo, w->path))
        reply_fail(req, e, why);
}

/* Looks for the file in the suite of the current folder. */
static void folder_try(struct http_request *req)
{
    const struct wanted *w = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &w->repo);
    struct arena *a = &req->arena;

    if (!repo) {
        not_found(req);
        return;
    }
    if (w->at == w->count) {
        unlisted_get(req, repo);
        return;
    }
    const char *folder = w->folders[w->at], *root = arena_printf(a, "%sInRelease", folder);
    if (is_joined(repo, root) && (is_root(w->path) || deb_index_of(a, w->path + strlen(folder))))
        suite_joint_get(req, repo, &deb_joint, root,
                        deb_architectures_of(a, json_object_get(repo->config, "repo")), w->path,
                        joint_failed);
    else
        releases_ask(req, repo, root);
}

static bool has_release(struct http_request *req, const struct repo **members, const char *folder)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    struct registry_stat stat;

    for (; *members; members++)
        if (deb_is_default_suite(a, *members, folder) ||
            !registry_stat(r, a, *members, arena_printf(a, "%sInRelease", folder), &stat) ||
            !registry_stat(r, a, *members, arena_printf(a, "%sRelease", folder), &stat))
            return true;
    return false;
}

static void folder_add(struct http_request *req, const char *end)
{
    struct wanted *w = req->context;

    if (w->count < FOLDERS_MOST)
        w->folders[w->count++] = arena_strndup(&req->arena, w->path, (size_t)(end - w->path));
}

/* A path does not tell where its suite ends, because suites and components can have slashes. apt asks for
 * Release first, so the folder is normally known from the cache. Otherwise upstream is asked. */
static void folders_find(struct http_request *req, const struct repo *repo)
{
    const struct repo **members = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_GROUP);
    const struct wanted *w = req->context;
    const char *dists = deb_dists(w->path), *name = path_file_name(w->path);
    const char *last = w->digest ? strstr(w->path, "by-hash/") : name;

    for (size_t end = (size_t)(last - w->path) + 1; end-- > 0;)
        if ((end == 0 || w->path[end - 1] == '/') &&
            has_release(req, members, arena_strndup(&req->arena, w->path, end)))
            folder_add(req, w->path + end);
    if (w->count)
        return;
    for (const char *at = dists ? dists + strlen(DEB_DISTS) : last; at < last; at++)
        if (*at == '/')
            folder_add(req, at + 1);
    if (!dists && (w->digest || deb_is_index(name)))
        folder_add(req, last);
}

void deb_remote_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct wanted *w = arena_alloc(&req->arena, sizeof *w);

    *w = (struct wanted){ .path = arena_strdup(&req->arena, path), .repo = repo_ref_of(repo) };
    req->context = w;
    const char *name = path_file_name(w->path);
    if (fnmatch("*by-hash/*/*", path, 0) == 0 && !name[strspn(name, "0123456789abcdef")])
        w->digest = name;
    if (is_root(path) && !is_joined(repo, path)) {
        const char *release = text_without_suffix(&req->arena, path, ".gpg");
        if (release)
            suite_signature_get(req, repo, &signature, release, w->path);
        else
            root_get(req, repo, w->path);
    } else if (is_root(path)) {
        folder_add(req, name);
        folder_try(req);
    } else if (w->digest &&
               !is_joined(repo, path)) { /* our own Release offers such paths even if upstream has none */
        index_get(req, repo, w->path, NULL, w->digest);
    } else if (is_package(name)) {
        deb_download(req, repo, w->path);
    } else {
        folders_find(req, repo);
        folder_try(req);
    }
}
