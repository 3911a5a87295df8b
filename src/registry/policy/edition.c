/* SPDX-License-Identifier: Apache-2.0 */
/* The cooldown of a download site's files (edition.h). */
#include "src/registry/policy/edition.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/site.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/verdict.h"
#include "src/registry/proxy/path_record.h"

bool repo_has_editions(const struct repo *repo)
{
    return type_is_proxy(repo->type) && type_cooldown_is_opt_in(repo->type);
}

bool editions_may_wait(const struct repo *repo)
{
    return json_object_get(json_object_get(repo->config, "repo"), "cooldown") && repo_has_editions(repo);
}

const char *edition_version(struct arena *a, const struct digest_values *digests)
{
    char *version = arena_alloc(a, EDITION_DIGITS + 1);

    hex_encode(digests->sha256, EDITION_DIGITS / 2, version);
    return version;
}

static struct edition edition_named(struct arena *a, const char *path, const struct artifact_row *row)
{
    return (struct edition){ .package = file_path_without_query(a, path),
                             .version = edition_version(a, &row->digests),
                             .seen_ms = row->modified_ms };
}

struct edition edition_of(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                          const struct artifact_row *row)
{
    struct edition ret = edition_named(a, path, row);
    struct upstream_row origin = { 0 };

    (void)upstream_row_get(r, a, repo_id, path, &origin);
    ret.released_ms = origin.released_ms;
    if (origin.seen_ms > 0)
        ret.seen_ms = origin.seen_ms;
    return ret;
}

struct edition edition_of_entry(struct registry *r, struct arena *a, const struct warm_entry *entry)
{
    if (entry->released_ms <= 0 && !entry->unstored)
        return edition_of(r->worker->reader, a, entry->repo_id, entry->path, &entry->row);
    struct edition ret = edition_named(a, entry->path, &entry->row);
    ret.released_ms = entry->released_ms;
    return ret;
}

/* The copy's row says when it was first seen, so the cooldown needs no note of its own about that. */
struct cooldown_verdict edition_verdict(const struct policy_view *v, const struct edition *e, int64_t now_ms)
{
    if (e->released_ms > 0 || v->rule.unknown != COOLDOWN_FIRST_SEEN)
        return policy_age_verdict(v, e->version, e->released_ms, now_ms);
    struct cooldown_verdict verdict = policy_age_verdict(v, e->version, e->seen_ms, now_ms);
    if (verdict.since_ms) {
        verdict.reason = "UNKNOWN_AGE";
        verdict.record = !policy_has_held_back(v, e->version);
    }
    return verdict;
}

bool edition_is_withdrawn(struct registry *r, const struct repo *proxy, const struct policy_view *v,
                          const struct edition *e, const struct warm_entry *entry)
{
    if (edition_verdict(v, e, entry->checked_ms).allowed)
        return false;
    const struct path_record record = path_record_read(r->worker, proxy, entry->path, true);
    return record.absence == ABSENCE_BY_404 || record.absent_ms > entry->checked_ms;
}

bool edition_blocks_may_exist(const struct policy_view *v)
{
    for (unsigned i = 0; i < v->block_count; i++)
        if (v->blocks[i].versions && strlen(v->blocks[i].versions) >= EDITION_DIGITS)
            return true;
    return false;
}

enum err registry_edition_allowed(struct registry *r, const struct repo *repo, const char *path,
                                  struct why *why)
{
    struct warm_entry *entry;
    struct arena a;

    if (!editions_may_wait(repo) || entry_get(r, repo->id, path, &entry) != OK)
        return OK;
    arena_init(&a);
    const struct edition edition = edition_of_entry(r, &a, entry);
    struct policy_view *v = policy_view_get(r, repo, edition.package);
    struct cooldown_verdict verdict = edition_verdict(v, &edition, clock_wall_ms());
    enum err e = verdict.allowed ? OK : policy_refuse(why, v, edition.package, edition.version, &verdict);
    if (e == OK && edition_is_withdrawn(r, repo, v, &edition, entry))
        e = fail(why, ERR_FORBIDDEN, "the upstream deleted '%.150s' during its cooldown", edition.package);
    policy_view_release(v);
    arena_release(&a);
    warm_release(entry);
    return e;
}
