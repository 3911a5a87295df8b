/* SPDX-License-Identifier: Apache-2.0 */
/* Warns about retention rules that will not do what they seem to say, by trying each pattern on the stored
 * files. A pattern can be meant for files that come later, so these are not errors.
 *
 * The search collects two kinds of answers. A *probe* is one pattern on its own: does it match anything? A
 * *selection* is about a whole rule: what do its patterns select together?
 *
 *     retention_advise → packages_try, files_try → row_try → facts_try, and in the end rule_report
 *
 * The search ends when all patterns have matched, or when its budget is spent. It first tries one file of
 * each package, so that a large package does not hide the others. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/repositories/spelled_out.h"
#include "storage/meta/sql.h"

enum { SEARCH_BUDGET = 300000 }; /* files read, plus patterns tried */
enum { IMPORT_SAMPLE = 20000 };  /* files among which it looks for an imported one */

enum probe_kind { PROBE_PACKAGES, PROBE_VERSIONS, PROBE_MATCH, PROBE_FOLDERS, PROBE_EXCEPT, PROBE_KINDS };
static const char *const probe_keys[PROBE_KINDS] = { "packages", "versions", "match", "folders", "except" };

struct probe { /* one pattern */
    enum probe_kind kind;
    const char *pattern;
    const struct retention_rule *rule;
    struct retention_rule alone; /* a rule with nothing but this pattern */
    bool has_matched;
};

struct selection { /* what one rule selects, with all of its patterns together */
    bool has_file, has_version;
    const char *unmatched_path;   /* a file that `match` leaves out of a selected version */
    const char *unversioned_path; /* a file that is protected only because it has no version */
};

struct search {
    struct meta_reader *reader;
    struct arena *arena;
    struct retention rules;
    struct probe *probes;
    unsigned probe_count;
    struct selection selections[RETENTION_RULES];
    const char *examples[PROBE_KINDS]; /* what each key is compared with; NULL: nothing was found */
    int64_t budget;
    bool has_files, has_imported_files;
    bool is_answered; /* Further files cannot change any probe or selection. */
    json_t *warnings;
};

static void warn(struct search *s, const struct retention_rule *rule, const char *text)
{
    json_array_append_new(s->warnings, json_sprintf("retention rule %u: %s", rule->number, text));
}

static void probe_add(struct search *s, const struct retention_rule *rule, enum probe_kind kind,
                      const char *pattern)
{
    const json_t *list = json_in(s->arena, json_pack("[s]", pattern));
    struct retention_rule alone = { .type = rule->type,
                                    .matches_package_paths = rule->matches_package_paths };

    if (kind == PROBE_PACKAGES)
        alone.packages = list;
    else if (kind == PROBE_VERSIONS)
        alone.versions = list;
    else if (kind == PROBE_EXCEPT)
        alone.except = list;
    else if (kind == PROBE_FOLDERS)
        alone.folders = pattern;
    else
        alone.match = pattern;
    if (alone.match)
        alone.match_on = rule->match_on;
    s->probes = arena_grow(s->arena, s->probes, s->probe_count, sizeof *s->probes);
    s->probes[s->probe_count++] = (struct probe){ kind, pattern, rule, alone, false };
}

static void probes_add(struct search *s, const struct retention_rule *rule, const json_t *given)
{
    const char *pattern;

    for (enum probe_kind kind = 0; kind < PROBE_KINDS; kind++)
        for (size_t i = 0; (pattern = retention_pattern_at(json_object_get(given, probe_keys[kind]), i)); i++)
            probe_add(s, rule, kind, pattern);
}

/* --- trying one file --- */

/* Leaving versions to a rule that names them is deliberate. A rule for everything more likely overlooks
 * them. */
static void exception_check(struct search *s, const struct probe *probe, const struct retention_facts *f)
{
    const struct retention *t = &s->rules;

    if (probe->rule->protects || retention_protector(t, f))
        return;
    for (const struct retention_rule *other = t->rules; other < t->rules + t->count; other++) {
        bool is_specific = other->packages || other->versions || other->match || other->folders ||
                           other->maturity != MATURITY_NONE;
        if (is_specific || f->is_untagged || !retention_rule_matches(other, f))
            continue;
        warn(s, probe->rule,
             arena_printf(s->arena,
                          "the exception \"%s\" applies only to this rule, so rule %u can still delete what "
                          "it matches. To prevent that, add a rule with \"protect\": true",
                          probe->pattern, other->number));
        return;
    }
}

