/* SPDX-License-Identifier: Apache-2.0 */
/* Stores OSV records, and the blocks of those that are about malware. records_import takes each record
 * through these steps:
 *
 *   1. record_counts decides whether it may replace the stored *copy* with the same id.
 *   2. record_store replaces that copy. The new one gets the next *revision*, by which match.c finds it.
 *   3. feed_blocks_replace updates its blocks. Records whose aliases are malware get theirs at the end
 *      (alias_blocks.c).
 *
 * A *source* is where records come from. It is *followed* if the leader reads it regularly. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/policy/block.h"
#include "storage/meta/advisories/aliases.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

struct import {
    struct txn *txn;
    const char *source;
    bool is_followed;
    int64_t newest_ms;
    int stored, withdrawn, unchanged, invalid;
    struct block_changes blocks;
    json_t *malware_aliases; /* as keys; their blocks are made after the last record */
};

struct stored_copy {
    int64_t revision; /* The revision is 0 if no copy is stored. */
    int64_t modified_ms, packages;
    bool is_same;
};

static struct stored_copy stored_copy_get(struct txn *t, const char *id, const json_t *advisory)
{
    struct sql *q = sql_query(
        t,
        "SELECT revision, modified_ms, (SELECT count(*) FROM advisory_package WHERE id = ?1), record = ?2 "
        "FROM advisory WHERE id = ?1",
        id, json_get_text(advisory, "record"));
    struct stored_copy copy = { 0 };

    if (sql_row(q))
        copy = (struct stored_copy){ sql_int(q, 0), sql_int(q, 1), sql_int(q, 2), sql_int(q, 3) != 0 };
    sql_end(q);
    return copy;
}

static bool record_has_aliases(struct txn *t, const char *id)
{
    return sql_exists(
        t,
        "SELECT 1 FROM advisory_alias WHERE id = ?1 UNION ALL SELECT 1 FROM advisory_alias WHERE alias = ?1",
        id);
}

static void malware_aliases_note(struct import *im, const char *id)
{
    if (record_has_aliases(im->txn, id))
        malware_aliases_collect(im->txn, id, im->malware_aliases);
}

/* A record changes the findings of its aliases too. */
static void aliases_touch(struct txn *t, const char *id, int64_t revision)
{
    if (record_has_aliases(t, id))
        check(sql_run(t,
                      WITH_ALIAS_SET
                      "UPDATE advisory_package INDEXED BY advisory_package_by_id SET touched = ?2 "
                      "WHERE id IN alias_set AND id <> ?1",
                      id, revision) == OK);
}

static void stored_copy_delete(struct txn *t, const char *id, int64_t revision)
{
    coverage_remove(t, revision);
    relations_remove(t, revision);
    check(sql_run(t,
                  "UPDATE advisory_source SET records = records - 1 WHERE name = "
                  "(SELECT source FROM advisory WHERE revision = ? AND NOT withdrawn)",
                  revision) == OK);
    check(sql_run(t, "DELETE FROM advisory_package WHERE id = ?", id) == OK);
    check(sql_run(t, "DELETE FROM advisory_alias WHERE revision = ?", revision) == OK);
    check(sql_run(t, "DELETE FROM advisory WHERE revision = ?", revision) == OK);
}

static int64_t severity_of(const json_t *rated)
{
    int64_t severity = arg_int(rated, "severity", SEVERITY_UNKNOWN);

    return severity >= 0 && severity <= SEVERITY_CRITICAL ? severity : SEVERITY_UNKNOWN;
}

static const json_t *packages_of(const json_t *record)
{
    const json_t *packages = json_object_get(json_object_get(record, "advisory"), "packages");

    return packages ? packages : json_object_get(record, "blocks");
}

static size_t packages_usable(struct txn *t, const json_t *packages)
{
    struct block_subject subject;
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(packages); i++)
        count += feed_subject_read(t, json_array_get(packages, i), &subject) == OK;
    return count;
}

