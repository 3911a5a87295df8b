/* SPDX-License-Identifier: Apache-2.0 */
/* Rows about a proxy's cached files (remote, ETag, dates), and claims:
 * which node is fetching a path from upstream.
 * Ops:     artifact.cache {as artifact.put, upstream: {remote, url?, asked?, etag?, last_modified?,
 *            released_ms}, token?}: stores the artifact and its upstream row, and releases the
 *            claim `token`.
 *          upstream.seen {repo_id, path, upstream: {…}, token?, name?, version?}: updates only the row,
 *            because the file has not changed upstream. `name` and `version` correct those of the artifact.
 *          With `digest_folder`, both also store the copy there under its SHA-256. With `keeps_earlier`,
 *            artifact.cache keeps replaced bytes at EARLIER_COPIES + path, unless that exists. With
 *            `former_targets`, a text or null, it replaces what upstream_former_targets returns.
 *            With `site`: {type, link?, accept?}, it also stores these headers, and does what site.h
 *            describes.
 *            With `purge_serial`, it fails with CONFLICT if the proxy has been purged since that was read.
 *          upstream.purge {repo_id, path, tree} → {deleted, more}: deletes the artifact and
 *            the row of `path`, with `tree` also everything below it ("": everything), and makes
 *            nodes forget which paths are missing upstream. Repeat it while there is more.
 *          fetch.claim {repo_id, path, node, incarnation, token, ttl_ms} → {granted}: also prolongs
 *            a claim.
 *          fetch.release {repo_id, path, token}
 * Threads: the reader's. */
#ifndef PANTERA_META_UPSTREAM_H
#define PANTERA_META_UPSTREAM_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

#define EARLIER_COPIES ".earlier/"

struct upstream_row {
    const char *remote, *url, *etag, *last_modified; /* all but the first may be NULL */
    int64_t released_ms, checked_ms;
    /* Only for download sites; otherwise NULL or 0. */
    const char *link;    /* upstream's Link header; a target that begins with '/' is a path of the proxy */
    const char *accept;  /* The response varies by Accept, and this one was sent. */
    int64_t outdated_ms; /* when one of its companions last got new bytes */
    int64_t seen_ms;     /* when these bytes were first cached */
};
/* NOT_FOUND. */
enum err upstream_row_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                          struct upstream_row *ret);
/* How long the copy is fresh, as it was stored with it. -1: that is not known. */
int64_t upstream_lifetime_get(struct meta_reader *r, int64_t repo_id, const char *path);
/* Where the document's moving names pointed before; or NULL. Only the registry understands the text. */
const char *upstream_former_targets(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                    const char *path);
int64_t upstream_purge_serial(struct meta_reader *r, int64_t repo_id); /* Each purge raises it. */
/* The result is the node whose claim lasts beyond `after_ms`, or 0. */
int fetch_claim_node(struct meta_reader *r, int64_t repo_id, const char *path, int64_t after_ms);
enum { CLAIM_OF_NO_NODE = -1 }; /* No restart ends such a claim. */
/* The path of the first lasting claim that is above `after`, and is `prefix` followed by ASCII; or NULL. */
const char *fetch_claim_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                             const char *after, int64_t now_ms);

#endif
