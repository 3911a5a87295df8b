/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/hexpm/package.c: checks an upload and describes it for the registry ("Package tarball" and
 * "Package metadata" in the specifications of hexpm). */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/formats/common/semver.h"
#include "src/formats/hexpm/hexpm.h"

enum { NAME_MOST = 100, RELEASE_MOST = 1 << 20 };

bool hexpm_name_valid(const char *name)
{
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_");

    return *name >= 'a' && *name <= 'z' && !name[n] && n <= NAME_MOST;
}

/* The end of a version. After "~>" the third number can be missing. NULL: there is no version. */
static const char *version_end(const char *s, bool approximate)
{
    unsigned numbers = 1;

    for (s = semver_number_end(s); s && *s == '.' && numbers < 3; numbers++)
        s = semver_number_end(s + 1);
    if (!s || numbers < (approximate ? 2 : 3))
        return NULL;
    if (*s == '-')
        s = semver_identifiers_end(s + 1, false);
    return s && *s == '+' ? semver_identifiers_end(s + 1, true) : s;
}

/* The length of the first of `words` with which `s` begins, or 0. */
static size_t word_length(const char *s, const char *const *words)
{
    while (*words && strncmp(s, *words, strlen(*words)) != 0)
        words++;
    return *words ? strlen(*words) : 0;
}

/* Conditions between "and" and "or" ("Requirements" in the documentation of Elixir's Version). */
bool hexpm_requirement_valid(const char *requirement)
{
    static const char *const operators[] = { "~>", ">=", "<=", "==", "!=", ">", "<", NULL };
    static const char *const joints[] = { "and ", "or ", NULL };

    for (const char *s = requirement;; s += word_length(s, joints)) {
        s += strspn(s, " ");
        bool approximate = strncmp(s, "~>", 2) == 0;
        s += word_length(s, operators);
        if (!(s = version_end(s + strspn(s, " "), approximate)))
            return false;
        s += strspn(s, " ");
        if (!word_length(s, joints))
            return !*s;
    }
}

/* --- the archive --- */

static enum err member_read(int fd, const char *name, struct buf *ret, struct why *why)
{
    return archive_find(fd, ARCHIVE_TAR, NULL, archive_is_exactly, (void *)name, ret, why);
}

static enum archive_step contents_wanted(const struct archive_member *m, void *arg)
{
    (void)arg;
    return strcmp(m->path, "contents.tar.gz") == 0 ? ARCHIVE_READ : ARCHIVE_SKIP;
}

static enum err contents_read(const struct archive_member *m, const void *data, size_t size, void *arg,
                              struct why *why)
{
    (void)m, (void)why;
    digester_update(arg, data, size);
    return OK;
}

/* CHECKSUM is the digest of the other files. Clients check it again. */
static enum err checksum_check(int fd, const struct buf *version, const struct buf *metadata,
                               unsigned char ret[32], struct why *why)
{
    struct digester *d = digester_new(DIGEST_SHA256);
    struct archive_visit visit = { contents_wanted, contents_read, d };
    struct digest_values sum;
    unsigned char told[32];
    struct buf text;

    buf_init(&text, 64);
    digester_update(d, version->data, version->length);
    digester_update(d, metadata->data, metadata->length);
    enum err e = archive_walk(fd, ARCHIVE_TAR, NULL, &visit, why);
    if (!e)
        e = member_read(fd, "CHECKSUM", &text, why);
    digester_final(d, &sum);
    digester_free(d);
    memcpy(ret, sum.sha256, 32);
    if (!e && (text.length != 64 || !hex_decode(text.data, 64, told) || memcmp(told, ret, 32) != 0))
        e = fail(why, ERR_BAD_REQUEST,
                 "the package is damaged: its files do not match the digest in CHECKSUM");
    buf_free(&text);
    return e;
}

static enum err metadata_read(struct upload *u, int fd, const json_t **ret, unsigned char ret_inner[32],
                              struct why *why)
{
    struct buf version, metadata;

