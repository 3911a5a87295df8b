/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and stores what new advisories, blocks and SBOMs match (pantera/meta/advisories/match.h). Each of
 * them is a *cause*. Each kind of cause has a counter, and a *cursor* that says how far it has been searched.
 * One step:
 *
 *   1. matches_search, with a reader, goes through the causes beyond the three cursors.
 *      For a block or an advisory's *record*, places_find looks where its package is stored, was downloaded,
 *      or is contained. A *place* is a repository and a name in it.
 *      For an *arrival*, which is a newly read SBOM or scan, arrival_match looks up the findings of its image
 *      or package.
 *   2. op_advisory_match, on the leader, stores and audits the matches that are new, and moves the
 *      cursors. */
#include "pantera/meta/advisories/match.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/contents/findings.h"
#include "pantera/meta/contents/search.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/contents/queue.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"
#include "storage/meta/artifacts/same_bytes.h"
#include "storage/meta/advisories/aliases.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"

/* Once a step has STEP_MATCHES matches, it finishes the current cause and ends. MATCHES_MAX is the hard
 * limit. */
enum { STEP_CAUSES = 4000, STEP_MATCHES = 100, MATCHES_MAX = 1100, VERSIONS_MAX = 20 };
enum { ARRIVAL_FINDINGS_MAX = 20, RECENT_MS = 24 * 3600 * 1000 };
enum { ROWS_KEPT = 50000 };

static int64_t counter_value(struct meta_reader *r, const char *name)
{
    return sql_number(r, "SELECT value FROM counter WHERE name = ?", name);
}

bool matches_due(struct meta_reader *r)
{
    return counter_value(r, "advisory") > counter_value(r, "matched_advisory") ||
           counter_value(r, "block") > counter_value(r, "matched_block") ||
           counter_value(r, "content_unmatched") > counter_value(r, "matched_content");
}

int64_t matches_total(struct meta_reader *r)
{
    return counter_value(r, "advisory_match");
}

bool matches_are_unlisted(struct meta_reader *r, int64_t since_ms)
{
    return sql_number(r, "SELECT found_ms >= ? FROM advisory_match WHERE id <= ? ORDER BY id DESC LIMIT 1",
                      since_ms, matches_total(r) - MATCHES_LISTED) != 0;
}

void matches_each(struct meta_reader *r, int64_t since_ms, bool urgent_first,
                  void (*each)(const struct advisory_match *match, void *arg), void *arg)
{
    int64_t after_id = matches_total(r) - MATCHES_LISTED;
    struct sql *q =
        sql_query(r,
                  "SELECT m.id, m.found_ms, r.name, m.name, m.data FROM advisory_match m "
                  "CROSS JOIN repository r ON r.id = m.repo_id WHERE m.id > ? AND m.found_ms >= ? AND "
                  "(EXISTS (SELECT 1 FROM advisory_package p WHERE p.id = m.advisory) OR "
                  "EXISTS (SELECT 1 FROM content_package c WHERE c.family = '" CONTENT_VULNERABILITY "' "
                  "AND c.key = m.advisory) OR "
                  "EXISTS (SELECT 1 FROM block b WHERE b.id = m.block)) "
                  "ORDER BY CASE WHEN NOT ? THEN 0 WHEN m.data ->> 'malware' THEN 1 WHEN m.block THEN 2 "
                  "WHEN m.data ->> 'severity' = 'critical' THEN 3 ELSE 4 END, m.id DESC",
                  after_id, since_ms, (int64_t)urgent_first);
    while (sql_row(q))
        each(&(struct advisory_match){ sql_int(q, 0), sql_int(q, 1), sql_str(q, 2, NULL), sql_str(q, 3, NULL),
                                       sql_str(q, 4, NULL) },
             arg);
    sql_end(q);
}

/* --- searching for one cause --- */

struct match_search {
    struct meta_reader *reader;
    struct arena *arena;
    const struct finding *finding; /* of a block: only its package and versions */
    const struct block *block;     /* or NULL */
    json_t *places;                /* the matches, by repository and name */
    json_t *hosted; /* the same for hosted packages with the name and version of a public one */
    struct contents_search *contents;
    const char *synonym; /* of the finding's package, while it is being searched for */
};

