/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the bytes of one read with what is known about the object (docs/adr/0040).
 * What:    chooses the *span* that must be read to verify the requested part, and how to compare it: by the
 *          checksums of its blocks, by the digest of the whole object, or both.
 * Not:     reading (file_get.c, s3_get.c).
 * Threads: verifier_check_blocks and verifier_check_digest may run at the same time on two threads. */
#ifndef BLOB_VERIFIER_H
#define BLOB_VERIFIER_H

#include "store.h"

enum verification {
    VERIFY_QUICKLY,    /* by checksums alone, if there are any */
    VERIFY_THOROUGHLY, /* also by the digest, if the span is the whole object */
    VERIFY_ALL,        /* the whole object and its digest, whatever was requested */
};

struct verifier {
    int64_t first, end;     /* the span */
    struct checksums known; /* empty if the object has none */
    struct checksums_cursor cursor;
    struct digester *digester; /* NULL: the digest is not compared */
    unsigned char sha256[32];
    struct checksums found; /* of the bytes that the digester has seen */
};

/* False: the read has no digest, or is a range of a large object without checksums. The span is then the
 * requested part, and all bytes pass. */
bool verifier_init(struct verifier *v, const struct blob_get *g, enum verification how);
void verifier_release(struct verifier *v);

/* Give each of them all bytes of the span, in order. False: the object is damaged. */
bool verifier_check_blocks(struct verifier *v, const void *data, size_t size);
bool verifier_check_digest(struct verifier *v, const void *data, size_t size);

#endif
