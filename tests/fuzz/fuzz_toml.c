/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: TOML of strangers. What is read can be written as JSON. */
#include <stdint.h>
#include <stdlib.h>

#include "pantera/parse/toml.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct why why = { "" };
    json_t *read;

    if (toml_to_json((const char *)data, size, &read, &why)) {
        check(*why.text);
        return 0;
    }
    char *text = json_dumps(read, 0);
    check(text != NULL);
    free(text);
    json_decref(read);
    return 0;
}
