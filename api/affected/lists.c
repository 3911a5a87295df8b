/* SPDX-License-Identifier: Apache-2.0 */
/* Fills the lists of an answer to "what is affected by these packages?" (enum affected_list). It runs on the
 * pool, and counts the *gaps* on the way: whatever it cannot check. affected_lists_make takes these steps:
 *
 *   1. package_search, for each package: where it is stored, and who has downloaded it. digests.c does
 *      the same for each digest.
 *   2. on_image and on_package_with_hits: the holders that contain one of the packages, and who has pulled
 *      them.
 *   3. on_package_with_gaps: the packages whose contents are not wholly known.
 *   4. List the downloads and the workloads, which the earlier steps have only collected.
 *
 * The terms:
 *
 *   holder     an image or a package version, whose SBOMs, scans or dependencies list other packages
 *   part       the holder itself, or one platform of an image
 *   hit        an entry of such a list that matches a package of the question
 *   named      The question names the package itself, and not only through an advisory.
 *   namesake   a hosted package with the name of the public one that an advisory is about */
#include <stdlib.h>
#include <string.h>

#include "api/affected/affected.h"
#include "api/fleet/fleet.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/content_history.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/source_package.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/reach.h"
#include "pantera/meta/policy/third_party.h"

static json_t *text_or_null(const char *text)
{
    return text ? json_text_foreign(text, strlen(text)) : json_null();
}

/* --- rights --- */

static int repo_compare_ids(const void *left, const void *right)
{
    const struct search_repo *a = left, *b = right;

    return (a->id > b->id) - (a->id < b->id);
}

void job_repos_sort(struct search_job *j)
{
    if (j->repo_count)
        qsort(j->repos, j->repo_count, sizeof *j->repos, repo_compare_ids);
}

const struct search_repo *job_readable_repo(const struct search_job *j, int64_t id, const char *path,
                                            const char *name)
{
    const struct search_repo wanted = { .id = id }, *repo = NULL;
    const struct artifact_label file = { .path = path, .name = name };

    if (j->repo_count)
        repo = bsearch(&wanted, j->repos, j->repo_count, sizeof wanted, repo_compare_ids);
    return repo && reach_has_file(repo->reach, &file) ? repo : NULL;
}

/* A group through which the caller can read the file, or NULL. */
static const struct search_repo *readable_group(const struct affected *f, const struct package_stored *stored)
{
    const struct artifact_label file = { .path = stored->path, .name = stored->name };

    for (unsigned i = 0; i < f->group_member_count; i++) {
        const struct search_repo *member = &f->group_members[i];
        if (member->id == stored->repo_id && reach_has_file(member->reach, &file) &&
            offers_name(member->group, f->reader, member->id, &file))
            return member;
    }
    return NULL;
}

/* --- items --- */

static json_t *item_new(const struct search_repo *repo, const char *package, const char *version)
{
    return json_pack("{s:s?, s:o, s:o}", "repository", repo ? repo->name : NULL, "package",
                     text_or_null(package), "version", text_or_null(version));
}

bool affected_item_count(struct affected *f, enum affected_list list)
{
    return f->totals[list]++ / f->size == f->page;
}

static void item_add(struct affected *f, enum affected_list list, const struct search_repo *repo,
                     const char *package, const char *version)
{
    if (affected_item_count(f, list))
        json_array_append_new(f->items[list], item_new(repo, package, version));
}

/* --- the packages themselves --- */

struct package_search {
    struct affected *affected;
    struct block_subject wanted;
    bool is_named;   /* false: only an advisory names it, and advisories describe public registries */
    bool is_synonym; /* of the name that was asked for, so hosted namesakes are other packages */
    bool is_seen;
    const struct binary_package *binary; /* of the source package that was asked for; or NULL */
};

