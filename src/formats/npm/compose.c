/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/compose.c: merges documents. For each version, tag and time the first source that
 * has it wins (hosted members come first). Tarball URLs are replaced by URLs of this repository, so
 * that downloads pass its policy. All other text is copied unparsed, because a document can have
 * tens of megabytes. */
#include "src/formats/npm/compose.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/span.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/names.h"

struct text {                         /* the parsed text of a source */
    struct span doc;                  /* an object with "versions", or empty */
    struct span versions, time, tags; /* members of `doc` */
    char *mended;                     /* a copy with mended surrogates, or NULL */
};
struct version_of {
    const char *name;
    struct span manifest, dist;
};
struct composing {
    const struct document_request *q;
    const struct text *first; /* the first document */
    json_t *doc, *versions;   /* versions: name → index in `list` */
    json_t *times, *tags;
    struct version_of *list;
    size_t count, capacity;
    bool joined;      /* made of several sources */
    int64_t until_ms; /* when the first block ends; 0: no block ends */
    unsigned blocked;
    const char *reason;        /* why a version is blocked */
    const char *wanted_reason; /* why the one version that is asked for is blocked, or NULL */
};

/* --- reading --- */

static int hex4(const char *s)
{
    unsigned char two[2];

    return hex_decode(s, 4, two) ? two[0] << 8 | two[1] : -1;
}

/* Replaces unpaired surrogates, which a README can contain, by U+FFFD, in place. A JSON parser may
 * refuse them (RFC 8259 §8.2). */
static void mend_surrogates(char *s, size_t n)
{
    for (size_t i = 0; i + 5 < n; i++) {
        int unit, next;
        if (s[i] != '\\')
            continue;
        if (s[i + 1] != 'u' || (unit = hex4(s + i + 2)) < 0) {
            i++;
            continue;
        }
        next = i + 11 < n && s[i + 6] == '\\' && s[i + 7] == 'u' ? hex4(s + i + 8) : -1;
        if (unit >= 0xd800 && unit < 0xdc00 && next >= 0xdc00 && next < 0xe000)
            i += 11;
        else if (unit >= 0xd800 && unit < 0xe000)
            memcpy(s + i + 2, "fffd", 4), i += 5;
        else
            i += 5;
    }
}

static bool document_read(const char *data, size_t size, struct text *ret)
{
    struct span key, value;
    struct span_walk w;

    *ret = (struct text){ 0 };
    if (!span_read(data, size, &ret->doc)) {
        ret->mended = malloc(size ? size : 1);
        check(ret->mended != NULL);
        memcpy(ret->mended, data, size);
        mend_surrogates(ret->mended, size);
        if (!span_read(ret->mended, size, &ret->doc))
            return false;
    }
    w = span_walk(ret->doc);
    while (span_next(&w, &key, &value)) {
        if (span_is(key, "versions"))
            ret->versions = value;
        else if (span_is(key, "time"))
            ret->time = value;
        else if (span_is(key, "dist-tags"))
            ret->tags = value;
    }
    return span_object(ret->versions);
}

static int64_t released_ms(const json_t *times, const char *version)
{
    return rfc3339_ms(json_string_value(json_object_get(times, version)));
}

/* --- policy --- */

/* The version or tag that the request asks for. NULL: it asks for more than one version. */
static const char *wanted_of(const struct document_request *q)
{
    return q->variant && strncmp(q->variant, NPM_ONE, strlen(NPM_ONE)) == 0 ? q->variant + strlen(NPM_ONE)
                                                                            : NULL;
}

static bool allowed(struct composing *c, const struct document_source *s, const char *version,
                    int64_t released)
{
    struct policy_verdict_of v;

    if (!s->policy)
        return true;
    v = policy_judge(s->policy, version, released);
    if (v.allowed)
        return true;
    c->blocked++;
    c->reason = v.reason;
    if (wanted_of(c->q) && strcmp(wanted_of(c->q), version) == 0)
        c->wanted_reason = v.reason;
    if (v.until_ms && (!c->until_ms || v.until_ms < c->until_ms))
        c->until_ms = v.until_ms;
    return false;
}

/* --- joining --- */

