/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the parts of an image that the target repository lacks: blobs, then manifests, then tags. So each
 * part arrives before the manifest that refers to it. Requests go in rounds, because most of them make the
 * server wait for its bucket. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/export_intake.h"
#include "src/cli/migrate/images.h"

/* The layers of one image. Renews the registry's token between them. */
struct layer_source {
    struct import_source source;
    struct import *im;
    const struct image *image;
    void *next_missing; /* an iterator over `missing` */
    json_t *missing;
};

static bool layer_next(struct import_source *source, struct import_item *ret)
{
    struct layer_source *s = container_of(source, struct layer_source, source);
    struct registry_end *from = s->image->from;
    struct arena *a = s->image->arena;

    if (!s->next_missing)
        return false;
    const char *digest = json_object_iter_key(s->next_missing), *name = s->image->name;
    s->next_missing = json_object_iter_next(s->missing, s->next_missing);
    if (!source->stopped)
        s->im->source_authorization = registry_authorization(from, a);
    *ret = (struct import_item){
        .path = strdup(arena_printf(a, "%s/%s", name, digest)),
        .from = strdup(from->folder ? layout_blob_path(a, from->folder, digest)
                                    : arena_printf(a, "%s%s/blobs/%s", from->url, name, digest)),
        .created_ms = -1,
        .sha256 = digest + 7,
        .is_blob = true,
    };
    check(ret->path && ret->from);
    return true;
}

static void needed_add(json_t *needed, const struct image *image, const char *digest)
{
    const json_t *known = json_object_get(image->manifests, digest);

    if (json_object_get(needed, digest))
        return;
    json_object_set_new(needed, digest, json_true());
    if (!known)
        return;
    json_t *manifest = json_loads(json_get_text(known, "text"), 0, NULL);
    const struct oci_parts parts = oci_parts_of(manifest);
    needed_add(needed, image, parts.config.digest);
    for (size_t i = 0; i < parts.layers.count; i++)
        needed_add(needed, image, oci_list_at(parts.layers, i).digest);
    for (size_t i = 0; i < parts.members.count; i++)
        needed_add(needed, image, oci_list_at(parts.members, i).digest);
    json_decref(manifest);
}

void image_trim(struct image *image, json_t *kept)
{
    json_t *needed = json_in(image->arena, json_object()), *value;
    const char *key;
    void *next;

    json_object_foreach (image->tags, key, value)
        needed_add(needed, image, json_string_value(value));
    json_object_foreach (kept, key, value)
        needed_add(needed, image, key);
    json_object_foreach_safe (image->manifests, next, key, value)
        if (!json_object_get(needed, key))
            json_object_del(image->manifests, key);
    json_object_foreach_safe (image->blobs, next, key, value)
        if (!json_object_get(needed, key))
            json_object_del(image->blobs, key);
}

/* --- what the target has --- */

struct reference {
    const char *name; /* a tag or a digest */
    const char *digest;
    bool is_present;
};

struct references {
    struct reference *list;
    size_t count;
};

/* `all` is the image's `tags` or its `manifests`. */
static struct references references_of(const struct image *image, json_t *all)
{
    struct reference *list = arena_alloc(image->arena, json_object_size(all) * sizeof *list), *next = list;
    const char *name;
    json_t *value;

    json_object_foreach (all, name, value)
        *next++ = (struct reference){ name, json_is_string(value) ? json_string_value(value) : name };
    return (struct references){ list, json_object_size(all) };
}

/* Sets `is_present`. For the digests in the set `needed`, which can be NULL, the request also keeps the
 * manifest from being deleted during the copy, and counts as a use. */
static void references_probe(struct registry_end *to, const struct image *image, struct references all,
                             const json_t *needed)
{
    struct question *probes = arena_alloc(image->arena, all.count * sizeof *probes);

    for (size_t i = 0; i < all.count; i++) {
        bool is_needed = json_object_get(needed, all.list[i].digest) != NULL;
        probes[i] = manifest_question(to, image, all.list[i].name,
                                      (struct question){ .method = "HEAD", .is_push_probe = is_needed });
    }
    const struct answer *got = registry_ask_all(to, image->arena, probes, all.count);
    for (size_t i = 0; i < all.count; i++)
        all.list[i].is_present =
            got[i].status == 200 && got[i].digest && strcmp(got[i].digest, all.list[i].digest) == 0;
}

/* Adds the parts of the missing ones among these tags or manifests to the set `needed`. */
static void needed_find(struct registry_end *to, const struct image *image, struct references all,
                        json_t *needed)
{
    struct references unknown = { arena_alloc(image->arena, all.count * sizeof *all.list), 0 };

    for (size_t i = 0; i < all.count; i++)
        if (!json_object_get(needed, all.list[i].name))
            unknown.list[unknown.count++] = all.list[i];
    references_probe(to, image, unknown, NULL);
    for (size_t i = 0; i < unknown.count; i++)
        if (!unknown.list[i].is_present)
            needed_add(needed, image, unknown.list[i].digest);
}

/* --- layers --- */

/* The responses are in the order of the image's `blobs`. `needed` is as in references_probe. */
static const struct answer *layers_probe(struct registry_end *to, const struct image *image,
                                         const json_t *needed)
{
    struct arena *a = image->arena;
    struct question *probes = arena_alloc(a, json_object_size(image->blobs) * sizeof *probes), *next = probes;
    const char *digest;
    json_t *size;

    json_object_foreach (image->blobs, digest, size) {
        const struct question probe = { .method = "HEAD",
                                        .is_push_probe = json_object_get(needed, digest) != NULL };
        *next++ = registry_question(to, a, arena_printf(a, "%s/blobs/%s", image->name, digest), probe);
    }
    return registry_ask_all(to, a, probes, json_object_size(image->blobs));
}

