/* SPDX-License-Identifier: Apache-2.0 */
/* The headers of a stored file. A plain download gets them in one piece, which is cheap enough to write for
 * each request, so warm entries stay small. */
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/registry/internal.h"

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

const char *entry_content_type(const struct warm_entry *e)
{
    const char *stored = e->row.content_type;

    return stored && header_safe(stored) ? stored : content_type_of_name(e->path);
}

static char *hex_put(char *at, const char *before, const unsigned char *digest, size_t size)
{
    at = stpcpy(at, before);
    hex_encode(digest, size, at);
    return at + 2 * size;
}

void entry_etag(const struct warm_entry *e, char ret[ENTRY_ETAG_BYTES])
{
    memcpy(hex_put(ret, "\"", e->row.digests.sha256, sizeof e->row.digests.sha256), "\"", 2);
}

size_t entry_head(const struct warm_entry *e, char ret[ENTRY_HEAD_BYTES])
{
    const struct digest_values *d = &e->row.digests;
    char date[32];
    char *at = stpcpy(ret, "HTTP/1.1 200 OK\r\nContent-Type: ");

    at = stpcpy(at, entry_content_type(e));
    at = hex_put(at, "\r\nETag: \"", d->sha256, sizeof d->sha256);
    at = stpcpy(at, "\"\r\nLast-Modified: ");
    at = stpcpy(at, clock_http_date(http_modified(e->modified_ms), date));
    at = hex_put(at, "\r\nAccept-Ranges: bytes\r\nX-Checksum-Sha256: ", d->sha256, sizeof d->sha256);
    if (d->kinds & DIGEST_SHA1)
        at = hex_put(at, "\r\nX-Checksum-Sha1: ", d->sha1, sizeof d->sha1);
    if (d->kinds & DIGEST_MD5)
        at = hex_put(at, "\r\nX-Checksum-Md5: ", d->md5, sizeof d->md5);
    return (size_t)(stpcpy(at, "\r\n") - ret);
}