static void record_insert(struct import *im, const json_t *record, int64_t revision)
{
    const json_t *advisory = json_object_get(record, "advisory"), *packages = packages_of(record), *item;
    const char *id = arg_text(record, "id");
    struct block_subject s;
    size_t i;

    check(sql_run(im->txn,
                  "INSERT INTO advisory (id, summary, link, source, record, vector, score, severity, "
                  "revision, modified_ms, "
                  "published_ms, withdrawn, malware, informational) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, "
                  "?, ?, ?)",
                  id, json_get_text(advisory, "summary"), json_get_text(advisory, "link"), im->source,
                  json_get_text(advisory, "record"), json_get_text(advisory, "vector"),
                  arg_int(advisory, "score", -1), severity_of(advisory), revision,
                  arg_int(record, "modified_ms", 0), arg_int(advisory, "published_ms", 0),
                  json_flag_at(advisory, "withdrawn"), json_flag_at(advisory, "malware"),
                  json_flag_at(advisory, "informational")) == OK);
    json_array_foreach (json_object_get(advisory, "aliases"), i, item)
        if (json_is_string(item))
            check(sql_run(im->txn,
                          "INSERT INTO advisory_alias (revision, part, id, alias) VALUES (?, ?, ?, ?)",
                          revision, i, id, json_string_value(item)) == OK);
    json_array_foreach (packages, i, item)
        if (feed_subject_read(im->txn, item, &s) == OK)
            check(sql_run(
                      im->txn,
                      "INSERT INTO advisory_package (family, key, id, package, versions, registry, fixes, "
                      "vector, score, severity, revision, part) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                      s.kind, s.key, id, s.package, s.versions, json_get_text(item, "registry"),
                      json_get_text(item, "fixes"), json_get_text(item, "vector"), arg_int(item, "score", -1),
                      severity_of(item), revision, i) == OK);
    check(sql_run(im->txn,
                  "INSERT OR IGNORE INTO advisory_spelling SELECT family, lower(key), key "
                  "FROM advisory_package WHERE id = ?1 AND key <> lower(key) "
                  "UNION ALL SELECT family, lower(substr(key, instr(package, ':'))), key "
                  "FROM advisory_package WHERE id = ?1 AND instr(package, ':')",
                  id) == OK);
}

/* A damaged copy never replaces a good one. A record without packages is useful only to rate its aliases,
 * or to show that they are incomplete. */
static bool record_counts(struct txn *t, const json_t *record, const struct stored_copy *old)
{
    const json_t *advisory = json_object_get(record, "advisory");
    int64_t modified_ms = arg_int(record, "modified_ms", 0);

    if (modified_ms > 0 && modified_ms < old->modified_ms &&
        !record_is_misdated(old->modified_ms, txn_now(t)))
        return false;
    if (json_flag_at(advisory, "withdrawn") || old->is_same)
        return true;
    bool is_incomplete = json_flag_at(advisory, "incomplete");
    bool is_read_again = modified_ms > 0 && modified_ms == old->modified_ms &&
                         (int64_t)packages_usable(t, packages_of(record)) >= old->packages;
    if (is_incomplete && old->packages && !is_read_again)
        return false;
    if (packages_usable(t, packages_of(record)) > 0)
        return true;
    bool is_alias = json_array_size(json_object_get(advisory, "aliases")) > 0 ||
                    strncmp(arg_text(record, "id"), "CVE-", 4) == 0;
    return !old->packages && is_alias && (is_incomplete || severity_of(advisory) != SEVERITY_UNKNOWN);
}

/* False: the record does not count, so its blocks stay as they are. */
static bool record_store(struct import *im, const json_t *record)
{
    const json_t *advisory = json_object_get(record, "advisory");
    const char *id = arg_text(record, "id");
    int64_t modified_ms = arg_int(record, "modified_ms", 0);
    struct stored_copy old = stored_copy_get(im->txn, id, advisory);
    bool counts = record_counts(im->txn, record, &old);

    if (modified_ms > im->newest_ms)
        im->newest_ms = modified_ms;
    if (counts && old.revision) /* the new copy may drop an alias */
        malware_aliases_note(im, id);
    if (!counts || (old.is_same && old.modified_ms == modified_ms)) {
        if (counts && !json_flag_at(advisory, "malware"))
            coverage_share(im->txn, old.revision, im->source);
        im->unchanged++;
        return counts;
    }
    int64_t revision = counter_next(im->txn, "advisory");
    if (old.revision) {
        aliases_touch(im->txn, id, revision);
        stored_copy_delete(im->txn, id, old.revision);
    }
    record_insert(im, record, revision);
    coverage_add(im->txn, revision);
    relations_add(im->txn, revision);
    malware_aliases_note(im, id);
    aliases_touch(im->txn, id, revision);
    if (json_flag_at(advisory, "withdrawn"))
        im->withdrawn++;
    else
        im->stored++;
    return true;
}