static void version_add(struct composing *c, const char *version, struct span manifest)
{
    struct span dist = span_get(manifest, "dist");

    if (!span_object(dist))
        return;
    if (c->count == c->capacity) {
        c->capacity = c->capacity ? 2 * c->capacity : 64;
        c->list = realloc(c->list, c->capacity * sizeof *c->list);
        check(c->list != NULL);
    }
    json_object_set_new(c->versions, version, json_integer((json_int_t)c->count));
    c->list[c->count++] = (struct version_of){ version, manifest, dist };
}

/* The key as text; NULL: not a valid version. */
static const char *version_read(struct composing *c, struct span key)
{
    const char *version;

    if (key.size > NPM_VERSION_MAX)
        return NULL;
    version = arena_strndup(c->q->arena, key.at, key.size);
    return npm_version_valid(version) ? version : NULL;
}

static void versions_join(struct composing *c, const struct document_source *s, const struct text *text,
                          const json_t *times)
{
    struct span_walk w = span_walk(text->versions);
    struct span key, manifest;
    const char *version;
    json_t *time;

    while (!budget_spent() && span_next(&w, &key, &manifest)) {
        version = version_read(c, key);
        if (!version || json_object_get(c->versions, version) ||
            !allowed(c, s, version, released_ms(times, version)))
            continue;
        version_add(c, version, manifest);
        time = json_object_get(times, version);
        if (json_is_string(time) && json_object_get(c->versions, version))
            json_object_set(c->times, version, time);
    }
}

/* Merges the tags. If the `latest` version is blocked, the tag moves to the newest allowed version
 * that is not newer, so that a next major version does not become `latest` by accident. */
static void tags_join(struct composing *c, const json_t *theirs, bool blocked)
{
    const char *tag, *latest = json_string_value(json_object_get(theirs, "latest"));
    json_t *value, *tags = json_object();

    json_object_foreach ((json_t *)theirs, tag, value)
        if (json_is_string(value) && json_object_get(c->versions, json_string_value(value)))
            json_object_set(tags, tag, value);
    if (latest && blocked && !json_object_get(tags, "latest") && npm_version_valid(latest) &&
        npm_doc_newest(c->doc, latest))
        json_object_set_new(tags, "latest", json_string(npm_doc_newest(c->doc, latest)));
    json_object_update_missing(c->tags, tags);
    json_decref(tags);
}

/* Adds what this source has and the sources before it do not have. */
static void join(struct composing *c, const struct document_source *s, const struct text *text)
{
    static const char *const names[] = { "modified", "created" };
    json_t *times = span_json(text->time), *tags = span_json(text->tags), *value;
    unsigned blocked = c->blocked;

    versions_join(c, s, text, times);
    tags_join(c, tags, c->blocked > blocked);
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        value = json_object_get(times, names[i]);
        if (json_is_string(value) && !json_object_get(c->times, names[i]))
            json_object_set(c->times, names[i], value);
    }
    json_decref(tags);
    json_decref(times);
}

static void composing_begin(struct composing *c)
{
    c->versions = json_object();
    c->times = json_object();
    c->tags = json_object();
    c->doc = json_pack("{s:o}", "versions", c->versions);
}

static void composing_end(struct composing *c)
{
    json_decref(c->doc);
    json_decref(c->times);
    json_decref(c->tags);
    free(c->list);
}

/* --- writing: errors are kept in the buffer (buf_err) --- */

static void put_text(struct buf *b, const char *text)
{
    json_t *value = json_string(text);

    (void)json_write(b, value, 0);
    json_decref(value);
}

static void put_comma(struct buf *b)
{
    if (b->length && b->data[b->length - 1] != '{')
        (void)buf_puts(b, ",");
}

static void put_key(struct buf *b, const char *key)
{
    put_comma(b);
    (void)buf_printf(b, "\"%s\":", key);
}

/* Copies a member unparsed. */
static void put_member(struct buf *b, struct span key, struct span value)
{
    put_comma(b);
    (void)buf_puts(b, "\"");
    (void)buf_add(b, key.at, key.size);
    (void)buf_puts(b, "\":");
    (void)buf_add(b, value.at, value.size);
}

static bool is_one_of(struct span key, const char *const *names)
{
    while (*names && !span_is(key, *names))
        names++;
    return *names != NULL;
}

/* Copies an object's members: only those in `names`, or all others. `known`: one of its values, or
 * empty (see span_walk). */
