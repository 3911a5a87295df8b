/* SPDX-License-Identifier: Apache-2.0 */
/* Asks groups and proxies of both servers as a client does. Each request may cause a download from upstream,
 * so it takes a sample of each member, and of the names and paths that several members have.
 *
 * For a group or proxy, served_verify compares the indexes and downloads of that sample. visitors_verify
 * checks that a repository is not open to anonymous users here if the old server asks them to sign in. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

enum { SAMPLE = 20 };
#define OUTSIDE_SAMPLE "files and images in groups and proxies that were not part of the sample"
#define NOT_SERVED "paths that the group or proxy on the source server does not serve"

static const char *old_address(struct migration *m, struct arena *a, const json_t *entry, const char *path)
{
    return arena_printf(a, "%s%s", m->server->client_url(m, a, entry), percent_encode(a, path, true));
}

static const char *our_address(struct migration *m, struct arena *a, const json_t *entry, const char *path)
{
    return arena_printf(a, "%s/%s/%s", import_repo_url(m->cli),
                        percent_encode(a, json_get_text(entry, "name"), false),
                        percent_encode(a, path, true));
}

struct answer old_client_ask(struct migration *m, struct arena *a, const json_t *entry, const char *method,
                             const char *path)
{
    return ask(m->cli, a,
               (struct question){ .method = method,
                                  .url = old_address(m, a, entry, path),
                                  .authorization = m->authorization });
}

struct answer our_client_ask(struct migration *m, struct arena *a, const json_t *entry, const char *method,
                             const char *path)
{
    return ask(m->cli, a,
               (struct question){ .method = method, .url = our_address(m, a, entry, path), .ours = true });
}

static bool is_served(int status)
{
    return status >= 200 && status < 400;
}

void visitors_verify(struct migration *m, struct arena *a, const json_t *entry, const char *path)
{
    if (!is_served(
            ask(m->cli, a, (struct question){ .method = "HEAD", .url = our_address(m, a, entry, path) })
                .status))
        return;
    int old =
        ask(m->cli, a, (struct question){ .method = "HEAD", .url = old_address(m, a, entry, path) }).status;
    if (old == 401 || old == 403)
        verify_differs(m, "%s: everybody can read it here, but not on the old server",
                       json_get_text(entry, "name"));
}

/* --- what the members have --- */

void listed_remember(struct migration *m, const json_t *entry, const json_t *files)
{
    bool needed = entry_kind(entry) == ENTRY_PROXY;
    json_t *item;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "repositories"), i, item)
        needed = needed || texts_have(json_get_nested(item, "repo.members"), json_get_text(entry, "name"));
    if (!needed)
        return;
    json_t *paths = json_object();
    json_array_foreach (files, i, item)
        if (!patterns_match(".* *.md5 *.sha1 *.sha256 *.sha512", json_get_text(item, "path"), 0))
            json_object_set(paths, json_get_text(item, "path"), json_object_get(item, "sha1"));
    json_object_set_new(m->listed, json_get_text(entry, "name"), paths);
}

/* The paths or images of a hosted repository or a cache on the old server, or NULL. */
static json_t *listed_get(struct migration *m, struct arena *a, const json_t *entry)
{
    const char *name = json_get_text(entry, "name");
    struct migration optional = *m;

    optional.quiet = true;
    if (json_object_get(m->listed, name))
        return json_object_get(m->listed, name);
    if (entry_is(entry, "docker"))
        json_object_set(m->listed, name, m->server->images(&optional, a, entry));
    else if (m->server->files)
        listed_remember(m, entry, m->server->files(&optional, a, entry));
    if (optional.failed > m->failed)
        verify_skips(m, "proxy caches and group members that cannot be listed on the source server", 1);
    return json_object_get(m->listed, name);
}

static const char *package_of(struct arena *a, const json_t *entry, const char *path)
{
    const char *package = entry_is(entry, "docker") ? NULL : file_package(a, entry, path);

    return package ? package : path;
}

