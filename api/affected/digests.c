/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the stored and deleted files that have a digest of the question, and the downloads of all files that
 * ever had it. */
#include <string.h>
#include <sys/param.h>

#include "api/affected/affected.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/content_history.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/same_content.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"

enum { FETCH_MAX_MS = 3600 * 1000 };

static json_t *item_new(const struct search_repo *repo, const char *package, const char *version,
                        const char *path)
{
    return json_pack("{s:s?, s:o, s:o, s:o}", "repository", repo ? repo->name : NULL, "package",
                     json_text_foreign(package, strlen(package)), "version",
                     json_text_foreign(version, strlen(version)), "path",
                     json_text_foreign(path, strlen(path)));
}

static json_t *file_item_new(struct arena *a, const struct search_repo *repo, const char *type,
                             const char *path, struct written subject)
{
    if (!subject.versions || !*subject.versions)
        return item_new(repo, path, "", path);
    return item_new(repo, package_title(a, type, subject.name, path), subject.versions, path);
}

bool digest_decode(const char *digest, unsigned char ret[32])
{
    size_t prefix_length = strlen(DIGEST_PREFIX);

    return strncmp(digest, DIGEST_PREFIX, prefix_length) == 0 && strlen(digest) == prefix_length + 64 &&
           hex_decode(digest + prefix_length, 64, ret);
}

/* --- downloads --- */

struct digest_search {
    struct affected *affected;
    struct download_search *downloads;
    json_t *versions; /* id → position in `labels`, because several files can lead to one version */
    struct download_label **labels;
    int64_t first_ms; /* of the stays of the present digest */
};

/* A proxy serves a file before it has stored it, and sometimes without storing it. So only other content at
 * the same path limits its period, and the change can have begun a whole fetch earlier. */
static struct content_period period_of(const struct content_stay *stay)
{
    int64_t from_ms = MAX(stay->from_ms, stay->predecessor_ms);
    struct content_period period = { from_ms, from_ms, stay->until_ms, stay->until_ms };

    if (type_is_proxy(stay->type)) {
        period.from_ms = stay->predecessor_ms - FETCH_MAX_MS;
        period.certain_from_ms = stay->predecessor_ms;
        period.certain_until_ms = stay->has_successor ? stay->until_ms - FETCH_MAX_MS : INT64_MAX;
        period.until_ms = stay->has_successor ? stay->until_ms : INT64_MAX;
    }
    if (stay->is_vague)
        period.certain_from_ms = INT64_MAX;
    return period;
}

/* Takes `item`. */
static struct download_label *label_get(struct digest_search *s, int64_t version_id, json_t *item)
{
    struct arena *a = s->affected->arena;
    const char *key = arena_printf(a, "%lld", (long long)version_id);
    const json_t *position = json_object_get(s->versions, key);
    const struct download_label label = { .list = LIST_DOWNLOADS,
                                          .version_id = version_id,
                                          .item = json_in(a, item) };
    size_t count = json_object_size(s->versions);

    if (position)
        return s->labels[json_integer_value(position)];
    json_object_set_new(s->versions, key, json_integer((json_int_t)count));
    s->labels = arena_grow(a, s->labels, count, sizeof(struct download_label *));
    s->labels[count] = arena_memdup(a, &label, sizeof label);
    download_search_add(s->downloads, version_id, s->labels[count]);
    return s->labels[count];
}

static struct written stay_subject(struct arena *a, const struct content_stay *stay)
{
    if (!type_has_images(stay->type))
        return package_of_file(a, stay->type, stay->path, (struct written){ stay->name, stay->version });
    struct image_reference image = image_reference_at(a, stay->path);
    return (struct written){ image.package, image.version };
}

int64_t stay_version_id(struct meta_reader *r, struct arena *a, const struct content_stay *stay)
{
    struct written subject = stay->type ? stay_subject(a, stay) : (struct written){ 0 };

    if (!subject.name || !subject.versions)
        return 0;
    const char *family = type_family(a, stay->type);
    return downloaded_version_id(r, stay->repo_id, family, package_key(a, family, subject.name),
                                 subject.versions);
}

