/* SPDX-License-Identifier: Apache-2.0 */
/* Says whether a stored version can be downloaded (pantera/registry/verdict.h). This file has no rule of its
 * own. It calls the checks that a download passes:
 *
 *   each file     file_blocks_check   blocks of versions, paths, digests and upstreams; advisories
 *                 edition_verdict     the cooldown of a download site
 *   the version   policy_verdict_of   the cooldown, and decisions about it
 *   an image      pull_verdict_of     the pull rules */
#include "pantera/registry/verdict.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/contents/refusal.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "src/registry/policy/edition.h"
#include "src/registry/policy/source.h"

enum { LONG_AGO_MS = 1 }; /* a release date that only a block can reject */

static const struct cooldown_verdict ALLOWED = { .allowed = true };

struct stored_policy {
    struct arena *arena;
    struct policy_source source;
    const struct repo *repo; /* NULL: it was deleted */
    struct pull_rules pull_rules;
    struct findings_cache *findings; /* NULL: no pull rule applies */
};

/* --- opening --- */

bool policy_repo_read(struct meta_reader *r, struct arena *a, const char *name, struct repo *ret)
{
    struct repository_row row;

    if (repository_get(r, a, name, &row) != OK)
        return false;
    *ret = (struct repo){
        .id = row.id, .name = name, .type = row.type, .config = json_in(a, json_loads(row.config, 0, NULL))
    };
    ret->settings = repo_settings_of(a, ret->config);
    return true;
}

static void views_release(void *arg)
{
    struct policy_source *source = arg;

    for (int scope = POLICY_RULES; scope <= POLICY_FILES; scope++)
        policy_view_release(source->last_views[scope]);
}

struct stored_policy *stored_policy_open(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                         const char *through)
{
    struct stored_policy *p = arena_alloc(a, sizeof *p);
    const char *name = repository_name_of(r, a, repo_id);
    struct repo repo;

    *p = (struct stored_policy){ .arena = a, .source.reader = r };
    if (!name || !policy_repo_read(r, a, name, &repo))
        return p;
    p->repo = arena_memdup(a, &repo, sizeof repo);
    arena_on_release(a, views_release, &p->source);
    if (type_has_images(repo.type))
        p->pull_rules = pull_rules_read(r, a, through);
    for (unsigned i = 0; i < p->pull_rules.count && !p->findings; i++)
        if (p->pull_rules.items[i].member_id == repo_id)
            p->findings = findings_cache_new(r, a);
    return p;
}

struct stored_policy *stored_policy_on_loop(struct registry *r, struct arena *a, const struct repo *member)
{
    const struct stored_policy p = { .arena = a,
                                     .source = { .reader = r->worker->reader, .registry = r },
                                     .repo = member };

    return arena_memdup(a, &p, sizeof p);
}

/* --- names and files --- */

/* `digests`: of the file in question. NULL: a block of any file of the version counts. */
static struct cooldown_verdict name_verdict(struct stored_policy *p, struct written subject,
                                            int64_t released_ms, const struct digest_values *digests)
{
    struct policy_view *v = policy_source_view(&p->source, p->repo, subject.name, POLICY_FILES);
    struct cooldown_verdict verdict =
        policy_verdict_of(v, subject.versions, released_ms, digests, clock_wall_ms());

    verdict.reason = arena_strdup_or_null(p->arena, verdict.reason);
    if (p->source.registry)
        policy_view_flush(p->source.registry->worker, v);
    policy_view_release(v);
    return verdict;
}

void cooldown_decide(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                     const char *version, int64_t released_ms, struct cooldown_verdict *ret)
{
    *ret = name_verdict(stored_policy_on_loop(r, a, repo), (struct written){ package, version }, released_ms,
                        NULL);
}

