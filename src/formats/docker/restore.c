/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/restore.c: restores tags and manifests (format.restore). One commit brings back a whole
 * image: the tag, its manifests and their layers, the signatures that were deleted with it, and its entry
 * among the referrers of its subject. If a part is gone for good, nothing of that image comes back.
 *
 * An image's tags return only if the user named the manifest: someone who restores "1.0" has not asked for
 * "prod". A path that exists is never replaced, so no tag moves.
 *
 *   next named file → READ a deleted manifest (pool) → plan what it needs ─→ COMMIT → next named file
 *                       ↑__________________________________________________|
 *
 * A request either restores named paths, or *undoes* one deletion; `choice.deletion_id` is then set. A
 * *companion* is a file that returns only if it was not deleted before its image, such as a signature. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/restore.h"
#include "pantera/registry/task.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

enum part_kind { PART_BLOB, PART_TAG, PART_MANIFEST, PART_REFERRERS };

struct planned_file {
    struct deleted_row row;
    enum part_kind kind;
    const char *image;
    struct oci_digest digest; /* of a manifest */
};

/* What one commit restores. */
struct image_plan {
    struct arena arena;
    json_t *paths; /* the keys; they include the needed files that exist, which retention then keeps */
    struct planned_file *files; /* those that name others; the first one was named by the user */
    unsigned count, read_count; /* files[read_count] is the next to be read */
    const char *subject_list;   /* the referrers of the first file's subject, or NULL */
    json_t *descriptor;         /* the entry to add to `subject_list` */
    const char *obstacle;       /* why the image cannot be made whole; or NULL */
    /* of the file that has just been read */
    struct format_needs mentioned;
    struct oci_manifest manifest;
};

struct image_restore {
    struct request_task task; /* the work continues if the client is gone */
    commit_cb *done;
    void *arg;
    struct deleted_choice choice;
    bool is_dry_run;
    json_t *named;   /* paths */
    size_t named_at; /* the next of them to plan */
    struct image_plan plan;
    struct why first_obstacle; /* empty so far, or the error with which the request ends */
};

static void next_image(struct image_restore *r);

static void restore_end(struct image_restore *r, enum err e, const struct why *why)
{
    struct http_request *req = r->task.req;
    commit_cb *done = r->done;
    void *arg = r->arg;
    struct why text = why ? *why : (struct why){ "" };

    arena_release(&r->plan.arena);
    task_free(&r->task);
    if (req)
        done(e, &text, arg);
}

/* --- the plan --- */

static struct planned_file file_classify(struct arena *a, const struct deleted_row *row)
{
    struct planned_file file = { .row = *row, .kind = PART_BLOB };
    bool is_list = strncmp(row->path, ".docker/", strlen(".docker/")) == 0;
    const char *name = is_list ? row->path + strlen(".docker/") : row->path;
    const char *name_end = strstr(name, is_list ? "/_referrers/" : "/_tags/");

    if (name_end) {
        file.kind = is_list ? PART_REFERRERS : PART_TAG;
        file.image = arena_strndup(a, name, (size_t)(name_end - name));
    } else if (*name != '.' && oci_manifest_at(a, row->path, &file.image, &file.digest)) {
        file.kind = PART_MANIFEST;
    }
    return file;
}

static void plan_add(struct image_plan *plan, const struct deleted_row *row)
{
    struct planned_file file = file_classify(&plan->arena, row);

    if (json_object_get(plan->paths, row->path))
        return;
    json_object_set_new(plan->paths, row->path, json_true());
    if (file.kind == PART_BLOB)
        return;
    plan->files = arena_grow(&plan->arena, plan->files, plan->count, sizeof file);
    plan->files[plan->count++] = file;
}

static bool is_present(struct image_restore *r, const struct repo *repo, const char *path)
{
    struct registry_stat stat;

    return registry_stat(r->task.worker->registry, &r->plan.arena, repo, path, &stat) == OK;
}

static bool copy_find(struct image_restore *r, const char *path, struct deleted_row *ret)
{
    return deleted_chosen(r->task.worker->reader, &r->plan.arena, r->task.repo.id, path, r->choice, ret) ==
           OK;
}

static int64_t deletion_of(const struct image_restore *r, const struct deleted_row *row)
{
    return deleted_deletion_id(r->task.worker->reader, row->id);
}

/* Images share their parts, so any deletion can have a part. False: it neither exists nor is kept. */
static bool part_plan(struct image_restore *r, const struct repo *repo, const char *path)
{
    struct deleted_row row;

    if (is_present(r, repo, path))
        json_object_set_new(r->plan.paths, path, json_true());
    else if (copy_find(r, path, &row))
        plan_add(&r->plan, &row);
    return json_object_get(r->plan.paths, path) != NULL;
}

/* A signature that was deleted before its image was withdrawn on purpose, so it stays deleted. */
static void companion_plan(struct image_restore *r, const struct repo *repo, const struct deleted_row *image,
                           const char *path)
{
    struct deleted_row row;

    if (is_present(r, repo, path) || !copy_find(r, path, &row) || row.deleted_ms < image->deleted_ms)
        return;
    if (!r->choice.deletion_id || deletion_of(r, &row) == deletion_of(r, image))
        plan_add(&r->plan, &row);
}

