/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/retention.c: retention keeps the newest version for each architecture of each suite and
 * component, and the uploaded lists (Contents, Translation). */
#include "src/formats/common/release_names.h"
#include "src/formats/common/retention.h"

const struct retention_kind deb_retention = { .document = releases_path, .names = release_names_by_variant };
