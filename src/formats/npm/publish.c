/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/publish.c: what an upload contains: a document with a tarball inside (npm publish), a
 * document without one (deprecate, unpublish), a bare tarball (curl, imports), or the document of another
 * registry (imports). src/packages receives, stores and commits it. */
#include <string.h>

#include "pantera/auth.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/parse/folded.h"
#include "src/formats/npm/npm.h"

#define KINDS (DIGEST_SHA1 | DIGEST_SHA512)

/* --- the release --- */

static enum err edit_publish(json_t *doc, struct upload *u, struct why *why)
{
    const struct npm_edit *edit = u->format;

    return npm_doc_publish(doc, &edit->release, why);
}

/* Compares versions. package.json can have "v1.0.0" or "=1.0.0", and npm leaves out build metadata. */
static bool same_version(const char *in_tarball, const char *version)
{
    in_tarball += strspn(in_tarball, " =v");
    return strcspn(in_tarball, "+ ") == strcspn(version, "+") &&
           strncmp(in_tarball, version, strcspn(version, "+")) == 0;
}

/* Tarball and document must be about the same package: otherwise a harmless document could hide a malicious
 * tarball. */
static enum err tarball_check(const json_t *manifest, const struct npm_release *r, struct why *why)
{
    const char *name = json_get_text(manifest, "name"), *version = json_get_text(manifest, "version");

    if (strcmp(name, r->package) != 0)
        return fail(why, ERR_BAD_REQUEST, "the tarball contains the package '%.100s', not '%.100s'", name,
                    r->package);
    if (!same_version(version, r->version))
        return fail(why, ERR_BAD_REQUEST, "the tarball contains version '%.60s', not '%.60s'", version,
                    r->version);
    if (!npm_version_valid(r->version))
        return fail(why, ERR_BAD_REQUEST, "'%.100s' is not a valid version (semver 2.0.0)", r->version);
    return OK;
}

/* Adds to the release what the server knows without reading the upload. */
static void edit_complete(struct upload *u)
{
    struct npm_edit *edit = u->format;

    edit->release.package = u->package;
    edit->release.version = u->release.version;
    edit->release.user = u->user;
    edit->release.now_ms = u->released_ms;
    edit->release.facts.digests = *u->digests;
    edit->release.moved = u->imported;
    edit->create = true;
    edit->apply = edit_publish;
}

/* Describes the change after all checks. */
static void release_put(struct upload *u, const struct npm_release *r)
{
    ((struct npm_edit *)u->format)->release = *r;
    u->release.version = r->version;
    edit_complete(u);
    u->document = npm_document_path(&u->arena, u->package);
    upload_put(u, &(struct upload_file){ .path = npm_tarball_path(&u->arena, r->package, r->version),
                                         .content_type = "application/octet-stream",
                                         .rule = FILE_REPLACE }); /* the document decides about conflicts */
}

/* --- attestations --- */

/* Reads a sigstore bundle. Its DSSE payload has the type of the attestation. */
static enum err attestations_put(struct upload *u, struct npm_release *r, const char *text, struct why *why)
{
    json_t *bundle = json_in(&u->arena, json_read(text, strlen(text), 0, NULL));
    const json_t *encoded = json_object_get(json_object_get(bundle, "dsseEnvelope"), "payload");
    size_t size = 0;
    const void *bytes = json_is_string(encoded) ? base64_decode(&u->arena, json_string_value(encoded),
                                                                json_string_length(encoded), &size)
                                                : NULL;
    json_t *payload = json_in(&u->arena, bytes ? json_read(bytes, size, 0, NULL) : NULL);

    r->facts.predicate = json_string_value(json_object_get(payload, "predicateType"));
    if (!r->facts.predicate)
        return fail(why, ERR_BAD_REQUEST,
                    "the provenance must be a Sigstore bundle that contains a statement");
    json_t *answer =
        json_pack("{s:[{s:s, s:O}]}", "attestations", "predicateType", r->facts.predicate, "bundle", bundle);
    const char *out = json_text(&u->arena, answer);
    upload_put(u, &(struct upload_file){ .path = npm_attestations_path(&u->arena, r->package, r->version),
                                         .content_type = "application/json",
                                         .data = out,
                                         .size = strlen(out),
                                         .hidden = true,
                                         .rule = FILE_REPLACE });
    return OK;
}

static enum err attachments_check(struct upload *u, struct npm_release *r, const json_t *body,
                                  struct why *why)
{
    const char *name;
    json_t *a;
    enum err e = OK;

    json_object_foreach (json_object_get(body, "_attachments"), name, a) {
        size_t n = strlen(name);
        const json_t *length = json_object_get(a, "length");
        if (n > 4 && strcmp(name + n - 4, ".tgz") == 0 && json_is_integer(length) &&
            json_integer_value(length) != u->file_size)
            return fail(why, ERR_BAD_REQUEST, "the tarball is %lld bytes, but its declared length is %lld",
                        (long long)u->file_size, (long long)json_integer_value(length));
        if (!e && n > 9 && strcmp(name + n - 9, ".sigstore") == 0)
            e = attestations_put(u, r, json_get_text(a, "data"), why);
    }
    return e;
}