static void put_members(struct buf *b, struct span object, struct span known, const char *const *names,
                        bool only)
{
    struct span_walk w = span_walk(object);
    struct span key, value;

    w.known = known;
    while (span_next(&w, &key, &value))
        if (is_one_of(key, names) == only)
            put_member(b, key, value);
}

/* Writes `dist` with our own URLs. */
static void put_dist(const struct composing *c, struct buf *b, const struct version_of *v)
{
    static const char *const ours[] = { "tarball", "attestations", NULL }, *const all[] = { "tarball", NULL };
    const struct document_request *q = c->q;
    struct span attestations = span_get(v->dist, "attestations");
    json_t *theirs = span_object(attestations) ? span_json(attestations) : NULL;

    (void)buf_puts(b, "{");
    put_members(b, v->dist, attestations, theirs ? ours : all, false);
    if (theirs) {
        json_object_set_new(theirs, "url",
                            json_string(arena_printf(q->arena, "%s/-/npm/v1/attestations/%s@%s", q->base,
                                                     q->package, v->name)));
        put_key(b, "attestations");
        (void)json_write(b, theirs, 0);
        json_decref(theirs);
    }
    put_key(b, "tarball");
    put_text(b, arena_printf(q->arena, "%s/%s", q->base, npm_tarball_path(q->arena, q->package, v->name)));
    (void)buf_puts(b, "}");
}

/* `brief`: writes only the fields that an installation needs (npm's page on package metadata,
 * "abbreviated"). */
static void put_manifest(const struct composing *c, struct buf *b, const struct version_of *v, bool brief)
{
    static const char *const needed[] = { "name",
                                          "version",
                                          "deprecated",
                                          "dependencies",
                                          "optionalDependencies",
                                          "devDependencies",
                                          "bundleDependencies",
                                          "bundledDependencies",
                                          "peerDependencies",
                                          "peerDependenciesMeta",
                                          "acceptDependencies",
                                          "bin",
                                          "directories",
                                          "engines",
                                          "cpu",
                                          "os",
                                          "libc",
                                          "funding",
                                          "_hasShrinkwrap",
                                          "hasInstallScript",
                                          NULL };
    static const char *const ours[] = { "dist", NULL };

    (void)buf_puts(b, "{");
    put_members(b, v->manifest, v->dist, brief ? needed : ours, brief);
    put_key(b, "dist");
    put_dist(c, b, v);
    (void)buf_puts(b, "}");
}

/* Writes the first document's own fields, then the merged ones. The abbreviated document has times
 * too, because some clients wait a few days before they install new versions. */
static void put_document(const struct composing *c, struct buf *b, bool brief)
{
    /* "_moved" is internal (moved.c). "_rev" is left out if several documents are merged, because
     * it would match none of them. */
    static const char *const ours[] = { "name", "dist-tags", "versions", "time", "_moved", "_rev", NULL };
    static const char *const one[] = { "name", "dist-tags", "versions", "time", "_moved", NULL };
    const json_t *modified = json_object_get(c->times, "modified");

    (void)buf_puts(b, "{");
    if (!brief)
        put_members(b, c->first->doc, c->first->versions, c->joined ? ours : one, false);
    put_key(b, "name");
    put_text(b, c->q->package);
    if (brief && modified) {
        put_key(b, "modified");
        (void)json_write(b, modified, 0);
    }
    put_key(b, "dist-tags");
    (void)json_write(b, c->tags, 0);
    put_key(b, "versions");
    (void)buf_puts(b, "{");
    for (size_t i = 0; i < c->count && !buf_err(b); i++) {
        put_key(b, c->list[i].name);
        put_manifest(c, b, &c->list[i], brief);
    }
    (void)buf_puts(b, "}");
    put_key(b, "time");
    (void)json_write(b, c->times, 0);
    (void)buf_puts(b, "}");
}

static enum err put_one(const struct composing *c, struct buf *b, const char *wanted, struct why *why)
{
    const json_t *tag = json_object_get(c->tags, wanted);
    const json_t *place = json_object_get(c->versions, tag ? json_string_value(tag) : wanted);

