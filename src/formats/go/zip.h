/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/go/zip.h: validates a module's zip file (golang.org/x/mod/zip). For a pool thread. */
#ifndef FORMATS_GO_ZIP_H
#define FORMATS_GO_ZIP_H

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/base/limits.h"

#define GO_ZIP_BYTES MIB(500) /* limit for packed and for unpacked size */
#define GO_MOD_BYTES MIB(16)

/* BAD_REQUEST: `why` names the wrong file; TOO_BIG. `ret_mod` gets the go.mod, or if there is none
 * a line that names the module. */
enum err go_zip_check(int fd, const char *module, const char *version, struct buf *ret_mod,
                      bool *ret_has_folders, struct why *why);
/* The zip file without folders and vendored packages, in the arena. BAD_REQUEST: it is too large for that. */
enum err go_zip_without_folders(int fd, size_t size, const char *mod, struct arena *a, const char **ret,
                                size_t *ret_size, struct why *why);

#endif
