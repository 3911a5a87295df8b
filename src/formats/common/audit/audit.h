/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the audit of a client from upstream's advisories and our findings (pantera/registry/findings.h). */
#ifndef FORMATS_COMMON_AUDIT_H
#define FORMATS_COMMON_AUDIT_H

#include "pantera/registry/findings.h"

/* --- on the loop --- */

struct audit_lookup { /* the request's memory */
    const char **names;
    bool *private;
    unsigned count;
    json_t *findings; /* {name: [finding]} */
};
typedef void audit_lookup_cb(struct http_request *req, const struct repo *repo, struct audit_lookup *found);
/* Looks up the keys of `names`, some in each turn of the loop. `done` does not run if the request ends. */
void audit_look_up(struct http_request *req, const struct repo *repo, json_t *names, audit_lookup_cb *done);

/* Adds `ours` to upstream's answer, which is an object. Runs on a pool thread. */
typedef void audit_merge_fn(struct arena *a, json_t *answer, json_t *ours);
/* The argument of audit_answer. Takes `ours`, which the loop must not change afterwards. */
void *audit_merger(struct http_request *req, const struct repo *repo, audit_merge_fn *merge, json_t *ours);
/* For a client whose builds survive a failed audit: stale advisories do not stand in for upstream's. */
void audit_merger_refuse_stale(void *merger);
#define AUDIT_STALE "an advisory source has not been updated for days; see `pantera advisory sources`"
/* For a client that ignores the header Pantera-Warning, but prints this member of the answer. */
void audit_merger_warn_in(void *merger, const char *key);
/* Keeps the answer of a further upstream of a group. */
void audit_merger_add(void *merger, const char *data, size_t size);
/* An upstream has failed. The audit then fails if it finds nothing, unless a source covers the format. */
void audit_merger_add_failure(void *merger);
/* Replies with upstream's answer and ours. After an error, it replies with ours alone, or fails if no
 * source covers the format. */
document_cb audit_answer;
/* Adds another upstream's answer to the first one. Runs on a pool thread. */
typedef void audit_join_fn(json_t *answer, json_t *more);
audit_join_fn audit_join_lists;
/* As audit_answer, for the answers that audit_merger_add has kept. If some upstreams have failed, the
 * static header `notice`, which the client prints, says so. */
void audit_answer_joined(struct http_request *req, void *merger, audit_join_fn *join, const char *notice);
/* For an upstream that offers no advisories, and a client that audits in every build. An error would stop
 * all builds, so a missing source only gives the warning. */
void audit_answer_alone(struct http_request *req, void *merger);
#define AUDIT_UNCHECKED                                                                                      \
    "advisories were not checked: the upstream provides none, and no source covers this format; "            \
    "see `pantera advisory sources`"

/* --- pure --- */

const char *finding_level_name(const json_t *finding);
const char *finding_cve(const json_t *finding); /* or NULL */
/* Joins the ranges of upstream's entries about the finding, under any of its ids. The entries have them under
 * `range_key`, as `format` writes them. NULL: there is no usable range. */
const char *finding_upstream_range(struct arena *a, const json_t *finding, const json_t *entries,
                                   const char *format, const char *range_key);
/* True if that range has all versions of the finding. */
bool finding_is_within(const json_t *finding, const json_t *entries, const char *format,
                       const char *range_key);
/* The member of an object, which is made anew if it is missing or has another type. */
json_t *audit_list_at(json_t *object, const char *key);
json_t *audit_object_at(json_t *object, const char *key);

struct finding_interval {
    const char *low, *high; /* "": no limit */
    bool has_low, has_high; /* the limit itself is affected */
};
unsigned finding_intervals(struct arena *a, const json_t *finding, struct finding_interval **ret);

/* --- osv.c --- */

/* Answers v1/query, v1/querybatch and v1/vulns/ID. False: the request is about something else. */
bool osv_handle(struct http_request *req, const struct repo *repo, const char *path);

#endif
