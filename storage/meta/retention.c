/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/retention.c: which versions the rules of pantera/meta_retention.h delete, and when files were
 * downloaded. The job `retention` deletes them (src/jobs), with the code of their format. */
#include "pantera/meta_retention.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/clock.h"
#include "pantera/limits.h"
#include "pantera/meta_format.h"
#include "pantera/meta_repository.h"
#include "storage/meta/objects.h"
#include "storage/meta/ops.h"

enum { KEEP_DAYS = 400, UNUSED_DAYS_MOST = 366, SWEEP_ROWS = 500 };

/* --- rules --- */

static enum err duration_read(const json_t *rule, const char *key, int64_t most_ms, const char **ret_text,
                              int64_t *ret_ms, struct why *why)
{
    const json_t *value = json_object_get(rule, key);
    uint64_t ms = 0;

    if (!value)
        return OK;
    *ret_text = json_string_value(value);
    if (!*ret_text || !clock_parse_duration(*ret_text, &ms) || !ms || ms > (uint64_t)most_ms)
        return fail(why, ERR_BAD_REQUEST,
                    "'retention': %s must be a duration like \"30d\", of at most %d days", key,
                    (int)(most_ms / DAY_MS));
    *ret_ms = (int64_t)ms;
    return OK;
}

static enum err rule_read(const json_t *rule, struct retention_rule *ret, struct why *why)
{
    static const char *const keys[] = { "match", "older_than", "unused_for", "keep_versions" };
    const json_t *match = json_object_get(rule, "match"), *keep = json_object_get(rule, "keep_versions");
    size_t known = 0;
    enum err e;

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        known += json_object_get(rule, keys[i]) != NULL;
    if (!known || known != json_object_size(rule) || (known == 1 && match))
        return fail(why, ERR_BAD_REQUEST,
                    "'retention': a rule has older_than, unused_for or keep_versions, and perhaps match");
    ret->match = json_string_value(match);
    if (match && (!ret->match || !*ret->match || strlen(ret->match) > LIMIT_PATH))
        return fail(why, ERR_BAD_REQUEST, "'retention': match must be a pattern like \"*-SNAPSHOT/*\"");
    ret->keep_versions = json_integer_value(keep);
    if (keep && (ret->keep_versions < 1 || ret->keep_versions > INT32_MAX))
        return fail(why, ERR_BAD_REQUEST, "'retention': keep_versions must be a number from 1");
    e = duration_read(rule, "older_than", 36500 * DAY_MS, &ret->older_than, &ret->older_ms, why);
    return e ? e
             : duration_read(rule, "unused_for", UNUSED_DAYS_MOST * DAY_MS, &ret->unused_for, &ret->unused_ms,
                             why);
}

static enum err rules_read(const json_t *rules, struct retention *ret, struct why *why)
{
    const json_t *rule;
    enum err e = OK;
    size_t i;

    if (!json_is_array(rules) || json_array_size(rules) > RETENTION_RULES)
        return fail(why, ERR_BAD_REQUEST, "'retention' must be an array of at most %d rules",
                    RETENTION_RULES);
    json_array_foreach ((json_t *)rules, i, rule)
        if (!e)
            e = rule_read(rule, &ret->rules[ret->count++], why);
    return e;
}

enum err retention_check(const json_t *rules, struct why *why)
{
    struct retention ignored = { .count = 0 };

    return rules ? rules_read(rules, &ignored, why) : OK;
}

/* 0: downloads were never noted, so nothing counts as unused. */
static int64_t noted_since(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT value FROM counter WHERE name = 'download_since'");
    int64_t day = sql_row(q) ? sql_int(q, 0) : 0;

    sql_end(q);
    return day * DAY_MS;
}

static void config_free(void *config)
{
    json_decref(config);
}

const struct retention *retention_of(struct meta_reader *r, struct arena *a, const char *repo)
{
    struct retention *t = arena_alloc(a, sizeof *t);
    struct repository_row row;
    json_t *config, *rules;
    char *text;

    if (!reader_has(r, "retention") || repository_get(r, a, repo, &row) ||
        !(config = json_loads(row.config, 0, NULL)))
        return NULL;
    arena_on_release(a, config_free, config); /* the rules borrow its strings */
    rules = json_object_get(json_object_get(config, "repo"), "retention");
    if (json_array_size(rules) == 0 || rules_read(rules, t, NULL))
        return NULL;
    text = json_dumps(rules, JSON_COMPACT | JSON_SORT_KEYS);
    check(text != NULL);
    t->text = arena_strdup(a, text);
    free(text);
    t->repo_id = row.id;
    t->repo = row.name;
    t->type = row.type;
    t->noted_ms = noted_since(r);
    t->folder = type_is_proxy(row.type) ? "" : type_versions(row.type); /* what goes is fetched again */
    return t;
}