/* --- npm publish --- */

/* Finds the version of the tarball in the body, by the attachment's name, because some clients send all
 * versions. Otherwise the only version. */
static const char *version_sent(const char *package, const json_t *body)
{
    const char *version, *name, *found = NULL;
    json_t *versions = json_object_get(body, "versions"), *ignored;
    size_t n = strlen(package), bare = strlen(npm_name_bare(package));

    json_object_foreach (json_object_get(body, "_attachments"), name, ignored)
        json_object_foreach (versions, version, ignored) {
            const char *rest = strncmp(name, package, n) == 0                     ? name + n
                               : strncmp(name, npm_name_bare(package), bare) == 0 ? name + bare
                                                                                  : "";
            size_t length = strlen(version);
            if (*rest == '-' && strncmp(rest + 1, version, length) == 0 &&
                strcmp(rest + 1 + length, ".tgz") == 0)
                found = version;
        }
    if (!found && json_object_size(versions) == 1)
        found = json_object_iter_key(json_object_iter(versions));
    return found;
}

/* Clients could not install a version whose dependencies are anything else. */
static enum err dependencies_check(const json_t *manifest, struct why *why)
{
    static const char *const keys[] = { "dependencies", "optionalDependencies", "peerDependencies" };

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        json_t *all = json_object_get(manifest, keys[i]), *range;
        bool good = !all || json_is_null(all) || json_is_object(all) ||
                    json_is_array(all); /* old packages have lists */
        const char *name;
        json_object_foreach (all, name, range)
            good = good && json_is_string(range);
        if (!good)
            return fail(why, ERR_BAD_REQUEST, "'%s' must map names to ranges, as in {\"lib\": \"^1.0.0\"}",
                        keys[i]);
    }
    return OK;
}

static enum err release_read(const json_t *body, struct npm_release *r, struct why *why)
{
    const json_t *readme = json_object_get(body, "readme");

    r->version = version_sent(r->package, body);
    r->manifest = json_object_get(json_object_get(body, "versions"), r->version ? r->version : "");
    r->tags = json_object_get(body, "dist-tags");
    r->readme = json_string_value(readme ? readme : json_object_get(r->manifest, "readme"));
    if (strcmp(json_get_text(body, "name"), r->package) != 0)
        return fail(why, ERR_BAD_REQUEST, "the metadata is for the package '%.100s', not '%.100s'",
                    json_get_text(body, "name"), r->package);
    if (!json_is_object(r->manifest))
        return fail(why, ERR_BAD_REQUEST, "the metadata does not specify the version of the tarball");
    if (strcmp(json_get_text(r->manifest, "name"), r->package) != 0)
        return fail(why, ERR_BAD_REQUEST, "the version's manifest is for the package '%.100s', not '%.100s'",
                    json_get_text(r->manifest, "name"), r->package);
    if (strcmp(json_get_text(r->manifest, "version"), r->version) != 0)
        return fail(why, ERR_BAD_REQUEST, "the manifest declares version '%.60s', not '%.60s'",
                    json_get_text(r->manifest, "version"), r->version);
    return dependencies_check(r->manifest, why);
}

static void member_keep(json_t *to, const json_t *from, const char *key)
{
    json_t *member = folded_get(from, key);

    json_object_set_new(to, key, folded_parse(member));
    json_decref(member);
}

/* To delete or deprecate one version, a client sends all manifests back. This parses only the members that
 * npm_doc_replace reads. */
static enum err edited_document_read(struct upload *u, json_t **ret, struct why *why)
{
    struct span_walk walk;
    const char *version;
    json_t *manifest;

    if (!u->part_count || !span_read_object(u->parts->data, u->parts->size, &walk) ||
        strstr(u->parts->data, "\\u0000"))
        return upload_json(u, "", ret, why); /* repairs invalid text, or explains the error */
    json_t *body = json_in(&u->arena, folded_read(u->parts->data, u->parts->size));
    json_t *versions = folded_open_member(body, "versions");

    *ret = json_in(&u->arena, json_object());
    member_keep(*ret, body, "_rev");
    member_keep(*ret, body, "maintainers");
    if (json_is_object(versions))
        json_object_set(*ret, "versions", versions);
    json_object_foreach (versions, version, manifest) {
        json_t *kept = json_object();
        member_keep(kept, manifest, "deprecated");
        json_object_set_new(versions, version, kept);
    }
    return OK;
}

static enum err document_inspect(struct upload *u, int fd, struct why *why)
{
    struct npm_release r = { 0 };
    struct npm_path path;
    json_t *body, *manifest;
    enum err e = fd < 0 ? edited_document_read(u, &body, why) : upload_json(u, "", &body, why);

