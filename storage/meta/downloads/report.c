/* SPDX-License-Identifier: Apache-2.0 */
/* Adds a node's report to the history of downloads.
 *
 * A report has downloads in two forms. One *in words* names its file and version, and the reply tells the
 * node the version's id. From then on the node can send it in a *set*: the packed ids of the versions that
 * one downloader has fetched. A *downloader* is a user with a token and an address.
 *
 * op_download_record has the steps: skip a repeated report (period.c), store the sets, store the downloads in
 * words, and apply the limits of the history. What cannot be stored becomes a gap. */
#include <string.h>
#include <sys/param.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/setting.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/downloads/internal.h"
#include "storage/meta/ops.h"

enum { ERASED_DOWNLOADER = 0 };

struct report {
    struct txn *txn;
    int64_t node;
    int64_t clock_offset; /* from the node's monotonic clock to the leader's wall clock */
    bool with_addresses;
};

static const char *field_text(const json_t *download, enum download_field field)
{
    const char *text = json_string_value(json_array_get(download, field));

    return text ? text : "";
}

static int64_t field_number(const json_t *download, enum download_field field)
{
    return json_integer_value(json_array_get(download, field));
}

static bool user_is_deleted(struct txn *t, const char *user)
{
    if (!*user || *user == ':') /* COMPONENT_OWNER and PROJECT_OWNER have no rows */
        return false;
    return !sql_exists(t, "SELECT 1 FROM user WHERE name = ?", user);
}

static int64_t downloader_put(struct txn *t, const json_t *download, bool with_address, int64_t last_ms)
{
    const char *user = field_text(download, DOWNLOAD_USER), *token = field_text(download, DOWNLOAD_TOKEN);
    const char *address = with_address ? field_text(download, DOWNLOAD_ADDRESS) : "";
    struct sql *q = sql_query(t, "SELECT id FROM downloader WHERE user = ? AND token = ? AND address = ?",
                              user, token, address);

    int64_t id = sql_first_number(q);
    if (id) {
        check(sql_run(t, "UPDATE downloader SET last_ms = ?1 WHERE id = ?2 AND last_ms < ?1", last_ms, id) ==
              OK);
        return id;
    }
    if (user_is_deleted(t, user))
        return ERASED_DOWNLOADER;
    id = downloader_ids_add(t, 1);
    check(sql_run(t,
                  "INSERT INTO downloader (id, user, token, address, last_ms, label, origin) "
                  "SELECT ?1, ?2, ?3, ?4, ?5, max(label), max(origin) FROM token WHERE user = ?2 AND id = ?3",
                  id, user, token, address, last_ms) == OK);
    return id;
}

/* Returns 0 if the file is no part of a version, in a format that has versions. */
static int64_t version_put(struct txn *t, const json_t *download, int64_t first_ms)
{
    struct arena *a = txn_arena(t);
    const char *type = field_text(download, DOWNLOAD_TYPE), *path = field_text(download, DOWNLOAD_PATH);
    struct written stored = { field_text(download, DOWNLOAD_NAME), field_text(download, DOWNLOAD_VERSION) };
    struct written subject = package_of_file(a, type, path, stored);
    int64_t repo_id = field_number(download, DOWNLOAD_REPO_ID);

    if (!subject.versions || (!*subject.versions && package_rules(a, type, subject.name)->notation))
        return 0;
    const char *family = type_family(a, type), *key = package_key(a, type, subject.name);
    struct sql *q = sql_query(
        t, "SELECT id FROM downloaded_version WHERE family = ? AND key = ? AND version = ? AND repo_id = ?",
        family, key, subject.versions, repo_id);
    int64_t id = sql_first_number(q);
    if (id)
        return id;
    check(sql_run(
              t,
              "INSERT INTO downloaded_version (family, key, version, name, path, repo_id, proxied, first_ms) "
              "VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
              family, key, subject.versions, *stored.name ? stored.name : subject.name, path, repo_id,
              type_is_proxy(type), first_ms) == OK);
    return sql_last_id(t);
}

/* --- downloads in words --- */

struct batch {
    int64_t downloader_id;
    struct version_set versions;
    struct batch *next;
};

static struct batch *batch_of(struct arena *a, struct batch **list, int64_t downloader_id)
{
    while (*list && (*list)->downloader_id != downloader_id)
        list = &(*list)->next;
    if (!*list)
        *list = arena_memdup(a, &(struct batch){ .downloader_id = downloader_id, .versions.arena = a },
                             sizeof **list);
    return *list;
}

