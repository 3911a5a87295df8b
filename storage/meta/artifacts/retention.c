/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of pantera/meta/artifacts/retention.h, the packages that a run must look at, and
 * when files were downloaded. retention_files.c reads the files of a package. */
#include "pantera/meta/artifacts/retention.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/read_only.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/ops.h"
#include "storage/meta/repositories/spelled_out.h"

enum { KEEP_DAYS = 400, UNUSED_DAYS_MOST = 366 };
/* Raise it when the same rules begin to delete more, so that the next run looks at all packages again. */
enum { RULES_MEANING = 2 };

/* --- rules --- */

static bool is_pattern(const json_t *value)
{
    return json_string_length(value) > 0 && json_string_length(value) <= LIMIT_PATH;
}

static enum err patterns_check(const json_t *list, const char *key, size_t least, const char *example,
                               struct why *why)
{
    enum { PATTERNS_MAX = 100 };
    bool is_valid =
        json_is_array(list) && json_array_size(list) >= least && json_array_size(list) <= PATTERNS_MAX;

    for (size_t i = 0; is_valid && i < json_array_size(list); i++)
        is_valid = is_pattern(json_array_get(list, i));
    if (is_valid)
        return OK;
    return fail_input(why, key, "%s must be a list of %zu to %d patterns, like %s", key, least, PATTERNS_MAX,
                      example);
}

/* An empty list of packages or versions could mean all or none, so it is rejected. */
static enum err packages_check(const char *key, const json_t *list, struct why *why)
{
    return patterns_check(list, key, 1, "[\"com.acme:*\"]", why);
}

static enum err versions_check(const char *key, const json_t *list, struct why *why)
{
    return patterns_check(list, key, 1, "[\"*-SNAPSHOT\"]", why);
}

static enum err except_check(const char *key, const json_t *list, struct why *why)
{
    return patterns_check(list, key, 0, "[\"v*\", \"stable\"]", why);
}

static enum err match_check(const char *key, const json_t *match, struct why *why)
{
    return is_pattern(match) ? OK : fail_input(why, key, "match must be a pattern like \"*-SNAPSHOT/*\"");
}

/* Without a wildcard at its end, the pattern would make one version of what its author meant to thin out. */
static enum err folders_check(const char *key, const json_t *folders, struct why *why)
{
    const char *pattern = json_string_value(folders);

    if (is_pattern(folders) && *pattern != '/' && strpbrk(path_file_name(pattern), "*?["))
        return OK;
    return fail_input(why, key,
                      "folders must be a pattern like \"nightly/*\", with a wildcard in its last part and no "
                      "slash at either end");
}

#define IN_RULE(member) .place = FIELD_PLACE(struct retention_rule, member)
static const struct field rule_keys[] = {
    { "match", FIELD_TEXT, IN_RULE(match), .check = match_check },
    { "older_than", FIELD_DURATION, IN_RULE(older_ms), .least = 1, .most = 36500 * DAY_MS },
    { "unused_for", FIELD_DURATION, IN_RULE(unused_ms), .least = 1, .most = UNUSED_DAYS_MOST * DAY_MS },
    { "keep_versions", FIELD_NUMBER, IN_RULE(keep_versions), .least = 1, .most = INT32_MAX },
    { "prerelease", FIELD_SWITCH },
    { "except", FIELD_ANY, IN_RULE(except), .check = except_check },
    { "packages", FIELD_LIST, IN_RULE(packages), .check = packages_check },
    { "versions", FIELD_LIST, IN_RULE(versions), .check = versions_check },
    { "protect", FIELD_SWITCH, IN_RULE(protects) },
    { "untagged", FIELD_SWITCH },
    { "folders", FIELD_TEXT, IN_RULE(folders), .check = folders_check },
    { "include_imported", FIELD_SWITCH, IN_RULE(includes_imported) },
    { "match_on", FIELD_WORD, .words = "tags paths" },
    { "package_paths", FIELD_SWITCH },
    { 0 },
};
static const struct fields rule_table = { rule_keys };

