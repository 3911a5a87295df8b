/* SPDX-License-Identifier: Apache-2.0 */
/* Compares packages and stored files with the patterns of a caller's roles. A *reach* is the part of one
 * repository that those patterns allow for one action; NULL is the whole repository. Each format says whether
 * its patterns name packages, folders or paths (pattern_subject).
 *
 *   reach_has*           Is this package or file within the reach? The variants differ in what the caller
 *                        knows: a name, a row, or only a path.
 *   reach_shows_folder   Would a listing of the parent folder show it? reach_list filters a whole listing.
 *   reach_admits*        check a request, and send the error if it goes beyond the reach. */
#include "pantera/registry/reach.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/import_label.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry/document.h"

enum { DELETED_MAX = 20000 }; /* files that one deletion checks on the loop */

static const struct meta_format *rules_of(const char *type)
{
    static const struct meta_format plain;
    const struct meta_format *format = type_rules(type);

    return format ? format : &plain;
}

static const char *normal_name(struct arena *a, const char *type, const char *name)
{
    return rules_of(type)->pattern_name ? rules_of(type)->pattern_name(a, name) : package_key(a, type, name);
}

const struct reach *reach_of(struct arena *a, const struct principal *p, const char *repo, const char *type,
                             enum repo_action action)
{
    if (may_repo(p, repo, action))
        return NULL;
    const char **patterns = may_patterns(a, p, repo, action);
    for (const char **one = patterns; *one; one++)
        *one = pattern_read(a, type, PATTERN_OF_ROLE, *one).key;
    struct reach reach = { arena_strdup(a, repo), arena_strdup(a, type), action, patterns };
    return arena_memdup(a, &reach, sizeof reach);
}

const struct reach *reach_copy(struct arena *a, const struct reach *reach)
{
    size_t count = 0;

    if (!reach)
        return NULL;
    while (reach->patterns[count])
        count++;
    const char **patterns = arena_memdup(a, reach->patterns, (count + 1) * sizeof *patterns);
    for (size_t i = 0; i < count; i++)
        patterns[i] = arena_strdup(a, patterns[i]);
    struct reach copy = { arena_strdup(a, reach->repo), arena_strdup(a, reach->type), reach->action,
                          patterns };
    return arena_memdup(a, &copy, sizeof copy);
}

bool reach_enter(struct http_request *req, const struct repo *repo, enum repo_action action)
{
    const struct reach *reach = reach_of(&req->arena, req->principal, repo->name, repo->type, action);

    if (reach)
        req->reach = reach;
    return !reach || *reach->patterns;
}

void reach_lift(struct http_request *req)
{
    req->reach = NULL;
}

/* --- packages and files --- */

static bool any_pattern(const struct reach *reach, const char *subject,
                        bool (*fits)(const char *pattern, const char *subject))
{
    bool found = false;

    for (const char *const *pattern = reach->patterns; *pattern && !found; pattern++)
        found = fits(*pattern, subject);
    return found;
}

bool reach_has(const struct reach *reach, const char *path, const char *package)
{
    struct arena a;

    if (!reach)
        return true;
    if (rules_of(reach->type)->pattern_subject == PATTERNS_NAME_PATHS)
        return path && any_pattern(reach, path, pattern_matches);
    if (!package && rules_of(reach->type)->pattern_subject == PATTERNS_NAME_FOLDERS)
        package = path;
    if (!package)
        return false;
    arena_init(&a);
    bool found = any_pattern(reach, normal_name(&a, reach->type, package), pattern_matches);
    arena_release(&a);
    return found;
}

/* The row of an index has a name too, but that is only a guess from its path. */
static bool is_index(const struct reach *reach, const struct artifact_label *file)
{
    return rules_of(reach->type)->pattern_subject == PATTERNS_NAME_PACKAGES &&
           (*file->path == '.' || (file->hidden && (!file->version || !*file->version)));
}

bool reach_has_indexes(const struct reach *reach)
{
    return !reach || (reach->action == REPO_READ && rules_of(reach->type)->whole_indexes);
}

bool reach_has_file(const struct reach *reach, const struct artifact_label *file)
{
    if (!reach)
        return true;
    if (is_index(reach, file))
        return *file->path != '.' && reach_has_indexes(reach);
    return reach_has(reach, file->path,
                     rules_of(reach->type)->pattern_subject == PATTERNS_NAME_PACKAGES ? file->name : NULL);
}

