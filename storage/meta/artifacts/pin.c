/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, enforces and frees pins (pin.h). A *pin* keeps the digest of a deleted or promoted file, so that
 * its version cannot come back with other bytes.
 *
 *   promise    A repository makes it with a write policy or `keep_deleted`, unless it allows overwrites.
 *   binding    A pin binds if its version was promoted or downloaded, or if the repository makes the promise.
 *              Nodes report downloads a little later, so the upload decides this, and not the deletion.
 *   final      a file that is part of a version's bytes, and that an upload cannot overwrite. Only such files
 *              get pins, and only they are checked.
 *   spelling   one way to write a version. Clients may take "1.0" and "1.0.0" for the same (clients_confuse).
 *   variant    what tells the files of one version apart, whatever the version's spelling
 *   holder     a stored file or a pin with the version and the variant of a new file
 *
 * pin_deleted and pin_promoted write pins. pin_refuses checks an upload, and pin_preview a dry run: both
 * reject a file whose binding holder has other bytes. op_pin_free removes pins. */
#include "storage/meta/artifacts/pin.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/pin_preview.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/identity.h"
#include "storage/meta/artifacts/arrival.h"
#include "storage/meta/artifacts/same_bytes.h"
#include "storage/meta/ops.h"

#define DIGITS "0123456789"

struct pin_policy {
    struct arena *arena;
    struct txn *txn; /* NULL in a dry run, which has the reader instead */
    struct meta_reader *reader;
    const char *repo, *type;
    const struct meta_format *rules;
    bool is_once, allows_overwrites, has_pins;
    bool promises;     /* that all versions keep their bytes */
    bool allows_reuse; /* the setting publishing.reuse_versions: pins are neither written nor enforced */
};

#define POLICY_SQL                                                                                           \
    "SELECT name, type, coalesce(config ->> '$.repo.write_policy', ''), "                                    \
    "config ->> '$.repo.redeploy' IS 'allow', config ->> '$.repo.keep_deleted', "                            \
    "EXISTS (SELECT 1 FROM pin WHERE repo_id = ?1), "                                                        \
    "(SELECT value ->> '$.reuse_versions' FROM setting WHERE name = 'publishing') "                          \
    "FROM repository WHERE id = ?1 AND type NOT LIKE '%-proxy'"

static struct sql *statement(const struct pin_policy *policy, const char *text)
{
    return policy->txn ? sql_txn(policy->txn, text) : sql_read(policy->reader, text);
}

/* Fills the rest of *ret. False: the repository cannot have pins. */
static bool policy_load(int64_t repo_id, struct pin_policy *ret)
{
    enum { NAME, TYPE, WRITE_POLICY, ALLOWS_REDEPLOY, KEEP_DELETED, HAS_PINS, REUSE_VERSIONS };
    struct sql *q = sql_with(statement(ret, POLICY_SQL), repo_id);
    struct arena *a = ret->arena;

    if (sql_row(q)) {
        const char *policy = sql_str(q, WRITE_POLICY, a);
        ret->repo = sql_str(q, NAME, a);
        ret->type = sql_str(q, TYPE, a);
        ret->rules = type_rules(ret->type);
        ret->is_once = strcmp(policy, "once") == 0;
        ret->allows_overwrites =
            !ret->is_once && (strcmp(policy, "allow") == 0 || sql_int(q, ALLOWS_REDEPLOY));
        bool asks_to_keep =
            !sql_null(q, KEEP_DELETED) && keeping_period_ms(sql_str(q, KEEP_DELETED, NULL)) > 0;
        ret->promises = !ret->allows_overwrites && (*policy || asks_to_keep);
        ret->has_pins = sql_int(q, HAS_PINS) != 0;
        ret->allows_reuse = sql_int(q, REUSE_VERSIONS) != 0;
    }
    sql_end(q);
    return ret->rules != NULL;
}

static bool policy_read(struct txn *t, int64_t repo_id, struct pin_policy *ret)
{
    *ret = (struct pin_policy){ .arena = txn_arena(t), .txn = t };
    return policy_load(repo_id, ret);
}

