/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the body of a commit. Each line is {"key", "value"}: first the header, then one for each edit. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/huggingface/write/write.h"

#define MESSAGE_MAX KIB(16)

/* The id is random, because files are stored under it before the parent is certain. */
struct commit_draft *draft_begin(struct upload *u, const struct hub_call *call)
{
    struct commit_draft *draft = upload_format(u, sizeof *draft);
    char *id = arena_alloc(&u->arena, GIT_ID_LENGTH + 1);

    random_hex(id, GIT_ID_LENGTH / 2);
    u->release.version = id;
    u->package = arena_strdup(&u->arena, call->at.model.package);
    u->user = arena_strdup(&u->arena, call->req->user ? call->req->user : "");
    draft->revision = arena_strdup(&u->arena, call->at.revision);
    return draft;
}

const char *draft_branch(struct arena *a, const struct commit_draft *draft)
{
    if (hub_after(draft->revision, REF_BRANCH) || hub_after(draft->revision, REF_PULL))
        return draft->revision;
    return arena_printf(a, REF_BRANCH "%s", draft->revision);
}

static const char *file_put(struct upload *u, const char *path, const char *data, size_t size)
{
    const struct upload_file file = { .path =
                                          hub_stored_path(&u->arena, u->package, u->release.version, path),
                                      .content_type = HUB_FILE_TYPE,
                                      .data = data,
                                      .size = size,
                                      .reason = "commits are immutable" };

    upload_put(u, &file);
    return file.path;
}

static enum err header_read(struct upload *u, const json_t *header, struct why *why)
{
    struct commit_draft *draft = u->format;
    struct arena *a = &u->arena;
    const char *title = json_get_text(header, "summary"), *message = json_get_text(header, "description");
    const char *given_id = json_string_at(header, "commitOid");

    if (!*title || strlen(title) + strlen(message) > MESSAGE_MAX)
        return fail(why, ERR_BAD_REQUEST,
                    "a commit requires a summary, and its message cannot exceed %zu bytes", MESSAGE_MAX);
    if (given_id && !hub_is_git_id(given_id))
        return fail(why, ERR_BAD_REQUEST, "commitOid must be 40 lowercase hexadecimal digits");
    if (given_id)
        u->release.version = given_id;
    draft->has_given_id = given_id != NULL;
    draft->parent = text_lower(a, json_get_text(header, "parentCommit"));
    const char *branch = draft->opens_pull_request ? "" : draft_branch(a, draft);
    draft->record = json_text(a, json_pack("{s:s, s:s, s:s, s:s}", "branch", branch, "title", title,
                                           "message", message, "author", u->user));
    draft->record_path = file_put(u, record_name(a, u->released_ms), draft->record, strlen(draft->record));
    return OK;
}

static enum err inline_file_read(struct upload *u, const json_t *value, struct file_edit *edit,
                                 struct why *why)
{
    const char *data = json_string_at(value, "content"), *encoding = json_get_text(value, "encoding");
    size_t size = json_string_length(json_object_get(value, "content"));

    if (data && strcmp(encoding, "base64") == 0)
        data = base64_decode(&u->arena, data, size, &size);
    else if (*encoding && strcmp(encoding, "utf-8") != 0)
        data = NULL;
    if (!data)
        return fail(why, ERR_BAD_REQUEST, "'%.150s' requires content encoded as base64 or utf-8", edit->path);
    edit->size = (int64_t)size;
    edit->digests.kinds = DIGEST_SHA256;
    sha256(data, size, edit->digests.sha256);
    file_put(u, edit->path, data, size);
    return OK;
}

static enum err lfs_file_read(const json_t *value, struct file_edit *edit, struct why *why)
{
    const json_t *size = json_object_get(value, "size");

    edit->size = json_is_integer(size) ? json_integer_value(size) : -1;
    edit->digests = digests_of_sha256(json_get_text(value, "oid"));
    return edit->digests.kinds
               ? OK
               : fail(why, ERR_BAD_REQUEST, "the oid of '%.150s' is not a SHA-256 digest", edit->path);
}

static enum edit_kind edit_kind_of(const json_t *line)
{
    static const char *const keys[EDIT_KINDS] = { "file", "lfsFile", "deletedFile", "deletedFolder" };
    enum edit_kind kind = EDIT_INLINE;

    while (kind < EDIT_KINDS && strcmp(json_get_text(line, "key"), keys[kind]) != 0)
        kind++;
    return kind;
}

static enum err edit_read(struct upload *u, const json_t *line, struct why *why)
{
    struct commit_draft *draft = u->format;
    const json_t *value = json_object_get(line, "value");

    draft->edits = arena_grow(&u->arena, draft->edits, draft->edit_count, sizeof *draft->edits);
    struct file_edit *edit = &draft->edits[draft->edit_count++];
    *edit = (struct file_edit){ .kind = edit_kind_of(line), .path = json_get_text(value, "path") };
    if (edit->kind == EDIT_DELETE_FOLDER && text_has_suffix(edit->path, "/"))
        edit->path = text_without_suffix(&u->arena, edit->path, "/");
    if (!hub_path_valid(edit->path) || record_time(edit->path))
        return fail(why, ERR_BAD_REQUEST, "the path '%.150s' is not allowed in a commit",
                    percent_encode(&u->arena, edit->path, true));
    if (edit->kind == EDIT_INLINE)
        return inline_file_read(u, value, edit, why);
    return edit->kind == EDIT_LFS ? lfs_file_read(value, edit, why) : OK;
}

static json_t *line_take(struct arena *a, const char **rest)
{
    size_t length = strcspn(*rest, "\n");
    json_t *line = json_in(a, json_read_foreign(*rest, length, 0, NULL));

    *rest += length + strspn(*rest + length, "\r\n");
    return line;
}

enum err draft_read(struct upload *u, const char *body, struct why *why)
{
    json_t *line = line_take(&u->arena, &body), *files = json_in(&u->arena, json_object());
    const char *path;

    if (strcmp(json_get_text(line, "key"), "header") != 0)
        return fail(why, ERR_BAD_REQUEST,
                    "a commit must consist of JSON lines, and the first line must have the key 'header'");
    u->document = releases_path(&u->arena, u->package);
    enum err e = header_read(u, json_object_get(line, "value"), why);
    for (unsigned number = 2; e == OK && *body && !budget_spent(); number++) {
        line = line_take(&u->arena, &body);
        enum edit_kind kind = edit_kind_of(line);
        if (kind == EDIT_KINDS)
            return fail(why, ERR_BAD_REQUEST,
                        "line %u of the commit request is truncated or has an unknown key", number);
        if (kind == EDIT_INLINE || kind == EDIT_LFS) /* The last line about a path counts. */
            json_object_set(files, json_get_text(json_object_get(line, "value"), "path"), line);
        else
            e = edit_read(u, line, why);
        if (json_object_size(files) > HOSTED_FILES_MAX || number > 2 * HOSTED_FILES_MAX + 1)
            return history_too_many_files(why);
    }
    json_object_foreach (files, path, line)
        if (e == OK)
            e = edit_read(u, line, why);
    return e;
}
