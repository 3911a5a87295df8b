/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/upload.c: decides what the upload of one file may change. The client sends the files of a
 * revision one by one, and the manifest, which has the MD5 of all their contents, last.
 *
 *   file                 before the manifest   after it
 *   metadata/...         is replaced           is replaced: it is not part of the revision's hash
 *   conan_*.tgz          is replaced           stays; succeeds if it has the contents that the manifest names
 *   conanmanifest.txt    makes the revision    stays; succeeds if only its time differs
 *   any other            is replaced           stays; succeeds if it has the same bytes
 *
 * A second build of the same revision has other times in its archives and its manifest.
 *
 * conan_upload, at the end, chooses a `struct publish` for the file. The engine calls its functions in the
 * order begin → inspect (in the sandbox) → compare → `extend` or the document's change. The last two return
 * ERR_AGAIN for success without a change. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/conan/conan.h"

#define MANIFEST_LIMIT MIB(64)
#define BYTES "application/octet-stream"
#define SOURCES "export_source/" /* the manifest's folder for the files of conan_sources */

/* The stem of each archive, and the suffixes that the client's compressions give it. */
enum archive { EXPORT, EXPORT_SOURCES, PACKAGE, NO_ARCHIVE };
static const char *const stems[] = { "conan_export", "conan_sources", "conan_package" };
static const char *const suffixes[] = { ".tgz", ".txz", ".tzst" };
enum { SUFFIXES = sizeof suffixes / sizeof *suffixes };

struct file { /* upload.format */
    struct conan_path p;
    const char *folder, *path, *manifest_path;
    enum archive archive;
    bool stored; /* `path` existed when the upload began */
    unsigned char stored_sha256[32];
    const char *info;       /* of conaninfo.txt: its text */
    bool needs[NO_ARCHIVE]; /* of a manifest: the archives that contain its files */
    const char *loose;      /* of a manifest: the file that it names and that is in no archive; or NULL */
    json_t *members;        /* of a repeated archive: name → MD5, or null for a link; NULL: unreadable */
};

static enum archive archive_of(const char *name)
{
    for (enum archive k = 0; k < NO_ARCHIVE; k++)
        for (unsigned i = 0; i < SUFFIXES; i++)
            if (strncmp(name, stems[k], strlen(stems[k])) == 0 &&
                strcmp(name + strlen(stems[k]), suffixes[i]) == 0)
                return k;
    return NO_ARCHIVE;
}

static const char *archive_path(struct arena *a, const struct file *f, enum archive k, unsigned suffix)
{
    return arena_printf(a, "%s/%s%s", f->folder, stems[k], suffixes[suffix]);
}

static void file_begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    struct arena *a = &u->arena;
    struct file *f = arena_alloc(a, sizeof *f);
    struct registry_stat stat;

    check(conan_path_parse(a, u->path + strlen(CONANS), &f->p)); /* conan_upload's caller has parsed it */
    f->folder = conan_folder(a, &f->p);
    f->path = arena_printf(a, "%s/%s", f->folder, f->p.file);
    f->manifest_path = arena_printf(a, "%s/" CONAN_MANIFEST, f->folder);
    f->archive = archive_of(f->p.file);
    f->stored = req && !registry_stat(worker_of(req)->registry, a, repo, f->path, &stat);
    if (f->stored)
        memcpy(f->stored_sha256, stat.digests.sha256, sizeof f->stored_sha256);
    u->format = f;
}

static void file_to_inspect(struct parcel *p, struct upload *u)
{
    if (parcel_arrives(p))
        file_begin(u, NULL, NULL);
    struct file *f = u->format;
    parcel_bool(p, &f->stored);
    parcel_plain(p, f->stored_sha256, sizeof f->stored_sha256);
}

static void file_from_inspect(struct parcel *p, struct upload *u)
{
    struct file *f = u->format;

    parcel_text_or_null(p, &f->info);
    parcel_text_or_null(p, &f->loose);
    parcel_json(p, &f->members);
    for (enum archive k = 0; k < NO_ARCHIVE; k++)
        parcel_bool(p, &f->needs[k]);
}