/* --- identity --- */

static const char *variant_of(const struct pin_policy *policy, const char *path)
{
    return policy->rules->variant ? policy->rules->variant(policy->arena, path) : path;
}

static bool can_have_final_files(const struct pin_policy *policy)
{
    return !policy->allows_overwrites && (policy->is_once || policy->rules->variant);
}

/* True if the file is part of a version's bytes, and an upload cannot overwrite it in this repository.
 * `is_immutable`: the write policy is once, without an exception for this file. */
static bool is_final_if(const struct pin_policy *policy, const char *path, bool is_immutable)
{
    if (!can_have_final_files(policy) || !strstr(path, type_versions(policy->type)) ||
        !variant_of(policy, path))
        return false;
    if (file_identify(policy->arena, policy->type, path).belongs_to)
        return false; /* signing the same bytes again gives another signature */
    return !policy->is_once || is_immutable;
}

static bool is_final(struct txn *t, const struct pin_policy *policy, const struct written_file *file)
{
    return is_final_if(policy, file->path,
                       policy->is_once && !write_policy_may_change(t, policy->type, file));
}

/* A pin reserves more than its own version (identity.h): every version that clients would take for it. */
static bool clients_confuse(const struct meta_format *rules, const char *a, const char *b)
{
    const char *build_a = strchr(a, '+'), *build_b = strchr(b, '+');

    if (!rules->version_compare)
        return strcmp(a, b) == 0;
    if (rules->has_distinct_builds && build_a && build_b && strcmp(build_a, build_b) != 0)
        return false;
    return rules->version_compare(a, b) == 0;
}

/* Returns a GLOB pattern that all spellings of a version share and match, because they have the same nonzero
 * numbers: "*1*2*" for "v1.0.0-rc.02". It narrows a search, and clients_confuse decides. */
static const char *version_pattern(struct arena *a, const struct meta_format *rules, const char *version)
{
    const char *without_build = arena_strndup(a, version, strcspn(version, "+"));
    const char *at = clients_confuse(rules, version, without_build) ? without_build : version;
    char *pattern = arena_alloc(a, strlen(at) + 3), *end = pattern;

    *end++ = '*';
    while ((at = strpbrk(at, "123456789"))) {
        size_t length = strspn(at, DIGITS);
        memcpy(end, at, length);
        end += length;
        *end++ = '*';
        at += length;
    }
    *end = '\0';
    return pattern;
}

/* --- writing --- */

static void pin_write(struct txn *t, const struct pin_policy *policy, const struct written_file *file,
                      bool is_promoted)
{
    struct arena *a = txn_arena(t);

    if (policy->allows_reuse)
        return;
    check(sql_run(t,
                  "INSERT INTO pin (repo_id, path, package, version, version_pattern, sha256, is_promoted) "
                  "VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET package = excluded.package, "
                  "version = excluded.version, version_pattern = excluded.version_pattern, "
                  "sha256 = excluded.sha256, is_promoted = max(is_promoted, excluded.is_promoted)",
                  file->repo_id, file->path, package_key(a, policy->type, file->name), file->version,
                  version_pattern(a, policy->rules, file->version), sql_bytes(file->sha256, 32),
                  is_promoted) == OK);
}

/* False: the file is missing or hidden. */
static bool stored_file_read(struct txn *t, int64_t repo_id, const char *path, struct written_file *ret)
{
    struct arena *a = txn_arena(t);
    struct sql *q = sql_query(t,
                              "SELECT coalesce(a.name, ''), coalesce(a.version, ''), b.sha256 "
                              "FROM artifact a JOIN blob b ON b.id = a.blob_id "
                              "WHERE a.repo_id = ? AND a.path = ? AND a.doc IS NOT NULL",
                              repo_id, path);

    bool found = sql_row(q);
    if (found) {
        unsigned char *sha256 = arena_alloc(a, 32);
        sql_digest(q, 2, sha256, 32);
        *ret = (struct written_file){ .repo_id = repo_id,
                                      .path = path,
                                      .name = sql_str(q, 0, a),
                                      .version = sql_str(q, 1, a),
                                      .sha256 = sha256 };
    }
    sql_end(q);
    return found;
}

