/* SPDX-License-Identifier: Apache-2.0 */
/* Tells lists and searches which stored packages a repository shows, and how to mark them
 * (pantera/registry/offer.h). This file chooses the versions to ask about, and verdict.c answers. It runs on
 * the thread pool, so it uses only a reader of the metadata.
 *
 * A name is *ours* if the group keeps it away from upstreams, for example because a hosted member has it.
 * There are three main questions, and each builds on the one before it:
 *
 *   offers_name            May the file be shown? Not if it is a third party's, and its name is ours.
 *   offers_version         Does the policy also allow its version?
 *   offers_package_check   Which version of a package is the latest allowed one, and are some or all of its
 *                          versions blocked? */
#include "pantera/registry/offer.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/repositories/name_source.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/verdict.h"
#include "src/registry/policy/source.h"

struct offering_member {
    struct repo repo;
    struct group names; /* a proxy's own deny_upstream and only_upstream */
    struct stored_policy *policy;
    struct meta_reader *policy_reader; /* `policy` uses it, so another reader needs a new policy */
};

struct offers {
    struct arena *arena, scratch;
    struct repo repo;
    struct group group;              /* any other repository is its own only member */
    struct offering_member *members; /* NULL: nothing is read yet. Each is read when it is needed */
    json_t *standings;               /* remembers member_may_supply: {"MEMBER_ID PACKAGE": true or false} */
    struct policy_view *view;        /* of all packages, for offers_image_block */
};

struct offers *offers_new(struct arena *a, const char *repo)
{
    struct offers *o = arena_alloc(a, sizeof *o);

    o->arena = a;
    o->repo.name = arena_strdup(a, repo);
    return o;
}

static void offers_release(void *arg)
{
    struct offers *o = arg;

    policy_view_release(o->view);
    arena_release(&o->scratch);
}

static void offers_load(struct offers *o, struct meta_reader *r)
{
    struct arena *a = o->arena;
    bool exists = policy_repo_read(r, a, o->repo.name, &o->repo);

    if (exists && repo_kind_of(o->repo.type) == REPO_GROUP) {
        o->group = group_resolve(r, a, o->repo.type, o->repo.config);
        group_recall(r, a, o->repo.id, &o->group);
    } else if (exists) {
        struct group_member self = group_member_of(o->repo.id, o->repo.name, o->repo.type, o->repo.config);
        o->group = (struct group){ .members = arena_memdup(a, &self, sizeof self), .member_count = 1 };
    }
    o->members = arena_alloc(a, (o->group.member_count + 1) * sizeof *o->members);
    o->standings = json_in(a, json_object());
    arena_init(&o->scratch);
    arena_on_release(a, offers_release, o);
}

const struct repo *offers_repo(struct offers *o, struct meta_reader *r)
{
    if (!o->members)
        offers_load(o, r);
    return &o->repo;
}

const struct group *offers_group(struct offers *o, struct meta_reader *r)
{
    if (!o->members)
        offers_load(o, r);
    return &o->group;
}

/* NULL: it has left the group. */
static const struct group_member *offers_member(struct offers *o, struct meta_reader *r, int64_t id)
{
    return group_member_find(offers_group(o, r), id);
}

/* NULL: it was deleted. */
static const struct offering_member *member_load(struct offers *o, struct meta_reader *r,
                                                 const struct group_member *member)
{
    struct offering_member *m = &o->members[member - o->group.members];

    if (m->repo.id)
        return m;
    if (!policy_repo_read(r, o->arena, member->name, &m->repo))
        return NULL;
    m->names = group_resolve(r, o->arena, m->repo.type, m->repo.config);
    return m;
}

/* Generic files have no notation. A group owns their folders, and blocks name their paths. */
static bool is_generic(const struct offers *o)
{
    return !type_rules(o->repo.type) || !type_rules(o->repo.type)->notation;
}

/* As ownership.c decides for a request. */
static bool member_may_supply(struct offers *o, struct meta_reader *r, const struct group_member *member,
                              const char *package)
{
    const struct group *group = &o->group;
    enum name_rule rule = group_name_rule(group, package_key(&o->scratch, o->repo.type, package));

    if (rule != NAME_OURS_IF_HOSTED)
        return rule == NAME_OPEN;
    for (unsigned i = 0; i < group->member_count; i++)
        if (!group->members[i].is_third_party &&
            repository_holds_name(r, &o->scratch, group->members[i].id, o->repo.type, package))
            return false;
    if (!group_has_claims(group, o->repo.type))
        return true;
    const struct name_claim claim = name_claim_of(r, &o->scratch, group, o->repo.type, package);
    return claim_standing(&claim, group, member) < STANDING_STAND_IN ||
           claim_is_per_suite(&claim, o->repo.type);
}

