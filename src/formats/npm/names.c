/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/names.c: validates names, compares versions, parses paths. */
#include "src/formats/npm/names.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/semver.h"

/* --- names --- */

/* True if a URL needs no escapes for the text (encodeURIComponent). */
static bool is_plain(const char *text, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (!isalnum((unsigned char)text[i]) && (!text[i] || !strchr("-_.~'!()*", text[i])))
            return false;
    return length > 0;
}

bool npm_name_valid(const char *name)
{
    size_t n = strlen(name), scope = *name == '@' ? strcspn(name, "/") : 0;
    const char *bare = scope ? name + scope + (name[scope] == '/') : name;

    if (n > NPM_NAME_MAX || *bare == '.' || strcmp(bare, "-") == 0 || !is_plain(bare, strlen(bare)))
        return false;
    if (scope)
        return name[1] != '.' && is_plain(name + 1, scope - 1);
    return *name != '_' && strcmp(name, "node_modules") != 0 && strcmp(name, "favicon.ico") != 0;
}

const char *npm_name_bare(const char *name)
{
    const char *slash = strchr(name, '/');

    return slash ? slash + 1 : name;
}

/* --- versions --- */

bool npm_version_valid(const char *version)
{
    return strlen(version) <= NPM_VERSION_MAX && semver_valid(version);
}

int npm_version_compare(const char *a, const char *b)
{
    int order = semver_compare(a, b);

    return order ? order : strcmp(a, b);
}

/* --- tags --- */

/* The end of a partial version in node-semver's grammar, where parts can be missing or "x", "X",
 * "*". NULL: not one. */
static const char *partial_end(const char *s)
{
    const char *end = NULL;
    int parts = 0;

    s += strspn(s, "v=");
    for (;;) {
        const char *next = semver_number_end(s);
        if (!next && *s && strchr("xX*", *s))
            next = s + 1;
        if (!next)
            return end; /* "1." ends before its dot */
        end = next;
        if (++parts == 3 || *end != '.')
            break;
        s = end + 1;
    }
    if (parts == 3 && *end == '-')
        end = semver_identifiers_end(end + 1, false);
    if (end && parts == 3 && *end == '+')
        end = semver_identifiers_end(end + 1, true);
    return end;
}

/* A tag must not look like a range, because npm reads "1", "v1.2", "~1" and "x" as ranges.
 * "v1-latest", "2024-01" and "1.2.3.4" are not ranges. Ranges of several versions contain
 * characters that no tag has. */
bool npm_tag_valid(const char *tag)
{
    const char *end;

    if (strlen(tag) > NPM_TAG_MAX || !is_plain(tag, strlen(tag)) || strcmp(tag, ".") == 0 ||
        strcmp(tag, "..") == 0)
        return false;
    end = partial_end(tag + (*tag == '~'));
    return !end || *end;
}

/* --- paths --- */

/* Returns the next segment and moves *rest after its slash, or to the end. */
static const char *segment(struct arena *a, const char **rest)
{
    size_t n = strcspn(*rest, "/");
    const char *s = arena_strndup(a, *rest, n);

    *rest += n + ((*rest)[n] == '/');
    return s;
}

/* If *rest begins with `word`, moves *rest after it and its slash. */
static bool consume(const char **rest, const char *word)
{
    size_t n = strlen(word);

    if (strncmp(*rest, word, n) != 0 || ((*rest)[n] && (*rest)[n] != '/'))
        return false;
    *rest += n + ((*rest)[n] == '/');
    return true;
}

/* Reads "name" or "@scope/name". NULL: invalid. */
static const char *package(struct arena *a, const char **rest)
{
    const char *name = segment(a, rest);

    if (*name == '@')
        name = arena_printf(a, "%s/%s", name, segment(a, rest));
    return npm_name_valid(name) ? name : NULL;
}

static const char *version_of_file(struct arena *a, const char *package, const char *file)
{
    const char *bare = npm_name_bare(package), *version;
    size_t n = strlen(bare), length = strlen(file);

    if (length < n + 6 || strncmp(file, bare, n) != 0 || file[n] != '-' ||
        strcmp(file + length - 4, ".tgz") != 0)
        return NULL;
    version = arena_strndup(a, file + n + 1, length - n - 5);
    return npm_version_valid(version) ? version : NULL;
}

/* Reads "<file>[/-rev/<revision>]" after "-/". npm's client puts the scope before the file's
 * name. */
