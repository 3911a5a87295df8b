/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/page.c: merges several indexes' pages of a project and leaves out files that
 * policy blocks. Links are relative to /simple/<project>/, so that a page works under every name of
 * this server. */
#include "src/formats/pypi/page.h"

#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/project.h"

static bool segment_good(const char *name)
{
    size_t n = strlen(name);

    if (n == 0 || n > 255 || name[0] == '.' || strchr(name, '/') || strchr(name, '\\'))
        return false;
    for (const char *c = name; *c; c++)
        if ((unsigned char)*c < 32 || *c == 127)
            return false;
    return true;
}

static void texts_keep(json_t *object)
{
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe (object, next, key, value)
        if (!json_is_string(value))
            json_object_del(object, key);
}

/* Removes values of other types than PEP 691 gives them. One such value makes uv refuse the whole page. */
static void file_mend(json_t *file)
{
    static const char *const metadata_keys[] = { "core-metadata", "dist-info-metadata" };
    const json_t *size = json_object_get(file, "size"), *yanked = json_object_get(file, "yanked");

    if (!json_is_object(json_object_get(file, "hashes")))
        json_object_set_new(file, "hashes", json_object());
    texts_keep(json_object_get(file, "hashes"));
    if (!json_is_integer(size) || json_integer_value(size) < 0)
        json_object_del(file, "size");
    if (!json_is_boolean(yanked) && !json_is_string(yanked))
        json_object_del(file, "yanked");
    if (!json_is_string(json_object_get(file, "requires-python")))
        json_object_del(file, "requires-python");
    if (!rfc3339_ms(json_string_value(json_object_get(file, "upload-time"))))
        json_object_del(file, "upload-time");
    for (size_t i = 0; i < sizeof metadata_keys / sizeof *metadata_keys; i++) {
        json_t *metadata = json_object_get(file, metadata_keys[i]);
        if (json_is_object(metadata))
            texts_keep(metadata);
        else if (!json_is_boolean(metadata))
            json_object_del(file, metadata_keys[i]);
    }
}

/* False for files whose name cannot be used in a path. They are left out. */
static bool file_good(json_t *file)
{
    const char *name = json_string_value(json_object_get(file, "filename"));

    if (!name || !segment_good(name))
        return false;
    file_mend(file);
    return true;
}

static bool open_json(struct page_text *p, const char *data, size_t size)
{
    static const char *const kept[] = { "name", "project-status", "releases" };
    struct span whole;

    if (!span_read(data, size, &whole))
        return false;
    struct span_walk w = span_walk(whole); /* Each lookup would pass over all files again. */
    for (struct span key, value; span_next(&w, &key, &value);) {
        if (span_is(key, "files"))
            p->files = value;
        for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
            if (span_is(key, kept[i]))
                json_object_set_new(p->head, kept[i], span_json(value));
    }
    return p->files.at && *p->files.at == '[';
}

static bool has_any(const char *data, size_t size, const char *const *words)
{
    while (*words && !memmem(data, size, *words, strlen(*words)))
        words++;
    return *words != NULL;
}

/* Any HTML is a valid index without files (PEP 503). A sign-in page or an error page differs from one in that
 * it has content for people, but neither a file nor the heading of an index. */
static bool is_for_people(const char *data, size_t size)
{
    static const char *const of_indexes[] = { "pypi:repository-version",
                                              "Links for",
                                              "links for",
                                              "Index of",
                                              ".whl",
                                              ".tar.",
                                              ".tgz",
                                              ".zip",
                                              ".egg",
                                              NULL };
    static const char *const of_people[] = { "<p>", "<p ", "<div", "<form", "<script", NULL };

    return !has_any(data, size, of_indexes) && has_any(data, size, of_people);
}

enum err page_open(struct page_text *p, const char *data, size_t size, const char *content_type,
                   const char *url, struct why *why)
{
    *p = (struct page_text){ .head = json_object() };
    arena_init(&p->arena);
    if (content_type && strstr(content_type, "html") && !is_for_people(data, size)) {
        p->html = data;
        p->size = size;
        p->base = page_html_head(data, size, url ? url : "", p->head, &p->arena);
    } else if (!open_json(p, data, size)) {
        page_close(p);
        return fail(why, ERR_UPSTREAM, "cannot parse the project's index page");
    }
    return OK;
}

void page_close(struct page_text *p)
{
    json_decref(p->head);
    arena_release(&p->arena);
}

struct checked {
    page_file_cb *each;
    void *arg;
};

static bool each_checked(json_t *file, void *arg)
{
    const struct checked *c = arg;

    return !file_good(file) || c->each(file, c->arg);
}

/* False if the file's text cannot contain the name. Parsing all files of a large page takes
 * seconds. */
static bool may_name(struct span file, const char *name)
{
    return memmem(file.at, file.size, name, strlen(name)) || memchr(file.at, '\\', file.size);
}

