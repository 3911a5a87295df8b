/* SPDX-License-Identifier: Apache-2.0 */
/* What the credentials that have downloaded a malicious version did next. The terms:
 *
 *   suspect    a credential that has downloaded the version, or that another suspect has made
 *   exposure   the moment at which it did so, or was made
 *   deed       something that a suspect did after its exposure, according to the audit log
 *   new        Content is new if a suspect's deed has brought it to the registry, so that no file had it
 *              before. A release is known by the digests of its new files.
 *   certain    We know that the infected machine did it. Otherwise, it only possibly did.
 *
 * Everything belongs to the arena of the request's search job. */
#ifndef API_AFFECTED_SPREAD_H
#define API_AFFECTED_SPREAD_H

#include "api/affected/affected.h"
#include "pantera/meta/audit/trail.h"

struct principal;

/* The download history does not tell a password from a session, so an account stands for both. */
enum suspect_kind { SUSPECT_TOKEN, SUSPECT_ACCOUNT, SUSPECT_TRUST_RULE };
enum exposure_reason {
    EXPOSED_DOWNLOADED,
    EXPOSED_CREATED,
    EXPOSED_CHANGED,
    EXPOSED_SAME_RUN,
    EXPOSED_SAME_ADDRESS
};

struct credential_name {
    enum suspect_kind kind;
    const char *name;     /* of the token's owner, the account or the trust rule */
    const char *token_id; /* or NULL */
};

struct suspect {
    struct credential_name id;
    const char *label; /* of a token, or NULL */
    json_t *job;       /* the origin of a CI job's token, or NULL */

    enum exposure_reason reason;
    const struct suspect *source; /* NULL if it has downloaded the version itself */
    int64_t made_ms;              /* by the source */
    int64_t first_ms, last_ms;    /* its exposures */
    int64_t certain_ms;           /* The times of downloads are rounded, so earlier deeds may be innocent. */
    int64_t reset_ms;             /* From then on, an account or a trust rule is clean again; 0: never. */

    const char *address; /* the first that we have seen, or NULL */
    bool is_shared;      /* other machines may have used it too */
    bool is_doubtful;    /* its downloads may all have been of other content at the same path */
    bool is_followed, has_deeds;
};

enum deed_kind { DEED_RELEASE, DEED_TAG, DEED_OTHER };

struct deed {
    enum deed_kind kind;
    const struct suspect *by;
    int64_t seq, time_ms;
    const char *action, *resource;
    const char *repository; /* its present name; NULL: it is deleted, or the deed is in no repository */
    int64_t repo_id;        /* 0 in the same cases */
    const char *package, *version, *tag;
    const char *release_key; /* the same for all deeds about one release; NULL for DEED_OTHER */
    const char *digest;      /* of the file of a DEED_RELEASE; NULL: we cannot tell */
};

struct spread {
    struct affected *affected;
    struct arena *arena;
    const char *caller, *caller_token_id;

    struct suspect **suspects;
    unsigned suspect_count;
    json_t *suspect_index;   /* key → position in `suspects` */
    json_t *runs;            /* a CI run → position of a suspect that is one of its jobs */
    json_t *addresses;       /* user → address → positions of the suspects that downloaded from there */
    json_t *new_digests;     /* as keys */
    json_t *copied_digests;  /* as keys: the malicious content itself, which suspects have uploaded again */
    json_t *common_contents; /* digest → where and when files have had it */
    struct deed *deeds;
    unsigned deed_count;
    json_t *deed_keys;

    int64_t budget;                        /* the rows of the audit log that may still be read */
    int64_t first_ms;                      /* the earliest download by a suspect */
    int64_t anonymous, erased, unfollowed; /* downloads */
    int64_t unknown_releases;              /* with files whose digests we cannot tell */
    bool is_cut;
};

/* spread.c. NULL: the caller may not see all of this. */
struct spread *spread_new(struct affected *f, const struct principal *caller);
void spread_download_add(struct spread *s, const struct download_record *d,
                         const struct download_label *label);
/* Finds all deeds, and the suspects that they have made. */
void spread_follow(struct spread *s);
bool spread_has_suspect(const struct spread *s, struct credential_name id);
bool suspect_is_certain(const struct suspect *suspect);
bool deed_is_certain(const struct suspect *by, int64_t time_ms);

/* spread_lists.c: the last step on the pool. It fills three lists, and adds to f->unchecked. */
void affected_spread_list(struct affected *f);

/* credential_state.c */
#define STATE_ACTIVE "active"
const char *suspect_kind_name(enum suspect_kind kind);
/* STATE_ACTIVE, or why the credential no longer works. */
const char *credential_state(struct meta_reader *r, struct arena *a, struct credential_name id);
/* True if revoking the credential would sign the caller out. */
bool credential_is_own(struct credential_name id, const char *caller, const char *caller_token_id);

/* digest_block.c: the block that users have put on a digest. */
struct digest_block {
    int64_t id;              /* 0: none is in force */
    bool is_complete;        /* it never ends, and exempts no repository */
    const char *reason;      /* or NULL */
    const json_t *campaigns; /* an array of names, or NULL */
};
struct digest_block digest_block_get(struct meta_reader *r, struct arena *a, const char *digest);

#endif
