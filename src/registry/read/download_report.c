/* SPDX-License-Identifier: Apache-2.0 */
/* Packs a node's downloads into the arguments of download.record (download_report.h).
 *
 * The first download of a file is reported *in words*, with the texts of its downloader and its file. The
 * leader replies with the id of its version (download_report_learn). After that, a download of the file takes
 * a byte or two in its downloader's *set* of versions, and costs the leader no lookup. */
#include "src/registry/read/download_report.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"

enum { REPORT_DOWNLOADS_MAX = 8192 }; /* keeps the loop busy for a few milliseconds */
enum { DOWNLOADER_FIELDS = DOWNLOAD_PATH, FILE_FIELDS = DOWNLOAD_REPO_ID - DOWNLOAD_PATH };
#define KNOWN_FILES_BYTES MIB(8)

struct known_file {
    int64_t version_id; /* 0 if the file belongs to no version */
    int64_t learned_ms; /* by the wall clock, which also runs while the machine is suspended */
};

static bool file_is_known(const struct download_report *r, const struct known_file *file)
{
    return file && llabs(r->wall_ms - file->learned_ms) < DOWNLOAD_ID_VALID_MS;
}

static void cache_shrink(struct cache *c, size_t bytes)
{
    while (c->oldest && c->bytes >= bytes)
        cache_remove(c, c->oldest);
}

static struct cache_key key_of_texts(int64_t number, const char *texts, int count)
{
    size_t size = 0;

    for (int i = 0; i < count; i++)
        size += strlen(texts + size) + 1;
    return cache_key_of(number, texts, size);
}

static json_t *array_of_texts(const char *texts, int count)
{
    json_t *array = json_array();

    for (int i = 0; i < count; i++, texts += strlen(texts) + 1)
        json_array_append_new(array, json_text_foreign(texts, strlen(texts)));
    return array;
}

void download_report_open(struct download_report *r)
{
    cache_open(&r->known_files, CACHE_UNLIMITED, NULL);
    cache_open(&r->sets, CACHE_UNLIMITED, NULL);
    arena_init(&r->arena);
}

void download_report_close(struct download_report *r)
{
    cache_close(&r->known_files);
    cache_close(&r->sets);
    arena_release(&r->arena);
}

void download_report_begin(struct download_report *r)
{
    cache_shrink(&r->sets, 0);
    arena_release(&r->arena);
    r->downloads = json_in(&r->arena, json_array());
    r->wall_ms = clock_wall_ms();
    r->count = 0;
    while (r->known_files.oldest && !file_is_known(r, cache_value(r->known_files.oldest)))
        cache_remove(&r->known_files, r->known_files.oldest);
}

bool download_report_is_full(const struct download_report *r)
{
    return r->count == REPORT_DOWNLOADS_MAX ||
           r->sets.count + json_array_size(r->downloads) == DOWNLOAD_BATCH;
}

static void add_in_words(struct download_report *r, struct cache_key file, const char *texts,
                         struct version_use use)
{
    const int64_t numbers[] = { file.number, use.first_ms, use.last_ms, use.count };
    json_t *download = array_of_texts(texts, DOWNLOADER_FIELDS + FILE_FIELDS);

    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        json_array_append_new(download, json_integer(numbers[i]));
    file.data = arena_memdup(&r->arena, file.data, file.size);
    r->files[json_array_size(r->downloads)] = file;
    json_array_append_new(r->downloads, download);
}

static void add_to_set(struct download_report *r, struct cache_key downloader, struct version_use use)
{
    struct version_set *set = cache_value(cache_peek(&r->sets, downloader));

    if (!set) {
        set = cache_value_add(&r->sets, downloader, sizeof *set);
        set->arena = &r->arena;
    }
    version_set_add(set, use);
}

void download_report_add(struct download_report *r, int64_t repo_id, const char *texts,
                         struct version_use use)
{
    struct cache_key downloader = key_of_texts(0, texts, DOWNLOADER_FIELDS);
    struct cache_key file = key_of_texts(repo_id, texts + downloader.size, FILE_FIELDS);
    const struct known_file *known = cache_value(cache_find(&r->known_files, file));

    r->count++;
    if (!file_is_known(r, known)) {
        add_in_words(r, file, texts, use);
    } else if (known->version_id) {
        use.version_id = known->version_id;
        add_to_set(r, downloader, use);
    }
}

void download_report_write(struct download_report *r, json_t *args)
{
    json_object_set(args, "downloads", r->downloads);
    if (!r->sets.count)
        return;
    json_t *sets = json_array();
    for (struct cache_entry *entry = r->sets.oldest; entry; entry = entry->newer) {
        struct packed_versions packed = version_set_pack(cache_value(entry), SLOT_SECOND);
        json_array_append_new(
            sets, json_pack("{s:o, s:I, s:I, s:s}", "by", array_of_texts(entry->key.data, DOWNLOADER_FIELDS),
                            "first", (json_int_t)packed.first_ms, "last", (json_int_t)packed.last_ms,
                            "versions", base64_encode(&r->arena, packed.data, packed.size)));
    }
    json_object_set_new(args, "sets", sets);
}

void download_report_learn(struct download_report *r, const json_t *result)
{
    const json_t *ids = json_object_get(result, "ids");

    for (size_t i = 0; ids && i < json_array_size(r->downloads); i++) {
        struct known_file *file = cache_value_add(&r->known_files, r->files[i], sizeof *file);
        file->version_id = json_integer_value(json_array_get(ids, i));
        file->learned_ms = r->wall_ms;
    }
    cache_shrink(&r->known_files, ids ? KNOWN_FILES_BYTES : 0);
}