static void probe_try(struct search *s, struct probe *probe, const struct retention_facts *f)
{
    if (probe->alone.match_on == MATCH_UNCLEAR) { /* rule_report has a warning of its own for this. */
        probe->has_matched = retention_may_be_in_scope(&probe->alone, f);
    } else if (probe->kind != PROBE_EXCEPT) {
        probe->has_matched = retention_is_in_scope(&probe->alone, f);
    } else if (retention_is_excepted(&probe->alone, f)) {
        probe->has_matched = true;
        exception_check(s, probe, f);
    }
}

static void examples_note(struct search *s, const struct retention_facts *f)
{
    struct arena *a = s->arena;
    bool has_version = f->version_count > 0;

    if (f->is_untagged || s->examples[has_version ? PROBE_VERSIONS : PROBE_PACKAGES])
        return;
    const char *title = arena_strdup(a, package_title(a, s->rules.type, f->package, f->path));
    const char *path = arena_strdup(a, f->path);
    s->examples[PROBE_PACKAGES] = title;
    s->examples[PROBE_MATCH] = s->examples[PROBE_FOLDERS] = s->examples[PROBE_EXCEPT] = path;
    if (!has_version)
        return;
    s->examples[PROBE_VERSIONS] = arena_strdup(a, f->versions[0]);
    s->examples[PROBE_EXCEPT] = arena_printf(a, "%s:%s", title, f->versions[0]);
    if (type_has_parts(s->rules.type))
        s->examples[PROBE_MATCH] = s->examples[PROBE_EXCEPT];
}

/* Hosted images also count the builds of a tag, which have no version. */
static bool needs_versions(const struct retention_rule *rule)
{
    return rule->keep_versions && !rule->folders && !type_has_parts(rule->type);
}

/* A file that `match` leaves out of one of the package's selected versions, or NULL. */
static const char *unmatched_path_find(struct search *s, const struct retention_rule *rule,
                                       const char *package)
{
    const char *path = NULL;
    struct arena a;
    unsigned count;

    arena_init(&a);
    const struct retention_file *files = retention_files(s->reader, &a, &s->rules, package, &count);
    const struct retention_file **own =
        (const struct retention_file **)arena_alloc(&a, (count + 1) * sizeof(struct retention_file *));
    s->budget -= count;
    for (unsigned next = 0; !path && next < count;) {
        const struct retention_file *first = &files[next];
        struct retention_facts version = retention_file_facts(&a, rule->type, first);
        while (next < count && strcmp(files[next].version, first->version) == 0 &&
               strcmp(files[next].folder, first->folder) == 0) {
            if (strcmp(files[next].path, version.path) < 0)
                version.path = files[next].path;
            own[version.own_count++] = &files[next++];
        }
        version.files = own;
        version.file_count = version.own_count;
        if (retention_is_in_scope(rule, &version))
            path = arena_strdup_or_null(s->arena, retention_unmatched_file(rule, &version));
    }
    arena_release(&a);
    return path;
}

/* Generic files and cached layers rarely have a version, so such a rule can protect the whole repository. */
static bool may_protect_everything(const struct retention_rule *rule)
{
    bool caches_layers = type_is_proxy(rule->type) && type_has_images(rule->type);

    return rule->protects && rule->maturity != MATURITY_NONE && !rule->match && !rule->packages &&
           !rule->versions && !rule->except && (caches_layers || type_names_paths(rule->type));
}

static bool selection_is_known(const struct retention_rule *rule, const struct selection *found)
{
    if (may_protect_everything(rule))
        return found->unversioned_path != NULL;
    if (needs_versions(rule))
        return found->has_version;
    return found->has_file || !(rule->protects || rule->match);
}

static void selection_try(struct search *s, const struct retention_rule *rule, struct selection *found,
                          const struct retention_facts *f)
{
    s->budget -= 1 + (int64_t)(json_array_size(rule->packages) + json_array_size(rule->versions));
    if (rule->protects ? !retention_rule_matches(rule, f) : !retention_is_in_scope(rule, f))
        return;
    found->has_file = true;
    found->has_version = f->version_count > 0;
    if (may_protect_everything(rule) && f->maturity == MATURITY_NONE)
        found->unversioned_path = arena_strdup(s->arena, f->path);
    if (found->has_version && rule->match && !rule->protects && !type_has_images(rule->type) && s->budget > 0)
        found->unmatched_path = unmatched_path_find(s, rule, f->package);
}

