/* SPDX-License-Identifier: Apache-2.0 */
/* A tag stands for its image, as it does in a block. If it has had several images, it stands for the blocked
 * one, or else possibly for each of them. Every pull is recorded under its digest, so this file finds those
 * who pulled these images under any name. gaps.c names the images that a tag leaves out. */
#include <string.h>
#include <sys/param.h>

#include "api/affected/affected.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/content_history.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/tag_survey.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/format.h"

/* --- the images of a tag --- */

struct tag_search {
    struct affected *affected;
    const struct block_subject *wanted;
    const char *tag;
    json_t *tag_ids;    /* under which its own pulls are recorded, one for each repository */
    json_t *blocked;    /* as keys, the digests that blocks of the tag cover */
    json_t *images;     /* digest → true if the tag has had no other image in that repository */
    int64_t blocked_ms; /* the date of the first of those blocks */
    bool has_moved;     /* in any repository */
};

static void on_block(const struct block *b, void *arg)
{
    struct tag_search *s = arg;
    struct arena *a = s->affected->arena;

    if (b->until_ms <= clock_wall_ms())
        return;
    const struct block_parts parts = block_parts_of(s->affected->reader, a, b);
    for (unsigned i = 0; i < parts.count; i++) {
        if (strcmp(parts.list[i].versions, s->tag) != 0)
            continue;
        json_object_set_new(s->blocked, arena_printf(a, DIGEST_PREFIX "%s", parts.list[i].key), json_true());
        s->blocked_ms = MIN(s->blocked_ms, b->created_ms);
    }
}

static void name_search(struct tag_search *s, const struct search_repo *repo, const char *name)
{
    struct affected *f = s->affected;
    const char *path = image_reference_path(f->arena, name, s->tag);

    if (!job_readable_repo(f->job, repo->id, path, name))
        return;
    int64_t id = downloaded_version_id(f->reader, repo->id, s->wanted->kind, name, s->tag);
    if (id)
        json_array_append_new(s->tag_ids, json_integer(id));
    const struct path_contents history = path_contents(f->reader, f->arena, repo->id, path);
    bool has_moved = path_was_reused(f->reader, repo->id, path);
    for (unsigned i = 0; i < history.count; i++) {
        const char *digest = history.list[i].digest;
        json_object_set_new(s->images, digest, json_boolean(!has_moved || json_flag_at(s->images, digest)));
    }
    s->has_moved |= has_moved;
}

static void repository_search(struct tag_search *s, const struct search_repo *repo)
{
    struct affected *f = s->affected;

    if (strcmp(type_family(f->arena, repo->type), s->wanted->kind) != 0)
        return;
    const char *synonym = package_synonym(f->arena, s->wanted->kind, s->wanted->key);
    name_search(s, repo, s->wanted->key);
    if (synonym && repository_is_third_party(f->reader, repo->id, repo->type))
        name_search(s, repo, synonym);
}

static void image_note(const struct tag_search *s, const char *digest, bool is_certain)
{
    json_t *all = s->affected->tagged_images;

    if (!json_object_get(all, digest))
        json_object_set_new(all, digest, json_pack("{s:[]}", "tags"));
    json_t *image = json_object_get(all, digest);
    json_array_extend(json_object_get(image, "tags"), s->tag_ids);
    if (is_certain)
        json_object_set_new(image, "certain", json_true());
}

/* The tag's own downloads do not say which image a client got, so only those of the digests count. */
static void tag_narrow(struct tag_search *s)
{
    const json_t *id;
    size_t i;

    json_array_foreach (s->tag_ids, i, id)
        json_object_set_new(s->affected->narrowed_tags,
                            affected_version_key(s->affected, json_integer_value(id)), json_null());
    json_array_clear(s->tag_ids);
    json_object_clear(s->images);
}

