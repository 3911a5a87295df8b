/* SPDX-License-Identifier: Apache-2.0 */
/* What this build knows about clients and projects. src/formats/common/setup.toml describes the keys. */
#ifndef PANTERA_FORMAT_SETUP_TABLE_H
#define PANTERA_FORMAT_SETUP_TABLE_H

#include <jansson.h>

#include "pantera/base/arena.h"

const json_t *setup_table_read(struct arena *a); /* the arena owns it */

#endif
