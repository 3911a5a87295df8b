/* SPDX-License-Identifier: Apache-2.0 */
/* For formats: whether the releases of a hosted repository are complete. Each function is explained at its
 * namesake in pantera/meta/artifacts/completion.h.
 * Threads: the registry's loop. */
#ifndef PANTERA_REGISTRY_COMPLETION_H
#define PANTERA_REGISTRY_COMPLETION_H

#include "pantera/meta/artifacts/completion.h"
#include "pantera/registry.h"

bool registry_release_is_complete(struct registry *r, const struct repo *repo, const char *path);
bool registry_folder_has_complete_release(struct registry *r, const struct repo *repo, const char *folder);
bool registry_folder_has_open_uploads(struct registry *r, const struct repo *repo, const char *folder);
unsigned registry_incomplete_releases(struct registry *r, struct arena *a, const struct repo *repo,
                                      const char *folder, unsigned limit, struct incomplete_release *ret);
int64_t registry_build_arrival_ms(struct registry *r, const struct repo *repo, const char *prefix);

#endif
