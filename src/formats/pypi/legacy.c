/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/legacy.c: writes /pypi/<project>/json and /pypi/<project>/<version>/json, a
 * version's metadata and files, for tools that read PyPI's own JSON API. Pure. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/parse/folded.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/page.h"

static const char *newest(const json_t *page, struct arena *a)
{
    const struct meta_format *rules = format_rules("pypi");
    struct latest_claim best = { 0 };
    struct pypi_version v;
    const char *reason;
    json_t *file;
    size_t i;

    json_array_foreach (json_object_get(page, "files"), i, file) {
        const char *text = json_string_value(json_object_get(file, "version"));
        if (!text || !pypi_version_parse(a, text, &v))
            continue;
        const struct latest_claim claim = { .version = v.text, .is_yanked = page_yanked(file, &reason) };
        if (!best.version || latest_claim_compare(rules, &claim, &best) > 0)
            best = claim;
    }
    return best.version;
}

static void copy(json_t *to, const char *key, json_t *value)
{
    if (value)
        json_object_set(to, key, value);
    else
        json_object_set_new(to, key, json_null());
}

/* Makes absolute URLs: pages have relative links, "../../<project>/…". */
static json_t *url_of(const json_t *file, const char *base, struct arena *a)
{
    const char *name = json_string_value(json_object_get(file, "filename")), *reason;
    const char *link = json_string_value(json_object_get(file, "url"));
    size_t n = strlen(name);
    bool yanked = page_yanked(file, &reason), wheel = n > 4 && strcmp(name + n - 4, ".whl") == 0;
    json_t *hashes = json_object_get(file, "hashes"), *url = json_object();

    json_object_set_new(url, "filename", json_string(name));
    json_object_set_new(url, "packagetype", json_string(wheel ? "bdist_wheel" : "sdist"));
    json_object_set_new(url, "url", json_string(arena_printf(a, "%s/%s", base, link + strlen("../../"))));
    copy(url, "digests", hashes);
    copy(url, "md5_digest", json_object_get(hashes, "md5"));
    copy(url, "size", json_object_get(file, "size"));
    copy(url, "upload_time_iso_8601", json_object_get(file, "upload-time"));
    const char *time = json_string_value(json_object_get(file, "upload-time"));
    json_object_set_new(url, "upload_time", time ? json_sprintf("%.19s", time) : json_null());
    copy(url, "requires_python", json_object_get(file, "requires-python"));
    json_object_set_new(url, "yanked", json_boolean(yanked));
    json_object_set_new(url, "yanked_reason", reason ? json_string(reason) : json_null());
    return url;
}

/* The metadata has lines "Source, https://…". */
static json_t *project_urls_of(const json_t *lines)
{
    json_t *urls = json_object(), *line;
    size_t i;

    json_array_foreach (lines, i, line) {
        const char *text = json_string_value(line), *comma = text ? strchr(text, ',') : NULL;
        if (comma)
            json_object_setn_new(urls, text, (size_t)(comma - text),
                                 json_string(comma + 1 + strspn(comma + 1, " ")));
    }
    return urls;
}

enum err page_write_legacy(const json_t *page, const char *base, const char *version, struct arena *a,
                           struct buf *ret, struct why *why)
{
    json_t *releases = json_object(), *info = json_object(), *file, *out;
    const char *of = version ? version : newest(page, a);
    enum err e = OK;
    size_t i;

    json_array_foreach (json_object_get(page, "files"), i, file) {
        const char *text = json_string_value(json_object_get(file, "version"));
        if (!json_object_get(releases, text))
            json_object_set_new(releases, text, json_array());
        json_array_append_new(json_object_get(releases, text), url_of(file, base, a));
    }
    if (!of || !json_object_get(releases, of)) {
        e = fail(why, ERR_NOT_FOUND, "version not found");
    } else {
        json_object_update_new(info, folded_parse(json_object_get(json_object_get(page, "releases"), of)));
        if (json_is_array(json_object_get(info, "project_urls")))
            json_object_set_new(info, "project_urls", project_urls_of(json_object_get(info, "project_urls")));
        json_object_set(info, "name", json_object_get(page, "name"));
        json_object_set_new(info, "version", json_string(of));
        out = json_pack("{s:O, s:O, s:O}", "info", info, "urls", json_object_get(releases, of), "releases",
                        releases);
        e = json_write(ret, out, 0);
        json_decref(out);
    }
    json_decref(info);
    json_decref(releases);
    return e;
}
