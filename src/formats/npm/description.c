/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the top of a package's document, which describes the package, true to the versions that it has. The
 * description and its like are those of the latest version. The document has only one readme, which belongs
 * to the version that brought it, and leaves and returns with that version. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/parse/folded.h"
#include "src/formats/npm/npm.h"

/* Sets a member to `value`, or removes it if that is NULL. Takes `value`. */
static void member_put(json_t *doc, const char *key, json_t *value)
{
    if (value)
        json_object_set_new(doc, key, value);
    else
        json_object_del(doc, key);
}

static const char *latest_of(const json_t *doc)
{
    return json_get_text(json_object_get(doc, "dist-tags"), "latest");
}

static int64_t published_ms(const json_t *doc, const char *version)
{
    return rfc3339_ms(json_get_text(json_object_get(doc, "time"), version));
}

/* If the document does not say whose readme it has, any version from `latest` on may have brought it. */
static bool owns_readme(const json_t *doc, const char *version)
{
    const char *owner = json_string_at(doc, NPM_README_OWNER);

    if (owner)
        return strcmp(owner, version) == 0;
    return strcmp(latest_of(doc), version) == 0 ||
           published_ms(doc, version) > published_ms(doc, latest_of(doc));
}

void npm_doc_describe(json_t *doc)
{
    static const char *const keys[] = { "description", "keywords",   "author", "license",
                                        "homepage",    "repository", "bugs",   "contributors" };
    const json_t *manifest = json_object_get(json_object_get(doc, "versions"), latest_of(doc));

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        member_put(doc, keys[i], manifest ? folded_get(manifest, keys[i]) : NULL);
}

void npm_doc_readme_set(json_t *doc, const char *version, json_t *readme, json_t *file_name)
{
    member_put(doc, "readme", json_incref(readme));
    member_put(doc, "readmeFilename", json_incref(file_name));
    member_put(doc, NPM_README_OWNER, readme ? json_string(version) : NULL);
}

void npm_doc_readme_drop(json_t *doc, const char *version)
{
    if (owns_readme(doc, version))
        npm_doc_readme_set(doc, version, NULL, NULL);
}

/* Such a document has neither the owner of its readme nor the time of the version. But a version that was
 * `latest` when it was deleted is higher than its stand-in. */
bool npm_doc_forget(json_t *doc, const char *version)
{
    if (json_object_get(doc, NPM_README_OWNER) || json_object_get(json_object_get(doc, "versions"), version))
        return false;
    json_t *before = json_copy(doc);

    npm_doc_describe(doc);
    if (npm_version_compare(version, latest_of(doc)) > 0)
        npm_doc_readme_set(doc, NULL, NULL, NULL);
    bool has_changed = !json_equal(before, doc);
    json_decref(before);
    return has_changed;
}

void npm_doc_readme_take(json_t *doc, const json_t *from, const char *version)
{
    const char *owner = json_string_at(from, NPM_README_OWNER);
    bool is_needed = !json_object_get(doc, "readme") || strcmp(latest_of(doc), version) == 0;

    if (is_needed && json_object_get(from, "readme") && strcmp(owner ? owner : latest_of(from), version) == 0)
        npm_doc_readme_set(doc, version, json_object_get(from, "readme"),
                           json_object_get(from, "readmeFilename"));
}
