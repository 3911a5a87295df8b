/* SPDX-License-Identifier: Apache-2.0 */
/* Advisories: what OSV records say about public packages (docs/adr/0025).
 * What:      a record is one OSV document. A finding is what a set of records that are aliases of each other
 *            says about one package. Withdrawn records give no finding.
 * Not here:  reading OSV (format/osv.h); the blocks that malware gets (meta/policy/block.h).
 * Ops:       advisory.import {source, records: [results of osv_read]}
 *              → {stored, withdrawn, unchanged, added, removed, invalid}; the last three count blocks.
 *              The copy of a record with the later `modified` wins.
 *            advisory.report {source, problem?, position?}: the leader has tried a source. `position` says
 * that
 *              it has read the source to its end.
 * Caches:    findings share the generation of blocks: gen_get(GEN_BLOCK, blocks_hash(a, type, key)) for a
 *            package, and gen_block_hash(family, "") for a whole family.
 * Ownership: results belong to the arena. `type` is a family, a format or the type of a repository, and `key`
 *            comes from package_key.
 * Threads:   the reader's. */
#ifndef PANTERA_META_ADVISORY_H
#define PANTERA_META_ADVISORY_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* Stored as numbers. Malware is critical. */
enum severity { SEVERITY_UNKNOWN, SEVERITY_LOW, SEVERITY_MEDIUM, SEVERITY_HIGH, SEVERITY_CRITICAL };
const char *severity_name(enum severity severity);        /* "unknown", "low", "medium", "high", "critical" */
bool severity_read(const char *name, enum severity *ret); /* in any case; also "moderate" */
enum severity severity_of_score(int score);               /* of CVSS, in tenths */

/* In the index of contents, the family of a scanner's findings (pantera/format/inventory.h). */
#define CONTENT_VULNERABILITY "vulnerability"

struct finding {
    const char *id;   /* the first record of the set, by alphabet, that names the package */
    const char **ids; /* `id` first, then all aliases, also those without a record here */
    unsigned id_count;
    const char *family, *key, *package;
    const char *versions;                /* a plain range (meta/repositories/format.h) */
    const char *fixes;                   /* the versions that the records call fixed, between blanks; or "" */
    const char *registry;                /* the URL of the only registry that the finding is about, or "" */
    const char *summary, *link, *source; /* or "" */
    enum severity severity;              /* the highest of the set */
    int score;                           /* The CVSS score times ten, or -1 without a score. */
    const char *vector;                  /* of the score, or "" */
    bool is_malware;
    bool is_informational;             /* for example "unmaintained" */
    int64_t published_ms, modified_ms; /* or 0 */
};
struct findings {
    struct finding *items;
    unsigned count;
};

/* The most severe finding comes first. A name with a stem has the findings of the stem's version, as "*". */
struct findings findings_of_package(struct meta_reader *r, struct arena *a, const char *type,
                                    const char *key);
struct findings findings_of_version(struct meta_reader *r, struct arena *a, const char *type, const char *key,
                                    const char *version);
/* One finding for each package of the advisory that has this id or alias, in any case. */
struct findings findings_of_advisory(struct meta_reader *r, struct arena *a, const char *id);
/* The findings of the next `packages` packages, by key. Begin with "", go on with the key of the last
 * finding, and stop at an empty page. */
struct findings findings_of_family(struct meta_reader *r, struct arena *a, const char *type,
                                   const char *after_key, unsigned packages);
/* The findings of the records that were stored last. */
struct findings findings_latest(struct meta_reader *r, struct arena *a, unsigned records);
bool advisories_exceed(struct meta_reader *r, unsigned records); /* findings_latest leaves some out */

bool finding_covers(struct arena *a, const struct finding *f, const char *version);
/* The lowest fixed version above `version` that the finding does not cover, or NULL. `version` NULL: the
 * highest fixed version. */
const char *finding_first_fix(struct arena *a, const struct finding *f, const char *version);
bool finding_has_id(const struct finding *f, const char *id);
/* True only for third-party packages (policy/third_party.h). The repository must have a remote on the host of
 * f->registry if the finding names one. */
bool finding_applies(struct meta_reader *r, const struct finding *f, int64_t repo_id, const char *type);
bool finding_fits_proxy(struct meta_reader *r, const struct finding *f, int64_t proxy_id);
/* The schema Finding of the API, as a new reference. `version` is as for finding_first_fix. */
json_t *finding_json(struct arena *a, const struct finding *f, const char *version);

/* The OSV record with this id as JSON text, with shortened prose. NULL: unknown or withdrawn. */
const char *advisory_record(struct meta_reader *r, struct arena *a, const char *id);
int64_t advisory_modified_ms(struct meta_reader *r, const char *id); /* also of a withdrawn one; or 0 */

/* False: no source is meant for the vulnerabilities of the family, so "no finding" says nothing. */
bool advisories_cover(struct meta_reader *r, const char *type);
/* True if the family depends on a followed source whose reading is three days overdue. */
bool advisories_are_stale(struct meta_reader *r, const char *type);
/* The names of the sources that fail, were never read, or are no longer followed while no other one covers
 * their formats. `a` owns the list. */
json_t *advisory_sources_outdated(struct meta_reader *r, struct arena *a);
/* The families that a source covers, as a new array. */
json_t *advisory_source_families(struct meta_reader *r, const char *source);

/* These two add keys to `set`, for the advisory that has this id or alias. */
void advisory_related_ids(struct meta_reader *r, const char *id, json_t *set); /* in both directions */
void advisory_left_out(struct meta_reader *r, const char *id, json_t *set); /* the parts without a finding */

/* A URL that the leader follows, or the name of an import. */
struct advisory_source {
    const char *name;
    int64_t records;      /* whose present copy came from here, without the withdrawn ones */
    int64_t newest_ms;    /* the latest `modified` of its records: the age of the data */
    int64_t updated_ms;   /* the last import, or the last complete reading; or 0 */
    int64_t tried_ms;     /* the leader's last attempt, or 0 */
    const char *problem;  /* of that attempt, or "" */
    const char *position; /* where the leader goes on, or "" */
};
/* The source with the latest update comes first. Returns their number. */
unsigned advisory_sources(struct meta_reader *r, struct arena *a, struct advisory_source **ret);
/* An unknown source has only its name. */
struct advisory_source advisory_source_get(struct meta_reader *r, struct arena *a, const char *name);

#define ADVISORIES_SETTING "advisories"
enum { ADVISORIES_INTERVAL_MS = 3600 * 1000 };
/* The URLs in the settings, or NULL. The arena owns both lists. */
json_t *advisory_feed_urls(struct meta_reader *r, struct arena *a);
const json_t *advisory_sources_followed(struct meta_reader *r, struct arena *a); /* their names */
/* The name of a followed source is its URL, with an alias for any token in it. */
const char *advisory_source_name(struct meta_reader *r, struct arena *a, const char *url);
int64_t advisory_sources_interval_ms(struct meta_reader *r);

#endif
