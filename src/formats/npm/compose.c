/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/compose.c: merges documents. For each version, tag and time the first source that
 * has it wins (hosted members come first). Tarball URLs are replaced by URLs of this repository, so
 * that downloads pass its policy. All other text is copied unparsed.
 *
 * A document can have a hundred megabytes, and its times come after its versions. So a first pass notes where
 * each version is, and the allowed ones are then read again and written one by one. */
#include "src/formats/npm/compose.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/registry/admit.h"
#include "pantera/registry/findings.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/span_stream.h"
#include "pantera/registry/pins.h"
#include "pantera/registry/targets.h"
#include "pantera/reply/explain.h"
#include "src/formats/common/validate.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/names.h"

struct text { /* a source, and what the first pass has found in it */
    struct input in;
    json_t *places; /* version → the offset of its manifest; NULL: there is no object "versions" */
    json_t *times, *tags;
};
struct version_of {
    const char *name;
    struct text *text;
    size_t offset;
    bool is_hosted;
};
struct manifest {
    const char *version;
    struct span all, dist;
};
struct composing {
    const struct document_request *q;
    struct buf own;   /* the other members of the first document, each after a comma */
    json_t *versions; /* name → index in `list` */
    json_t *times, *tags;
    json_t *pins; /* recent version → its pins */
    struct version_of *list;
    size_t count, capacity;
    const struct waiting_target *waiting;
    unsigned blocked, vulnerable, young;
    int64_t first_allowed_ms; /* when the first of the young versions leaves the cooldown */
    const char *vulnerable_version, *vulnerable_reason; /* of the last one that a rule refuses */
    const char *reason;                                 /* why a version is blocked */
    const char *wanted_reason; /* why the one version that is asked for is blocked, or NULL */
};

/* --- reading --- */

/* A README can contain unpaired surrogates. */
static struct span_stream stream_of(struct input *in)
{
    struct span_stream s = span_stream_of(in);

    s.mend = true;
    return s;
}

static void json_replace(json_t **place, json_t *value)
{
    json_decref(*place);
    *place = value;
}

static bool is_one_of(struct span key, const char *const *names)
{
    while (*names && !span_is(key, *names))
        names++;
    return *names != NULL;
}

static void put_pair(struct buf *b, struct span key, struct span value)
{
    (void)buf_puts(b, "\"");
    (void)buf_add(b, key.at, key.size);
    (void)buf_puts(b, "\":");
    (void)buf_add(b, value.at, value.size);
}

/* Leaves out versions that are invalid or have no `dist`. */
static json_t *places_read(struct span_stream *s)
{
    char version[NPM_VERSION_MAX + 1];

    if (!span_stream_enter(s))
        return NULL;
    json_t *places = json_object();
    for (struct span key; span_stream_key(s, &key);) {
        struct span manifest = span_stream_value(s);
        if (key.size > NPM_VERSION_MAX)
            continue;
        memcpy(version, key.at, key.size);
        version[key.size] = 0;
        if (npm_version_valid(version) && !json_object_get(places, version) &&
            span_object(span_get(manifest, "dist")))
            json_object_set_new(places, version,
                                json_integer((json_int_t)(input_tell(s->in) - manifest.size)));
    }
    return places;
}

/* Registries answer with such a stub and status 200 for a name that was unpublished. */
static bool is_unpublished(const struct text *t)
{
    return !json_object_size(t->places) && json_object_get(t->times, "unpublished");
}

/* The first pass. `own` (or NULL) gets the members that we do not write ourselves. "_moved" and the readme's
 * owner are internal. "_rev" is left out if several documents are merged, because it would match none. */
static bool text_read(struct text *t, const struct document_source *source, bool joined, struct buf *own)
{
    static const char *const ours[] = { "name", "_moved", NPM_README_OWNER, NULL };

    document_input(source, &t->in);
    struct span_stream s = stream_of(&t->in);
    bool object = span_stream_enter(&s);
    for (struct span key; object && span_stream_key(&s, &key);) {
        if (span_is(key, "versions")) {
            json_replace(&t->places, places_read(&s));
            continue;
        }
        struct span value = span_stream_value(&s);
        if (span_is(key, "time")) {
            json_replace(&t->times, span_json(value));
        } else if (span_is(key, "dist-tags")) {
            json_replace(&t->tags, span_json(value));
        } else if (own && !is_one_of(key, ours) && !(joined && span_is(key, "_rev"))) {
            (void)buf_puts(own, ",");
            put_pair(own, key, value);
        }
    }
    return span_stream_end(&s) && (t->places || is_unpublished(t));
}

