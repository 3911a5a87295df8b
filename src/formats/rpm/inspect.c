/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/inspect.c: describes uploads. The entry of a release says where it is listed: the folder
 * with repodata, then the name of each index and the text for it, with RPM_SEPARATOR between them. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/reply.h"
#include "src/formats/rpm/rpm.h"

#define HEADERS_MOST MIB(130)
#define ENTRY_MOST MIB(16) /* for one index */
#define METADATA_MOST MIB(16)

/* The folder with repodata for an uploaded path: its first segments, as many as `depth` says. */
static enum err folder_of(struct upload *u, const char **ret, struct why *why)
{
    int depth = (int)repo_settings_read(u->config).depth;
    const char *end = u->path;

    for (int i = 0; i < depth; i++) {
        const char *slash = strchr(end, '/');
        if (!slash)
            return fail(
                why, ERR_BAD_REQUEST,
                "this repository's repodata depth is %d; upload into a folder at least that many levels deep",
                depth);
        end = slash + 1;
    }
    *ret = arena_strndup(&u->arena, u->path, (size_t)(end - u->path));
    return OK;
}

/* --- packages --- */

static bool is_word(const char *s, const char *more)
{
    size_t n = 0;

    while (s && (isalnum((unsigned char)s[n]) || (s[n] && strchr(more, s[n]))))
        n++;
    return n && !s[n] && *s != '.' && n <= 200;
}

static const char *text_of(struct arena *a, const struct rpm_header *h, unsigned tag)
{
    struct rpm_values v = rpm_find(h, tag);
    const char *text = rpm_next(&v);

    return text ? arena_strdup(a, text) : "";
}

static enum err identify(struct arena *a, struct rpm_package *p, struct why *why)
{
    enum { NAME = 1000, VERSION, RELEASE, EPOCH, ARCHITECTURE = 1022, SOURCE = 1044, IS_SOURCE = 1106 };
    const struct rpm_header *h = &p->headers.main;
    struct rpm_values epoch = rpm_find(h, EPOCH);

    p->name = text_of(a, h, NAME);
    p->version = text_of(a, h, VERSION);
    p->release = text_of(a, h, RELEASE);
    p->source_rpm = text_of(a, h, SOURCE);
    p->epoch = rpm_number(&epoch, 0);
    p->architecture =
        rpm_find(h, IS_SOURCE).count || !rpm_find(h, SOURCE).count ? "src" : text_of(a, h, ARCHITECTURE);
    if (!is_word(p->name, "._+~^-"))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid package name", p->name);
    if (!is_word(p->version, "._+~^") || !is_word(p->release, "._+~^"))
        return fail(why, ERR_BAD_REQUEST, "'%.80s-%.80s' is not a valid version and release", p->version,
                    p->release);
    if (!is_word(p->architecture, "_"))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid architecture", p->architecture);
    return OK;
}

static enum err entry_write(struct upload *u, const char *folder, const struct rpm_package *p,
                            struct why *why)
{
    static const char *const names[RPM_INDEXES] = { "primary", "filelists", "other" };
    struct buf texts[RPM_INDEXES], entry;

    for (unsigned i = 0; i < RPM_INDEXES; i++)
        buf_init(&texts[i], ENTRY_MOST);
    buf_init(&entry, RPM_INDEXES * ENTRY_MOST + KIB(4));
    enum err e = rpm_describe(&u->arena, p, texts, why);
    (void)buf_puts(&entry, folder);
    for (unsigned i = 0; i < RPM_INDEXES && !e; i++)
        (void)buf_printf(&entry, "%c%s%c%s", RPM_SEPARATOR, names[i], RPM_SEPARATOR, texts[i].data);
    if (!e)
        u->release.entry = arena_strdup(&u->arena, entry.data);
    for (unsigned i = 0; i < RPM_INDEXES; i++)
        buf_free(&texts[i]);
    buf_free(&entry);
    return e;
}

static const char *full_version(struct arena *a, const struct rpm_package *p)
{
    const char *epoch = p->epoch ? arena_printf(a, "%llu:", (unsigned long long)p->epoch) : "";

    return arena_printf(a, "%s%s-%s", epoch, p->version, p->release);
}

static enum err describe(struct upload *u, struct rpm_package *p, struct why *why)
{
    struct arena *a = &u->arena;
    const char *folder = "";
    char sha256[65];
    enum err e = identify(a, p, why);

    if (e || (e = folder_of(u, &folder, why)))
        return e;
    const char *version = full_version(a, p);
    const char *file = arena_printf(a, "%s-%s-%s.%s.rpm", p->name, p->version, p->release, p->architecture);
    hex_encode(u->digests->sha256, 32, sha256);
    p->path = arena_printf(a, "%s/%s/%s", p->name, version, file);
    p->sha256 = sha256;
    p->size = u->file_size;
    p->added_s = u->released_ms / 1000;
    if ((e = entry_write(u, folder, p, why)))
        return e;
    u->package = arena_printf(a, "%s%s", folder, p->name);
    u->release.version = version;
    u->source = rpm_source_package(a, p->source_rpm, p->name, version);
    u->release.variant = p->architecture;
    upload_name(u, file, "application/x-rpm");
    return OK;
}

