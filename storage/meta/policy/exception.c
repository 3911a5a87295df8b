/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the exceptions to the policy (pantera/meta/policy/exception.h). */
#include "pantera/meta/policy/exception.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

enum { PACKAGES_MAX = 1000, ADVISORIES_MAX = 5000, VERSION_MAX = 255, REASON_MAX = 500, STARS_MAX = 8 };
#define EXPIRED_KEPT_MS (30LL * 24 * 3600 * 1000)

/* --- reading --- */

#define SELECT_WHERE(condition)                                                                              \
    "SELECT kind, e.id, repo_id, r.name, subject, version, reason, e.created_by, e.created_ms, until_ms, "   \
    "r.type FROM exception e LEFT JOIN repository r ON r.id = repo_id "                                      \
    "WHERE (repo_id = 0 OR r.id NOT NULL) AND " condition

static struct exceptions exceptions_read(struct sql *q, struct arena *a)
{
    struct exceptions all = { 0 };

    while (sql_row(q)) {
        all.items = arena_grow(a, all.items, all.count, sizeof *all.items);
        all.items[all.count++] = (struct exception){
            .kind = sql_str(q, 0, a),
            .id = sql_int(q, 1),
            .repo_id = sql_int(q, 2),
            .repo = sql_str(q, 3, a),
            .subject = sql_str(q, 4, a),
            .version = sql_str(q, 5, a),
            .reason = sql_str(q, 6, a),
            .by = sql_str(q, 7, a),
            .created_ms = sql_int(q, 8),
            .until_ms = sql_int(q, 9),
            .type = sql_str(q, 10, a),
        };
    }
    sql_end(q);
    return all;
}

struct exceptions exceptions_of_kind(struct meta_reader *r, struct arena *a, const char *kind)
{
    return exceptions_read(sql_query(r, SELECT_WHERE("kind = ?"), kind), a);
}

struct exceptions exceptions_of_packages(struct meta_reader *r, struct arena *a, int64_t repo_id)
{
    return exceptions_read(sql_query(r, SELECT_WHERE("kind = 'package' AND repo_id IN (0, ?)"), repo_id), a);
}

struct exceptions exceptions_of_key(struct meta_reader *r, struct arena *a, const char *key)
{
    struct sql *q = sql_query(
        r, SELECT_WHERE("kind = 'version' AND repo_id IN (SELECT id FROM repository) AND subject = ?"), key);

    return exceptions_read(q, a);
}

struct exceptions exceptions_of_versions(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                         const char *key)
{
    return exceptions_read(
        sql_query(r, SELECT_WHERE("kind = 'version' AND repo_id = ? AND subject = ?"), repo_id, key), a);
}

/* --- what the kinds share --- */

/* Finds the repository that the arguments name. Without one, `ret->id` is 0. */
static enum err repo_read(struct txn *t, const json_t *args, struct repository_row *ret, struct why *why)
{
    const char *name = arg_text(args, "repo");

    *ret = (struct repository_row){ 0 };
    if (name && repository_get(txn_reader(t), txn_arena(t), name, ret) != OK)
        return fail(why, ERR_NOT_FOUND, "Repository '%.200s' not found", name);
    return OK;
}

/* Takes the reason, the end and the author from the operation's arguments. */
static void exception_insert(struct txn *t, struct exception e, const json_t *args)
{
    check(sql_run(t,
                  "INSERT INTO exception (kind, id, repo_id, subject, version, reason, until_ms, created_ms, "
                  "created_by) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
                  e.kind, e.id, e.repo_id, e.subject, e.version, arg_text(args, "reason"),
                  arg_int(args, "until_ms", 0), txn_now(t), arg_text(args, "by")) == OK);
}

static enum err room_check(struct txn *t, const char *kind, int limit, struct why *why)
{
    if (sql_exists(t, "SELECT 1 FROM exception WHERE kind = ? LIMIT 1 OFFSET ?", kind, limit - 1))
        return fail(why, ERR_CONFLICT,
                    "the limit of %d exceptions of the kind '%s' has been reached; remove some first", limit,
                    kind);
    return OK;
}

static enum err exception_delete(struct txn *t, const char *kind, int64_t id, struct why *why)
{
    if (!sql_exists(t, "SELECT 1 FROM exception WHERE kind = ? AND id = ?", kind, id))
        return fail(why, ERR_NOT_FOUND, "exception not found");
    return sql_run(t, "DELETE FROM exception WHERE kind = ? AND id = ?", kind, id);
}

