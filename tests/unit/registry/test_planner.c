/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the planner against every group of up to three members, for every kind of file. A *member* here is one
 * combination of what a repository has stored, what its index and its upstream say, and what the policy
 * allows. A small driver answers each step from that, and checks that the download ends, asks nothing twice
 * and sends only the owner's bytes. */
#include "src/registry/proxy/planner.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { MEMBERS_MAX = 3, STEPS_MAX = 200, COMBINATIONS_MAX = 512 };
enum build { NO_BUILD, BUILD_A, BUILD_B };
enum copy { NO_COPY, COPY_CURRENT, COPY_UNCHECKED, COPY_EXPIRED, COPY_WITHDRAWN, COPY_STORE_DOWN, COPIES };
enum listing { LISTS_DIGEST, LISTS_NAME, LISTS_NOTHING, LISTING_FAILS, LISTINGS };
enum upstream { UPSTREAM_HAS, UPSTREAM_LACKS, UPSTREAM_FAILS, UPSTREAM_SLOW, UPSTREAMS };

struct member {
    bool is_proxy, is_refused;
    enum build build;
    enum copy copy;
    enum listing listing;
    enum upstream upstream;
};

struct download {
    const struct member *members[MEMBERS_MAX];
    struct download_facts facts;
    struct member_facts known[MEMBERS_MAX];
    unsigned
        asked[MEMBERS_MAX]; /* a bit for each step that was performed since the last reason to repeat it */
    bool has_landed[MEMBERS_MAX];
    enum build sent;
    unsigned sender;
};

static struct digest_values digests_of(enum build build)
{
    return (struct digest_values){ .kinds = DIGEST_SHA256, .sha256 = { (unsigned char)build } };
}

static void expect(const struct download *d, bool holds, const char *rule)
{
    if (holds)
        return;
    for (unsigned i = 0; i < d->facts.member_count; i++) {
        const struct member *m = d->members[i];
        print_error("proxy %d, refused %d, build %d, copy %d, listing %d, upstream %d: obstacle %d\n",
                    m->is_proxy, m->is_refused, m->build, m->copy, m->listing, m->upstream,
                    d->known[i].obstacle);
    }
    fail_msg("%s (record %d, sender %u)", rule, d->facts.recorded_owner.is_known, d->sender);
}

/* --- the driver --- */

static bool was_asked(const struct download *d, unsigned i, enum step_action action)
{
    return d->asked[i] & 1U << action;
}

static void member_fail(struct download *d, unsigned i, enum obstacle obstacle, enum err e)
{
    if (e != ERR_NOT_FOUND || d->facts.worst.err == OK)
        d->facts.worst.err = e;
    facts_note_obstacle(&d->known[i], obstacle);
}

static enum stored_file stored_file_of(const struct download *d, unsigned i)
{
    if (d->has_landed[i])
        return STORED_JUST_FETCHED;
    if (d->members[i]->copy == NO_COPY)
        return STORED_NONE;
    if (d->members[i]->copy != COPY_UNCHECKED || d->known[i].index != INDEX_UNKNOWN)
        return STORED_PRESENT;
    return d->facts.is_named_by_index ? STORED_UNIDENTIFIED : STORED_UNCOMPARED;
}

static void index_read(struct download *d, unsigned i)
{
    static const enum index_answer answers[LISTINGS] = { INDEX_LISTS, INDEX_LISTS, INDEX_LACKS,
                                                         INDEX_FAILED };

    d->known[i].index = answers[d->members[i]->listing];
    if (d->members[i]->listing == LISTS_DIGEST)
        d->known[i].listed_digests = digests_of(d->members[i]->build);
}

static bool index_lists(const struct member *m)
{
    return m->listing == LISTS_DIGEST || m->listing == LISTS_NAME;
}

static void evidence_find(struct download *d, unsigned i)
{
    d->known[i].evidence = index_lists(d->members[i]) ? EVIDENCE_HAS_VERSION : EVIDENCE_NONE;
    if (d->members[i]->listing == LISTS_DIGEST)
        d->known[i].digests = digests_of(d->members[i]->build);
}

static void bytes_send(struct download *d, unsigned i)
{
    d->sent = d->members[i]->build;
    d->sender = i;
}

