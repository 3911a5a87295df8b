/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `apk` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "src/formats/common/clients.h"

const struct notation apk_notation = {
    .name_example = "curl=8.14.1-r2",
    .range_example = "1.2.3-r0, ~1.2 or >=1.2 <1.4.7",
    .characters = ".-_+~",
    .digit_first = true,
    .optional_v = true,
    .detail_mark = '-',
    .signs = { { "~", SIGN_PREFIX }, { "=~", SIGN_PREFIX }, { "~=", SIGN_PREFIX } },
    .lowest = "_alpha",
    .has_sources = true,
};

/* A word that begins with '!' is a conflict. Names can have a colon, as in "so:libz.so.1". */
static void dependencies_read(struct package_contents *c, char *words)
{
    for (const char *word; (word = strsep(&words, " "));) {
        size_t length = strcspn(word, "<>=~");
        if (*word != '!')
            contents_depend(c, arena_strndup(&c->arena, word, length), word + length);
    }
}

static void from_pkginfo(struct package_contents *c, char *text, const char *key)
{
    const char *origin = NULL, *name = NULL, *version = NULL;

    for (char *line; (line = contents_line(&text));) {
        char *separator = strstr(line, " = ");
        if (!separator)
            continue;
        *separator = '\0';
        char *value = separator + strlen(" = ");
        if (strcmp(line, "origin") == 0 && *value)
            origin = value;
        else if (strcmp(line, "pkgname") == 0)
            name = value;
        else if (strcmp(line, "pkgver") == 0)
            version = value;
        else if (strcmp(line, key) == 0)
            dependencies_read(c, value);
        else
            contents_fact(c, strcmp(line, "pkgdesc") == 0 ? "summary" : line, value);
    }
    if (name && version)
        c->source = arena_printf(&c->arena, "%s %s", origin ? origin : name, version);
}

/* People copy the vendor from a package URL, as in "apk:alpine/xz". */
static void vendor_remove(struct arena *a, struct purl *p)
{
    p->name = path_file_name(p->name);
}

/* There is no `osv`. OSV has an ecosystem for each release of Alpine, with different fixed versions, and
 * names source packages. Our advisories know neither releases nor sources, so they would both miss packages
 * and block good ones. */
static const struct upstream_preset presets[] = {
    { "alpine", "https://dl-cdn.alpinelinux.org/alpine", "Alpine Linux" },
    { 0 },
};

const struct format_clients apk_clients = {
    .presets = presets,
    .name_always = NAME_ONE_SEGMENT,
    .name_seldom = "-[0-9][^-]*-r[0-9]+$",
    .suffixes = { ".apk" },
    .index_path = "x86_64/APKINDEX.tar.gz",
    .contents = { { "*.apk", NULL, ".PKGINFO", from_pkginfo, .key = "depend" } },
    .purl = "apk",
    .purl_alias = "alpine",
    .purl_respell = vendor_remove,
    .pull = "apk add --update-cache {name}={version}",
    .upstream_command = "grep -v '^#' /etc/apk/repositories",
    .upstream = { .indexes = { { .path = "x86_64/APKINDEX.tar.gz" },
                               { .path = "aarch64/APKINDEX.tar.gz" },
                               { .path = "latest-stable/main/x86_64/APKINDEX.tar.gz" } },
                  .surplus = { "/x86_64", "/aarch64" },
                  .may_lack_indexes = true,
                  .is_always_signed = true },
    .nexus = "alpine",
    .artifactory = "Alpine",
    .has_other_urls = true,
    .migrates_from = "alpine",
    .generated = ".* APKINDEX.tar.gz */APKINDEX.tar.gz",
};
