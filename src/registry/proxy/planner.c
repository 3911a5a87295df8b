/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of a download, in the order in which they apply. The first rule that matches gives the step.
 *
 *   1. A node without a lease fails.
 *   2. If a copy's store is down, that proxy fetches the same bytes again, or the download fails.
 *   3. If the path has the digest, any member's stored file is used before any upstream is asked.
 *   4. Members take turns in order. A member sends its stored file, or else fetches the file.
 *   5. Members that have let the others go first take *late* turns, again in order. Those are mainly proxies
 *      whose index lacks the file, and proxies that were silent while another member had a copy.
 *   6. Before a 404, the proxies read their indexes once more.
 *   7. The download fails with the gravest outcome of any member: a refusal by the policy, then a failure,
 *      then "not found".
 *
 * A member with an *obstacle* is out of the running, but it can still be the *owner*: the first member that
 * has the version. Members after the owner may supply only a file with the owner's digest. So a block, a
 * cooldown or an outage can hide a version, but cannot change its bytes.
 *
 * A proxy that supplies no file has the version if there is *evidence*, such as an entry in its stored index
 * or another file of the version. Without evidence, the next member is free to answer.
 *
 * A *stand-in* has lost the name to a private member. It supplies only that member's bytes, in an outage.
 *
 * The *recorded owner* is the proxy from which the group has served the file before. The driver has already
 * moved it ahead of the other proxies. A hosted repository or a proxy on its own is a group with one member.
 *
 * Start with download_plan at the end, and then read plan_turn. */
#include "src/registry/proxy/planner.h"

/* --- who owns the version --- */

static bool has_version(const struct member_facts *m)
{
    return m->obstacle == OBSTACLE_FILE_REFUSED || m->obstacle == OBSTACLE_FETCH_REFUSED ||
           m->evidence == EVIDENCE_HAS_VERSION;
}

/* The first member that has the version. The recorded owner counts as having it, whatever it says now. */
struct version_owner download_owner(const struct download_facts *facts)
{
    struct version_owner owner = facts->recorded_owner;

    if (facts->path_has_digest) /* No member can have other bytes. */
        return (struct version_owner){ .is_known = false };
    for (unsigned i = 0; i < facts->member_count; i++)
        if (has_version(&facts->members[i]))
            (void)version_claim(&owner, i, &facts->members[i].digests);
    return owner;
}

/* One member's turn. */
struct turn {
    const struct download_facts *facts;
    const struct version_owner *owner;
    const struct member_facts *member;
    unsigned position;
    bool is_late; /* by rule 5 */
};

static bool comes_after_owner(const struct turn *t)
{
    return version_is_owned_before(t->owner, t->position);
}

static bool is_comparable(const struct turn *t, const struct digest_values *digests)
{
    return (digests->kinds & t->owner->digests.kinds) != 0;
}

static bool is_owners_file(const struct turn *t, const struct digest_values *digests)
{
    return is_comparable(t, digests) && !digests_differ(digests, &t->owner->digests);
}

static bool has_rivals(const struct turn *t)
{
    for (unsigned i = t->facts->member_count; i-- > 0;)
        if (i != t->position && t->facts->members[i].obstacle == OBSTACLE_NONE)
            return true;
    return false;
}

/* --- steps --- */

static struct step step(const struct turn *t, enum step_action action)
{
    return (struct step){ .action = action, .member = t->position };
}

static struct step rule_out(const struct turn *t, enum obstacle obstacle)
{
    return (struct step){ .action = STEP_RULE_OUT, .member = t->position, .obstacle = obstacle };
}

/* A step that waits for upstream. A member that has let the others go first gets all the time it needs. */
static struct step upstream_step(const struct turn *t, enum step_action action)
{
    struct step ret = step(t, action);

    ret.has_rivals = has_rivals(t);
    ret.may_give_up = ret.has_rivals && !t->is_late;
    return ret;
}

/* --- a member that has stored the file --- */

static bool has_stored_file(const struct member_facts *m)
{
    return m->view.stored != STORED_UNKNOWN && m->view.stored != STORED_NONE;
}

/* The owner comes first, then the policy. */
static struct step plan_sending(const struct turn *t)
{
    const struct member_facts *m = t->member;

    if (comes_after_owner(t) && !is_owners_file(t, &m->digests))
        return rule_out(t, OBSTACLE_OTHER_OWNER);
    if (m->view.verdict == VERDICT_UNKNOWN)
        return step(t, STEP_JUDGE);
    if (m->view.verdict == VERDICT_NEEDS_DATE)
        return step(t, STEP_ASK_INDEX);
    return step(t, STEP_SEND);
}

