/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether the advisories can be relied on for a *family* of packages, such as npm: whether any source
 * covers it, and whether the sources are up to date. The leader reads a *followed* source regularly. Others
 * were imported by hand, or are no longer followed.
 *
 * A source *covers* a family if it was read to its end, and has a vulnerability of that ecosystem alone. A
 * record of several ecosystems is in the feed of each, so it does not show what the feed is meant for. The
 * table advisory_coverage has a row for each record that does.
 *
 * A source is *overdue* if its update is three days late, and *quiet* if its newest record is 30 days old. */
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/advisories/age.h"
#include "storage/meta/advisories/aliases.h"
#include "storage/meta/sql.h"

enum { OVERDUE_MAX_MS = 3 * 24 * 3600 * 1000 }; /* an outage over a weekend fails no audit */
#define QUIET_MAX_MS (30ll * 24 * 3600 * 1000)

/* Five letters tell ecosystems apart, and leave out the registry in "Maven:URL". */
#define SHOWS_COVERAGE                                                                                       \
    "NOT malware AND (SELECT count(DISTINCT substr(value ->> '$.package.ecosystem', 1, 5)) "                 \
    "FROM json_each(iif(json_valid(record), record, NULL), '$.affected')) = 1"

void coverage_add(struct txn *t, int64_t revision)
{
    check(sql_run(t,
                  "INSERT OR IGNORE INTO advisory_coverage SELECT revision, source, "
                  "(SELECT family FROM advisory_package p WHERE p.id = advisory.id) FROM advisory "
                  "WHERE revision = ? AND " SHOWS_COVERAGE,
                  revision) == OK);
}

/* The successor of a followed source may bring no new record, so it takes over one row of each family. */
void coverage_share(struct txn *t, int64_t revision, const char *source)
{
    check(sql_run(t,
                  "UPDATE advisory_coverage AS c SET source = ?2 WHERE revision = ?1 AND NOT EXISTS "
                  "(SELECT 1 FROM advisory_coverage WHERE source = ?2 AND family = c.family) "
                  "AND (SELECT tried_ms FROM advisory_source WHERE name = c.source)",
                  revision, source) == OK);
}

void coverage_remove(struct txn *t, int64_t revision)
{
    check(sql_run(t, "DELETE FROM advisory_coverage WHERE revision = ?", revision) == OK);
}

bool advisories_cover(struct meta_reader *r, const char *type)
{
    struct arena a;
    struct sql *q = sql_read(r, "SELECT 1 FROM advisory_source s CROSS JOIN advisory_coverage c "
                                "ON c.source = s.name AND c.family = ? WHERE s.updated_ms");

    arena_init(&a);
    bool is_covered = sql_has_row(sql_with(q, type_family(&a, type)));
    arena_release(&a);
    return is_covered;
}

int64_t advisory_sources_interval_ms(struct meta_reader *r)
{
    int64_t interval_ms = json_integer_value(json_object_get(setting_now(r, ADVISORIES_SETTING), "interval"));

    return interval_ms ? interval_ms : ADVISORIES_INTERVAL_MS;
}

/* Walks from the latest update backwards. An import by hand has no schedule, and replaces the feeds that
 * ended before it. A working feed may be a small one, so it replaces only those that nobody follows. */
bool advisories_are_stale(struct meta_reader *r, const char *type)
{
    bool is_stale = false, has_working_feed = false;
    struct arena a;

    arena_init(&a);
    int64_t oldest_ms = clock_wall_ms() - advisory_sources_interval_ms(r) - OVERDUE_MAX_MS;
    const json_t *followed = advisory_sources_followed(r, &a);
    struct sql *q = sql_read(r, "SELECT name, updated_ms, position = '' OR updated_ms > tried_ms "
                                "FROM advisory_source s WHERE updated_ms AND EXISTS "
                                "(SELECT 1 FROM advisory_coverage WHERE source = s.name AND family = ?) "
                                "ORDER BY updated_ms DESC");
    sql_with(q, type_family(&a, type));
    while (!is_stale && sql_row(q)) {
        bool is_by_hand = sql_int(q, 2) != 0;
        if (is_by_hand)
            break;
        if (sql_int(q, 1) >= oldest_ms)
            has_working_feed = true;
        else
            is_stale = !has_working_feed || json_has_text(followed, sql_str(q, 0, NULL));
    }
    sql_end(q);
    arena_release(&a);
    return is_stale;
}

json_t *advisory_source_families(struct meta_reader *r, const char *source)
{
    json_t *families = json_array();
    struct sql *q = sql_query(r,
                              "WITH RECURSIVE f(name) AS "
                              "(SELECT '' FROM advisory_source WHERE name = ?1 AND updated_ms UNION ALL "
                              "SELECT (SELECT min(family) FROM advisory_coverage "
                              "WHERE source = ?1 AND family > f.name) FROM f WHERE name NOT NULL) "
                              "SELECT name FROM f WHERE name <> ''",
                              source);
    while (sql_row(q))
        json_array_append_new(families, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return families;
}

bool advisory_source_is_quiet(const struct advisory_source *source)
{
    return source->newest_ms && source->newest_ms < clock_wall_ms() - QUIET_MAX_MS;
}

/* An import by hand may have a single record, so it silences no warning about a followed source. */
const char *advisories_age_warning(struct meta_reader *r, const char *type)
{
    int64_t oldest_ms = clock_wall_ms() - advisory_sources_interval_ms(r) - OVERDUE_MAX_MS;
    bool is_overdue = advisories_are_stale(r, type);
    unsigned covering = 0, quiet = 0;
    const json_t *url;
    struct arena a;
    size_t i;

    arena_init(&a);
    const json_t *followed = advisory_sources_followed(r, &a);
    json_array_foreach (followed, i, url) {
        struct advisory_source source = advisory_source_get(r, &a, json_string_value(url));
        if (!json_has_text(json_in(&a, advisory_source_families(r, source.name)), type_family(&a, type)))
            continue;
        is_overdue |= source.updated_ms < oldest_ms;
        quiet += advisory_source_is_quiet(&source);
        covering++;
    }
    arena_release(&a);
    if (is_overdue)
        return "audits may miss recent advisories: a source has not been updated for days; see `pantera "
               "advisory sources`";
    if (covering && quiet == covering)
        return "audits may miss recent advisories: no source has published an advisory in the last 30 days; "
               "see `pantera advisory sources`";
    return NULL;
}

static bool families_include(const json_t *all, const json_t *some)
{
    for (size_t i = 0; i < json_array_size(some); i++)
        if (!json_has_text(all, json_string_value(json_array_get(some, i))))
            return false;
    return true;
}

json_t *advisory_sources_outdated(struct meta_reader *r, struct arena *a)
{
    json_t *outdated = json_in(a, json_array()), *followed_families = json_in(a, json_array()), *url;
    struct advisory_source *all;
    size_t i;

    const json_t *followed = advisory_sources_followed(r, a);
    json_array_foreach (followed, i, url) {
        struct advisory_source source = advisory_source_get(r, a, json_string_value(url));
        json_array_extend(followed_families, json_in(a, advisory_source_families(r, source.name)));
        if (*source.problem || !source.updated_ms)
            json_array_append_new(outdated, json_string(source.name));
    }
    unsigned count = advisory_sources(r, a, &all);
    for (i = 0; i < count; i++) {
        bool was_followed = all[i].tried_ms != 0;
        if (was_followed &&
            !families_include(followed_families, json_in(a, advisory_source_families(r, all[i].name))))
            json_array_append_new(outdated, json_string(all[i].name));
    }
    return outdated;
}
