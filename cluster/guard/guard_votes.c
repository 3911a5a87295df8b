/* SPDX-License-Identifier: Apache-2.0 */
/* Rule 27 of guard.h: a server votes once in a term (Raft, 5.2). A second vote can elect a second leader.
 *
 * libraft 0.15.0 votes again if the candidate is the target of its leadership transfer. The rule does not
 * depend on that defect. The guard keeps its own record of the vote on the disk, and libraft has to store a
 * vote before it grants one. */
#include "cluster/guard/guard_view.h"

static bool has_voted_for_another(const struct guard *g, raft_id candidate)
{
    return g->vote.candidate != 0 && g->vote.candidate != candidate && rule(g, GUARD_RULE_ONE_VOTE);
}

bool vote_is_taken(const struct guard *g, const struct raft_request_vote *request)
{
    return !request->pre_vote && request->term == g->vote.term &&
           has_voted_for_another(g, request->candidate_id);
}

/* Storing a term erases the vote. libraft 0.22 stores the current term again before each vote, so a crash at
 * that moment would lose a vote that it has already granted. */
int vote_store_term(struct guard *g, raft_term term)
{
    if (term == g->vote.term && rule(g, GUARD_RULE_ONE_VOTE))
        return 0;
    int status = g->inner.set_term(g->raft->io, term);
    if (status == 0)
        g->vote = (struct guard_vote){ .term = term };
    return status;
}

int vote_store(struct guard *g, raft_id candidate)
{
    if (has_voted_for_another(g, candidate)) {
        g->hooks.fatal(g->hooks.arg, "libraft tried to vote twice in one term");
        return RAFT_SHUTDOWN;
    }
    int status = g->inner.set_vote(g->raft->io, candidate);
    if (status == 0)
        g->vote.candidate = candidate;
    return status;
}
