/* SPDX-License-Identifier: Apache-2.0 */
/* Copies one repository: lists both sides, and hands what is missing or differs to the import.
 *
 * Images are copied one by one (images.c). For other formats, files_copy makes three passes: the files, the
 * documents that have more than the files tell (npm's tags, Maven's plugin prefixes), and the properties.
 * *Here* means in Pantera. A difference that the plan *accepts* is not copied. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

struct copy {
    struct migration *m;
    struct import *im;
    struct arena *arena;
    const json_t *entry;
    struct sorted_files files;
    const char *files_url;
    struct import_list list;
};

struct registry_end old_registry(struct migration *m, struct arena *a, const json_t *entry)
{
    return (struct registry_end){
        .cli = m->cli,
        .url = m->server->client_url(m, a, entry),
        .credentials = m->authorization,
        .auth_host = json_string_value(json_object_get(json_object_get(m->plan, "source"), "auth_host")),
    };
}

static const char *text_or_null(const json_t *object, const char *key)
{
    return *json_get_text(object, key) ? json_get_text(object, key) : NULL;
}

static void file_add(struct copy *c, const json_t *file, const char *path)
{
    json_int_t created = json_integer_value(json_object_get(file, "created"));
    char *from = arena_printf(c->arena, "%s%s", c->files_url,
                              percent_encode(c->arena, json_get_text(file, "path"), true));

    import_list_add(&c->list, c->arena,
                    (struct import_item){ .path = arena_strdup(c->arena, path),
                                          .from = from,
                                          .created_ms = created > 0 ? created : -1,
                                          .owner = text_or_null(file, "owner"),
                                          .content_type = text_or_null(file, "type"),
                                          .sha256 = text_or_null(file, "sha256"),
                                          .sha1 = text_or_null(file, "sha1") },
                    json_integer_value(json_object_get(file, "size")));
}

static bool is_accepted(const struct copy *c, const char *path, const char *difference)
{
    return difference_is_accepted(c->m, arena_printf(c->arena, "%s/%s: %s", c->im->repo, path, difference));
}

static void missing_add(struct copy *c, const struct inventory *here, const json_t *file)
{
    const char *path = json_get_text(file, "path");
    const json_t *places = entry_is(c->entry, "deb") ? deb_places(c->arena, c->entry, file) : NULL, *place;
    size_t i;

    const char *found = inventory_find(here, c->entry, file), *type = text_or_null(file, "type");
    const char *difference = json_object_get(here->by_path, path) ? "other content here" : "missing here";
    if (!found && is_accepted(c, path, difference))
        return;
    if (found && type && entry_is(c->entry, "file") &&
        strcmp(json_get_text(json_object_get(here->by_path, found), "content_type"), type) != 0 &&
        !is_accepted(c, path, "another content type here"))
        found = NULL;
    /* That a package is here does not tell whether it is in each of several suites. */
    if (found && json_array_size(places) <= 1)
        c->im->present++;
    else if (!places)
        file_add(c, file, file_import_path(c->arena, c->entry, path));
    else
        json_array_foreach (places, i, place)
            file_add(c, file,
                     arena_printf(c->arena, "%s/%s", json_string_value(place), path_file_name(path)));
}

/* The set of packages with a version that was published here, and that the old server lacks. */
static json_t *npm_published_here(const struct copy *c, const struct inventory *here)
{
    json_t *own = json_in(c->arena, json_copy(here->by_path)), *packages = json_in(c->arena, json_object()),
           *file;
    const char *path, *package;
    size_t i;

    json_array_foreach (c->files.copied, i, file)
        if ((path = inventory_find(here, c->entry, file)))
            json_object_del(own, path);
    json_object_foreach (own, path, file)
        if (!json_object_get(file, "origin") && (package = npm_package_of(c->arena, path)))
            json_object_set_new(packages, package, json_true());
    return packages;
}

/* Tags and deprecations are only in a package's document. */
static void npm_documents_add(struct copy *c, const struct inventory *here)
{
    const json_t *own = c->im->overwrite ? NULL : npm_published_here(c, here);
    const char *url = c->m->server->client_url(c->m, c->arena, c->entry);
    json_t *seen = json_in(c->arena, json_object()), *file;
    size_t i;

    json_array_foreach (c->files.copied, i, file) {
        const char *package = npm_package_of(c->arena, json_get_text(file, "path"));
        if (!package || json_object_get(seen, package))
            continue;
        json_object_set_new(seen, package, json_true());
        if (json_object_get(own, package)) {
            verify_differs(
                c->m, "%s/%s: a version was published here, so its tags are copied only with --overwrite",
                c->im->repo, package);
            continue;
        }
        import_list_add(&c->list, c->arena,
                        (struct import_item){ .path = arena_printf(c->arena, "%s/meta.json", package),
                                              .from = arena_printf(c->arena, "%s%s", url,
                                                                   percent_encode(c->arena, package, true)),
                                              .created_ms = -1 },
                        0);
    }
}

/* The prefixes of plugins are only in the maven-metadata.xml of a group. The other metadata is in the folders
 * of artifacts and versions, which are the two folders above a file. */
