/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/lists.c: the files of a revision, and the binary packages of a recipe's revision. In a
 * hosted repository both lists come from the rows, so they follow every upload and deletion. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/conan/conan.h"

typedef void give_cb(enum err e, const struct why *why, const char *data, size_t size, void *arg);

/* --- files of a revision: {"files": {NAME: {}}} --- */

enum { METADATA_DEPTH = 64 };

/* The document's path is ".index/FOLDER/files.json". A revision without its manifest does not exist yet. */
static void files_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                         give_cb *give, void *arg)
{
    struct arena a;

    (void)package;
    arena_init(&a);
    const char *folder = text_without_suffix(&a, path + strlen(".index/"), "/files.json");
    if (conan_has_file(w, &a, repo, arena_printf(&a, "%s/" CONAN_MANIFEST, folder)))
        conan_walk(w, repo, &(struct conan_walk){ folder, METADATA_DEPTH, NULL, give, arg });
    else
        give(ERR_NOT_FOUND, NULL, NULL, 0, arg);
    arena_release(&a);
}

static json_t *files_of_paths(struct arena *a, const struct document_source *s)
{
    json_t *files = json_object();
    char *rest = arena_strndup(a, s->data, s->size);

    for (const char *path; (path = strsep(&rest, "\n")) && *path && !budget_spent();)
        json_object_set_new(files, path, json_object());
    return json_pack("{s:o}", "files", files);
}

/* The first member that has the revision answers. */
static enum err files_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    json_t *list = sources->proxied ? json_read(sources->data, sources->size, 0, NULL)
                                    : files_of_paths(q->arena, sources);

    (void)count;
    if (json_is_object(json_object_get(list, "files")))
        return document_json(list, ret, answer);
    json_decref(list);
    return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid file list", sources->repo);
}

static const struct document_kind files_kind = {
    .name = "conan-files", .limit = MIB(4), .source = files_source, .compose = files_compose
};

struct document conan_files_document(struct arena *a, const struct conan_path *p, const char *url_path)
{
    return (struct document){ .kind = &files_kind,
                              .path = arena_printf(a, ".index/%s/files.json", conan_folder(a, p)),
                              .package = p->recipe,
                              .url_path = url_path };
}

/* --- conaninfo.txt --- */

/* The name in "[settings]"; NULL: the line is not the head of a section. */
static const char *section_name(struct arena *a, const char *line)
{
    size_t n = strspn(line + 1, "abcdefghijklmnopqrstuvwxyz_");

    return n >= 2 && n <= 50 && line[n + 1] == ']' ? arena_strndup(a, line + 1, n) : NULL;
}

enum err conan_info_check(struct arena *a, const char *text, size_t size, struct why *why)
{
    json_t *sections = json_in(a, json_object());

    if (memchr(text, 0, size) || !utf8_valid(text, size))
        return fail(why, ERR_BAD_REQUEST, "conaninfo.txt is not valid UTF-8 text");
    char *rest = arena_strndup(a, text, size);
    for (const char *line; (line = strsep(&rest, "\r\n"));) {
        line += strspn(line, " \t");
        if (!*line || *line == '#' || (*line != '[' && json_object_size(sections)))
            continue;
        const char *name = *line == '[' ? section_name(a, line) : NULL;
        if (!name || json_object_get(sections, name))
            return fail(
                why, ERR_BAD_REQUEST,
                "conaninfo.txt contains '%.60s' where a section header such as [settings] was expected",
                line);
        json_object_set_new(sections, name, json_true());
    }
    return OK;
}

/* --- binary packages of a recipe's revision: {ID: {"content": "text of conaninfo.txt"}} --- */

const char *conan_packages_path(struct arena *a, const char *recipe, const char *revision)
{
    return arena_printf(a, ".packages/%s/%s/search.json", recipe, revision);
}

/* The stored document has each conaninfo.txt that was ever uploaded. A binary package exists only while it
 * has a list of releases. So the source is the names of those lists ("ID.json", one a line), a NUL byte, and
 * the document. */
struct binaries {
    struct arena arena;
    struct worker *worker;
    struct repo_ref repo;
    const char *document;
    bool has_recipe;
    struct buf source;
    give_cb *give;
    void *arg;
};

static void binaries_end(struct binaries *b, enum err e, const struct why *why)
{
    b->give(e ? e : buf_err(&b->source), why, b->source.data, b->source.length, b->arg);
    buf_free(&b->source);
    arena_release(&b->arena);
    free(b);
}

