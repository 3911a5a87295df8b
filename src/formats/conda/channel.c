/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/channel.c: what a hosted channel stores about its packages, for each subdir: the records
 * of all packages (for repodata.json), and a shard for each package (CEP 16), so that clients need not read
 * the records of all. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

#define SHARD_MOST MIB(64)

/* The third segment of NAME/VERSION/SUBDIR/FILE. */
static const char *subdir_of(struct arena *a, const struct release *r)
{
    const char *at = strchr(strchr(r->files[0].path, '/') + 1, '/') + 1;

    return arena_strndup(a, at, strcspn(at, "/"));
}

static void conda_place(const struct release *r, const char *package, const json_t *config,
                        struct suite_places *ret)
{
    struct arena a;

    (void)package, (void)config;
    arena_init(&a);
    suite_place(ret, subdir_of(&a, r), CONDA_RECORDS, r->entry);
    arena_release(&a);
}

/* Appends one map of a shard. `numbers`: of its releases in `all`. */
static void records_write(struct buf *ret, const struct releases *all, const json_t *numbers)
{
    size_t head = msgpack_map_begin(ret), i;
    uint32_t count = 0;
    json_t *number;

    json_array_foreach ((json_t *)numbers, i, number) {
        const char *text = all->list[json_integer_value(number)].entry;
        const char *entry =
            arena_printf(all->arena, "{%.*s}", (int)strlen(text) - 2, text); /* without ",\n" */
        struct span_walk one;
        struct span file, record;
        if (span_read_object(entry, strlen(entry), &one) && span_next(&one, &file, &record)) {
            msgpack_json_key(ret, file);
            msgpack_json(ret, record, conda_digest_keys);
            count++;
        }
    }
    msgpack_count_set(ret, head, count);
}

/* `maps`: the numbers of the releases for each map of the shard. */
static void shard_write(struct suite_places *ret, const char *subdir, const struct releases *all,
                        json_t *maps)
{
    struct buf plain, packed;
    const char *name;
    json_t *numbers;

    buf_init(&plain, SHARD_MOST);
    buf_init(&packed, SHARD_MOST);
    msgpack_map(&plain, (uint32_t)json_object_size(maps) + 1);
    json_object_foreach (maps, name, numbers) {
        msgpack_text(&plain, name);
        records_write(&plain, all, numbers);
    }
    msgpack_text(&plain, "removed");
    msgpack_array(&plain, 0);
    if (!buf_err(&plain) && !archive_zstd(plain.data, plain.length, &packed))
        suite_file(ret, subdir, CONDA_SHARD_TYPE, packed.data, packed.length);
    buf_free(&packed);
    buf_free(&plain);
}

static void conda_gather(const struct releases *all, struct suite_places *ret)
{
    json_t *subdirs = json_object(), *maps;
    const char *subdir;

    for (unsigned i = 0; i < all->count; i++) {
        const char *map = strstr(all->list[i].files[0].path, ".tar.bz2") ? "packages" : "packages.conda";
        subdir = subdir_of(all->arena, &all->list[i]);
        if (!(maps = json_object_get(subdirs, subdir)))
            json_object_set_new(subdirs, subdir,
                                maps = json_pack("{s:[], s:[]}", "packages", "packages.conda"));
        json_array_append_new(json_object_get(maps, map), json_integer(i));
    }
    json_object_foreach (subdirs, subdir, maps)
        shard_write(ret, subdir, all, maps);
    json_decref(subdirs);
}

/* Clients do not know these paths. */
static const char *conda_path(struct arena *a, const char *subdir, const char *index, const char *sha256)
{
    return arena_printf(a, ".index/%s/%s/%s", subdir, index, sha256 ? sha256 : "current");
}

const char *conda_shard_path(struct arena *a, const char *subdir, const char *sha256)
{
    return arena_printf(a, "%s/shards/%s" CONDA_SHARD_SUFFIX, subdir, sha256);
}

const struct suite_kind conda_suite = {
    .place = conda_place,
    .path = conda_path,
    .gather = conda_gather,
    .file_index = CONDA_SHARDS,
    .file = conda_shard_path,
};
