/* SPDX-License-Identifier: Apache-2.0 */
/* api/console.h: the files of the web console, which the build embeds (cmake/embed-console.sh). */
#ifndef API_CONSOLE_H
#define API_CONSOLE_H

#include <stddef.h>

struct console_file {
    const char *name;              /* "app.js" */
    const char *digest;            /* of its content, for the ETag */
    const unsigned char *bytes[2]; /* as it is; as gzip file, or NULL */
    size_t sizes[2];
};
extern const struct console_file console_files[];
extern const size_t console_files_count;

#endif