/* Another repository can have a package of that name and version from another source. */
static bool is_other_binary(const struct package_search *s, int64_t repo_id, const char *version)
{
    return s->binary && (s->binary->repo_id != repo_id || strcmp(s->binary->version, version) != 0);
}

/* An advisory can be about one registry. */
static bool proxy_is_meant(const struct package_search *s, int64_t proxy_id)
{
    const struct findings *all = &s->affected->findings;

    for (unsigned i = 0; !s->is_named && i < all->count; i++)
        if ((s->binary || strcmp(all->items[i].key, s->wanted.key) == 0) &&
            finding_fits_proxy(s->affected->reader, &all->items[i], proxy_id))
            return true;
    return s->is_named;
}

static void on_stored(const struct package_stored *stored, void *arg)
{
    struct package_search *s = arg;
    struct affected *f = s->affected;
    struct arena *a = f->arena;
    const struct meta_format *rules = package_rules(a, s->wanted.kind, s->wanted.key);
    const struct search_repo *repo = job_readable_repo(f->job, stored->repo_id, stored->path, stored->name);
    const char *version = package_stored_version(a, stored, s->wanted.key);

    if (!repo)
        repo = readable_group(f, stored);
    if (!repo || !version || is_other_binary(s, stored->repo_id, version))
        return;
    bool is_third_party = repository_is_third_party(f->reader, stored->repo_id, stored->type);
    if (s->is_synonym && !is_third_party)
        return;
    s->is_seen = true;
    if (!range_affects(rules, s->wanted.versions, version)) {
        json_object_set_new(f->gaps.other_versions, version, json_null());
        return;
    }
    const char *title = *version ? package_title(a, stored->type, stored->name, stored->path) : stored->path;
    if (!s->is_named && !is_third_party) {
        item_add(f, LIST_HOSTED, repo, title, stored->version);
        json_object_set_new(f->gaps.hosted_repos, repo->name, json_null());
    } else if (proxy_is_meant(s, repo->id)) {
        item_add(f, LIST_STORED, repo, title, stored->version);
        if (f->workloads && !repo->group && type_has_images(stored->type)) {
            workload_search_label(f->workloads, item_new(repo, title, stored->version));
            workload_search_image(f->workloads, repo->id, stored->path);
        }
    }
}

static void on_downloaded(const struct downloaded_version *v, void *arg)
{
    struct package_search *s = arg;
    struct affected *f = s->affected;
    const struct search_repo *repo = job_readable_repo(f->job, v->repo_id, v->path, v->name);
    bool is_namesake = !s->is_named && !v->is_proxied;

    if ((!repo && !f->sees_all_repos) || is_other_binary(s, v->repo_id, v->version))
        return;
    if (s->is_synonym && !v->is_proxied && repo) /* A deleted repository may have been a third-party one. */
        return;
    s->is_seen = true;
    if (!is_namesake && repo && !proxy_is_meant(s, repo->id))
        return;
    if (json_object_get(f->narrowed_tags, affected_version_key(f, v->id)))
        return;
    bool is_ambiguous = f->spread && !is_namesake && path_was_reused(f->reader, v->repo_id, v->path);
    if (is_ambiguous)
        json_object_set_new(
            f->gaps.reused,
            arena_printf(f->arena, "%s%s%s", s->wanted.package, *v->version ? "@" : "", v->version),
            json_null());
    affected_downloads_want(f, v->id,
                            (struct download_label){ .list = is_namesake ? LIST_HOSTED : LIST_DOWNLOADS,
                                                     .item = item_new(repo, s->wanted.package, v->version),
                                                     .is_ambiguous = is_ambiguous });
}

static void on_downloaded_version(const char *version, int64_t since_ms, void *arg)
{
    struct package_search *s = arg;
    struct affected *f = s->affected;

    if (range_affects(package_rules(f->arena, s->wanted.kind, s->wanted.key), s->wanted.versions, version))
        s->is_seen = true;
    else
        json_object_set_new(f->gaps.other_versions, version, json_null());
}

