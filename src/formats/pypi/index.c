/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/index.c: serves project pages and files of hosted, proxy and group repositories
 * through document.h. A proxy's url is an index URL as pip uses it: ".../simple/". */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/undated.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/document.h"
#include "pantera/registry/stage.h"
#include "src/formats/common/validate.h"
#include "src/formats/pypi/excerpt.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/page.h"
#include "src/formats/pypi/project.h"
#include "src/formats/pypi/pypi.h"

#define ACCEPT                                                                                               \
    "application/vnd.pypi.simple.v1+json, application/vnd.pypi.simple.v1+html;q=0.2, text/html;q=0.1"

/* --- the page --- */

/* Reads the strongest digest of a page's file. */
static void digests_of(struct span hashes, struct digest_values *ret)
{
    static const struct {
        const char *name;
        enum digest_kind kind;
        size_t offset, size;
    } known[] = {
        { "sha256", DIGEST_SHA256, offsetof(struct digest_values, sha256), 32 },
        { "sha512", DIGEST_SHA512, offsetof(struct digest_values, sha512), 64 },
        { "sha1", DIGEST_SHA1, offsetof(struct digest_values, sha1), 20 },
        { "md5", DIGEST_MD5, offsetof(struct digest_values, md5), 16 },
    };

    ret->kinds = 0;
    for (size_t i = 0; i < sizeof known / sizeof *known && !ret->kinds; i++) {
        struct span hex = span_get(hashes, known[i].name);
        if (span_is_string(hex) && hex.size == 2 * known[i].size + strlen("\"\"") &&
            hex_decode(hex.at + 1, 2 * known[i].size, (char *)ret + known[i].offset))
            ret->kinds = known[i].kind;
    }
}

struct member {
    const struct document_request *request;
    const struct document_source *source;
};

static const char *path_of(const struct document_request *q, const struct page_entry *entry)
{
    return arena_printf(entry->scratch, "%s/%s/%s", q->package, entry->folder, entry->name);
}

/* Each file has its own owner, so one index can add wheels for further platforms to another's release. */
static bool is_shown(const void *member, const struct page_entry *entry)
{
    const struct document_request *q = ((const struct member *)member)->request;
    const struct document_source *s = ((const struct member *)member)->source;
    struct digest_values digests;
    const struct index_entry file = { .version = entry->version,
                                      .unit = entry->name,
                                      .path = path_of(q, entry),
                                      .digests = &digests,
                                      .released_ms = entry->released_ms };

    digests_of(entry->hashes, &digests);
    return index_admit(&(struct admission){ .owners = q->owners }, s, &file).allowed;
}

/* The date that the cooldown has looked up for this very file. The version's other files can be younger. */
static int64_t date_found(const void *member, const struct page_entry *entry)
{
    const struct member *m = member;
    const char *path = path_of(m->request, entry);
    const struct document_date *date = document_date_find(m->source, path);

    if (!date)
        date = document_date_find(m->source, entry->version);
    return date && strcmp(date->path, path) == 0 ? date->released_ms : 0;
}

static enum err compose(const struct document_request *q, const struct document_source *sources,
                        unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct page_request request = {
        .base = q->base, .project = q->package, .variant = q->variant, .arena = q->arena
    };
    struct page_source *pages = arena_alloc(q->arena, (count + 1) * sizeof *pages);
    struct member *members = arena_alloc(q->arena, (count + 1) * sizeof *members);

    for (unsigned i = 0; i < count; i++) {
        members[i] = (struct member){ q, &sources[i] };
        pages[i] = (struct page_source){ .data = sources[i].data,
                                         .size = sources[i].size,
                                         .content_type = sources[i].content_type,
                                         .url = sources[i].url,
                                         .ours = !sources[i].proxied,
                                         .allowed = sources[i].policy || q->owners ? is_shown : NULL,
                                         .date = sources[i].date_count ? date_found : NULL,
                                         .policy = &members[i] };
    }
    answer->content_type = page_content_type(request.variant);
    answer->headers[0][0] = "Vary";
    answer->headers[0][1] = "Accept";
    answer->headers[1][0] = "Content-Security-Policy";
    answer->headers[1][1] = HTTP_POLICY_LINKS;
    return page_compose(&request, pages, count, ret, why);
}

