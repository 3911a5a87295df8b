/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an index lists an entry. The format describes the entry, and the registry checks in turn:
 *
 *   names       the caller's patterns, the group's own names, and a proxy's allowlist and denylist
 *   ownership   which member supplies the version (version_owner.h)
 *   the date    the entry's own, or the one that the registry has looked up (document_kind.undated)
 *   the policy  blocks, advisories and the cooldown. The verdict is noted for recall_next (recall.h).
 *
 * Use:     `compose` asks about every entry of every source, in the order of the sources.
 * Threads: for `compose`. */
#ifndef PANTERA_REGISTRY_ADMIT_H
#define PANTERA_REGISTRY_ADMIT_H

#include "pantera/registry/document.h"

/* What applies to all entries of one result. Any member can be NULL, which skips its check. */
struct admission {
    struct entry_owners *owners; /* document_request.owners */
    const char *name_rules;      /* of a catalog: registry_name_rules, up to a line break */
    const json_t *hosted;        /* of a catalog: the keys are the packages of the sources with `is_own` */
};

enum entry_check {
    CHECK_POLICY,
    /* The index never has dates. Only a version whose download was rejected is known to be in cooldown. This
     * is also how a catalog treats an entry without a date. */
    CHECK_KNOWN_VERDICTS,
    CHECK_NO_POLICY, /* The entry comes from recall_next, or its date depends on the other entries. */
};

struct index_entry {
    const char *package; /* only in a catalog */
    const char *version;
    const char *source; /* in a catalog: its source package (meta/artifacts/source_package.h), or NULL */
    const char *unit;   /* what has one owner, if that is not the version: a wheel, or a platform's build */
    /* Of the entry's file, or NULL. In a catalog, the path may begin at any folder above the index. */
    const char *path;
    const struct digest_values *digests;
    int64_t released_ms; /* the date that the download has too; 0: the index has none */
    enum entry_check check;
    bool is_whole_version; /* Another member's file is a rival even under another path. */
    bool is_listed;        /* The result has it already, so it is not admitted again. */
};

/* A verdict has a `reason` only if the policy is what rejects the entry. */
struct policy_verdict_of index_admit(const struct admission *to, const struct document_source *source,
                                     const struct index_entry *entry);

/* For entries that only the caller's patterns and the policy can leave out. */
extern const struct admission ADMISSION_BY_POLICY;

#endif