static bool was_released(struct txn *t, const struct pin_policy *policy, const struct written_file *file)
{
    bool is_incomplete =
        sql_exists(t, "SELECT 1 FROM incomplete_release WHERE repo_id = ? AND prefix = ?", file->repo_id,
                   release_prefix(txn_arena(t), policy->type, file->path, NULL, NULL));

    return !is_incomplete;
}

/* The limit is for content that countless versions share, such as an empty archive. */
#define FILES_WITH_SAME_BYTES                                                                                \
    "(SELECT * FROM artifact INDEXED BY artifact_by_blob WHERE blob_id IN " BLOBS_WITH("?3") " LIMIT 100)"

/* Releases before 0.9.0 wrote no pin for most promotions, but a copy has the path, the bytes and the date of
 * its original. Two imports of one file have them too, and do not count. */
static bool has_promoted_twin(struct txn *t, const struct written_file *file)
{
    return sql_exists(t,
                      "SELECT 1 FROM artifact a CROSS JOIN " FILES_WITH_SAME_BYTES " twin "
                      "CROSS JOIN repository r ON r.id = twin.repo_id "
                      "WHERE a.repo_id = ?1 AND a.path = ?2 AND twin.repo_id <> ?1 AND twin.path = ?2 "
                      "AND twin.created_ms = a.created_ms AND twin.modified_ms <> a.modified_ms "
                      "AND (ifnull(a.origin, '') = '' OR ifnull(twin.origin, '') = '') "
                      "AND r.type NOT LIKE '%-proxy' AND r.config ->> '$.repo.redeploy' IS NOT 'allow' "
                      "AND r.config ->> '$.repo.write_policy' IS NOT 'allow'",
                      file->repo_id, file->path, sql_bytes(file->sha256, 32));
}

void pin_deleted(struct txn *t, int64_t repo_id, const char *path)
{
    struct pin_policy policy;
    struct written_file file;

    if (policy_read(t, repo_id, &policy) && can_have_final_files(&policy) &&
        stored_file_read(t, repo_id, path, &file) && is_final(t, &policy, &file) &&
        was_released(t, &policy, &file))
        pin_write(t, &policy, &file, has_promoted_twin(t, &file));
}

void pin_promoted(struct txn *t, int64_t from_repo_id, const char *from_path, int64_t repo_id,
                  const char *path)
{
    struct written_file original, copy;
    struct pin_policy source, target;

    if (!policy_read(t, repo_id, &target) || !can_have_final_files(&target) ||
        !stored_file_read(t, repo_id, path, &copy) || !is_final(t, &target, &copy))
        return;
    if (repo_id != from_repo_id)
        pin_write(t, &target, &copy, true);
    if (policy_read(t, from_repo_id, &source) && stored_file_read(t, from_repo_id, from_path, &original) &&
        is_final(t, &source, &original))
        pin_write(t, &source, &original, true);
}

/* --- enforcing --- */

/* A file or pin that holds the place of a new file. */
struct holder {
    const char *path, *version, *package; /* path NULL: there is none */
    bool has_same_bytes, is_promoted, binds;
};

/* Requests for headers alone leave a count of 0. Rows without `used_ms` are older than the counts. */
#define DOWNLOADS_OF(paths)                                                                                  \
    "SELECT 1 FROM (" paths ") f CROSS JOIN download d ON d.repo_id = ?1 AND d.path = f.path "               \
    "WHERE d.count > 0 OR d.used_ms IS NULL"
#define PINS_OF_VERSION                                                                                      \
    "pin INDEXED BY pin_by_version WHERE repo_id = ?1 AND package = ?2 AND version_pattern = ?3 "            \
    "AND version = ?4"

