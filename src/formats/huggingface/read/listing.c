/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the files of a commit: all of them with the model's facts, a page of a folder, or chosen paths.
 * Refused files are left out, so that the download of a whole snapshot gets the rest. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/huggingface/read/read.h"
#include "src/formats/huggingface/read/snapshot.h"

enum { PAGE_ENTRIES = 1000, PATHS_MAX = 2000 };
enum { HEADER_WARNING, HEADER_LINK }; /* These are places in document_answer.headers. */

/* --- what the lists share --- */

static json_t *lfs_json(const struct snapshot_entry *file, const char *digest_key)
{
    if (!*file->sha256)
        return NULL;
    return json_pack("{s:s, s:I, s:I}", digest_key, file->sha256, "size", (json_int_t)file->size,
                     "pointerSize", (json_int_t)lfs_pointer_size(file->size));
}

static json_t *entry_json(const struct snapshot_entry *entry)
{
    if (entry->size == SIZE_OF_FOLDER)
        return json_pack("{s:s, s:s, s:i, s:s}", "type", "directory", "oid", entry->git_id, "size", 0, "path",
                         entry->path);
    return json_pack("{s:s, s:s, s:I, s:o*, s:s}", "type", "file", "oid", entry->git_id, "size",
                     (json_int_t)entry->size, "lfs", lfs_json(entry, "oid"), "path", entry->path);
}

static bool is_refused(const json_t *patterns, const struct snapshot_entry *entry)
{
    return entry->size != SIZE_OF_FOLDER && refused_check(patterns, entry->path, NULL) != OK;
}

static void omission_note(const struct document_request *q, struct document_answer *answer, const char *path,
                          const char *reason)
{
    const char **header = answer->headers[HEADER_WARNING];

    if (header[0])
        return;
    header[0] = "X-HF-Warning";
    header[1] = arena_printf(q->arena, "files of %s; Files such as '%.200s' are omitted, because %s",
                             q->package, percent_encode(q->arena, path, true), reason);
}

static void refusal_note(const struct document_request *q, struct document_answer *answer, const char *path)
{
    omission_note(q, answer, path, "the repository does not allow them");
}

/* Returns the facts about the model, and warns of a file that the snapshot lacks. */
static json_t *facts_read(const struct document_request *q, const struct document_source *s,
                          struct document_answer *answer)
{
    const char *end = snapshot_open(s->data, s->size).at;
    json_t *facts = json_in(q->arena, json_read(s->data, (size_t)(end - s->data), 0, NULL));
    const char *unserved = json_string_at(facts, SNAPSHOT_UNSERVED);

    if (unserved)
        omission_note(q, answer, unserved, "their names are unsafe or the upstream provides no digest");
    json_object_del(facts, SNAPSHOT_UNSERVED);
    json_object_del(facts, SNAPSHOT_BLOCKED);
    return facts;
}

/* A long list is composed off the loop. Its options travel as the document's variant. Takes `options`. */
static void listing_send(const struct hub_found *found, const struct document_kind *kind, json_t *options)
{
    struct hub_call *call = found->call;
    struct document d = hub_document(call->arena, kind, &call->at.model, "revision", found->commit);

    json_object_set(options, "refused", refused_patterns(call));
    d.variant = json_text(call->arena, options);
    registry_document(call->req, found->member, &d, hub_fail_download);
}

static const json_t *listing_options(const struct document_request *q)
{
    return json_in(q->arena, json_read(q->variant, strlen(q->variant), 0, NULL));
}

/* --- the model --- */

static json_t *sibling_json(const struct snapshot_entry *file, bool with_digests)
{
    if (!with_digests)
        return json_pack("{s:s}", "rfilename", file->path);
    return json_pack("{s:s, s:s, s:I, s:o*}", "rfilename", file->path, "blobId", file->git_id, "size",
                     (json_int_t)file->size, "lfs", lfs_json(file, "sha256"));
}

static enum err info_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    const json_t *options = listing_options(q);
    json_t *info = json_pack("{s:b, s:b, s:[]}", "private", false, "gated", false, "tags"),
           *siblings = json_array();
    struct snapshot snapshot = snapshot_open(sources->data, sources->size);
    struct snapshot_entry entry;

    json_object_update(info, facts_read(q, sources, answer));
    json_object_update(info, json_object_get(options, "commit"));
    while (!budget_spent() && snapshot_next(&snapshot, q->arena, &entry)) {
        if (is_refused(json_object_get(options, "refused"), &entry))
            refusal_note(q, answer, entry.path);
        else if (entry.size != SIZE_OF_FOLDER)
            json_array_append_new(siblings, sibling_json(&entry, json_flag_at(options, "blobs")));
    }
    json_object_set_new(info, "siblings", siblings);
    return document_json(info, ret, answer);
}

static void info_send(const struct hub_found *found)
{
    static const struct document_kind kind = { HUB_DOCUMENT("huggingface-info"), .prepared = &snapshot_kind,
                                               .compose = info_compose };
    char text[32];
    const char *time = found->released_ms ? clock_rfc3339_ms(found->released_ms, text) : NULL;
    json_t *commit = json_pack("{s:s, s:s, s:s*}", "id", found->call->at.model.id, "sha", found->commit,
                               "lastModified", time);

    listing_send(found, &kind,
                 json_pack("{s:o, s:b}", "commit", commit, "blobs", hub_query_flag(found->call, "blobs")));
}

