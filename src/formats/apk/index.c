/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, writes and serves APKINDEX.tar.gz, which is one tar in two gzip streams. The first has the signature
 * (signature.c). The second has the entries in the file APKINDEX, and perhaps a DESCRIPTION.
 *
 * The first section unpacks an upstream's index as a stream, and the second packs and signs ours. Between the
 * two, src/packages/suite merges the members' entries, with the functions in `apk_joint`. apk_index_get
 * answers the request. */
#include <stdlib.h>
#include <string.h>

#include "pantera/archive/stream.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "pantera/reply.h"
#include "src/formats/apk/apk.h"

#define ENTRIES "APKINDEX"

/* --- an upstream's index --- */

/* A filter that unpacks the file and gives only the content of APKINDEX. */
struct unpacker {
    struct input_filter filter;
    struct input tar;
    struct why *why;
    size_t left; /* bytes of APKINDEX that have not been given yet */
};

static enum err unpacker_fail(struct unpacker *u, const char *reason)
{
    if (u->tar.err)
        return fail(u->why, u->tar.err, "%s", u->tar.why.text);
    return fail(u->why, ERR_BAD_REQUEST, "%s", reason);
}

static enum err unpacker_next(struct input_filter *f, const void **ret, size_t *ret_size)
{
    struct unpacker *u = container_of(f, struct unpacker, filter);

    *ret_size = 0;
    if (!u->left) {
        do /* gzip's checksum is at the very end. */
            u->tar.at = u->tar.end;
        while (input_more(&u->tar));
        return u->tar.err ? unpacker_fail(u, "") : OK;
    }
    if (!input_need(&u->tar, 1))
        return unpacker_fail(u, "it is truncated");
    size_t unread = (size_t)(u->tar.end - u->tar.at);
    *ret = u->tar.at;
    *ret_size = unread < u->left ? unread : u->left;
    u->tar.at += *ret_size;
    u->left -= *ret_size;
    return OK;
}

static void unpacker_free(struct input_filter *f)
{
    struct unpacker *u = container_of(f, struct unpacker, filter);
    enum err reported = input_end(&u->tar, OK, &(struct why){ "" });

    (void)reported;
    free(u);
}

/* Makes a new input give only the entries. */
static void index_unpack(struct input *in)
{
    struct unpacker *u = calloc(1, sizeof *u);

    check(u != NULL);
    u->filter = (struct input_filter){ unpacker_next, unpacker_free };
    u->why = &in->why;
    input_init(&u->tar, in->data, in->fd, in->size);
    archive_unpack_input(&u->tar);
    in->filter = &u->filter;
    if (!apk_tar_find(&u->tar, ENTRIES, &u->left))
        in->err = unpacker_fail(u, "it does not contain the file " ENTRIES);
}

enum err apk_index_check(const struct document_source *s, struct why *why)
{
    struct input in;

    document_input(s, &in);
    index_unpack(&in);
    while (input_more(&in))
        in.at = in.end;
    enum err e = input_end(&in, OK, why);
    return e == ERR_BAD_REQUEST ? ERR_UPSTREAM : e;
}

/* --- our index --- */

static enum err index_write(const struct document_request *q, struct buf *text, struct buf *ret,
                            struct document_answer *answer, struct why *why)
{
    struct buf stream;

    apk_tar_wrap(text, ENTRIES);
    apk_tar_end(text);
    buf_init(&stream, 2 * text->limit);
    enum err e = buf_err(text) ? ERR_TOO_BIG : gzip_pack(text->data, text->length, &stream);
    buf_free(text);
    if (!e)
        e = apk_sign(q, &stream, ret);
    if (!e)
        e = buf_add(ret, stream.data, stream.length);
    buf_free(&stream);
    answer->content_type = "application/gzip";
    return e;
}

/* --- the members' indexes --- */

static const char *place_of(struct arena *a, const char *path)
{
    return arena_strndup(a, path, strlen(path) - strlen("/" APK_INDEX));
}

static const char *hosted_root(struct arena *a, const char *path, const char *package)
{
    return apk_root_path(a, apk_folder_of(a, place_of(a, path)));
}

/* Names the files that have a member's entries. A proxy has them all in upstream's index. For a hosted
 * member, `root` is the list of architectures (hosted.c). */
static enum err parts_list(const struct document_source *root, const char *path, const char *wanted,
                           struct arena *a, struct suite_parts *ret, struct why *why)
{
    const char *place = place_of(a, path);

    ret->count = 0;
    if (root->proxied)
        ret->list[ret->count++] =
            (struct suite_part){ .index = place, .path = path, .url = APK_INDEX, .packed = true };
    else
        apk_root_read(a, root->data, place, ret);
    return OK;
}

static const char *remote_path(struct arena *a, const char *stored)
{
    struct apk_path p;

    return apk_path_read(a, stored, &p) ? apk_client_path(a, &p) : stored;
}

const struct suite_joint apk_joint = {
    .document = { SUITE_SINGLE("apk-index"), .is_signed = true, .hosted = hosted_root,
                  .undated = suite_joint_undated },
    .table = { SUITE_TABLE("apk-table") },
    .blocks = { SUITE_BLOCKS("apk-blocks") },
    .empty = { SUITE_SINGLE_EMPTY("apk-empty"), .is_signed = true },
    .suite = &apk_suite,
    .name = place_of,
    .parts = parts_list,
    .next = apk_entry_next,
    .strip_provides = apk_strip_provides,
    .write = index_write,
    .unpack = index_unpack,
    .verify = apk_verify,
    .remote_path = remote_path,
};
DOCUMENT_NAMED(apk_joint.blocks);

/* --- requests --- */

/* The first hosted member that has the folder, or NULL. */
static const struct repo *hosted_owner(struct http_request *req, const struct repo *repo, const char *folder)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    const struct repo **member = registry_members(r, a, repo, REPO_LOCAL);
    struct registry_stat row;

    while (*member && registry_stat(r, a, *member, apk_root_path(a, folder), &row) != OK)
        member++;
    return *member;
}

/* If the repository does not sign, a hosted member that has the folder answers with its own index and key.
 * Without such a member, upstream's file is passed on unchanged. */
void apk_index_get(struct http_request *req, const struct repo *repo, const struct apk_path *p)
{
    static const struct document_kind passed = {
        .name = "apk-passed", .limit = MIB(256), .dated = true, .compose = document_pass
    };
    const struct repo *signer = apk_signs(repo) ? repo : hosted_owner(req, repo, p->folder);
    const struct document d = { .kind = &passed, .path = apk_client_path(&req->arena, p) };

    if (!signer)
        registry_document(req, repo, &d, reply_fail);
    else if (strcmp(p->file, APK_INDEX) == 0) /* The top folder has an index even before the first upload. */
        suite_single_get(req, signer, &apk_joint, d.path, "", !*p->folder);
    else
        reply_fail_text(req, ERR_NOT_FOUND,
                        "this repository has no v3 index; configure it as a v2 repository");
}