bool offers_name(struct offers *o, struct meta_reader *r, int64_t member_id,
                 const struct artifact_label *file)
{
    const struct group_member *member = offers_member(o, r, member_id);

    arena_reset(&o->scratch);
    if (!member || !member->is_third_party)
        return member != NULL;
    const char *package = stored_file_package(&o->scratch, o->repo.type, file->path, file->name);
    const struct offering_member *proxy = member_load(o, r, member);
    const char *key = package_key(&o->scratch, o->repo.type, package);
    if (!proxy || group_name_rule(&proxy->names, key) == NAME_OURS ||
        !proxy_limit_includes(&proxy->names, key))
        return false;
    if (member_id == o->repo.id) /* It is no group, so only its own rules apply. */
        return true;
    const char *question = arena_printf(&o->scratch, "%lld %s", (long long)member_id, package);
    if (!json_object_get(o->standings, question))
        json_object_set_new_nocheck(o->standings, question,
                                    json_boolean(member_may_supply(o, r, member, package)));
    return json_is_true(json_object_get(o->standings, question));
}

bool offers_from_proxy(struct offers *o, struct meta_reader *r, int64_t member_id)
{
    const struct group_member *member = offers_member(o, r, member_id);

    return member && member->proxy;
}

/* Sets o->view. Only the view of all packages has every blocked digest. False: the member is gone. */
static bool offers_view_load(struct offers *o, struct meta_reader *r, int64_t member_id)
{
    const struct group_member *member = offers_member(o, r, member_id);
    const struct offering_member *loaded = member ? member_load(o, r, member) : NULL;

    if (!loaded)
        return false;
    if (!o->view || o->view->repo_id != member_id) {
        policy_view_release(o->view);
        o->view = policy_view_load(r, &loaded->repo, "", POLICY_FILES);
    }
    return true;
}

const char *offers_image_block(struct offers *o, struct meta_reader *r, int64_t member_id, const char *image,
                               const char *version)
{
    const char *colon = strchr(version, ':'), *hex = colon ? colon + 1 : "";
    struct digest_values listed = { 0 };
    int64_t now_ms = clock_wall_ms();

    if (!offers_view_load(o, r, member_id))
        return NULL;
    arena_reset(&o->scratch);
    const char *question = arena_printf(&o->scratch, "%s %s", image, version);
    if (strlen(hex) == 2 * sizeof listed.sha256 && hex_decode(hex, strlen(hex), listed.sha256))
        listed.kinds = DIGEST_SHA256;
    const struct policy_block *block = policy_digest_block(o->view, question, &listed, now_ms);
    if (block)
        return block->reason;
    struct cooldown_verdict verdict = policy_block_verdict(o->view, question, now_ms);
    return verdict.allowed ? NULL : verdict.reason;
}

/* --- versions --- */

/* A list has many packages, so it checks a limited number of files or images of each. */
static const unsigned CHECKS_MAX[] = {
    [BLOCKS_NONE] = 0, [BLOCKS_POSSIBLE] = BLOCKS_POSSIBLE_FILES, [BLOCKS_NAMED] = 1000
};
enum { PULL_CHECKS_MAX = 2 };

/* NULL: the member has left the group. */
static struct stored_policy *member_policy(struct offers *o, struct meta_reader *r, int64_t member_id)
{
    const struct group_member *member = offers_member(o, r, member_id);

    if (!member)
        return NULL;
    struct offering_member *m = &o->members[member - o->group.members];
    if (m->policy_reader != r) {
        m->policy = stored_policy_open(r, o->arena, member_id, o->repo.name);
        m->policy_reader = r;
    }
    return m->policy;
}

/* An image that a pull rule rejects stays the latest, so that lists show its findings. */
static bool version_is_allowed(const struct offers *o, struct stored_policy *policy,
                               struct stored_version asked)
{
    asked.skips_pull_rules = true;
    asked.skips_cooldown = is_generic(o);
    return stored_version_verdict(policy, &asked).verdict.allowed;
}

bool offers_version(struct offers *o, struct meta_reader *r, int64_t member_id,
                    const struct artifact_label *file)
{
    const struct package_file_row row = { .path = file->path, .version = file->version ? file->version : "" };
    const struct stored_version asked = { .package = file->name ? file->name : file->path,
                                          .version = row.version,
                                          .files = &row,
                                          .file_count = 1 };

    return offers_name(o, r, member_id, file) && version_is_allowed(o, member_policy(o, r, member_id), asked);
}

/* One package of one member, while a list describes it. */
struct listed_package {
    struct offers *offers;
    struct stored_policy *policy;
    const char *name;
    unsigned checks_max;            /* 0: no block can apply */
    struct package_file_row *files; /* its newest, sorted by version; none if no block can apply */
    unsigned file_count;
};

static int files_by_version(const void *left, const void *right)
{
    const struct package_file_row *a = left, *b = right;

    return strcmp(a->version, b->version);
}

