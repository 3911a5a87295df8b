/* SPDX-License-Identifier: Apache-2.0 */
/* Adds to an answer of /affected what could not be checked, in one line for each kind of gap. Without these
 * lines, a reader could not tell "nothing is affected" from "nothing is known". */
#include <stdarg.h>
#include <string.h>

#include "api/affected/affected.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/url_mask.h"
#include "pantera/meta/advisories/age.h"
#include "pantera/meta/fleet/workload.h"
#include "pantera/meta/policy/tag_survey.h"
#include "pantera/meta/repositories/image_type.h"

enum { NAMES_SHOWN = 8, AGENTS_SHOWN = 20, FILES_COUNTED_MAX = 2000, DATE_BYTES = 32 };

PRINTF_LIKE(3, 4) static void gap_add(struct affected *f, const char *kind, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    json_t *message = json_vsprintf(format, args);
    va_end(args);
    json_array_append_new(f->unchecked, json_pack("{s:s, s:o}", "kind", kind, "message", message));
}

static const char *names_text(const struct affected *f, json_t *set)
{
    return json_keys_text(f->arena, set, NAMES_SHOWN);
}

static const char *date_text(const struct affected *f, int64_t ms)
{
    return clock_rfc3339(ms, arena_alloc(f->arena, DATE_BYTES));
}

/* "1 image" or "2 images". */
static const char *count_text(const struct affected *f, int64_t count, const char *noun)
{
    return arena_printf(f->arena, "%lld %s%s", (long long)count, noun, count == 1 ? "" : "s");
}

/* A misspelt name finds nothing too, so an empty answer says what is known of the name. */
static void name_gaps(struct affected *f)
{
    size_t unseen = json_object_size(f->gaps.unseen_names);
    bool is_empty = !f->totals[LIST_STORED] && !f->totals[LIST_DOWNLOADS] && !f->totals[LIST_CONTAINED] &&
                    !f->totals[LIST_RUNNING];

    if (json_array_size(f->problems))
        gap_add(f, "questions", "%s could not be parsed",
                count_text(f, (int64_t)json_array_size(f->problems), "question"));
    if (unseen)
        gap_add(f, "names", "%s %s (check the spelling): %s", count_text(f, (int64_t)unseen, "name"),
                f->sees_all_repos ? "never seen by this registry" : "not stored in your repositories",
                names_text(f, f->gaps.unseen_names));
    if (is_empty && !f->problems && json_object_size(f->named) && json_object_size(f->gaps.other_versions))
        gap_add(f, "versions", "only other versions were seen: %s", names_text(f, f->gaps.other_versions));
    if (f->gaps.lacks_sources)
        gap_add(f, "names",
                "the source packages of some binaries from before the upgrade to 0.9.0, which are no longer "
                "stored or have not been read yet; query those binaries by their own names");
    if (json_object_size(f->gaps.odd_versions))
        gap_add(
            f, "odd_versions",
            "versions that cannot be compared with a range (query all versions of the package instead): %s",
            names_text(f, f->gaps.odd_versions));
}

/* Related records can be about another flaw, so they are named and not merged. */
static void record_gaps(struct affected *f)
{
    enum { RECORDS_SHOWN = 30 };
    json_t *ids = json_in(f->arena, json_object()), *related = json_in(f->arena, json_object());
    json_t *left_out = json_in(f->arena, json_object()), *item;
    const char *id;
    size_t i;

    json_array_foreach (f->advisories, i, item) {
        advisory_related_ids(f->reader, json_string_value(item), ids);
        advisory_left_out(f->reader, json_string_value(item), left_out);
    }
    json_object_foreach (ids, id, item) {
        struct findings found = findings_of_advisory(f->reader, f->arena, id);
        json_t *packages = json_in(f->arena, json_object());
        for (const struct finding *one = found.items; found.count && one < found.items + found.count; one++)
            json_object_set_new(packages, arena_printf(f->arena, "%s:%s", one->family, one->package),
                                json_null());
        const char *text = id;
        if (found.count)
            text = arena_printf(f->arena, "%s (%s)", found.items->id, names_text(f, packages));
        json_object_set_new(related, text, json_null());
    }
    if (json_object_size(related))
        gap_add(f, "related", "related advisories (query each one separately): %s",
                json_keys_text(f->arena, related, RECORDS_SHOWN));
    if (json_object_size(left_out))
        gap_add(f, "entries", "these parts of the advisory: %s", names_text(f, left_out));
}

static void quiet_source_gaps(struct affected *f, const json_t *outdated)
{
    const json_t *followed = advisory_sources_followed(f->reader, f->arena), *url;
    size_t i;

    json_array_foreach (followed, i, url) {
        struct advisory_source source = advisory_source_get(f->reader, f->arena, json_string_value(url));
        if (!advisory_source_is_quiet(&source) || json_has_text(outdated, source.name))
            continue;
        const char *name = f->sees_sources ? source.name : url_mask(f->arena, source.name);
        gap_add(f, "sources", "the source %s has no advisories newer than %s and may be a stale mirror", name,
                date_text(f, source.newest_ms));
    }
}

