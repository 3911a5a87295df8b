/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/upload.c: what an upload of twine, uv, poetry and others contains: a form and a
 * distribution. An import has no form: its fields come from the metadata in the file. src/packages receives,
 * stores and commits it. */
#include <string.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/reply/warnings.h"
#include "src/formats/pypi/project.h"
#include "src/formats/pypi/pypi.h"

#define METADATA_BYTES MIB(8)

/* --- the distribution --- */

/* PEP 427: "<distribution>-<version>.dist-info/METADATA". metadata_check compares its contents later. */
static bool wheel_metadata(const char *path, void *arg)
{
    const char *slash = strchr(path, '/');

    (void)arg;
    return slash && slash - path > 10 && strcmp(slash - 10, ".dist-info/METADATA") == 0;
}

/* `kinds`: of archives. The text is the arena's. */
static enum err metadata_find(struct upload *u, int fd, unsigned kinds, struct part *ret, struct why *why)
{
    bool wheel = pypi_file_kind(u->file_name) == PYPI_WHEEL;
    struct buf text;

    buf_init(&text, METADATA_BYTES);
    enum err e = archive_find(fd, kinds, NULL, wheel ? wheel_metadata : archive_is_below,
                              wheel ? NULL : (char *)"PKG-INFO", &text, why);
    *ret = (struct part){ .data = arena_strndup(&u->arena, text.data ? text.data : "", text.length),
                          .size = text.length };
    buf_free(&text);
    if (e == ERR_NOT_FOUND)
        e = fail(why, ERR_BAD_REQUEST, "Invalid distribution file: '%.100s' has no %s", u->file_name,
                 wheel ? "METADATA" : "PKG-INFO");
    if (!e)
        e = archive_check_whole(fd, kinds, NULL, why);
    return e == ERR_TOO_BIG ? ERR_BAD_REQUEST : e;
}

/* --- the form --- */

static enum err form_read(struct upload *u, json_t *form, const unsigned char blake2[32],
                          struct upload_facts *ret, struct why *why)
{
    enum err e = OK;

    if (!u->part_count) /* the body was only a file */
        return fail(why, ERR_MEDIA_TYPE, "the upload must be sent as multipart/form-data");
    for (unsigned i = 0; !e && i < u->part_count; i++)
        e = fields_add(form, u->parts[i].name, u->parts[i].data, u->parts[i].size, why);
    const char *action = e ? NULL : field_text(form, ":action");
    if (!e && (!action || strcmp(action, "file_upload") != 0))
        e = fail(why, ERR_BAD_REQUEST, "':action' must be 'file_upload'");
    if (!e)
        e = form_facts(form, &u->arena, u->file_name, ret, why);
    return e ? e : form_digests(form, u->digests, blake2, why);
}

/* PEP 740: stores and serves the client's attestations unchanged. Their signatures are not verified, so the
 * publisher's kind is "unverified". */
static const char *provenance_text(struct upload *u, const json_t *form)
{
    const char *text = field_text(form, "attestations"), *ret = NULL;
    json_t *list = text ? json_read(text, strlen(text), 0, NULL) : NULL;

    if (json_array_size(list)) {
        json_t *all = json_pack("{s:i, s:[{s:{s:s}, s:O}]}", "version", 1, "attestation_bundles", "publisher",
                                "kind", "unverified", "attestations", list);
        ret = json_text(&u->arena, all);
    }
    json_decref(list);
    return ret;
}

/* --- what is stored --- */

/* Files beside the distribution: its metadata (PEP 658) and its provenance. */
static void side_put(struct upload *u, const char *path, const char *content_type, const char *data,
                     size_t size)
{
    upload_put(u, &(struct upload_file){ .path = path,
                                         .content_type = content_type,
                                         .data = data,
                                         .size = size,
                                         .hidden = true,
                                         .rule = FILE_REPLACE });
}