/* `how` is "stored", "downloaded", "contained" or "hosted". Returns the data of the match. */
static json_t *place_note(json_t *places, int64_t repo_id, const char *name, const char *version,
                          const char *how)
{
    json_t *key = json_sprintf("%lld/%s", (long long)repo_id, name);
    json_t *place = json_object_get(places, json_string_value(key));

    if (key && !place) {
        place = json_pack("{s:I, s:s, s:{s:[], s:b, s:b, s:b}}", "repo_id", (json_int_t)repo_id, "name", name,
                          "data", "versions", "stored", false, "downloaded", false, "contained", false);
        json_object_set_new(places, json_string_value(key), place);
    }
    json_decref(key);
    json_t *data = json_object_get(place, "data"), *versions = json_object_get(data, "versions");
    json_object_set_new(data, how, json_true());
    if (json_array_size(versions) < VERSIONS_MAX && !json_has_text(versions, version))
        json_array_append_new(versions, json_string(version));
    return data;
}

static bool cause_applies(const struct match_search *s, int64_t repo_id, bool is_proxy)
{
    if (s->synonym && !is_proxy)
        return false;
    if (s->block)
        return !block_exempts(s->block, repo_id);
    return is_proxy && finding_fits_proxy(s->reader, s->finding, repo_id);
}

static void match_stored(const struct package_stored *stored, void *arg)
{
    struct match_search *s = arg;
    const struct finding *f = s->finding;
    const struct meta_format *rules = package_rules(s->arena, f->family, f->key);
    const char *version = package_stored_version(s->arena, stored, s->synonym ? s->synonym : f->key);

    if (!version || !range_blocks(rules, f->versions, version))
        return;
    bool is_third_party = repository_is_third_party(s->reader, stored->repo_id, stored->type);
    if (cause_applies(s, stored->repo_id, is_third_party))
        place_note(s->places, stored->repo_id, stored->name, version, "stored");
    else if (!s->block && !is_third_party && !f->is_malware)
        place_note(s->hosted, stored->repo_id, stored->name, version, "hosted");
}

static void match_downloaded(const struct downloaded_version *v, void *arg)
{
    struct match_search *s = arg;

    if (cause_applies(s, v->repo_id, v->is_proxied))
        place_note(s->places, v->repo_id, v->name, v->version, "downloaded");
}

static void match_contained(const struct contents_holder *h, void *arg)
{
    struct match_search *s = arg;
    const struct contents_hit *const *hit =
        contents_search_hits(s->contents, h->arena, h->parts, h->part_count);

    for (; *hit; hit++) {
        bool is_listed = (*hit)->contains || ((*hit)->is_group_unknown && !s->finding->is_malware);
        if (is_listed && !finding_is_namesake(s->reader, h->arena, s->finding, (*hit)->versions))
            place_note(s->places, h->repo_id, h->name, (*hit)->versions, "contained");
    }
}

static void digest_search(struct match_search *s)
{
    unsigned char digest[32];

    if (!hex_decode(s->block->key, 2 * sizeof digest, digest))
        return;
    struct sql *q =
        sql_query(s->reader,
                  "SELECT a.repo_id, ifnull(a.name, a.path), ifnull(a.version, '') FROM artifact a "
                  "WHERE a.blob_id IN " BLOBS_WITH("?"),
                  sql_bytes(digest, sizeof digest));
    while (sql_row(q))
        if (!block_exempts(s->block, sql_int(q, 0)))
            place_note(s->places, sql_int(q, 0), sql_str(q, 1, NULL), sql_str(q, 2, NULL), "stored");
    sql_end(q);
}

