/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of rows: repository and path → the rows of a file, or that there is no such file. An entry
 * is valid while its generations stay the same (gen.h), and lives until its last user releases it.
 * entry_get looks in three places:
 *
 *   1. the worker's own *entries*, which it has just used
 *   2. the *records* that all workers share. on_dropped packs an entry into one (warm_record.c). A record
 *      that has only a stamp says that there is no such file.
 *   3. the replica (entry_load)
 *
 * A file is open while it is being sent. One that is soon opened again stays open, in a *ring*. A timer
 * closes those of stale entries (warm_sweep), because a deleted file takes disk space while it is open. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/shared_cache.h"
#include "pantera/meta/artifacts/document_tail.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/internal.h"
#include "src/registry/proxy/unstored.h"
#include "src/registry/read/warm_record.h"

enum {
    DESCRIPTORS_MAX = 1024,
    OPEN_MS_MAX = 60 * 1000, /* Then the store decides again whether the file needs to be verified. */
};

struct warm {
    const uv_loop_t *loop;
    struct cache files;
    struct arena scratch;
    unsigned opens; /* counts the opened files; an entry's open_number is the count at its last opening */
    unsigned ring_size, ring_next;
    struct warm_entry *ring[]; /* each with a reference; or NULL */
};

static void entry_close(struct warm_entry *e)
{
    if (e->fd >= 0)
        close(e->fd);
    free(e->bytes);
    e->fd = -1;
    e->bytes = NULL;
}

void warm_release(struct warm_entry *e)
{
    check(e->refs > 0);
    unsigned of_cache = e->cached.bytes ? 1 : 0;
    if (--e->refs == of_cache) /* No user is left, and the ring does not have it. */
        entry_close(e);
    if (e->refs == 0)
        free(e);
}

/* Grows whenever something is learned about the file, which makes its record outdated. Never 0. */
static uint64_t entry_progress(const struct warm_entry *e)
{
    return 1 + e->allowed_stamp + e->ripe_stamp + e->confirmed_ms + (uint64_t)e->downloaded +
           (uint64_t)e->fresh_until_ms + e->inspected + e->descriptor;
}

static void on_dropped(struct cache_entry *cached)
{
    struct warm_entry *e = container_of(cached, struct warm_entry, cached);
    char record[RECORD_MAX];
    size_t size = e->recorded != entry_progress(e) && entry_is_current(e) ? record_write(e, record) : 0;

    if (size)
        shared_cache_put(CACHE_FILES, cached->key, record, size);
    warm_release(e);
}

/* All generations only grow, so each change gives a new sum. */
static uint64_t path_stamp(uint64_t hash)
{
    return gen_get(GEN_ARTIFACT, hash) + gen_get(GEN_UPSTREAM, hash) + gen_get(GEN_REPO, 0) +
           gen_get(GEN_BLOB, 0);
}

bool entry_is_current(const struct warm_entry *e)
{
    return e->stamp == path_stamp(e->hash);
}

/* --- descriptors --- */

/* A descriptor of a deleted or changed file must not hide that the object or its cached copy is lost. */
static bool is_intact(const struct warm *w, const struct warm_entry *e)
{
    struct stat st;

    return uv_now(w->loop) - e->opened_ms < OPEN_MS_MAX && fstat(e->fd, &st) == 0 && st.st_nlink > 0 &&
           st.st_size == e->row.size && memcmp(&st.st_ctim, &e->file_changed, sizeof st.st_ctim) == 0;
}

static void ring_clear(struct warm *w, unsigned place)
{
    struct warm_entry *e = w->ring[place];

    if (!e)
        return;
    w->ring[place] = NULL;
    warm_release(e);
}

/* A reply from memory saves a system call. The size of the ring also limits this memory. */
static void bytes_keep(struct warm_entry *e)
{
    size_t size = (size_t)e->row.size;
    char *bytes = size <= KIB(4) ? malloc(size) : NULL;

    if (bytes && pread(e->fd, bytes, size, 0) == (ssize_t)size)
        e->bytes = bytes;
    else
        free(bytes);
}

void entry_open(struct registry *r, struct warm_entry *e)
{
    struct warm *w = r->warm;
    struct store *s;

    if (e->fd >= 0 || e->row.size == 0 || store_ref(r, e->row.store, &s, NULL) != OK)
        return;
    e->fd = blob_open_now(s->blobs, e->row.key, e->row.size, e->row.digests.sha256, &e->file_changed);
    store_unref(r, s);
    if (e->fd < 0) /* blob_get_by_digest fetches or verifies the object, or reports the damage */
        return;
    e->opened_ms = uv_now(w->loop);
    bool is_popular = e->open_number && w->opens - e->open_number < w->ring_size;
    e->open_number = ++w->opens;
    if (!is_popular)
        return;
    bytes_keep(e);
    ring_clear(w, w->ring_next);
    w->ring[w->ring_next] = e;
    w->ring_next = (w->ring_next + 1) % w->ring_size;
    e->refs++;
}

/* --- entries --- */

/* Copies the entry and its texts into one allocation, of *ret_size bytes. */
static struct warm_entry *entry_pack(struct warm_entry *loaded, size_t *ret_size)
{
    struct artifact_row *row = &loaded->row;
    const char **const texts[] = { &loaded->path, &loaded->url,  &loaded->remote, &row->content_type,
                                   &row->owner,   &row->name,    &row->version,   &row->store,
                                   &row->key,     &loaded->link, &loaded->accept };
    const size_t count = sizeof texts / sizeof *texts;

