/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a dry run foresee that the commit will reject other bytes for a version
 * (storage/meta/artifacts/pin.h). */
#ifndef PANTERA_META_PIN_PREVIEW_H
#define PANTERA_META_PIN_PREVIEW_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct planned_file {
    int64_t repo_id;
    const char *path;           /* It must not exist. */
    const char *name, *version; /* or NULL */
    const unsigned char *sha256;
    bool is_immutable; /* file_is_immutable */
};
/* CONFLICT: the file is pinned to another digest, or is stored under another spelling. */
enum err pin_preview(struct meta_reader *r, struct arena *a, const struct planned_file *planned,
                     struct why *why);

#endif