static void file_put(struct upload *u, enum file_rule rule)
{
    const struct file *f = u->format;

    u->package = f->p.package;
    u->release.version = f->p.revision;
    upload_put(u, &(struct upload_file){ .path = f->path, .content_type = BYTES, .rule = rule });
    release_add_file(&u->release, &u->arena,
                     &(struct release_file){ .path = f->path, .size = u->file_size, .digests = *u->digests });
}

static enum err refuse_change(const struct file *f, struct why *why)
{
    return fail(why, ERR_CONFLICT,
                "revision %.40s already exists with a different %.60s, and revisions are immutable; remove "
                "it first with 'conan remove'",
                f->p.revision, f->p.file);
}

static const char *md5_text(struct arena *a, struct digester *d)
{
    struct digest_values digests;
    char hex[33];

    digester_final(d, &digests);
    digester_free(d);
    hex_encode(digests.md5, sizeof digests.md5, hex);
    return arena_strdup(a, hex);
}

/* --- files before the manifest, and metadata --- */

static enum err file_inspect(struct upload *u, int fd, struct why *why)
{
    (void)fd, (void)why;
    file_put(u, FILE_REPLACE);
    return OK;
}

static enum err file_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const struct file *f = u->format;
    struct arena *a = &u->arena;
    struct registry_stat stat;

    if (conan_has_file(w, a, repo, f->manifest_path)) {
        if (registry_stat(w->registry, a, repo, f->path, &stat) ||
            memcmp(stat.digests.sha256, u->digests->sha256, sizeof stat.digests.sha256) != 0)
            return refuse_change(f, why);
        return OK;
    }
    upload_expect(u, f->manifest_path, false, NULL);
    /* An earlier attempt may have used another compression, and the client refuses a revision with both. */
    for (unsigned i = 0; f->archive != NO_ARCHIVE && i < SUFFIXES; i++) {
        const char *other = archive_path(a, f, f->archive, i);
        if (strcmp(other, f->path) != 0 && !registry_stat(w->registry, a, repo, other, &stat))
            upload_take(u, other, stat.digests.sha256);
    }
    return OK;
}

static enum err text_read(struct upload *u, int fd, size_t limit, char **ret, struct why *why)
{
    struct buf text;

    buf_init(&text, limit);
    enum err e = look_read(fd, &text, why);
    *ret = arena_strndup(&u->arena, text.data ? text.data : "", text.length);
    buf_free(&text);
    return e;
}

/* The settings of a binary package are searched, so they are also in a document of the recipe. */
static enum err info_inspect(struct upload *u, int fd, struct why *why)
{
    struct file *f = u->format;
    char *text;
    enum err e = text_read(u, fd, KIB(256), &text, why);

    if (e)
        return e;
    f->info = text;
    u->document = conan_packages_path(&u->arena, f->p.recipe, f->p.recipe_revision);
    file_put(u, FILE_REPLACE);
    return conan_info_check(&u->arena, text, (size_t)u->file_size, why);
}

static enum err info_add(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why)
{
    const struct file *f = u->format;
    json_t *all = data ? json_read(data, size, 0, NULL) : json_object();
    struct document_answer unused = { 0 };

    if (!all)
        return fail(why, ERR_INTERNAL,
                    "cannot add the binary package: the recipe's stored package list is corrupt");
    json_object_set_new(all, f->p.package_id, json_pack("{s:s}", "content", f->info));
    return document_json(all, ret, &unused);
}

/* --- the manifest: its time, then a line "NAME: MD5" for each file --- */

struct manifest_line {
    const char *name, *md5;
    enum archive archive; /* that contains the file */
};

static char *after_time(char *text)
{
    size_t n = strspn(text, "0123456789");

    return text[n] == '\n' ? text + n + 1 : text;
}

