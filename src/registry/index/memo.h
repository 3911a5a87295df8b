/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the digests of what document_kind.source gave, by generation. Any thread. */
#ifndef REGISTRY_MEMO_H
#define REGISTRY_MEMO_H

#include "pantera/registry/document.h"

/* Call it before `source`, so that a change in between gives another key. */
void memo_key(struct arena *a, const struct repo *repo, const struct document *d, unsigned char ret[32]);
bool memo_get(const unsigned char key[32], unsigned char ret_sha256[32]);
void memo_put(const unsigned char key[32], const unsigned char sha256[32]);

#endif
