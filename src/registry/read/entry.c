/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the warm entry of a path: the row, its entity tag, a prepared
 * response head and a descriptor. warm.c caches entries, get.c sends them. */
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/buf.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/internal.h"
#include "src/registry/proxy/unstored.h"

/* Prepares the head of a 200 response, without the headers that http_reply_prepared adds. */
void entry_prepare(struct warm_entry *e)
{
    const struct digest_values *d = &e->row.digests;
    char hex[65], date[32];
    struct buf b;

    buf_init(&b, KIB(4));
    hex_encode(d->sha256, 32, hex);
    (void)buf_printf(&b,
                     "HTTP/1.1 200 OK\r\nContent-Type: %s\r\nETag: %s\r\nLast-Modified: %s\r\n"
                     "Accept-Ranges: bytes\r\n"
                     "X-Checksum-Sha256: %s\r\n",
                     e->content_type, e->etag, clock_http_date(e->modified_ms, date), hex);
    if (d->kinds & DIGEST_SHA1) {
        hex_encode(d->sha1, 20, hex);
        (void)buf_printf(&b, "X-Checksum-Sha1: %s\r\n", hex);
    }
    if (d->kinds & DIGEST_MD5) {
        hex_encode(d->md5, 16, hex);
        (void)buf_printf(&b, "X-Checksum-Md5: %s\r\n", hex);
    }
    if (!buf_err(&b)) {
        e->head = arena_memdup(&e->arena, b.data, b.length);
        e->head_size = b.length;
    }
    buf_free(&b);
}

const char *content_type_of_name(const char *path)
{
    static const char *const types[][2] = {
        { ".txt", "text/plain; charset=utf-8" },
        { ".md", "text/markdown; charset=utf-8" },
        { ".html", "text/html; charset=utf-8" },
        { ".htm", "text/html; charset=utf-8" },
        { ".json", "application/json" },
        { ".xml", "application/xml" },
        { ".pom", "application/xml" },
        { ".yaml", "application/yaml" },
        { ".yml", "application/yaml" },
        { ".css", "text/css" },
        { ".js", "text/javascript" },
        { ".csv", "text/csv" },
        { ".pdf", "application/pdf" },
        { ".png", "image/png" },
        { ".jpg", "image/jpeg" },
        { ".jpeg", "image/jpeg" },
        { ".gif", "image/gif" },
        { ".svg", "image/svg+xml" },
        { ".zip", "application/zip" },
        { ".jar", "application/java-archive" },
        { ".tar", "application/x-tar" },
        { ".gz", "application/gzip" },
        { ".tgz", "application/gzip" },
        { ".bz2", "application/x-bzip2" },
        { ".xz", "application/x-xz" },
        { ".zst", "application/zstd" },
    };
    const char *slash = strrchr(path, '/'), *dot = strrchr(slash ? slash : path, '.');

    for (size_t i = 0; dot && i < sizeof types / sizeof *types; i++)
        if (strcasecmp(dot, types[i][0]) == 0)
            return types[i][1];
    return "application/octet-stream";
}

/* Checks a stored value for the prepared head, which http_set_header does not check. */
static bool header_safe(const char *value)
{
    size_t n = strlen(value);

    for (size_t i = 0; i < n; i++)
        if ((unsigned char)value[i] < 0x20 || value[i] == 0x7f)
            return false;
    return n > 0 && n <= 120;
}

static enum err entry_load(struct registry *r, struct warm_entry *e)
{
    struct artifact_row *row = &e->row;
    char hex[65];

    if (served_row_get(r->worker->reader, &e->arena, e->repo_id, e->path, row, &e->fd))
        return ERR_NOT_FOUND;
    e->unstored = e->fd >= 0;
    hex_encode(row->digests.sha256, 32, hex);
    e->etag = arena_printf(&e->arena, "\"%s\"", hex);
    e->modified_ms = row->modified_ms;
    e->content_type = row->content_type && header_safe(row->content_type) ? row->content_type
                                                                          : content_type_of_name(e->path);
    return OK;
}

enum err entry_get(struct registry *r, int64_t repo_id, const char *path, struct warm_entry **ret)
{
    struct warm_entry *e = warm_find(r->warm, repo_id, path);
    enum err err;

    if (!e) {
        e = warm_entry_new(repo_id, path);
        if ((err = entry_load(r, e))) {
            warm_release(e);
            return err;
        }
        if (!e->unstored)
            warm_add(r->warm, e);
    }
    *ret = e;
    return OK;
}

/* The stamp often changes because of other paths in its bucket. Copy a text only if it differs, or the
 * arena would grow each time. */
static void text_set(struct arena *a, const char **text, const char *value)
{
    if (!value || !*text || strcmp(value, *text) != 0)
        *text = value ? arena_strdup(a, value) : NULL;
}

void entry_upstream(struct registry *r, struct warm_entry *e)
{
    uint64_t stamp = gen_get(GEN_UPSTREAM, e->hash) + 1; /* before the row is read; 0 means never */
    struct upstream_row row;
    struct arena a;

    if (e->upstream_stamp == stamp)
        return;
    arena_init(&a);
    if (!unstored_origin(&a, e->repo_id, e->path, &row) &&
        upstream_row_get(r->worker->reader, &a, e->repo_id, e->path, &row))
        row = (struct upstream_row){ 0 };
    e->released_ms = row.released_ms;
    e->checked_ms = row.checked_ms;
    if (row.last_modified && !e->row.hidden)
        (void)clock_parse_http_date(row.last_modified, &e->modified_ms);
    text_set(&e->arena, &e->url, row.url);
    text_set(&e->arena, &e->remote, row.remote);
    e->upstream_stamp = stamp;
    arena_release(&a);
}

/* A reply from memory saves a system call. The limit on descriptors also limits this memory. */
static void entry_keep_bytes(struct warm_entry *e)
{
    size_t size = (size_t)e->row.size;
    char *bytes = size <= KIB(4) ? arena_alloc(&e->arena, size) : NULL;

    if (bytes && pread(e->fd, bytes, size, 0) == (ssize_t)size)
        e->bytes = bytes;
}

void entry_open(struct registry *r, struct warm_entry *e)
{
    struct store *s;
    struct stat st;
    int fd;

    if (e->fd >= 0 || e->row.size == 0 || store_ref(r, e->row.store, &s, NULL))
        return;
    fd = blob_open_now(s->blobs, e->row.key);
    store_unref(r, s);
    if (fd < 0)
        return;
    if (fstat(fd, &st) != 0 || st.st_size != e->row.size) {
        close(fd); /* damaged: blob_get_open will report it */
        return;
    }
    e->file_modified = st.st_mtim;
    warm_set_fd(r->warm, e, fd);
    entry_keep_bytes(e);
}
