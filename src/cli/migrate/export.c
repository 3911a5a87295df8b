/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera export REPOSITORY DIR`: writes the files of a repository so that `pantera import` and other
 * registries' tools can read them.
 *
 * This file chooses what to write, and export_file.c writes it. Images become one OCI layout for each name.
 * Other files keep their stored paths, except for Debian packages, which go below their suite and component.
 * npm's documents, and a cache's lists of Maven plugins, are added because the files alone lack those facts.
 * `here` is the repository's inventory. */
#include "src/cli/migrate/export.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/export_gaps.h"
#include "src/cli/migrate/images.h"

static void text_export(struct export_run *x, const char *path, const char *text, bool is_needed)
{
    text_file_write(
        x, (struct exported){ .path = path, .text = text, .is_generated = true, .is_needed = is_needed });
}

/* `field`: a date of the inventory's file. 0: the file was imported without a date. */
static int64_t stored_date(const json_t *file, const char *field)
{
    return json_flag_at(file, "undated") ? 0 : rfc3339_ms(json_get_text(file, field));
}

/* --- images: one OCI layout for each name --- */

/* A tag was published when it last moved. `references`: an object whose keys are tags or digests. */
static void dates_add(struct image *image, json_t *references, const struct inventory *here)
{
    const char *reference;
    json_t *unused;

    json_object_foreach (references, reference, unused) {
        const json_t *file = json_object_get(here->by_path, image_stored_path(image, reference));
        json_object_set_new(image->dates, reference, json_integer(stored_date(file, "modified")));
    }
}

/* Returns a new reference, or NULL if there is nothing to say. */
static json_t *annotations_of(const struct image *image, const char *digest, const char *tag)
{
    int64_t published_ms = json_integer_value(json_object_get(image->dates, tag ? tag : digest));
    char text[32];
    const char *date = published_ms > 0 ? clock_rfc3339(published_ms, text) : NULL;

    if (!tag && !date)
        return NULL;
    return json_pack("{s:s*, s:s*}", OCI_TAG_ANNOTATION, tag, OCI_CREATED_ANNOTATION, date);
}

static json_t *descriptor_of(const struct image *image, const char *digest, const char *tag)
{
    const json_t *manifest = json_object_get(image->manifests, digest);

    return json_pack("{s:s, s:s, s:I, s:o*}", "mediaType", json_get_text(manifest, "type"), "digest", digest,
                     "size", (json_int_t)json_string_length(json_object_get(manifest, "text")), "annotations",
                     annotations_of(image, digest, tag));
}

static const char *layout_index(const struct image *image)
{
    json_t *index = json_array(), *tagged = json_in(image->arena, json_object()), *value;
    const char *key;

    json_object_foreach (image->tags, key, value) {
        json_array_append_new(index, descriptor_of(image, json_string_value(value), key));
        json_object_set_new(tagged, json_string_value(value), json_true());
    }
    json_object_foreach (image->manifests, key, value)
        if (!json_object_get(tagged, key))
            json_array_append_new(index, descriptor_of(image, key, NULL));
    return json_text(image->arena, json_pack("{s:i, s:o}", "schemaVersion", 2, "manifests", index));
}

/* Returns true if the earlier export lacks one of them. */
static bool layers_export(struct export_run *x, const struct image *image)
{
    struct arena *a = image->arena;
    struct exported *layers = arena_alloc(a, json_object_size(image->blobs) * sizeof *layers), *next = layers;
    bool has_new_layer = false;
    const char *digest;
    json_t *size;

    json_object_foreach (image->blobs, digest, size) {
        *next =
            (struct exported){ .path = layout_blob_path(a, image->name, digest),
                               .url = arena_printf(a, "%s%s/blobs/%s", image->from->url, image->name, digest),
                               .sha256 = digest + strlen("sha256:"),
                               .is_generated = true };
        has_new_layer |= !export_list_has(x->since, next->path, next->sha256);
        next++;
    }
    files_write(x, layers, (size_t)(next - layers));
    return has_new_layer;
}

/* An increment has only the new layers of an image, but all its manifests and tags, so that the
 * layout is valid. The list tells an import which of them are new. */
static void image_export(struct export_run *x, const struct image *image)
{
    struct arena *a = image->arena;
    const char *key, *name = image->name, *index = layout_index(image);
    const char *index_path = arena_printf(a, "%s/index.json", name);
    bool has_changed = !export_list_has(x->since, index_path, text_sha256(a, index));
    json_t *value;
    size_t i;

    x->unchecked += image->stale_tags;
    json_array_foreach (image->errors, i, value)
        migration_fail(&x->m, "%s/%s", x->repo, json_string_value(value));
    json_object_foreach (image->withheld, key, value)
        export_withhold(x, arena_printf(a, "%s%c%s", name, strchr(key, ':') ? '@' : ':', key),
                        json_string_value(value));
    json_object_foreach (image->tags, key, value)
        tag_export(x, arena_printf(a, "%s:%s", name, key), json_string_value(value) + strlen("sha256:"));
    has_changed |= layers_export(x, image);
    json_object_foreach (image->manifests, key, value)
        text_file_write(x, (struct exported){ .path = layout_blob_path(a, name, key),
                                              .text = json_get_text(value, "text"),
                                              .is_needed = has_changed });
    text_export(x, index_path, index, has_changed);
    text_export(x, arena_printf(a, "%s/oci-layout", name), "{\"imageLayoutVersion\":\"1.0.0\"}", has_changed);
}

/* A proxy's list of tags is the upstream's, so the tags that were pulled come from the stored paths. */
static void cached_tags_add(struct arena *a, const struct inventory *here, json_t *images)
{
    static const char folder[] = "/_tags/";
    const char *path;
    json_t *file;

    json_object_foreach (here->by_path, path, file) {
        const char *end = strstr(path, folder);
        if (!end || *path == '.') /* Those are the earlier targets of tags. */
            continue;
        const char *name = arena_strndup(a, path, (size_t)(end - path));
        if (!json_object_get(images, name))
            json_object_set_new(images, name, json_object());
        json_object_set(json_object_get(images, name), end + strlen(folder), file);
    }
}

/* Cosign keeps signatures and attestations under tags, which a build does not pull. */
static void signature_tags_add(struct image *image)
{
    static const char *const endings[] = { "sig", "att" };
    struct arena *a = image->arena;
    json_t *tags = json_in(a, json_array()), *found = json_in(a, json_array()), *manifest;
    struct question *probes = NULL;
    const char *digest;

    json_object_foreach (image->manifests, digest, manifest)
        for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
            const char *tag = arena_printf(a, "sha256-%s.%s", digest + strlen("sha256:"), endings[i]);
            probes = arena_grow(a, probes, json_array_size(tags), sizeof *probes);
            probes[json_array_size(tags)] =
                manifest_question(image->from, image, tag, (struct question){ .method = "HEAD" });
            json_array_append_new(tags, json_string(tag));
        }
    const struct answer *answers = registry_ask_all(image->from, a, probes, json_array_size(tags));
    for (size_t i = 0; i < json_array_size(tags); i++)
        if (answers[i].status != 404)
            json_array_append(found, json_array_get(tags, i));
    image_add_all(image, found);
}

static json_t *sorted_by_key(struct arena *a, const json_t *object)
{
    char *text = json_dumps(object, JSON_SORT_KEYS);

    check(text != NULL);
    json_t *sorted = json_in(a, json_loads(text, 0, NULL));
    free(text);
    return sorted;
}

static struct image cached_image_read(struct registry_end *from, struct arena *a, const char *name,
                                      const json_t *references)
{
    struct image image = image_new(from, a, name);

    image_add_all(&image, references);
    signature_tags_add(&image);
    /* Reading adds to the cache, which must not make the next export's index look changed. */
    image.tags = sorted_by_key(a, image.tags);
    image.manifests = sorted_by_key(a, image.manifests);
    return image;
}

static void images_export(struct export_run *x, const struct inventory *here)
{
    struct registry_end from = our_registry(x->m.cli, x->repo);
    json_t *images = inventory_images(&x->m.cli->arena, here), *references, *file;
    const char *name, *reference;
    struct arena a;

    arena_init(&a);
    from.obeys_policy = true;
    from.is_cache = x->is_cache;
    if (x->is_cache)
        cached_tags_add(&a, here, images);
    json_object_foreach (images, name, references) {
        json_t *list = json_in(&a, json_array());
        json_object_foreach (references, reference, file)
            json_array_append_new(list, json_string(reference));
        struct image image = (x->is_cache ? cached_image_read : image_read)(&from, &a, name, list);
        if (!x->is_cache) { /* A cache knows only when an image was first pulled. */
            dates_add(&image, image.tags, here);
            dates_add(&image, image.manifests, here);
        }
        image_export(x, &image);
        arena_release(&a);
    }
}

/* --- files --- */

struct stored_files {
    struct arena *arena;
    struct exported *list;
    size_t count;
};

static void stored_add(const struct export_run *x, struct stored_files *files, const json_t *item,
                       const char *path)
{
    struct arena *a = files->arena;
    const char *query = percent_encode(a, json_get_text(item, "path"), false);
    const char *url = arena_printf(a, "%s/api/v1/repositories/%s/artifact/download?path=%s", x->m.cli->url,
                                   percent_encode(a, x->repo, false), query);

    files->list = arena_grow(a, files->list, files->count, sizeof *files->list);
    files->list[files->count++] =
        (struct exported){ .path = path,
                           .stored = json_get_text(item, "path"),
                           .url = url,
                           .sha256 = json_string_at(json_object_get(item, "checksums"), "sha256"),
                           .time_ms = stored_date(item, "created") };
}

static struct question index_question(const struct export_run *x, struct arena *a, const char *path)
{
    return (struct question){ .url = arena_printf(a, "%s%s", x->url, path), .ours = true };
}

/* Returns "" after an error. */
static const char *index_body(struct export_run *x, struct arena *a, const char *path, const struct answer *r)
{
    if (r->status != 200 && !(r->status == 404 && x->is_cache)) /* The upstream may have removed it. */
        migration_fail(&x->m, "%s/%s: %s", x->repo, path, answer_error(a, r));
    return r->status == 200 ? r->body : "";
}

static const char *index_text(struct export_run *x, struct arena *a, const char *path, bool is_packed)
{
    struct answer r = ask(x->m.cli, a, index_question(x, a, path));

    if (is_packed)
        r = answer_unpacked(a, r);
    return index_body(x, a, path, &r);
}

/* Adds the packages of a suite under dists/SUITE/COMPONENT/, from where an import puts them back. Adds their
 * stored paths to `done`. */
static void suite_add(struct export_run *x, struct stored_files *files, const char *suite,
                      const struct inventory *here, json_t *done)
{
    struct arena *a = files->arena;
    char *release = arena_strdup(a, index_text(x, a, arena_printf(a, "%s/Release", suite), false)), *line;
    json_t *seen = json_in(a, json_object());

    while ((line = strsep(&release, "\n"))) {
        const char *index = strrchr(line, ' ');
        if (!index || !text_has_suffix(++index, "/Packages.gz") || json_object_get(seen, index))
            continue;
        json_object_set_new(seen, index, json_true());
        for (const char *stanza = index_text(x, a, arena_printf(a, "%s/%s", suite, index), true); stanza;
             stanza = stanza_next(stanza)) {
            const char *stored = stanza_field(a, stanza, "Filename");
            const char *path =
                arena_printf(a, "%s/%.*s/%s", suite, (int)strcspn(index, "/"), index, path_file_name(stored));
            if (!json_object_get(here->by_path, stored) || json_object_get(seen, path))
                continue;
            stored_add(x, files, json_object_get(here->by_path, stored), path);
            json_object_set_new(seen, path, json_true());
            json_object_set_new(done, stored, json_true());
        }
    }
}

static bool has_tarball(const json_t *tarballs, const char *ending)
{
    for (size_t i = 0; i < json_array_size(tarballs); i++)
        if (text_has_suffix(json_string_value(json_array_get(tarballs, i)), ending))
            return true;
    return false;
}

/* Keeps what an import reads, and only for the exported versions. Returns NULL if none of them is listed. */
static const char *packument_trim(struct arena *a, const json_t *packument, const json_t *tarballs)
{
    json_t *versions = json_object(), *times = json_object(), *tags = json_object(), *value;
    json_t *trimmed = json_in(a, json_pack("{s:s, s:o, s:o, s:o}", "name", json_get_text(packument, "name"),
                                           "dist-tags", tags, "time", times, "versions", versions));
    const char *key;

    json_object_foreach (json_object_get(packument, "versions"), key, value)
        if (has_tarball(tarballs, arena_printf(a, "-%s.tgz", key))) {
            json_object_set_new(versions, key,
                                json_pack("{s:O*}", "deprecated", json_object_get(value, "deprecated")));
            json_object_set(times, key, json_object_get(json_object_get(packument, "time"), key));
        }
    json_object_foreach (json_object_get(packument, "dist-tags"), key, value)
        if (json_object_get(versions, json_string_value(value)))
            json_object_set(tags, key, value);
    return json_object_size(versions) ? json_text(a, json_incref(trimmed)) : NULL;
}

/* `tarballs`: the exported files of each package. */
static void packument_round_export(struct export_run *x, const char *const *names, size_t count,
                                   const json_t *tarballs)
{
    struct question questions[QUESTIONS_AT_ONCE];
    struct answer answers[QUESTIONS_AT_ONCE];
    struct arena a;

    arena_init(&a);
    for (size_t i = 0; i < count; i++)
        questions[i] = index_question(x, &a, percent_encode(&a, names[i], true));
    ask_together(x->m.cli, &a, questions, count, answers);
    for (size_t i = 0; i < count; i++) {
        const char *text = index_body(x, &a, names[i], &answers[i]);
        if (x->is_cache) {
            json_t *packument = json_read(text, strlen(text), 0, NULL);
            text = packument_trim(&a, packument, json_object_get(tarballs, names[i]));
            json_decref(packument);
        }
        if (text && *text)
            text_export(x, arena_printf(&a, "%s/meta.json", names[i]), text, false);
    }
    arena_release(&a);
}

/* A package's document has its tags and deprecations. */
static void packuments_export(struct export_run *x, struct arena *a)
{
    json_t *tarballs = json_in(a, json_object()), *entry;
    const char **names = NULL, *path;
    size_t count = 0;

    json_object_foreach (x->files, path, entry) {
        const char *package = npm_package_of(a, path);
        if (!package)
            continue;
        if (!json_object_get(tarballs, package)) {
            json_object_set_new(tarballs, package, json_array());
            names = arena_grow(a, names, count, sizeof *names);
            names[count++] = package;
        }
        json_array_append_new(json_object_get(tarballs, package), json_string(path));
    }
    for (size_t first = 0; first < count; first += QUESTIONS_AT_ONCE)
        packument_round_export(x, names + first, round_size(count - first), tarballs);
}

/* Maven finds a plugin by its prefix in the metadata of the plugin's group ID. */
static void plugin_lists_export(struct export_run *x, struct arena *a, const struct inventory *here)
{
    json_t *seen = json_in(a, json_object()), *item;
    size_t i;

    json_array_foreach (here->folders, i, item) {
        const char *folder = json_string_value(item), *artifact = path_file_name(folder);
        if (!text_has_suffix(artifact, "-plugin"))
            continue;
        const char *path = arena_printf(a, "%.*smaven-metadata.xml", (int)(artifact - folder), folder);
        if (json_object_get(seen, path))
            continue;
        json_object_set_new(seen, path, json_null());
        const char *text = index_text(x, a, percent_encode(a, path, true), false);
        if (strstr(text, "<plugins>"))
            text_export(x, path, text, false);
    }
}

static void files_export(struct export_run *x, struct arena *a, const json_t *repo,
                         const struct inventory *here)
{
    struct stored_files files = { .arena = a };
    json_t *done = json_in(a, json_object()), *item;
    const char *path;
    size_t i;

    json_array_foreach (here->folders, i, item) {
        path = json_string_value(item);
        if (entry_is(repo, "deb") && strncmp(path, "dists/", 6) == 0 && !strchr(path + 6, '/'))
            suite_add(x, &files, path, here, done);
    }
    json_object_foreach (here->by_path, path, item)
        if (!json_object_get(done, path))
            stored_add(x, &files, item, path);
    files_write(x, files.list, files.count);
    if (entry_is(repo, "npm"))
        packuments_export(x, a);
    if (x->is_cache && (entry_is(repo, "maven") || entry_is(repo, "gradle")))
        plugin_lists_export(x, a, here);
}

/* --- the command --- */

static void summary_print(const struct export_run *x)
{
    struct cli *cli = x->m.cli;

    if (cli->json) {
        cli_print_json(json_in(&cli->arena,
                               json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "written", (json_int_t)x->written,
                                         "present", (json_int_t)x->present, "failed", (json_int_t)x->m.failed,
                                         "earlier", (json_int_t)x->earlier, "withheld",
                                         (json_int_t)x->withheld, "unchecked", (json_int_t)x->unchecked)));
        return;
    }
    printf("%lld written, %lld present already, %lld failed", (long long)x->written, (long long)x->present,
           (long long)x->m.failed);
    if (x->since)
        printf(", %lld in earlier exports", (long long)x->earlier);
    if (x->withheld)
        printf(", %lld left out", (long long)x->withheld);
    printf("\n");
}

static void repository_export(struct export_run *x, const json_t *repo)
{
    struct arena *a = &x->m.cli->arena;
    struct inventory here;

    if (!(x->is_cache ? inventory_read_cache : inventory_read)(x->m.cli, a, x->repo, &here)) {
        x->m.failed++;
        return;
    }
    arena_init(&x->arena);
    if (entry_is(repo, "docker"))
        images_export(x, &here);
    else
        files_export(x, a, repo, &here);
    export_list_write(x);
    arena_release(&x->arena);
}

int cli_export(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    struct export_run x = {
        .m.cli = cli,
        .repo = argv[0],
        .folder = argv[1],
        .files = json_in(a, json_object()),
        .tags = json_in(a, json_object()),
        .listed_names = json_in(a, json_object()),
        .stale_indexes = json_in(a, json_object()),
        .exported_ms = clock_wall_ms(),
    };
    const char *since = cli_option(cli, "since");
    int code;
    const json_t *repo =
        json_in(a, cli_must(cli, "GET", cli_path(cli, "repositories", x.repo, ""), NULL, &code));

    if (code)
        return code;
    if (!*x.folder) {
        cli_say("expected the name of a folder");
        return CLI_USAGE;
    }
    if (since && !export_since_read(&x, since))
        return CLI_USAGE;
    x.is_cache = entry_kind(repo) != ENTRY_HOSTED;
    x.type = entry_type(repo);
    if (!export_folder_claim(&x))
        return CLI_FAILED;
    x.url = arena_printf(a, "%s/%s/", import_repo_url(cli), cli_escape(cli, x.repo));
    cli_folders_make(a, arena_printf(a, "%s/", x.folder));
    repository_export(&x, repo);
    summary_print(&x);
    (void)fflush(stdout);
    takedown_gaps_say(&x);
    export_gaps_say(cli, x.repo, x.type);
    if (x.is_cache && entry_is(repo, "cargo"))
        cli_say(
            "note: cargo needs the crates of all platforms to resolve a project, but a build downloads only "
            "those of its own. If you have not done so, run `cargo fetch` in each project, and export again");
    return x.m.failed ? CLI_FAILED : CLI_OK;
}