/* Reads the next file, and changes the text. False: there are no more. */
static bool manifest_next(char **rest, const struct file *f, struct manifest_line *ret)
{
    for (char *line; (line = strsep(rest, "\n")) && !budget_spent();) {
        char *colon = strrchr(line, ':');
        if (!colon || colon[1] != ' ')
            continue;
        *colon = 0;
        bool source = !f->p.package_id && strncmp(line, SOURCES, strlen(SOURCES)) == 0;
        bool loose = strcmp(line, f->p.package_id ? "conaninfo.txt" : "conanfile.py") == 0;
        *ret = (struct manifest_line){ .name = source ? line + strlen(SOURCES) : line, .md5 = colon + 2 };
        if (loose)
            ret->archive = NO_ARCHIVE;
        else if (source)
            ret->archive = EXPORT_SOURCES;
        else
            ret->archive = f->p.package_id ? PACKAGE : EXPORT;
        return true;
    }
    return false;
}

/* The entry of a revision is the MD5 of the manifest without its time. */
static enum err manifest_inspect(struct upload *u, int fd, struct why *why)
{
    struct file *f = u->format;
    struct manifest_line line;
    char *rest;
    enum err e = text_read(u, fd, MANIFEST_LIMIT, &rest, why);

    if (e)
        return e;
    rest = after_time(rest);
    struct digester *d = digester_new(DIGEST_MD5);
    digester_update(d, rest, strlen(rest));
    u->release.entry = md5_text(&u->arena, d);
    f->needs[PACKAGE] = f->p.package_id != NULL; /* also if it is empty */
    while (manifest_next(&rest, f, &line))
        if (line.archive == NO_ARCHIVE)
            f->loose = line.name;
        else
            f->needs[line.archive] = true;
    file_put(u, FILE_KEEP);
    return OK;
}

static enum err refuse_incomplete(const char *name, const char *suffix, struct why *why)
{
    return fail(why, ERR_BAD_REQUEST, "the revision has no %s%s yet; upload it before " CONAN_MANIFEST, name,
                suffix);
}

/* The client sends the manifest even if another file has failed. The revision could never be completed. */
static enum err manifest_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const struct file *f = u->format;
    struct arena *a = &u->arena;

    if (!f->loose || conan_has_file(w, a, repo, f->path))
        return OK;
    if (!conan_has_file(w, a, repo, arena_printf(a, "%s/%s", f->folder, f->loose)))
        return refuse_incomplete(f->loose, "", why);
    for (enum archive k = 0; k < NO_ARCHIVE; k++) {
        bool missing = f->needs[k];
        for (unsigned i = 0; missing && i < SUFFIXES; i++)
            missing = !conan_has_file(w, a, repo, archive_path(a, f, k, i));
        if (missing)
            return refuse_incomplete(stems[k], suffixes[0], why);
    }
    return OK;
}

/* Revisions from before 0.3.0 have an empty entry. By default a revision's name is that same MD5. */
static enum err manifest_repeat(struct upload *u, struct release *known, struct why *why)
{
    return strcmp(u->release.entry, *known->entry ? known->entry : known->version) == 0
               ? ERR_AGAIN
               : refuse_change(u->format, why);
}

/* --- an archive of a revision that exists --- */

struct hashing {
    struct arena *arena;
    json_t *members;
    struct digester *digester; /* of the current member */
};

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    struct hashing *h = arg;

    json_object_set_new_nocheck(h->members, m->path, json_null());
    return m->file ? ARCHIVE_READ : ARCHIVE_SKIP;
}

static enum err on_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                        struct why *why)
{
    struct hashing *h = arg;

    (void)why;
    if (!h->digester)
        h->digester = digester_new(DIGEST_MD5);
    if (data) {
        digester_update(h->digester, data, size);
        return OK;
    }
    json_object_set_new_nocheck(h->members, m->path, json_string(md5_text(h->arena, h->digester)));
    h->digester = NULL;
    return OK;
}

