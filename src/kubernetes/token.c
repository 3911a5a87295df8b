/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the service account's token. */
#include "token.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

void kube_token_read(const char *account, char ret[KUBE_TOKEN_BYTES])
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/token", account);
    FILE *file = fopen(path, "re");
    if (!file || !fgets(ret, KUBE_TOKEN_BYTES, file))
        *ret = '\0';
    ret[strcspn(ret, "\r\n")] = '\0';
    if (file)
        (void)fclose(file);
}
