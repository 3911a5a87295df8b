/* SPDX-License-Identifier: Apache-2.0 */
/* The service account's token. Private to this folder. */
#ifndef KUBERNETES_TOKEN_H
#define KUBERNETES_TOKEN_H

enum { KUBE_TOKEN_BYTES = 8192 };

/* Blocks. Call it for every request, because Kubernetes replaces the token before it expires. `ret` is empty
 * if the file cannot be read. */
void kube_token_read(const char *account, char ret[KUBE_TOKEN_BYTES]);

#endif
