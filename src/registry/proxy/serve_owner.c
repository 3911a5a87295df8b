/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers the facts from which the planner tells the *owner* of a download's file.
 *
 * If the group has served the file before, its record names the owner: serve_recall_owner reads the record
 * before the first step, and serve_record_owner writes one after a successful reply.
 *
 * A proxy that supplies no file still has what its stored index lists, and the versions of which it has
 * stored a file. The search for such *evidence* takes these steps, and each of them can end it:
 *
 *   evidence_find → evidence_by_index → evidence_by_version */
#include <string.h>

#include "pantera/http/record.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/reply/explain.h"
#include "src/registry/proxy/path_record.h"
#include "src/registry/proxy/serve.h"

/* --- files that the group has served --- */

/* An earlier member keeps its place if it is there for this name, or has a copy, which the group may have
 * served before it kept records. */
static bool may_overtake(const struct serve *s, unsigned position)
{
    struct registry *r = s->worker->registry;

    for (const struct group_member *m = s->members.list; m < s->members.list + position; m++)
        if (member_has_file(r, m, s->want.path) || (m->is_private && m->is_limited))
            return false;
    return true;
}

/* Only where no index lists each file. */
static struct version_owner release_owner(const struct serve *s)
{
    const struct repo *group = repo_ref_get(s->worker->registry, &s->repo);
    const struct served_file file = serve_file(s);

    if (!group || !s->records_owner || !s->want.index_optional || !file.package || !file.version)
        return (struct version_owner){ 0 };
    return owner_of_release(s->worker->registry, &s->req->arena, group, &s->members, &file);
}

/* A new file of a served version, such as the jar of a POM, is requested from the same proxy first. If that
 * lacks the file, the group's order applies. */
static void release_owner_prefer(struct serve *s)
{
    struct version_owner owner = release_owner(s);

    if (owner.is_known && may_overtake(s, owner.position))
        owner_move_first(&s->members, &owner);
}

bool serve_has_recorded_owner(const struct serve *s, const struct repo *repo)
{
    return group_records_owners(repo) &&
           owner_of_path(s->worker->registry, repo, &s->members, s->want.path).is_known;
}

void serve_recall_owner(struct serve *s, const struct repo *repo)
{
    struct registry *r = s->worker->registry;
    struct arena *a = &s->req->arena;
    const struct file_want *want = &s->want;

    if (!group_records_owners(repo) || want->expected.kinds || want->owned_by_package)
        return;
    const char *path = want->accompanies ? want->accompanies : want->path;
    struct version_owner owner = owner_of_path(r, repo, &s->members, path);
    if (owner.is_known && want->named_by_index) /* The members were chosen without the package's name. */
        owner.is_known = !member_denies(r, a, &s->members.list[owner.position], want->package);
    owner_put_first(s->req, &s->members, &owner);

    if (owner.is_known && want->accompanies) {
        s->notes[owner.position].had_version = true;
    } else if (owner.is_known) {
        s->facts.recorded_owner = owner;
        if (s->members.list[owner.position].standing ==
            STANDING_STAND_IN) /* A served file keeps its bytes. */
            s->members.list[owner.position].standing = STANDING_ORDINARY;
    } else if (want->change != FILE_EXPIRES && file_identify(a, repo->type, path).kind != FILE_CHANGING) {
        s->records_owner = !want->accompanies && !want->hidden;
        release_owner_prefer(s);
    }
}

/* The client's request for the version's next file can reach another thread before this request has ended. */
void serve_answer_begin(struct serve *s)
{
    s->is_answered = true;
    if (!s->records_owner || s->req->explanation || !serve_facts(s)->can_fetch)
        return;
    const struct repo *group = repo_ref_get(s->worker->registry, &s->repo);
    const struct version_owner owner = download_owner(&s->facts);
    const struct served_file file = serve_file(s);
    if (group && !version_is_owned_before(&owner, s->step.member))
        release_owner_note(&s->req->arena, group, s->members.list[s->step.member].id, &file);
}