static void describe(struct upload *u, const struct upload_facts *facts, const json_t *form,
                     const struct part *metadata, const unsigned char blake2[32], json_t *fields)
{
    struct project_file *f = arena_alloc(&u->arena, sizeof *f);
    const char *provenance = provenance_text(u, form);

    *f = (struct project_file){ .facts = *facts, .provenance = provenance != NULL, .fields = fields };
    memcpy(f->blake2, blake2, sizeof f->blake2);
    u->package = facts->project;
    u->release.version = facts->version.text;
    u->document = pypi_document_path(&u->arena, facts->project);
    u->format = f;
    upload_put(u, &(struct upload_file){ .path = facts->path, .content_type = "application/octet-stream" });
    if (facts->file.kind == PYPI_WHEEL) {
        f->has_metadata = true;
        sha256(metadata->data, metadata->size, f->metadata_sha256);
        side_put(u, pypi_metadata_path(&u->arena, facts->project, facts->file_name),
                 "text/plain; charset=utf-8", metadata->data, metadata->size);
    }
    if (provenance)
        side_put(u, pypi_provenance_path(&u->arena, facts->project, facts->file_name),
                 "application/vnd.pypi.integrity.v1+json", provenance, strlen(provenance));
}

static enum err upload_inspect(struct upload *u, int fd, struct why *why)
{
    json_t *form = json_in(&u->arena, json_object()), *fields = json_in(&u->arena, json_object());
    unsigned kinds = ARCHIVE_ZIP | ARCHIVE_TAR;
    struct upload_facts facts = { 0 };
    struct part metadata = { 0 };
    unsigned char blake2[32];
    enum err e = blake2b_256_of_file(fd, blake2);

    if (!e && !u->imported) {
        e = form_read(u, form, blake2, &facts, why);
        kinds = facts.file.zip ? ARCHIVE_ZIP : ARCHIVE_TAR;
    }
    if (!e)
        e = metadata_find(u, fd, kinds, &metadata, why);
    if (!e)
        e = metadata_read(metadata.data, metadata.size, &u->arena, fields, why);
    if (!e && u->imported)
        e = form_facts(fields, &u->arena, u->file_name, &facts, why);
    if (!e)
        e = metadata_check(fields, &u->arena, &facts, why);
    if (e)
        return e;
    if (field_text(fields, "requires_python"))
        facts.requires_python = field_text(fields, "requires_python");
    describe(u, &facts, form, &metadata, blake2, fields);
    return OK;
}

static void upload_from_inspect(struct parcel *p, struct upload *u)
{
    struct project_file *f = upload_format(u, sizeof *f);

    parcel_require(p, u->package != NULL);
    parcel_text(p, &f->facts.name);
    parcel_text(p, &f->facts.file_name);
    parcel_text(p, &f->facts.version.text);
    parcel_text_or_null(p, &f->facts.requires_python);
    parcel_json(p, &f->fields);
    parcel_plain(p, f->blake2, sizeof f->blake2);
    parcel_plain(p, f->metadata_sha256, sizeof f->metadata_sha256);
    parcel_bool(p, &f->has_metadata);
    parcel_bool(p, &f->provenance);
}

static void answer(struct http_request *req, const struct upload *u)
{
    (void)u;
    reply_text(req, 200, "OK\n");
}

const struct publish pypi_upload = {
    .body = PUBLISH_FORM,
    .file_field = "content",
    .file_limit = -1,
    .text_limit = FORM_BYTES,
    .digests = DIGEST_MD5,
    .inspect = upload_inspect,
    .from_inspect = upload_from_inspect,
    .document = &project_upload,
    .answer = answer,
    .fail = reply_fail,
};

/* --- imports --- */

enum err pypi_importable(const struct repo *repo, const char *path, struct why *why)
{
    (void)repo;
    if (*path != '.' && pypi_file_kind(path_file_name(path)) != PYPI_OTHER)
        return OK;
    return fail(
        why, ERR_BAD_REQUEST,
        "'%.200s' is not a wheel or a source distribution; indexes and metadata are generated automatically",
        path);
}

void pypi_import(struct imported *m)
{
    package_import(m, &pypi_upload);
}