/* Returns the ids of their versions, in the operation's arena. */
static json_t *downloads_put(const struct report *r, const json_t *downloads)
{
    struct txn *t = r->txn;
    json_t *ids = json_in(txn_arena(t), json_array());
    struct batch *batches = NULL;
    const json_t *download;
    size_t i;

    json_array_foreach (downloads, i, download) {
        struct version_use use = { .first_ms = field_number(download, DOWNLOAD_FIRST) + r->clock_offset,
                                   .last_ms = field_number(download, DOWNLOAD_LAST) + r->clock_offset,
                                   .count = field_number(download, DOWNLOAD_COUNT) };
        use.version_id = version_put(t, download, use.first_ms);
        json_array_append_new(ids, json_integer(use.version_id));
        if (!use.version_id)
            continue;
        int64_t downloader_id = downloader_put(t, download, r->with_addresses, use.last_ms);
        download_version_keep(t, use.version_id);
        version_set_add(&batch_of(txn_arena(t), &batches, downloader_id)->versions, use);
    }
    for (struct batch *b = batches; b; b = b->next)
        download_batch_add(t, b->downloader_id, version_set_pack(&b->versions, SLOT_SECOND));
    return ids;
}

/* --- downloads in sets --- */

static void loss_note(const struct report *r, const json_t *from, const json_t *until)
{
    download_gap_add(r->txn, &(struct download_gap){ .node = r->node,
                                                     .from_ms = json_integer_value(from) + r->clock_offset,
                                                     .until_ms = json_integer_value(until) + r->clock_offset,
                                                     .reason = "dropped" });
}

/* Returns false if the set is malformed. */
static bool set_put(const struct report *r, const json_t *set)
{
    const char *text = json_get_text(set, "versions");
    struct packed_versions packed = { .first_ms = arg_int(set, "first", 0) + r->clock_offset,
                                      .last_ms = arg_int(set, "last", 0) + r->clock_offset };
    const struct version_filter nothing = { 0 };

    packed.data = base64_decode(txn_arena(r->txn), text, strlen(text), &packed.size);
    if (!packed.data || !version_set_unpack(&(struct version_set){ 0 }, packed, &nothing))
        return false;
    int64_t downloader_id =
        downloader_put(r->txn, json_object_get(set, "by"), r->with_addresses, packed.last_ms);
    download_batch_add(r->txn, downloader_id, packed);
    return true;
}

enum err op_download_record(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *downloads = json_object_get(args, "downloads"), *dropped = json_object_get(args, "dropped");
    const json_t *sets = json_object_get(args, "sets"), *set;
    const json_t *settings = json_in(txn_arena(t), setting_of(t, "downloads"));
    /* A node with a wrong clock must neither date rows beyond the limit of age nor vouch for the future. */
    int64_t sent_ms = MAX(MIN(arg_int(args, "wall_ms", 0), txn_now(t)), txn_now(t) - DOWNLOAD_TIMEOUT_MS);
    const struct report r = { .txn = t,
                              .node = arg_int(args, "node", 0),
                              .clock_offset = sent_ms - arg_int(args, "sent", 0),
                              .with_addresses = !json_is_false(json_object_get(settings, "addresses")) };
    size_t i;

    if (r.node <= 0 || !arg_text(args, "incarnation") ||
        json_array_size(downloads) + json_array_size(sets) > DOWNLOAD_BATCH)
        return fail(why, ERR_BAD_REQUEST, "download.record: bad arguments");
    enum report_standing standing =
        download_reporter_advance(t, args, arg_int(args, "complete", 0) + r.clock_offset);
    if (standing == REPORT_REPEATED)
        return OK;
    if (dropped)
        loss_note(&r, json_array_get(dropped, 0), json_array_get(dropped, 1));
    /* After a restore or a day of silence, the node's ids may mean other versions. */
    bool are_ids_valid = standing == REPORT_NEXT;
    int64_t rows_before = download_rows_add(t, 0);
    json_array_foreach (sets, i, set)
        if (!are_ids_valid || !set_put(&r, set))
            loss_note(&r, json_object_get(set, "first"), json_object_get(set, "last"));
    json_t *ids = downloads_put(&r, downloads);
    download_limits_apply(t, settings, rows_before);
    if (are_ids_valid)
        *ret_result = json_pack("{s:O}", "ids", ids);
    return OK;
}