static void facts_try(struct search *s, const struct retention_facts *f)
{
    s->has_files = s->is_answered = true;
    examples_note(s, f);
    for (struct probe *probe = s->probes; probe && probe < s->probes + s->probe_count; probe++) {
        if (probe->has_matched)
            continue;
        s->budget--;
        probe_try(s, probe, f);
        s->is_answered = s->is_answered && probe->has_matched;
    }
    for (unsigned k = 0; k < s->rules.count; k++) {
        const struct retention_rule *rule = &s->rules.rules[k];
        if (!selection_is_known(rule, &s->selections[k]))
            selection_try(s, rule, &s->selections[k], f);
        s->is_answered = s->is_answered && selection_is_known(rule, &s->selections[k]);
    }
}

/* --- the search --- */

#define SELECT_FILES                                                                                         \
    "SELECT path, ifnull(name, ''), ifnull(version, ''), doc IS NULL, "                                      \
    "(SELECT sha256 FROM blob WHERE id = blob_id) FROM artifact WHERE repo_id = ? "
enum { COLUMN_PATH, COLUMN_NAME, COLUMN_VERSION, COLUMN_IS_HIDDEN, COLUMN_SHA256 };

static void row_try(struct search *s, struct sql *q)
{
    const char *type = s->rules.type;
    struct retention_file file = { .path = sql_str(q, COLUMN_PATH, NULL),
                                   .package = sql_str(q, COLUMN_NAME, NULL) };
    bool is_part = type_has_parts(type) && !strstr(file.path, type_versions(type));
    struct arena a;

    s->budget--;
    if (sql_int(q, COLUMN_IS_HIDDEN) && !is_part)
        return;
    file.version = is_part ? "" : sql_str(q, COLUMN_VERSION, NULL);
    sql_digest(q, COLUMN_SHA256, file.sha256, sizeof file.sha256);
    arena_init(&a);
    if (is_part) { /* The row of a layer lacks the name of its image. */
        const char *end = strstr(file.path, "/_");
        file.package = arena_strndup(&a, file.path, end ? (size_t)(end - file.path) : 0);
    }
    struct retention_facts facts = retention_file_facts(&a, type, &file);
    facts.is_untagged = is_part;
    facts_try(s, &facts);
    arena_release(&a);
}

static void packages_try(struct search *s)
{
    for (const char *name = ""; name && !s->is_answered && s->budget > SEARCH_BUDGET / 2;) {
        struct sql *q =
            sql_query(s->reader, SELECT_FILES "AND name > ? AND doc IS NOT NULL ORDER BY name LIMIT 1",
                      s->rules.repo_id, name);
        name = sql_row(q) ? sql_str(q, COLUMN_NAME, s->arena) : NULL;
        if (name)
            row_try(s, q);
        sql_end(q);
    }
}

static void files_try(struct search *s)
{
    struct sql *q = sql_query(s->reader, SELECT_FILES "ORDER BY path", s->rules.repo_id);

    while (!s->is_answered && s->budget > 0 && sql_row(q))
        row_try(s, q);
    sql_end(q);
}

/* --- the warnings --- */

#define WILDCARDS_HINT "The wildcards are *, ? and [a-z]; regular expressions are not supported"

static const char *mismatch_text(const struct search *s, const struct probe *probe)
{
    const char *type = s->rules.type, *example = s->examples[probe->kind];

    if (probe->kind == PROBE_FOLDERS && strcmp(type, FOLDERS_TYPE) != 0)
        return "matches nothing, because folders applies only to hosted file repositories";
    if (s->budget <= 0)
        return "matches nothing in the files that were checked, but there are too many to check them all. "
               "Read the preview to be sure";
    if (!s->has_files)
        return "matches nothing yet, because the repository is empty. " WILDCARDS_HINT;
    if (type_is_proxy(type) && type_has_images(type))
        return "matches nothing in this repository. A proxy's rules apply to layers, not to tags";
    if (probe->kind == PROBE_PACKAGES && type_names_paths(type) && !probe->rule->matches_package_paths)
        return arena_printf(
            s->arena,
            "matches no file name in this repository. To match paths too, add \"package_paths\": true%s",
            s->rules.key_condition);
    if (!example)
        return "matches nothing in this repository. " WILDCARDS_HINT;
    return arena_printf(s->arena,
                        "matches nothing in this repository, which has entries like \"%s\". " WILDCARDS_HINT,
                        example);
}

