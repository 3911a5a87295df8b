/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/change.c: all changes of a package's document, which src/packages commits together with the
 * tarballs, so that no node shows one without the other. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/packages/model.h"
#include "pantera/parse/folded.h"
#include "pantera/reply.h"
#include "src/formats/npm/npm.h"

enum { REMOVE_AT_ONCE = COMMIT_ITEMS / 2 - 8 }; /* a version has a tarball and maybe attestations */

/* Publishing and unpublishing move tags too, so the audit log gets the difference. */
static void tags_describe(struct upload *u, json_t *before, json_t *after)
{
    const char *tag;
    json_t *version;

    json_object_foreach (after, tag, version)
        if (!json_equal(version, json_object_get(before, tag)))
            upload_describe(u, "tag.set", json_string_value(version), tag);
    json_object_foreach (before, tag, version)
        if (!json_object_get(after, tag))
            upload_describe(u, "tag.delete", json_string_value(version), tag);
}

static enum err packument_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                                 struct why *why)
{
    const struct npm_edit *edit = u->format;
    json_t *doc = NULL;

    if (!data && !edit->create)
        return fail(why, ERR_NOT_FOUND, "package '%.200s' not found", u->package);
    enum err e = npm_doc_load(u->package, data, size, &doc, why);
    json_t *old_tags = json_copy(json_object_get(doc, "dist-tags"));
    if (e == OK)
        e = edit->apply(doc, u, why);
    if (e == OK)
        e = npm_doc_store(doc, clock_wall_ms(), ret, why);
    if (e == OK)
        tags_describe(u, old_tags, json_object_get(doc, "dist-tags"));
    json_decref(old_tags);
    json_decref(doc);
    return e;
}

/* Only a publish or the import of a tarball has a version here. */
static const char *packument_tail_key(struct upload *u)
{
    const struct npm_edit *edit = u->format;

    return edit->release.version;
}

const struct package_document npm_packument = { "application/json", NPM_DOCUMENT_LIMIT, packument_change,
                                                &npm_tail, packument_tail_key };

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
                                        : fail_input(why, tag, "'%.70s' is not a valid version", tag);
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
                path.word ? "the request body must be a JSON string containing a version"
                          : "expected {tag: version}");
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

/* Returns {version: message} for the deprecated versions. */
static json_t *deprecations_of(struct arena *a, json_t *doc)
{
    json_t *messages = json_in(a, json_object()), *manifest;
    const char *version;

    json_object_foreach (json_object_get(doc, "versions"), version, manifest)
        json_object_set_new(messages, version, folded_get(manifest, "deprecated"));
    return messages;
}

static void deprecations_describe(struct upload *u, json_t *doc, const json_t *old_messages)
{
    const char *version;
    json_t *manifest;

    json_object_foreach (json_object_get(doc, "versions"), version, manifest) {
        const json_t *old = json_object_get(old_messages, version);
        json_t *message = folded_get(manifest, "deprecated");
        if ((old || message) && !json_equal(old, message))
            upload_describe(u, message ? "version.deprecate" : "version.undeprecate", version, NULL);
        json_decref(message);
    }
}

static enum err edit_replace(json_t *doc, struct upload *u, struct why *why)
{
    const struct npm_edit *edit = u->format;
    json_t *removed = json_in(&u->arena, json_array()), *version;
    const json_t *old_messages = deprecations_of(&u->arena, doc);
    enum err e = npm_doc_replace(doc, edit->body, edit->revision, edit->may_delete, removed, why);
    size_t i;

    deprecations_describe(u, doc, old_messages);
    if (!e && json_array_size(removed) > REMOVE_AT_ONCE)
        e = fail(why, ERR_TOO_BIG, "cannot remove more than %d versions at once", REMOVE_AT_ONCE);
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

struct unpublish {
    struct package_removal removal;
    const char *version, *revision; /* or NULL */
};

static enum err unpublish_apply(const struct releases_edit *edit, struct releases *all, struct upload *u,
                                struct why *why)
{
    struct unpublish *unpublish = u->format;

    if (!json_object_get(all->document, "_rev")) /* every stored document has one */
        return fail(why, ERR_NOT_FOUND, "package '%.200s' not found", all->package);
    enum err e = npm_doc_revision(all->document, unpublish->revision, why);
    if (e == OK && unpublish->version && !releases_find(all, unpublish->version, NULL))
        e = fail_because(why, ERR_NOT_FOUND, CAUSE_VERSION_MISSING, "version not found: %.100s",
                         unpublish->version);
    if (e == OK && all->count)
        e = releases_remove(edit, all, u, why);
    if (u->again)
        unpublish->revision = NULL; /* the commit changes the revision */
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
    struct upload *u =
        package_change(req, repo, path->version && path->revision ? on_tarball_deleted : on_changed);
    struct unpublish *unpublish = arena_alloc(&u->arena, sizeof *unpublish);
    struct package_removal *r = &unpublish->removal;

    u->package = kept(u, path->package);
    unpublish->version = kept(u, path->version);
    unpublish->revision = kept(u, path->revision);
    r->edit = (struct releases_edit){ package_model(repo->type), u->package, unpublish_apply };
    r->tree = !path->version;
    r->path = r->tree ? u->package : npm_tarball_path(&u->arena, u->package, path->version);
    package_model_change(u, &r->edit);
}
