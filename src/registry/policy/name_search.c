/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the first claimant whose upstream has a name. Claimants are asked in turn, unless they are the only
 * proxy, or are known to hold the name:
 *
 *   the answer            the proxies after it
 *   it has the name       become stand-ins, unless they are incumbents
 *   it lacks the name     keep their standing
 *   a failure             become stand-ins, unless the group has already served the name from them
 *   a lasting rejection   keep their standing. Some registries show no lists, and wrong credentials fail the
 *                         request itself. */
#include "src/registry/policy/name_search.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/shared_cache.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "src/registry/index/readers.h"
#include "src/registry/proxy/path_record.h"

/* --- answers --- */

static bool has_rival(const struct members *members, unsigned position)
{
    for (unsigned i = 0; i < members->count; i++)
        if (i != position && members->list[i].proxy && members->list[i].standing != STANDING_STAND_IN)
            return true;
    return false;
}

/* Moves members->asked to the next claimant whose answer matters. False: there is none. */
static bool claimant_next(struct members *members)
{
    for (; members->asked < members->count; members->asked++) {
        const struct group_member *m = &members->list[members->asked];
        if (m->standing == STANDING_CLAIMANT)
            return m->id != members->claim.holder_id && has_rival(members, members->asked);
    }
    return false;
}

static void absence_note(struct members *members)
{
    members->list[members->asked++].lacks_name = true;
}

/* Distributions have only catalogs, so no search is about one. */
static void presence_note(struct members *members)
{
    const struct group_member *claimant = &members->list[members->asked];

    members->claim = (struct name_claim){ .kind = CLAIM_PROXY, .holder_id = claimant->id };
    while (++members->asked < members->count)
        if (claimant_displaces(claimant, &members->list[members->asked], false)) {
            members->list[members->asked].standing = STANDING_STAND_IN;
            members->withholds = true;
        }
}

bool name_search_is_needed(struct registry *r, struct members *members, const struct name_question *q)
{
    while (q->list && q->list->kind->find_package && claimant_next(members)) {
        const struct group_member *claimant = &members->list[members->asked];
        const struct repo *proxy = member_repo(r, claimant);
        if (q->path && member_has_file(r, claimant, q->path))
            presence_note(members);
        else if (!proxy || (!q->list->kind->instead && path_is_absent(proxy, q->list->path)))
            absence_note(members);
        else
            return true;
    }
    return false;
}

/* --- asking one upstream --- */

struct search {
    struct worker *worker;
    struct arena arena;
    struct members members;
    struct name_question question;
    struct document list;
    struct source *source; /* of the claimant that is being asked */
    struct work work;
    struct outcome outcome;
    name_search_cb *done;
    void *arg;
};

static void search_run(struct search *s);

static void failure_note(struct search *s, struct outcome failure)
{
    struct members *members = &s->members;
    const struct repo *group = repo_ref_get(s->worker->registry, &s->question.group);
    const char *name = package_key(&s->arena, group ? group->type : "", s->question.package);

    if (!members->failed_id) {
        members->failed_id = members->list[members->asked].id;
        members->failure = failure;
    }
    for (unsigned i = ++members->asked; i < members->count; i++) {
        struct group_member *later = &members->list[i];
        if (later->proxy && later->standing != STANDING_INCUMBENT &&
            !member_owns_package(s->worker->reader, s->question.group.id, later->id, name))
            later->standing = STANDING_STAND_IN;
    }
}

static void answer_note(struct search *s, struct outcome answer)
{
    switch (outcome_kind(&answer)) {
    case OUTCOME_FOUND: presence_note(&s->members); break;
    case OUTCOME_ABSENT:
    case OUTCOME_DENIED: absence_note(&s->members); break;
    case OUTCOME_REJECTED: s->members.asked++; break;
    default: failure_note(s, answer);
    }
    source_free(s->source);
    s->source = NULL;
    search_run(s);
}

/* What the format has found in a list is kept until the list changes. */
struct finding {
    unsigned char sha256[32];
    bool has_package;
};

/* The key begins with a blank, so that it differs from the names in the same cache. */
static struct cache_key finding_key(struct search *s)
{
    return cache_key_of_text(s->source->repo.id,
                             arena_printf(&s->arena, " %s %s", s->list.path, s->question.package));
}

static void list_search(struct work *work)
{
    struct search *s = container_of(work, struct search, work);
    const struct file_want want = { .path = s->list.path,
                                    .package = s->question.package,
                                    .index = &s->list,
                                    .locate = s->list.kind->find_package };
    struct file_facts facts = { 0 };
    struct why why = { "" };

    s->outcome = outcome_of(reader_locate(s->source, &want, &s->arena, &facts, &why), &why);
}

static void on_package_found(struct work *work)
{
    struct search *s = container_of(work, struct search, work);
    struct finding finding = { .has_package = s->outcome.err == OK };

    memcpy(finding.sha256, s->source->sha256, sizeof finding.sha256);
    if (s->outcome.err == OK || s->outcome.err == ERR_NOT_FOUND)
        shared_cache_put(CACHE_OWNERS, finding_key(s), &finding, sizeof finding);
    answer_note(s, s->outcome);
}

static void on_list_read(struct source *source, void *search)
{
    struct search *s = search;

    if (source->outcome.err)
        answer_note(s, source->outcome);
    else
        work_submit_parser(WORK_INDEXES, sources_input(&source->pub, 1), &s->work, &s->worker->loop,
                           list_search, on_package_found);
}

static void on_list_opened(struct source *source, void *search)
{
    struct search *s = search;
    struct finding finding;

    s->source = source;
    if (source->outcome.err)
        answer_note(s, source->outcome);
    else if (shared_cache_get(CACHE_OWNERS, finding_key(s), &finding, sizeof finding) == sizeof finding &&
             memcmp(finding.sha256, source->sha256, sizeof finding.sha256) == 0)
        answer_note(s, outcome_of(finding.has_package ? OK : ERR_NOT_FOUND, NULL));
    else
        source_read(source, on_list_read, s);
}

/* --- the search --- */

static void search_run(struct search *s)
{
    struct registry *r = s->worker->registry;

    if (name_search_is_needed(r, &s->members, &s->question)) {
        const struct repo *proxy = member_repo(r, &s->members.list[s->members.asked]);
        (void)source_open_at(s->worker, proxy, &s->list, NULL, false, s->question.caller, on_list_opened, s);
        return;
    }
    s->done(&s->members, s->arg);
    arena_release(&s->arena);
    free(s);
}

void name_search(struct worker *w, const struct members *members, const struct name_question *q,
                 name_search_cb *done, void *arg)
{
    struct search *s = calloc(1, sizeof *s);

    check(s != NULL);
    arena_init(&s->arena);
    s->worker = w;
    s->members = members_copy(&s->arena, members);
    s->list = document_copy(&s->arena, q->list);
    s->question = (struct name_question){ .group = q->group,
                                          .package = arena_strdup(&s->arena, q->package),
                                          .list = &s->list,
                                          .path = arena_strdup_or_null(&s->arena, q->path),
                                          .caller = q->caller };
    s->done = done;
    s->arg = arg;
    search_run(s);
}
