/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of this folder share. */
#ifndef STORAGE_META_CONTENTS_INTERNAL_H
#define STORAGE_META_CONTENTS_INTERNAL_H

#include <jansson.h>

#include "pantera/meta/contents/holder.h"
#include "pantera/meta/contents/queue.h"
#include "storage/meta/artifacts/same_bytes.h"
#include "storage/meta/sql.h"

#define MANIFESTS "/_manifests/"
#define TAGS "/_tags/"
#define NOT_READ_YET "not read yet"
/* Scans have this repository, and the path DIGEST/KIND. */
#define SCANS_REPO_ID ((int64_t)0)

/* The path of the manifest that has the bytes of the tag in the row `a` of artifact. */
#define MANIFEST_OF_TAG                                                                                      \
    "substr(a.path, 1, instr(a.path, '" TAGS "') - 1) || '" MANIFESTS "sha256/' || "                         \
    "(SELECT lower(hex(sha256)) FROM blob WHERE id = a.blob_id)"
#define SELECT_MANIFEST_OF_TAG "SELECT " MANIFEST_OF_TAG " FROM artifact a WHERE repo_id = ? AND path = ?"
/* The tags of a manifest, for manifest_tags_bind. A manifest can have a digest that is no SHA-256. */
#define SHA256_OF_MANIFEST                                                                                   \
    "ifnull(?1, (SELECT sha256 FROM artifact m CROSS JOIN blob b ON b.id = m.blob_id "                       \
    "WHERE m.repo_id = ?2 AND m.path = ?4))"
#define BLOBS_OF_MANIFEST BLOBS_WITH(SHA256_OF_MANIFEST)
#define SELECT_TAGS                                                                                          \
    "SELECT path FROM artifact INDEXED BY artifact_by_blob WHERE blob_id IN " BLOBS_OF_MANIFEST              \
    " AND repo_id = ?2 AND path > ?3 AND path < ?3 || '~'"
/* The formats in the record of downloads, with one seek for each. */
#define SELECT_DOWNLOADED_FAMILIES                                                                           \
    "WITH RECURSIVE f(name) AS (SELECT min(family) FROM downloaded_version UNION ALL "                       \
    "SELECT (SELECT min(family) FROM downloaded_version WHERE family > f.name) FROM f WHERE name NOT NULL) " \
    "SELECT name FROM f WHERE name NOT NULL"
#define SELECT_PULL                                                                                          \
    "SELECT 1 FROM downloaded_version WHERE family = ? AND key = ? AND version = ? AND repo_id = ?"

/* --- manifest.c --- */

enum { SHA256_BYTES = 32 };
const unsigned char *sha256_of_hex(struct arena *a, const char *hex); /* NULL: it is not a SHA-256 */

struct manifest_name {
    int64_t repo_id;
    const char *path;
    const char *image, *digest; /* NULL: the path is not that of a manifest */
};
struct manifest_name manifest_name_of(struct arena *a, int64_t repo_id, const char *path);
void manifest_tags_bind(struct sql *q, struct arena *a, const struct manifest_name *m);
/* Readers and operations both need the next two, so they take the statement, and end it. */
bool manifest_was_pulled(struct sql *select_pull, struct arena *a, const char *family,
                         const struct manifest_name *m);
const char *image_family_among(struct sql *select_types, struct arena *a); /* or NULL */
/* The path of a stored file with the bytes of the manifest, or NULL. */
const char *manifest_file(struct meta_reader *r, struct arena *a, const struct manifest_name *m);
/* A deleted image still matters if somebody has pulled it, or an agent reports it. */
bool manifest_may_be_running(struct meta_reader *r, const struct contents_holder *h,
                             const struct manifest_name *m);
/* A deleted repository keeps its rows for an undo, but its images count as deleted. */
bool repository_is_present(struct meta_reader *r, int64_t repo_id);
bool image_is_listed_by_index(struct meta_reader *r, const struct contents_holder *h);

/* --- image.c --- */

/* Completes a holder that has its arena, repository, family and path. False: it is no image, or it is gone
 * and cannot be running. */
bool image_describe(struct meta_reader *r, struct contents_holder *h);
/* The same for a manifest that is about to be sent, and so is not gone. `is_disguised`: see pulled_image. */
bool image_describe_served(struct meta_reader *r, struct contents_holder *h, bool is_disguised);
void part_document_add(struct meta_reader *r, struct arena *a, struct contents_part *part, int64_t id);

/* --- holder.c --- */

/* A holder for image_describe. `path` is that of a tag or a manifest. */
struct contents_holder image_holder_at(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                       const char *type, const char *path);

/* --- for operations --- */

bool path_has_row(struct txn *t, const char *query, int64_t repo_id, const char *path);
/* Queues a proxy's manifest or tag. Other files are ignored. */
void cached_manifest_queue(struct txn *t, int64_t repo_id, const char *path);
void content_items_add(struct txn *t, int64_t file_id, const json_t *items);
/* Stores what a document says about itself, and hands the file to the matcher. */
void content_file_complete(struct txn *t, int64_t file_id, const json_t *facts);
void content_file_forget(struct txn *t, int64_t repo_id, const char *path);
/* Keeps the contents of a path without a file, until the sweep finds that nobody needs them. */
void content_file_keep(struct txn *t, int64_t repo_id, const char *path);

/* base_image.c: the family of a Linux distribution's packages that the document lists, or NULL. */
const char *document_distribution_family(struct arena *a, const struct contents_document *document);
bool family_is_distribution(const char *family);

/* --- coverage.c --- */

/* True if the document is a scan that has looked for the vulnerabilities of this type of packages. */
bool document_checks(struct arena *a, const struct contents_document *d, const char *family);
/* Why a scan for vulnerabilities may have missed some, or NULL. `reported` has the families of its findings
 * as keys. */
const char *scan_doubt(struct arena *a, const struct contents_document *scan, const json_t *reported);

#endif