/* A member that only stands in with the same digest may have other bytes for the version's next file. */
void serve_record_owner(struct serve *s)
{
    const struct http_request *req = s->req;
    const struct served_file file = serve_file(s);
    bool has_succeeded = s->is_answered && req->status >= 200 && req->status < 400;

    if (!has_succeeded || (!s->records_owner && s->members.claim.kind == CLAIM_OPEN))
        return;
    const struct version_owner owner = download_owner(&s->facts);
    if (version_is_owned_before(&owner, s->step.member))
        return;
    if (s->records_owner)
        owner_record(s->req, &s->repo, serve_member(s), &file);
    if (!s->want.hidden && !s->want.expected.kinds)
        name_record(s->req, &s->repo, &s->members, &s->members.list[s->step.member], file.package);
}

/* --- a proxy that has given no file --- */

static enum progress evidence_note(struct serve *s, enum evidence evidence)
{
    serve_facts(s)->evidence = evidence;
    const struct version_owner owner = download_owner(&s->facts);
    if (owner.is_known && owner.position == s->step.member)
        explain(s->req, "ownership", serve_member_name(s), EXPLAIN_PASSED,
                "owns this version, so another member can supply it only with the same digest");
    return PROGRESS_NOTED;
}

static enum absence_status absence_of(const struct serve *s, const struct repo *proxy)
{
    if (serve_notes(s)->is_absent || path_is_absent(proxy, s->want.path))
        return ABSENCE_BY_404;
    return path_record_read(s->worker, proxy, s->want.path, false).absence;
}

static bool upstream_lacks_file(const struct serve *s, const struct repo *proxy)
{
    enum absence_status absence = absence_of(s, proxy);

    return absence != ABSENCE_NONE && absence != ABSENCE_UNLISTED;
}

static enum progress stored_index_read(struct serve *s, const struct repo *proxy,
                                       const struct document *index, identity_cb *done)
{
    struct file_want want = s->want;

    want.index = index;
    want.index_optional = false;
    want.stored_indexes_only = true;
    record_wait(s->req, WAIT_SANDBOX);
    return serve_question_ask(s, proxy, &want, done);
}

/* The node has the index, but cannot read it now, for example for lack of memory. The group's index may list
 * this member's file, so no other member may supply the version until the node can tell. */
static bool is_our_failure(enum err e)
{
    return e == ERR_UNAVAILABLE;
}

static void on_version_list_read(enum err e, const struct why *why, const struct file_facts *facts,
                                 void *question)
{
    struct serve *s = serve_question_end(question);

    if (!s)
        return;
    (void)evidence_note(s, e == OK || is_our_failure(e) ? EVIDENCE_HAS_VERSION : EVIDENCE_NONE);
    serve_resume(s);
}

bool serve_wants_build(const struct serve *s, const struct repo *proxy)
{
    return file_identify(&s->req->arena, proxy->type, s->want.path).build != NULL;
}

struct release_search {
    const char *version;
    const char *build_prefix; /* of the paths of the wanted build; NULL if the version has no builds */
    bool is_found;
};

static void on_stored_file(const struct package_file_facts *file, void *arg)
{
    struct release_search *search = arg;

    if (search->build_prefix)
        search->is_found |= strncmp(file->path, search->build_prefix, strlen(search->build_prefix)) == 0;
    else
        search->is_found |= strcmp(file->version, search->version) == 0;
}

/* Such a file has no record if it was served before the upgrade to 0.8.0, or through another group. */
static bool has_other_file(const struct serve *s, const struct repo *proxy)
{
    const struct file_want *want = &s->want;

    if (!want->package || !want->version || want->named_by_index)
        return false;
    const struct file_identity file = file_identify(&s->req->arena, proxy->type, want->path);
    struct release_search search = { want->version, file.build ? file.release_prefix : NULL };
    package_file_facts(s->worker->reader, proxy->id, want->package, want->package, on_stored_file, &search);
    return search.is_found;
}

