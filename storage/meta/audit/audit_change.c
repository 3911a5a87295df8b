/* SPDX-License-Identifier: Apache-2.0 */
/* Records what each audit entry changed, as rows of audit_change (audit_change.h).
 *
 *   1. While an operation runs, audit_note_* add *notes* to its *trace*, which is the state of its entry.
 *   2. audit_changes_write stores the notes with the entry. If there are none, change_derive reads the
 *      repository and the package from the entry itself.
 *
 * An *effect* is what the user did, such as "artifact.delete", where the entry's action is only
 * "artifact.commit". *Keys* are the normalized package and version by which users search. */
#include "storage/meta/audit/audit_change.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/internal.h"
#include "storage/meta/sql.h"

struct audit_keys audit_keys_make(struct arena *a, const char *type, const char *package, const char *version)
{
    /* A generic file without a version is listed under its file name, so its path stands in for one. */
    if (type_names_paths(type) && strchr(package, '/')) {
        struct written file = package_of_file(a, type, package, (struct written){ 0 });
        version = *file.versions ? file.versions : package;
        package = path_file_name(file.name);
    }
    return (struct audit_keys){
        .package = arena_printf(a, "%s:%s", type_family(a, type), package_key(a, type, package)),
        .version = version ? version_key(a, type, version) : NULL,
    };
}

/* --- notes --- */

/* Returns the innermost running operation that gets an entry, or NULL. */
static struct audit_trace *logged_trace(struct txn *t)
{
    struct audit_trace *trace = t->trace;

    while (trace && !trace->wanted)
        trace = trace->outer;
    return trace;
}

static void note_add(struct txn *t, const char *type, struct audit_change change)
{
    struct audit_trace *trace = logged_trace(t);
    struct noted_change note = { .change = change };

    if (change.package)
        note.keys = audit_keys_make(txn_arena(t), type, change.package, change.version);
    trace->changes = arena_grow(txn_arena(t), trace->changes, trace->change_count, sizeof note);
    trace->changes[trace->change_count++] = note;
}

/* Returns the name and the version as the package's page shows them. */
static struct written file_package(struct arena *a, const char *type, const char *path, struct written stored)
{
    struct written package = package_of_file(a, type, path, stored);

    if (!package.versions || !*package.versions) {
        bool has_packages = package_rules(a, type, path)->notation != NULL;
        return (struct written){ has_packages ? file_identify(a, type, path).package : path, NULL };
    }
    return (struct written){ package_title(a, type, package.name, path), package.versions };
}

/* An image's tag gets an entry of its own, unless the operation is named after it (audit_append_file). */
static bool has_own_entry(struct txn *t, const char *type, const char *resource)
{
    return type_has_images(type) && image_reference_at(txn_arena(t), resource).is_tag &&
           strcmp(resource, logged_trace(t)->name) != 0;
}

void audit_note_file(struct txn *t, const char *effect, int64_t repo_id, const char *path)
{
    enum { REPOSITORY, TYPE, PATH, NAME, VERSION };
    struct arena *a = txn_arena(t);

    if (!logged_trace(t) || strcmp(logged_trace(t)->type, "artifact") != 0)
        return;
    struct sql *q =
        sql_query(t,
                  "SELECT r.name, r.type, a.path, a.name, a.version FROM repository r "
                  "JOIN artifact a ON a.repo_id = r.id WHERE r.id = ? AND a.path = ? AND +a.doc NOT NULL",
                  repo_id, path);
    if (sql_row(q) && !type_is_proxy(sql_str(q, TYPE, NULL))) {
        const char *repository = sql_str(q, REPOSITORY, a), *type = sql_str(q, TYPE, NULL);
        struct written stored = { sql_str(q, NAME, a), sql_str(q, VERSION, a) };
        struct written package = file_package(a, type, sql_str(q, PATH, a), stored);
        const char *resource = arena_printf(a, "%s/%s", repository, path);
        if (!has_own_entry(t, type, resource))
            note_add(t, type,
                     (struct audit_change){ .effect = effect,
                                            .resource = resource,
                                            .repository = repository,
                                            .package = package.name,
                                            .version = package.versions });
    }
    sql_end(q);
}

void audit_note_edits(struct txn *t, int64_t repo_id, const json_t *edits)
{
    if (!edits || !logged_trace(t))
        return;
    struct sql *q = sql_query(t, "SELECT name, type FROM repository WHERE id = ?", repo_id);
    const char *repository = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : NULL;
    for (size_t i = 0; repository && i < json_array_size(edits); i++) {
        struct audit_change c = { .repository = repository };
        if (json_unpack(json_array_get(edits, i), "{s:s, s:s, s?s, s?s}", "effect", &c.effect, "package",
                        &c.package, "version", &c.version, "tag", &c.tag) != 0)
            continue;
        c.resource = arena_printf(txn_arena(t), "%s/%s", repository, c.package);
        note_add(t, sql_str(q, 1, NULL), c);
    }
    sql_end(q);
}

