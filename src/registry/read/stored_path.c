/* SPDX-License-Identifier: Apache-2.0 */
/* Drives the planner for a read by stored path (pantera/registry/stored_path.h). No member can fetch here, so
 * no step waits, and a reader of the metadata supplies all facts. */
#include "pantera/registry/stored_path.h"

#include "pantera/meta/artifacts/file_owner.h"
#include "pantera/meta/repositories/identity.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/path_record.h"
#include "src/registry/proxy/planner.h"
#include "src/registry/proxy/quarantine.h"
#include "src/registry/proxy/unstored.h"
#include "src/registry/recorded_owner.h"

struct path_search {
    struct offers *offers;
    struct meta_reader *reader;
    struct arena *arena;
    struct stored_path wanted;
    struct registry *registry; /* NULL: the policy is not asked */
    struct members members;
    struct download_facts facts;
    const struct group_member *refused; /* the member whose refusal is facts.worst */
};

/* --- facts --- */

/* A group does not pass on its members' hidden files, such as their indexes. */
static bool row_find(const struct path_search *s, int64_t member_id, struct artifact_row *ret)
{
    if (served_row_get(s->reader, s->arena, member_id, s->wanted.path, ret, NULL) != OK)
        return false;
    return !ret->hidden || member_id == offers_repo(s->offers, s->reader)->id;
}

/* The first stored file tells which package the path belongs to. False: no member has one. */
static bool any_row_find(const struct path_search *s, struct artifact_row *ret)
{
    const struct group *group = offers_group(s->offers, s->reader);

    for (unsigned i = 0; i < group->member_count; i++)
        if (row_find(s, group->members[i].id, ret))
            return true;
    return false;
}

static bool answers_for(const struct path_search *s, int64_t member_id, const struct artifact_row *row)
{
    const struct artifact_label label = { .path = s->wanted.path, .name = row->name };

    return row->hidden || offers_name(s->offers, s->reader, member_id, &label);
}

/* As members_of. */
static void members_choose(struct path_search *s, const struct artifact_row *row)
{
    const struct group *group = offers_group(s->offers, s->reader);

    s->members.list = arena_alloc(s->arena, group->member_count * sizeof *s->members.list);
    for (unsigned i = 0; i < group->member_count; i++)
        if (answers_for(s, group->members[i].id, row))
            s->members.list[s->members.count++] = group->members[i];
    if (s->registry)
        quarantine_drop_mirrors(s->registry, offers_repo(s->offers, s->reader), row->name, &s->members);
}

/* A file without a record of its own, such as a signature or the jar of a served POM, belongs to the proxy
 * from which the group has served the other files of its version. */
static struct version_owner owner_recall(const struct path_search *s)
{
    const struct repo *group = offers_repo(s->offers, s->reader);
    const struct file_owner row = file_owner_get(s->reader, group->id, s->wanted.path);
    unsigned position = members_position(&s->members, row.member_id);

    if (position < s->members.count)
        return (struct version_owner){ true, position, row.digests };
    const struct file_identity identity = file_identify(s->arena, group->type, s->wanted.path);
    const struct served_file file = { s->wanted.path, identity.package, identity.version };
    if (!file.package || !file.version || identity.kind == FILE_CHANGING)
        return (struct version_owner){ .is_known = false };
    return owner_of_stored_release(s->reader, s->arena, group, &s->members, &file);
}

/* --- steps --- */

/* Members can disagree about the package, so each file's own name counts too. */
static void member_look(struct path_search *s, unsigned position)
{
    struct member_facts *facts = &s->facts.members[position];
    int64_t id = s->members.list[position].id;
    struct artifact_row row;

    if (!row_find(s, id, &row)) {
        facts->view.stored = STORED_NONE;
    } else if (!answers_for(s, id, &row)) {
        facts_note_obstacle(facts, OBSTACLE_NAME);
    } else {
        facts->view.stored = STORED_PRESENT;
        facts->digests = row.digests;
    }
}

/* A later member that is exempt from a block of the digest or the upstream may supply the same bytes. The
 * last member is judged for those when its file is sent. */
static enum err file_evaluate(const struct path_search *s, unsigned position, struct why *why)
{
    const struct repo *member = member_repo(s->registry, &s->members.list[position]);
    bool spares_descriptor = s->wanted.descriptors == DESCRIPTORS_ALLOWED;
    struct warm_entry *entry;
    int64_t until_ms = 0;

