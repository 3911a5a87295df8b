/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which member of a group *owns* the file of a download. Another member may supply the file only if
 * its digest is the owner's.
 *
 * If the group has served the file before, its record names the owner: serve_recall_owner reads the record
 * before the first member is asked, and serve_record_owner writes one after a successful reply. Otherwise the
 * owner is the first member that has the file (serve_claim). A proxy that cannot answer has what its stored
 * index lists, and the versions of which it has stored a file. serve_pass_over finds that out:
 *
 *   serve_pass_over → settle_by_index → settle_by_version
 *
 * Each of the three can end the search with settle_as_owner or settle, which go on with the download. */
#include <string.h>

#include "pantera/http/record.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/reply/explain.h"
#include "src/registry/proxy/path_record.h"
#include "src/registry/proxy/serve.h"

bool serve_claim(struct serve *s, const struct digest_values *digests)
{
    /* If the path names the bytes, all members have the same. */
    if (s->want.expected.kinds || version_claim(&s->owner, s->at, digests))
        return true;
    explain(s->req, "ownership", s->members.list[s->at].name, EXPLAIN_SKIPPED,
            "another member owns this version, and this one has no file with the same digest");
    return false;
}

/* --- files that the group has served --- */

/* An earlier member keeps its place if it is there for this name, or has a copy, which the group may have
 * served before it kept records. */
static bool may_overtake(const struct serve *s, unsigned position)
{
    struct registry *r = s->worker->registry;

    for (const struct group_member *m = s->members.list; m < s->members.list + position; m++)
        if (member_has_file(r, m, s->want.path) ||
            member_is_responsible(&s->req->arena, member_repo(r, m), s->want.package))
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
 * gives no file, the group's order applies. */
static void release_owner_prefer(struct serve *s)
{
    struct version_owner owner = release_owner(s);
    bool overtakes = false;

    if (!owner.is_known || !may_overtake(s, owner.position))
        return;
    for (unsigned i = 0; i < s->members.count; i++) {
        overtakes |= i < owner.position && s->members.list[i].proxy;
        if (overtakes && i != owner.position)
            s->candidates[i].turn = TURN_AFTER_OTHERS;
    }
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
        s->candidates[owner.position].has_version = true;
    } else if (owner.is_known) {
        s->owner = owner;
        s->has_record = true;
    } else if (want->change != FILE_EXPIRES && file_identify(a, repo->type, path).kind != FILE_CHANGING) {
        s->records_owner = !want->accompanies && !want->hidden;
        release_owner_prefer(s);
    }
}

/* A member that only stands in with the same digest may have other bytes for the version's next file. */
void serve_record_owner(struct serve *s)
{
    const struct http_request *req = s->req;
    const struct served_file file = serve_file(s);
    bool has_succeeded = s->is_answered && req->status >= 200 && req->status < 400;

    if (s->records_owner && has_succeeded && !version_is_owned_before(&s->owner, s->at))
        owner_record(s->req, &s->repo, serve_member(s), &file);
}

/* --- a proxy that has given no file --- */

/* Goes on with the download, without a new claim for the current member. */
static void settle(struct serve *s)
{
    if (s->owner.is_known && s->owner.position == s->at)
        explain(s->req, "ownership", s->members.list[s->at].name, EXPLAIN_PASSED,
                "owns this version, so another member can supply it only with the same digest");
    serve_members(s);
}

/* `digests` are those of the member's file, or NULL. */
static void settle_as_owner(struct serve *s, const struct digest_values *digests)
{
    (void)serve_claim(s, digests);
    settle(s);
}

static enum absence_status absence_of(const struct serve *s, const struct repo *proxy)
{
    if (s->candidates[s->at].is_absent || path_is_absent(proxy, s->want.path))
        return ABSENCE_BY_404;
    return path_record_read(s->worker, proxy, s->want.path, false).absence;
}

static bool upstream_lacks_file(const struct serve *s, const struct repo *proxy)
{
    enum absence_status absence = absence_of(s, proxy);

    return absence != ABSENCE_NONE && absence != ABSENCE_UNLISTED;
}

static void stored_index_read(struct serve *s, const struct repo *proxy, const struct document *index,
                              identity_cb *done)
{
    struct file_want want = s->want;

    want.index = index;
    want.index_optional = false;
    want.stored_indexes_only = true;
    record_wait(s->req, WAIT_SANDBOX);
    serve_question_ask(s, proxy, &want, done, NULL);
}

static void on_version_list_read(enum err e, const struct why *why, const struct file_facts *facts,
                                 void *question)
{
    struct serve *s = serve_question_end(question);

    if (s && e == OK)
        settle_as_owner(s, NULL);
    else if (s)
        settle(s);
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

/* This reads the records again, because another node may just have written one. */
static bool should_have_version(const struct serve *s, const struct repo *proxy)
{
    struct version_owner owner = release_owner(s);
    bool has_served_version = owner.is_known ? owner.position == s->at : has_other_file(s, proxy);

    return has_served_version || s->candidates[s->at].has_version ||
           member_is_responsible(&s->req->arena, proxy, s->want.package);
}

static void settle_by_version(struct serve *s)
{
    const struct repo *proxy = serve_member(s);
    bool may_have_file = proxy && absence_of(s, proxy) == ABSENCE_NONE;

    if (may_have_file && should_have_version(s, proxy))
        settle_as_owner(s, NULL);
    else if (may_have_file && s->want.version_list && !serve_wants_build(s, proxy))
        stored_index_read(s, proxy, s->want.version_list, on_version_list_read);
    else
        settle(s);
}

/* An index may have given the digests before a further document failed. */
static void settle_by_index(struct serve *s, enum err e, const struct file_facts *facts)
{
    const struct repo *proxy = serve_member(s);
    bool is_complete = !s->want.index_optional; /* the index has every file of the proxy */

    if (e != ERR_NOT_FOUND && facts->digests.kinds)
        settle_as_owner(s, &facts->digests);
    else if (!proxy || (e == ERR_NOT_FOUND && is_complete) || upstream_lacks_file(s, proxy))
        settle(s);
    else if (e == OK && (is_complete || facts->released_ms))
        settle_as_owner(s, NULL);
    else
        settle_by_version(s);
}

static void on_index_read(enum err e, const struct why *why, const struct file_facts *facts, void *question)
{
    struct serve *s = serve_question_end(question);

    if (s)
        settle_by_index(s, e, facts);
}

/* Saves reading an index in the usual case, in which the package comes from a later member. */
static bool is_surely_no_owner(const struct serve *s, const struct repo *proxy)
{
    const struct candidate *c = &s->candidates[s->at];

    if (s->want.locate && !s->want.index_optional)
        return serve_known_unlisted(s);
    if (c->facts || s->want.index_is_checksum)
        return c->is_absent;
    return upstream_lacks_file(s, proxy);
}

void serve_pass_over(struct serve *s, enum turn turn)
{
    struct candidate *c = &s->candidates[s->at];
    const struct repo *proxy = serve_member(s);

    serve_waiting_end(s);
    c->turn = turn;
    if (!proxy || !serve_has_rivals(s) || version_is_owned_before(&s->owner, s->at))
        serve_members(s);
    else if (is_surely_no_owner(s, proxy))
        settle(s);
    else if (c->facts)
        settle_by_index(s, OK, c->facts);
    else if (s->want.locate)
        stored_index_read(s, proxy, s->want.index, on_index_read);
    else
        settle_by_version(s);
}
