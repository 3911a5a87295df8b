/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/notations.c: how the users of each format write names and ranges. The notations stand side by
 * side because the same sign means different things: "~1.2" ends at 1.3 for npm and at 2.0 for Composer.
 * storage/meta/range_read.c interprets them. */
#include "src/formats/notations.h"

#include <ctype.h>
#include <string.h>

#include "pantera/meta_notation.h"
#include "pantera/text.h"
#include "src/formats/semver.h"

const char *lower_case_key(struct arena *a, const char *package)
{
    return text_lower(a, package);
}

static unsigned slashes(const char *text)
{
    unsigned count = 0;

    for (; *text; text++)
        count += *text == '/';
    return count;
}

/* --- semver.org and its dialects --- */

#define SEMVER                                                                                               \
    .characters = ".-+", .digit_first = true, .optional_v = true, .three_numbers = true, .lowest = "-0"
#define NODE_SEMVER                                                                                          \
    SEMVER, .short_is_prefix = true,                                                                         \
            .signs = { { "^", SIGN_CARET }, { "~", SIGN_TILDE }, { "~>", SIGN_TILDE } },                     \
            .range_example = "1.2.3, ^1.2.0, 1.x or >=1.2.0 <1.4.7"

/* npm's URLs write the slash after a scope as "%2f". A scope alone becomes "@scope/", which is refused as
 * the beginning of a name. */
static struct written npm_split(struct arena *a, const char *text)
{
    struct written w = notation_split(a, text_replace(a, text_replace(a, text, "%2f", "/"), "%2F", "/"));

    if (*w.name == '@' && !slashes(w.name))
        w.name = arena_printf(a, "%s/", w.name);
    return w;
}

/* helm's commands write ALIAS/CHART, where the alias is the user's own name for a repository. */
static struct written helm_split(struct arena *a, const char *text)
{
    struct written w = notation_split(a, text);

    if (slashes(w.name) == 1)
        w.name = strchr(w.name, '/') + 1;
    return w;
}

const struct notation npm_notation = { NODE_SEMVER, .name_example = "left-pad@1.3.0", .split = npm_split };
const struct notation helm_notation = { NODE_SEMVER, .name_example = "nginx@1.3.0", .split = helm_split };
const struct notation pakx_notation = { NODE_SEMVER, .name_example = "team/skill@1.3.0" };

const struct notation cargo_notation = {
    SEMVER,
    .name_example = "serde@1.3.0",
    .range_example = "1.2.3, ^1.2, 1.* or >=1.2, <1.4.7",
    .short_is_prefix = true,
    .signs = { { "^", SIGN_CARET }, { "~", SIGN_TILDE } },
};

const struct notation hexpm_notation = {
    SEMVER,
    .name_example = "plug@1.3.0",
    .range_example = "1.2.3, ~> 1.2 or >= 1.2.0 and < 1.4.7",
    .signs = { { "~>", SIGN_PESSIMISTIC } },
};

/* A module's path can contain '~'. URLs of the GOPROXY protocol write 'A' as "!a". */
static struct written go_split(struct arena *a, const char *text)
{
    size_t length = strcspn(text, "@ \t");
    char *name = arena_strndup(a, text, length), *to = name;

    for (const char *from = name; *from; from++, to++) {
        *to = *from;
        if (*from == '!' && islower((unsigned char)from[1]))
            *to = (char)toupper((unsigned char)*++from);
    }
    *to = 0;
    return (struct written){ name, text[length] ? text + length + 1 : NULL };
}

const struct notation go_notation = {
    SEMVER,
    .name_example = "example.com/lib@v1.3.0",
    .range_example = "v1.2.3, v1.2 or >=v1.2.0 <v1.4.7",
    .split = go_split,
    .leading_v = true,
    .short_is_prefix = true,
};

/* Configurations name a provider [HOST/]NAMESPACE/TYPE and a module [HOST/]NAMESPACE/NAME/SYSTEM. */
static struct written terraform_split(struct arena *a, const char *text)
{
    size_t first = strcspn(text, "/@ ");
    bool has_host = text[first] == '/' && memchr(text, '.', first);
    struct written w = notation_split(a, has_host ? text + first + 1 : text);

    if (strncmp(w.name, "providers/", 10) != 0 && strncmp(w.name, "modules/", 8) != 0 && slashes(w.name))
        w.name = arena_printf(a, "%s/%s", slashes(w.name) == 1 ? "providers" : "modules", w.name);
    return w;
}

const struct notation terraform_notation = {
    SEMVER,
    .name_example = "hashicorp/aws@1.3.0",
    .range_example = "1.2.3, ~> 1.2 or >= 1.2.0, < 1.4.7",
    .split = terraform_split,
    .signs = { { "~>", SIGN_PESSIMISTIC } },
};

/* --- languages with versions of their own --- */

