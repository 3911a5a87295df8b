/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/spec.c: uploads, and the index of one gem, /info/NAME ("Compact Index API" in the guides of
 * RubyGems):
 *
 *     ---
 *     1.0.0-java demo:>= 1.0&< 3,rake:>= 0|checksum:SHA256,ruby:>= 3.0,created_at:2026-01-02T03:04:05Z
 *
 * Lines from upstream pass unchanged, because /versions has the digest of the whole text. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "src/formats/gem/gem.h"

/* --- uploads --- */

/* A gem is a tar with its description in metadata.gz, as YAML with tags for Ruby's classes. */
static enum err metadata_read(struct upload *u, int fd, json_t **ret, struct why *why)
{
    struct buf packed, text;

    buf_init(&packed, MIB(4));
    buf_init(&text, MIB(16));
    enum err e = archive_find(fd, ARCHIVE_TAR, NULL, archive_is_exactly, (void *)(uintptr_t) "metadata.gz",
                              &packed, why);
    if (e == ERR_NOT_FOUND)
        e = fail(why, ERR_BAD_REQUEST, "this is not a gem: it has no metadata.gz");
    if (!e)
        e = archive_unpack(packed.data, packed.length, &text, why);
    if (!e)
        e = yaml_to_json(text.data, text.length, ret, why);
    buf_free(&packed);
    buf_free(&text);
    if (!e)
        json_in(&u->arena, *ret);
    return e;
}

static enum archive_step data_find(const struct archive_member *m, void *arg)
{
    bool *found = arg;

    *found = *found || (m->file && strcmp(m->path, "data.tar.gz") == 0);
    return ARCHIVE_SKIP; /* only skipping a member shows that the file has all of it */
}

static enum err data_check(int fd, struct why *why)
{
    bool found = false;
    enum err e = archive_walk(fd, ARCHIVE_TAR, NULL, &(struct archive_visit){ data_find, NULL, &found }, why);

    return e || found ? e
                      : fail(why, ERR_BAD_REQUEST, "clients cannot install this gem: it has no data.tar.gz");
}

/* {"requirements": [[">=", {"version": "1.0"}], ...]} as ">= 1.0&< 3". NULL: it is no requirement. */
static const char *requirement_text(struct arena *a, const json_t *requirement)
{
    static const char *const operators[] = { "=", "!=", ">", "<", ">=", "<=", "~>" };
    const json_t *list = json_object_get(requirement, "requirements"), *one;
    struct strbuf text = strbuf_in(a);
    size_t i;

    json_array_foreach ((json_t *)list, i, one) {
        const char *operator= json_string_value(json_array_get(one, 0));
        const char *version = json_get_text(json_array_get(one, 1), "version");
        unsigned o = 0;
        while (operator&& o<7 && strcmp(operators[o], operator) != 0)
            o++;
        if (budget_spent() || !operator|| o == 7 || !gem_version_valid(version))
            return NULL;
        strbuf_printf(&text, "%s%s %s", text.length ? "&" : "", operator, version);
    }
    return text.length ? text.text : ">= 0";
}

/* RubyGems before 1.3.6 wrote a dependency's requirement only under another name. */
static void requirements_rename(const json_t *dependencies)
{
    json_t *one;
    size_t i;

    json_array_foreach (dependencies, i, one)
        if (!json_is_object(json_object_get(one, "requirement")))
            json_object_set(one, "requirement", json_object_get(one, "version_requirements"));
}

/* Only what is needed at run time. NULL: a dependency is not valid. */
static const char *dependencies_text(struct arena *a, const json_t *list)
{
    struct strbuf text = strbuf_in(a);
    const json_t *one;
    size_t i;

    json_array_foreach ((json_t *)list, i, one) {
        const char *requirement = requirement_text(a, json_object_get(one, "requirement"));
        if (!requirement || !gem_name_valid(json_get_text(one, "name")))
            return NULL;
        if (strcmp(json_get_text(one, "type"), ":development") != 0)
            strbuf_printf(&text, "%s%s:%s", text.length ? "," : "", json_get_text(one, "name"), requirement);
    }
    return text.text;
}

