/* SPDX-License-Identifier: Apache-2.0 */
/* Reads symbol packages (.snupkg). Their portable PDB files are stored under the keys by which debuggers ask
 * for them ("Portable PDB v1.0", ECMA-335 §II.24.2, "SSQP Key Conventions"). Pure.
 *
 * Two functions read archives, one after the other:
 *
 *   1. snupkg_inspect reads the upload, and stores each PDB file under its name and GUID.
 *   2. snupkg_verify reads the stored .nupkg, and checks that its assemblies name those GUIDs. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/nuget/nuget.h"

#define PDB_BYTES_MAX MIB(256) /* of all PDB files of a package, which are in memory together */
#define CODEVIEW_MAGIC "RSDS"  /* in an assembly, the GUID of its PDB file follows */
enum { PDB_COUNT_MAX = 500, PDB_NAME_MAX = 255 };
enum { GUID_BYTES = 16, PDB_ID_BYTES = 20, STREAM_NAME_MAX = 32, MAGIC_BYTES = 4 };

/* --- keys --- */

/* The first three fields of a GUID are stored little-endian, but printed as numbers. */
static void guid_print(const unsigned char *guid, char ret[NUGET_GUID_DIGITS + 1])
{
    static const unsigned char order[GUID_BYTES] = { 3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15 };
    unsigned char sorted[GUID_BYTES];

    for (unsigned i = 0; i < GUID_BYTES; i++)
        sorted[i] = guid[order[i]];
    hex_encode(sorted, sizeof sorted, ret);
}

/* The GUID begins the stream "#Pdb". NULL: this is not a portable PDB file. */
static const unsigned char *pdb_guid(const char *data, size_t size)
{
    struct cursor c = cursor_of(data, size);
    const char *magic = cursor_bytes(&c, MAGIC_BYTES);
    size_t version_size;

    if (!magic || memcmp(magic, "BSJB", MAGIC_BYTES) != 0)
        return NULL;
    (void)cursor_u64(&c); /* version numbers, reserved */
    (void)cursor_blob(&c, &version_size);
    (void)cursor_u16(&c); /* flags */
    const unsigned char *guid = NULL;
    for (unsigned streams = cursor_u16(&c); streams > 0; streams--) {
        size_t offset = cursor_u32(&c), length = cursor_u32(&c);
        if (c.bad)
            return NULL;
        size_t name_length = strnlen((const char *)c.at, cursor_left(&c));
        const char *name = cursor_bytes(&c, (name_length + 4) / 4 * 4);
        if (!name || name_length > STREAM_NAME_MAX || offset > size || length > size - offset)
            return NULL;
        if (strcmp(name, "#Pdb") == 0 && length >= PDB_ID_BYTES)
            guid = (const unsigned char *)data + offset;
    }
    return guid;
}

/* --- the upload --- */

struct pdb_reader {
    struct upload *upload;
    struct buf pdb; /* the current file */
    size_t bytes;   /* of all files so far */
    json_t *paths;  /* those that are taken; one PDB file can serve several frameworks */
};

static bool has_extension(const char *path, const char *extension)
{
    const char *dot = strrchr(path, '.');

    return dot && strcasecmp(dot, extension) == 0;
}

static enum archive_step on_symbols_member(const struct archive_member *m, void *arg)
{
    return m->file && has_extension(m->path, ".pdb") ? ARCHIVE_READ : ARCHIVE_SKIP;
}

/* The file name in lower case. Packages escape it as in a URL. NULL: it is not usable as a key. */
static const char *member_name(struct arena *a, const char *path)
{
    const char *escaped = path_file_name(path);
    char name[3 * PDB_NAME_MAX + 1];
    size_t length = strlen(escaped);

    if (length >= sizeof name)
        return NULL;
    if (!percent_decode(escaped, length, name, &length))
        length = strlen(memcpy(name, escaped, strlen(escaped) + 1));
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)name[i] < ' ' || name[i] == 0x7f || name[i] == '/' || name[i] == '\\')
            return NULL;
    if (length > PDB_NAME_MAX || !utf8_valid(name, length))
        return NULL;
    return text_lower(a, arena_strndup(a, name, length));
}

static enum err pdb_add(struct pdb_reader *r, const char *member, struct why *why)
{
    struct upload *u = r->upload;
    struct arena *a = &u->arena;
    const unsigned char *guid = r->pdb.length ? pdb_guid(r->pdb.data, r->pdb.length) : NULL;
    const char *name = member_name(a, member);
    char digits[NUGET_GUID_DIGITS + 1];

    if (!name)
        return fail(why, ERR_BAD_REQUEST, "a PDB file name is too long or contains invalid characters");
    if (!guid) {
        u->omitted = arena_printf(a,
                                  "%s is not a portable PDB file, so the symbol server will not serve it; "
                                  "build with DebugType=portable",
                                  percent_encode(a, name, false));
        return OK;
    }
    guid_print(guid, digits);
    const char *path =
        arena_printf(a, "%s/%s/%s", nuget_symbol_folder(a, name, digits), u->package, u->release.version);
    if (json_object_get(r->paths, path))
        return OK;
    if (json_object_size(r->paths) == PDB_COUNT_MAX)
        return fail(why, ERR_TOO_BIG, "the symbol package has more than %d PDB files", PDB_COUNT_MAX);
    json_object_set_new(r->paths, path, json_true());
    struct release_file file = { .path = path,
                                 .size = (int64_t)r->pdb.length,
                                 .digests.kinds = DIGEST_SHA256 };
    sha256(r->pdb.data, r->pdb.length, file.digests.sha256);
    release_add_file(&u->release, a, &file);
    upload_put(u, &(struct upload_file){ .path = path,
                                         .content_type = "application/octet-stream",
                                         .data = arena_memdup(a, r->pdb.data, r->pdb.length),
                                         .size = r->pdb.length,
                                         .hidden = true,
                                         .rule = FILE_KEEP });
    return OK;
}

