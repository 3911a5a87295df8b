/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/upload.c: reads an uploaded archive or composer.json, and names its file. Pure. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/php/php.h"

/* --- kinds of archives. Composer unpacks by `type`, so the bytes decide it, not the name --- */

static const struct packing {
    const char *suffix, *magic;
    const char *type; /* NULL: Composer cannot unpack it */
    const char *content_type;
} packings[] = {
    { ".zip", "PK\x03\x04", "zip", "application/zip" },
    { ".tar.gz", "\x1f\x8b", "tar", "application/x-tar" },
    { ".tgz", "\x1f\x8b", "tar", "application/x-tar" },
    { ".tar.bz2", "BZh", "tar", "application/x-tar" },
    { ".tar.xz", "\3757zXZ", "xz", "application/x-tar" },
    { ".tar.zst", "\x28\xb5\x2f\xfd", NULL, NULL },
    { ".tar", "", "tar", "application/x-tar" },
};
enum { PACKINGS = sizeof packings / sizeof *packings };

static const struct packing *packing_of_name(const char *name)
{
    for (const struct packing *p = packings; p < packings + PACKINGS; p++)
        if (text_has_suffix(name, p->suffix))
            return p;
    return NULL;
}

const char *php_archive_type(const char *path)
{
    const struct packing *p = packing_of_name(path);

    return p ? p->type : NULL;
}

/* `name` only chooses between the suffixes of one type. */
static const struct packing *packing_of_file(int fd, const char *name)
{
    const struct packing *found = packings, *named = packing_of_name(name);
    struct buf head;
    struct why why;

    buf_init(&head, MIB(1));
    (void)look_until(fd, 8, &head, &why); /* the whole archive has been read before */
    while (head.length < strlen(found->magic) ||
           (*found->magic && memcmp(head.data, found->magic, strlen(found->magic)) != 0))
        found++;
    buf_free(&head);
    return named && named->type && found->type && strcmp(named->type, found->type) == 0 ? named : found;
}

/* --- versions --- */

/* Tags name versions, so most composer.json do not: then the request does, or the file's name. */
static const char *version_of(struct upload *u, const json_t *composer, const char *name)
{
    struct arena *a = &u->arena;
    const char *version = query_get(a, u->query, "version"), *bare = strchr(name, '/') + 1;

    if (version && *version)
        return version;
    if (*php_text(composer, "version") || !u->file_name)
        return arena_strdup(a, php_text(composer, "version")); /* the member is replaced later */
    const struct packing *packing = packing_of_name(u->file_name);
    const char *stem = packing ? text_without_suffix(a, u->file_name, packing->suffix) : "";
    const char *at = strstr(stem, arena_printf(a, "%s-", bare));
    return at ? text_replace(a, at + strlen(bare) + 1, PHP_FOLDER_SLASH, "/") : "";
}

/* A version becomes a folder, so it has few letters. Only a branch can have slashes, as git allows them. */
static bool version_fits_folder(const char *version)
{
    const char *letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._+-/";

    if (version[strspn(version, letters)])
        return false;
    return !strchr(version, '/') || (strncasecmp(version, "dev-", 4) == 0 && !strstr(version, "..") &&
                                     !strstr(version, "//") && !text_has_suffix(version, "/"));
}

/* --- uploads --- */

static enum err composer_read(struct upload *u, int fd, json_t **ret, struct why *why)
{
    const char *folder;
    struct buf text;

    if (fd < 0)
        return upload_json(u, "", ret, why);
    buf_init(&text, MIB(1));
    enum err e =
        archive_manifest(fd, ARCHIVE_ZIP | ARCHIVE_TAR, "composer.json", &u->arena, &text, &folder, why);
    if (!e)
        *ret = json_in(&u->arena, json_read_foreign(text.data, text.length, 0, NULL));
    buf_free(&text);
    return !e && !json_is_object(*ret)
               ? fail(why, ERR_BAD_REQUEST, "the archive's composer.json is not valid JSON")
               : e;
}