/* True if a client has downloaded any file of the pin's version, whether that file is deleted or not. */
static bool was_downloaded(const struct pin_policy *policy, const struct written_file *file,
                           const struct holder *pin)
{
    struct sql *q = statement(
        policy,
        DOWNLOADS_OF("SELECT path FROM " PINS_OF_VERSION " UNION ALL "
                     "SELECT path FROM artifact INDEXED BY artifact_by_folded_name WHERE repo_id = ?1 "
                     "AND name = ?5 COLLATE NOCASE AND doc IS NOT NULL AND version = ?4"));

    return sql_has_row(sql_with(q, file->repo_id, pin->package,
                                version_pattern(policy->arena, policy->rules, pin->version), pin->version,
                                file->name));
}

/* Reads the columns path, version, package, sha256 and is_promoted, and ends `q`. Prefers a holder with the
 * same bytes, because a repository can have several spellings from before its promise. */
static struct holder holder_find(const struct pin_policy *policy, const struct written_file *file,
                                 struct sql *q)
{
    const char *variant = variant_of(policy, file->path);
    struct arena *a = policy->arena;
    struct holder holder = { 0 };
    unsigned char sha256[32];

    while (!holder.has_same_bytes && sql_row(q)) {
        if (strcmp(sql_str(q, 0, NULL), file->path) != 0) {
            if (!clients_confuse(policy->rules, sql_str(q, 1, NULL), file->version))
                continue;
            const char *other = variant_of(policy, sql_str(q, 0, a));
            if (!other || strcmp(other, variant) != 0)
                continue;
        }
        sql_digest(q, 3, sha256, sizeof sha256);
        struct holder next = { .path = sql_str(q, 0, a),
                               .version = sql_str(q, 1, a),
                               .package = sql_str(q, 2, a),
                               .has_same_bytes = memcmp(sha256, file->sha256, sizeof sha256) == 0,
                               .is_promoted = sql_int(q, 4) != 0 };
        next.binds = !next.has_same_bytes &&
                     (policy->promises || next.is_promoted || was_downloaded(policy, file, &next));
        if (next.has_same_bytes || !holder.binds)
            holder = next;
    }
    sql_end(q);
    return holder;
}

/* This passes over all files of the package, so it uses an index that has every column of its condition. */
static struct holder other_spelling_find(const struct pin_policy *policy, const struct written_file *file,
                                         const char *pattern)
{
    struct sql *q =
        statement(policy, "SELECT a.path, a.version, a.name, b.sha256, false FROM "
                          "(SELECT path FROM artifact INDEXED BY artifact_by_folded_name "
                          "WHERE repo_id = ?1 AND name = ?2 COLLATE NOCASE AND doc IS NOT NULL "
                          "AND version GLOB ?3) found CROSS JOIN artifact a ON a.repo_id = ?1 "
                          "AND a.path = found.path AND a.name = ?2 CROSS JOIN blob b ON b.id = a.blob_id");

    sql_with(q, file->repo_id, file->name, pattern);
    return holder_find(policy, file, q);
}

/* `pattern` NULL: only the pin of the file's own path counts. */
static struct holder pin_find(const struct pin_policy *policy, const struct written_file *file,
                              const char *pattern)
{
    struct sql *q = statement(policy, "SELECT path, version, package, sha256, is_promoted FROM pin "
                                      "WHERE repo_id = ?1 AND path = ?2 UNION ALL "
                                      "SELECT path, version, package, sha256, is_promoted FROM pin "
                                      "INDEXED BY pin_by_version "
                                      "WHERE repo_id = ?1 AND package = ?3 AND version_pattern = ?4");

    sql_with(q, file->repo_id, file->path, package_key(policy->arena, policy->type, file->name), pattern);
    return holder_find(policy, file, q);
}

static enum err pin_refusal(struct arena *a, const struct pin_policy *policy, const struct holder *pin,
                            struct why *why)
{
    const char *who = pin->is_promoted ? "ask an administrator to run" : "run";

