/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which versions retention deletes, for all formats, for the job and for its
 * preview. A version goes if a rule fits it (meta/artifacts/retention.h), unless it is in use
 * (packages/model.h): a name leads to it, it accompanies a file that stays, or a version that stays needs
 * it.
 * Threads: a job's, because the functions wait for the stores. */
#ifndef JOBS_VERDICT_H
#define JOBS_VERDICT_H

#include <stdatomic.h>

#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/packages/model.h"
#include "pantera/registry/parts.h"
#include "src/jobs/job.h"

/* The orders in which ranks.c sorts versions. The list keeps the last one. */
enum version_date {
    DATE_ARRIVED,   /* the last write of one of its files to this repository */
    DATE_CHANGED,   /* the same, with imported files at their original dates */
    DATE_COMPLETED, /* the publication of its newest file */
    DATE_PUBLISHED, /* the publication of its earliest file, or of the one that completes it */
    VERSION_DATES
};

struct verdict { /* about a version, or about one build of a version */
    const char *package, *version;
    const char *build;                   /* NULL: the whole version */
    const struct retention_file **files; /* in the order in which they are deleted */
    unsigned file_count;
    int64_t bytes;
    struct retention_facts facts;
    bool goes;
    bool spared; /* it stays although a rule fits it */
    const char *reason;
    int64_t serial; /* retention_serial before its files were read */
    /* private */
    const char *series; /* It is ranked among the versions with the same series. */
    int64_t dates[VERSION_DATES];
    bool is_undated;                  /* the file behind DATE_PUBLISHED was imported without a date */
    bool counts_for[RETENTION_RULES]; /* the rules in which it displaces older versions */
    const char *belongs_to;
    int64_t arrived_ms; /* of a build */
    int64_t built_ms;   /* of a build: its timestamp, but not later than its arrival */
    bool incomplete;    /* none of its own files belongs to a complete release */
};

struct verdicts {
    struct verdict *list; /* newest first; the old builds of a version that stays come after all versions */
    unsigned count;
    bool waiting; /* a version is spared for a reason that can end without a change of the package's files */
};

struct judge { /* of one repository */
    struct job *job;
    const struct retention *rules;
    int64_t now_ms;
    const atomic_bool *abandoned;    /* a preview or a collector sets it, because it cannot call job_step */
    const struct parts_order *order; /* of the request that a collector works for; NULL in a job */
    json_t *own_marks;     /* {path: true}: the manifests whose deletion this run or request has begun */
    bool is_upstream_down; /* see only_copy.c */
    bool names_workloads;  /* reasons may show the fleet */
    /* private */
    const struct format *format;
    const struct package_model *model;
    bool deletes_orphans; /* retention_deletes_orphans */
    struct arena arena;
    struct blob_store *store; /* the one that was read last */
    const char *store_name;
    json_t *doomed; /* {package: {path: true}}: what would go if no other package needed it */
    struct link_index *links;
    json_t *recent_links; /* see links.c */
    bool is_preview;      /* Somebody waits for it, so it reads more files at a time than a run. */
    struct forecast {
        const char *const *packages; /* those that have no prediction yet */
        unsigned count;
        json_t *paths; /* of the last package that has one */
        size_t taken;
        json_t *unselected; /* a set of packages; see judge_found_unselected */
    } forecast;
    json_t *documents; /* {object's key: content}, of those that were read last */
    struct folder_index *folders;
    json_t *arrivals; /* {version's key: serial of its newest file}, for the files since judge_init */
    int64_t arrivals_serial;
};

void judge_init(struct judge *j, struct job *job, const struct retention *rules, int64_t now_ms);
void judge_release(struct judge *j);
/* Judges all versions of a package. *ret is the arena's, and is also set after an error, which means that a
 * document could not be read: the versions that it might protect stay. */
enum err verdicts_of(struct judge *j, struct arena *a, const char *package, struct verdicts *ret,
                     struct why *why);
/* Call it just before a deletion. False: the version has changed or got another file since its verdict. */
bool verdict_holds(struct judge *j, const struct verdict *v);
/* {version: reason} for the versions that a tag or a place leads to, in the arena of `all`. Pure. */
json_t *judge_named(const struct judge *j, const struct releases *all);

/* --- for verdict.c, links.c and parts_*.c --- */
bool judge_file_get(const struct judge *j, struct arena *a, const char *path, struct artifact_row *ret);
struct file_identity judge_role_of(const struct judge *j, struct arena *a, const char *path);
bool judge_has_parts(const struct judge *j);                    /* versions share files, as images do */
MUST_USE enum err judge_step(struct judge *j, struct why *why); /* CANCELED: nobody waits for the result */
/* Makes the store `name` the judge's `store`, and closes the former one. */
MUST_USE enum err judge_open(struct judge *j, const char *name, struct why *why);
/* Reads a file of any repository into `ret`, which the caller frees, also after an error. */
enum err judge_read(struct judge *j, const char *path, const struct artifact_row *row, struct buf *ret,
                    struct why *why);
/* The path of the file that a version's file accompanies, or NULL. It may read the file. */
const char *judge_belongs_to(struct judge *j, struct arena *a, const char *path);
/* Why a file must stay for the sake of workloads (meta/fleet/need.h), or NULL. */
const char *judge_need(const struct judge *j, struct arena *a, const char *path);
/* The same for any copy of a manifest, in any repository. */
const char *judge_need_anywhere(const struct judge *j, struct arena *a, const char *path);
/* True if this file of the judged repository goes, unless another package needs it. */
bool judge_deletes(struct judge *j, const char *package, const char *path);

/* --- forecast.c --- */
/* Call it before each package of a list, with the rest of that list, and with NULL after its end. */
void judge_expect(struct judge *j, const char *const *packages, unsigned count);
/* True if the forecast has just seen that the rules select nothing in this package. */
bool judge_found_unselected(const struct judge *j, const char *package);
/* The path of the next POM or package document that will probably be read. NULL: the list has no more. */
const char *judge_predict(struct judge *j, struct arena *a);

/* --- documents.c --- */
/* Reads a package's own document with its tail. A missing one leaves `ret` as it is. */
enum err judge_document_read(struct judge *j, struct arena *a, const char *package, struct buf *ret,
                             struct why *why);

/* --- parts_use.c --- */
/* Adds the downloads of their visible parts to the facts of the versions. Reads the parts only if that could
 * keep a version that goes. An error means that a part could not be read. */
enum err parts_downloads_add(struct judge *j, const char *package, struct verdicts *all, struct why *why);

/* --- links.c --- */
/* Sets *ret_reason, in the arena, if a file that stays needs the version; otherwise to NULL. */
enum err links_need(struct judge *j, struct arena *a, const struct verdict *v, const char **ret_reason,
                    struct why *why);

#endif
