/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/change.c: all changes of a package's document, which src/packages commits together with the
 * tarballs, so that no node shows one without the other. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/reply.h"
#include "src/formats/npm/npm.h"

enum { REMOVE_AT_ONCE = COMMIT_ITEMS / 2 - 8 }; /* a version has a tarball and maybe attestations */

static enum err change(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why,
                       npm_edit_fn *apply)
{
    json_t *doc;
    enum err e = npm_doc_load(u->package, data, size, &doc, why);

    if (e)
        return e;
    e = apply(doc, u, why);
    if (!e)
        e = npm_doc_store(doc, clock_wall_ms(), ret, why);
    json_decref(doc);
    return e;
}

static enum err packument_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                                 struct why *why)
{
    const struct npm_edit *edit = u->format;

    if (!data && !edit->create)
        return fail(why, ERR_NOT_FOUND, "package '%.200s' not found", u->package);
    return change(u, data, size, ret, why, edit->apply);
}

const struct package_document npm_packument = { "application/json", NPM_DOCUMENT_LIMIT, packument_change };

struct npm_edit *npm_body_parcel(struct parcel *p, struct upload *u)
{
    struct npm_edit *edit = upload_format(u, sizeof *edit);

    parcel_json(p, &edit->body);
    parcel_require(p, u->package && edit->body);
    return edit;
}

/* Starts a change without a body. */
static struct upload *change_new(struct http_request *req, const struct repo *repo, const char *package,
                                 npm_edit_fn *apply, registry_done_cb *done)
{
    struct upload *u = package_change(req, repo, done);
    struct npm_edit *edit = arena_alloc(&u->arena, sizeof *edit);

    edit->apply = apply;
    u->format = edit;
    u->package = arena_strdup(&u->arena, package);
    u->document = npm_document_path(&u->arena, package);
    return u;
}

static const char *kept(struct upload *u, const char *text)
{
    return text ? arena_strdup(&u->arena, text) : NULL;
}

static void on_changed(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        npm_ok(req, 200, NULL);
}

/* --- tags: PUT …/dist-tags/<tag> "version"; PUT or POST …/dist-tags {tag: version}; DELETE --- */

static enum err edit_tags(json_t *doc, struct upload *u, struct why *why)
{
    const struct npm_edit *edit = u->format;
    const char *tag;
    json_t *version;
    enum err e = OK;

    if (edit->tag)
        return npm_doc_tag(doc, edit->tag, json_string_value(edit->body), why);
    json_object_foreach (edit->body, tag, version)
        if (!e)
            e = json_is_string(version) ? npm_doc_tag(doc, tag, json_string_value(version), why)
                                        : fail(why, ERR_BAD_REQUEST, "'%.70s' is no version", tag);
    return e;
}

static enum err tags_inspect(struct upload *u, int fd, struct why *why)
{
    struct npm_edit *edit = arena_alloc(&u->arena, sizeof *edit);
    struct npm_path path;

    (void)fd;
    npm_path_read(&u->arena, u->path, &path);
    *edit = (struct npm_edit){ .apply = edit_tags, .tag = path.word };
    edit->body = json_in(&u->arena, json_read(u->parts->data, u->parts->size, JSON_DECODE_ANY, NULL));
    u->format = edit;
    u->package = path.package;
    u->document = npm_document_path(&u->arena, path.package);
    if (path.word ? json_is_string(edit->body) : json_is_object(edit->body))
        return OK;
    return fail(why, ERR_BAD_REQUEST,
                path.word ? "expected a version, as JSON text" : "expected {tag: version}");
}

static void tags_from_inspect(struct parcel *p, struct upload *u)
{
    struct npm_edit *edit = npm_body_parcel(p, u);

    parcel_text_or_null(p, &edit->tag);
    edit->apply = edit_tags;
}

static void tags_answer(struct http_request *req, const struct upload *u)
{
    (void)u;
    on_changed(req, OK, NULL);
}

void npm_tags(struct http_request *req, const struct repo *repo, const struct npm_path *path)
{
    static const struct publish tags = { .body = PUBLISH_TEXT,
                                         .text_limit = KIB(64),
                                         .inspect = tags_inspect,
                                         .from_inspect = tags_from_inspect,
                                         .document = &npm_packument,
                                         .answer = tags_answer,
                                         .fail = reply_fail };

    if (req->method != HTTP_M_DELETE) {
        package_publish(req, repo, path->whole, &tags);
        return;
    }
    struct upload *u = change_new(req, repo, path->package, edit_tags, on_changed);
    ((struct npm_edit *)u->format)->tag = kept(u, path->word);
    package_change_run(u, &npm_packument);
}

/* --- a client's edited document --- */

static void files_delete(struct upload *u, const char *version)
{
    upload_delete(u, npm_tarball_path(&u->arena, u->package, version), true);
    upload_delete(u, npm_attestations_path(&u->arena, u->package, version), true);
}

