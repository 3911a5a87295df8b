/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an uploaded archive, and makes its entry for the index from pubspec.yaml. The client resolves
 * dependencies from that entry alone, so a pubspec that it could not use is rejected here. */
#include <string.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "src/formats/pub/pub.h"

#define PUBSPEC_BYTES_MAX MIB(1)

static bool is_gzip(int fd)
{
    char magic[2];

    return pread(fd, magic, sizeof magic, 0) == sizeof magic && memcmp(magic, "\x1f\x8b", sizeof magic) == 0;
}

static enum err pubspec_read(struct upload *u, int fd, json_t **ret, struct why *why)
{
    const char *folder = "";
    struct why syntax;
    struct buf text;

    buf_init(&text, PUBSPEC_BYTES_MAX);
    enum err e = archive_manifest(fd, ARCHIVE_TAR, "pubspec.yaml", &u->arena, &text, &folder, why);
    if (e == ERR_NOT_FOUND || (e == OK && *folder))
        e = fail(why, ERR_BAD_REQUEST, "the archive has no pubspec.yaml in its root");
    if (e == OK && !is_gzip(fd))
        e = fail(why, ERR_BAD_REQUEST, "the archive must be compressed with gzip");
    if (e == OK) {
        e = yaml_to_json(text.length ? text.data : "", text.length, ret, &syntax);
        if (e == OK)
            json_in(&u->arena, *ret);
        else
            fail(why, e, "cannot read pubspec.yaml: %.200s", syntax.text);
    }
    buf_free(&text);
    return e;
}

static enum err pubspec_check(struct upload *u, const json_t *pubspec, struct why *why)
{
    const char *name = json_get_text(pubspec, "name"), *version = json_get_text(pubspec, "version");

    if (!pub_name_valid(name))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid package name; use up to %d letters, digits and '_', and do not "
                    "start with a digit",
                    name, PUB_NAME_MAX);
    if (!pub_version_valid(version))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid version; use one such as 1.2.3", version);
    enum err e = pub_requirements_check(pubspec, why);
    if (e == OK || !u->imported)
        return e;
    /* Another registry has accepted the archive, so it is kept. */
    u->omitted = arena_printf(&u->arena, "this version is stored but not listed, because %s", why->text);
    return OK;
}

enum err pub_inspect(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    json_t *pubspec = NULL;
    char digest[65], time[32];
    enum err e = pubspec_read(u, fd, &pubspec, why);

    if (e == OK)
        e = pubspec_check(u, pubspec, why);
    if (e != OK)
        return e;
    const char *version = json_get_text(pubspec, "version");
    hex_encode(u->digests->sha256, sizeof u->digests->sha256, digest);
    u->package = json_get_text(pubspec, "name");
    u->release.version = version;
    u->release.key = pub_version_key(a, version);
    u->release.summary = json_string_at(pubspec, "description");
    u->release.entry = u->omitted ? ""
                                  : json_text(a, json_pack("{s:s, s:O, s:s, s:s}", "version", version,
                                                           "pubspec", pubspec, "archive_sha256", digest,
                                                           "published", clock_rfc3339(u->released_ms, time)));
    upload_name(u, pub_archive_name(a, u->package, version), "application/gzip");
    return OK;
}