    if (!place && c->wanted_reason)
        return fail(why, ERR_FORBIDDEN, "%.80s %.60s is blocked here (%s)", c->q->package, wanted,
                    c->wanted_reason);
    if (!place)
        return fail(why, ERR_NOT_FOUND, "version not found: %.100s", wanted);
    put_manifest(c, b, &c->list[json_integer_value(place)], false);
    return OK;
}

static enum err answer_write(const struct composing *c, struct buf *ret, struct document_answer *answer,
                             struct why *why)
{
    const char *variant = c->q->variant ? c->q->variant : NPM_FULL;
    bool brief = strcmp(variant, NPM_SHORT) == 0;
    enum err e = OK;

    if (!c->count && c->blocked)
        return fail(why, ERR_FORBIDDEN, "every version of '%.100s' is blocked here (%s)", c->q->package,
                    c->reason);
    if (!c->count)
        return fail(why, ERR_NOT_FOUND, "package '%.100s' has no versions", c->q->package);
    answer->content_type = brief ? "application/vnd.npm.install-v1+json" : "application/json";
    if (strcmp(variant, NPM_TAG_LIST) == 0)
        (void)json_write(ret, c->tags, 0);
    else if (wanted_of(c->q))
        e = put_one(c, ret, wanted_of(c->q), why);
    else
        put_document(c, ret, brief);
    if (!e && buf_err(ret))
        e = fail(why, ERR_TOO_BIG, "the document of '%.100s' is too large", c->q->package);
    return e;
}

enum err npm_compose(const struct document_request *q, const struct document_source *sources, unsigned count,
                     struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct composing c = { .q = q, .joined = count > 1 };
    struct text *texts = arena_alloc(q->arena, (count + 1) * sizeof *texts);
    const struct document_source *unread = NULL;
    enum err e;

    composing_begin(&c);
    for (unsigned i = 0; i < count; i++) {
        if (!document_read(sources[i].data, sources[i].size, &texts[i])) {
            unread = &sources[i];
            continue;
        }
        if (!c.first)
            c.first = &texts[i];
        join(&c, &sources[i], &texts[i]);
    }
    if (unread)
        e = fail(why, ERR_UPSTREAM, "what '%.60s' gives about '%.100s' is no package document", unread->repo,
                 q->package);
    else
        e = answer_write(&c, ret, answer, why);
    answer->valid_until_ms = c.until_ms;
    answer->headers[0][0] = "Vary";
    answer->headers[0][1] = "Accept";
    for (unsigned i = 0; i < count; i++)
        free(texts[i].mended);
    composing_end(&c);
    return e;
}

/* --- a tarball's URL --- */

static bool digests_read(struct arena *a, const json_t *dist, struct digest_values *ret)
{
    const char *integrity = json_string_value(json_object_get(dist, "integrity"));
    const char *shasum = json_string_value(json_object_get(dist, "shasum"));
    const char *sha512 = integrity ? strstr(integrity, "sha512-") : NULL;
    size_t size = 0;
    void *bytes = sha512 ? base64_decode(a, sha512 + 7, strcspn(sha512 + 7, " ?"), &size) : NULL;

    if (bytes && size == sizeof ret->sha512) {
        memcpy(ret->sha512, bytes, size);
        ret->kinds |= DIGEST_SHA512;
    }
    if (shasum && strlen(shasum) == 40 && hex_decode(shasum, 40, ret->sha1))
        ret->kinds |= DIGEST_SHA1;
    return ret->kinds != 0;
}

enum err npm_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                    struct file_facts *ret, struct why *why)
{
    struct text text;
    bool good = document_read(index->data, index->size, &text);
    json_t *dist = good ? span_json(span_get(span_get(text.versions, want->version), "dist")) : NULL;
    json_t *time = good ? span_json(span_get(text.time, want->version)) : NULL;
    const char *url = json_string_value(json_object_get(dist, "tarball"));
    enum err e = OK;

    if (!good) {
        e = fail(why, ERR_UPSTREAM, "the upstream's answer about '%.100s' is no package document",
                 want->package);
    } else if (!url) {
        e = fail(why, ERR_NOT_FOUND, "version not found: %.100s@%.100s", want->package, want->version);
    } else {
        ret->url = arena_strdup(a, url);
        ret->released_ms = rfc3339_ms(json_string_value(time));
        (void)digests_read(a, dist, &ret->digests);
    }
    json_decref(time);
    json_decref(dist);
    free(text.mended);
    return e;
}