    if (!*pin->version || !file_identify(a, policy->type, pin->path).package)
        return fail_because(why, ERR_CONFLICT, CAUSE_PINNED,
                            "this path previously had different content. Use a new path, or %s: "
                            "pantera file free %s %s",
                            who, policy->repo, shell_quote(a, pin->path));
    const char *package = package_title(a, policy->type, pin->package, pin->path);
    return fail_because(why, ERR_CONFLICT, CAUSE_PINNED,
                        "this version previously had different content. Use a new version, or %s: "
                        "pantera package free %s %s %s",
                        who, policy->repo, shell_quote(a, package), shell_quote(a, pin->version));
}

/* The version starts anew. Otherwise a download of its first new file would make the pins of the others
 * bind. */
static void loose_pins_drop(const struct pin_policy *policy, int64_t repo_id, const struct holder *pin)
{
    check(sql_run(policy->txn, "DELETE FROM " PINS_OF_VERSION " AND NOT is_promoted", repo_id, pin->package,
                  version_pattern(policy->arena, policy->rules, pin->version), pin->version) == OK);
}

static enum err holders_check(const struct pin_policy *policy, const struct written_file *file,
                              struct why *why)
{
    struct arena *a = policy->arena;
    struct holder holder = { 0 };
    bool has_spellings = variant_of(policy, file->path) != file->path;
    const char *pattern = has_spellings ? version_pattern(a, policy->rules, file->version) : NULL;
    if (has_spellings && policy->promises)
        holder = other_spelling_find(policy, file, pattern);
    if (holder.has_same_bytes)
        return OK;
    if (holder.path)
        return fail_because(why, ERR_CONFLICT, CAUSE_FILE_FINAL,
                            "'%.150s' already exists with different content, and the two file names are "
                            "equivalent. Publish a new version",
                            path_file_name(holder.path));
    if (policy->allows_reuse)
        return OK;
    holder = pin_find(policy, file, pattern);
    if (holder.binds)
        return pin_refusal(a, policy, &holder, why);
    if (holder.path && !holder.has_same_bytes && policy->txn)
        loose_pins_drop(policy, file->repo_id, &holder);
    return OK;
}

enum err pin_refuses(struct txn *t, const struct written_file *file, struct why *why)
{
    struct pin_policy policy;

    if (!policy_read(t, file->repo_id, &policy) || (!policy.promises && !policy.has_pins))
        return OK;
    return is_final(t, &policy, file) ? holders_check(&policy, file, why) : OK;
}

enum err pin_preview(struct meta_reader *r, struct arena *a, const struct planned_file *planned,
                     struct why *why)
{
    struct pin_policy policy = { .arena = a, .reader = r };
    const struct written_file file = { .repo_id = planned->repo_id,
                                       .path = planned->path,
                                       .name = planned->name ? planned->name : "",
                                       .version = planned->version ? planned->version : "",
                                       .sha256 = planned->sha256 };

    if (!policy_load(file.repo_id, &policy))
        return OK;
    return is_final_if(&policy, file.path, planned->is_immutable) ? holders_check(&policy, &file, why) : OK;
}

/* --- freeing --- */

static const char *build_of(const char *version)
{
    return version + strcspn(version, "+");
}

/* Freeing a version ends all pins that reserve it, so a repetition finds none. The pin of another build stays
 * until that build is named. `pin` is a row of named_pins. */
static bool is_freed(const struct pin_policy *policy, struct sql *pin, const char *version)
{
    struct arena *a = policy->arena;
    const char *path = sql_str(pin, 0, a), *pinned = sql_str(pin, 1, a);

    if (!version || version_is_same(a, policy->type, pinned, version))
        return true;
    return variant_of(policy, path) != path && clients_confuse(policy->rules, pinned, version) &&
           strcmp(build_of(pinned), build_of(version)) == 0;
}

static bool freed_pin_next(const struct pin_policy *policy, struct sql *pins, const char *version)
{
    while (sql_row(pins))
        if (is_freed(policy, pins, version))
            return true;
    return false;
}

#define SELECT_PINS "SELECT path, version, package, is_promoted FROM pin "

