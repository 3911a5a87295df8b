/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/composer.c: writes the metadata of Composer ("Repositories" in its documentation). An entry
 * is a version's composer.json; the archive's URL, checksum and dates are added when a client asks. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/php/php.h"

static void dist_render(const struct document_request *q, const struct release *r, json_t *version)
{
    const struct release_file *file = r->files;
    const char *type = r->hosted ? php_archive_type(file->path) : NULL;
    char sum[41] = "";

    if (r->hosted && !type) /* the entry names an archive elsewhere, or needs no archive */
        return;
    if (file->digests.kinds & DIGEST_SHA1)
        hex_encode(file->digests.sha1, 20, sum);
    json_t *dist = r->hosted ? json_pack("{s:s, s:s}", "reference", sum, "type", type)
                             : json_copy(json_object_get(version, "dist"));
    json_object_set_new(dist, "url",
                        json_sprintf("%s/%s", q->base, percent_encode(q->arena, file->path, true)));
    json_object_set_new(dist, "shasum", json_string(sum));
    json_object_del(dist, "mirrors");
    json_object_set_new(version, "dist", dist);
}

static json_t *version_render(const struct document_request *q, const struct release *r)
{
    json_t *version = r->shared ? json_copy(r->shared) : json_read(r->entry, strlen(r->entry), 0, NULL);
    char time[32];

    if (version && r->file_count)
        dist_render(q, r, version);
    if (!version || !r->hosted || !r->released_ms)
        return version;
    /* The publisher chooses `time`. A proxy of this repository needs a date that it can trust. */
    json_object_set_new(version, "published-time", json_string(clock_rfc3339(r->released_ms, time)));
    if (!json_object_get(version, "time"))
        json_object_set_new(version, "time", json_string(time));
    return version;
}

/* The changes from one version to the next. */
static json_t *minified(const json_t *before, const json_t *version)
{
    json_t *changes = json_object(), *value;
    const char *key;

    json_object_foreach ((json_t *)version, key, value)
        if (!json_equal(json_object_get(before, key), value))
            json_object_set(changes, key, value);
    json_object_foreach ((json_t *)before, key, value)
        if (!json_object_get(version, key))
            json_object_set_new(changes, key, json_string("__unset"));
    return changes;
}

enum err php_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                    struct document_answer *answer, struct why *why)
{
    bool dev = q->variant != NULL;
    json_t *list = json_array(), *before = NULL;
    struct why unloadable;

    (void)why;
    for (unsigned i = 0; i < all->count && !budget_spent(); i++) {
        if (php_version_is_dev(release_key(&all->list[i])) != dev)
            continue;
        json_t *version = version_render(q, &all->list[i]);
        if (!version || php_entry_check(q->arena, version, before, &unloadable)) {
            package_left_out(q, answer, all->list[i].version);
            json_decref(version);
            continue;
        }
        json_array_append_new(list, minified(before, version));
        json_decref(before);
        before = version;
    }
    json_decref(before);
    return document_json(
        json_pack("{s:s, s:{s:o}}", "minified", "composer/2.0", "packages", q->package, list), ret, answer);
}

json_t *php_describe(const struct releases *all)
{
    if (!all->count)
        return NULL;
    const char *summary = all->list[all->count - 1].summary;
    return json_pack("{s:s, s:s, s:s, s:s}", "name", all->package, "description", summary ? summary : "",
                     "url", "", "repository", "");
}
