/* SPDX-License-Identifier: Apache-2.0 */
/* The readers behind pantera/format/inventory.h. They run in the sandbox, within a budget. */
#ifndef FORMATS_INVENTORY_READERS_H
#define FORMATS_INVENTORY_READERS_H

#include "pantera/format/inventory.h"

/* `versions` is one version if `exact`, and otherwise a plain range. False: the name is too long. */
bool inventory_item_add(struct file_inventory *v, const char *format, const char *package,
                        const char *versions, bool exact);

/* `text` has v->size bytes and a NUL. */
enum err sbom_read(struct file_inventory *v, const char *text, struct why *why);
enum err image_links_read(struct file_inventory *v, const char *text, struct why *why);

/* All dependencies of a package's file, as [[name, versions]]. NULL: the file has no readable manifest.
 * Also sets v->source. */
json_t *contents_declared(struct file_inventory *v);

#endif
