/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera export REPOSITORY DIR`: writes the files of a hosted repository so that `pantera import` and other
 * registries' tools can read them. A file gets its name only when it has the right digest, and
 * a second run keeps the files that are right. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/export_gaps.h"
#include "src/cli/migrate/images.h"

struct export_run {
    struct migration m; /* for its count of errors */
    struct arena arena; /* of one file */
    const char *repo, *folder, *url;
    int64_t written, present;
};

bool file_sha256_read(FILE *file, char ret_hex[65])
{
    struct digester *d = digester_new(DIGEST_SHA256);
    struct digest_values values;
    char block[16384];
    size_t n;

    while ((n = fread(block, 1, sizeof block, file)) > 0)
        digester_update(d, block, n);
    digester_final(d, &values);
    digester_free(d);
    hex_encode(values.sha256, 32, ret_hex);
    return !ferror(file);
}

static bool is_written(const char *path, const char *sha256_hex)
{
    FILE *file = sha256_hex ? fopen(path, "re") : NULL;
    char hex[65];
    bool right = file && file_sha256_read(file, hex) && strcmp(hex, sha256_hex) == 0;

    if (file)
        (void)fclose(file);
    return right;
}

/* One file: from `url`, or else `text`. */
struct exported {
    const char *path; /* below the folder */
    const char *url, *text;
    const char *sha256; /* or NULL */
    int64_t time_ms;    /* 0: now */
};

/* Returns NULL, or the error. `ret_hex` gets the SHA-256 of the content. */
static const char *content_write(struct export_run *x, const struct exported *e, FILE *file, char ret_hex[65])
{
    struct answer r = { .status = 200 };

    if (e->url)
        r = ask(x->m.cli, &x->arena, (struct question){ .url = e->url, .ours = true, .to = file });
    else
        (void)fputs(e->text, file);
    if (r.status != 200)
        return answer_error(&x->arena, &r);
    if (fflush(file) || ferror(file) || fseek(file, 0, SEEK_SET) || !file_sha256_read(file, ret_hex))
        return "cannot write the file; is the disk full?";
    if (e->sha256 && strcmp(ret_hex, e->sha256) != 0)
        return "the download does not match the listed digest";
    struct timespec time = { .tv_sec = e->time_ms / 1000, .tv_nsec = e->time_ms > 0 ? 0 : UTIME_NOW };
    return futimens(fileno(file), (struct timespec[]){ time, time }) ? strerror(errno) : NULL;
}

/* Returns NULL, or the error. *ret_same: the file at `path` had this content already, and stays. */
static const char *file_write(struct export_run *x, const struct exported *e, const char *path,
                              bool *ret_same)
{
    const char *partial = arena_printf(&x->arena, "%s/.pantera-export", x->folder);
    char hex[65] = "";

    if (strstr(arena_printf(&x->arena, "/%s/", e->path), "/../"))
        return "the path points outside the export folder";
    cli_folders_make(&x->m.cli->arena, path);
    FILE *file = fopen(partial, "w+e");
    if (!file)
        return strerror(errno);
    const char *error = content_write(x, e, file, hex);
    /* Nobody lists the digest of a generated file, so it is known only now. */
    *ret_same = !error && !e->sha256 && is_written(path, hex);
    if (fclose(file) || (!error && !*ret_same && rename(partial, path)))
        error = strerror(errno);
    if (error || *ret_same)
        (void)unlink(partial);
    return error;
}

static void file_export(struct export_run *x, struct exported e)
{
    const char *path = arena_printf(&x->arena, "%s/%s", x->folder, e.path);
    bool same = is_written(path, e.sha256);
    const char *error = same ? NULL : file_write(x, &e, path, &same);

    if (error)
        migration_fail(&x->m, "%s: %s", path, error);
    else if (same)
        x->present++;
    else
        x->written++;
    arena_reset(&x->arena);
}

/* --- images: one OCI layout for each name --- */

static json_t *descriptor_of(const struct image *image, const char *digest, const char *tag)
{
    const json_t *manifest = json_object_get(image->manifests, digest);

    return json_pack("{s:s, s:s, s:I, s:o*}", "mediaType", json_get_text(manifest, "type"), "digest", digest,
                     "size", (json_int_t)json_string_length(json_object_get(manifest, "text")), "annotations",
                     tag ? json_pack("{s:s}", OCI_TAG_ANNOTATION, tag) : NULL);
}

static void image_export(struct export_run *x, const struct image *image)
{
    struct arena *a = image->arena;
    json_t *index = json_array(), *tagged = json_in(a, json_object()), *value;
    const char *key, *name = image->name;
    size_t i;

    json_array_foreach (image->errors, i, value)
        migration_fail(&x->m, "%s/%s", x->repo, json_string_value(value));
    json_object_foreach (image->blobs, key, value)
        file_export(x,
                    (struct exported){ .path = layout_blob_path(a, name, key),
                                       .url = arena_printf(a, "%s%s/blobs/%s", image->from->url, name, key),
                                       .sha256 = key + 7 });
    json_object_foreach (image->tags, key, value) {
        json_array_append_new(index, descriptor_of(image, json_string_value(value), key));
        json_object_set_new(tagged, json_string_value(value), json_true());
    }
    json_object_foreach (image->manifests, key, value) {
        file_export(x, (struct exported){ .path = layout_blob_path(a, name, key),
                                          .text = json_get_text(value, "text"),
                                          .sha256 = key + 7 });
        if (!json_object_get(tagged, key))
            json_array_append_new(index, descriptor_of(image, key, NULL));
    }
    file_export(x, (struct exported){ .path = arena_printf(a, "%s/index.json", name),
                                      .text = json_text(a, json_pack("{s:i, s:o}", "schemaVersion", 2,
                                                                     "manifests", index)) });
    file_export(x, (struct exported){ .path = arena_printf(a, "%s/oci-layout", name),
                                      .text = "{\"imageLayoutVersion\":\"1.0.0\"}" });
}

static void images_export(struct export_run *x, json_t *images)
{
    struct registry_end from = our_registry(x->m.cli, x->repo);
    json_t *manifests, *file;
    const char *name, *digest;
    struct arena a;

    arena_init(&a);
    json_object_foreach (images, name, manifests) {
        json_t *digests = json_in(&a, json_array());
        json_object_foreach (manifests, digest, file)
            json_array_append_new(digests, json_string(digest));
        struct image image = image_read(&from, &a, name, digests);
        image_export(x, &image);
        arena_release(&a);
    }
}

/* --- files --- */

static void stored_export(struct export_run *x, const json_t *item, const char *path)
{
    const char *query = percent_encode(&x->arena, json_get_text(item, "path"), false);
    const char *url = arena_printf(&x->arena, "%s/api/v1/repositories/%s/artifact/download?path=%s",
                                   x->m.cli->url, percent_encode(&x->arena, x->repo, false), query);

    file_export(x, (struct exported){ .path = path,
                                      .url = url,
                                      .sha256 = json_string_value(
                                          json_object_get(json_object_get(item, "checksums"), "sha256")),
                                      .time_ms = rfc3339_ms(json_get_text(item, "created")) });
}

static const char *index_text(struct export_run *x, struct arena *a, const char *path)
{
    struct answer r =
        ask(x->m.cli, a, (struct question){ .url = arena_printf(a, "%s%s", x->url, path), .ours = true });

    if (text_has_suffix(path, ".gz"))
        r = answer_unpacked(a, r);
    if (r.status != 200)
        migration_fail(&x->m, "%s/%s: %s", x->repo, path, answer_error(a, &r));
    return r.status == 200 ? r.body : "";
}

/* Writes the packages of a suite to dists/SUITE/COMPONENT/, from where an import puts them back. Adds their
 * stored paths to `done`. */
static void suite_export(struct export_run *x, struct arena *a, const char *suite,
                         const struct inventory *here, json_t *done)
{
    char *release = arena_strdup(a, index_text(x, a, arena_printf(a, "%s/Release", suite))), *line;
    json_t *seen = json_in(a, json_object());

    while ((line = strsep(&release, "\n"))) {
        const char *index = strrchr(line, ' ');
        if (!index || !text_has_suffix(++index, "/Packages.gz") || json_object_get(seen, index))
            continue;
        json_object_set_new(seen, index, json_true());
        for (const char *stanza = index_text(x, a, arena_printf(a, "%s/%s", suite, index)); stanza;
             stanza = stanza_next(stanza)) {
            const char *stored = stanza_field(a, stanza, "Filename");
            const char *path =
                arena_printf(a, "%s/%.*s/%s", suite, (int)strcspn(index, "/"), index, path_file_name(stored));
            if (!json_object_get(here->by_path, stored) || json_object_get(seen, path))
                continue;
            stored_export(x, json_object_get(here->by_path, stored), path);
            json_object_set_new(seen, path, json_true());
            json_object_set_new(done, stored, json_true());
        }
    }
}

static void files_export(struct export_run *x, struct arena *a, const char *type,
                         const struct inventory *here)
{
    json_t *done = json_in(a, json_object()), *item;
    const char *path;
    size_t i;

    json_array_foreach (here->folders, i, item) {
        path = json_string_value(item);
        if (strcmp(type, "deb") == 0 && strncmp(path, "dists/", 6) == 0 && !strchr(path + 6, '/'))
            suite_export(x, a, path, here, done);
    }
    json_object_foreach (here->by_path, path, item) {
        const char *package = strcmp(type, "npm") == 0 ? npm_package_of(a, path) : NULL;
        if (!json_object_get(done, path))
            stored_export(x, item, path);
        if (!package || json_object_get(done, package))
            continue;
        json_object_set_new(done, package, json_true()); /* its document has the tags and deprecations */
        file_export(
            x, (struct exported){ .path = arena_printf(a, "%s/meta.json", package),
                                  .url = arena_printf(a, "%s%s", x->url, percent_encode(a, package, true)) });
    }
}

int cli_export(struct cli *cli, int argc, char **argv)
{
    struct export_run x = { .m.cli = cli, .repo = argv[0], .folder = argv[1] };
    struct arena *a = &cli->arena;
    int code;
    const json_t *repo =
        json_in(a, cli_must(cli, "GET", cli_path(cli, "repositories", x.repo, ""), NULL, &code));

    if (code)
        return code;
    if (entry_kind(repo) != ENTRY_HOSTED || !*x.folder) {
        cli_say("expected a hosted repository and a folder; %s is of type %s", x.repo, entry_type(repo));
        return CLI_USAGE;
    }
    x.url = arena_printf(a, "%s/%s/", import_repo_url(cli), cli_escape(cli, x.repo));
    cli_folders_make(&cli->arena, arena_printf(a, "%s/", x.folder));
    arena_init(&x.arena);
    struct inventory here;
    if (!inventory_read(cli, a, x.repo, &here))
        x.m.failed++;
    else if (entry_is(repo, "docker"))
        images_export(&x, inventory_images(a, &here));
    else
        files_export(&x, a, entry_type(repo), &here);
    arena_release(&x.arena);
    if (cli->json)
        cli_print_json(json_in(a, json_pack("{s:I, s:I, s:I}", "written", (json_int_t)x.written, "present",
                                            (json_int_t)x.present, "failed", (json_int_t)x.m.failed)));
    else
        printf("%lld written, %lld present already, %lld failed\n", (long long)x.written,
               (long long)x.present, (long long)x.m.failed);
    (void)fflush(stdout);
    export_gaps_say(cli, x.repo, entry_type(repo));
    return x.m.failed ? CLI_FAILED : CLI_OK;
}