static bool all_patterns_match(const struct search *s, const struct retention_rule *rule)
{
    for (unsigned i = 0; i < s->probe_count; i++)
        if (s->probes[i].rule == rule && !s->probes[i].has_matched)
            return false;
    return true;
}

static void selection_report(struct search *s, const struct retention_rule *rule,
                             const struct selection *found)
{
    const char *checked = s->budget > 0 ? "" : " that were checked";
    const char *remedy = strcmp(rule->type, FOLDERS_TYPE) == 0
                             ? "To keep the newest folders, use \"folders\": \"nightly/*\" instead of match"
                             : "Use older_than or unused_for instead";

    if (needs_versions(rule) && found->has_file && !found->has_version)
        warn(s, rule,
             arena_printf(s->arena,
                          "keep_versions has nothing to count, because the selected files%s "
                          "have no version. %s",
                          checked, remedy));
    if (rule->protects && !found->has_file && all_patterns_match(s, rule))
        warn(s, rule,
             arena_printf(s->arena,
                          "it protects nothing yet, because none of the stored files%s "
                          "meets all of its conditions",
                          checked));
    if (found->unversioned_path)
        warn(s, rule,
             arena_printf(s->arena,
                          "it also protects every file without a clear version, such as \"%s\". "
                          "To protect less, add \"match\" or \"packages\"",
                          found->unversioned_path));
    if (found->unmatched_path)
        warn(s, rule,
             arena_printf(s->arena,
                          "\"%s\" in match leaves out \"%s\", so that version is kept. Versions "
                          "are deleted whole; select them with \"packages\" or \"versions\"",
                          rule->match, found->unmatched_path));
}

static void rule_report(struct search *s, unsigned k)
{
    const struct retention_rule *rule = &s->rules.rules[k];
    const json_t *given = json_array_get(s->rules.given, rule->number - 1);

    if (rule->match_on == MATCH_UNCLEAR && !rule->protects)
        warn(s, rule,
             arena_printf(s->arena,
                          "\"%s\" in match can mean tags or paths, so the rule deletes only what matches "
                          "both ways. Add \"match_on\": \"tags\" or \"match_on\": \"paths\"",
                          rule->match));
    if (s->has_imported_files && !rule->protects && !json_object_get(given, "include_imported"))
        warn(s, rule,
             arena_printf(s->arena,
                          "it keeps this repository's imported versions. To delete them too, add "
                          "\"include_imported\": true%s",
                          s->rules.key_condition));
    if (rule->tagging == TAGGING_UNTAGGED && !type_has_parts(rule->type))
        warn(s, rule, "untagged matches nothing, because it applies only to hosted images");
    selection_report(s, rule, &s->selections[k]);
    for (unsigned i = 0; i < s->probe_count; i++) {
        const struct probe *probe = &s->probes[i];
        if (probe->rule == rule && !probe->has_matched)
            warn(s, rule,
                 arena_printf(s->arena, "\"%s\" in %s %s", probe->pattern, probe_keys[probe->kind],
                              mismatch_text(s, probe)));
    }
}

void retention_advise(struct meta_reader *r, struct arena *a, const char *repo, const char *type,
                      const json_t *rules, json_t *warnings)
{
    struct search s = { .reader = r,
                        .arena = a,
                        .rules = { .repo = repo, .type = type, .folder = "" },
                        .budget = SEARCH_BUDGET,
                        .warnings = warnings };
    struct repository_row row;

    if (repository_get(r, a, repo, &row) == OK)
        s.rules.repo_id = row.id;
    s.rules.given = spelled_out_draft(r, a, &s.rules, rules);
    s.rules.key_condition = spelled_out_key_condition(r);
    spelled_out_warn(r, a, &s.rules, warnings);
    retention_rules_load(a, s.rules.given, &s.rules);
    s.has_imported_files =
        sql_exists(r,
                   "SELECT 1 FROM (SELECT origin_ms FROM artifact WHERE repo_id = ? LIMIT ?) "
                   "WHERE origin_ms",
                   s.rules.repo_id, IMPORT_SAMPLE);
    for (const struct retention_rule *rule = s.rules.rules; rule < s.rules.rules + s.rules.count; rule++)
        probes_add(&s, rule, json_array_get(rules, rule->number - 1));
    packages_try(&s);
    files_try(&s);
    for (unsigned k = 0; k < s.rules.count; k++)
        rule_report(&s, k);
}
