/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/package.c: reads info/index.json of a package (CEP 34) and makes its record for channels
 * (CEP 36): everything in it, with the digests, the size and the time of the publication. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/conda/conda.h"

#define INDEX_MOST MIB(1)
#define INDEX "info/index.json"

/* A .conda file has its metadata in an archive of its own (CEP 35). */
static bool is_info(const char *path, void *arg)
{
    (void)arg;
    return strncmp(path, "info-", 5) == 0 && strstr(path, ".tar.");
}

static enum err index_read(struct upload *u, int fd, const struct conda_file *f, json_t **ret,
                           struct why *why)
{
    const struct archive_place outer = { ARCHIVE_ZIP, is_info, NULL };
    const struct archive_place inner = { ARCHIVE_TAR, archive_is_exactly, (void *)(uintptr_t)INDEX };
    json_error_t error;
    struct buf text;

    buf_init(&text, INDEX_MOST);
    enum err e = strcmp(f->suffix, ".conda") == 0
                     ? archive_find_inside(fd, &outer, &inner, &text, why)
                     : archive_find(fd, ARCHIVE_TAR, NULL, inner.match, inner.arg, &text, why);
    if (!e)
        e = archive_check_whole(fd, ARCHIVE_TAR | ARCHIVE_ZIP, NULL, why);
    *ret = e ? NULL : json_in(&u->arena, json_read_foreign(text.data, text.length, 0, &error));
    buf_free(&text);
    if (e == ERR_NOT_FOUND || (!e && !json_is_object(*ret)))
        return fail(why, ERR_BAD_REQUEST, "this is not a conda package: it has no " INDEX);
    return e;
}

/* The subdir of "SUBDIR/FILE"; NULL: the path has another form, so the package decides. */
static const char *subdir_of(struct upload *u)
{
    const char *slash = strchr(u->path, '/');

    return slash && !strchr(slash + 1, '/') ? arena_strndup(&u->arena, u->path, (size_t)(slash - u->path))
                                            : NULL;
}

static enum err index_check(struct upload *u, const struct conda_file *f, json_t *index, struct why *why)
{
    const char *wanted = subdir_of(u), *subdir = json_get_text(index, "subdir");

    if (strcmp(json_get_text(index, "name"), f->name) != 0 ||
        strcmp(json_get_text(index, "version"), f->version) != 0 ||
        strcmp(json_get_text(index, "build"), f->build) != 0)
        return fail(why, ERR_BAD_REQUEST, "the file must be named %.64s-%.64s-%.64s%s",
                    json_get_text(index, "name"), json_get_text(index, "version"),
                    json_get_text(index, "build"), f->suffix);
    if (!*subdir && wanted) /* very old packages do not say it */
        json_object_set_new(index, "subdir", json_string(subdir = wanted));
    if (!conda_subdir(subdir) || (wanted && strcmp(wanted, subdir) != 0))
        return fail(why, ERR_BAD_REQUEST,
                    "the package's subdir '%.64s' is invalid or does not match the upload path", subdir);
    return OK;
}

/* Removes what clients do not use, as conda-index does. */
static void index_clean(json_t *index)
{
    static const char *const unused[] = {
        "arch",     "binstar",           "has_prefix",     "machine", "mtime", "operatingsystem",
        "platform", "requires_features", "target-triplet", "ucs"
    };

    for (unsigned i = 0; i < sizeof unused / sizeof *unused; i++)
        json_object_del(index, unused[i]);
}

/* One record that a client cannot read would break the channel for all packages. */
static enum err record_check(const char *text, struct why *why)
{
    struct conda_record unused;
    struct span record;

    if (!span_read(text, strlen(text), &record))
        return fail(why, ERR_BAD_REQUEST, INDEX " is nested too deeply for conda clients to parse");
    return conda_record_read(record, true, &unused, why);
}

static enum err conda_inspect(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    const char *file = u->file_name;
    struct conda_file f;
    json_t *index;
    char md5[33], sha256[65];

    if (!conda_file_read(a, file, &f))
        return fail(why, ERR_BAD_REQUEST, "'%.200s' must be NAME-VERSION-BUILD.conda or .tar.bz2", file);
    enum err e = index_read(u, fd, &f, &index, why);
    if (e || (e = index_check(u, &f, index, why)))
        return e;
    const char *subdir = json_get_text(index, "subdir");
    index_clean(index);
    hex_encode(u->digests->md5, 16, md5);
    hex_encode(u->digests->sha256, 32, sha256);
    json_object_update_new(index, json_pack("{s:s, s:s, s:I, s:I}", "md5", md5, "sha256", sha256, "size",
                                            (json_int_t)u->file_size, "indexed_timestamp", /* CEP 47 */
                                            (json_int_t)u->released_ms));
    const char *record = json_text(a, json_incref(index));
    if ((e = record_check(record, why)))
        return e;
    u->package = f.name;
    u->release.version = f.version;
    u->release.variant = arena_printf(a, "%s/%s%s", subdir, f.build, f.suffix);
    u->release.entry = arena_printf(a, "\"%s\":%s,\n", file, record);
    upload_name(u, arena_printf(a, "%s/%s", subdir, file), "application/octet-stream");
    return OK;
}

const struct publish conda_publish = {
    .body = PUBLISH_FORM, /* prefix.dev's way; others send the file alone */
    .text_limit = KIB(64),
    .file_limit = -1,
    .digests = DIGEST_MD5,
    .inspect = conda_inspect,
    .fail = reply_fail,
};
