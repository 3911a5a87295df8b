/* SPDX-License-Identifier: Apache-2.0 */
/* A folder's PACKAGES, for hosted repositories, proxies and groups alike. Each folder is a suite with a
 * single index, whose entries the engine merges (pantera/packages/suite.h).
 *
 * It lists every version that the members offer and the policy allows. R installs the highest one that fits,
 * so an older version takes over while a newer one is blocked. Upstreams list only their newest version, so a
 * proxy adds the one that it has stored while the successor is in cooldown (pantera/registry/recall.h). */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "src/formats/cran/cran.h"

#define PIECE_BYTES MIB(1) /* So much text becomes one gzip member. */

/* --- what a hosted repository stores --- */

static void place(const struct release *r, const char *package, const json_t *config,
                  struct suite_places *ret)
{
    suite_place(ret, r->variant, CRAN_INDEX, r->entry);
}

static const char *stored_index_path(struct arena *a, const char *folder, const char *index,
                                     const char *sha256)
{
    return arena_printf(a, ".index/%s/%s/%s", folder, index, sha256 ? sha256 : "current");
}

const struct suite_kind cran_suite = { .place = place, .path = stored_index_path };

/* --- the members' indexes --- */

static const char *folder_of(struct arena *a, const char *index_path)
{
    return arena_strndup(a, index_path, (size_t)(path_file_name(index_path) - index_path) - 1);
}

static const char *hosted_path(struct arena *a, const char *path, const char *package)
{
    return stored_index_path(a, folder_of(a, path), CRAN_INDEX, NULL);
}

static enum err parts_list(const struct document_source *root, const char *path, const char *wanted,
                           struct arena *a, struct suite_parts *ret, struct why *why)
{
    ret->count = 1;
    ret->list[0] = (struct suite_part){ .index = folder_of(a, path),
                                        .path = root->proxied ? path : hosted_path(a, path, NULL),
                                        .url = path_file_name(path),
                                        .packed = text_has_suffix(path, ".gz") };
    return OK;
}

/* Some upstreams have only the plain file. */
static bool plain_instead(const struct document *d, struct arena *a, struct document *ret)
{
    *ret = *d;
    ret->path = text_without_suffix(a, d->path, ".gz");
    return ret->path != NULL;
}

static const char *remote_path(struct arena *a, const char *stored)
{
    struct cran_path p;

    return cran_path_read(a, stored, &p) && p.package ? cran_client_path(a, &p) : stored;
}

/* --- writing --- */

struct listed {
    const char *package, *version;
    const char *text;
    size_t size;
};

static int newest_first(const void *left, const void *right)
{
    const struct listed *a = left, *b = right;
    int order = strcmp(a->package, b->package);

    return order ? order : cran_version_compare(b->version, a->version);
}

/* remotes::install_version takes the first entry that satisfies a range, so the newest must come first. */
static struct listed *entries_sort(struct arena *a, const char *text, unsigned *ret_count)
{
    struct listed *list = NULL;
    unsigned count = 0;

    for (const char *record; (record = cran_record_next(&text)); count++) {
        list = arena_grow(a, list, count, sizeof *list);
        list[count] =
            (struct listed){ cran_record_value(a, record, "Package"), cran_record_value(a, record, "Version"),
                             record, (size_t)(text - record) };
        if (!list[count].package || !list[count].version)
            list[count].package = list[count].version = "";
    }
    if (count)
        qsort(list, count, sizeof *list, newest_first);
    *ret_count = count;
    return list;
}

/* The variant begins with the name of the requested file (cran_index_get). */
static enum err index_write(const struct document_request *q, struct buf *text, struct buf *ret,
                            struct document_answer *answer, struct why *why)
{
    bool packed = strncmp(q->variant, CRAN_PACKED_INDEX, strlen(CRAN_PACKED_INDEX)) == 0;
    unsigned count, next = 0;
    const struct listed *list = entries_sort(q->arena, text->data ? text->data : "", &count);
    struct buf piece;
    enum err e;

    buf_init(&piece, text->limit);
    do {
        for (buf_clear(&piece); next < count && piece.length < PIECE_BYTES; next++) {
            (void)buf_add(&piece, list[next].text, list[next].size);
            (void)buf_puts(&piece, "\n");
        }
        e = packed ? gzip_pack(piece.data, piece.length, ret) : buf_add(ret, piece.data, piece.length);
        spool_drain(q->spool, ret);
    } while (!e && next < count);
    buf_free(&piece);
    answer->content_type = packed ? "application/gzip" : "text/plain; charset=utf-8";
    return e ? fail(why, e, "the index '%.200s' is too large", q->path) : OK;
}

const struct suite_joint cran_joint = {
    .document = { SUITE_SINGLE("cran-index"), .audience = DOCUMENT_FILTERED, .hosted = hosted_path,
                  .instead = plain_instead, .undated = suite_joint_undated },
    .table = { SUITE_TABLE("cran-table"), .streamed = true, .instead = plain_instead },
    .blocks = { SUITE_BLOCKS("cran-blocks") },
    .empty = { SUITE_SINGLE_EMPTY("cran-empty") },
    .suite = &cran_suite,
    .name = folder_of,
    .parts = parts_list,
    .next = cran_entry_next,
    .write = index_write,
    .remote_path = remote_path,
};
DOCUMENT_NAMED(cran_joint.blocks);

/* R warns about each folder that has no index, and on Windows and macOS it asks for binaries first. */
void cran_index_get(struct http_request *req, const struct repo *repo, const struct cran_path *p)
{
    suite_single_get(req, repo, &cran_joint, cran_index_path(&req->arena, p->folder), p->rest, !p->is_nested);
}