/* The header with signatures has the size of everything behind it, unless the builder has left that out. */
static bool is_cut_off(const struct rpm_headers *h, int64_t file_size)
{
    enum { LONG_SIZE = 270, SIZE = 1000 };
    struct rpm_values size = rpm_find(&h->signature, LONG_SIZE);

    if (!size.count)
        size = rpm_find(&h->signature, SIZE);
    return rpm_number(&size, 0) > (uint64_t)file_size - h->begin;
}

/* Initializes `head`, into which the headers point. */
static enum err headers_load(int fd, struct buf *head, struct rpm_headers *ret, struct why *why)
{
    size_t need = 0;
    bool complete;
    enum err e;

    buf_init(head, HEADERS_MOST);
    do {
        e = look_until(fd, need, head, why);
        complete = head->length >= need;
        if (!e)
            e = rpm_headers_read(head->data, head->length, ret, &need, why);
    } while (e == ERR_AGAIN && complete);
    return e == ERR_AGAIN ? fail(why, ERR_BAD_REQUEST, "invalid rpm package: its headers are incomplete") : e;
}

const char *rpm_file_source(struct arena *a, int fd)
{
    struct rpm_package p = { 0 };
    struct buf head;
    struct why ignored;
    bool is_valid = headers_load(fd, &head, &p.headers, &ignored) == OK && identify(a, &p, &ignored) == OK;

    buf_free(&head);
    return is_valid ? rpm_source_package(a, p.source_rpm, p.name, full_version(a, &p)) : NULL;
}

static enum err package_inspect(struct upload *u, int fd, struct why *why)
{
    struct rpm_package p = { 0 };
    struct buf head;
    enum err e = headers_load(fd, &head, &p.headers, why);

    if (!e && is_cut_off(&p.headers, u->file_size))
        e = fail(why, ERR_BAD_REQUEST, "the package is truncated: it is shorter than its header declares");
    if (!e)
        e = describe(u, &p, why);
    buf_free(&head);
    return e;
}

const struct publish rpm_publish = {
    .body = PUBLISH_FILE,
    .file_limit = -1,
    .inspect = package_inspect,
    .fail = reply_fail,
};

/* --- metadata that people write, and createrepo_c only copies --- */

static const struct metadata {
    const char *file, *index, *root;
} metadata[] = {
    { "comps.xml", "group", "comps" },
    { "updateinfo.xml", "updateinfo", "updates" },
    { "modules.yaml", "modules", NULL },
};

static const struct metadata *metadata_of(const char *path)
{
    const char *file = path_file_name(path);

    for (unsigned i = 0; i < sizeof metadata / sizeof *metadata; i++)
        if (strcmp(file, metadata[i].file) == 0)
            return &metadata[i];
    return NULL;
}

bool rpm_is_metadata(const char *path)
{
    return metadata_of(path) != NULL;
}

/* Clients that can't read one of these files refuse the whole repository. */
static enum err metadata_check(const struct metadata *m, const struct part *text, struct why *why)
{
    json_t *first = NULL;
    enum err e =
        m->root ? rpm_xml_check(text->data, m->root, why) : yaml_to_json(text->data, text->size, &first, why);
    const char *kind = json_string_value(json_object_get(first, "document"));

    if (!e && !m->root && !(kind && strncmp(kind, "modulemd", 8) == 0))
        e = fail(why, ERR_BAD_REQUEST, "this is not a valid %s", m->file);
    if (!e && strchr(text->data, RPM_SEPARATOR))
        e = fail(why, ERR_BAD_REQUEST, "%s contains control characters", m->file);
    json_decref(first);
    return e;
}

static enum err metadata_inspect(struct upload *u, int fd, struct why *why)
{
    const struct metadata *m = metadata_of(u->path);
    struct arena *a = &u->arena;
    const char *folder = "";
    enum err e = metadata_check(m, u->parts, why);

    (void)fd;
    if (e || (e = folder_of(u, &folder, why)))
        return e;
    u->package = arena_printf(a, "%s%s", folder, m->file);
    u->document = releases_path(a, u->package);
    u->release.version = "current";
    u->release.entry =
        arena_printf(a, "%s%c%s%c%s", folder, RPM_SEPARATOR, m->index, RPM_SEPARATOR, u->parts->data);
    struct upload_file file = { .path = u->package,
                                .content_type = m->root ? "application/xml" : "application/yaml",
                                .data = u->parts->data,
                                .size = u->parts->size,
                                .rule = FILE_REPLACE };
    upload_put(u, &file);
    release_add_file(&u->release, a, &(struct release_file){ .path = file.path, .size = (int64_t)file.size });
    return OK;
}

const struct publish rpm_metadata = {
    .body = PUBLISH_TEXT,
    .text_limit = METADATA_MOST,
    .inspect = metadata_inspect,
    .document = &releases_replaced,
    .fail = reply_fail,
};
