/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/page.h: a project's page of the simple API. Reads pages of other indexes (JSON
 * of PEP 691, HTML of PEP 503) and our own documents, merges them, and writes JSON or HTML. Pure;
 * pool threads. */
#ifndef PYPI_PAGE_H
#define PYPI_PAGE_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/base/limits.h"
#include "src/formats/pypi/page_file.h"

#define PAGE_BYTES MIB(192) /* per index: more than 200,000 files */

/* A page is read file by file, because 200,000 files would need a gigabyte as a tree. */
struct page_text {
    json_t *head;     /* "name", "project-status", "releases", if the page has them */
    json_t *unknown;  /* the keys that clients get as they are */
    const char *base; /* the URL that the links of an HTML page are relative to; otherwise NULL */
    /* private */
    struct span files; /* if the page is JSON */
    const char *html;  /* if the page is HTML */
    size_t size;
    struct arena arena;
};
/* Borrows the text until page_close. `content_type` NULL: JSON. `url`: where the page came from;
 * NULL: unknown. ERR_UPSTREAM: the page is unreadable; do not call page_close. */
enum err page_open(struct page_text *p, const char *data, size_t size, const char *content_type,
                   const char *url, struct why *why);
void page_close(struct page_text *p);
/* Borrows the file. Return false to stop. */
typedef bool page_file_cb(const struct page_file *file, void *arg);
void page_each(const struct page_text *p, page_file_cb *each, void *arg);
/* Only the files whose names begin with `prefix`. The others cost little time. */
void page_each_with_prefix(const struct page_text *p, const char *prefix, page_file_cb *each, void *arg);
/* True if the page is JSON and gives a time for each file. Much quicker than opening it. */
bool page_is_dated(const char *data, size_t size);
/* Finds a file by name. The result is in the arena; NULL: not found. */
const struct page_file *page_find(const struct page_text *p, const char *file_name, struct arena *a);

/* page_html.c. Adds to `head` and returns the URL that links are relative to: the page's <base>,
 * otherwise `url` ("": unknown). The result is in the arena. */
const char *page_html_head(const char *data, size_t size, const char *url, json_t *head, struct arena *a);
/* Gets each link as an object of PEP 691; borrowed. Return false to stop. */
typedef bool page_link_cb(json_t *file, void *arg);
void page_html_each(const char *data, size_t size, const char *base, page_link_cb *each, void *arg);

/* True if the file is yanked. *ret_reason: can be NULL. */
bool page_yanked(const json_t *file, const char **ret_reason);

/* A file as clients get it. */
struct listed_file {
    const struct page_file *file;
    const char *url;         /* encoded */
    const char *provenance;  /* its URL, or NULL */
    const char *upload_time; /* for a file without one; or NULL */
    const char *version;     /* only for legacy pages, which also get all hashes */
};
/* Writes a project's page (PEP 691, "Project Detail") in three steps. `variant`: "json", "html", or
 * "html-v1" (the HTML media type of PEP 691). `head`: "name", optionally "project-status"; for
 * page_write_end also "versions" and "meta". */
void page_write_begin(const json_t *head, const char *variant, struct buf *ret);
void page_write_file(const struct listed_file *listed, const char *variant, bool first, struct arena *scratch,
                     struct buf *ret);
void page_write_end(const json_t *head, const char *variant, struct buf *ret);
const char *page_content_type(const char *variant);
/* legacy.c: writes a version as PyPI's own JSON API does. `version` NULL: the newest. NOT_FOUND: no
 * such version. */
enum err page_write_legacy(const json_t *page, const char *base, const char *version, struct arena *a,
                           struct buf *ret, struct why *why);
void page_escape(struct buf *b, const char *text);

struct page_entry {
    const char *name, *folder; /* of the file; the folder is its version, or "unknown" */
    const char *version;
    int64_t released_ms; /* 0: unknown */
    struct span hashes;
    struct arena *scratch; /* is reset after this entry */
};

/* Merges pages. If several have a file of the same name, the first wins. */
struct page_source {
    const char *data; /* borrowed */
    size_t size;
    const char *content_type; /* NULL: JSON */
    const char *url;          /* where the page came from; NULL: unknown */
    bool ours;                /* our own document (project.h), which has the version of each file */
    bool (*allowed)(const void *policy, const struct page_entry *entry); /* NULL: all files are shown */
    int64_t (*date)(const void *policy, const struct page_entry *entry); /* for undated files; or NULL */
    const void *policy;
};
struct page_request {
    const char *base;              /* URL of the repository */
    const char *project, *variant; /* variant: as for page_write_*, or "legacy", "legacy <version>" */
    struct arena *arena;
};
/* NOT_FOUND: no sources. */
enum err page_compose(const struct page_request *q, const struct page_source *sources, unsigned count,
                      struct buf *ret, struct why *why);

#endif