bool reach_has_stored(const struct reach *reach, struct worker *w, const struct repo *repo, const char *path)
{
    struct artifact_row row;
    struct arena a;
    bool found = false;

    if (!reach || rules_of(reach->type)->pattern_subject != PATTERNS_NAME_PACKAGES)
        return reach_has(reach, path, NULL);
    arena_init(&a);
    for (const struct repo **m = registry_members(w->registry, &a, repo, REPO_GROUP); *m && !found; m++)
        found = !artifact_get(w->reader, &a, (*m)->id, path, &row) &&
                reach_has_file(reach, &(struct artifact_label){ path, row.name, row.version, row.hidden });
    arena_release(&a);
    return found;
}

/* Reads .FOLDER/PACKAGE.json. */
static const char *index_package(struct arena *a, const char *path)
{
    const char *slash = strchr(path, '/');

    return *path == '.' && slash ? text_without_suffix(a, slash + 1, ".json") : NULL;
}

bool reach_had_file(const struct reach *reach, struct worker *w, const struct repo *repo, const char *path)
{
    const struct meta_format *rules = rules_of(repo->type);
    bool index = *path == '.';
    struct artifact_row row;
    struct arena a;

    if (!reach || rules->pattern_subject == PATTERNS_NAME_PATHS ||
        (rules->pattern_subject == PATTERNS_NAME_FOLDERS && !index))
        return reach_has(reach, path, NULL);
    arena_init(&a);
    const char *package = file_identify(&a, repo->type, path).package;
    bool found = !index && !artifact_get(w->reader, &a, repo->id, path, &row)
                     ? reach_has_stored(reach, w, repo, path)
                     : reach_has(reach, NULL, package ? package : index_package(&a, path));
    arena_release(&a);
    return found;
}

/* --- lists --- */

struct folder_end { /* the first or last file below a folder that belongs to a package */
    const struct reach *reach;
    struct arena *arena;
    const char *name; /* in its normal form; NULL: there is no such file */
    bool within;
    unsigned skipped;
};

static bool end_take(const struct artifact_label *file, void *arg)
{
    enum { SKIPPED_MAX = 16 };
    struct folder_end *end = arg;
    bool named = rules_of(end->reach->type)->pattern_subject == PATTERNS_NAME_PACKAGES;

    if (is_index(end->reach, file) || !file->name)
        return ++end->skipped < SKIPPED_MAX;
    end->within = reach_has_file(end->reach, file);
    end->name =
        normal_name(end->arena, end->reach->type, arena_strdup(end->arena, named ? file->name : file->path));
    return false;
}

/* Reads only the two files at the folder's ends. If they belong to one package, that package decides. A
 * folder of several packages is shown if a pattern leads through it, or if it is only a part of the format's
 * layout, such as "charts", and so tells no name. */
static bool member_shows_folder(const struct reach *reach, struct worker *w, struct arena *a, int64_t repo_id,
                                const char *folder)
{
    struct folder_end first = { .reach = reach, .arena = a }, last = first;
    const char *start = normal_name(a, reach->type, arena_printf(a, "%s/", folder));

    artifact_labels(w->reader, repo_id, folder, false, end_take, &first);
    artifact_labels(w->reader, repo_id, folder, true, end_take, &last);
    if (first.within || last.within)
        return true;
    if (!first.name || !last.name || strcmp(first.name, last.name) == 0)
        return false;
    return any_pattern(reach, start, pattern_continues) ||
           (strncmp(first.name, start, strlen(start)) != 0 && strncmp(last.name, start, strlen(start)) != 0);
}

bool reach_shows_folder(const struct reach *reach, struct worker *w, const struct repo *repo,
                        const char *folder)
{
    struct arena a;
    bool shown = false;

    if (!reach || !*folder)
        return true;
    arena_init(&a);
    if (rules_of(reach->type)->pattern_subject == PATTERNS_NAME_PATHS)
        shown = any_pattern(reach, arena_printf(&a, "%s/", folder), pattern_continues);
    else
        for (const struct repo **m = registry_members(w->registry, &a, repo, REPO_GROUP); *m && !shown; m++)
            shown = member_shows_folder(reach, w, &a, (*m)->id, folder);
    arena_release(&a);
    return shown;
}

static bool entry_shown(const struct reach *reach, struct worker *w, const struct repo *repo,
                        const char *folder, const struct registry_entry *entry)
{
    struct arena a;

    arena_init(&a);
    const char *path = *folder ? arena_printf(&a, "%s/%s", folder, entry->name) : entry->name;
    bool shown = (entry->directory ? reach_shows_folder : reach_has_stored)(reach, w, repo, path);
    arena_release(&a);
    return shown;
}

