/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/project.h: what a repository holds of one project: our document at
 * ".pypi/<project>.json", in the terms of the simple API:
 *     {"name", "project-status": {"status", "reason"?},
 *      "files": [{"filename", "version", "hashes": {"sha256", "md5"}, "size", "upload-time",
 *                 "requires-python"?, "yanked": reason or true?, "core-metadata": {"sha256"}?,
 *                 "provenance": true?}],
 *      "releases": {version: what its metadata says}} Pure: changes a parsed document. Pool threads. */
#ifndef PYPI_PROJECT_H
#define PYPI_PROJECT_H

#include "pantera/packages/package.h"
#include "src/formats/pypi/form.h"

#define PROJECT_BYTES MIB(32)

/* `data` NULL: makes an empty document. The entries of "files" and "releases" stay folded
 * (pantera/parse/folded.h), so `data` must outlive the result. A new reference, or NULL. */
json_t *project_parse(const char *data, size_t size);
/* The status and its reason; NULL: active. */
const char *project_status(const json_t *project, const char **ret_reason);

/* The changes of a document. Each one finds its struct in upload.format. */
struct project_file { /* adds the uploaded file */
    struct upload_facts facts;
    json_t *fields; /* of its metadata */
    unsigned char blake2[32], metadata_sha256[32];
    bool has_metadata, provenance;
};
struct project_status { /* PEP 792 */
    const char *status, *reason;
};
extern const struct package_document project_upload, project_set_status;

/* tail.c */
extern const struct tail_format project_tail;
enum err project_tail_merge(const struct buf *base, const struct buf *entries, struct buf *ret);

/* package_model.read and .write */
enum err project_releases_read(struct releases *all, const char *data, size_t size, struct why *why);
enum err project_releases_write(const struct releases *all, struct buf *ret);

#endif