void audit_note_package(struct txn *t, const char *type, const char *package, const char *versions)
{
    if (logged_trace(t) && type_rules(type))
        note_add(t, type, (struct audit_change){ .package = package, .version = versions });
}

/* --- entries without notes --- */

/* The resources of these types are written REPOSITORY or REPOSITORY/REST. */
static bool is_in_repository(const char *resource_type)
{
    static const char *const types[] = { "repository", "artifact", "version", "cooldown", "signing_key" };

    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(types[i], resource_type) == 0)
            return true;
    return false;
}

static const char *repository_type(struct txn *t, const char *name)
{
    return sql_text(t, txn_arena(t), "SELECT type FROM repository WHERE name = ?", name);
}

/* An entry names its package in a tag's path, in its state, or as REPOSITORY/PACKAGE@VERSION. */
static void package_derive(struct arena *a, const struct audit_entry *entry, struct audit_change *change)
{
    const char *slash = strchr(entry->resource, '/');

    if (slash && strncmp(entry->action, "tag.", strlen("tag.")) == 0) {
        struct image_reference tag = image_reference_at(a, slash + 1);
        change->package = tag.package;
        change->version = tag.version;
    } else if (strncmp(entry->action, "cooldown.", strlen("cooldown.")) != 0) {
        json_t *state = (json_t *)(entry->after ? entry->after : entry->before);
        (void)json_unpack(state, "{s:s, s?s}", "package", &change->package, "version", &change->version);
    } else if (slash && slash[1]) {
        char *package = arena_strdup(a, slash + 1), *at = strrchr(package + 1, '@');
        change->package = package;
        if (at) {
            *at = 0;
            change->version = at + 1;
        }
    }
}

static struct noted_change change_derive(struct txn *t, const struct audit_row *row,
                                         const struct audit_entry *entry)
{
    struct noted_change note = { .change.effect = audit_effect(row) };
    struct arena *a = txn_arena(t);

    if (!is_in_repository(row->type) || !*row->resource)
        return note;
    const char *name = arena_strndup(a, row->resource, strcspn(row->resource, "/"));
    const char *type = repository_type(t, name);
    if (type || strcmp(row->type, "repository") == 0) /* The operation may have deleted or renamed it. */
        note.change.repository = name;
    if (type)
        package_derive(a, entry, &note.change);
    if (note.change.package)
        note.keys = audit_keys_make(a, type, note.change.package, note.change.version);
    return note;
}

/* --- rows --- */

static void change_insert(struct txn *t, const struct audit_row *row, int64_t position,
                          const struct noted_change *note)
{
    const struct audit_change *c = &note->change;

    check(sql_run(
              t,
              "INSERT INTO audit_change (seq, position, effect, resource, repository, package, version, tag, "
              "package_key, version_key) VALUES (?, ?, nullif(?, ?), nullif(?, ?), ?, ?, ?, ?, ?, ?)",
              row->seq, position, c->effect, row->action, c->resource, row->resource, c->repository,
              c->package, c->version, c->tag, note->keys.package, note->keys.version) == OK);
}

void audit_changes_write(struct txn *t, const struct audit_row *row, const struct audit_entry *entry)
{
    for (unsigned i = 0; i < entry->change_count; i++)
        change_insert(t, row, i, &entry->changes[i]);
    if (entry->change_count > 0)
        return;
    const struct noted_change note = change_derive(t, row, entry);
    if (note.change.repository || strcmp(note.change.effect, row->action) != 0)
        change_insert(t, row, 0, &note);
}

void audit_changes_continue(struct txn *t, const struct audit_trace *trace)
{
    struct audit_row row = { .action = trace->op, .resource = trace->name };
    int64_t position = 0;

    if (trace->change_count == 0)
        return;
    struct sql *q =
        sql_query(t,
                  "SELECT seq, (SELECT max(position) + 1 FROM audit_change WHERE seq = audit.seq) "
                  "FROM audit INDEXED BY audit_by_resource WHERE resource = ? AND action = ? "
                  "AND request_id = ? ORDER BY seq DESC LIMIT 1",
                  row.resource, row.action, json_get_text(trace->envelope, "request_id"));
    if (sql_row(q)) {
        row.seq = sql_int(q, 0);
        position = sql_int(q, 1);
    }
    sql_end(q);
    for (unsigned i = 0; row.seq && i < trace->change_count; i++)
        change_insert(t, &row, position + i, &trace->changes[i]);
}

bool audit_changes_forget(struct txn *t, int64_t seq)
{
    return sql_run_repeatedly(t,
                              "DELETE FROM audit_change WHERE seq = ?1 AND position = "
                              "(SELECT max(position) FROM audit_change WHERE seq = ?1)",
                              seq);
}
