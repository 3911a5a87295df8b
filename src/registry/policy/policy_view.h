/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a policy view: all cooldown decisions about one
 * package. */
#ifndef REGISTRY_POLICY_VIEW_H
#define REGISTRY_POLICY_VIEW_H

#include "pantera/base/strbuf.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/exception.h"
#include "pantera/registry/document.h"
#include "src/registry/internal.h"

struct policy_row {
    const char *version, *reason;
    bool allowed, by_age;
    int64_t released_ms, until_ms; /* released_ms: of an allowed row, when somebody decided */
    int64_t seen_ms;               /* not a block: since when this undated version is known; or 0 */
};
struct policy_exemption {
    struct exempted what;
    int64_t until_ms; /* 0: until somebody removes it */
};
struct policy_block { /* a block of the package (meta/policy/block.h), or an advisory_refusal */
    const char *key, *versions, *reason;
    int64_t created_ms, until_ms;
    const char *spared; /* the range that passes nevertheless, or NULL */
    const char *fixes;  /* of an advisory: the fixed versions, between blanks. NULL in the sandbox */
};
struct policy_date { /* of a file that a proxy has stored */
    const char *version, *path;
    int64_t released_ms;
    struct digest_values digests;
};
enum policy_scope {
    POLICY_RULES,   /* enough for a download, whose row has the rest */
    POLICY_DIGESTS, /* also blocks of digests */
    POLICY_FILES,   /* also the dates of stored files */
};
struct policy_unseen;
struct policy_view {
    struct cache_entry cached;
    uint64_t repo_stamp; /* of the configuration that it was read with */
    _Atomic unsigned refs;
    int64_t repo_id;
    const char *package, *type;
    bool is_third_party;
    const char *key,
        *synonym; /* While it is loaded, the synonym's rules become the key's. NULL: it has none. */
    uint64_t synonym_hash;
    enum policy_scope scope;
    uint64_t hash, block_hash, package_hash, stamp; /* for the generations, and their sum */
    unsigned char content[32]; /* a digest of what verdicts depend on; not of POLICY_RULES */
    int64_t ends_ms;           /* a release or a waiver ends then, and the view with it; 0: never */
    uint64_t use_hash;         /* for GEN_USE; 0: no verdict depends on downloads */
    struct cooldown_rule rule;
    struct policy_row *rows; /* sorted by version, an "allowed" row before blocks */
    unsigned count, capacity;
    struct policy_block *blocks; /* sorted by key */
    unsigned block_count, block_capacity;
    uint32_t quarantine_remote; /* block_quarantine_remote of one of these blocks; or 0 */
    int64_t quarantine_until_ms;
    struct policy_block *digests; /* sorted by key; `versions` is the version of the stored file */
    unsigned digest_count;
    struct policy_date *dates; /* sorted by version */
    unsigned date_count;
    struct policy_exemption *exemptions;
    unsigned exemption_count;
    const char *contact;          /* whom users ask for a release; NULL: not configured */
    struct policy_unseen *unseen; /* new undated versions, see policy_view_note; has a lock */
    struct arena arena;
    ARENA_ROOM(room, 256);
};

/* The current view, with a reference. Any thread may judge by it and release it. `package` "": all packages
 * of the repository. Then every version in the view and its questions is "PACKAGE VERSION". */
struct policy_view *policy_view_get(struct registry *r, const struct repo *repo, const char *package);
/* The same for indexes, pages and lists. */
struct policy_view *policy_view_with_files(struct registry *r, const struct repo *repo, const char *package,
                                           bool dates);
/* True if the view of all packages has to read every advisory of the format, which no loop may do. */
bool policy_catalog_is_slow(struct registry *r, const struct repo *repo);
/* Loads that view on the pool, unless it is cached. `done` runs once, maybe inside the call, and gets a
 * reference; or NULL if the replica cannot be opened. */
typedef void policy_view_cb(struct policy_view *v, void *arg);
void policy_catalog_load(struct registry *r, const struct repo *repo, bool dates, policy_view_cb *done,
                         void *arg);
/* A view that no cache has, for the thread of any reader. */
struct policy_view *policy_view_load(struct meta_reader *r, const struct repo *repo, const char *package,
                                     enum policy_scope scope);
bool policy_has_cooldown(struct registry *r, const struct repo *repo, const char *package);
/* The remote that has quarantined the package in this proxy (remote_number). 0: there is no quarantine. */
uint32_t policy_quarantine_remote(struct registry *r, const struct repo *proxy, const char *package);
void policy_view_release(struct policy_view *v); /* NULL is fine */
uint64_t policy_view_stamp(const struct policy_view *v);
bool policy_view_is_current(const struct policy_view *v); /* Nothing that it was read from has changed. */
bool policy_view_idle(const struct policy_view *v);       /* everything is allowed */
/* When the next exemption, release or waiver ends. 0: never. */
int64_t policy_view_until(const struct policy_view *v, int64_t now_ms);
/* Any thread notes a new version without a date, whose age counts from now on. The worker's
 * policy_view_flush stores the notes. */