/* Such a version is outside the range only by accident. A PyPI file whose name has none is "unknown". */
static void odd_versions_note(struct affected *f, const struct block_subject *wanted)
{
    const struct meta_format *rules = package_rules(f->arena, wanted->kind, wanted->key);
    const char *version;
    const json_t *unused;

    if (!rules->notation)
        return;
    json_object_foreach (f->gaps.other_versions, version, unused)
        if (*version && !version_read(f->arena, rules, version))
            json_object_set_new(f->gaps.odd_versions,
                                arena_printf(f->arena, "%s@%s", wanted->package, version), json_null());
}

static void name_search(struct package_search *s)
{
    struct affected *f = s->affected;
    const struct block_subject *wanted = &s->wanted;

    package_find(f->reader, f->arena, wanted->kind, wanted->key, on_stored, s);
    if (f->sees_downloads)
        downloaded_versions_each(f->reader, wanted->kind, wanted->key, wanted->versions, on_downloaded, s);
    if (f->sees_downloads && f->sees_all_repos)
        download_versions_each(f->reader, wanted->kind, wanted->key, on_downloaded_version, s);
}

static void synonym_search(struct package_search *s)
{
    struct affected *f = s->affected;
    const char *synonym = package_synonym(f->arena, s->wanted.kind, s->wanted.key);
    struct package_search other = *s;

    if (!synonym)
        return;
    other.wanted.package = other.wanted.key = synonym;
    other.is_synonym = true;
    name_search(&other);
    s->is_seen = other.is_seen;
}

/* True if the question has this version under the binary's own name too. */
static bool binary_is_asked(const struct package_search *source, const struct binary_package *binary)
{
    const struct affected *f = source->affected;
    const char *key = arena_printf(f->arena, "%s:%s", source->wanted.kind, binary->key);
    const char *range = json_string_at(json_object_get(f->packages, key), "versions");

    return range && range_affects(type_rules(source->wanted.kind), range, binary->version);
}

static void on_binary(const struct binary_package *binary, void *arg)
{
    struct package_search *source = arg, s = *source;
    struct affected *f = s.affected;
    const char *version =
        source_version_for(f->arena, s.wanted.versions, binary->source_version, binary->version);

    if (!range_affects(type_rules(s.wanted.kind), s.wanted.versions, version)) {
        if (f->sees_all_repos)
            json_object_set_new(f->gaps.other_versions, version, json_null());
        return;
    }
    if (binary_is_asked(source, binary))
        return;
    s.binary = binary;
    s.wanted.package = s.wanted.key = binary->key;
    s.wanted.versions = binary->version;
    package_find(f->reader, f->arena, s.wanted.kind, binary->key, on_stored, &s);
    if (f->sees_downloads)
        downloaded_versions_each(f->reader, s.wanted.kind, binary->key, binary->version, on_downloaded, &s);
    source->is_seen = s.is_seen;
}

/* Distributions name their advisories after the source package. */
static void binaries_search(struct package_search *s)
{
    struct affected *f = s->affected;

    if (!block_source_kind(f->arena, s->wanted.kind))
        return;
    if (!f->gaps.lacks_sources && !json_object_get(f->source_families, s->wanted.kind))
        f->gaps.lacks_sources =
            source_packages_are_pending(f->reader) || source_packages_are_missing(f->reader, s->wanted.kind);
    json_object_set_new(f->source_families, s->wanted.kind, json_true());
    binaries_each(f->reader, s->wanted.kind, s->wanted.key, on_binary, s);
}

