/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/retention.c: retention keeps the newest version of a gem for each platform. */
#include "src/formats/common/release_names.h"
#include "src/formats/common/retention.h"

const struct retention_kind gem_retention = { .document = releases_path, .names = release_names_by_variant };
