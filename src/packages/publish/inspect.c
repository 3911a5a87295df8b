/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a format's `inspect` in the sandbox. The helper gets a copy of the upload and describes it. The server
 * keeps everything that says who publishes and where, and takes only that description back. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/json_depth.h"
#include "pantera/sandbox.h"
#include "src/packages/publish/publication.h"

struct inspection {
    struct publication *publication;
    int fd;
    int64_t stored_size; /* for publish.verify, where `fd` reads a stored file */
};

static size_t file_bytes(const struct upload *u)
{
    return u->file_size > 0 ? (size_t)u->file_size : 0;
}

static enum err inspection_run(void *call, struct why *why)
{
    const struct inspection *i = call;
    struct upload *u = &i->publication->upload;

    budget_begin(file_bytes(u));
    for (unsigned n = 0; n < u->part_count; n++)
        budget_add_input(u->parts[n].size);
    if (!i->publication->is_replay)
        json_input_begin();
    enum err e = i->publication->kind->inspect(u, i->fd, why);
    e = budget_end(json_input_end(e, "the upload", why), "the upload", why);
    check(e || !u->release.entry || (u->package && u->release.version));
    return e;
}

/* --- to the helper --- */

static void arena_dispose(void *arena)
{
    arena_release(arena);
}

static void request_parcel(struct parcel *p, struct upload *u)
{
    const char **const texts[] = { &u->repo, &u->path,      &u->query,        &u->base,
                                   &u->user, &u->file_name, &u->content_type, &u->package };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        parcel_text_or_null(p, texts[i]);
    PARCEL_NUMBER(p, u->released_ms);
    PARCEL_NUMBER(p, u->release.released_ms);
    PARCEL_NUMBER(p, u->file_size);
    parcel_bool(p, &u->imported);
    if (parcel_struct(p, &u->digests, sizeof *u->digests))
        parcel_digests(p, (struct digest_values *)u->digests);
    parcel_list(p, &u->parts, &u->part_count, sizeof *u->parts);
    for (unsigned i = 0; i < u->part_count; i++) {
        parcel_text(p, &u->parts[i].name);
        parcel_bytes(p, &u->parts[i].data, &u->parts[i].size);
    }
}

/* The store's settings stay behind, because they can have credentials. */
static void config_parcel(struct parcel *p, struct publication *pub)
{
    json_t *config = parcel_arrives(p) ? NULL : json_in(parcel_arena(p), json_copy(pub->config));

    json_object_del(config, "storage");
    parcel_json(p, &config);
    if (parcel_arrives(p))
        pub->upload.config = config;
}

static void inspection_arguments(struct parcel *p, void *call)
{
    struct inspection *i = call;

    check(parcel_struct(p, &i->publication, sizeof *i->publication));
    struct publication *pub = i->publication;
    if (parcel_arrives(p))
        arena_on_release(parcel_arena(p), arena_dispose, &pub->upload.arena);
    parcel_address(p, &pub->kind);
    parcel_bool(p, &pub->is_replay);
    config_parcel(p, pub);
    request_parcel(p, &pub->upload);
    if (pub->kind->to_inspect)
        pub->kind->to_inspect(p, &pub->upload);
    parcel_file(p, &i->fd);
}

/* --- back to the server --- */

static void optional_path_parcel(struct parcel *p, const char **path)
{
    bool present = *path != NULL;

    parcel_bool(p, &present);
    if (present)
        parcel_path(p, path);
    else
        *path = NULL;
}

static void release_parcel(struct parcel *p, struct release *r)
{
    const char **const texts[] = { &r->key, &r->variant, &r->reason, &r->summary, &r->entry };

    parcel_line(p, &r->version);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        parcel_text_or_null(p, texts[i]);
    PARCEL_NUMBER(p, r->released_ms);
    PARCEL_BELOW(p, r->state, RELEASE_STATES);
    parcel_list(p, &r->files, &r->file_count, sizeof *r->files);
    for (unsigned i = 0; i < r->file_count; i++) {
        parcel_path(p, &r->files[i].path);
        PARCEL_NUMBER(p, r->files[i].size);
        parcel_digests(p, &r->files[i].digests);
    }
}

/* The server computes the digest of each file itself. Only an adopted file is found by a digest that the
 * helper names, and COMPARE looks for it in this repository. `before` is the previous name, or NULL. */
static void content_parcel(struct parcel *p, const struct upload *u, struct named *n,
                           const struct named *before)
{
    struct upload_file *f = &n->file;
    bool repeats = before && f->data && f->data == before->file.data && f->size == before->file.size;

    parcel_bool(p, &repeats);
    parcel_require(p, !repeats || (before && before->file.data));
    if (repeats && before) {
        f->data = before->file.data;
        f->size = before->file.size;
        memcpy(n->sha256, before->sha256, sizeof n->sha256);
        return;
    }
    parcel_bytes(p, &f->data, &f->size);
    optional_path_parcel(p, &n->from);
    parcel_require(p, n->from ? !f->data && strchr(f->path, '/') : f->data || u->digests);
    if (n->from)
        parcel_plain(p, n->sha256, sizeof n->sha256);
    else if (parcel_arrives(p) && f->data)
        sha256(f->data, f->size, n->sha256);
    else if (parcel_arrives(p) && u->digests)
        memcpy(n->sha256, u->digests->sha256, sizeof n->sha256);
}