/* Returns {PATH: true if members have different bytes under it, so that the content must be compared}. */
static json_t *sample_choose(struct migration *m, struct arena *a, const json_t *leaves)
{
    json_t *sample = json_in(a, json_object()), *all = json_in(a, json_object()),
           *hosted = json_in(a, json_object()), *leaf, *digest;
    const char *path;
    size_t i;

    json_array_foreach (leaves, i, leaf) {
        json_t *paths = entry_kind(leaf) == ENTRY_HOSTED ? listed_get(m, a, leaf) : NULL;
        json_object_foreach (paths, path, digest)
            json_object_set_new(hosted, package_of(a, leaf, path), json_true());
    }
    json_array_foreach (leaves, i, leaf) {
        json_t *paths = listed_get(m, a, leaf);
        size_t step = (json_object_size(paths) + SAMPLE - 1) / SAMPLE, at = 0;
        json_object_foreach (paths, path, digest) {
            const json_t *earlier = json_object_get(all, path);
            bool shared =
                entry_kind(leaf) == ENTRY_PROXY && json_object_get(hosted, package_of(a, leaf, path));
            if (earlier && !json_equal(earlier, digest))
                json_object_set_new(sample, path, json_true());
            else if ((shared || at == 0) && !json_object_get(sample, path))
                json_object_set_new(sample, path, json_false());
            at = at + 1 < step ? at + 1 : 0;
            json_object_set(all, path, digest);
        }
    }
    verify_skips(m, OUTSIDE_SAMPLE, json_object_size(all) - json_object_size(sample));
    return sample;
}

/* --- asking --- */

static void path_verify(struct migration *m, struct arena *a, const json_t *entry, const char *path,
                        bool by_content)
{
    const char *method = by_content ? NULL : "HEAD", *repo = json_get_text(entry, "name");
    struct answer old = old_client_ask(m, a, entry, method, path);

    if (!is_served(old.status)) {
        verify_skips(m, NOT_SERVED, 1);
        return;
    }
    struct answer ours = our_client_ask(m, a, entry, method, path);
    m->compared++;
    if (!is_served(ours.status))
        verify_differs(m, "%s/%s: the old server serves it, but clients get HTTP %d here", repo, path,
                       ours.status);
    else if (old.size != ours.size || memcmp(old.body, ours.body, old.size) != 0)
        verify_differs(m, "%s/%s: clients get other content here", repo, path);
}

static void tags_verify(struct migration *m, struct arena *a, const json_t *entry, const char *image)
{
    const char *repo = json_get_text(entry, "name"),
               *path = arena_printf(a, "%s/tags/list", percent_encode(a, image, true));
    struct registry_end old = old_registry(m, a, entry), ours = our_registry(m->cli, repo);
    json_t *wanted = json_in(a, json_array()), *found = json_in(a, json_array()), *tag;
    size_t i;

    if (registry_list_read(&old, a, path, "tags", wanted)) {
        verify_skips(m, NOT_SERVED, 1);
        return;
    }
    const char *error = registry_list_read(&ours, a, path, "tags", found);
    m->compared++;
    if (error && json_array_size(wanted))
        verify_differs(m, "%s/%s: its tags are not served here: %s", repo, image, error);
    json_array_foreach (wanted, i, tag)
        if (!error && json_is_string(tag) && !texts_have(found, json_string_value(tag)))
            verify_differs(m, "%s/%s:%s: missing here", repo, image, json_string_value(tag));
}

void served_verify(struct migration *m, struct arena *a, json_t *entry)
{
    json_t *sample = sample_choose(m, a, entry_leaves(m, a, entry)), *indexes = json_in(a, json_object()),
           *contested;
    const char *path, *asked = NULL;
    int64_t before = m->compared;
    struct arena of_path;

    arena_init(&of_path);
    json_object_foreach (sample, path, contested) {
        indexes_add(&of_path, entry, path, indexes);
        if (entry_is(entry, "docker"))
            tags_verify(m, &of_path, entry, path);
        else if (json_object_get(indexes, path))
            asked = path;
        else if (entry_format(entry)->import_places || entry_format(entry)->clients->no_copy)
            verify_skips(m, "downloads of packages whose URL differs from their storage path", 1);
        else
            path_verify(m, &of_path, entry, asked = path, json_is_true(contested));
        arena_release(&of_path);
    }
    indexes_verify(m, entry, indexes);
    if (asked)
        visitors_verify(m, a, entry, asked);
    if (m->compared == before)
        verify_skips(m, "groups and proxies with no files to test", 1);
}