static struct cooldown_verdict copy_age_verdict(struct stored_policy *p, struct arena *scratch,
                                                const char *path)
{
    struct artifact_row row;

    if (!editions_may_wait(p->repo) || artifact_get(p->source.reader, scratch, p->repo->id, path, &row) != OK)
        return ALLOWED;
    const struct edition edition = edition_of(p->source.reader, scratch, p->repo->id, path, &row);
    struct policy_view *v = policy_source_view(&p->source, p->repo, edition.package, POLICY_RULES);
    struct cooldown_verdict verdict = edition_verdict(v, &edition, clock_wall_ms());

    verdict.reason = arena_strdup_or_null(p->arena, verdict.reason);
    policy_view_release(v);
    return verdict;
}

static struct cooldown_verdict file_verdict(struct stored_policy *p, struct arena *scratch,
                                            struct judged_file file)
{
    struct upstream_row origin = { 0 };
    int64_t until_ms = 0;
    struct why why;

    if (type_is_proxy(p->repo->type))
        (void)upstream_row_get(p->source.reader, scratch, p->repo->id, file.path, &origin);
    file.remote_url = origin.remote;
    file.final_url = origin.url;
    file.spares_descriptor = true;
    if (file_blocks_check(&p->source, p->repo, &file, &why, &until_ms, NULL) == OK)
        return copy_age_verdict(p, scratch, file.path);
    /* The view has the bare reason of most blocks, which is shorter than the download's message. */
    struct written subject =
        package_of_file(scratch, p->repo->type, file.path, (struct written){ file.name, file.version });
    struct cooldown_verdict named = name_verdict(p, subject, LONG_AGO_MS, file.digests);
    if (!named.allowed)
        return named;
    return (struct cooldown_verdict){ .reason = arena_strdup(p->arena, why.text), .until_ms = until_ms };
}

/* Reads the file's row if the caller knows only its path. */
static struct judged_file file_describe(struct stored_policy *p, struct arena *a, const char *package,
                                        const struct package_file_row *given)
{
    struct judged_file file = {
        .path = given->path, .name = package, .version = given->version, .digests = &given->digests
    };
    struct artifact_row row;

    if (!given->digests.kinds && artifact_get(p->source.reader, a, p->repo->id, given->path, &row) == OK) {
        file.name = row.name;
        file.version = row.version;
        file.digests = arena_memdup(a, &row.digests, sizeof row.digests);
    }
    return file;
}

struct cooldown_verdict stored_file_verdict(struct stored_policy *p, const char *package,
                                            const struct package_file_row *file)
{
    if (!p->repo)
        return ALLOWED;
    return file_verdict(p, p->arena, file_describe(p, p->arena, package, file));
}

/* --- versions --- */

/* Descriptors, checksums and signatures are of no use without the files that they describe. */
static bool file_is_content(struct arena *a, const char *type, const char *path)
{
    struct file_identity identity = file_identify(a, type, path);

    return identity.kind != FILE_DESCRIPTOR && !identity.belongs_to;
}

/* Sets *ret_served to the digests of a file that clients can install, if there is one. */
static struct version_verdict files_verdict(struct stored_policy *p, struct arena *scratch,
                                            const struct stored_version *asked,
                                            const struct digest_values **ret_served)
{
    struct version_verdict ret = { .verdict = ALLOWED };

    for (unsigned i = 0; i < asked->file_count; i++) {
        if (strcmp(asked->files[i].version, asked->version) != 0)
            continue;
        const struct judged_file file = file_describe(p, scratch, asked->package, &asked->files[i]);
        const struct cooldown_verdict of_file = file_verdict(p, scratch, file);
        ret.blocked_files += !of_file.allowed;
        if (!file_is_content(scratch, p->repo->type, file.path))
            continue;
        if (of_file.allowed)
            *ret_served = file.digests;
        else
            ret.verdict = of_file;
    }
    if (*ret_served)
        ret.verdict = ALLOWED;
    return ret;
}

