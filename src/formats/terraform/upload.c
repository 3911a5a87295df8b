/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/terraform/upload.c: names of packages, and checks of uploads. The protocols have no uploads: an
 * archive is PUT to PACKAGE/VERSION/PLATFORM, or to the path where it is stored. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/common/semver.h"
#include "src/formats/terraform/terraform.h"

enum { WORD_LIMIT = 64 };

/* --- names --- */

bool terraform_is_module(const char *path)
{
    return strncmp(path, "modules/", 8) == 0;
}

bool terraform_word_valid(const char *word, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (!isalnum((unsigned char)word[i]) && (i == 0 || i + 1 == length || !strchr("-_", word[i])))
            return false;
    return length > 0 && length <= WORD_LIMIT;
}

/* What follows that many words of a path. */
static const char *after(const char *path, unsigned words)
{
    while (words--) {
        path += strcspn(path, "/");
        path += *path == '/';
    }
    return path;
}

const char *terraform_module_version(struct arena *a, const char *version)
{
    const char *start = version + (*version == 'v'), *end = semver_number_end(start);
    unsigned numbers = 1;

    for (; end && *end == '.' && numbers < 3; numbers++)
        end = semver_number_end(end + 1);
    if (!end)
        return version;
    const char *full =
        arena_printf(a, "%.*s%.*s%s", (int)(end - start), start, 2 * (3 - (int)numbers), ".0.0", end);
    return semver_valid(full) ? full : version;
}

bool terraform_protocols_valid(const json_t *protocols)
{
    for (size_t i = 0; i < json_array_size(protocols); i++) {
        const char *end = json_string_value(json_array_get(protocols, i));
        unsigned numbers = 0;
        while (end && (!numbers || (*end == '.' && numbers < 3)))
            end = semver_number_end(end + (numbers++ > 0));
        if (!end || *end)
            return false;
    }
    return json_is_array(protocols);
}

bool terraform_path_parse(struct arena *a, const char *path, struct terraform_path *ret)
{
    bool module = terraform_is_module(path);
    unsigned words = module ? 4 : 3;
    const char *version = after(path, words);

    if (!*version || (!module && strncmp(path, "providers/", 10) != 0))
        return false;
    ret->package = arena_strndup(a, path, (size_t)(version - path - 1));
    ret->version = arena_strndup(a, version, strcspn(version, "/"));
    if (module)
        ret->version = terraform_module_version(a, ret->version);
    ret->rest = after(version, 1);
    for (unsigned i = 1; i < words; i++)
        if (!terraform_word_valid(after(ret->package, i), strcspn(after(ret->package, i), "/")))
            return false;
    /* Clients write the names of providers in lower case, as in host names. */
    return module || !ret->package[strcspn(ret->package, "_ABCDEFGHIJKLMNOPQRSTUVWXYZ")];
}

static const char *file_name(struct arena *a, const char *package, const char *version, const char *platform)
{
    if (platform)
        return arena_printf(a, "terraform-provider-%s_%s_%s.zip", after(package, 2), version, platform);
    return arena_printf(a, "%s-%s", text_replace(a, after(package, 2), "/", "-"), version);
}

const char *terraform_file(struct arena *a, const char *package, const char *version, const char *platform)
{
    return arena_printf(a, "%s/%s/%s", package, version, file_name(a, package, version, platform));
}

/* --- members of archives --- */

/* Clients refuse to unpack an archive with such a member. */
static bool leaves_folder(const char *path)
{
    for (size_t n; *path; path += n + (path[n] != 0)) {
        n = strcspn(path, "/\\");
        if (n == 2 && strncmp(path, "..", 2) == 0)
            return true;
    }
    return false;
}

static enum err leaving_refuse(struct why *why)
{
    return fail(why, ERR_BAD_REQUEST,
                "the archive contains a path with '..', so clients would refuse to unpack it");
}

/* Clients look only at the top of the archive, for `program` alone or before '_' or '.'. */
static bool is_program(const char *path, const char *program)
{
    size_t n = strlen(program);

    return strncmp(path, program, n) == 0 && !strchr(path, '/') && (!path[n] || strchr("_.", path[n]));
}

/* --- providers: the hash "h1", which lock files contain --- */

struct member {
    const char *path;
    unsigned char sha256[32];
};
struct hashing {
    struct arena *arena;
    struct digester *digester; /* of the current member */
    struct member *members;
    unsigned count;
    const char *program; /* how the program's name begins */
    bool found, leaves;
};

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    struct hashing *h = arg;

    h->leaves = h->leaves || leaves_folder(m->path);
    if (!m->file)
        return ARCHIVE_SKIP;
    h->found = h->found || is_program(m->path, h->program);
    h->members = arena_grow(h->arena, h->members, h->count, sizeof *h->members);
    h->members[h->count].path = arena_strdup(h->arena, m->path);
    digester_free(h->digester);
    h->digester = digester_new(DIGEST_SHA256);
    return ARCHIVE_READ;
}

static enum err on_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                        struct why *why)
{
    struct hashing *h = arg;
    struct digest_values d;

    (void)m, (void)why;
    if (size) {
        digester_update(h->digester, data, size);
    } else {
        digester_final(h->digester, &d);
        memcpy(h->members[h->count++].sha256, d.sha256, 32);
    }
    return OK;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct member *)a)->path, ((const struct member *)b)->path);
}

