/* SPDX-License-Identifier: Apache-2.0 */
/* Appends versions to a packument (pantera/registry/tail.h). An entry is the packument with only its new
 * version, so the last entry has the current tags, readme and revision. The key is the version. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/parse/folded.h"
#include "src/formats/common/json_tail.h"
#include "src/formats/npm/npm.h"

#define MOVED "_moved" /* what an import knows about versions that have not arrived (moved.c) */

static json_t *members_pick(const json_t *object, const char *const *names)
{
    json_t *picked = json_object();

    for (; *names; names++)
        if (json_object_get(object, *names))
            json_object_set(picked, *names, json_object_get(object, *names));
    return picked;
}

static enum err packument_excerpt(const char *data, size_t size, struct tail_excerpt *x, struct why *why)
{
    json_t *doc = folded_read(data, size), *manifest;
    json_t *versions = folded_open_member(doc, "versions");
    const char *version;

    if (!json_is_object(versions)) {
        json_decref(doc);
        return fail(why, ERR_INTERNAL, "the stored package metadata is damaged");
    }
    json_object_foreach (versions, version, manifest)
        tail_excerpt_add_key(x, version);
    /* An excerpt lacks what is known about these versions, so they must not be appended. */
    json_t *awaited = folded_open_member(folded_open_member(doc, MOVED), "versions");
    json_object_foreach (awaited, version, manifest)
        tail_excerpt_add_key(x, version);
    json_object_set_new(doc, "versions", members_pick(versions, (const char *const[]){ x->key, NULL }));
    const json_t *times = folded_open_member(doc, "time");
    const char *const dated[] = { "created", x->key, npm_doc_highest(doc), NULL };
    json_object_set_new(doc, "time", members_pick(times, dated));
    json_object_del(doc, MOVED);
    (void)folded_write(&x->text, doc, 0);
    json_decref(doc);
    return OK;
}

const struct tail_format npm_tail = { .excerpt = packument_excerpt,
                                      .keys_max = NPM_VERSIONS,
                                      .key_bytes = KIB(2) };

static void packument_merge(const struct json_tail *tail, struct buf *out)
{
    struct span key, value, versions = { 0 }, times = { 0 };

    (void)buf_puts(out, "{");
    for (struct span_walk walk = span_walk(tail->base); span_next(&walk, &key, &value);) {
        if (span_is(key, "versions")) {
            versions = value;
        } else if (span_is(key, "time")) {
            times = value;
        } else if (span_is(key, MOVED)) {
            json_put_key(out, key);
            (void)buf_add(out, value.at, value.size);
        }
    }
    for (struct span_walk walk = span_walk(tail->entries[tail->count - 1]); span_next(&walk, &key, &value);) {
        json_put_key(out, key);
        if (span_is(key, "versions"))
            json_tail_put_members(out, versions, tail, "versions");
        else if (span_is(key, "time"))
            json_tail_put_members(out, times, tail, "time");
        else
            (void)buf_add(out, value.at, value.size);
    }
    (void)buf_puts(out, "}");
}

enum err npm_tail_merge(const struct buf *base, const struct buf *entries, struct buf *ret)
{
    struct json_tail tail;
    struct arena a;

    arena_init(&a);
    enum err e = json_tail_read(&a, base, entries, &tail);
    if (e == OK)
        packument_merge(&tail, ret);
    arena_release(&a);
    return e;
}