static void on_stay(const struct content_stay *stay, void *arg)
{
    struct digest_search *s = arg;
    struct affected *f = s->affected;
    struct arena *a = f->arena;
    const struct search_repo *repo = job_readable_repo(f->job, stay->repo_id, stay->path, stay->name);

    if (!repo && !f->sees_all_repos)
        return;
    s->first_ms = MIN(s->first_ms, stay->from_ms);
    if (!stay->type || type_has_images(stay->type))
        return;
    int64_t id = stay_version_id(f->reader, a, stay);
    if (!id)
        return;
    struct written subject = stay_subject(a, stay);
    struct download_label *label = label_get(s, id, file_item_new(a, repo, stay->type, stay->path, subject));
    label->periods = arena_grow(a, label->periods, label->period_count, sizeof *label->periods);
    label->periods[label->period_count++] = period_of(stay);
}

/* Each pull is recorded under its manifest's digest, so it does not matter what a tag has named. */
static void on_pulled(const struct downloaded_version *v, void *arg)
{
    struct digest_search *s = arg;
    const struct search_repo *repo = job_readable_repo(s->affected->job, v->repo_id, v->path, v->name);

    if (repo || s->affected->sees_all_repos)
        label_get(s, v->id, item_new(repo, v->key, v->version, v->path));
}

/* Returns false if the registry may have had some of the content before it began to record stays. */
static bool downloads_want(struct affected *f, struct download_search *downloads, json_t *digests)
{
    struct digest_search s = { f, downloads, json_in(f->arena, json_object()) };
    int64_t recorded_ms = content_history_from_ms(f->reader);
    bool are_all_recent = true;
    const json_t *unused;
    const char *digest;
    unsigned char sha256[32];

    json_object_foreach (digests, digest, unused) {
        s.first_ms = INT64_MAX;
        if (digest_decode(digest, sha256))
            content_stays_each(f->reader, sha256, on_stay, &s);
        are_all_recent &= s.first_ms >= recorded_ms && s.first_ms < INT64_MAX;
    }
    downloaded_images_each(f->reader, json_text(f->arena, json_incref(digests)), on_pulled, &s);
    return are_all_recent || recorded_ms <= f->history_from_ms;
}

struct download_search *digest_downloads_find(struct affected *f, json_t *digests)
{
    struct download_search *downloads = download_search_new(f->reader, f->arena);

    (void)downloads_want(f, downloads, digests);
    return downloads;
}

/* --- files and workloads --- */

/* Other hidden files than layers are the server's own. */
static void on_copy(const struct content_copy *copy, void *arg)
{
    struct affected *f = arg;
    const struct search_repo *repo = job_readable_repo(f->job, copy->repo_id, copy->path, copy->name);
    bool is_layer = copy->is_hidden && type_has_images(copy->type) && *copy->path != '.';
    struct written subject = { 0 };

    if ((!repo && !f->sees_all_repos) || (copy->is_hidden && !is_layer))
        return;
    f->gaps.has_layer |= is_layer && !image_reference_at(f->arena, copy->path).package;
    if (!affected_item_count(f, LIST_STORED))
        return;
    if (!is_layer)
        subject =
            package_of_file(f->arena, copy->type, copy->path, (struct written){ copy->name, copy->version });
    json_t *item = file_item_new(f->arena, repo, copy->type, copy->path, subject);
    json_object_set_new(item, "deleted", json_boolean(copy->state == CONTENT_DELETED));
    json_array_append_new(f->items[LIST_STORED], item);
}

void affected_digests_search(struct affected *f)
{
    const json_t *unused;
    const char *digest;
    unsigned char sha256[32];

    if (f->sees_downloads && json_object_size(f->digests) > 0)
        f->gaps.lacks_history = !downloads_want(f, f->downloads, f->digests);
    json_object_foreach (f->digests, digest, unused) {
        if (digest_decode(digest, sha256))
            content_copies_each(f->reader, sha256, on_copy, f);
        if (f->workloads) {
            workload_search_label(f->workloads,
                                  json_pack("{s:n, s:s, s:n}", "repository", "package", digest, "version"));
            workload_search_digest(f->workloads, digest);
        }
    }
}
