/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/project.c: changes to a project's document. */
#include "src/formats/pypi/project.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/folded.h"
#include "src/formats/pypi/page.h"
#include "src/formats/pypi/pypi.h"

const char *project_status(const json_t *project, const char **ret_reason)
{
    const json_t *object = json_object_get(project, "project-status");
    const char *status = json_string_value(json_object_get(object, "status"));

    if (ret_reason)
        *ret_reason = json_string_value(json_object_get(object, "reason"));
    return status && strcmp(status, "active") != 0 ? status : NULL;
}

json_t *project_parse(const char *data, size_t size)
{
    json_t *project = data ? folded_read(data, size) : json_pack("{s:s, s:[]}", "name", "", "files");

    folded_open_member(project, "files");
    folded_open_member(project, "releases");
    folded_open_member(project, "project-status");
    return project;
}

/* Writes nothing if the project has neither files nor a status: the document is then deleted. */
static enum err project_write(json_t *project, struct buf *ret, struct why *why)
{
    if (!json_array_size(json_object_get(project, "files")) && !project_status(project, NULL))
        return OK;
    if (folded_write(ret, project, 0))
        return fail(why, ERR_TOO_BIG, "the project's file metadata exceeds %zu MiB", PROJECT_BYTES >> 20);
    return OK;
}

typedef enum err edit_fn(json_t *project, struct upload *u, struct why *why);

/* Reads the document, changes it with `edit` and writes it. */
static enum err change(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why,
                       edit_fn *edit)
{
    json_t *project = project_parse(data, size);
    enum err e;

    if (!json_is_array(json_object_get(project, "files")))
        e = fail(why, ERR_INTERNAL, "cannot read the metadata file '%.100s'", u->document);
    else if (!(e = edit(project, u, why)))
        e = project_write(project, ret, why);
    json_decref(project);
    return e;
}

/* --- adding a file --- */

static json_t *hex_of(const void *data, size_t size)
{
    char hex[129];

    hex_encode(data, size, hex);
    return json_string(hex);
}

static json_t *file_entry(const struct upload *u, const struct project_file *f)
{
    char time[32];
    json_t *entry = json_pack(
        "{s:s, s:s, s:{s:o, s:o, s:o}, s:I, s:s, s:s*}", "filename", f->facts.file_name, "version",
        f->facts.version.text, "hashes", "sha256", hex_of(u->digests->sha256, 32), "md5",
        hex_of(u->digests->md5, 16), "blake2b_256", hex_of(f->blake2, 32), "size", (json_int_t)u->file_size,
        "upload-time", clock_rfc3339(u->released_ms, time), "requires-python", f->facts.requires_python);

    if (f->has_metadata)
        json_object_set_new(entry, "core-metadata",
                            json_pack("{s:o}", "sha256", hex_of(f->metadata_sha256, 32)));
    if (f->provenance)
        json_object_set_new(entry, "provenance", json_true());
    return entry;
}

/* Stores the metadata that /pypi/<name>/json shows for a version. The last uploaded file wins. */
static void release_put(json_t *project, const struct project_file *f)
{
    static const char *const kept[] = { "summary",          "keywords",           "home_page",
                                        "author",           "author_email",       "maintainer",
                                        "maintainer_email", "license_expression", "requires_python",
                                        "requires_dist",    "provides_extra",     "project_urls",
                                        "classifiers" };
    json_t *all = json_object_get(project, "releases"), *one = json_object(), *value;

    if (!all)
        json_object_set_new(project, "releases", all = json_object());
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
        if ((value = json_object_get(f->fields, kept[i])))
            json_object_set(one, kept[i], value);
    json_object_set_new(all, f->facts.version.text, one);
}

static bool is_same(const json_t *entry, struct upload *u)
{
    const json_t *hashes = json_in(&u->arena, folded_get(entry, "hashes"));
    char hex[65];

    hex_encode(u->digests->sha256, 32, hex);
    return strcmp(folded_get_text(&u->arena, hashes, "sha256"), hex) == 0;
}

static enum err add(json_t *project, struct upload *u, struct why *why)
{
    const struct project_file *f = u->format;
    json_t *files = json_object_get(project, "files"), *entry, *yanked = NULL;
    const char *status = project_status(project, NULL);
    size_t i;

    json_array_foreach (files, i, entry) {
        if (strcmp(folded_get_text(&u->arena, entry, "filename"), f->facts.file_name) == 0)
            return is_same(entry, u) ? ERR_AGAIN : ERR_CONFLICT;
        if (strcmp(folded_get_text(&u->arena, entry, "version"), f->facts.version.text) == 0 &&
            folded_has(entry, "yanked"))
            yanked = json_in(&u->arena, folded_get(entry, "yanked"));
    }
    /* PEP 792: such projects accept no uploads. An importer's permissions are not the reason. */
    if (status && (strcmp(status, "archived") == 0 || strcmp(status, "quarantined") == 0))
        return fail(why, u->imported ? ERR_CONFLICT : ERR_FORBIDDEN,
                    "Project '%.100s' is %s and does not accept uploads", f->facts.name, status);
    if (!*json_get_text(project, "name"))
        json_object_set_new(project, "name", json_string(f->facts.name));
    entry = file_entry(u, f);
    if (yanked) /* a version is yanked as a whole, also its later files */
        json_object_set(entry, "yanked", yanked);
    json_array_append_new(files, entry);
    release_put(project, f);
    return OK;
}

