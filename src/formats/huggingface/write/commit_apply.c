/* SPDX-License-Identifier: Apache-2.0 */
/* Puts a commit on top of its branch. The commit gets the files of its parent as links to the same bytes.
 * All of this runs on a pool thread, and again with the new parent if another commit came first.
 *
 * commit_apply finds the parent, and ends early if the edits change nothing. Otherwise it adds the commit,
 * its record (history.h), the edited files and the inherited ones, and opens a pull request if asked to. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/huggingface/write/write.h"

struct attempt {
    struct upload *upload;
    struct commit_draft *draft;
    struct history *history;
    struct hub_commit *parent, *commit; /* The first commit of a model has no parent. */
    json_t *inherited;                  /* {path: index in the parent's files}, for the files that stay */
};

/* --- the parent --- */

/* True if the client has named no parent, or this one, or the foreign head for which it stands in. */
static bool parent_is_expected(const struct attempt *t)
{
    const char *id = t->parent ? t->parent->release.version : "";
    const char *foreign_id = t->parent ? first_commit_replaces(t->parent) : t->draft->foreign_head;

    return hub_after(id, t->draft->parent) || (foreign_id && hub_after(foreign_id, t->draft->parent));
}

static enum err parent_find(struct attempt *t, struct why *why)
{
    const struct commit_draft *draft = t->draft;
    const char *branch = draft_branch(t->history->arena, draft), *package = t->upload->package;

    if (draft->creates_model && t->history->count)
        return fail(why, ERR_CONFLICT, "'%.200s' already exists", package);
    if (history_find(t->history, t->upload->release.version))
        return fail(why, ERR_CONFLICT, "the commit %.40s already exists, and commits are immutable",
                    t->upload->release.version);
    t->parent = history_find(t->history, branch);
    if (!t->parent && (draft->opens_pull_request || strcmp(branch, REF_BRANCH HUB_MAIN) != 0))
        return fail(why, ERR_NOT_FOUND, "'%.100s' has no branch '%.100s'", package, draft->revision);
    if (draft->opens_pull_request && hub_is_git_id(draft->parent)) /* It may start at an earlier commit. */
        t->parent = start_commit_find(t->history, draft->parent);
    if (!parent_is_expected(t))
        return fail(why, ERR_EXPECTATION,
                    "The branch has new commits: %.40s is no longer the head of '%.100s'", draft->parent,
                    draft->revision);
    for (unsigned i = 0; t->parent && i < t->parent->release.file_count; i++) {
        const char *path = history_file_path(t->parent, &t->parent->release.files[i]);
        if (path)
            json_object_set_new(t->inherited, path, json_integer(i));
    }
    return OK;
}

static const struct release_file *inherited_file(const struct attempt *t, const char *path)
{
    const json_t *number = json_object_get(t->inherited, path);

    return number && t->parent ? &t->parent->release.files[json_integer_value(number)] : NULL;
}

static bool changes_nothing(const struct attempt *t)
{
    for (unsigned i = 0; i < t->draft->edit_count; i++) {
        const struct file_edit *edit = &t->draft->edits[i];
        const struct release_file *before = inherited_file(t, edit->path);
        if (!edit_adds_file(edit) || !before || digests_differ(&before->digests, &edit->digests))
            return false;
    }
    return !t->draft->opens_pull_request && !t->draft->has_given_id;
}

/* --- the files --- */

static enum err deletion_apply(struct attempt *t, const struct file_edit *edit, struct why *why)
{
    size_t before = json_object_size(t->inherited);
    const char *path;
    json_t *number;
    void *next;

    if (edit->kind == EDIT_DELETE_FILE) {
        json_object_del(t->inherited, edit->path);
    } else {
        const char *prefix = arena_printf(t->history->arena, "%s/", edit->path);
        json_object_foreach_safe (t->inherited, next, path, number)
            if (hub_after(path, prefix))
                json_object_del(t->inherited, path);
    }
    if (json_object_size(t->inherited) == before) /* The client recognises these words. */
        return fail(why, ERR_GONE, "A file with this name doesn't exist: %.200s", edit->path);
    return OK;
}

