/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the joined setup.toml files. */
#include "pantera/format/setup_table.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/parse/toml.h"

extern const char setup_table[];

const json_t *setup_table_read(struct arena *a)
{
    json_t *table = NULL;
    enum err e = toml_to_json(setup_table, strlen(setup_table), &table, &(struct why){ "" });

    check(e == OK);
    return json_in(a, table);
}