const char *retention_reason(struct arena *a, const struct retention_rule *rule)
{
    const char *text = "";

    if (rule->older_than)
        text = arena_printf(a, "older than %s", rule->older_than);
    if (rule->unused_for)
        text = arena_printf(a, "%s%snot downloaded for %s", text, *text ? ", " : "", rule->unused_for);
    if (rule->keep_versions)
        text = arena_printf(a, "%s%snot among the newest %lld", text, *text ? ", " : "",
                            (long long)rule->keep_versions);
    return text;
}

/* --- packages --- */

unsigned retention_packages(struct meta_reader *r, struct arena *a, const struct retention *t,
                            const char *after, unsigned limit, const char **ret)
{
    unsigned n = 0;

    for (; n < limit; n++) { /* one seek for each package, however many files it has */
        struct sql *q = sql_read(r, "SELECT min(name) FROM artifact WHERE repo_id = ? AND name > ? "
                                    "AND doc IS NOT NULL");
        sql_bind(q, "is", t->repo_id, after);
        ret[n] = sql_row(q) ? sql_str(q, 0, a) : NULL;
        sql_end(q);
        if (!ret[n])
            break;
        after = ret[n];
    }
    return n;
}

struct names {
    struct arena *arena;
    const char **list;
    unsigned count;
};

static void names_take(struct names *n, struct sql *q)
{
    while (sql_row(q)) {
        const char *name = sql_str(q, 0, NULL);
        if (n->count && strcmp(n->list[n->count - 1], name) == 0)
            continue;
        n->list = arena_grow(n->arena, n->list, n->count, sizeof *n->list);
        n->list[n->count++] = arena_strdup(n->arena, name);
    }
    sql_end(q);
}

/* Packages with files that were changed in this time. */
static void names_changed(struct names *n, struct meta_reader *r, int64_t repo_id, int64_t from, int64_t to)
{
    struct sql *q = sql_read(r, "SELECT name FROM artifact WHERE repo_id = ? AND modified_ms >= ? "
                                "AND modified_ms <= ? AND doc IS NOT NULL");

    sql_bind(q, "iii", repo_id, from, to);
    names_take(n, q);
}