/* The bytes are sent as they arrive, unless the planner forbids that. */
static void fetch(struct download *d, struct step step)
{
    const struct member *m = d->members[step.member];

    if (m->upstream == UPSTREAM_LACKS)
        member_fail(d, step.member, OBSTACLE_UPSTREAM, ERR_NOT_FOUND);
    else if (m->upstream == UPSTREAM_FAILS)
        member_fail(d, step.member, OBSTACLE_UPSTREAM, ERR_UPSTREAM);
    else if (m->is_refused)
        member_fail(d, step.member, OBSTACLE_FETCH_REFUSED, ERR_FORBIDDEN);
    else if (step.must_store_first)
        d->has_landed[step.member] = true;
    else
        bytes_send(d, step.member);
}

static void stored_send(struct download *d, unsigned i)
{
    d->known[i].evidence = EVIDENCE_HAS_VERSION;
    d->known[i].store_is_down = d->members[i]->copy == COPY_STORE_DOWN && !d->has_landed[i];
    if (!d->known[i].store_is_down)
        bytes_send(d, i);
}

static void waiting_step_perform(struct download *d, struct step step)
{
    unsigned i = step.member;

    if (step.may_give_up && d->members[i]->upstream == UPSTREAM_SLOW) {
        assert_false(d->known[i].is_silent);
        d->known[i].is_silent = true;
        return;
    }
    expect(d, !was_asked(d, i, step.action), "nothing is asked twice");
    d->asked[i] |= 1U << step.action;
    switch (step.action) {
    case STEP_ASK_INDEX:
    case STEP_COMPARE_WITH_INDEX: index_read(d, i); break;
    case STEP_FIND_EVIDENCE: evidence_find(d, i); break;
    case STEP_LINK_TWIN: d->known[i].lacks_twin = true; break;
    case STEP_SEND: stored_send(d, i); break;
    default: fetch(d, step); break;
    }
    if (step.action == STEP_FETCH || step.action == STEP_ASK_INDEX) /* Upstream's answer is news. */
        d->asked[i] &= ~(1U << STEP_FIND_EVIDENCE | 1U << STEP_SEND);
}

static void indexes_doubt(struct download *d)
{
    d->facts.indexes_may_be_outdated = false;
    for (unsigned i = 0; i < d->facts.member_count; i++)
        if (d->members[i]->is_proxy) {
            facts_forget_member(&d->known[i]);
            d->known[i].index_is_outdated = true;
            d->asked[i] = 0;
        }
}

static void freshness_check(struct download *d, unsigned i)
{
    enum copy copy = d->members[i]->copy;

    if (copy == COPY_WITHDRAWN)
        facts_note_obstacle(&d->known[i], OBSTACLE_WITHDRAWN);
    else
        d->known[i].view.freshness = copy == COPY_EXPIRED ? FRESHNESS_EXPIRED : FRESHNESS_CURRENT;
}

/* Without a copy, only the fetch finds out that the policy refuses the file. */
static void judge(struct download *d, unsigned i)
{
    if (d->members[i]->is_refused && d->known[i].view.stored != STORED_NONE)
        member_fail(d, i, OBSTACLE_FILE_REFUSED, ERR_FORBIDDEN);
    else
        d->known[i].view.verdict = VERDICT_ALLOWED;
}

static void rule_out(struct download *d, struct step step)
{
    assert_int_equal(d->known[step.member].obstacle, OBSTACLE_NONE);
    facts_note_obstacle(&d->known[step.member], step.obstacle);
    if (step.obstacle == OBSTACLE_NO_INDEX && d->known[step.member].index == INDEX_FAILED)
        d->facts.worst.err = ERR_UPSTREAM;
}

static void step_perform(struct download *d, struct step step)
{
    struct member_facts *known = &d->known[step.member];

    switch (step.action) {
    case STEP_LOOK:
        known->view.stored = stored_file_of(d, step.member);
        if (known->view.stored != STORED_NONE)
            known->digests = digests_of(d->members[step.member]->build);
        break;
    case STEP_CHECK_NAME: known->view.name_is_allowed = true; break;
    case STEP_CHECK_FRESHNESS: freshness_check(d, step.member); break;
    case STEP_CHECK_ABSENCE: known->view.upstream_may_have_file = true; break;
    case STEP_JUDGE: judge(d, step.member); break;
    case STEP_RULE_OUT: rule_out(d, step); break;
    case STEP_DOUBT_INDEXES: indexes_doubt(d); break;
    default:
        assert_true(d->members[step.member]->is_proxy || step.action == STEP_SEND);
        waiting_step_perform(d, step);
        facts_forget_views(&d->facts);
    }
}

