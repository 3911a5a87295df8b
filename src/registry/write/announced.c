/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the digests that a client announces in headers, and compares
 * them with those of the received bytes. */
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "src/registry/internal.h"

static enum err expect_hex(const struct http_request *req, const char *header, unsigned kind, void *ret,
                           size_t size, unsigned *kinds, struct why *why)
{
    const char *text = http_header(req, header);

    if (!text)
        return OK;
    if (strlen(text) != 2 * size || !hex_decode(text, 2 * size, ret))
        return fail(why, ERR_BAD_REQUEST, "%s must be %zu hexadecimal digits", header, 2 * size);
    *kinds |= kind;
    return OK;
}

/* Artifactory's clients send X-Checksum. Its length tells the algorithm. */
static enum err expect_any(const struct http_request *req, struct digest_values *d, struct why *why)
{
    const char *text = http_header(req, "x-checksum");
    size_t length = text ? strlen(text) : 0;
    struct digest_values one = { .kinds = length == 32   ? DIGEST_MD5
                                          : length == 40 ? DIGEST_SHA1
                                          : length == 64 ? DIGEST_SHA256
                                                         : 0 };

    if (!text)
        return OK;
    if (!one.kinds || !hex_decode(text, length,
                                  length == 32   ? one.md5
                                  : length == 40 ? one.sha1
                                                 : one.sha256))
        return fail(why, ERR_BAD_REQUEST,
                    "x-checksum must be an MD5, SHA-1 or SHA-256 digest in hexadecimal");
    return announced_add(d, &one, why);
}

/* With X-Checksum-Deploy a client sends no bytes and asks the server to use a file that it already has. After
 * a 404 the client uploads the file. */
static enum err refuse_deploy(const struct http_request *req, struct why *why)
{
    const char *deploy = http_header(req, "x-checksum-deploy");

    if (!deploy || strcasecmp(deploy, "true") != 0 || req->content_length > 0)
        return OK;
    return fail(why, ERR_NOT_FOUND,
                "uploading by checksum is not supported; send the file without X-Checksum-Deploy");
}

static enum err expect_base64(struct arena *a, const char *text, size_t length, const char *header,
                              unsigned kind, void *ret, size_t size, unsigned *kinds, struct why *why)
{
    size_t n;
    const void *raw = base64_decode(a, text, length, &n);

    if (!raw || n != size)
        return fail(why, ERR_BAD_REQUEST, "%s must be %zu bytes encoded as base64", header, size);
    if (*kinds & kind && memcmp(ret, raw, size) != 0)
        return fail(why, ERR_BAD_REQUEST, "the checksum in %s conflicts with the one in another header",
                    header);
    memcpy(ret, raw, size);
    *kinds |= kind;
    return OK;
}

/* Digest (RFC 3230) "sha-256=<base64>", Content-Digest and Repr-Digest (RFC 9530) "sha-256=:<base64>:".
 * Unknown algorithms are ignored. */
enum err announced_list(struct arena *a, const char *at, const char *header, struct digest_values *d,
                        struct why *why)
{
    enum err e = OK;

    while (at && *at && !e) {
        size_t item = strcspn(at, ","), skip = strspn(at, " \t");
        const char *name = at + skip, *value = memchr(at, '=', item);
        if (value) {
            size_t name_length = (size_t)(value - name), length;
            value++;
            length = (size_t)(at + item - value);
            while (length && (value[length - 1] == ' ' || value[length - 1] == '\t'))
                length--;
            if (length >= 2 && value[0] == ':' && value[length - 1] == ':')
                value++, length -= 2;
            if (name_length == 7 && strncasecmp(name, "sha-256", 7) == 0)
                e = expect_base64(a, value, length, header, DIGEST_SHA256, d->sha256, 32, &d->kinds, why);
            else if (name_length == 7 && strncasecmp(name, "sha-512", 7) == 0)
                e = expect_base64(a, value, length, header, DIGEST_SHA512, d->sha512, 64, &d->kinds, why);
        }
        at += item + (at[item] == ',');
    }
    return e;
}