/* *ret is valid until the next question. False: the member has left the group. */
static bool listed_package_read(struct offers *o, struct meta_reader *r, int64_t member_id,
                                const struct package_row *package, struct listed_package *ret)
{
    const char *any_version = NULL;

    *ret = (struct listed_package){ .offers = o,
                                    .policy = member_policy(o, r, member_id),
                                    .name = package->name };
    if (!ret->policy)
        return false;
    arena_reset(&o->scratch);
    ret->checks_max = CHECKS_MAX[stored_package_block_chance(ret->policy, package->name)];
    if (!ret->checks_max || type_has_images(o->repo.type))
        return true;
    ret->files = arena_alloc(&o->scratch, ret->checks_max * sizeof *ret->files);
    ret->file_count = package_files(r, &o->scratch, member_id, o->repo.type, &ret->name, &any_version,
                                    ret->checks_max, ret->files);
    qsort(ret->files, ret->file_count, sizeof *ret->files, files_by_version);
    return true;
}

static bool version_can_be_latest(const char *version, const char *path, void *arg)
{
    const struct listed_package *p = arg;
    const struct package_file_row only_file = { .path = path, .version = version };
    struct stored_version asked = {
        .package = p->name, .version = version, .files = p->files, .file_count = p->file_count
    };

    if (p->file_count && !bsearch(&only_file, p->files, p->file_count, sizeof *p->files, files_by_version)) {
        asked.files = &only_file;
        asked.file_count = 1;
    }
    return version_is_allowed(p->offers, p->policy, asked);
}

/* --- the mark "blocked" --- */

/* Returns false once further versions cannot change the mark. */
static bool tally_add(struct block_tally *tally, const struct listed_package *p, struct stored_version asked)
{
    asked.package = p->name;
    asked.skips_cooldown = true;
    struct version_verdict result = stored_version_verdict(p->policy, &asked);
    tally->allowed += result.verdict.allowed;
    tally->blocked += !result.verdict.allowed || result.blocked_files;
    return !tally->allowed || !tally->blocked;
}

static void versions_count(const struct listed_package *p, struct block_tally *tally)
{
    for (unsigned first = 0, end = 0; first < p->file_count; first = end) {
        const struct package_file_row *files = &p->files[first];
        while (end < p->file_count && files_by_version(files, &p->files[end]) == 0)
            end++;
        if (!*files->version && !is_generic(p->offers)) /* such as an index */
            continue;
        const struct stored_version asked = { .version = files->version,
                                              .files = files,
                                              .file_count = end - first };
        if (!tally_add(tally, p, asked))
            return;
    }
}

struct image_walk {
    const struct listed_package *package;
    struct block_tally *tally;
    unsigned count;
};

/* Pull rules are slow to check. The walk applies them only while it looks for an image that is allowed. */
static bool on_reference(const struct artifact_label *file, void *arg)
{
    struct image_walk *walk = arg;
    struct image_reference image = image_reference_at(&walk->package->offers->scratch, file->path);

    if (!image.package)
        return true;
    if (walk->count >= walk->package->checks_max && walk->tally->allowed)
        return false;
    const struct stored_version asked = { .version = image.version,
                                          .skips_pull_rules =
                                              walk->tally->allowed || walk->count >= PULL_CHECKS_MAX };
    return tally_add(walk->tally, walk->package, asked) && ++walk->count < CHECKS_MAX[BLOCKS_NAMED];
}

/* A proxy's tags and manifests are not among the package's files, so this reads their folders. */
static void images_count(const struct listed_package *p, struct meta_reader *r, int64_t member_id,
                         const char *latest, struct block_tally *tally)
{
    static const char *const folders[] = { "_tags", "_manifests" };

    if (*latest)
        tally_add(tally, p, (struct stored_version){ .version = latest });
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        struct image_walk walk = { .package = p, .tally = tally };
        const char *folder = arena_printf(&p->offers->scratch, "%s/%s", p->name, folders[i]);
        artifact_labels(r, member_id, folder, false, on_reference, &walk);
    }
}

const char *offers_package_check(struct offers *o, struct meta_reader *r, int64_t member_id,
                                 const struct package_row *package, struct block_tally *tally)
{
    const struct artifact_label newest = { .path = package->path, .name = package->name };
    bool may_have_latest = *package->latest && offers_name(o, r, member_id, &newest);
    struct listed_package p;

    if (!listed_package_read(o, r, member_id, package, &p))
        return "";
    if (type_has_images(o->repo.type))
        images_count(&p, r, member_id, package->latest, tally);
    else if (p.checks_max)
        versions_count(&p, tally);
    else
        tally->allowed++;
    if (!may_have_latest)
        return "";
    if (version_can_be_latest(package->latest, package->path, &p))
        return package->latest;
    return package_latest(r, o->arena, member_id, package->name, version_can_be_latest, &p);
}

const char *block_tally_word(struct block_tally tally)
{
    if (!tally.blocked)
        return NULL;
    return tally.allowed ? "some" : "all";
}
