/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/chart.h: charts and the repository's index ("The Chart Repository Guide"), as
 * JSON, which is valid YAML. Pure; any thread.
 *
 *     {"apiVersion": "v1", "generated": "…", "entries": {"lib": [{"name": "lib", "version": "1.0.0",
 *       "urls": ["charts/lib-1.0.0.tgz"], "digest": "…", "created": "…", …Chart.yaml's…}, …older]}} */
#ifndef FORMATS_HELM_CHART_H
#define FORMATS_HELM_CHART_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/base/spool.h"

/* Reads the fields of Chart.yaml that an index can have. BAD_REQUEST: not a Chart.yaml, or its name
 * or version is missing or invalid. */
MUST_USE enum err helm_chart_read(const char *text, size_t size, json_t **ret, struct why *why);
/* "charts/lib-1.0.0.tgz" */
const char *helm_chart_path(struct arena *a, const char *name, const char *version);
bool helm_name_good(const char *name);
/* Helm's versions: semver.org, but with an optional 'v', leading zeros allowed, and numbers that
 * can be missing. */
bool helm_version_good(const char *version);
int helm_version_compare(const char *a, const char *b);
/* Splits "charts/lib-1.0.0.tgz[.prov]" into name and version. If several hyphens could end the
 * name, the version with the most numbers wins, then the longest: "a-2-1.0.0.tgz" is a-2, 1.0.0.
 * False: not a chart's file name. */
bool helm_file_read(struct arena *a, const char *path, const char **ret_name, const char **ret_version);
/* The file that a provenance is for, and its SHA-256 in hex. NULL: not a valid provenance. */
const char *helm_prov_file(struct arena *a, const char *text, size_t size, const char **ret_sha256);

/* --- the index --- */
/* Copies an entry of another repository's index, with only the fields that Helm can read. A new
 * reference. */
json_t *helm_entry_read(const json_t *theirs);
/* Parses an index (JSON or YAML). `data` NULL: makes an empty one. UPSTREAM: not an index. */
MUST_USE enum err helm_index_read(const char *data, size_t size, json_t **ret, struct why *why);
/* The same for a hosted index, whose lists and entries stay folded (pantera/parse/folded.h). So `data` must
 * outlive the result. INTERNAL: the index is damaged. */
MUST_USE enum err helm_index_open(const char *data, size_t size, json_t **ret, struct why *why);
/* These two open the chart's list, and return it or one of its entries. Borrowed; or NULL. */
json_t *helm_index_versions(json_t *index, const char *name);
json_t *helm_index_find(json_t *index, const char *name, const char *version);
const char *helm_entry_path(struct arena *a, const json_t *entry); /* of a hosted chart's file; or NULL */
/* Adds an entry for a version that the chart does not have. */
void helm_index_add(json_t *index, const char *name, json_t *entry);
/* Adds a parsed entry and replaces one with the same name and version. Takes `entry`. */
void helm_index_put(json_t *index, json_t *entry);
/* Sorts the opened lists, highest version first, and leaves out the empty ones. */
enum err helm_index_write(json_t *index, struct buf *ret);
#define HELM_INDEX_LIMIT MIB(64)

/* --- places.c: the URLs of an index's charts --- */
struct helm_place {
    const char *url, *sha256; /* hex; "": unknown */
    int64_t released_ms;      /* 0: unknown */
    const char *line;         /* from helm_line_write */
};
/* merge.c: appends the line for one entry of an index. */
void helm_line_write(struct arena *a, const char *name, const json_t *theirs, struct buf *ret);
/* Writes a sorted text, in which helm_places_find finds a chart without reading all of it. */
/* Frees the entries as it goes, so that the files of an index need no more memory than the index itself. */
enum err helm_places_write(json_t *index, struct arena *a, struct spool *spool, struct buf *ret);
/* Strings are in the arena. False: no such chart. */
bool helm_places_find(const char *data, size_t size, struct arena *a, const char *name, const char *version,
                      struct helm_place *ret);

#endif
