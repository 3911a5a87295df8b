/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the readme, the dependencies, the licence and the links from a package's file. The file is the same
 * in hosted repositories and in proxies, whereas their indexes differ. Nothing here validates: a page shows
 * what can be read. */
#include <fnmatch.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/parse/charset.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "pantera/format.h"
#include "pantera/parse/toml.h"
#include "pantera/sandbox.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/inventory/readers.h"

enum { DEPENDENCIES_MOST = 1000 };

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

void contents_depend(struct package_contents *c, const char *name, const char *versions)
{
    versions = versions ? versions : "";
    if (name && *name && c->declared)
        json_array_append_new(c->declared,
                              json_pack("[s, o]", name, json_text_foreign(versions, strlen(versions))));
    if (name && *name && json_object_size(c->dependencies) < DEPENDENCIES_MOST)
        json_object_set_new(c->dependencies, name, json_text_foreign(versions, strlen(versions)));
}

void contents_manage(struct package_contents *c, const char *name, const char *versions)
{
    if (json_object_size(c->managed) < DEPENDENCIES_MOST)
        json_object_set_new(c->managed, name, json_text_foreign(versions, strlen(versions)));
}

/* "name (>= 1)", "name>=1", "name v1" */
void contents_depend_line(struct package_contents *c, const char *line)
{
    line += strspn(line, " \t");
    size_t n = strcspn(line, " \t(<>=!~;[:");
    contents_depend(c, arena_strndup(&c->arena, line, n), line + n + strspn(line + n, " \t"));
}

/* {name: versions}, {name: {version, package?}}, [{name, version}] or ["name versions"]. Takes `manifest`. */
static void manifest_read(struct package_contents *c, json_t *manifest, const char *key)
{
    json_t *all = json_object_get(manifest, key), *item;
    const char *name;
    size_t i;

    json_object_foreach (all, name, item)
        contents_depend(c, text_of(item, "package") ? text_of(item, "package") : name,
                        json_is_string(item) ? json_string_value(item) : text_of(item, "version"));
    json_array_foreach (all, i, item)
        if (json_is_string(item))
            contents_depend_line(c, json_string_value(item));
        else
            contents_depend(c, text_of(item, "name"), text_of(item, "version"));
    contents_facts(c, manifest);
    json_decref(manifest);
}

/* --- manifests, by their syntax. `key` says where the dependencies are; `text` may be changed --- */

void contents_from_json(struct package_contents *c, char *text, const char *key)
{
    manifest_read(c, json_read_foreign(text, strlen(text), 0, NULL), key);
}

void contents_from_toml(struct package_contents *c, char *text, const char *key)
{
    json_t *manifest;

    if (toml_to_json(text, strlen(text), &manifest, &(struct why){ "" }) == OK)
        manifest_read(c, manifest, key);
}

void contents_from_yaml(struct package_contents *c, char *text, const char *key)
{
    json_t *manifest;

    if (yaml_to_json(text, strlen(text), &manifest, &(struct why){ "" }) == OK)
        manifest_read(c, manifest, key);
}

/* The next line without its end; NULL after the last one. */
char *contents_line(char **text)
{
    char *line = strsep(text, "\n");

    if (line)
        line[strcspn(line, "\r")] = 0;
    return line;
}

/* --- files --- */

/* The next row after `s` (NULL: the first) that reads the file `path`, or NULL. */
static const struct contents_source *source_next(const char *format, const char *path,
                                                 const struct contents_source *s)
{
    const struct format_clients *c = format_clients(format);
    const struct contents_source *end = c->contents + sizeof c->contents / sizeof *c->contents;

    for (s = s ? s + 1 : c->contents; s < end && s->file; s++)
        if (fnmatch(s->file, path, 0) == 0)
            return s;
    return NULL;
}

bool format_has_contents(const char *format, const char *path)
{
    return source_next(format, path, NULL) != NULL;
}

/* `arg`: a struct contents_member. */
static bool is_named(const char *path, void *arg)
{
    return *basename(path) && fnmatch(((const struct contents_member *)arg)->pattern, basename(path), 0) == 0;
}

