/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a release becomes complete, and announces it in the audit log, from which events are made.
 * Both happen in the transaction that stores the files. So a repeated request or a new leader can neither
 * lose an announcement nor repeat it.
 *
 *     no files ──first file──▶ incomplete (has a row) ──a main file, or the client finishes──▶ complete
 *
 * arrival_note collects the paths that an operation stores. At its end, arrivals_settle passes each to
 * file_settle, which decides about the file's release. A release is known by its *prefix*, with which the
 * paths of all its files (*members*) begin. Its row has `parts`, a bit for each kind of file that is there.
 *
 * Most releases arrive whole, and never get a row. A complete release stays complete while it has files.
 * These arguments of artifact.commit describe its files:
 *
 *     part       the `enum release_part`
 *     continues  true if the client will send more, or will finish the release explicitly
 *     finishes   the prefixes of incomplete releases that the client has finished */
#include "storage/meta/artifacts/arrival.h"

#include <string.h>

#include "pantera/base/export_names.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

enum { SCANNED_FILES_MAX = 1000, ANNOUNCED_FILES_MAX = 100 };
#define ANNOUNCED_PATHS_MAX KIB(8) /* with its digests and escapes, an event must stay below 64 KiB */

struct settlement {
    struct txn *txn;
    struct arena *arena;
    const json_t *args, *envelope;
    int64_t repo_id;
    const char *repo, *type;
    bool is_import; /* the files were released elsewhere, so they are complete and are no news */
    bool is_export; /* such an import can have a POM without its jar, which is not complete */
};

struct release_member {
    const char *path, *name, *version, *owner;
    int64_t size;
    unsigned char sha256[32];
};

struct release_members {
    struct release_member *list;
    unsigned count;
};

/* --- the files of a release --- */

#define MEMBERS                                                                                              \
    "SELECT a.path, a.name, a.version, a.owner, a.size, b.sha256 FROM artifact a CROSS JOIN blob b "         \
    "ON b.id = a.blob_id WHERE a.repo_id = ?1 AND +a.doc IS NOT NULL AND a.version <> '' AND "
#define BEGINS_WITH_PREFIX "path >= ?2 AND path < ?2 || char(1114111)"

static struct release_member member_read(struct sql *q, struct arena *a)
{
    struct release_member member = { .path = sql_str(q, 0, a),
                                     .name = sql_str(q, 1, a),
                                     .version = sql_str(q, 2, a),
                                     .owner = sql_str(q, 3, a),
                                     .size = sql_int(q, 4) };

    sql_digest(q, 5, member.sha256, sizeof member.sha256);
    return member;
}

/* False: the file has no version, or the operation has deleted it again. */
static bool member_get(const struct settlement *s, const char *path, struct release_member *ret)
{
    struct sql *q = sql_query(s->txn, MEMBERS "path = ?2", s->repo_id, path);

    bool found = sql_row(q);
    if (found)
        *ret = member_read(q, s->arena);
    sql_end(q);
    return found;
}

static const char *member_prefix(const struct settlement *s, const struct release_member *member)
{
    return release_prefix(s->arena, s->type, member->path, member->name, member->version);
}

static struct release_members members_list(const struct settlement *s, const char *prefix)
{
    struct sql *q = sql_query(s->txn, MEMBERS BEGINS_WITH_PREFIX " ORDER BY a.path LIMIT ?3", s->repo_id,
                              prefix, (int64_t)SCANNED_FILES_MAX);
    struct release_members members = { 0 };

    while (sql_row(q)) {
        struct release_member member = member_read(q, s->arena);
        const char *its_prefix = member_prefix(s, &member);
        if (!its_prefix || strcmp(its_prefix, prefix) != 0)
            continue;
        members.list = arena_grow(s->arena, members.list, members.count, sizeof *members.list);
        members.list[members.count++] = member;
    }
    sql_end(q);
    return members;
}

/* True if one of the paths existed before this operation. */
static bool has_earlier_member(const struct settlement *s, struct release_members members)
{
    for (unsigned i = 0; i < members.count; i++)
        if (!json_is_true(json_object_get(s->txn->arrivals, members.list[i].path)))
            return true;
    return false;
}

/* --- the announcement --- */

/* The file that stands for the release: a jar rather than its POM or its sources. */
static const struct release_member *main_member(const struct settlement *s, struct release_members members)
{
    for (unsigned i = 0; i < members.count; i++) {
        struct file_identity file = file_identify(s->arena, s->type, members.list[i].path);
        if (file.kind == FILE_CODE && !file.classifier)
            return &members.list[i];
    }
    return members.list;
}