void retention_understand(struct arena *a, json_t *rules)
{
    json_t *rule;
    size_t i;

    json_array_foreach (rules, i, rule) {
        for (const struct field *key = rule_keys; key->name; key++)
            if (key->type == FIELD_LIST && json_string_at(rule, key->name)) /* a list of one */
                json_object_set_new(rule, key->name, json_pack("[s]", json_string_at(rule, key->name)));
        fields_understand(a, &rule_table, rule);
    }
}

static enum err combination_check(const json_t *rule, struct why *why)
{
    static const struct {
        const char *key, *excluded[7];
    } conflicts[] = {
        { "protect",
          { "older_than", "unused_for", "keep_versions", "folders", "untagged", "include_imported" } },
        { "folders", { "packages", "versions", "match", "prerelease", "untagged" } },
        { "untagged", { "prerelease" } },
    };

    for (size_t i = 0; i < sizeof conflicts / sizeof *conflicts; i++) {
        const json_t *value = json_object_get(rule, conflicts[i].key);
        if (!value || json_is_false(value))
            continue;
        for (const char *const *other = conflicts[i].excluded; *other; other++)
            if (json_object_get(rule, *other))
                return fail_input(why, *other, "%s cannot be combined with %s; remove one of them",
                                  conflicts[i].key, *other);
    }
    return OK;
}

static enum match_subject match_subject_of(const json_t *rule, const char *type)
{
    const char *subject = json_string_at(rule, "match_on"), *pattern = json_string_at(rule, "match");

    if (!pattern)
        return MATCH_PATHS;
    if (subject)
        return strcmp(subject, "tags") == 0 ? MATCH_TAGS : MATCH_PATHS;
    return type && type_has_parts(type) && glob_is_for_tags(pattern) ? MATCH_UNCLEAR : MATCH_PATHS;
}

/* A key that is absent always has the meaning that deletes less. */
static enum err rule_read(const json_t *rule, struct retention_rule *ret, struct why *why)
{
    const json_t *prerelease = json_object_get(rule, "prerelease"),
                 *untagged = json_object_get(rule, "untagged"),
                 *package_paths = json_object_get(rule, "package_paths");
    enum err e = fields_check(&rule_table, rule, why);

    if (e && fields_find(&rule_table, why->culprit))
        return e;
    fields_fill(rule_keys, rule, ret);
    if (e || !(ret->keep_versions || ret->older_ms || ret->unused_ms || ret->protects))
        return fail(why, ERR_BAD_REQUEST,
                    "a rule requires older_than, unused_for or keep_versions, unless it has protect. The "
                    "only other keys allowed are packages, versions, match, folders, untagged, except, "
                    "prerelease, include_imported, match_on and package_paths");
    ret->older_than = json_string_at(rule, "older_than");
    ret->unused_for = json_string_at(rule, "unused_for");
    ret->match_on = match_subject_of(rule, ret->type);
    ret->matches_package_paths = package_paths ? json_is_true(package_paths) : ret->protects;
    if (prerelease)
        ret->maturity = json_is_true(prerelease) ? MATURITY_PRERELEASE : MATURITY_RELEASE;
    if (untagged)
        ret->tagging = json_is_true(untagged) ? TAGGING_UNTAGGED : TAGGING_TAGGED;
    return combination_check(rule, why);
}

static enum err rules_read(const json_t *rules, struct retention *ret, struct why *why)
{
    const json_t *rule;
    struct why cause;
    enum err e = OK;
    size_t i;

    if (!json_is_array(rules) || json_array_size(rules) > RETENTION_RULES)
        return fail_input(why, "retention", "'retention' must be an array of at most %d rules",
                          RETENTION_RULES);
    json_array_foreach ((json_t *)rules, i, rule)
        if (!e && (e = rule_read(rule, &ret->rules[ret->count++], &cause)))
            fail_input(why, CULPRIT("retention[%zu].%s", i, cause.culprit), "'retention', rule %zu: %s",
                       i + 1, cause.text);
    return e;
}

