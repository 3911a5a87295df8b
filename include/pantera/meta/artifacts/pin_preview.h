/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a node foresee that the commit will reject other bytes for a version, and what pin.free will free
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

struct pinned_file {
    const char *path, *package;
    bool is_promoted;
};
/* The pins that pin.free would remove with these arguments, up to `limit`. The arena owns *ret. */
unsigned pin_free_preview(struct meta_reader *r, struct arena *a, const json_t *args, unsigned limit,
                          struct pinned_file **ret);

#endif
