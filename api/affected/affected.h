/* SPDX-License-Identifier: Apache-2.0 */
/* This struct holds the state of one request to /affected. The arena of its search job owns it. */
#ifndef API_AFFECTED_AFFECTED_H
#define API_AFFECTED_AFFECTED_H

#include "pantera/meta/contents/findings.h"
#include "pantera/meta/contents/search.h"
#include "pantera/meta/downloads/search.h"
#include "pantera/meta/downloads/version_set.h"
#include "pantera/meta/fleet/workload.h"
#include "pantera/registry/search_job.h"

#define DIGEST_PREFIX "sha256:"

enum affected_list {
    LIST_STORED,
    LIST_HOSTED, /* has the name and the version of a public package that an advisory names */
    LIST_DOWNLOADS,
    LIST_CONTAINED,
    LIST_PULLS, /* downloads of what contains a version */
    LIST_UNKNOWN,
    LIST_RUNNING,     /* workloads that use what is stored or contains a version */
    LIST_CREDENTIALS, /* that have downloaded a version, and those that they have made */
    LIST_PUBLISHED,   /* by these credentials */
    LIST_CHANGES,     /* everything else that they have done */
    LISTS
};

/* What the lists have come across and could not check. The objects are sets of their keys. */
struct affected_gaps {
    int64_t images, platforms, deleted_images, files; /* with unknown contents */
    int64_t images_without_base;
    int64_t unscannable; /* charts, caches and the like, without an SBOM */
    int64_t dropped, dropped_images;
    int64_t hosted_downloads;
    int64_t oldest_scan_ms;
    bool lacks_sources;      /* source_packages_are_missing */
    bool has_layer;          /* a digest is that of an image's layer */
    bool lacks_history;      /* a digest's files may have been removed before that was recorded */
    json_t *reused;          /* versions that were asked for by name, and have had several contents */
    struct tag_survey *tags; /* of the tags among the questions */
    unsigned tag_count;
    json_t *unchecked_families, *scanned_families;
    json_t *ids_without_cve; /* of findings in scans */
    json_t *hosted_repos, *unseen_names;
    json_t *other_versions; /* of the last package: seen, but not in its range */
    json_t *odd_versions;   /* "PACKAGE@VERSION": seen, but the format cannot read the version */
};

struct affected {
    struct search_job *job;
    struct arena *arena;
    struct meta_reader *reader;
    bool sees_downloads, sees_all_repos, sees_sources, sees_fleet;
    bool wants_summaries;
    json_t *closed_groups; /* as keys: the caller may read these groups, but not all their members */
    struct search_repo *group_members; /* of those groups, each under its group's name */
    unsigned group_member_count;
    int64_t page, size;

    json_t *questions;  /* [{q, versions?}] */
    json_t *problems;   /* of a list: the questions that were not understood. NULL: there is one question */
    json_t *advisories; /* the ids among the questions */
    struct findings findings; /* of these advisories */
    json_t *packages;         /* {format, package, versions} by family and key */
    json_t *named;            /* the keys of `packages` that a question has named itself */
    bool has_campaign;        /* among the questions */
    bool has_skipped_members; /* of a campaign or a file name, so an empty answer proves nothing */
    json_t *digests;          /* of questions and campaigns, as keys with DIGEST_PREFIX */
    json_t *tagged_images;    /* digest → {certain, tags}: what the tags among the questions stand for */
    json_t *narrowed_tags;   /* ids in `downloads`, as keys: these tags stand for only some of their images */
    json_t *asked_versions;  /* id in `downloads`, for LIST_DOWNLOADS → true unless it is ambiguous */
    json_t *source_families; /* as keys: their source packages have been checked for gaps */
    enum err name_err;       /* the name looks wrong, so "nobody" would mislead */
    struct contents_search *contents;
    struct download_search *downloads;
    struct spread *spread; /* NULL: the caller may not read the audit log */
    struct workload_search *workloads;
    struct workload_totals workload_totals;
    int64_t inventories;        /* of agents; 0: nobody knows what is running */
    json_t *inventory_problems; /* inventory_problems */