enum err reach_list(const struct reach *reach, struct worker *w, struct arena *a, const struct repo *repo,
                    const char *folder, const char *after, unsigned limit, struct registry_entry **ret,
                    unsigned *ret_count, bool *ret_more)
{
    enum { BATCH = 500, BATCHES = 40 };
    struct registry_entry *batch;
    unsigned count, kept = 0;
    bool more = true;

    if (!reach)
        return registry_list(w->registry, a, repo, folder, after, limit, ret, ret_count, ret_more);
    if (!reach_shows_folder(reach, w, repo, folder))
        return ERR_NOT_FOUND;
    /* The page ends at an entry that the caller may see, because its name is the marker of the next page. */
    struct registry_entry *page = arena_alloc(a, (limit + 1) * sizeof *page);
    for (unsigned round = 0; more && kept <= limit; round++) {
        if (round == BATCHES && !kept)
            return ERR_TOO_BIG;
        if (round == BATCHES)
            break;
        enum err e = registry_list(w->registry, a, repo, folder, after, BATCH, &batch, &count, &more);
        if (e)
            return e;
        for (unsigned i = 0; i < count && kept <= limit; i++)
            if (entry_shown(reach, w, repo, folder, &batch[i]))
                page[kept++] = batch[i];
        more = more && count;
        if (more)
            after = arena_printf(a, "%s%s", batch[count - 1].name, batch[count - 1].directory ? "/" : "");
    }
    *ret = page;
    *ret_count = kept < limit ? kept : limit;
    *ret_more = more || kept > limit;
    return OK;
}

/* --- requests --- */

enum err reach_refusal(const struct reach *reach, const struct http_request *req, const char *subject,
                       struct why *why)
{
    const struct principal *caller = req ? req->principal : NULL;

    if (caller && caller->anonymous)
        return refusal(caller, PERM_SCOPED, why);
    if (reach->action == REPO_READ)
        return fail(why, ERR_NOT_FOUND,
                    "'%.100s' not found in '%.60s', or your roles don't allow you to read it", subject,
                    reach->repo);
    return fail(why, ERR_FORBIDDEN,
                "no permission to change '%.100s': your roles grant '%s' only on other packages or paths",
                subject, reach->action & REPO_WRITE ? "write" : "delete");
}

bool reach_admits(struct http_request *req, const char *path, const char *package, registry_fail_cb *failed)
{
    struct why why;

    if (reach_has(req->reach, path, package))
        return true;
    bool by_path = !package || rules_of(req->reach->type)->pattern_subject == PATTERNS_NAME_PATHS;
    const char *subject = by_path && path ? path : package;
    failed(req, reach_refusal(req->reach, req, subject ? subject : "", &why), &why);
    return false;
}

struct tree_check {
    const struct reach *reach;
    unsigned files;
    bool refused;
};

static bool tree_file_check(const struct artifact_label *file, void *arg)
{
    struct tree_check *c = arg;

    if (is_index(c->reach, file))
        return true;
    c->refused = !reach_has_file(c->reach, file);
    return !c->refused && ++c->files <= DELETED_MAX;
}

/* Imports of metadata only go with their folder too. They belong to no package. */
static void tree_bare_labels_check(struct http_request *req, const struct repo *repo, const char *folder,
                                   struct tree_check *below)
{
    const char *path = "";

    while (!below->refused && below->files <= DELETED_MAX) {
        path = import_label_next_bare(worker_of(req)->reader, &req->arena, repo->id, folder, true, path);
        if (!path)
            return;
        below->files++;
        below->refused = !reach_has(below->reach, path, NULL);
    }
}

bool reach_admits_deletion(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                           registry_fail_cb *failed)
{
    struct tree_check below = { .reach = req->reach };
    struct worker *w = worker_of(req);
    struct artifact_row row;
    struct why why;

    if (!req->reach)
        return true;
    if (tree) {
        artifact_labels(w->reader, repo->id, path, false, tree_file_check, &below);
        tree_bare_labels_check(req, repo, path, &below);
    }
    /* A folder and a file can have the same path, and a tree's deletion takes both. */
    bool is_file = !below.files || !artifact_get(w->reader, &req->arena, repo->id, path, &row);
    if (!*path || below.refused || (is_file && !reach_has_stored(req->reach, w, repo, path))) {
        failed(req, reach_refusal(req->reach, req, path, &why), &why);
        return false;
    }
    if (below.files > DELETED_MAX) {
        fail(&why, ERR_FORBIDDEN,
             "your roles cover only part of this repository, so you can delete at most %d files at once; "
             "delete smaller folders",
             DELETED_MAX);
        failed(req, ERR_FORBIDDEN, &why);
        return false;
    }
    reach_lift(req);
    return true;
}
