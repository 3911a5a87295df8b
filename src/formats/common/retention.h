/* SPDX-License-Identifier: Apache-2.0 */
/* The values of format.retention. Each is in the retention.c of its format. */
#ifndef FORMATS_RETENTION_H
#define FORMATS_RETENTION_H

#include "pantera/format/retention.h"

#define FORMAT(name) extern const struct retention_kind name##_retention;
#include "src/formats/formats.def"
#undef FORMAT

#endif
