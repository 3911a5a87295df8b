/* SPDX-License-Identifier: Apache-2.0 */
/* Tells shared code how models are stored, and how a lost history is rebuilt (pantera/packages/model.h).
 *
 * A rebuild has three steps. rebuild_plan chooses the rows. records_replay imports each commit's record
 * (history.h), which restores the commit's branch and message. rows_add then gives each commit its files. */
#include "pantera/base/json.h"
#include "pantera/packages/rebuild.h"
#include "src/formats/common/clients.h"
#include "src/formats/huggingface/write/write.h"

void identify_huggingface(struct arena *a, const char *path, struct file_identity *ret)
{
    struct hub_stored file;

    if (!hub_stored_read(a, path, &file))
        return;
    ret->package = file.model.package;
    ret->version = file.commit;
    ret->name = file.model.id;
    ret->group = file.model.is_dataset ? "dataset" : "model";
    if (record_time(file.path))
        ret->kind = FILE_DESCRIPTOR;
}

const char *variant_huggingface(struct arena *a, const char *path)
{
    return NULL; /* a commit's id is a digest of its files, so other bytes make another version */
}

/* Every ref counts as a tag, so pages show it and retention spares its commit. */
static enum err commits_read(struct releases *all, const char *data, size_t size, struct why *why)
{
    enum err e = releases_read(all, data, size, why);
    struct history h;
    const char *ref;
    json_t *id;

    history_from_releases(&h, all);
    all->tags = json_in(all->arena, json_object());
    json_object_foreach (h.refs, ref, id) {
        const char *name = hub_after(ref, REF_BRANCH) ? hub_after(ref, REF_BRANCH) : hub_after(ref, REF_TAG);
        json_object_set(all->tags, name && !json_object_get(all->tags, name) ? name : ref, id);
    }
    return e;
}

/* A lost upload that no commit has taken yet is only deleted. */
static bool rebuild_plan(struct rebuild *r)
{
    return hub_after(r->lost.path, LFS_WAITING "/") || rebuild_plan_releases(r);
}

/* Only records are read. The rows tell everything about the other files. */
static void records_replay(struct rebuild *r, struct rebuild_upload *upload)
{
    struct hub_stored file;

    if (hub_stored_read(&r->arena, upload->path, &file) && record_time(file.path))
        rebuild_add(r, upload);
}

static enum err rows_add(struct rebuild *r, struct buf *document, struct why *why)
{
    struct history h;
    enum err e = history_read(&h, &r->arena, document->data, document->length, why);
    bool has_records = h.count > 0;

    for (unsigned i = 0; i < h.count; i++) {
        json_object_del(h.commits[i]->entry, "imported");
        h.commits[i]->release.file_count = 0;
    }
    for (unsigned i = 0; i < r->file_count; i++) {
        const struct stored_file *row = &r->files[i];
        struct hub_stored file;
        if (!hub_stored_read(&r->arena, row->path, &file))
            continue;
        struct hub_commit *commit = history_find(&h, file.commit);
        if (!commit) {
            commit = history_add(&h, file.commit, row->created_ms);
            if (has_records) /* The commit may be the rest of a crash, so it must not become a head. */
                json_object_set_new(commit->entry, "branch", json_string(""));
        }
        release_add_file(
            &commit->release, &r->arena,
            &(struct release_file){ .path = row->path, .size = row->size, .digests = row->digests });
    }
    buf_clear(document);
    return e == OK ? history_write(&h, document) : e;
}

const struct package_model huggingface_model = {
    .kind = MODEL_RELEASE_LIST,
    .path = releases_path,
    .folder = ".packages",
    .content_type = HISTORY_TYPE,
    .limit = RELEASES_LIMIT,
    .read = commits_read,
    .write = releases_write,
    .needs_all_files = true,
    .publish = &hub_record_import,
    .loses = "tags, pull requests, the starting points of branches, and branch deletions",
    .plan = rebuild_plan,
    .uploads = records_replay,
    .finish = rows_add,
};
