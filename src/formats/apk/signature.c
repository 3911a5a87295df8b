/* SPDX-License-Identifier: Apache-2.0 */
/* The signature of an index. Its first gzip stream has tar members .SIGN.ALGORITHM.KEY, each with an RSA
 * signature of the rest of the file. KEY is the name of a file in the client's /etc/apk/keys. */
#include <string.h>

#include "pantera/packages/gzip.h"
#include "pantera/sign/verify.h"
#include "src/formats/apk/apk.h"
#include "src/formats/common/values.h"

#define SIGNATURE_PREFIX ".SIGN."
#define SIGNATURES_MAX KIB(64) /* packed, and unpacked */

/* The key has the name under which setup.toml installs it. */
enum err apk_sign(const struct document_request *q, const struct buf *stream, struct buf *ret)
{
    const char *id = values_name(q->arena, q->repo, "-_.", false);
    struct buf member;

    buf_init(&member, SIGNATURES_MAX);
    enum err e = signer_raw(q->signer, DIGEST_SHA256, stream->data, stream->length, &member);
    apk_tar_wrap(&member, arena_printf(q->arena, SIGNATURE_PREFIX "RSA256.pantera-%s.rsa.pub", id));
    if (!e)
        e = gzip_pack(member.data, member.length, ret);
    buf_free(&member);
    return e;
}

/* The kind of digest that a member with this name signs; 0: we do not know it. Alpine itself uses SHA-1. */
static unsigned digest_kind_of(const char *name)
{
    static const struct {
        const char *prefix;
        unsigned kind;
    } algorithms[] = { { SIGNATURE_PREFIX "RSA.", DIGEST_SHA1 },
                       { SIGNATURE_PREFIX "RSA256.", DIGEST_SHA256 },
                       { SIGNATURE_PREFIX "RSA512.", DIGEST_SHA512 } };

    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms; i++)
        if (strncmp(name, algorithms[i].prefix, strlen(algorithms[i].prefix)) == 0)
            return algorithms[i].kind;
    return 0;
}

/* Nobody has signed the first stream. So it must have no other file, and must end between two members, or it
 * could change what we read from the second. */
static enum err signatures_check(struct input *tar, const char *keys, struct digest_values digests,
                                 struct why *why)
{
    struct apk_tar_member member;
    bool is_signed = false;

    while (input_need(tar, 1)) {
        if (!apk_tar_next(tar, &member) || !input_need(tar, member.size) ||
            (member.is_file && strncmp(member.name, SIGNATURE_PREFIX, strlen(SIGNATURE_PREFIX)) != 0))
            return fail(why, ERR_UPSTREAM, "it does not begin with a signature");
        digests.kinds = member.is_file ? digest_kind_of(member.name) : 0;
        if (digests.kinds && rsa_verify(keys, &digests, tar->at, member.size))
            is_signed = true;
        if (!apk_tar_skip(tar, &member))
            return fail(why, ERR_UPSTREAM, "its signature is truncated");
    }
    return is_signed ? OK : fail(why, ERR_UPSTREAM, "it has no valid signature by any of these keys");
}

enum err apk_verify(const struct document_source *index, struct why *why)
{
    struct digest_values digests;
    struct buf signatures;
    struct input in;

    buf_init(&signatures, 2 * SIGNATURES_MAX);
    document_input(index, &in);
    (void)input_need(&in, SIGNATURES_MAX);
    size_t size = gzip_unpack_first(in.at, (size_t)(in.end - in.at), &signatures);
    in.at += size;
    input_digest(&in, index->size - size, DIGEST_SHA1 | DIGEST_SHA256 | DIGEST_SHA512, &digests);
    enum err e = input_end(&in, OK, why);
    if (!e && !size)
        e = fail(why, ERR_UPSTREAM, "it does not begin with a signature");
    if (!e) {
        input_init(&in, signatures.data, -1, signatures.length);
        e = input_end(&in, signatures_check(&in, index->public_key, digests, why), why);
    }
    buf_free(&signatures);
    return e;
}
