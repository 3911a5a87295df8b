/* SPDX-License-Identifier: Apache-2.0 */
/* The files of large composed documents. They have no name, so they end with the process. */
#ifndef REGISTRY_RESULT_FILE_H
#define REGISTRY_RESULT_FILE_H

/* Does not block. -1 is allowed. */
void result_file_close(int fd);

#endif
