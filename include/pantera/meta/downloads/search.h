/* SPDX-License-Identifier: Apache-2.0 */
/* Finds downloads in the history (record.h). It is stored by downloader, so every search reads all of it.
 * Add all versions of a question first, and then run the search once.
 * Threads: call these on the pool. */
#ifndef PANTERA_META_DOWNLOADS_SEARCH_H
#define PANTERA_META_DOWNLOADS_SEARCH_H

#include "pantera/meta/downloads/record.h"

/* All downloads of one version by one downloader. */
struct download_record {
    const char *user;                /* "" if not signed in, and NULL if erased */
    const char *token, *token_label; /* of an API token; or NULL */
    const char *job;                 /* the origin of a CI job's token, as JSON; or NULL */
    const char *address;             /* or NULL */
    int64_t first_ms, last_ms, count;
};

struct download_search;

struct download_search *download_search_new(struct meta_reader *r, struct arena *a);
/* A version can have several labels. With the label NULL, it counts only for download_search_has. */
void download_search_add(struct download_search *s, int64_t version_id, void *label);
/* Calls `each` for every downloader and label, starting with the earliest downloader. The record is valid
 * until `each` returns. */
void download_search_run(struct download_search *s,
                         void (*each)(const struct download_record *record, void *label, void *arg),
                         void *arg);
/* Tells `each` whether the current downloader has also fetched another version of the search. */
bool download_search_has(const struct download_search *s, int64_t version_id);

/* True if the history has this credential with an address other than `address`. `token_id` NULL: the user's
 * password and sessions. */
bool downloader_has_other_address(struct meta_reader *r, const char *user, const char *token_id,
                                  const char *address);

struct token_download {
    const char *repository; /* NULL if it has been deleted */
    const char *format, *name, *version;
    const char *address; /* or NULL */
    int64_t first_ms, last_ms, count;
};
/* Finding a page takes memory for all rows before it, so `offset` must stay below this. */
enum { TOKEN_DOWNLOADS_OFFSET_MAX = DOWNLOAD_MAX_ROWS };
/* Calls `each` for one page of the downloads that were made with an API token, the latest first, and returns
 * the number of rows on all pages. */
int64_t token_downloads_each(struct meta_reader *r, const char *token_id, int64_t offset, int64_t limit,
                             void (*each)(const struct token_download *download, void *arg), void *arg);

#endif