static void on_infos(enum err e, const struct why *why, const char *data, size_t size,
                     const struct digest_values *digests, void *arg)
{
    struct binaries *b = arg;

    (void)digests;
    if (e == ERR_NOT_FOUND && b->has_recipe)
        e = buf_puts(&b->source, "{}");
    else if (!e)
        e = buf_add(&b->source, data, size);
    binaries_end(b, e, why);
}

static void on_names(enum err e, const struct why *why, const char *data, size_t size, void *arg)
{
    struct binaries *b = arg;
    const struct repo *repo = repo_ref_get(b->worker->registry, &b->repo);

    if (e || !repo) {
        binaries_end(b, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    (void)buf_add(&b->source, data, size);
    buf_u8(&b->source, 0);
    registry_load(b->worker, repo, b->document, CONAN_PACKAGES_LIMIT, on_infos, b);
}

static void packages_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                            give_cb *give, void *arg)
{
    struct binaries *b = calloc(1, sizeof *b);

    (void)package;
    check(b != NULL);
    *b = (struct binaries){ .worker = w, .repo = repo_ref_of(repo), .give = give, .arg = arg };
    struct arena *a = &b->arena;
    arena_init(a);
    buf_init(&b->source, 2 * CONAN_PACKAGES_LIMIT);
    const char *folder = text_without_suffix(a, path, "/search.json");
    b->document = arena_strdup(a, path);
    b->has_recipe = conan_has_file(
        w, a, repo, arena_printf(a, "%s/export/" CONAN_MANIFEST, folder + strlen(".packages/")));
    conan_walk(w, repo, &(struct conan_walk){ arena_printf(a, "%s/package", folder), 0, NULL, on_names, b });
}

/* The binary packages that a hosted repository has now. NULL: its document is damaged. */
static json_t *hosted_packages(struct arena *a, const struct document_source *s)
{
    const char *end = memchr(s->data, 0, s->size);
    size_t names = end ? (size_t)(end - s->data) + 1 : 0;
    json_t *infos = json_in(a, json_read(s->data + names, s->size - names, 0, NULL));
    json_t *present = json_is_object(infos) ? json_object() : NULL;
    char *rest = arena_strndup(a, s->data, names);

    for (const char *name; present && (name = strsep(&rest, "\n")) && !budget_spent();) {
        const char *id = text_without_suffix(a, name, ".json");
        if (id && json_object_get(infos, id))
            json_object_set(present, id, json_object_get(infos, id));
    }
    return present;
}

/* The client fails on the whole list if it cannot parse one conaninfo.txt. So such a binary package is listed
 * without settings, and can still be downloaded and removed. */
static void packages_add(json_t *all, struct arena *a, json_t *from)
{
    const char *id;
    json_t *info;
    struct why why;

    json_object_foreach (from, id, info) {
        const json_t *content = json_object_get(info, "content");
        if (!conan_word_valid(id) || json_object_get(all, id) || budget_spent())
            continue;
        bool readable = !content
                            ? json_is_object(info)
                            : json_is_string(content) && !conan_info_check(a, json_string_value(content),
                                                                           json_string_length(content), &why);
        json_object_set_new(all, id, readable ? json_incref(info) : json_pack("{s:s}", "content", ""));
    }
}

static enum err packages_compose(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    struct arena *a = q->arena;
    json_t *all = json_in(a, json_object());

    for (const struct document_source *s = sources; s < sources + count; s++) {
        json_t *one =
            json_in(a, s->proxied ? json_read_foreign(s->data, s->size, 0, NULL) : hosted_packages(a, s));
        if (!json_is_object(one))
            return fail(why, s->proxied ? ERR_UPSTREAM : ERR_INTERNAL,
                        "'%.60s' returned an invalid list of binary packages", s->repo);
        packages_add(all, a, one);
    }
    return document_json(json_incref(all), ret, answer);
}

static const struct document_kind packages_kind = { .name = "conan-packages",
                                                    .limit = CONAN_PACKAGES_LIMIT,
                                                    .source = packages_source,
                                                    .compose = packages_compose };

struct document conan_packages_document(struct arena *a, const struct conan_path *p, const char *url_path)
{
    return (struct document){ .kind = &packages_kind,
                              .path = conan_packages_path(a, p->recipe, p->revision),
                              .package = p->recipe,
                              .url_path = url_path };
}