void policy_view_note(const struct policy_view *v, const char *version);
void policy_view_flush(struct worker *w, const struct policy_view *v);
struct policy_unseen *policy_unseen_new(void);
void policy_unseen_free(struct policy_unseen *u); /* NULL is fine */
/* For the sandbox: gives a helper a copy of the view, and brings the notes about that copy back. */
void policy_view_parcel(struct parcel *p, const struct policy_view **v);
void policy_notes_parcel(struct parcel *p, const struct policy_view *v);
struct policy_cache *policies_new(void);
void policies_trim(struct policy_cache *c);
void policies_free(struct policy_cache *c);

/* policy_files.c. `listed`: the digests that an index gives for the file; NULL: any file of the version.
 * `path`: of the file; NULL: any. */
void policy_files_load(struct policy_view *v, struct meta_reader *r, const char *key, bool dates);
int64_t policy_stored_date(const struct policy_view *v, const char *version,
                           const struct digest_values *listed, const char *path);
const struct policy_block *policy_digest_block(const struct policy_view *v, const char *version,
                                               const struct digest_values *listed, int64_t now_ms);

/* In `blocks`, the key of a source package is its name after this prefix. */
#define SOURCE_KEY_PREFIX "source "
/* For an entry of a catalog: the verdict of the blocks of `source` (file_facts.source). */
struct policy_verdict_of policy_judge_source(const struct policy_view *v, const char *version,
                                             const char *source);

/* While a witness is set, policy_judge and policy_known report their refusals to it. Per thread. */
struct policy_witness {
    struct strbuf held; /* the lines of explanation.held */
    int64_t ends_ms;    /* when the first refusal ends; 0: never */
};
void policy_witness_set(struct policy_witness *w);

int policy_blocks_compare(const void *a, const void *b);
/* The index of the first block whose key is not less than `key`. */
unsigned policy_blocks_from(const struct policy_block *blocks, unsigned count, const char *key);
/* The index of the first row whose version is not less than `version`. */
unsigned policy_rows_from(const struct policy_view *v, const char *version);
/* Whether the cooldown has held the version back, or somebody has decided about it. */
bool policy_has_row(const struct policy_view *v, const char *version);
/* Whether the cooldown has held the version back, which proves that upstream has offered it. */
bool policy_has_held_back(const struct policy_view *v, const char *version);
/* The verdict, and whether policy_record has to store it. `listed` may be NULL. */
struct cooldown_verdict policy_verdict_of(const struct policy_view *v, const char *version,
                                          int64_t released_ms, const struct digest_values *listed,
                                          int64_t now_ms);
/* Its part about the cooldown and decisions. */
struct cooldown_verdict policy_age_verdict(const struct policy_view *v, const char *version,
                                           int64_t released_ms, int64_t now_ms);
/* The same for a version with two names. Reason "": ask upstream for the release date first. */
struct cooldown_verdict policy_named_verdict(const struct policy_view *v, const struct policy_named *n,
                                             int64_t now);
/* Stores a block by age in the cluster, without waiting. */
void policy_record(struct worker *w, const struct repo *repo, const char *package, const char *version,
                   const struct cooldown_verdict *verdict);
/* The verdict of blocks alone, which every repository obeys. A decision of a person counts only if it is
 * newer than the block. */
struct cooldown_verdict policy_block_verdict(const struct policy_view *v, const char *version,
                                             int64_t now_ms);
/* As policy_block_verdict for the file at `path`, which passes if it is a descriptor. `path` NULL: no file
 * passes. */
struct cooldown_verdict policy_path_block_verdict(const struct policy_view *v, const char *path,
                                                  const char *version, int64_t now_ms);
/* FORBIDDEN. `why` tells the user the reason, the time left and whom to ask. */
enum err policy_refuse(struct why *why, const struct policy_view *v, const char *package, const char *version,
                       const struct cooldown_verdict *verdict);
struct policy_download {
    const char *path; /* as for policy_path_block_verdict */
    const char *package, *version;
    int64_t released_ms;
    bool record;        /* with policy_record; an explanation does not want that */
    const char *source; /* file_facts.source, for a file that is not stored yet; or NULL */
};
/* The verdict and policy_refuse in one call. */
enum err policy_enforce(struct worker *w, const struct repo *repo, const struct policy_download *d,
                        struct why *why, int64_t *ret_until_ms);
/* For a file that is requested by its path alone, and so is known only by its row. `repo` is no group. */
enum err policy_enforce_stored(struct registry *r, const struct repo *repo, const char *path,
                               bool spares_descriptor, struct why *why);
/* Names of files lack the epoch, so a guessed version is checked in each epoch that a block has. */
enum err policy_enforce_epochs(struct worker *w, const struct repo *repo, const char *package,
                               const char *version, struct why *why, int64_t *ret_until_ms);
/* policy_enforce for a file that no index names. It counts as version "unknown" of a package that
 * has the file's path as its name. `package` and `version`: a guess, or NULL.
 * `modified_ms`: upstream's Last-Modified, or 0. */
enum err policy_enforce_unnamed(struct worker *w, const struct repo *repo, const char *path,
                                const char *package, const char *version, int64_t modified_ms, bool record,
                                struct why *why, int64_t *ret_until_ms);

#endif