static enum err text_end(struct text *t, enum err e, struct why *why)
{
    json_decref(t->places);
    json_decref(t->times);
    json_decref(t->tags);
    return input_end(&t->in, e, why);
}

/* The second pass. The manifest is valid until the text is read again. */
static struct manifest manifest_read(const struct version_of *v)
{
    input_seek(&v->text->in, v->offset);
    struct span_stream s = stream_of(&v->text->in);
    struct span all = span_stream_value(&s);

    span_stream_release(&s);
    return (struct manifest){ v->name, all, span_get(all, "dist") };
}

static int64_t released_ms(const json_t *times, const char *version)
{
    return rfc3339_ms(json_string_value(json_object_get(times, version)));
}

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

/* --- policy --- */

/* The version or tag that the request asks for. NULL: it asks for more than one version. */
static const char *wanted_of(const struct document_request *q)
{
    return q->variant && strncmp(q->variant, NPM_ONE, strlen(NPM_ONE)) == 0 ? q->variant + strlen(NPM_ONE)
                                                                            : NULL;
}

/* npm would say that the version does not exist. It prints a notice only if it may not keep the answer. */
static void notice_set(const struct composing *c, struct document_answer *answer)
{
    char *notice =
        arena_printf(c->q->arena, "%.214s: the registry blocks %u of its versions, such as %.60s: %.300s",
                     c->q->package, c->vulnerable, c->vulnerable_version, c->vulnerable_reason);

    for (char *at = notice; *at; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    answer->headers[1][0] = "npm-notice";
    answer->headers[1][1] = notice;
    answer->headers[2][0] = "Cache-Control";
    answer->headers[2][1] = "no-store";
}

static struct digest_values digests_of(const struct composing *c, const struct version_of *entry)
{
    json_t *dist = span_json(manifest_read(entry).dist);
    struct digest_values digests = { 0 };

    (void)digests_read(c->q->arena, dist, &digests);
    json_decref(dist);
    return digests;
}

static struct policy_verdict_of verdict_of(const struct composing *c, const struct document_source *s,
                                           const struct version_of *version)
{
    const struct document_request *q = c->q;
    struct digest_values digests = { 0 };
    struct index_entry entry = { .version = version->name, .digests = &digests };

    if (s->policy)
        entry.released_ms = released_ms(version->text->times, version->name);
    /* Reading the manifest is the costly part, and only a comparison with another file needs it. */
    if (q->owners || (s->policy && policy_knows_files(s->policy, version->name))) {
        digests = digests_of(c, version);
        entry.path = npm_tarball_path(q->arena, q->package, version->name);
    }
    return index_admit(&(struct admission){ .owners = q->owners }, s, &entry);
}

/* Records the pins of a recent version, even in cooldown, so that `allow` can list a whole chain. */
static void pins_note(struct composing *c, const struct document_source *s, const struct version_of *entry)
{
    if (!s->proxied || !s->policy ||
        !policy_is_recent(s->policy, released_ms(entry->text->times, entry->name)))
        return;
    json_object_set_new(c->pins, entry->name, npm_pins_read(c->q->arena, manifest_read(entry).all));
}

static bool waits_for_pin(const struct document_request *q, const char *version)
{
    return q->withheld && strstr(q->withheld, arena_printf(q->arena, "\n%s\n", version));
}

static bool allowed(struct composing *c, const struct document_source *s, const struct version_of *entry)
{
    const char *version = entry->name;
    struct policy_verdict_of v = verdict_of(c, s, entry);

    if (v.allowed || v.is_in_cooldown)
        pins_note(c, s, entry);
    if (v.allowed && waits_for_pin(c->q, version))
        v = (struct policy_verdict_of){ .reason = REASON_PIN };
    if (v.allowed || !v.reason)
        return v.allowed;
    c->blocked++;
    c->reason = v.reason;
    if (v.is_in_cooldown && strcmp(v.reason, "TOO_YOUNG") == 0) {
        c->young++;
        c->first_allowed_ms = clock_earlier(c->first_allowed_ms, v.until_ms);
    }
    if (reason_is_vulnerable(v.reason)) {
        c->vulnerable++;
        c->vulnerable_version = arena_strdup(c->q->arena, version);
        c->vulnerable_reason = v.reason;
    }
    if (wanted_of(c->q) && strcmp(wanted_of(c->q), version) == 0)
        c->wanted_reason = v.reason;
    return false;
}

/* --- joining --- */

static void version_add(struct composing *c, struct version_of v)
{
    if (c->count == c->capacity) {
        c->capacity = c->capacity ? 2 * c->capacity : 64;
        c->list = realloc(c->list, c->capacity * sizeof *c->list);
        check(c->list != NULL);
    }
    json_object_set_new(c->versions, v.name, json_integer((json_int_t)c->count));
    c->list[c->count++] = v;
}

static void versions_join(struct composing *c, const struct document_source *s, struct text *text)
{
    const char *version;
    json_t *offset;

    json_object_foreach (text->places, version, offset) {
        if (budget_spent())
            return;
        const struct version_of entry = { version, text, (size_t)json_integer_value(offset), !s->proxied };
        if (json_object_get(c->versions, version) || !allowed(c, s, &entry))
            continue;
        version_add(c, entry);
        json_t *time = json_object_get(text->times, version);
        if (json_is_string(time))
            json_object_set(c->times, version, time);
    }
}

enum deprecated_versions { DEPRECATED_COUNT, DEPRECATED_ARE_SKIPPED };

/* `version` must be listed. An empty message ends a deprecation. */
static bool is_deprecated(const struct composing *c, const char *version)
{
    const struct version_of *v = &c->list[json_integer_value(json_object_get(c->versions, version))];
    json_t *message = span_json(span_get(manifest_read(v).all, "deprecated"));
    bool has_message = json_is_true(message) || json_string_length(message) > 0;

    json_decref(message);
    return has_message;
}

/* Only hosted manifests are read for their channel, because upstreams do not note it. */
static json_t *stand_in_find(const struct composing *c, const json_t *tags, const char *latest,
                             enum deprecated_versions deprecated)
{
    json_t *versions = json_object(), *doc = json_pack("{s:o, s:O}", "versions", versions, "dist-tags", tags);

    for (size_t i = 0; i < c->count; i++) {
        const struct version_of *v = &c->list[i];
        if (deprecated == DEPRECATED_ARE_SKIPPED && is_deprecated(c, v->name))
            continue;
        json_t *channel = v->is_hosted ? span_json(span_get(manifest_read(v).all, NPM_CHANNEL)) : NULL;
        json_object_set_new(versions, v->name, json_pack("{s:o*}", NPM_CHANNEL, channel));
    }
    json_t *stand_in = npm_doc_stand_in(doc, latest);
    json_decref(doc);
    return stand_in;
}

/* True if the version is the latest of its member only because it was the first one there. */
static bool is_only_first(const struct composing *c, const char *version)
{
    const json_t *place = json_object_get(c->versions, version);
    const struct version_of *v = place ? &c->list[json_integer_value(place)] : NULL;

    return v && v->is_hosted && span_get(manifest_read(v).all, NPM_CHANNEL).size > 0;
}

/* The proxy sees only some of the moves of `latest`. A release that came after it last saw `former` there has
 * probably had the tag too, unless it is deprecated. */
static const char *latest_since(const struct composing *c, const struct text *text,
                                const struct target *former, const char *limit)
{
    const char *latest = former->version;

    for (const struct version_of *v = c->list; v < c->list + c->count; v++) {
        bool is_between = npm_version_compare(v->name, latest) > 0 && npm_version_compare(v->name, limit) < 0;
        bool is_stable_enough = !strchr(v->name, '-') || strchr(limit, '-');
        if (is_between && is_stable_enough && released_ms(text->times, v->name) > former->date_ms &&
            !is_deprecated(c, v->name))
            latest = v->name;
    }
    return latest;
}

/* The version for a tag whose `current` one is hidden, or NULL. `latest` never gets a higher version, so
 * that a next major version does not become `latest` by accident. */
static const char *target_find(const struct composing *c, const struct document_source *s,
                               const struct text *text, const char *tag, const char *current,
                               enum deprecated_versions deprecated)
{
    const struct targets former = former_targets(c->q->arena, s->target_history, tag, current);
    bool is_latest = strcmp(tag, "latest") == 0;
    const char *limit = current;

    for (const struct target *t = former.list; t < former.list + former.count; t++) {
        if (is_latest && npm_version_compare(t->version, limit) > 0)
            continue;
        bool is_listed =
            json_object_get(text->places, t->version) && json_object_get(c->versions, t->version);
        if (is_listed && (deprecated == DEPRECATED_COUNT || !is_deprecated(c, t->version)))
            return is_latest ? latest_since(c, text, t, limit) : t->version;
        limit = t->version;
    }
    if (!is_latest)
        return NULL;
    return json_string_value(json_in(c->q->arena, stand_in_find(c, text->tags, limit, deprecated)));
}

/* True if both have the same major version. Below 1.0.0, a new minor version breaks programs too. */
static bool is_same_series(const char *a, const char *b)
{
    size_t major_at = strncmp(a, "0.", strlen("0.")) == 0 ? strlen("0.") : 0;

    return strncmp(a, b, major_at + strcspn(a + major_at, ".") + 1) == 0;
}

/* Publishers often deprecate a compromised release, because they cannot delete it. So a proxy prefers an
 * earlier version that is not deprecated, if it is compatible with the deprecated one. */
static const char *tag_fall_back(const struct composing *c, const struct document_source *s,
                                 const struct text *text, const char *tag, const char *current)
{
    const char *nearest = target_find(c, s, text, tag, current, DEPRECATED_COUNT);

    if (!nearest || !s->proxied || !is_deprecated(c, nearest))
        return nearest;
    const char *earlier = target_find(c, s, text, tag, current, DEPRECATED_ARE_SKIPPED);
    if (!earlier || npm_version_compare(earlier, current) > 0 || !is_same_series(earlier, nearest))
        return nearest;
    bool is_stable_enough = !strchr(earlier, '-') || strchr(nearest, '-');
    return is_stable_enough ? earlier : nearest;
}

/* `explain` shows one tag: the requested one, or else `latest`, or else the first. */
static void waiting_note(struct composing *c, struct waiting_target waiting)
{
    const char *wanted = wanted_of(c->q);
    bool is_shown = strcmp(waiting.name, wanted ? wanted : "latest") == 0 || (!wanted && !c->waiting);

    if (is_shown && !json_object_get(c->tags, waiting.name))
        c->waiting = waiting_target_copy(c->q->arena, &waiting);
}

static void tags_join(struct composing *c, const struct document_source *s, const struct text *text)
{
    json_t *value, *tags = json_object();
    const char *tag;

    json_object_foreach (text->tags, tag, value) {
        const char *current = json_string_value(value);
        if (!current || !npm_version_valid(current) || budget_spent())
            continue;
        if (json_object_get(c->versions, current)) {
            json_object_set(tags, tag, value);
            continue;
        }
        bool is_hidden = json_object_get(text->places, current) || c->blocked;
        const char *served = is_hidden ? tag_fall_back(c, s, text, tag, current) : NULL;
        if (served) {
            json_object_set_new(tags, tag, json_string(served));
            waiting_note(c, (struct waiting_target){ tag, served, current });
        }
    }
    if (json_object_get(tags, "latest") && is_only_first(c, json_get_text(c->tags, "latest")))
        json_object_del(c->tags, "latest");
    json_object_update_missing(c->tags, tags);
    json_decref(tags);
}

/* Adds what this source has and the sources before it do not have. */
static void join(struct composing *c, const struct document_source *s, struct text *text)
{
    static const char *const names[] = { "modified", "created" };

    versions_join(c, s, text);
    tags_join(c, s, text);
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        json_t *value = json_object_get(text->times, names[i]);
        if (json_is_string(value) && !json_object_get(c->times, names[i]))
            json_object_set(c->times, names[i], value);
    }
}