static const char *need_text(struct arena *a, const char *what, const char *requirement)
{
    return strcmp(requirement, ">= 0") == 0 ? "" : arena_printf(a, ",%s:%s", what, requirement);
}

static enum err spec_check(const struct gem_spec *s, struct why *why)
{
    if (!gem_name_valid(s->name))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid gem name; use letters, digits, '.', '_' and '-'", s->name);
    if (!gem_version_valid(s->version))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid gem version; use one such as 1.0.0 or 2.0.0.rc1", s->version);
    if (!gem_platform_valid(s->platform))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid platform", s->platform);
    return OK;
}

const char *gem_info_line(struct arena *a, const char *number, const struct gem_spec *s, const char *checksum,
                          int64_t released_ms)
{
    requirements_rename(s->dependencies);
    const char *dependencies = dependencies_text(a, s->dependencies);
    const char *ruby = requirement_text(a, s->needs_ruby), *gems = requirement_text(a, s->needs_rubygems);
    char time[32];

    if (!dependencies || !ruby || !gems)
        return NULL;
    const char *needs = arena_printf(a, "%s%s", need_text(a, "ruby", ruby), need_text(a, "rubygems", gems));
    if (!checksum)
        return arena_printf(a, "%s %s|%s", number, dependencies, needs + (*needs == ','));
    return arena_printf(a, "%s %s|checksum:%s%s,created_at:%s", number, dependencies, checksum, needs,
                        clock_rfc3339(released_ms, time));
}

enum err gem_inspect(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    json_t *metadata;
    struct buf packed;
    char sum[65];
    enum err e = metadata_read(u, fd, &metadata, why);

    if (e)
        return e;
    struct gem_spec s = { .name = json_get_text(metadata, "name"),
                          .version = json_get_text(json_object_get(metadata, "version"), "version"),
                          .platform = json_get_text(metadata, "platform"),
                          .summary = json_get_text(metadata, "summary"),
                          .authors = json_object_get(metadata, "authors"),
                          .dependencies = json_object_get(metadata, "dependencies"),
                          .needs_ruby = json_object_get(metadata, "required_ruby_version"),
                          .needs_rubygems = json_object_get(metadata, "required_rubygems_version") };
    s.platform = *s.platform ? s.platform : GEM_PLATFORM;
    if ((e = spec_check(&s, why)) || (e = data_check(fd, why)))
        return e;
    u->package = s.name;
    u->release.version = s.version;
    u->release.key = gem_version_key(a, s.version);
    u->release.variant = s.platform;
    u->release.summary = s.summary;
    hex_encode(u->digests->sha256, 32, sum);
    u->release.entry = gem_info_line(a, gem_number(a, s.version, s.platform), &s, sum, u->released_ms);
    if (!u->release.entry)
        return fail(why, ERR_BAD_REQUEST, "the gem has an invalid dependency");
    const char *file = arena_printf(a, "%s-%s", s.name, gem_number(a, s.version, s.platform));
    upload_name(u, arena_printf(a, "%s.gem", file), "application/octet-stream");
    buf_init(&packed, MIB(4));
    e = gem_marshal_spec(&s, &packed);
    if (!e)
        upload_add(u, arena_printf(a, "%s.gemspec.rz", file), "application/octet-stream",
                   arena_memdup(a, packed.data, packed.length), packed.length, true);
    buf_free(&packed);
    return e ? fail(why, ERR_BAD_REQUEST, "the gem's description is too large") : OK;
}

/* --- /info/NAME --- */

struct document gem_info_document(struct arena *a, const struct document_kind *kind, const char *name)
{
    return (struct document){ .kind = kind,
                              .path = arena_printf(a, ".index/info/%s", name),
                              .package = name,
                              .url_path = arena_printf(a, "info/%s", name) };
}

