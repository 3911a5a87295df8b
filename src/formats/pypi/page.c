/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/page.c: merges several indexes' pages of a project and leaves out files that
 * policy blocks. Links are relative to /simple/<project>/, so that a page works under every name of
 * this server. */
#include "src/formats/pypi/page.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/folded.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/project.h"

static bool open_json(struct page_text *p, const char *data, size_t size)
{
    struct span_walk w;

    if (!span_read_object(data, size, &w))
        return false;
    for (struct span key, value; span_next(&w, &key, &value);) {
        if (span_is(key, "files"))
            p->files = value;
        else if (span_is(key, "releases"))
            json_object_set_new(p->head, "releases", folded_from(value));
        else if (span_is(key, "name") || span_is(key, "project-status"))
            json_object_setn_new(p->head, key.at, key.size, span_json(value));
        else if (!span_is(key, "versions") && !span_is(key, "meta") && page_field_is_harmless(key, value))
            json_object_setn_new(p->unknown, key.at, key.size, span_json(value));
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
    *p = (struct page_text){ .head = json_object(), .unknown = json_object() };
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
    json_decref(p->unknown);
    arena_release(&p->arena);
}

struct file_walk {
    const char *prefix; /* of the names that are wanted */
    page_file_cb *each;
    void *arg;
    struct arena scratch; /* reset for each file, because pages contain many */
    struct buf link;      /* the current link of an HTML page, as JSON */
};

static bool entry_visit(struct file_walk *walk, struct span entry)
{
    struct page_file file;

    arena_reset(&walk->scratch);
    if (!page_file_read(&walk->scratch, entry, &file) ||
        strncmp(file.name, walk->prefix, strlen(walk->prefix)) != 0)
        return true;
    return walk->each(&file, walk->arg);
}

static bool link_visit(json_t *link, void *arg)
{
    struct file_walk *walk = arg;

    buf_clear(&walk->link);
    return json_write(&walk->link, link, 0) == OK &&
           entry_visit(walk, (struct span){ walk->link.data, walk->link.length });
}

/* False if the file's text cannot contain the name. */
static bool may_name(struct span file, const char *name)
{
    return memmem(file.at, file.size, name, strlen(name)) || memchr(file.at, '\\', file.size);
}

void page_each_with_prefix(const struct page_text *p, const char *prefix, page_file_cb *each, void *arg)
{
    struct file_walk walk = { .prefix = prefix, .each = each, .arg = arg };
    struct span_walk items = span_items(p->files);
    struct span item;
    bool more = true;

    arena_init(&walk.scratch);
    buf_init(&walk.link, PAGE_BYTES);
    if (p->html)
        page_html_each(p->html, p->size, p->base, link_visit, &walk);
    while (more && !budget_spent() && span_next_item(&items, &item))
        more = !may_name(item, prefix) || entry_visit(&walk, item);
    buf_free(&walk.link);
    arena_release(&walk.scratch);
}

void page_each(const struct page_text *p, page_file_cb *each, void *arg)
{
    page_each_with_prefix(p, "", each, arg);
}

/* Where the next value of that key begins, or NULL. `key` has its quotes. */
static const char *value_find(const char *at, const char *end, const char *key)
{
    at = memmem(at, (size_t)(end - at), key, strlen(key));
    if (!at)
        return NULL;
    for (at += strlen(key); at < end && (*at == ':' || isspace((unsigned char)*at));)
        at++;
    return at < end ? at : NULL;
}

/* Counting is enough. If a strange page deceives it, the age of its undated files is unknown. */
bool page_is_dated(const char *data, size_t size)
{
    const char *end = data + size;
    size_t files = 0, times = 0;

    for (const char *at = data; (at = value_find(at, end, "\"filename\""));)
        files++;
    for (const char *at = data; (at = value_find(at, end, "\"upload-time\""));)
        times += end - at > 1 && at[0] == '"' && isdigit((unsigned char)at[1]);
    return files > 0 && times == files;
}

struct search {
    const char *name;
    struct arena *arena;
    struct page_file *found;
};

static bool is_searched(const struct page_file *file, void *arg)
{
    struct search *s = arg;

    if (strcmp(file->name, s->name) != 0)
        return true;
    struct span copy = { arena_memdup(s->arena, file->whole.at, file->whole.size), file->whole.size };
    s->found = arena_alloc(s->arena, sizeof *s->found);
    check(page_file_read(s->arena, copy, s->found));
    return false;
}

const struct page_file *page_find(const struct page_text *p, const char *file_name, struct arena *a)
{
    struct search s = { file_name, a, NULL };

    page_each_with_prefix(p, file_name, is_searched, &s);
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
    struct buf *out; /* a legacy page is made from a list of its files, which is written here first */
    unsigned count;
    bool legacy;
    bool sizes;           /* all files have a size */
    struct arena scratch; /* reset for each file, because pages contain many */
};

/* The version of a file, as used in its path. */
static const char *version_of(struct join *j, const struct page_file *file)
{
    const char *said = j->source->ours ? span_text(&j->scratch, file->version) : NULL;
    struct pypi_file parsed;

    if (said)
        return said;
    return pypi_file_parse(&j->scratch, j->q->project, file->name, &parsed) ? parsed.version.text : "unknown";
}

static struct page_entry entry_of(struct join *j, const struct page_file *file)
{
    const char *version = version_of(j, file);
    struct page_entry entry = { .name = file->name,
                                .folder = version,
                                .version = version,
                                .released_ms = file->released_ms,
                                .hashes = file->hashes,
                                .scratch = &j->scratch };

    if (strcmp(version, "unknown") == 0)
        entry.version = pypi_odd_file_version(&j->scratch, j->q->project, entry.name);
    return entry;
}

static void copy(json_t *to, const json_t *from, const char *key)
{
    json_t *value = json_object_get(from, key);

    if (value && !json_is_null(value))
        json_object_set(to, key, value);
}

/* Relative to the repository. A path of the upstream has no project, so the file's name must tell it. */
static const char *path_of(struct join *j, const struct page_file *file, const char *version)
{
    struct arena *a = &j->scratch;
    const char *name = percent_encode(a, file->name, false);
    const char *folders = j->source->ours ? NULL : page_file_folders(a, file);

    if (folders && strcmp(version, "unknown") != 0 && pypi_file_tells_project(a, file->name, j->q->project))
        return arena_printf(a, "packages/%s%s", folders, name);
    return arena_printf(a, "%s/%s/%s", percent_encode(a, j->q->project, false),
                        percent_encode(a, version, false), name);
}

static void join_entry(struct join *j, const struct page_file *file, const struct page_entry *entry)
{
    const struct page_source *s = j->source;
    struct arena *a = &j->scratch;
    const char *path = path_of(j, file, entry->folder);
    struct listed_file listed = { .file = file, .url = arena_printf(a, "../../%s", path) };
    int64_t found_ms = !file->released_ms && s->date ? s->date(s->policy, entry) : 0;
    char time[32];

    if (j->legacy)
        listed.version = entry->folder;
    if (span_is(file->provenance, "true"))
        listed.provenance = arena_printf(a, "%s/%s.provenance", j->q->base, path);
    if (found_ms > 0)
        listed.upload_time = clock_rfc3339(found_ms, time);
    page_write_file(&listed, j->legacy ? "json" : j->q->variant, j->count == 0, a, j->out);
    j->sizes = j->sizes && file->size.at;
    j->count++;
}

/* Merges the other fields of pages. The first page that has a field wins. */
static void join_head(struct join *j, const struct page_source *s, const struct page_text *page)
{
    const json_t *head = page->head;
    json_t *all = json_object_get(j->head, "releases");

    if (!j->legacy)
        json_object_update_missing(j->head, page->unknown);
    if (project_status(head, NULL) && !json_object_get(j->head, "project-status"))
        copy(j->head, head, "project-status");
    if (!j->legacy || !s->ours)
        return;
    if (!all)
        json_object_set_new(j->head, "releases", all = json_object());
    json_object_update_missing(all, folded_open_member(page->head, "releases"));
    if (!json_object_get(j->head, "name"))
        copy(j->head, head, "name");
}

static bool join_file(const struct page_file *file, void *arg)
{
    struct join *j = arg;
    const struct page_source *s = j->source;

    arena_reset(&j->scratch);
    const struct page_entry entry = entry_of(j, file);
    const char *version = entry.folder;
    if (json_object_get(j->seen, file->name) || (s->allowed && !s->allowed(s->policy, &entry)))
        return true;
    json_object_set_new_nocheck(j->seen, file->name, json_true());
    join_entry(j, file, &entry);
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
    if (j->legacy)
        (void)buf_puts(j->out, "[");
    else
        page_write_begin(j->head, variant, j->out);
    for (unsigned i = 0; i < count; i++) {
        const char *status = pages[i].head ? project_status(pages[i].head, NULL) : NULL;
        j->source = &sources[i];
        if (pages[i].head && (!status || strcmp(status, "quarantined") != 0)) /* PEP 792: offers no files */
            page_each(&pages[i], join_file, j);
    }
    if (j->legacy) {
        if (buf_puts(j->out, "]") != OK)
            return buf_err(j->out);
        json_t *files = json_read(j->out->data, j->out->length, JSON_ALLOW_NUL, NULL);
        if (json_object_set_new(j->head, "files", files) != 0)
            return fail(why, ERR_TOO_BIG, "the project has too many files for this API; use /simple/");
        buf_clear(j->out);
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
        join_head(&j, s, &pages[i]);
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
    json_decref(j.seen);
    json_decref(j.versions);
    json_decref(j.seen_versions);
    return e;
}
