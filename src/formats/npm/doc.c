/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/doc.c: changes a package's document. Its format is that of npm's registry (see
 * npm's page on package metadata). What a client says about a tarball is replaced by facts from the
 * tarball. */
#include "src/formats/npm/doc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "pantera/base/arena.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/parse/folded.h"
#include "src/formats/common/semver.h"
#include "src/formats/npm/names.h"

/* --- times --- */

char *npm_time_text(int64_t ms, char ret[32])
{
    time_t s = (time_t)(ms / 1000);
    struct tm tm;

    gmtime_r(&s, &tm);
    strftime(ret, 32, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(ret + strlen(ret), 12, ".%03dZ", (int)(ms % 1000));
    return ret;
}

/* --- load and store --- */

static json_t *object_of(json_t *doc, const char *key)
{
    json_t *o = folded_open_member(doc, key);

    if (!json_is_object(o)) {
        o = json_object();
        json_object_set_new(doc, key, o);
    }
    return o;
}

enum err npm_doc_load(const char *package, const char *data, size_t size, json_t **ret, struct why *why)
{
    json_t *doc = data ? folded_read(data, size) : json_object();

    if (!json_is_object(doc)) {
        json_decref(doc);
        return fail(why, ERR_IO, "cannot read the stored metadata of '%.100s'", package);
    }
    json_object_set_new(doc, "_id", json_string(package));
    json_object_set_new(doc, "name", json_string(package));
    object_of(doc, "dist-tags");
    object_of(doc, "versions");
    object_of(doc, "time");
    json_object_set_new(doc, "_moved", folded_parse(json_object_get(doc, "_moved")));
    *ret = doc;
    return OK;
}

json_t *npm_doc_open(json_t *doc, const char *version)
{
    return folded_open_member(json_object_get(doc, "versions"), version);
}

enum err npm_doc_store(json_t *doc, int64_t now_ms, struct buf *ret, struct why *why)
{
    const char *rev = json_string_value(json_object_get(doc, "_rev"));
    json_t *times = object_of(doc, "time");
    char text[32], random[17], next[64];

    if (!json_object_size(object_of(doc, "versions")) && !json_object_get(doc, "_moved"))
        return OK;
    random_hex(random, 8);
    snprintf(next, sizeof next, "%lld-%s", (rev ? strtoll(rev, NULL, 10) : 0) + 1, random);
    json_object_set_new(doc, "_rev", json_string(next));
    npm_time_text(now_ms, text);
    json_object_set_new(times, "modified", json_string(text));
    if (!json_object_get(times, "created"))
        json_object_set_new(times, "created", json_string(text));
    if (folded_write(ret, doc, 0))
        return fail(why, ERR_TOO_BIG, "the package metadata would exceed %zu bytes", ret->limit);
    return OK;
}

/* --- digests sent by clients --- */

/* Checks a Subresource Integrity value: hashes in any order, separated by blanks. */
static enum err integrity_check(const char *text, const unsigned char sha512[64],
                                const unsigned char sha1[20], struct why *why)
{
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    for (const char *at = text + strspn(text, " "); *at && !e; at += strspn(at, " ")) {
        size_t n = strcspn(at, " "), hash = n > 7 && strncmp(at, "sha512-", 7) == 0 ? 64
                                            : n > 5 && strncmp(at, "sha1-", 5) == 0 ? 20
                                                                                    : 0;
        size_t skip = hash == 64 ? 7 : 5, options = hash ? strcspn(at + skip, " ?") : 0, size = 0;
        void *bytes = hash ? base64_decode(&a, at + skip, options, &size) : NULL;
        if (hash && (!bytes || size != hash))
            e = fail(why, ERR_BAD_REQUEST, "dist.integrity is malformed");
        else if (hash && memcmp(bytes, hash == 64 ? sha512 : sha1, hash) != 0)
            e = fail(why, ERR_DIGEST_MISMATCH, "the tarball does not match dist.integrity");
        at += n;
    }
    arena_release(&a);
    return e;
}

enum err npm_dist_check(const json_t *manifest, const struct digest_values *got, struct why *why)
{
    const json_t *dist = json_object_get(manifest, "dist");
    const json_t *integrity = json_object_get(dist, "integrity"), *shasum = json_object_get(dist, "shasum");
    char hex[41];
    enum err e = OK;

    if (integrity && !json_is_string(integrity))
        return fail(why, ERR_BAD_REQUEST, "dist.integrity must be a string");
    if (shasum && !json_is_string(shasum))
        return fail(why, ERR_BAD_REQUEST, "dist.shasum must be a string");
    if (integrity)
        e = integrity_check(json_string_value(integrity), got->sha512, got->sha1, why);
    hex_encode(got->sha1, sizeof got->sha1, hex);
    if (!e && shasum && strcasecmp(json_string_value(shasum), hex) != 0)
        e = fail(why, ERR_DIGEST_MISMATCH, "the tarball does not match dist.shasum");
    return e;
}

/* --- publishing --- */

/* Makes `dist` only from facts about the tarball, never from the client's claims. */
static json_t *dist_new(const struct npm_release *r)
{
    const struct npm_facts *f = &r->facts;
    struct arena a;
    char hex[41];
    json_t *dist;

    arena_init(&a);
    hex_encode(f->digests.sha1, sizeof f->digests.sha1, hex);
    dist = json_pack("{s:s, s:s, s:s, s:I, s:I}", "integrity",
                     arena_printf(&a, "sha512-%s", base64_encode(&a, f->digests.sha512, 64)), "shasum", hex,
                     "tarball", npm_tarball_path(&a, r->package, r->version), "fileCount",
                     (json_int_t)f->file_count, "unpackedSize", (json_int_t)f->unpacked_bytes);
    if (f->predicate)
        json_object_set_new(dist, "attestations",
                            json_pack("{s:s, s:{s:s}}", "url",
                                      arena_printf(&a, "-/npm/v1/attestations/%s@%s", r->package, r->version),
                                      "provenance", "predicateType", f->predicate));
    arena_release(&a);
    return dist;
}

static bool installs(const json_t *manifest, bool gyp)
{
    const json_t *scripts = json_object_get(manifest, "scripts");

    /* npm runs "node-gyp rebuild" for a binding.gyp unless the package has its own script. */
    return json_object_get(scripts, "preinstall") || json_object_get(scripts, "install") ||
           json_object_get(scripts, "postinstall") || gyp;
}

static json_t *manifest_new(const struct npm_release *r)
{
    json_t *m = json_copy(r->manifest);
    char id[NPM_NAME_MAX + NPM_VERSION_MAX + 2];

    snprintf(id, sizeof id, "%s@%s", r->package, r->version);
    json_object_set_new(m, "_id", json_string(id));
    json_object_set_new(m, "name", json_string(r->package));
    json_object_set_new(m, "version", json_string(r->version));
    json_object_set_new(m, "dist", dist_new(r));
    json_object_set_new(m, "_npmUser", json_pack("{s:s}", "name", r->user));
    json_object_set_new(m, "_hasShrinkwrap", json_boolean(r->facts.shrinkwrap));
    if (installs(m, r->facts.gyp))
        json_object_set_new(m, "hasInstallScript", json_true());
    else
        json_object_del(m, "hasInstallScript");
    json_object_del(m, NPM_CHANNEL);
    json_object_del(m, "readme"); /* the document has one for all versions, as in npm's registry */
    json_object_del(m, "readmeFilename");
    return m;
}

/* The release has become the latest version. */
static void describe(json_t *doc, const struct npm_release *r)
{
    json_t *maintainers = json_object_get(r->manifest, "maintainers"), *readme = json_string(r->readme);

    npm_doc_describe(doc);
    if (readme)
        npm_doc_readme_set(doc, r->version, readme, json_object_get(r->manifest, "readmeFilename"));
    json_decref(readme);
    if (maintainers)
        json_object_set(doc, "maintainers", maintainers);
    if (!json_object_get(doc, "maintainers"))
        json_object_set_new(doc, "maintainers", json_pack("[{s:s, s:s}]", "name", r->user, "email", ""));
}

static bool is_same(json_t *manifest, const struct npm_release *r)
{
    json_t *dist = dist_new(r);
    bool same = json_equal(json_object_get(folded_open_member(manifest, "dist"), "integrity"),
                           json_object_get(dist, "integrity"));

    json_decref(dist);
    return same;
}

/* A repeated publication moves no tag, so it must not succeed if it names another tag than the first did. */
static bool asks_for_new_tag(const json_t *doc, const struct npm_release *r)
{
    const json_t *manifest = json_object_get(json_object_get(doc, "versions"), r->version);
    const char *channel = json_get_text(manifest, NPM_CHANNEL), *tag;
    json_t *version;

    json_object_foreach (r->tags, tag, version)
        if (strcmp(tag, *channel ? channel : "latest") != 0 &&
            !json_equal(version, json_object_get(json_object_get(doc, "dist-tags"), tag)))
            return true;
    return false;
}

static const struct meta_format version_order = { .version_compare = npm_version_compare };

/* The first version is always the latest, as in npm's registry. After that, a version without any tag only
 * moves `latest` forwards, and never to another version than itself. */
static bool becomes_latest(const json_t *tags, const char *version, bool has_tag, bool is_first)
{
    const char *latest = json_string_value(json_object_get(tags, "latest"));

    if (is_first || has_tag)
        return is_first;
    return !latest || version_latest_compare(&version_order, version, latest) > 0;
}

#define NPM_BAD_TAG "'%.70s' is not a valid tag: it looks like a version range or has invalid characters"

const char *npm_doc_highest(const json_t *doc)
{
    const char *version, *highest = NULL;
    json_t *time;

    json_object_foreach (json_object_get(doc, "time"), version, time)
        if (npm_version_valid(version) &&
            (!highest || version_latest_compare(&version_order, version, highest) > 0))
            highest = version;
    return highest;
}

/* Imports bring old versions too, which must not replace a `latest` that someone has chosen. */
static bool import_keeps_latest(const json_t *doc, const char *version, bool is_decided)
{
    return json_object_get(json_object_get(doc, "dist-tags"), "latest") &&
           (is_decided || strcmp(npm_doc_highest(doc), version) != 0);
}

enum err npm_doc_publish(json_t *doc, const struct npm_release *r, struct why *why)
{
    json_t *versions = object_of(doc, "versions"), *tags = object_of(doc, "dist-tags"), *version;
    const char *tag, *channel = NULL;
    /* An excerpt (tail.c) has no versions either, but it has the date. */
    bool is_first = json_object_size(versions) == 0 && !json_object_get(object_of(doc, "time"), "created");
    char text[32];

    if (is_same(npm_doc_open(doc, r->version), r) && (r->moved || !asks_for_new_tag(doc, r)))
        return ERR_AGAIN;
    if (json_object_get(versions, r->version))
        return fail(why, ERR_CONFLICT, "you cannot publish over the previously published versions: %s",
                    r->version);
    if (json_object_size(versions) >= NPM_VERSIONS)
        return fail(why, ERR_TOO_BIG, "'%.100s' has reached the limit of %d versions", r->package,
                    NPM_VERSIONS);
    json_object_set_new(versions, r->version, manifest_new(r));
    json_object_set_new(object_of(doc, "time"), r->version, json_string(npm_time_text(r->now_ms, text)));
    json_object_foreach (r->tags, tag, version) {
        if (!npm_tag_valid(tag))
            return fail(why, ERR_BAD_REQUEST, NPM_BAD_TAG, tag);
        if (!json_is_string(version) || strcmp(json_string_value(version), r->version) != 0)
            continue;
        json_object_set(tags, tag, version);
        if (!channel || strcmp(tag, "latest") == 0)
            channel = tag;
    }
    if (channel && strcmp(channel, "latest") != 0)
        json_object_set_new(json_object_get(versions, r->version), NPM_CHANNEL, json_string(channel));
    bool keeps_latest = r->moved && import_keeps_latest(doc, r->version, npm_doc_moved(doc, r->version));
    if (!keeps_latest && becomes_latest(tags, r->version, channel != NULL, is_first))
        json_object_set_new(tags, "latest", json_string(r->version));
    if (strcmp(json_get_text(tags, "latest"), r->version) == 0)
        describe(doc, r);
    return OK;
}

/* --- changing --- */

/* A prerelease can stand in for `limit` only if that is one too. */
static bool can_stand_in(const char *version, const char *limit)
{
    return npm_version_compare(version, limit) <= 0 &&
           (semver_is_prerelease(limit) || !semver_is_prerelease(version));
}

const char *npm_doc_newest(const json_t *doc, const char *limit)
{
    const char *version, *older = NULL, *latest = NULL;
    json_t *ignored;

    json_object_foreach (json_object_get(doc, "versions"), version, ignored) {
        if (!npm_version_valid(version))
            continue;
        if (!latest || version_latest_compare(&version_order, version, latest) > 0)
            latest = version;
        if (limit && can_stand_in(version, limit) && (!older || npm_version_compare(version, older) > 0))
            older = version;
    }
    return older ? older : latest;
}

bool npm_doc_is_off_latest(const json_t *doc, const char *version)
{
    json_t *channel = folded_get(json_object_get(json_object_get(doc, "versions"), version), NPM_CHANNEL);
    bool has_channel = json_is_string(channel) && *json_string_value(channel);
    json_t *tags = json_object_get(doc, "dist-tags"), *tagged;
    const char *tag;

    json_decref(channel);
    if (has_channel)
        return true;
    /* Upstreams and earlier releases leave no note, so a tag that is ahead of `latest` must tell. */
    const char *latest = json_get_text(tags, "latest");
    json_object_foreach (tags, tag, tagged)
        if (json_is_string(tagged) && strcmp(json_string_value(tagged), version) == 0 &&
            (!npm_version_valid(latest) || npm_version_compare(version, latest) > 0))
            return true;
    return false;
}

json_t *npm_doc_stand_in(const json_t *doc, const char *limit)
{
    json_t *versions = json_object(), *candidates = json_pack("{s:o}", "versions", versions), *manifest;
    const char *version;

    json_object_foreach (json_object_get(doc, "versions"), version, manifest)
        if (npm_version_valid(version) && !npm_doc_is_off_latest(doc, version))
            json_object_set(versions, version, manifest);
    json_t *stand_in = json_string(npm_doc_newest(candidates, limit));
    json_decref(candidates);
    return stand_in;
}

enum err npm_doc_revision(const json_t *doc, const char *revision, struct why *why)
{
    const char *ours = json_string_value(json_object_get(doc, "_rev"));

    if (revision && (!ours || strcmp(ours, revision) != 0))
        return fail(why, ERR_CONFLICT,
                    "the package was modified by another request; fetch it again and retry");
    return OK;
}

enum err npm_doc_tag(json_t *doc, const char *tag, const char *version, struct why *why)
{
    json_t *tags = object_of(doc, "dist-tags");

    if (!npm_tag_valid(tag))
        return fail(why, ERR_BAD_REQUEST, NPM_BAD_TAG, tag);
    if (!version) {
        if (strcmp(tag, "latest") == 0)
            return fail(why, ERR_BAD_REQUEST, "the tag 'latest' can be moved but not removed");
        return json_object_del(tags, tag) ? fail(why, ERR_NOT_FOUND, "tag '%.70s' not found", tag) : OK;
    }
    if (!json_object_get(json_object_get(doc, "versions"), version))
        return fail_because(why, ERR_NOT_FOUND, CAUSE_VERSION_MISSING, "version not found: %.100s", version);
    json_object_set_new(tags, tag, json_string(version));
    if (strcmp(tag, "latest") == 0)
        json_object_del(npm_doc_open(doc, version), NPM_CHANNEL);
    return OK;
}

enum err npm_doc_remove(json_t *doc, const char *version, struct why *why)
{
    json_t *tags = object_of(doc, "dist-tags"), *value;
    const char *tag;
    void *next;

    if (json_object_del(object_of(doc, "versions"), version))
        return fail_because(why, ERR_NOT_FOUND, CAUSE_VERSION_MISSING, "version not found: %.100s", version);
    npm_doc_readme_drop(doc, version);
    json_object_del(object_of(doc, "time"), version);
    if (!json_object_size(object_of(doc, "versions")))
        json_object_del(doc, "_moved");
    bool was_latest = strcmp(json_get_text(tags, "latest"), version) == 0;
    json_t *stand_in = was_latest ? npm_doc_stand_in(doc, version) : NULL;
    json_object_foreach_safe (tags, next, tag, value)
        if (json_is_string(value) && strcmp(json_string_value(value), version) == 0)
            json_object_del(tags, tag);
    if (stand_in)
        json_object_set_new(tags, "latest", stand_in);
    npm_doc_describe(doc);
    return OK;
}

/* Removes the versions that `wanted` does not have. */
static enum err remove_missing(json_t *doc, const json_t *wanted, bool may_remove, json_t *removed,
                               struct why *why)
{
    json_t *versions = object_of(doc, "versions"), *ignored;
    const char *version;
    enum err e = OK;
    size_t i;

    json_object_foreach (versions, version, ignored)
        if (!json_object_get(json_object_get(wanted, "versions"), version))
            json_array_append_new(removed, json_string(version));
    if (json_array_size(removed) && !may_remove)
        return fail(why, ERR_FORBIDDEN, "you do not have permission to delete versions");
    json_array_foreach (removed, i, ignored)
        if (!e)
            e = npm_doc_remove(doc, json_string_value(ignored), why);
    return e;
}

/* `message` NULL: the version is not deprecated. Opens the manifest only if it changes. */
static void deprecation_set(json_t *doc, const char *version, json_t *message)
{
    json_t *old = folded_get(json_object_get(json_object_get(doc, "versions"), version), "deprecated");

    if (message && !json_equal(old, message))
        json_object_set(npm_doc_open(doc, version), "deprecated", message);
    else if (!message && old)
        json_object_del(npm_doc_open(doc, version), "deprecated");
    json_decref(old);
}

static void take_deprecations(json_t *doc, const json_t *wanted)
{
    const char *version;
    json_t *theirs;

    json_object_foreach (json_object_get(wanted, "versions"), version, theirs) {
        json_t *said = json_object_get(theirs, "deprecated");
        bool is_deprecated = json_is_true(said) || json_string_length(said) > 0;
        deprecation_set(doc, version, is_deprecated ? said : NULL);
    }
}

enum err npm_doc_replace(json_t *doc, const json_t *wanted, const char *revision, bool may_remove,
                         json_t *removed, struct why *why)
{
    json_t *maintainers = json_object_get(wanted, "maintainers");
    /* `npm deprecate` names its revision only in the body, and sends all the messages that it has read. */
    const char *read_at = revision ? revision : json_string_value(json_object_get(wanted, "_rev"));
    enum err e = npm_doc_revision(doc, read_at, why);

    if (!e && !json_is_object(json_object_get(wanted, "versions")))
        e = fail(why, ERR_BAD_REQUEST, "the request body must contain a 'versions' object");
    if (!e && revision)
        e = remove_missing(doc, wanted, may_remove, removed, why);
    if (e)
        return e;
    take_deprecations(doc, wanted);
    if (json_is_array(maintainers) && json_array_size(maintainers) && revision)
        json_object_set(doc, "maintainers", maintainers);
    return OK;
}