static void download_run(struct download *d)
{
    d->facts.members = d->known;
    for (unsigned i = 0; i < d->facts.member_count; i++)
        d->known[i].can_fetch = d->members[i]->is_proxy;
    for (unsigned steps = 0; d->sent == NO_BUILD; steps++) {
        const struct step step = download_plan(&d->facts);
        expect(d, steps < STEPS_MAX, "the download ends");
        if (step.action == STEP_FAIL)
            return;
        step_perform(d, step);
    }
}

/* --- what must hold --- */

/* It has a copy that counts, or lists a file that its upstream has. */
static bool surely_has_version(const struct member *m)
{
    if (m->copy == COPY_CURRENT || m->copy == COPY_UNCHECKED || m->copy == COPY_STORE_DOWN)
        return true;
    return m->is_proxy && m->copy != COPY_WITHDRAWN && index_lists(m);
}

static bool can_supply(const struct member *m)
{
    bool can_fetch = m->is_proxy && m->copy == NO_COPY && index_lists(m) && m->upstream == UPSTREAM_HAS;

    return !m->is_refused && (m->copy == COPY_CURRENT || can_fetch);
}

/* No member supplies other bytes than an earlier one that has the version, or than the recorded owner. */
static void outcome_check(const struct download *d)
{
    const struct version_owner *record = &d->facts.recorded_owner;

    if (d->facts.member_count && can_supply(d->members[0]) && !d->facts.path_has_digest)
        expect(d, d->sent != NO_BUILD, "a healthy first member answers");
    if (d->sent == NO_BUILD)
        return;
    expect(d, !d->members[d->sender]->is_refused, "a refused file is not sent");
    if (d->facts.path_has_digest)
        return;
    for (unsigned i = 0; i < d->sender; i++)
        if (surely_has_version(d->members[i]) || (record->is_known && record->position == i)) {
            expect(d, d->sent == d->members[i]->build, "the bytes are the owner's");
            return;
        }
}

/* --- all combinations --- */

static bool member_is_possible(const struct member *m)
{
    if (!m->is_proxy)
        return m->copy <= COPY_CURRENT && m->listing == LISTS_NOTHING && m->upstream == UPSTREAM_LACKS;
    if (m->copy == COPY_CURRENT || m->copy == COPY_WITHDRAWN) /* Nobody asks its index or its upstream. */
        return m->listing == LISTS_DIGEST && m->upstream == UPSTREAM_HAS;
    if (m->copy == COPY_UNCHECKED)
        return m->upstream == UPSTREAM_HAS;
    if (m->copy != NO_COPY)
        return m->listing == LISTS_DIGEST && m->upstream != UPSTREAM_SLOW;
    return true;
}

/* The policy matters only to a member that gets hold of the file. */
static bool member_is_redundant(const struct member *m)
{
    bool gets_file = m->copy == NO_COPY ? m->upstream == UPSTREAM_HAS : m->copy <= COPY_EXPIRED;

    return m->is_refused && !gets_file;
}

static unsigned members_list(struct member *ret)
{
    unsigned count = 0;

    for (unsigned n = 0; n < 8 * COPIES * LISTINGS * UPSTREAMS; n++) {
        const struct member m = { .build = n % 2 ? BUILD_B : BUILD_A,
                                  .is_proxy = n / 2 % 2,
                                  .is_refused = n / 4 % 2,
                                  .copy = n / 8 % COPIES,
                                  .listing = n / 8 / COPIES % LISTINGS,
                                  .upstream = n / 8 / COPIES / LISTINGS };
        if (member_is_possible(&m) && !member_is_redundant(&m))
            ret[count++] = m;
    }
    return count;
}

/* The recorded owner comes before the other proxies, so it is the first one. */
static void group_check(const struct download *start)
{
    struct download d = *start;

    download_run(&d);
    outcome_check(&d);
    for (unsigned i = 0; i < start->facts.member_count && !start->facts.path_has_digest; i++)
        if (start->members[i]->is_proxy) {
            d = *start;
            d.facts.recorded_owner = (struct version_owner){ true, i, digests_of(d.members[i]->build) };
            download_run(&d);
            outcome_check(&d);
            return;
        }
}

