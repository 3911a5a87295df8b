/* SPDX-License-Identifier: Apache-2.0 */
/* Companions and editions of a download site's files (pantera/meta/artifacts/site.h). The column
 * former_targets of a copy's row lists the versions of its former editions, without separators.
 *
 * The operation that stores a new copy of such a file makes two calls:
 *
 *   1. site_change_begin, before it: notes the old state, and keeps the replaced content as an edition.
 *   2. site_change_end, after it: deletes the editions that are no longer needed (editions_trim), gives
 *      companions that changed together one date (companions_date), and marks all companions as outdated.
 *
 * `released_ms` is upstream's date of a content, and `seen_ms` is when the proxy first stored it. */
#include "pantera/meta/artifacts/site.h"

#include <string.h>

#include "pantera/base/query_path.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/copies.h"
#include "storage/meta/artifacts/objects.h"

enum {
    COMPANION_CANDIDATES_MAX = 64,
    EDITIONS_MAX = 48,
    /* Beyond so many editions, is_crowded keeps only about STEPS_PER_COOLDOWN for each cooldown period. */
    EDITIONS_UNTHINNED = 8,
    STEPS_PER_COOLDOWN = 32,
    ALLOWED_EDITIONS_KEPT = 2, /* The second is for the case that somebody blocks the first. */
};

/* --- companions --- */

const char *site_described_file(struct arena *a, const char *type, const char *path)
{
    for (const char *file; (file = file_identify(a, type, path).belongs_to) && strlen(file) < strlen(path);)
        path = file;
    return path;
}

const char **site_companions(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                             const char *path)
{
    const char *file = site_described_file(a, type, path), **paths = NULL;
    unsigned count = 0;
    /* Endings begin with a letter, which leaves out "tool.1.2.3" and the like. */
    struct sql *q = sql_query(r,
                              "SELECT path FROM artifact WHERE repo_id = ?1 AND path = ?2 UNION ALL "
                              "SELECT path FROM artifact WHERE repo_id = ?1 AND path > ?2 || '.a' "
                              "AND path < ?2 || '.{' LIMIT ?3",
                              repo_id, file, COMPANION_CANDIDATES_MAX);

    while (sql_row(q)) {
        const char *other = sql_str(q, 0, a);
        if (strcmp(other, path) == 0 || strcmp(site_described_file(a, type, other), file) != 0)
            continue;
        paths = arena_grow(a, paths, count, sizeof *paths);
        paths[count++] = other;
    }
    sql_end(q);
    paths = arena_grow(a, paths, count, sizeof *paths);
    paths[count] = NULL;
    return paths;
}

/* --- editions --- */

struct versions {
    const char *list[EDITIONS_MAX + 1];
    unsigned count;
};

/* The key has a newline, so this is not the path of a query. */
static const char *edition_path(struct arena *a, const char *path, const char *version)
{
    const char *key = arena_printf(a, "%.*s\n%s", EDITION_DIGITS, version, path);

    return file_path_with_query(a, file_path_without_query(a, path), key);
}

static struct versions former_versions(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                       const char *path)
{
    const char *text = upstream_former_targets(r, a, repo_id, path);
    struct versions ret = { .count = 0 };

    for (; text && strlen(text) >= EDITION_DIGITS && ret.count < EDITIONS_MAX; text += EDITION_DIGITS)
        ret.list[ret.count++] = arena_strndup(a, text, EDITION_DIGITS);
    return ret;
}

const char **site_former_editions(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    const struct versions former = former_versions(r, a, repo_id, path);
    const char **paths = arena_alloc(a, (former.count + 1) * sizeof *paths);

    for (unsigned i = 0; i < former.count; i++)
        paths[i] = edition_path(a, path, former.list[i]);
    paths[former.count] = NULL;
    return paths;
}

static int64_t seen_ms_of(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    struct upstream_row row;

    return upstream_row_get(r, a, repo_id, path, &row) == OK ? row.seen_ms : 0;
}

