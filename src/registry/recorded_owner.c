/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the owners that a group has recorded. The *owner* of a file is the proxy from which the
 * group first served it. Later downloads ask that proxy first, so that the file keeps its bytes (ADR 0038).
 *
 *   owner_of_path      the owner of one file, from a cache of the rows
 *   owner_of_release   the owner of the other files of a *release*: a version, or one build of a snapshot
 *   owner_record       writes the row after a download. No request waits for that, and if the write is
 *                      dropped, a later download repeats it.
 *   name_record        does the same for the name that a private proxy has supplied (ADR 0042).
 *
 * A *position* is an index into the group's members. members->count means that there is no such member. */
#include "src/registry/recorded_owner.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/shared_cache.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/reply/explain.h"
#include "src/registry/proxy/path_record.h"

enum {
    RETRY_MS = 5000,
    WRITES_MAX = 4096, /* that wait on this node; the rest of its queue belongs to writes with a client */
};

static _Atomic unsigned write_count;

bool group_records_owners(const struct repo *repo)
{
    return repo_entry_of(repo)->rules.records_owners;
}

/* --- reading --- */

struct cached_owner {
    uint64_t stamp;       /* The entry is valid while the path has this generation. */
    uint64_t retry_at_ms; /* Until then, a write of the row may be under way. */
    struct file_owner row;
};

static struct cached_owner owner_load(struct registry *r, int64_t group_id, const char *path)
{
    struct cache_key key = cache_key_of_text(group_id, path);
    uint64_t stamp = gen_get(GEN_CLAIM, gen_artifact_hash(group_id, path));
    struct cached_owner owner;

    if (shared_cache_get(CACHE_FILE_OWNERS, key, &owner, sizeof owner) && owner.stamp == stamp)
        return owner;
    owner = (struct cached_owner){ .stamp = stamp, .row = file_owner_get(r->worker->reader, group_id, path) };
    shared_cache_put(CACHE_FILE_OWNERS, key, &owner, sizeof owner);
    return owner;
}

struct version_owner owner_of_path(struct registry *r, const struct repo *group,
                                   const struct members *members, const char *path)
{
    struct file_owner row = owner_load(r, group->id, path).row;
    unsigned position = members_position(members, row.member_id);

    return (struct version_owner){ position < members->count, position, row.digests };
}

static struct owned_release release_of(struct arena *a, const struct repo *group,
                                       const struct served_file *file)
{
    struct file_identity identity = file_identify(a, group->type, file->path);

    return (struct owned_release){ .package = file->package ? package_key(a, group->type, file->package) : "",
                                   .version = file->version ? version_key(a, group->type, file->version) : "",
                                   .path_prefix = identity.build ? identity.release_prefix : "" };
}

/* A client can ask for a jar before the row of its POM is written, so the node also remembers that owner. */
struct unwritten_owner {
    int64_t member_id;
    uint64_t purge_stamp;
};

/* The key begins with a slash, so that it differs from the paths in the same cache. */
static struct cache_key release_key(struct arena *a, int64_t group_id, const struct owned_release *release)
{
    return cache_key_of_text(
        group_id, arena_printf(a, "/%s %s %s", release->package, release->version, release->path_prefix));
}

/* The member's id, or 0. */
static int64_t unwritten_owner_get(struct cache_key key)
{
    struct unwritten_owner owner;

    if (!shared_cache_get(CACHE_FILE_OWNERS, key, &owner, sizeof owner))
        return 0;
    return owner.purge_stamp == gen_get(GEN_PURGE, (uint64_t)key.number) ? owner.member_id : 0;
}

static void unwritten_owner_note(struct cache_key key, int64_t member_id)
{
    const struct unwritten_owner owner = { member_id, gen_get(GEN_PURGE, (uint64_t)key.number) };

    if (unwritten_owner_get(key) == 0)
        shared_cache_put(CACHE_FILE_OWNERS, key, &owner, sizeof owner);
}

/* A stand-in has lost the name. It keeps the files that it has supplied, but gets no further ones. */
static bool may_own(const struct members *members, unsigned position)
{
    return position < members->count && members->list[position].standing != STANDING_STAND_IN;
}

/* members->count: none of them is one of the owners. */
static unsigned first_owner_position(const struct members *members, const struct release_owners *owners)
{
    unsigned first = members->count;

    for (unsigned i = 0; i < owners->count; i++) {
        unsigned position = members_position(members, owners->ids[i]);
        if (position < first && members->list[position].proxy && may_own(members, position))
            first = position;
    }
    return first;
}