/* An undo must not revive an image that somebody has deleted after its tag. */
static void tag_plan(struct image_restore *r, const struct repo *repo, const struct planned_file *tag)
{
    struct image_plan *plan = &r->plan;
    struct oci_digest digest = oci_digest_of(&tag->row.digests, DIGEST_SHA256);
    const char *path = manifest_path(&plan->arena, tag->image, &digest);
    struct deleted_row manifest;

    if (r->choice.deletion_id && !is_present(r, repo, path) && copy_find(r, path, &manifest) &&
        deletion_of(r, &manifest) != deletion_of(r, &tag->row))
        plan->obstacle = arena_printf(&plan->arena, "its image was deleted later; undo deletion %lld first",
                                      (long long)deletion_of(r, &manifest));
    else if (!part_plan(r, repo, path))
        plan->obstacle = "its image has been purged";
}

static void references_plan(struct image_restore *r, const struct repo *repo, const char *image)
{
    struct image_plan *plan = &r->plan;
    struct arena *a = &plan->arena;
    bool is_sparse = repo_settings_read(json_object_get(repo->config, "repo")).sparse_manifests;

    for (unsigned i = 0; i < plan->manifest.reference_count; i++) {
        const struct oci_reference *part = &plan->manifest.references[i];
        bool found =
            (part->manifest || part->either) && part_plan(r, repo, manifest_path(a, image, &part->digest));
        if (!found && (!part->manifest || part->either))
            found = part_plan(r, repo, blob_path(a, image, &part->digest));
        if (!found && !is_sparse)
            plan->obstacle =
                arena_printf(a, "its part %s has been purged", oci_digest_text(a, &part->digest));
    }
}

static void manifest_plan(struct image_restore *r, const struct repo *repo, const struct planned_file *file)
{
    static const char *const suffixes[] = { "", ".sig", ".att", ".sbom" };
    struct image_plan *plan = &r->plan;
    struct arena *a = &plan->arena;
    const char *subject =
        plan->manifest.has_subject ? manifest_path(a, file->image, &plan->manifest.subject) : "";

    references_plan(r, repo, file->image);
    for (unsigned i = 0; i < plan->mentioned.count; i++) /* a signature does not bring its image back */
        if (strcmp(plan->mentioned.paths[i], subject) != 0)
            companion_plan(r, repo, &file->row, plan->mentioned.paths[i]);
    companion_plan(r, repo, &file->row, plan->mentioned.list);
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        const char *tag = arena_printf(a, "%s-%s%s", file->digest.algorithm, file->digest.hex, suffixes[i]);
        companion_plan(r, repo, &file->row, tag_path(a, file->image, tag));
    }
}

/* --- COMMIT --- */

static void files_add(void *arg, struct commit *commit)
{
    const struct image_restore *r = arg;
    const char *path;
    json_t *unused;

    json_object_foreach (r->plan.paths, path, unused)
        commit_restore(commit, path);
    commit_restore_from(commit, r->choice);
}

static enum err referrer_add(void *arg, const char *data, size_t size, struct buf *ret, struct why *why)
{
    return referrers_add(data, size, ((const struct image_restore *)arg)->plan.descriptor, ret, why);
}

static void on_committed(enum err e, const struct why *why, void *arg)
{
    if (e != OK)
        restore_end(arg, e == ERR_PRECONDITION ? ERR_CONFLICT : e, why);
    else
        next_image(arg);
}

/* The other images are restored anyway. */
static void obstacle_note(struct image_restore *r)
{
    const struct planned_file *file = r->plan.files;
    const char *reference = path_file_name(file->row.path);

    if (*r->first_obstacle.text)
        return;
    if (r->choice.deletion_id)
        fail(&r->first_obstacle, ERR_CONFLICT, "%s", r->plan.obstacle);
    else
        fail(&r->first_obstacle, ERR_CONFLICT, "cannot restore %.100s of %.100s: %s", reference, file->image,
             r->plan.obstacle);
}

static void plan_commit(struct image_restore *r, const struct repo *repo)
{
    if (r->plan.obstacle)
        obstacle_note(r);
    if (r->plan.obstacle || r->is_dry_run) {
        next_image(r);
    } else if (r->plan.subject_list) {
        registry_update(r->task.worker, repo,
                        &(struct registry_update){ .path = r->plan.subject_list,
                                                   .content_type = TYPE_OCI_INDEX,
                                                   .limit = REFERRERS_LIMIT,
                                                   .req = r->task.req,
                                                   .apply = referrer_add,
                                                   .add = files_add,
                                                   .done = on_committed,
                                                   .arg = r });
    } else {
        struct commit *commit = commit_new(r->task.worker, repo, r->task.req);
        files_add(r, commit);
        commit_run(commit, on_committed, r);
    }
}

/* --- READ --- */