static void composing_begin(struct composing *c)
{
    buf_init(&c->own, NPM_DOCUMENT_LIMIT);
    c->versions = json_object();
    c->times = json_object();
    c->tags = json_object();
    c->pins = json_object();
}

static void composing_end(struct composing *c)
{
    json_decref(c->versions);
    json_decref(c->times);
    json_decref(c->tags);
    json_decref(c->pins);
    free(c->list);
    buf_free(&c->own);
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

/* Copies an object's members: only those in `names`, or all others. `known`: one of its values, or
 * empty (see span_walk). */
static void put_members(struct buf *b, struct span object, struct span known, const char *const *names,
                        bool only)
{
    struct span_walk w = span_walk(object);
    struct span key, value;

    w.known = known;
    while (span_next(&w, &key, &value))
        if (is_one_of(key, names) == only) {
            put_comma(b);
            put_pair(b, key, value);
        }
}

/* Writes `dist` with our own URLs. */
static void put_dist(const struct composing *c, struct buf *b, const struct manifest *v)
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
                                                     q->package, v->version)));
        put_key(b, "attestations");
        (void)json_write(b, theirs, 0);
        json_decref(theirs);
    }
    put_key(b, "tarball");
    put_text(b, arena_printf(q->arena, "%s/%s", q->base, npm_tarball_path(q->arena, q->package, v->version)));
    (void)buf_puts(b, "}");
}

