/* SPDX-License-Identifier: Apache-2.0 */
/* Streams the parts of a form. Fields can come in any order, so files get their names only at the end.
 *
 *   1. form_receive reads the body, and on_chunk feeds it to the multipart parser.
 *   2. For each part, the parser calls on_part, on_part_data and on_part_end. A text field is collected in
 *      memory. A file is written to a stage, and the body pauses until on_room if the stage is full.
 *   3. After the last chunk, finish_next and on_finished finish one stage after the other, and then call
 *      `done`.
 *
 * `field` is the name of the current text field, and NULL while a file arrives. */
#include "api/dialects/nexus/form.h"

#include <string.h>

#include "api/dialects/nexus/nexus.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"

/* "asset", or "asset" and a number. */
static bool is_file_field(const char *field)
{
    const char *rest = after_start(field, "asset");

    return rest && !rest[strspn(rest, "0123456789")];
}

static enum err on_part(const struct multipart_part *part, void *arg, struct why *why)
{
    struct form *f = arg;
    struct arena *a = &f->req->arena;
    const struct repo *repo = repo_ref_get(worker_of(f->req)->registry, &f->repo);

    if (!repo)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    const char *rest = after_start(part->name, nexus_format(repo->format));
    const char *field = arena_strdup(a, rest && *rest == '.' ? rest + 1 : part->name);
    if (f->file_count == FORM_FILES - 1 || json_object_size(f->texts) == FORM_TEXTS)
        return fail(why, ERR_BAD_REQUEST, "a form can contain at most %d files and %d other fields",
                    FORM_FILES - 2, FORM_TEXTS);
    f->field = is_file_field(field) ? NULL : field;
    buf_clear(&f->text);
    if (!f->field)
        f->files[f->file_count++] = (struct form_file){
            .field = field,
            .name = arena_strdup(a, path_file_name(part->file_name)),
            .stage = stage_new(worker_of(f->req), repo, -1, -1, upload_digests(repo)),
        };
    return OK;
}

static void on_room(struct stage *s, void *arg)
{
    struct form *f = arg;

    if (f->paused) {
        f->paused = false;
        http_body_resume(f->req);
    }
}

static enum err on_part_data(const void *data, size_t size, void *arg, struct why *why)
{
    struct form *f = arg;

    if (f->field && buf_add(&f->text, data, size))
        return fail(why, ERR_BAD_REQUEST,
                    "the text field '%.100s' is too long; to send a file, name the field FORMAT.asset or "
                    "FORMAT.asset1",
                    f->field);
    if (!f->field && !stage_write(f->files[f->file_count - 1].stage, data, size, on_room, f) && !f->paused) {
        f->paused = true;
        http_body_pause(f->req);
    }
    return OK;
}

static enum err on_part_end(void *arg, struct why *why)
{
    struct form *f = arg;
    const char *text = f->text.length ? f->text.data : "";

    if (f->field &&
        (strlen(text) != f->text.length || json_object_set_new(f->texts, f->field, json_string(text))))
        return fail(why, ERR_BAD_REQUEST, "the field '%.100s' is not valid UTF-8", f->field);
    return OK;
}

static void finish_next(struct form *f);

static void on_finished(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct form *f = arg;

    if (e)
        reply_fail(f->req, e, why);
    else
        finish_next(f);
}

static void finish_next(struct form *f)
{
    if (f->finished_count < f->file_count)
        stage_finish(f->files[f->finished_count++].stage, on_finished, f);
    else
        f->done(f);
}

static void on_chunk(struct http_request *req, const void *data, size_t size, enum err e, void *arg)
{
    struct form *f = arg;

    if (e)
        reply_fail(req, e == ERR_CLOSED ? ERR_BAD_REQUEST : e, NULL);
    else if (size) /* after an error the rest is ignored, because clients do not read while they send */
        f->err = f->err ? f->err : multipart_feed(&f->parser, data, size, &f->why);
    else if (f->err || (f->err = multipart_finish(&f->parser, &f->why)))
        reply_fail(req, f->err, &f->why);
    else
        finish_next(f);
}

static void form_release(void *arg)
{
    struct form *f = arg;

    for (unsigned i = 0; i < f->file_count; i++)
        stage_drop(f->files[i].stage);
    multipart_free(&f->parser);
    buf_free(&f->text);
}

void form_receive(struct http_request *req, const struct repo *repo, void (*done)(struct form *f))
{
    static const struct multipart_calls calls = { on_part, on_part_data, on_part_end };
    struct form *f = arena_alloc(&req->arena, sizeof *f);
    const char *type = http_header(req, "content-type");

    *f = (struct form){
        .req = req, .repo = repo_ref_of(repo), .texts = json_in(&req->arena, json_object()), .done = done
    };
    buf_init(&f->text, FORM_TEXT_BYTES);
    enum err e = multipart_init(&f->parser, type ? type : "", &calls, f, &f->why);
    http_on_end(req, form_release, f);
    if (e)
        reply_fail(req, e, &f->why);
    else
        http_body_read(req, -1, on_chunk, f);
}

const struct repo *form_repo(struct form *f)
{
    const struct repo *repo = repo_ref_get(worker_of(f->req)->registry, &f->repo);

    if (!repo)
        reply_fail_text(f->req, ERR_NOT_FOUND, "the repository no longer exists");
    return repo;
}

void form_add(struct form *f, const char *path, const char *text, void (*done)(struct form *f))
{
    const struct repo *repo = form_repo(f);

    if (!repo)
        return;
    check(f->file_count < FORM_FILES);
    f->done = done;
    f->finished_count++;
    f->files[f->file_count++] = (struct form_file){
        .path = path,
        .stage =
            stage_bytes(worker_of(f->req), repo, text, strlen(text), upload_digests(repo), on_finished, f),
    };
}
