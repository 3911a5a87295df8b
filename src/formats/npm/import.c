/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/import.c: imports packages of another registry, file by file. Tarballs are uploads
 * (publish.c). From a package's document ("package.json" in verdaccio, otherwise "meta.json") only the facts
 * that tarballs lack are copied (moved.c); the file itself is not stored. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/formats/npm/npm.h"

#define OMITTED_BYTES KIB(16)

static bool is_document(const char *path)
{
    const char *name = path_file_name(path);

    return strcmp(name, "meta.json") == 0 || strcmp(name, "package.json") == 0;
}

enum err npm_importable(const struct repo *repo, const char *path, struct why *why)
{
    (void)repo;
    if (*path != '.' && (text_has_suffix(path, ".tgz") || is_document(path)))
        return OK;
    return fail(why, ERR_BAD_REQUEST,
                "'%.200s' is not a package (.tgz) or package metadata (meta.json or package.json)", path);
}

static enum err edit_move(json_t *doc, struct upload *u, struct why *why)
{
    const struct npm_edit *edit = u->format;
    json_t *before = json_deep_copy(doc);
    struct buf omitted;

    buf_init(&omitted, OMITTED_BYTES);
    enum err e = npm_doc_move(doc, edit->body, &omitted, why);
    if (omitted.length > 2) /* without the last "; " */
        u->omitted = arena_strndup(&u->arena, omitted.data, omitted.length - 2);
    buf_free(&omitted);
    if (!e && json_equal(before, doc))
        e = ERR_AGAIN;
    json_decref(before);
    return e;
}

static enum err document_inspect(struct upload *u, int fd, struct why *why)
{
    struct npm_edit *edit = arena_alloc(&u->arena, sizeof *edit);
    enum err e = upload_json(u, "", &edit->body, why);
    const char *name = json_string_value(json_object_get(edit->body, "name"));

    (void)fd;
    if (e || !name || !npm_name_valid(name))
        return fail(why, ERR_BAD_REQUEST, "'%.200s' is not valid package metadata", u->path);
    edit->apply = edit_move;
    edit->create = true;
    u->format = edit;
    u->package = name;
    u->document = npm_document_path(&u->arena, name);
    return OK;
}

static void document_from_inspect(struct parcel *p, struct upload *u)
{
    struct npm_edit *edit = npm_body_parcel(p, u);

    edit->apply = edit_move;
    edit->create = true;
}

void npm_import(struct imported *m)
{
    static const struct publish document = { .body = PUBLISH_TEXT,
                                             .text_limit = NPM_DOCUMENT_LIMIT,
                                             .inspect = document_inspect,
                                             .from_inspect = document_from_inspect,
                                             .document = &npm_packument };

    package_import(m, is_document(m->path) ? &document : &npm_tarball);
}
