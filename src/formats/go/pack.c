/* SPDX-License-Identifier: Apache-2.0 */
/* Packs a module. The first walk finds the nested modules, and the second one writes and hashes the files.
 * The result then passes the same check as an upload. */
#include "pantera/format/go_pack.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/archive/zip_writer.h"
#include "pantera/base/digest.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/go/module.h"
#include "src/formats/go/zip.h"

struct hashed_file {
    const char *path;
    unsigned char sha256[32];
};

struct packer {
    struct arena *arena;
    const char *prefix; /* "MODULE@VERSION/" */
    long minor_version;
    json_t *nested_modules; /* the keys are folders */
    struct zip_writer *writer;
    struct digester *digester; /* of the current file, or NULL */
    struct hashed_file *files;
    unsigned file_count;
    int64_t bytes;
};

/* --- which files belong to the module --- */

static enum archive_step on_listed(const struct archive_member *m, void *arg)
{
    struct packer *p = arg;
    const char *slash = strrchr(m->path, '/');

    if (m->file && slash && strcasecmp(slash + 1, "go.mod") == 0)
        json_object_setn_new_nocheck(p->nested_modules, m->path, (size_t)(slash - m->path), json_true());
    return ARCHIVE_SKIP;
}

static bool is_left_out(const struct packer *p, const char *path)
{
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/'))
        if (json_object_getn(p->nested_modules, path, (size_t)(slash - path)))
            return true;
    return go_is_vendored(path, p->minor_version) || strcmp(path, ".hg_archival.txt") == 0;
}

/* --- writing --- */

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    return m->file && !is_left_out(arg, m->path) ? ARCHIVE_READ : ARCHIVE_SKIP;
}

static enum err file_begin(struct packer *p, const struct archive_member *m, struct why *why)
{
    enum err e = go_file_check(m->path, why);

    if (e != OK)
        return e;
    p->bytes += m->size;
    if (p->bytes > (int64_t)GO_ZIP_BYTES)
        return fail(why, ERR_TOO_BIG, "adding '%.150s' makes the module exceed Go's limit of %zu MiB",
                    m->path, GO_ZIP_BYTES / MIB(1));
    const char *path = arena_printf(p->arena, "%s%s", p->prefix, m->path);
    p->files = arena_grow(p->arena, p->files, p->file_count, sizeof *p->files);
    p->files[p->file_count++] = (struct hashed_file){ .path = path };
    p->digester = digester_new(DIGEST_SHA256);
    zip_writer_begin_file(p->writer, path, m->size);
    return OK;
}

static enum err on_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                        struct why *why)
{
    struct packer *p = arg;
    struct digest_values digests;
    enum err e = p->digester ? OK : file_begin(p, m, why);

    if (e != OK)
        return e;
    if (data) {
        digester_update(p->digester, data, size);
        zip_writer_add(p->writer, data, size);
        return OK;
    }
    digester_final(p->digester, &digests);
    digester_free(p->digester);
    p->digester = NULL;
    memcpy(p->files[p->file_count - 1].sha256, digests.sha256, sizeof digests.sha256);
    return OK;
}

static enum err zip_write(struct packer *p, const struct go_source *source, int fd, struct why *why)
{
    enum err e = source->walk(source, &(struct archive_visit){ .member = on_listed, .arg = p }, why);

    if (e != OK)
        return e;
    p->writer = zip_writer_new(fd);
    e = source->walk(source, &(struct archive_visit){ on_member, on_data, p }, why);
    if (p->digester)
        digester_free(p->digester);
    enum err written = zip_writer_end(p->writer, e == OK ? why : NULL);
    return e != OK ? e : written;
}

/* --- checksums --- */

static int by_path(const void *x, const void *y)
{
    return strcmp(((const struct hashed_file *)x)->path, ((const struct hashed_file *)y)->path);
}

/* "h1:" is the SHA-256 of what sha256sum prints for the sorted files. */
static const char *checksum(struct arena *a, struct hashed_file *files, unsigned count)
{
    struct digester *digester = digester_new(DIGEST_SHA256);
    struct digest_values digests;
    char hex[65];

    qsort(files, count, sizeof *files, by_path);
    for (unsigned i = 0; i < count; i++) {
        hex_encode(files[i].sha256, sizeof files[i].sha256, hex);
        const char *line = arena_printf(a, "%s  %s\n", hex, files[i].path);
        digester_update(digester, line, strlen(line));
    }
    digester_final(digester, &digests);
    digester_free(digester);
    return arena_printf(a, "h1:%s", base64_encode(a, digests.sha256, sizeof digests.sha256));
}

static const char *mod_checksum(struct arena *a, const char *text)
{
    struct hashed_file file = { .path = "go.mod" };

    sha256(text, strlen(text), file.sha256);
    return checksum(a, &file, 1);
}

/* --- entrance --- */

static enum err module_choose(struct arena *a, const struct go_source *source, const char **ret,
                              struct why *why)
{
    *ret = source->module;
    if (!*ret && source->mod)
        *ret = go_mod_module(a, source->mod);
    if (!*ret)
        return fail(why, ERR_BAD_REQUEST,
                    "no go.mod declares the module path; specify the module's folder, or pass the path with "
                    "--module");
    return go_module_check(*ret, source->version, why);
}

enum err go_pack(struct arena *a, const struct go_source *source, int fd, struct go_packed *ret,
                 struct why *why)
{
    struct buf zipped_mod;
    bool has_folders;
    enum err e = module_choose(a, source, &ret->module, why);

    if (e != OK)
        return e;
    struct packer p = { .arena = a,
                        .prefix = arena_printf(a, "%s@%s/", ret->module, source->version),
                        .minor_version = source->mod ? go_mod_minor_version(source->mod) : 0,
                        .nested_modules = json_in(a, json_object()) };
    buf_init(&zipped_mod, GO_MOD_BYTES);
    e = zip_write(&p, source, fd, why);
    if (e == OK)
        e = go_zip_check(fd, ret->module, source->version, &zipped_mod, &has_folders, why);
    if (e == OK) {
        ret->stem = arena_printf(a, "%s/@v/%s", go_escape(a, ret->module), go_escape(a, source->version));
        ret->sum = checksum(a, p.files, p.file_count);
        ret->mod_sum = mod_checksum(a, source->mod ? source->mod : zipped_mod.data);
        ret->has_converted_mod = source->mod && strcmp(source->mod, zipped_mod.data) != 0;
    }
    buf_free(&zipped_mod);
    return e;
}

enum err go_version_facts(struct arena *a, const char *version, struct go_version_facts *ret, struct why *why)
{
    struct go_version parsed;

    if (!go_version_parse(version, &parsed))
        return fail(why, ERR_BAD_REQUEST, "'%.100s' is not a valid Go module version; use one such as v1.2.0",
                    version);
    *ret = (struct go_version_facts){ .tag = arena_strndup(a, version, strcspn(version, "+")) };
    if (go_version_is_pseudo(version))
        ret->commit = strrchr(ret->tag, '-') + 1;
    if (parsed.number[0] >= 2 && !parsed.incompatible)
        ret->major = arena_printf(a, "v%lu", parsed.number[0]);
    return OK;
}
