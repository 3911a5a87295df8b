/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/list.c: lists that accompany the packages of a component: Contents-ARCHITECTURE for
 * apt-file, and Translation-LANGUAGE for descriptions (Debian wiki, "DebianRepository/Format"). A publisher
 * makes them with other tools. Each is an index whose only entry is the whole list. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/deb/deb.h"

#define LIST_MOST MIB(16)

/* Reads the list as text. `packed`: its name ends in .gz, .xz or the like. */
static enum err text_read(int fd, bool packed, struct buf *ret, struct why *why)
{
    struct buf file;

    buf_init(&file, LIST_MOST);
    enum err e = look_read(fd, packed ? &file : ret, why);
    if (!e && packed)
        e = archive_unpack(file.data, file.length, ret, why);
    buf_free(&file);
    if (!e && (!ret->length || strlen(ret->data) != ret->length || !utf8_valid(ret->data, ret->length)))
        e = fail(why, ERR_BAD_REQUEST, "the uploaded index file must be non-empty UTF-8 text");
    return e;
}

/* apt refuses the whole suite if a stanza of a translation is malformed, or does not name its package. */
static enum err translation_check(const char *text, struct why *why)
{
    enum err e = OK;
    struct arena a;

    arena_init(&a);
    while (!e && *(text += strspn(text, "\n"))) {
        const char *end = strstr(text, "\n\n");
        end = end ? end : text + strlen(text) - 1;
        if (*end != '\n' || strncmp(text, "Package: ", 9) != 0 ||
            !deb_is_name(arena_strndup(&a, text + 9, strcspn(text + 9, "\n"))))
            e = fail(
                why, ERR_BAD_REQUEST,
                "each stanza of a Translation file must begin with 'Package: NAME' and end with a newline");
        else
            e = deb_stanza_check(&a, arena_strndup(&a, text, (size_t)(end + 1 - text)), why);
        text = end;
        arena_reset(&a);
    }
    arena_release(&a);
    return e;
}

static void list_store(struct upload *u, const char *index, const struct buf *text)
{
    struct arena *a = &u->arena;
    struct deb_place place = deb_place_of(a, u->config, u->repo, u->path);
    struct upload_file file = { .path =
                                    arena_printf(a, "dists/%s/%s/%s", place.suite, place.component, index),
                                .content_type = "text/plain; charset=utf-8",
                                .data = arena_strdup(a, text->data),
                                .size = text->length,
                                .rule = FILE_REPLACE };

    u->package = file.path;
    u->document = releases_path(a, u->package);
    u->release.version = "current";
    deb_entry(u, index, file.data);
    upload_put(u, &file);
    release_add_file(&u->release, a, &(struct release_file){ .path = file.path, .size = (int64_t)file.size });
}

static enum err list_inspect(struct upload *u, int fd, struct why *why)
{
    const char *name = arena_strndup(&u->arena, u->file_name, strcspn(u->file_name, "."));
    bool translation = strncmp(name, "Translation-", 12) == 0;
    struct buf text;

    if (!deb_word(name))
        return fail(why, ERR_BAD_REQUEST,
                    "invalid list name '%.120s'; use one such as Contents-amd64 or Translation-pt_BR", name);
    buf_init(&text, LIST_MOST);
    enum err e = text_read(fd, strchr(u->file_name, '.') != NULL, &text, why);
    if (!e && translation)
        e = translation_check(text.data, why);
    if (!e)
        list_store(u, translation ? arena_printf(&u->arena, "i18n/%s", name) : name, &text);
    buf_free(&text);
    return e;
}

const struct publish deb_list = {
    .body = PUBLISH_FILE,
    .file_limit = LIST_MOST,
    .inspect = list_inspect,
    .document = &releases_replaced,
    .fail = reply_fail,
};