    buf_init(&version, 32);
    buf_init(&metadata, MIB(1));
    enum err e = member_read(fd, "VERSION", &version, why);
    if (!e && strcmp(version.data ? version.data : "", "3") != 0)
        e = fail(why, ERR_BAD_REQUEST, "only version 3 of the package format is supported");
    if (!e)
        e = member_read(fd, "metadata.config", &metadata, why);
    if (!e)
        e = checksum_check(fd, &version, &metadata, ret_inner, why);
    *ret = e ? NULL : json_in(&u->arena, terms_read(metadata.data ? metadata.data : ""));
    buf_free(&version);
    buf_free(&metadata);
    return e || *ret ? e
                     : fail(why, ERR_BAD_REQUEST,
                            "metadata.config is not a list of Erlang terms, or is nested too deeply");
}

/* --- the message Release (registry/package.proto) --- */

static const char *text_of(const json_t *pairs, const char *key)
{
    const char *text = json_string_value(terms_get(pairs, key));

    return text ? text : "";
}

static bool dependency_add(struct buf *release, const char *name, const json_t *facts)
{
    const char *requirement = text_of(facts, "requirement"), *app = text_of(facts, "app");
    const char *repository = text_of(facts, "repository");
    struct buf b;

    buf_init(&b, RELEASE_MOST);
    protobuf_add_text(&b, 1, name);
    protobuf_add_text(&b, 2, *requirement ? requirement : ">= 0.0.0");
    if (json_is_true(terms_get(facts, "optional")))
        protobuf_add_number(&b, 3, 1);
    if (*app && strcmp(app, name) != 0)
        protobuf_add_text(&b, 4, app);
    if (*repository)
        protobuf_add_text(&b, 5, repository);
    protobuf_add(release, 3, b.data, b.length);
    buf_free(&b);
    return hexpm_name_valid(name) && (!*requirement || hexpm_requirement_valid(requirement));
}

/* `[{Name, Facts}]`, or as older clients write it: `[Facts]` with the name among them. */
static bool dependencies_add(struct buf *release, const json_t *requirements)
{
    bool good = true;
    const json_t *one;
    size_t i;

    json_array_foreach ((json_t *)requirements, i, one) {
        const char *name = json_string_value(json_array_get(one, 0));
        good = good && dependency_add(release, name ? name : text_of(one, "name"),
                                      name ? json_array_get(one, 1) : one);
    }
    return good;
}

/* NULL: a dependency is not valid. */
static const char *release_message(struct upload *u, const json_t *metadata, const unsigned char inner[32])
{
    struct buf b;

    buf_init(&b, RELEASE_MOST);
    protobuf_add_text(&b, 1, u->release.version);
    protobuf_add(&b, 2, inner, 32);
    bool good = dependencies_add(&b, terms_get(metadata, "requirements"));
    protobuf_add(&b, 5, u->digests->sha256, 32);
    const char *text = good && !buf_err(&b) ? base64_encode(&u->arena, b.data, b.length) : NULL;
    buf_free(&b);
    return text;
}

enum err hexpm_inspect(struct upload *u, int fd, struct why *why)
{
    unsigned char inner[32];
    const json_t *metadata;
    enum err e = metadata_read(u, fd, &metadata, inner, why);

    if (e)
        return e;
    const char *name = text_of(metadata, "name"), *version = text_of(metadata, "version");
    if (!hexpm_name_valid(name))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid package name; start with a lowercase letter, and use lowercase "
                    "letters, digits and '_'",
                    name);
    if (!semver_valid(version))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid version (semver 2.0.0)", version);
    u->package = name;
    u->release.version = version;
    u->release.key = semver_key(&u->arena, version);
    u->release.summary = text_of(metadata, "description");
    u->release.entry = release_message(u, metadata, inner);
    if (!u->release.entry)
        return fail(why, ERR_BAD_REQUEST,
                    "the package has an invalid dependency; each one needs a package name and a requirement "
                    "such as \"~> 1.2\" or \">= 1.2.0 and < 1.5.0\"");
    upload_name(u, arena_printf(&u->arena, "%s-%s.tar", name, version), "application/octet-stream");
    return OK;
}