/* Earlier releases accepted rules that are refused today, such as one with "6M". Such a rule could delete
 * what its author wanted to keep, so it waits until somebody corrects it. */
void retention_rules_load(struct arena *a, const json_t *rules, struct retention *ret)
{
    struct why cause;

    for (size_t i = 0; i < json_array_size(rules) && i < RETENTION_RULES; i++) {
        struct retention_rule rule = { .number = (unsigned)i + 1, .type = ret->type };
        if (rule_read(json_array_get(rules, i), &rule, &cause) == OK)
            ret->rules[ret->count++] = rule;
        else
            ret->warnings[ret->warning_count++] =
                arena_printf(a, "rule %zu of repository '%s' is suspended: %s", i + 1, ret->repo, cause.text);
    }
}

enum err retention_check(const json_t *rules, struct why *why)
{
    struct retention ignored = { .count = 0 };

    return rules ? rules_read(rules, &ignored, why) : OK;
}

/* The time from which all downloads are known, or 0. The first releases left some out, and
 * 'download_partial_days' says for how long. */
static int64_t noted_since(struct meta_reader *r)
{
    return DAY_MS * sql_number(r, "SELECT s.value + p.value FROM counter s, counter p "
                                  "WHERE s.name = 'download_since' AND p.name = 'download_partial_days'");
}

const struct retention *retention_of(struct meta_reader *r, struct arena *a, const char *repo)
{
    return retention_with(r, a, repo, NULL);
}

const struct retention *retention_with(struct meta_reader *r, struct arena *a, const char *repo,
                                       json_t *draft)
{
    struct retention *t = arena_alloc(a, sizeof *t);
    struct repository_row row;
    json_t *config, *rules;
    char *text;

    if (repository_get(r, a, repo, &row) ||
        !(config = json_loads(repository_config_in_effect(r, a, &row), 0, NULL)))
        return NULL;
    arena_on_release(a, json_release, config); /* the rules borrow its strings */
    t->repo_id = row.id;
    t->type = row.type;
    rules = draft ? spelled_out_draft(r, a, t, draft)
                  : json_object_get(json_object_get(config, "repo"), "retention");
    if (json_array_size(rules) == 0)
        return NULL;
    text = json_dumps(rules, JSON_COMPACT | JSON_SORT_KEYS);
    check(text != NULL);
    t->settings = repo_settings_of(a, config);
    t->text = arena_printf(a, "%d %s", RULES_MEANING, text);
    free(text);
    t->given = rules;
    t->keeping = t;
    t->repo = row.name;
    t->key_condition = spelled_out_key_condition(r);
    retention_rules_load(a, rules, t);
    t->noted_ms = noted_since(r);
    t->folder = type_is_proxy(row.type) ? "" : type_versions(row.type); /* what goes is fetched again */
    return t;
}

const struct retention *retention_without_rules(struct meta_reader *r, struct arena *a, const char *repo)
{
    struct repository_row row;

    if (repository_get(r, a, repo, &row) != OK || !type_has_parts(row.type))
        return NULL;
    struct retention *t = arena_alloc(a, sizeof *t);
    t->repo_id = row.id;
    t->repo = row.name;
    t->type = row.type;
    t->folder = type_versions(row.type);
    t->keeping = retention_of(r, a, repo);
    return t;
}

bool retention_deletes_orphans(struct meta_reader *r)
{
    return !sql_exists(r, "SELECT 1 FROM setting WHERE name = 'retention' "
                          "AND NOT value ->> '$.delete_orphaned_layers'");
}

const struct retention *retention_in_effect(struct meta_reader *r, struct arena *a, const char *repo)
{
    const struct retention *rules = retention_of(r, a, repo);

    return rules ? rules : retention_without_rules(r, a, repo);
}

/* --- packages --- */