/* A project's page names a file, or is an empty list. A firewall's page does neither. */
static bool has_page_mark(const char *text)
{
    static const char *const marks[] = { ".whl",     ".tar.",         ".tgz",           ".zip<", ".zip#",
                                         ".zip\n",   "links for",     ".egg",           "pypi:", "Links for",
                                         "Index of", "<body></body>", "<body>\n</body>" };

    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (strstr(text, marks[i]))
            return true;
    return strncmp(text, "<a ", 3) == 0;
}

struct undated_page {
    struct arena *arena;
    const char *project;
    struct undated_files files;
};

static bool undated_note(const struct page_file *file, void *arg)
{
    struct undated_page *page = arg;
    struct arena *a = page->arena;
    struct pypi_file parsed;

    if (file->released_ms)
        return true;
    const char *name = arena_strdup(a, file->name);
    bool is_regular = pypi_file_parse(a, page->project, name, &parsed);
    const char *version = is_regular ? parsed.version.text : pypi_odd_file_version(a, page->project, name);
    undated_add(&page->files, a, version,
                arena_printf(a, "%s/%s/%s", page->project, is_regular ? version : "unknown", name));
    return true;
}

/* Errors are ignored here, because `compose` reports a page that cannot be read. */
static unsigned undated(const struct document_source *s, const struct document *d, struct arena *a,
                        struct document_date *ret, unsigned room)
{
    struct undated_page found = { .arena = a, .project = d->package };
    struct page_text page;
    struct why why;

    if (page_is_dated(s->data, s->size) ||
        page_open(&page, s->data, s->size, s->content_type, s->url, &why) != OK)
        return 0;
    page_each(&page, undated_note, &found);
    page_close(&page);
    return undated_choose_files(s, &found.files, ret, room);
}

static enum err locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                       struct file_facts *ret, struct why *why);

static bool on_any_file(const struct page_file *file, void *found)
{
    *(bool *)found = true;
    return false;
}

static enum err find_package(const struct document_source *list, const struct file_want *want,
                             struct arena *a, struct file_facts *ret, struct why *why)
{
    struct page_text page;
    bool has_file = false;
    enum err e = page_open(&page, list->data, list->size, list->content_type, list->url, why);

    if (e != OK)
        return e;
    page_each(&page, on_any_file, &has_file);
    page_close(&page);
    return has_file ? OK : ERR_NOT_FOUND;
}

static const struct document_kind page_kind = {
    .name = "pypi",
    .limit = PAGE_BYTES,
    .compose = compose,
    .undated = undated,
    .locate_undated = locate,
    .find_package = find_package,
};

enum err pypi_validate(const struct response *r, struct why *why)
{
    struct page_text page;

    if (!r->body.kind)
        return validate_file(r, why);
    if ((response_first(r) != '{' && !has_page_mark(r->text)) ||
        page_open(&page, r->text, r->text_size, r->body.content_type, NULL, why) != OK)
        return response_reject(r, "the response is not a PyPI project page", why);
    const char *status = project_status(page.head, NULL);
    if (r->ret_quarantine && r->package)
        *r->ret_quarantine = status && strcmp(status, "quarantined") == 0 ? QUARANTINE_ON : QUARANTINE_OFF;
    page_close(&page);
    return OK;
}

static void document_of(struct arena *a, const char *project, const char *variant, struct document *ret)
{
    *ret = (struct document){ .kind = &page_kind,
                              .path = pypi_document_path(a, project),
                              .package = project,
                              .url_path = arena_printf(a, "%s/", project),
                              .accept = ACCEPT,
                              .variant = variant };
}

void pypi_page(struct http_request *req, const struct repo *repo, const char *project)
{
    const char *format = query_get(&req->arena, req->query, "format");
    const char *variant = pypi_variant(http_header(req, "accept"), format);
    struct document d;

    if (!variant) {
        reply_fail_text(req, ERR_NOT_ACCEPTABLE,
                        "unsupported Accept header; this index supports only HTML and JSON (Simple API v1)");
        return;
    }
    document_of(&req->arena, project, variant, &d);
    registry_document(req, repo, &d, reply_fail);
}

void pypi_legacy(struct http_request *req, const struct repo *repo, const char *project, const char *version)
{
    struct arena *a = &req->arena;
    struct pypi_version v;
    struct document d;

    if (!pypi_name_valid(project) || (version && !pypi_version_parse(a, version, &v))) {
        reply_fail_text(req, ERR_NOT_FOUND, "project '%.100s' not found", project);
        return;
    }
    document_of(a, pypi_name_normal(a, project), version ? arena_printf(a, "legacy %s", v.text) : "legacy",
                &d);
    registry_document(req, repo, &d, reply_fail);
}