    *ret_size = sizeof *loaded;
    for (size_t i = 0; i < count; i++)
        *ret_size += *texts[i] ? strlen(*texts[i]) + 1 : 0;
    struct warm_entry *e = malloc(*ret_size);
    check(e != NULL);
    char *next = (char *)(e + 1);
    for (size_t i = 0; i < count; i++) {
        const char *text = *texts[i];
        if (text) {
            *texts[i] = next;
            next = stpcpy(next, text) + 1;
        }
    }
    *e = *loaded;
    e->cached.key.data = e->path;
    return e;
}

/* Fills what the rows say. The texts are the arena's. */
static enum err entry_load(struct meta_reader *reader, struct arena *a, struct warm_entry *e)
{
    struct upstream_row origin = { 0 };

    sql_snapshot_begin(reader);
    bool exists = served_row_get(reader, a, e->repo_id, e->path, &e->row, &e->fd) == OK;
    e->has_tail = exists && e->row.hidden && document_revision(reader, e->repo_id, e->path, e->revision);
    sql_snapshot_end(reader);
    if (!exists)
        return ERR_NOT_FOUND;
    e->unstored = e->fd >= 0;
    if (!unstored_origin(a, e->repo_id, e->path, &origin))
        (void)upstream_row_get(reader, a, e->repo_id, e->path, &origin);
    e->url = origin.url;
    e->remote = origin.remote;
    e->link = origin.link;
    e->accept = origin.accept;
    e->released_ms = origin.released_ms;
    e->checked_ms = origin.checked_ms;
    bool is_index = e->row.hidden && !origin.seen_ms; /* A download site has hidden copies too. */
    if (!origin.last_modified || is_index || !clock_parse_http_date(origin.last_modified, &e->modified_ms))
        e->modified_ms = e->row.modified_ms;
    return OK;
}

/* One check of the descriptor is enough for all lookups of one read. */
static struct warm_entry *entry_find(struct registry *r, struct cache_key key)
{
    struct cache_entry *cached = cache_find(&r->warm->files, key);

    if (!cached)
        return NULL;
    struct warm_entry *e = container_of(cached, struct warm_entry, cached);
    bool is_checked = e->fd < 0 || (r->read_depth && e->read_number == r->read_number);
    if (!entry_is_current(e) || !(is_checked || is_intact(r->warm, e))) {
        cache_remove(&r->warm->files, cached);
        return NULL;
    }
    e->read_number = r->read_number;
    e->refs++;
    return e;
}

enum err entry_get(struct registry *r, int64_t repo_id, const char *path, struct warm_entry **ret)
{
    struct warm *w = r->warm;
    struct cache_key key = cache_key_of_text(repo_id, path);

    if ((*ret = entry_find(r, key)))
        return OK;
    /* The stamp first, then the rows: a change in between makes the entry stale, never wrong. */
    uint64_t hash = gen_artifact_hash(repo_id, path), stamp = path_stamp(hash);
    struct warm_entry loaded = {
        .cached.key = key, .refs = 1, .repo_id = repo_id, .path = path, .hash = hash, .stamp = stamp, .fd = -1
    };
    char record[RECORD_MAX];
    size_t size = shared_cache_get(CACHE_FILES, key, record, sizeof record);
    bool is_recorded = size && memcmp(record, &stamp, sizeof stamp) == 0;

    if (is_recorded && size == sizeof stamp)
        return ERR_NOT_FOUND;
    arena_reset(&w->scratch);
    if (is_recorded) {
        record_read(record, &w->scratch, &loaded);
        loaded.recorded = entry_progress(&loaded);
    } else if (entry_load(r->worker->reader, &w->scratch, &loaded) != OK) {
        shared_cache_put(CACHE_FILES, key, &stamp, sizeof stamp);
        return ERR_NOT_FOUND;
    }
    *ret = entry_pack(&loaded, &size);
    if (!loaded.unstored) {
        (*ret)->refs++;
        cache_add(&w->files, &(*ret)->cached, size);
    }
    return OK;
}

/* --- the cache --- */

struct warm *warm_new(const uv_loop_t *loop, unsigned descriptors)
{
    unsigned ring_size = (unsigned)cache_limit(DESCRIPTORS_MAX);

    if (descriptors && descriptors < ring_size)
        ring_size = descriptors;
    struct warm *w = calloc(1, sizeof *w + ring_size * sizeof(struct warm_entry *));
    check(w != NULL);
    w->loop = loop;
    w->ring_size = ring_size;
    arena_init(&w->scratch);
    cache_open(&w->files, CACHE_HOT_FILES, on_dropped);
    return w;
}

void warm_sweep(struct warm *w)
{
    unstored_sweep();
    for (unsigned i = 0; i < w->ring_size; i++)
        if (w->ring[i] && !(entry_is_current(w->ring[i]) && is_intact(w, w->ring[i])))
            ring_clear(w, i);
}

void warm_free(struct warm *w)
{
    for (unsigned i = 0; i < w->ring_size; i++)
        ring_clear(w, i);
    cache_close(&w->files);
    arena_release(&w->scratch);
    free(w);
}
