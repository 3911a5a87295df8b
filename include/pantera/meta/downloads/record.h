/* SPDX-License-Identifier: Apache-2.0 */
/* The record of downloads: who has got which version. It outlives files and repositories.
 * Terms:   a version is (family, key, version), as in blocks, in one repository. A downloader is a user with
 *          one token and one address. search.h finds the downloaders of versions.
 * Not:     gathering (registry/download_recorder.h), and permissions: callers check PERM_DOWNLOAD_READ and
 *          the reach.
 * Ops:     download.record {node, incarnation, sequence, wall_ms, sent, complete, stopped, dropped?: [from,
 *            until], downloads: [[enum download_field]], sets?: [{by: [user, token, address], first, last,
 *            versions: base64 of version_set.h}]} → {ids?}. Times without a unit are of the node's monotonic
 *            clock, on which `sent` is `wall_ms`. A repeated `sequence` changes nothing. `ids` has the
 *            version of each download, or 0. The node may use them in sets for DOWNLOAD_ID_VALID_MS, and must
 *            forget all ids if a result has none.
 *          download.sweep {} → {more}: one step of erasing users, merging batches and applying the limits.
 * Threads: the reader's. */
#ifndef PANTERA_META_DOWNLOAD_RECORD_H
#define PANTERA_META_DOWNLOAD_RECORD_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { DOWNLOAD_KEEP_DAYS = 180, DOWNLOAD_MAX_ROWS = 5000000 }; /* defaults of the settings */
enum { DOWNLOAD_BATCH = 512, DOWNLOAD_HEARTBEAT_MS = 30000, DOWNLOAD_TIMEOUT_MS = 2000 };
enum { DOWNLOAD_ID_VALID_MS = 3600 * 1000 };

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

struct downloaded_version {
    int64_t id;
    const char *key, *version;
    const char *name, *path; /* of the first file that was sent, for reach_has_file */
    int64_t repo_id;         /* the hosted repository or proxy, never a group; it may have been deleted */
    bool is_proxied;         /* from a proxy, or from a third-party repository */
};

/* Calls `each` for the downloaded versions in a plain range. `key` can be a stem (meta/policy/notation.h).
 * Strings are valid until `each` returns. A version stays for a few days after its downloads have expired. */
void downloaded_versions_each(struct meta_reader *r, const char *family, const char *key, const char *range,
                              void (*each)(const struct downloaded_version *version, void *arg), void *arg);
/* The same for the versions whose path contains `name`, or whose key is a part of it. It reads all
 * versions of the family, so call it on the pool. */
void downloaded_files_each(struct meta_reader *r, const char *family, const char *name,
                           void (*each)(const struct downloaded_version *version, void *arg), void *arg);
/* The same for the images whose manifests have one of `digests`, a JSON object with "sha256:HEX" as keys. It
 * reads all versions. */
void downloaded_images_each(struct meta_reader *r, const char *digests,
                            void (*each)(const struct downloaded_version *version, void *arg), void *arg);
/* Finds one version, spelled as it is stored. Returns 0 if nobody has downloaded it. */
int64_t downloaded_version_id(struct meta_reader *r, int64_t repo_id, const char *family, const char *key,
                              const char *version);
/* Calls `each` for the versions of a package that anybody has downloaded from a proxy, with the time of the
 * first download. It reads one row for each version, so a loop may call it. */
void download_versions_each(struct meta_reader *r, const char *family, const char *key,
                            void (*each)(const char *version, int64_t since_ms, void *arg), void *arg);
/* That time for one version; 0: nobody uses the version. */
int64_t download_used_since(struct meta_reader *r, const char *family, const char *key, const char *version);
bool download_addresses_wanted(struct meta_reader *r);
bool download_sweep_due(struct meta_reader *r, int64_t settled_ms);
/* True if `max_rows` has removed downloads that `keep_days` would still keep. */
bool download_history_is_shortened(struct meta_reader *r, int64_t now_ms);

/* The period for which the record names every downloader, as GET /affected shows it. */
struct download_gap {
    int64_t node, from_ms, until_ms; /* until_ms 0: the gap is still open */
    const char *reason;              /* "unreported", "dropped" or "silent" */
    const struct download_gap *next;
};
struct download_period {
    int64_t from_ms, until_ms; /* 0: there is no record yet */
    const struct download_gap *gaps;
    bool is_shortened;
};
/* `unreachable`: cluster_unreachable as JSON text. */
struct download_period download_period_get(struct meta_reader *r, struct arena *a, int64_t now_ms,
                                           const char *unreachable);

#endif