static struct step plan_stored_file(const struct turn *t)
{
    const struct member_view *view = &t->member->view;

    if (view->stored == STORED_JUST_FETCHED)
        return plan_sending(t);

    /* A copy must still be what the proxy's index lists, and what its upstream has. */
    if (view->stored == STORED_UNIDENTIFIED)
        return step(t, STEP_ASK_INDEX);
    if (view->stored == STORED_UNCOMPARED)
        return step(t, STEP_COMPARE_WITH_INDEX);
    if (t->facts->is_named_by_index && !view->name_is_allowed)
        return step(t, STEP_CHECK_NAME);
    if (t->member->can_fetch && view->freshness == FRESHNESS_UNKNOWN)
        return step(t, STEP_CHECK_FRESHNESS);
    if (view->freshness == FRESHNESS_EXPIRED) {
        struct step revalidate = step(t, STEP_REVALIDATE);
        revalidate.has_rivals = has_rivals(t);
        revalidate.must_store_first = comes_after_owner(t);
        return revalidate;
    }
    return plan_sending(t);
}

/* --- a proxy that has no copy --- */

/* A fetch reads the index by itself. It is asked beforehand only if its answer decides who may fetch. */
static bool needs_index_first(const struct turn *t)
{
    if (t->facts->is_named_by_index)
        return true;
    if (!t->facts->has_index)
        return false;
    return comes_after_owner(t) || (has_rivals(t) && !t->facts->index_is_checksum);
}

/* Without the index, a file is not fetched: an outage must not turn a blocked package into an unknown one. */
static bool index_allows_fetch(const struct turn *t)
{
    switch (t->member->index) {
    case INDEX_UNKNOWN:
    case INDEX_LISTS: return true;
    case INDEX_LACKS: return t->facts->is_named_by_index;   /* Mirrors have files that no index lists. */
    case INDEX_DENIED: return !t->facts->is_named_by_index; /* Only a fetch can tell what that means. */
    case INDEX_FAILED: break;
    }
    return false;
}

static struct step plan_fetch(const struct turn *t)
{
    const struct member_facts *m = t->member;

    if (!m->view.upstream_may_have_file)
        return step(t, STEP_CHECK_ABSENCE);
    if (m->index == INDEX_UNKNOWN && needs_index_first(t))
        return upstream_step(t, STEP_ASK_INDEX);
    if (t->facts->is_named_by_index && !m->view.name_is_allowed)
        return step(t, STEP_CHECK_NAME);

    /* After the owner, the index must list the owner's digest. If it has no digest to compare, only a file
     * that the group has served before is worth fetching for a comparison. */
    bool is_unproven = comes_after_owner(t) && !is_owners_file(t, &m->listed_digests);
    if (is_unproven && (is_comparable(t, &m->listed_digests) || !t->facts->recorded_owner.is_known))
        return rule_out(t, OBSTACLE_OTHER_OWNER);

    if (!index_allows_fetch(t))
        return rule_out(t, OBSTACLE_NO_INDEX);
    if (m->view.verdict == VERDICT_UNKNOWN)
        return step(t, STEP_JUDGE);
    if (t->facts->may_have_twins && !m->lacks_twin)
        return step(t, STEP_LINK_TWIN);

    struct step fetch = upstream_step(t, STEP_FETCH);
    fetch.must_store_first = is_unproven;
    return fetch;
}

/* --- one member's turn --- */

static bool owner_is_down(const struct turn *t)
{
    const struct member_facts *owner = &t->facts->members[t->owner->position];

    return owner->is_silent || owner->obstacle == OBSTACLE_UPSTREAM || owner->obstacle == OBSTACLE_NO_INDEX;
}

static struct step plan_turn(const struct turn *t)
{
    const struct member_facts *m = t->member;

    if (m->is_stand_in && !(comes_after_owner(t) && owner_is_down(t)))
        return rule_out(t, OBSTACLE_NAME);
    if (comes_after_owner(t) && !t->owner->digests.kinds) /* No file could be shown to be the same. */
        return rule_out(t, OBSTACLE_OTHER_OWNER);
    if (m->view.stored == STORED_UNKNOWN)
        return step(t, STEP_LOOK);
    if (has_stored_file(m))
        return plan_stored_file(t);
    if (!m->can_fetch)
        return rule_out(t, OBSTACLE_NOT_STORED);
    return plan_fetch(t);
}

/* Whether a proxy that has supplied no file may own the version anyway, and that matters to other members. */
static bool needs_evidence(const struct turn *t)
{
    const struct member_facts *m = t->member;
    bool is_open = obstacle_leaves_owner_open(m->obstacle) || (m->is_silent && m->obstacle == OBSTACLE_NONE);

    if (!is_open || m->evidence != EVIDENCE_UNKNOWN || t->facts->path_has_digest)
        return false;
    return !comes_after_owner(t) && has_rivals(t);
}