bool exceptions_forget(struct txn *t, int64_t repo_id)
{
    static const char *const kinds[] = { EXCEPTION_VERSION, EXCEPTION_PACKAGE, EXCEPTION_ADVISORY };

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (sql_run_repeatedly(
                t,
                "DELETE FROM exception WHERE kind = ?1 AND repo_id = ?2 "
                "AND (subject, version, id) = "
                "(SELECT subject, version, id FROM exception WHERE kind = ?1 AND repo_id = ?2)",
                kinds[i], repo_id))
            return true;
    return false;
}

/* --- versions --- */

static void version_delete(struct txn *t, int64_t repo_id, const char *key, const char *version)
{
    check(sql_run(
              t,
              "DELETE FROM exception WHERE kind = 'version' AND repo_id = ? AND subject = ? AND version = ?",
              repo_id, key, version) == OK);
}

static void version_allow(struct txn *t, int64_t repo_id, const char *key, const char *version,
                          const json_t *args)
{
    version_delete(t, repo_id, key, version);
    exception_insert(t,
                     (struct exception){
                         .kind = EXCEPTION_VERSION, .repo_id = repo_id, .subject = key, .version = version },
                     args);
    check(sql_run(t, "DELETE FROM cooldown_block WHERE repo_id = ? AND key = ? AND version = ?", repo_id, key,
                  version) == OK);
}

/* Rows have a version as the index spells it. Allows the known spellings of `w`, and returns their number. */
static size_t spellings_allow(struct txn *t, const struct repository_row *repo, struct written w,
                              const json_t *args)
{
    struct arena *a = txn_arena(t);
    const char *key = package_key(a, repo->type, w.name), **found = NULL;
    size_t count = 0;
    struct sql *q = sql_query(
        t,
        "SELECT version FROM cooldown_block WHERE repo_id = ?1 AND key = ?2 UNION "
        "SELECT version FROM exception WHERE kind = 'version' AND repo_id = ?1 AND subject = ?2 UNION "
        "SELECT version FROM cooldown_seen WHERE repo_id = ?1 AND key = ?2 UNION "
        "SELECT version FROM artifact INDEXED BY artifact_by_name "
        "WHERE repo_id = ?1 AND name IN (?2, ?3) AND doc IS NOT NULL",
        repo->id, key, w.name);

    while (sql_row(q))
        if (*sql_str(q, 0, NULL) && version_is(type_rules(repo->type), sql_str(q, 0, NULL), w.versions)) {
            found = arena_grow(a, found, count, sizeof *found);
            found[count++] = sql_str(q, 0, a);
        }
    sql_end(q);
    for (size_t i = 0; i < count; i++)
        version_allow(t, repo->id, key, found[i], args);
    return count;
}

static enum err version_args_read(struct txn *t, const json_t *args, struct repository_row *ret_repo,
                                  struct written *ret, struct why *why)
{
    enum err e = repo_read(t, args, ret_repo, why);

    if (e != OK)
        return e;
    if (!ret_repo->id)
        return fail_missing(why, "repo", "'repo' is required");
    return single_version_read(txn_arena(t), ret_repo->type, json_get_text(args, "package"),
                               arg_text(args, "version"), ret, why);
}

enum err op_cooldown_unblock(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *as_written = arg_text(args, "version");
    struct arena *a = txn_arena(t);
    struct repository_row repo;
    struct written w = { "", "" };
    enum err e = version_args_read(t, args, &repo, &w, why);

    if (e != OK || spellings_allow(t, &repo, w, args) > 0)
        return e;
    /* The version is not known yet, so upstream may spell it in either way. */
    const char *key = package_key(a, repo.type, w.name);
    version_allow(t, repo.id, key, w.versions, args);
    if (as_written && version_read(a, package_rules(a, repo.type, w.name), as_written))
        version_allow(t, repo.id, key, as_written, args);
    return OK;
}

enum err op_cooldown_unblock_all(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t before_ms = arg_int(args, "before_ms", txn_now(t)), count = 0;
    struct repository_row repo;
    bool is_spent = false;
    enum err e = repo_read(t, args, &repo, why);

    if (e != OK)
        return e;
    /* Leaves out blocks that are newer than the first step: the caller has not seen them. */
    struct sql *q =
        sql_query(t, "SELECT key, version FROM cooldown_block WHERE repo_id = ? AND blocked_ms <= ?", repo.id,
                  before_ms);
    for (; !is_spent && sql_row(q); count++) {
        version_allow(t, repo.id, sql_str(q, 0, txn_arena(t)), sql_str(q, 1, txn_arena(t)), args);
        is_spent = txn_spent(t);
    }
    sql_end(q);
    *ret_result = json_pack("{s:I, s:b, s:I}", "unblocked", (json_int_t)count, "more", is_spent, "before_ms",
                            (json_int_t)before_ms);
    return OK;
}