static unsigned release_owner_position(struct meta_reader *r, int64_t group_id, const struct members *members,
                                       const struct owned_release *release)
{
    const struct release_owners owners = release_owners_get(r, group_id, release);

    return first_owner_position(members, &owners);
}

struct cached_release_owners {
    uint64_t stamp; /* The entry is valid until any owner in the group changes. */
    struct release_owners rows;
};

/* Builds request many files that do not exist, and each of those requests asks this. The key has the negative
 * id, so that it differs from that of an unwritten owner. */
static struct release_owners release_owners_load(struct registry *r, int64_t group_id,
                                                 struct cache_key of_release,
                                                 const struct owned_release *release)
{
    struct cache_key key = cache_key_of(-group_id, of_release.data, of_release.size);
    uint64_t stamp = gen_get(GEN_CLAIM, gen_artifact_hash(group_id, ""));
    struct cached_release_owners owners;

    if (shared_cache_get(CACHE_FILE_OWNERS, key, &owners, sizeof owners) && owners.stamp == stamp)
        return owners.rows;
    owners =
        (struct cached_release_owners){ stamp, release_owners_get(r->worker->reader, group_id, release) };
    size_t unused_bytes = (RELEASE_OWNERS_MAX - owners.rows.count) * sizeof *owners.rows.ids;
    shared_cache_put(CACHE_FILE_OWNERS, key, &owners, sizeof owners - unused_bytes);
    return owners.rows;
}

struct version_owner owner_of_release(struct registry *r, struct arena *a, const struct repo *group,
                                      const struct members *members, const struct served_file *file)
{
    const struct owned_release release = release_of(a, group, file);
    const struct cache_key key = release_key(a, group->id, &release);
    const struct release_owners owners = release_owners_load(r, group->id, key, &release);
    unsigned position = first_owner_position(members, &owners);

    if (position == members->count)
        position = members_position(members, unwritten_owner_get(key));
    return (struct version_owner){ .is_known = may_own(members, position), .position = position };
}

void release_owner_note(struct arena *a, const struct repo *group, int64_t member_id,
                        const struct served_file *file)
{
    const struct owned_release release = release_of(a, group, file);

    unwritten_owner_note(release_key(a, group->id, &release), member_id);
}

struct version_owner owner_of_stored_release(struct meta_reader *r, struct arena *a, const struct repo *group,
                                             const struct members *members, const struct served_file *file)
{
    const struct owned_release release = release_of(a, group, file);
    unsigned position = release_owner_position(r, group->id, members, &release);

    return (struct version_owner){ .is_known = position < members->count, .position = position };
}

const struct repo *owner_of_version(struct registry *r, struct arena *a, const struct repo *repo,
                                    const char *package, const char *version)
{
    const struct served_file any_file = { "", package, version };
    struct members members;

    if (!group_records_owners(repo))
        return NULL;
    members_of(r, a, repo, package, NULL, &members);
    const struct owned_release release = release_of(a, repo, &any_file);
    unsigned position = release_owner_position(r->worker->reader, repo->id, &members, &release);
    return position < members.count ? member_repo(r, &members.list[position]) : NULL;
}

void owner_move_first(struct members *members, struct version_owner *owner)
{
    struct group_member *list = members->list;

    if (!owner->is_known)
        return;
    for (unsigned i = owner->position; i-- > 0;) {
        struct group_member earlier = list[i];
        if (!earlier.proxy)
            continue;
        memmove(&list[i], &list[i + 1], (owner->position - i) * sizeof *list);
        list[owner->position--] = earlier;
    }
}

void owner_put_first(struct http_request *req, struct members *members, struct version_owner *owner)
{
    if (owner->is_known)
        explain(req, "ownership", members->list[owner->position].name, EXPLAIN_PASSED,
                "owns this version, because the group has already served it from this member");
    owner_move_first(members, owner);
}

enum err owner_lacks_file(struct arena *a, const char *group, const char *owner,
                          const struct served_file *file, struct why *why)
{
    const char *command = arena_printf(a, "file free %s %s", group, shell_quote(a, file->path));

    if (file->package && file->version)
        command = arena_printf(a, "package free %s %s %s", group, shell_quote(a, file->package),
                               shell_quote(a, file->version));
    return fail(why, ERR_NOT_FOUND,
                "not found in '%s', which supplied this version before. To allow another member's build, ask "
                "an administrator to run: pantera %s",
                owner, command);
}

/* --- writing --- */

static void on_recorded(struct proposal *p)
{
    write_count--;
    proposal_discard(p);
}

static void record_propose(struct worker *w, const char *op, json_t *args)
{
    struct proposal *p = malloc(sizeof *p);

    check(p != NULL);
    *p = (struct proposal){ .op = op, .args = args, .home = &w->loop, .on_done = on_recorded };
    write_count++;
    cluster_propose(w->cluster, p);
}

