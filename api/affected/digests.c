/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the files that have a digest of the question, whether they are stored, deleted or purged, and the
 * downloads of their versions. */
#include <string.h>

#include "api/affected/affected.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/same_content.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"

struct digest_search {
    struct affected *affected;
    json_t *version_ids; /* as keys, because several files can lead to one version */
    bool has_layer;
};

static json_t *item_new(struct arena *a, const struct search_repo *repo, const struct content_copy *copy,
                        struct written subject)
{
    bool is_named = subject.versions && *subject.versions && !copy->is_hidden;
    const char *title = is_named ? package_title(a, copy->type, subject.name, copy->path) : copy->path;

    return json_pack("{s:s?, s:o, s:o, s:o}", "repository", repo ? repo->name : NULL, "package",
                     json_text_foreign(title, strlen(title)), "version",
                     is_named ? json_text_foreign(subject.versions, strlen(subject.versions))
                              : json_string(""),
                     "path", json_text_foreign(copy->path, strlen(copy->path)));
}

static void downloads_want(struct digest_search *s, const struct content_copy *copy, struct written subject,
                           const json_t *item)
{
    struct affected *f = s->affected;
    const char *family = type_family(f->arena, copy->type);
    int64_t id = downloaded_version_id(f->reader, copy->repo_id, family,
                                       package_key(f->arena, family, subject.name), subject.versions);
    const char *key = arena_printf(f->arena, "%lld", (long long)id);

    if (!id || json_object_get(s->version_ids, key))
        return;
    json_object_set_new(s->version_ids, key, json_null());
    affected_downloads_want(f, id,
                            (struct download_label){ .list = LIST_DOWNLOADS, .item = json_deep_copy(item) });
}

/* Other hidden files than layers are the server's own. */
static void on_copy(const struct content_copy *copy, void *arg)
{
    struct digest_search *s = arg;
    struct affected *f = s->affected;
    const struct search_repo *repo = job_readable_repo(f->job, copy->repo_id, copy->path, copy->name);
    bool is_layer = copy->is_hidden && type_has_images(copy->type) && *copy->path != '.';

    if ((!repo && !f->sees_all_repos) || (copy->is_hidden && !is_layer))
        return;
    struct written subject =
        package_of_file(f->arena, copy->type, copy->path, (struct written){ copy->name, copy->version });
    json_t *item = json_in(f->arena, item_new(f->arena, repo, copy, subject));
    s->has_layer = s->has_layer || is_layer;
    if (f->sees_downloads && !is_layer && subject.name && subject.versions)
        downloads_want(s, copy, subject, item);
    if (copy->state == CONTENT_PURGED || !affected_item_count(f, LIST_STORED))
        return;
    json_object_set_new(item, "deleted", json_boolean(copy->state == CONTENT_DELETED));
    json_array_append(f->items[LIST_STORED], item);
}

void affected_digests_search(struct affected *f)
{
    struct digest_search s = { .affected = f, .version_ids = json_in(f->arena, json_object()) };
    const json_t *unused;
    const char *digest;
    unsigned char sha256[32];

    json_object_foreach (f->digests, digest, unused) {
        const char *hex = digest + strlen(DIGEST_PREFIX);
        if (strlen(hex) == 2 * sizeof sha256 && hex_decode(hex, 2 * sizeof sha256, sha256))
            content_copies_each(f->reader, sha256, on_copy, &s);
        if (!f->workloads)
            continue;
        workload_search_label(f->workloads,
                              json_pack("{s:n, s:s, s:n}", "repository", "package", digest, "version"));
        workload_search_digest(f->workloads, digest);
    }
    f->gaps.has_layer = s.has_layer;
}