unsigned retention_packages(struct meta_reader *r, struct arena *a, const struct retention *t,
                            const char *after, unsigned limit, const char **ret)
{
    unsigned n = 0;

    if (*t->folder)
        return retention_part_owners(r, a, t, "", after, limit, ret);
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

/* Packages with imported files that have reached this age since `from`, or have arrived with it. Their
 * original dates have no index, but a file never arrives before its date. */
static void names_imported(struct names *n, struct meta_reader *r, int64_t repo_id, int64_t from, int64_t to,
                           int64_t age_ms)
{
    names_take(n, sql_query(r,
                            "SELECT name FROM artifact WHERE repo_id = ?1 AND modified_ms >= ?2 - ?4 "
                            "AND doc IS NOT NULL AND max(origin_ms + ?4, modified_ms) >= ?2 "
                            "AND origin_ms + ?4 <= ?3",
                            repo_id, from, to, age_ms));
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
        if (rule->older_ms && rule->includes_imported)
            names_imported(&n, r, t->repo_id, from, now_ms, rule->older_ms);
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
    if (notes_came_of_age(t, done, now_ms))
        return 0;
    for (unsigned i = 0; i < t->count; i++)
        if (t->rules[i].folders) /* A new folder displaces the files of other packages. */
            return 0;
    /* A part becomes free when others are deleted, and no date tells that. */
    return *t->folder ? 0 : done;
}

bool retention_wanted(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM repository "
                                "WHERE json_array_length(config, '$.repo.retention') > 0 LIMIT 1");
    bool wanted = sql_row(q);

    sql_end(q);
    return wanted;
}

int64_t retention_waits_until(struct meta_reader *r, int64_t repo_id)
{
    if (spelled_out_wait_is_pending(r, repo_id))
        return clock_wall_ms() + DAY_MS;
    struct sql *q = sql_read(r, "SELECT done_ms FROM retention WHERE repo_id = ? AND rules = ''");

    sql_bind(q, "i", repo_id);
    int64_t until_ms = sql_row(q) ? sql_int(q, 0) + DAY_MS : 0;
    sql_end(q);
    /* The settled time runs at most twice as fast as the real one, so two days of it are a day or more. */
    q = sql_read(r, "SELECT changed_settled_ms FROM retention WHERE repo_id = ?");
    sql_bind(q, "i", repo_id);
    int64_t changed_ms = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return changed_ms && time_settled(r) >= changed_ms + 2 * DAY_MS ? 0 : until_ms;
}

int64_t retention_next_run(struct meta_reader *r, struct arena *a, const char *repo, int64_t wall_ms)
{
    const struct retention *t = retention_in_effect(r, a, repo);
    struct why ignored;

    if (!t || (t->text && !t->count) || deletions_held(r) || read_only_check(r, t->repo_id, &ignored) != OK)
        return 0;
    int64_t next_ms = job_latest(r, "retention") + DAY_MS, until_ms = retention_waits_until(r, t->repo_id);
    if (next_ms < wall_ms)
        next_ms = wall_ms;
    while (next_ms < until_ms)
        next_ms += DAY_MS;
    return next_ms;
}

/* --- operations --- */

/* A row without rules says that no run has applied the present ones. Its done_ms is the time of the
 * change. */
static void wait_begin(struct txn *t, int64_t repo_id)
{
    check(
        sql_run(t,
                "INSERT INTO retention (repo_id, rules, done_ms, changed_settled_ms) VALUES (?1, '', ?2, ?3) "
                "ON CONFLICT (repo_id) DO UPDATE SET rules = '', done_ms = ?2, changed_settled_ms = ?3",
                repo_id, txn_date(t), txn_settled(t)) == OK);
}

void retention_note_change(struct txn *t, int64_t repo_id, const json_t *old, const json_t *config)
{
    const json_t *rules = json_get_nested(config, "repo.retention");
    const json_t *old_rules = json_get_nested(old, "repo.retention");

    if (!json_array_size(rules) || json_equal(rules, old_rules))
        return;
    wait_begin(t, repo_id);
    spelled_out_note_rules(t, repo_id, old_rules, rules);
}