/* --- files --- */

/* PEP 658: the metadata's URL is the file's URL with ".metadata" after its path. */
static const char *metadata_url(struct arena *a, const char *url)
{
    size_t n = strcspn(url, "?#");

    return arena_printf(a, "%.*s.metadata%s", (int)n, url, url + n);
}

static enum err locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                       struct file_facts *ret, struct why *why)
{
    const char *name = path_file_name(want->path);
    bool metadata = want->path[0] == '.';
    struct page_text page;
    enum err e = page_open(&page, index->data, index->size, index->content_type, index->url, why);

    if (e)
        return e;
    const struct page_file *file = page_find(&page, name, a);
    page_close(&page);
    const char *url = file ? span_text(a, file->url) : NULL;
    if (!url || (metadata && !file->metadata.at))
        return fail(why, ERR_NOT_FOUND, "'%.150s' not found in the index", name);
    ret->url = metadata ? metadata_url(a, url) : url;
    ret->released_ms = file->released_ms;
    digests_of(metadata ? file->metadata : file->hashes, &ret->digests);
    return OK;
}

static enum err locate_in_excerpt(const struct document_source *excerpt, const struct file_want *want,
                                  struct arena *a, struct file_facts *ret, struct why *why)
{
    const struct document_source page = excerpt_as_page(a, excerpt);
    enum err e = locate(&page, want, a, ret, why);

    if (e == OK)
        ret->url = url_resolve(a, page.url, ret->url);
    return e;
}

/* A quarantined project serves no files. In a group, one quarantined member is enough. */
static bool quarantined(struct http_request *req, const struct repo *repo, const char *project)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo **hosted = registry_members(r, &req->arena, repo, REPO_LOCAL);
    const char *marker = pypi_quarantine_path(&req->arena, project);
    struct registry_stat stat;

    while (*hosted && registry_stat(r, &req->arena, *hosted, marker, &stat))
        hosted++;
    return *hosted != NULL;
}

/* The version that policy judges: the one in the file's name. NULL: the path has another
 * version. */
static const char *version_of(struct arena *a, const char *project, const char *version,
                              const char *file_name)
{
    struct pypi_version said;
    struct pypi_file file;

    if (!pypi_file_parse(a, project, file_name, &file))
        return strcmp(version, "unknown") != 0 ? NULL : pypi_odd_file_version(a, project, file_name);
    return pypi_version_parse(a, version, &said) && !pypi_version_compare(&said, &file.version)
               ? file.version.text
               : NULL;
}

void pypi_file(struct http_request *req, const struct repo *repo, const char *project, const char *version,
               const char *name)
{
    struct arena *a = &req->arena;
    struct file_want want = { .package = project,
                              .digest_kinds = DIGEST_SHA256 | DIGEST_MD5,
                              .locate = locate_in_excerpt };
    const char *of;
    struct document d;

    if (quarantined(req, repo, project)) {
        reply_fail_text(req, ERR_FORBIDDEN, "Project '%.100s' is quarantined", project);
        return;
    }
    if ((of = text_without_suffix(a, name, ".metadata")))
        want.path = pypi_metadata_path(a, project, of);
    else if ((of = text_without_suffix(a, name, ".provenance")))
        want.path = pypi_provenance_path(a, project, of);
    else
        want.path = arena_printf(a, "%s/%s/%s", project, version, name);
    want.version = version_of(a, project, version, of ? of : name);
    if (!want.version || strcmp(pypi_name_normal(a, project), project) != 0) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", name);
        return;
    }
    if (of) {
        want.version = NULL; /* metadata is also served for blocked files */
        want.accompanies = arena_printf(a, "%s/%s/%s", project, version, of);
    }
    document_of(a, project, NULL, &d);
    const struct document excerpt = excerpt_document(a, &d, path_file_name(want.path));
    want.index = &excerpt;
    if (of &&
        strcmp(want.path, pypi_metadata_path(a, project, of)) != 0) /* only hosted files have provenance */
        want.index = NULL, want.locate = NULL;
    registry_file(req, repo, &want, reply_fail);
}