static json_t *digests_json(struct release_members members)
{
    json_t *files = json_object();
    size_t path_bytes = 0;
    char hex[65];

    for (unsigned i = 0; i < members.count && i < ANNOUNCED_FILES_MAX; i++) {
        const struct release_member *member = &members.list[i];
        path_bytes += strlen(member->path);
        if (path_bytes > ANNOUNCED_PATHS_MAX)
            break;
        hex_encode(member->sha256, sizeof member->sha256, hex);
        json_object_set_new(files, member->path,
                            json_pack("{s:s, s:I}", "sha256", hex, "size", (json_int_t)member->size));
    }
    return files;
}

static void image_facts_add(const struct settlement *s, const struct release_member *tag, json_t *release)
{
    const char *kind = manifest_kind_get(s->txn, s->repo_id, tag->path);
    char hex[65];

    hex_encode(tag->sha256, sizeof tag->sha256, hex);
    json_object_set_new(release, "digest", json_sprintf("sha256:%s", hex));
    json_object_set_new(release, "kind", json_string(kind ? kind : MANIFEST_IMAGE));
}

static void announce(const struct settlement *s, struct release_members members)
{
    if (s->is_import || members.count == 0)
        return;
    const struct release_member *main = main_member(s, members);
    const char *actor = arg_text(s->envelope, "actor");
    json_t *files = digests_json(members);
    json_t *release = json_pack("{s:s, s:s, s:s*, s:s?, s:o}", "package",
                                package_title(s->arena, s->type, main->name, main->path), "version",
                                main->version, "build", file_identify(s->arena, s->type, main->path).build,
                                "publisher", main->owner ? main->owner : actor, "files", files);
    if (release && json_object_size(files) < members.count)
        json_object_set_new(release, "has_more_files", json_true());
    if (type_has_images(s->type))
        image_facts_add(s, main, release);
    const struct audit_entry entry = { .actor = actor ? actor : "system",
                                       .address = arg_text(s->envelope, "address"),
                                       .request_id = arg_text(s->envelope, "request_id"),
                                       .token_id = arg_text(s->envelope, "token_id"),
                                       .action = "version.publish",
                                       .type = "version",
                                       .resource = arena_printf(s->arena, "%s/%s", s->repo, main->path),
                                       .after = release };
    audit_append(s->txn, &entry);
    json_decref(release);
}

/* --- the state of a release --- */

/* Returns 0 if the release has no row. */
static int64_t parts_get(const struct settlement *s, const char *prefix)
{
    return sql_number(s->txn, "SELECT parts FROM incomplete_release WHERE repo_id = ? AND prefix = ?",
                      s->repo_id, prefix);
}

static void parts_set(const struct settlement *s, const char *prefix, const char *version, int64_t parts)
{
    check(sql_run(s->txn,
                  "INSERT INTO incomplete_release (repo_id, prefix, version, parts, changed_ms) "
                  "VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT DO UPDATE SET parts = ?4, changed_ms = ?5",
                  s->repo_id, prefix, version, parts, txn_now(s->txn)) == OK);
}

/* True if the release had a row. */
static bool row_delete(struct txn *t, int64_t repo_id, const char *prefix)
{
    check(sql_run(t, "DELETE FROM incomplete_release WHERE repo_id = ? AND prefix = ?", repo_id, prefix) ==
          OK);
    return sql_changes(t) > 0;
}

static void release_settle(const struct settlement *s, const char *prefix, const char *version)
{
    struct release_members members = members_list(s, prefix);
    int64_t part = arg_int(s->args, "part", PART_MAIN), parts = 0;

    if (has_earlier_member(s, members)) { /* else a row would be left from deleted files */
        parts = parts_get(s, prefix);
        if (parts == 0) /* The release was complete before. */
            return;
    }
    int64_t arrived = 1 << (part >= 0 && part < RELEASE_PARTS ? part : PART_MAIN);
    bool continues = !s->is_import && json_flag_at(s->args, "continues");
    bool needs_main_file = !s->is_import || s->is_export;
    if (continues || (needs_main_file && !release_parts_suffice(arrived))) {
        parts_set(s, prefix, version, parts | arrived);
        return;
    }
    (void)row_delete(s->txn, s->repo_id, prefix);
    announce(s, members);
}