static void package_search(struct affected *f, const char *key, const json_t *package)
{
    struct package_search s = { .affected = f,
                                .wanted = { .kind = json_get_text(package, "format"),
                                            .package = json_get_text(package, "package"),
                                            .versions = json_get_text(package, "versions") },
                                .is_named = json_object_get(f->named, key) != NULL };
    const struct block_subject *wanted = &s.wanted;
    /* The index of contents does not say where its versions are, so only readers of everything get them. */
    json_t *other_versions = f->sees_all_repos ? f->gaps.other_versions : NULL;

    s.wanted.key = package_key(f->arena, wanted->kind, wanted->package);
    json_object_clear(f->gaps.other_versions);
    if (f->sees_downloads && s.is_named && type_has_images(wanted->kind))
        tagged_images_note(f, wanted);
    name_search(&s);
    synonym_search(&s);
    binaries_search(&s);
    if (f->workloads && s.is_named) {
        workload_search_label(f->workloads, item_new(NULL, wanted->package, NULL));
        s.is_seen |= workload_search_package(f->workloads, wanted);
    }
    odd_versions_note(f, wanted); /* before the contents, which add the ranges of dependencies */
    contents_search_package(f->contents, wanted, other_versions);
    if (s.is_named && !s.is_seen && !json_object_size(f->gaps.other_versions))
        json_object_set_new(f->gaps.unseen_names, wanted->package, json_null());
}

/* --- what contains them --- */

struct holder_visit {
    struct affected *affected;
    struct findings_cache *cache;
    const json_t *ids_without_cve; /* by document; NULL: no question names a CVE */
    json_t *listed_parts;          /* whose pulls are listed, because indexes can share a platform */

    const struct contents_holder *holder;
    const struct search_repo *repo; /* NULL: it is deleted */
};

json_t *holder_tags_json(struct meta_reader *r, const struct contents_holder *h)
{
    json_t *tags = json_array();

    for (const char *const *tag = contents_tags(r, h); *tag; tag++)
        json_array_append_new(tags, text_or_null(*tag));
    return tags;
}

static json_t *holder_item_new(const struct holder_visit *v)
{
    const struct contents_holder *h = v->holder;
    const char *name = package_listed_name(h->family, h->path, h->name, h->version);
    const char *title = h->is_image ? name : package_title(h->arena, h->family, name, h->path);
    json_t *item = item_new(v->repo, title, h->version), *tags = holder_tags_json(v->affected->reader, h);

    json_object_set_new(item, "tags", tags);
    if (h->is_image)
        json_object_update_new(item, json_pack("{s:s, s:b}", "digest", h->version, "deleted", h->is_deleted));
    if (v->repo && type_is_proxy(v->repo->type) && json_array_size(tags))
        json_object_set(item, "version", json_array_get(tags, 0));
    return item;
}

/* Returns the new item, or NULL if it is on another page. */
static json_t *holder_add(const struct holder_visit *v, enum affected_list list)
{
    if (!affected_item_count(v->affected, list))
        return NULL;
    json_t *item = holder_item_new(v);
    json_array_append_new(v->affected->items[list], item);
    return item;
}

static bool part_contains(const struct holder_visit *v, const struct contents_part *part,
                          const struct contents_hit *wanted)
{
    const struct contents_hit *const *hit =
        contents_search_hits(v->affected->contents, v->holder->arena, part, 1);

    for (; *hit; hit++)
        if (wanted ? strcmp((*hit)->package, wanted->package) == 0 &&
                         strcmp((*hit)->versions, wanted->versions) == 0
                   : (*hit)->contains || (*hit)->is_group_unknown || v->holder->is_image)
            return true;
    return false;
}

static void hit_add(const struct holder_visit *v, const struct contents_hit *hit)
{
    const struct contents_holder *h = v->holder;
    json_t *item = holder_add(v, LIST_CONTAINED);

    v->affected->is_contained |= hit->contains;
    json_object_del(v->affected->gaps.unseen_names, hit->package);
    if (!item)
        return;
    json_t *platforms = json_array();
    for (const struct contents_part *p = h->parts + 1; p < h->parts + h->part_count; p++)
        if (part_contains(v, p, hit))
            json_array_append_new(platforms, text_or_null(p->platform ? p->platform : p->digest));
    json_object_set_new(item, "platforms", platforms);
    json_object_set_new(item, "relation", json_string(hit->contains ? "contains" : "may_resolve_to"));
    json_object_set_new(item, "dependency", text_or_null(hit->package));
    json_object_set_new(item, "dependency_versions", text_or_null(hit->versions));
}