static enum err edit_replace(json_t *doc, struct upload *u, struct why *why)
{
    const struct npm_edit *edit = u->format;
    json_t *removed = json_in(&u->arena, json_array()), *version;
    enum err e = npm_doc_replace(doc, edit->body, edit->revision, edit->may_delete, removed, why);
    size_t i;

    if (!e && json_array_size(removed) > REMOVE_AT_ONCE)
        e = fail(why, ERR_TOO_BIG, "more than %d versions at once", REMOVE_AT_ONCE);
    json_array_foreach (removed, i, version)
        if (!e)
            files_delete(u, json_string_value(version));
    return e;
}

void npm_replace(struct upload *u, const char *revision, json_t *body)
{
    struct npm_edit *edit = u->format;

    edit->apply = edit_replace;
    edit->revision = revision;
    edit->body = body;
    u->document = npm_document_path(&u->arena, u->package);
}

/* --- deletions --- */

/* Removes the versions whose tarballs are among the files to delete. */
static enum err versions_remove(json_t *doc, struct upload *u, const struct package_removal *r,
                                struct why *why)
{
    json_t *versions = json_object_get(doc, "versions"), *ignored;
    const char *key;
    unsigned removed = 0;
    enum err e = OK;
    void *next;

    json_object_foreach_safe (versions, next, key, ignored) {
        const char *version = arena_strdup(&u->arena, key); /* the key is freed with its version */
        if (e || removed == REMOVE_AT_ONCE ||
            !package_removes(r, npm_tarball_path(&u->arena, u->package, version)))
            continue;
        files_delete(u, version);
        e = npm_doc_remove(doc, version, why);
        removed++;
    }
    u->again = removed == REMOVE_AT_ONCE;
    return e || removed ? e : ERR_NOT_FOUND;
}

static enum err edit_unpublish(json_t *doc, struct upload *u, struct why *why)
{
    struct npm_edit *edit = u->format;
    struct package_removal r = { u->package, true };
    enum err e = npm_doc_revision(doc, edit->revision, why);

    if (edit->release.version)
        r = (struct package_removal){ npm_tarball_path(&u->arena, u->package, edit->release.version), false };
    if (!e && versions_remove(doc, u, &r, why) && edit->release.version)
        e = fail(why, ERR_NOT_FOUND, "version not found: %.100s", edit->release.version);
    if (u->again)
        edit->revision = NULL; /* the commit changes the revision */
    return e;
}

/* npm unpublish first sends the document without the version, which already deletes the tarball, and then
 * deletes the tarball. So NOT_FOUND is a success here. */
static void on_tarball_deleted(struct http_request *req, enum err e, const struct why *why)
{
    on_changed(req, e == ERR_NOT_FOUND ? OK : e, why);
}

/* DELETE /<package>/-rev/<revision> and /<package>/-/<file>[/-rev/<revision>] */
void npm_unpublish(struct http_request *req, const struct repo *repo, const struct npm_path *path)
{
    struct upload *u = change_new(req, repo, path->package, edit_unpublish,
                                  path->version && path->revision ? on_tarball_deleted : on_changed);
    struct npm_edit *edit = u->format;

    edit->release.version = kept(u, path->version);
    edit->revision = kept(u, path->revision);
    package_change_run(u, &npm_packument);
}

static enum err edit_remove(json_t *doc, struct upload *u, struct why *why)
{
    const struct package_removal *r = u->format;
    enum err e = versions_remove(doc, u, r, why);

    if (e != ERR_NOT_FOUND || r->tree)
        return e;
    upload_delete(u, r->path, false); /* a file that is no version's */
    return ERR_AGAIN;
}

/* "<package>[/-[/<file>]]" */
static const char *package_of(struct arena *a, const char *path)
{
    const char *end = strstr(path, "/-/");
    size_t n = strlen(path);

    if (!end && n > 2 && strcmp(path + n - 2, "/-") == 0)
        end = path + n - 2;
    return end ? arena_strndup(a, path, (size_t)(end - path)) : path;
}

static enum err remove_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    u->package = package_of(&u->arena, ((const struct package_removal *)u->format)->path);
    return change(u, data, size, ret, why, edit_remove);
}

const struct package_document npm_removal = { "application/json", NPM_DOCUMENT_LIMIT, remove_change };

void npm_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                registry_done_cb *done)
{
    struct arena *a = &req->arena;

    if (tree && *path == '@' && !strchr(path, '/')) /* a scope */
        package_remove_folder(req, repo, path, arena_printf(a, ".npm/%s", path), done);
    else
        package_remove_from(req, repo, &(struct package_removal){ path, tree },
                            npm_document_path(a, package_of(a, path)), &npm_removal, done);
}