/* companions_date has given both the same seen_ms. */
const char *site_described_edition(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                                   const char *path, const char *copy)
{
    const char *file = site_described_file(a, type, path);
    int64_t seen_ms = strcmp(file, path) != 0 ? seen_ms_of(r, a, repo_id, copy) : 0;

    if (seen_ms == 0)
        return NULL;
    if (seen_ms_of(r, a, repo_id, file) == seen_ms)
        return file;
    const char **former = site_former_editions(r, a, repo_id, file);
    while (*former && seen_ms_of(r, a, repo_id, *former) != seen_ms)
        former++;
    return *former;
}

/* --- a new copy --- */

struct site_change {
    int64_t repo_id;
    const char *type, *path;
    struct cooldown_rule rule;
    struct upstream_row before; /* zero if the path had no row */
    bool had_copy, has_new_bytes;
    struct versions former; /* with the replaced edition, if it was kept */
};

static struct upstream_row row_of(struct txn *t, const struct site_change *c, const char *path)
{
    struct upstream_row row = { 0 };

    (void)upstream_row_get(txn_reader(t), txn_arena(t), c->repo_id, path, &row);
    return row;
}

static int64_t date_of(struct upstream_row row)
{
    return row.released_ms > 0 ? row.released_ms : row.seen_ms;
}

static void dates_set(struct txn *t, const struct site_change *c, const char *path, int64_t released_ms,
                      int64_t seen_ms)
{
    check(!sql_run(t, "UPDATE upstream SET released_ms = ?, seen_ms = ? WHERE repo_id = ? AND path = ?",
                   released_ms, seen_ms, c->repo_id, path));
}

/* A copy from before 0.8.0 was first seen, at the latest, when it was stored. */
static int64_t stored_ms(struct txn *t, const struct site_change *c)
{
    return sql_number(t, "SELECT modified_ms FROM artifact WHERE repo_id = ? AND path = ?", c->repo_id,
                      c->path);
}

/* Upstream has deleted the copy's content during its cooldown. */
static bool was_withdrawn(struct txn *t, const struct site_change *c)
{
    const struct upstream_row *row = &c->before;

    return !cooldown_rule_judge(&c->rule, row->released_ms, row->seen_ms, row->checked_ms).allowed &&
           sql_exists(
               t, "SELECT 1 FROM absence WHERE repo_id = ? AND path = ? AND status = 404 AND checked_ms > ?",
               c->repo_id, c->path, row->checked_ms);
}

static void edition_keep(struct txn *t, struct site_change *c, const char *digest)
{
    const char *path = edition_path(txn_arena(t), c->path, digest);

    copy_duplicate(t, c->repo_id, c->path, path);
    dates_set(t, c, path, c->before.released_ms, c->before.seen_ms);
    check(!sql_run(
        t, "UPDATE upstream SET link = ?, accept = ?, last_modified = ? WHERE repo_id = ? AND path = ?",
        c->before.link, c->before.accept, c->before.last_modified, c->repo_id, path));
    memmove(c->former.list + 1, c->former.list, c->former.count++ * sizeof *c->former.list);
    c->former.list[0] = arena_strndup(txn_arena(t), digest, EDITION_DIGITS);
}

const struct site_change *site_change_begin(struct txn *t, const json_t *args)
{
    struct site_change c = { .repo_id = arg_int(args, "repo_id", 0),
                             .type = arg_text(json_object_get(args, "site"), "type"),
                             .path = arg_text(args, "path") };

    if (!c.type || !c.path || !arg_text(args, "sha256"))
        return NULL;
    const char *digest = copy_digest(t, c.repo_id, c.path);
    c.rule = cooldown_rule_of(t, c.repo_id);
    c.before = row_of(t, &c, c.path);
    c.had_copy = digest != NULL;
    c.has_new_bytes = !digest || strcmp(digest, arg_text(args, "sha256")) != 0;
    c.former = former_versions(txn_reader(t), txn_arena(t), c.repo_id, c.path);
    if (c.had_copy && c.before.seen_ms == 0)
        c.before.seen_ms = stored_ms(t, &c);
    if (c.had_copy && c.has_new_bytes && c.rule.enabled && !was_withdrawn(t, &c))
        edition_keep(t, &c, digest);
    return arena_memdup(txn_arena(t), &c, sizeof c);
}