static void names_downloaded(struct names *n, struct meta_reader *r, int64_t repo_id, int64_t from,
                             int64_t to)
{
    struct sql *q = sql_read(r, "SELECT a.name FROM download d CROSS JOIN artifact a "
                                "ON a.repo_id = d.repo_id AND a.path = d.path AND a.doc IS NOT NULL "
                                "WHERE d.day >= ? AND d.day <= ? AND d.repo_id = ?");

    sql_bind(q, "iii", from / DAY_MS, to / DAY_MS, repo_id);
    names_take(n, q);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* A file's last change and last download pass the limit of a rule once. A version can also become one too
 * many when a newer one is published. */
const char **retention_changed(struct meta_reader *r, struct arena *a, const struct retention *t,
                               int64_t since_ms, int64_t now_ms, unsigned *ret_count)
{
    struct names n = { .arena = a };
    int64_t from = since_ms - DAY_MS; /* dates are those of the leader's clock, which can be ahead */
    unsigned unique = 0;

    for (unsigned i = 0; i < t->count; i++) {
        const struct retention_rule *rule = &t->rules[i];
        if (rule->keep_versions)
            names_changed(&n, r, t->repo_id, from, INT64_MAX);
        if (rule->older_ms)
            names_changed(&n, r, t->repo_id, from - rule->older_ms, now_ms - rule->older_ms);
        if (rule->unused_ms) {
            names_changed(&n, r, t->repo_id, from - rule->unused_ms, now_ms - rule->unused_ms);
            names_downloaded(&n, r, t->repo_id, from - rule->unused_ms, now_ms - rule->unused_ms);
        }
    }
    if (n.count)
        qsort(n.list, n.count, sizeof *n.list, by_name);
    for (unsigned i = 0; i < n.count; i++)
        if (!unique || strcmp(n.list[unique - 1], n.list[i]) != 0)
            n.list[unique++] = n.list[i];
    *ret_count = unique;
    return n.list;
}

/* --- versions --- */

/* The folder above a version tells packages of the same name apart: "a/tool/1.0/tool-1.0.bin" and
 * "b/tool/1.0/tool-1.0.bin". */
#define FOLDER "iif(a.version = '', a.path, substr(a.path, 1, instr(a.path, '/' || a.version || '/')))"
#define FILES "a.repo_id = ?1 AND a.name = ?2 AND a.doc IS NOT NULL AND instr(a.path, ?3) > 0"

/* The last day on which somebody has downloaded the file `a`. A tag is a second name of a file, which clients
 * then fetch by its own name. */
#define LAST_DAY                                                                                             \
    "max(ifnull((SELECT day FROM download WHERE repo_id = a.repo_id AND path = a.path), 0), "                \
    "ifnull((SELECT max(d.day) FROM artifact b JOIN download d ON d.repo_id = b.repo_id AND d.path = "       \
    "b.path "                                                                                                \
    "WHERE ?3 <> '' AND b.blob_id = a.blob_id AND b.repo_id = a.repo_id AND b.name = a.name), 0))"

/* `newer`: how many versions of the package are newer. */
static bool fits(const struct retention_rule *rule, const struct retention_victim *v, int64_t newer,
                 int64_t since_ms, int64_t now_ms)
{
    int64_t used = v->downloaded_ms + DAY_MS; /* the end of that day */

    used = used > since_ms ? used : since_ms;
    used = used > v->changed_ms ? used : v->changed_ms;
    return (!rule->match || fnmatch(rule->match, v->path, 0) == 0) && newer >= rule->keep_versions &&
           (!rule->older_ms || v->changed_ms < now_ms - rule->older_ms) &&
           (!rule->unused_ms || (since_ms && used < now_ms - rule->unused_ms));
}

bool retention_ripe(const struct retention *t, const char *path, int64_t changed_ms, int64_t downloaded_ms,
                    int64_t now_ms)
{
    struct retention_victim v = { .path = path, .changed_ms = changed_ms, .downloaded_ms = downloaded_ms };
    bool ripe = false;

    for (unsigned i = 0; i < t->count; i++)
        ripe = ripe || fits(&t->rules[i], &v, INT64_MAX, t->noted_ms, now_ms);
    return ripe && changed_ms < now_ms - DAY_MS && downloaded_ms + DAY_MS < now_ms;
}

struct retention_victim *retention_judge(struct meta_reader *r, struct arena *a, const struct retention *t,
                                         const char *package, int64_t now_ms, unsigned *ret_count)
{
    struct retention_victim *list = NULL;
    /* A version has two dates: an import keeps that of the first publication, and a tag that moves changes
     * late. Only a version that is old by both has newer ones. */
    struct sql *q = sql_read(
        r, "WITH file AS (SELECT " FOLDER " AS folder, a.version, a.path, a.size, a.created_ms, "
           "a.modified_ms, " LAST_DAY " AS day FROM artifact a WHERE " FILES ") "
           "SELECT folder, version, min(path), count(*), sum(size), max(modified_ms), max(day), "
           "min(row_number() OVER (PARTITION BY folder ORDER BY max(created_ms) DESC, version DESC), "
           "row_number() OVER (PARTITION BY folder ORDER BY max(modified_ms) DESC, version DESC)) - 1 "
           "FROM file GROUP BY folder, version");

    *ret_count = 0;
    sql_bind(q, "iss", t->repo_id, package, t->folder);
    while (now_ms && sql_row(q)) {
        struct retention_victim v = { .package = package,
                                      .path = sql_str(q, 2, NULL),
                                      .files = sql_int(q, 3),
                                      .bytes = sql_int(q, 4),
                                      .changed_ms = sql_int(q, 5),
                                      .downloaded_ms = sql_int(q, 6) * DAY_MS };
        for (unsigned i = 0; i < t->count && !v.rule; i++)
            if (fits(&t->rules[i], &v, sql_int(q, 7), t->noted_ms, now_ms))
                v.rule = &t->rules[i];
        if (!v.rule)
            continue;
        v.folder = sql_str(q, 0, a);
        v.version = sql_str(q, 1, a);
        v.path = sql_str(q, 2, a);
        list = arena_grow(a, list, *ret_count, sizeof *list);
        list[(*ret_count)++] = v;
    }
    sql_end(q);
    return list;
}

const char **retention_files(struct meta_reader *r, struct arena *a, const struct retention *t,
                             const struct retention_victim *v, unsigned *ret_count)
{
    const char **list = NULL;
    bool changed = false;
    struct sql *q = sql_read(r, "SELECT a.path, a.modified_ms FROM artifact a WHERE " FILES
                                " AND a.version = ?4 AND " FOLDER " = ?5 ORDER BY a.doc");

    *ret_count = 0;
    sql_bind(q, "issss", t->repo_id, v->package, t->folder, v->version, v->folder);
    while (sql_row(q)) {
        list = arena_grow(a, list, *ret_count, sizeof *list);
        list[(*ret_count)++] = sql_str(q, 0, a);
        changed = changed || sql_int(q, 1) > v->changed_ms;
    }
    sql_end(q);
    if (changed)
        *ret_count = 0;
    return list;
}

/* --- runs --- */

/* As long as downloads are noted for less than a rule's `unused_for`, nothing counts as unused. At the end of
 * this time any package can. */
static bool notes_came_of_age(const struct retention *t, int64_t since_ms, int64_t now_ms)
{
    bool came = false;

    for (unsigned i = 0; i < t->count; i++) {
        int64_t end = t->noted_ms + t->rules[i].unused_ms;
        came = came || (t->noted_ms && t->rules[i].unused_ms && end >= since_ms && end < now_ms);
    }
    return came;
}

int64_t retention_done(struct meta_reader *r, const struct retention *t, int64_t now_ms)
{
    struct sql *q = sql_read(r, "SELECT done_ms FROM retention WHERE repo_id = ? AND rules = ?");
    int64_t done;

    sql_bind(q, "is", t->repo_id, t->text);
    done = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return notes_came_of_age(t, done, now_ms) ? 0 : done;
}

bool retention_wanted(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM repository "
                                "WHERE json_array_length(config, '$.repo.retention') > 0 LIMIT 1");
    bool wanted = sql_row(q);

    sql_end(q);
    return wanted;
}