    if (!member)
        return OK;
    enum err e = policy_enforce_stored(s->registry, member, s->wanted.path, spares_descriptor, why);
    if (e != OK || position + 1 == s->members.count ||
        entry_get(s->registry, member->id, s->wanted.path, &entry) != OK)
        return e;
    if (!entry_is_blocked_descriptor(s->registry, member, entry))
        e = entry_judge(s->registry, member, entry, why, &until_ms);
    warm_release(entry);
    return e;
}

static void member_judge(struct path_search *s, unsigned position)
{
    struct why why;

    if (!s->registry || file_evaluate(s, position, &why) == OK) {
        s->facts.members[position].view.verdict = VERDICT_ALLOWED;
        return;
    }
    facts_note_obstacle(&s->facts.members[position], OBSTACLE_FILE_REFUSED);
    if (!s->refused) {
        s->refused = &s->members.list[position];
        s->facts.worst = outcome_of(ERR_FORBIDDEN, &why);
    }
}

/* The member that sends the file, or NULL. */
static const struct group_member *search_run(struct path_search *s)
{
    struct artifact_row row;

    if (!any_row_find(s, &row))
        return NULL;
    members_choose(s, &row);
    if (s->members.count > 1)
        s->facts.recorded_owner = owner_recall(s);
    owner_move_first(&s->members, &s->facts.recorded_owner);
    s->facts.member_count = s->members.count;
    s->facts.members = arena_alloc(s->arena, s->members.count * sizeof *s->facts.members);
    for (;;) {
        const struct step step = download_plan(&s->facts);
        switch (step.action) {
        case STEP_LOOK: member_look(s, step.member); break;
        case STEP_JUDGE: member_judge(s, step.member); break;
        case STEP_RULE_OUT: facts_note_obstacle(&s->facts.members[step.member], step.obstacle); break;
        case STEP_SEND: return &s->members.list[step.member];
        default: check(step.action == STEP_FAIL); return NULL;
        }
    }
}

/* --- what only a download can tell --- */

/* Without a record of the file, a download first asks the proxies that come earlier in the group. */
static bool may_have_other_owner(const struct path_search *s, const struct group_member *sender,
                                 const struct artifact_row *row)
{
    const struct group *group = offers_group(s->offers, s->reader);
    int64_t group_id = offers_repo(s->offers, s->reader)->id;
    bool has_earlier_proxy = false;

    for (const struct group_member *m = group->members; m->id != sender->id; m++)
        has_earlier_proxy |= m->proxy && answers_for(s, m->id, row);
    if (!has_earlier_proxy)
        return false;
    int64_t recorded_id = file_owner_get(s->reader, group_id, s->wanted.path).member_id;
    return members_position(&s->members, recorded_id) == s->members.count;
}

/* Whether such a copy is still served depends on the kind of file, which only its format knows. */
static bool is_withdrawn(const struct path_search *s, const struct repo *proxy)
{
    const struct path_record record = path_record_read(s->registry->worker, proxy, s->wanted.path, true);

    return record.absence == ABSENCE_BY_404 || record.absent_ms > record.checked_ms;
}

/* No client downloads a hidden file at its stored path. */
static bool is_in_doubt(const struct path_search *s, const struct group_member *sender,
                        const struct repo *member)
{
    struct artifact_row row;

    if (!row_find(s, sender->id, &row) || row.hidden)
        return false;
    if (sender->proxy && !s->wanted.takes_withdrawn && is_withdrawn(s, member))
        return true;
    return may_have_other_owner(s, sender, &row);
}

/* --- entrances --- */

int64_t stored_path_holder(struct offers *offers, struct meta_reader *r, struct arena *scratch,
                           const char *path)
{
    struct path_search s = { .offers = offers, .reader = r, .arena = scratch, .wanted.path = path };
    const struct group_member *holder = search_run(&s);

    return holder ? holder->id : 0;
}

enum err stored_path_resolve(struct registry *r, struct arena *a, const struct repo *repo,
                             struct stored_path wanted, struct path_holder *ret, struct why *why)
{
    struct path_search s = { .offers = offers_new(a, repo->name),
                             .reader = r->worker->reader,
                             .arena = a,
                             .wanted = wanted,
                             .registry = r };
    const struct group_member *sender = search_run(&s), *holder = sender ? sender : s.refused;

    *ret = (struct path_holder){ .member = holder ? member_repo(r, holder) : NULL };
    if (!ret->member)
        return fail(why, ERR_NOT_FOUND, "'%.200s' not found", wanted.path);
    if (!sender) {
        *why = s.facts.worst.why;
        return ERR_FORBIDDEN;
    }
    ret->is_in_doubt = is_in_doubt(&s, sender, ret->member);
    return OK;
}
