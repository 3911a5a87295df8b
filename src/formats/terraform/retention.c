/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/terraform/retention.c: retention keeps the newest version of a provider for each platform. */
#include "src/formats/common/release_names.h"
#include "src/formats/common/retention.h"

const struct retention_kind terraform_retention = { .document = releases_path,
                                                    .names = release_names_by_variant };
