/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an uploaded package, and makes its entry for PACKAGES from its DESCRIPTION. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/cran/cran.h"

#define DESCRIPTION_BYTES_MAX MIB(1)

/* The fields that clients read in an index. */
static const struct {
    const char *name;
    bool has_dependencies;
} indexed_fields[] = {
    { "Package" },       { "Version" },          { "Priority" }, { "Depends", true },
    { "Imports", true }, { "LinkingTo", true },  { "Suggests" }, { "Enhances" },
    { "License" },       { "License_is_FOSS" },  { "OS_type" },  { "License_restricts_use" },
    { "Archs" },         { "NeedsCompilation" }, { "Built" },    { "SystemRequirements" },
};

/* Other files can lie beside the package's folder, because the tar of macOS adds some. */
struct description_search {
    struct arena *arena;
    const char *folder;
};

static bool is_description(const char *path, void *arg)
{
    struct description_search *search = arg;
    const char *slash = strchr(path, '/');

    if (!slash || strcmp(slash, "/DESCRIPTION") != 0)
        return false;
    search->folder = arena_strndup(search->arena, path, (size_t)(slash - path));
    return true;
}

/* A DESCRIPTION can be in Latin-1. Bytes that are not UTF-8 are replaced, which spoils only names of people
 * and descriptions. */
static enum err description_read(struct upload *u, int fd, const struct cran_path *p, const char **ret_text,
                                 const char **ret_folder, struct why *why)
{
    struct description_search search = { .arena = &u->arena };
    unsigned kind = strcmp(p->suffix, ".zip") == 0 ? ARCHIVE_ZIP : ARCHIVE_TAR;
    struct buf text;

    buf_init(&text, DESCRIPTION_BYTES_MAX);
    enum err e = archive_find(fd, kind, NULL, is_description, &search, &text, why);
    if (e == ERR_NOT_FOUND)
        e = fail(why, ERR_BAD_REQUEST, "the archive has no NAME/DESCRIPTION; create it with `R CMD build`");
    if (!e)
        e = archive_check_whole(fd, kind, NULL, why);
    if (!e) {
        *ret_text =
            json_string_value(json_in(&u->arena, json_text_foreign(text.data ? text.data : "", text.length)));
        *ret_folder = search.folder;
    }
    buf_free(&text);
    return e;
}

static enum err description_check(struct arena *a, const char *description, struct why *why)
{
    const char *damage = cran_record_damage(a, description), *rest = description;

    if (!damage && cran_record_next(&rest) && rest[strspn(rest, CRAN_BLANKS)])
        damage = "it has an empty line between its fields";
    if (damage)
        return fail(why, ERR_BAD_REQUEST, "the package's DESCRIPTION is invalid: %s", damage);
    return OK;
}

/* Gives `p` the package and version of the DESCRIPTION. */
static enum err identity_check(struct arena *a, const char *description, const char *folder,
                               struct cran_path *p, struct why *why)
{
    const struct cran_path written = *p;

    p->package = cran_record_value(a, description, "Package");
    p->version = cran_record_value(a, description, "Version");
    if (written.package && strcmp(cran_file_name(a, &written), cran_file_name(a, p)) != 0)
        return fail(why, ERR_BAD_REQUEST, "according to its DESCRIPTION, the file must be named %s",
                    cran_file_name(a, p));
    if (p->is_binary && !cran_record_value(a, description, "Built"))
        return fail(why, ERR_BAD_REQUEST,
                    "this is a source package; upload it to " CRAN_SOURCES
                    "/, or build a binary one with `R CMD INSTALL --build`");
    if (p->is_binary && strcmp(folder, p->package) != 0)
        return fail(why, ERR_BAD_REQUEST, "the files of a binary package must be in the folder '%s'",
                    p->package);
    return OK;
}

static enum err entry_write(struct upload *u, const char *description, struct why *why)
{
    struct strbuf entry = strbuf_in(&u->arena);
    char md5[33], sha256[65], time[32];

    for (size_t i = 0; i < sizeof indexed_fields / sizeof *indexed_fields; i++) {
        const char *name = indexed_fields[i].name, *value = cran_record_value(&u->arena, description, name);
        if (!value || !*value)
            continue;
        if (indexed_fields[i].has_dependencies && !(value = cran_dependencies_canonical(&u->arena, value)))
            return fail(
                why, ERR_BAD_REQUEST,
                "the package's DESCRIPTION is invalid: %s must be a list such as 'lib (>= 1.2), other'",
                name);
        strbuf_printf(&entry, "%s: %s\n", name, value);
    }
    hex_encode(u->digests->md5, sizeof u->digests->md5, md5);
    hex_encode(u->digests->sha256, sizeof u->digests->sha256, sha256);
    clock_rfc3339(u->released_ms, time);
    strbuf_printf(&entry, "MD5sum: %s\nSHA256: %s\nPublished: %.10s %.8s UTC\n\n", md5, sha256, time,
                  time + strlen("2026-03-22T"));
    u->release.entry = entry.text;
    return OK;
}

static enum err cran_inspect(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    const char *description, *folder;
    struct cran_path p;
    enum err e;

    if (!cran_path_read(a, u->path, &p))
        return fail(why, ERR_BAD_REQUEST,
                    "upload a source package to " CRAN_SOURCES "/, and a binary one to a folder such as "
                    "bin/windows/contrib/4.5/ or bin/macosx/big-sur-arm64/contrib/4.5/");
    if ((e = description_read(u, fd, &p, &description, &folder, why)) ||
        (e = description_check(a, description, why)) ||
        (e = identity_check(a, description, folder, &p, why)) || (e = entry_write(u, description, why)))
        return e;
    u->package = p.package;
    u->release.version = p.version;
    u->release.key = cran_version_key(a, p.version);
    u->release.variant = p.folder;
    u->release.summary = cran_record_value(a, description, "Title");
    upload_name(u, cran_client_path(a, &p),
                strcmp(p.suffix, ".zip") == 0 ? "application/zip" : "application/gzip");
    return OK;
}

const struct publish cran_publish = {
    .body = PUBLISH_FORM,
    .text_limit = KIB(64),
    .file_limit = -1,
    .digests = DIGEST_MD5,
    .inspect = cran_inspect,
    .fail = reply_fail,
};