/* False if the proxy has left the group, now denies the package, or no longer has the file. */
static bool owner_stays(struct registry *r, struct arena *a, const struct repo *group, int64_t member_id,
                        const struct served_file *file)
{
    struct members members;

    members_of(r, a, group, NULL, NULL, &members);
    unsigned position = members_position(&members, member_id);
    const struct repo *proxy = position < members.count ? member_repo(r, &members.list[position]) : NULL;
    return proxy && !member_denies(r, a, &members.list[position], file->package) &&
           !path_is_absent(proxy, file->path);
}

void owner_record(struct http_request *req, const struct repo_ref *repo, const struct repo *member,
                  const struct served_file *file)
{
    struct worker *w = worker_of(req);
    struct arena *a = &req->arena;
    const struct repo *group = repo_ref_get(w->registry, repo);

    if (!group || !group_records_owners(group) || !member || repository_kind(member) != REPO_PROXY ||
        req->explanation)
        return;
    struct cached_owner known = owner_load(w->registry, group->id, file->path);
    if (known.row.member_id == member->id || owner_stays(w->registry, a, group, known.row.member_id, file))
        return;
    if (clock_mono_ms() < known.retry_at_ms) /* An earlier download has just tried to write the row. */
        return;
    known.retry_at_ms = clock_mono_ms() + RETRY_MS;
    shared_cache_put(CACHE_FILE_OWNERS, cache_key_of_text(group->id, file->path), &known, sizeof known);

    const struct owned_release release = release_of(a, group, file);
    unwritten_owner_note(release_key(a, group->id, &release), member->id);
    if (write_count >= WRITES_MAX || w->registry->closing)
        return;
    json_t *args = json_pack("{s:I, s:s, s:I, s:s, s:s, s:I}", "repo_id", (json_int_t)group->id, "path",
                             file->path, "member_id", (json_int_t)member->id, "package", release.package,
                             "version", release.version, "replaces", (json_int_t)known.row.member_id);
    if (args)
        record_propose(w, "owner.record", args);
}

/* The key begins with a blank, so that it differs from the paths in the same cache. */
static bool name_write_is_due(struct arena *a, int64_t group_id, const char *name, int64_t member_id)
{
    struct cache_key key =
        cache_key_of_text(group_id, arena_printf(a, " %lld %s", (long long)member_id, name));
    struct cached_owner last,
        next = { .stamp = gen_get(GEN_PURGE, (uint64_t)group_id), .retry_at_ms = clock_mono_ms() + RETRY_MS };

    if (shared_cache_get(CACHE_FILE_OWNERS, key, &last, sizeof last) && last.stamp == next.stamp &&
        clock_mono_ms() < last.retry_at_ms)
        return false;
    shared_cache_put(CACHE_FILE_OWNERS, key, &next, sizeof next);
    return true;
}

void name_source_record(struct worker *w, int64_t group_id, const char *name, int64_t member_id)
{
    struct arena a;

    arena_init(&a);
    bool is_due = write_count < WRITES_MAX && !w->registry->closing &&
                  name_write_is_due(&a, group_id, name, member_id) &&
                  !name_source_exists(w->reader, group_id, name, member_id);
    arena_release(&a);
    json_t *args = is_due ? json_pack("{s:I, s:s, s:I}", "repo_id", (json_int_t)group_id, "name", name,
                                      "member_id", (json_int_t)member_id)
                          : NULL;
    if (args)
        record_propose(w, "name.record", args);
}

void name_record(struct http_request *req, const struct repo_ref *group, const struct members *members,
                 const struct group_member *member, const char *package)
{
    const struct name_claim *claim = &members->claim;
    struct worker *w = worker_of(req);

    if (claim->kind == CLAIM_OPEN || !member->proxy || member->standing >= STANDING_STAND_IN || !package ||
        req->explanation)
        return;
    bool is_recorded = claim->kind == CLAIM_PROXY && claim_has_source(claim, member->id);
    const struct repo *repo = is_recorded ? NULL : repo_ref_get(w->registry, group);
    if (!repo || registry_group(repo)->is_adopting)
        return;
    const char *scope = package_scope(&req->arena, repo->type, package);
    if (member->standing == STANDING_CLAIMANT)
        name_source_record(w, repo->id, package_key(&req->arena, repo->type, package), member->id);
    if (scope && claim->kind != CLAIM_SCOPE && !claim->is_scope_public)
        name_source_record(w, repo->id, scope, member->is_private ? member->id : 0);
}