/* `name`: files with other names can be skipped; NULL: all files. */
static void each_file(const struct page_text *p, const char *name, page_file_cb *each, void *arg)
{
    struct span_walk w = span_items(p->files);
    struct checked c = { each, arg };
    struct span item;
    bool more = true;

    if (p->html)
        page_html_each(p->html, p->size, p->base, each_checked, &c);
    while (more && !budget_spent() && span_next_item(&w, &item)) {
        json_t *file = !name || may_name(item, name) ? span_json(item) : NULL;
        more = !file || each_checked(file, &c);
        json_decref(file);
    }
}

void page_each(const struct page_text *p, page_file_cb *each, void *arg)
{
    each_file(p, NULL, each, arg);
}

bool page_is_dated(const struct page_text *p)
{
    struct span_walk w = span_items(p->files);

    for (struct span file; span_next_item(&w, &file);) {
        struct span time = span_get(file, "upload-time");
        char text[64] = "";
        if (time.size > 2 && time.size < sizeof text)
            memcpy(text, time.at + 1, time.size - 2); /* without the quotes */
        if (!rfc3339_ms(text))
            return false;
    }
    return !p->html;
}

struct search {
    const char *name;
    json_t *found;
};

static bool is_searched(json_t *file, void *arg)
{
    struct search *s = arg;

    if (strcmp(json_string_value(json_object_get(file, "filename")), s->name) == 0)
        s->found = json_incref(file);
    return !s->found;
}

json_t *page_file(const struct page_text *p, const char *file_name)
{
    struct search s = { file_name, NULL };

    each_file(p, file_name, is_searched, &s);
    return s.found;
}

bool page_yanked(const json_t *file, const char **ret_reason)
{
    const json_t *yanked = json_object_get(file, "yanked");

    *ret_reason = json_is_string(yanked) ? json_string_value(yanked) : NULL;
    return json_is_true(yanked) || json_is_string(yanked);
}

/* --- joining --- */

struct join {
    const struct page_request *q;
    const struct page_source *source; /* the source of the current files */
    json_t *head, *seen, *versions, *seen_versions;
    json_t *files; /* for a legacy page, which is not written file by file */
    struct buf *out;
    unsigned count;
    bool legacy;
    bool sizes;           /* all files have a size */
    struct arena scratch; /* reset for each file, because pages contain many */
};

/* The version of a file, as used in its path. */
static const char *version_of(struct join *j, const struct page_source *s, const json_t *file)
{
    const char *said = json_string_value(json_object_get(file, "version"));
    struct pypi_file parsed;

    if (s->ours && said)
        return said;
    return pypi_file_parse(&j->scratch, j->q->project, json_string_value(json_object_get(file, "filename")),
                           &parsed)
               ? parsed.version.text
               : "unknown";
}

static bool allowed(struct join *j, const struct page_source *s, const json_t *file, const char *version)
{
    if (!s->allowed)
        return true;
    struct page_entry entry = { .name = json_get_text(file, "filename"),
                                .folder = version,
                                .version = version,
                                .released_ms =
                                    rfc3339_ms(json_string_value(json_object_get(file, "upload-time"))),
                                .hashes = json_object_get(file, "hashes") };
    if (strcmp(version, "unknown") == 0)
        entry.version = pypi_odd_file_version(&j->scratch, j->q->project, entry.name);
    return s->allowed(s->policy, &entry);
}

static void copy(json_t *to, const json_t *from, const char *key)
{
    json_t *value = json_object_get(from, key);

    if (value && !json_is_null(value))
        json_object_set(to, key, value);
}

/* One hash for each file: uv copies all hashes into its lock file, and pip refuses lock files with weak ones
 * like md5. PEP 691 wants names of hashlib, which blake2b_256 is not. Old indexes may only know weak hashes:
 * Pantera compares the file with them, and clients get none. */
static void copy_hash(json_t *entry, const json_t *file)
{
    static const char *const good[] = { "sha256", "sha512", "sha384" };
    json_t *all = json_object_get(file, "hashes"), *hashes = json_object();

    for (size_t i = 0; i < sizeof good / sizeof *good && !json_object_size(hashes); i++)
        copy(hashes, all, good[i]);
    json_object_set_new(entry, "hashes", hashes);
}

/* The fields of a file that clients get, with its URL here. */
static json_t *entry_of(struct join *j, const json_t *file, const char *version)
{
    const char *name = json_string_value(json_object_get(file, "filename"));
    json_t *entry = json_object(), *metadata = json_object_get(file, "core-metadata");
    struct arena *a = &j->scratch;

    if (!metadata)
        metadata = json_object_get(file, "dist-info-metadata");
    json_object_set_new(entry, "filename", json_string(name));
    json_object_set_new(
        entry, "url",
        json_string(arena_printf(a, "../../%s/%s/%s", percent_encode(a, j->q->project, false),
                                 percent_encode(a, version, false), percent_encode(a, name, false))));
    if (j->legacy)
        json_object_set_new(entry, "version", json_string(version));
    if (j->legacy) /* has all digests, as on PyPI */
        copy(entry, file, "hashes");
    else
        copy_hash(entry, file);
    copy(entry, file, "requires-python");
    copy(entry, file, "size");
    copy(entry, file, "upload-time");
    copy(entry, file, "yanked");
    /* PEP 714: only HTML may repeat this under the old name. In JSON, that name crashes Debian 12's pip. */
    if (metadata && !json_is_false(metadata) && !json_is_null(metadata))
        json_object_set(entry, "core-metadata", metadata);
    if (json_is_true(json_object_get(file, "provenance")))
        json_object_set_new(
            entry, "provenance",
            json_string(arena_printf(a, "%s/%s/%s/%s.provenance", j->q->base,
                                     percent_encode(a, j->q->project, false),
                                     percent_encode(a, version, false), percent_encode(a, name, false))));
    return entry;
}