static bool has_stored_bytes(const struct upload *u)
{
    const struct file *f = u->format;

    return f->stored && memcmp(f->stored_sha256, u->digests->sha256, sizeof f->stored_sha256) == 0;
}

static enum err repeat_inspect(struct upload *u, int fd, struct why *why)
{
    struct file *f = u->format;
    struct hashing h = { .arena = &u->arena, .members = json_in(&u->arena, json_object()) };

    if (!f->stored)
        return refuse_change(f, why);
    file_put(u, FILE_KEEP);
    u->document = f->manifest_path;
    if (has_stored_bytes(u))
        return OK;
    enum err e = archive_walk(fd, ARCHIVE_TAR, NULL, &(struct archive_visit){ on_member, on_data, &h }, why);
    digester_free(h.digester);
    f->members = h.members;
    return e == ERR_BAD_REQUEST ? refuse_change(f, why) : e;
}

/* Gets the stored manifest, and never changes it. Links are compared by their names only. */
static enum err repeat_verify(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    const struct file *f = u->format;
    struct manifest_line line;
    const char *name;
    json_t *md5;

    (void)ret;
    if (has_stored_bytes(u))
        return ERR_AGAIN;
    json_t *unnamed = json_in(&u->arena, json_copy(f->members));
    for (char *rest = data ? arena_strndup(&u->arena, data, size) : NULL; manifest_next(&rest, f, &line);) {
        if (line.archive != f->archive)
            continue;
        md5 = json_object_get(unnamed, line.name);
        if (!md5 || (json_is_string(md5) && strcmp(json_string_value(md5), line.md5) != 0))
            return refuse_change(f, why);
        json_object_del(unnamed, line.name);
    }
    json_object_foreach (unnamed, name, md5)
        if (json_is_string(md5))
            return refuse_change(f, why);
    return ERR_AGAIN;
}

/* --- the kinds of uploads --- */

#define CONAN_FILE_OF(limit)                                                                                 \
    .body = PUBLISH_FILE, .file_limit = (limit), .digests = DIGEST_SHA1, .begin = file_begin,                \
    .to_inspect = file_to_inspect, .from_inspect = file_from_inspect, .fail = reply_fail

static const struct package_document infos_document = { "application/json", CONAN_PACKAGES_LIMIT, info_add };
static const struct package_document manifest_document = { BYTES, MANIFEST_LIMIT, repeat_verify };

static const struct publish metadata_publish = { CONAN_FILE_OF(-1), .file_unread = true,
                                                 .inspect = file_inspect };
static const struct publish file_publish = { CONAN_FILE_OF(-1), .file_unread = true, .inspect = file_inspect,
                                             .compare = file_compare };
const struct publish conan_info_publish = { CONAN_FILE_OF(MIB(1)), .inspect = info_inspect,
                                            .compare = file_compare, .document = &infos_document };
const struct publish conan_manifest_publish = { CONAN_FILE_OF(MANIFEST_LIMIT), .inspect = manifest_inspect,
                                                .compare = manifest_compare, .extend = manifest_repeat };
static const struct publish repeat_publish = { CONAN_FILE_OF(-1), .inspect = repeat_inspect,
                                               .document = &manifest_document };

void conan_upload(struct http_request *req, const struct repo *repo, const char *path,
                  const struct conan_path *p)
{
    struct arena *a = &req->arena;
    const struct publish *kind = &file_publish;

    if (strncmp(p->file, "metadata/", strlen("metadata/")) == 0)
        kind = &metadata_publish;
    else if (strcmp(p->file, CONAN_MANIFEST) == 0)
        kind = &conan_manifest_publish;
    else if (p->package_id && strcmp(p->file, "conaninfo.txt") == 0)
        kind = &conan_info_publish;
    else if (archive_of(p->file) != NO_ARCHIVE &&
             conan_has_file(worker_of(req), a, repo,
                            arena_printf(a, "%s/" CONAN_MANIFEST, conan_folder(a, p))))
        kind = &repeat_publish;
    package_publish(req, repo, path, kind);
}