enum err announced_digests(const struct http_request *req, struct arena *a, struct digest_values *ret,
                           struct why *why)
{
    const char *md5 = http_header(req, "content-md5");
    struct digest_values *d = ret;
    enum err e;

    d->kinds = 0;
    if ((e = refuse_deploy(req, why)) ||
        (e = expect_hex(req, "x-checksum-sha256", DIGEST_SHA256, d->sha256, 32, &d->kinds, why)) ||
        (e = expect_hex(req, "x-checksum-sha1", DIGEST_SHA1, d->sha1, 20, &d->kinds, why)) ||
        (e = expect_hex(req, "x-checksum-md5", DIGEST_MD5, d->md5, 16, &d->kinds, why)) ||
        (e = expect_any(req, d, why)) ||
        (md5 &&
         (e = expect_base64(a, md5, strlen(md5), "Content-MD5", DIGEST_MD5, d->md5, 16, &d->kinds, why))) ||
        (e = announced_list(a, http_header(req, "digest"), "digest", d, why)) ||
        (e = announced_list(a, http_header(req, "content-digest"), "content-digest", d, why)))
        return e;
    return announced_list(a, http_header(req, "repr-digest"), "repr-digest", d, why);
}

enum err announced_add(struct digest_values *d, const struct digest_values *more, struct why *why)
{
    if ((d->kinds & more->kinds & DIGEST_SHA256 && memcmp(d->sha256, more->sha256, 32) != 0) ||
        (d->kinds & more->kinds & DIGEST_SHA1 && memcmp(d->sha1, more->sha1, 20) != 0) ||
        (d->kinds & more->kinds & DIGEST_MD5 && memcmp(d->md5, more->md5, 16) != 0))
        return fail(why, ERR_BAD_REQUEST, "two headers specify different digests");
    if (more->kinds & DIGEST_SHA256)
        memcpy(d->sha256, more->sha256, 32);
    if (more->kinds & DIGEST_SHA1)
        memcpy(d->sha1, more->sha1, 20);
    if (more->kinds & DIGEST_MD5)
        memcpy(d->md5, more->md5, 16);
    d->kinds |= more->kinds & (DIGEST_SHA256 | DIGEST_SHA1 | DIGEST_MD5);
    return OK;
}

static enum err digest_compare(const char *name, const void *want, const void *got, size_t size,
                               struct why *why)
{
    char expected[129], found[129];

    if (memcmp(want, got, size) == 0)
        return OK;
    hex_encode(want, size, expected);
    hex_encode(got, size, found);
    return fail(why, ERR_DIGEST_MISMATCH, "%s mismatch: expected %s got %s", name, expected, found);
}

enum err announced_compare(const struct digest_values *announced, const struct digest_values *got,
                           struct why *why)
{
    enum err e = OK;

    if (announced->kinds & DIGEST_SHA256)
        e = digest_compare("SHA-256", announced->sha256, got->sha256, 32, why);
    if (!e && announced->kinds & DIGEST_SHA1)
        e = digest_compare("SHA-1", announced->sha1, got->sha1, 20, why);
    if (!e && announced->kinds & DIGEST_MD5)
        e = digest_compare("MD5", announced->md5, got->md5, 16, why);
    if (!e && announced->kinds & DIGEST_SHA512)
        e = digest_compare("SHA-512", announced->sha512, got->sha512, 64, why);
    if (!e && announced->kinds & DIGEST_SHA224)
        e = digest_compare("SHA-224", announced->sha224, got->sha224, 28, why);
    if (!e && announced->kinds & DIGEST_SHA384)
        e = digest_compare("SHA-384", announced->sha384, got->sha384, 48, why);
    if (!e && announced->kinds & DIGEST_GIT_BLOB)
        e = digest_compare("git id", announced->git_blob, got->git_blob, 20, why);
    return e;
}