static bool has_install_script(const struct manifest *v)
{
    struct span scripts = span_get(v->all, "scripts");

    return span_get(scripts, "preinstall").at || span_get(scripts, "install").at ||
           span_get(scripts, "postinstall").at;
}

/* `brief`: writes only the fields that an installation needs (npm's page on package metadata,
 * "abbreviated"). */
static void put_manifest(const struct composing *c, struct buf *b, const struct manifest *v, bool brief)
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
    put_members(b, v->all, v->dist, brief ? needed : ours, brief);
    if (brief && has_install_script(v) && !span_get(v->all, "hasInstallScript").at) {
        put_key(b, "hasInstallScript"); /* without it and `scripts`, npm 9 runs no script */
        (void)buf_puts(b, "true");
    }
    put_key(b, "dist");
    put_dist(c, b, v);
    (void)buf_puts(b, "}");
}

/* Writes the first document's own fields, then the merged ones. The abbreviated document has times
 * too, because some clients wait a few days before they install new versions. */
static void put_document(const struct composing *c, struct buf *b, bool brief)
{
    const json_t *modified = json_object_get(c->times, "modified");

    (void)buf_puts(b, "{");
    if (c->own.length)
        (void)buf_add(b, c->own.data + strlen(","), c->own.length - strlen(","));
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
        struct manifest manifest = manifest_read(&c->list[i]);
        put_key(b, manifest.version);
        spool_drain(c->q->spool, b); /* here, because put_comma looks at the last byte */
        put_manifest(c, b, &manifest, brief);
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
        return fail(why, ERR_FORBIDDEN, "%.80s %.60s is blocked (%s)", c->q->package, wanted,
                    c->wanted_reason);
    if (!place)
        return fail_because(why, ERR_NOT_FOUND, CAUSE_VERSION_MISSING, "version not found: %.100s", wanted);
    struct manifest manifest = manifest_read(&c->list[json_integer_value(place)]);
    put_manifest(c, b, &manifest, false);
    return OK;
}