/* Merges the other fields of pages. The first page that has a field wins. */
static void join_head(struct join *j, const struct page_source *s, const json_t *head)
{
    json_t *all = json_object_get(j->head, "releases");

    if (project_status(head, NULL) && !json_object_get(j->head, "project-status"))
        copy(j->head, head, "project-status");
    if (!j->legacy || !s->ours)
        return;
    if (!all)
        json_object_set_new(j->head, "releases", all = json_object());
    json_object_update_missing(all, json_object_get(head, "releases"));
    if (!json_object_get(j->head, "name"))
        copy(j->head, head, "name");
}

static void join_entry(struct join *j, json_t *entry)
{
    j->sizes = j->sizes && json_is_integer(json_object_get(entry, "size"));
    if (j->legacy)
        json_array_append(j->files, entry);
    else
        page_write_file(entry, j->q->variant, j->count == 0, j->out);
    j->count++;
    json_decref(entry);
}

static bool join_file(json_t *file, void *arg)
{
    struct join *j = arg;
    const char *name = json_string_value(json_object_get(file, "filename")), *version;

    arena_reset(&j->scratch);
    version = version_of(j, j->source, file);
    if (json_object_get(j->seen, name) || !allowed(j, j->source, file, version))
        return true;
    json_object_set_new(j->seen, name, json_true());
    join_entry(j, entry_of(j, file, version));
    if (strcmp(version, "unknown") != 0 && !json_object_get(j->seen_versions, version)) {
        json_object_set_new(j->seen_versions, version, json_true());
        json_array_append_new(j->versions, json_string(version));
    }
    return !buf_err(j->out);
}

static enum err join_write(struct join *j, const struct page_text *pages, const struct page_source *sources,
                           unsigned count, struct why *why)
{
    const char *variant = j->q->variant, *space = strchr(variant, ' ');

    if (!json_object_get(j->head, "name"))
        json_object_set_new(j->head, "name", json_string(j->q->project));
    if (!j->legacy)
        page_write_begin(j->head, variant, j->out);
    for (unsigned i = 0; i < count; i++) {
        const char *status = pages[i].head ? project_status(pages[i].head, NULL) : NULL;
        j->source = &sources[i];
        if (pages[i].head && (!status || strcmp(status, "quarantined") != 0)) /* PEP 792: offers no files */
            page_each(&pages[i], join_file, j);
    }
    if (j->legacy) {
        json_object_set(j->head, "files", j->files);
        return page_write_legacy(j->head, j->q->base, space ? space + 1 : NULL, j->q->arena, j->out, why);
    }
    json_object_set(j->head, "versions", j->versions);
    /* From version 1.1 on, PEP 700 requires the size of each file, which HTML indexes do not
     * have. */
    json_object_set_new(j->head, "meta", json_pack("{s:s}", "api-version", j->sizes ? "1.4" : "1.0"));
    page_write_end(j->head, variant, j->out);
    return buf_err(j->out);
}

enum err page_compose(const struct page_request *q, const struct page_source *sources, unsigned count,
                      struct buf *ret, struct why *why)
{
    struct join j = { .q = q,
                      .head = json_object(),
                      .files = json_array(),
                      .seen = json_object(),
                      .versions = json_array(),
                      .seen_versions = json_object(),
                      .out = ret,
                      .sizes = true,
                      .legacy = strncmp(q->variant, "legacy", 6) == 0 };
    struct page_text *pages = arena_alloc(q->arena, (count + 1) * sizeof *pages);
    enum err e = OK, failed = OK, one;
    unsigned good = 0;

    arena_init(&j.scratch);
    for (unsigned i = 0; i < count; i++) {
        const struct page_source *s = &sources[i];
        if ((one = page_open(&pages[i], s->data, s->size, s->content_type, s->url, why))) {
            pages[i].head = NULL;
            failed = one;
            continue;
        }
        good++;
        join_head(&j, s, pages[i].head);
    }
    if (!good || failed)
        e = failed ? failed : ERR_NOT_FOUND;
    else
        e = join_write(&j, pages, sources, count, why);
    for (unsigned i = 0; i < count; i++)
        if (pages[i].head)
            page_close(&pages[i]);
    arena_release(&j.scratch);
    json_decref(j.head);
    json_decref(j.files);
    json_decref(j.seen);
    json_decref(j.versions);
    json_decref(j.seen_versions);
    return e;
}