static json_t *places_find(struct meta_reader *r, struct arena *a, const struct finding *f,
                           const struct block *block)
{
    struct match_search s = {
        r, a, f, block, json_in(a, json_object()), json_in(a, json_object()), contents_search_new(r, a)
    };
    const struct block_subject wanted = {
        .kind = f->family, .key = f->key, .package = f->package, .versions = f->versions
    };

    if (block && strcmp(block->kind, BLOCK_DIGEST) == 0) {
        digest_search(&s);
        return s.places;
    }
    package_find(r, a, f->family, f->key, match_stored, &s);
    downloaded_versions_each(r, f->family, f->key, f->versions, match_downloaded, &s);
    s.synonym = package_synonym(a, f->family, f->key);
    if (s.synonym) {
        package_find(r, a, f->family, s.synonym, match_stored, &s);
        downloaded_versions_each(r, f->family, s.synonym, f->versions, match_downloaded, &s);
    }
    /* Hosted packages count only if no proxy has a match, as on a site without internet. */
    if (!json_object_size(s.places))
        json_object_update(s.places, s.hosted);
    contents_search_package(s.contents, &wanted, NULL);
    const char *documents = contents_search_documents(s.contents);
    if (documents) {
        contents_images_with(r, documents, match_contained, &s);
        contents_packages_with(r, documents, match_contained, &s);
    }
    return s.places;
}

/* Several versions can have different first fixes, so they get the highest fix. */
static void match_fix_add(struct arena *a, json_t *data, const struct finding *f)
{
    const json_t *versions = json_object_get(data, "versions");
    const char *only = json_array_size(versions) == 1 ? json_string_value(json_array_get(versions, 0)) : NULL;
    const char *fix = finding_first_fix(a, f, only);

    if (fix)
        json_object_set_new(data, "fixed", json_string(fix));
}

static void matches_append(struct arena *a, json_t *matches, json_t *places, const struct finding *f,
                           int64_t block_id)
{
    const char *key;
    json_t *place;

    json_object_foreach (places, key, place) {
        json_t *block = block_id ? json_integer(block_id) : json_null();
        json_object_update_new(json_object_get(place, "data"),
                               json_pack("{s:s?, s:o, s:s, s:s, s:s, s:b, s:s}", "advisory", f->id, "block",
                                         block, "format", f->family, "package", f->package, "severity",
                                         severity_name(f->severity), "malware", f->is_malware, "summary",
                                         f->summary));
        if (!block_id)
            match_fix_add(a, json_object_get(place, "data"), f);
        if (json_array_size(matches) < MATCHES_MAX)
            json_array_append(matches, place);
    }
}

/* Nearly all records match nothing, and this is much cheaper than merging their aliases. */
static bool record_may_match(struct meta_reader *r, struct arena *a, const char *id)
{
    struct sql *q = sql_query(
        r, "SELECT family, key, versions, registry, package FROM advisory_package WHERE id = ?", id);
    bool found = false;

    while (!found && sql_row(q)) {
        const struct finding part = { .family = sql_str(q, 0, NULL),
                                      .key = sql_str(q, 1, NULL),
                                      .versions = sql_str(q, 2, NULL),
                                      .registry = sql_str(q, 3, NULL),
                                      .package = sql_str(q, 4, NULL) };
        found = json_object_size(places_find(r, a, &part, NULL)) > 0;
    }
    sql_end(q);
    return found;
}

static void record_search(struct meta_reader *r, struct arena *a, struct sql *row, json_t *matches)
{
    const char *id = sql_str(row, 1, NULL);

    if (!record_may_match(r, a, id))
        return;
    struct findings all = findings_of_advisory(r, a, id);
    for (unsigned i = 0; i < all.count; i++)
        matches_append(a, matches, places_find(r, a, &all.items[i], NULL), &all.items[i], 0);
}

static void block_search(struct meta_reader *r, struct arena *a, struct sql *row, json_t *matches)
{
    const struct block b = { .id = sql_int(row, 0),
                             .kind = sql_str(row, 1, NULL),
                             .key = sql_str(row, 2, NULL),
                             .exempt = sql_str(row, 3, NULL) };
    const struct finding f = { .family = b.kind,
                               .key = b.key,
                               .package = sql_str(row, 4, NULL),
                               .versions = sql_str(row, 5, NULL),
                               .summary = sql_str(row, 6, NULL) };

    matches_append(a, matches, places_find(r, a, &f, &b), &f, b.id);
}

