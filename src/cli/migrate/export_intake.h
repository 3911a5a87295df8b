/* SPDX-License-Identifier: Apache-2.0 */
/* What `pantera import` does for an export: it verifies the folder, and keeps the exports in order.
 *
 * The rule: a file or tag is imported unless this export or a newer one has already delivered or withdrawn
 * its name, as the receipts (export_receipt.h) say. So a repeated export undoes no deletion, an older one
 * moves nothing back, and a late one still delivers what is missing. */
#ifndef SRC_CLI_MIGRATE_EXPORT_INTAKE_H
#define SRC_CLI_MIGRATE_EXPORT_INTAKE_H

#include "src/cli/migrate/images.h"

/* Sets im->intake if `folder` has a list, and counts each damaged or missing file as failed. Prints the error
 * and returns false if the list itself is damaged, or the server has no receipts. */
bool export_intake_begin(struct import *im, const char *folder);
/* Writes the receipts of everything that has arrived. */
void export_intake_finish(struct export_intake *in);

/* Gives the item its date. False: it must not be imported. */
bool export_intake_file_take(struct export_intake *in, struct import_item *item);
/* Removes the tags, manifests and layers that must not be imported. */
void export_intake_image_sift(struct export_intake *in, struct image *image);
/* For a layer that the repository lacks. Prints and counts the error if only an earlier export has it. */
bool export_intake_has_layer(struct export_intake *in, const struct image *image, const char *digest);

/* These two accept NULL. `item` is a file's path in the folder, or IMAGE:TAG or IMAGE@DIGEST. */
bool export_intake_rejects(const struct export_intake *in, const char *path);
void export_intake_note_arrival(struct export_intake *in, const char *item);

#endif
