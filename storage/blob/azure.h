/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of the `azure` store: azure.c has its configuration and its protocol, and azure_sign.c
 * authorizes requests and links. */
#ifndef BLOB_AZURE_H
#define BLOB_AZURE_H

#include "s3.h"

/* bucket_protocol.sign and bucket_protocol.presign */
void azure_sign(struct s3_call *c, const struct sigv4_keys *keys, const char *path, struct header_lines *h);
enum err azure_presign(struct s3_store *s, const struct sigv4_keys *keys, const char *key, unsigned seconds,
                       struct arena *a, char **ret_url);

#endif