/* --- searching for what has arrived after its advisories --- */

struct arrival_search {
    struct meta_reader *reader;
    struct findings_cache *cache;
    json_t *matches;
};

/* False for an old image that is read or scanned again. */
static bool holder_is_recent(struct meta_reader *r, const struct contents_holder *h)
{
    return sql_exists(r, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ? AND modified_ms > ?",
                      h->repo_id, h->path, clock_wall_ms() - RECENT_MS);
}

/* An image can have hundreds of findings, so only its worst ones give matches. The first of them also names
 * the image, which makes it news although earlier images of that name had the same finding. */
static void arrival_match(const struct contents_holder *h, void *arg)
{
    const struct arrival_search *arrivals = arg;
    struct contents_report report = contents_report(arrivals->cache, h->arena, h, 1);

    for (unsigned i = 0; i < report.count && i < ARRIVAL_FINDINGS_MAX; i++) {
        const struct component_finding *found = report.findings[i];
        json_t *places = json_in(h->arena, json_object());
        struct finding cause = found->finding;
        if (found->block_id)
            cause.id = NULL;
        json_t *data = place_note(places, h->repo_id, h->name, found->version, "contained");
        if (i == 0 && holder_is_recent(arrivals->reader, h))
            json_object_update_new(
                data, json_pack("{s:s, s:i}", "arrived", h->version, "finding_count", (int)report.count));
        matches_append(h->arena, arrivals->matches, places, &cause, found->block_id);
    }
}

static void arrival_search(struct meta_reader *r, struct arena *a, struct sql *row, json_t *matches)
{
    struct arrival_search s = { r, findings_cache_new(r, a), matches };

    contents_images_with(r, sql_str(row, 1, NULL), arrival_match, &s);
    contents_packages_with(r, sql_str(row, 1, NULL), arrival_match, &s);
}

/* --- one step --- */

struct cause_kind {
    const char *counter, *cursor;
    const char *rows; /* SQL for the rows between two cursor values; column 0 is the cursor */
    void (*search)(struct meta_reader *r, struct arena *a, struct sql *row, json_t *matches);
};

/* Returns the new cursor. Sets *has_more if the step ends before the last cause. */
static json_int_t causes_search(struct meta_reader *r, const struct cause_kind *kind, json_t *matches,
                                bool *has_more)
{
    int64_t cursor = counter_value(r, kind->cursor), last = counter_value(r, kind->counter), end = last;
    struct sql *q = sql_read(r, kind->rows);
    struct arena a;

    if (end > cursor + STEP_CAUSES)
        end = cursor + STEP_CAUSES;
    arena_init(&a);
    sql_with(q, cursor, end);
    while (json_array_size(matches) < STEP_MATCHES && sql_row(q)) {
        cursor = sql_int(q, 0);
        kind->search(r, &a, q, matches);
        arena_reset(&a);
    }
    sql_end(q);
    arena_release(&a);
    if (json_array_size(matches) < STEP_MATCHES)
        cursor = end;
    *has_more |= cursor < last;
    return cursor;
}

/* Skips the blocks that came from feeds, because their advisories already give the same matches. */
json_t *matches_search(struct meta_reader *r, bool *ret_has_more)
{
    static const struct cause_kind blocks = {
        "block", "matched_block",
        "SELECT id, kind, key, exempt, package, versions, reason FROM block INDEXED BY block_by_id "
        "WHERE id > ? AND id <= ? AND kind <> '" BLOCK_UPSTREAM "' AND " NOT_OF_FEED " AND " NOT_A_PART
        " ORDER BY id",
        block_search
    };
    static const struct cause_kind records = {
        "advisory", "matched_advisory",
        "SELECT revision, id FROM advisory WHERE revision > ? AND revision <= ? ORDER BY revision",
        record_search
    };
    /* The manifest, attachment and SBOM of an image follow each other, so they are taken together. */
    static const struct cause_kind arrivals = {
        "content_unmatched", "matched_content",
        "SELECT max(id), json_group_array(file_id) FROM content_unmatched WHERE id > ? AND id <= ? "
        "GROUP BY id / 40 ORDER BY 1",
        arrival_search
    };
    json_t *matches = json_array();

    *ret_has_more = false;
    json_int_t block = causes_search(r, &blocks, matches, ret_has_more);
    json_int_t revision = causes_search(r, &records, matches, ret_has_more);
    json_int_t contents = causes_search(r, &arrivals, matches, ret_has_more);
    return json_pack("{s:I, s:I, s:I, s:o}", "contents", contents, "block", block, "revision", revision,
                     "matches", matches);
}

