/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of OCI manifests, as rows and responses spell them. src/image/kind.c decides. */
#ifndef PANTERA_BASE_MANIFEST_KIND_H
#define PANTERA_BASE_MANIFEST_KIND_H

#define MANIFEST_IMAGE "image"
#define MANIFEST_PLATFORM "platform" /* never stored, because it lasts only as long as the index */
#define MANIFEST_ATTACHMENT "attachment"
#define MANIFEST_CACHE "cache"
#define MANIFEST_ARTIFACT "artifact"

#endif