static void layers_push(struct import *im, struct registry_end *to, const struct image *image,
                        const json_t *needed)
{
    struct arena *a = image->arena;
    struct layer_source s = { .source = { .remote = !image->from->folder, .next = layer_next },
                              .im = im,
                              .image = image,
                              .missing = json_in(a, json_object()) };
    const char *digest;
    json_t *size;

    const struct answer *probe = layers_probe(to, image, needed);
    json_object_foreach (image->blobs, digest, size) {
        if (probe++->status == 200) {
            im->present++;
            continue;
        }
        if (im->intake && !export_intake_has_layer(im->intake, image, digest))
            continue;
        json_object_set(s.missing, digest, size);
        s.source.files++;
        s.source.bytes += json_integer_value(size);
    }
    s.next_missing = json_object_iter(s.missing);
    if (s.next_missing)
        import_run(im, &s.source);
}

/* --- manifests and tags --- */

static bool is_undated_here(struct import *im, const struct image *image, const char *reference)
{
    struct arena *a = image->arena;
    const char *path = percent_encode(a, image_stored_path(image, reference), false);
    const char *url =
        arena_printf(a, "/repositories/%s/artifact?path=%s", percent_encode(a, im->repo, false), path);
    struct answer got = api_ask(im->cli, a, "GET", url, NULL);
    const json_t *file = answer_json(a, &got);

    return json_flag_at(file, "undated") && json_string_at(file, "origin");
}

struct push_round { /* manifests or tags that are sent together */
    struct import *im;
    struct registry_end *to;
    const struct image *image;
    struct question questions[QUESTIONS_AT_ONCE];
    const struct reference *references[QUESTIONS_AT_ONCE];
    size_t count;
};

static const char *reference_shown(const struct image *image, const struct reference *r)
{
    return arena_printf(image->arena, "%s%c%s", image->name, image_digest_valid(r->name) ? '@' : ':',
                        r->name);
}

/* Empties the round. */
static void round_send(struct push_round *round)
{
    struct arena *a = round->image->arena;
    struct import *im = round->im;
    const struct answer *got = registry_ask_all(round->to, a, round->questions, round->count);

    for (size_t i = 0; i < round->count; i++) {
        const char *shown = reference_shown(round->image, round->references[i]);
        if (got[i].status == 201) {
            im->created++;
            import_show(im, IMPORT_CREATED, shown, NULL);
            export_intake_note_arrival(im->intake, shown);
        } else {
            im->failed++;
            import_show(im, IMPORT_FAILED, shown, answer_error(a, &got[i]));
        }
    }
    round->count = 0;
}

static bool round_has(const struct push_round *round, const char *digest)
{
    for (size_t i = 0; i < round->count; i++)
        if (strcmp(round->references[i]->name, digest) == 0)
            return true;
    return false;
}

/* An index must arrive after its platforms, and a signature after its image. */
static bool round_precedes(const struct push_round *round, const char *text)
{
    json_t *manifest = json_loads(text, 0, NULL);
    const struct oci_list members = oci_parts_of(manifest).members;
    bool precedes = round_has(round, json_get_text(json_object_get(manifest, "subject"), "digest"));

    for (size_t i = 0; i < members.count && !precedes; i++)
        precedes = round_has(round, oci_list_at(members, i).digest);
    json_decref(manifest);
    return precedes;
}

static void reference_push(struct push_round *round, const struct reference *r)
{
    const struct image *image = round->image;
    const json_t *manifest = json_object_get(image->manifests, r->digest);
    const json_t *text = json_object_get(manifest, "text");
    bool needs_date = !r->is_present || is_undated_here(round->im, image, r->name);
    int64_t published_ms = needs_date ? image_published_ms(image, r->name, r->digest) : 0;

    if (r->is_present && !published_ms) {
        round->im->present++;
        export_intake_note_arrival(round->im->intake, reference_shown(image, r));
        return;
    }
    if (round->count == QUESTIONS_AT_ONCE || round_precedes(round, json_string_value(text)))
        round_send(round);
    const struct question put = {
        .method = "PUT",
        .import = round->im,
        .published_ms = published_ms,
        .header = arena_printf(image->arena, "Content-Type: %s", json_get_text(manifest, "type")),
        .body = json_string_value(text),
        .body_size = json_string_length(text),
    };
    round->questions[round->count] = manifest_question(round->to, image, r->name, put);
    round->references[round->count++] = r;
}

static void references_push(struct import *im, struct registry_end *to, const struct image *image,
                            struct references all, const json_t *needed)
{
    struct push_round round = { .im = im, .to = to, .image = image };

    if (im->stop) {
        im->not_tried[IMPORT_FILES] += (int64_t)all.count;
        return;
    }
    references_probe(to, image, all, needed);
    for (size_t i = 0; i < all.count; i++)
        reference_push(&round, &all.list[i]);
    round_send(&round);
}

void image_push(struct import *im, struct image *image)
{
    struct registry_end to = our_registry(im->cli, im->repo);
    json_t *value;
    size_t i;

    json_array_foreach (image->errors, i, value) {
        char *text = arena_printf(image->arena, "%s/%s", im->repo, json_string_value(value));
        cli_tame(text);
        cli_say("%s", text);
        im->failed++;
    }
    if (!im->includes_purged)
        image_purged_drop(im, image);
    const struct references tags = references_of(image, image->tags);
    const struct references manifests = references_of(image, image->manifests);
    json_t *needed = json_in(image->arena, json_object());
    if (!im->stop) {
        needed_find(&to, image, tags, needed);
        needed_find(&to, image, manifests, needed);
    }
    layers_push(im, &to, image, needed);
    references_push(im, &to, image, manifests, needed);
    references_push(im, &to, image, tags, NULL);
}