static void changes_parcel(struct parcel *p, struct publication *pub)
{
    parcel_list(p, &pub->names, &pub->name_count, sizeof *pub->names);
    for (unsigned i = 0; i < pub->name_count; i++) {
        struct upload_file *f = &pub->names[i].file;
        parcel_path(p, &f->path);
        parcel_line(p, &f->content_type);
        parcel_line(p, &f->version);
        parcel_line(p, &f->reason);
        parcel_line(p, &f->manifest_kind);
        parcel_bool(p, &f->hidden);
        parcel_bool(p, &f->is_attachment);
        PARCEL_BELOW(p, f->rule, FILE_KEEP + 1);
        content_parcel(p, &pub->upload, &pub->names[i], i ? &pub->names[i - 1] : NULL);
    }
    parcel_list(p, &pub->deleted, &pub->deleted_count, sizeof *pub->deleted);
    for (unsigned i = 0; i < pub->deleted_count; i++) {
        parcel_path(p, &pub->deleted[i].path);
        parcel_bool(p, &pub->deleted[i].may_miss);
    }
}

static void inspection_results(struct parcel *p, void *call, enum err e)
{
    struct publication *pub = ((struct inspection *)call)->publication;
    struct upload *u = &pub->upload;
    const char *addressed = u->package; /* `begin` can take it from the URL */

    if (e)
        return;
    optional_path_parcel(p, &u->package);
    optional_path_parcel(p, &u->document);
    parcel_text_or_null(p, &u->omitted);
    parcel_text_or_null(p, &u->source);
    release_parcel(p, &u->release);
    changes_parcel(p, pub);
    parcel_require(p, !addressed || (u->package && strcmp(u->package, addressed) == 0));
    parcel_require(p, u->release.entry ? u->package && u->release.version : !u->document || pub->document);
    if (pub->kind->from_inspect)
        pub->kind->from_inspect(p, u);
}

static const struct sandbox_job inspect_job = {
    .name = "inspect",
    .call_size = sizeof(struct inspection),
    .result_most = MIB(512),
    .arguments = inspection_arguments,
    .run = inspection_run,
    .results = inspection_results,
};

enum err inspect_run(struct publication *p, int fd, struct why *why)
{
    struct inspection i = { p, fd };
    struct upload *u = &p->upload;

    if (fd < 0 && !u->part_count) /* the format reads only the path and the digests */
        return inspection_run(&i, why);
    struct sandbox_order order = {
        .repo = u->repo,
        .file = u->file_name && *u->file_name ? u->file_name : u->path,
        .arena = &u->arena,
        .share = MEMORY_UPLOADS,
        .input_bytes = fd < 0 ? 0 : file_bytes(u),
        .content = fd < 0 ? (const void *)u->parts->data : u->digests->sha256,
        .content_size = fd < 0 ? u->parts->size : sizeof u->digests->sha256,
        .blame = ERR_BAD_REQUEST,
    };
    for (unsigned n = 0; n < u->part_count; n++)
        order.input_bytes += u->parts[n].size;
    return sandbox_run(&inspect_job, &i, &order, why);
}

/* --- publish.verify --- */

static void verification_arguments(struct parcel *p, void *call)
{
    struct inspection *i = call;

    inspection_arguments(p, call);
    release_parcel(p, &i->publication->upload.release);
    PARCEL_NUMBER(p, i->stored_size);
}

static enum err verification_run(void *call, struct why *why)
{
    const struct inspection *i = call;
    struct publication *p = i->publication;

    budget_begin((size_t)i->stored_size);
    return budget_end(p->kind->verify(&p->upload, i->fd, why), "the stored package", why);
}

static void verification_results(struct parcel *p, void *call, enum err e)
{
    /* The error is the only result. */
}

static const struct sandbox_job verify_job = {
    .name = "verify",
    .call_size = sizeof(struct inspection),
    .result_most = KIB(64),
    .arguments = verification_arguments,
    .run = verification_run,
    .results = verification_results,
};

enum err verify_run(struct publication *p, int fd, int64_t size, struct why *why)
{
    struct inspection i = { p, fd, size };
    struct upload *u = &p->upload;
    struct sandbox_order order = {
        .repo = u->repo,
        .file = u->release.files[0].path,
        .arena = &u->arena,
        .input_bytes = (size_t)size,
        .content = u->digests->sha256,
        .content_size = sizeof u->digests->sha256,
        .blame = ERR_BAD_REQUEST,
    };

    return sandbox_run(&verify_job, &i, &order, why);
}
