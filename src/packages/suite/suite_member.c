/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the indexes that one repository's root document names. */
#include "src/packages/suite/suite_member.h"

#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/text.h"

bool suite_digest_read(const char *hex, size_t length, struct digest_values *ret)
{
    const struct {
        unsigned kind;
        unsigned char *value;
        size_t size;
    } algorithms[] = {
        { DIGEST_MD5, ret->md5, sizeof ret->md5 },
        { DIGEST_SHA1, ret->sha1, sizeof ret->sha1 },
        { DIGEST_SHA224, ret->sha224, sizeof ret->sha224 },
        { DIGEST_SHA256, ret->sha256, sizeof ret->sha256 },
        { DIGEST_SHA384, ret->sha384, sizeof ret->sha384 },
        { DIGEST_SHA512, ret->sha512, sizeof ret->sha512 },
    };

    *ret = (struct digest_values){ 0 };
    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms; i++)
        if (length == 2 * algorithms[i].size && hex_decode(hex, length, algorithms[i].value))
            ret->kinds = algorithms[i].kind;
    return ret->kinds != 0;
}

const char *suite_unpacked_name(struct arena *a, const char *name)
{
    static const char *const suffixes[] = { ".gz", ".xz", ".bz2", ".zst", ".lzma", ".lz4", ".zck" };

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (text_has_suffix(name, suffixes[i]))
            return text_without_suffix(a, name, suffixes[i]);
    return name;
}

unsigned suite_member_documents(const struct suite_joint *j, const struct document_source *root,
                                const char *path, const char *wanted, struct arena *a, struct document *ret,
                                unsigned room)
{
    static const struct document_kind kind = { .name = "suite-part",
                                               .limit = MIB(256),
                                               .parts = suite_index_parts };
    struct suite_parts *parts = arena_alloc(a, sizeof *parts);
    struct why why;

    if (j->parts(root, path, wanted, a, parts, &why) || parts->count > room)
        return 0;
    for (unsigned i = 0; i < parts->count; i++) {
        const struct suite_part *part = &parts->list[i];
        ret[i] = (struct document){ .kind = &kind,
                                    .path = part->path,
                                    .url_path = root->proxied ? url_resolve(a, root->url, part->url) : NULL,
                                    .forever = true,
                                    .expected = &part->digest };
    }
    return parts->count;
}

enum err suite_member_read(const struct suite_joint *j, const struct document_source *root, const char *path,
                           const char *wanted, struct arena *a, struct suite_member *ret, struct why *why)
{
    *ret = (struct suite_member){ .source = root };
    enum err e = j->parts(root, path, wanted, a, &ret->parts, why);

    if (!e && ret->parts.count > root->part_count)
        e = fail(why, ERR_UPSTREAM, "not all indexes of '%.150s' were loaded", path);
    if (e)
        ret->parts.count = 0;
    return e;
}

enum err suite_upstream_text(const struct document_source *s, bool packed, struct buf *ret, struct why *why)
{
    enum err e = packed ? archive_unpack(s->data, s->size, ret, why) : buf_add(ret, s->data, s->size);

    if (e || (e = buf_puts(ret, ""))) /* even an empty text ends with a NUL */
        return e;
    /* A NUL would hide all later entries from the parsers. Another control byte spoils only its own entry. */
    char *end = ret->data + ret->length;
    for (char *at = ret->data; (at = memchr(at, 0, (size_t)(end - at)));)
        *at = '\x01';
    return OK;
}

enum err suite_member_text(const struct suite_member *m, unsigned part, struct arena *a, struct buf *ret,
                           struct why *why)
{
    const struct document_source *s = &m->source->parts[part];

    if (s->proxied)
        return suite_upstream_text(s, m->parts.list[part].packed, ret, why);
    enum err e = suite_index_read(s, a, ret, why);
    return e ? e : buf_puts(ret, "");
}