/* --- storing --- */

/* A new copy or an alias of a record is news only if it names another version, or turns out to be malware. */
static bool match_is_new(struct txn *t, const json_t *match, const char *data)
{
    return sql_exists(
        t,
        WITH_ALIAS_SET
        "SELECT value FROM json_each(?2, '$.versions') EXCEPT SELECT v.value FROM advisory_match m, "
        "json_each(m.data, '$.versions') v WHERE m.repo_id = ?3 AND m.name = ?4 AND "
        "(m.advisory IN alias_set OR m.block = ?2 ->> 'block') AND "
        "m.data ->> 'package' = ?2 ->> 'package' AND m.data ->> 'malware' >= ?2 ->> 'malware' "
        "AND (?2 ->> 'arrived' IS NULL OR m.data ->> 'arrived' = ?2 ->> 'arrived' OR "
        "(m.data ->> 'arrived' IS NULL AND m.found_ms = ?5))",
        arg_text(json_object_get(match, "data"), "advisory"), data, arg_int(match, "repo_id", 0),
        arg_text(match, "name"), txn_now(t));
}

/* Returns false if the match is already known. */
static bool match_store(struct txn *t, const json_t *match)
{
    json_t *data = json_object_get(match, "data");
    const char *text = json_text(txn_arena(t), json_incref(data)), *name = json_get_text(match, "name");
    int64_t repo_id = arg_int(match, "repo_id", 0);
    const char *resource =
        sql_text(t, txn_arena(t), "SELECT name || '/' || ? FROM repository WHERE id = ?", name, repo_id);

    if (!resource || !match_is_new(t, match, text))
        return false;
    int64_t id = counter_next(t, "advisory_match");
    check(
        sql_run(t,
                "INSERT INTO advisory_match (id, found_ms, repo_id, block, advisory, name, data) VALUES (?, "
                "?, ?, ?, ?, ?, ?)",
                id, txn_now(t), repo_id, arg_int(data, "block", 0), arg_text(data, "advisory"), name,
                text) == OK);
    check(sql_run(t, "DELETE FROM advisory_match WHERE id <= ?", id - ROWS_KEPT) == OK);
    audit_append(t, &(struct audit_entry){ .actor = "system",
                                           .action = "advisory.match",
                                           .type = "advisory",
                                           .resource = resource,
                                           .after = data });
    return true;
}

/* If the budget ends the step, the cursors stay. The next search then finds the same matches, and those that
 * are stored are no news. */
enum err op_advisory_match(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *match;
    bool is_spent = false;
    size_t i;

    json_array_foreach (json_object_get(args, "matches"), i, match)
        is_spent = is_spent || (match_store(t, match) && txn_spent(t));
    is_spent = is_spent || sql_run_repeatedly(t,
                                              "DELETE FROM content_unmatched WHERE id = "
                                              "(SELECT min(id) FROM content_unmatched) AND id <= ?",
                                              arg_int(args, "contents", 0));
    *ret_result = json_pack("{s:b}", "more", is_spent);
    if (is_spent)
        return OK;
    return sql_run(t,
                   "INSERT INTO counter (name, value) VALUES ('matched_advisory', ?), ('matched_block', ?), "
                   "('matched_content', ?) "
                   "ON CONFLICT (name) DO UPDATE SET value = max(value, excluded.value)",
                   arg_int(args, "revision", 0), arg_int(args, "block", 0), arg_int(args, "contents", 0));
}
