/* SPDX-License-Identifier: Apache-2.0 */
/* Uploads a component, which is Nexus's word for the files of one version.
 *
 *   1. form_receive (form.h) receives all files, and calls on_form.
 *   2. Each file gets its path. named_store takes it from the file's name and its folder. If the
 *      format has *coordinates*, such as Maven's group, artifact and version, coordinates_store computes it
 *      from them. A *descriptor*, such as a POM, supplies the coordinates that the form lacks, and is
 *      generated if the form asks for that.
 *   3. store_next and on_stored store one file after the other, and then reply. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/nexus/form.h"
#include "api/dialects/nexus/nexus.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/put_stage.h"
#include "pantera/registry/task.h"

#define DESCRIPTOR_BYTES MIB(4)

/* The text of the field "ASSET.PROPERTY", or "". */
static const char *file_text(struct form *f, const struct form_file *file, const char *property)
{
    return json_get_text(f->texts, arena_printf(&f->req->arena, "%s.%s", file->field, property));
}

/* --- storing --- */

static void store_next(struct form *f);

static void on_stored(struct http_request *req, enum err e, const struct why *why,
                      const struct registry_put_result *result)
{
    if (e)
        reply_fail(req, e, why);
    else
        store_next(req->context);
}

static void store_next(struct form *f)
{
    struct form_file *file = f->files;
    struct registry_put_order order;
    struct why why;

    while (file < f->files + f->file_count && !file->stage)
        file++;
    if (file == f->files + f->file_count) {
        reply_changed(f->req, OK, NULL);
        return;
    }
    const struct repo *repo = form_repo(f);
    enum err e = repo ? upload_order(f->req, repo, file->path, &order, &why) : OK;
    if (e)
        reply_fail(f->req, e, &why);
    if (e || !repo)
        return;
    struct stage *stage = file->stage;
    file->stage = NULL;
    f->req->context = f;
    registry_put_stage(f->req, repo, file->path, stage, &order, on_stored);
}

/* All paths are checked before the first file is stored. False: the error has been sent. */
static bool path_set(struct form *f, struct form_file *file, const char *path)
{
    if (!(file->path = artifacts_path(f->req, path, PATH_FILE)))
        return false;
    for (const struct form_file *other = f->files; other < file; other++)
        if (strcmp(other->path, file->path) == 0) {
            reply_fail_text(f->req, ERR_BAD_REQUEST, "two files in the form have the same path '%.150s'",
                            path);
            return false;
        }
    return true;
}

/* --- formats whose files have a name and perhaps a folder --- */

/* The form for R has a folder for each file. */
static const char *folder_of(struct form *f, const struct form_file *file)
{
    const char *own = file_text(f, file, "pathId");
    const char *folder = *own ? own : json_get_text(f->texts, "directory");

    return folder + (*folder == '/');
}

static void named_store(struct form *f)
{
    for (struct form_file *file = f->files; file < f->files + f->file_count; file++) {
        const char *name = *file_text(f, file, "filename") ? file_text(f, file, "filename") : file->name;
        const char *folder = folder_of(f, file);
        const char *slash = *folder && !text_has_suffix(folder, "/") ? "/" : "";
        if (!*name) {
            reply_fail_text(f->req, ERR_BAD_REQUEST, "the field '%.100s.filename' is required", file->field);
            return;
        }
        if (!path_set(f, file, arena_printf(&f->req->arena, "%s%s%s", folder, slash, name)))
            return;
    }
    store_next(f);
}

/* --- formats whose forms name coordinates --- */

static struct form_file *descriptor_of(struct form *f, const struct foreign_form *kind)
{
    for (struct form_file *file = f->files; file < f->files + f->file_count; file++)
        if (strcmp(file_text(f, file, "extension"), kind->descriptor) == 0 &&
            !*file_text(f, file, "classifier"))
            return file;
    return NULL;
}

