/* SPDX-License-Identifier: Apache-2.0 */
/* Caches the digest of an index that a format generates from the metadata (document_kind.source), so a
 * request can find the rendered document without generating the index again. Keys include the generation
 * (gen.h), so a write invalidates them. Any thread. */
#ifndef REGISTRY_MEMO_H
#define REGISTRY_MEMO_H

#include "pantera/registry/document.h"

/* Call it before `source`, so that a change in between gives another key. */
void memo_key(struct arena *a, const struct repo *repo, const struct document *d, unsigned char ret[32]);

/* A group asks its hosted members for every public package, so "not found" is the most frequent result. */
struct memo {
    enum err err; /* OK or NOT_FOUND */
    unsigned char sha256[32];
    struct why why;
};
bool memo_get(const unsigned char key[32], struct memo *ret);
void memo_put(const unsigned char key[32], const struct memo *memo);

#endif