static struct step plan_evidence(const struct turn *t)
{
    const struct member_facts *m = t->member;
    bool lacks_checksum = t->facts->index_is_checksum && m->index == INDEX_UNKNOWN;

    /* No fetch has read the checksum of a refused version, but later members must match it. */
    if (m->obstacle == OBSTACLE_VERSION_REFUSED && lacks_checksum && !m->is_silent)
        return upstream_step(t, STEP_ASK_INDEX);
    return step(t, STEP_FIND_EVIDENCE);
}

/* --- who lets the others go first --- */

static bool is_unlisted(const struct member_facts *m)
{
    if (has_stored_file(m))
        return m->view.is_leftover;
    if (!m->view.upstream_may_have_file) /* A cached 404 would settle the matter. */
        return false;
    return m->index == INDEX_LACKS || (m->index == INDEX_UNKNOWN && m->index_lacked_file);
}

/* These members get a late turn in any case. */
static bool is_postponed(const struct member_facts *m)
{
    return m->is_silent || m->index_is_outdated;
}

/* The index may be outdated, so an unlisted file gets a late turn too, unless it has another owner. */
static struct step plan_late_turn(const struct turn *t)
{
    bool has_other_owner = t->owner->is_known && t->owner->position != t->position;

    if (!is_postponed(t->member) && has_other_owner)
        return rule_out(t, OBSTACLE_UNLISTED);
    return plan_turn(t);
}

/* --- a copy whose store is down --- */

/* No other bytes and no other member will do, because an outage must not change what a path means. */
static struct step plan_refetch(const struct turn *t)
{
    const struct member_facts *m = t->member;

    if (m->obstacle != OBSTACLE_NONE)
        return step(t, STEP_FAIL);
    if (m->view.stored == STORED_UNKNOWN)
        return step(t, STEP_LOOK);
    if (m->view.stored == STORED_JUST_FETCHED)
        return plan_sending(t);
    if (m->view.stored == STORED_NONE)
        return step(t, STEP_FAIL);
    if (t->facts->is_named_by_index && m->index == INDEX_UNKNOWN)
        return step(t, STEP_ASK_INDEX);
    if (t->facts->is_named_by_index && !m->view.name_is_allowed)
        return step(t, STEP_CHECK_NAME);
    return step(t, STEP_FETCH);
}

/* --- the download --- */

/* Moves *t to the member at `position`. Returns false after the last member. */
static bool turn_at(struct turn *t, unsigned position)
{
    t->position = position;
    t->member = &t->facts->members[position];
    return position < t->facts->member_count;
}

struct step download_plan(const struct download_facts *facts)
{
    const struct version_owner owner = download_owner(facts);
    struct turn t = { .facts = facts, .owner = &owner };

    /* 1. A hosted member may have got the file, without this node knowing. */
    if (facts->lease_is_lost)
        return (struct step){ .action = STEP_FAIL };

    /* 2. A copy whose store is down. */
    for (unsigned i = 0; turn_at(&t, i); i++)
        if (t.member->store_is_down)
            return plan_refetch(&t);

    /* 3. Any stored file saves a fetch. */
    for (unsigned i = 0; facts->path_has_digest && turn_at(&t, i); i++) {
        bool may_have_stored_file = t.member->view.stored != STORED_NONE && !t.member->view.is_leftover;
        if (t.member->obstacle == OBSTACLE_NONE && may_have_stored_file)
            return plan_turn(&t);
    }

    /* 4. Before the next member has its turn, it must be clear whether this one is the owner. */
    for (unsigned i = 0; turn_at(&t, i); i++) {
        if (needs_evidence(&t))
            return plan_evidence(&t);
        if (t.member->obstacle == OBSTACLE_NONE && !is_postponed(t.member) && !is_unlisted(t.member))
            return plan_turn(&t);
    }

    /* 5. Late turns. */
    t.is_late = true;
    for (unsigned i = 0; turn_at(&t, i); i++)
        if (t.member->obstacle == OBSTACLE_NONE)
            return plan_late_turn(&t);

    /* 6. A lock file can name a version that is newer than a stored index. */
    bool is_only_missing = facts->worst.err == OK || facts->worst.err == ERR_NOT_FOUND;
    if (is_only_missing && facts->indexes_may_be_outdated)
        return (struct step){ .action = STEP_DOUBT_INDEXES };

    /* 7. No member is left. */
    return (struct step){ .action = STEP_FAIL };
}