void retention_note_restore(struct txn *t, int64_t repo_id, const json_t *config)
{
    if (sql_exists(t, "SELECT 1 FROM retention WHERE repo_id = ?", repo_id))
        wait_begin(t, repo_id);
    else
        retention_note_change(t, repo_id, NULL, config);
}

enum err op_retention_done(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *rules = arg_text(args, "rules");
    int64_t repo_id = arg_int(args, "repo_id", 0);

    if (!rules)
        return fail(why, ERR_BAD_REQUEST, "retention.done: bad arguments");
    const char *repo = repository_name_of(txn_reader(t), txn_arena(t), repo_id);
    const struct retention *present = repo ? retention_of(txn_reader(t), txn_arena(t), repo) : NULL;
    /* A run of earlier rules must not end the waiting time of the present ones. */
    if (!present || strcmp(present->text, rules) != 0)
        return OK;
    return sql_run(t,
                   "INSERT INTO retention (repo_id, rules, done_ms) VALUES (?1, ?2, ?3) "
                   "ON CONFLICT (repo_id) DO UPDATE SET rules = ?2, done_ms = ?3",
                   repo_id, rules, arg_int(args, "done_ms", 0));
}

void retention_drop(struct txn *t, int64_t repo_id)
{
    check(!sql_do(t, "DELETE FROM retention WHERE repo_id = ?", "i", repo_id));
}

int64_t download_day(struct meta_reader *r, int64_t repo_id, const char *path)
{
    struct sql *q = sql_read(r, "SELECT day FROM download WHERE repo_id = ? AND path = ?");

    sql_bind(q, "is", repo_id, path);
    int64_t day = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return day;
}

int64_t download_last_ms(struct meta_reader *r, int64_t repo_id, const char *path)
{
    int64_t day_ms = download_day(r, repo_id, path) * DAY_MS;

    if (day_ms == 0)
        return day_ms;
    struct sql *q = sql_read(r, "SELECT used_ms FROM download WHERE repo_id = ? AND path = ?");
    sql_bind(q, "is", repo_id, path);
    int64_t used_ms = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return used_ms > day_ms ? used_ms : day_ms;
}

enum err op_download_note(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *files = json_object_get(args, "files"), *file;
    int64_t date_ms = txn_date(t), day = date_ms / DAY_MS; /* the reporter's clock could be wrong */
    size_t i;

    if (json_array_size(files) > DOWNLOAD_NOTES)
        return fail(why, ERR_BAD_REQUEST, "download.note: bad arguments");
    check(!sql_do(t, "INSERT OR IGNORE INTO counter (name, value) VALUES ('download_since', ?)", "i", day));
    check(sql_do(t,
                 "INSERT OR IGNORE INTO counter (name, value) SELECT 'download_partial_days', "
                 "max(? - value, 0) FROM counter WHERE name = 'download_since'",
                 "i", day) == OK);
    json_array_foreach ((json_t *)files, i, file) {
        const char *path = json_string_value(json_array_get(file, 1));
        int64_t count = json_array_size(file) > 2 ? json_integer_value(json_array_get(file, 2)) : 1;
        if (path)
            check(!sql_do(
                t,
                "INSERT INTO download (repo_id, path, day, count, used_ms) VALUES (?1, ?2, ?3, ?4, ?5) "
                "ON CONFLICT DO UPDATE SET day = max(day, ?3), count = count + ?4, used_ms = ?5",
                "isiii", json_integer_value(json_array_get(file, 0)), path, day, count, date_ms));
    }
    sql_repeat(
        t, "DELETE FROM download WHERE (repo_id, path) = (SELECT repo_id, path FROM download WHERE day < ?)",
        "i", txn_settled(t) / DAY_MS - KEEP_DAYS);
    return OK;
}