/* PEP 440, and Poetry's two signs. */
const struct notation pypi_notation = {
    .name_example = "requests==2.31.0",
    .range_example = "1.2.3, ~=1.2, ==1.* or >=1.2,<1.4.7",
    .characters = ".-_+!",
    .digit_first = true,
    .optional_v = true,
    .detail_mark = '+',
    .signs = { { "~=", SIGN_PESSIMISTIC }, { "===", SIGN_EQUAL }, { "^", SIGN_CARET }, { "~", SIGN_TILDE } },
    .lowest = ".dev0",
    .less_is_lowest = true,
    .enclosures = "()",
};

const struct notation conda_notation = {
    .name_example = "numpy==1.26.4",
    .range_example = "1.2.3, 1.2.* or >=1.2,<1.4.7|2.0",
    .characters = "._+!",
    .signs = { { "=", SIGN_PREFIX }, { "~=", SIGN_PESSIMISTIC } },
    .lowest = "dev",
};

const struct notation gem_notation = {
    .name_example = "rack@1.3.0",
    .range_example = "1.2.3, ~> 1.2 or >= 1.2, < 1.4.7",
    .characters = ".",
    .digit_first = true,
    .optional_v = true,
    .signs = { { "~>", SIGN_PESSIMISTIC } },
    .lowest = ".A",
    .enclosures = "()",
};

const struct notation php_notation = {
    .name_example = "monolog/monolog:1.3.0",
    .range_example = "1.2.3, ^1.2, 1.2.*, dev-main or >=1.2 <1.4.7",
    .characters = ".-_+/",
    .optional_v = true,
    .signs = { { "^", SIGN_CARET }, { "~", SIGN_PESSIMISTIC }, { "<>", SIGN_NOT } },
    .lowest = "-dev",
    .less_is_lowest = true,
    .least_is_lowest = true,
};

const struct notation nuget_notation = {
    .name_example = "Newtonsoft.Json@13.0.1",
    .range_example = "1.2.3, 1.* or [1.2,1.4.7)",
    .characters = ".-+",
    .digit_first = true,
    .optional_v = true,
    .lowest = "-0",
    .intervals = true,
};

/* Gradle writes GROUP:ARTIFACT:VERSION[:CLASSIFIER], and Maven GROUP:ARTIFACT[:TYPE[:CLASSIFIER]]:VERSION,
 * perhaps with a scope behind it. So the version is the first part that begins like one, or else the last. */
static struct written maven_split(struct arena *a, const char *text)
{
    size_t group = strcspn(text, ":@ ");

    if (text[group] != ':')
        return notation_split(a, text);
    struct written w = notation_split(a, text + group + 1);
    w.name = arena_printf(a, "%.*s:%s", (int)group, text, w.name);
    while (w.versions && isalpha((unsigned char)*w.versions) && strchr(w.versions, ':'))
        w.versions = strchr(w.versions, ':') + 1;
    if (w.versions)
        w.versions = arena_strndup(a, w.versions, strcspn(w.versions, ":@"));
    return w;
}

const struct notation maven_notation = {
    .name_example = "org.example:lib:1.3.0",
    .range_example = "1.2.3, 1.+ or [1.2,1.4.7)",
    .split = maven_split,
    .characters = ".-_+",
    .lowest = "-alpha",
    .intervals = true,
};

/* --- systems --- */

const struct notation deb_notation = {
    .name_example = "curl=7.88.1-10",
    .range_example = "1.2.3-1, 1.2.* or >= 1.2, << 1.4.7",
    .characters = ".-+~:",
    .digit_first = true,
    .epoch_mark = ':',
    .detail_mark = '-',
    .signs = { { "<<", SIGN_LESS }, { ">>", SIGN_MORE } },
    .lowest = "~",
    .enclosures = "()",
};

const struct notation rpm_notation = {
    .name_example = "curl@7.76.1-26.el9",
    .range_example = "1.2.3-1.el9, 1.2.* or >= 1.2, < 1.4.7",
    .characters = ".-_+~^:",
    .epoch_mark = ':',
    .lowest = "~",
    .enclosures = "()",
};

/* In IMAGE:TAG@DIGEST the digest decides, as it does for a pull. */
static struct written docker_split(struct arena *a, const char *text)
{
    struct written w = notation_split(a, text);
    const char *digest = strchr(text, '@');

    if (digest)
        w.versions = digest + 1;
    return w;
}

const struct notation docker_notation = {
    .name_example = "library/nginx:1.25",
    .range_example = "1.25 or 1.25, latest",
    .split = docker_split,
    .characters = ".-_:+",
};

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
    .range_example = "a revision, or several with commas",
    .split = conan_split,
    .characters = ".-_+",
    .stem = conan_stem,
    .stem_rules = &conan_recipe_rules,
    .parent = conan_parent,
};