static void source_gaps(struct affected *f)
{
    const json_t *url;
    size_t i;

    if (json_object_size(f->gaps.unchecked_families))
        gap_add(f, "ecosystems", "these packages are not covered by any advisory source or scan: %s",
                json_keys_text(f->arena, f->gaps.unchecked_families, SIZE_MAX));
    if (json_object_size(f->gaps.scanned_families))
        gap_add(f, "scans",
                "%s packages are covered only by scans, and the oldest scan does not include advisories "
                "published after %s",
                names_text(f, f->gaps.scanned_families), date_text(f, f->gaps.oldest_scan_ms));
    if (json_object_size(f->gaps.ids_without_cve))
        gap_add(f, "ids", "scanner findings without a CVE id (query each one separately): %s",
                names_text(f, f->gaps.ids_without_cve));
    const json_t *outdated = advisory_sources_outdated(f->reader, f->arena);
    json_array_foreach (outdated, i, url) {
        const char *source = json_string_value(url);
        if (!f->sees_sources)
            source = url_mask(f->arena, source);
        gap_add(f, "sources", "the source %s is not up to date; see `pantera advisory sources`", source);
    }
    quiet_source_gaps(f, outdated);
    if (json_object_size(f->gaps.hosted_repos))
        gap_add(f, "hosted",
                "hosted packages with the same name and version, which may be copies or your own packages "
                "(%s stored, %s, in %s); query the package by name to see who downloaded it",
                count_text(f, f->totals[LIST_HOSTED], "version"),
                f->sees_downloads ? count_text(f, f->gaps.hosted_downloads, "download") : "downloads hidden",
                names_text(f, f->gaps.hosted_repos));
}

/* Any archive can bundle other packages, as a fat jar does. */
static void archive_gaps(struct affected *f)
{
    json_t *counts = json_in(f->arena, json_object());

    for (unsigned i = 0; i < f->job->repo_count; i++) {
        const struct search_repo *repo = &f->job->repos[i];
        int64_t limit = json_object_size(counts) < NAMES_SHOWN ? FILES_COUNTED_MAX : 1;
        bool has_more = false;
        if (type_has_images(repo->type))
            continue;
        int64_t count = contents_count_without_sbom(f->reader, repo->id, limit, &has_more);
        const char *family = type_family(f->arena, repo->type);
        bool has_packages = type_rules(family)->notation && (count || type_is_proxy(repo->type));
        if (has_packages && !advisories_cover(f->reader, family))
            json_object_set_new(f->gaps.unchecked_families, family, json_null());
        if (!count && !has_more)
            continue;
        const char *text = repo->name; /* a reader of a part must not learn how much else is there */
        if (!repo->reach)
            text = arena_printf(f->arena, "%s (%lld%s)", repo->name, (long long)count, has_more ? "+" : "");
        json_object_set_new(counts, text, json_null());
    }
    /* A deleted package can still be running, but its SBOM went with it. */
    bool lacks_deleted = f->sees_downloads && f->sees_all_repos && json_is_object(f->period) &&
                         contents_may_lack_downloaded(f->reader, FILES_COUNTED_MAX);
    if (json_object_size(counts))
        gap_add(f, "archives", "code bundled in packages without an SBOM in %s%s", names_text(f, counts),
                lacks_deleted ? ", and in deleted versions" : "");
    else if (lacks_deleted)
        gap_add(f, "archives", "code bundled in versions that were downloaded and later deleted");
}

static void content_gaps(struct affected *f)
{
    const struct affected_gaps *gaps = &f->gaps;

    if (!f->are_contents_ready)
        gap_add(f, "upgrade", "some stored files have not been analyzed since the last upgrade");
    if (gaps->images)
        gap_add(f, "images", "%s with unknown contents; run `pantera scan`",
                count_text(f, gaps->images, "image"));
    if (gaps->platforms)
        gap_add(f, "platforms", "%s with unknown contents for at least one platform; run `pantera scan`",
                count_text(f, gaps->platforms, "image"));
    if (gaps->images_without_base)
        gap_add(f, "bases", "%s whose SBOM lists no base image packages; run `pantera scan`",
                count_text(f, gaps->images_without_base, "image"));
    if (gaps->unscannable)
        gap_add(
            f, "artifacts",
            "%s that cannot be scanned: charts, files, build caches or images with layers on another server",
            count_text(f, gaps->unscannable, "artifact"));
    if (gaps->deleted_images)
        gap_add(f, "deleted", "%s with unknown contents (pulled before deletion)",
                count_text(f, gaps->deleted_images, "deleted image"));
    if (gaps->files)
        gap_add(f, "files", "%s in packages that have not been analyzed yet or could not be read",
                count_text(f, gaps->files, "file"));
    if (gaps->dropped)
        gap_add(f, "components", "%s without a package URL in the SBOMs of %s",
                count_text(f, gaps->dropped, "component"), count_text(f, gaps->dropped_images, "version"));
}