/* Pool thread. A manifest that cannot be parsed requires nothing, but gets back what it mentions. */
static void manifest_parse(struct image_plan *plan, const struct planned_file *file, const char *text,
                           size_t size)
{
    struct arena *a = &plan->arena;

    oci_needs(a, file->row.path, text, size, &plan->mentioned);
    if (oci_manifest_parse(a, text, size, NULL, &plan->manifest, NULL) != OK)
        plan->manifest = (struct oci_manifest){ 0 };
    if (!plan->manifest.has_subject || plan->subject_list)
        return;
    /* The referrers that come with their subject are in its kept list already. */
    if (json_object_get(plan->paths, manifest_path(a, file->image, &plan->manifest.subject)))
        return;
    plan->subject_list = referrers_path(a, file->image, &plan->manifest.subject);
    plan->descriptor =
        json_in(a, referrers_descriptor(&plan->manifest, oci_digest_text(a, &file->digest), size));
}

/* Pool thread. */
static enum err file_read(int fd, struct why *why, void *arg)
{
    struct image_plan *plan = &((struct image_restore *)arg)->plan;
    const struct planned_file *file = &plan->files[plan->read_count];
    struct buf text;

    plan->mentioned = (struct format_needs){ 0 };
    buf_init(&text, REFERRERS_LIMIT);
    enum err e = look_read(fd, &text, why);
    if (e == OK && file->kind == PART_MANIFEST)
        manifest_parse(plan, file, arena_strndup(&plan->arena, text.data, text.length), text.length);
    else if (e == OK)
        oci_digests_need(&plan->arena, file->image, text.data, &plan->mentioned);
    buf_free(&text);
    return e;
}

static void next_file(struct image_restore *r, const struct repo *repo);

static void on_read(enum err e, const struct why *why, void *arg)
{
    struct image_restore *r = arg;
    const struct repo *repo = task_repo(&r->task);

    if (e != OK || !repo) {
        restore_end(r, repo ? e : ERR_NOT_FOUND, why);
        return;
    }
    const struct planned_file file = r->plan.files[r->plan.read_count++]; /* planning moves the list */
    if (file.kind == PART_MANIFEST)
        manifest_plan(r, repo, &file);
    for (unsigned i = 0; file.kind == PART_REFERRERS && i < r->plan.mentioned.count; i++)
        (void)part_plan(r, repo, r->plan.mentioned.paths[i]);
    next_file(r, repo);
}

static void next_file(struct image_restore *r, const struct repo *repo)
{
    struct image_plan *plan = &r->plan;

    while (plan->read_count < plan->count && plan->files[plan->read_count].kind == PART_TAG) {
        const struct planned_file tag = plan->files[plan->read_count++];
        tag_plan(r, repo, &tag);
    }
    if (plan->read_count < plan->count && !plan->obstacle)
        registry_look_deleted(r->task.worker, &plan->files[plan->read_count].row, file_read, on_read, r);
    else
        plan_commit(r, repo);
}

/* --- the named files --- */

/* An undo names a file that exists too, so that the leader settles its copy. It lists all tags itself. */
static void named_plan(struct image_restore *r, const struct repo *repo, const char *path)
{
    struct deleted_row row;

    if (is_present(r, repo, path)) {
        if (r->choice.deletion_id)
            json_object_set_new(r->plan.paths, path, json_true());
        return;
    }
    if (!copy_find(r, path, &row))
        return;
    plan_add(&r->plan, &row);
    if (!r->choice.deletion_id && r->plan.count > 0 && r->plan.files->kind == PART_MANIFEST)
        json_array_extend(r->named, registry_deleted_tags(r->task.worker, &r->plan.arena, repo, path));
}

/* Blobs that were named by themselves share the commit of the next image. */
static void next_image(struct image_restore *r)
{
    const struct repo *repo = task_repo(&r->task);
    struct image_plan *plan = &r->plan;

    if (!repo) {
        restore_end(r, ERR_NOT_FOUND, NULL);
        return;
    }
    arena_release(&plan->arena);
    *plan = (struct image_plan){ 0 };
    arena_init(&plan->arena);
    plan->paths = json_in(&plan->arena, json_object());
    while (plan->count == 0 && r->named_at < json_array_size(r->named))
        named_plan(r, repo, json_string_value(json_array_get(r->named, r->named_at++)));
    if (json_object_size(plan->paths) > 0)
        next_file(r, repo);
    else
        restore_end(r, *r->first_obstacle.text ? ERR_CONFLICT : OK, &r->first_obstacle);
}

void oci_restore(struct http_request *req, const struct repo *repo, const struct restore_way *way,
                 const struct deleted_row *rows, unsigned count, commit_cb *done, void *arg)
{
    struct image_restore *r = task_new(sizeof *r, req, repo);

    arena_init(&r->plan.arena);
    r->done = done;
    r->arg = arg;
    r->choice = way->choice;
    r->is_dry_run = way->is_dry_run;
    r->named = json_in(&r->task.arena, json_array());
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(r->named, json_string(rows[i].path));
    next_image(r);
}
