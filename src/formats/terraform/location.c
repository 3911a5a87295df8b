/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/terraform/location.c: reads the address at which an upstream has a module ("Module Sources" in
 * the documentation of OpenTofu):
 *
 *     https://example.com/blob/1//FOLDER?signature=x&archive=zip&checksum=sha256:HEX
 *
 * The folder and the options `archive` and `checksum` are meant for the client, which does not send them. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/formats/terraform/terraform.h"

/* The archives that clients unpack: how an address names the type, and the suffix of the cached file. */
static const struct {
    const char *name, *suffix;
} types[] = {
    { "zip", ".zip" },          { "tar.gz", ".tar.gz" }, { "tgz", ".tar.gz" },    { "tar.bz2", ".tar.bz2" },
    { "tar.tbz2", ".tar.bz2" }, { "tbz2", ".tar.bz2" },  { "tar.xz", ".tar.xz" }, { "txz", ".tar.xz" },
};

/* The option `archive` counts before the end of the path. NULL: clients would not unpack the file. */
static const char *suffix_of(struct arena *a, const char *path, const char *option)
{
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (option ? strcmp(option, types[i].name) == 0
                   : text_has_suffix(path, arena_printf(a, ".%s", types[i].name)))
            return types[i].suffix;
    return NULL;
}

/* "TYPE:HEX" or "HEX". The length of the digest tells its type. */
static void checksum_read(const char *option, struct digest_values *ret)
{
    const struct {
        unsigned kind;
        unsigned char *bytes;
        size_t size;
    } digests[] = { { DIGEST_MD5, ret->md5, sizeof ret->md5 },
                    { DIGEST_SHA1, ret->sha1, sizeof ret->sha1 },
                    { DIGEST_SHA256, ret->sha256, sizeof ret->sha256 },
                    { DIGEST_SHA512, ret->sha512, sizeof ret->sha512 } };
    const char *colon = strchr(option, ':'), *hex = colon ? colon + 1 : option;

    for (size_t i = 0; i < sizeof digests / sizeof *digests; i++)
        if (strlen(hex) == 2 * digests[i].size && hex_decode(hex, strlen(hex), digests[i].bytes))
            ret->kinds = digests[i].kind;
}

/* The other parameters keep their order and spelling, because a signature may cover them. */
static const char *without_options(struct arena *a, const char *path, const char *query)
{
    struct strbuf url = strbuf_in(a);
    char separator = '?';

    strbuf_puts(&url, path);
    for (size_t n; *query; query += n + (query[n] == '&')) {
        n = strcspn(query, "&");
        if (strncmp(query, "archive=", 8) == 0 || strncmp(query, "checksum=", 9) == 0)
            continue;
        strbuf_printf(&url, "%c%.*s", separator, (int)n, query);
        separator = '&';
    }
    return url.text;
}

/* Public registries name repositories of GitHub, which also offers them as archives with one top folder. */
static void github_read(struct arena *a, const char *path, const char *query, struct module_location *ret)
{
    const char *reference = query_get(a, query, "ref"), *bare = text_without_suffix(a, path, ".git");

    if (!reference)
        return;
    ret->url = arena_printf(a, "%s/archive/%s.tar.gz", bare ? bare : path, reference);
    ret->suffix = ".tar.gz";
    ret->folder = arena_printf(a, ANY_TOP_FOLDER "%s", *ret->folder ? ret->folder + 1 : "");
}

static bool is_relative(const char *location)
{
    return *location == '/' || strncmp(location, "./", 2) == 0 || strncmp(location, "../", 3) == 0;
}

struct module_location terraform_location(struct arena *a, const char *base, const char *location)
{
    static const char github[] = "git::https://github.com/";
    bool git = strncmp(location, github, strlen(github)) == 0, relative = is_relative(location);
    const char *start = git ? location + strlen("git::") : location;
    char *path = arena_strndup(a, start, strcspn(start, "?"));
    const char *rest = start + strlen(path), *query = rest + (*rest == '?');
    char *scheme = strstr(path, "://"), *folder = strstr(scheme ? scheme + 3 : path + (*path == '/'), "//");
    struct module_location found = { .whole = location, .folder = arena_strdup(a, folder ? folder : "") };

    if (folder)
        *folder = 0;
    const char *url = relative ? url_resolve(a, base, path) : path;
    if (relative)
        found.whole = arena_printf(a, "%s%s%s", url, found.folder, rest);
    if (git) {
        github_read(a, url, query, &found);
    } else if (url_is_web(url)) {
        const char *checksum = query_get(a, query, "checksum");
        found.suffix = suffix_of(a, url, query_get(a, query, "archive"));
        found.url = found.suffix ? without_options(a, url, query) : NULL;
        if (checksum)
            checksum_read(checksum, &found.digests);
    }
    return found;
}