static void maven_prefixes_add(struct copy *c)
{
    json_t *generated = json_in(c->arena, json_object()), *file;
    size_t i;

    json_array_foreach (c->files.copied, i, file) {
        char *folder = arena_strdup(c->arena, json_get_text(file, "path")), *slash;
        for (unsigned up = 0; up < 2 && (slash = strrchr(folder, '/')); up++) {
            *slash = '\0';
            json_object_set_new(generated, folder, json_true());
        }
    }
    json_array_foreach (c->files.generated, i, file) {
        const char *path = json_get_text(file, "path");
        if (text_has_suffix(path, "/maven-metadata.xml") &&
            !json_object_get(generated, text_without_suffix(c->arena, path, "/maven-metadata.xml")))
            file_add(c, file, path);
    }
}

/* One request for each key, so that a refused key does not take the others with it. A value that is here may
 * have been set here, so it stays, and `verify` names it. */
static void file_properties_copy(struct copy *c, const char *path, json_t *properties)
{
    struct arena a;
    const char *key;
    json_t *values, *has = NULL;

    arena_init(&a);
    const char *url = arena_printf(&a, "/repositories/%s/properties?path=%s",
                                   percent_encode(&a, c->im->repo, false), percent_encode(&a, path, false));
    json_object_foreach (properties, key, values) {
        const char *missing = arena_printf(&a, "the property %s is missing here", key);
        if (property_is_generated(key) || is_accepted(c, path, missing))
            continue;
        if (!has)
            has = json_object_get(api_get(c->m->cli, &a, url), "properties");
        const json_t *here = json_object_get(has, key);
        if (here && (!c->im->overwrite || json_equal(here, values)))
            continue;
        struct answer r = api_ask(c->m->cli, &a, "PATCH", url, json_pack("{s:{s:O}}", "set", key, values));
        if (r.status != 200)
            migration_fail(c->m, "%s/%s: %s: %s", c->im->repo, path, missing, answer_error(&a, &r));
    }
    arena_release(&a);
}

static void properties_copy(struct copy *c)
{
    struct inventory here = { .by_path = NULL };
    json_t *file;
    size_t i;

    json_array_foreach (c->files.copied, i, file) {
        json_t *properties = json_object_get(file, "properties");
        if (!json_object_size(properties))
            continue;
        if (!here.by_path && !inventory_read(c->m->cli, c->arena, c->im->repo, &here)) {
            c->m->failed++;
            return;
        }
        const char *path = inventory_find(&here, c->entry, file);
        if (path)
            file_properties_copy(c, path, properties);
    }
}

static void files_copy(struct migration *m, struct import *im, struct arena *a, const json_t *entry)
{
    struct copy c = { .m = m, .im = im, .arena = a, .entry = entry };
    struct inventory here;
    json_t *file;
    size_t i;

    const json_t *listed = m->server->files(m, a, entry);
    if (!listed || !inventory_read(m->cli, a, im->repo, &here)) {
        m->failed++;
        return;
    }
    c.files_url = m->server->files_url(m, a, entry);
    c.list.source.remote = true;
    im->source_authorization = m->authorization;
    c.files = files_sort(a, entry, listed);
    const char *path;
    json_t *why;
    json_object_foreach (c.files.left, path, why)
        if (!is_accepted(&c, path, "missing here"))
            migration_fail(m, "%s/%s: cannot be copied: %s", im->repo, path, json_string_value(why));
    json_array_foreach (c.files.copied, i, file)
        missing_add(&c, &here, file);
    import_list_run(im, &c.list);
    /* A second list, because documents describe the files of the first. */
    c.list = (struct import_list){ .source.remote = true };
    if (entry_is(entry, "npm"))
        npm_documents_add(&c, &here);
    if (entry_is(entry, "maven") || entry_is(entry, "gradle"))
        maven_prefixes_add(&c);
    import_list_run(im, &c.list);
    if (!im->stop)
        properties_copy(&c);
}

static void images_copy(struct migration *m, struct import *im, struct arena *a, const json_t *entry)
{
    json_t *dates = m->image_dates = json_in(a, json_object());
    json_t *images = m->server->images(m, a, entry), *untagged;
    struct registry_end from = old_registry(m, a, entry);
    struct arena of_image;
    const char *name;

    m->image_dates = NULL;
    arena_init(&of_image);
    json_object_foreach (images, name, untagged) {
        if (im->stop) {
            im->not_tried[IMPORT_IMAGES]++;
            continue;
        }
        struct image image = image_read(&from, &of_image, name, untagged);
        json_object_update(image.dates, json_object_get(dates, name));
        image_push(im, &image);
        arena_release(&of_image);
    }
}

static void write_policy_set(struct migration *m, const char *repo, const char *policy)
{
    struct arena *a = &m->cli->arena;
    struct answer r = api_ask(m->cli, a, "PATCH", cli_path(m->cli, "repositories", repo, ""),
                              json_pack("{s:{s:s}}", "repo", "write_policy", policy));

    if (r.status != 200)
        migration_fail(m, "%s: cannot set write_policy to %s: %s", repo, policy, answer_error(a, &r));
}

void entry_copy(struct migration *m, struct import *im, const json_t *entry)
{
    /* The policy `never` also refuses imports. If the copy is killed, the next run closes the repository. */
    bool closed = entry_is_closed(entry);
    struct arena a;

    arena_init(&a);
    im->repo = json_get_text(entry, "name");
    im->type = entry_type(entry);
    im->origin = m->server->client_url(m, &m->cli->arena, entry);
    if (closed)
        write_policy_set(m, im->repo, "once");
    if (entry_is(entry, "docker"))
        images_copy(m, im, &a, entry);
    else
        files_copy(m, im, &a, entry);
    if (closed)
        write_policy_set(m, im->repo, "never");
    arena_release(&a);
}
