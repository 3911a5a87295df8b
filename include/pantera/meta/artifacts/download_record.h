/* SPDX-License-Identifier: Apache-2.0 */
/* The record of downloads: who has got which version. It outlives files and repositories.
 * Rows:    one for each version, repository and downloader. A version is (family, key, version), as in
 *          blocks. A downloader is a user with one token and one address.
 * Not:     gathering (registry/download_recorder.h), and permissions: callers check PERM_DOWNLOAD_READ and
 *          the reach.
 * Ops:     download.record {node, incarnation, sequence, wall_ms, sent, complete, stopped, dropped?: [from,
 *            until], downloads: [[enum download_field]]}. Times without a unit are of the node's monotonic
 *            clock, on which `sent` is `wall_ms`. A repeated `sequence` changes nothing.
 *          download.sweep {} → {more}: one step of erasing users, and of applying the limits.
 * Upgrade: with an older schema the readers find nothing, and no period is complete.
 * Threads: the reader's. A popular package has many rows, so use download_records_each on the pool. */
#ifndef PANTERA_META_DOWNLOAD_RECORD_H
#define PANTERA_META_DOWNLOAD_RECORD_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { DOWNLOAD_KEEP_DAYS = 180, DOWNLOAD_MAX_ROWS = 5000000 }; /* defaults of the settings */
enum { DOWNLOAD_BATCH = 512, DOWNLOAD_HEARTBEAT_MS = 30000, DOWNLOAD_TIMEOUT_MS = 2000 };

enum download_field {
    DOWNLOAD_USER,
    DOWNLOAD_TOKEN,
    DOWNLOAD_ADDRESS,
    DOWNLOAD_PATH,
    DOWNLOAD_VERSION,
    DOWNLOAD_NAME,
    DOWNLOAD_TYPE,
    DOWNLOAD_REPO_ID, /* this and the following fields are numbers */
    DOWNLOAD_FIRST,
    DOWNLOAD_LAST,
    DOWNLOAD_COUNT,
};

struct download_record {
    const char *version;
    const char *name, *path; /* of the first file that was sent, for reach_has_file */
    int64_t repo_id;         /* the hosted repository or proxy, never a group; it may have been deleted */
    bool is_proxied;
    int64_t downloader_id;
    const char *user;                /* "": not signed in; NULL: erased */
    const char *token, *token_label; /* of an API token; or NULL */
    const char *job;                 /* the origin of a CI job's token, as JSON; or NULL */
    const char *address;             /* or NULL */
    int64_t first_ms, last_ms, count;
};

/* Calls `each` for the downloads of the versions in a plain range, version by version, until it returns
 * false. `key` can be a stem (meta/policy/notation.h). Strings are valid until `each` returns. */
void download_records_each(struct meta_reader *r, const char *family, const char *key, const char *range,
                           bool (*each)(const struct download_record *record, void *arg), void *arg);
/* The same for one version in one repository, spelled as it is stored. */
void download_records_of_version(struct meta_reader *r, int64_t repo_id, const char *family, const char *key,
                                 const char *version,
                                 bool (*each)(const struct download_record *record, void *arg), void *arg);
struct token_download {
    const char *repository; /* NULL: it has been deleted */
    const char *format, *name, *version;
    const char *address; /* or NULL */
    int64_t first_ms, last_ms, count;
};
/* Calls `each` for one page of the downloads that were made with an API token, the latest first, and returns
 * the number of rows on all pages. It reads the whole record, so call it on the pool. */
int64_t token_downloads_each(struct meta_reader *r, const char *token_id, int64_t offset, int64_t limit,
                             void (*each)(const struct token_download *download, void *arg), void *arg);
/* Calls `each` for the versions of a package that anybody has downloaded from a proxy, with the time of the
 * first download. It reads one row for each version, so a loop may call it. */
void download_versions_each(struct meta_reader *r, const char *family, const char *key,
                            void (*each)(const char *version, int64_t since_ms, void *arg), void *arg);
/* That time for one version; 0: nobody uses the version. */
int64_t download_used_since(struct meta_reader *r, const char *family, const char *key, const char *version);
bool download_addresses_wanted(struct meta_reader *r);
bool download_sweep_due(struct meta_reader *r, int64_t settled_ms);

/* The period for which the record names every downloader, as GET /affected shows it. */
struct download_gap {
    int64_t node, from_ms, until_ms; /* until_ms 0: the gap is still open */
    const char *reason;              /* "unreported", "dropped" or "silent" */
    const struct download_gap *next;
};
struct download_period {
    int64_t from_ms, until_ms; /* 0: there is no record yet */
    const struct download_gap *gaps;
};
/* `unreachable`: cluster_unreachable as JSON text. */
struct download_period download_period_get(struct meta_reader *r, struct arena *a, int64_t now_ms,
                                           const char *unreachable);

#endif
