/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/classic.c: upstreams without a compact index, as `gem generate_index` makes them. Their
 * lists and specifications are translated, so that proxies and groups offer one kind of index:
 *
 *     specs.4.8.gz, and prerelease_specs.4.8.gz as its last part      → the lines of /versions
 *     quick/Marshal.4.8/NAME-VERSION.gemspec.rz, as parts of a list   → the lines of /info/NAME
 *
 * The registry gets here through document_kind.instead, when upstream lacks a file:
 *
 *     /info/NAME → /versions (if that exists, upstream just lacks the gem) → specs.4.8.gz */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "pantera/packages/undated.h"
#include "src/formats/gem/gem.h"

enum { VERSIONS_MAX = DOCUMENT_PARTS - 1 }; /* of one gem in one list; the last ones count */
/* Positions in the fields of a specification (marshal.c). */
enum { FIELD_NEEDS_RUBY = 6, FIELD_NEEDS_RUBYGEMS = 7, FIELD_DEPENDENCIES = 9 };

/* --- lists --- */

struct listed {
    const char *name, *number; /* see gem_number */
};
struct list {
    struct listed *gems;
    unsigned count;
};

/* An entry is [NAME, VERSION, PLATFORM]. An entry of another form is left out. */
static void entry_add(struct list *ret, const json_t *entry, const char *wanted, struct arena *a)
{
    const char *name = json_string_value(json_array_get(entry, 0));
    const char *version = json_string_value(json_object_get(json_array_get(entry, 1), "version"));
    const char *platform = json_string_value(json_array_get(entry, 2));

    platform = platform && *platform ? platform : GEM_PLATFORM;
    if (!name || !version || (wanted && strcmp(name, wanted) != 0) || !gem_name_valid(name) ||
        !gem_version_valid(version) || !gem_platform_valid(platform))
        return;
    ret->gems = arena_grow(a, ret->gems, ret->count, sizeof *ret->gems);
    ret->gems[ret->count++] =
        (struct listed){ arena_strdup(a, name), gem_number(a, arena_strdup(a, version), platform) };
}

/* `wanted`: only the versions of this gem, as many as can be parts; NULL: all gems. */
static enum err list_read(const struct document_source *s, const char *wanted, struct arena *a,
                          struct list *ret, struct why *why)
{
    struct buf text;
    json_t *entry;
    size_t i;

    buf_init(&text, GEM_LIST_MOST);
    json_t *entries =
        archive_unpack(s->data, s->size, &text, why) ? NULL : gem_unmarshal(text.data, text.length);
    bool readable = json_is_array(entries);
    buf_free(&text);
    *ret = (struct list){ 0 };
    json_array_foreach (entries, i, entry)
        if (!budget_spent())
            entry_add(ret, entry, wanted, a);
    json_decref(entries);
    if (wanted && ret->count > VERSIONS_MAX)
        *ret = (struct list){ ret->gems + ret->count - VERSIONS_MAX, VERSIONS_MAX };
    return readable
               ? OK
               : fail(why, ERR_UPSTREAM,
                      "'%.60s' has no compact index, and its specs.4.8.gz is not a list of gems", s->repo);
}

/* The list of pre-releases that belongs to the main list, or NULL. */
static const struct document_source *prerelease_list(const struct document_source *s)
{
    const struct document_source *last = s->part_count ? &s->parts[s->part_count - 1] : NULL;

    return gem_is_classic(s) && last && last->size ? last : NULL;
}

/* --- documents --- */

static unsigned specification_parts(const struct document_source *s, const struct document *d,
                                    struct arena *a, struct document *ret, unsigned room)
{
    static const struct document_kind kind = { .name = "gem-specification", .limit = MIB(4) };
    DOCUMENT_NAMED(kind);
    struct list list;
    unsigned count = 0;
    struct why why;

    if (!d->package || list_read(s, d->package, a, &list, &why))
        return 0;
    for (; count < list.count && count < room; count++) {
        const char *file = arena_printf(a, "%s-%s.gemspec.rz", d->package, list.gems[count].number);
        ret[count] = (struct document){ .kind = &kind,
                                        .path = arena_printf(a, ".index/quick/%s", file),
                                        .url_path = arena_printf(a, "quick/Marshal.4.8/%s", file),
                                        .optional = true,
                                        .forever = true };
    }
    return count;
}

static unsigned main_list_parts(const struct document_source *s, const struct document *d, struct arena *a,
                                struct document *ret, unsigned room)
{
    static const struct document_kind early = { .name = "gem-classic-early",
                                                .limit = GEM_LIST_MOST,
                                                .parts = specification_parts };
    DOCUMENT_NAMED(early);
    unsigned count = specification_parts(s, d, a, ret, room - 1);

    ret[count] = (struct document){ .kind = &early,
                                    .path = ".index/prerelease_specs.4.8.gz",
                                    .url_path = "prerelease_specs.4.8.gz",
                                    .package = d->package,
                                    .optional = true };
    return count + 1;
}

/* The list's own kind has no `parse`, because validation would then expect JSON. */
static unsigned list_undated(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document_date *ret, unsigned room)
{
    static const struct document_kind as_info = { .parse = gem_info_parse };
    const struct document info = gem_info_document(a, &as_info, d->package);

    return package_undated(s, &info, a, ret, room);
}