    if (e)
        return e;
    npm_path_read(&u->arena, u->path, &path);
    u->package = r.package = path.package;
    if (fd < 0) {
        npm_replace(u, path.revision, body);
        return OK;
    }
    if ((e = release_read(body, &r, why)) || (e = attachments_check(u, &r, body, why)) ||
        (e = npm_tarball_read(fd, &u->arena, &manifest, &r.facts, why)) ||
        (e = tarball_check(manifest, &r, why)) || (e = npm_dist_check(r.manifest, u->digests, why)))
        return e;
    if (!r.tags)
        r.tags = json_in(&u->arena, json_pack("{s:s}", "latest", r.version));
    release_put(u, &r);
    return OK;
}

/* --- a bare tarball: package and version are in its package.json, and perhaps in its path --- */

static enum err tarball_inspect(struct upload *u, int fd, struct why *why)
{
    struct npm_edit *edit = u->format;
    struct npm_release r = { 0 };
    struct npm_path path;
    enum err e = npm_tarball_read(fd, &u->arena, &r.manifest, &r.facts, why);

    if (e)
        return e;
    npm_path_read(&u->arena, u->path, &path);
    if (path.what == NPM_TARBALL) {
        r.package = path.package;
        r.version = path.version;
    } else {
        const char *name = json_get_text(r.manifest, "name"), *version = json_get_text(r.manifest, "version");
        r.package = npm_name_valid(name) ? name : "";
        if (path.what == NPM_UPLOAD && !u->imported)
            r.package = path.package;
        r.version = version + strspn(version, " =v");
    }
    if ((e = tarball_check(r.manifest, &r, why)))
        return e;
    u->package = r.package;
    if (!u->imported)
        r.tags = json_in(&u->arena, json_pack("{s:s}", edit->tag ? edit->tag : "latest", r.version));
    release_put(u, &r);
    return OK;
}

/* --- descriptions --- */

static void begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    struct npm_edit *edit = arena_alloc(&u->arena, sizeof *edit);

    if (req) {
        edit->may_delete = npm_may(req, repo, REPO_DELETE);
        edit->tag = query_get(&u->arena, req->query, "tag");
    }
    u->format = edit;
}

static void to_inspect(struct parcel *p, struct upload *u)
{
    struct npm_edit *edit = upload_format(u, sizeof *edit);

    parcel_text_or_null(p, &edit->tag);
}

static void release_from_inspect(struct parcel *p, struct upload *u)
{
    struct npm_release *r = &((struct npm_edit *)u->format)->release;

    parcel_json(p, &r->manifest);
    parcel_json(p, &r->tags);
    parcel_text_or_null(p, &r->readme);
    PARCEL_NUMBER(p, r->facts.file_count);
    PARCEL_NUMBER(p, r->facts.unpacked_bytes);
    parcel_bool(p, &r->facts.shrinkwrap);
    parcel_bool(p, &r->facts.gyp);
    parcel_text_or_null(p, &r->facts.predicate);
    parcel_require(p, u->package && u->release.version && json_is_object(r->manifest));
    edit_complete(u);
}

static void document_from_inspect(struct parcel *p, struct upload *u)
{
    struct npm_edit *edit = u->format;

    if (u->digests) {
        release_from_inspect(p, u);
        return;
    }
    parcel_text_or_null(p, &edit->revision);
    npm_body_parcel(p, u);
    if (u->package)
        npm_replace(u, edit->revision, edit->body);
}

static void answer(struct http_request *req, const struct upload *u)
{
    npm_ok(req, u->file_name ? 201 : 200, u->package);
}

static const struct publish document = {
    .body = PUBLISH_JSON,
    .file_field = "_attachments *.tgz data",
    .file_optional = true,
    .file_limit = -1,
    .text_limit = NPM_DOCUMENT_LIMIT, /* `npm deprecate` sends the whole document */
    .digests = KINDS,
    .begin = begin,
    .inspect = document_inspect,
    .to_inspect = to_inspect,
    .from_inspect = document_from_inspect,
    .document = &npm_packument,
    .answer = answer,
    .warning_header = "npm-notice",
    .fail = reply_fail,
};

const struct publish npm_tarball = {
    .body = PUBLISH_FILE,
    .file_limit = -1,
    .digests = KINDS,
    .begin = begin,
    .inspect = tarball_inspect,
    .to_inspect = to_inspect,
    .from_inspect = release_from_inspect,
    .document = &npm_packument,
    .answer = answer,
    .warning_header = "npm-notice",
    .fail = reply_fail,
};

/* True if the body is a tarball, as curl sends it: not JSON, and the path ends in ".tgz". */
static bool is_bare(const struct http_request *req, const struct npm_path *path)
{
    const char *type = http_header(req, "content-type");
    size_t n = path->package ? strlen(path->package) : 0;

    return path->what == NPM_TARBALL || path->what == NPM_UPLOAD ||
           (path->what == NPM_PACKAGE && n > 4 && strcmp(path->package + n - 4, ".tgz") == 0 &&
            !(type && strncasecmp(type, "application/json", 16) == 0));
}

void npm_publish(struct http_request *req, const struct repo *repo, const struct npm_path *path)
{
    package_publish(req, repo, path->whole, is_bare(req, path) ? &npm_tarball : &document);
}