/* Returns 0 if nobody has downloaded the part. */
static int64_t part_version_id(const struct holder_visit *v, const struct contents_part *part)
{
    const struct contents_holder *h = v->holder;
    struct written subject = { h->name, part->digest };

    if (!h->is_image)
        subject = package_of_file(h->arena, h->family, h->path, (struct written){ h->name, h->version });
    if (!subject.name || !subject.versions)
        return 0;
    return downloaded_version_id(v->affected->reader, h->repo_id, h->family,
                                 package_key(h->arena, h->family, subject.name), subject.versions);
}

static void part_pulls_add(struct holder_visit *v, const struct contents_part *part, int64_t version_id,
                           struct download_label label)
{
    const char *key = arena_printf(v->holder->arena, "%lld", (long long)version_id);

    if (!version_id || json_object_get(v->listed_parts, key))
        return;
    json_object_set_new(v->listed_parts, key, json_null());
    label.item = holder_item_new(v);
    json_object_set_new(label.item, "platform", text_or_null(part->platform));
    affected_downloads_want(v->affected, version_id, label);
}

/* A client pulls the index and then one platform, which decides whether it is affected. A client that has
 * asked only for the index can have any platform in its cache. */
static void pulls_add(struct holder_visit *v)
{
    const struct contents_holder *h = v->holder;
    bool is_whole_affected = part_contains(v, h->parts, NULL);

    if (!is_whole_affected && h->part_count == 1)
        return;
    int64_t *platform_ids = arena_alloc(v->affected->arena, h->part_count * sizeof *platform_ids);
    struct download_label whole = { .list = LIST_PULLS, .twin_ids = platform_ids };
    for (const struct contents_part *p = h->parts + 1; p < h->parts + h->part_count; p++) {
        int64_t version_id = platform_ids[whole.twin_count++] = part_version_id(v, p);
        if (is_whole_affected || part_contains(v, p, NULL))
            part_pulls_add(v, p, version_id, (struct download_label){ .list = LIST_PULLS });
    }
    part_pulls_add(v, h->parts, part_version_id(v, h->parts), whole);
}

/* A workload that names the index or its tag can be running any of the platforms. */
static void workloads_add(const struct holder_visit *v, const struct contents_hit *hit)
{
    const struct contents_holder *h = v->holder;
    struct workload_search *search = v->affected->workloads;
    json_t *label = item_new(v->repo, h->name, h->version);

    json_object_set_new(label, "dependency", text_or_null(hit->package));
    json_object_set_new(label, "dependency_versions", text_or_null(hit->versions));
    workload_search_label(search, label);
    for (const struct contents_part *p = h->parts; p < h->parts + h->part_count; p++)
        if (part_contains(v, p, NULL))
            workload_search_file(search, h->repo_id, p->path);
}

/* False: the caller may not read the holder. */
static bool visit_begin(struct holder_visit *v, const struct contents_holder *h)
{
    v->holder = h;
    v->repo = job_readable_repo(v->affected->job, h->repo_id, h->path, h->name);
    return v->repo || v->affected->sees_all_repos;
}

static void hits_add(struct holder_visit *v)
{
    const struct contents_holder *h = v->holder;
    const struct contents_hit *const *hits =
        contents_search_hits(v->affected->contents, h->arena, h->parts, h->part_count);

    for (unsigned i = 0; hits[i]; i++)
        hit_add(v, hits[i]);
    if (*hits && v->affected->sees_downloads)
        pulls_add(v);
    if (*hits && h->is_image && v->affected->workloads)
        workloads_add(v, *hits);
}

