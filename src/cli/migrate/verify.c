/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a repository on both servers, in both directions, and the settings here with the plan. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

/* --- files --- */

static bool is_extra(const struct format *format, const char *path, const json_t *item)
{
    /* Of a Go module's three files, we generate two if the old server lacks them. */
    bool derived = strcmp(format->name, "go") == 0 && !text_has_suffix(path, ".zip");

    return !derived && !file_is_generated(format, path) && !json_is_true(json_object_get(item, "internal"));
}

static int64_t files_verify(struct migration *m, struct arena *a, const json_t *entry)
{
    const struct format *format = migrated_format(entry_type(entry));
    const char *repo = json_get_text(entry, "name"), *path;
    json_t *files = m->server->files(m, a, entry), *matched = json_in(a, json_object()), *file;
    struct inventory here;
    int64_t compared = 0;
    size_t i;

    if (!files)
        return 0;
    if (!inventory_read(m->cli, a, repo, &here)) {
        m->failed++;
        return 0;
    }
    json_array_foreach (files, i, file) {
        path = json_get_text(file, "path");
        if (file_is_generated(format, path))
            continue;
        const char *found = inventory_find(&here, format, file);
        if (!found)
            migration_fail(m, "%s/%s: %s", repo, path,
                           json_object_get(here.by_path, path) ? "other content here" : "missing here");
        json_object_set_new(matched, found ? found : path, json_true());
        compared++;
    }
    json_object_foreach (here.by_path, path, file) {
        /* Where the content decides the path, equal bytes may have several paths. */
        const json_t *twin =
            format->import_places
                ? json_object_get(here.by_digest, json_get_text(json_object_get(file, "checksums"), "sha256"))
                : NULL;
        if (!json_object_get(matched, twin ? json_string_value(twin) : path) && is_extra(format, path, file))
            migration_fail(m, "%s/%s: only here", repo, path);
    }
    return compared + indexes_verify(m, entry, files);
}

/* --- images --- */

static int64_t image_verify(struct migration *m, const char *repo, const struct image *old,
                            const struct image *ours)
{
    const char *key;
    json_t *value;
    size_t i;

    json_array_foreach (old->errors, i, value)
        migration_fail(m, "%s/%s (on the old server)", repo, json_string_value(value));
    json_array_foreach (ours->errors, i, value)
        migration_fail(m, "%s/%s (here)", repo, json_string_value(value));
    json_object_foreach (old->tags, key, value)
        if (!json_equal(value, json_object_get(ours->tags, key)))
            migration_fail(m, "%s/%s:%s: %s", repo, old->name, key,
                           json_object_get(ours->tags, key) ? "another image here" : "missing here");
    json_object_foreach (ours->tags, key, value)
        if (!json_object_get(old->tags, key))
            migration_fail(m, "%s/%s:%s: only here", repo, old->name, key);
    json_object_foreach (old->manifests, key, value)
        if (!json_object_get(ours->manifests, key))
            migration_fail(m, "%s/%s@%s: no tag or referrer leads to this manifest here", repo, old->name,
                           key);
    json_object_foreach (ours->blobs, key, value) {
        const char *path = arena_printf(ours->arena, "%s/blobs/%s", ours->name, key);
        if (registry_ask(ours->from, ours->arena, path, (struct question){ .method = "HEAD" }).status != 200)
            migration_fail(m, "%s/%s: the layer %s is missing here", repo, ours->name, key);
    }
    return (int64_t)(json_object_size(old->tags) + json_object_size(old->manifests) +
                     json_object_size(old->blobs));
}

static int64_t images_verify(struct migration *m, struct arena *a, const json_t *entry)
{
    const char *repo = json_get_text(entry, "name"), *name;
    struct registry_end old = old_registry(m, a, entry), ours = our_registry(m->cli, repo);
    json_t *images = m->server->images(m, a, entry), *here = images ? packages_read(m->cli, a, repo) : NULL,
           *value;
    struct arena of_image;
    int64_t compared = 0;
    size_t i;

    arena_init(&of_image);
    json_object_foreach (images, name, value) {
        struct image theirs = image_read(&old, &of_image, name, value);
        if (json_object_size(theirs.manifests) ||
            json_array_size(theirs.errors)) { /* a catalog keeps empty names */
            struct image copy = image_read(&ours, &of_image, name, value);
            compared += image_verify(m, repo, &theirs, &copy);
        }
        arena_release(&of_image);
    }
    m->failed += images && !here;
    json_array_foreach (here, i, value)
        if (!json_object_get(images, json_string_value(value)) && !json_object_get(entry, "image_names"))
            migration_fail(m, "%s/%s: only here", repo, json_string_value(value));
    return compared;
}

/* --- repositories and accounts --- */

static json_t *existing(struct migration *m, struct arena *a, const char *collection, const char *name)
{
    struct answer r = api_ask(m->cli, a, NULL, cli_path(m->cli, collection, name, ""), NULL);
    json_t *found = answer_json(a, &r);

    if (!found)
        migration_fail(m, "%s/%s: %s", collection, name,
                       r.status == 404 ? "missing here" : answer_error(a, &r));
    return found;
}

static void difference_count(struct migration *m, const char *difference)
{
    if (difference)
        migration_fail(m, "%s", difference);
}

int64_t entry_verify(struct migration *m, const json_t *entry)
{
    const char *name = json_get_text(entry, "name");
    int64_t compared = 0;
    struct arena a;

    arena_init(&a);
    const json_t *found = existing(m, &a, "repositories", name);
    const char *clash = found ? entry_type_clash(&a, entry, found) : NULL;
    if (found && !clash && entry_keeps_settings(m, entry))
        difference_say(entry_difference(&a, entry, found));
    else if (found)
        difference_count(m, clash ? clash : entry_difference(&a, entry, found));
    if (found && !clash && json_is_true(json_object_get(entry, "copy")))
        compared = entry_is(entry, "docker") ? images_verify(m, &a, entry) : files_verify(m, &a, entry);
    arena_release(&a);
    return compared;
}

static void account_list_verify(struct migration *m, const char *list, const char *collection)
{
    struct arena *a = &m->cli->arena;
    const json_t *account;
    size_t i;

    json_array_foreach (json_object_get(m->plan, list), i, account) {
        const json_t *found = existing(m, a, collection, json_get_text(account, "name"));
        if (found)
            difference_count(m, account_difference(a, collection, account, found));
    }
}

void accounts_verify(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    const char *name;
    json_t *value;

    json_object_foreach (json_object_get(m->plan, "roles"), name, value) {
        const json_t *found = existing(m, a, "roles", name);
        if (found)
            difference_count(m, role_difference(a, name, value, found));
    }
    account_list_verify(m, "users", "users");
    account_list_verify(m, "service_accounts", "service-accounts");
}
