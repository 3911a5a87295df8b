/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/doc.h: reads and changes a package's stored document ("packument"). Pure: for a
 * pool thread.
 * Stored:  npm's format, but "dist.tarball" is a path within the repository, because the URL
 *          depends on the client. "_rev" counts the changes, so that a client learns if the
 *          document changed since it was read. */
#ifndef NPM_DOC_H
#define NPM_DOC_H

#include <jansson.h>
#include <stdint.h>

#include "pantera/base/buf.h"
#include "pantera/base/digest.h"

#define NPM_DOCUMENT_LIMIT ((size_t)64 << 20)
enum { NPM_VERSIONS = 20000 }; /* of one package */

/* `data` NULL: makes an empty document. The manifests stay folded (pantera/parse/folded.h), so `data` must
 * outlive the document. ERR_IO: the stored document is damaged. */
enum err npm_doc_load(const char *package, const char *data, size_t size, json_t **ret, struct why *why);
/* The manifest of a version, opened for a change. Borrowed; or NULL. */
json_t *npm_doc_open(json_t *doc, const char *version);
/* Increments _rev, sets the time and writes the document. Writes nothing if the package has no
 * versions and expects none (npm_doc_move). */
enum err npm_doc_store(json_t *doc, int64_t now_ms, struct buf *ret, struct why *why);

/* Facts from the tarball itself, not from its publisher's document. */
struct npm_facts {
    struct digest_values digests; /* SHA-1, SHA-512 */
    unsigned file_count;
    int64_t unpacked_bytes;
    bool shrinkwrap, gyp;  /* it contains npm-shrinkwrap.json; binding.gyp */
    const char *predicate; /* type of its attestations; NULL: no attestations */
};
struct npm_release {
    const char *package, *version, *user;
    json_t *manifest;   /* package.json as sent */
    json_t *tags;       /* {tag: version}; tags of other versions are ignored */
    const char *readme; /* or NULL */
    int64_t now_ms;
    struct npm_facts facts;
    bool moved; /* imported from another registry, without tags */
};
/* Adds a version. CONFLICT: it exists. AGAIN: `moved`, and it exists with the same content. */
enum err npm_doc_publish(json_t *doc, const struct npm_release *r, struct why *why);
/* The highest version that has a date, preferably not a prerelease; or NULL. Excerpts have it too. */
const char *npm_doc_highest(const json_t *doc);
/* moved.c: call it when an imported version has been added. Applies what the other registry's
 * document says about the version. True: that document knows the version, and has decided about `latest`. */
bool npm_doc_moved(json_t *doc, const char *version);
/* Stores what the other registry's document says about its versions, also about those that have not
 * arrived yet. Appends to `omitted` each part that was left out and why, followed by "; ".
 * BAD_REQUEST. */
enum err npm_doc_move(json_t *doc, const json_t *packument, struct buf *omitted, struct why *why);
/* Compares the digests in a client's manifest with the tarball: BAD_REQUEST, DIGEST_MISMATCH. */
enum err npm_dist_check(const json_t *manifest, const struct digest_values *got, struct why *why);

/* Sets a tag, or removes it if `version` is NULL. NOT_FOUND: no such version; BAD_REQUEST. */
enum err npm_doc_tag(json_t *doc, const char *tag, const char *version, struct why *why);
/* Applies a client's edited copy of the document. Versions that are missing in it are removed and
 * added to `removed`, an array; deprecations and maintainers are copied. Everything else is
 * ignored, also tags: they have their own requests, and npm would make a prerelease `latest` when
 * it removes a version. `revision` NULL: removes nothing. CONFLICT: the document has changed since
 * that revision, or else since the `_rev` in `wanted`. FORBIDDEN: versions are missing, but
 * `may_remove` is false. */
enum err npm_doc_replace(json_t *doc, const json_t *wanted, const char *revision, bool may_remove,
                         json_t *removed, struct why *why);
/* Removes a version and its tags. `latest` moves to its stand-in. NOT_FOUND. */
enum err npm_doc_remove(json_t *doc, const char *version, struct why *why);
/* CONFLICT unless `revision` is NULL or the current revision. */
enum err npm_doc_revision(const json_t *doc, const char *revision, struct why *why);
/* The newest version that is not newer than `limit`, and is stable if `limit` is. Without such a version or
 * a limit: the newest stable version, otherwise the newest version. NULL: no versions. */
const char *npm_doc_newest(const json_t *doc, const char *limit);

/* A version that was published under another tag than `latest` has that tag in this member of its manifest,
 * until somebody makes it the latest version. The server never does that by itself. */
#define NPM_CHANNEL "_publishedTag"
/* False if the version may become `latest`. */
bool npm_doc_is_off_latest(const json_t *doc, const char *version);
/* The version that takes over `latest` from `limit`: npm_doc_newest among those without a channel. Returns a
 * new string, or NULL if there is none. */
json_t *npm_doc_stand_in(const json_t *doc, const char *limit);

/* --- description.c --- */

#define NPM_README_OWNER "_readmeVersion" /* at the top of a stored document */
/* Copies the description, the keywords and their like from the latest version to the top of the document. */
void npm_doc_describe(json_t *doc);
void npm_doc_readme_set(json_t *doc, const char *version, json_t *readme,
                        json_t *file_name); /* borrows both */
/* Removes the readme if it is this version's. Call it while the version still has its tags and its time. */
void npm_doc_readme_drop(json_t *doc, const char *version);
/* Removes what a document from 0.8.0 may still say about a version that it no longer has. False: nothing. */
bool npm_doc_forget(json_t *doc, const char *version);
/* For a version that was restored or copied from another document: takes its readme along. */
void npm_doc_readme_take(json_t *doc, const json_t *from, const char *version);

char *npm_time_text(int64_t ms, char ret[32]); /* "2026-03-22T10:00:00.123Z" */

#endif
