/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the files that have a digest of the question, whether they are stored, deleted or purged, and the
 * downloads of their versions. */
#include <string.h>
#include <sys/param.h>

#include "api/affected/affected.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/same_content.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"

struct digest_search {
    struct affected *affected;
    struct download_search *downloads;
    bool lists_files;
    json_t *versions; /* id → position in `labels`, because several files can lead to one version */
    struct download_label **labels;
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

/* The period of a version covers those of all its files. A proxy serves a file before it has stored it, and
 * may have evicted an earlier copy, so its files have no period. */
static void downloads_want(struct digest_search *s, const struct content_copy *copy, struct written subject,
                           const json_t *item)
{
    struct affected *f = s->affected;
    const char *family = type_family(f->arena, copy->type);
    int64_t id = downloaded_version_id(f->reader, copy->repo_id, family,
                                       package_key(f->arena, family, subject.name), subject.versions);
    const char *key = arena_printf(f->arena, "%lld", (long long)id);
    const json_t *position = json_object_get(s->versions, key);
    struct download_label label = { .list = LIST_DOWNLOADS };
    size_t count = json_object_size(s->versions);

    if (!id)
        return;
    if (!type_is_proxy(copy->type)) {
        label.from_ms = copy->from_ms;
        label.until_ms = copy->until_ms;
    }
    if (position) {
        struct download_label *known = s->labels[json_integer_value(position)];
        known->from_ms = MIN(known->from_ms, label.from_ms);
        known->until_ms = known->until_ms && label.until_ms ? MAX(known->until_ms, label.until_ms) : 0;
        return;
    }
    label.item = json_in(f->arena, json_deep_copy(item));
    json_object_set_new(s->versions, key, json_integer((json_int_t)count));
    s->labels = arena_grow(f->arena, s->labels, count, sizeof(struct download_label *));
    s->labels[count] = arena_memdup(f->arena, &label, sizeof label);
    download_search_add(s->downloads, id, s->labels[count]);
}

/* A tag may have named other images, and each pull is recorded under the manifest's digest too. */
static bool is_hosted_tag(struct arena *a, const struct content_copy *copy)
{
    return type_has_images(copy->type) && !type_is_proxy(copy->type) &&
           image_reference_at(a, copy->path).is_tag;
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
    if (f->sees_downloads && !is_layer && subject.name && subject.versions && !is_hosted_tag(f->arena, copy))
        downloads_want(s, copy, subject, item);
    if (!s->lists_files || copy->state == CONTENT_PURGED || !affected_item_count(f, LIST_STORED))
        return;
    json_object_set_new(item, "deleted", json_boolean(copy->state == CONTENT_DELETED));
    json_array_append(f->items[LIST_STORED], item);
}

bool digest_decode(const char *digest, unsigned char ret[32])
{
    size_t prefix_length = strlen(DIGEST_PREFIX);

    return strncmp(digest, DIGEST_PREFIX, prefix_length) == 0 && strlen(digest) == prefix_length + 64 &&
           hex_decode(digest + prefix_length, 64, ret);
}

static void copies_visit(struct digest_search *s, json_t *digests)
{
    const json_t *unused;
    const char *digest;
    unsigned char sha256[32];

    s->versions = json_in(s->affected->arena, json_object());
    json_object_foreach (digests, digest, unused)
        if (digest_decode(digest, sha256))
            content_copies_each(s->affected->reader, sha256, on_copy, s);
}

struct download_search *digest_downloads_find(struct affected *f, json_t *digests)
{
    struct digest_search s = { .affected = f, .downloads = download_search_new(f->reader, f->arena) };

    copies_visit(&s, digests);
    return s.downloads;
}

void affected_digests_search(struct affected *f)
{
    struct digest_search s = { .affected = f, .downloads = f->downloads, .lists_files = true };
    const json_t *unused;
    const char *digest;

    copies_visit(&s, f->digests);
    f->gaps.has_layer = s.has_layer;
    if (!f->workloads)
        return;
    json_object_foreach (f->digests, digest, unused) {
        workload_search_label(f->workloads,
                              json_pack("{s:n, s:s, s:n}", "repository", "package", digest, "version"));
        workload_search_digest(f->workloads, digest);
    }
}