/* Deletes the exceptions for all spellings of the version, and returns their number. */
static size_t spellings_delete(struct txn *t, const struct repository_row *repo, const char *key,
                               const char *version)
{
    struct exceptions all = exceptions_of_versions(txn_reader(t), txn_arena(t), repo->id, key);
    size_t count = 0;

    for (unsigned i = 0; i < all.count; i++)
        if (version_is(type_rules(repo->type), all.items[i].version, version)) {
            version_delete(t, repo->id, key, all.items[i].version);
            count++;
        }
    return count;
}

enum err op_cooldown_unrelease(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct arena *a = txn_arena(t);
    struct repository_row repo;
    struct written w = { "", "" };
    enum err e = version_args_read(t, args, &repo, &w, why);

    if (e != OK)
        return e;
    const char *key = package_key(a, repo.type, w.name), *synonym = package_synonym(a, repo.type, key);
    size_t count = spellings_delete(t, &repo, key, w.versions);
    if (synonym && config_is_third_party(repo.type, repo_settings_get(t, repo.id)))
        count += spellings_delete(t, &repo, synonym, w.versions);
    if (count == 0)
        return fail(why, ERR_NOT_FOUND, "no exception was found for %.100s %.60s", w.name, w.versions);
    return OK;
}

/* --- packages --- */

static bool pattern_is_valid(const char *pattern, size_t length_max)
{
    size_t length = pattern ? strlen(pattern) : 0;
    unsigned stars = 0;

    for (size_t i = 0; i < length; i++) {
        if ((unsigned char)pattern[i] < ' ' || pattern[i] == 0x7f)
            return false;
        stars += pattern[i] == '*';
    }
    return length >= 1 && length <= length_max && stars <= STARS_MAX;
}

static enum err package_args_check(struct txn *t, const json_t *args, struct why *why)
{
    const char *reason = arg_text(args, "reason");
    int64_t until_ms = arg_int(args, "until_ms", 0);

    if (!pattern_is_valid(arg_text(args, "package"), LIMIT_PATH))
        return fail_input(why, "package", "the package must be a name, or a pattern with * and ?");
    if (!pattern_is_valid(arg_text(args, "version"), VERSION_MAX))
        return fail_input(why, "version", "'version' must be a version, or a pattern with * and ?");
    if (!reason || !*reason || strlen(reason) > REASON_MAX)
        return fail_missing(why, "reason", "'reason' is required and must be at most %d bytes", REASON_MAX);
    if (until_ms && until_ms <= txn_now(t))
        return fail_input(why, "expires", "'expires' is in the past");
    return OK;
}

enum err op_cooldown_exempt(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct repository_row repo;
    enum err e;

    if ((e = package_args_check(t, args, why)) || (e = repo_read(t, args, &repo, why)))
        return e;
    check(sql_run(t, "DELETE FROM exception WHERE kind = 'package' AND until_ms BETWEEN 1 AND ?",
                  txn_settled(t) - EXPIRED_KEPT_MS) == OK);
    if ((e = room_check(t, EXCEPTION_PACKAGE, PACKAGES_MAX, why)))
        return e;
    const struct exception added = { .kind = EXCEPTION_PACKAGE,
                                     .id = counter_next(t, "cooldown_exemption"),
                                     .repo_id = repo.id,
                                     .subject = arg_text(args, "package"),
                                     .version = arg_text(args, "version") };
    exception_insert(t, added, args);
    *ret_result = json_pack("{s:I}", "id", (json_int_t)added.id);
    return OK;
}

enum err op_cooldown_unexempt(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    return exception_delete(t, EXCEPTION_PACKAGE, arg_int(args, "id", 0), why);
}

/* --- advisories --- */

enum err op_waiver_add(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *advisory = arg_text(args, "advisory");
    struct repository_row repo;
    enum err e;

    if (!advisory || !arg_text(args, "reason"))
        return fail_input(why, "advisory", "'advisory' and 'reason' are required");
    if ((e = repo_read(t, args, &repo, why)))
        return e;
    check(sql_run(
              t,
              "DELETE FROM exception WHERE kind = 'advisory' AND subject = ? COLLATE NOCASE AND repo_id = ?",
              advisory, repo.id) == OK);
    if ((e = room_check(t, EXCEPTION_ADVISORY, ADVISORIES_MAX, why)))
        return e;
    const struct exception added = { .kind = EXCEPTION_ADVISORY,
                                     .id = counter_next(t, "waiver"),
                                     .repo_id = repo.id,
                                     .subject = advisory,
                                     .version = "*" };
    exception_insert(t, added, args);
    *ret_result = json_pack("{s:I}", "id", (json_int_t)added.id);
    return OK;
}

enum err op_waiver_remove(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    return exception_delete(t, EXCEPTION_ADVISORY, arg_int(args, "id", 0), why);
}
