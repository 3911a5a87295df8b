/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the indexes of one member of a group or proxy (suite_member.h). A *root* document, such as Release or
 * repomd.xml, names the indexes, which are its *parts*. A *joint* (struct suite_joint) has the format's
 * functions for both. Callers go through these steps:
 *
 *   1. suite_member_documents and suite_member_signature tell the registry which parts to load.
 *   2. suite_member_verify checks the root's signature, if the remote has a public key or uses plain HTTP.
 *   3. suite_member_read pairs the loaded parts with the root's list, and drops those that a mirror omits.
 *   4. suite_member_text reads a part as one text, and suite_reader_* read it entry by entry. */
#include "src/packages/suite/suite_member.h"

#include <string.h>

#include "pantera/archive/stream.h"
#include "pantera/base/budget.h"
#include "pantera/base/text.h"
#include "pantera/packages/suite_signature.h"
#include "pantera/registry/exposure.h"
#include "pantera/sign/verify.h"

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

bool suite_has_entries(const struct suite_joint *j, const char *index)
{
    /* An index without entries is one for which the format's `frame` gives no opening text. */
    const char *before = "x", *after;

    if (j->suite->frame)
        j->suite->frame(index, &before, &after);
    return *before != 0;
}

unsigned suite_member_documents(const struct suite_joint *j, const struct document_source *root,
                                const char *path, const char *wanted, bool as_blocks, struct arena *a,
                                struct document *ret, unsigned room)
{
    static const struct document_kind kind = {
        .name = "suite-part", .limit = SUITE_PART_MOST, .streamed = true, .parts = suite_index_parts
    };
    DOCUMENT_NAMED(kind);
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
        if (as_blocks && root->proxied && suite_has_entries(j, part->index)) {
            ret[i].kind = &j->blocks;
            ret[i].variant = arena_printf(a, "%s %s", part->packed ? "packed" : "plain", part->index);
            ret[i].composed = true;
            ret[i].optional = part->architecture || part->component || part->is_redundant;
        }
    }
    return parts->count;
}

static bool needs_detached_signature(const struct document_source *root)
{
    return root->public_key && !openpgp_is_clearsigned(root->data);
}

unsigned suite_member_signature(const struct suite_joint *j, const struct document_source *root,
                                const char *path, struct arena *a, struct document *ret)
{
    if (j->verify || !needs_detached_signature(root))
        return 0;
    const char *signature_path = arena_printf(a, "%s%s", path, j->signature_suffix);
    *ret = suite_signature_document(a, root, path, signature_path);
    ret->optional = true;
    return 1;
}

enum err suite_member_verify(const struct suite_joint *j, const struct document_source *root, struct why *why)
{
    const struct document_source *last = root->part_count ? &root->parts[root->part_count - 1] : NULL;
    struct why reason = { "the upstream provides no signature for it" };
    enum err e = root->public_key ? ERR_UPSTREAM : OK;

    if (root->public_key && j->verify)
        e = j->verify(root, &reason);
    else if (root->public_key && !needs_detached_signature(root))
        e = openpgp_verify_clearsigned(root->public_key, root->data, root->size, &reason);
    else if (root->public_key && last && !last->is_absent)
        e = openpgp_verify_detached(root->public_key, root->data, root->size, last->data, last->size,
                                    &reason);
    if (e && root->is_exposed)
        return exposure_reject(root, true, why);
    return e ? fail(why, e, "verification with the remote's public_key failed: %s", reason.text) : OK;
}

static bool is_same(const char *a, const char *b)
{
    return a && b && strcmp(a, b) == 0;
}

/* A mirror chooses architectures and components, and needs an index for each pair of them. A mirror that
 * lacks such an index, or has chosen nothing, is broken or being updated. */
static bool mirror_needs(const struct suite_member *m, const struct suite_part *part)
{
    bool has_any = false, has_architecture = !part->architecture, has_component = !part->component;

    for (unsigned i = 0; i < m->parts.count; i++) {
        const struct suite_part *other = &m->parts.list[i];
        if (m->source->parts[i].is_absent)
            continue;
        has_any |= other->architecture || !part->architecture;
        has_architecture |= is_same(other->architecture, part->architecture);
        has_component |= is_same(other->component, part->component);
    }
    return !part->is_redundant && (!has_any || (has_architecture && has_component));
}