    json_t *items[LISTS];
    int64_t totals[LISTS];
    json_t *users[LISTS];     /* as keys, from all pages */
    json_t *summaries[LISTS]; /* {items, hasMore}, if the request asks for them */
    bool is_contained;        /* for certain, and not only by a declared range */
    const char *unreachable;  /* for download_period_get */
    int64_t history_from_ms;  /* of the download history */
    json_t *period;           /* "complete" of the answer */
    bool are_contents_ready;
    struct affected_gaps gaps;
    json_t *unchecked; /* [{kind, message}] */
};

/* The three steps on the pool. */
enum err affected_questions_read(struct affected *f, struct why *why);
void affected_lists_make(struct affected *f);
void affected_gaps_describe(struct affected *f);

/* Clients got the content at most in the outer period, and no other content in the certain one. */
struct content_period {
    int64_t from_ms, certain_from_ms, certain_until_ms, until_ms;
};
enum { DOWNLOAD_ROUNDING_MS = SLOT_MINUTE + SLOT_SECOND };

/* downloads.c. Each version in f->downloads has such a label, which says how its downloads are listed. */
struct download_label {
    enum affected_list list; /* For LIST_HOSTED, the downloads are only counted. */
    int64_t version_id;      /* set only by digests.c */
    json_t *item;            /* describes the version */
    const int64_t *twin_ids; /* Their clients are left out: an index's platforms, or an image's tags. */
    unsigned twin_count;
    struct content_period *periods; /* when the version had the digest that was asked for; none: always */
    unsigned period_count;
    bool is_ambiguous; /* it was asked for by name, but has had several contents */
};
struct download_match {
    bool is_possible; /* false: the client has downloaded the version only while it had other content */
    bool is_certain;  /* its first download had the content */
    int64_t from_ms;  /* the earliest time at which it can have got the content */
};
struct download_match download_match(const struct download_record *d, const struct download_label *label);
/* Takes the label's item. */
void affected_downloads_want(struct affected *f, int64_t version_id, struct download_label label);
/* A version's id as the key of a JSON object. */
const char *affected_version_key(const struct affected *f, int64_t version_id);
/* The version's value in f->asked_versions, or NULL. */
const json_t *affected_asked_version(const struct affected *f, int64_t version_id);
void affected_downloads_list(struct affected *f);

/* image_tags.c. Note a package's tags before searching for it, and finally ask for the images' pulls. */
struct block_subject;
void tagged_images_note(struct affected *f, const struct block_subject *wanted);
void tagged_images_search(struct affected *f);

/* digests.c */
void affected_digests_search(struct affected *f);
/* Reads "sha256:HEX". */
bool digest_decode(const char *digest, unsigned char ret[32]);
/* The version under which the downloads of a stay's file are recorded. 0: nobody has downloaded it. */
struct content_stay;
int64_t stay_version_id(struct meta_reader *r, struct arena *a, const struct content_stay *stay);
/* A search of its own, for the downloads of the keys of `digests`. Its labels are download_labels. */
struct download_search *digest_downloads_find(struct affected *f, json_t *digests);

/* file_names.c. Returns what a user's name stands for, as an object of {package, versions}. */
json_t *affected_name_resolve(struct affected *f, const char *family, const char *name, const char *versions);

/* lists.c. Sort once, before the first lookup. NULL: the repository is deleted, or the caller may not read
 * the file. */
void job_repos_sort(struct search_job *j);
const struct search_repo *job_readable_repo(const struct search_job *j, int64_t id, const char *path,
                                            const char *name);
/* Counts an item of a list. Returns true if it belongs on the requested page. */
bool affected_item_count(struct affected *f, enum affected_list list);
json_t *holder_tags_json(struct meta_reader *r, const struct contents_holder *h);
/* answer.c: the period in which the record of downloads is complete, as responses show it. */
json_t *download_period_json(const struct download_period *period);

#endif
