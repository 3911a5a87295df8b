/* SPDX-License-Identifier: Apache-2.0 */
/* Decides the next step of a download from the facts that are known now. planner.c has the rules.
 * Use:      call download_plan, perform the step, note its result in the facts, and call it again. serve.c
 *           does that for clients, and ../read/stored_path.c for everything that reads by stored path.
 * Not here: which members may be asked for a name, and in which order (members_of, name_search,
 *           owner_put_first).
 * Threads:  any. The planner does no I/O, reads no clock and keeps no state. */
#ifndef REGISTRY_PLANNER_H
#define REGISTRY_PLANNER_H

#include "pantera/registry/version_owner.h"
#include "src/registry/proxy/outcome.h"

/* --- facts: all zeros means that nothing is known --- */

enum stored_file {
    STORED_UNKNOWN,
    STORED_NONE,
    STORED_UNIDENTIFIED, /* Only an index can say which version the copy is, and none has confirmed it. */
    STORED_UNCOMPARED,   /* The stored index has changed since the copy was compared with it. */
    STORED_PRESENT,
    STORED_JUST_FETCHED, /* A fetch has stored or confirmed the copy while this request waited. */
};

enum freshness { FRESHNESS_UNKNOWN, FRESHNESS_CURRENT, FRESHNESS_EXPIRED };

enum verdict {
    VERDICT_UNKNOWN,
    VERDICT_NEEDS_DATE, /* A cooldown applies, and only the index has the release date. */
    VERDICT_ALLOWED,    /* A refusal is an obstacle. */
};

enum index_answer {
    INDEX_UNKNOWN,
    INDEX_LISTS,
    INDEX_LACKS,
    INDEX_DENIED, /* Upstream refuses to show the index, which may only mean that the name is unknown. */
    INDEX_FAILED,
};

/* Why a member will not supply the file. */
enum obstacle {
    OBSTACLE_NONE,
    OBSTACLE_DELETED,     /* The member was deleted. */
    OBSTACLE_NOT_STORED,  /* It lacks the file, and has no upstream to ask. */
    OBSTACLE_NAME,        /* The package is ours, is excluded from the proxy, or is hidden from the caller. */
    OBSTACLE_WITHDRAWN,   /* It has a copy, but upstream has removed the file. */
    OBSTACLE_OTHER_OWNER, /* An earlier member owns the version, and this one has no file with that digest. */
    OBSTACLE_UNLISTED,    /* Its index lacks the file, and another member owns the version. */
    OBSTACLE_FILE_REFUSED, /* The policy refuses the file that it has stored. */
    /* The remaining obstacles leave open whether the proxy has the version, or with which digest. */
    OBSTACLE_NO_INDEX,        /* Its index cannot be read, or lacks the file. */
    OBSTACLE_VERSION_REFUSED, /* The policy refuses the version, whatever upstream may send. */
    OBSTACLE_FETCH_REFUSED,   /* Upstream has the file, but the policy refuses it. */
    OBSTACLE_UPSTREAM,        /* Upstream has failed, or has answered 404 now or recently. */
};

static inline bool obstacle_leaves_owner_open(enum obstacle obstacle)
{
    return obstacle >= OBSTACLE_NO_INDEX;
}

enum evidence { EVIDENCE_UNKNOWN, EVIDENCE_HAS_VERSION, EVIDENCE_NONE };

/* What the node sees without waiting. Any of it can change during a wait, so the driver then forgets it. */
struct member_view {
    enum stored_file stored;
    bool is_leftover; /* The index lacks the copy, which alone does not make the proxy an owner. */
    bool name_is_allowed;
    enum freshness freshness;
    bool upstream_may_have_file; /* No 404 is cached. */
    enum verdict verdict;        /* on the stored file; without one, on the version */
};

struct member_facts {
    bool can_fetch;   /* It is a proxy, and this kind of read may ask upstreams. */
    bool is_stand_in; /* The name belongs to a private member, or may belong to one that fails. */
    enum obstacle obstacle;
    struct member_view view;
    struct digest_values digests; /* of its stored file, or from the evidence; of no kind if unknown */
    enum evidence evidence;       /* from its stored index, its other files and the group's records */

    enum index_answer index;
    struct digest_values listed_digests; /* with INDEX_LISTS */
    bool index_lacked_file;              /* when an earlier download read it */
    bool index_is_outdated;              /* It is being read again, before a 404. */

    bool is_silent;     /* Its upstream has not responded in time. */
    bool store_is_down; /* It has a copy, whose bytes are out of reach. */
    bool lacks_twin;    /* No other version of the package has the same bytes, or that did not help. */
};

struct download_facts {
    /* the wanted file */
    bool path_has_digest;   /* as for an image's layer, so all members have the same bytes */
    bool is_named_by_index; /* Only an index knows its package and version. */
    bool has_index;         /* An index can be asked about it. */
    bool index_is_checksum; /* That index has nothing but its digest, and a fetch reads both at once. */
    bool may_have_twins;    /* Its digest is known beforehand, and versions often share files. */

    struct version_owner recorded_owner; /* the proxy from which the group has served the file before */
    struct member_facts *members;        /* in lookup order */
    unsigned member_count;

    struct outcome worst;         /* the gravest failure or refusal of any member */
    bool indexes_may_be_outdated; /* A stored index may be older than the file. */
    bool lease_is_lost;           /* This node cannot prove that its metadata is current. */
};

/* --- steps --- */

enum step_action {
    /* These read what the node has, and never wait. */
    STEP_LOOK,            /* Has the member stored the file? */
    STEP_CHECK_NAME,      /* May the member answer for the package that its index or its row names? */
    STEP_CHECK_FRESHNESS, /* Has the copy expired, or been removed upstream? */
    STEP_CHECK_ABSENCE,   /* Is a 404 cached, or is the index known to lack the file? */
    STEP_JUDGE,           /* Does the policy allow it? */
    STEP_RULE_OUT,        /* Note `obstacle`. */
    STEP_DOUBT_INDEXES,   /* Mark the stored indexes as outdated, and give those proxies another turn. */
    /* These can wait. */
    STEP_ASK_INDEX,
    STEP_COMPARE_WITH_INDEX, /* with the stored one; upstream is not asked */
    STEP_FIND_EVIDENCE,      /* Does the proxy have the version, although it has supplied no file? */
    STEP_LINK_TWIN,
    /* These answer the request, unless they fail. */
    STEP_REVALIDATE,
    STEP_FETCH,
    STEP_SEND,
    STEP_FAIL, /* with download_facts.worst, or "not found" */
};

struct step {
    enum step_action action;
    unsigned member;        /* its position; not for STEP_DOUBT_INDEXES and STEP_FAIL */
    enum obstacle obstacle; /* for STEP_RULE_OUT */
    bool has_rivals;        /* Another member is still in the running. */
    bool may_give_up;       /* If upstream is silent and another member has the file, stop waiting. */
    bool must_store_first;  /* Send no byte before the planner has compared the digests with the owner's. */
};

struct step download_plan(const struct download_facts *facts);
/* The owner by the facts so far. */
struct version_owner download_owner(const struct download_facts *facts);

/* --- keeping the facts true: facts.c --- */

void facts_note_obstacle(struct member_facts *member, enum obstacle obstacle);
/* Call it after every wait. */
void facts_forget_views(struct download_facts *facts);
/* For a member that is asked anew. It keeps its place in the order, and stays the owner if it is one. */
void facts_forget_member(struct member_facts *member);

#endif
