/* SPDX-License-Identifier: Apache-2.0 */
/* Imports single files at MODEL/COMMIT/PATH. A commit keeps its id, so pinned revisions go on working.
 *
 * Each file joins its commit, and the first one creates the commit with the mark "imported". Only such
 * commits accept more files. The commit's record (history.h) can arrive at any time, and supplies the branch,
 * message, author and date. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/huggingface/write/write.h"

static enum err import_path_read(struct arena *a, const char *path, struct hub_stored *ret, struct why *why)
{
    if (!hub_stored_read(a, path, ret))
        return fail(why, ERR_BAD_REQUEST,
                    "expected the path [datasets/]NAMESPACE/NAME/COMMIT/FILE, where COMMIT is a 40-character "
                    "commit hash");
    return hub_model_check_hosted(&ret->model, why);
}

enum err hub_importable(const struct repo *repo, const char *path, struct why *why)
{
    struct hub_stored file = { 0 };
    struct arena a;

    arena_init(&a);
    enum err e = import_path_read(&a, path, &file, why);
    if (e == OK && !record_time(file.path))
        e = refused_check(refused_patterns_of(repo), file.path, why);
    arena_release(&a);
    return e;
}

/* Reads the commit's metadata file (record_name). No other file tells its branch, message and author. */
static enum err record_read(struct upload *u, struct why *why)
{
    json_t *record;
    enum err e = upload_json(u, "", &record, why);

    if (e != OK)
        return e;
    const char *branch = json_get_text(record, "branch");
    if (!hub_after(branch, REF_BRANCH) || !hub_revision_valid(branch))
        branch = "";
    u->release.entry = json_text(&u->arena, json_pack("{s:s, s:s, s:s, s:s}", "branch", branch, "title",
                                                      json_get_text(record, "title"), "message",
                                                      json_get_text(record, "message"), "author",
                                                      json_get_text(record, "author")));
    return OK;
}

static enum err import_inspect(struct upload *u, int fd, struct why *why)
{
    struct hub_stored file = { 0 };
    enum err e = import_path_read(&u->arena, u->path, &file, why);

    if (e != OK)
        return e;
    u->package = file.model.package;
    u->release.version = file.commit;
    u->document = releases_path(&u->arena, u->package);
    upload_name(u, file.path, HUB_FILE_TYPE);
    if (!record_time(file.path))
        return OK;
    u->release.released_ms = record_time(file.path);
    return record_read(u, why);
}

static void record_from_inspect(struct parcel *p, struct upload *u)
{
    parcel_require(p, u->release.entry && u->release.file_count == 1);
}

static enum err import_apply(struct history *h, struct upload *u, struct why *why)
{
    const struct release *imported = &u->release;
    struct hub_commit *commit = history_find(h, imported->version);

    if (!commit) {
        commit = history_add(h, imported->version, imported->released_ms);
        json_object_set_new(commit->entry, "imported", json_true());
    }
    for (unsigned i = 0; i < commit->release.file_count; i++)
        if (strcmp(commit->release.files[i].path, imported->files->path) == 0)
            return ERR_AGAIN; /* The commit has this file, so the history stays as it is. */
    if (!json_flag_at(commit->entry, "imported"))
        return fail(why, ERR_CONFLICT, "the commit %.40s is already complete, and commits are immutable",
                    imported->version);
    /* The commit's metadata file does not count towards the limit. */
    if (commit->release.file_count > HOSTED_FILES_MAX)
        return history_too_many_files(why);
    release_add_file(&commit->release, h->arena, imported->files);
    if (imported->entry) {
        json_object_update_new(commit->entry, json_read(imported->entry, strlen(imported->entry), 0, NULL));
        commit->release.released_ms = imported->released_ms;
    }
    return OK;
}

static enum err import_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    return history_change(u, data, size, import_apply, ret, why);
}

static const struct package_document import_document = { HISTORY_TYPE, RELEASES_LIMIT, import_change };

static const struct publish file_import = {
    .body = PUBLISH_FILE,
    .file_unread = true,
    .file_limit = -1,
    .inspect = import_inspect,
    .document = &import_document,
    .fail = reply_fail,
};

const struct publish hub_record_import = {
    .body = PUBLISH_TEXT,
    .text_limit = KIB(128),
    .inspect = import_inspect,
    .from_inspect = record_from_inspect,
    .document = &import_document,
    .fail = reply_fail,
};

void hub_import(struct imported *m)
{
    struct hub_stored file;
    bool is_record = hub_stored_read(&m->arena, m->path, &file) && record_time(file.path);

    package_import(m, is_record ? &hub_record_import : &file_import);
}