static enum err upload_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    return change(u, data, size, ret, why, add);
}

static const char *upload_tail_key(struct upload *u)
{
    const struct project_file *f = u->format;

    return f->facts.version.text;
}

const struct package_document project_upload = { "application/json", PROJECT_BYTES, upload_change,
                                                 &project_tail, upload_tail_key };

/* --- as releases: each file is one, with its name as the variant --- */

static void files_name(struct releases *all, struct release *r)
{
    struct arena *a = all->arena;
    const struct release_file files[] = {
        { .path = arena_printf(a, "%s/%s/%s", all->package, r->version, r->variant) },
        { .path = pypi_metadata_path(a, all->package, r->variant),
          .may_miss = !folded_has(r->record, "core-metadata") },
        { .path = pypi_provenance_path(a, all->package, r->variant),
          .may_miss = !folded_has(r->record, "provenance") },
    };

    r->files = arena_memdup(a, files, sizeof files);
    r->file_count = sizeof files / sizeof *files;
}

static void state_read(struct arena *a, struct release *r)
{
    json_t *file = folded_has(r->record, "yanked") ? folded_open(r->record) : NULL;
    const char *reason = NULL;

    if (file && page_yanked(file, &reason))
        r->state = RELEASE_YANKED;
    r->reason = arena_strdup_or_null(a, reason);
    json_decref(file);
}

enum err project_releases_read(struct releases *all, const char *data, size_t size, struct why *why)
{
    struct arena *a = all->arena;
    json_t *project = json_in(a, project_parse(data, size)), *file;
    json_t *firsts = json_in(a, json_object());
    const json_t *newest_facts = NULL;
    size_t i;

    if (!all->proxied && !json_is_array(json_object_get(project, "files"))) /* upstream's page can be HTML */
        return fail(why, ERR_INTERNAL, "the stored project metadata is damaged");
    all->document = project;
    json_array_foreach (json_object_get(project, "files"), i, file) {
        struct release r = { .version = folded_get_text(a, file, "version"),
                             .variant = folded_get_text(a, file, "filename"),
                             .record = file,
                             .shared = project };
        if (!*r.version) /* upstream's pages name no versions */
            continue;
        if (!json_object_get(firsts, r.version)) { /* a version is as old as its first file */
            int64_t released_ms = rfc3339_ms(folded_get_text(a, file, "upload-time"));
            newest_facts = json_object_get(json_object_get(project, "releases"), r.version);
            json_object_set_new(firsts, r.version, json_integer(released_ms));
        }
        r.released_ms = json_integer_value(json_object_get(firsts, r.version));
        state_read(a, &r);
        files_name(all, &r);
        releases_add(all, &r);
    }
    all->summary = json_string_value(json_in(a, folded_get(newest_facts, "summary")));
    return OK;
}

/* Returns a new reference to the file's entry with this value for "yanked". Opens it only if it changes. */
static json_t *file_with_yank(json_t *file, json_t *yanked)
{
    json_t *old = folded_get(file, "yanked");
    bool stays = json_is_false(yanked) ? !old : json_equal(old, yanked);

    json_decref(old);
    if (stays)
        return json_incref(file);
    json_t *opened = folded_open(file);
    if (json_is_false(yanked))
        json_object_del(opened, "yanked");
    else
        json_object_set(opened, "yanked", yanked);
    return opened;
}

enum err project_releases_write(const struct releases *all, struct buf *ret)
{
    json_t *project = all->document, *files = json_array(), *facts = json_object();
    json_t *yanks = json_in(all->arena, json_object());

    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = &all->list[i];
        if (!json_object_get(yanks,
                             r->version)) { /* a version is yanked as a whole: its first file decides */
            bool is_yanked = r->state == RELEASE_YANKED, has_reason = is_yanked && r->reason && *r->reason;
            json_object_set_new(yanks, r->version,
                                has_reason ? json_string(r->reason) : json_boolean(is_yanked));
            json_object_set(facts, r->version,
                            json_object_get(json_object_get(r->shared, "releases"), r->version));
        }
        json_array_append_new(files, file_with_yank(r->record, json_object_get(yanks, r->version)));
    }
    if (all->count && !*json_get_text(project, "name"))
        json_object_set(project, "name", json_object_get(all->list->shared, "name"));
    json_object_set_new(project, "files", files);
    json_object_set_new(project, "releases", facts);
    return project_write(project, ret, NULL);
}

/* --- the status --- */

static enum err set_status(json_t *project, struct upload *u, struct why *why)
{
    static const char *const all[] = { "active", "archived", "quarantined", "deprecated" };
    const struct project_status *s = u->format;
    size_t i = 0;

    if (!*json_get_text(project, "name"))
        return fail(why, ERR_NOT_FOUND, "project '%.100s' not found", u->package);
    while (i < sizeof all / sizeof *all && strcmp(all[i], s->status) != 0)
        i++;
    if (i == sizeof all / sizeof *all)
        return fail_input(why, "status", "'status' must be active, archived, quarantined or deprecated");
    if (i == 0)
        json_object_del(project, "project-status");
    else
        json_object_set_new(project, "project-status",
                            json_pack("{s:s, s:s*}", "status", s->status, "reason", s->reason));
    return OK;
}

static enum err status_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    return change(u, data, size, ret, why, set_status);
}

const struct package_document project_set_status = { "application/json", PROJECT_BYTES, status_change };
