/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/retention.c: retention keeps the newest version of a gem for each platform. */
#include "src/formats/release_names.h"
#include "src/formats/retention.h"

const struct retention_kind gem_retention = { .document = releases_path, .names = release_names_by_variant };