/* Adds the platforms of the images. After a rollback, the block probably covers the good image. */
static void survey_note(const struct tag_search *s)
{
    struct affected *f = s->affected;
    const struct block of_tag = { .kind = s->wanted->kind,
                                  .key = s->wanted->key,
                                  .package = s->wanted->package,
                                  .versions = s->tag,
                                  .exempt = "",
                                  .created_ms = s->blocked_ms };
    const struct tag_survey survey = tag_survey(f->reader, f->arena, &of_tag, s->images);
    const char *digest;
    const json_t *index, *unused;

    json_object_foreach (survey.own_platforms, digest, index)
        if (!json_flag_at(s->images, digest))
            json_object_set(s->images, digest, json_object_get(s->images, json_string_value(index)));
    if (json_object_size(survey.rolled_back) > 0)
        json_object_foreach (s->images, digest, unused)
            json_object_set_new(s->images, digest, json_false());
    f->gaps.tags = arena_grow(f->arena, f->gaps.tags, f->gaps.tag_count, sizeof survey);
    f->gaps.tags[f->gaps.tag_count++] = survey;
}

static void tag_note(struct tag_search s)
{
    struct affected *f = s.affected;
    const json_t *is_certain;
    const char *digest;

    s.tag_ids = json_in(f->arena, json_array());
    s.blocked = json_in(f->arena, json_object());
    s.images = json_in(f->arena, json_object());
    for (unsigned i = 0; i < f->job->repo_count; i++)
        repository_search(&s, &f->job->repos[i]);
    if (f->sees_all_repos) /* Blocks and surveys cover all repositories. */
        blocks_of_package(f->reader, s.wanted->kind, s.wanted->key, true, on_block, &s);
    if (s.has_moved && json_object_size(s.blocked) > 0)
        tag_narrow(&s);
    else if (s.has_moved && f->spread)
        json_object_set_new(f->gaps.reused, arena_printf(f->arena, "%s@%s", s.wanted->package, s.tag),
                            json_null());
    json_object_update(s.images, s.blocked);
    if (f->sees_all_repos)
        survey_note(&s);
    json_object_foreach (s.images, digest, is_certain)
        image_note(&s, digest, json_is_true(is_certain));
}

/* Tags have no order, so a range is a list of tags and digests. */
void tagged_images_note(struct affected *f, const struct block_subject *wanted)
{
    for (char *rest = arena_strdup(f->arena, wanted->versions); rest;) {
        const char *tag = strsep(&rest, " |");
        if (*tag && !strpbrk(tag, "*:"))
            tag_note((struct tag_search){ f, wanted, tag, .blocked_ms = INT64_MAX });
    }
}

/* --- their pulls --- */

/* A pull by tag is recorded under the digest too, so the tag is the twin of its image. */
static void on_pulled(const struct downloaded_version *v, void *arg)
{
    struct affected *f = arg;
    const struct search_repo *repo = job_readable_repo(f->job, v->repo_id, v->path, v->name);
    const json_t *image = json_object_get(f->tagged_images, v->version),
                 *tags = json_object_get(image, "tags"), *id;
    size_t i;

    if ((!repo && !f->sees_all_repos) || affected_asked_version(f, v->id) ||
        json_object_get(f->digests, v->version))
        return;
    int64_t *tag_ids = arena_alloc(f->arena, (json_array_size(tags) + 1) * sizeof *tag_ids);
    json_array_foreach (tags, i, id)
        tag_ids[i] = json_integer_value(id);
    json_t *item = json_pack("{s:s?, s:o, s:s}", "repository", repo ? repo->name : NULL, "package",
                             json_text_foreign(v->key, strlen(v->key)), "version", v->version);
    affected_downloads_want(f, v->id,
                            (struct download_label){ .list = LIST_DOWNLOADS,
                                                     .item = item,
                                                     .twin_ids = tag_ids,
                                                     .twin_count = (unsigned)json_array_size(tags),
                                                     .is_ambiguous = !json_flag_at(image, "certain") });
}

void tagged_images_search(struct affected *f)
{
    if (json_object_size(f->tagged_images) > 0)
        downloaded_images_each(f->reader, json_text(f->arena, json_incref(f->tagged_images)), on_pulled, f);
}