static enum err on_pdb_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                            struct why *why)
{
    struct pdb_reader *r = arg;

    r->bytes += size;
    if (r->bytes > PDB_BYTES_MAX)
        return fail(why, ERR_TOO_BIG, "the PDB files exceed %zu MiB in total", PDB_BYTES_MAX / MIB(1));
    if (data)
        return buf_add(&r->pdb, data, size);
    enum err e = pdb_add(r, m->path, why);
    buf_clear(&r->pdb);
    return e;
}

enum err snupkg_inspect(struct upload *u, int fd, struct why *why)
{
    struct pdb_reader r = { .upload = u, .paths = json_in(&u->arena, json_object()) };
    enum err e = snupkg_spec_inspect(u, fd, why);

    if (e != OK)
        return e;
    u->release.entry = ""; /* the release keeps the entry of its package */
    upload_name(u, arena_printf(&u->arena, "%s.%s.snupkg", u->package, u->release.version),
                "application/octet-stream");
    buf_init(&r.pdb, PDB_BYTES_MAX);
    e = archive_walk(fd, ARCHIVE_ZIP, NULL, &(struct archive_visit){ on_symbols_member, on_pdb_data, &r },
                     why);
    buf_free(&r.pdb);
    return e;
}

/* --- the package's assemblies --- */

struct assembly_reader {
    struct arena *arena;
    json_t *pdbs;      /* {name: {GUID: true once an assembly has named it}} */
    json_t *guids;     /* those for the current assembly */
    json_t *expecting; /* the names of the PDB files that some assembly asks for */
    const char *name;  /* of the current assembly's PDB file */
    struct buf window; /* the bytes that have not been searched yet */
};

static enum archive_step on_package_member(const struct archive_member *m, void *arg)
{
    struct assembly_reader *r = arg;
    bool is_assembly = has_extension(m->path, ".dll") || has_extension(m->path, ".exe");
    const char *name = m->file && is_assembly ? member_name(r->arena, m->path) : NULL;

    if (!name)
        return ARCHIVE_SKIP;
    r->name = arena_printf(r->arena, "%.*s.pdb", (int)(strlen(name) - strlen(".dll")), name);
    r->guids = json_object_get(r->pdbs, r->name);
    buf_clear(&r->window);
    return r->guids ? ARCHIVE_READ : ARCHIVE_SKIP;
}

/* Searches for the CodeView record, which needs neither the whole assembly in memory nor its headers. */
static enum err on_assembly_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                                 struct why *why)
{
    struct assembly_reader *r = arg;
    char digits[NUGET_GUID_DIGITS + 1];
    enum err e = data ? buf_add(&r->window, data, size) : OK;

    if (e != OK || r->window.length < MAGIC_BYTES + GUID_BYTES)
        return e;
    const char *at = r->window.data, *end = at + r->window.length - GUID_BYTES;
    while ((at = memmem(at, (size_t)(end - at), CODEVIEW_MAGIC, MAGIC_BYTES))) {
        at += MAGIC_BYTES;
        guid_print((const unsigned char *)at, digits);
        json_object_set_new(r->expecting, r->name, json_true());
        if (json_object_get(r->guids, digits))
            json_object_set_new(r->guids, digits, json_true());
    }
    buf_drop_front(&r->window, r->window.length - (MAGIC_BYTES + GUID_BYTES - 1));
    return OK;
}

static json_t *pdbs_of(struct arena *a, const struct release *release)
{
    json_t *pdbs = json_in(a, json_object());

    for (unsigned i = 0; i < release->file_count; i++) {
        struct nuget_symbol symbol;
        if (!nuget_symbol_parse(a, release->files[i].path, &symbol))
            continue;
        if (!json_object_get(pdbs, symbol.name))
            json_object_set_new(pdbs, symbol.name, json_object());
        json_object_set_new(json_object_get(pdbs, symbol.name), symbol.guid, json_false());
    }
    return pdbs;
}

/* A PDB file without an assembly is harmless. One from another build would never be found by a debugger, and
 * would keep the right symbols out. */
enum err snupkg_verify(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    struct assembly_reader r = { a, pdbs_of(a, &u->release), .expecting = json_in(a, json_object()) };
    const char *name, *guid;
    json_t *value, *is_named;

    buf_init(&r.window, PDB_BYTES_MAX);
    enum err e = archive_walk(fd, ARCHIVE_ZIP, NULL,
                              &(struct archive_visit){ on_package_member, on_assembly_data, &r }, why);
    buf_free(&r.window);
    if (e != OK)
        return e;
    json_object_foreach (r.expecting, name, value)
        json_object_foreach (json_object_get(r.pdbs, name), guid, is_named)
            if (!json_is_true(is_named))
                return fail(why, ERR_BAD_REQUEST,
                            "%.60s is from a different build than the assembly in %.60s %.40s; push the "
                            ".snupkg that was built with the package",
                            name, u->package, u->release.version);
    return OK;
}