static void gaps_count(const struct holder_visit *v)
{
    struct affected_gaps *gaps = &v->affected->gaps;
    const struct contents_holder *h = v->holder;
    int64_t dropped_before = gaps->dropped;
    bool has_documents = false;

    for (unsigned p = 0; p < h->part_count; p++)
        for (const struct contents_document *d = h->parts[p].documents; d; d = d->next) {
            has_documents = true;
            gaps->dropped += d->dropped;
            const char *id = arena_printf(h->arena, "%lld", (long long)d->id);
            json_object_update(gaps->ids_without_cve, json_object_get(v->ids_without_cve, id));
            if (d->has_vulnerabilities && (!gaps->oldest_scan_ms || d->scanned_ms < gaps->oldest_scan_ms))
                gaps->oldest_scan_ms = d->scanned_ms;
        }
    gaps->dropped_images += gaps->dropped > dropped_before;
    gaps->unscannable += h->unscannable && !h->is_deleted;
    gaps->images_without_base += contents_lack_base(h);
    contents_uncovered(v->cache, h, gaps->scanned_families, gaps->unchecked_families);
    if (!h->problem)
        return;
    json_object_set_new(holder_add(v, LIST_UNKNOWN), "reason", text_or_null(h->problem));
    if (!h->is_image)
        gaps->files++;
    else if (h->is_deleted)
        gaps->deleted_images++;
    else if (has_documents && h->part_count > 1)
        gaps->platforms++;
    else
        gaps->images++;
}

static void on_image(const struct contents_holder *h, void *visit)
{
    if (!visit_begin(visit, h))
        return;
    hits_add(visit);
    gaps_count(visit);
}

static void on_package_with_hits(const struct contents_holder *h, void *visit)
{
    if (visit_begin(visit, h))
        hits_add(visit);
}

static void on_package_with_gaps(const struct contents_holder *h, void *visit)
{
    if (visit_begin(visit, h))
        gaps_count(visit);
}

static void holders_search(struct holder_visit *visit)
{
    const struct affected *f = visit->affected;

    contents_each_image(f->reader, on_image, visit);
    const char *documents = contents_search_documents(f->contents);
    if (documents)
        contents_packages_with(f->reader, documents, on_package_with_hits, visit);
    contents_each_partly_known(f->reader, on_package_with_gaps, visit);
}

static void workloads_list(struct affected *f)
{
    const struct workload_page page = {
        .offset = f->page * f->size, .limit = f->size, .each = workload_append, .arg = f->items[LIST_RUNNING]
    };

    f->workload_totals = workload_search_list(f->workloads, &page);
    f->totals[LIST_RUNNING] = f->workload_totals.workloads;
}

void affected_lists_make(struct affected *f)
{
    struct holder_visit visit = { .affected = f,
                                  .cache = findings_cache_new(f->reader, f->arena),
                                  .listed_parts = json_in(f->arena, json_object()) };
    const json_t *package;
    const char *key;

    for (size_t i = 0; i < json_array_size(f->advisories) && !visit.ids_without_cve; i++)
        if (strncasecmp(json_string_value(json_array_get(f->advisories, i)), "CVE-", 4) == 0)
            visit.ids_without_cve = contents_ids_without_cve(f->reader, f->arena);
    job_repos_sort(f->job);
    f->downloads = download_search_new(f->reader, f->arena);
    f->inventory_problems = inventory_problems(f->reader, f->arena, &f->inventories);
    if (f->sees_fleet && f->inventories)
        f->workloads = workload_search_new(f->reader, f->arena);
    json_object_foreach (f->packages, key, package)
        package_search(f, key, package);
    tagged_images_search(f);
    affected_digests_search(f);
    if (json_object_size(f->packages) > 0 || json_array_size(f->advisories) > 0)
        holders_search(&visit);
    affected_downloads_list(f);
    if (f->workloads)
        workloads_list(f);
}