/* The readme in the uppermost folder counts, and there the first of these names. 0: `path` is no readme. */
static size_t readme_rank(const char *path)
{
    static const char *const names[] = { "README.md", "README.markdown", "README.mdown", "README.mkd",
                                         "README",    "README.txt",      "README.rst",   "README.rdoc" };
    const size_t count = sizeof names / sizeof *names;

    for (size_t i = 0; i < count; i++)
        if (strcasecmp(basename(path), names[i]) == 0)
            return slashes(path) * count + i + 1;
    return 0;
}

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    struct package_contents *c = arg;
    bool is_manifest = is_named(m->path, &c->manifest);
    struct contents_member *wanted = is_manifest ? &c->manifest : &c->readme;
    size_t rank = is_manifest ? strlen(m->path) + 1 - (wanted->joined ? strlen(basename(m->path)) : 0)
                              : readme_rank(m->path);

    if (!m->file || !rank)
        return ARCHIVE_SKIP;
    if (wanted->joined && wanted->rank == rank)
        (void)buf_puts(&wanted->text, "\n");
    else if (wanted->rank && wanted->rank <= rank)
        return ARCHIVE_SKIP;
    else
        buf_clear(&wanted->text);
    wanted->rank = rank;
    if (!is_manifest)
        c->readme_is_rst = strcasecmp(basename(m->path), "README.rst") == 0;
    c->reading = wanted;
    return ARCHIVE_READ;
}

/* A text that is too long is cut. */
static enum err on_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                        struct why *why)
{
    if (data)
        (void)buf_add(&((struct package_contents *)arg)->reading->text, data, size);
    return OK;
}

static enum err members_read(struct package_contents *c, const struct contents_source *s, int fd)
{
    enum { ANY = ARCHIVE_TAR | ARCHIVE_ZIP | ARCHIVE_AR };
    struct why why;

    if (!s->manifest) {
        char *text = arena_alloc(&c->arena, CONTENTS_TEXT_MOST);
        ssize_t size = pread(fd, text, CONTENTS_TEXT_MOST - 1, 0);
        return size > 0 ? buf_add(&c->manifest.text, text, (size_t)size) : ERR_IO;
    }
    const struct archive_visit visit = { on_member, on_data, c };
    if (!s->inner)
        return archive_walk(fd, ANY, NULL, &visit, &why);
    const struct archive_place outer = { ANY, is_named, &(struct contents_member){ .pattern = s->inner } };
    if (!s->read)
        return archive_walk_inside(fd, &outer, ARCHIVE_TAR, &visit, &why);
    return archive_find_inside(fd, &outer, &(struct archive_place){ ARCHIVE_TAR, is_named, &c->manifest },
                               &c->manifest.text, &why);
}

/* A name as its repository spells it. Only a colon is kept, because people write GROUP:ARTIFACT. */
static json_t *dependencies_list(struct package_contents *c, const char *format)
{
    json_t *list = json_array(), *versions;
    const char *name;

    json_object_foreach (c->dependencies, name, versions)
        json_array_append_new(list, json_pack("{s:s, s:O}", "name",
                                              strchr(name, ':') ? name : package_key(&c->arena, format, name),
                                              "versions", versions));
    json_object_foreach (c->managed, name, versions)
        if (!json_object_get(c->dependencies, name))
            json_array_append_new(
                list, json_pack("{s:s, s:O, s:b}", "name", name, "versions", versions, "is_managed", true));
    return list;
}

static void facts_move(struct package_contents *c, json_t *result)
{
    static const char *const texts[] = { "summary", "keywords", "license" };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        json_object_set(result, texts[i], json_object_get(c->facts, texts[i]));
        json_object_del(c->facts, texts[i]);
    }
    if (json_object_size(c->facts))
        json_object_set(result, "links", c->facts);
}