static enum err all_blocked_fail(const struct composing *c, struct why *why)
{
    char time[32];

    if (strcmp(c->reason, REASON_PIN) == 0)
        return fail(why, ERR_FORBIDDEN,
                    "'%.100s' needs packages that are still in cooldown (%s); `pantera explain` names them",
                    c->q->package, c->reason);
    if (c->young < c->blocked || !c->first_allowed_ms)
        return fail(why, ERR_FORBIDDEN, "all versions of '%.100s' are blocked (%s)", c->q->package,
                    c->reason);
    return fail(why, ERR_FORBIDDEN,
                "all versions of '%.100s' are still in cooldown (%s). The first becomes available at %s",
                c->q->package, c->reason, clock_rfc3339(c->first_allowed_ms, time));
}

static enum err answer_write(const struct composing *c, struct buf *ret, struct document_answer *answer,
                             struct why *why)
{
    const char *variant = c->q->variant ? c->q->variant : NPM_FULL;
    bool brief = strcmp(variant, NPM_SHORT) == 0;
    enum err e = OK;

    if (!c->count && c->blocked)
        return all_blocked_fail(c, why);
    if (!c->count)
        return fail(why, ERR_NOT_FOUND, "package '%.100s' has no versions", c->q->package);
    answer->content_type = brief ? "application/vnd.npm.install-v1+json" : "application/json";
    if (strcmp(variant, NPM_TAG_LIST) == 0)
        (void)json_write(ret, c->tags, 0);
    else if (wanted_of(c->q))
        e = put_one(c, ret, wanted_of(c->q), why);
    else
        put_document(c, ret, brief);
    if (!e && (buf_err(ret) || buf_err(&c->own)))
        e = fail(why, ERR_TOO_BIG, "the metadata of '%.100s' is too large", c->q->package);
    return e;
}