static enum err absent_parts_remove(struct suite_member *m, struct arena *a, struct why *why)
{
    struct document_source *root = arena_memdup(a, m->source, sizeof *root);
    struct document_source *parts = arena_alloc(a, (m->parts.count + 1) * sizeof *parts);
    unsigned kept = 0;

    for (unsigned i = 0; i < m->parts.count; i++)
        if (root->parts[i].is_absent && mirror_needs(m, &m->parts.list[i]))
            return fail(why, ERR_UPSTREAM, "the index '%.150s' is missing upstream", m->parts.list[i].index);
    for (unsigned i = 0; i < m->parts.count; i++)
        if (!root->parts[i].is_absent) {
            parts[kept] = root->parts[i];
            m->parts.list[kept++] = m->parts.list[i];
        }
    root->parts = parts;
    root->part_count = m->parts.count = kept;
    m->source = root;
    return OK;
}

enum err suite_member_read(const struct suite_joint *j, const struct document_source *root, const char *path,
                           const char *wanted, struct arena *a, struct suite_member *ret, struct why *why)
{
    *ret = (struct suite_member){ .kind = j, .source = root };
    enum err e = j->parts(root, path, wanted, a, &ret->parts, why);

    if (!e && ret->parts.count > root->part_count)
        e = fail(why, ERR_UPSTREAM, "some of the indexes listed in '%.150s' could not be loaded", path);
    if (!e)
        e = absent_parts_remove(ret, a, why);
    if (e)
        ret->parts.count = 0;
    return e;
}

/* A NUL would hide all later entries from the parsers. Another control byte spoils only its own entry. */
static void replace_nuls(char *at, const char *end)
{
    while ((at = memchr(at, 0, (size_t)(end - at))))
        *at = '\x01';
}

static void upstream_open(struct input *in, const struct suite_joint *j, const struct document_source *s,
                          bool packed)
{
    document_input(s, in);
    if (packed && j->unpack)
        j->unpack(in);
    else if (packed)
        archive_unpack_input(in);
}

enum err suite_member_text(const struct suite_member *m, unsigned part, struct arena *a, struct buf *ret,
                           struct why *why)
{
    const struct document_source *s = &m->source->parts[part];
    struct input in;

    if (!s->proxied) {
        enum err e = suite_index_read(s, a, ret, why);
        return e ? e : buf_puts(ret, "");
    }
    upstream_open(&in, m->kind, s, m->parts.list[part].packed);
    spool_copy(NULL, ret, &in);
    replace_nuls(ret->data, ret->data + ret->length);
    return input_end(&in, buf_err(ret), why);
}

/* --- entries --- */

void suite_reader_open(struct suite_reader *r, const struct suite_joint *j, const struct document_source *s,
                       const char *index, bool packed)
{
    struct why why = { "" };

    *r = (struct suite_reader){ .kind = j, .index = index };
    arena_init(&r->arena);
    buf_init(&r->hosted, SUITE_TEXT_MOST);
    if (s->proxied) {
        upstream_open(&r->in, j, s, packed);
        return;
    }
    enum err e = suite_index_read(s, &r->arena, &r->hosted, &why);
    input_init(&r->in, r->hosted.data ? r->hosted.data : "", -1, r->hosted.length);
    r->in.err = e;
    r->in.why = why;
}

/* An entry that ends close to the end of the window may be cut off, so it is read again with more text. */
bool suite_reader_next(struct suite_reader *r, struct suite_entry *ret)
{
    enum { MARGIN = 16 };
    struct input *in = &r->in;

    while (!in->err && !budget_spent()) {
        const char *behind = in->at;
        arena_reset(&r->arena);
        bool found = r->kind->next(&r->arena, r->index, &behind, ret);
        if (in->ended || (found && in->end - behind > MARGIN)) {
            in->at += behind - in->at;
            return found;
        }
        (void)input_more(in);
        replace_nuls(in->at, in->end);
    }
    return false;
}

enum err suite_reader_close(struct suite_reader *r, struct why *why)
{
    arena_release(&r->arena);
    buf_free(&r->hosted);
    return input_end(&r->in, OK, why);
}
