/* SPDX-License-Identifier: Apache-2.0 */
/* Adds to the plan what depends on the old server's files:
 *
 *   - the number and size of each repository's files, and those that cannot be copied;
 *   - the Origin and Label of a Debian repository;
 *   - the names that are both hosted and cached, because a group here hides upstream's versions of them.
 *
 * `read` is {repository: the set of its packages}, so that each repository is listed only once. */
#include <fnmatch.h>
#include <string.h>

#include "src/cli/migrate/migrate.h"

/* apt refuses to update from a repository whose Origin or Label has changed. */
static void release_plan(struct migration *m, struct arena *a, const json_t *entry, const json_t *files)
{
    json_t *config = json_object_get(entry, "repo"), *file;
    const char *path = arena_printf(a, "dists/%s/Release", json_get_text(config, "suite"));
    size_t i;

    json_array_foreach (files, i, file)
        if (!json_object_get(config, "suite") &&
            patterns_match("dists/*/Release", json_get_text(file, "path"), FNM_PATHNAME))
            path = json_get_text(file, "path");
    struct answer r = old_client_ask(m, a, entry, NULL, path);
    if (r.status == 200)
        json_object_update_new(config, json_pack("{s:s, s:s}", "origin", stanza_field(a, r.body, "Origin"),
                                                 "label", stanza_field(a, r.body, "Label")));
    else
        plan_note(m, "Origin and Label of repository", json_get_text(entry, "from"),
                  "the source repository has no Release file; set origin and label in the plan, or run "
                  "`apt-get update --allow-releaseinfo-change` on the clients");
}

static void files_plan(struct migration *m, struct arena *a, json_t *entry, const json_t *files)
{
    struct sorted_files sorted = files_sort(a, entry, files);
    json_int_t bytes = 0;
    const char *path;
    json_t *value;
    size_t i;

    json_array_foreach (sorted.copied, i, value)
        bytes += json_integer_value(json_object_get(value, "size"));
    json_object_set_new(entry, "files", json_integer((json_int_t)json_array_size(sorted.copied)));
    json_object_set_new(entry, "bytes", json_integer(bytes));
    json_object_foreach (sorted.left, path, value)
        plan_note(m, "file", arena_printf(a, "%s/%s", json_get_text(entry, "from"), path),
                  json_string_value(value));
    if (entry_is(entry, "deb"))
        release_plan(m, a, entry, files);
}

/* Adds the entry's packages to the set `names`. False: they cannot be listed. */
static bool entry_read(struct migration *m, struct arena *a, json_t *entry, json_t *names)
{
    bool copied = json_flag_at(entry, "copy");

    if (entry_is(entry, "docker")) {
        json_t *images = m->server->images(m, a, entry);
        if (copied)
            json_object_set_new(entry, "images", json_integer((json_int_t)json_object_size(images)));
        json_object_update(names, images);
        return images != NULL;
    }
    const json_t *files = m->server->files(m, a, entry), *file;
    const char *package;
    size_t i;
    json_array_foreach (files, i, file)
        if ((package = file_package(a, entry, json_get_text(file, "path"))))
            json_object_set_new(names, package, json_true());
    if (files && copied)
        files_plan(m, a, entry, files);
    return files != NULL;
}

/* The set of an entry's packages, which `read` remembers. NULL: they cannot be listed. */
static json_t *packages_of(struct migration *m, json_t *entry, json_t *read)
{
    json_t *names = json_object_get(read, json_get_text(entry, "from"));
    struct arena a;

    if (names)
        return names;
    arena_init(&a);
    json_object_set_new(read, json_get_text(entry, "from"), names = json_object());
    bool good = entry_read(m, &a, entry, names);
    arena_release(&a);
    return good ? names : NULL;
}

/* A group here does not ask upstream for a name that a hosted member has. */
static void hidden_names_plan(struct migration *m, json_t *group, json_t *read)
{
    struct arena *a = &m->cli->arena;
    json_t *leaves = entry_leaves(m, a, group), *hosted = json_in(a, json_object()), *leaf, *value;
    const char *from = json_get_text(group, "from"), *name;
    bool has_hosted = false, has_proxy = false;
    struct migration optional = *m; /* a cache that cannot be listed leaves only the general note */
    size_t i;

    optional.quiet = true;
    json_array_foreach (leaves, i, leaf) {
        has_hosted = has_hosted || entry_kind(leaf) == ENTRY_HOSTED;
        has_proxy = has_proxy || entry_kind(leaf) == ENTRY_PROXY;
        if (json_flag_at(leaf, "copy"))
            json_object_update(hosted, packages_of(m, leaf, read));
    }
    if (!has_hosted || !has_proxy)
        return;
    plan_note(m, "upstream versions in group", from,
              "packages that exist in a hosted member are not fetched from upstream, unless they are listed "
              "in allow_upstream");
    json_array_foreach (leaves, i, leaf) {
        if (entry_kind(leaf) != ENTRY_PROXY || !json_object_size(hosted))
            continue;
        json_t *cached = packages_of(&optional, leaf, read);
        json_object_foreach (cached, name, value)
            if (json_object_del(hosted, name) == 0)
                plan_note(m, "upstream versions in group", from,
                          arena_printf(a,
                                       "%s is hosted, but is also cached in %s; add it to allow_upstream if "
                                       "you trust the upstream package",
                                       name, json_get_text(leaf, "from")));
    }
}

bool plan_content(struct migration *m)
{
    json_t *entries = json_object_get(m->plan, "repositories"),
           *read = json_in(&m->cli->arena, json_object()), *entry;
    size_t i;

    json_array_foreach (entries, i, entry)
        if (json_flag_at(entry, "copy") && !packages_of(m, entry, read))
            return false;
    json_array_foreach (entries, i, entry)
        if (entry_kind(entry) == ENTRY_GROUP)
            hidden_names_plan(m, entry, read);
    return true;
}