enum err npm_compose(const struct document_request *q, const struct document_source *sources, unsigned count,
                     struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct composing c = { .q = q };
    bool full = !q->variant || strcmp(q->variant, NPM_FULL) == 0;
    struct text *texts = arena_alloc(q->arena, (count + 1) * sizeof *texts);
    const struct document_source *unread = NULL;
    unsigned joined = 0;
    enum err e;

    composing_begin(&c);
    for (unsigned i = 0; i < count; i++) {
        if (!joined)
            buf_clear(&c.own);
        if (!text_read(&texts[i], &sources[i], count > 1, full && !joined ? &c.own : NULL))
            unread = &sources[i];
        else if (!is_unpublished(&texts[i]))
            joined++;
    }
    for (unsigned i = 0; !unread && i < count; i++)
        if (!is_unpublished(&texts[i]))
            join(&c, &sources[i], &texts[i]);
    if (unread)
        e = fail(why, ERR_UPSTREAM, "'%.60s' returned invalid package metadata for '%.100s'", unread->repo,
                 q->package);
    else if (!joined)
        e = fail(why, ERR_NOT_FOUND, "'%.100s' was unpublished upstream", q->package);
    else
        e = answer_write(&c, ret, answer, why);
    answer->waiting = c.waiting;
    answer->pins = json_object_size(c.pins) ? json_text(q->arena, json_incref(c.pins)) : NULL;
    answer->headers[0][0] = "Vary";
    answer->headers[0][1] = "Accept";
    if (c.vulnerable)
        notice_set(&c, answer);
    for (unsigned i = 0; i < count; i++)
        e = text_end(&texts[i], e, why);
    composing_end(&c);
    return e;
}

unsigned npm_targets(const struct document_source *s, struct arena *a, struct target *ret, unsigned room)
{
    struct text text = { 0 };
    int64_t newest_ms = 0;
    unsigned count = 0;
    const char *key;
    json_t *value;
    struct why why;

    (void)text_read(&text, s, false, NULL);
    json_object_foreach (text.places, key, value)
        if (released_ms(text.times, key) > newest_ms)
            newest_ms = released_ms(text.times, key);
    json_object_foreach (text.tags, key, value) {
        const char *version = json_get_text(text.tags, key);
        bool has_room = count + 1 < room || strcmp(key, "latest") == 0;
        if (has_room && npm_tag_valid(key) && npm_version_valid(version))
            ret[count++] = (struct target){ arena_strdup(a, key), arena_strdup(a, version), newest_ms };
    }
    return text_end(&text, OK, &why) == OK ? count : 0;
}

/* --- a tarball's URL --- */

enum err npm_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                    struct file_facts *ret, struct why *why)
{
    struct text text = { 0 };
    bool good = text_read(&text, index, false, NULL);
    const json_t *place = good ? json_object_get(text.places, want->version) : NULL;
    const struct version_of version = { want->version, &text, (size_t)json_integer_value(place) };
    json_t *dist = place ? span_json(manifest_read(&version).dist) : NULL;
    const char *url = json_string_value(json_object_get(dist, "tarball"));
    enum err e = OK;

    if (!good) {
        e = fail(why, ERR_UPSTREAM, "the upstream returned invalid package metadata for '%.100s'",
                 want->package);
    } else if (!url) {
        e = fail_because(why, ERR_NOT_FOUND, CAUSE_VERSION_MISSING, "version not found: %.100s@%.100s",
                         want->package, want->version);
    } else {
        ret->url = arena_strdup(a, url);
        ret->released_ms = released_ms(text.times, want->version);
        (void)digests_read(a, dist, &ret->digests);
    }
    json_decref(dist);
    return text_end(&text, e, why);
}

enum err npm_find_package(const struct document_source *list, const struct file_want *want, struct arena *a,
                          struct file_facts *ret, struct why *why)
{
    struct text text = { 0 };
    enum err e = OK;

    if (!text_read(&text, list, false, NULL))
        e = fail(why, ERR_UPSTREAM, "the upstream returned invalid package metadata for '%.100s'",
                 want->package);
    else if (json_object_size(text.places) == 0)
        e = ERR_NOT_FOUND;
    return text_end(&text, e, why);
}

enum err npm_validate(const struct response *r, struct why *why)
{
    struct text text = { 0 };

    if (!r->body.kind || r->body.kind->compose != npm_compose)
        return validate_json_format(r, why);
    bool good = text_read(&text, &r->body, false, NULL);
    return text_end(&text, good ? OK : response_reject(r, "it is not npm package metadata", why), why);
}
