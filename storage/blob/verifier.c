/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses and compares the span of a read (verifier.h). */
#include "verifier.h"

#include <string.h>
#include <sys/param.h>

bool verifier_init(struct verifier *v, const struct blob_get *g, enum verification how)
{
    const struct blob_store *s = g->store;

    *v = (struct verifier){ .first = g->offset, .end = g->offset + g->length };
    if (!g->sha256 || g->length == 0)
        return false;
    bool has_checksums = g->size > CHECKSUMS_SMALL_BYTES && s->ledger &&
                         s->ledger->checksums_get(g->key, g->size, &v->known, s->ledger_arg);
    if (how == VERIFY_ALL || (!has_checksums && g->size <= CHECKSUMS_NEEDED_BYTES)) {
        v->first = 0;
        v->end = g->size;
    } else if (has_checksums) {
        int64_t block = checksums_block_bytes(g->size);
        v->first -= v->first % block;
        v->end = MIN(roundup(v->end, block), g->size);
    }
    if (has_checksums)
        v->cursor = checksums_seek(&v->known, v->first);
    if (v->end - v->first == g->size && (!has_checksums || how != VERIFY_QUICKLY)) {
        v->digester = digester_new(DIGEST_SHA256);
        memcpy(v->sha256, g->sha256, sizeof v->sha256);
    }
    return has_checksums || v->digester;
}

void verifier_release(struct verifier *v)
{
    checksums_release(&v->known);
    checksums_release(&v->found);
    digester_free(v->digester);
    v->digester = NULL;
}

bool verifier_check_blocks(struct verifier *v, const void *data, size_t size)
{
    return !v->known.values || checksums_match(&v->known, &v->cursor, data, size);
}

bool verifier_check_digest(struct verifier *v, const void *data, size_t size)
{
    struct digest_values got;

    if (!v->digester)
        return true;
    digester_update(v->digester, data, size);
    checksums_add(&v->found, data, size);
    if (v->found.size < v->end)
        return true;
    digester_final(v->digester, &got);
    return memcmp(got.sha256, v->sha256, sizeof v->sha256) == 0;
}