static json_t *contents_read(const char *format, const char *path, int fd, json_t *declared,
                             bool wants_parents)
{
    struct package_contents c = { .declared = declared, .wants_parents = wants_parents, .fd = fd };
    json_t *result = json_object();
    bool has_manifest = false;

    arena_init(&c.arena);
    buf_init(&c.manifest.text, CONTENTS_TEXT_MOST);
    buf_init(&c.readme.text, CONTENTS_TEXT_MOST);
    c.dependencies = json_in(&c.arena, json_object());
    c.managed = json_in(&c.arena, json_object());
    c.facts = json_in(&c.arena, json_object());
    for (const struct contents_source *s = NULL; (s = source_next(format, path, s));) {
        buf_clear(&c.manifest.text);
        c.manifest = (struct contents_member){ s->manifest, 0, s->joined, c.manifest.text };
        if (members_read(&c, s, fd) != OK || !c.manifest.text.length)
            continue;
        s->read(&c, arena_strndup(&c.arena, c.manifest.text.data, c.manifest.text.length), s->key);
        has_manifest = true;
    }
    if (has_manifest)
        json_object_set_new(result, "dependencies", dependencies_list(&c, format));
    if (c.source && declared)
        json_object_set_new(result, "source", json_string(c.source));
    facts_move(&c, result);
    struct strbuf readme = charset_decode_text(&c.arena, c.readme.text.data, c.readme.text.length);
    if (readme.length)
        json_object_set_new(result, "readme", json_text_foreign(readme.text, readme.length));
    if (readme.length && c.readme_is_rst)
        json_object_set_new(result, "readme_type", json_string("rst"));
    buf_free(&c.manifest.text);
    buf_free(&c.readme.text);
    arena_release(&c.arena);
    return result;
}

/* --- in the sandbox --- */

json_t *contents_declared(struct file_inventory *v)
{
    json_t *declared = json_in(v->arena, json_array());
    const json_t *contents = json_in(v->arena, contents_read(v->format, v->path, v->fd, declared, false));

    v->source = json_string_at(contents, "source");
    return json_object_get(contents, "dependencies") ? declared : NULL;
}

struct opening {
    const char *format, *path;
    int fd;
    size_t size;
    struct arena *arena;
    bool wants_all_needs;
    json_t *contents; /* the arena's */
};

static void opening_arguments(struct parcel *p, void *call)
{
    struct opening *o = call;

    o->arena = parcel_arena(p);
    parcel_text(p, &o->format);
    parcel_text(p, &o->path);
    PARCEL_NUMBER(p, o->size);
    PARCEL_NUMBER(p, o->wants_all_needs);
    parcel_file(p, &o->fd);
}

static enum err opening_run(void *call, struct why *why)
{
    struct opening *o = call;

    budget_begin(o->size);
    json_t *declared = o->wants_all_needs ? json_in(o->arena, json_array()) : NULL;
    o->contents = json_in(o->arena, contents_read(o->format, o->path, o->fd, declared, o->wants_all_needs));
    return budget_end(OK, "the package", why);
}

static void opening_results(struct parcel *p, void *call, enum err e)
{
    static const char *const members[] = { "readme",   "readme_type", "dependencies", "summary",
                                           "keywords", "license",     "links",        "source" };
    struct opening *o = call;
    size_t known = 0;

    if (e)
        return;
    parcel_json(p, &o->contents);
    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        known += json_object_get(o->contents, members[i]) != NULL;
    parcel_require(p, json_is_object(o->contents) && json_object_size(o->contents) == known);
}

static const struct sandbox_job contents_job = {
    .name = "contents",
    .call_size = sizeof(struct opening),
    .result_most = MIB(64),
    .arguments = opening_arguments,
    .run = opening_run,
    .results = opening_results,
};

static json_t *contents_open(const char *format, const char *repo, const char *path, int fd,
                             bool wants_all_needs)
{
    struct arena a;
    struct stat st;
    struct opening o = { format,          path, fd, fstat(fd, &st) == 0 ? (size_t)st.st_size : 0, &a,
                         wants_all_needs, NULL };
    const struct sandbox_order order = {
        .repo = repo, .file = path, .arena = &a, .input_bytes = o.size, .blame = ERR_BAD_REQUEST
    };

    arena_init(&a);
    enum err e = sandbox_run(&contents_job, &o, &order, &(struct why){ "" });
    json_t *contents = e ? NULL : json_incref(o.contents);
    arena_release(&a);
    /* The page of an unreadable file still shows the index's facts. */
    return e && e != ERR_UNAVAILABLE ? json_object() : contents;
}

json_t *format_contents(const char *format, const char *repo, const char *path, int fd)
{
    return contents_open(format, repo, path, fd, false);
}

json_t *format_needs_read(const char *format, const char *repo, const char *path, int fd)
{
    json_t *contents = contents_open(format, repo, path, fd, true);
    json_t *needs = json_incref(json_object_get(contents, "dependencies"));

    json_decref(contents);
    return needs;
}