static const struct document_kind list_for_gem = {
    .name = "gem-classic",
    .limit = GEM_LIST_MOST,
    .parts = main_list_parts,
    .undated = list_undated,
    .locate_undated = gem_locate_undated,
};
static const struct document_kind list_for_all = {
    .name = "gem-classic-all", .limit = GEM_LIST_MOST, .catalog = true, .parts = main_list_parts
};

bool gem_is_classic(const struct document_source *s)
{
    return s->kind == &list_for_gem || s->kind == &list_for_all;
}

bool gem_versions_instead(const struct document *d, struct arena *a, struct document *ret)
{
    (void)a;
    *ret = (struct document){ .kind = d->package ? &list_for_gem : &list_for_all,
                              .path = ".index/specs.4.8.gz",
                              .url_path = "specs.4.8.gz",
                              .package = d->package };
    return true;
}

/* An upstream that has /versions has a compact index, and so it lacks the gem. */
static const struct document_kind compact_proof = {
    .name = "gem-compact-proof", .limit = GEM_LIST_MOST, .resumed = true, .instead = gem_versions_instead
};

bool gem_info_instead(const struct document *d, struct arena *a, struct document *ret)
{
    (void)a;
    *ret = (struct document){
        .kind = &compact_proof, .path = ".index/versions", .url_path = "versions", .package = d->package
    };
    return true;
}

/* --- translating --- */

enum err gem_classic_versions(const struct document_source *s, struct arena *a, struct buf *ret,
                              struct why *why)
{
    struct list list;
    enum err e = list_read(s, NULL, a, &list, why);

    /* No index has this digest, so Bundler always asks whether /info/NAME has changed. */
    for (unsigned i = 0; i < list.count; i++)
        (void)buf_printf(ret, "%s %s %032d\n", list.gems[i].name, list.gems[i].number, 0);
    return e || !prerelease_list(s) ? e : gem_classic_versions(prerelease_list(s), a, ret, why);
}

/* A version whose specification is missing or damaged is left out, because clients could not install it. */
static void info_line_add(const struct document_source *part, const char *number, struct arena *a,
                          struct buf *ret)
{
    struct buf data;

    buf_init(&data, MIB(4));
    json_t *fields =
        zlib_unpack(part->data, part->size, &data) ? gem_unmarshal(data.data, data.length) : NULL;
    const struct gem_spec spec = { .dependencies = json_array_get(fields, FIELD_DEPENDENCIES),
                                   .needs_ruby = json_array_get(fields, FIELD_NEEDS_RUBY),
                                   .needs_rubygems = json_array_get(fields, FIELD_NEEDS_RUBYGEMS) };
    const char *line = json_is_array(spec.dependencies) ? gem_info_line(a, number, &spec, NULL, 0) : NULL;

    if (line)
        (void)buf_printf(ret, "%s\n", line);
    json_decref(fields);
    buf_free(&data);
}

static enum err info_lines_add(const struct document_source *s, const char *package, struct arena *a,
                               struct buf *ret, struct why *why)
{
    struct list list;
    enum err e = list_read(s, package, a, &list, why);

    for (unsigned i = 0; i < list.count && i < s->part_count && !budget_spent(); i++)
        info_line_add(&s->parts[i], list.gems[i].number, a, ret);
    return e || !prerelease_list(s) ? e : info_lines_add(prerelease_list(s), package, a, ret, why);
}

enum err gem_info_text(const struct document_source *s, const char *package, struct arena *a, struct buf *ret,
                       struct why *why)
{
    if (s->kind != &compact_proof && !gem_is_classic(s))
        return buf_add(ret, s->data, s->size);
    (void)buf_puts(ret, "---\n");
    enum err e = gem_is_classic(s) ? info_lines_add(s, package, a, ret, why) : OK;
    return e ? e : buf_err(ret);
}

/* --- files --- */

static bool has_file(const struct document_source *s, const struct file_want *want, struct arena *a)
{
    const char *file = path_file_name(want->path), *gem = text_without_suffix(a, file, ".gem");
    const char *stem = gem ? gem : text_without_suffix(a, file, ".gemspec.rz");
    struct list list;
    struct why why;

    (void)list_read(s, want->package, a, &list, &why);
    for (unsigned i = 0; i < list.count; i++)
        if (strcmp(stem, arena_printf(a, "%s-%s", want->package, list.gems[i].number)) == 0)
            return true;
    return prerelease_list(s) && has_file(prerelease_list(s), want, a);
}

/* A lock file needs no specification, so the list alone decides. It has neither digests nor dates. */
enum err gem_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                    struct file_facts *ret, struct why *why)
{
    return gem_is_classic(index) && has_file(index, want, a) ? OK : package_locate(index, want, a, ret, why);
}

enum err gem_locate_undated(const struct document_source *index, const struct file_want *want,
                            struct arena *a, struct file_facts *ret, struct why *why)
{
    const char *file = percent_encode(a, path_file_name(want->path), false);

    ret->url = arena_printf(a, "%s/%s", gem_is_classic(index) ? "gems" : "../gems", file);
    return OK;
}
