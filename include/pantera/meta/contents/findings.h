/* SPDX-License-Identifier: Apache-2.0 */
/* The findings of what an image or a version contains. They are computed when somebody asks, so it does not
 * matter whether the advisory or the image came first. Pages, matches and promotion all ask here.
 * Sources:   advisories, the vulnerabilities that scanners report, and the blocks that people have added.
 * Ownership: the cache and the findings belong to the cache's arena.
 * Threads:   the reader's; use a pool thread. */
#ifndef PANTERA_META_CONTENTS_FINDINGS_H
#define PANTERA_META_CONTENTS_FINDINGS_H

#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/contents/holder.h"

enum { SCAN_MAX_AGE_S = 7 * 24 * 3600 }; /* an older scan is outdated */

struct component_finding {
    struct finding finding;
    const char *version; /* of the component */
    int64_t block_id;    /* 0, or the block that the finding stands for */
    bool is_from_scan;
    bool is_fix_unknown; /* the scanner does not say whether there is a fix */
};

struct contents_report {
    const struct component_finding **findings; /* the most severe one comes first */
    unsigned count;
    bool has_sbom;
    const char *problem;     /* why the contents are not wholly known, or NULL */
    const char *unscannable; /* why a scan could not tell more, or NULL */
    json_t *unchecked;       /* one text for each gap */
    const char *tool;        /* of the oldest scan, or NULL */
    int64_t scanned_ms;
};

/* Images share most of their packages, so use one cache for all reports of a request. */
struct findings_cache;
struct findings_cache *findings_cache_new(struct meta_reader *r, struct arena *a);
/* From now on, reports take the exemptions from blocks of this repository instead of the holder's. */
void findings_cache_set_target(struct findings_cache *cache, int64_t repo_id);
/* One report for `count` holders, such as the files of one version. It belongs to `a`. */
struct contents_report contents_report(struct findings_cache *cache, struct arena *a,
                                       const struct contents_holder *holders, unsigned count);
/* The same for files of a repository, as contents_of_file takes them. `paths` is a JSON array. */
struct contents_report contents_report_files(struct findings_cache *cache, struct arena *a, int64_t repo_id,
                                             const char *type, const json_t *paths);

/* Adds the kinds of packages in a holder that no source of advisories covers to one of two objects, as keys:
 * to `scanned` if a scanner has looked for their vulnerabilities, and otherwise to `unchecked`. */
void contents_uncovered(struct findings_cache *cache, const struct contents_holder *holder, json_t *scanned,
                        json_t *unchecked);
/* True if the part has a vulnerability report, or if sources of advisories cover all of its listed packages.
 * A report counts even if it has gaps, because scanning again would not close them. */
bool contents_part_is_checked(struct findings_cache *cache, const struct contents_holder *holder,
                              const struct contents_part *part);
/* A question about a CVE misses the findings that have neither a CVE nor an imported record. Returns their
 * ids as {ID OF A DOCUMENT: {ID: null}}, which belongs to `a`. */
json_t *contents_ids_without_cve(struct meta_reader *r, struct arena *a);
/* Attackers publish malware under the names of companies' own packages. True if the finding is of that kind:
 * it condemns a whole name, whose `version` is hosted here, and which no proxy has had. */
bool finding_is_namesake(struct meta_reader *r, struct arena *a, const struct finding *f,
                         const char *version);

#endif
