/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads images for a scanner, so that the tool needs neither credentials nor our certificates. */
#include <errno.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/image.h"
#include "src/cli/migrate/images.h"
#include "src/cli/scan/scan.h"

enum { INDEX_DEPTH_MAX = 4 };

struct pull {
    struct cli *cli;
    struct arena *arena;
    const char *repository, *image;
};

struct pulled_manifest {
    struct answer answer;
    struct oci_parts parts;
    char digest[72];
};

static struct answer pull_ask(const struct pull *p, const char *kind, const char *reference, FILE *to)
{
    const char *path = arena_printf(p->arena, "%s/%s/%s/%s", p->repository, p->image, kind, reference);
    const char *url =
        arena_printf(p->arena, "%s/v2/%s", import_repo_url(p->cli), percent_encode(p->arena, path, true));

    return ask(p->cli, p->arena,
               (struct question){ .url = url, .header = SCAN_PURPOSE_HEADER, .ours = true, .to = to });
}

/* A digest becomes the name of a file. */
static enum err digest_check(const char *digest, struct why *why)
{
    if (!image_digest_valid(digest))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a SHA-256 digest", digest);
    return OK;
}

static enum err manifest_pull(const struct pull *p, const char *reference, struct pulled_manifest *ret,
                              struct why *why)
{
    bool is_digest = strchr(reference, ':') != NULL;
    unsigned char raw[32];

    *ret = (struct pulled_manifest){ .digest = "sha256:" };
    if (is_digest && digest_check(reference, why) != OK)
        return ERR_BAD_REQUEST;
    ret->answer = pull_ask(p, "manifests", reference, NULL);
    const json_t *json = answer_json(p->arena, &ret->answer);
    if (!json)
        return fail(why, ERR_UPSTREAM, "cannot read the manifest at %s: %s", import_repo_url(p->cli),
                    answer_error(p->arena, &ret->answer));
    ret->parts = oci_parts_of(json);
    sha256(ret->answer.body, ret->answer.size, raw);
    hex_encode(raw, sizeof raw, ret->digest + strlen("sha256:"));
    if (is_digest && strcmp(reference, ret->digest) != 0)
        return fail(why, ERR_UPSTREAM, "the downloaded manifest does not match its digest");
    return OK;
}

/* --- the platforms of a named image --- */

/* NOLINTNEXTLINE(misc-no-recursion): INDEX_DEPTH_MAX limits the depth */
static enum err platforms_add(const struct pull *p, const char *reference, const char *platform,
                              unsigned depth, json_t *targets, struct why *why)
{
    struct pulled_manifest manifest;

    if (depth > INDEX_DEPTH_MAX)
        return fail(why, ERR_BAD_REQUEST, "the image indexes are nested too deeply");
    enum err e = manifest_pull(p, reference, &manifest, why);
    if (e != OK)
        return e;
    struct oci_list members = manifest.parts.members;
    if (!members.json)
        json_array_append_new(targets,
                              json_pack("{s:s, s:s, s:s, s:s?}", "repository", p->repository, "image",
                                        p->image, "digest", manifest.digest, "platform", platform));
    for (size_t i = 0; e == OK && i < members.count; i++) {
        struct oci_descriptor member = oci_list_at(members, i);
        const char *name = oci_platform_name(p->arena, member.platform);
        if (oci_member_is_platform(&member))
            e = platforms_add(p, member.digest, name, depth + 1, targets, why);
    }
    return e;
}

enum err scan_targets_resolve(struct cli *cli, const char *name, json_t *targets, struct why *why)
{
    struct pull p = { .cli = cli, .arena = &cli->arena };
    char *digest = arena_strdup(p.arena, name), *tag = strsep(&digest, "@");

    p.repository = strsep(&tag, "/");
    p.image = strsep(&tag, ":");
    if (!name_valid(p.repository) || !p.image || !*p.image)
        return fail(why, ERR_BAD_REQUEST, "specify the image as REPOSITORY/IMAGE:TAG, without a host");
    const char *reference = digest ? digest : tag;
    enum err e = platforms_add(&p, reference ? reference : "latest", NULL, 0, targets, why);
    if (e == OK && json_array_size(targets) == 0)
        return fail(why, ERR_NOT_FOUND, "the image index lists no platforms");
    return e;
}

/* --- the layout --- */

static enum err write_fail(struct why *why)
{
    return fail(why, ERR_IO, "cannot write the image: %s; set TMPDIR to use another folder", strerror(errno));
}

static enum err text_write(const char *path, const char *text, struct why *why)
{
    FILE *file = fopen(path, "we");

    if (!file)
        return write_fail(why);
    bool is_written = fputs(text, file) >= 0;
    return fclose(file) == 0 && is_written ? OK : write_fail(why);
}

static enum err blob_pull(const struct pull *p, const char *digest, const char *layout, struct why *why)
{
    enum err e = digest_check(digest, why);
    char hex[65];

    if (e != OK)
        return e;
    FILE *file = fopen(layout_blob_path(p->arena, layout, digest), "w+e");
    if (!file)
        return write_fail(why);
    struct answer answer = pull_ask(p, "blobs", digest, file);
    if (answer.status != 200)
        e = fail(why, ERR_UPSTREAM, "cannot read the blob %.19s: %s", digest,
                 answer_error(p->arena, &answer));
    else if (fflush(file) != 0 || fseek(file, 0, SEEK_SET) != 0 || !file_sha256_read(file, hex))
        e = fail(why, ERR_IO, "cannot write the image; is the disk full? Set TMPDIR to use another folder");
    else if (strcmp(hex, digest + strlen("sha256:")) != 0)
        e = fail(why, ERR_UPSTREAM, "the downloaded blob %.19s does not match its digest", digest);
    (void)fclose(file);
    return e;
}

static enum err manifest_write(const struct pull *p, const struct pulled_manifest *m, const char *layout,
                               struct why *why)
{
    struct arena *a = p->arena;
    const char *path = layout_blob_path(a, layout, m->digest);
    const char *index =
        json_text(a, json_pack("{s:i, s:[{s:s?, s:s, s:I}]}", "schemaVersion", 2, "manifests", "mediaType",
                               m->answer.type, "digest", m->digest, "size", (json_int_t)m->answer.size));

    cli_folders_make(&p->cli->arena, path);
    enum err e = text_write(path, m->answer.body, why);
    if (e == OK)
        e = text_write(arena_printf(a, "%s/index.json", layout), index, why);
    if (e == OK)
        e = text_write(arena_printf(a, "%s/oci-layout", layout), "{\"imageLayoutVersion\":\"1.0.0\"}", why);
    return e;
}

enum err scan_pull(struct cli *cli, struct arena *a, const json_t *target, const char *layout,
                   struct why *why)
{
    const struct pull p = { cli, a, json_get_text(target, "repository"), json_get_text(target, "image") };
    struct pulled_manifest manifest;
    enum err e = manifest_pull(&p, json_get_text(target, "digest"), &manifest, why);

    if (e != OK)
        return e;
    struct oci_list layers = manifest.parts.layers;
    if (!manifest.parts.config.json)
        return fail(why, ERR_BAD_REQUEST, "not a container image: the manifest has no image configuration");
    e = manifest_write(&p, &manifest, layout, why);
    if (e == OK)
        e = blob_pull(&p, manifest.parts.config.digest, layout, why);
    for (size_t i = 0; e == OK && i < layers.count; i++)
        e = blob_pull(&p, oci_list_at(layers, i).digest, layout, why);
    return e;
}
