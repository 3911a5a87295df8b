/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/helm.h: what the files of this format share. */
#ifndef FORMATS_HELM_H
#define FORMATS_HELM_H

#include "pantera/base/limits.h"
#include "pantera/format.h"
#include "pantera/packages/package.h"
#include "src/formats/helm/chart.h"

#define HELM_INDEX ".helm/index.json" /* the document; hidden */

/* --- hosted.c: uploads, deletions, and ChartMuseum's API for the index --- */
extern const struct publish helm_chart;      /* a chart, or a form with a chart, its provenance or both */
extern const struct publish helm_provenance; /* the text of a provenance */
/* `path`: "lib/1.0.0", or "lib" for all its versions; to read it, also "" for all charts. */
void helm_charts_get(struct http_request *req, const struct repo *repo, const char *path);
void helm_charts_delete(struct http_request *req, const struct repo *repo, const char *path);

/* --- elsewhere.c: proxies and groups --- */
void helm_elsewhere_index(struct http_request *req, const struct repo *repo);
void helm_elsewhere_get(struct http_request *req, const struct repo *repo, const char *path);

/* --- merge.c: their index.yaml. The variant of the document is registry_name_rules --- */
#define HELM_UPSTREAM_INDEX_LIMIT MIB(128) /* the largest public indexes have about 50 MB */
extern const struct document_kind helm_index_kind;

/* --- oci.c: charts that an index links to in an OCI registry. Pure --- */
extern const struct document_kind helm_oci_kind;
/* The manifest for "oci://host/name:tag"; NULL: another kind of URL. `index_url`: of the index that
 * has this link. */
const struct document *helm_oci_index(struct arena *a, const char *index_url, const char *url,
                                      const char *name, const char *version);
/* Finds the manifest's layer with the chart or its provenance. */
enum err helm_oci_locate(const struct document_source *manifest, const struct file_want *want,
                         struct arena *a, struct file_facts *ret, struct why *why);

struct copy_plan;
enum err helm_copy(struct copy_plan *plan, struct why *why); /* hosted.c */

/* tail.c */
extern const struct tail_format helm_tail;
const char *helm_tail_key(struct arena *a, const char *name, const char *version);
enum err helm_tail_merge(const struct buf *base, const struct buf *entries, struct buf *ret);

#endif
