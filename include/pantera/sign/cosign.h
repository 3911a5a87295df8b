/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies cosign's signatures of images with public keys. Certificates and transparency logs are ignored.
 * Threads: any. Verifying belongs on the pool. */
#ifndef PANTERA_SIGN_COSIGN_H
#define PANTERA_SIGN_COSIGN_H

#include <jansson.h>
#include <stdbool.h>

#include "pantera/base/err.h"

/* A repository's setting with one or more PEM public keys. `repo` is {"type": ...}. NULL: it is unset. */
const char *trusted_keys_of(const json_t *repo);
/* BAD_REQUEST: the setting is set, and is anything but supported public keys. */
enum err trusted_keys_check(const json_t *repo, struct why *why);

/* What a layer says about an image. A higher value is closer to an approval. */
enum cosign_verdict {
    COSIGN_NOTHING,
    COSIGN_ATTESTATION, /* a statement about the image, such as an SBOM, whoever signed it */
    COSIGN_DAMAGED,
    COSIGN_OTHER_KEY,
    COSIGN_OTHER_DIGEST, /* a trusted key signed another image */
    COSIGN_TRUSTED
};

struct cosign_layer {
    const char *media_type;
    const json_t *annotations; /* or NULL */
    const char *data;
    size_t size;
};
/* True if a layer of this type can be a signature. */
bool cosign_reads_type(const char *media_type);
/* `digest` is the image's, as in "sha256:…". */
enum cosign_verdict cosign_verify(const char *keys, const char *digest, const struct cosign_layer *layer);

#endif
