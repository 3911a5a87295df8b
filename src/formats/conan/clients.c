/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `conan` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "src/formats/common/clients.h"
#include "src/formats/common/verbs.h"
#include "src/formats/common/semver.h"

/* --- conan: a package is a reference, NAME/VERSION/USER/CHANNEL, and its versions are revisions --- */

/* Compares items between dots, numbers by value and words as text. A missing item is 0. */
static int conan_items_compare(const char *a, const char *a_end, const char *b, const char *b_end)
{
    int order = 0;

    while (!order && (a < a_end || b < b_end)) {
        size_t n = a < a_end ? strcspn(a, ".-+") : 0, m = b < b_end ? strcspn(b, ".-+") : 0;
        const char *x = n ? a : "0", *y = m ? b : "0";
        size_t x_length = n ? n : 1, y_length = m ? m : 1;
        if (strspn(x, "0123456789") >= x_length && strspn(y, "0123456789") >= y_length)
            order = semver_digits_compare(&x, x + x_length, &y, y + y_length);
        else if (!(order = memcmp(x, y, x_length < y_length ? x_length : y_length)))
            order = (x_length > y_length) - (x_length < y_length);
        a += a < a_end ? n + (a + n < a_end) : 0;
        b += b < b_end ? m + (b + m < b_end) : 0;
    }
    return order;
}

static int conan_recipe_compare(const char *a, const char *b)
{
    const char *a_end = a + strcspn(a, "-+"), *b_end = b + strcspn(b, "-+");
    int order = conan_items_compare(a, a_end, b, b_end);

    return order ? order
                 : semver_prerelease_compare(*a_end == '-' ? a_end + 1 : NULL,
                                             *b_end == '-' ? b_end + 1 : NULL);
}

static const struct meta_format conan_recipe_rules = {
    .version_compare = conan_recipe_compare,
    .notation =
        &(const struct notation){
            .range_example = "1.2.3, [~1.2] or [>=1.2 <1.4.7]",
            .characters = ".-_+",
            .signs = { { "^", SIGN_CARET }, { "~", SIGN_TILDE } },
            .lowest = "-0",
            .less_is_lowest = true,
            .least_is_lowest = true,
            .enclosures = "[]",
        },
};

static struct written conan_stem(struct arena *a, const char *name)
{
    const char *slash = strchr(name, '/');

    if (!slash)
        return (struct written){ 0 };
    return (struct written){ arena_strndup(a, name, (size_t)(slash - name)),
                             arena_strndup(a, slash + 1, strcspn(slash + 1, "/")) };
}

/* NAME/VERSIONS stands for every user, channel and revision. NAME/VERSION@USER/CHANNEL#REVISION is one
 * reference. */
static struct written conan_split(struct arena *a, const char *text)
{
    char *revision = arena_strdup(a, text), *origin = strsep(&revision, "#");

    if (origin[strcspn(origin, "/@ ")] != '/')
        return notation_split(a, text);
    const char *recipe = strsep(&origin, "@");
    if (slashes(recipe) > 1)
        return (struct written){ recipe, revision ? revision : origin };
    if (!origin && !revision)
        return conan_stem(a, recipe);
    if (!origin || !*origin)
        return (struct written){ arena_printf(a, "%s/_/_", recipe), revision };
    return (struct written){ arena_printf(a, "%s/%s%s", recipe, origin, slashes(origin) ? "" : "/_"),
                             revision };
}

/* A binary package is NAME/VERSION/USER/CHANNEL/REVISION/package/ID. */
static struct written conan_parent(struct arena *a, const char *name)
{
    enum { RECIPE_WORDS = 4, BINARY_SLASHES = 6 };
    const char *revision = name;

    if (slashes(name) != BINARY_SLASHES)
        return (struct written){ 0 };
    for (unsigned i = 0; i < RECIPE_WORDS; i++)
        revision = strchr(revision, '/') + 1;
    return (struct written){ arena_strndup(a, name, (size_t)(revision - name) - 1),
                             arena_strndup(a, revision, strcspn(revision, "/")) };
}