/* Whether a file that changes all the time does without its second newest former edition. */
static bool is_crowded(struct txn *t, const struct site_change *c)
{
    struct arena *a = txn_arena(t);

    if (c->former.count <= EDITIONS_UNTHINNED)
        return false;
    int64_t step_ms = date_of(row_of(t, c, edition_path(a, c->path, c->former.list[1]))) -
                      date_of(row_of(t, c, edition_path(a, c->path, c->former.list[2])));
    return c->former.count > EDITIONS_MAX || step_ms < c->rule.age_ms / STEPS_PER_COOLDOWN;
}

/* Deletes the editions that no client will get, and lists the others. An edition that has become the latest
 * again gives the copy its dates. */
static void editions_trim(struct txn *t, const struct site_change *c, const char *digest)
{
    struct strbuf kept = strbuf_in(txn_arena(t));
    bool thins = is_crowded(t, c);
    unsigned allowed_count = 0;

    for (unsigned i = 0; i < c->former.count; i++) {
        const char *path = edition_path(txn_arena(t), c->path, c->former.list[i]);
        const struct upstream_row row = row_of(t, c, path);
        bool is_back = strncmp(c->former.list[i], digest, EDITION_DIGITS) == 0;
        if (is_back && row.remote)
            dates_set(t, c, c->path, row.released_ms, row.seen_ms);
        bool is_needed = c->rule.enabled && !is_back && allowed_count < ALLOWED_EDITIONS_KEPT;
        if (is_needed && !(thins && i == 1) && copy_digest(t, c->repo_id, path)) {
            strbuf_puts(&kept, c->former.list[i]);
            allowed_count += cooldown_rule_judge(&c->rule, row.released_ms, row.seen_ms, txn_now(t)).allowed;
            continue;
        }
        (void)path_delete(t, c->repo_id, path, NULL); /* It may have been evicted. */
        check(!sql_run(t, "DELETE FROM upstream WHERE repo_id = ? AND path = ?", c->repo_id, path));
    }
    check(!sql_run(t, "UPDATE upstream SET former_targets = ? WHERE repo_id = ? AND path = ?",
                   kept.length ? kept.text : NULL, c->repo_id, c->path));
}

/* A companion whose bytes were replaced since the copy's last check belongs to the same release as the new
 * copy. All get the latest of their dates, and one seen_ms, so that none counts for the next release. */
static void companions_date(struct txn *t, const struct site_change *c, const char **companions)
{
    const struct upstream_row own = row_of(t, c, c->path);
    const char *together[COMPANION_CANDIDATES_MAX + 1] = { c->path };
    int64_t date_ms = date_of(own);
    bool is_dated = own.released_ms > 0;
    unsigned count = 1;

    for (; *companions; companions++) {
        const struct upstream_row row = row_of(t, c, *companions);
        if (row.seen_ms <= c->before.checked_ms || row.seen_ms <= c->before.seen_ms ||
            !upstream_former_targets(txn_reader(t), txn_arena(t), c->repo_id, *companions))
            continue;
        together[count++] = *companions;
        date_ms = date_of(row) > date_ms ? date_of(row) : date_ms;
        is_dated |= row.released_ms > 0;
    }
    for (unsigned i = 0; count > 1 && i < count; i++)
        dates_set(t, c, together[i], is_dated ? date_ms : 0, txn_now(t));
}

void site_change_end(struct txn *t, const json_t *args, const struct site_change *c)
{
    const json_t *site = json_object_get(args, "site");

    check(!sql_run(t, "UPDATE upstream SET link = ?, accept = ?, seen_ms = ? WHERE repo_id = ? AND path = ?",
                   arg_text(site, "link"), arg_text(site, "accept"), txn_now(t), c->repo_id, c->path));
    if (!c->has_new_bytes) { /* Mirrors renew the dates of unchanged files. */
        dates_set(t, c, c->path, c->before.released_ms, c->before.seen_ms);
        return;
    }
    if (c->former.count)
        editions_trim(t, c, arg_text(args, "sha256"));
    const char **companions = site_companions(txn_reader(t), txn_arena(t), c->repo_id, c->type, c->path);
    if (c->had_copy && c->rule.enabled)
        companions_date(t, c, companions);
    for (; *companions; companions++)
        check(!sql_run(t, "UPDATE upstream SET outdated_ms = ? WHERE repo_id = ? AND path = ?", txn_now(t),
                       c->repo_id, *companions));
}