void hub_info(struct hub_call *call, const struct repo *repo)
{
    hub_find_commit(call, repo, info_send);
}

/* --- a folder --- */

static enum err tree_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    const json_t *options = listing_options(q);
    const char *prefix = json_get_text(options, "prefix");
    struct snapshot snapshot = snapshot_open(sources->data, sources->size);
    struct snapshot_entry entry;
    json_t *page = json_array();

    (void)facts_read(q, sources, answer);
    snapshot_seek(&snapshot, prefix);
    snapshot_seek(&snapshot, json_get_text(options, "cursor"));
    while (!budget_spent() && snapshot_next(&snapshot, q->arena, &entry) && hub_after(entry.path, prefix)) {
        if (!json_flag_at(options, "recursive") && strchr(entry.path + strlen(prefix), '/'))
            continue;
        if (is_refused(json_object_get(options, "refused"), &entry)) {
            refusal_note(q, answer, entry.path);
        } else if (json_array_size(page) < PAGE_ENTRIES) {
            json_array_append_new(page, entry_json(&entry));
        } else {
            answer->headers[HEADER_LINK][0] = "Link";
            answer->headers[HEADER_LINK][1] =
                arena_printf(q->arena, "<%s/%s&cursor=%s>; rel=\"next\"", q->base,
                             json_get_text(options, "url"), percent_encode(q->arena, entry.path, false));
            break;
        }
    }
    return document_json(page, ret, answer);
}

static void tree_send(const struct hub_found *found)
{
    static const struct document_kind kind = { HUB_DOCUMENT("huggingface-tree"), .prepared = &snapshot_kind,
                                               .compose = tree_compose };
    struct hub_call *call = found->call;
    struct arena *a = call->arena;
    const char *folder =
        text_has_suffix(call->at.path, "/") ? text_without_suffix(a, call->at.path, "/") : call->at.path;
    const char *cursor = query_get(a, call->req->query, "cursor"), *slash = *folder ? "/" : "";
    struct snapshot snapshot = snapshot_open(found->snapshot, found->snapshot_size);
    bool is_recursive = hub_query_flag(call, "recursive");
    struct snapshot_entry entry;
    struct why why;

    if (cursor && !hub_path_valid(cursor)) {
        reply_fail_text(call->req, ERR_BAD_REQUEST,
                        "invalid cursor; use the link from the previous response");
        return;
    }
    if (*folder && (!snapshot_find(snapshot, a, folder, &entry) || entry.size != SIZE_OF_FOLDER)) {
        fail(&why, ERR_NOT_FOUND, "the commit %s has no folder '%.150s'", found->commit, folder);
        hub_fail(call->req, "EntryNotFound", ERR_NOT_FOUND, &why);
        return;
    }
    /* The next page names the commit, because the branch may move meanwhile. */
    const char *url = arena_printf(a, "%s/tree/%s%s%s?recursive=%d", call->at.model.api, found->commit, slash,
                                   percent_encode(a, folder, true), is_recursive);
    listing_send(found, &kind,
                 json_pack("{s:s+, s:s*, s:b, s:s}", "prefix", folder, slash, "cursor", cursor, "recursive",
                           is_recursive, "url", url));
}

void hub_tree(struct hub_call *call, const struct repo *repo)
{
    hub_find_commit(call, repo, tree_send);
}

/* --- chosen paths --- */

/* Python's client sends a form, and JavaScript's sends JSON. */
static const json_t *paths_asked(const struct hub_call *call)
{
    if (call->json)
        return json_object_get(call->json, "paths");
    json_t *paths = json_in(call->arena, json_array());
    for (char *rest = arena_strdup(call->arena, call->body); rest && json_array_size(paths) <= PATHS_MAX;) {
        const char *path = query_get(call->arena, strsep(&rest, "&"), "paths");
        if (path)
            json_array_append_new(paths, json_string(path));
    }
    return paths;
}

static void paths_send(const struct hub_found *found)
{
    struct hub_call *call = found->call;
    const json_t *paths = paths_asked(call), *refused = refused_patterns(call), *path;
    struct snapshot snapshot = snapshot_open(found->snapshot, found->snapshot_size);
    struct snapshot_entry entry;
    size_t i;

    if (!json_is_array(paths) || json_array_size(paths) > PATHS_MAX) {
        reply_fail_text(call->req, ERR_BAD_REQUEST, "'paths' must be a list of at most %d paths", PATHS_MAX);
        return;
    }
    json_t *entries = json_array();
    json_array_foreach (paths, i, path)
        if (json_is_string(path) && snapshot_find(snapshot, call->arena, json_string_value(path), &entry) &&
            !is_refused(refused, &entry))
            json_array_append_new(entries, entry_json(&entry));
    reply_json(call->req, 200, entries);
}

void hub_paths_info(struct hub_call *call, const struct repo *repo)
{
    hub_find_commit(call, repo, paths_send);
}
