/* SPDX-License-Identifier: Apache-2.0 */
/* Exceptions: what people have allowed although the policy rejects it.
 * Kinds:     version    one version in one repository. Overrides the cooldown and the blocks of that moment.
 *            package    a name or a pattern, with a range or a pattern of versions. Overrides the cooldown.
 *            advisory   an advisory or a finding. Overrides the rules about vulnerabilities.
 * Ops:       Their names are also actions in the audit log. Those that add take {reason, until_ms, by}.
 *            cooldown.unblock {repo, package, version}: allows a version, even if it is not blocked now.
 *            cooldown.unblock_all {repo, before_ms?} → {unblocked, more, before_ms}: allows the versions that
 *              are in cooldown. While there is more, repeat it with the before_ms of the first result.
 *            cooldown.unrelease {repo, package, version}: removes a version's exception in all spellings.
 *            cooldown.exempt {repo?, package, version} → {id}, and cooldown.unexempt {id}
 *            waiver.add {advisory, repo?} → {id}: replaces the exception for this advisory and repository.
 *            waiver.remove {id, advisory, repo?}: the last two are for the audit log.
 * Ownership: results belong to the arena.
 * Threads:   the reader's. */
#ifndef PANTERA_META_EXCEPTION_H
#define PANTERA_META_EXCEPTION_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"
#include "pantera/meta/policy/notation.h"

#define EXCEPTION_VERSION "version"
#define EXCEPTION_PACKAGE "package"
#define EXCEPTION_ADVISORY "advisory"

struct exception {
    const char *kind;
    int64_t id;      /* counts within the kind; 0 for a version */
    int64_t repo_id; /* 0: it applies in all repositories, and `repo` and its `type` are NULL */
    const char *repo, *type;
    /* A version has its package's key. A package is stored as it was written, because an exception for all
     * proxies has no format. */
    const char *subject;
    const char *version;
    const char *reason, *by;      /* or NULL */
    int64_t created_ms, until_ms; /* until_ms 0: no end */
};

/* These lists include expired exceptions, but not those of deleted repositories. */
struct exceptions {
    struct exception *items;
    unsigned count;
};
struct exceptions exceptions_of_kind(struct meta_reader *r, struct arena *a, const char *kind);
/* Those of the kind `package` that apply in a repository. */
struct exceptions exceptions_of_packages(struct meta_reader *r, struct arena *a, int64_t repo_id);
/* Those of the kind `version` for one package: in all repositories, or in one. */
struct exceptions exceptions_of_key(struct meta_reader *r, struct arena *a, const char *key);
struct exceptions exceptions_of_versions(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                         const char *key);

/* --- what an exception matches (exception_match.c) --- */

/* Reads one version of one package, in the forms that a block accepts. `version` is NULL if `package`
 * includes it. Fails with BAD_REQUEST if the text means several packages or versions. */
enum err single_version_read(struct arena *a, const char *type, const char *package, const char *version,
                             struct written *ret, struct why *why);

bool cooldown_pattern_fits(const char *pattern, const char *text); /* The pattern can have * and ?. */

/* An exception of the kind `package`, as the repositories of one type read it. */
struct exempted {
    const char *key, *versions; /* patterns */
    const char *range;          /* `versions` as a plain range; NULL: they are not a range */
};
struct exempted exempted_read(struct arena *a, const char *type, const struct exception *e);
bool exempted_covers(struct arena *a, const char *type, const struct exempted *e, const char *key,
                     const char *version);
/* Fails with BAD_REQUEST if the exception can have no effect in repositories of this type. */
enum err exception_usable(struct arena *a, const char *type, const struct exception *e, struct why *why);
/* True if the exception is about the package with this key. */
bool exception_names(struct arena *a, const char *type, const struct exception *e, const char *key);

#endif