static bool name_was_served_by_other(const struct serve *s, const struct repo *proxy)
{
    const char *name = package_key(&s->req->arena, proxy->type, s->want.package);

    for (unsigned i = 0; i < s->members.count; i++)
        if (i != s->step.member &&
            member_owns_package(s->worker->reader, s->repo.id, s->members.list[i].id, name))
            return true;
    return false;
}

/* Where no index lists each file, an upstream can have files without a list of versions. A name that
 * nobody has claimed is known to be public if the group has served it from another proxy. */
static bool may_be_private_name(const struct serve *s, const struct repo *proxy)
{
    const struct group_member *member = &s->members.list[s->step.member];
    bool is_unproven = member->lacks_name && s->want.index_optional;

    if (!is_unproven && !member_may_have_name(member))
        return false;
    return s->members.claim.kind != CLAIM_NONE_YET || !name_was_served_by_other(s, proxy);
}

/* This reads the records again, because another node may just have written one. */
static bool should_have_version(const struct serve *s, const struct repo *proxy)
{
    struct version_owner owner = release_owner(s);
    bool has_served_version = owner.is_known ? owner.position == s->step.member : has_other_file(s, proxy);

    return has_served_version || serve_notes(s)->had_version || may_be_private_name(s, proxy);
}

static enum progress evidence_by_version(struct serve *s, const struct repo *proxy)
{
    if (absence_of(s, proxy) != ABSENCE_NONE)
        return evidence_note(s, EVIDENCE_NONE);
    if (should_have_version(s, proxy))
        return evidence_note(s, EVIDENCE_HAS_VERSION);
    if (s->want.version_list && !serve_wants_build(s, proxy))
        return stored_index_read(s, proxy, s->want.version_list, on_version_list_read);
    return evidence_note(s, EVIDENCE_NONE);
}

/* An index may have given the digests before a further document failed. */
static enum progress evidence_by_index(struct serve *s, enum err e, const struct file_facts *listed)
{
    const struct repo *proxy = serve_member(s);
    bool is_complete = !s->want.index_optional; /* the index has every file of the proxy */

    if (e != ERR_NOT_FOUND && listed->digests.kinds) {
        serve_facts(s)->digests = listed->digests;
        return evidence_note(s, EVIDENCE_HAS_VERSION);
    }
    if (!proxy || (e == ERR_NOT_FOUND && is_complete) || upstream_lacks_file(s, proxy))
        return evidence_note(s, EVIDENCE_NONE);
    if (e == OK && (is_complete || listed->released_ms))
        return evidence_note(s, EVIDENCE_HAS_VERSION);
    return evidence_by_version(s, proxy);
}

static void on_index_read(enum err e, const struct why *why, const struct file_facts *listed, void *question)
{
    struct serve *s = serve_question_end(question);

    if (!s)
        return;
    enum progress progress = is_our_failure(e) && !listed->digests.kinds
                                 ? evidence_note(s, EVIDENCE_HAS_VERSION)
                                 : evidence_by_index(s, e, listed);
    if (progress == PROGRESS_NOTED)
        serve_resume(s);
}

/* Saves reading an index in the usual case, in which the package comes from a later member. */
static bool is_surely_no_owner(const struct serve *s, const struct repo *proxy)
{
    const struct member_notes *notes = serve_notes(s);

    if (s->want.locate && !s->want.index_optional)
        return serve_known_unlisted(s);
    if (notes->listed || s->want.index_is_checksum)
        return notes->is_absent;
    return upstream_lacks_file(s, proxy);
}

enum progress evidence_find(struct serve *s)
{
    const struct repo *proxy = serve_member(s);

    if (!proxy || is_surely_no_owner(s, proxy))
        return evidence_note(s, EVIDENCE_NONE);
    if (serve_notes(s)->listed)
        return evidence_by_index(s, OK, serve_notes(s)->listed);
    if (s->want.locate)
        return stored_index_read(s, proxy, s->want.index, on_index_read);
    return evidence_by_version(s, proxy);
}