/* Selects the pins that pin.free may name. NULL: the arguments name neither version nor path. */
static struct sql *named_pins(const struct pin_policy *policy, const json_t *args)
{
    const char *path = arg_text(args, "path");
    const char *package = arg_text(args, "package"), *version = arg_text(args, "version");
    int64_t repo_id = arg_int(args, "repo_id", 0);
    struct arena *a = policy->arena;
    struct sql *q = NULL;

    if (path && !package && !version) {
        /* '0' is the byte after '/'. */
        q = statement(policy, SELECT_PINS "WHERE repo_id = ?1 AND path = ?2 UNION ALL " SELECT_PINS
                                          "WHERE repo_id = ?1 AND path > ?2 || '/' AND path < ?2 || '0'");
        sql_with(q, repo_id, path);
    } else if (!path && package && version && strchr(package, '*')) {
        q = statement(policy, SELECT_PINS "INDEXED BY pin_by_version WHERE repo_id = ?1 "
                                          "AND package >= ?2 AND package < ?2 || char(1114111) "
                                          "AND package GLOB ?3 AND version = ?4");
        package = package_key(a, policy->type, package);
        sql_with(q, repo_id, arena_strndup(a, package, strcspn(package, "*?[")), package, version);
    } else if (!path && package && version) {
        q = statement(policy, SELECT_PINS "INDEXED BY pin_by_version "
                                          "WHERE repo_id = ? AND package = ? AND version_pattern = ?");
        sql_with(q, repo_id, package_key(a, policy->type, package),
                 version_pattern(a, policy->rules, version));
    }
    return q;
}

unsigned pin_free_preview(struct meta_reader *r, struct arena *a, const json_t *args, unsigned limit,
                          struct pinned_file **ret)
{
    struct pin_policy policy = { .arena = a, .reader = r };
    struct sql *q = policy_load(arg_int(args, "repo_id", 0), &policy) ? named_pins(&policy, args) : NULL;
    unsigned count = 0;

    *ret = NULL;
    if (!q)
        return 0;
    while (count < limit && freed_pin_next(&policy, q, arg_text(args, "version"))) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = (struct pinned_file){ .path = sql_str(q, 0, a),
                                                .package = sql_str(q, 2, a),
                                                .is_promoted = sql_int(q, 3) != 0 };
    }
    sql_end(q);
    return count;
}

/* The downloads of a deleted file must not bind its successor. Their day stays, for retention rules. */
static void downloads_forget(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t,
                  "UPDATE download SET count = 0, used_ms = ifnull(used_ms, day * 86400000) "
                  "WHERE repo_id = ?1 AND path = ?2 "
                  "AND NOT EXISTS (SELECT 1 FROM artifact WHERE repo_id = ?1 AND path = ?2)",
                  repo_id, path) == OK);
}

enum err op_pin_free(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t repo_id = arg_int(args, "repo_id", 0), files = 0;
    struct pin_policy policy;

    if (!policy_read(t, repo_id, &policy))
        return fail(why, ERR_NOT_FOUND, "hosted repository not found");
    struct sql *q = named_pins(&policy, args);
    if (!q)
        return fail(why, ERR_BAD_REQUEST, "send either 'package' and 'version', or 'path'");
    const char *version = arg_text(args, "version");
    bool more = freed_pin_next(&policy, q, version);
    while (more && (files == 0 || !txn_spent(t))) {
        const char *path = sql_str(q, 0, txn_arena(t));
        check(sql_run(t, "DELETE FROM pin WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
        downloads_forget(t, repo_id, path);
        files++;
        more = freed_pin_next(&policy, q, version);
    }
    sql_end(q);
    if (files == 0)
        return fail(why, ERR_NOT_FOUND,
                    "this name is not reserved by a deleted or promoted file in '%.100s'. To reuse the name "
                    "of an existing file or version, delete the file or version first",
                    policy.repo);
    *ret_result = json_pack("{s:I, s:b}", "files", (json_int_t)files, "more", more);
    return OK;
}

bool pins_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(
        t, "DELETE FROM pin WHERE repo_id = ?1 AND path = (SELECT path FROM pin WHERE repo_id = ?1)",
        repo_id);
}