/* Stores the file as VENDOR/NAME/VERSION/NAME-VERSION`suffix`. A development version can get new files, and
 * the old ones stay for lock files, so their names also have `digest`. */
static void file_put(struct upload *u, struct upload_file file, const char *suffix,
                     const struct digest_values *digests, const unsigned char *digest)
{
    struct arena *a = &u->arena;
    const char *folder = text_replace(a, u->release.version, "/", PHP_FOLDER_SLASH);
    char mark[10] = "";

    if (php_version_is_dev(u->release.key)) {
        mark[0] = '-';
        hex_encode(digest, 4, mark + 1);
    }
    file.path = arena_printf(a, "%s/%s/%s-%s%s%s", u->package, folder, strchr(u->package, '/') + 1, folder,
                             mark, suffix);
    upload_put(u, &file);
    release_add_file(&u->release, a,
                     &(struct release_file){ .path = file.path,
                                             .size = file.data ? (int64_t)file.size : u->file_size,
                                             .digests = *digests });
}

static enum err archive_put(struct upload *u, int fd, struct why *why)
{
    const struct packing *packing = packing_of_file(fd, u->file_name);

    if (!packing->type)
        return fail(
            why, ERR_BAD_REQUEST,
            "Composer cannot unpack a %s; upload a zip file, or a tar file compressed with gzip, bzip2 or xz",
            packing->suffix);
    file_put(u, (struct upload_file){ .content_type = packing->content_type }, packing->suffix, u->digests,
             u->digests->sha1);
    return OK;
}

/* A version without an archive has its composer.json as a file, so people can see, block and delete it. */
static void text_put(struct upload *u)
{
    const char *text = u->release.entry;
    struct digest_values digests = { .kinds = DIGEST_SHA256 };

    sha256(text, strlen(text), digests.sha256);
    file_put(u,
             (struct upload_file){ .content_type = "application/json", .data = text, .size = strlen(text) },
             ".json", &digests, digests.sha256);
}

enum err php_inspect(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    json_t *composer;
    enum err e = composer_read(u, fd, &composer, why);

    if (e)
        return e;
    const char *name = php_text(composer, "name");
    if (!php_name_valid(name))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid package name; use vendor/name in lowercase",
                    name);
    const char *version = version_of(u, composer, name), *normal = php_version_normal(a, version);
    if (!*version)
        return fail(why, ERR_BAD_REQUEST, "%.80s has no version; add ?version=1.0.0 to the URL", name);
    if (!normal || !version_fits_folder(version))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid Composer version; use a version like 1.0.0 or dev-main", version);
    if (fd >= 0)
        json_object_del(composer, "dist");
    if ((e = php_entry_check(a, composer, NULL, why)))
        return e;
    u->package = name;
    u->release.version = version;
    u->release.key = normal;
    u->release.summary = json_string_value(json_object_get(composer, "description"));
    json_object_set_new(composer, "version", json_string(version));
    json_object_set_new(composer, "version_normalized", json_string(normal));
    u->release.entry = json_text(a, json_incref(composer));
    if (fd >= 0)
        return archive_put(u, fd, why);
    text_put(u);
    return OK;
}

enum err php_extend(struct upload *u, struct release *known, struct why *why)
{
    const struct release *r = &u->release;

    /* Before 0.3.0, a composer.json alone was stored without a file. */
    if (!known->file_count && !php_archive_type(r->files->path) && strcmp(known->entry, r->entry) == 0) {
        release_add_file(known, &u->arena, r->files);
        return OK;
    }
    if (!php_version_is_dev(release_key(r)))
        return fail(why, ERR_CONFLICT,
                    "%.120s %.60s already exists with different content; releases are immutable", u->package,
                    r->version);
    struct release next = *r;
    next.file_count = 0; /* a list of its own, because this function can run again */
    release_add_file(&next, &u->arena, r->files);
    for (unsigned i = 0; i < known->file_count; i++)
        if (strcmp(known->files[i].path, r->files->path) != 0)
            release_add_file(&next, &u->arena, &known->files[i]);
    *known = next;
    return OK;
}