static void coordinates_store(struct form *f, const struct foreign_form *kind)
{
    struct arena *a = &f->req->arena;
    const char *path = "";
    struct why why;

    for (struct form_file *file = f->files; file < f->files + f->file_count; file++) {
        const char *extension = file_text(f, file, "extension");
        enum err e =
            *extension ? kind->place(a, f->texts, file_text(f, file, "classifier"), extension, &path, &why)
                       : fail(&why, ERR_BAD_REQUEST, "the field '%.100s.extension' is required", file->field);
        if (e)
            reply_fail(f->req, e, &why);
        if (e || !path_set(f, file, path))
            return;
    }
    if (descriptor_of(f, kind) || strcmp(json_get_text(f->texts, kind->generate), "true") != 0 ||
        kind->place(a, f->texts, "", kind->descriptor, &path, &why))
        store_next(f);
    else
        form_add(f, path, kind->make(a, f->texts), store_next);
}

struct reading { /* of a descriptor; can outlive the request */
    struct request_task task;
    struct form *form;
    const struct foreign_form *kind;
    struct stage *stage;
    json_t *fields;
};

static enum err descriptor_read(int fd, struct why *why, void *arg)
{
    struct reading *r = arg;
    struct buf text;

    buf_init(&text, DESCRIPTOR_BYTES);
    enum err e = look_read(fd, &text, why);
    if (!e)
        e = r->kind->read(text.data, text.length, r->fields, why);
    buf_free(&text);
    return e;
}

static void on_descriptor_read(enum err e, const struct why *why, void *arg)
{
    struct reading *r = arg;

    if (!r->task.req) {
        stage_drop(r->stage);
    } else {
        descriptor_of(r->form, r->kind)->stage = r->stage;
        json_object_update_missing(r->form->texts, r->fields);
        if (e)
            reply_fail(r->task.req, e, why);
        else
            coordinates_store(r->form, r->kind);
    }
    json_decref(r->fields);
    task_free(&r->task);
}

/* The coordinates that the form lacks come from its descriptor. */
static void coordinates_begin(struct form *f, const struct foreign_form *kind)
{
    struct form_file *descriptor = descriptor_of(f, kind);

    if (!descriptor) {
        coordinates_store(f, kind);
        return;
    }
    struct reading *r = task_new(sizeof *r, f->req, NULL);
    r->form = f;
    r->kind = kind;
    r->stage = descriptor->stage;
    r->fields = json_object();
    descriptor->stage = NULL;
    stage_look(r->stage, (int64_t)DESCRIPTOR_BYTES, descriptor_read, on_descriptor_read, r);
}

/* --- the request --- */

static void on_form(struct form *f)
{
    const struct repo *repo = form_repo(f);
    const char *format = repo ? nexus_format(repo->format) : NULL;

    if (!repo)
        return;
    if (!f->file_count)
        reply_fail_text(f->req, ERR_BAD_REQUEST,
                        "the form contains no file; send it as %s.asset or %s.asset1", format, format);
    else if (*json_get_text(f->texts, "tag"))
        reply_fail_text(f->req, ERR_NOT_IMPLEMENTED,
                        "component tags are not supported; upload without %s.tag", format);
    else if (format_clients(repo->format)->form)
        coordinates_begin(f, format_clients(repo->format)->form);
    else
        named_store(f);
}

static void form_upload(struct http_request *req, const char *name)
{
    const struct repo *repo = name ? upload_repo(req, name) : NULL;

    if (repo && !upload_is_possible(repo))
        reply_fail_text(req, ERR_BAD_REQUEST, "%s repositories only accept uploads from their native clients",
                        repo->format);
    else if (repo)
        form_receive(req, repo, on_form);
}

void nexus_components_post(struct http_request *req)
{
    form_upload(req, nexus_repository_name(req));
}

/* Pantera's own API takes the same form, also while the dialect is switched off. */
void components_post(struct http_request *req)
{
    form_upload(req, req->params[0]);
}