static void download_gaps(struct affected *f)
{
    const json_t *gap;
    size_t i;
    json_t *nodes = json_in(f->arena, json_object());

    if (!f->sees_downloads) {
        gap_add(f, "downloads", "downloads (requires 'read' in api_download_permissions)");
        return;
    }
    if (!json_is_object(f->period)) {
        gap_add(f, "downloads", "downloads (not recorded until the cluster upgrade is finished)");
        return;
    }
    gap_add(f, "period", "downloads before %s and after %s", json_get_text(f->period, "from"),
            json_get_text(f->period, "until"));
    if (json_flag_at(f->period, "shortened"))
        gap_add(f, "limit",
                "older downloads within keep_days, which were deleted because the history reached max_rows; "
                "to keep more, increase max_rows in the 'downloads' settings");
    json_array_foreach (json_object_get(f->period, "gaps"), i, gap) {
        long long node = json_integer_value(json_object_get(gap, "node"));
        const char *until = json_string_at(gap, "until");
        const char *text = arena_printf(f->arena, "node %lld from %s until %s", node,
                                        json_get_text(gap, "from"), until ? until : "now");
        json_object_set_new(nodes, text, json_null());
    }
    if (json_object_size(nodes))
        gap_add(f, "nodes", "downloads missing from the history: %s", names_text(f, nodes));
}

static void fleet_gaps(struct affected *f)
{
    size_t count = json_array_size(f->inventory_problems);

    if (f->inventories && !f->sees_fleet) {
        gap_add(f, "agents", "running workloads (requires 'read' in api_agent_permissions)");
        return;
    }
    const char *by_tag = f->inventories ? agent_without_digests(f->reader, f->arena) : NULL;
    if (by_tag)
        gap_add(f, "agents",
                "containers that run an earlier build of an image tag, because some agents (such as '%s') "
                "report no digests",
                by_tag);
    for (size_t i = 0; i < count && i < AGENTS_SHOWN; i++)
        gap_add(f, "agents", "currently running workloads, because %s",
                json_string_value(json_array_get(f->inventory_problems, i)));
    if (count > AGENTS_SHOWN)
        gap_add(f, "agents", "current workloads on %s whose inventory is outdated; see `pantera agent list`",
                count_text(f, (int64_t)(count - AGENTS_SHOWN), "more agent"));
}

static void digest_gaps(struct affected *f)
{
    if (json_object_size(f->digests) > 0)
        gap_add(f, "digests",
                "copies inside archives and layers. Downloads are recorded by version, so they include a "
                "version's other files");
    if (f->gaps.lacks_history)
        gap_add(f, "downloads",
                "downloads of copies that were evicted, replaced or removed before the upgrade to 0.9.0; ask "
                "for the package by name too");
    if (json_object_size(f->gaps.reused) > 0)
        gap_add(f, "replaced",
                "which content each client got of %s, because it has changed; ask for the bad file's digest "
                "to leave out the other clients",
                names_text(f, f->gaps.reused));
    if (f->gaps.has_layer)
        gap_add(f, "digests", "which images have this layer, and who has pulled them; ask for those images");
}

static void tag_gaps(struct affected *f)
{
    json_t *checked = json_in(f->arena, json_copy(f->tagged_images));

    json_object_update(checked, f->digests);
    for (unsigned i = 0; i < f->gaps.tag_count; i++) {
        const struct tag_survey *tag = &f->gaps.tags[i];
        const char *rolled_back = former_images_text(f->arena, tag->rolled_back, NULL, 0);
        const char *others = former_images_text(f->arena, tag->others, checked, 0);
        bool is_index_only;
        const char *platforms = shared_platforms_text(f->arena, tag, checked, &is_index_only);
        if (platforms)
            gap_add(f, is_index_only ? "index_only" : "shared_platforms",
                    "%s platforms of %s, because an image that is not blocked has them too. If they are bad, "
                    "block that image's tag, or ask for their digests: %s",
                    is_index_only ? "all" : "some", tag->title, platforms);
        if (rolled_back)
            gap_add(f, "rollback",
                    "the images that %s named before it was rolled back: %s. Its block may cover the good "
                    "image, so ask for the bad one's digest",
                    tag->title, rolled_back);
        else if (others)
            gap_add(f, "other_images",
                    "the images of %s that its block does not cover: %s. If the bad image was replaced "
                    "before the block, ask for its digest",
                    tag->title, others);
    }
}

void affected_gaps_describe(struct affected *f)
{
    name_gaps(f);
    digest_gaps(f);
    tag_gaps(f);
    content_gaps(f);
    archive_gaps(f);
    if (json_array_size(f->advisories)) {
        record_gaps(f);
        source_gaps(f);
    }
    download_gaps(f);
    fleet_gaps(f);
    if (!f->sees_all_repos)
        gap_add(f, "rights", "hosted repositories and proxies that are not listed in your roles");
    if (json_object_size(f->closed_groups))
        gap_add(f, "access",
                "the contents and downloads of packages served through %s, because you lack 'read' on the "
                "member repositories",
                names_text(f, f->closed_groups));
    else if (!f->sees_all_repos && !f->job->repo_count)
        gap_add(f, "access", "all packages, because you have no read access to any repository");
}
