/* SPDX-License-Identifier: Apache-2.0 */
/* Blocks one release where it was published. It is an ordinary block, which applies everywhere, so it also
 * stops copies that were promoted to other repositories. But a worm can publish under any name, and must not
 * make us block the real package. So the block exempts all proxies, and each hosted repository that has a
 * *namesake*: its own release with that name and version. */
#include <string.h>

#include "api/affected/spread.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/exception.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"

struct release_search {
    struct meta_reader *reader;
    struct arena *arena;
    struct hosted_release release;
    const char *family, *key;
    const char *version; /* "" for a generic file */
    const struct meta_format *rules;

    int64_t allowed_ms;   /* when somebody allowed the version, which overrides older blocks; or 0 */
    int64_t block_id;     /* that stops the release */
    const char *versions; /* as the new block names them */
    int64_t same_id;      /* of a block in force that the new one would replace */
    bool is_stored;       /* The release is still where it was published. */
    json_t *exempt;       /* names, as keys */
};

static struct release_search search_new(struct meta_reader *r, struct arena *a, struct hosted_release release)
{
    const char *family = type_family(a, release.repo->type), *key = package_key(a, family, release.package);

    return (struct release_search){ .reader = r,
                                    .arena = a,
                                    .release = release,
                                    .family = family,
                                    .key = key,
                                    .version = release.version ? release.version : "",
                                    .rules = package_rules(a, family, key) };
}

/* --- existing blocks --- */

static void on_block(const struct block *b, void *arg)
{
    struct release_search *s = arg;
    const struct repository_row *repo = s->release.repo;

    if (b->until_ms > clock_wall_ms() && b->created_ms > s->allowed_ms &&
        block_applies(b, repo->id, repository_is_third_party(s->reader, repo->id, repo->type)) &&
        range_blocks(s->rules, b->versions, s->version))
        s->block_id = b->id;
}

int64_t release_block_find(struct meta_reader *r, struct arena *a, struct hosted_release release)
{
    struct release_search s = search_new(r, a, release);
    struct exceptions exceptions = exceptions_of_key(r, a, s.key);

    for (unsigned i = 0; i < exceptions.count; i++) {
        const struct exception *e = &exceptions.items[i];
        if (e->repo_id == release.repo->id && (!e->until_ms || e->until_ms > clock_wall_ms()) &&
            version_is(s.rules, e->version, s.version))
            s.allowed_ms = e->created_ms;
    }
    blocks_of(r, s.family, s.key, on_block, &s);
    return s.block_id;
}

static void on_same_block(const struct block *b, void *arg)
{
    struct release_search *s = arg;
    bool is_of_user = !b->by || !strchr(b->by, ':');

    if (is_of_user && b->until_ms > clock_wall_ms() && strcmp(b->versions, s->versions) == 0)
        s->same_id = b->id;
}

/* The new block must not weaken the one that it replaces, so it only takes one exemption away. */
static void same_block_extend(const struct release_search *s, json_t *args)
{
    struct block_row *row;
    const json_t *name;
    unsigned count;
    int64_t total;
    size_t i;

    block_list(s->reader, s->arena, s->same_id, NULL, false, 0, 1, &row, &count, &total);
    if (count == 0)
        return;
    json_array_foreach (json_in(s->arena, row->exempt), i, name)
        if (strcmp(json_string_value(name), s->release.repo->name) != 0)
            json_object_set_new(s->exempt, json_string_value(name), json_null());
    json_object_set_new(args, "reason", json_string(row->block.reason));
}

/* --- exemptions --- */

/* See repository_each. */
static void on_repository(const char *name, const char *type, void *arg)
{
    struct release_search *s = arg;

    if (type_is_proxy(type) && strcmp(type_family(s->arena, type), s->family) == 0)
        json_object_set_new(s->exempt, name, json_null());
}

/* A promotion keeps a file's content and date. An older file was there first, so it is no copy. */
static bool is_copy(const struct release_search *s, const struct package_stored *stored)
{
    struct artifact_row original, file;

    return artifact_get(s->reader, s->arena, s->release.repo->id, stored->path, &original) == OK &&
           artifact_get(s->reader, s->arena, stored->repo_id, stored->path, &file) == OK &&
           memcmp(original.digests.sha256, file.digests.sha256, sizeof file.digests.sha256) == 0 &&
           file.created_ms >= original.created_ms;
}

static void on_stored(const struct package_stored *stored, void *arg)
{
    struct release_search *s = arg;
    const char *version = package_stored_version(s->arena, stored, s->key);

    if (!version || !range_blocks(s->rules, s->versions, version))
        return;
    if (stored->repo_id == s->release.repo->id)
        s->is_stored = true;
    else if (!is_copy(s, stored))
        json_object_set_new(s->exempt, stored->repo, json_null());
}

static void exemptions_find(struct release_search *s)
{
    package_find(s->reader, s->arena, s->family, s->key, on_stored, s);
    /* If the release has left its repository, any namesake can be where it was promoted to. */
    if (!s->is_stored)
        json_object_clear(s->exempt);
    repository_each(s->reader, "-proxy", NULL, on_repository, s);
}

/* --- the new block --- */

/* The publisher chooses the version, and some formats accept one that looks like a range, such as "1.x". */
static bool names_only_release(const struct release_search *s, const struct block_subject *subject)
{
    if (strcmp(subject->key, s->key) != 0)
        return false;
    if (!s->release.version)
        return s->rules->notation == NULL;
    return !strpbrk(subject->versions, "<>|") && strcmp(subject->versions, "*") != 0 &&
           range_blocks(s->rules, subject->versions, s->version);
}

enum err release_block_make(struct meta_reader *r, struct arena *a, struct hosted_release release,
                            json_t **ret_args, struct why *why)
{
    struct release_search s = search_new(r, a, release);
    json_t *args = json_in(a, json_pack("{s:s, s:s, s:s*, s:[]}", "format", s.family, "package",
                                        release.package, "versions", release.version, "exempt"));
    struct block_subject subject;
    const json_t *unused;
    const char *name;

    if (block_subject_read(a, args, &subject, NULL) != OK || !names_only_release(&s, &subject))
        return fail(why, ERR_BAD_REQUEST,
                    "no block matches only this version; delete it with `pantera package delete`, or block "
                    "the whole package");
    s.versions = subject.versions;
    s.exempt = json_in(a, json_object());
    blocks_of(r, subject.kind, subject.key, on_same_block, &s);
    if (s.same_id)
        same_block_extend(&s, args);
    else
        exemptions_find(&s);
    json_object_foreach (s.exempt, name, unused)
        json_array_append_new(json_object_get(args, "exempt"), json_string(name));
    *ret_args = args;
    return OK;
}