/* The leader notes the update of a source that it follows only after the last batch (advisory.report). */
static void source_update(const struct import *im)
{
    check(sql_run(
              im->txn,
              "INSERT INTO advisory_source (name, records, newest_ms, updated_ms) VALUES (?1, ?2, ?3, ?4) "
              "ON CONFLICT DO UPDATE SET records = records + ?2, newest_ms = max(newest_ms, ?3), "
              "updated_ms = max(updated_ms, ?4)",
              im->source, im->stored, im->newest_ms, im->is_followed ? (int64_t)0 : txn_now(im->txn)) == OK);
}

static enum err records_import(struct import *im, const json_t *args, struct why *why)
{
    const json_t *record, *unused;
    const char *id;
    size_t i;

    im->malware_aliases = json_in(txn_arena(im->txn), json_object());
    if (json_array_size(json_object_get(args, "records")) > 0)
        check(sql_run(im->txn, "INSERT OR IGNORE INTO advisory_source (name) VALUES (?)", im->source) == OK);
    json_array_foreach (json_object_get(args, "records"), i, record) {
        const json_t *blocks = json_object_get(record, "blocks");
        if (!arg_text(record, "id"))
            return fail(why, ERR_BAD_REQUEST, "each advisory record must have an 'id'");
        im->invalid += (int)(json_array_size(blocks) - packages_usable(im->txn, blocks));
        if (json_object_get(record, "advisory") && !record_store(im, record))
            continue;
        if (json_object_get(im->malware_aliases, arg_text(record, "id")))
            continue;
        enum err e = feed_blocks_replace(im->txn, record, &im->blocks, why);
        if (e != OK)
            return e;
    }
    json_object_foreach (im->malware_aliases, id, unused) {
        enum err e = feed_blocks_replace(im->txn, malware_alias_record(im->txn, id), &im->blocks, why);
        if (e != OK)
            return e;
    }
    if (im->stored || im->withdrawn || im->unchanged)
        source_update(im);
    return OK;
}

enum err op_advisory_import(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct import im = { .txn = t,
                         .source = arg_text(args, "source") ? arg_text(args, "source") : "import",
                         .is_followed = json_flag_at(args, "followed") };
    enum err e = records_import(&im, args, why);

    if (e == OK)
        *ret_result = json_pack("{s:i, s:i, s:i, s:i, s:i, s:i}", "stored", im.stored, "withdrawn",
                                im.withdrawn, "unchanged", im.unchanged, "added", im.blocks.added, "removed",
                                im.blocks.removed, "invalid", im.invalid);
    return e;
}

enum err op_block_feed(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct import im = { .txn = t, .source = "block import" };
    enum err e = records_import(&im, args, why);

    if (e == OK)
        *ret_result = json_pack("{s:i, s:i, s:i}", "added", im.blocks.added, "removed", im.blocks.removed,
                                "invalid", im.invalid);
    return e;
}

enum err op_advisory_report(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    if (!arg_text(args, "source"))
        return fail(why, ERR_BAD_REQUEST, "advisory.report needs a source");
    check(sql_run(t, "INSERT OR IGNORE INTO advisory_source (name) VALUES (?)", arg_text(args, "source")) ==
          OK);
    check(sql_run(t,
                  "UPDATE advisory_source SET tried_ms = ?2, problem = ?3, position = ifnull(?4, position), "
                  "updated_ms = iif(?4 IS NULL, updated_ms, ?2) WHERE name = ?1",
                  arg_text(args, "source"), txn_now(t), json_get_text(args, "problem"),
                  arg_text(args, "position")) == OK);
    return OK;
}