const struct notation conan_notation = {
    .name_example = "zlib/1.3, zlib/[>=1.2 <1.3] or zlib/1.3@user/channel#REVISION",
    .range_example = "one or more revisions, separated by commas",
    .split = conan_split,
    .characters = ".-_+",
    .stem = conan_stem,
    .stem_rules = &conan_recipe_rules,
    .parent = conan_parent,
};

/* The next text in quotes, or NULL. It ends the text in place and moves *line behind it. */
static char *quoted_next(char **line)
{
    char *begin = strpbrk(*line, "\"'"), *end = begin ? strchr(begin + 1, *begin) : NULL;

    if (!end)
        return NULL;
    *end = 0;
    *line = end + 1;
    return begin + 1;
}

/* A recipe is a Python program, which is never run here. This reads the literal texts in lines such as
 * `license = "MIT"`, `requires = "zlib/1.3"` and `self.requires("zlib/1.3")`. */
static void from_recipe(struct package_contents *c, char *text, const char *key)
{
    for (char *line, *value; (line = contents_line(&text));) {
        line += strspn(line, " \t");
        bool is_call = strncmp(line, "self.", 5) == 0;
        line += is_call ? 5 : 0;
        size_t n = strcspn(line, " =(");
        if (line[n + strspn(line + n, " ")] != (is_call ? '(' : '='))
            continue;
        const char *field = arena_strndup(&c->arena, line, n);
        if (!is_call && strcmp(field, key) != 0) /* `url` is the address of the recipe itself */
            contents_fact(c, strcmp(field, "url") == 0 ? "source" : field, quoted_next(&line));
        while (strcmp(field, key) == 0 && (value = quoted_next(&line)) && strchr(value, '/')) {
            const char *name = strsep(&value, "/");
            contents_depend(c, name, value);
        }
    }
}

static const struct upstream_preset presets[] = {
    { "conan-center", "https://center2.conan.io", "ConanCenter" },
    { 0 },
};

static const char *download_path(struct arena *a, const char *stored)
{
    const char *at = stored, *values[FORMAT_PATH_VALUES];

    for (int i = 0; i < 4 && at; i++) /* NAME/VERSION/USER/CHANNEL */
        at = strchr(at + 1, '/');
    if (!at)
        return NULL;
    const char *revisions = arena_printf(a, "v2/conans/%.*s/revisions", (int)(at - stored), stored);
    if (format_path_fits(a, ":revision/export/...", at + 1, values))
        return arena_printf(a, "%s/%s/files/%s", revisions, values[0], values[1]);
    if (format_path_fits(a, ":revision/package/:id/:package_revision/...", at + 1, values))
        return arena_printf(a, "%s/%s/packages/%s/revisions/%s/files/%s", revisions, values[0], values[1],
                            values[2], values[3]);
    return NULL;
}

const struct format_clients conan_clients = {
    .presets = presets,
    .name_always = "^[^/]+((/[^/]+){3}){0,2}$",
    .name_seldom = NAME_WITH_VERSION,
    .index_path = "v2/conans/{name}/revisions",
    .contents = { { "*/conanfile.py", NULL, NULL, from_recipe, .key = "requires" } },
    .purl = "conan",
    .osv = "ConanCenter",
    .purl_separator = "/",
    .pull = "conan install --requires={name}/{version} -r {id}",
    .upstream_command = "conan remote list",
    .upstream = { .indexes = { { "v2/conans/search?q=zlib", { "\"results\"" } } },
                  .surplus = { "/v2/conans", "/v1/ping" } },
    .nexus = "conan",
    .artifactory = "Conan",
    .apis = { "conan/" },
    .has_other_urls = true,
    .generated = ".*",
    .no_copy = "conan packages cannot be imported; copy them with conan download and conan upload",
    .download_path = download_path,
};
