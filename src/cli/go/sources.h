/* SPDX-License-Identifier: Apache-2.0 */
/* The two places from which a Go module can be packed. The sources and their files belong to the arena. */
#ifndef SRC_CLI_GO_SOURCES_H
#define SRC_CLI_GO_SOURCES_H

#include "pantera/base/limits.h"
#include "pantera/format/go_pack.h"

/* `version` can be a whole tag, such as "tools/v1.2.0". `revision` NULL: the version's tag. */
MUST_USE enum err git_source_open(struct arena *a, const char *folder, const char *version,
                                  const char *revision, struct go_source **ret, struct why *why);
/* `output` is a file to leave out, or NULL. */
MUST_USE enum err folder_source_open(struct arena *a, const char *folder, const char *version,
                                     const char *output, struct go_source **ret, struct why *why);

/* Reads a go.mod or a LICENSE, and adds a NUL. NULL: there is no such file. */
char *source_text_read(struct arena *a, const char *path, size_t *ret_size);

#endif