/* A pull of a tag ends at a manifest, so the blocks of that manifest apply too. */
static struct cooldown_verdict image_verdict(struct stored_policy *p, struct arena *scratch,
                                             const struct stored_version *asked)
{
    const char *path = image_reference_path(scratch, asked->package, asked->version);
    struct artifact_row row;
    char hex[65];

    if (artifact_get(p->source.reader, scratch, p->repo->id, path, &row) != OK)
        return ALLOWED;
    hex_encode(row.digests.sha256, sizeof row.digests.sha256, hex);
    const struct judged_file manifest = { .path = path,
                                          .name = asked->package,
                                          .version = arena_printf(scratch, "sha256:%s", hex),
                                          .digests = &row.digests };
    struct cooldown_verdict verdict = file_verdict(p, scratch, manifest);
    if (!verdict.allowed || !p->findings || asked->skips_pull_rules)
        return verdict;
    const struct pulled_image image = { .member_id = p->repo->id, .type = p->repo->type, .path = path };
    const char *refusal =
        pull_verdict_of(p->source.reader, p->findings, scratch, &p->pull_rules, &image).refusal;
    if (refusal)
        return (struct cooldown_verdict){ .reason = arena_strdup(p->arena, refusal) };
    return ALLOWED;
}

/* Rules name a part of a package, such as a Conan binary, by that package. */
static struct written subject_of(struct stored_policy *p, struct arena *a, struct written stored)
{
    struct written parent = package_parent(a, p->repo->type, stored.name);

    return parent.name ? parent : stored;
}

struct version_verdict stored_version_verdict(struct stored_policy *p, const struct stored_version *asked)
{
    const struct digest_values *served = NULL;
    struct arena scratch;

    if (!p->repo)
        return (struct version_verdict){ .verdict = ALLOWED };
    arena_init(&scratch);
    struct version_verdict ret = files_verdict(p, &scratch, asked, &served);
    if (ret.verdict.allowed && *asked->version) {
        struct written subject = subject_of(p, &scratch, (struct written){ asked->package, asked->version });
        int64_t released_ms = asked->skips_cooldown ? LONG_AGO_MS : asked->released_ms;
        ret.verdict = name_verdict(p, subject, released_ms, served);
    }
    if (ret.verdict.allowed && type_has_images(p->repo->type))
        ret.verdict = image_verdict(p, &scratch, asked);
    arena_release(&scratch);
    return ret;
}

/* --- packages --- */

static bool upstream_may_be_blocked(const struct stored_policy *p, const char *package)
{
    const char *type = p->repo->type;

    if (!type_is_proxy(type) || !blocks_exist(p->source.reader, BLOCK_UPSTREAM))
        return false;
    if (type_has_images(type) || type_names_paths(type)) /* Their rows may not have the listed name. */
        return true;
    return blocks_may_match_upstream(p->source.reader, p->repo->id, package, BLOCKS_POSSIBLE_FILES);
}

enum block_chance stored_package_block_chance(struct stored_policy *p, const char *package)
{
    struct meta_reader *r = p->source.reader;

    if (!p->repo)
        return BLOCKS_NONE;
    const char *type = p->repo->type;
    struct written subject = subject_of(p, p->arena, (struct written){ package, "" });
    struct policy_view *v = policy_source_view(&p->source, p->repo, subject.name, POLICY_FILES);
    bool is_named = v->block_count || v->digest_count;
    policy_view_release(v);
    if (is_named)
        return BLOCKS_NAMED;
    /* The view does not know the digests of a proxy's manifests. */
    if (type_is_proxy(type) && type_has_images(type) && blocks_exist(r, BLOCK_DIGEST))
        return BLOCKS_NAMED;
    if (upstream_may_be_blocked(p, package) || editions_may_wait(p->repo))
        return BLOCKS_POSSIBLE;
    if (type_names_paths(type) &&
        (blocks_exist(r, type_family(p->arena, type)) || blocks_exist(r, BLOCK_DIGEST)))
        return BLOCKS_POSSIBLE;
    return BLOCKS_NONE;
}