static void read_tarball(struct arena *a, const char *rest, struct npm_path *ret)
{
    const char *file = segment(a, &rest);

    if (*file == '@' && strncmp(ret->package, file, strlen(file)) == 0 && ret->package[strlen(file)] == '/')
        file = segment(a, &rest);
    ret->version = version_of_file(a, ret->package, file);
    if (consume(&rest, "-rev"))
        ret->revision = segment(a, &rest);
    if (*rest)
        return;
    if (!ret->version) {
        if (!ret->revision && text_has_suffix(file, ".tgz"))
            ret->what = NPM_UPLOAD;
        return;
    }
    ret->file = npm_tarball_path(a, ret->package, ret->version);
    ret->what = NPM_TARBALL;
}

static void read_package(struct arena *a, const char *rest, struct npm_path *ret)
{
    ret->package = package(a, &rest);
    if (!ret->package)
        return;
    if (!*rest) {
        ret->what = NPM_PACKAGE;
    } else if (consume(&rest, "-")) {
        read_tarball(a, rest, ret);
    } else if (consume(&rest, "-rev")) {
        ret->revision = segment(a, &rest);
        ret->what = *rest || !*ret->revision ? NPM_NOTHING : NPM_REVISION;
    } else {
        ret->version = segment(a, &rest);
        ret->what = *rest ? NPM_NOTHING : NPM_MANIFEST;
    }
}

/* "<package>@<version>" */
static void read_attestations(struct arena *a, const char *rest, struct npm_path *ret)
{
    const char *at = strrchr(rest, '@');

    if (!at || at == rest || !npm_version_valid(at + 1))
        return;
    ret->package = arena_strndup(a, rest, (size_t)(at - rest));
    ret->version = at + 1;
    ret->what = npm_name_valid(ret->package) ? NPM_ATTESTATIONS : NPM_NOTHING;
}

static void read_tags(struct arena *a, const char *rest, struct npm_path *ret)
{
    ret->package = package(a, &rest);
    if (!ret->package || !consume(&rest, "dist-tags"))
        return;
    ret->word = *rest ? segment(a, &rest) : NULL;
    ret->what = *rest ? NPM_NOTHING : NPM_TAGS;
}

/* Reads a path below "-/". */
static void read_service(struct arena *a, const char *rest, struct npm_path *ret)
{
    static const struct {
        const char *path;
        enum npm_what what;
    } whole[] = {
        { "ping", NPM_PING },
        { "v1/search", NPM_SEARCH },
        { "npm/v1/security/audits/quick", NPM_AUDIT },
        { "npm/v1/security/audits", NPM_AUDIT },
        { "npm/v1/security/advisories/bulk", NPM_BULK },
        { "npm/v1/keys", NPM_KEYS },
    };

    for (unsigned i = 0; i < sizeof whole / sizeof *whole; i++)
        if (strcmp(rest, whole[i].path) == 0)
            ret->what = whole[i].what;
    if (ret->what != NPM_NOTHING)
        return;
    if (consume(&rest, "package"))
        read_tags(a, rest, ret);
    else if (consume(&rest, "npm/v1/attestations"))
        read_attestations(a, rest, ret);
    else if (consume(&rest, "stage"))
        ret->what = NPM_STAGE;
}

void npm_path_read(struct arena *a, const char *path, struct npm_path *ret)
{
    size_t n = strlen(path);

    *ret = (struct npm_path){ .what = n ? NPM_NOTHING : NPM_ROOT };
    if (n && path[n - 1] == '/')
        path = arena_strndup(a, path, n - 1);
    if (!n)
        return;
    if (consume(&path, "-"))
        read_service(a, path, ret);
    else
        read_package(a, path, ret);
}

const char *npm_tarball_path(struct arena *a, const char *package, const char *version)
{
    return arena_printf(a, "%s/-/%s-%s.tgz", package, npm_name_bare(package), version);
}

const char *npm_document_path(struct arena *a, const char *package)
{
    return arena_printf(a, ".npm/%s/packument.json", package);
}

/* Escapes only the slash of a scope, like npm, because registries compare such URLs as text. */
const char *npm_url_name(struct arena *a, const char *package)
{
    const char *slash = strchr(package, '/');

    return slash ? arena_printf(a, "%.*s%%2f%s", (int)(slash - package), package, slash + 1) : package;
}

const char *npm_attestations_path(struct arena *a, const char *package, const char *version)
{
    return arena_printf(a, ".npm/%s/attestations/%s.json", package, version);
}
