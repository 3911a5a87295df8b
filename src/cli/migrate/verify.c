/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a repository on both servers, in both directions, and the settings here with the plan. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

/* --- images --- */

static void image_verify(struct migration *m, const char *repo, const struct image *old,
                         const struct image *ours)
{
    const char *key;
    json_t *value;
    size_t i;

    json_array_foreach (old->errors, i, value)
        verify_differs(m, "%s/%s (on the old server)", repo, json_string_value(value));
    json_array_foreach (ours->errors, i, value)
        verify_differs(m, "%s/%s (here)", repo, json_string_value(value));
    json_object_foreach (old->tags, key, value)
        if (!json_equal(value, json_object_get(ours->tags, key)))
            verify_differs(m, "%s/%s:%s: %s", repo, old->name, key,
                           json_object_get(ours->tags, key) ? "another image here" : "missing here");
    json_object_foreach (ours->tags, key, value)
        if (!json_object_get(old->tags, key))
            verify_differs(m, "%s/%s:%s: only here", repo, old->name, key);
    json_object_foreach (old->manifests, key, value)
        if (!json_object_get(ours->manifests, key))
            verify_differs(m, "%s/%s@%s: no tag or referrer leads to this manifest here", repo, old->name,
                           key);
    json_object_foreach (old->blobs, key, value) {
        const char *path = arena_printf(ours->arena, "%s/blobs/%s", ours->name, key);
        if (registry_ask(ours->from, ours->arena, path, (struct question){ .method = "HEAD" }).status != 200)
            verify_differs(m, "%s/%s: the layer %s is missing here", repo, ours->name, key);
    }
    m->compared += (int64_t)(json_object_size(old->tags) + json_object_size(old->manifests) +
                             json_object_size(old->blobs));
}

/* `stored` is {DIGEST: its file here}. Some registries do not list the manifests that have lost their
 * tags. */
static void extra_manifests_verify(struct migration *m, const char *repo, const struct image *old,
                                   const struct image *ours, json_t *stored)
{
    const char *digest;
    json_t *file;

    json_object_foreach (stored, digest, file) {
        if (json_object_get(old->manifests, digest))
            continue;
        if (json_object_get(file, "origin") && !json_object_get(ours->manifests, digest))
            verify_skips(
                m, "untagged manifests that were copied but are no longer listed by the source server", 1);
        else
            verify_differs(m, "%s/%s@%s: only here", repo, old->name, digest);
    }
}

static void images_verify(struct migration *m, struct arena *a, const json_t *entry)
{
    const char *repo = json_get_text(entry, "name"), *name;
    struct registry_end old = old_registry(m, a, entry), ours = our_registry(m->cli, repo);
    json_t *images = m->server->images(m, a, entry), *value;
    struct inventory here;
    struct arena of_image;

    if (!images)
        return;
    if (!inventory_read(m->cli, a, repo, &here)) {
        m->failed++;
        return;
    }
    json_t *stored = inventory_images(a, &here);
    arena_init(&of_image);
    json_object_foreach (images, name, value) {
        struct image theirs = image_read(&old, &of_image, name, value);
        bool is_empty = !json_object_size(theirs.manifests) && !json_array_size(theirs.errors);
        if (!is_empty || json_object_get(stored, name)) { /* a catalog keeps empty names */
            struct image copy = image_read(&ours, &of_image, name, value);
            image_verify(m, repo, &theirs, &copy);
            extra_manifests_verify(m, repo, &theirs, &copy, json_object_get(stored, name));
        }
        json_object_del(stored, name);
        arena_release(&of_image);
    }
    json_object_foreach (stored, name, value)
        if (json_object_get(entry, "image_names"))
            verify_skips(m, "images in Pantera that are not listed in image_names", 1);
        else
            verify_differs(m, "%s/%s: only here", repo, name);
}

/* --- repositories and accounts --- */

static json_t *existing(struct migration *m, struct arena *a, const char *collection, const char *name)
{
    struct answer r = api_ask(m->cli, a, NULL, cli_path(m->cli, collection, name, ""), NULL);
    json_t *found = answer_json(a, &r);

    if (r.status == 404)
        verify_differs(m, "%s/%s: missing here", collection, name);
    else if (!found)
        migration_fail(m, "%s/%s: %s", collection, name, answer_error(a, &r));
    return found;
}

static void difference_count(struct migration *m, const char *difference)
{
    if (difference)
        verify_differs(m, "%s", difference);
}

static void content_verify(struct migration *m, struct arena *a, json_t *entry)
{
    if (entry_kind(entry) != ENTRY_HOSTED && entry_format(entry))
        served_verify(m, a, entry);
    else if (!json_flag_at(entry, "copy"))
        verify_skips(m, "repositories whose content is not copied", 1);
    else if (entry_is(entry, "docker"))
        images_verify(m, a, entry);
    else
        files_verify(m, a, entry);
}

void entry_verify(struct migration *m, json_t *entry)
{
    const char *name = json_get_text(entry, "name");
    struct arena a;

    arena_init(&a);
    const json_t *found = existing(m, &a, "repositories", name);
    const char *clash = found ? entry_type_clash(&a, entry, found) : NULL;
    if (found && !clash && entry_keeps_settings(m, entry))
        difference_say(entry_difference(&a, entry, found));
    else if (found)
        difference_count(m, clash ? clash : entry_difference(&a, entry, found));
    if (found && !clash)
        content_verify(m, &a, entry);
    arena_release(&a);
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
