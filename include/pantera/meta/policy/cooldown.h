/* SPDX-License-Identifier: Apache-2.0 */
/* The cooldown blocks versions that upstream has published only recently.
 * Here are its rows: the configuration and the blocked versions. exception.h has what people have allowed.
 * cooldown_decide (registry.h) decides whether a version is blocked.
 * Ops:     cooldown.config {patch, by?, after} → {more, after}: changes the configuration, then deletes the
 *            blocks of repositories without cooldown and sets a new end for the others. `after` is {} at
 *            first. While there is more, repeat it with the result's `after` and with `continued`.
 *          cooldown.review {repo_id, after} → {more, after}: the same for one repository with a new
 *            configuration. repo.put has done the first step.
 *          cooldown.block {repo_id, package, version, reason, released_ms, until_ms} → {blocked}:
 *            false if somebody has allowed the version meanwhile. until_ms 0: for ever. For
 *            UNKNOWN_AGE, released_ms is when the version was first seen. NOT_FOUND: no such
 *            repository.
 *          cooldown.seen {repo_id, package, versions}: stores that these versions, at most 1000,
 *            are first seen now, unless they were seen before. Also stores that a version is a part
 *            of another: "D in P of <ms>" (src/registry/policy/named.c).
 * Threads: the reader's. */
#ifndef PANTERA_META_COOLDOWN_H
#define PANTERA_META_COOLDOWN_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"
#include "pantera/meta/repositories/format.h"

#define COOLDOWN_SETTING "cooldown"
#define COOLDOWN_AGE_MOST_MS (3650ll * 24 * 3600 * 1000)

/* How to treat versions for which upstream gives no release date. */
enum cooldown_unknown {
    COOLDOWN_FIRST_SEEN, /* their age begins when this cluster first sees them */
    COOLDOWN_ALLOW,
    COOLDOWN_BLOCK,
};
/* The settings for one repository: its own, those of its type, the global ones, and last its default. */
struct cooldown_rule {
    bool enabled;
    int64_t age_ms;
    enum cooldown_unknown unknown;
    int64_t frozen_ms; /* versions released after this time are blocked; 0: no freeze */
};
struct cooldown_ruling {
    bool allowed;
    const char *reason; /* TOO_YOUNG, UNKNOWN_AGE, FROZEN; static */
    int64_t until_ms;   /* 0: until somebody decides */
    bool unseen;        /* its age begins now; the caller must propose cooldown.seen */
};
/* Decides by age alone. Pure. `released_ms` 0: unknown. `seen_ms`: when this cluster first saw
 * the version; 0: never. */
struct cooldown_ruling cooldown_rule_judge(const struct cooldown_rule *rule, int64_t released_ms,
                                           int64_t seen_ms, int64_t now_ms);
#define COOLDOWN_FOREVER_MS 253402300799000ll /* 9999-12-31: only a decision ends the block */
/* For rows of struct field. */
enum err cooldown_age_check(const char *name, const json_t *value, struct why *why);
enum err cooldown_freeze_check(const char *key, const json_t *value, struct why *why);
/* Whom users can ask to release a version, from the configuration; or NULL. Borrowed. */
const char *cooldown_contact(const json_t *config);
/* `config`: the setting COOLDOWN_SETTING, or NULL; `repo_config`: {"repo": {...}}, or NULL. */
struct cooldown_rule cooldown_rule(const json_t *config, const char *type, const json_t *repo_config);
/* True if versions without a date skip the proxy's cooldown, although nobody has asked for that. */
bool cooldown_spares_undated_by_default(const json_t *config, const char *type, const json_t *repo_config);
/* True if a sample of the proxy's cached versions has no release date at all. */
bool cooldown_lacks_dates(struct meta_reader *r, int64_t repo_id);
/* Checks a configuration that a client sends, complete or in part. BAD_REQUEST names the
 * mistake. */
enum err cooldown_config_check(const json_t *body, struct why *why);
/* The configuration for an answer: complete, with durations as "7d", "3h", "30m". A new
 * reference. */
json_t *cooldown_config_describe(const json_t *config);

/* Lists all rows of a package, including ended blocks, but not ended exceptions. With the key "" those of all
 * packages; then `version` is "KEY VERSION". Strings are valid until `each` returns. */
struct cooldown_row_of {
    const char *version, *reason; /* reason: of a block */
    bool allowed, by_age;
    int64_t released_ms, until_ms; /* released_ms: of an allowed version, when somebody decided */
};
void cooldown_rows(struct meta_reader *r, int64_t repo_id, const char *key,
                   void (*each)(const struct cooldown_row_of *row, void *arg), void *arg);

/* Lists when this cluster first saw versions without a date. `version` is borrowed until `each`
 * returns. */
void cooldown_seen(struct meta_reader *r, int64_t repo_id, const char *key,
                   void (*each)(const char *version, int64_t seen_ms, void *arg), void *arg);

enum cooldown_sort {
    COOLDOWN_BY_DATE,
    COOLDOWN_BY_UNTIL,
    COOLDOWN_BY_PACKAGE,
    COOLDOWN_BY_VERSION,
    COOLDOWN_BY_REPO
};
struct cooldown_query {
    const char *search;     /* in package, version and repository; NULL: all */
    const json_t *repo_ids; /* array of the repositories that may be seen; NULL: all */
    enum cooldown_sort sort;
    bool descending;
    int64_t now_ms, offset, limit;
};
struct cooldown_row {
    const char *package, *version, *repo, *type, *reason;
    int64_t blocked_ms, until_ms;
};
void cooldown_list(struct meta_reader *r, struct arena *a, const struct cooldown_query *query,
                   struct cooldown_row **ret, unsigned *ret_count, int64_t *ret_total);
const char *cooldown_list_sql(const struct cooldown_query *query); /* a test checks its plan */

#endif
