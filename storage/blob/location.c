/* SPDX-License-Identifier: Apache-2.0 */
/* Compares where storages keep their objects. The metadata needs this without linking any store. */
#include "pantera/blob.h"

bool blob_same_location(const json_t *a, const json_t *b)
{
    static const char *const keys[] = {
        "type", "path", "bucket", "account", "container", "prefix", "endpoint"
    };

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const json_t *left = json_object_get(a, keys[i]), *right = json_object_get(b, keys[i]);
        if (left != right && !json_equal(left, right))
            return false;
    }
    return true;
}