/* Such a file is a release by itself, and is a new one whenever it gets other bytes, as a moved tag does. */
static bool is_single_file_release(const struct settlement *s, const struct file_identity *file,
                                   const char *path)
{
    return file->version && !file->belongs_to && strstr(path, type_versions(s->type)) &&
           !attachment_is_marked(s->txn, s->repo_id, path);
}

/* `settled` has the prefixes that earlier files of the operation have dealt with. */
static void file_settle(const struct settlement *s, const char *path, json_t *settled)
{
    struct file_identity file = file_identify(s->arena, s->type, path);
    struct release_member member;

    if ((file.completed_by && strcmp(file.completed_by, path) != 0) || !member_get(s, path, &member))
        return;
    const char *prefix = member_prefix(s, &member);
    if (!prefix) {
        if (is_single_file_release(s, &file, path))
            announce(s, (struct release_members){ &member, 1 });
    } else if (file.completed_by) {
        announce(s, members_list(s, prefix));
    } else if (!json_object_get(settled, prefix)) {
        json_object_set_new(settled, prefix, json_true());
        release_settle(s, prefix, member.version);
    }
}

/* --- operations --- */

/* False: there is no such hosted repository. */
static bool repository_read(struct settlement *s)
{
    struct sql *q = sql_query(s->txn, "SELECT name, type FROM repository WHERE id = ?", s->repo_id);

    bool found = sql_row(q);
    if (found) {
        s->repo = sql_str(q, 0, s->arena);
        s->type = sql_str(q, 1, s->arena);
    }
    sql_end(q);
    return found && !type_is_proxy(s->type);
}

/* The uploads of dialects use the code of imports, but are ordinary publications. */
static bool is_import(const char *op, const json_t *args)
{
    const json_t *session = json_object_get(json_object_get(args, "import"), "session");

    if (strcmp(op, "import.put") == 0 || json_object_get(args, "origin"))
        return true;
    return session && !json_flag_at(session, "is_upload");
}

static bool is_export(const json_t *args)
{
    const json_t *origin = json_get_nested(args, "import.session.origin");

    return strcmp(json_get_text(origin, "from"), IMPORT_ORIGIN_EXPORT) == 0;
}

void arrival_note(struct txn *t, const char *path, bool is_new_path)
{
    if (!t->arrivals)
        t->arrivals = json_in(txn_arena(t), json_object());
    if (!json_object_get(t->arrivals, path))
        json_object_set_new(t->arrivals, path, json_boolean(is_new_path));
}

void arrivals_settle(struct txn *t, const char *op, const json_t *args, const json_t *envelope)
{
    const json_t *finishes = json_object_get(args, "finishes");
    struct settlement s = { .txn = t,
                            .arena = txn_arena(t),
                            .args = args,
                            .envelope = envelope,
                            .repo_id = arg_int(args, "repo_id", 0) };
    const char *path;
    json_t *value;
    size_t i;

    if ((!t->arrivals && !finishes) || !repository_read(&s))
        return;
    s.is_import = is_import(op, args);
    s.is_export = is_export(args);
    json_t *settled = json_in(s.arena, json_object());
    json_object_foreach (t->arrivals, path, value)
        file_settle(&s, path, settled);
    json_array_foreach (finishes, i, value)
        if (row_delete(t, s.repo_id, json_string_value(value)))
            announce(&s, members_list(&s, json_string_value(value)));
}

static bool has_incomplete_releases(struct txn *t, int64_t repo_id)
{
    return sql_exists(t, "SELECT 1 FROM incomplete_release WHERE repo_id = ?", repo_id);
}

void incomplete_release_prune(struct txn *t, int64_t repo_id, const char *path)
{
    struct settlement s = { .txn = t, .arena = txn_arena(t), .repo_id = repo_id };

    if (!has_incomplete_releases(t, repo_id) || !repository_read(&s))
        return;
    check(sql_run(t,
                  "DELETE FROM incomplete_release WHERE repo_id = ?1 AND prefix = ?2 "
                  "AND NOT EXISTS (SELECT 1 FROM artifact WHERE repo_id = ?1 AND " BEGINS_WITH_PREFIX ") "
                  "AND NOT EXISTS (SELECT 1 FROM deleted_artifact WHERE repo_id = ?1 AND " BEGINS_WITH_PREFIX
                  ")",
                  repo_id, release_prefix(s.arena, s.type, path, NULL, NULL)) == OK);
}

bool incomplete_releases_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(t,
                              "DELETE FROM incomplete_release WHERE repo_id = ?1 AND prefix = "
                              "(SELECT prefix FROM incomplete_release WHERE repo_id = ?1)",
                              repo_id);
}
