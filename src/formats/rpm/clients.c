/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `rpm` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "pantera/http.h"
#include "src/formats/common/clients.h"
#include "src/formats/rpm/rpm.h"

/* As in the output of `rpm -q` and in file names, in the order in which they are removed. */
static const char *const spare_endings[] = { ".rpm",     ".noarch",  ".src",     ".x86_64",
                                             ".i686",    ".i386",    ".aarch64", ".armv7hl",
                                             ".ppc64le", ".riscv64", ".s390x",   NULL };

const struct notation rpm_notation = {
    .name_example = "curl@7.76.1-26.el9",
    .range_example = "1.2.3-1.el9, 1.2.* or >= 1.2, < 1.4.7",
    .characters = ".-_+~^:",
    .epoch_mark = ':',
    .spare_endings = spare_endings,
    .lowest = "~",
    .enclosures = "()",
    .has_sources = true,
};

static const char *tag_text(const struct rpm_header *h, unsigned tag)
{
    struct rpm_values values = rpm_find(h, tag);

    return rpm_next(&values);
}

static const char *range_of(struct arena *a, uint64_t flags, const char *version)
{
    enum { LESS = 2, GREATER = 4, EQUAL = 8 };

    if (!version || !*version)
        return "";
    return arena_printf(a, "%s%s%s %s", flags & LESS ? "<" : "", flags & GREATER ? ">" : "",
                        flags & EQUAL ? "=" : "", version);
}

/* Three lists describe the requirements. Those on rpm's own features are left out. */
static void from_header(struct package_contents *c, char *text, const char *key)
{
    enum { SUMMARY = 1004, LICENSE = 1014, URL = 1020, FLAGS = 1048, NAMES, VERSIONS };
    struct rpm_headers headers;
    size_t need;

    if (c->declared) /* The text can lack the end of a large header. */
        c->source = rpm_file_source(&c->arena, c->fd);
    if (rpm_headers_read(c->manifest.text.data, c->manifest.text.length, &headers, &need,
                         &(struct why){ "" }))
        return;
    const struct rpm_header *h = &headers.main;
    struct rpm_values flags = rpm_find(h, FLAGS), names = rpm_find(h, NAMES),
                      versions = rpm_find(h, VERSIONS);
    const char *name;
    for (unsigned i = 0; (name = rpm_next(&names)); i++) {
        const char *range = range_of(&c->arena, rpm_number(&flags, i), rpm_next(&versions));
        if (strncmp(name, "rpmlib(", 7) != 0)
            contents_depend(c, name, range);
    }
    contents_fact(c, "summary", tag_text(h, SUMMARY));
    contents_fact(c, "license", tag_text(h, LICENSE));
    contents_fact(c, "url", tag_text(h, URL));
}

/* NAME-VERSION-RELEASE.ARCHITECTURE.rpm in any folder. */
static const char *rpm_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    char *name = text_without_suffix(&req->arena, path_file_name(path), ".rpm");
    char *architecture = name ? strrchr(name, '.') : NULL;

    if (!architecture)
        return path;
    *architecture = '\0';
    char *release = strrchr(name, '-');
    char *version = release ? memrchr(name, '-', (size_t)(release - name)) : NULL;
    if (!version)
        return path;
    *version++ = '\0';
    return foreign_find(req, repo, path, name, version, path_file_name(path));
}

/* syft names the source by its file, NAME-VERSION-RELEASE.src.rpm, which lacks the epoch. */
static void rpm_purl_respell(struct arena *a, struct purl *p)
{
    char *name = p->source.name ? text_without_suffix(a, p->source.name, ".rpm") : NULL;
    char *architecture = name ? strrchr(name, '.') : NULL;

    if (!architecture)
        return;
    *architecture = 0;
    const char *release = strrchr(name, '-');
    char *version = release ? memrchr(name, '-', (size_t)(release - name)) : NULL;
    if (!version)
        return;
    *version++ = 0;
    const char *colon = p->version ? strchr(p->version, ':') : NULL;
    if (colon)
        version = arena_printf(a, "%.*s:%s", (int)(colon - p->version), p->version, version);
    p->source = (struct written){ name, version };
}

const struct format_clients rpm_clients = {
    .name_seldom = "/[0-9][^/]*\\.[^/]*$|"    /* NAME/VERSION */
                   "-[0-9][^-]*-[0-9][^-]*$|" /* NAME-VERSION-RELEASE */
                   "\\.(noarch|src|x86_64|i686|aarch64|ppc64le|s390x)$",
    .suffixes = { ".rpm" },
    .index_path = "repodata/repomd.xml",
    .contents = { { "*.rpm", NULL, NULL, from_header, .key = NULL } },
    .purl = "rpm",
    .purl_respell = rpm_purl_respell,
    .pull = "dnf install --enablerepo={id} {name}-{version}",
    .quick_upstream_command = "grep -h '^baseurl' /etc/yum.repos.d/*.repo",
    .upstream_command = "dnf repoinfo | grep -i 'base.\\?url'",
    .upstream = { .indexes = { { "repodata/repomd.xml", { "<repomd" } } },
                  .surplus = { "/repodata" },
                  .may_lack_indexes = true,
                  .signature_path = "repodata/repomd.xml.asc" },
    .nexus = "yum",
    .artifactory = "RPM",
    .foreign_path = rpm_foreign_path,
    .migrates_from = "yum",
    .generated = ".* repodata/* */repodata/*",
};