/* "h1:" and the digest of a list "SHA256  PATH" of all files (golang.org/x/mod/sumdb/dirhash). */
static const char *h1_of(struct hashing *h)
{
    struct digester *all = digester_new(DIGEST_SHA256);
    struct digest_values d;
    char hex[65];

    qsort(h->members, h->count, sizeof *h->members, by_path);
    for (unsigned i = 0; i < h->count; i++) {
        hex_encode(h->members[i].sha256, 32, hex);
        const char *line = arena_printf(h->arena, "%s  %s\n", hex, h->members[i].path);
        digester_update(all, line, strlen(line));
    }
    digester_final(all, &d);
    digester_free(all);
    return arena_printf(h->arena, "h1:%s", base64_encode(h->arena, d.sha256, 32));
}

/* "linux_amd64" of that, or of a whole file name. NULL: it is none. */
static const char *platform_of(struct arena *a, const char *package, const char *version, const char *name)
{
    const char *before = file_name(a, package, version, "");
    size_t n = strlen(before) - strlen(".zip"), length = strlen(name);

    if (strncmp(name, before, n) == 0 && length > n + 4 && strcmp(name + length - 4, ".zip") == 0)
        name = arena_strndup(a, name + n, length - n - 4);
    n = strcspn(name, "_");
    return name[n] && !strchr(name + n + 1, '_') && terraform_word_valid(name, n) &&
                   terraform_word_valid(name + n + 1, strlen(name + n + 1))
               ? name
               : NULL;
}

static enum err provider_inspect(struct upload *u, int fd, const char *name, struct why *why)
{
    struct arena *a = &u->arena;
    const char *type = strrchr(u->package, '/') + 1, *protocols = query_get(a, u->query, "protocols");
    struct hashing h = { .arena = a, .program = arena_printf(a, "terraform-provider-%s", type) };
    const struct archive_visit visit = { on_member, on_data, &h };

    u->release.variant = platform_of(a, u->package, u->release.version, name);
    if (!u->release.variant)
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid platform; use OS_ARCH, such as linux_amd64",
                    name);
    enum err e = archive_walk(fd, ARCHIVE_ZIP, NULL, &visit, why);
    digester_free(h.digester);
    if (e)
        return e;
    if (h.leaves)
        return leaving_refuse(why);
    if (!h.found)
        return fail(why, ERR_BAD_REQUEST, "the archive has no executable named %.120s… in its root folder",
                    h.program);
    json_t *list = json_in(a, json_array());
    for (protocols = protocols ? protocols : "5.0"; *protocols; protocols += *protocols == ',') {
        size_t n = strcspn(protocols, ",");
        json_array_append_new(list, json_text_foreign(protocols, n));
        protocols += n;
    }
    if (!terraform_protocols_valid(list))
        return fail(why, ERR_BAD_REQUEST,
                    "'protocols' must be a comma-separated list of versions, such as 5.0,6.0");
    u->release.entry = json_text(a, json_pack("{s:O, s:s}", "protocols", list, "h1", h1_of(&h)));
    upload_name(u, file_name(a, u->package, u->release.version, u->release.variant), "application/zip");
    return OK;
}

/* --- modules --- */

struct sources {
    bool found, leaves;
};

static enum archive_step on_source(const struct archive_member *m, void *arg)
{
    static const char *const suffixes[] = { ".tf", ".tofu", ".tf.json", ".tofu.json" };
    size_t length = strlen(m->path);
    struct sources *sources = arg;

    sources->leaves = sources->leaves || leaves_folder(m->path);
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        size_t n = strlen(suffixes[i]);
        if (m->file && !strchr(m->path, '/') && length > n && strcmp(m->path + length - n, suffixes[i]) == 0)
            sources->found = true;
    }
    return ARCHIVE_SKIP;
}

static enum err module_inspect(struct upload *u, int fd, struct why *why)
{
    struct sources sources = { 0 };
    const struct archive_visit visit = { on_source, NULL, &sources };
    struct buf start;

    buf_init(&start, KIB(64));
    enum err e = look_until(fd, 2, &start, why);
    /* Clients unpack by the suffix. */
    bool zip = start.length > 1 && memcmp(start.data, "PK", 2) == 0;
    bool gzip = start.length > 1 && memcmp(start.data, "\x1f\x8b", 2) == 0;
    buf_free(&start);
    if (e)
        return e;
    if (!zip && !gzip)
        return fail(why, ERR_BAD_REQUEST, "a module must be a .tar.gz or .zip file");
    e = archive_walk(fd, zip ? ARCHIVE_ZIP : ARCHIVE_TAR, NULL, &visit, why);
    if (e)
        return e;
    if (sources.leaves)
        return leaving_refuse(why);
    if (!sources.found)
        return fail(why, ERR_BAD_REQUEST, "the archive has no .tf file in its root folder");
    u->release.entry = "{}";
    upload_name(u,
                arena_printf(&u->arena, "%s%s", file_name(&u->arena, u->package, u->release.version, NULL),
                             zip ? ".zip" : ".tar.gz"),
                zip ? "application/zip" : "application/gzip");
    return OK;
}

/* --- both --- */

enum err terraform_inspect(struct upload *u, int fd, struct why *why)
{
    struct terraform_path p;

    if (!terraform_path_parse(&u->arena, u->path, &p))
        return fail(why, ERR_BAD_REQUEST,
                    "upload a provider with PUT to providers/NAMESPACE/TYPE/VERSION/OS_ARCH (in lowercase), "
                    "and a module to modules/NAMESPACE/NAME/SYSTEM/VERSION");
    if (!semver_valid(p.version))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid version (semver 2.0.0)", p.version);
    u->package = p.package;
    u->release.version = p.version;
    return terraform_is_module(p.package) ? module_inspect(u, fd, why) : provider_inspect(u, fd, p.rest, why);
}
