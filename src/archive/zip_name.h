/* SPDX-License-Identifier: Apache-2.0 */
/* src/archive/zip_name.h: reads the name of a zip's member as it is stored. */
#ifndef ARCHIVE_ZIP_NAME_H
#define ARCHIVE_ZIP_NAME_H

#include <stdint.h>

enum { ZIP_HEADER_MOST = 8192 };

/* The name in the local header that ends at the offset `end`, inside `buffer`. NULL: there is no such
 * header. */
const char *zip_name_read(int fd, int64_t end, char buffer[ZIP_HEADER_MOST]);

#endif