/* The value of "KEY:" in the part behind '|', or NULL if the key is missing. */
static const char *fact(struct arena *a, const char *line, const char *key)
{
    const char *at = strchr(line, '|');
    size_t n = strlen(key);

    while (at && strncmp(at + 1, key, n) != 0)
        at = strchr(at + 1, ',');
    return at ? arena_strndup(a, at + 1 + n, strcspn(at + 1 + n, ",")) : NULL;
}

static void line_parse(struct releases *ret, const char *name, const char *line)
{
    struct arena *a = ret->arena;
    const char *number = arena_strndup(a, line, strcspn(line, " ")), *dash = strchr(number, '-');
    const char *version = arena_strndup(a, number, strcspn(number, "-"));
    const char *sum = fact(a, line, "checksum:"), *time = fact(a, line, "created_at:");
    struct release r = { .version = version,
                         .key = gem_version_key(a, version),
                         .variant = dash ? dash + 1 : GEM_PLATFORM,
                         .released_ms = time ? rfc3339_ms(time) : 0,
                         .entry = line };
    struct release_file file = { .size = -1 };

    if (!gem_version_valid(version) || strchr(number, '/'))
        return;
    file.path = arena_printf(a, "%s/%s/%s-%s.gemspec.rz", name, version, name, number);
    struct release_file spec = file;
    if (sum && strlen(sum) == 64 && hex_decode(sum, 64, file.digests.sha256))
        file.digests.kinds = DIGEST_SHA256;
    file.path = arena_printf(a, "%s/%s/%s-%s.gem", name, version, name, number);
    release_add_file(&r, a, &file);
    release_add_file(&r, a, &spec);
    releases_add(ret, &r);
}

enum err gem_info_parse(const struct document_source *s, const struct document_request *q,
                        struct releases *ret, struct why *why)
{
    struct buf info;

    buf_init(&info, GEM_INFO_MOST);
    enum err e = gem_info_text(s, q->package, ret->arena, &info, why);
    char *text = arena_strdup(ret->arena, info.data ? info.data : ""), *end;
    buf_free(&info);
    if (e)
        return e;
    if (strncmp(text, "---\n", 4) != 0)
        return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid gem index for '%.100s'", s->repo,
                    q->package);
    for (char *line = text + 4; *line && !budget_spent(); line = end) {
        end = line + strcspn(line, "\n");
        if (*end)
            *end++ = 0;
        line_parse(ret, q->package, line);
    }
    releases_date(ret);
    return OK;
}

enum err gem_info_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                         struct document_answer *answer, struct why *why)
{
    (void)q, (void)why;
    (void)buf_puts(ret, "---\n");
    for (unsigned i = 0; i < all->count; i++)
        if (all->list[i].state != RELEASE_YANKED)
            (void)buf_printf(ret, "%s\n", all->list[i].entry);
    answer->content_type = "text/plain; charset=utf-8";
    return buf_err(ret);
}

/* --- /api/v1/versions/NAME.json --- */

/* The index separates the parts of a requirement with '&'. */
static const char *requirement_of(struct arena *a, const char *line, const char *key)
{
    const char *text = fact(a, line, key);

    return text ? text_replace(a, text, "&", ", ") : NULL;
}

static json_t *version_json(struct arena *a, const struct release *r)
{
    char time[32];

    return json_pack("{s:s, s:s, s:b, s:s?, s:s?, s:s?, s:s?}", "number", r->version, "platform", r->variant,
                     "prerelease", gem_version_is_early(r->version), "created_at",
                     r->released_ms > 0 ? clock_rfc3339(r->released_ms, time) : NULL, "ruby_version",
                     requirement_of(a, r->entry, "ruby:"), "rubygems_version",
                     requirement_of(a, r->entry, "rubygems:"), "sha", fact(a, r->entry, "checksum:"));
}

enum err gem_version_list_render(const struct document_request *q, const struct releases *all,
                                 struct buf *ret, struct document_answer *answer, struct why *why)
{
    json_t *versions = json_array();

    for (unsigned i = all->count; i-- > 0 && !budget_spent();)
        if (all->list[i].state != RELEASE_YANKED)
            json_array_append_new(versions, version_json(q->arena, &all->list[i]));
    return document_json(versions, ret, answer);
}