/* A file without `from` is among the upload's own. Returns the stored path. */
static const char *file_add(struct attempt *t, const struct file_edit *file)
{
    struct upload *u = t->upload;
    const char *path = hub_stored_path(&u->arena, u->package, u->release.version, file->path);

    release_add_file(&t->commit->release, t->history->arena,
                     &(struct release_file){ .path = path, .size = file->size, .digests = file->digests });
    if (file->from)
        upload_link(u, path, arena_strdup(&u->arena, file->from), file->digests.sha256);
    if (file->from && hub_after(file->from, LFS_WAITING "/"))
        upload_delete(u, file->from, true);
    return path;
}

static enum err files_add(struct attempt *t, struct why *why)
{
    const char *path;
    json_t *number;

    for (unsigned i = 0; i < t->draft->edit_count; i++) {
        const struct file_edit *edit = &t->draft->edits[i];
        if (edit_adds_file(edit)) {
            json_object_del(t->inherited, edit->path);
            file_add(t, edit);
        } else if (deletion_apply(t, edit, why) != OK) {
            return ERR_GONE;
        }
    }
    json_object_foreach (t->inherited, path, number) {
        const struct release_file *file = inherited_file(t, path);
        if (file)
            file_add(t, &(struct file_edit){
                            .path = path, .size = file->size, .digests = file->digests, .from = file->path });
    }
    return t->commit->release.file_count - 1 > HOSTED_FILES_MAX ? history_too_many_files(why) : OK;
}

/* The record is the first file, which the engine writes and deletes together with the history. */
static void record_add(struct attempt *t)
{
    struct commit_draft *draft = t->draft;
    size_t size = strlen(draft->record);
    struct file_edit record = { .path = record_name(t->history->arena, t->commit->release.released_ms),
                                .size = (int64_t)size,
                                .digests.kinds = DIGEST_SHA256 };

    sha256(draft->record, size, record.digests.sha256);
    const char *path = file_add(t, &record);
    upload_rename(t->upload, draft->record_path, path);
    draft->record_path = path;
    json_object_update_new(t->commit->entry, json_read(draft->record, size, 0, NULL));
}

/* --- the commit --- */

static void pull_request_open(struct attempt *t)
{
    const char *ref;

    t->draft->pull_request = 0;
    do {
        ref = arena_printf(t->history->arena, REF_PULL "%lu", ++t->draft->pull_request);
    } while (json_object_get(t->history->refs, ref));
    json_object_set_new(t->commit->entry, "branch", json_string(ref));
    history_add_ref(t->parent, ref);
}

static enum err commit_apply(struct history *h, struct upload *u, struct why *why)
{
    struct attempt *t = &(struct attempt){ u, u->format, h, .inherited = json_in(h->arena, json_object()) };
    int64_t time_ms = u->released_ms;
    enum err e = parent_find(t, why);

    if (e != OK)
        return e;
    if (t->parent && changes_nothing(t)) {
        t->draft->result_id = arena_strdup(&u->arena, t->parent->release.version);
        u->needless = true;
        return OK;
    }
    if (t->parent && t->parent->release.released_ms >= time_ms) /* The newest commit is the head. */
        time_ms = t->parent->release.released_ms + 1;
    t->commit = history_add(t->history, u->release.version, time_ms);
    record_add(t);
    e = files_add(t, why);
    if (e != OK)
        return e;
    if (t->draft->opens_pull_request)
        pull_request_open(t);
    t->draft->result_id = u->release.version;
    return OK;
}

static enum err commit_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    return history_change(u, data, size, commit_apply, ret, why);
}

const struct package_document commit_document = { HISTORY_TYPE, RELEASES_LIMIT, commit_change, &history_tail,
                                                  commit_tail_key };