/* --- operations --- */

enum err op_retention_done(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *rules = arg_text(args, "rules");
    enum err e = schema_require(t, "retention", why);

    if (e)
        return e;
    if (!rules)
        return fail(why, ERR_BAD_REQUEST, "retention.done: bad arguments");
    return sql_do(t,
                  "INSERT INTO retention (repo_id, rules, done_ms) SELECT id, ?2, ?3 FROM repository "
                  "WHERE id = ?1 ON CONFLICT (repo_id) DO UPDATE SET rules = ?2, done_ms = ?3",
                  "isi", arg_int(args, "repo_id", 0), rules, arg_int(args, "done_ms", 0));
}

void retention_drop(struct txn *t, int64_t repo_id)
{
    if (!schema_require(t, "retention", NULL))
        check(!sql_do(t, "DELETE FROM retention WHERE repo_id = ?", "i", repo_id));
}

enum err op_download_note(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *files = json_object_get(args, "files"), *file;
    int64_t day = arg_int(args, "day", 0);
    enum err e = schema_require(t, "retention", why);
    size_t i;

    if (e)
        return e;
    if (day < 1 || day > txn_now(t) / DAY_MS + 1 || json_array_size(files) > DOWNLOAD_NOTES)
        return fail(why, ERR_BAD_REQUEST, "download.note: bad arguments");
    check(!sql_do(t, "INSERT OR IGNORE INTO counter (name, value) VALUES ('download_since', ?)", "i", day));
    json_array_foreach ((json_t *)files, i, file) {
        const char *path = json_string_value(json_array_get(file, 1));
        int64_t count = json_array_size(file) > 2 ? json_integer_value(json_array_get(file, 2)) : 1;
        if (path && sql_do(t,
                           "INSERT INTO download (repo_id, path, day, count) VALUES (?1, ?2, ?3, ?4) "
                           "ON CONFLICT DO UPDATE SET day = max(day, ?3), count = count + ?4",
                           "isii", json_integer_value(json_array_get(file, 0)), path, day, count))
            return schema_too_old(why);
    }
    return sql_do(t,
                  "DELETE FROM download WHERE (repo_id, path) IN "
                  "(SELECT repo_id, path FROM download WHERE day < ? LIMIT ?)",
                  "ii", txn_settled(t) / DAY_MS - KEEP_DAYS, (int64_t)SWEEP_ROWS);
}
