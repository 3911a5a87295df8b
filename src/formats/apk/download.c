/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads of packages. A proxy learns a file's name, version and size from the index that lists it. The
 * index has no digest of the whole file: apk itself checks the package's sections against the entry. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/apk/apk.h"

enum { ARCHITECTURES_MAX = 256 };

static const char *index_path(struct arena *a, const char *folder, const char *architecture)
{
    return arena_printf(a, "%s%s/" APK_INDEX, folder, architecture);
}

/* The index of any architecture can list a file in noarch/, so those that clients have fetched count. */
static unsigned stored_indexes_list(struct registry *r, struct arena *a, const struct repo *proxy,
                                    const char *folder, struct document *ret, unsigned room)
{
    const char *name = *folder ? text_without_suffix(a, folder, "/") : "";
    struct registry_entry *children;
    struct registry_stat row;
    unsigned child_count, count = 0;
    bool more;

    if (registry_list(r, a, proxy, name, NULL, ARCHITECTURES_MAX, &children, &child_count, &more) != OK)
        return 0;
    for (unsigned i = 0; i < child_count && count < room; i++) {
        const char *path = index_path(a, folder, children[i].name);
        if (registry_stat(r, a, proxy, path, &row) == OK)
            ret[count++] = suite_table(&apk_joint, path, NULL);
    }
    return count;
}

static unsigned indexes_list(struct registry *r, struct arena *a, const struct repo *proxy,
                             const struct file_want *want, struct document *ret, unsigned room)
{
    struct apk_path p;

    if (!room || !apk_path_read(a, want->path, &p))
        return 0;
    if (strcmp(p.architecture, APK_NOARCH) == 0)
        return stored_indexes_list(r, a, proxy, p.folder, ret, room);
    *ret = suite_table(&apk_joint, index_path(a, p.folder, p.architecture), NULL);
    return 1;
}

static bool is_hosted(struct http_request *req, const struct repo *repo, const struct apk_path *p)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    struct registry_stat row;

    for (const struct repo **member = registry_members(r, a, repo, REPO_LOCAL); *member; member++)
        if (registry_stat(r, a, *member, apk_stored_path(a, p), &row) == OK)
            return true;
    return false;
}

void apk_download(struct http_request *req, const struct repo *repo, const struct apk_path *p)
{
    struct arena *a = &req->arena;
    struct apk_path for_all = *p;

    /* Tools other than apk expect every file beside the index, as it is on Alpine's mirrors. */
    for_all.architecture = APK_NOARCH;
    if (!is_hosted(req, repo, p) && is_hosted(req, repo, &for_all))
        p = &for_all;
    const struct file_want want = { .path = apk_stored_path(a, p),
                                    .url_path = percent_encode(a, apk_client_path(a, p), true),
                                    .package = p->package,
                                    .version = p->version,
                                    .indexes = indexes_list,
                                    .locate = suite_locate,
                                    .looks_up = true,
                                    .named_by_index = true };

    registry_file(req, repo, &want, reply_fail);
}
