/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a dry run foresee that a deleted or promoted version will reject other bytes. The commit decides
 * (storage/meta/artifacts/pin.h), and only the commit knows other spellings of the path. */
#ifndef PANTERA_META_PIN_PREVIEW_H
#define PANTERA_META_PIN_PREVIEW_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* CONFLICT: `path`, which must not exist, is pinned to another digest. */
enum err pin_preview(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                     const unsigned char sha256[32], struct why *why);

#endif