static void all_groups_check(struct download_facts file)
{
    static struct member all[COMBINATIONS_MAX];
    unsigned count = members_list(all), groups = 1;
    struct download start = { .facts = file };

    for (unsigned size = 0; size <= MEMBERS_MAX; size++, groups *= count) {
        start.facts.member_count = size;
        for (unsigned group = 0; group < groups; group++) {
            for (unsigned i = 0, rest = group; i < size; i++, rest /= count)
                start.members[i] = &all[rest % count];
            if (!size || start.members[0]->build == BUILD_A) /* The other half is the mirror image. */
                group_check(&start);
        }
    }
}

static void files_that_an_index_lists(void **state)
{
    all_groups_check((struct download_facts){ .has_index = true, .indexes_may_be_outdated = true });
}

static void files_that_only_an_index_can_name(void **state)
{
    all_groups_check((struct download_facts){ .has_index = true, .is_named_by_index = true });
}

static void files_with_a_checksum(void **state)
{
    all_groups_check((struct download_facts){ .has_index = true, .index_is_checksum = true });
}

static void files_without_an_index(void **state)
{
    all_groups_check((struct download_facts){ .may_have_twins = true });
}

static void files_whose_path_has_the_digest(void **state)
{
    all_groups_check((struct download_facts){ .path_has_digest = true });
}

/* --- single rules --- */

static const struct member remote = { .is_proxy = true, .build = BUILD_A },
                           cached = { .is_proxy = true, .build = BUILD_A, .copy = COPY_CURRENT },
                           slow = { .is_proxy = true, .build = BUILD_A, .upstream = UPSTREAM_SLOW },
                           down = { .is_proxy = true, .build = BUILD_A, .upstream = UPSTREAM_FAILS },
                           unlisted = { .is_proxy = true, .build = BUILD_B, .listing = LISTS_NOTHING };

static void the_expected_member_answers(void **state)
{
    static const struct {
        struct download_facts file;
        const struct member *first, *second;
        unsigned sender;
    } rows[] = {
        { { .has_index = true }, &remote, &cached, 0 },
        { { .path_has_digest = true }, &remote, &cached, 1 },
        { { .has_index = true }, &down, &remote, 1 },
        { { .has_index = true }, &slow, &cached, 1 },
        { { .has_index = true }, &slow, &down, 0 },
        { { .has_index = true, .is_named_by_index = true }, &unlisted, &remote, 1 },
        { { .has_index = true, .is_named_by_index = true }, &unlisted, &unlisted, 0 },
    };

    for (size_t i = 0; i < COUNT(rows); i++) {
        struct download d = { .members = { rows[i].first, rows[i].second }, .facts = rows[i].file };
        d.facts.member_count = 2;
        download_run(&d);
        assert_int_not_equal(d.sent, NO_BUILD);
        assert_int_equal(d.sender, rows[i].sender);
    }
}

static void a_stand_in_sends_only_the_bytes_of_an_owner_that_is_down(void **state)
{
    static struct member all[COMBINATIONS_MAX];
    unsigned count = members_list(all), sent = 0;

    for (unsigned pair = 0; pair < count * count; pair++) {
        const struct member *owner = &all[pair % count], *stand_in = &all[pair / count];
        struct download d = { .members = { owner, stand_in },
                              .facts = { .member_count = 2, .has_index = true },
                              .known[1].is_stand_in = true };
        download_run(&d);
        if (d.sent == NO_BUILD || d.sender == 0)
            continue;
        sent++;
        expect(&d, d.sent == owner->build, "the bytes are the owner's");
        expect(&d, owner->upstream != UPSTREAM_HAS, "the owner is down");
    }
    assert_true(sent > 0);
}

static void a_node_without_a_lease_asks_no_member(void **state)
{
    struct download d = { .members = { &cached }, .facts = { .member_count = 1, .lease_is_lost = true } };

    download_run(&d);
    assert_int_equal(d.sent, NO_BUILD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_that_an_index_lists),
        cmocka_unit_test(files_that_only_an_index_can_name),
        cmocka_unit_test(files_with_a_checksum),
        cmocka_unit_test(files_without_an_index),
        cmocka_unit_test(files_whose_path_has_the_digest),
        cmocka_unit_test(the_expected_member_answers),
        cmocka_unit_test(a_stand_in_sends_only_the_bytes_of_an_owner_that_is_down),
        cmocka_unit_test(a_node_without_a_lease_asks_no_member),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
